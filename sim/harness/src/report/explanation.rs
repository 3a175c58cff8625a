//! Prose explanations of failures: the requests, faults and events that led to the violation, the
//! broken rule, and a safeguard that prevents it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use holdover_events::event::Event;
use holdover_events::resource::ResourceId;

use super::race::{self, list};
use super::transcript::Transcript;
use super::{clients, filesystem, past};
use crate::fault::{Fault, GoneFault, Trigger};
use crate::plan::{Plan, PlanError};
use crate::run::{Finding, Run, watchdog};
use crate::sweep::{Shown, Sweep};
use crate::system::{AnySystem, Safeguard};
use crate::trace::Trace;
use crate::trace::conversation::{EPISODES_MAX, nearest_faults};
use crate::world::{FiredFault, Record};

/// The most events described: the first and the last ones.
const EVENTS_MAX: usize = 5;

/// The watchdog timeout for a run with an added safeguard or another filesystem.
const HANG_AFTER: Duration = Duration::from_secs(5);

/// Explains a failure, one sentence per element, without repeating [`Finding::explanation`]. Empty
/// if the run passed.
pub fn of(system: &AnySystem, shown: &Shown) -> Vec<String> {
    if shown.run.finding.is_none() {
        return Vec::new();
    }
    let Analysis { sentences, transcript, .. } = &*Analysis::of(system, shown);
    [&sentences[..], &transcript.stuck].concat()
}

/// Reruns a plan with the sweep's hosts to record a trace with an explanation.
pub(crate) fn trace(sweep: &Sweep, shown: &Shown) -> Result<Trace, PlanError> {
    let (hosts, plan) = (sweep.hosts, shown.saved.plan.clone());
    let trace =
        Trace::prepared(&sweep.system, &shown.saved.plan, sweep.hang_after, move |world| {
            hosts(world, &plan);
        })?;
    Ok(Trace { explanation: of(&sweep.system, shown), ..trace })
}

/// The parts of a report that take further runs. The terminal, JUnit and HTML reports share them.
pub(super) struct Analysis {
    /// See [`grounds`].
    pub(super) evidence: Vec<usize>,
    pub(super) transcript: Transcript,
    /// The explanation without the hosts that are stuck.
    pub(super) sentences: Vec<String>,
}

impl Analysis {
    pub(super) fn of(system: &AnySystem, shown: &Shown) -> Arc<Self> {
        let Shown { saved, run, divergence } = shown;
        let key = format!("{:?}", (run.digest, &saved.plan, &run.finding, divergence.is_some()));
        system.analysis(&key, || {
            let evidence = grounds(system, shown);
            let transcript = Transcript::of(system, shown, &evidence);
            let sentences = Explanation::new(system, shown, &transcript, &evidence)
                .map_or_else(Vec::new, |facts| facts.sentences());
            Self { evidence, transcript, sentences }
        })
    }
}

/// The indices, in the run's records, of the events that are evidence for the finding.
pub fn grounds(system: &AnySystem, shown: &Shown) -> Vec<usize> {
    shown.run.evidence(system, &shown.saved.plan.work)
}

/// The facts of a failure.
struct Explanation<'a> {
    system: &'a AnySystem,
    plan: &'a Plan,
    run: &'a Run,
    transcript: &'a Transcript,
    finding: &'a Finding,
    /// The evidence, or else the last event of the failing host.
    events: Vec<&'a Record>,
    /// The indices of the faults that are described.
    faults: Vec<usize>,
}

/// A part of the course of a run.
enum Step<'a> {
    Fault(usize),
    /// An event, after its position in the evidence.
    Event(usize, &'a Record),
    Clause(String),
}

impl<'a> Explanation<'a> {
    fn new(
        system: &'a AnySystem,
        shown: &'a Shown,
        transcript: &'a Transcript,
        evidence: &[usize],
    ) -> Option<Self> {
        let (plan, run) = (&shown.saved.plan, &shown.run);
        let finding = run.finding.as_ref()?;
        let events = if evidence.is_empty() {
            let by_host =
                |record: &&Record| finding.host().is_none_or(|host| *record.host == *host);
            run.records.iter().rfind(by_host).into_iter().collect()
        } else {
            let mut places = evidence.to_vec();
            places.extend(evidence.iter().filter_map(|place| grant_before(&run.records, *place)));
            places.sort_unstable();
            places.dedup();
            places.into_iter().map(|place| &run.records[place]).collect()
        };
        let mut faults = nearest_faults(run, evidence, &transcript.fault_ends_ns);
        faults.truncate(EPISODES_MAX);
        faults.sort_unstable();
        Some(Self { system, plan, run, transcript, finding, events, faults })
    }

    /// The resource involved, if there is exactly one.
    fn about(&self) -> Option<&str> {
        let subject = self.finding.subject()?;
        let of_events = || {
            let events = self.events.iter().filter_map(|record| record.event.known()?.resource());
            events.map(ResourceId::as_str).collect::<BTreeSet<_>>()
        };
        match &subject.resource {
            Some(resource) => Some(resource.as_str()),
            None => of_events().pop_first().filter(|_| of_events().len() == 1),
        }
    }

    fn sentences(&self) -> Vec<String> {
        let mut sentences: Vec<_> = self.wanted().into_iter().collect();
        sentences.extend(self.course());
        for (number, sender) in (1..).zip(&self.transcript.senders) {
            if let Some((host, line)) = sender {
                sentences.push(format!("{host} sent request {number} at {}.", race::code(line)));
            }
        }
        for (number, host, line) in &self.transcript.steps {
            sentences.push(format!("{host} takes step {number} at {}.", race::code(line)));
        }
        sentences.push(self.demanded());
        sentences.extend(clients::advice(self.system, self.run));
        sentences.extend(filesystem::needed(self.system, self.plan, self.run, HANG_AFTER));
        sentences.extend(self.would_help());
        sentences
    }

    /// The clients and the resources that they requested, according to built-in events.
    fn wanted(&self) -> Option<String> {
        let (subject, about) = (self.finding.subject()?, self.about());
        let (mut clients, mut resources) = (BTreeSet::new(), BTreeSet::new());
        for record in &self.run.records {
            if let Some(event @ Event::IntentRequested { resource, .. }) = record.event.known()
                && (subject.concerns(event) || about == Some(resource.as_str()))
            {
                clients.insert(&*record.host);
                resources.insert(resource.as_str());
            }
        }
        (!clients.is_empty())
            .then(|| format!("{} requested a change to {}.", list(clients), list(resources)))
    }

    /// The faults, the requests around the nearest one, and the evidence, in order.
    fn course(&self) -> Vec<String> {
        let left_out = self.events.len().saturating_sub(EVENTS_MAX);
        let is_described = |place: usize| place == 0 || place > left_out;
        let events = self.events.iter().enumerate().filter(|(place, _)| is_described(*place));
        let events = events
            .map(|(place, record)| (record.at_ns, record.sequence, Step::Event(place, record)));
        let fired = &self.run.faults_fired;
        let faults = self
            .faults
            .iter()
            .map(|index| (fired[*index].at_ns, fired[*index].after_events, Step::Fault(*index)));
        let mut course: Vec<_> = faults.collect();
        let (mut background, mut undated) = (None, Vec::new());
        if let Some(conversation) = &self.transcript.conversation {
            let episode = conversation.episodes.first();
            background = episode.and_then(|episode| {
                Some((episode.fault, race::background(conversation, episode)?))
            });
            // A call that the fault found in progress is described after the fault.
            let start = episode.map_or((0, 0), |episode| {
                (fired[episode.fault].at_ns, fired[episode.fault].after_events)
            });
            for (at_ns, text) in race::clauses(conversation) {
                match at_ns {
                    Some(at_ns) => course.push((at_ns.max(start.0), start.1, Step::Clause(text))),
                    None => undated.push(sentence(&text)),
                }
            }
        }
        // The sort is stable, so a fault stays before the event that followed it.
        course.extend(events);
        course.sort_by_key(|(at_ns, sequence, _)| (*at_ns, *sequence));

        let (mut sentences, mut before, mut last_ns) = (Vec::new(), None, None);
        for (at_ns, _, step) in course {
            let background = background
                .take_if(|(fault, _)| matches!(step, Step::Fault(index) if index == *fault));
            let what = match step {
                Step::Event(place, record) => {
                    let narration = past::narration(record, self.about());
                    before = Some(record.sequence);
                    let is_first_of_many = place == 0 && left_out > 0;
                    let more = format!(", and {left_out} more such events followed");
                    if is_first_of_many { narration + &more } else { narration }
                }
                Step::Fault(index) => {
                    fired[index].fault.past()
                        + &self.when(&fired[index], before)
                        + &self.location(index)
                }
                Step::Clause(text) => text,
            };
            let when = match last_ns.replace(at_ns) {
                Some(last_ns) if last_ns == at_ns => "Then".to_owned(),
                _ => format!("At {}", milliseconds(at_ns)),
            };
            sentences.push(sentence(&format!("{when} {what}")));
            sentences.extend(background.map(|(_, text)| sentence(&text)));
        }
        sentences.append(&mut undated);
        if fired.is_empty() {
            sentences.push("The run fails without any fault.".into());
        } else if let more @ 1.. = fired.len() - self.faults.len() {
            sentences.push(format!("The other faults ({more}) are further from the evidence."));
        }
        sentences
    }

    /// The line of code at which a fault found a program.
    fn location(&self, fired_index: usize) -> String {
        let Some((host, line)) = self.transcript.location(fired_index) else {
            return String::new();
        };
        let is_named = self.run.faults_fired[fired_index].fault.hosts() == [host];
        format!("; {} was at {}", if is_named { "it" } else { host }, race::code(line))
    }

    /// Describes a fault's trigger. `before` is the event that was described last.
    fn when(&self, fired: &FiredFault, before: Option<u64>) -> String {
        if let Some(position) = self.transcript.position(fired) {
            return format!(", {position}");
        }
        let planned = fired.plan_index.and_then(|index| self.plan.faults.get(index));
        let targets = fired.fault.hosts();
        match planned.map(|planned| &planned.trigger) {
            // A stall's description already names its point.
            Some(Trigger::Point { .. })
                if matches!(
                    fired.fault,
                    Fault::Stall { .. } | Fault::Gone(GoneFault::Stall { .. })
                ) =>
            {
                String::new()
            }
            Some(Trigger::Point { host, name, .. }) => {
                // The trigger is usually on the faulty host.
                let actor = if targets == [host] { "it" } else { host };
                format!("; {actor} had reached `{name}`")
            }
            Some(Trigger::BeforePacket { from, to, .. }) => {
                // A fault between two hosts already implies the packet.
                let is_named = [from, to].iter().all(|host| targets.contains(&host.as_str()));
                let when = format!("; {from} was about to send data to {to}");
                if is_named { String::new() } else { when }
            }
            Some(Trigger::Event { .. } | Trigger::At { .. } | Trigger::After { .. }) | None => {
                let Some(last) = fired.after_events.checked_sub(1) else {
                    return ", before the first event".into();
                };
                let record = usize::try_from(last).ok().and_then(|last| self.run.records.get(last));
                match record {
                    Some(Record { host, event, .. }) if before != Some(last) => {
                        format!(", after `{}` on {host}", event.kind())
                    }
                    _ => String::new(),
                }
            }
        }
    }

    /// The broken rule and its statement.
    fn demanded(&self) -> String {
        let class = self.finding.class();
        match self.finding.meaning(self.system, &self.plan.work) {
            Some(meaning) => format!("This breaks `{class}`: {meaning}"),
            None => format!("This breaks `{class}`."),
        }
    }

    /// The first safeguard with which the same plan passes.
    fn would_help(&self) -> Option<String> {
        if matches!(self.finding, Finding::Hang { .. }) {
            return None;
        }
        let helps = |safeguard: &Safeguard| {
            let mut plan = self.plan.clone();
            safeguard.system.renew(&mut plan.work);
            let run = watchdog::run(&safeguard.system, &plan, HANG_AFTER, |_| ());
            run.is_ok_and(|run| run.finding.is_none())
        };
        let first = self.system.safeguards().into_iter().find(helps)?;
        Some(format!("With {} the same run holds.", first.name))
    }
}

/// The lease grant behind a write. The rule may not need it, but a reader does.
fn grant_before(records: &[Record], place: usize) -> Option<usize> {
    let Event::EffectCommitted { receipt, .. } = records[place].event.known()? else { return None };
    let is_it = |record: &Record| match record.event.known() {
        Some(Event::LeaseGranted { lease, .. }) => {
            lease.resource == receipt.resource && lease.holder() == receipt.holder
        }
        _ => false,
    };
    records[..place].iter().position(is_it)
}

/// Adds a full stop if there is none.
fn sentence(clause: &str) -> String {
    if clause.ends_with('.') { clause.to_owned() } else { format!("{clause}.") }
}

/// Formats a time with at most one decimal.
fn milliseconds(at_ns: u64) -> String {
    let (whole, tenths) = (at_ns / 1_000_000, at_ns / 100_000 % 10);
    if tenths == 0 { format!("{whole} ms") } else { format!("{whole}.{tenths} ms") }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::random::Seed;
    use crate::report::explanation;
    use crate::rule::{Rule, holds};

    #[test]
    fn an_explanation_names_the_evidence_and_the_rule() {
        #[derive(Debug, serde::Serialize)]
        struct Paid {
            cents: u64,
        }

        let shop = crate::system("shop", |world| {
            world.client("anna", || async { holdover_engine::emit(Paid { cents: 300 }) });
        });
        let cheap = || {
            Rule::new("cheap", "Nothing costs more than 2.00.", ()).on(|(), paid: &Paid| {
                holds(paid.cents <= 200, || format!("{} were paid", paid.cents))
            })
        };
        let sweep = shop.rule(cheap).sweep();
        let shown = Shown::of_seed(&sweep, Seed(7));
        let sentences = explanation::of(&sweep.system, &shown);
        assert_eq!(sentences[0], "At 0 ms anna emitted Paid { cents: 300 }.");
        assert_eq!(sentences[1], "The run fails without any fault.");
        assert_eq!(sentences[2], "This breaks `cheap`: Nothing costs more than 2.00.");
    }
}
