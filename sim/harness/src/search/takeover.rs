//! Takeovers: a worker is held at its write until a successor has its job.
//!
//! The old write does harm in a window that no fixed duration hits. Runs are deterministic, however, so one long
//! hold shows when the successor acts. The same plan then stops the successor there, and releases the old worker
//! meanwhile.

use std::ops::Range;

use super::hold::{held_us, lasting};
use crate::fault::{ExecutionUnit, Fault, PlannedFault, ProxyFault, ProxyFaultKind, Trigger};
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
    /// A proxy keeps the request. The destination handles it although its sender has given up.
    Proxy,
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
            Self::Proxy => ProxyFault::new(from, to, ProxyFaultKind::HoldRequest(for_us)).into(),
        }
    }
}

/// Makes the write land at which the first of `faults` pauses its sender, if the fault model allows that.
///
/// The sender has already started its timeout there, so it cancels the write as soon as it resumes. A proxy that
/// holds the request for the same time gives the result of a pause just before the timeout starts.
pub(crate) fn outlast_timeout(faults: &mut Vec<PlannedFault>, environment: &Environment) {
    if let Some(PlannedFault { trigger, fault }) = faults.first()
        && let Trigger::BeforePacket { from, to, .. } = trigger
        && matches!(fault, Fault::Freeze { .. } | Fault::FreezeOne { .. })
        && let Some(for_us) = held_us(fault)
    {
        let fault = Hold::Proxy.fault(from, to, for_us);
        let hold = environment.fit(PlannedFault { trigger: trigger.clone(), fault });
        faults.extend(hold);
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
    /// The hold that ends just after the successor has begun to compute, if it does so for longer than it could be stopped.
    pub(crate) fn released_during(
        &self,
        work_us: Range<u64>,
        environment: &Environment,
    ) -> Option<PlannedFault> {
        if work_us.end < work_us.start + WINDOW_US {
            return None;
        }
        environment.fit(self.hold_until(work_us.start)?)
    }

    fn hold_until(&self, at_us: u64) -> Option<PlannedFault> {
        let for_us = at_us.checked_sub(self.held_at_us)? + RELEASE_AFTER_US;
        let fault = lasting(&self.hold.fault, for_us.next_multiple_of(1_000))?;
        Some(PlannedFault { trigger: self.hold.trigger.clone(), fault })
    }

    /// The faults that release the old worker at a moment of the run with the long hold, before its successor
    /// goes on. `None` if the fault model excludes them.
    pub(crate) fn released_at(
        &self,
        trigger: Trigger,
        at_us: u64,
        environment: &Environment,
    ) -> Option<Vec<PlannedFault>> {
        let hold = self.hold_until(at_us)?;
        let fault = lasting(&self.stop, WINDOW_US)?;
        Some(vec![environment.fit(hold)?, environment.fit(PlannedFault { trigger, fault })?])
    }
}
