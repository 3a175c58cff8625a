//! Looking ahead: the part of a run with programs and faults that follows its final checks.
//!
//! A retry may be due minutes or hours later, and polling through that time is too slow. So the run skips
//! it in growing steps. A violation found there counts unless a [`cross_check`] blames time or the skips.
//!
//! If looking ahead does not change the verdict, the run is reported without it and keeps its digest.

mod cross_check;
mod reach;
mod routine;
mod schedule;
mod skipper;

use std::time::Duration;

pub(crate) use reach::Reach;
pub(super) use routine::Routine;

use super::{Course, EVERYTHING_SETTLES, Finding, Run, run_with, watchdog};
use crate::fault::Fault;
use crate::plan::Plan;
use crate::rule::Broken;
use crate::system::AnySystem;
use crate::system::horizon::{LookAhead, Rerun};
use schedule::{HORIZON, HOUR, RECOVERY_MAX};
use skipper::{Skipper, Stop};

/// The reason for a failure that a late retry may still mend.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Overdue {
    /// A client has not finished, or a liveness goal is open.
    Goal,
    /// A rule's command rejects the state.
    State,
}

impl Course {
    /// Continues a finished run, and replaces `run` if that changes its verdict.
    pub(super) fn look_ahead(&mut self, system: &AnySystem, plan: &Plan, run: &mut Run) -> Reach {
        let mode = system.horizon().look_ahead;
        if mode == LookAhead::Never || run.faults_fired.is_empty() || !self.policy.looks_ahead {
            return Reach::default();
        }
        let overdue = self.overdue(system, plan, run);
        let is_final =
            overdue.is_none() && (run.finding.is_some() || mode == LookAhead::ForRecovery);
        if is_final || mode == LookAhead::IfDecisive && !self.is_decisive(system, plan, run) {
            return Reach::default();
        }
        let (began, digest) = (run.simulated, run.digest);
        self.routine.borrow_mut().forget_workload(began);
        let skipper = Skipper::new(self, system, plan);
        let reach = Reach::default();
        let mut scout = Scout {
            skipper,
            run,
            digest,
            overdue,
            has_checked_state: false,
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

    fn overdue(&self, system: &AnySystem, plan: &Plan, run: &Run) -> Option<Overdue> {
        let Some(Finding::Broken(Broken { rule, host: None, .. })) = &run.finding else {
            return None;
        };
        if self.runner.broken.borrow().is_some() || !system.allows_late_recovery(&plan.work) {
            return None;
        }
        if rule == EVERYTHING_SETTLES || !self.runner.rules.borrow().are_settled() {
            return Some(Overdue::Goal);
        }
        (self.rule_hosts > 0).then_some(Overdue::State)
    }

    /// Whether looking ahead would replace `run`.
    fn is_decisive(&self, system: &AnySystem, plan: &Plan, run: &Run) -> bool {
        let (system, pulse) = (system.looking_ahead(LookAhead::Always), self.world.pulse());
        let whole = watchdog::on_another_thread(|| {
            run_with(&system, plan, |world| pulse.follow(Some(world.pulse())))
        });
        pulse.follow(None);
        !whole.is_ok_and(|whole| (whole.digest, whole.simulated) == (run.digest, run.simulated))
    }
}

/// A run that looks ahead.
struct Scout<'a> {
    skipper: Skipper<'a>,
    /// The result so far.
    run: &'a mut Run,
    /// The digest before the first skip.
    digest: [u8; 32],
    overdue: Option<Overdue>,
    has_checked_state: bool,
    /// The time up to which the rules were checked.
    reached: Duration,
    /// Whether a skip has broken a rule, which is then no longer checked.
    is_distorted: bool,
    reach: Reach,
}

impl Scout<'_> {
    fn explore(&mut self, began: Duration) {
        let stops = schedule::stops(began);
        for stop in &stops {
            let is_over = match self.overdue {
                Some(_) => *stop > began + RECOVERY_MAX,
                None => self.skipper.system.horizon().look_ahead == LookAhead::ForRecovery,
            };
            if is_over {
                break;
            }
            // A slow poller that has not shown itself yet does so at one of the remaining stops.
            if schedule::extra_ticks(began).contains(stop)
                && self.overdue.is_none()
                && self.skipper.routine.borrow().has_recurred_since(began + HOUR)
            {
                continue;
            }
            while let Err(stop) = self.step(*stop, stops.last() == Some(stop)) {
                match stop {
                    Stop::Broken(broken) if self.dismiss(&broken.rule) => continue,
                    Stop::Broken(broken) => self.report(Finding::Broken(broken)),
                    Stop::Failed(finding) if self.is_due_to_time(finding.class()) => {}
                    Stop::Failed(finding) => self.report(finding),
                    Stop::Halted(halt) => *self.run = self.skipper.course.result(Some(halt)),
                    Stop::Exhausted => {}
                }
                return;
            }
            if !self.is_distorted {
                self.reached = self.skipper.now();
            }
        }
    }

    fn step(&mut self, to: Duration, is_last: bool) -> Result<(), Stop> {
        let from = self.skipper.now();
        let has_news = self.skipper.advance(to)?;
        match self.overdue {
            Some(overdue) if self.may_have_recovered(overdue, from) => self.check_recovery(),
            // The state is checked right after any work, because the evidence may expire.
            None if has_news || is_last => {
                self.check_state()?.map_or(Ok(()), |broken| Err(Stop::Broken(broken)))
            }
            _ => Ok(()),
        }
    }

    /// Returns the first violation that counts.
    fn check_state(&mut self) -> Result<Option<Broken>, Stop> {
        self.has_checked_state = true;
        let violations = self.skipper.check_state()?;
        Ok(violations.into_iter().find(|broken| !self.dismiss(&broken.rule)))
    }

    fn may_have_recovered(&self, overdue: Overdue, since: Duration) -> bool {
        let Skipper { course, routine, series, .. } = &self.skipper;
        // A command also passes once the evidence of a bug has expired, so it needs a retry of some work.
        let has_retried = || {
            let actions = routine.borrow().actions_since(since);
            *series > 0 && !actions.is_disjoint(&self.skipper.control(false).work)
        };
        course.world.busy_clients().is_empty()
            && course.runner.rules.borrow().are_settled()
            && (overdue == Overdue::Goal || has_retried())
    }

    fn check_recovery(&mut self) -> Result<(), Stop> {
        let now = self.skipper.now();
        let violation = self.check_state()?;
        let Some(rule) = self.run.finding.as_ref().map(Finding::class) else { return Ok(()) };
        if violation.as_ref().is_some_and(|broken| broken.rule == rule) {
            return Ok(());
        }
        self.reach.recovered_at_s.insert(rule.into(), now.as_secs());
        self.overdue = violation.is_some().then_some(Overdue::State);
        match violation {
            Some(broken) => self.report(Finding::Broken(broken)),
            None => *self.run = self.skipper.course.result(None),
        }
        Ok(())
    }

    /// Stops checking a rule that time alone or a skip has broken. Returns whether it did.
    fn dismiss(&mut self, rule: &str) -> bool {
        let was_broken = self.run.finding.as_ref().is_some_and(|known| known.class() == rule);
        if was_broken || self.skipper.is_muted(rule) {
            return false;
        }
        if self.is_due_to_time(rule) {
            self.reach.expired_at_s.insert(rule.into(), self.skipper.now().as_secs());
        } else if self.skipper.rerun(rule, self.digest, self.has_checked_state) == Rerun::Holds {
            self.is_distorted = true;
        } else {
            return false;
        }
        self.skipper.mute(rule);
        true
    }

    fn is_due_to_time(&self, rule: &str) -> bool {
        // A clock that was set brings an expiry forward, on its own host or on the others.
        let steps = self.run.faults_fired.iter().map(|fired| match fired.fault {
            Fault::ClockStep { by_us, .. } => Duration::from_micros(by_us.unsigned_abs()),
            _ => Duration::ZERO,
        });
        let latest = self.skipper.now() + steps.sum::<Duration>().min(HORIZON);
        let control = self.skipper.control(self.has_checked_state);
        match control.broken_at.get(rule) {
            Some(at) if *at <= latest => true,
            None if control.reached >= latest => false,
            _ => matches!(self.skipper.rerun_without_faults(rule, latest), Rerun::Breaks { .. }),
        }
    }

    /// Makes a violation the run's result, unless the skips have caused it.
    fn report(&mut self, finding: Finding) {
        let is_confirmed =
            match self.skipper.rerun(finding.class(), self.digest, self.has_checked_state) {
                Rerun::Holds => return,
                Rerun::Breaks { has_skipped } => !has_skipped,
                Rerun::Inconclusive => false,
            };
        let remark = reach::remark(self.skipper.now(), is_confirmed);
        let finding = match finding {
            Finding::Broken(broken) => Finding::Broken(broken.after_skip(&remark)),
            other => other,
        };
        *self.run = self.skipper.course.result(Some(finding));
    }
}
