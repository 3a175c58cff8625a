//! The `[identity]` section, and caller-generated operation ids.

use crate::design::asked::Asked;
use crate::design::binds::Binds;
use crate::design::section::section;
use crate::identity::OperationId;
use crate::intent::SealedIntent;
use crate::lease::Timestamp;

section! {
    /// How operation ids (idempotency keys) are allocated and checked.
    IdentitySettings = "identity" also {
        /// The intent fields that determine identity: `"every-field"`, or a list of fields.
        binds = "binds": Binds,
    } {
        /// The source of operation ids.
        allocated_by = "allocated-by": AllocatedBy {
            /// One durable service, with unique constraints on both operation id and intent.
            Ledger = "ledger",
            /// The caller, from its run id and the clock.
            RunAndMillisecond = "run-and-millisecond",
            /// The worker, from a counter in its memory.
            ProcessCounter = "process-counter",
            /// The worker, from a hash of the intent that is short enough to collide.
            TruncatedHash = "truncated-hash",
            /// The worker, with a new id for every attempt.
            PerAttempt = "per-attempt",
            /// The caller, from its request number.
            RequestId = "request-id",
        }
        /// How the ledger keeps an intent from being claimed twice.
        claim = "claim": Claim {
            /// Lookup and insertion are atomic.
            UniqueInsert = "unique-insert",
            /// Lookup and insertion are separate steps, so two claims can race.
            LookupThenInsert = "lookup-then-insert",
        }
        /// When an operation is recorded in the ledger.
        claimed = "claimed": Claimed {
            /// Before it is dispatched.
            BeforeDispatch = "before-dispatch",
            /// After its effect. An earlier lookup finds nothing.
            AfterEffect = "after-effect",
        }
        /// The response to a known operation id that arrives with a different intent.
        on_mismatch = "on-mismatch": OnMismatch {
            /// Both operations are blocked until an operator intervenes.
            Block = "block",
            /// The newer intent takes the id over.
            NewestWins = "newest-wins",
            /// The result stored under the id is returned.
            ReturnStored = "return-stored",
            /// The collision is logged and processing continues.
            RecordOnly = "record-only",
        }
        /// How long an operation's record is retained.
        retention = "retention": Retention {
            /// Longer than the retry window.
            LongerThanRetries = "longer-than-retries",
            /// Shorter than the retry window. A late retry is treated as a new operation.
            ShorterThenNew = "shorter-then-new",
            /// Shorter than the retry window. A late retry is rejected.
            ShorterThenRefuse = "shorter-then-refuse",
        }
        /// How far the operation id is propagated.
        carried = "carried": Carried {
            /// To the destination.
            ToDestination = "to-destination",
            /// Only to the proxy, so the destination cannot recognise a retry.
            DroppedAtProxy = "dropped-at-proxy",
        }
        /// How a worker matches the destination's responses to its jobs.
        answers_matched_by = "answers-matched-by": AnswersMatchedBy {
            /// By operation and intent.
            Operation = "operation",
            /// By request number. If calls share a number, one of them receives all their
            /// responses.
            RequestNumber = "request-number",
        }
    }
}

/// The inputs from which a caller can generate an operation id.
#[derive(Clone, Copy, Debug)]
pub struct Ingredients<'a> {
    /// The intent.
    pub intent: &'a SealedIntent,
    /// When the agent first requested the operation.
    pub asked_at: Timestamp,
    /// The number of the agent's request.
    pub request_number: u32,
    /// The number of ids that this worker has generated since it started.
    pub minted: u32,
    /// A random number.
    pub entropy: u64,
}

impl AllocatedBy {
    /// Returns the id that the caller generates, or `None` if the ledger allocates ids.
    pub fn proposal(self, from: Ingredients<'_>) -> Option<OperationId> {
        let Ingredients { intent, asked_at, request_number, minted, entropy } = from;
        let id = match self {
            Self::Ledger => return None,
            Self::RunAndMillisecond => {
                format!("op_{}_{}", intent.record().run_id, asked_at.unix_ms())
            }
            Self::ProcessCounter => format!("op_{}", minted + 1),
            // With one bit, a few operations show the collisions that 32 bits have at scale.
            Self::TruncatedHash => format!("op_{}", intent.hash().as_bytes()[0] & 1),
            Self::PerAttempt => format!("op_{entropy:016x}"),
            Self::RequestId => format!("op_request-{request_number}"),
        };
        Some(OperationId::new(id))
    }
}

impl Asked<'_, IdentitySettings> {
    /// Whether intent hashes are compared in transit. This requires an identity that covers the
    /// whole intent.
    pub(crate) fn compares_hashes(self) -> bool {
        self.on_mismatch() == OnMismatch::Block && self.binds().is_everything()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::intent::{Intent, PayloadHash, Target};

    #[test]
    fn two_steps_of_a_run_share_an_id_within_a_millisecond() {
        let intent = Intent {
            run_id: "cc-9021".into(),
            step_id: "rotate-webhook".into(),
            principal: "claude-code-release".into(),
            target: Target {
                system: "payments".into(),
                environment: "production".into(),
                resource: "webhook/account-418".into(),
            },
            method: "update_destination".into(),
            payload_hash: PayloadHash::of(b""),
            expected_version: None,
            approval_id: "approval-552".into(),
            policy_version: "policy-2026-09-06.4".into(),
        };
        let intent = &intent.seal().unwrap();
        let id = |unix_ns| {
            let asked_at = Timestamp { unix_ns };
            let from = Ingredients { intent, asked_at, request_number: 1, minted: 0, entropy: 0 };
            AllocatedBy::RunAndMillisecond.proposal(from).unwrap()
        };
        assert_eq!(id(1_000_000), id(1_999_999));
        assert_ne!(id(1_000_000), id(2_000_000));
    }
}
