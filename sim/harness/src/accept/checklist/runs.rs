//! Makes and keeps the runs of a checklist.

use std::collections::BTreeSet;
use std::rc::Rc;

use holdover_events::event::Event;
use holdover_events::text::one_line;
use holdover_history::{History, Operation};
use serde_json::Value;

use super::attempt::{self, Attempt, Submission};
use crate::accept::Origin;
use crate::evidence::Secrets;
use crate::fault::{Fault, Microseconds, PlannedFault, Trigger};
use crate::plan::{Plan, PlanError};
use crate::run::witness::Witnessed;
use crate::run::{Finding, Run};
use crate::search::{PROGRAM_WORKLOAD_US, quiet, with_faults};
use crate::sweep::Sweep;
use crate::system::{AnySystem, Environment};
use crate::wire::Call;

const RESTART_US: u64 = 1_000_000;

/// The most lines of a timeline.
const LINES_MAX: usize = 24;

/// One run with its evidence.
pub(super) struct Trial {
    pub(super) origin: Origin,
    pub(super) plan: Plan,
    pub(super) run: Run,
    pub(super) history: History,
    calls: Vec<Call>,
    pub(super) secrets: Secrets,
    pub(super) submissions: Vec<Submission>,
    pub(super) attempts: Vec<Attempt>,
}

/// A packet at which a fault can be injected, with its time in its run.
#[derive(Clone)]
pub(super) struct Moment {
    pub(super) trigger: Trigger,
    pub(super) at_us: u64,
}

impl Trial {
    pub(super) fn operation(&self, call: usize) -> &Operation {
        &self.history.operations[call]
    }

    /// The moment at which a call is sent.
    pub(super) fn request(&self, call: usize) -> Option<Moment> {
        let Call { client, server, packets, sent_ns, .. } = &self.calls[call];
        let nth = *packets.as_ref()?.start();
        let trigger =
            Trigger::BeforePacket { from: client.to_string(), to: server.to_string(), nth };
        Some(Moment { trigger, at_us: sent_ns / 1_000 })
    }

    /// The moment at which it is answered.
    pub(super) fn response(&self, call: usize) -> Option<Moment> {
        let Call { client, server, response, .. } = &self.calls[call];
        let response = response.as_ref()?;
        let nth = *response.packets.start();
        let trigger =
            Trigger::BeforePacket { from: server.to_string(), to: client.to_string(), nth };
        Some(Moment { trigger, at_us: response.at_ns / 1_000 })
    }

    /// The built-in events, with their times.
    pub(super) fn receipts(&self) -> impl Iterator<Item = (u64, &Event)> {
        self.run.records.iter().filter_map(|record| Some((record.at_ns, record.event.known()?)))
    }

    /// Whether every fault of the plan was injected.
    pub(super) fn has_all_faults(&self) -> bool {
        let fired = &self.run.faults_fired;
        (0..self.plan.faults.len())
            .all(|index| fired.iter().any(|one| one.plan_index == Some(index)))
    }

    /// The faults, and the attempts from the first fault on.
    pub(super) fn timeline(&self) -> Vec<String> {
        let faults = self.run.faults_fired.iter().map(|fired| (fired.at_ns, fired.fault.past()));
        let attempts = self.attempts.iter().map(|attempt| {
            let Attempt { sender, destination, text, .. } = attempt;
            let id = attempt.id.as_ref().map(|id| format!(", id {id}")).unwrap_or_default();
            (
                attempt.at_ns,
                format!("{sender} -> {destination}: {text}{id}: {}", attempt.outcome_in_words()),
            )
        });
        let mut lines: Vec<_> = faults.chain(attempts).collect();
        lines.sort_by_key(|(at_ns, _)| *at_ns);
        let first_fault_ns = self.run.faults_fired.first().map_or(0, |fired| fired.at_ns);
        let earlier = lines.partition_point(|(at_ns, _)| *at_ns < first_fault_ns);
        let shown = lines.into_iter().skip(earlier.saturating_sub(LINES_MAX / 6)).take(LINES_MAX);
        let line = |(at_ns, text): (u64, String)| {
            one_line(&format!(
                "{}: {}",
                Microseconds(at_ns / 1_000),
                self.secrets.mask_displayed(&text)
            ))
        };
        shown.map(line).collect()
    }
}

pub(super) struct Runs<'a> {
    sweep: &'a Sweep,
    system: AnySystem,
    progress: &'a dyn Fn(&str),
    pub(super) trials: Vec<Rc<Trial>>,
    /// The number of runs that were skipped after an interrupt or a hung run.
    pub(super) left_out: usize,
    pub(super) notes: BTreeSet<String>,
}

impl<'a> Runs<'a> {
    pub(super) fn new(sweep: &'a Sweep, progress: &'a dyn Fn(&str)) -> Self {
        Self {
            sweep,
            system: sweep.system.cached(),
            progress,
            trials: Vec::new(),
            left_out: 0,
            notes: BTreeSet::new(),
        }
    }

    pub(super) fn environment(&self, trial: &Trial) -> Environment {
        let clients = trial.run.hosts.iter().filter(|host| host.is_client);
        self.system
            .environment()
            .sparing(&clients.map(|host| host.name.clone()).collect::<Vec<_>>())
    }

    /// The most severe restart of a host that the fault model allows.
    pub(super) fn restart(
        &self,
        trial: &Trial,
        host: &str,
        trigger: &Trigger,
    ) -> Option<PlannedFault> {
        let host = || host.to_owned();
        let faults = [
            Fault::Crash { host: host(), restart_after_us: RESTART_US },
            Fault::Kill { host: host(), restart_after_us: RESTART_US },
        ];
        let environment = self.environment(trial);
        faults
            .into_iter()
            .find_map(|fault| environment.fit(PlannedFault { trigger: trigger.clone(), fault }))
    }

    /// Runs a workload without faults. `None` if the checklist has been stopped.
    pub(super) fn quiet(
        &mut self,
        row: &str,
        work: &Value,
    ) -> Result<Option<Rc<Trial>>, PlanError> {
        self.run(row, Plan { heal_at_us: PROGRAM_WORKLOAD_US, ..quiet(work.clone()) })
    }

    /// Repeats a fault-free run with faults that start by `at_us`, and heals it no earlier than `until_us`.
    /// `None` if one of them was not injected.
    pub(super) fn with_faults(
        &mut self,
        row: &str,
        base: &Trial,
        faults: &[PlannedFault],
        [at_us, until_us]: [u64; 2],
    ) -> Result<Option<Rc<Trial>>, PlanError> {
        let mut plan = with_faults(&base.plan, faults, at_us);
        plan.heal_at_us = plan.heal_at_us.max(until_us).min(crate::plan::DAY_US);
        Ok(self.run(row, plan)?.filter(|trial| trial.has_all_faults()))
    }

    fn run(&mut self, row: &str, plan: Plan) -> Result<Option<Rc<Trial>>, PlanError> {
        if let Some(known) = self.trials.iter().find(|trial| trial.plan == plan) {
            return Ok(Some(Rc::clone(known)));
        }
        let has_hung = |trial: &Rc<Trial>| matches!(trial.run.finding, Some(Finding::Hang { .. }));
        if self.sweep.is_stopped() || self.trials.iter().any(has_hung) {
            self.left_out += 1;
            return Ok(None);
        }
        (self.progress)(row);
        let Witnessed { run, history, calls, secrets } =
            Witnessed::of(&self.system, &plan, self.sweep.hang_after)?;
        let submissions = attempt::submissions(&history);
        let attempts = attempt::all(&history, &run.records, &submissions);
        let origin = Origin::Planned(self.trials.len(), row.into());
        let trial =
            Rc::new(Trial { origin, plan, run, history, calls, secrets, submissions, attempts });
        self.trials.push(Rc::clone(&trial));
        Ok(Some(trial))
    }
}
