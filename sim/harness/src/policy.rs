//! How the harness treats a system. Its hosts decide that, and never a measured speed, so that a sweep
//! is the same on every machine.

use std::time::Duration;

use crate::world::World;

/// The choices that differ between systems with and without programs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(clippy::struct_excessive_bools, reason = "a table of independent choices")]
pub(crate) struct Policy {
    /// The default time to recover, if it is not the system's own. Leases, reapers and backoffs of
    /// programs take minutes.
    pub(crate) settles_within: Option<Duration>,
    /// Whether a run with faults skips through a day to find late retries.
    pub(crate) looks_ahead: bool,
    /// Whether work may continue after the clients have exited, so that a run may last until the heal.
    pub(crate) outlasts_clients: bool,
    /// Whether the search has core faults whatever the traffic, and arranges its other plans around them. Rust
    /// hosts have them only if their traffic is decoded, and in addition to their usual plans.
    pub(crate) centres_on_core_faults: bool,
    /// Whether to omit runs that rarely add anything. A run of programs costs about a thousand others.
    pub(crate) saves_runs: bool,
    /// Whether to assume a lease even if no wait reveals one.
    pub(crate) assumes_lease: bool,
    /// The most moments that are probed for a timeout.
    pub(crate) probes_max: usize,
    /// The most runs near a saved plan that no longer fails.
    pub(crate) nearby_runs_max: usize,
    /// Limits shrinking by runs instead of by time and steps.
    pub(crate) shrink_runs_max: Option<u64>,
    /// Whether shrinking may change the timing of a whole run, or the number of a packet. With programs,
    /// that moves a trigger to another request.
    pub(crate) shrinks_timing: bool,
}

impl Policy {
    pub(crate) const RUST_HOSTS: Self = Self {
        settles_within: None,
        looks_ahead: false,
        outlasts_clients: false,
        centres_on_core_faults: false,
        saves_runs: false,
        assumes_lease: false,
        probes_max: 6,
        nearby_runs_max: 200,
        shrink_runs_max: None,
        shrinks_timing: true,
    };

    pub(crate) const PROGRAMS: Self = Self {
        settles_within: Some(Duration::from_secs(300)),
        looks_ahead: true,
        outlasts_clients: true,
        centres_on_core_faults: true,
        saves_runs: true,
        assumes_lease: true,
        probes_max: 3,
        nearby_runs_max: 32,
        shrink_runs_max: Some(30),
        shrinks_timing: false,
    };

    pub(crate) fn of(world: &World) -> Self {
        Self::for_program_count(world.programs().len())
    }

    pub(crate) fn for_program_count(count: usize) -> Self {
        if count == 0 { Self::RUST_HOSTS } else { Self::PROGRAMS }
    }
}
