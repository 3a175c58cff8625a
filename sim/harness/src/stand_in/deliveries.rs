//! Follows the events of stand-ins through their attempts.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use holdover_history::{EventState, SentEvent};
use holdover_standin::Miss;

/// A step in the delivery of an event. Watchers receive it as `Sight::Shown`.
pub(crate) struct DeliveryStep {
    pub(super) id: String,
    pub(super) progress: Progress,
}

pub(super) enum Progress {
    Queued {
        kind: String,
        is_repeatable: bool,
    },
    Sent(Bytes),
    Acknowledged,
    /// The time until the next attempt, if there is one.
    Missed {
        miss: Miss,
        retry_in_ns: Option<u64>,
    },
}

/// The time at which a stand-in changes an object by itself, if it is going to. Watchers receive it likewise.
pub(crate) struct NextChange(pub(super) Option<u64>);

/// The buyer of a session has looked for its URL. Watchers receive it likewise.
pub(crate) struct Buyer {
    pub(super) session: String,
    pub(super) has_url: bool,
}

/// A buyer has paid on the page of the object with this path. Watchers receive it as `Sight::Shown`.
pub(crate) struct Payment {
    pub(super) object: String,
}

struct Delivery {
    host: Arc<str>,
    kind: String,
    is_repeatable: bool,
    attempts: Vec<Bytes>,
    is_acknowledged: bool,
    /// The last attempt that has failed, with the time of its end.
    missed: Option<(Miss, u64)>,
    /// The time of the attempt that is due or under way.
    due_ns: Option<u64>,
}

/// The events of one run.
#[derive(Default)]
pub(crate) struct Deliveries {
    all: Vec<Delivery>,
    /// The index of each event, by its stand-in and its id.
    places: BTreeMap<(String, String), usize>,
    changes_ns: BTreeMap<String, Option<u64>>,
    /// The stand-in of each session whose buyer lacks its URL.
    waiting_buyers: BTreeMap<String, Arc<str>>,
    /// The paths of the paid objects of each stand-in.
    payments: BTreeMap<String, BTreeSet<String>>,
    healed_ns: Option<u64>,
}

impl Deliveries {
    /// Takes note of what a stand-in has shown.
    pub(crate) fn add(&mut self, at_ns: u64, host: &str, shown: &dyn Any) {
        if let Some(step) = shown.downcast_ref::<DeliveryStep>() {
            self.add_step(at_ns, host, step);
        } else if let Some(NextChange(due_ns)) = shown.downcast_ref::<NextChange>() {
            self.changes_ns.insert(host.into(), *due_ns);
        } else if let Some(Payment { object }) = shown.downcast_ref::<Payment>() {
            self.payments.entry(host.into()).or_default().insert(object.clone());
        } else if let Some(Buyer { session, has_url }) = shown.downcast_ref::<Buyer>() {
            if *has_url {
                self.waiting_buyers.remove(session);
            } else {
                self.waiting_buyers.insert(session.clone(), host.into());
            }
        }
    }

    pub(crate) fn is_paid(&self, host: &str, object: &str) -> bool {
        self.payments.get(host).is_some_and(|paid| paid.contains(object))
    }

    /// The stand-ins with a buyer who lacks a session's URL.
    pub(crate) fn waiting_buyers(&self) -> Vec<Arc<str>> {
        self.waiting_buyers.values().cloned().collect()
    }

    fn add_step(&mut self, at_ns: u64, host: &str, step: &DeliveryStep) {
        let key = (host.to_owned(), step.id.clone());
        if let Progress::Queued { kind, is_repeatable } = &step.progress {
            self.places.insert(key.clone(), self.all.len());
            self.all.push(Delivery {
                host: host.into(),
                kind: kind.clone(),
                is_repeatable: *is_repeatable,
                attempts: Vec::new(),
                is_acknowledged: false,
                missed: None,
                due_ns: Some(at_ns),
            });
        }
        let delivery = &mut self.all[self.places[&key]];
        match &step.progress {
            Progress::Queued { .. } => {}
            Progress::Sent(bytes) => delivery.attempts.push(bytes.clone()),
            Progress::Acknowledged => {
                delivery.is_acknowledged = true;
                delivery.due_ns = None;
            }
            Progress::Missed { miss, retry_in_ns } => {
                delivery.missed = Some((*miss, at_ns));
                delivery.due_ns = retry_in_ns.map(|wait_ns| at_ns + wait_ns);
            }
        }
    }

    pub(crate) fn heal(&mut self, at_ns: u64) {
        self.healed_ns = Some(at_ns);
    }

    /// Whether a change is due by a time, or an attempt at an event that has had none since the faults healed.
    pub(crate) fn awaits_attempt(&self, deadline_ns: u64) -> bool {
        let attempts_ns = self
            .all
            .iter()
            .filter(|one| !self.has_missed_since_healing(one))
            .map(|one| &one.due_ns);
        attempts_ns.chain(self.changes_ns.values()).flatten().any(|due_ns| *due_ns < deadline_ns)
    }

    fn has_missed_since_healing(&self, delivery: &Delivery) -> bool {
        delivery.missed.zip(self.healed_ns).is_some_and(|((_, at_ns), healed_ns)| at_ns > healed_ns)
    }

    pub(crate) fn events(&self) -> Vec<SentEvent> {
        let event = |delivery: &Delivery| {
            let has_had_its_chance =
                delivery.is_repeatable && self.has_missed_since_healing(delivery);
            let state = match delivery.missed {
                _ if delivery.is_acknowledged => EventState::Acknowledged,
                Some(_) if delivery.due_ns.is_none() && !has_had_its_chance => EventState::Lost,
                Some((Miss::Status(_), _)) => EventState::Refused,
                _ => EventState::Due,
            };
            let Delivery { host, kind, attempts, .. } = delivery;
            SentEvent {
                host: Arc::clone(host),
                kind: kind.clone(),
                attempts: attempts.clone(),
                miss: delivery.missed.map(|(miss, _)| miss),
                state,
            }
        };
        self.all.iter().map(event).collect()
    }
}
