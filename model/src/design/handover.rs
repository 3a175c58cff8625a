//! The `[handover]` section.

use crate::design::section::section;

section! {
    /// The state that carries over from one lease to the next.
    HandoverSettings = "handover" #[non_exhaustive] {
        /// The epoch counter when a lease is reclaimed by a takeover or after expiry.
        counter = "counter": Counter #[non_exhaustive] {
            /// It keeps its value.
            Kept = "kept",
            /// It is reset, so the successor can get the same token as the stale worker.
            ResetOnReclaim = "reset-on-reclaim",
        }
        /// The source of the fencing token that a worker sends with a write.
        token = "token": Token #[non_exhaustive] {
            /// The response that granted its lease.
            FromGrant = "from-grant",
            /// The shared lease record, read before the write. A stale worker reads its successor's
            /// token.
            ReadBack = "read-back",
        }
        /// The lifetime of the resource state from which a worker computes an unconditional write,
        /// such as a balance or an append offset.
        cache = "cache": Cache #[non_exhaustive] {
            /// One lease. The worker reloads the state after each acquisition.
            PerLease = "per-lease",
            /// The process. The worker misses changes made between its leases, and overwrites them
            /// unless the destination checks versions.
            AcrossLeases = "across-leases",
        }
        /// The attempt of a worker that has lost its lease.
        attempt = "attempt" #[serde(skip_serializing_if = "Attempt::is_open")]: Attempt #[non_exhaustive] {
            /// It stays the latest in the ledger until the successor dispatches, so its worker can
            /// still record it as failed.
            Open = "open",
            /// It ends with the lease, as when one row is both lease and ledger. If
            /// `fence.completion` is `fenced`, its worker cannot record a failure.
            EndsWithLease = "ends-with-lease",
        }
    }
}

impl Attempt {
    /// The default is not stored, which preserves the checksums of saved plans.
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
    fn is_open(&self) -> bool {
        *self == Self::Open
    }
}
