//! The worker: performs operations for agents.
//!
//! A job acquires a lease, reads the resource, claims the operation, marks it as dispatched, sends
//! it, records the outcome and responds. At every stage, the ledger's view of the operation
//! determines the next step, so resuming after a takeover or crash needs no special code. A
//! mutation that times out has an unknown outcome.
//!
//! This module holds the state and message handling. `progress` advances jobs, and `attempt`
//! handles their attempts.

mod attempt;
mod cache;
mod job;
mod progress;
mod stage;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::design::handover::Token;
use crate::design::lease::{ExpiryJudgedBy, OnLateGrant, OnRelease, ProofAfterReconnect, Renewal};
use crate::design::recovery::Resend;
use crate::identity::{AttemptId, WorkerId};
use crate::intent::IntentHash;
use crate::lease::{Epoch, Holder, Lease};
use crate::resource::ResourceId;
use crate::role::{Actor, Context, Delay, Message, Output, Role, Signal};
use crate::shared::Shared;

pub(in crate::role) use job::Job;
pub use stage::Stage;

/// A lease, and whether any job has progressed since it was granted or renewed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(in crate::role) struct Holding {
    pub(in crate::role) lease: Lease,
    has_progressed: bool,
}

/// A worker's durable record, in designs that persist leases: a resource and its lease, if any.
pub type Record = (ResourceId, Option<Lease>);

/// The worker's state. The progress of operations is durable only in the ledger.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Worker {
    id: WorkerId,
    attempts_max: Option<u32>,
    /// The number of operation ids generated since the worker started.
    minted: u32,
    pub(in crate::role) holdings: BTreeMap<ResourceId, Holding>,
    /// The highest epoch held on each resource since the worker started. Older grants are ignored.
    pub(in crate::role) heard: BTreeMap<ResourceId, Epoch>,
    /// Released or ignored leases that are still being renewed.
    pub(in crate::role) forgotten: BTreeMap<ResourceId, Epoch>,
    pub(in crate::role) jobs: BTreeMap<IntentHash, Shared<Job>>,
    cache: cache::StateCache,
    /// The timed-out attempt whose reply is outstanding on the pooled connection.
    unread_reply: Option<(IntentHash, AttemptId)>,
}

type Out = Output<Record>;

impl Worker {
    /// Creates an idle worker. It gives up an operation that is known to have failed after
    /// `attempts_max` attempts, or never with `None`.
    pub fn new(id: WorkerId, attempts_max: Option<u32>) -> Self {
        Self {
            id,
            attempts_max,
            minted: 0,
            holdings: BTreeMap::new(),
            heard: BTreeMap::new(),
            forgotten: BTreeMap::new(),
            jobs: BTreeMap::new(),
            cache: cache::StateCache::default(),
            unread_reply: None,
        }
    }

    /// Removes the attempt limit.
    pub(crate) fn never_give_up(&mut self) {
        self.attempts_max = None;
    }

    /// Returns whether the worker has no jobs.
    pub fn is_idle(&self) -> bool {
        self.jobs.is_empty()
    }

    fn jobs_on(&self, resource: &ResourceId) -> impl Iterator<Item = (&IntentHash, &Job)> {
        let jobs = self.jobs.iter().map(|(key, job)| (key, &**job));
        jobs.filter(move |(_, job)| job.resource() == *resource)
    }

    /// The jobs on a resource whose stage matches.
    fn waiting(&self, resource: &ResourceId, is_stage: impl Fn(Stage) -> bool) -> Vec<IntentHash> {
        self.jobs_on(resource).filter(|(_, job)| is_stage(job.stage)).map(|(key, _)| *key).collect()
    }

    fn adopt_lease(&mut self, context: Context<'_>, lease: Lease, out: &mut Out) {
        let resource = lease.resource.clone();
        out.arm(Delay::Renewal, Signal::RenewalDue(resource.clone(), lease.epoch));
        out.arm(Delay::Idle, Signal::LeaseIdle(resource.clone(), lease.epoch));
        if context.design.lease().expiry_judged_by() == ExpiryJudgedBy::WorkerClock {
            out.arm(Delay::LeaseTerm, Signal::LeaseLapsed(resource.clone(), lease.epoch));
        }
        if context.design.lease().proof_after_reconnect() == ProofAfterReconnect::Kept {
            out.records.push((resource.clone(), Some(lease.clone())));
        }
        self.heard.insert(resource.clone(), lease.epoch);
        self.forgotten.remove(&resource);
        self.holdings.insert(resource, Holding { lease, has_progressed: true });
    }

    /// Leaves a lease unused, but lets its renewal continue.
    fn forget(&mut self, context: Context<'_>, lease: Lease, out: &mut Out) {
        if context.design.lease().renewal() != Renewal::None {
            out.arm(Delay::Renewal, Signal::RenewalDue(lease.resource.clone(), lease.epoch));
            self.forgotten.insert(lease.resource, lease.epoch);
        }
    }

    /// Removes a lease, so that no new job uses it. Running jobs keep their copies.
    fn drop_holding(
        &mut self,
        context: Context<'_>,
        resource: &ResourceId,
        out: &mut Out,
    ) -> Option<Lease> {
        let holding = self.holdings.remove(resource)?;
        if context.design.lease().proof_after_reconnect() == ProofAfterReconnect::Kept {
            out.records.push((resource.clone(), None));
        }
        Some(holding.lease)
    }

    /// Removes a lease from the worker and from its jobs.
    fn abandon_lease(&mut self, context: Context<'_>, resource: &ResourceId, out: &mut Out) {
        let Some(lease) = self.drop_holding(context, resource, out) else { return };
        self.detach_jobs(resource, &lease.holder());
    }

    /// Removes a lease from the jobs that use it.
    fn detach_jobs(&mut self, resource: &ResourceId, holder: &Holder) {
        for job in self.jobs.values_mut().filter(|job| job.resource() == *resource) {
            job.holder = job.holder.take().filter(|under| under != holder);
        }
    }

    fn assign_lease(&mut self, key: IntentHash, holder: &Holder) {
        if let Some(job) = self.jobs.get_mut(&key) {
            job.holder = Some(holder.clone());
        }
    }

    /// Returns whether the worker has held a later epoch since it started, and so ignores this
    /// lease.
    pub fn has_moved_beyond(&self, lease: &Lease) -> bool {
        self.heard.get(&lease.resource).is_some_and(|heard| lease.epoch < *heard)
    }

    fn ready(&mut self, context: Context<'_>, lease: Lease, out: &mut Out) {
        let resource = lease.resource.clone();
        let is_newer =
            self.holdings.get(&resource).is_none_or(|held| held.lease.epoch < lease.epoch);
        if lease.worker != self.id || !is_newer || self.has_moved_beyond(&lease) {
            return;
        }
        let waiting = self.waiting(&resource, |stage| stage == Stage::Acquiring);
        if waiting.is_empty() {
            match context.design.lease().on_late_grant() {
                OnLateGrant::Keep => {}
                OnLateGrant::Release => return Self::release(&lease, out),
                OnLateGrant::Forget => return self.forget(context, lease, out),
            }
        }
        let holder = lease.holder();
        self.adopt_lease(context, lease, out);
        for key in waiting {
            self.assign_lease(key, &holder);
            self.enter(context, key, Stage::Reading, out);
        }
        if context.design.recovery().resend() == Resend::SecondPath {
            for key in self.waiting(&resource, |stage| matches!(stage, Stage::InFlight(_))) {
                self.assign_lease(key, &holder);
                self.redispatch(key, out);
            }
        }
    }

    fn denied(&mut self, context: Context<'_>, resource: &ResourceId, out: &mut Out) {
        let insists =
            context.design.lease().expiry_judged_by() == ExpiryJudgedBy::ChallengerSetting;
        for key in self.waiting(resource, |stage| stage == Stage::Acquiring) {
            out.arm(Delay::Poll, Signal::JobTimeout(key, Stage::Acquiring));
            if let Some(job) = self.jobs.get_mut(&key) {
                job.insists = insists;
            }
        }
    }

    fn release_if_unused(&mut self, context: Context<'_>, resource: &ResourceId, out: &mut Out) {
        if self.jobs_on(resource).next().is_none()
            && let Some(lease) = self.drop_holding(context, resource, out)
        {
            Self::release(&lease, out);
            if context.design.lease().on_release() == OnRelease::RenewOn {
                self.forget(context, lease, out);
            }
        }
    }

    fn release(lease: &Lease, out: &mut Out) {
        let (resource, epoch) = (lease.resource.clone(), lease.epoch);
        out.send(Actor::Authority, Message::Release { resource, epoch });
    }

    fn renewal_due(
        &mut self,
        context: Context<'_>,
        resource: ResourceId,
        epoch: Epoch,
        out: &mut Out,
    ) {
        let held = self.holdings.get_mut(&resource).filter(|held| held.lease.epoch == epoch);
        // A worker that is stuck must not keep its lease alive.
        let has_progressed = held.map(|held| std::mem::take(&mut held.has_progressed));
        let renews = match (has_progressed, context.design.lease().renewal()) {
            (Some(has_progressed), Renewal::ProgressCoupled) => has_progressed,
            (Some(_), Renewal::Background) => true,
            (None, _) if self.forgotten.get(&resource) == Some(&epoch) => true,
            _ => return,
        };
        out.arm(Delay::Renewal, Signal::RenewalDue(resource.clone(), epoch));
        if renews {
            out.send(Actor::Authority, Message::Renew { resource, epoch, at: context.now });
        }
    }

    fn confirmed(
        &mut self,
        context: Context<'_>,
        (resource, holder): (&ResourceId, &Holder),
        is_current: bool,
        out: &mut Out,
    ) {
        let is_holding =
            self.holdings.get(resource).is_some_and(|held| held.lease.holder() == *holder);
        let mut asked = self.waiting(resource, |stage| matches!(stage, Stage::Confirming(_)));
        if !asked.is_empty() && context.design.handover().token() == Token::ReadBack {
            for key in &asked {
                self.assign_lease(*key, holder);
            }
            if !is_current {
                self.abandon_lease(context, resource, out);
            }
        }
        asked.retain(|key| self.jobs[key].holder.as_ref() == Some(holder));
        if !is_current {
            if is_holding {
                self.drop_holding(context, resource, out);
            }
            // Detach the jobs even if a later lease is held, or they would check the old one
            // forever.
            self.detach_jobs(resource, holder);
        }
        for key in asked {
            let Stage::Confirming(attempt_id) = self.jobs[&key].stage else { continue };
            if is_current {
                self.enter(context, key, Stage::InFlight(attempt_id), out);
            } else {
                self.end_stale_attempt(context, key, attempt_id, out);
            }
        }
    }

    fn lease_lapsed(
        &mut self,
        context: Context<'_>,
        resource: &ResourceId,
        epoch: Epoch,
        out: &mut Out,
    ) {
        let Some(holding) = self.holdings.get(resource) else { return };
        if holding.lease.epoch != epoch {
            return;
        }
        if context.now >= holding.lease.expires_at {
            self.abandon_lease(context, resource, out);
        } else {
            out.arm(Delay::LeaseTerm, Signal::LeaseLapsed(resource.clone(), epoch));
        }
    }
}

impl Role for Worker {
    type Record = Record;

    fn load(&mut self, (resource, lease): Record) {
        match lease {
            Some(lease) => {
                self.holdings.insert(resource, Holding { lease, has_progressed: true });
            }
            None => {
                self.holdings.remove(&resource);
            }
        }
    }

    fn resume(&mut self, context: Context<'_>, out: &mut Out) {
        for holding in std::mem::take(&mut self.holdings).into_values() {
            self.adopt_lease(context, holding.lease, out);
        }
    }

    fn receive(&mut self, context: Context<'_>, from: Actor, message: Message, out: &mut Out) {
        match (from, message) {
            (
                Actor::Agent(agent),
                Message::Perform { call_id, request_number, asked_at, consent, intent, payload },
            ) => {
                let job =
                    Job::new(agent, (call_id, request_number), asked_at, consent, intent, payload);
                self.perform(context, job, out);
            }
            (Actor::Authority, Message::Ready { lease }) => self.ready(context, lease, out),
            (Actor::Authority, Message::Denied { resource }) => {
                self.denied(context, &resource, out);
            }
            (Actor::Authority, Message::Confirmed { resource, holder, is_current }) => {
                self.confirmed(context, (&resource, &holder), is_current, out);
            }
            (
                Actor::Destination,
                Message::State { version, value, intent_hash: Some(intent_hash), .. },
            ) => self.state(context, intent_hash, version, value, out),
            (Actor::Ledger, Message::Entry { intent_hash, entry }) => {
                self.entry(context, intent_hash, entry, out);
            }
            (Actor::Ledger, Message::NotFound { intent_hash }) => {
                self.not_found(context, intent_hash, out);
            }
            (Actor::Ledger, Message::MayDispatch { operation_id, intent_hash, attempt_id }) => {
                self.may_dispatch(context, intent_hash, &operation_id, attempt_id, out);
            }
            (Actor::Destination, Message::Applied { intent_hash, attempt_id, receipt }) => {
                let (key, attempt_id) = self.reader(context, intent_hash, attempt_id);
                self.applied(context, key, attempt_id, receipt, out);
            }
            (Actor::Destination, Message::Rejected { intent_hash, attempt_id, reason, .. }) => {
                let (key, attempt_id) = self.reader(context, intent_hash, attempt_id);
                self.rejected(context, key, attempt_id, reason, out);
            }
            (Actor::Destination, Message::Reconciled { intent_hash, attempt_id, receipt, .. }) => {
                let key = self.addressee(context, intent_hash);
                self.reconciled(context, key, attempt_id, receipt, out);
            }
            _ => {}
        }
    }

    fn signal(&mut self, context: Context<'_>, signal: Signal, out: &mut Out) {
        match signal {
            Signal::JobTimeout(key, stage) => self.job_timeout(context, key, stage, out),
            Signal::RenewalDue(resource, epoch) => self.renewal_due(context, resource, epoch, out),
            Signal::LeaseLapsed(resource, epoch) => {
                self.lease_lapsed(context, &resource, epoch, out);
            }
            Signal::InventEpoch(resource) => {
                if let Some(holding) = self.holdings.get_mut(&resource) {
                    holding.lease.epoch = holding.lease.epoch.next();
                    let holder = holding.lease.holder();
                    for job in self.jobs.values_mut().filter(|job| job.resource() == resource) {
                        job.holder = job.holder.as_ref().map(|_| holder.clone());
                    }
                }
            }
            Signal::ReuseId(step) => self.reuse_id(&step, out),
            Signal::Hang(step) => self.hang(&step),
            Signal::LeaseIdle(resource, epoch) => {
                if self.holdings.get(&resource).is_some_and(|held| held.lease.epoch == epoch) {
                    self.release_if_unused(context, &resource, out);
                }
            }
            _ => {}
        }
    }
}
