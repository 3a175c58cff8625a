//! Detection of hung runs.
//!
//! A thread that neither returns nor yields cannot be interrupted. The watchdog reports its seed
//! and host and abandons it. The thread keeps running until the process exits.
//!
//! Only the time of the system's setup, its hosts and its own rules counts. holdover's comparisons have no limit.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use super::{Activity, Finding, Run, run_with_epilogue};
use crate::plan::{Plan, PlanError};
use crate::system::AnySystem;
use crate::world::{Pulse, World};

/// The polling interval.
pub(crate) const LOOKS_EVERY: Duration = Duration::from_millis(20);

/// The default timeout, in real time. It applies to a single poll of one task, so it is generous
/// even on a busy machine.
pub const HANG_AFTER: Duration = Duration::from_secs(30);

/// A thread's current run, shared with the watchdog.
#[derive(Debug)]
pub(crate) struct Busy<T>(Mutex<Option<(T, Arc<Pulse>)>>);

/// A hung thread.
pub(crate) struct Hung<T> {
    /// The run that hung.
    pub(crate) with: T,
    /// The host whose code it was running.
    pub(crate) host: String,
}

impl<T> Default for Busy<T> {
    fn default() -> Self {
        Self(Mutex::new(None))
    }
}

impl<T: Clone> Busy<T> {
    pub(crate) fn begin(&self, with: T, pulse: Arc<Pulse>) {
        self.set(Some((with, pulse)));
    }

    pub(crate) fn end(&self) {
        self.set(None);
    }

    fn set(&self, now: Option<(T, Arc<Pulse>)>) {
        *self.0.lock().expect("the lock is never poisoned") = now;
    }
}

/// Watches one thread.
pub(crate) struct Watchdog {
    hang_after: Duration,
    pulse: Option<Arc<Pulse>>,
    beats: u64,
    since: Instant,
}

impl Watchdog {
    pub(crate) fn new(hang_after: Duration) -> Self {
        Self { hang_after, pulse: None, beats: 0, since: Instant::now() }
    }

    /// Reports the thread if it has made no progress within the timeout.
    pub(crate) fn look<T: Clone>(&mut self, busy: &Busy<T>) -> Option<Hung<T>> {
        let now = busy.0.lock().expect("the lock is never poisoned");
        let Some((with, pulse)) = &*now else {
            self.pulse = None;
            return None;
        };
        let is_same = self.pulse.as_ref().is_some_and(|known| Arc::ptr_eq(known, pulse));
        let beats = pulse.beats();
        if !is_same || beats != self.beats || !pulse.is_watched() || pulse.awaits_setup() {
            self.pulse = Some(Arc::clone(pulse));
            self.beats = beats;
            self.since = Instant::now();
            return None;
        }
        (self.since.elapsed() >= self.hang_after).then(|| Hung {
            with: with.clone(),
            host: pulse
                .host()
                .map_or_else(|| "(the system's setup)".into(), |host| host.to_string()),
        })
    }
}

/// A plan whose run hung while a sweep was being prepared.
#[derive(Clone, Debug)]
pub struct HungPlan {
    pub(crate) plan: Plan,
    pub(crate) host: String,
    pub(crate) after: Duration,
}

impl HungPlan {
    pub(crate) fn of(plan: &Plan, run: &Run, after: Duration) -> Option<Self> {
        let Some(Finding::Hang { host, .. }) = &run.finding else { return None };
        Some(Self { plan: plan.clone(), host: host.clone(), after })
    }
}

/// Runs `work` on a new thread, and waits for it.
pub(super) fn on_another_thread<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    thread::scope(|scope| scope.spawn(work).join())
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Makes up to `jobs` runs at a time for a world that waits for them. Each gets a pulse of its own, and
/// the world's `pulse` follows the first that has not ended.
pub(super) fn side_by_side<T: Sync, R: Send>(
    items: &[T],
    jobs: usize,
    pulse: &Pulse,
    run: impl Fn(&T, &Pulse) -> R + Sync,
) -> Vec<R> {
    let mut results = Vec::new();
    for batch in items.chunks(jobs) {
        thread::scope(|scope| {
            let start = |item| {
                let (own, run) = (Arc::new(Pulse::default()), &run);
                (Arc::clone(&own), scope.spawn(move || run(item, &own)))
            };
            for (own, thread) in batch.iter().map(start).collect::<Vec<_>>() {
                pulse.follow(Some(own));
                results
                    .push(thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
            }
        });
    }
    results
}

/// Runs a plan on its own thread, and abandons it if it hangs.
///
/// # Errors
///
/// Fails if the system does not admit the plan.
pub fn run(
    system: &AnySystem,
    plan: &Plan,
    hang_after: Duration,
    prepare: impl FnOnce(&mut World) + Send + 'static,
) -> Result<Run, PlanError> {
    run_with_activity(system, plan, hang_after, prepare).map(|(run, _)| run)
}

/// Like [`run`], but `prepare` returns an [epilogue](run_with_epilogue) that collects its observations.
/// A hung run has none.
pub(crate) fn observe<T: Send + 'static, Collect: FnOnce(&mut World, &Run) -> T>(
    system: &AnySystem,
    plan: &Plan,
    hang_after: Duration,
    prepare: impl FnOnce(&mut World) -> Collect + Send + 'static,
) -> Result<(Run, Option<T>), PlanError> {
    let (run, observed) = observe_with_activity(system, plan, hang_after, prepare)?;
    Ok((run, observed.map(|(_, observations)| observations)))
}

/// Like [`observe`], and also returns the hosts' activity.
pub(crate) fn observe_with_activity<T: Send + 'static, Collect: FnOnce(&mut World, &Run) -> T>(
    system: &AnySystem,
    plan: &Plan,
    hang_after: Duration,
    prepare: impl FnOnce(&mut World) -> Collect + Send + 'static,
) -> Result<(Run, Option<(Activity, T)>), PlanError> {
    let (system, plan) = (system.clone(), plan.clone());
    guard(hang_after, move |busy| {
        let (run, activity, observations) = run_with_epilogue(&system, &plan, |world| {
            busy.begin((), world.pulse());
            prepare(world)
        })?;
        Ok((run, Some((activity, observations))))
    })
}

/// Like [`run`], and also returns the hosts' activity.
pub(crate) fn run_with_activity(
    system: &AnySystem,
    plan: &Plan,
    hang_after: Duration,
    prepare: impl FnOnce(&mut World) + Send + 'static,
) -> Result<(Run, Activity), PlanError> {
    let (system, plan) = (system.clone(), plan.clone());
    guard(hang_after, move |busy| {
        super::run_with_activity(&system, &plan, |world| {
            busy.begin((), world.pulse());
            prepare(world);
        })
    })
}

fn guard<T: Default + Send + 'static>(
    hang_after: Duration,
    run: impl FnOnce(&Busy<()>) -> Result<(Run, T), PlanError> + Send + 'static,
) -> Result<(Run, T), PlanError> {
    let busy = Arc::new(Busy::default());
    busy.begin((), Pulse::of_setup());
    let (running, ended) = mpsc::channel::<()>();
    let runner = thread::spawn({
        let busy = Arc::clone(&busy);
        move || {
            let _running = running;
            run(&busy)
        }
    });
    let mut watchdog = Watchdog::new(hang_after);
    while ended.recv_timeout(LOOKS_EVERY) == Err(RecvTimeoutError::Timeout) {
        if let Some(Hung { host, .. }) = watchdog.look(&busy) {
            return Ok((Run::hung(host, hang_after), T::default()));
        }
    }
    runner.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rule::Rule;
    use crate::search::quiet;

    const LIMIT: Duration = Duration::from_secs(1);

    fn shop() -> crate::system::SystemBuilder {
        crate::system("shop", |world| {
            world.client("buyer", || async { holdover_engine::emit("paid") });
        })
    }

    #[test]
    fn work_between_the_steps_of_a_world_is_no_hang() {
        let system = AnySystem::from(shop());
        let slow_check = |_: &mut World| |_: &mut World, _: &Run| thread::sleep(2 * LIMIT);
        let (run, checked) =
            observe(&system, &quiet(system.simplest()), LIMIT, slow_check).unwrap();
        assert_eq!((run.finding, checked), (None, Some(())));
    }

    #[test]
    fn a_rule_that_never_ends_is_a_hang() {
        let endless = || {
            Rule::new("endless", "It ends.", ()).at_end(|()| {
                loop {
                    thread::park();
                }
            })
        };
        let system = AnySystem::from(shop().rule(endless));
        let run = run(&system, &quiet(system.simplest()), LIMIT, |_| ()).unwrap();
        assert!(matches!(run.finding, Some(Finding::Hang { .. })), "{:?}", run.finding);
    }
}
