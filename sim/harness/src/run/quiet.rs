//! The early end of a run whose workload has finished and whose late effects have had their time.
//!
//! A client that is a program may only submit jobs, and a fault may leave a lease that expires much
//! later. The search measures the system's longest timeout and stores it in the plan. The run ends once
//! it has had no fault, event or start of a process for that long.

use std::time::Duration;

use crate::fault::Fault;
use crate::world::World;

/// The interval at which the world is examined.
pub(super) const STEP: Duration = Duration::from_millis(250);

/// The time for which a world has been quiet.
pub(super) struct Quiet {
    required: Duration,
    since: Duration,
}

impl Quiet {
    /// Starts to wait, at the end of the workload.
    pub(super) fn new(world: &World, required: Duration) -> Self {
        Self { required, since: world.now() }
    }

    /// Whether the run may end. Call this after each [`STEP`].
    pub(super) fn has_lasted(&mut self, world: &World) -> bool {
        let last_event = world.records().last().map(|record| Duration::from_nanos(record.at_ns));
        let undisturbed_since = world.undisturbed_since().unwrap_or(world.now() + STEP);
        self.since = self.since.max(undisturbed_since).max(last_event.unwrap_or_default());
        let fired = world.faults_fired();
        let delays = fired.iter().map(|fired| delay_of(&fired.fault));
        world.now()
            >= delays.fold(self.since.saturating_add(self.required), Duration::saturating_add)
    }
}

/// The time by which a fault that is over may postpone an effect.
fn delay_of(fault: &Fault) -> Duration {
    match *fault {
        Fault::Late { extra_us: us, .. }
        | Fault::DnsDelay { extra_us: us, .. }
        | Fault::ReorderDatagrams { extra_us: us, .. }
        | Fault::Redeliver { after_us: us, .. } => Duration::from_micros(us).saturating_mul(2),
        // Timeouts were measured with true clocks.
        Fault::ClockStep { .. } | Fault::ClockDrift { .. } => Duration::MAX,
        _ => Duration::ZERO,
    }
}
