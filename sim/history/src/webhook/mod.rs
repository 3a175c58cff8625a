//! Webhooks: the events of stand-ins, and the deliveries that holdover makes in a test's place.
//!
//! Every attempt at one event is the same request. A provider that retries turns a failed attempt into a late one, so
//! the event's work stays owed. One that gives up does not, and then no reference has the run's requests.

pub(crate) mod event;
pub(crate) mod order;

use std::collections::BTreeSet;

use holdover_standin::words;

use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::Operation;
use crate::outside::OutsideWrite;
use crate::text::{Words, body_of};
use event::{EventKey, is_acknowledged, is_of_test, is_same_event, is_served};
pub use event::{EventState, SentEvent};

impl History {
    /// An event that the provider has given up on, although references handle it.
    pub fn lost_event(&self, baseline: &Baseline) -> Option<&SentEvent> {
        self.unusual_event(baseline, |state| state == EventState::Lost)
    }

    /// An event that the endpoint keeps refusing, although references handle it.
    pub(crate) fn refused_event(&self, baseline: &Baseline) -> Option<&SentEvent> {
        self.unusual_event(baseline, |state| state == EventState::Refused)
    }

    /// Whether a handler has accepted any event of a stand-in.
    pub fn has_handled_event(&self, host: &str) -> bool {
        let is_own = |event: &&SentEvent| *event.host == *host;
        self.unhandled_events().filter(is_own).count() < self.events.iter().filter(is_own).count()
    }

    /// The events that no handler has accepted. One may do so after the provider has stopped waiting.
    pub fn unhandled_events(&self) -> impl Iterator<Item = &SentEvent> {
        self.events.iter().filter(|event| {
            let is_handled = |call: &Operation| {
                is_served(call)
                    && call.sent.first().is_some_and(|data| event.attempts.contains(data))
            };
            event.state != EventState::Acknowledged && !self.operations.iter().any(is_handled)
        })
    }

    /// An endpoint may refuse the types of event that it does not know, also without faults.
    fn unusual_event(
        &self,
        baseline: &Baseline,
        has_state: impl Fn(EventState) -> bool,
    ) -> Option<&SentEvent> {
        self.unhandled_events().filter(|event| has_state(event.state)).find(|event| {
            let count = |run: &History| {
                let is_alike =
                    |other: &&SentEvent| other.host == event.host && other.kind == event.kind;
                run.unhandled_events().filter(is_alike).count()
            };
            baseline.runs.iter().all(|run| count(run) < count(self))
        })
    }
}

/// The indices of a test's webhooks that its provider would deliver again, one for each event. `is_expected` says
/// whether the test means a webhook to be refused like this.
pub fn unacknowledged(run: &History, is_expected: impl Fn(&Operation) -> bool) -> Vec<usize> {
    let webhooks: Vec<_> =
        run.operations.iter().enumerate().filter(|(_, call)| is_of_test(call)).collect();
    let is_open = |(index, call): &&(usize, &Operation)| {
        // A test may send one body with a wrong signature too, before or after the right one.
        let settles = |(place, other): &(usize, &Operation)| {
            let is_accepted =
                is_acknowledged(other) || other.delivery.packet.is_none() && is_served(other);
            if other.sent == call.sent {
                place > index || is_accepted && (place == index || other.delivery.packet.is_none())
            } else {
                place > index && is_accepted && is_same_event(call, other)
            }
        };
        !webhooks.iter().any(settles) && !is_expected(call)
    };
    webhooks.iter().filter(is_open).map(|(index, _)| *index).collect()
}

/// Whether the most similar webhook of a fault-free run gets the same error.
pub fn is_refused_alike(call: &Operation, reference: &History) -> bool {
    let tokens = |call: &Operation| -> Words {
        words::tokens(&String::from_utf8_lossy(&call.sent.concat())).map(Into::into).collect()
    };
    let own = tokens(call);
    let alike = reference
        .operations
        .iter()
        .filter(|usual| is_of_test(usual) && usual.site_name() == call.site_name());
    let nearest = alike
        .min_by_key(|usual| (own.symmetric_difference(&tokens(usual)).count(), is_served(usual)));
    nearest.is_some_and(|usual| !is_served(usual) && usual.delivery.served == call.delivery.served)
}

/// The writes to stand-ins before a webhook whose objects it names.
pub(crate) fn causes<'a>(run: &'a History, webhook: &Operation) -> Vec<&'a OutsideWrite> {
    let named = numbers_of(webhook);
    let is_named = |write: &OutsideWrite| {
        let mut numbers = write.write.issued.into_iter().chain(words::numbers(&write.write.path));
        numbers.any(|number| named.contains(&number))
    };
    let earlier = run.writes.iter().filter(|write| write.at_ns < webhook.at_ns);
    earlier.filter(|write| write.write.has_landed() && is_named(write)).collect()
}

fn numbers_of(webhook: &Operation) -> BTreeSet<u32> {
    words::numbers(&String::from_utf8_lossy(&body_of(&webhook.sent))).collect()
}

/// Whether a person acts between a write and its event, as a buyer does on a payment page. The person gets there
/// through the application's response, so the event cannot precede that.
pub(crate) fn awaits_person(write: &OutsideWrite) -> bool {
    let parameters = &write.write.parameters;
    let has_page = parameters.keys().any(|name| words::has_any(name, "success return redirect"));
    let is_intent = write.write.path.ends_with("_intents");
    (has_page || is_intent)
        && parameters.get("confirm").is_none_or(|value| !value.eq_ignore_ascii_case("true"))
}

/// The indices of the webhooks in `twin` that a run's test has not sent, although the writes that cause them have
/// landed. `twin` is the same run without its faults.
pub fn unsent(run: &History, twin: &History) -> Vec<usize> {
    let has_landed = |usual: &&OutsideWrite| {
        run.writes.iter().any(|write| {
            write.write.has_landed()
                && write.timeless == usual.timeless
                && write.write.issued == usual.write.issued
        })
    };
    let is_unsent = |(_, webhook): &(usize, &Operation)| {
        let causes = causes(twin, webhook);
        let issued: BTreeSet<_> = causes.iter().filter_map(|write| write.write.issued).collect();
        let count = |history: &History, until_ns: u64| {
            let alike = history.operations.iter().filter(|call| {
                is_of_test(call) && call.at_ns <= until_ns && numbers_of(call).is_superset(&issued)
            });
            alike.map(EventKey::of).collect::<BTreeSet<_>>().len()
        };
        !issued.is_empty()
            && causes.iter().all(|cause| has_landed(cause) && !awaits_person(cause))
            && count(run, u64::MAX) < count(twin, webhook.at_ns)
    };
    let webhooks = twin
        .operations
        .iter()
        .enumerate()
        .filter(|(_, call)| is_of_test(call) && is_acknowledged(call));
    webhooks.filter(is_unsent).map(|(index, _)| index).collect()
}
