//! The authority: the lock service that grants leases and issues epochs.
//!
//! It stores one durable record per resource. Every acquisition gets a new epoch, even for the same
//! owner. With a pushed fence, a grant is announced only after the destination installs its epoch,
//! and a lease ends only after the destination seals it, so the order depends on no clock. An
//! interrupted step resumes after a restart. After a restore from backup, the authority skips every
//! epoch that it could have issued since.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::design::authority::{
    Durability, EpochIssue, Reacquire, Release, Renew, Restore, Takeover, Time,
};
use crate::design::handover::Counter;
use crate::design::lease::ExpiryJudgedBy;
use crate::event::{Event, LeaseEnd};
use crate::identity::WorkerId;
use crate::lease::{Epoch, Holder, Lease, Timestamp};
use crate::resource::ResourceId;
use crate::role::{Actor, Context, Delay, Message, Output, Role, Signal};

/// The lease state of one resource.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Tenure {
    /// The highest epoch ever issued.
    pub last_epoch: Epoch,
    /// The worker that received that epoch, if the design needs it.
    pub last_worker: Option<WorkerId>,
    /// The state of the current lease.
    pub phase: Phase,
}

/// The lifecycle of a resource's lease.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub enum Phase {
    /// The resource is not leased.
    #[default]
    Free,
    /// The lease is granted, and the destination has not yet acknowledged its epoch.
    Installing(Lease),
    /// The holder has been told that it is ready.
    Held(Lease),
    /// The lease ends once the destination has sealed it.
    Ending(Lease, LeaseEnd, Option<Holder>),
    /// After a restore, the resource becomes free once the destination has sealed all earlier
    /// epochs.
    Voiding,
}

impl Phase {
    /// Returns the current lease, if any.
    pub fn current(&self) -> Option<&Lease> {
        match self {
            Self::Installing(lease) | Self::Held(lease) => Some(lease),
            Self::Free | Self::Ending(..) | Self::Voiding => None,
        }
    }
}

/// A durable record of the authority.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Record {
    /// The tenure of one resource.
    Tenure(ResourceId, Tenure),
    /// The number of restores from a backup.
    Incarnation(u32),
}

/// The authority's state.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Authority {
    incarnation: u32,
    pub(super) tenures: BTreeMap<ResourceId, Tenure>,
}

type Out = Output<Record>;

impl Authority {
    /// Creates an authority without leases.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the lease state of a resource.
    pub fn tenure(&self, resource: &ResourceId) -> Tenure {
        self.tenures.get(resource).cloned().unwrap_or_default()
    }

    /// Returns the holder that has been told that it is ready, if any.
    pub fn holder(&self, resource: &ResourceId) -> Option<Holder> {
        match self.tenure(resource).phase {
            Phase::Held(lease) => Some(lease.holder()),
            _ => None,
        }
    }

    /// Returns the number of restores that the authority knows of.
    pub fn incarnation(&self) -> u32 {
        self.incarnation
    }

    /// The epoch before the first one of this incarnation.
    fn base(&self) -> Epoch {
        Epoch(u64::from(self.incarnation) << 32)
    }

    fn persist(context: Context<'_>, record: Record, out: &mut Out) {
        match context.design.authority().durability() {
            Durability::BeforeReply => out.records.push(record),
            Durability::AfterReply => out.late_records.push(record),
            Durability::Memory => {}
        }
    }

    fn set(&mut self, context: Context<'_>, resource: ResourceId, tenure: Tenure, out: &mut Out) {
        Self::persist(context, Record::Tenure(resource.clone(), tenure.clone()), out);
        self.tenures.insert(resource, tenure);
    }

    fn enter(&mut self, context: Context<'_>, resource: ResourceId, phase: Phase, out: &mut Out) {
        let tenure = Tenure { phase, ..self.tenure(&resource) };
        self.set(context, resource, tenure, out);
    }

    fn next_epoch(&self, context: Context<'_>, tenure: &Tenure, worker: &WorkerId) -> Epoch {
        let is_same_owner = context.design.authority().epoch() == EpochIssue::PerOwnerChange
            && tenure.last_worker.as_ref() == Some(worker);
        // After a restore, epochs start above those of earlier incarnations.
        let last_epoch = tenure.last_epoch.max(self.base());
        if is_same_owner && tenure.last_epoch == last_epoch {
            last_epoch
        } else {
            last_epoch.next()
        }
    }

    /// Resets the epoch counter of a reclaimed resource, if the design does so. The caller persists
    /// it with the next phase.
    fn reclaim(&mut self, context: Context<'_>, resource: &ResourceId) {
        let base = self.base();
        if context.design.handover().counter() == Counter::ResetOnReclaim
            && let Some(tenure) = self.tenures.get_mut(resource)
        {
            (tenure.last_epoch, tenure.last_worker) = (base, None);
        }
    }

    /// Grants a lease to `worker`, and ends any current one with the cause `earlier`.
    fn grant(
        &mut self,
        context: Context<'_>,
        resource: ResourceId,
        worker: WorkerId,
        earlier: LeaseEnd,
        out: &mut Out,
    ) {
        let tenure = self.tenure(&resource);
        if let Some(previous) = tenure.phase.current() {
            out.events.push(Event::LeaseEnded {
                resource: resource.clone(),
                holder: previous.holder(),
                cause: earlier,
                asked_for: None,
                lapsed_at: None,
            });
        }
        if tenure.last_epoch < self.base() {
            // Leases granted after the backup are unknown, so all earlier epochs are voided.
            out.events.push(Event::LeasesVoided { resource: resource.clone(), below: self.base() });
        }
        let epoch = self.next_epoch(context, &tenure, &worker);
        let lease = Lease {
            resource: resource.clone(),
            worker: worker.clone(),
            epoch,
            expires_at: context.now.after(context.lease_term),
        };
        out.events.push(Event::LeaseGranted { lease: lease.clone(), granted_at: context.now });
        out.arm(Delay::LeaseTerm, Signal::LeaseDeadline(resource.clone(), epoch));
        let needs_owner = context.design.authority().epoch() == EpochIssue::PerOwnerChange;
        let last_worker = needs_owner.then_some(worker);
        if context.design.fence().is_pushed() {
            let phase = Phase::Installing(lease);
            self.push_fence(&resource, &phase, out);
            self.set(context, resource, Tenure { last_epoch: epoch, last_worker, phase }, out);
        } else {
            Self::announce(&lease, out);
            let phase = Phase::Held(lease);
            self.set(context, resource, Tenure { last_epoch: epoch, last_worker, phase }, out);
        }
    }

    /// Sends the fence that `phase` requires, and arms its resend.
    fn push_fence(&self, resource: &ResourceId, phase: &Phase, out: &mut Out) {
        let (epoch, holder) = match phase {
            Phase::Installing(lease) => (lease.epoch, Some(lease.holder())),
            Phase::Ending(lease, ..) => (lease.epoch, None),
            Phase::Voiding => (self.base(), None),
            Phase::Free | Phase::Held(_) => return,
        };
        let resource = resource.clone();
        out.arm(Delay::Resend, Signal::FenceResend(resource.clone(), epoch));
        out.send(Actor::Destination, Message::Admit { resource, epoch, holder });
    }

    /// Completes a takeover by telling the holder that it is ready.
    fn announce(lease: &Lease, out: &mut Out) {
        let resource = lease.resource.clone();
        out.events.push(Event::TakeoverComplete { resource, holder: lease.holder() });
        out.send(Actor::Worker(lease.worker.clone()), Message::Ready { lease: lease.clone() });
    }

    /// Ends a lease. With a pushed fence, it ends only after the seal.
    fn end(
        &mut self,
        context: Context<'_>,
        lease: Lease,
        cause: LeaseEnd,
        asked_for: Option<Holder>,
        out: &mut Out,
    ) {
        let resource = lease.resource.clone();
        if cause == LeaseEnd::Expired {
            self.reclaim(context, &resource);
        }
        let trusts_holder = cause == LeaseEnd::Expired
            && context.design.lease().expiry_judged_by() != ExpiryJudgedBy::Authority;
        if context.design.fence().is_pushed() && !trusts_holder {
            let phase = Phase::Ending(lease, cause, asked_for);
            self.push_fence(&resource, &phase, out);
            self.enter(context, resource, phase, out);
        } else {
            out.events.push(ended(&lease, cause, asked_for));
            self.enter(context, resource, Phase::Free, out);
        }
    }

    /// Whether this holder is the current one, as far as the design can tell.
    fn is_current(&self, context: Context<'_>, resource: &ResourceId, holder: &Holder) -> bool {
        let has_epochs = context.design.authority().epoch() != EpochIssue::None;
        self.tenure(resource).phase.current().is_some_and(|lease| {
            lease.worker == holder.worker && (!has_epochs || lease.epoch == holder.epoch)
        })
    }

    fn acquire(
        &mut self,
        context: Context<'_>,
        worker: WorkerId,
        resource: ResourceId,
        (at, insists): (Timestamp, bool),
        out: &mut Out,
    ) {
        let settings = context.design;
        let earlier = match self.tenure(&resource).phase {
            Phase::Free => Some(LeaseEnd::TakenOver),
            Phase::Ending(..) | Phase::Voiding => None,
            // The pending grant answers this request. Issuing a new epoch for each resend would
            // livelock if installing a fence takes longer than the resend interval.
            Phase::Installing(lease) if lease.worker == worker => return,
            Phase::Installing(lease) | Phase::Held(lease) => {
                let is_expired = settings.authority().time() == Time::CallerSupplied
                    && at >= lease.expires_at
                    || settings.lease().expiry_judged_by() == ExpiryJudgedBy::ChallengerSetting
                        && insists;
                if lease.worker == worker && settings.authority().reacquire() == Reacquire::NewEpoch
                {
                    Some(LeaseEnd::TakenOver)
                } else {
                    is_expired.then_some(LeaseEnd::Expired)
                }
            }
        };
        if earlier == Some(LeaseEnd::Expired) {
            self.reclaim(context, &resource);
        }
        match earlier {
            Some(earlier) => self.grant(context, resource, worker, earlier, out),
            None => out.send(Actor::Worker(worker), Message::Denied { resource }),
        }
    }

    fn renew(
        &mut self,
        context: Context<'_>,
        resource: ResourceId,
        holder: &Holder,
        at: Timestamp,
        out: &mut Out,
    ) {
        if context.design.authority().takeover() == Takeover::AgeOnly {
            return;
        }
        let is_current = self.is_current(context, &resource, holder);
        let now = match context.design.authority().time() {
            Time::AuthorityAtCommit => context.now,
            Time::CallerSupplied => at,
        };
        let expires_at = now.after(context.lease_term);
        let lease = match (self.tenure(&resource).phase, context.design.authority().renew()) {
            (Phase::Held(lease), renew)
                if is_current || renew == Renew::CompareOwner && lease.worker == holder.worker =>
            {
                Lease { expires_at, ..lease }
            }
            (Phase::Free | Phase::Held(_), Renew::ByKey) => {
                let Holder { worker, epoch } = holder.clone();
                Lease { resource: resource.clone(), worker, epoch, expires_at }
            }
            _ => return,
        };
        out.events.push(Event::LeaseRenewed { lease: lease.clone() });
        out.arm(Delay::LeaseTerm, Signal::LeaseDeadline(resource.clone(), lease.epoch));
        self.enter(context, resource, Phase::Held(lease), out);
    }

    fn release(
        &mut self,
        context: Context<'_>,
        resource: &ResourceId,
        asked_for: Holder,
        out: &mut Out,
    ) {
        let Some(lease) = self.tenure(resource).phase.current().cloned() else { return };
        let is_accepted = match context.design.authority().release() {
            Release::CompareEpoch => lease.holder() == asked_for,
            Release::CompareOwner => lease.worker == asked_for.worker,
            Release::ByKey => true,
        };
        if is_accepted {
            self.end(context, lease, LeaseEnd::Released, Some(asked_for), out);
        }
    }

    fn take_over(
        &mut self,
        context: Context<'_>,
        resource: ResourceId,
        epoch: Epoch,
        successor: WorkerId,
        out: &mut Out,
    ) {
        let Some(lease) = self.tenure(&resource).phase.current().cloned() else { return };
        let is_accepted = match context.design.authority().takeover() {
            Takeover::CompareAndSet | Takeover::AgeOnly => lease.epoch == epoch,
            Takeover::StaleSnapshot => lease.worker != successor,
        };
        if is_accepted {
            self.reclaim(context, &resource);
            self.grant(context, resource, successor, LeaseEnd::TakenOver, out);
        }
    }

    fn admitted(
        &mut self,
        context: Context<'_>,
        resource: ResourceId,
        epoch: Epoch,
        sealed: bool,
        out: &mut Out,
    ) {
        match self.tenure(&resource).phase {
            // A grant that expires before its fence is installed is never announced.
            Phase::Installing(lease)
                if lease.epoch == epoch
                    && context.now >= lease.expires_at
                    && context.design.authority().time() == Time::AuthorityAtCommit =>
            {
                self.end(context, lease, LeaseEnd::Expired, None, out);
            }
            Phase::Installing(lease) if lease.epoch == epoch => {
                Self::announce(&lease, out);
                self.enter(context, resource, Phase::Held(lease), out);
            }
            Phase::Ending(lease, cause, asked_for) if (lease.epoch, true) <= (epoch, sealed) => {
                out.events.push(ended(&lease, cause, asked_for));
                self.enter(context, resource, Phase::Free, out);
            }
            Phase::Voiding if (self.base(), true) <= (epoch, sealed) => {
                self.voided(context, resource, out);
            }
            _ => {}
        }
    }

    fn voided(&mut self, context: Context<'_>, resource: ResourceId, out: &mut Out) {
        let below = self.base();
        out.events.push(Event::LeasesVoided { resource: resource.clone(), below });
        let tenure = Tenure { last_epoch: below, last_worker: None, phase: Phase::Free };
        self.set(context, resource, tenure, out);
    }

    fn restored(&mut self, context: Context<'_>, times: u32, out: &mut Out) {
        let is_known = times <= self.incarnation;
        if context.design.authority().restore() == Restore::AsIs || is_known {
            return;
        }
        self.incarnation = times;
        Self::persist(context, Record::Incarnation(times), out);
        for resource in self.tenures.keys().cloned().collect::<Vec<_>>() {
            if context.design.fence().is_pushed() {
                self.push_fence(&resource, &Phase::Voiding, out);
                self.enter(context, resource, Phase::Voiding, out);
            } else {
                self.voided(context, resource, out);
            }
        }
    }

    fn deadline(
        &mut self,
        context: Context<'_>,
        resource: ResourceId,
        epoch: Epoch,
        out: &mut Out,
    ) {
        let Some(lease) = self.tenure(&resource).phase.current().cloned() else { return };
        let judges_expiry = context.design.authority().time() == Time::AuthorityAtCommit
            && context.design.lease().expiry_judged_by() != ExpiryJudgedBy::ChallengerSetting;
        if lease.epoch != epoch || !judges_expiry {
            return;
        }
        if context.now >= lease.expires_at {
            self.end(context, lease, LeaseEnd::Expired, None, out);
        } else {
            // The lease was renewed, or the clock was set back.
            out.arm(Delay::LeaseTerm, Signal::LeaseDeadline(resource, epoch));
        }
    }
}

/// The event for a lease that the authority ended. An expiry is dated at the end of the term, even
/// if the clock was set back before the seal.
fn ended(lease: &Lease, cause: LeaseEnd, asked_for: Option<Holder>) -> Event {
    Event::LeaseEnded {
        resource: lease.resource.clone(),
        holder: lease.holder(),
        cause,
        asked_for,
        lapsed_at: (cause == LeaseEnd::Expired).then_some(lease.expires_at),
    }
}

impl Role for Authority {
    type Record = Record;

    fn load(&mut self, record: Record) {
        match record {
            Record::Tenure(resource, tenure) => {
                self.tenures.insert(resource, tenure);
            }
            Record::Incarnation(times) => self.incarnation = times,
        }
    }

    fn resume(&mut self, _: Context<'_>, out: &mut Out) {
        for (resource, tenure) in &self.tenures {
            if let Some(lease) = tenure.phase.current() {
                // Timers are not durable. Waiting a full term ensures that no lease ends early.
                out.arm(Delay::LeaseTerm, Signal::LeaseDeadline(resource.clone(), lease.epoch));
            }
            self.push_fence(resource, &tenure.phase, out);
        }
    }

    fn receive(&mut self, context: Context<'_>, from: Actor, message: Message, out: &mut Out) {
        match (from, message) {
            (Actor::Worker(worker), Message::Acquire { resource, at, insists }) => {
                self.acquire(context, worker, resource, (at, insists), out);
            }
            (Actor::Worker(worker), Message::Renew { resource, epoch, at }) => {
                self.renew(context, resource, &Holder { worker, epoch }, at, out);
            }
            (Actor::Worker(worker), Message::Release { resource, epoch }) => {
                self.release(context, &resource, Holder { worker, epoch }, out);
            }
            (from @ Actor::Worker(_), Message::Confirm { resource, holder })
                if holder.epoch == Epoch::default() =>
            {
                let recorded = self.tenure(&resource).phase.current().map(|lease| lease.epoch);
                let holder = Holder { epoch: recorded.unwrap_or_default(), ..holder };
                out.send(
                    from,
                    Message::Confirmed { resource, holder, is_current: recorded.is_some() },
                );
            }
            (
                from @ (Actor::Worker(_) | Actor::Destination),
                Message::Confirm { resource, holder },
            ) => {
                let is_current = self.is_current(context, &resource, &holder);
                out.send(from, Message::Confirmed { resource, holder, is_current });
            }
            (Actor::Supervisor, Message::Inspect { worker }) => {
                let current = self.tenures.values().filter_map(|tenure| tenure.phase.current());
                let leases = current.filter(|lease| lease.worker == worker).cloned().collect();
                out.send(Actor::Supervisor, Message::Holding { worker, leases });
            }
            (Actor::Supervisor, Message::TakeOver { resource, epoch, successor }) => {
                self.take_over(context, resource, epoch, successor, out);
            }
            (Actor::Destination, Message::Admitted { resource, epoch, sealed }) => {
                self.admitted(context, resource, epoch, sealed, out);
            }
            _ => {}
        }
    }

    fn signal(&mut self, context: Context<'_>, signal: Signal, out: &mut Out) {
        match signal {
            Signal::LeaseDeadline(resource, epoch) => self.deadline(context, resource, epoch, out),
            Signal::FenceResend(resource, epoch) => {
                let phase = self.tenure(&resource).phase;
                let pushed = match &phase {
                    Phase::Installing(lease) | Phase::Ending(lease, ..) => Some(lease.epoch),
                    Phase::Voiding => Some(self.base()),
                    Phase::Free | Phase::Held(_) => None,
                };
                if pushed == Some(epoch) {
                    self.push_fence(&resource, &phase, out);
                }
            }
            Signal::Revoke(resource) => {
                if let Some(lease) = self.tenure(&resource).phase.current().cloned() {
                    self.end(context, lease, LeaseEnd::Revoked, None, out);
                }
            }
            Signal::Restored(times) => self.restored(context, times, out),
            _ => {}
        }
    }
}
