//! A worker's state for one job.

use serde::{Deserialize, Serialize};

use super::stage::Stage;
use crate::design::destination::{Conditions, VersionCheck};
use crate::identity::{AgentId, AttemptId, CallId, OperationId};
use crate::intent::{IntentHash, Payload, SealedIntent};
use crate::lease::{Holder, Timestamp};
use crate::receipt::Receipt;
use crate::resource::{ResourceId, ResourceVersion};
use crate::role::{Consent, Context};

/// A worker's progress on one intent.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(in crate::role) struct Job {
    pub(super) agent: AgentId,
    pub(super) call_id: CallId,
    pub(super) request_number: u32,
    pub(super) asked_at: Timestamp,
    pub(super) consent: Consent,
    pub(super) intent: SealedIntent,
    pub(super) payload: Payload,
    pub(in crate::role) stage: Stage,
    /// The job's own copy of the lease, kept until it is rejected. Another job's rejection does not
    /// clear it.
    pub(in crate::role) holder: Option<Holder>,
    /// Whether the next lease request claims that the current lease has expired.
    pub(super) insists: bool,
    /// Whether a read showed that the expected version is gone.
    pub(in crate::role) is_state_gone: bool,
    /// The id to propose in the claim, if the ledger does not allocate ids.
    pub(super) proposal: Option<OperationId>,
    /// The operation, once claimed.
    pub(super) operation_id: Option<OperationId>,
    /// The number of attempts, for designs in which the ledger's count can restart.
    pub(super) tries: u32,
    /// The receipt, while it is being settled.
    pub(super) receipt: Option<Receipt>,
    /// Whether the latest attempt was rejected with a version conflict.
    pub(super) has_conflicted: bool,
    /// The outdated cached state from which the write is computed, if any.
    pub(super) stale_base: Option<ResourceVersion>,
    /// The timed-out attempt whose reply is outstanding on this job's connection.
    pub(super) unread_reply: Option<(IntentHash, AttemptId)>,
}

impl Job {
    pub(super) fn new(
        agent: AgentId,
        (call_id, request_number): (CallId, u32),
        asked_at: Timestamp,
        consent: Consent,
        intent: SealedIntent,
        payload: Payload,
    ) -> Self {
        Self {
            agent,
            call_id,
            request_number,
            asked_at,
            consent,
            intent,
            payload,
            stage: Stage::Acquiring,
            holder: None,
            insists: false,
            is_state_gone: false,
            proposal: None,
            operation_id: None,
            tries: 0,
            receipt: None,
            has_conflicted: false,
            stale_base: None,
            unread_reply: None,
        }
    }

    pub(super) fn resource(&self) -> ResourceId {
        self.intent.record().target.resource_id()
    }

    /// Compares a version that was read with the expected one.
    pub(super) fn record_read(&mut self, context: Context<'_>, read: ResourceVersion) {
        let settings = context.design.destination();
        let is_gone = self.intent.record().expected_version.is_some_and(|expected| match settings
            .version()
        {
            VersionCheck::IncarnationAndVersion => expected != read,
            VersionCheck::VersionOnly => expected.version != read.version,
            VersionCheck::None => false,
        });
        self.is_state_gone = is_gone && settings.conditions() == Conditions::Honoured;
    }

    /// Whether the expected version is known to be gone.
    pub(super) fn is_outdated(&self) -> bool {
        self.is_state_gone || self.has_conflicted
    }
}
