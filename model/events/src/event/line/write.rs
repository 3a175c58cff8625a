//! Conversion of an event to flat fields.

use std::borrow::Cow;

use serde::Serialize;

use super::{Field, Fields, Value};
use crate::envelope::Envelope;
use crate::event::Event;
use crate::lease::{Holder, Lease};
use crate::receipt::Receipt;
use crate::resource::ResourceVersion;

impl<'a> From<&'a Event> for Fields<'a> {
    /// Returns all fields of the event, starting with its kind. A payload is redacted.
    fn from(event: &'a Event) -> Self {
        let mut fields = Self::default();
        fields.set(Field::Event, event.kind().as_str());
        fields.add(event);
        fields
    }
}

impl<'a> Fields<'a> {
    #[expect(clippy::too_many_lines, reason = "an arm for each kind of event")]
    fn add(&mut self, event: &'a Event) {
        match event {
            Event::IntentRequested { intent_hash, resource } => {
                self.set(Field::IntentHash, intent_hash.to_string());
                self.set(Field::Resource, resource.as_str());
            }
            Event::IntentAnswered { intent_hash, outcome } => {
                self.set(Field::IntentHash, intent_hash.to_string());
                self.set(Field::Outcome, name_of(outcome));
            }
            Event::LeaseGranted { lease, granted_at } => {
                self.add_lease(lease);
                self.set(Field::GrantedAtNs, granted_at.unix_ns);
            }
            Event::LeaseRenewed { lease } => self.add_lease(lease),
            Event::LeaseEnded { resource, holder, cause, asked_for, lapsed_at } => {
                self.set(Field::Resource, resource.as_str());
                self.add_holder(holder);
                self.set(Field::Cause, name_of(cause));
                if let Some(asked_for) = asked_for {
                    self.set(Field::AskedForWorker, asked_for.worker.as_str());
                    self.set(Field::AskedForEpoch, asked_for.epoch.0);
                }
                if let Some(lapsed_at) = lapsed_at {
                    self.set(Field::LapsedAtNs, lapsed_at.unix_ns);
                }
            }
            Event::LeasesVoided { resource, below } => {
                self.set(Field::Resource, resource.as_str());
                self.set(Field::BelowEpoch, below.0);
            }
            Event::FenceAdvanced { resource, admits, epoch } => {
                self.set(Field::Resource, resource.as_str());
                self.set(Field::Epoch, epoch.0);
                if let Some(admits) = admits {
                    self.set(Field::Worker, admits.worker.as_str());
                    self.set(Field::AdmitsEpoch, admits.epoch.0);
                }
            }
            Event::TakeoverComplete { resource, holder } => {
                self.set(Field::Resource, resource.as_str());
                self.add_holder(holder);
            }
            Event::OperationClaimed { operation_id, intent_hash, resource } => {
                self.set(Field::OperationId, operation_id.as_str());
                self.set(Field::IntentHash, intent_hash.to_string());
                self.set(Field::Resource, resource.as_str());
            }
            Event::StatusChanged { operation_id, from, to } => {
                self.set(Field::OperationId, operation_id.as_str());
                self.set(Field::From, name_of(from));
                self.set(Field::To, name_of(to));
            }
            Event::IdentityCollision { receipt } => {
                self.set(Field::OperationId, receipt.conflicting_operation_id.as_str());
                self.set(Field::FirstIntentHash, receipt.first_intent_hash.to_string());
                self.set(Field::IntentHash, receipt.second_intent_hash.to_string());
                self.set(Field::FirstResource, receipt.first_target.as_str());
                self.set(Field::Resource, receipt.second_target.as_str());
                self.set(Field::DispatchBlocked, receipt.dispatch_blocked);
            }
            Event::Dispatched { envelope, resource, holder } => {
                self.add_envelope(envelope);
                self.set(Field::Resource, resource.as_str());
                self.add_holder(holder);
            }
            Event::EffectCommitted { receipt, expected } => {
                self.add_receipt(receipt);
                if let Some(expected) = expected {
                    self.set(Field::Expected, *expected);
                }
            }
            Event::ResourceRecreated { resource, version } => {
                self.set(Field::Resource, resource.as_str());
                self.set(Field::Version, *version);
            }
            Event::EffectRejected { envelope, resource, holder, reason, version, payload } => {
                self.add_envelope(envelope);
                self.set(Field::Resource, resource.as_str());
                self.add_holder(holder);
                self.set(Field::Reason, name_of(reason));
                self.set(Field::Version, *version);
                if let Some(payload) = payload {
                    self.set(Field::Payload, format!("{payload:?}"));
                }
            }
            Event::EffectReplayed { receipt, attempt_id } => {
                self.add_receipt(receipt);
                self.set(Field::RepeatedAttemptId, u64::from(attempt_id.0));
            }
            Event::OutcomeUnknown { operation_id, attempt_id } => {
                self.set(Field::OperationId, operation_id.as_str());
                self.set(Field::AttemptId, u64::from(attempt_id.0));
            }
            Event::Reconciled { operation_id, attempt_id, committed } => {
                self.set(Field::OperationId, operation_id.as_str());
                self.set(Field::AttemptId, u64::from(attempt_id.0));
                self.set(Field::Committed, *committed);
            }
            Event::OperationCompleted { operation_id, intent_hash, resource, worker, receipt } => {
                self.set(Field::OperationId, operation_id.as_str());
                self.set(Field::IntentHash, intent_hash.to_string());
                self.set(Field::Resource, resource.as_str());
                self.set(Field::Worker, worker.as_str());
                if let Some(receipt) = receipt {
                    self.add_completion_receipt(receipt);
                }
            }
            Event::ApprovalGranted { approval_id, intent_hash } => {
                self.set(Field::ApprovalId, approval_id.as_str());
                self.set(Field::IntentHash, intent_hash.to_string());
            }
            Event::ApprovalUsed { approval_id, operation_id, intent_hash } => {
                self.set(Field::ApprovalId, approval_id.as_str());
                self.set(Field::OperationId, operation_id.as_str());
                self.set(Field::IntentHash, intent_hash.to_string());
            }
        }
    }

    fn add_holder(&mut self, holder: &'a Holder) {
        self.set(Field::Worker, holder.worker.as_str());
        self.set(Field::Epoch, holder.epoch.0);
    }

    fn add_lease(&mut self, lease: &'a Lease) {
        self.set(Field::Resource, lease.resource.as_str());
        self.set(Field::Worker, lease.worker.as_str());
        self.set(Field::Epoch, lease.epoch.0);
        self.set(Field::ExpiresAtNs, lease.expires_at.unix_ns);
    }

    fn add_envelope(&mut self, envelope: &'a Envelope) {
        self.set(Field::OperationId, envelope.operation_id.as_str());
        self.set(Field::IntentHash, envelope.intent_hash.to_string());
        self.set(Field::AttemptId, u64::from(envelope.attempt_id.0));
        let names = [
            (Field::RunId, envelope.run_id.as_str()),
            (Field::CallId, envelope.call_id.as_str()),
            (Field::ApprovalId, envelope.approval_id.as_str()),
        ];
        for (field, name) in names.into_iter().filter(|(_, name)| !name.is_empty()) {
            self.set(field, name);
        }
    }

    fn add_receipt(&mut self, receipt: &'a Receipt) {
        self.set(Field::OperationId, receipt.operation_id.as_str());
        self.set(Field::IntentHash, receipt.intent_hash.to_string());
        self.set(Field::AttemptId, u64::from(receipt.attempt_id.0));
        self.set(Field::Resource, receipt.resource.as_str());
        self.add_holder(&receipt.holder);
        self.set(Field::VersionBefore, receipt.version_before);
        self.set(Field::VersionAfter, receipt.version_after);
        self.set(Field::PayloadHash, receipt.payload_hash.to_string());
    }

    fn add_completion_receipt(&mut self, receipt: &'a Receipt) {
        self.set(Field::ReceiptOperationId, receipt.operation_id.as_str());
        self.set(Field::ReceiptIntentHash, receipt.intent_hash.to_string());
        self.set(Field::ReceiptAttemptId, u64::from(receipt.attempt_id.0));
        self.set(Field::ReceiptResource, receipt.resource.as_str());
        self.set(Field::ReceiptWorker, receipt.holder.worker.as_str());
        self.set(Field::ReceiptEpoch, receipt.holder.epoch.0);
        self.set(Field::ReceiptVersionBefore, receipt.version_before);
        self.set(Field::ReceiptVersionAfter, receipt.version_after);
        self.set(Field::ReceiptPayloadHash, receipt.payload_hash.to_string());
    }
}

/// The serialized name of a unit variant.
fn name_of<'a>(value: &impl Serialize) -> Value<'a> {
    match serde_json::to_value(value) {
        Ok(serde_json::Value::String(name)) => Value::Text(name.into()),
        _ => unreachable!("an enum without fields is written as its name"),
    }
}

impl<'a> From<&'a str> for Value<'a> {
    fn from(text: &'a str) -> Self {
        Self::Text(Cow::Borrowed(text))
    }
}

impl From<String> for Value<'_> {
    fn from(text: String) -> Self {
        Self::Text(Cow::Owned(text))
    }
}

impl From<u64> for Value<'_> {
    fn from(number: u64) -> Self {
        Self::Number(number)
    }
}

impl From<bool> for Value<'_> {
    fn from(flag: bool) -> Self {
        Self::Flag(flag)
    }
}

impl From<ResourceVersion> for Value<'_> {
    fn from(version: ResourceVersion) -> Self {
        version.to_string().into()
    }
}
