//! Validation of the authority's events for one resource.
//!
//! The events reveal the holder and epoch, from which the tenure is reconstructed. They do not
//! reveal the requests that the authority received, or the state that it lost.

use super::normalize::normalize;
use super::play::{Clock, Input};
use super::search::{Pending, Search};
use crate::design::authority::{Durability, Reacquire, Restore};
use crate::design::handover::Counter;
use crate::event::{Event, EventKind, LeaseEnd};
use crate::identity::WorkerId;
use crate::lease::{Epoch, Holder, Lease, Timestamp};
use crate::resource::ResourceId;
use crate::role::authority::{Authority, Phase, Record, Tenure};
use crate::role::{Actor, Message, Role, Signal};

/// The tracked state of one resource.
#[derive(Clone, Debug)]
pub(super) struct State {
    tenure: Tenure,
    /// The tenure before the last step. A crash restores it if the design persists late.
    before: Option<Tenure>,
    /// The cause of the last lease's end, while the same step's grant is still pending.
    handover: Option<LeaseEnd>,
    /// The logged end of the last lease's term.
    expires_at: Timestamp,
}

type Scenario = (Clock, Vec<Input<Authority>>);

/// Returns the state after this event, or `None` if the authority cannot emit it.
pub(super) fn explain(
    search: &mut Search<'_>,
    known: Option<&State>,
    observed: &Event,
) -> Option<State> {
    let mut event = normalize(observed);
    if let Event::LeaseEnded { cause: LeaseEnd::Expired, lapsed_at, .. } = &mut event
        && search.allows_gap
    {
        // The field is optional in a log.
        *lapsed_at = Some(Timestamp { unix_ns: 1 });
    }
    let event = &event;
    let resource = event.resource()?;
    if search.history.is_some() && known.is_some_and(|state| state.is_denied(search, event)) {
        return None;
    }
    let mut starts = starts(search, known, event);
    if let Some(state) = known
        && search.allows_gap
    {
        if state.is_past(event) {
            return explain(search, None, observed).map(|_| state.clone());
        }
        search.missing = state.catch_up(&mut starts, observed);
    }
    for tenure in starts {
        for (clock, inputs) in scenarios(search, resource, &tenure, observed) {
            let mut role = Authority::new();
            role.load(Record::Tenure(resource.clone(), tenure.clone()));
            if let Some(role) = search.try_inputs(role, clock, inputs, event) {
                let handover = known.filter(|state| state.handover.is_some());
                let before = handover.and_then(|state| state.before.clone()).unwrap_or(tenure);
                let expires_at = match observed {
                    Event::LeaseGranted { lease, .. } | Event::LeaseRenewed { lease } => {
                        lease.expires_at
                    }
                    _ => known.map_or_default(|state| state.expires_at),
                };
                return Some(State::after(
                    search,
                    before,
                    role.tenure(resource),
                    expires_at,
                    observed,
                ));
            }
        }
    }
    search.unexplained.before = unconfirmed(search, observed);
    None
}

/// The fence update that should have preceded this event, if it is missing.
fn unconfirmed(search: &Search<'_>, observed: &Event) -> Option<Event> {
    let history = search.history.filter(|_| search.design.fence().is_pushed())?;
    let (resource, holder, admits) = match observed {
        Event::TakeoverComplete { resource, holder } => (resource, holder, Some(holder.clone())),
        Event::LeaseEnded { resource, holder, cause, .. } if *cause != LeaseEnd::TakenOver => {
            (resource, holder, None)
        }
        _ => return None,
    };
    let is_confirmed = history.confirm(resource, holder.epoch, admits.is_none());
    let (resource, epoch) = (resource.clone(), holder.epoch);
    (!is_confirmed).then_some(Event::FenceAdvanced { resource, admits, epoch })
}

impl State {
    fn after(
        search: &mut Search<'_>,
        before: Tenure,
        mut tenure: Tenure,
        expires_at: Timestamp,
        observed: &Event,
    ) -> Self {
        let mut handover = None;
        match observed {
            Event::LeaseEnded { resource, cause, .. } => {
                tenure = Tenure { phase: Phase::Free, ..before.clone() };
                handover = (!search.pending.is_empty()).then_some(*cause);
                search.pending.clear();
                if handover.is_some() {
                    search.pending.push(Pending::Like(EventKind::LeaseGranted, resource.clone()));
                }
            }
            // A new incarnation may start at any epoch.
            Event::LeasesVoided { below, resource } => {
                if !search.pending.is_empty() {
                    search.pending = vec![Pending::Like(EventKind::LeaseGranted, resource.clone())];
                }
                tenure = Tenure { last_epoch: *below, last_worker: None, phase: Phase::Free };
            }
            _ => {}
        }
        Self { tenure, before: Some(before), handover, expires_at }
    }

    /// Whether the event is a late or repeated receipt. Handlers that run at once log in any order.
    fn is_past(&self, event: &Event) -> bool {
        matches!(event, Event::TakeoverComplete { holder, .. } | Event::LeaseEnded { holder, .. }
            if holder.epoch <= self.tenure.last_epoch
                && self.tenure.phase.current().is_none_or(|lease| lease.epoch > holder.epoch))
    }

    /// Advances `starts` by a step that was not logged. Returns the kind of its receipt, unless the
    /// step is an expiry, which needs none.
    fn catch_up(&self, starts: &mut Vec<Tenure>, observed: &Event) -> Option<EventKind> {
        if let Event::LeaseGranted { granted_at, .. } = observed {
            for tenure in starts {
                tenure.phase = Phase::Free;
            }
            return (*granted_at < self.expires_at).then_some(EventKind::LeaseEnded);
        }
        let granted = presumed(&normalize(observed));
        let is_new = granted.last_epoch > self.tenure.last_epoch;
        let holder = |tenure: &Tenure| tenure.phase.current().map(Lease::holder);
        if is_new || holder(&granted) == holder(&self.tenure) {
            starts.push(granted);
        }
        is_new.then_some(EventKind::LeaseGranted)
    }

    /// Whether the event grants a lease to its current holder, in a design that refuses to.
    fn is_denied(&self, search: &Search<'_>, event: &Event) -> bool {
        let holder = self.before.as_ref().and_then(|tenure| tenure.phase.current());
        self.handover == Some(LeaseEnd::TakenOver)
            && search.design.authority().reacquire() == Reacquire::Refused
            && matches!((event, holder), (Event::LeaseGranted { lease, .. }, Some(held)) if lease.worker == held.worker)
    }
}

/// The tenures that the authority could have had before this event.
fn starts(search: &Search<'_>, known: Option<&State>, event: &Event) -> Vec<Tenure> {
    let Some(State { tenure, before, .. }) = known else {
        let is_complete = search.history.is_some();
        return vec![if is_complete { Tenure::default() } else { presumed(event) }];
    };
    let settings = search.design.authority();
    let mut starts = vec![tenure.clone()];
    if let Event::LeaseGranted { lease, .. } = event
        && lease.epoch > tenure.last_epoch.next()
        && search.history.is_none()
    {
        // Epochs must increase, but may have gaps.
        starts[0].last_epoch = Epoch(lease.epoch.0 - 1);
    }
    match settings.durability() {
        Durability::BeforeReply => {}
        Durability::AfterReply => starts.extend(before.clone()),
        Durability::Memory => starts.push(Tenure::default()),
    }
    if search.design.handover().counter() == Counter::ResetOnReclaim {
        // The counter restarts within the current incarnation, which is in the high bits.
        let last_epoch = Epoch(tenure.last_epoch.0 >> 32 << 32);
        starts.push(Tenure { last_epoch, last_worker: None, ..tenure.clone() });
    }
    let earlier = presumed(event);
    if settings.restore() == Restore::AsIs && earlier.last_epoch <= tenure.last_epoch {
        starts.push(earlier);
    }
    starts
}

/// The tenure to assume before the first event about a resource.
fn presumed(event: &Event) -> Tenure {
    let held = |resource: &ResourceId, holder: &Holder| Lease {
        resource: resource.clone(),
        worker: holder.worker.clone(),
        epoch: holder.epoch,
        expires_at: Timestamp { unix_ns: 1 },
    };
    let (last_epoch, phase) = match event {
        Event::LeaseGranted { lease, .. } => (Epoch(lease.epoch.0.saturating_sub(1)), Phase::Free),
        Event::LeaseRenewed { lease } => (lease.epoch, Phase::Held(lease.clone())),
        Event::LeaseEnded { resource, holder, .. } => {
            (holder.epoch, Phase::Held(held(resource, holder)))
        }
        Event::TakeoverComplete { resource, holder } => {
            (holder.epoch, Phase::Installing(held(resource, holder)))
        }
        _ => (Epoch::default(), Phase::Free),
    };
    Tenure { last_epoch, last_worker: None, phase }
}

fn from_worker(from: &WorkerId, message: Message) -> Input<Authority> {
    Input::Message(Actor::Worker(from.clone()), message)
}

/// A lease request. With a late clock, it also claims that the current lease has expired.
fn acquires(resource: &ResourceId, worker: &WorkerId, clock: Clock) -> Input<Authority> {
    let is_late = clock == Clock::Late;
    let at = Timestamp { unix_ns: if is_late { u64::MAX } else { 0 } };
    from_worker(worker, Message::Acquire { resource: resource.clone(), at, insists: is_late })
}

/// The inputs that could have caused this event.
fn scenarios(
    search: &Search<'_>,
    resource: &ResourceId,
    tenure: &Tenure,
    event: &Event,
) -> Vec<Scenario> {
    // The fence acknowledgement, if the destination could have sent it.
    let confirmed = |epoch, sealed| {
        let is_confirmed =
            search.history.is_none_or(|history| history.confirm(resource, epoch, sealed));
        let resource = resource.clone();
        let message = Message::Admitted { resource, epoch, sealed };
        is_confirmed.then_some(Input::Message(Actor::Destination, message))
    };
    let holder = tenure.phase.current().map(Lease::holder);
    let taken_over = |successor: &WorkerId| {
        let current = holder.as_ref().filter(|holder| holder.worker != *successor)?;
        let message = Message::TakeOver {
            resource: resource.clone(),
            epoch: current.epoch,
            successor: successor.clone(),
        };
        let is_possible = search.design.takes_over_automatically();
        is_possible.then_some(vec![Input::Message(Actor::Supervisor, message)])
    };
    match event {
        Event::LeaseGranted { lease, .. } => {
            let worker = &lease.worker;
            let mut scenarios = vec![
                (Clock::Early, vec![acquires(resource, worker, Clock::Early)]),
                (Clock::Late, vec![acquires(resource, worker, Clock::Late)]),
            ];
            scenarios.extend(taken_over(worker).map(|scenario| (Clock::Early, scenario)));
            scenarios
        }
        Event::TakeoverComplete { holder, .. } => {
            vec![(Clock::Early, confirmed(holder.epoch, false).into_iter().collect())]
        }
        Event::LeaseRenewed { lease } => {
            if search.design.lease().renewal() == crate::design::lease::Renewal::None {
                return Vec::new();
            }
            let Lease { resource, worker, epoch, .. } = lease.clone();
            let renew = Message::Renew { resource, epoch, at: Timestamp::default() };
            let mut scenario: Vec<_> = confirmed(epoch, false).into_iter().collect();
            scenario.push(from_worker(&worker, renew));
            vec![(Clock::Early, scenario)]
        }
        Event::LeaseEnded { holder, cause, asked_for, .. } => {
            let sealed = confirmed(holder.epoch, true);
            let successor = WorkerId::new("another worker");
            let ends = |clock, input| {
                (clock, [Some(input), sealed.clone()].into_iter().flatten().collect())
            };
            match cause {
                LeaseEnd::Released => {
                    let Holder { worker, epoch } = asked_for.as_ref().unwrap_or(holder);
                    let release = Message::Release { resource: resource.clone(), epoch: *epoch };
                    vec![ends(Clock::Early, from_worker(worker, release))]
                }
                LeaseEnd::Revoked => {
                    vec![ends(Clock::Early, Input::Signal(Signal::Revoke(resource.clone())))]
                }
                LeaseEnd::Expired => {
                    let deadline = Signal::LeaseDeadline(resource.clone(), holder.epoch);
                    vec![
                        ends(Clock::Late, Input::Signal(deadline)),
                        (Clock::Late, vec![acquires(resource, &successor, Clock::Late)]),
                        // The lease expired before its fence was installed.
                        (
                            Clock::Late,
                            [confirmed(holder.epoch, false), sealed.clone()]
                                .into_iter()
                                .flatten()
                                .collect(),
                        ),
                    ]
                }
                LeaseEnd::TakenOver => {
                    // The successor is not known yet. Reacquisition by the holder is tried last,
                    // for designs without takeovers.
                    let again = vec![acquires(resource, &holder.worker, Clock::Early)];
                    let scenarios = taken_over(&successor).into_iter().chain([again]);
                    scenarios.map(|scenario| (Clock::Early, scenario)).collect()
                }
            }
        }
        Event::LeasesVoided { below, .. } => {
            let restored = Input::Signal(Signal::Restored(1));
            let first = Epoch(1 << 32);
            let sealed = confirmed(*below, true).map(|_| {
                let resource = resource.clone();
                let message = Message::Admitted { resource, epoch: first, sealed: true };
                Input::Message(Actor::Destination, message)
            });
            let scenario = [Some(restored), sealed].into_iter().flatten().collect();
            // The backup can predate every event about the resource.
            let from_empty = vec![
                Input::Record(Record::Tenure(resource.clone(), Tenure::default())),
                Input::Record(Record::Incarnation(1)),
                acquires(resource, &WorkerId::new("another worker"), Clock::Early),
            ];
            let mut scenarios = vec![(Clock::Early, scenario)];
            if search.design.authority().restore() == Restore::NewIncarnation {
                scenarios.push((Clock::Early, from_empty));
            }
            scenarios
        }
        _ => Vec::new(),
    }
}
