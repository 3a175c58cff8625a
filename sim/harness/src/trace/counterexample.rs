//! Conversion of model checker counterexamples to traces.

use holdover_model::check::{Counterexample, Happening, Post};
use holdover_model::design::Design;
use holdover_model::event::Event as Known;
use holdover_model::invariant::{Monitor, Violation};
use holdover_model::role::Signal;
use serde_json::Value;

use super::event::Event;
use super::identity::Intents;
use super::run::{explanation, rule_note};
use super::tenure::tenures;
use super::{Clock, Effect, Fate, FaultSpan, Found, Message, Place, Trace, VERSION};
use crate::evidence::Evidence;
use crate::rule::minimize;

/// The pseudo-host that advances time.
const CLOCK: &str = "clock";

/// The phases of a step, in order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Arrives,
    Acts,
    Emits(usize),
    Sends(usize),
}

impl Trace {
    /// Converts a model checker counterexample. Time is counted in steps.
    pub fn of_counterexample(design: &Design, counterexample: &Counterexample) -> Self {
        let Counterexample { steps, violation, repeats_from, .. } = counterexample;
        let posts = posts(counterexample);
        let order = Order::new(counterexample, &posts);
        let all = || steps.iter().flat_map(|step| &step.events);
        let intents = Intents::of(all());
        let mut events = Vec::new();
        let mut known: Vec<PlacedState<'_>> = Vec::new();
        let mut faults = Vec::new();
        for (index, step) in steps.iter().enumerate() {
            let acts = order.place(index + 1, Phase::Acts);
            match &step.happening {
                Happening::Delivery { .. } | Happening::Loss(_) => {}
                Happening::Crash | Happening::Restore | Happening::Signal(Signal::Vanish) => {
                    let is_gone = matches!(step.happening, Happening::Signal(_));
                    faults.push(FaultSpan {
                        effect: Effect::Down,
                        hosts: vec![step.actor.clone()],
                        text: format!("{} {}", step.actor, step.action),
                        begins: acts,
                        ends: (!is_gone).then_some(acts),
                    });
                }
                _ => events.push(Event {
                    place: acts,
                    host: step.actor.clone(),
                    kind: "step".into(),
                    text: step.action.clone(),
                    fields: Value::Null,
                    operations: Vec::new(),
                    is_concerned: true,
                }),
            }
            for (nth, event) in step.events.iter().enumerate() {
                let place = order.place(index + 1, Phase::Emits(nth));
                let evidence = Evidence::Known(event.clone());
                known.push((place, event, events.len()));
                let is_concerned = violation.subject.concerns(event);
                let event = Event::new(place, &step.actor, &evidence, &intents);
                events.push(Event { is_concerned, ..event });
            }
        }

        let end = Place { at: steps.len() as u64, order: order.0.len() as u64 };
        let messages = messages(counterexample, &posts, &order);
        let found = found(design, violation, &known, end);
        let mut explanation = explanation(Some(&found));
        let mut notes = Vec::from_iter(rule_note(&found));
        if let Some(first) = repeats_from {
            let cycle = format!("The steps from {} onwards repeat forever.", first + 1);
            explanation.push(cycle.clone());
            notes.push(cycle);
        }
        Self {
            version: VERSION,
            written_by: env!("CARGO_PKG_VERSION").into(),
            plan_format: crate::plan::FORMAT,
            system: design.name.clone(),
            clock: Clock::Steps,
            end,
            hosts: hosts(&events, &messages, &faults),
            tenures: tenures(known.iter().map(|(place, event, _)| (*place, *event))),
            events,
            messages,
            logs: Vec::new(),
            marks: Vec::new(),
            faults,
            found: Some(found),
            explanation,
            steps: Vec::new(),
            notes,
            versions: Vec::new(),
            told: vec![format!(
                "shortest counterexample found by exhaustive search: {} steps",
                steps.len()
            )],
            plan: None,
        }
    }
}

/// The distinct messages of a counterexample.
fn posts(counterexample: &Counterexample) -> Vec<&Post> {
    let mut posts: Vec<&Post> = Vec::new();
    for post in counterexample.posts() {
        if !posts.contains(&post) {
            posts.push(post);
        }
    }
    posts
}

/// An event with its position and its index in the trace's events.
type PlacedState<'a> = (Place, &'a Known, usize);

fn found(design: &Design, violation: &Violation, known: &[PlacedState<'_>], place: Place) -> Found {
    let is_enough = |places: &[usize]| {
        let mut monitor = Monitor::new(design.guarantee);
        let seen = places.iter().try_for_each(|place| monitor.observe(known[*place].1));
        // The explanation of a livelock has more detail than the monitor's.
        seen.and_then(|()| monitor.finish()).is_err_and(|again| {
            again.invariant == violation.invariant
                && violation.explanation.starts_with(&again.explanation)
        })
    };
    let evidence = minimize(known.len(), is_enough).unwrap_or_default();
    Found {
        rule: violation.invariant.as_str().into(),
        statement: Some(violation.invariant.holds_when().into()),
        explanation: violation.explanation.clone(),
        parts: violation.explanation.as_str().into(),
        host: None,
        place,
        rests_on: evidence.into_iter().map(|place| known[place].2).collect(),
    }
}

fn messages(counterexample: &Counterexample, posts: &[&Post], order: &Order) -> Vec<Message> {
    let message = |(nth, post): (usize, &&Post)| {
        let steps = counterexample.steps.iter().enumerate();
        let arrives = steps.filter(|(_, step)| {
            matches!(&step.happening, Happening::Delivery { post: it, .. } if it == *post)
        });
        let arrives: Vec<_> =
            arrives.map(|(index, _)| order.place(index + 1, Phase::Arrives)).collect();
        let fate = match arrives.len() {
            0 if counterexample.under_way.contains(post) => Fate::UnderWay,
            0 => Fate::Lost,
            1 => Fate::Arrived,
            _ => Fate::Doubled,
        };
        Message {
            from: post.from.name().into(),
            to: post.to.name().into(),
            label: post.kind.into(),
            sent: order.place(post.sent_at.map_or(0, |step| step + 1), Phase::Sends(nth)),
            arrives,
            fate,
            cause: None,
            bytes: 0,
            data: String::new(),
            operations: Vec::new(),
        }
    };
    let mut messages: Vec<_> = posts.iter().enumerate().map(message).collect();
    messages.sort_by_key(|message| message.sent);
    messages
}

/// All positions, sorted.
struct Order(Vec<(usize, Phase)>);

impl Order {
    fn new(counterexample: &Counterexample, posts: &[&Post]) -> Self {
        let sent = posts
            .iter()
            .enumerate()
            .map(|(nth, post)| (post.sent_at.map_or(0, |step| step + 1), Phase::Sends(nth)));
        let steps = counterexample.steps.iter().enumerate().flat_map(|(index, step)| {
            let emits = (0..step.events.len()).map(Phase::Emits);
            let phases = [Phase::Arrives, Phase::Acts].into_iter().chain(emits);
            phases.map(move |phase| (index + 1, phase))
        });
        let mut order: Vec<_> = sent.chain(steps).collect();
        order.sort_unstable();
        Self(order)
    }

    fn place(&self, step: usize, phase: Phase) -> Place {
        let order = self.0.binary_search(&(step, phase)).expect("every step is indexed");
        Place { at: step as u64, order: order as u64 }
    }
}

/// The hosts involved, in order of appearance.
fn hosts(events: &[Event], messages: &[Message], faults: &[FaultSpan]) -> Vec<String> {
    let of_events = events.iter().map(|event| (event.place, &event.host));
    let of_messages = messages
        .iter()
        .filter(|message| message.fate != Fate::UnderWay)
        .flat_map(|message| [(message.sent, &message.from), (message.sent, &message.to)]);
    let of_faults =
        faults.iter().flat_map(|fault| fault.hosts.iter().map(|host| (fault.begins, host)));
    let mut all: Vec<_> = of_events.chain(of_messages).chain(of_faults).collect();
    all.sort_by_key(|(place, _)| *place);
    let mut hosts: Vec<String> = Vec::new();
    for (_, host) in all {
        if host != CLOCK && !hosts.contains(host) {
            hosts.push(host.clone());
        }
    }
    if events.iter().any(|event| event.host == CLOCK) {
        hosts.push(CLOCK.into());
    }
    hosts
}
