//! Looking ahead: the part of a run with programs and faults that follows its final checks.
//!
//! A retry may be due minutes or hours later, and polling through that time is too slow. So the run skips
//! it in growing steps. A violation found there counts unless a [`cross_check`] blames time or the skips.
//!
//! If looking ahead does not change the verdict, the run is reported without it and keeps its digest.

mod cross_check;
mod pacer;
mod schedule;
mod skipper;
mod violation;

use std::time::Duration;

pub(super) use cross_check::lasting_history;

use super::execution::Execution;
use super::reach::{self, HORIZON, Reach};
use super::side_run::side_run;
use super::trial::Trial;
use super::{EVERYTHING_SETTLES, Finding, Run, is_inspector, run_with};
use crate::fault::Fault;
use crate::rule::Broken;
use crate::system::horizon::{LookAhead, Rerun, Symptom};
use cross_check::Sighting;
use schedule::{HOUR, RECOVERY_MAX};
use skipper::{Inspections, Skipper, Stop};
use violation::{Source, Violation};

/// An expiry may come later by this share of its time in another run. Servers add jitter to their retention.
const JITTER_SHARE: u32 = 20;

/// The reason for a failure that a late retry may still mend.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Overdue {
    /// A client has not finished, or a liveness goal is open.
    Goal,
    /// A rule's command rejects the state.
    State,
    /// A write to a stand-in or a table is missing.
    Work,
}

/// Continues a finished run, and replaces `run` if that changes its verdict.
pub(super) fn look_ahead(trial: &mut Trial<'_>, run: &mut Run) -> Reach {
    let execution = &trial.execution;
    let mode = execution.system.horizon().look_ahead;
    if mode == LookAhead::Never || run.faults_fired.is_empty() || !trial.looks_ahead() {
        return Reach::default();
    }
    let overdue = overdue(trial, run);
    let is_final = overdue.is_none() && (run.finding.is_some() || mode == LookAhead::ForRecovery);
    if is_final || mode == LookAhead::IfDecisive && !is_decisive(execution, run) {
        return Reach::default();
    }
    let (began, digest) = (run.simulated, run.digest);
    execution.routine.borrow_mut().forget_workload(began);
    let mut skipper = Skipper::new(trial);
    skipper.drop_rules_that_retries_break();
    let reach = Reach::default();
    let mut scout = Scout {
        skipper,
        run,
        digest,
        overdue,
        has_checked_state: false,
        checked_at: began,
        reached: began,
        is_distorted: false,
        reach,
    };
    scout.explore(began);
    let ahead = scout.reached.saturating_sub(began).min(HORIZON);
    if scout.run.finding.is_some() {
        return Reach::default();
    }
    let (short_runs, shortest_s) = ((ahead < HORIZON).into(), Some(ahead.as_secs()));
    Reach { runs: 1, short_runs, shortest_s, ..scout.reach }
}

fn overdue(trial: &Trial<'_>, run: &Run) -> Option<Overdue> {
    let Execution { system, runner, rule_hosts, has_retried, .. } = &trial.execution;
    let Some(Finding::Broken(Broken { rule, host: None, .. })) = &run.finding else {
        return None;
    };
    if runner.broken.borrow().is_some() || !system.allows_late_recovery() {
        return None;
    }
    if let Some(diagnosis) = &trial.diagnosis {
        return diagnosis.may_recover.then_some(Overdue::Work);
    }
    // No command has failed if the writes to a stand-in are wrong after a retry.
    if *has_retried {
        return None;
    }
    if rule == EVERYTHING_SETTLES || !runner.rules.borrow().are_settled() {
        return Some(Overdue::Goal);
    }
    (*rule_hosts > 0).then_some(Overdue::State)
}

/// Whether looking ahead would replace `run`.
fn is_decisive(Execution { system, plan, world, .. }: &Execution<'_>, run: &Run) -> bool {
    let system = &system.looking_ahead(LookAhead::Always);
    let whole = side_run(&world.pulse(), |prepare| run_with(system, plan, prepare));
    !whole.is_ok_and(|whole| (whole.digest, whole.simulated) == (run.digest, run.simulated))
}

/// A run that looks ahead.
struct Scout<'a, 'b> {
    skipper: Skipper<'a, 'b>,
    /// The result so far.
    run: &'a mut Run,
    /// The digest before the first skip.
    digest: [u8; 32],
    overdue: Option<Overdue>,
    has_checked_state: bool,
    /// The time of the last check of the state that has found nothing.
    checked_at: Duration,
    /// The time up to which the rules were checked.
    reached: Duration,
    /// Whether a skip has broken a rule, which is then no longer checked.
    is_distorted: bool,
    reach: Reach,
}

impl Scout<'_, '_> {
    fn explore(&mut self, began: Duration) {
        let stops = schedule::stops(began);
        for stop in &stops {
            let is_over = match self.overdue {
                // A daily job may still find the work.
                Some(Overdue::Work) => false,
                Some(Overdue::Goal | Overdue::State) => *stop > began + RECOVERY_MAX,
                None => self.skipper.system.horizon().look_ahead == LookAhead::ForRecovery,
            };
            if is_over {
                return;
            }
            // A slow poller that has not shown itself yet does so at one of the remaining stops.
            if schedule::extra_ticks(began).contains(stop)
                && self.overdue.is_none()
                && self.skipper.routine.borrow().has_recurred_since(began + HOUR)
            {
                continue;
            }
            match self.reach_stop(*stop, stops.last() == Some(stop)) {
                Ok(None) => {}
                Ok(Some(violation)) => return self.report_violation(violation),
                Err(Stop::Failed(finding)) => return self.report_failure(finding),
                Err(Stop::Halted(halt)) => {
                    *self.run = self.skipper.trial.result(Some(halt));
                    return;
                }
                Err(Stop::Broken(_) | Stop::Exhausted) => return,
            }
            if !self.is_distorted {
                self.reached = self.skipper.now();
            }
        }
        if self.run.finding.is_none()
            && let Some(broken) = self.skipper.trial.lasting_refusal()
        {
            self.report_unfinished(broken);
        }
    }

    /// Reports work that all the skipped time has not finished.
    fn report_unfinished(&mut self, broken: Broken) {
        let broken = broken.after_skip(&reach::remark(self.skipper.now(), false));
        *self.run = self.skipper.trial.result(Some(Finding::Broken(broken)));
    }

    /// Returns the first violation that counts.
    fn reach_stop(&mut self, to: Duration, is_last: bool) -> Result<Option<Violation>, Stop> {
        loop {
            let result = self.step(to, is_last);
            let (of_state, of_events) = self.skipper.with_events(result)?;
            let of_event = self.first_counted(of_events);
            if of_event.is_some() || of_state.is_some() {
                return Ok(of_event.or(of_state.flatten()));
            }
        }
    }

    fn step(&mut self, to: Duration, is_last: bool) -> Result<Option<Violation>, Stop> {
        let from = self.skipper.now();
        let has_news = self.skipper.advance(to)?;
        let trial = &mut *self.skipper.trial;
        if is_last
            && self.overdue.is_none()
            && let Some(broken) = trial.postponed_failure()
        {
            self.report_unfinished(broken);
            return Ok(None);
        }
        match self.overdue {
            Some(Overdue::Work) => {
                if (has_news || is_last) && trial.has_recovered() {
                    self.check_recovery()?;
                }
                Ok(None)
            }
            Some(overdue) if self.may_have_recovered(overdue, from) => {
                self.check_recovery().map(|()| None)
            }
            // The state is checked right after any work, because the evidence may expire.
            None if has_news => self.check_state(Inspections::Repeated),
            None if is_last => self.check_state(Inspections::Omitted),
            _ => Ok(None),
        }
    }

    fn check_state(&mut self, inspections: Inspections) -> Result<Option<Violation>, Stop> {
        self.has_checked_state = true;
        let violations = self.skipper.check_state(inspections)?;
        let counted = self.first_counted(violations);
        if counted.is_none() {
            self.checked_at = self.skipper.now();
        }
        Ok(counted)
    }

    fn first_counted(&mut self, violations: Vec<Violation>) -> Option<Violation> {
        violations.into_iter().find(|violation| !self.dismiss(violation))
    }

    fn may_have_recovered(&self, overdue: Overdue, since: Duration) -> bool {
        let Skipper { trial: Trial { execution, .. }, routine, series, .. } = &self.skipper;
        // A command also passes once the evidence of a bug has expired, so it needs a retry of some work.
        let has_retried = || {
            let actions = routine.borrow().actions_since(since);
            *series > 0 && !actions.is_disjoint(&self.skipper.control(false).work)
        };
        execution.world.busy_clients().is_empty()
            && execution.runner.rules.borrow().are_settled()
            && (overdue == Overdue::Goal || has_retried())
    }

    fn check_recovery(&mut self) -> Result<(), Stop> {
        let now = self.skipper.now();
        let violation = self.check_state(Inspections::Repeated)?;
        let Some(rule) = self.run.finding.as_ref().map(Finding::class) else { return Ok(()) };
        if violation.as_ref().is_some_and(|violation| violation.broken.rule == rule) {
            return Ok(());
        }
        self.reach.recovered_at_s.insert(rule.into(), now.as_secs());
        self.overdue = violation.is_some().then_some(Overdue::State);
        if let Some(violation) = violation {
            self.report_violation(violation);
            return Ok(());
        }
        let overlooked = self.skipper.trial.overlooked_failure();
        self.overdue = overlooked.is_some().then_some(Overdue::Work);
        let remark = reach::remark(now, false);
        let finding = overlooked.map(|broken| Finding::Broken(broken.after_skip(&remark)));
        *self.run = self.skipper.trial.result(finding);
        Ok(())
    }

    fn sighting(&self, symptom: Symptom, source: Source) -> Sighting {
        Sighting {
            symptom,
            source,
            has_checked_state: self.has_checked_state,
            since: self.checked_at,
            work: self.skipper.followed.clone(),
        }
    }

    /// Whether time alone or a skip has caused a violation. Its rule is dropped, unless its other violations
    /// can be told from this one.
    fn dismiss(&mut self, Violation { symptom, source, .. }: &Violation) -> bool {
        let rule = &symptom.rule;
        if self.run.finding.as_ref().is_some_and(|known| known.class() == rule) {
            return false;
        }
        if self.skipper.is_dropped(rule) {
            return true;
        }
        let sighting = self.sighting(symptom.clone(), *source);
        let now_s = self.skipper.now().as_secs();
        if self.is_due_to_time(&sighting) {
            if self.skipper.control(self.has_checked_state).is_distinctive(symptom) {
                let site = symptom.site.iter().map(|site| format!(" at {site}"));
                let name = rule.clone() + &site.collect::<String>();
                self.reach.excused_at_s.entry(name).or_insert(now_s);
                return true;
            }
            self.reach.expired_at_s.insert(rule.clone(), now_s);
        } else if self.skipper.rerun(&sighting, self.digest) == Rerun::Holds {
            self.is_distorted = true;
            self.reach.unconfirmed_at_s.insert(rule.clone(), now_s);
        } else {
            return false;
        }
        self.skipper.drop_rule(rule);
        true
    }

    fn is_due_to_time(&self, sighting: &Sighting) -> bool {
        // A clock that was set brings an expiry forward, on its own host or on the others.
        let steps = self.run.faults_fired.iter().map(|fired| match fired.fault {
            Fault::ClockStep { by_us, .. } => Duration::from_micros(by_us.unsigned_abs()),
            _ => Duration::ZERO,
        });
        let now = self.skipper.now();
        let latest = now + now / JITTER_SHARE + steps.sum::<Duration>().min(HORIZON);
        let control = self.skipper.control(self.has_checked_state);
        match control.broken_at(&sighting.symptom) {
            Some(at) if at <= latest => true,
            None if control.reached >= latest => false,
            later => match self.skipper.rerun_without_faults(sighting, latest) {
                Rerun::Breaks { .. } => true,
                Rerun::Holds => false,
                // The control checks rarely, so its time is only an upper bound.
                Rerun::Inconclusive => later.is_some(),
            },
        }
    }

    fn report_violation(&mut self, Violation { broken, source, symptom, diagnosis }: Violation) {
        if diagnosis.is_some() {
            self.skipper.trial.diagnosis = diagnosis;
        }
        self.report(Finding::Broken(broken), &self.sighting(symptom, source));
    }

    /// Reports a failed assertion or a panic. The world cannot continue after it.
    fn report_failure(&mut self, finding: Finding) {
        let symptom = Symptom::of_rule(finding.class());
        // The program that has failed may be that of a check.
        let is_in_check = finding.host().is_some_and(is_inspector);
        let sighting =
            self.sighting(symptom, if is_in_check { Source::State } else { Source::Event });
        if !self.is_due_to_time(&sighting) {
            self.report(finding, &sighting);
        }
    }

    /// Makes a violation the run's result, unless the skips have caused it.
    fn report(&mut self, finding: Finding, sighting: &Sighting) {
        let is_confirmed = match self.skipper.rerun(sighting, self.digest) {
            Rerun::Holds => return,
            Rerun::Breaks { has_skipped } => !has_skipped,
            Rerun::Inconclusive => false,
        };
        let remark = reach::remark(self.skipper.now(), is_confirmed);
        let finding = match finding {
            Finding::Broken(broken) => Finding::Broken(broken.after_skip(&remark)),
            other => other,
        };
        *self.run = self.skipper.trial.result(Some(finding));
    }
}
