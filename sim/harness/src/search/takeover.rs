//! Takeovers: a worker is held at its write until a successor has its job.
//!
//! The old write does harm in a window that no fixed duration hits. Runs are deterministic, however, so one long
//! hold shows when the successor acts. The same plan then stops the successor there, and releases the old worker
//! meanwhile.

use super::hold::held_us;
use crate::fault::{ExecutionUnit, Fault, PlannedFault, Trigger};
use crate::system::Environment;

/// The successor stands still for this long, which is within most timeouts.
const WINDOW_US: u64 = 900_000;

/// The time from the start of that window to the release of the old worker.
const RELEASE_AFTER_US: u64 = 100_000;

/// A way to keep a write from its destination.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Hold {
    /// Its host pauses, so that only another host can take over.
    Host,
    /// Its thread pauses.
    Thread,
    /// The request stays in the network, and its sender gives up.
    Request,
}

impl Hold {
    pub(crate) fn fault(self, from: &str, to: &str, for_us: u64) -> Fault {
        let host = from.to_owned();
        match self {
            Self::Host => Fault::Freeze { host, for_us },
            Self::Thread => {
                Fault::FreezeOne { host, unit: ExecutionUnit::Thread, nth: None, for_us }
            }
            Self::Request => Fault::Late { from: host, to: to.into(), extra_us: for_us },
        }
    }
}

/// A long hold that has led to a takeover.
pub(crate) struct Takeover {
    pub(crate) hold: PlannedFault,
    /// The start of the hold.
    pub(crate) held_at_us: u64,
    /// The fault that would hold the successor. Its duration is ignored.
    pub(crate) stop: Fault,
}

impl Takeover {
    /// The faults that release the old worker at a moment of the run with the long hold, before its successor
    /// goes on. `None` if the fault model excludes them.
    pub(crate) fn released_at(
        &self,
        trigger: Trigger,
        at_us: u64,
        environment: &Environment,
    ) -> Option<Vec<PlannedFault>> {
        let mut hold = self.hold.clone();
        let until_us = at_us.checked_sub(self.held_at_us)? + RELEASE_AFTER_US;
        *held_us(&mut hold.fault)? = until_us.next_multiple_of(1_000);
        let mut fault = self.stop.clone();
        *held_us(&mut fault)? = WINDOW_US;
        Some(vec![environment.fit(hold)?, environment.fit(PlannedFault { trigger, fault })?])
    }
}
