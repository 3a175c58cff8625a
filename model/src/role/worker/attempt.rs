//! Dispatch of a job's attempts, and handling of their responses and timeouts.

use super::{Job, Out, Stage, Worker};
use crate::design::fence::EnforcedAt;
use crate::design::handover::Token;
use crate::design::recovery::{ConflictAfterUnknown, OnTimeout};
use crate::envelope::Envelope;
use crate::event::{Event, OperationStatus, Rejection};
use crate::identity::{AttemptId, OperationId};
use crate::intent::{IntentHash, PayloadHash};
use crate::receipt::Receipt;
use crate::role::{Actor, Context, Message};
use crate::shared::Shared;

impl Worker {
    /// Sends the mutation.
    pub(super) fn dispatch(&self, key: IntentHash, attempt_id: AttemptId, out: &mut Out) {
        let job = &self.jobs[&key];
        let record = job.intent.record();
        let resource = job.resource();
        let Some(holder) = job.holder.clone() else { return };
        let envelope = Envelope {
            operation_id: job.operation_id.clone().expect("a dispatched job has an operation id"),
            intent_hash: key,
            attempt_id,
            run_id: record.run_id.clone(),
            call_id: job.call_id.clone(),
            approval_id: record.approval_id.clone(),
        };
        out.events.push(Event::Dispatched {
            envelope: envelope.clone(),
            resource: resource.clone(),
            holder: holder.clone(),
        });
        let (expected, payload) = (record.expected_version.or(job.stale_base), job.payload.clone());
        out.send(
            Actor::Destination,
            Message::Apply { envelope, resource, holder, expected, payload },
        );
    }

    /// Resends the attempt in flight, as a transport would, without consulting the ledger.
    pub(super) fn redispatch(&self, key: IntentHash, out: &mut Out) {
        if let Stage::InFlight(attempt_id) = self.jobs[&key].stage {
            self.dispatch(key, attempt_id, out);
        }
    }

    /// The job that receives the destination's response for this intent. It can be another job if
    /// request numbers are ambiguous.
    pub(super) fn addressee(&self, context: Context<'_>, asked_for: IntentHash) -> IntentHash {
        let is_waiting =
            |job: &&Shared<Job>| matches!(job.stage, Stage::InFlight(_) | Stage::Reconciling(_));
        match (context.design.has_ambiguous_numbers(), self.jobs.get(&asked_for)) {
            (true, Some(sender)) => self
                .jobs
                .values()
                .filter(is_waiting)
                .find(|job| job.request_number == sender.request_number)
                .map_or(asked_for, |job| job.intent.hash()),
            _ => asked_for,
        }
    }

    /// Returns the job and attempt that read the reply to a mutation.
    pub(super) fn reader(
        &self,
        context: Context<'_>,
        intent_hash: IntentHash,
        attempt_id: AttemptId,
    ) -> (IntentHash, AttemptId) {
        let next_on_connection = self.jobs.iter().find_map(|(key, job)| match job.stage {
            Stage::InFlight(own) if job.unread_reply == Some((intent_hash, attempt_id)) => {
                Some((*key, own))
            }
            _ => None,
        });
        next_on_connection.unwrap_or_else(|| (self.addressee(context, intent_hash), attempt_id))
    }

    pub(super) fn may_dispatch(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        operation_id: &OperationId,
        attempt_id: AttemptId,
        out: &mut Out,
    ) {
        let Some(job) = self.jobs.get(&key) else { return };
        let is_expected = matches!(job.stage, Stage::Marking(after) if after.next() == attempt_id)
            && job.operation_id.as_ref() == Some(operation_id);
        if is_expected {
            self.start_attempt(context, key, attempt_id, out);
        }
    }

    /// Starts an attempt that the ledger has recorded, or fails it if the lease is gone.
    pub(super) fn start_attempt(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        attempt_id: AttemptId,
        out: &mut Out,
    ) {
        let Some(job) = self.jobs.get_mut(&key) else { return };
        job.has_conflicted = false;
        if job.holder.is_none() {
            self.end_stale_attempt(context, key, attempt_id, out);
        } else if context.design.fence().enforced_at() == EnforcedAt::Adapter
            || context.design.handover().token() == Token::ReadBack
        {
            self.enter(context, key, Stage::Confirming(attempt_id), out);
        } else {
            self.enter(context, key, Stage::InFlight(attempt_id), out);
        }
    }

    /// Ends an attempt that has lost its lease. It was rejected or never sent, and so had no effect.
    pub(super) fn end_stale_attempt(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        attempt_id: AttemptId,
        out: &mut Out,
    ) {
        if context.design.records_stale_failures() {
            self.settle(context, key, attempt_id, OperationStatus::FailedBeforeEffect, None, out);
        } else {
            self.begin_after(context, key, attempt_id, out);
        }
    }

    pub(super) fn applied(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        attempt_id: AttemptId,
        receipt: Receipt,
        out: &mut Out,
    ) {
        let Some(job) = self.jobs.get(&key) else { return };
        // After a timeout, only reconciliation resolves the outcome.
        if job.stage != Stage::InFlight(attempt_id) {
            return;
        }
        let is_mine = job.operation_id.as_ref().is_some_and(|id| receipt.binds(id, key));
        if is_mine || !context.design.identity().compares_hashes() {
            let status = OperationStatus::Committed;
            self.settle(context, key, attempt_id, status, Some(receipt), out);
        }
    }

    pub(super) fn rejected(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        attempt_id: AttemptId,
        reason: Rejection,
        out: &mut Out,
    ) {
        let Some(job) = self.jobs.get_mut(&key) else { return };
        if job.stage != Stage::InFlight(attempt_id) {
            return;
        }
        job.has_conflicted = reason == Rejection::VersionConflict;
        if job.has_conflicted {
            self.cache.invalidate(&job.resource());
        }
        let status = match reason {
            Rejection::StaleEpoch
            | Rejection::UnknownEpoch
            | Rejection::OtherWorker
            | Rejection::Sealed => {
                let (resource, refused) = (job.resource(), job.holder.take());
                let held = self.holdings.get(&resource).map(|held| held.lease.holder());
                if held == refused || context.design.handover().token() == Token::ReadBack {
                    self.drop_holding(context, &resource, out);
                }
                return self.end_stale_attempt(context, key, attempt_id, out);
            }
            Rejection::VersionConflict
                if attempt_id > AttemptId(1)
                    && context.design.recovery().conflict_after_unknown()
                        == ConflictAfterUnknown::Reconcile =>
            {
                // The conflict may be with this operation's own earlier attempt.
                return self.enter(context, key, Stage::Reconciling(attempt_id), out);
            }
            Rejection::VersionConflict => OperationStatus::FailedBeforeEffect,
            Rejection::IdentityCollision | Rejection::Misconfigured => OperationStatus::Blocked,
            // The attempt was reconciled elsewhere, so the ledger has the current status.
            Rejection::AttemptClosed => return self.enter(context, key, Stage::Claiming, out),
        };
        self.settle(context, key, attempt_id, status, None, out);
    }

    pub(super) fn reconciled(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        attempt_id: AttemptId,
        receipt: Option<Receipt>,
        out: &mut Out,
    ) {
        let is_awaited =
            self.jobs.get(&key).is_some_and(|job| job.stage == Stage::Reconciling(attempt_id));
        if is_awaited {
            let status = match receipt {
                Some(_) => OperationStatus::Committed,
                None => OperationStatus::FailedBeforeEffect,
            };
            self.settle(context, key, attempt_id, status, receipt, out);
        }
    }

    /// Infers an attempt's outcome from the resource's value, without a receipt.
    pub(super) fn infer_from_state(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        attempt_id: AttemptId,
        value: Option<PayloadHash>,
        out: &mut Out,
    ) {
        let Some(job) = self.jobs.get(&key) else { return };
        let status = if value == Some(job.payload.hash()) {
            OperationStatus::Committed
        } else {
            OperationStatus::FailedBeforeEffect
        };
        self.settle(context, key, attempt_id, status, None, out);
    }

    /// Applies the design's timeout policy.
    pub(super) fn attempt_timed_out(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        attempt_id: AttemptId,
        out: &mut Out,
    ) {
        let status = match context.design.recovery().on_timeout() {
            OnTimeout::Reconcile => OperationStatus::Unknown,
            OnTimeout::RetryBlindly => return self.retry(context, key, attempt_id, out),
            OnTimeout::AssumeFailed => OperationStatus::FailedBeforeEffect,
            OnTimeout::AssumeSucceeded => OperationStatus::Committed,
        };
        self.settle(context, key, attempt_id, status, None, out);
    }
}
