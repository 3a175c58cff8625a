//! Transitions between the stages of a job.

use super::{Job, Out, Stage, Worker};
use crate::design::handover::{Cache, Token};
use crate::design::identity::{AllocatedBy, Claimed, Ingredients};
use crate::design::recovery::{OnRefused, OnTimeout, ReconcileBy, Resend, StoredOutcome};
use crate::design::request::Replies;
use crate::event::{Event, OperationStatus};
use crate::identity::{AttemptId, OperationId, StepId};
use crate::intent::{IntentHash, PayloadHash};
use crate::lease::Epoch;
use crate::receipt::Receipt;
use crate::resource::ResourceVersion;
use crate::role::{Actor, Answer, Context, Delay, EntryView, Message, Signal};

/// After this many attempts, a job that has lost its lease waits before it asks for another.
const ATTEMPTS_BEFORE_BACKOFF: u32 = 3;

/// Whether one ledger entry counts all attempts of an intent.
fn ledger_counts_attempts(context: Context<'_>) -> bool {
    let design = context.design;
    design.identity().allocated_by() != AllocatedBy::PerAttempt
        && design.identity().claimed() == Claimed::BeforeDispatch
        && design.recovery().stored_outcome() != StoredOutcome::SuccessOnly
}

impl Worker {
    pub(super) fn perform(&mut self, context: Context<'_>, job: Job, out: &mut Out) {
        let key = job.intent.hash();
        if let Some(running) = self.jobs.get_mut(&key) {
            // A repeated request joins the job that is running for the same intent.
            running.agent = job.agent;
            running.call_id = job.call_id;
        } else {
            self.jobs.insert(key, job.into());
            self.begin(context, key, out);
        }
    }

    /// Gives a job the worker's lease if it has none, and returns whether it now has one.
    fn find_lease(&mut self, key: IntentHash) -> bool {
        let Some(job) = self.jobs.get_mut(&key) else { return false };
        if job.holder.is_none() {
            job.holder = self.holdings.get(&job.resource()).map(|held| held.lease.holder());
        }
        job.holder.is_some()
    }

    /// Starts or restarts a job, acquiring a lease first if necessary.
    fn begin(&mut self, context: Context<'_>, key: IntentHash, out: &mut Out) {
        self.begin_after(context, key, AttemptId::default(), out);
    }

    /// Like [`begin`](Self::begin), for a job that has made the attempt `after`.
    pub(super) fn begin_after(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        after: AttemptId,
        out: &mut Out,
    ) {
        if self.find_lease(key) {
            self.enter(context, key, Stage::Reading, out);
        } else {
            self.acquire(context, key, after, out);
        }
    }

    /// Obtains a lease for the attempt that follows `after`.
    ///
    /// A duplicate request is granted a second lease, which fences the write under the first. If
    /// the worker then asked again at once, that request would fence the write under the second
    /// lease, and so on forever. The backoff lets the grant in flight arrive first.
    fn acquire(&mut self, context: Context<'_>, key: IntentHash, after: AttemptId, out: &mut Out) {
        match self.jobs.get(&key) {
            Some(job) if after.0.max(job.tries) >= ATTEMPTS_BEFORE_BACKOFF => {
                self.defer(key, Stage::Acquiring, Delay::Poll, out);
            }
            _ => self.enter(context, key, Stage::Acquiring, out),
        }
    }

    /// Moves a job to a stage, and sends that stage's request.
    pub(super) fn enter(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        stage: Stage,
        out: &mut Out,
    ) {
        let Some(job) = self.jobs.get_mut(&key) else { return };
        job.stage = stage;
        job.unread_reply = self.unread_reply.take_if(|_| matches!(stage, Stage::InFlight(_)));
        if matches!(stage, Stage::InFlight(_)) && !ledger_counts_attempts(context) {
            job.tries += 1;
        }
        let resource = job.resource();
        if let Some(holding) = self.holdings.get_mut(&resource) {
            holding.has_progressed = true;
        }
        let is_acquiring = |stage| stage == Stage::Acquiring;
        if is_acquiring(stage) && self.waiting(&resource, is_acquiring).len() > 1 {
            // One request serves all jobs on the resource. A second would supersede the first
            // lease, and fence this worker's own writes.
            out.arm(Delay::Resend, Signal::JobTimeout(key, stage));
            return;
        }
        self.send_request(context, key, out);
    }

    /// Sends or resends the request of a job's stage, and arms its timeout.
    fn send_request(&mut self, context: Context<'_>, key: IntentHash, out: &mut Out) {
        let Some(job) = self.jobs.get_mut(&key).filter(|job| job.stage != Stage::Stuck) else {
            return;
        };
        let (resource, stage) = (job.resource(), job.stage);
        let delay = match stage {
            Stage::InFlight(_) => Delay::AttemptTimeout,
            _ => Delay::Resend,
        };
        out.arm(delay, Signal::JobTimeout(key, stage));
        let operation_id = job.operation_id.clone();
        let known = || operation_id.clone().expect("a job past its claim has an operation");
        match stage {
            Stage::Acquiring => {
                let insists = job.insists;
                // This request serves every waiting job, so their timers restart.
                for other in self.waiting(&resource, |stage| stage == Stage::Acquiring) {
                    if other != key {
                        out.arm(Delay::Resend, Signal::JobTimeout(other, stage));
                    }
                }
                let acquire = Message::Acquire { resource, at: context.now, insists };
                out.send(Actor::Authority, acquire);
            }
            Stage::Reading => {
                let intent_hash = Some(key);
                out.send(Actor::Destination, Message::Read { resource, intent_hash });
            }
            Stage::LookingUp => out.send(Actor::Ledger, Message::LookUp { intent_hash: key }),
            Stage::Claiming => self.claim(context, key, out),
            Stage::Marking(after) => out.send(
                Actor::Ledger,
                Message::Dispatch { operation_id: known(), intent_hash: key, after },
            ),
            Stage::Confirming(_) => {
                if let Some(mut holder) = job.holder.clone() {
                    if context.design.handover().token() == Token::ReadBack {
                        holder.epoch = Epoch::default();
                    }
                    out.send(Actor::Authority, Message::Confirm { resource, holder });
                }
            }
            Stage::InFlight(attempt_id) => self.dispatch(key, attempt_id, out),
            Stage::Reconciling(attempt_id) => match context.design.recovery().reconcile_by() {
                ReconcileBy::OperationId => out.send(
                    Actor::Destination,
                    Message::Reconcile { operation_id: known(), intent_hash: key, attempt_id },
                ),
                ReconcileBy::ResourceState => {
                    let intent_hash = Some(key);
                    out.send(Actor::Destination, Message::Read { resource, intent_hash });
                }
            },
            Stage::Stuck => unreachable!("stuck jobs return early"),
            Stage::Closing(attempt_id) => out.send(
                Actor::Ledger,
                Message::Close { operation_id: known(), intent_hash: key, attempt_id },
            ),
            Stage::Settling(attempt_id, status) => out.send(
                Actor::Ledger,
                Message::Settle {
                    operation_id: known(),
                    intent_hash: key,
                    attempt_id,
                    status,
                    receipt: job.receipt.clone(),
                },
            ),
        }
    }

    fn claim(&mut self, context: Context<'_>, key: IntentHash, out: &mut Out) {
        let Some(job) = self.jobs.get_mut(&key) else { return };
        if job.proposal.is_none() {
            job.proposal = context.design.request().key().operation_id(job.intent.record());
        }
        if job.proposal.is_none() {
            job.proposal = context.design.identity().allocated_by().proposal(Ingredients {
                intent: &job.intent,
                asked_at: job.asked_at,
                request_number: job.request_number,
                minted: self.minted,
                entropy: context.entropy.draw(),
            });
            if context.design.identity().allocated_by() == AllocatedBy::ProcessCounter {
                self.minted += 1;
            }
        }
        out.send(
            Actor::Ledger,
            Message::Claim {
                intent: job.intent.clone(),
                proposal: job.proposal.clone(),
                consent: job.consent.clone(),
                request_number: job.request_number,
            },
        );
    }

    /// Claims the job's operation id for a changed intent, as a faulty caller would.
    pub(super) fn reuse_id(&self, step: &StepId, out: &mut Out) {
        let claimed = self.jobs.values().find(|job| job.intent.record().step_id == *step);
        let Some((job, operation_id)) =
            claimed.and_then(|job| Some((job, job.operation_id.clone()?)))
        else {
            return;
        };
        let intent =
            job.intent.record().amended().seal().expect("the original intent was sealable");
        let (consent, request_number) = (job.consent.clone(), job.request_number);
        let proposal = Some(operation_id);
        out.send(Actor::Ledger, Message::Claim { intent, proposal, consent, request_number });
    }

    pub(super) fn hang(&mut self, step: &StepId) {
        let mut jobs = self.jobs.values_mut();
        if let Some(job) = jobs.find(|job| job.intent.record().step_id == *step) {
            job.stage = Stage::Stuck;
        }
    }

    /// Handles the response to a job's read.
    pub(super) fn state(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        version: ResourceVersion,
        value: Option<PayloadHash>,
        out: &mut Out,
    ) {
        let Some(job) = self.jobs.get_mut(&key) else { return };
        match job.stage {
            Stage::Reading => {
                job.record_read(context, version);
                if let Some(epoch) = job.holder.as_ref().map(|holder| holder.epoch)
                    && job.intent.record().expected_version.is_none()
                    && context.design.handover().cache() == Cache::AcrossLeases
                {
                    job.stale_base = self.cache.stale_version(job.resource(), epoch, version);
                }
                let stage = match context.design.identity().claimed() {
                    Claimed::BeforeDispatch => Stage::Claiming,
                    Claimed::AfterEffect => Stage::LookingUp,
                };
                self.enter(context, key, stage, out);
            }
            Stage::Reconciling(attempt_id)
                if context.design.recovery().reconcile_by() == ReconcileBy::ResourceState =>
            {
                self.infer_from_state(context, key, attempt_id, value, out);
            }
            _ => {}
        }
    }

    /// Handles a ledger entry, if the job is waiting for one.
    pub(super) fn entry(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        entry: EntryView,
        out: &mut Out,
    ) {
        let is_awaited = self.jobs.get(&key).is_some_and(|job| match job.stage {
            Stage::Claiming | Stage::LookingUp => true,
            // A late response about an earlier attempt would move the job backwards.
            Stage::Marking(known) | Stage::Settling(known, _) | Stage::Closing(known) => {
                job.operation_id.as_ref() == Some(&entry.operation_id) && entry.attempt_id >= known
            }
            _ => false,
        });
        if is_awaited {
            self.advance(context, key, entry, out);
        }
    }

    /// Chooses a job's next step from the ledger's entry.
    fn advance(&mut self, context: Context<'_>, key: IntentHash, entry: EntryView, out: &mut Out) {
        let design = context.design;
        let Some(job) = self.jobs.get_mut(&key) else { return };
        if entry.intent_hash != key && design.identity().compares_hashes() {
            return self.finish(context, key, Answer::Blocked, out);
        }
        job.operation_id = Some(entry.operation_id.clone());
        let attempt_id = entry.attempt_id;
        let (is_outdated, has_receipt) = (job.is_outdated(), job.receipt.is_some());
        let is_given_up =
            self.attempts_max.is_some_and(|max| attempt_id.0 >= max || job.tries >= max);
        if let Stage::Marking(after) = job.stage
            && is_dispatched(entry.status)
            && design.recovery().on_refused() == OnRefused::GoOn
        {
            return self.start_attempt(context, key, after.next(), out);
        }
        let is_replayed = design.recovery().stored_outcome() == StoredOutcome::EveryStatus;
        match entry.status {
            OperationStatus::Committed => self.complete(context, key, entry.receipt, out),
            OperationStatus::Blocked => self.finish(context, key, Answer::Blocked, out),
            OperationStatus::NeverSent => self.finish(context, key, Answer::Failed, out),
            OperationStatus::Prepared
                if has_receipt && design.identity().claimed() == Claimed::AfterEffect =>
            {
                let receipt = job.receipt.clone();
                self.settle(context, key, attempt_id, OperationStatus::Committed, receipt, out);
            }
            OperationStatus::FailedBeforeEffect if entry.is_closed => {
                self.finish(context, key, Answer::Failed, out);
            }
            OperationStatus::Prepared if is_outdated => {
                self.enter(context, key, Stage::Closing(attempt_id), out);
            }
            OperationStatus::FailedBeforeEffect if is_outdated || is_given_up || is_replayed => {
                self.enter(context, key, Stage::Closing(attempt_id), out);
            }
            OperationStatus::FailedBeforeEffect
                if design.identity().allocated_by() == AllocatedBy::PerAttempt
                    && job.stage != Stage::Claiming =>
            {
                job.proposal = None;
                self.enter(context, key, Stage::Claiming, out);
            }
            OperationStatus::Unknown if is_replayed => {
                self.finish(context, key, Answer::Failed, out);
            }
            status if is_dispatchable(status) => {
                self.request_dispatch(context, key, attempt_id, out);
            }
            _ => match design.recovery().on_timeout() {
                OnTimeout::Reconcile => {
                    let before = out.sends.len();
                    self.enter(context, key, Stage::Reconciling(attempt_id), out);
                    if entry.status == OperationStatus::Dispatched && attempt_id > AttemptId(1) {
                        // Reconciling aborts the pending attempt. Without a delay, two workers
                        // could abort each other's attempts forever.
                        out.hold_back(before, Delay::Poll);
                    }
                }
                // Another worker's retry overtook this receipt. Retrying in turn would overtake that
                // worker's receipt, and so on forever.
                OnTimeout::RetryBlindly
                    if has_receipt
                        && entry.status == OperationStatus::Dispatched
                        && matches!(job.stage, Stage::Settling(own, _) if own < attempt_id) =>
                {
                    let receipt = job.receipt.clone();
                    self.settle(context, key, attempt_id, OperationStatus::Committed, receipt, out);
                }
                OnTimeout::RetryBlindly => self.retry(context, key, attempt_id, out),
                OnTimeout::AssumeFailed => {
                    let status = OperationStatus::FailedBeforeEffect;
                    self.settle(context, key, attempt_id, status, None, out);
                }
                OnTimeout::AssumeSucceeded => {
                    let status = OperationStatus::Committed;
                    self.settle(context, key, attempt_id, status, None, out);
                }
            },
        }
    }

    /// Asks the ledger to record the next attempt, acquiring a lease first if necessary.
    pub(super) fn request_dispatch(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        after: AttemptId,
        out: &mut Out,
    ) {
        if self.find_lease(key) {
            self.enter(context, key, Stage::Marking(after), out);
        } else {
            self.acquire(context, key, after, out);
        }
    }

    /// Retries an attempt whose outcome is unknown.
    ///
    /// The attempt limit is a bound of the model checker and not part of the design, so it must not
    /// turn an unknown outcome into a failure. At the limit, the retry is left to the resend timer.
    /// Resends have a budget during the search and are free during the liveness check, which keeps
    /// the search finite and lets the job finish.
    pub(super) fn retry(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        after: AttemptId,
        out: &mut Out,
    ) {
        let attempts = after.0.max(self.jobs[&key].tries);
        if self.attempts_max.is_some_and(|max| attempts >= max) && self.find_lease(key) {
            self.defer(key, Stage::Marking(after), Delay::Resend, out);
        } else {
            self.request_dispatch(context, key, after, out);
        }
    }

    /// Enters a stage, but sends its request only after `delay`.
    fn defer(&mut self, key: IntentHash, stage: Stage, delay: Delay, out: &mut Out) {
        let Some(job) = self.jobs.get_mut(&key) else { return };
        job.stage = stage;
        out.arm(delay, Signal::JobTimeout(key, stage));
    }

    /// Handles a response that the ledger has no entry.
    pub(super) fn not_found(&mut self, context: Context<'_>, key: IntentHash, out: &mut Out) {
        let Some(job) = self.jobs.get_mut(&key) else { return };
        match job.stage {
            Stage::LookingUp => {
                job.operation_id =
                    Some(OperationId::new(format!("op_{:016x}", context.entropy.draw())));
                self.start_attempt(context, key, AttemptId(1), out);
            }
            // The ledger has deleted the entry, so the job starts over.
            Stage::Marking(_) | Stage::Settling(..) | Stage::Closing(_) => {
                let is_at_limit = self.attempts_max.is_some_and(|max| job.tries >= max);
                let has_failed = matches!(
                    job.stage,
                    Stage::Settling(_, OperationStatus::FailedBeforeEffect) | Stage::Closing(_)
                );
                if job.has_conflicted || is_at_limit && has_failed {
                    return self.finish(context, key, Answer::Failed, out);
                }
                job.operation_id = None;
                job.proposal = None;
                if is_at_limit {
                    self.defer(key, Stage::Reading, Delay::Resend, out);
                } else {
                    self.begin(context, key, out);
                }
            }
            _ => {}
        }
    }

    /// Reports an attempt's outcome to the ledger.
    pub(super) fn settle(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        attempt_id: AttemptId,
        status: OperationStatus,
        receipt: Option<Receipt>,
        out: &mut Out,
    ) {
        let Some(job) = self.jobs.get_mut(&key) else { return };
        if let Some(own) = receipt.as_ref().filter(|receipt| receipt.holder.worker == self.id) {
            self.cache.write_through(own);
        }
        job.receipt = receipt;
        let follows_effect = context.design.identity().claimed() == Claimed::AfterEffect;
        match status {
            OperationStatus::Committed if follows_effect && job.proposal.is_none() => {
                // Claim the operation now, under the id that the attempt used.
                let claimed = job.operation_id.clone();
                job.proposal = claimed;
                self.enter(context, key, Stage::Claiming, out);
            }
            OperationStatus::Unknown if follows_effect => {
                self.enter(context, key, Stage::Reconciling(attempt_id), out);
            }
            OperationStatus::FailedBeforeEffect if follows_effect => {
                let is_given_up = self.attempts_max.is_some_and(|max| job.tries >= max);
                if job.is_outdated() || is_given_up {
                    self.finish(context, key, Answer::Failed, out);
                } else {
                    self.begin(context, key, out);
                }
            }
            OperationStatus::Blocked if follows_effect => {
                self.finish(context, key, Answer::Blocked, out);
            }
            status => self.enter(context, key, Stage::Settling(attempt_id, status), out),
        }
    }

    /// Finishes a job that the ledger has recorded as committed.
    fn complete(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        receipt: Option<Receipt>,
        out: &mut Out,
    ) {
        let Some(job) = self.jobs.get(&key) else { return };
        out.events.push(Event::OperationCompleted {
            operation_id: job.operation_id.clone().expect("a committed job has an operation id"),
            intent_hash: key,
            resource: job.resource(),
            worker: self.id.clone(),
            receipt: receipt.clone(),
        });
        self.finish(context, key, Answer::Committed(receipt), out);
    }

    /// Responds to the agent, and releases the lease if no other job needs it.
    pub(super) fn finish(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        answer: Answer,
        out: &mut Out,
    ) {
        let Some(job) = self.jobs.remove(&key) else { return };
        let resource = job.resource();
        out.send(Actor::Agent(job.agent.clone()), Message::Answered { intent_hash: key, answer });
        self.release_if_unused(context, &resource, out);
    }

    pub(super) fn job_timeout(
        &mut self,
        context: Context<'_>,
        key: IntentHash,
        stage: Stage,
        out: &mut Out,
    ) {
        let Some(job) = self.jobs.get(&key).filter(|job| job.stage == stage) else { return };
        match stage {
            Stage::InFlight(attempt_id) => {
                let operation_id =
                    job.operation_id.clone().expect("a dispatched job has an operation id");
                out.events.push(Event::OutcomeUnknown { operation_id, attempt_id });
                if context.design.request().replies() == Replies::InOrderReused {
                    self.unread_reply = Some((key, attempt_id));
                }
                if context.design.recovery().resend() == Resend::SecondPath {
                    self.redispatch(key, out);
                }
                self.attempt_timed_out(context, key, attempt_id, out);
            }
            // The lease was lost during the check, so the attempt was never sent.
            Stage::Confirming(attempt_id) if job.holder.is_none() => {
                self.end_stale_attempt(context, key, attempt_id, out);
            }
            _ => self.send_request(context, key, out),
        }
    }
}

/// Whether the status shows that an attempt was dispatched and may have committed.
fn is_dispatched(status: OperationStatus) -> bool {
    use OperationStatus::{Committed, Dispatched, Unknown};
    matches!(status, Dispatched | Unknown | Committed)
}

/// Whether the ledger permits a new attempt in this status.
fn is_dispatchable(status: OperationStatus) -> bool {
    matches!(status, OperationStatus::Prepared | OperationStatus::FailedBeforeEffect)
}
