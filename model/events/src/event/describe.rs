//! Human-readable descriptions of events, for timelines.

use std::fmt;

use crate::event::{Event, LeaseEnd, Outcome, Rejection};
use crate::identity::{AttemptId, OperationId};
use crate::resource::ResourceVersion;

impl LeaseEnd {
    /// Returns the cause as shown in timelines.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Expired => "expired",
            Self::Revoked => "revoked",
            Self::Released => "released",
            Self::TakenOver => "taken over",
        }
    }
}

impl Outcome {
    /// Returns the outcome as shown in timelines.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Committed => "committed",
            Self::Failed => "failed",
            Self::Blocked => "blocked",
        }
    }
}

impl Rejection {
    /// Returns the reason as shown in timelines.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::StaleEpoch => "stale epoch",
            Self::UnknownEpoch => "unknown epoch",
            Self::OtherWorker => "other worker",
            Self::Sealed => "sealed",
            Self::VersionConflict => "version conflict",
            Self::IdentityCollision => "identity collision",
            Self::AttemptClosed => "attempt closed",
            Self::Misconfigured => "fence misconfigured",
        }
    }
}

/// An operation, with the number of its attempt if the system logs one.
fn attempt(operation_id: &OperationId, attempt_id: AttemptId) -> String {
    if attempt_id == AttemptId::default() {
        operation_id.to_string()
    } else {
        format!("{operation_id} (attempt {})", attempt_id.0)
    }
}

/// What a destination says of an operation whose attempt has taken effect before.
fn replay(first: AttemptId) -> String {
    match first.0 {
        0 => "has a stored receipt".into(),
        number => format!("deduplicated with the receipt of attempt {number}"),
    }
}

/// The versions around an effect, if the system logs them.
fn versions(before: ResourceVersion, after: ResourceVersion) -> String {
    if after == ResourceVersion::default() {
        String::new()
    } else {
        format!(" from version {} to {}", before.as_logged(), after.as_logged())
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::IntentRequested { intent_hash, resource } => {
                write!(f, "requests intent {intent_hash:?} on {resource}")
            }
            Self::IntentAnswered { intent_hash, outcome } => {
                write!(f, "receives the response for intent {intent_hash:?}: {}", outcome.as_str())
            }
            Self::LeaseGranted { lease, .. } => {
                write!(f, "lease on {} granted to {}", lease.resource, lease.holder())
            }
            Self::LeaseRenewed { lease } => {
                write!(f, "lease on {} renewed for {}", lease.resource, lease.holder())
            }
            Self::LeaseEnded { resource, holder, cause, .. } => {
                write!(f, "lease on {resource} held by {holder} {}", cause.as_str())
            }
            Self::FenceAdvanced { resource, admits: Some(holder), .. } => {
                write!(f, "fence of {resource} admits {holder}")
            }
            Self::FenceAdvanced { resource, admits: None, epoch } => {
                write!(f, "fence of {resource} sealed at {epoch}")
            }
            Self::TakeoverComplete { resource, holder } => {
                write!(f, "takeover complete: {holder} is ready for {resource}")
            }
            Self::OperationClaimed { operation_id, intent_hash, resource } => {
                write!(f, "{operation_id} claimed for intent {intent_hash:?} on {resource}")
            }
            Self::StatusChanged { operation_id, from, to } => {
                write!(f, "{operation_id} {} -> {}", from.as_str(), to.as_str())
            }
            Self::IdentityCollision { receipt } => write!(
                f,
                "identity collision: {} names {:?} on {} and {:?} on {}; dispatch blocked",
                receipt.conflicting_operation_id,
                receipt.first_intent_hash,
                receipt.first_target,
                receipt.second_intent_hash,
                receipt.second_target,
            ),
            Self::LeasesVoided { resource, below } => {
                write!(f, "restored: every lease on {resource} below {below} is void")
            }
            Self::ResourceRecreated { resource, version } => {
                write!(f, "{resource} was deleted and recreated at version {}", version.as_logged())
            }
            Self::ApprovalGranted { approval_id, intent_hash } => {
                write!(f, "{approval_id} granted for intent {intent_hash:?}")
            }
            Self::ApprovalUsed { approval_id, operation_id, intent_hash } => {
                write!(f, "{approval_id} used by {operation_id} for intent {intent_hash:?}")
            }
            Self::Dispatched { envelope, resource, holder } => write!(
                f,
                "{} for intent {:?} dispatched to {resource} under {holder}",
                attempt(&envelope.operation_id, envelope.attempt_id),
                envelope.intent_hash,
            ),
            Self::EffectCommitted { receipt, .. } => write!(
                f,
                "EFFECT {} for intent {:?} changed {}{} under {}",
                attempt(&receipt.operation_id, receipt.attempt_id),
                receipt.intent_hash,
                receipt.resource,
                versions(receipt.version_before, receipt.version_after),
                receipt.holder,
            ),
            Self::EffectRejected { envelope, resource, holder, reason, .. } => write!(
                f,
                "{} on {resource} under {holder} rejected: {}",
                attempt(&envelope.operation_id, envelope.attempt_id),
                reason.as_str(),
            ),
            Self::EffectReplayed { receipt, attempt_id } => {
                let repeated = attempt(&receipt.operation_id, *attempt_id);
                write!(f, "{repeated} {}", replay(receipt.attempt_id))
            }
            Self::OutcomeUnknown { operation_id, attempt_id } => {
                write!(f, "{} timed out: outcome unknown", attempt(operation_id, *attempt_id))
            }
            Self::Reconciled { operation_id, attempt_id, committed } => write!(
                f,
                "{} reconciled: {}",
                attempt(operation_id, *attempt_id),
                if *committed { "committed" } else { "not committed, and now closed" },
            ),
            Self::OperationCompleted { operation_id, intent_hash, worker, receipt, .. } => {
                write!(f, "{worker} completes {operation_id} for intent {intent_hash:?} with ")?;
                match receipt {
                    Some(receipt) => write!(
                        f,
                        "the receipt of {} for {:?}",
                        receipt.operation_id, receipt.intent_hash
                    ),
                    None => write!(f, "no receipt"),
                }
            }
        }
    }
}
