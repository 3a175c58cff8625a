//! The check of `work-finishes`, which is the last one of a run.
//!
//! A write is missing only if no reference with the run's requests lacks it. The work then gets time, and the
//! result must stand against the run's own seed and without any later request that may have cancelled it.

use std::collections::BTreeSet;
use std::time::Duration;

use holdover_history::rules::Doubt;
use holdover_history::rules::finishes::{self, Ending, Stop};
use holdover_history::{Alignment, Baseline, Bound, History, OutsideWrite};

use super::failure_site::FailureSite;
use super::finding::Finding;
use super::reference_plan::ReferencePlan;
use super::references::{self, Matched, References, denial};
use super::stand_ins::StandIns;
use super::stoppage::{Deadline, Progress, StoppedWork};
use super::{Execution, Purpose, execute, watchdog};
use crate::plan::Plan;
use crate::rule::Broken;
use crate::stand_in::DefaultRule;
use crate::stand_in::facts::{Fact, Facts};
use crate::stand_in::question::Question;
use crate::stand_in::stop_wording::StopWording;
use crate::system::AnySystem;
use crate::system::horizon::LookAhead;
use crate::system::lazy_hosts::Laziness;
use crate::world::World;
use crate::world::guest::{FaultLocation, SourceLine};

const RULE: DefaultRule = DefaultRule::WorkFinishes;

impl StoppedWork {
    /// The source line of each step of the explanation. Finding them takes a run.
    pub(crate) fn source_lines(&self, system: &AnySystem) -> Vec<Option<SourceLine>> {
        if self.probes.is_empty() {
            return Vec::new();
        }
        let locate = |instrumented: &[String]| {
            references::locate(system, &self.recipe, &self.probes, self.last_step_us, instrumented)
        };
        let (mut located, planned) = locate(&[]);
        let step = |plan_index| planned.iter().position(|own| *own == Some(plan_index));
        if !located.uninstrumented.is_empty() {
            let (instrumented, _) = locate(&located.uninstrumented);
            located.complete(&instrumented, |index| Some(&self.probes[step(index)?].trigger));
        }
        let line = |probe| {
            let is_own = |location: &&FaultLocation| {
                located.faults[location.fired_index].plan_index.and_then(step) == Some(probe)
            };
            Some(located.locations.iter().find(is_own)?.line.clone())
        };
        (0..self.probes.len()).map(line).collect()
    }
}

impl Execution {
    pub(super) fn check_work(&mut self, system: &AnySystem, plan: &Plan) -> Result<(), Finding> {
        for wait in [self.settles_within / 5, self.settles_within * 4 / 5] {
            if let Progress::Settled = self.progress(system, plan, Deadline::Ahead) {
                return Ok(());
            }
            match self.advance(|world| world.wait_for(wait)) {
                // The work has not had its time, so the run says nothing about it.
                Err(Finding::OutOfSteps { .. } | Finding::OutOfMemory { .. }) => {
                    self.judged.insert(RULE.name().into(), false);
                    return Ok(());
                }
                other => other?,
            }
        }
        match self.progress(system, plan, Deadline::Passed) {
            Progress::Stopped(stopped) => Err(Finding::Broken(self.fail_with(*stopped))),
            Progress::Settled | Progress::Open => Ok(()),
        }
    }

    pub(super) fn fail_with(&mut self, stopped: StoppedWork) -> Broken {
        self.stopped_work.insert(stopped).broken.clone()
    }

    /// Whether a finding is this run's stopped work.
    pub(super) fn is_stopped_work(&self, finding: Option<&Finding>) -> bool {
        let both = self.stopped_work.as_ref().zip(finding);
        both.is_some_and(|(stopped, finding)| finding.class() == stopped.broken.rule)
    }

    /// Whether some write was missing at the latest check.
    pub(super) fn has_open_work(&self) -> bool {
        self.stand_ins.as_ref().is_some_and(|stand_ins| stand_ins.has_open_work.get())
    }

    /// Rows are looked at once the effects have settled, because they follow from those.
    pub(super) fn progress(
        &mut self,
        system: &AnySystem,
        plan: &Plan,
        deadline: Deadline,
    ) -> Progress {
        match self.effect_progress(system, plan, deadline) {
            Progress::Settled => self.row_progress(system, plan, deadline),
            unsettled => unsettled,
        }
    }

    /// The progress of the work that had stopped before the run looked ahead. Time has changed the other rows.
    pub(super) fn late_progress(&mut self, system: &AnySystem, plan: &Plan) -> Progress {
        if self.stopped_work.as_ref().is_some_and(|stopped| stopped.is_of_rows) {
            self.row_progress(system, plan, Deadline::Passed)
        } else {
            self.effect_progress(system, plan, Deadline::Passed)
        }
    }

    pub(super) fn effect_progress(
        &mut self,
        system: &AnySystem,
        plan: &Plan,
        deadline: Deadline,
    ) -> Progress {
        let stand_ins =
            self.stand_ins.clone().filter(|all| all.has_rule(RULE) && !system.skips_verdict());
        let Some(stand_ins) = stand_ins else { return Progress::Settled };
        stand_ins.of_work.take();
        stand_ins.has_open_work.set(false);
        // The references of each workload are costly, and an agent's rule has already found all of its writes.
        if self.has_open_job == Some(false) {
            self.count_as_judged(RULE);
            return Progress::Settled;
        }
        let has_write = self
            .world
            .records()
            .iter()
            .any(|record| record.event.get::<crate::stand_in::Write>().is_some());
        let references = self.references(system, plan);
        // The fault-free run before a sweep may end before its jobs do.
        if !self.is_compared() && !has_write && !self.policy.outlasts_clients {
            return Progress::Settled;
        }
        let baseline = references.baseline();
        if !finishes::applies(&baseline, |host| stand_ins.checks(RULE, host)) {
            return Progress::Settled;
        }
        if !self.is_compared() {
            self.count_as_judged(RULE);
            return Progress::Settled;
        }
        let history = self.history();
        let check = Check {
            execution: self,
            stand_ins: &stand_ins,
            references,
            baseline: &baseline,
            history: &history,
        };
        let Some(progress) = check.progress(deadline) else {
            self.judged.insert(RULE.name().into(), false);
            return Progress::Settled;
        };
        self.count_as_judged(RULE);
        if matches!(progress, Progress::Stopped(_)) && self.awaits_operator(system, plan) {
            stand_ins.has_open_work.set(false);
            return Progress::Settled;
        }
        progress
    }
}

struct Check<'a> {
    execution: &'a Execution,
    stand_ins: &'a StandIns,
    references: References<'a>,
    baseline: &'a Baseline,
    history: &'a History,
}

impl Check<'_> {
    /// `None` if the run has no reference.
    fn progress(&self, deadline: Deadline) -> Option<Progress> {
        let mut whole = self.references.timed(0);
        let mut progress = self.against(&whole, Deadline::Ahead)?;
        if deadline == Deadline::Passed && !matches!(progress, Progress::Settled) {
            whole = self.references.twin(Duration::ZERO);
            progress = self.against(&whole, deadline)?;
        }
        Some(progress)
    }

    fn missing<'a>(&self, reference: &'a History) -> Vec<&'a OutsideWrite> {
        let mut missing = finishes::missing(self.history, reference, self.baseline);
        missing.retain(|write| self.stand_ins.checks(RULE, &write.host));
        missing
    }

    fn against(&self, whole: &ReferencePlan, deadline: Deadline) -> Option<Progress> {
        let Self { references, history, baseline, .. } = self;
        let all = references.observe(whole).history.clone()?;
        let lacking = self.missing(&all);
        if lacking.is_empty() {
            return Some(Progress::Settled);
        }
        let least = references.matched(whole, history, baseline, Bound::Least)?;
        let mut missing = self.missing(&least.history);
        let alignment = Alignment::of(history, &all, baseline);
        if !missing.is_empty() && alignment.uncertain_count() > 0 {
            // A request that the client saw fail may have cancelled the work.
            let most = references.matched(whole, history, baseline, Bound::Most)?;
            let also = self.missing(&most.history);
            missing.retain(|write| {
                also.iter().any(|other| {
                    (&other.host, &other.write.operation) == (&write.host, &write.write.operation)
                })
            });
        }
        if missing.is_empty() {
            if let Some(request) = alignment.reworded().next() {
                let request = all.operations[request].label().into();
                self.note(lacking[0], Fact::OtherResponse { request });
            }
            return Some(Progress::Settled);
        }
        self.stand_ins.has_open_work.set(true);
        let mut stoppage =
            finishes::stoppage_of_effects(history, &least.history, &missing, baseline, &[]);
        if let Ending::Recorded(_) = stoppage.ending {
            // Housekeeping may also start after the references have ended.
            let lasting = self.execution.lasting_history(references);
            stoppage = finishes::stoppage_of_effects(
                history,
                &least.history,
                &missing,
                baseline,
                &Vec::from_iter(lasting.as_deref()),
            );
        }
        let record = match &stoppage.ending {
            Ending::Recorded(record) => {
                let record = &history.operations[*record];
                let peer = record.peer.as_ref().map_or("", |peer| &peer.role);
                Some(format!("`{}` to {peer}", record.label()))
            }
            Ending::RecordedInFile { host, label } => Some(format!("`{label}` on {host}")),
            Ending::Silent | Ending::Unread(_) => None,
        };
        if let Some(record) = record {
            self.note(
                missing[0],
                Fact::RecordedFailure { record, faults: self.execution.faults_in_words() },
            );
            return Some(Progress::Settled);
        }
        if deadline == Deadline::Ahead {
            return Some(Progress::Open);
        }
        let stopped = stoppage.stops.iter().find_map(|stop| {
            let write = missing.iter().find(|write| write.call == Some(stop.goal))?;
            self.stopped(stop, write, &stoppage.ending, &least)
        });
        Some(stopped.map_or(Progress::Settled, |stopped| Progress::Stopped(Box::new(stopped))))
    }

    fn note(&self, write: &OutsideWrite, fact: Fact) {
        let facts: &mut Facts = &mut self.stand_ins.of_work.borrow_mut();
        facts.insert((write.host.to_string(), write.write.operation.clone(), fact));
    }

    /// The violation at a stop, unless it is known, cancelled or doubtful.
    fn stopped(
        &self,
        stop: &Stop,
        write: &OutsideWrite,
        ending: &Ending,
        reference: &Matched,
    ) -> Option<StoppedWork> {
        let calls = &reference.observation.calls;
        let site = FailureSite::of_call(&calls[stop.site], calls);
        if self.execution.triage.accepts_at(RULE.name(), Some(&site)) {
            return None;
        }
        if let Some(request) = self.execution.overtaker(&self.references, self.history, stop) {
            self.note(write, Fact::Overtaken { request });
            return None;
        }
        let wording = StopWording { stop, history: self.history, reference: &reference.history };
        if let Ending::Unread(_) = ending {
            let question = Question {
                doubt: Doubt::UnreadStore,
                rule: RULE.name().into(),
                site: Some(site.entry(&BTreeSet::new())),
                route: write.write.route.clone(),
                faults: self.execution.faults_in_words(),
                evidence: wording.evidence(write),
            };
            self.note(write, Fact::Question(Box::new(question)));
            return None;
        }
        let explanation = wording.explanation(write, self.references.system.interface());
        let broken =
            Broken { rule: RULE.name().into(), host: None, explanation, subject: Box::default() };
        let steps = wording.steps();
        Some(StoppedWork::new(broken, site, &reference.recipe, &reference.history, &steps))
    }
}

impl Execution {
    /// The label of a later request that has cancelled the work, if the work finishes without those.
    pub(super) fn overtaker(
        &self,
        references: &References<'_>,
        history: &History,
        stop: &Stop,
    ) -> Option<String> {
        let first = *stop.overtakers.first()?;
        let is_cancelled = !self.stops_alone(references, history, &stop.overtakers);
        is_cancelled.then(|| history.operations[first].label().into())
    }

    /// Whether the plan also breaks the rule if the servers never receive these later requests.
    fn stops_alone(
        &self,
        references: &References<'_>,
        history: &History,
        overtakers: &[usize],
    ) -> bool {
        if self.is_isolated {
            return true;
        }
        let References { system, plan, pulse, .. } = references;
        let triggers = self.request_triggers(history);
        let requests = triggers.iter().map(|(call, trigger)| (trigger, overtakers.contains(call)));
        let denials = denial::faults(&requests.collect::<Vec<_>>());
        let key = format!("{} {plan:?} {denials:?}", system.calibration_key(plan.work.clone()));
        *system.references.isolations.get(key, pulse, |pulse| {
            let system = &system.looking_ahead(LookAhead::ForRecovery);
            // A thread has one world at a time, and the caller's is still alive.
            watchdog::on_another_thread(|| {
                let result = system.with_lazy_hosts(plan, Laziness::Transient, |lazy| {
                    let prepare = |world: &mut World| {
                        lazy.attach(world);
                        pulse.follow(Some(world.pulse()));
                        references::deny(world, &denials);
                    };
                    execute(system, plan, prepare, Purpose::Isolate, |_, _| ())
                });
                result.is_ok_and(|(run, _)| {
                    run.finding.is_some_and(|finding| finding.class() == RULE.name())
                })
            })
        })
    }
}
