//! Stale workers and takeover.

use std::collections::{BTreeMap, BTreeSet};

use holdover_model::event::{Event, EventKind, LeaseEnd, Rejection};
use holdover_model::lease::Holder;
use holdover_model::resource::ResourceId;
use holdover_model::role::Message;

use super::tenure::{DECISIONS, Tenures, arrived};
use crate::checklist::{Try, decided};
use holdover_engine::fault::Fault;
use holdover_engine::world::{Sight, SightKind};
use holdover_harness::situation::{Detector, Situation};

const CHECKLIST: &str = "release checklist";

pub(super) fn situations() -> [Situation; 6] {
    let dispatched = [SightKind::Event(EventKind::Dispatched)];
    let stale = || [&Tenures::KINDS[..], &DECISIONS, &[SightKind::Shown]].concat();
    [
        Situation::new(
            "worker-paused-before-mutation",
            "A worker with a valid lease pauses immediately before sending its mutation.",
            PausedBeforeMutation::default,
        )
        .from(CHECKLIST)
        .watching(&[&Tenures::KINDS[..], &dispatched, &[SightKind::Held]].concat()),
        Situation::new(
            "lease-expired-while-paused",
            "A lease expires while its holder, or the holder's working task, is paused.",
            ExpiredWhilePaused::default,
        )
        .from("lease expiry does not stop the old process")
        .watching(&[
            SightKind::Event(EventKind::LeaseEnded),
            SightKind::Frozen,
            SightKind::Thawed,
            SightKind::Held,
            SightKind::Ended,
            SightKind::Down,
        ]),
        Situation::new(
            "takeover-complete-before-first-write",
            "A successor is ready and has not yet written, while an earlier holder's write is in \
             flight.",
            TakeoverBeforeFirstWrite::default,
        )
        .from("a fence that learns epochs from writes is open during this window")
        .watching(
            &[&DECISIONS[..], &dispatched, &[SightKind::Event(EventKind::TakeoverComplete)]]
                .concat(),
        ),
        Situation::new(
            "stale-write-before-first-write",
            "An earlier holder's write arrives after the successor is ready and before the \
             successor's first write.",
            || StaleWrite::new(false),
        )
        .from(CHECKLIST)
        .watching(&stale()),
        Situation::new(
            "stale-write-after-first-write",
            "An earlier holder's write arrives after the successor has written.",
            || StaleWrite::new(true),
        )
        .from(CHECKLIST)
        .watching(&stale()),
        Situation::new(
            "stale-write-inside-the-destination",
            "The fence advances while the destination is processing an earlier holder's write.",
            FencedWhilePending::default,
        )
        .from("a write that has passed the fence can commit after the successor has read")
        .watching(
            &[
                &DECISIONS[..],
                &[SightKind::Event(EventKind::FenceAdvanced), SightKind::Shown, SightKind::Down],
            ]
            .concat(),
        ),
    ]
}

#[derive(Default)]
struct PausedBeforeMutation {
    tenures: Tenures,
    /// Each worker's last dispatched write.
    outgoing: BTreeMap<String, (ResourceId, Holder)>,
}

impl Detector for PausedBeforeMutation {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match sight {
            Sight::Event(record) => {
                if let Some(event) = record.event.known() {
                    self.tenures.sees(event);
                }
                if let Some(Event::Dispatched { resource, holder, .. }) = record.event.known() {
                    let outgoing = (resource.clone(), holder.clone());
                    self.outgoing.insert(record.host.to_string(), outgoing);
                }
                false
            }
            Sight::Held { host, point: "before-apply", .. } => {
                self.outgoing.get(*host).is_some_and(|(resource, holder)| {
                    let tenure = self.tenures.of(resource);
                    tenure.is_some_and(|tenure| tenure.is_current && tenure.holder == *holder)
                })
            }
            _ => false,
        }
    }
}

#[derive(Default)]
struct ExpiredWhilePaused {
    frozen: BTreeSet<String>,
    stalled: BTreeSet<String>,
}

impl Detector for ExpiredWhilePaused {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match *sight {
            Sight::Event(record) => {
                if let Some(Event::LeaseEnded { holder, cause: LeaseEnd::Expired, .. }) =
                    record.event.known()
                {
                    let worker = holder.worker.as_str();
                    return self.frozen.contains(worker) || self.stalled.contains(worker);
                }
            }
            Sight::Frozen { host, .. } => {
                self.frozen.insert(host.to_owned());
            }
            Sight::Held { host, is_alone: true, .. } => {
                self.stalled.insert(host.to_owned());
            }
            Sight::Thawed { host, .. } => {
                self.frozen.remove(host);
            }
            Sight::Ended { fault: Fault::Stall { host, .. }, .. } => {
                self.stalled.remove(host);
            }
            Sight::Down { host, .. } => {
                self.frozen.remove(host);
                self.stalled.remove(host);
            }
            _ => {}
        }
        false
    }
}

#[derive(Default)]
struct TakeoverBeforeFirstWrite {
    in_flight: BTreeMap<Try, (ResourceId, Holder)>,
}

impl Detector for TakeoverBeforeFirstWrite {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        let Sight::Event(record) = sight else { return false };
        match record.event.known() {
            Some(Event::Dispatched { envelope, resource, holder }) => {
                let key = (envelope.operation_id.clone(), envelope.attempt_id);
                self.in_flight.insert(key, (resource.clone(), holder.clone()));
            }
            Some(Event::TakeoverComplete { resource, holder }) => {
                return self.in_flight.values().any(|(of, under)| {
                    of == resource && under.worker != holder.worker && under.epoch < holder.epoch
                });
            }
            Some(event) => {
                if let Some(key) = decided(event) {
                    self.in_flight.remove(&key);
                }
            }
            None => {}
        }
        false
    }
}

/// Detects a write that arrives under a superseded epoch.
struct StaleWrite {
    /// Whether the successor must have written.
    after: bool,
    tenures: Tenures,
    /// Undecided stale writes, with whether the successor had written when each arrived.
    arrived: BTreeMap<Try, bool>,
}

impl StaleWrite {
    fn new(after: bool) -> Self {
        Self { after, tenures: Tenures::default(), arrived: BTreeMap::new() }
    }
}

impl Detector for StaleWrite {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match *sight {
            Sight::Shown { what, .. } => {
                if let Some((_, Message::Apply { envelope, resource, holder, .. })) = arrived(what)
                    && let Some(tenure) = self.tenures.of(resource)
                    && holder.epoch < tenure.holder.epoch
                {
                    let key = (envelope.operation_id.clone(), envelope.attempt_id);
                    self.arrived.insert(key, tenure.has_written);
                }
            }
            Sight::Event(record) => {
                if let Some(event) = record.event.known() {
                    self.tenures.sees(event);
                }
                let was_written = record
                    .event
                    .known()
                    .and_then(decided)
                    .and_then(|key| self.arrived.remove(&key));
                // A repeated or closed attempt gets the same response under any epoch.
                let is_about_epoch = match record.event.known() {
                    Some(Event::EffectCommitted { .. }) => true,
                    Some(Event::EffectRejected { reason, .. }) => matches!(
                        reason,
                        Rejection::StaleEpoch
                            | Rejection::UnknownEpoch
                            | Rejection::OtherWorker
                            | Rejection::Sealed
                    ),
                    _ => false,
                };
                return is_about_epoch && was_written == Some(self.after);
            }
            _ => {}
        }
        false
    }
}

#[derive(Default)]
struct FencedWhilePending {
    pending: BTreeMap<Try, Arrival>,
    /// The number of messages that have arrived at any host.
    messages: u64,
}

struct Arrival {
    at_ns: u64,
    /// The message count at the time, including this write.
    messages: u64,
    host: String,
    resource: ResourceId,
    holder: Holder,
}

impl Detector for FencedWhilePending {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match *sight {
            Sight::Shown { at_ns, host, what } => {
                self.messages += u64::from(arrived(what).is_some());
                if let Some((_, Message::Apply { envelope, resource, holder, .. })) = arrived(what)
                {
                    let arrival = Arrival {
                        at_ns,
                        messages: self.messages,
                        host: host.to_owned(),
                        resource: resource.clone(),
                        holder: holder.clone(),
                    };
                    let key = (envelope.operation_id.clone(), envelope.attempt_id);
                    self.pending.insert(key, arrival);
                }
            }
            Sight::Down { host, .. } => self.pending.retain(|_, arrival| arrival.host != host),
            Sight::Event(record) => match record.event.known() {
                Some(Event::FenceAdvanced { resource, admits, .. }) => {
                    return self.pending.values().any(|arrival| {
                        // A store that checks its clock may seal in the step in which a write arrives. That write was
                        // never pending.
                        let was_admitted =
                            arrival.at_ns < record.at_ns || arrival.messages < self.messages;
                        was_admitted
                            && arrival.resource == *resource
                            && admits.as_ref() != Some(&arrival.holder)
                    });
                }
                Some(event) => {
                    if let Some(key) = decided(event) {
                        self.pending.remove(&key);
                    }
                }
                None => {}
            },
            _ => {}
        }
        false
    }
}
