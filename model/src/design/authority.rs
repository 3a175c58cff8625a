//! The `[authority]` section.

use crate::design::section::section;

section! {
    /// How the authority (the lock service) grants leases.
    AuthoritySettings = "authority" {
        /// When a new epoch is issued.
        epoch = "epoch": EpochIssue {
            /// On every acquisition, even by the same worker.
            PerAcquisition = "per-acquisition",
            /// Only when the owner changes. A worker's earlier lease then looks current.
            PerOwnerChange = "per-owner-change",
            /// Never. Leases carry no fencing token, so only the worker's name identifies a write.
            None = "none",
        }
        /// When the authority persists a change.
        durability = "durability": Durability {
            /// Before it replies.
            BeforeReply = "before-reply",
            /// Some time after it replies. A crash in between loses the change.
            AfterReply = "after-reply",
            /// Never. A restart loses all state.
            Memory = "memory",
        }
        /// How the authority resumes after a restore from an older backup.
        restore = "restore": Restore {
            /// It skips past every epoch that it could have issued and voids all earlier leases.
            NewIncarnation = "new-incarnation",
            /// It continues from the backup and reissues the epochs issued since then.
            AsIs = "as-is",
        }
        /// The clock that decides whether a lease has expired.
        time = "time": Time {
            /// The authority's clock, read at commit time.
            AuthorityAtCommit = "authority-at-commit",
            /// The timestamp in the caller's request.
            CallerSupplied = "caller-supplied",
        }
        /// The response to a worker that requests a lease it already holds.
        reacquire = "reacquire": Reacquire {
            /// A new epoch, since the worker may have lost track of its lease.
            NewEpoch = "new-epoch",
            /// A refusal, as for any other worker, until the current lease ends.
            Refused = "refused",
        }
        /// The condition for a takeover.
        takeover = "takeover": Takeover {
            /// The epoch that the supervisor observed must still be current.
            CompareAndSet = "compare-and-set",
            /// None. The current holder loses the lease, even if the supervisor observed another.
            StaleSnapshot = "stale-snapshot",
            /// Only the age of the grant. A lease ends after its first term, even if it was
            /// renewed.
            AgeOnly = "age-only",
        }
        /// The condition for a renewal.
        renew = "renew": Renew {
            /// The request must name the current epoch and come from the holder.
            CompareEpoch = "compare-epoch",
            /// The request must come from the holder. A delayed renewal of an earlier lease extends
            /// the current one.
            CompareOwner = "compare-owner",
            /// None. The requester gets another term, even if its lease has ended or another worker
            /// holds the resource.
            ByKey = "by-key",
        }
        /// The condition for a release.
        release = "release": Release {
            /// The request must name the current epoch and come from the holder.
            CompareEpoch = "compare-epoch",
            /// The request must come from the holder, but may refer to an earlier lease.
            CompareOwner = "compare-owner",
            /// None. Any release frees the resource.
            ByKey = "by-key",
        }
    }
}
