//! The early end of a run whose workload has finished and whose late effects have had their time.
//!
//! A client that is a program may only submit jobs, and a fault may leave a lease that expires much
//! later. The search measures the system's longest timeout and stores it in the plan. The run ends once
//! it has had no fault, event or start of a process for that long.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use crate::fault::ProxyFaultKind::HttpErrorBefore;
use crate::fault::{Fault, ProxyFault};
use crate::world::{Sight, SightKind, Watches, World};

/// The interval at which the world is examined.
pub(super) const STEP: Duration = Duration::from_millis(250);

/// The time for which a world has been quiet.
pub(super) struct Quiet {
    required: Duration,
    since: Duration,
    /// The latest end of a long wait that began after a fault.
    wakes_at: Rc<Cell<Duration>>,
}

/// A property by which a wait is recognised.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Wait {
    /// Its duration in nanoseconds.
    Lasts(u64),
    EndsInSecond(u64),
}

impl Quiet {
    /// Watches a world from its start. Waits that outlast `horizon` would not end in any run.
    pub(super) fn watch(world: &mut World, required: Duration, horizon: Duration) -> Self {
        let wakes_at = Rc::<Cell<Duration>>::default();
        let (latest, mut has_fault) = (Rc::clone(&wakes_at), false);
        // An error path may have a timer that no fault-free run or probe showed. A wait with a known
        // length, or the remainder of a known one, is not such a timer.
        let mut known = BTreeSet::new();
        let kinds = Watches::of(&[SightKind::Struck, SightKind::Waits]);
        world.watch_only(kinds, move |sight| match *sight {
            Sight::Struck { .. } => has_fault = true,
            Sight::Waits { at_ns, host, for_ns } if Duration::from_nanos(for_ns) > required / 2 => {
                let ends_at = Duration::from_nanos(at_ns.saturating_add(for_ns));
                let keys = [Wait::Lasts(for_ns), Wait::EndsInSecond(ends_at.as_secs())];
                let keys = keys.map(|wait| (host.to_owned(), wait));
                if !has_fault {
                    known.extend(keys);
                } else if ends_at <= horizon && !keys.iter().any(|key| known.contains(key)) {
                    latest.set(latest.get().max(ends_at));
                }
            }
            _ => {}
        });
        Self { required, since: Duration::ZERO, wakes_at }
    }

    /// Starts the quiet time anew.
    pub(super) fn restart(&mut self, world: &World) {
        self.since = world.now();
    }

    /// Whether the run may end. Call this after each [`STEP`].
    pub(super) fn has_lasted(&mut self, world: &World) -> bool {
        let last_event = world.records().last().map(|record| Duration::from_nanos(record.at_ns));
        let undisturbed_since = world.undisturbed_since().unwrap_or(world.now() + STEP);
        self.since = self.since.max(undisturbed_since).max(last_event.unwrap_or_default());
        let fired = world.faults_fired();
        let delays = fired.iter().map(|fired| delay_of(&fired.fault));
        let until = delays.fold(self.since.saturating_add(self.required), Duration::saturating_add);
        world.now() >= until.max(self.wakes_at.get().saturating_add(self.required / 4))
    }
}

/// The time by which a fault that is over may postpone an effect.
fn delay_of(fault: &Fault) -> Duration {
    match *fault {
        Fault::Late { extra_us: us, .. }
        | Fault::DnsDelay { extra_us: us, .. }
        | Fault::ReorderDatagrams { extra_us: us, .. }
        | Fault::Redeliver { after_us: us, .. } => Duration::from_micros(us).saturating_mul(2),
        _ if fault.as_proxy().is_some_and(|proxy| matches!(proxy.kind, HttpErrorBefore(_))) => {
            ProxyFault::RETRY_AFTER
        }
        // Timeouts were measured with true clocks.
        Fault::ClockStep { .. } | Fault::ClockDrift { .. } => Duration::MAX,
        _ => Duration::ZERO,
    }
}
