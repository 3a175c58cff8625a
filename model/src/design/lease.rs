//! The `[lease]` section.

use crate::design::section::section;

section! {
    /// How leases expire and are renewed.
    LeaseSettings = "lease" {
        /// The component that decides that a lease has expired.
        expiry_judged_by = "expiry-judged-by": ExpiryJudgedBy {
            /// The authority, after the destination has sealed it.
            Authority = "authority",
            /// Each side by its own clock: the authority frees the resource and trusts the
            /// worker to have stopped.
            WorkerClock = "worker-clock",
            /// The challenger, based on how long it has waited.
            ChallengerSetting = "challenger-setting",
        }
        /// When a worker renews its lease.
        renewal = "renewal": Renewal {
            /// Only if its work has progressed since the last renewal.
            ProgressCoupled = "progress-coupled",
            /// Unconditionally, from a background thread. A stuck worker keeps its lease.
            Background = "background",
            /// Never.
            None = "none",
        }
        /// How a worker handles a grant that arrives after its jobs have stopped waiting.
        on_late_grant = "on-late-grant": OnLateGrant {
            /// It keeps the lease for the next job, and releases it if none arrives soon.
            Keep = "keep",
            /// It releases the lease immediately.
            Release = "release",
            /// It ignores the grant, and the unused lease is renewed indefinitely.
            Forget = "forget",
        }
        /// The behaviour of the renewal task when its worker releases the lease.
        on_release = "on-release": OnRelease {
            /// It stops.
            StopRenewing = "stop-renewing",
            /// It continues. If the release is lost unnoticed, the lease is held indefinitely.
            RenewOn = "renew-on",
        }
        /// How a worker treats its old lease after a restart.
        proof_after_reconnect = "proof-after-reconnect": ProofAfterReconnect {
            /// It discards the lease and acquires a new one.
            Discarded = "discarded",
            /// It continues to use the lease.
            Kept = "kept",
        }
    }
}
