//! Rows about the destination's decisions on incoming writes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use holdover_engine::world::{Record, START_UNIX_NS, Sight};
use holdover_harness::row::{Judge, Verdict};
use holdover_model::event::{Event, LeaseEnd, Rejection};
use holdover_model::identity::{OperationId, WorkerId};
use holdover_model::lease::{Epoch, Holder, Timestamp};
use holdover_model::resource::{ResourceId, ResourceVersion};

use super::arrival::{Arrival as Shown, Try, decided};
use super::open_cases::OpenCases;

/// A timestamp that is off by more than this counts as false.
const FALSE_TIMESTAMP_MIN: Duration = Duration::from_secs(1);

/// The margin after which an expired lease has certainly ended, if no other host had a fault.
const EXPIRY_MARGIN: Duration = Duration::from_millis(300);

/// The state of the system when a write arrives.
pub(super) struct Arrival {
    now_ns: u64,
    resource: ResourceId,
    holder: Holder,
    /// The last holder to become ready, and whether it has written since.
    ready: Option<(Holder, bool)>,
    /// The grant of the write's epoch on this resource, if there was one.
    grant: Option<Grant>,
    /// The highest epoch granted on this resource.
    last_epoch: Epoch,
    /// The number of authority restarts.
    restarts: u32,
    /// The resource for which the operation was claimed.
    claimed_for: Option<ResourceId>,
    /// Whether the worker has sent false timestamps.
    has_false_timestamps: bool,
    /// Whether all faults so far targeted the sender.
    is_undisturbed: bool,
}

impl Arrival {
    fn is_issued(&self) -> bool {
        self.grant.as_ref().is_some_and(|grant| grant.to == self.holder.worker)
    }

    fn end(&self) -> Option<LeaseEnd> {
        self.grant.as_ref().and_then(|grant| grant.end)
    }

    fn is_ready(&self) -> bool {
        self.ready.as_ref().is_some_and(|(ready, _)| *ready == self.holder)
    }

    /// Whether the lease has certainly expired, even if no event reports it.
    fn is_past_its_term(&self) -> bool {
        let over_ns =
            self.grant.as_ref().map(|grant| grant.expires_at.after(EXPIRY_MARGIN).unix_ns);
        self.is_undisturbed && over_ns.is_some_and(|over_ns| over_ns < self.now_ns)
    }

    /// Whether a later epoch is ready, held by the same worker or by another.
    fn is_succeeded(&self, by_same_worker: bool) -> bool {
        self.is_issued()
            && self.ready.as_ref().is_some_and(|(ready, _)| {
                ready.epoch > self.holder.epoch
                    && (ready.worker == self.holder.worker) == by_same_worker
            })
    }

    fn has_successor_written(&self) -> bool {
        self.ready.as_ref().is_some_and(|(_, has_written)| *has_written)
    }

    pub(super) fn is_current(&self) -> bool {
        self.is_ready() && self.end().is_none() && !self.is_for_other_resource()
    }

    pub(super) fn is_before_first_write(&self) -> bool {
        self.is_succeeded(false) && !self.has_successor_written()
    }

    pub(super) fn is_after_first_write(&self) -> bool {
        self.is_succeeded(false) && self.has_successor_written()
    }

    pub(super) fn is_expired_without_replacement(&self) -> bool {
        self.is_ready() && self.end() == Some(LeaseEnd::Expired)
    }

    pub(super) fn is_revoked(&self) -> bool {
        self.is_ready() && self.end() == Some(LeaseEnd::Revoked)
    }

    pub(super) fn has_unissued_epoch(&self) -> bool {
        !self.is_for_other_resource() && self.holder.epoch > self.last_epoch
    }

    pub(super) fn is_another_workers(&self) -> bool {
        let is_ready = |(ready, _): &(Holder, bool)| ready.epoch == self.holder.epoch;
        !self.is_for_other_resource()
            && self.end().is_none()
            && self.ready.as_ref().is_some_and(is_ready)
            && self.grant.is_some()
            && !self.is_issued()
    }

    pub(super) fn is_for_other_resource(&self) -> bool {
        self.claimed_for.as_ref().is_some_and(|claimed_for| *claimed_for != self.resource)
    }

    pub(super) fn has_earlier_epoch_of_same_worker(&self) -> bool {
        self.is_succeeded(true)
    }

    pub(super) fn is_expired_with_false_timestamps(&self) -> bool {
        self.has_false_timestamps
            && self.is_issued()
            && (self.end() == Some(LeaseEnd::Expired) || self.is_past_its_term())
    }

    pub(super) fn is_old_authority_after_restart(&self) -> bool {
        let is_over = self.is_succeeded(false) || self.is_succeeded(true) || self.end().is_some();
        let is_old = self.grant.as_ref().is_some_and(|grant| grant.restarts < self.restarts);
        is_old && self.is_issued() && is_over
    }
}

/// Judges the writes that match `is_case`.
pub(super) struct Gate {
    is_case: fn(&Arrival) -> bool,
    /// Whether those writes must be admitted or rejected.
    admits: bool,
    observed: Observed,
    cases: OpenCases<Try>,
}

impl Gate {
    /// The writes must be rejected for lack of authority, and leave no trace.
    pub(super) fn refuses(is_case: fn(&Arrival) -> bool) -> Box<dyn Judge> {
        Box::new(Self {
            is_case,
            admits: false,
            observed: Observed::default(),
            cases: OpenCases::default(),
        })
    }

    /// The writes must commit with a receipt.
    pub(super) fn admits(is_case: fn(&Arrival) -> bool) -> Box<dyn Judge> {
        Box::new(Self {
            is_case,
            admits: true,
            observed: Observed::default(),
            cases: OpenCases::default(),
        })
    }

    fn committed(&mut self, case: &Try, holder: &Holder, resource: &ResourceId) {
        if self.admits {
            self.cases.pass(case);
        } else {
            self.cases
                .fail(case, || format!("{} {} changed {resource} under {holder}", case.0, case.1));
        }
    }

    fn rejected(&mut self, case: &Try, event: &Event) {
        let Event::EffectRejected { resource, holder, reason, version, .. } = event else { return };
        let is_about_authority = matches!(
            reason,
            Rejection::StaleEpoch
                | Rejection::UnknownEpoch
                | Rejection::OtherWorker
                | Rejection::Sealed
                | Rejection::Misconfigured
        );
        let what =
            || format!("{} {} under {holder} was refused: {}", case.0, case.1, reason.as_str());
        // A fence that knows it is misconfigured must reject every write.
        if !is_about_authority || (self.admits && *reason == Rejection::Misconfigured) {
            self.cases.discard(case);
        } else if self.admits {
            if self.observed.is_admitted(resource, holder) {
                self.cases.fail(case, what);
            }
            self.cases.discard(case);
        } else if self.observed.versions.get(resource).is_some_and(|known| known != version) {
            self.cases.fail(case, || what() + ", and left a trace");
        } else {
            self.cases.pass(case);
        }
    }
}

impl Judge for Gate {
    fn sees(&mut self, sight: &Sight<'_>) {
        if let Sight::Event(record) = sight
            && let Some(event) = record.event.known()
            && let Some(case) = decided(event)
        {
            if let Some(arrival) = self.observed.implied_arrival(event, record)
                && (self.is_case)(&arrival)
            {
                self.cases.open(case.clone());
            }
            match event {
                Event::EffectCommitted { receipt, .. } => {
                    self.committed(&case, &receipt.holder, &receipt.resource);
                }
                Event::EffectRejected { .. } => self.rejected(&case, event),
                _ => self.cases.discard(&case),
            }
        }
        if let Sight::Down { host, .. } = sight
            && self.observed.destination.as_deref() == Some(*host)
        {
            // A crash aborts pending writes without a decision.
            self.cases.discard_if(|_| true);
        }
        for (case, arrival) in self.observed.sees(sight) {
            if (self.is_case)(&arrival) {
                self.cases.open(case);
            }
        }
    }

    fn verdict(&self) -> Verdict {
        self.cases.verdict()
    }
}

/// Requires that writes under an old epoch are rejected, and that no epoch is granted twice, which would make old and
/// new writes indistinguishable.
pub(super) struct NewEpochs {
    gate: Box<dyn Judge>,
    reissue: Reissue,
    authority: Option<String>,
    has_restarted: bool,
    issued: BTreeMap<ResourceId, (Epoch, WorkerId)>,
    wrong: Option<String>,
}

/// The kind of repeated grant that a row checks for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reissue {
    /// To any worker, after a restart of the authority.
    AfterRestart,
    /// To the same worker, without a restart.
    ToSameWorker,
}

impl NewEpochs {
    pub(super) fn after_restart() -> Box<dyn Judge> {
        let gate = Gate::refuses(Arrival::is_old_authority_after_restart);
        Self::boxed(gate, Reissue::AfterRestart)
    }

    pub(super) fn for_the_same_worker() -> Box<dyn Judge> {
        Self::boxed(Gate::refuses(Arrival::has_earlier_epoch_of_same_worker), Reissue::ToSameWorker)
    }

    fn boxed(gate: Box<dyn Judge>, reissue: Reissue) -> Box<dyn Judge> {
        Box::new(Self {
            gate,
            reissue,
            authority: None,
            has_restarted: false,
            issued: BTreeMap::new(),
            wrong: None,
        })
    }

    fn granted(&mut self, resource: &ResourceId, epoch: Epoch, worker: &WorkerId) {
        let last = self.issued.get(resource);
        let is_relevant = |(_, to): &(Epoch, WorkerId)| match self.reissue {
            Reissue::AfterRestart => self.has_restarted,
            Reissue::ToSameWorker => !self.has_restarted && to == worker,
        };
        if last.is_some_and(|last| epoch <= last.0 && is_relevant(last)) {
            self.wrong.get_or_insert_with(|| {
                format!("{epoch} of {resource} was issued again, to {worker}")
            });
        }
        let highest = last.map_or(epoch, |last| epoch.max(last.0));
        self.issued.insert(resource.clone(), (highest, worker.clone()));
    }
}

impl Judge for NewEpochs {
    fn sees(&mut self, sight: &Sight<'_>) {
        self.gate.sees(sight);
        match sight {
            Sight::Event(record) => {
                if let Some(Event::LeaseGranted { lease, .. }) = record.event.known() {
                    self.authority = Some(record.host.to_string());
                    self.granted(&lease.resource, lease.epoch, &lease.worker);
                }
            }
            Sight::Up { host, .. } => {
                self.has_restarted |= self.authority.as_deref() == Some(*host);
            }
            _ => {}
        }
    }

    fn verdict(&self) -> Verdict {
        match &self.wrong {
            Some(what) => Verdict::Wrong(what.clone()),
            None => self.gate.verdict(),
        }
    }
}

/// The observed state of the authority and the destination.
#[derive(Default)]
struct Observed {
    issued: BTreeMap<(ResourceId, Epoch), Grant>,
    ready: BTreeMap<ResourceId, (Holder, bool)>,
    fences: BTreeMap<ResourceId, Option<Holder>>,
    claimed_for: BTreeMap<OperationId, ResourceId>,
    versions: BTreeMap<ResourceId, ResourceVersion>,
    false_timestamps: BTreeSet<WorkerId>,
    /// Writes that have arrived and await a decision.
    pending: BTreeMap<Try, Write>,
    authority: Option<String>,
    destination: Option<String>,
    /// Whether the system shows arrivals.
    is_shown: bool,
    restarts: u32,
    /// Hosts that a fault has targeted.
    faulted: BTreeSet<String>,
}

struct Write {
    /// The sending host, if known.
    from: Option<String>,
    resource: ResourceId,
    holder: Holder,
}

#[derive(Clone)]
struct Grant {
    to: WorkerId,
    expires_at: Timestamp,
    end: Option<LeaseEnd>,
    /// The number of authority restarts before the grant.
    restarts: u32,
}

impl Observed {
    /// Whether the fence admits this holder. The fence is sealed before the lease is declared over.
    fn is_admitted(&self, resource: &ResourceId, holder: &Holder) -> bool {
        self.fences.get(resource).is_some_and(|admits| admits.as_ref() == Some(holder))
    }

    /// Returns the writes to classify: a new arrival, or the pending writes on a resource after a takeover.
    fn sees(&mut self, sight: &Sight<'_>) -> Vec<(Try, Arrival)> {
        match sight {
            Sight::Event(record) => {
                let Some(event) = record.event.known() else { return Vec::new() };
                self.record_event(&record.host, event);
                if let Some(Event::TakeoverComplete { resource, .. }) = record.event.known() {
                    let now_ns = START_UNIX_NS + record.at_ns;
                    return self.pending_on(resource, now_ns);
                }
            }
            Sight::Down { host, .. } if self.destination.as_deref() == Some(*host) => {
                self.pending.clear();
            }
            Sight::Up { host, .. } if self.authority.as_deref() == Some(*host) => {
                self.restarts += 1;
            }
            Sight::Struck { fault, .. } => {
                self.faulted.extend(fault.hosts().into_iter().map(str::to_owned));
            }
            Sight::Shown { at_ns, host, what } => {
                let now_ns = START_UNIX_NS + at_ns;
                match what.downcast_ref() {
                    Some(Shown::Request { worker, at })
                        if u128::from(at.unix_ns.abs_diff(now_ns))
                            > FALSE_TIMESTAMP_MIN.as_nanos() =>
                    {
                        self.false_timestamps.insert(worker.clone());
                    }
                    Some(Shown::Write { from, envelope, resource, holder }) => {
                        self.is_shown = true;
                        self.destination = Some((*host).to_owned());
                        let case = (envelope.operation_id.clone(), envelope.attempt_id);
                        let write = Write {
                            from: Some(from.clone()),
                            resource: resource.clone(),
                            holder: holder.clone(),
                        };
                        let arrival = self.arrival(&case.0, &write, now_ns);
                        self.pending.insert(case.clone(), write);
                        return vec![(case, arrival)];
                    }
                    _ => {}
                }
            }
            _ => {}
        }
        Vec::new()
    }

    /// If the system shows no arrivals, a write counts as arriving when it is decided.
    fn implied_arrival(&self, event: &Event, record: &Record) -> Option<Arrival> {
        let (operation_id, resource, holder) = match event {
            _ if self.is_shown => return None,
            Event::EffectCommitted { receipt, .. } => {
                (&receipt.operation_id, &receipt.resource, &receipt.holder)
            }
            Event::EffectRejected { envelope, resource, holder, .. } => {
                (&envelope.operation_id, resource, holder)
            }
            _ => return None,
        };
        let write = Write { from: None, resource: resource.clone(), holder: holder.clone() };
        Some(self.arrival(operation_id, &write, START_UNIX_NS + record.at_ns))
    }

    fn pending_on(&self, resource: &ResourceId, now_ns: u64) -> Vec<(Try, Arrival)> {
        self.pending
            .iter()
            .filter(|(_, write)| write.resource == *resource)
            .map(|(case, write)| (case.clone(), self.arrival(&case.0, write, now_ns)))
            .collect()
    }

    fn arrival(&self, operation_id: &OperationId, write: &Write, now_ns: u64) -> Arrival {
        let Write { from, resource, holder } = write;
        let grant = self.issued.get(&(resource.clone(), holder.epoch));
        let of_resource = (resource.clone(), Epoch(0))..=(resource.clone(), Epoch(u64::MAX));
        let last_epoch = self.issued.range(of_resource).next_back().map(|((_, epoch), _)| *epoch);
        Arrival {
            now_ns,
            resource: resource.clone(),
            holder: holder.clone(),
            ready: self.ready.get(resource).cloned(),
            grant: grant.cloned(),
            last_epoch: last_epoch.unwrap_or_default(),
            restarts: self.restarts,
            claimed_for: self.claimed_for.get(operation_id).cloned(),
            has_false_timestamps: self.false_timestamps.contains(&holder.worker),
            is_undisturbed: self.faulted.iter().all(|host| Some(host) == from.as_ref()),
        }
    }

    fn record_event(&mut self, host: &str, event: &Event) {
        if let Some(case) = decided(event) {
            self.pending.remove(&case);
        }
        match event {
            Event::LeaseGranted { lease, .. } => {
                self.authority = Some(host.to_owned());
                let grant = Grant {
                    to: lease.worker.clone(),
                    expires_at: lease.expires_at,
                    end: None,
                    restarts: self.restarts,
                };
                self.issued.insert((lease.resource.clone(), lease.epoch), grant);
            }
            Event::LeaseRenewed { lease } => {
                if let Some(grant) = self.issued.get_mut(&(lease.resource.clone(), lease.epoch)) {
                    grant.expires_at = lease.expires_at;
                }
            }
            Event::LeaseEnded { resource, holder, cause, .. } => {
                if let Some(grant) = self.issued.get_mut(&(resource.clone(), holder.epoch)) {
                    grant.end = Some(*cause);
                }
            }
            Event::TakeoverComplete { resource, holder } => {
                self.ready.insert(resource.clone(), (holder.clone(), false));
            }
            Event::FenceAdvanced { resource, admits, .. } => {
                self.fences.insert(resource.clone(), admits.clone());
            }
            Event::OperationClaimed { operation_id, resource, .. } => {
                self.claimed_for.insert(operation_id.clone(), resource.clone());
            }
            Event::EffectCommitted { receipt, .. } => {
                self.versions.insert(receipt.resource.clone(), receipt.version_after);
                if let Some((ready, has_written)) = self.ready.get_mut(&receipt.resource) {
                    *has_written |= *ready == receipt.holder;
                }
            }
            _ => {}
        }
    }
}
