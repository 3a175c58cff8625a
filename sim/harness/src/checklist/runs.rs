//! Makes and keeps the runs of a checklist.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use holdover_events::event::Event;
use holdover_events::text::one_line;
use holdover_history::cause::{self, Rhythm};
use holdover_history::takeover::Succession;
use holdover_history::{History, HostKind, Operation};
use serde_json::Value;

use super::attempt::{self, Attempt, Submission};
use super::behaviour::Behaviour;
use super::checks::Checks;
use crate::evidence::Secrets;
use crate::fault::{Fault, Microseconds, PlannedFault, ProxyFaultKind, Successor, Trigger};
use crate::interface::{Interface, Setting};
use crate::plan::{Plan, PlanError};
use crate::policy::Policy;
use crate::rule::witness::Witnesses;
use crate::run::staged::is_staging;
use crate::run::takeovers::{self, Candidate};
use crate::run::witnessed::Witnessed;
use crate::run::{Finding, Run};
use crate::search::{PROGRAM_WORKLOAD_US, quiet, with_faults};
use crate::system::{AnySystem, Environment};
use crate::wire::{Call, ResponseClass};

const RESTART_US: u64 = 1_000_000;

/// The most lines of a timeline.
const LINES_MAX: usize = 24;

/// The time after a fault in which a system can reconnect and retry.
pub(super) const RECOVERY_US: u64 = 60_000_000;

const STOPPED: &str =
    "The checklist stopped before this row's run, after an interrupt or a run that hung.";

/// The reason why a step could not be taken.
#[derive(Clone)]
pub(super) struct Unexercised(pub(super) String);

impl From<&str> for Unexercised {
    fn from(reason: &str) -> Self {
        Self(reason.into())
    }
}

/// One run with its evidence.
pub(crate) struct Trial {
    /// Its place among the runs, and the row that has asked for it.
    pub(crate) index: usize,
    pub(crate) row: String,
    pub(crate) plan: Plan,
    pub(crate) run: Run,
    pub(super) history: History,
    calls: Vec<Call>,
    pub(super) secrets: Secrets,
    pub(super) submissions: Vec<Submission>,
    pub(super) attempts: Vec<Attempt>,
    pub(super) checks: Checks,
    policy: Option<Policy>,
    /// What the rows have seen in it, each with its evidence.
    pub(crate) behaviours: RefCell<BTreeMap<Behaviour, String>>,
}

/// A packet at which a fault can be injected, with its time in its run.
#[derive(Clone)]
pub(super) struct Moment {
    pub(super) trigger: Trigger,
    pub(super) at_us: u64,
}

impl Trial {
    pub(super) fn note(&self, behaviour: Behaviour, evidence: &str) {
        let masked = || self.secrets.mask_displayed(evidence);
        self.behaviours.borrow_mut().entry(behaviour).or_insert_with(masked);
    }

    /// Whether the system's own database may be its destination, because no other is certain.
    pub(super) fn lacks_certain_attempt(&self) -> bool {
        self.attempts.iter().all(|attempt| attempt.is_presumed)
    }

    pub(super) fn operation(&self, call: usize) -> &Operation {
        &self.history.operations[call]
    }

    /// The moment at which a call is sent.
    pub(super) fn request(&self, call: usize) -> Result<Moment, Unexercised> {
        let Call { client, server, packets, sent_ns, .. } = &self.calls[call];
        let nth = *packets
            .as_ref()
            .ok_or("A proxy sends the request, so no fault can be aimed at it.")?
            .start();
        let trigger =
            Trigger::BeforePacket { from: client.to_string(), to: server.to_string(), nth };
        Ok(Moment { trigger, at_us: sent_ns / 1_000 })
    }

    /// The moment at which it is answered.
    pub(super) fn response(&self, call: usize) -> Result<Moment, Unexercised> {
        let Call { client, server, response, .. } = &self.calls[call];
        let response = response.as_ref().ok_or("The write gets no response.")?;
        let nth = *response.packets.start();
        let trigger =
            Trigger::BeforePacket { from: server.to_string(), to: client.to_string(), nth };
        Ok(Moment { trigger, at_us: response.at_ns / 1_000 })
    }

    /// The built-in events, with their times.
    pub(super) fn receipts(&self) -> impl Iterator<Item = (u64, &Event)> {
        self.run.records.iter().filter_map(|record| Some((record.at_ns, record.event.known()?)))
    }

    pub(super) fn breaks(&self, rule: &str) -> bool {
        self.run.finding.as_ref().is_some_and(|finding| finding.class() == rule)
    }

    /// The rule that the run breaks, with the start of its explanation.
    pub(super) fn broken_rule(&self) -> Option<String> {
        self.run.finding.as_ref().map(Finding::headline)
    }

    /// Explains why a step is missing from this run. A broken rule has ended the run, and takes precedence.
    pub(super) fn lacks(&self, step: &str, reason: &str) -> Unexercised {
        Unexercised(self.secrets.mask_displayed(&match self.broken_rule() {
            Some(rule) => format!("The run ended without {step}. It breaks {rule}."),
            None => reason.into(),
        }))
    }

    /// A fault of the plan that was not injected.
    fn unused_fault(&self) -> Option<&Fault> {
        let is_fired =
            |index| self.run.faults_fired.iter().any(|fired| fired.plan_index == Some(index));
        let unused = self.plan.faults.iter().enumerate().find(|(index, _)| !is_fired(*index));
        unused.map(|(_, planned)| &planned.fault)
    }

    /// The servers' writes apart from idle polls, each after the time of its outcome.
    fn server_writes(&self) -> Vec<(u64, String)> {
        let mut steps = cause::steps(&self.history.operations, self.history.end_ns());
        steps.retain(|step| {
            step.host.kind == HostKind::Server
                && step.is_write()
                && matches!(step.rhythm, Rhythm::Occasional | Rhythm::Claim)
        });
        let lines = steps.iter().filter_map(|step| {
            let outcome = match step.delivery.served.as_ref()? {
                ResponseClass::Success => "succeeded",
                ResponseClass::Empty => "matched nothing",
                ResponseClass::Error(_) => "refused",
            };
            let text =
                format!("{} -> {}: {}: {outcome}", step.host.name, step.peer_name()?, step.label());
            Some((step.end_ns(), text))
        });
        lines.collect()
    }

    /// The faults, and the attempts from the first fault on.
    pub(crate) fn timeline(&self) -> Vec<String> {
        let faults = self.run.faults_fired.iter().filter(|fired| !is_staging(&self.plan, fired));
        let faults = faults.map(|fired| (fired.at_ns, fired.fault.past()));
        let attempts = self.attempts.iter().map(|attempt| {
            let Attempt { sender, destination, text, .. } = attempt;
            let id = attempt.id.as_ref().map_or_default(|id| format!(", id {id}"));
            (
                attempt.at_ns,
                format!("{sender} -> {destination}: {text}{id}: {}", attempt.outcome_in_words()),
            )
        });
        let mut lines: Vec<_> = faults.chain(attempts).collect();
        if self.attempts.is_empty() {
            lines.extend(self.server_writes());
        }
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

pub(crate) struct Runs<'a> {
    system: AnySystem,
    hang_after: Duration,
    stop: Option<&'a AtomicBool>,
    progress: &'a dyn Fn(&str),
    pub(crate) trials: Vec<Rc<Trial>>,
    /// The number of runs that were skipped after an interrupt or a hung run.
    pub(crate) left_out: usize,
    pub(crate) notes: BTreeSet<String>,
    pub(crate) witnesses: Witnesses,
}

impl<'a> Runs<'a> {
    pub(crate) fn new(
        system: &AnySystem,
        hang_after: Duration,
        stop: Option<&'a AtomicBool>,
        progress: &'a dyn Fn(&str),
    ) -> Self {
        Self {
            hang_after,
            stop,
            system: system.cached_for_one_seed().allowing_changed_payloads(),
            progress,
            trials: Vec::new(),
            left_out: 0,
            notes: BTreeSet::new(),
            witnesses: Witnesses::default(),
        }
    }

    pub(super) fn environment(&self, trial: &Trial) -> Environment {
        let clients = trial.run.hosts.iter().filter(|host| host.is_client);
        self.system
            .environment()
            .sparing(&clients.map(|host| host.name.clone()).collect::<Vec<_>>())
    }

    pub(crate) fn interface(&self) -> Interface {
        self.system.interface()
    }

    pub(super) fn destinations(&self) -> Vec<String> {
        self.system.destinations()
    }

    /// The takeovers that a sweep would stage in a fault-free run, for every kind of job.
    pub(super) fn takeovers(&self, base: &Trial) -> Vec<Candidate> {
        let kind = ProxyFaultKind::Takeover(Successor::Working);
        match base.policy {
            Some(policy) if self.environment(base).has_proxy_fault(kind) => {
                takeovers::candidates(&self.system, &base.plan, policy, usize::MAX)
            }
            _ => Vec::new(),
        }
    }

    /// Who has taken over in a run with such a fault, if anyone has.
    pub(super) fn succession(&self, trial: &Trial) -> Option<Succession> {
        takeovers::succession(&self.system, &trial.plan, trial.policy?).ok()
    }

    /// Repeats a run without the response to a call, and leaves it `recovery_us` before it heals.
    pub(super) fn losing_response(
        &mut self,
        row: &str,
        base: &Trial,
        call: usize,
        recovery_us: u64,
    ) -> Result<Rc<Trial>, Unexercised> {
        let Moment { trigger, at_us } = base.response(call)?;
        let Call { client, server, .. } = &base.calls[call];
        let fault = Fault::LoseResponse { from: client.to_string(), to: server.to_string() };
        self.with_faults(
            row,
            base,
            &[PlannedFault { trigger, fault }],
            [at_us, at_us + recovery_us],
        )
    }

    /// A power loss of a host or, if the fault model excludes that, a kill.
    pub(super) fn restart(&self, trial: &Trial, host: &str, trigger: Trigger) -> PlannedFault {
        let crash = Fault::Crash { host: host.into(), restart_after_us: RESTART_US };
        let kill = Fault::Kill { host: host.into(), restart_after_us: RESTART_US };
        let crash =
            self.environment(trial).fit(PlannedFault { trigger: trigger.clone(), fault: crash });
        crash.unwrap_or(PlannedFault { trigger, fault: kill })
    }

    /// Runs a workload without faults. `None` if the checklist has been stopped.
    pub(super) fn quiet(
        &mut self,
        row: &str,
        work: &Value,
    ) -> Result<Option<Rc<Trial>>, PlanError> {
        let mut plan = Plan { heal_at_us: PROGRAM_WORKLOAD_US, ..quiet(work.clone()) };
        if !self.interface().is_file() && !self.system.has_background_jobs(work) {
            plan.waits_for_jobs = true;
        }
        self.run(row, plan)
    }

    /// Explains why the runs without faults show no write to a destination.
    pub(super) fn no_write(&self) -> Unexercised {
        let Some(base) = self.trials.first() else { return STOPPED.into() };
        let stand_in =
            if self.interface().is_file() { "`service = \"http\"`" } else { "a `StandIn`" };
        let reason = if base.submissions.is_empty() {
            "No client sends a write to a server. Add one that submits a job.".into()
        } else {
            format!(
                "No accepted write to a destination was recognised in the run without faults. Name your own service or database with `destination`, or let it log the receipts `effect-committed` and `effect-rejected`. For an outside API, use {stand_in}."
            )
        };
        base.lacks("a write to a destination", &reason)
    }

    /// Repeats a run with more faults, which start by `at_us`, and heals it no earlier than `until_us`.
    pub(super) fn with_faults(
        &mut self,
        row: &str,
        base: &Trial,
        faults: &[PlannedFault],
        [at_us, until_us]: [u64; 2],
    ) -> Result<Rc<Trial>, Unexercised> {
        let environment = self.environment(base);
        let excluded = |fault: &str, assumption: &str| {
            let model = self.interface().name_of(Setting::FaultModel);
            Unexercised(format!(
                "This row needs the fault `{fault}`, which {model} excludes: {assumption}."
            ))
        };
        environment.admits(faults).map_err(|(fault, assumption)| excluded(&fault, &assumption))?;
        let fit = |planned: &PlannedFault| {
            environment
                .fit(planned.clone())
                .ok_or_else(|| excluded(&planned.fault.to_string(), "it is too long"))
        };
        let faults = faults.iter().map(fit).collect::<Result<Vec<_>, _>>()?;
        let mut plan = with_faults(&base.plan, &faults, at_us);
        plan.heal_at_us = plan.heal_at_us.max(until_us).min(crate::plan::DAY_US);
        let trial =
            self.run(row, plan).map_err(|error| Unexercised(error.to_string()))?.ok_or(STOPPED)?;
        match trial.unused_fault() {
            Some(fault) => Err(trial.lacks(
                &format!("the fault `{fault}`"),
                &format!("The run did not reach the moment of the fault `{fault}`. Check that the system is deterministic."),
            )),
            None => Ok(trial),
        }
    }

    fn run(&mut self, row: &str, plan: Plan) -> Result<Option<Rc<Trial>>, PlanError> {
        if let Some(known) = self.trials.iter().find(|trial| trial.plan == plan) {
            return Ok(Some(Rc::clone(known)));
        }
        let has_hung = |trial: &Rc<Trial>| matches!(trial.run.finding, Some(Finding::Hang { .. }));
        let is_stopped = self.stop.is_some_and(|stop| stop.load(Ordering::Relaxed));
        if is_stopped || self.trials.iter().any(has_hung) {
            self.left_out += 1;
            return Ok(None);
        }
        (self.progress)(row);
        let Witnessed { run, history, calls, secrets, activity, policy } =
            Witnessed::of(&self.system, &plan, self.hang_after)?;
        let checks = Checks::of(&activity);
        let has_usual_data = run.finding.is_none() && checks.data_gap().is_none();
        self.witnesses.add(activity.witnesses);
        let submissions = attempt::submissions(&history);
        let attempts = attempt::all(
            &history,
            &run.records,
            &submissions,
            &self.system.destinations(),
            has_usual_data,
        );
        let trial = Rc::new(Trial {
            index: self.trials.len(),
            row: row.into(),
            behaviours: RefCell::default(),
            plan,
            run,
            history,
            calls,
            secrets,
            submissions,
            attempts,
            checks,
            policy,
        });
        self.trials.push(Rc::clone(&trial));
        Ok(Some(trial))
    }
}
