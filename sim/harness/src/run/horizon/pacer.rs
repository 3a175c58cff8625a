//! Takes a rerun through time in search of one violation. It skips only if waiting would be too expensive.
//!
//! A skip postpones a timer to the next stop, so the same work happens earlier here. For example, a retry that
//! is due after 20 minutes runs at the stop of 33, and its damage is seen at 34. Here that damage may have
//! expired by 30. So the state is checked at the same time *after the work*, as well as at the same time of day.

use std::collections::BTreeSet;
use std::time::Duration;

use super::skipper::{FOLLOWED_FOR, Inspections, Skipper, Stop};
use super::violation::{Source, Violation};
use crate::system::horizon::{Action, Rerun, Symptom};

/// The most steps that a rerun takes without skipping.
const UNSKIPPED_STEPS_MAX: u64 = 30_000;

/// A rerun starts to skip after this time, if its pace shows that those steps will not suffice.
const PACE_KNOWN_AFTER: Duration = Duration::from_secs(120);

/// The interval at which a rerun that waits looks for new work.
const WAIT: Duration = Duration::from_secs(10);

/// Each skip is this share of the time so far.
const SKIP_SHARE: u32 = 32;

/// A skip wakes all pollers at once. Without it, they may take this much longer.
const POLL_MARGIN: Duration = Duration::from_secs(60);

/// The number of checks that are spread over a time in which work may have left no trace in the traffic.
const SPREAD_CHECKS: u32 = 8;

/// The most checks that follow work. A rerun with more work than that proves nothing.
const WORK_CHECKS_MAX: u32 = 64;

/// The violation that a rerun looks for, and when.
pub(super) struct Search<'a> {
    pub(super) rule: &'a str,
    pub(super) source: Source,
    pub(super) is_wanted: &'a (dyn Fn(&Symptom) -> bool + Sync),
    /// The actions of the workload that never occur in an idle system.
    pub(super) work: &'a BTreeSet<Action>,
    /// The time of the last check before the violation was seen, and the time at which it was.
    pub(super) since: Duration,
    pub(super) until: Duration,
    /// The time that a late poller gets.
    pub(super) latest: Duration,
}

/// The reason why a search ends before its time.
enum End {
    Found { has_skipped: bool },
    Stopped,
}

pub(super) struct Pacer<'a, 'b> {
    skipper: Skipper<'a, 'b>,
    search: &'a Search<'a>,
    began: Duration,
    /// The number of steps that do not count towards the pace: those before `began`, and those of checks.
    other_steps: u64,
    has_skipped: bool,
    /// The time of the check that follows the latest work.
    check_due: Option<Duration>,
    work_checks: u32,
}

impl<'a, 'b> Pacer<'a, 'b> {
    pub(super) fn run(mut skipper: Skipper<'a, 'b>, search: &'a Search<'a>) -> Rerun {
        let names =
            skipper.trial.execution.fresh_rules().demands().into_iter().map(|demand| demand.name);
        for other in names.filter(|name| name != search.rule) {
            skipper.drop_rule(&other);
        }
        skipper.steps_max += 2 * UNSKIPPED_STEPS_MAX;
        let began = skipper.now();
        skipper.routine.borrow_mut().forget_workload(began);
        let other_steps = skipper.trial.execution.world.steps();
        let mut pacer = Self {
            skipper,
            search,
            began,
            other_steps,
            has_skipped: false,
            check_due: None,
            work_checks: 0,
        };
        match pacer.reach_sighting() {
            Err(End::Found { has_skipped }) => Rerun::Breaks { has_skipped },
            Err(End::Stopped) => Rerun::Inconclusive,
            Ok(()) => match pacer.linger() {
                Err(End::Found { has_skipped }) => Rerun::Breaks { has_skipped },
                _ if pacer.work_checks > WORK_CHECKS_MAX => Rerun::Inconclusive,
                _ => Rerun::Holds,
            },
        }
    }

    /// The first phase: up to the time at which the violation was seen, and just after it.
    fn reach_sighting(&mut self) -> Result<(), End> {
        let Search { since, until, .. } = *self.search;
        let earlier = spread(since.max(self.began), until);
        let earlier = earlier.filter(|_| self.search.source == Source::State);
        for time in earlier.chain([until, until + POLL_MARGIN]).collect::<Vec<_>>() {
            while self.skipper.now() < time {
                self.step_towards(time)?;
            }
            self.check()?;
        }
        Ok(())
    }

    /// The second phase: gives a late poller its time.
    fn linger(&mut self) -> Result<(), End> {
        let latest = self.search.latest + POLL_MARGIN;
        for time in spread(self.skipper.now(), latest).chain([latest]) {
            let from = self.skipper.now();
            // A skip must not spoil a run that has held without one.
            while self.skipper.now() < time && (self.has_skipped || self.can_wait_until(time)) {
                self.step_towards(time)?;
            }
            if self.skipper.now() > from {
                self.check()?;
            }
        }
        Ok(())
    }

    /// Lets some time pass, and checks the state if that is due after work.
    fn step_towards(&mut self, time: Duration) -> Result<(), End> {
        let was_followed = self.pass_time(time)?;
        if self.search.source == Source::Event {
            return Ok(());
        }
        let now = self.skipper.now();
        if was_followed || self.check_due.is_some_and(|due| due <= now) {
            self.check_due = None;
            self.work_checks += 1;
            if self.work_checks <= WORK_CHECKS_MAX {
                self.check()?;
            }
        }
        if self.check_due.is_none() && self.skipper.routine.borrow_mut().take_news() {
            self.check_due = Some(now + FOLLOWED_FOR.saturating_sub(WAIT));
        }
        Ok(())
    }

    /// Waits or skips. Returns whether a skip has met work, and followed it.
    fn pass_time(&mut self, goal: Duration) -> Result<bool, End> {
        let now = self.skipper.now();
        self.has_skipped |= !self.can_wait_until(goal);
        let time = self.check_due.map_or(goal, |due| due.min(goal));
        let result = if self.has_skipped {
            self.skipper.advance(time.min(now + now / SKIP_SHARE))
        } else {
            let wait = time.saturating_sub(now).min(WAIT);
            self.skipper.run(|world| world.wait_for(wait)).map(|()| false)
        };
        Ok(self.watch_events(result)?.unwrap_or(false))
    }

    /// Whether the pace so far lets the rerun reach `time`, and the sighting, without a skip.
    fn can_wait_until(&self, time: Duration) -> bool {
        let now = self.skipper.now();
        let steps = self.skipper.trial.execution.world.steps() - self.other_steps;
        let waited = now.saturating_sub(self.began);
        if waited < PACE_KNOWN_AFTER {
            return steps < UNSKIPPED_STEPS_MAX;
        }
        let left = time.max(self.search.until).saturating_sub(now);
        steps + steps * left.as_secs() / waited.as_secs() < UNSKIPPED_STEPS_MAX
    }

    /// Ends the search if an event or an assertion is the violation. `None` if another one has cut a step short.
    fn watch_events<T>(&mut self, result: Result<T, Stop>) -> Result<Option<T>, End> {
        let found = End::Found { has_skipped: self.has_skipped };
        match self.skipper.with_events(result) {
            Ok((_, violations)) if self.has_wanted(&violations) => Err(found),
            Ok((value, _)) => Ok(value),
            Err(Stop::Failed(finding)) if finding.class() == self.search.rule => Err(found),
            Err(_) => Err(End::Stopped),
        }
    }

    fn has_wanted(&self, violations: &[Violation]) -> bool {
        let Search { rule, is_wanted, .. } = *self.search;
        violations.iter().any(|found| found.broken.rule == rule && is_wanted(&found.symptom))
    }

    /// Ends the search if the state has the violation, and the system does not repair it.
    fn check(&mut self) -> Result<(), End> {
        let has_skipped = self.has_skipped;
        if !self.is_broken()? {
            return Ok(());
        }
        match self.is_repaired() {
            Ok(true) => Ok(()),
            _ => Err(End::Found { has_skipped }),
        }
    }

    fn is_broken(&mut self) -> Result<bool, End> {
        if !self.skipper.trial.execution.world.busy_clients().is_empty() {
            return Ok(false);
        }
        let first_step = self.skipper.trial.execution.world.steps();
        let result = self.skipper.check_state(Inspections::Repeated);
        let steps = self.skipper.trial.execution.world.steps() - first_step;
        self.other_steps += steps;
        self.skipper.steps_max += steps;
        Ok(self.watch_events(result)?.is_some_and(|violations| self.has_wanted(&violations)))
    }

    /// Late work gets the settle timeout too. A state that changes without any of the workload's own work,
    /// unlike a poll or a periodic job, has only expired.
    fn is_repaired(&mut self) -> Result<bool, End> {
        let seen_at = self.skipper.now();
        let deadline =
            seen_at + self.skipper.trial.execution.settles_within.saturating_sub(FOLLOWED_FOR);
        self.check_due = None;
        while self.skipper.now() < deadline {
            self.pass_time(deadline)?;
        }
        let has_worked =
            !self.skipper.routine.borrow().actions_since(seen_at).is_disjoint(self.search.work);
        Ok((has_worked || self.search.source == Source::Writes) && !self.is_broken()?)
    }
}

/// Evenly spaced times between two others, at least a minute apart.
fn spread(from: Duration, to: Duration) -> impl Iterator<Item = Duration> {
    let interval = (to.saturating_sub(from) / SPREAD_CHECKS).max(POLL_MARGIN);
    (1..SPREAD_CHECKS).map(move |count| from + interval * count).take_while(move |time| *time < to)
}
