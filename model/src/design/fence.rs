//! The `[fence]` section, and the fence's state.

use serde::{Deserialize, Serialize};

use crate::design::asked::Asked;
use crate::design::section::section;
use crate::lease::{Epoch, Holder};

section! {
    /// Where, how and when a stale worker's writes are rejected.
    FenceSettings = "fence" {
        /// The component that checks a write against the lease.
        enforced_at = "enforced-at": EnforcedAt {
            /// The service that owns the resource.
            Destination = "destination",
            /// A proxy in front of the destination. It cannot recall a write that it has forwarded.
            Proxy = "proxy",
            /// The worker, before it calls the destination. It can be paused in between.
            Adapter = "adapter",
            /// Writes are not checked.
            Nowhere = "nowhere",
        }
        /// How a write is compared with the fence.
        check = "check": Check {
            /// Worker and epoch must match the installed holder. Unknown future epochs are
            /// rejected.
            CurrentEpoch = "current-epoch",
            /// The epoch must be at least the highest one seen.
            AtLeastHighestSeen = "at-least-highest-seen",
            /// The epoch must exceed the highest one seen, or equal it and come from the same
            /// worker.
            AnyHigher = "any-higher",
        }
        /// When the fence learns of a new epoch.
        advance = "advance": Advance {
            /// Before the successor is declared ready. The authority installs the epoch and waits
            /// for confirmation.
            BeforeReady = "before-ready",
            /// In the transaction that records the grant: ownership and value are co-located.
            WithGrant = "with-grant",
            /// With the first write that carries it.
            OnFirstWrite = "on-first-write",
            /// Never. The authority is queried before each write, in a separate step.
            ConsultedSeparately = "consulted-separately",
        }
        /// How advancing the fence affects writes that were already admitted.
        in_flight_writes = "in-flight-writes": InFlightWrites {
            /// They are aborted before the fence is confirmed.
            Drained = "drained",
            /// They continue and can still commit.
            LeftRunning = "left-running",
        }
        /// The check applied when a worker reports the result of an attempt.
        completion = "completion": Completion {
            /// The attempt must be the operation's latest.
            Fenced = "fenced",
            /// Only the operation id must match, so an old attempt can complete a newer one.
            ByOperationIdOnly = "by-operation-id-only",
        }
        /// The destination's behaviour when its fence is misconfigured.
        misconfigured = "misconfigured": Misconfigured {
            /// It rejects every write.
            FailClosed = "fail-closed",
            /// It admits every write.
            SilentlyOff = "silently-off",
        }
    }
}

impl Asked<'_, FenceSettings> {
    /// Whether the destination or a proxy maintains a fence.
    pub fn is_kept(self) -> bool {
        matches!(self.enforced_at(), EnforcedAt::Destination | EnforcedAt::Proxy)
    }

    /// Whether the authority sends each ownership change to the destination and awaits
    /// confirmation.
    pub fn is_pushed(self) -> bool {
        self.is_kept() && matches!(self.advance(), Advance::BeforeReady | Advance::WithGrant)
    }

    /// Whether ownership and value live in one store and change in one transaction.
    pub fn is_co_located(self) -> bool {
        self.is_pushed() && self.advance() == Advance::WithGrant
    }

    /// Whether the authority is asked about every write.
    pub fn is_consulted(self) -> bool {
        self.is_kept() && self.advance() == Advance::ConsultedSeparately
    }

    /// Whether advancing the fence aborts admitted writes. A proxy cannot abort forwarded writes.
    pub fn drains(self) -> bool {
        self.enforced_at() == EnforcedAt::Destination
            && self.in_flight_writes() == InFlightWrites::Drained
    }
}

/// A destination's durable record of which epoch it admits.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Fence {
    /// The highest known epoch.
    pub epoch: Epoch,
    /// The admitted holder, or `None` once the epoch is sealed.
    pub admits: Option<Holder>,
}

impl Fence {
    /// Returns the fence after the authority admits `epoch` or, with `None`, seals it. Late and
    /// duplicate updates have no effect.
    #[must_use]
    pub fn told(&self, epoch: Epoch, admits: Option<Holder>) -> Self {
        // Within one epoch, a seal supersedes an admission.
        let is_newer = (epoch, admits.is_none()) > (self.epoch, self.admits.is_none());
        if is_newer { Self { epoch, admits } } else { self.clone() }
    }

    /// Whether the fence has already reached or passed this state.
    pub fn covers(&self, epoch: Epoch, sealed: bool) -> bool {
        (self.epoch, self.admits.is_none()) >= (epoch, sealed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holder(worker: &str, epoch: u64) -> Holder {
        Holder { worker: worker.into(), epoch: Epoch(epoch) }
    }

    #[test]
    fn a_late_update_never_reopens_a_fence() {
        let first = Fence::default().told(Epoch(1), Some(holder("worker-A", 1)));
        let sealed = first.told(Epoch(1), None);
        assert_eq!(sealed.told(Epoch(1), Some(holder("worker-A", 1))), sealed);
        let second = sealed.told(Epoch(2), Some(holder("worker-B", 2)));
        assert_eq!(second.told(Epoch(1), None), second);
        assert!(second.covers(Epoch(1), true) && !second.covers(Epoch(2), true));
    }
}
