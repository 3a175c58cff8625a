//! The runs that show whether a late violation is due to the faults, to time alone or to a skip.

use std::sync::Arc;
use std::time::Duration;

use super::schedule::{self, HORIZON};
use super::skipper::{Skipper, Stop};
use crate::plan::{Plan, QUIET_LINK};
use crate::random::Seed;
use crate::run::same_result::Purpose;
use crate::run::{Course, watchdog};
use crate::system::AnySystem;
use crate::system::horizon::{Control, Rerun};
use crate::world::{Order, Pulse};

/// The most steps that a rerun takes without skipping.
const UNSKIPPED_STEPS_MAX: u64 = 30_000;

/// A rerun starts to skip after this time, if its pace shows that those steps will not suffice.
const PACE_KNOWN_AFTER: Duration = Duration::from_secs(120);

/// Each skip is this share of the time so far.
const SKIP_SHARE: u32 = 32;

/// A skip wakes all pollers at once. Without it, they may take this much longer.
const POLL_MARGIN: Duration = Duration::from_secs(60);

/// The number of checks of the state while a rerun waits for a late poller.
const LATE_CHECKS: u32 = 4;

/// The fault-free run of a workload. Jobs that outlast their clients get a quarter of a minute.
fn fault_free(system: &AnySystem, plan: &Plan) -> Plan {
    let mut work = plan.work.clone();
    system.set_boot_seed(&mut work, None);
    system.set_boot_seed(&mut work, Some(Seed(0)));
    let (order, link) = (Order::Uniform, QUIET_LINK);
    Plan { seed: Seed(0), heal_at_us: 15_000_000, order, link, work, faults: Vec::new() }
}

/// Runs a plan up to the point from which it would look ahead, and continues with `then`.
fn continue_run<T: Send>(
    (system, plan): (&AnySystem, &Plan),
    pulse: &Pulse,
    then: impl FnOnce(Skipper<'_>) -> T + Send,
) -> Option<T> {
    // A thread has one world at a time, and the caller's is still alive.
    watchdog::on_another_thread(|| {
        let mut course =
            Course::new(system, plan, |world| pulse.follow(Some(world.pulse()))).ok()?;
        // The caller checks the state again, and an event's violation stops the world again.
        let _ = course.take(system, plan, Purpose::Compare);
        Some(then(Skipper::new(&mut course, system, plan)))
    })
}

/// Whether a rerun that has taken `steps` in the time `waited` can afford the time that is `left`.
fn can_wait(steps: u64, waited: Duration, left: Duration) -> bool {
    let expected =
        if waited < PACE_KNOWN_AFTER { 0 } else { steps * left.as_secs() / waited.as_secs() };
    steps + expected < UNSKIPPED_STEPS_MAX
}

impl Skipper<'_> {
    /// The same workload without faults, taken past any run's horizon.
    pub(super) fn control(&self, checks_state: bool) -> Arc<Control> {
        let (system, plan) = (self.system, &fault_free(self.system, self.plan));
        let key = format!("{checks_state} {}", system.calibration_key(plan.work.clone()));
        system.horizon().controls.get(key, &self.course.world.pulse(), |pulse| {
            continue_run((system, plan), pulse, |skipper| skipper.into_control(checks_state))
                .unwrap_or_default()
        })
    }

    fn into_control(mut self, checks_state: bool) -> Control {
        let mut control = Control::default();
        let mut stops = schedule::stops(self.now());
        stops.extend([2 * HORIZON, 4 * HORIZON].map(|delay| self.now() + delay));
        let idle_from = stops[1];
        self.steps_max *= 2;
        control.work = self.routine.borrow_mut().forget_workload(self.now());
        for (index, stop) in stops.iter().copied().enumerate() {
            // Commands are expensive, and a rerun finds the exact time.
            let is_checked = checks_state && (index % 4 == 1 || index + 3 >= stops.len());
            if self.control_step(stop, is_checked, &mut control).is_err() {
                break;
            }
            control.reached = self.now();
            if index == 0 {
                control.work.extend(self.routine.borrow().actions_since(Duration::ZERO));
            }
        }
        control.work = &control.work - &self.routine.borrow().actions_since(idle_from);
        control
    }

    fn control_step(
        &mut self,
        stop: Duration,
        is_checked: bool,
        control: &mut Control,
    ) -> Result<(), Stop> {
        loop {
            let result = self.advance(stop);
            let result =
                result.and_then(|_| if is_checked { self.check_state() } else { Ok(Vec::new()) });
            let (violations, is_done) = match result {
                Err(Stop::Broken(broken)) => (vec![broken], false),
                other => (other?, true),
            };
            for broken in violations {
                self.mute(&broken.rule);
                if control.broken_at.insert(broken.rule, self.now()).is_some() {
                    return Err(Stop::Exhausted);
                }
            }
            if is_done {
                return Ok(());
            }
        }
    }

    /// Whether this run's plan breaks `rule` by now if less time is skipped. `digest` is the run's before
    /// its first skip.
    pub(super) fn rerun(&self, rule: &str, digest: [u8; 32], checks_state: bool) -> Rerun {
        let (world, until) = (&self.course.world, self.now());
        let Plan { seed, link, order, work, .. } = self.plan;
        // A poller that acts on every tenth tick is in another phase there, and may need all ten.
        let expiry = self.control(checks_state).broken_at.get(rule).map(|at| *at / 2);
        let latest = (until + until / 2).min(expiry.unwrap_or(Duration::MAX)).max(until);
        let key = format!(
            "{rule} {until:?} {latest:?} {seed} {link:?} {order} {work} {:?}",
            world.digest()
        );
        *self.system.horizon().reruns.get(key, &world.pulse(), |pulse| {
            let result = continue_run((self.system, self.plan), pulse, |skipper| {
                // The caller may have changed its world in a way that the plan does not record.
                (skipper.course.world.digest() == digest)
                    .then(|| skipper.into_rerun(rule, until, latest))
            });
            result.flatten().unwrap_or(Rerun::Inconclusive)
        })
    }

    /// Whether the workload breaks `rule` by `until` without faults.
    pub(super) fn rerun_without_faults(&self, rule: &str, until: Duration) -> Rerun {
        let (system, plan) = (self.system, &fault_free(self.system, self.plan));
        let until = Duration::from_secs((until.as_secs() + 5).next_multiple_of(30));
        let key = format!("{rule} {until:?} {}", system.calibration_key(plan.work.clone()));
        *system.horizon().reruns.get(key, &self.course.world.pulse(), |pulse| {
            continue_run((system, plan), pulse, |skipper| skipper.into_rerun(rule, until, until))
                .unwrap_or(Rerun::Inconclusive)
        })
    }

    /// Checks the rule at `until` and just after it, and then for as long as it can up to `latest`.
    fn into_rerun(mut self, rule: &str, until: Duration, latest: Duration) -> Rerun {
        let names = self.rules().demands().into_iter().map(|demand| demand.name);
        for other in names.filter(|name| name != rule) {
            self.mute(&other);
        }
        let (began, first_step) = (self.now(), self.course.world.steps());
        self.steps_max += 2 * UNSKIPPED_STEPS_MAX;
        let mut pacer = Pacer { skipper: self, began, first_step, has_skipped: false };
        let (result, otherwise) = match pacer.check_at(until) {
            Ok(()) => (pacer.linger(latest + POLL_MARGIN), Rerun::Holds),
            stopped => (stopped, Rerun::Inconclusive),
        };
        let breaks = Rerun::Breaks { has_skipped: pacer.has_skipped };
        match result {
            Err(Stop::Broken(broken)) if broken.rule == rule => breaks,
            Err(Stop::Failed(finding)) if finding.class() == rule => breaks,
            _ => otherwise,
        }
    }
}

/// Takes a rerun through time, and skips only if waiting would be too expensive.
struct Pacer<'a> {
    skipper: Skipper<'a>,
    began: Duration,
    first_step: u64,
    has_skipped: bool,
}

impl Pacer<'_> {
    fn check_at(&mut self, time: Duration) -> Result<(), Stop> {
        for time in [time, time + POLL_MARGIN] {
            self.wait_towards(time)?;
            self.skip_to(time)?;
            self.check_state()?;
        }
        Ok(())
    }

    /// Gives a late poller until `latest`. The checks are spread out, because evidence may expire.
    fn linger(&mut self, latest: Duration) -> Result<(), Stop> {
        let interval = (latest.saturating_sub(self.skipper.now()) / LATE_CHECKS).max(POLL_MARGIN);
        loop {
            let from = self.skipper.now();
            let to = latest.min(from + interval);
            // A skip must not spoil a run that has held without one.
            if self.has_skipped { self.skip_to(to) } else { self.wait_towards(to) }?;
            if self.skipper.now() == from {
                return Ok(());
            }
            self.check_state()?;
        }
    }

    /// Waits for as long as `time` seems affordable.
    fn wait_towards(&mut self, time: Duration) -> Result<(), Stop> {
        while self.skipper.now() < time && !self.has_skipped {
            let (now, steps) = (self.skipper.now(), self.skipper.course.world.steps());
            let left = time.saturating_sub(now);
            if !can_wait(steps - self.first_step, now.saturating_sub(self.began), left) {
                break;
            }
            self.skipper.run(|world| world.wait_for(left.min(Duration::from_secs(10))))?;
        }
        Ok(())
    }

    fn skip_to(&mut self, time: Duration) -> Result<(), Stop> {
        while self.skipper.now() < time {
            let now = self.skipper.now();
            if !std::mem::replace(&mut self.has_skipped, true) {
                self.skipper.routine.borrow_mut().forget_workload(now);
            }
            self.skipper.advance(time.min(now + now / SKIP_SHARE))?;
        }
        Ok(())
    }

    fn check_state(&mut self) -> Result<(), Stop> {
        if !self.skipper.course.world.busy_clients().is_empty() {
            return Ok(());
        }
        self.skipper.check_state()?.pop().map_or(Ok(()), |broken| Err(Stop::Broken(broken)))
    }
}
