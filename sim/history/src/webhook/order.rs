//! Compares the order in which two runs have handled their webhooks.
//!
//! Events about different objects may come in either order. An object is known by the number that its stand-in has issued.
//! A step without one may concern any object.

use std::collections::{BTreeMap, BTreeSet};

use holdover_standin::words;
use serde_json::Value;

use super::event::{EventKey, is_served};
use crate::history::History;
use crate::operation::{HostKind, Operation, SiteName};
use crate::outside::OutsideWrite;
use crate::text::{Words, body_of};

/// The place of a run's webhooks among each other, the clients' writes and the calls to stand-ins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Order {
    Same,
    /// A webhook has only changed places with steps about other objects.
    Independent,
    /// It has changed places with one that may be about the same object.
    Changed,
}

type Objects = BTreeSet<u32>;

struct Completion {
    at_ns: u64,
    is_webhook: bool,
}

pub(crate) fn of(run: &History, reference: &History) -> Order {
    if run.operations.iter().all(|call| call.webhook.is_none()) {
        return Order::Same;
    }
    let has_swap = |by_object: bool, are_related: fn(&Objects, &Objects) -> bool| {
        let [own, usual] = [run, reference].map(|history| completions(history, by_object));
        let both: Vec<_> =
            own.iter().filter_map(|(key, own)| Some((&key.1, own, usual.get(key)?))).collect();
        both.iter().filter(|(_, own, _)| own.is_webhook).any(|(objects, own, usual)| {
            both.iter().any(|(other_objects, other, usual_other)| {
                are_related(objects, other_objects)
                    && own.at_ns.cmp(&other.at_ns) != usual.at_ns.cmp(&usual_other.at_ns)
            })
        })
    };
    // After a retry, an object may have another number than in the reference.
    let steps = |history| -> BTreeSet<_> {
        completions(history, true).into_keys().map(|(site, objects, _)| (site, objects)).collect()
    };
    if steps(run) != steps(reference) {
        return if has_swap(false, |_, _| true) { Order::Changed } else { Order::Same };
    }
    let may_share = |one: &Objects, other: &Objects| {
        one.is_empty() || other.is_empty() || !one.is_disjoint(other)
    };
    if has_swap(true, may_share) || !overtaken_events(run).is_empty() {
        Order::Changed
    } else if has_swap(true, |_, _| true) {
        Order::Independent
    } else {
        Order::Same
    }
}

/// The end of each webhook, write of a client and write to a stand-in, by its site, its objects and its number among those.
fn completions(run: &History, by_object: bool) -> BTreeMap<(SiteName, Objects, usize), Completion> {
    let mut counts = BTreeMap::new();
    let mut completions = BTreeMap::new();
    let mut events = BTreeSet::new();
    let mut calls: Vec<_> =
        run.operations.iter().filter(|call| call.is_write() && is_served(call)).collect();
    if by_object {
        calls.sort_by_key(|call| call.end_ns());
    }
    for call in calls {
        // A handler that knows an event has nothing to do for its second delivery.
        if by_object && call.webhook.is_some() && !events.insert(EventKey::of(call)) {
            continue;
        }
        let at_ns = if call.webhook.is_some() || call.host.kind == HostKind::Client {
            call.end_ns()
        } else if call.goes_to(HostKind::StandIn) {
            call.delivery.reply.as_ref().map_or(call.end_ns(), |reply| reply.at_ns)
        } else {
            continue;
        };
        let objects = if by_object { objects(run, call) } else { Objects::new() };
        let count = counts.entry((call.site_name(), objects.clone())).or_insert(0);
        *count += 1;
        let completion = Completion { at_ns, is_webhook: call.webhook.is_some() };
        completions.insert((call.site_name(), objects, *count), completion);
    }
    completions
}

/// Those of a webhook's cause, or of the writes to stand-ins during another call. A webhook also names the parents of its
/// object, such as a customer, so its cause is the write whose object is the youngest.
fn objects(run: &History, call: &Operation) -> Objects {
    let numbers = |write: &OutsideWrite| -> Objects {
        write.write.issued.into_iter().chain(words::numbers(&write.write.path)).collect()
    };
    if call.webhook.is_some() {
        let mut creations = super::causes(run, call).into_iter();
        let youngest = creations.rfind(|write| write.write.issued.is_some());
        return youngest.map_or_default(numbers);
    }
    let during =
        run.writes.iter().filter(|write| (call.at_ns..=call.end_ns()).contains(&write.at_ns));
    during.flat_map(numbers).collect()
}

/// The deliveries of stand-ins' events that were handled after a later one about the same object, each with that one.
pub(crate) fn overtaken_events(run: &History) -> Vec<[&Operation; 2]> {
    let handled = run.events.iter().filter_map(|event| {
        let attempts = run.operations.iter().filter(|call| {
            is_served(call) && call.sent.first().is_some_and(|data| event.attempts.contains(data))
        });
        attempts.min_by_key(|call| call.end_ns())
    });
    let mut latest = BTreeMap::new();
    let mut overtaken = Vec::new();
    for call in handled {
        if let Some(earlier) = latest.insert(objects(run, call), call)
            && earlier.end_ns() > call.end_ns()
        {
            overtaken.push([earlier, call]);
        }
    }
    overtaken
}

/// The ids and types of a run's webhooks.
pub(crate) fn event_names(run: &History) -> Words {
    let mut names: Words = run.events.iter().map(|event| event.kind.clone()).collect();
    for webhook in run.operations.iter().filter(|call| call.webhook.is_some()) {
        let body: Value = serde_json::from_slice(&body_of(&webhook.sent)).unwrap_or_default();
        let fields = ["id", "type", "event"].into_iter().filter_map(|key| body[key].as_str());
        names.extend(fields.map(String::from));
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Link::Works;
    use crate::testing::history;

    /// Two payments, and then the events about them. An event is a payment's place and a type.
    fn deliveries(events: &[(usize, &str)]) -> History {
        history(&[], |script| {
            let payments = ["mug", "pen"].map(|item| {
                script
                    .call("web", &format!(r#"POST /payments {{"item":"{item}"}}"#), Works)
                    .unwrap()
            });
            for (place, kind) in events {
                let payment = payments[*place];
                script.webhook(
                    &format!(r#"{{"id":"{kind}_{payment}","payment":{payment}}}"#),
                    |_| {},
                );
            }
        })
    }

    #[test]
    fn events_about_different_objects_may_change_places() {
        let usual = deliveries(&[(0, "paid"), (1, "paid")]);
        assert_eq!(of(&usual, &usual), Order::Same);
        assert_eq!(of(&deliveries(&[(1, "paid"), (0, "paid")]), &usual), Order::Independent);
    }

    #[test]
    fn a_second_delivery_changes_no_order() {
        let usual = deliveries(&[(0, "paid"), (1, "paid")]);
        assert_eq!(of(&deliveries(&[(0, "paid"), (1, "paid"), (0, "paid")]), &usual), Order::Same);
    }
}
