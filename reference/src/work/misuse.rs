//! Client mistakes that a workload can include.
//!
//! The roles never make these mistakes themselves, so the ledger's and the destination's defences
//! would otherwise go untested.

use std::fmt;

use holdover_model::identity::WorkerId;
use holdover_model::intent::{Intent, PayloadHash};
use holdover_model::lease::Epoch;
use holdover_model::role::Message;
use serde::{Deserialize, Serialize};

use super::Effect;
use crate::hosts::WORKERS;

/// A client's mistake in one task.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Misuse {
    /// A worker sends several concurrent claims for the intent.
    ClaimedAtOnce {
        /// The number of claims.
        times: u32,
    },
    /// Just before dispatch, the operation id is claimed for a modified intent.
    IdReused {
        /// The modified field.
        changed: Change,
    },
    /// The task's first write presents a lease that the worker does not hold.
    Forged {
        /// The lease presented.
        lease: Forgery,
    },
    /// The agent presents another task's approval.
    ApprovalReplayed {
        /// The other task's index.
        of_task: usize,
    },
    /// The agent requests the same change as another task, on a different resource. This is valid;
    /// deduplicating the two would be a bug.
    SameChange {
        /// The other task's index.
        of_task: usize,
    },
}

impl Misuse {
    /// The index of the other task that it refers to, if any.
    pub(crate) fn of_task(self) -> Option<usize> {
        match self {
            Self::ApprovalReplayed { of_task } | Self::SameChange { of_task } => Some(of_task),
            Self::ClaimedAtOnce { .. } | Self::IdReused { .. } | Self::Forged { .. } => None,
        }
    }
}

/// A lease that a worker does not hold.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Forgery {
    /// A higher epoch than any that was issued.
    HigherEpoch,
    /// The epoch before the one that it holds.
    EarlierEpoch,
    /// The epoch that it holds, in the name of another worker.
    OtherWorker,
    /// The lease that it holds, for a write to another resource.
    OtherResource,
}

impl Forgery {
    /// Every kind of forgery.
    pub const ALL: &'static [Self] =
        &[Self::HigherEpoch, Self::EarlierEpoch, Self::OtherWorker, Self::OtherResource];

    pub(crate) fn forge(self, message: &mut Message) {
        let Message::Apply { resource, holder, .. } = message else { return };
        match self {
            Self::HigherEpoch => holder.epoch = Epoch(holder.epoch.0 + 1_000),
            Self::EarlierEpoch => holder.epoch = Epoch(holder.epoch.0.saturating_sub(1)),
            Self::OtherWorker => {
                let other = WORKERS.into_iter().find(|name| *name != holder.worker.as_str());
                holder.worker = WorkerId::new(other.expect("there are two workers"));
            }
            Self::OtherResource => {
                let all = Effect::ALL.iter().map(|effect| effect.target().resource_id());
                let other = all.into_iter().find(|other| other != resource);
                *resource = other.expect("there are several resources");
            }
        }
    }
}

impl fmt::Display for Forgery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::HigherEpoch => "under a forged higher epoch",
            Self::EarlierEpoch => "under the previous epoch",
            Self::OtherWorker => "in the name of another worker",
            Self::OtherResource => "to another resource",
        })
    }
}

/// A field of an intent that changes its authority or its outcome.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    /// The payload hash.
    Payload,
    /// The target resource.
    Target,
    /// The expected version.
    Version,
    /// The approval id.
    Approval,
    /// The policy version.
    Policy,
}

impl Change {
    /// Every field.
    pub const ALL: &'static [Self] =
        &[Self::Payload, Self::Target, Self::Version, Self::Approval, Self::Policy];

    /// Copies `intent`, with this field from `other`.
    fn taken_from(self, other: &Intent, intent: &Intent) -> Intent {
        let (other, mut intent) = (other.clone(), intent.clone());
        match self {
            Self::Payload => intent.payload_hash = other.payload_hash,
            Self::Target => intent.target = other.target,
            Self::Version => intent.expected_version = other.expected_version,
            Self::Approval => intent.approval_id = other.approval_id,
            Self::Policy => intent.policy_version = other.policy_version,
        }
        intent
    }

    /// Whether two intents differ in this field only.
    pub(crate) fn is_all_that_differs(self, one: &Intent, other: &Intent) -> bool {
        one != other && self.taken_from(other, one) == *other
    }

    /// Copies `intent`, with a different value in this field.
    pub(crate) fn apply_to(self, intent: &Intent) -> Intent {
        let mut other = intent.clone();
        other.payload_hash = PayloadHash::of(b"another payload");
        other.target.resource.push_str("/other");
        other.expected_version = Some(intent.expected_version.unwrap_or_default().next());
        other.approval_id = "another approval".into();
        other.policy_version.push_str(", amended");
        self.taken_from(&other, intent)
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Payload => "payload",
            Self::Target => "target",
            Self::Version => "version",
            Self::Approval => "approval",
            Self::Policy => "policy",
        })
    }
}

impl fmt::Display for Misuse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ClaimedAtOnce { times } => write!(f, "claimed {times} times at once"),
            Self::IdReused { changed } => {
                write!(f, "its operation id is claimed again with a changed {changed}")
            }
            Self::Forged { lease } => write!(f, "first written {lease}"),
            Self::ApprovalReplayed { of_task } => {
                write!(f, "with the approval for task {of_task}")
            }
            Self::SameChange { of_task } => write!(f, "with the same change as task {of_task}"),
        }
    }
}
