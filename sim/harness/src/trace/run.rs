//! Recording of a trace by rerunning a plan.

use std::time::Duration;

use super::annotation::annotate;
use super::conversation::Conversation;
use super::event::Event;
use super::evidence;
use super::fault_span::injections;
use super::identity::{Finder, Intents};

use super::journal::{Journal, Note};
use super::log::{self, Log};
use super::message::{Circumstances, Draft, drafts, receive_retries};
use super::tenure::tenures;
use super::{Clock, Found, Place, Trace, VERSION, withheld};
use crate::fault::Fault;
use crate::plan::{Plan, PlanError};
use crate::run::staged::is_race;
use crate::run::{Finding, Run, watchdog};
use crate::system::AnySystem;
use crate::wire::ROW_READER;
use crate::world::{World, nanoseconds};

impl Trace {
    /// Runs a plan and records its trace.
    ///
    /// # Errors
    ///
    /// Fails if the plan is invalid for the system or names an unknown host.
    pub fn of(system: &AnySystem, plan: &Plan) -> Result<Self, PlanError> {
        Self::prepared(system, plan, watchdog::HANG_AFTER, |_| ())
    }

    /// Like [`Self::of`], with a watchdog timeout and a function that prepares the world.
    pub(crate) fn prepared(
        system: &AnySystem,
        plan: &Plan,
        hang_after: Duration,
        prepare: impl FnOnce(&mut World) + Send + 'static,
    ) -> Result<Self, PlanError> {
        let journal = Journal::default();
        let kept = journal.clone();
        let (run, _) = watchdog::observe(system, plan, hang_after, move |world| {
            world.record_unmasked_trace();
            kept.keep(world);
            let recorder = kept.recorder.clone();
            log::listen(kept);
            prepare(world);
            move |world: &mut World, _: &Run| recorder.finish(world)
        })?;
        Ok(Self::from_run(system, plan, &run, &journal))
    }

    fn from_run(system: &AnySystem, plan: &Plan, run: &Run, journal: &Journal) -> Self {
        let recorder = &journal.recorder;
        let labels = recorder.capture.labels_for(&plan.faults);
        let recording = recorder.take_recording(run, &labels);
        let notes = journal.notes(&recording.output);
        let last_ns = notes.last().map_or(0, |(at_ns, _)| *at_ns);
        let ends_ns = nanoseconds(run.simulated).max(last_ns);
        let mut drafts = drafts(&notes, run, &labels, &recorder.capture.secrets());
        receive_retries(&mut drafts, &recording.calls);
        let packets = drafts.iter().map(Draft::packet).collect();
        let order = Order::new(&notes, &drafts);
        let end = Place { at: ends_ns, order: order.0.len() as u64 };
        let notes: Vec<_> = notes
            .into_iter()
            .enumerate()
            .map(|(index, (at_ns, note))| (order.place(note_key(at_ns, index)), note))
            .collect();

        let known = |(place, note): &'_ (Place, Note)| match note {
            Note::Event(record) => record.event.known().cloned().map(|event| (*place, event)),
            _ => None,
        };
        let known: Vec<_> = notes.iter().filter_map(known).collect();
        let intents = Intents::of(known.iter().map(|(_, event)| event));
        let mut events: Vec<_> = notes
            .iter()
            .filter_map(|(place, note)| match note {
                Note::Event(record) => {
                    Some(Event::new(*place, &record.host, &record.event, &intents))
                }
                _ => None,
            })
            .collect();
        let found = found(system, plan, run, end);
        mark_concerned(&mut events, run, found.as_ref());

        let mut injections = injections(&notes);
        if is_race(plan) {
            // These delays are the means of the race, which has a span of its own.
            injections.retain(|injection| {
                !matches!(injection.fault, Some(Fault::Late { .. } | Fault::Disk(_)))
            });
        }
        let ids = events.iter().flat_map(|event| &event.operations);
        let circumstances = Circumstances {
            injections: &injections,
            latency_ns_max: plan.link.latency_us_max.saturating_mul(1_000),
            ends_ns,
            finder: Finder::new(ids, &intents),
            withheld: withheld::packets(&recording.calls),
        };
        let messages = drafts.into_iter().map(|draft| {
            let sent = order.place(note_key(draft.sent_ns, draft.note));
            let arrives =
                draft.arrives_ns.iter().map(|at_ns| order.place(arrival_key(&draft, *at_ns)));
            let arrives: Vec<_> = arrives.collect();
            circumstances.message(draft, sent, &arrives)
        });
        let mut trace = Self {
            version: VERSION,
            written_by: env!("CARGO_PKG_VERSION").into(),
            plan_format: crate::plan::FORMAT,
            system: system.name(),
            clock: Clock::Nanoseconds,
            end,
            hosts: hosts(run, &events),
            messages: messages.collect(),
            logs: notes.into_iter().filter_map(log).collect(),
            marks: Vec::new(),
            events,
            tenures: tenures(known.iter().map(|(place, event)| (*place, event))),
            explanation: explanation(found.as_ref()),
            steps: Vec::new(),
            notes: Vec::from_iter(found.as_ref().and_then(rule_note)),
            versions: Vec::new(),
            found,
            told: system.describe(plan, &labels).lines().map(str::to_owned).collect(),
            plan: Some(plan.clone()),
            faults: injections.into_iter().map(|injection| injection.span).collect(),
        };
        if recording.has_content() {
            let evidence = run.evidence(system, &plan.work);
            annotate(
                &mut trace,
                packets,
                &Conversation::new(recording, plan, run, &evidence, &labels),
                &recorder.capture.secrets(),
            );
        }
        trace
    }
}

fn log((place, note): (Place, Note)) -> Option<Log> {
    match note {
        Note::Log { host, level, text, spans } => Some(Log { place, host, level, text, spans }),
        _ => None,
    }
}

/// The hosts, without those that never started and the readers of rows.
fn hosts(run: &Run, events: &[Event]) -> Vec<String> {
    let there = run.hosts.iter().filter(|host| !host.is_off && !host.name.starts_with(ROW_READER));
    let mut hosts: Vec<_> = there.map(|host| host.name.clone()).collect();
    for event in events {
        if !hosts.contains(&event.host) {
            hosts.push(event.host.clone());
        }
    }
    hosts
}

fn found(system: &AnySystem, plan: &Plan, run: &Run, place: Place) -> Option<Found> {
    let finding = run.finding.as_ref()?;
    Some(Found {
        rule: finding.class().to_owned(),
        statement: run.statement(system, &plan.work),
        explanation: finding.explanation(),
        parts: finding.parts(),
        host: finding.host().map(str::to_owned),
        place,
        rests_on: evidence::of_run(system, plan, run),
    })
}

/// The finding and the statement of its rule.
pub(super) fn explanation(found: Option<&Found>) -> Vec<String> {
    let Some(found @ Found { explanation, .. }) = found else { return Vec::new() };
    let end = if explanation.ends_with(['.', '!', '?']) { "" } else { "." };
    [format!("{explanation}{end}")].into_iter().chain(rule_note(found)).collect()
}

pub(super) fn rule_note(found: &Found) -> Option<String> {
    found.statement.as_ref().map(|statement| format!("Rule: {statement}"))
}

/// Marks the events relevant to the finding: built-in events by their subject, and others by the
/// ids that they share with the evidence.
fn mark_concerned(events: &mut [Event], run: &Run, found: Option<&Found>) {
    let Some(found) = found else { return };
    let subject = run.finding.as_ref().and_then(Finding::subject);
    let rests_on = found.rests_on.iter().filter_map(|place| events.get(*place));
    let operations: Vec<_> = rests_on.flat_map(|event| event.operations.clone()).collect();
    for (place, event) in events.iter_mut().enumerate() {
        let known = run.records.get(place).and_then(|record| record.event.known());
        event.is_concerned = found.rests_on.contains(&place)
            || match (subject, known) {
                (Some(subject), Some(known)) => subject.concerns(known),
                _ => event.operations.iter().any(|id| operations.contains(id)),
            };
    }
}

/// A sort key. At one instant, arrivals come before the actions that they cause, unless the message
/// has no latency.
type Key = (u64, usize, usize);

fn note_key(at_ns: u64, note: usize) -> Key {
    (at_ns, note + 1, 0)
}

fn arrival_key(draft: &Draft, at_ns: u64) -> Key {
    if at_ns == draft.sent_ns { (at_ns, draft.note + 1, 1) } else { (at_ns, 0, draft.note) }
}

/// All positions, sorted.
struct Order(Vec<Key>);

impl Order {
    fn new(notes: &[(u64, Note)], drafts: &[Draft]) -> Self {
        let notes = notes.iter().enumerate().map(|(index, (at_ns, _))| note_key(*at_ns, index));
        let arrivals = drafts
            .iter()
            .flat_map(|draft| draft.arrives_ns.iter().map(move |at_ns| arrival_key(draft, *at_ns)));
        let mut keys: Vec<_> = notes.chain(arrivals).collect();
        keys.sort_unstable();
        keys.dedup();
        Self(keys)
    }

    fn place(&self, key: Key) -> Place {
        let order = self.0.binary_search(&key).expect("every key is indexed");
        Place { at: key.0, order: order as u64 }
    }
}
