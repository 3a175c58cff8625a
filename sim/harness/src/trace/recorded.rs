//! Traces of production logs, which have an order but no shared clock.

use holdover_events::event::Event as Known;
use holdover_events::invariant::InvariantId;

use super::event::Event;
use super::identity::Intents;
use super::run::{explanation, rule_note};
use super::tenure::tenures;
use super::{Clock, Found, Place, Trace, VERSION};
use crate::evidence::Evidence;

impl Trace {
    /// Builds a trace from the evidence for a violation: each event with its host, in order. Time
    /// is counted in steps.
    pub fn recorded(
        system: &str,
        events: &[(String, Known)],
        invariant: InvariantId,
        why: &str,
    ) -> Self {
        let place = |index: usize| Place { at: index as u64 + 1, order: index as u64 };
        let known = || events.iter().map(|(_, event)| event);
        let intents = Intents::of(known());
        let mut hosts: Vec<String> = Vec::new();
        let mut told = Vec::new();
        for (index, (host, event)) in events.iter().enumerate() {
            if !hosts.contains(host) {
                hosts.push(host.clone());
            }
            let event = Event::new(place(index), host, &Evidence::Known(event.clone()), &intents);
            told.push(Event { is_concerned: true, ..event });
        }
        let end = Place { at: events.len() as u64, order: events.len() as u64 };
        let found = Found {
            rule: invariant.as_str().into(),
            statement: Some(invariant.holds_when().into()),
            explanation: why.to_owned(),
            parts: why.into(),
            host: None,
            place: end,
            rests_on: (0..events.len()).collect(),
        };
        Self {
            version: VERSION,
            written_by: env!("CARGO_PKG_VERSION").into(),
            plan_format: crate::plan::FORMAT,
            system: system.to_owned(),
            clock: Clock::Steps,
            end,
            hosts,
            events: told,
            messages: Vec::new(),
            logs: Vec::new(),
            marks: Vec::new(),
            faults: Vec::new(),
            tenures: tenures(known().enumerate().map(|(index, event)| (place(index), event))),
            explanation: explanation(Some(&found)),
            steps: Vec::new(),
            notes: Vec::from_iter(rule_note(&found)),
            versions: Vec::new(),
            found: Some(found),
            told: Vec::new(),
            plan: None,
        }
    }
}

#[cfg(test)]
mod tests {

    use holdover_events::event::Event;
    use holdover_events::lease::{Epoch, Holder};

    use super::*;

    #[test]
    fn logged_events_become_steps() {
        let holder = Holder { worker: "anna".into(), epoch: Epoch(3) };
        let ready = Event::TakeoverComplete { resource: "till".into(), holder };
        let events = [("supervisor".to_owned(), ready)];
        let trace = Trace::recorded(
            "shop",
            &events,
            InvariantId::NoStaleEffect,
            "a stale write has landed",
        );
        assert_eq!((trace.clock, trace.hosts), (Clock::Steps, vec!["supervisor".to_owned()]));
        assert_eq!(trace.found.unwrap().rests_on, [0]);
    }
}
