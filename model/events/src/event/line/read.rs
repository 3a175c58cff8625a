//! Parsing of flat fields into an event.

use serde::de::value::{Error as NameError, StrDeserializer};
use serde::de::{DeserializeOwned, IntoDeserializer};

use super::{Field, Fields, LineError, Read, VERSION, Value};
use crate::envelope::Envelope;
use crate::event::{Event, EventKind, LeaseEnd};
use crate::identity::{ApprovalId, AttemptId, CallId, OperationId, RunId, WorkerId};
use crate::intent::{IntentHash, Payload, PayloadHash};
use crate::lease::{Epoch, Holder, Lease, Timestamp};
use crate::receipt::{CollisionDecision, CollisionReceipt, Receipt};
use crate::resource::ResourceId;

impl Fields<'_> {
    /// Returns the kind of the event.
    ///
    /// # Errors
    ///
    /// Fails if the event name is missing or unknown, or the format version is unsupported.
    pub fn kind(&self) -> Result<EventKind, LineError> {
        if let Some(version) = self.get(Field::Holdover)
            && version.number() != Some(VERSION)
        {
            return Err(LineError::UnknownVersion(version.to_string()));
        }
        let Some(name) = self.get(Field::Event) else { return Err(LineError::NoEvent) };
        named(name).ok_or_else(|| LineError::UnknownEvent { name: name.to_string() })
    }

    /// Parses the event.
    ///
    /// # Errors
    ///
    /// Fails if the kind is unknown, a required field is missing, or a value is invalid.
    pub fn read(&self) -> Result<Read, LineError> {
        let mut reader = Reader { fields: self, event: self.kind()?, lacks: Vec::new() };
        reader.reject_contradictions()?;
        let event = reader.event()?;
        Ok(Read { event, lacks: reader.lacks })
    }
}

/// Parses the name of an enum variant.
fn named<T: DeserializeOwned>(name: &Value<'_>) -> Option<T> {
    let Value::Text(name) = name else { return None };
    let name: StrDeserializer<'_, NameError> = (&**name).into_deserializer();
    T::deserialize(name).ok()
}

struct Reader<'a> {
    fields: &'a Fields<'a>,
    event: EventKind,
    lacks: Vec<Field>,
}

const VERSION_EXPECTED: &str = "a number, or an incarnation and a number as in `v1.4`";
const HASH_EXPECTED: &str = "`sha256:` and 64 lower-case hexadecimal digits";
const TIME_EXPECTED: &str = "nanoseconds since 1970";

impl<'a> Reader<'a> {
    /// Rejects a line that has two different values for one field.
    fn reject_contradictions(&self) -> Result<(), LineError> {
        let Fields { all, there, .. } = self.fields;
        if there.count_ones() as usize == all.len() {
            return Ok(());
        }
        let mut first = [None; Field::ALL.len()];
        for (field, value) in all {
            if *first[*field as usize].get_or_insert(value) != value {
                return Err(LineError::Twice { event: self.event, field: *field });
            }
        }
        Ok(())
    }

    /// A field that may be missing.
    fn optional<T>(
        &self,
        field: Field,
        expected: &str,
        read: impl FnOnce(&Value<'a>) -> Option<T>,
    ) -> Result<Option<T>, LineError> {
        let Some(value) = self.fields.get(field) else { return Ok(None) };
        let malformed =
            || LineError::Malformed { event: self.event, field, expected: expected.to_owned() };
        read(value).map(Some).ok_or_else(malformed)
    }

    /// A required field.
    fn required<T>(
        &self,
        field: Field,
        expected: &str,
        read: impl FnOnce(&Value<'a>) -> Option<T>,
    ) -> Result<T, LineError> {
        let lacks = || LineError::Lacks { event: self.event, field, expected: expected.to_owned() };
        self.optional(field, expected, read)?.ok_or_else(lacks)
    }

    /// A field that only some invariants need. If it is missing, it is recorded in `lacks`.
    fn or_lacking<T: Default>(
        &mut self,
        field: Field,
        expected: &str,
        read: impl FnOnce(&Value<'a>) -> Option<T>,
    ) -> Result<T, LineError> {
        let read = self.optional(field, expected, read)?;
        if read.is_none() {
            self.lacks.push(field);
        }
        Ok(read.unwrap_or_default())
    }

    fn name<T: for<'b> From<&'b str>>(&self, field: Field) -> Result<T, LineError> {
        self.required(field, "a non-empty string", name)
    }

    /// A name that defaults to the empty string.
    fn optional_name<T: for<'b> From<&'b str>>(&self, field: Field) -> Result<T, LineError> {
        let found = self.optional(field, "a string", |value| match value {
            Value::Text(text) => Some(T::from(text)),
            value => name(value),
        });
        Ok(found?.unwrap_or_else(|| T::from("")))
    }

    fn epoch(&self, field: Field) -> Result<Epoch, LineError> {
        self.required(field, "a non-negative integer", Value::number).map(Epoch)
    }

    fn time(&mut self, field: Field) -> Result<Timestamp, LineError> {
        Ok(Timestamp { unix_ns: self.or_lacking(field, TIME_EXPECTED, Value::number)? })
    }

    fn intent_hash(&self, field: Field) -> Result<IntentHash, LineError> {
        self.required(field, HASH_EXPECTED, intent_hash)
    }

    /// No invariant checks the payload hash, so it is optional.
    fn payload_hash(&self, field: Field) -> Result<PayloadHash, LineError> {
        let found = self.optional(field, HASH_EXPECTED, |value| match value {
            Value::Text(text) => PayloadHash::from_text(text),
            _ => None,
        });
        Ok(found?.unwrap_or(PayloadHash::NOTHING))
    }

    fn attempt_id(&self, field: Field) -> Result<AttemptId, LineError> {
        let found = self.optional(field, "a number below 2^32", |value| {
            value.number().and_then(|number| u32::try_from(number).ok())
        });
        Ok(AttemptId(found?.unwrap_or_default()))
    }

    fn one_of<T: DeserializeOwned>(&self, field: Field, names: &str) -> Result<T, LineError> {
        self.required(field, names, named)
    }

    fn resource(&self) -> Result<ResourceId, LineError> {
        self.name(Field::Resource)
    }

    fn operation_id(&self) -> Result<OperationId, LineError> {
        self.name(Field::OperationId)
    }

    fn holder(&self) -> Result<Holder, LineError> {
        Ok(Holder { worker: self.name(Field::Worker)?, epoch: self.epoch(Field::Epoch)? })
    }

    fn lease(&mut self) -> Result<Lease, LineError> {
        let Holder { worker, epoch } = self.holder()?;
        Ok(Lease {
            resource: self.resource()?,
            worker,
            epoch,
            expires_at: self.time(Field::ExpiresAtNs)?,
        })
    }

    fn envelope(&self) -> Result<Envelope, LineError> {
        Ok(Envelope {
            operation_id: self.operation_id()?,
            intent_hash: self.intent_hash(Field::IntentHash)?,
            attempt_id: self.attempt_id(Field::AttemptId)?,
            run_id: self.optional_name::<RunId>(Field::RunId)?,
            call_id: self.optional_name::<CallId>(Field::CallId)?,
            approval_id: self.optional_name::<ApprovalId>(Field::ApprovalId)?,
        })
    }

    fn receipt(&mut self) -> Result<Receipt, LineError> {
        Ok(Receipt {
            operation_id: self.operation_id()?,
            intent_hash: self.intent_hash(Field::IntentHash)?,
            attempt_id: self.attempt_id(Field::AttemptId)?,
            resource: self.resource()?,
            holder: self.holder()?,
            version_before: self.or_lacking(
                Field::VersionBefore,
                VERSION_EXPECTED,
                Value::version,
            )?,
            version_after: self.or_lacking(
                Field::VersionAfter,
                VERSION_EXPECTED,
                Value::version,
            )?,
            payload_hash: self.payload_hash(Field::PayloadHash)?,
        })
    }

    /// Reads the receipt of a completion, if any. Missing fields default to those of the operation.
    fn completion_receipt(
        &mut self,
        resource: &ResourceId,
        worker: &WorkerId,
    ) -> Result<Option<Receipt>, LineError> {
        let operation_id = self.optional(Field::ReceiptOperationId, "a non-empty string", name);
        let Some(operation_id) = operation_id? else {
            // A partial receipt must not be read as a completion without a receipt.
            let has_receipt_field =
                self.fields.iter().any(|(field, _)| field.as_str().starts_with("receipt_"));
            let expected = "a non-empty string".into();
            let lacks =
                LineError::Lacks { event: self.event, field: Field::ReceiptOperationId, expected };
            return if has_receipt_field { Err(lacks) } else { Ok(None) };
        };
        let resource_named = self.optional(Field::ReceiptResource, "a non-empty string", name)?;
        let worker_named = self.optional(Field::ReceiptWorker, "a non-empty string", name)?;
        let epoch = self.optional(Field::ReceiptEpoch, "a number", Value::number)?;
        let before =
            self.optional(Field::ReceiptVersionBefore, VERSION_EXPECTED, Value::version)?;
        Ok(Some(Receipt {
            operation_id,
            intent_hash: self.intent_hash(Field::ReceiptIntentHash)?,
            attempt_id: self.attempt_id(Field::ReceiptAttemptId)?,
            resource: resource_named.unwrap_or_else(|| resource.clone()),
            holder: Holder {
                worker: worker_named.unwrap_or_else(|| worker.clone()),
                epoch: Epoch(epoch.unwrap_or_default()),
            },
            version_before: before.unwrap_or_default(),
            version_after: self.or_lacking(
                Field::ReceiptVersionAfter,
                VERSION_EXPECTED,
                Value::version,
            )?,
            payload_hash: self.payload_hash(Field::ReceiptPayloadHash)?,
        }))
    }

    fn lease_ended(&mut self) -> Result<Event, LineError> {
        let holder = self.holder()?;
        let names = "`expired`, `revoked`, `released` or `taken-over`";
        let cause = self.one_of(Field::Cause, names)?;
        let worker = self.optional(Field::AskedForWorker, "a non-empty string", name)?;
        let epoch = self.optional(Field::AskedForEpoch, "a number", Value::number)?;
        let asked_for = match (worker, epoch) {
            // By default, a release names the lease that it ends.
            (None, None) if cause == LeaseEnd::Released => Some(holder.clone()),
            (None, None) => None,
            (worker, epoch) => Some(Holder {
                worker: worker.unwrap_or_else(|| holder.worker.clone()),
                epoch: epoch.map_or(holder.epoch, Epoch),
            }),
        };
        let lapsed_at = self.optional(Field::LapsedAtNs, TIME_EXPECTED, Value::number)?;
        Ok(Event::LeaseEnded {
            resource: self.resource()?,
            holder,
            cause,
            asked_for,
            lapsed_at: lapsed_at.map(|unix_ns| Timestamp { unix_ns }),
        })
    }

    fn fence_advanced(&self) -> Result<Event, LineError> {
        let epoch = self.epoch(Field::Epoch)?;
        let worker = self.optional(Field::Worker, "a non-empty string", name)?;
        let admitted = self.optional(Field::AdmitsEpoch, "a number", Value::number)?;
        let admits = worker.map(|worker| Holder { worker, epoch: admitted.map_or(epoch, Epoch) });
        Ok(Event::FenceAdvanced { resource: self.resource()?, admits, epoch })
    }

    #[expect(clippy::too_many_lines, reason = "an arm for each kind of event")]
    fn event(&mut self) -> Result<Event, LineError> {
        const STATUS: &str = "`prepared`, `dispatched`, `committed`, `failed_before_effect`, `unknown`, \
                              `never_sent` or `blocked`";
        const REASON: &str = "`stale-epoch`, `unknown-epoch`, `other-worker`, `sealed`, `version-conflict`, \
                              `identity-collision`, `attempt-closed` or `misconfigured`";
        const FLAG: &str = "`true` or `false`";
        Ok(match self.event {
            EventKind::IntentRequested => Event::IntentRequested {
                intent_hash: self.intent_hash(Field::IntentHash)?,
                resource: self.resource()?,
            },
            EventKind::IntentAnswered => Event::IntentAnswered {
                intent_hash: self.intent_hash(Field::IntentHash)?,
                outcome: self.one_of(Field::Outcome, "`committed`, `failed` or `blocked`")?,
            },
            EventKind::LeaseGranted => Event::LeaseGranted {
                lease: self.lease()?,
                granted_at: self.time(Field::GrantedAtNs)?,
            },
            EventKind::LeaseRenewed => Event::LeaseRenewed { lease: self.lease()? },
            EventKind::LeaseEnded => self.lease_ended()?,
            EventKind::LeasesVoided => Event::LeasesVoided {
                resource: self.resource()?,
                below: self.epoch(Field::BelowEpoch)?,
            },
            EventKind::FenceAdvanced => self.fence_advanced()?,
            EventKind::TakeoverComplete => {
                Event::TakeoverComplete { holder: self.holder()?, resource: self.resource()? }
            }
            EventKind::OperationClaimed => Event::OperationClaimed {
                operation_id: self.operation_id()?,
                intent_hash: self.intent_hash(Field::IntentHash)?,
                resource: self.resource()?,
            },
            EventKind::StatusChanged => Event::StatusChanged {
                operation_id: self.operation_id()?,
                from: self.one_of(Field::From, STATUS)?,
                to: self.one_of(Field::To, STATUS)?,
            },
            EventKind::IdentityCollision => Event::IdentityCollision {
                receipt: CollisionReceipt {
                    conflicting_operation_id: self.operation_id()?,
                    first_intent_hash: self.intent_hash(Field::FirstIntentHash)?,
                    second_intent_hash: self.intent_hash(Field::IntentHash)?,
                    first_target: self.name(Field::FirstResource)?,
                    second_target: self.resource()?,
                    dispatch_blocked: self
                        .optional(Field::DispatchBlocked, FLAG, flag)?
                        .unwrap_or(true),
                    decision: CollisionDecision::HumanReviewRequired,
                },
            },
            EventKind::Dispatched => Event::Dispatched {
                envelope: self.envelope()?,
                resource: self.resource()?,
                holder: self.holder()?,
            },
            EventKind::EffectCommitted => Event::EffectCommitted {
                receipt: self.receipt()?,
                expected: self.optional(Field::Expected, VERSION_EXPECTED, Value::version)?,
            },
            EventKind::ResourceRecreated => Event::ResourceRecreated {
                resource: self.resource()?,
                version: self.required(Field::Version, VERSION_EXPECTED, Value::version)?,
            },
            EventKind::EffectRejected => Event::EffectRejected {
                envelope: self.envelope()?,
                resource: self.resource()?,
                holder: self.holder()?,
                reason: self.one_of(Field::Reason, REASON)?,
                version: self.or_lacking(Field::Version, VERSION_EXPECTED, Value::version)?,
                // Any value counts as a leak.
                payload: self
                    .fields
                    .get(Field::Payload)
                    .map(|payload| Payload::new(payload.to_string())),
            },
            EventKind::EffectReplayed => Event::EffectReplayed {
                receipt: self.receipt()?,
                attempt_id: self.attempt_id(Field::RepeatedAttemptId)?,
            },
            EventKind::OutcomeUnknown => Event::OutcomeUnknown {
                operation_id: self.operation_id()?,
                attempt_id: self.attempt_id(Field::AttemptId)?,
            },
            EventKind::Reconciled => Event::Reconciled {
                operation_id: self.operation_id()?,
                attempt_id: self.attempt_id(Field::AttemptId)?,
                committed: self.required(Field::Committed, FLAG, flag)?,
            },
            EventKind::OperationCompleted => {
                let (resource, worker) = (self.resource()?, self.name(Field::Worker)?);
                let receipt = self.completion_receipt(&resource, &worker)?;
                let (operation_id, intent_hash) =
                    (self.operation_id()?, self.intent_hash(Field::IntentHash)?);
                Event::OperationCompleted { operation_id, intent_hash, resource, worker, receipt }
            }
            EventKind::ApprovalGranted => Event::ApprovalGranted {
                approval_id: self.name(Field::ApprovalId)?,
                intent_hash: self.intent_hash(Field::IntentHash)?,
            },
            EventKind::ApprovalUsed => Event::ApprovalUsed {
                approval_id: self.name(Field::ApprovalId)?,
                operation_id: self.operation_id()?,
                intent_hash: self.intent_hash(Field::IntentHash)?,
            },
        })
    }
}

fn name<T: for<'a> From<&'a str>>(value: &Value<'_>) -> Option<T> {
    match value {
        Value::Text(text) if !text.chars().all(char::is_whitespace) => Some(T::from(text)),
        Value::Number(number) => Some(T::from(&number.to_string())),
        _ => None,
    }
}

fn flag(value: &Value<'_>) -> Option<bool> {
    match value {
        Value::Flag(flag) => Some(*flag),
        Value::Text(text) => text.parse().ok(),
        Value::Number(_) | Value::Other => None,
    }
}

fn intent_hash(value: &Value<'_>) -> Option<IntentHash> {
    match value {
        Value::Text(text) => IntentHash::from_text(text),
        _ => None,
    }
}
