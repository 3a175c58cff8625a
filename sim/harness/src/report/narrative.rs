//! The narrative of a failure: a few steps, in the order in which they happened.
//!
//! The steps are the faults nearest the evidence, the evidence itself, and the requests that connect them. Each
//! request and each line of code appears once. A default rule knows which requests matter, so only those are told.
//! For any other rule, they are guessed from the [episode](crate::trace::conversation::Episode) of the nearest fault.

use std::collections::BTreeSet;

use holdover_events::event::Event;
use holdover_events::resource::ResourceId;
use holdover_standin::{Fate, Write};

use super::past;
use super::race::{self, Clause, list};
use super::transcript::{EvidenceCall, Transcript};
use crate::count::counted;
use crate::fault::{Fault, GoneFault, ProxyFaultKind, Trigger};
use crate::plan::Plan;
use crate::rule::explanation::StepPlace;
use crate::run::staged::{is_race, is_staging, is_takeover};
use crate::run::{Finding, Run};
use crate::stand_in::DefaultRule;
use crate::trace::conversation::{Conversation, EPISODES_MAX, duration, nearest_faults};
use crate::world::guest::SourceLine;
use crate::world::{FiredFault, Record, SYNC};

/// The most events described: the first and the last ones.
const EVENTS_MAX: usize = 5;

/// A shorter time between two steps is left to the timeline.
const PAUSE_NS_MIN: u64 = 1_000_000_000;

/// The time of a step that ends the story.
const LAST_NS: u64 = u64::MAX;

pub(super) struct Narrative<'a> {
    plan: &'a Plan,
    run: &'a Run,
    transcript: &'a Transcript,
    finding: &'a Finding,
    /// The evidence, or else the last event of the failing host.
    events: Vec<&'a Record>,
    /// The indices of the faults that are described.
    faults: Vec<usize>,
}

struct Step<'a> {
    at_ns: u64,
    /// The number of earlier events, which orders steps with the same time.
    after_events: u64,
    text: String,
    /// A line of code, after the words that introduce it.
    code: Option<(String, &'a SourceLine)>,
}

impl<'a> Step<'a> {
    fn new(at_ns: u64, text: String) -> Self {
        Self { at_ns, after_events: 0, text, code: None }
    }

    fn with_line(self, line: Option<&'a SourceLine>) -> Self {
        Self { code: line.map(|line| ("the code is".into(), line)), ..self }
    }
}

impl<'a> Narrative<'a> {
    /// `None` if the run passed. `evidence` holds indices of its events.
    pub(super) fn new(
        plan: &'a Plan,
        run: &'a Run,
        transcript: &'a Transcript,
        evidence: &[usize],
    ) -> Option<Self> {
        let finding = run.finding.as_ref()?;
        let mut places = evidence.to_vec();
        places.extend(evidence.iter().filter_map(|place| grant_before(&run.records, *place)));
        if places.is_empty() && !transcript.has_listed_steps {
            let by_host = |record: &Record| finding.host().is_none_or(|host| *record.host == *host);
            places.extend(run.records.iter().rposition(by_host));
        }
        places.sort_unstable();
        places.dedup();
        let events = places.into_iter().map(|place| &run.records[place]).collect();
        let mut faults = nearest_faults(plan, run, evidence, &transcript.fault_ends_ns);
        faults.truncate(EPISODES_MAX);
        faults.sort_unstable();
        Some(Self { plan, run, transcript, finding, events, faults })
    }

    /// One sentence for each step. A line of code follows a line break.
    pub(super) fn steps(&self) -> Vec<String> {
        let mut told = BTreeSet::new();
        let events = self.event_steps(&mut told);
        let mut steps = self.listed_steps(&mut told);
        let mut later = Vec::new();
        if let Some(conversation) = &self.transcript.conversation {
            steps.extend(self.background(conversation, &told));
            later = self.request_steps(conversation, &told);
        }
        steps.extend(self.transcript.fast_forwarded_ns.map(|at_ns| {
            let minutes = self.plan.fast_forwarded().as_secs() / 60;
            Step::new(
                at_ns,
                format!("all clocks jumped ahead by {minutes} min, to the time of a slow job"),
            )
        }));
        // The sort is stable, so a fault stays after its background, and before the event that followed it.
        steps.extend(self.fault_steps().into_iter().chain(later).chain(events));
        steps.sort_by_key(|step| (step.at_ns, step.after_events));

        let mut sentences = Vec::from_iter(self.wanted());
        let mut lines = Vec::new();
        let mut last_ns = None;
        for Step { at_ns, mut text, code, .. } in steps {
            let pause_ns = at_ns - last_ns.replace(at_ns).unwrap_or(at_ns);
            if pause_ns >= PAUSE_NS_MIN && at_ns != LAST_NS {
                text = format!("{} later, {text}", duration(pause_ns));
            }
            if let Some((words, line)) = code.filter(|(_, line)| !lines.contains(line)) {
                lines.push(line);
                text = format!("{text};\n{words} at {}{}", race::code(line), race::callers(line));
            }
            sentences.push(if text.ends_with('.') { text } else { text + "." });
        }
        sentences
    }

    /// A sentence on the faults that the steps leave out, or on their absence.
    pub(super) fn other_faults(&self) -> Option<String> {
        let faults = self.run.faults_fired.iter().filter(|fired| !is_staging(self.plan, fired));
        match faults.count() - self.faults.len() {
            // A run that hung has left no record of its faults.
            0 if matches!(self.finding, Finding::Hang { .. }) && !self.plan.faults.is_empty() => {
                None
            }
            0 if self.faults.is_empty() => Some("The run fails without any fault.".into()),
            0 => None,
            more => Some(format!("The other faults ({more}) are further from the evidence.")),
        }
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

    /// The clients and the resources that they requested, according to built-in events.
    fn wanted(&self) -> Option<String> {
        let subject = self.finding.subject()?;
        let about = self.about();
        let mut clients = BTreeSet::new();
        let mut resources = BTreeSet::new();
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

    /// The request behind a stand-in's event, if the finding already shows its values.
    fn judged_write(&self, record: &'a Record) -> Option<(&'a Write, &'a EvidenceCall)> {
        DefaultRule::named(self.finding.class())?;
        Some((record.event.get()?, self.transcript.evidence_call(record)?))
    }

    fn has_judged_writes(&self) -> bool {
        self.events.iter().any(|record| self.judged_write(record).is_some())
    }

    /// The nearest fault, the judged write whose response it has replaced, and the replacement. The write's step
    /// tells all of that.
    fn replaced_response(&self) -> Option<(usize, usize, &'a str)> {
        let conversation = self.transcript.conversation.as_ref()?;
        let episode = conversation.episodes.first().filter(|episode| episode.is_at_call)?;
        let index = episode.call?;
        let mut writes = self.events.iter().filter_map(|record| self.judged_write(record));
        writes.find(|(_, sent)| sent.call == index)?;
        let call = &conversation.calls[index];
        let (sent, received) = call.response.as_ref().zip(call.received.as_ref())?;
        let fault = self.run.faults_fired[episode.fault].fault.as_proxy()?;
        let is_replaced =
            matches!(fault.kind, ProxyFaultKind::HttpErrorAfter(_)) && sent.kind != received.kind;
        is_replaced.then_some((episode.fault, index, &*received.kind))
    }

    /// `told` receives the calls that the steps describe.
    fn event_steps(&self, told: &mut BTreeSet<usize>) -> Vec<Step<'a>> {
        let left_out = self.events.len().saturating_sub(EVENTS_MAX);
        let mut operations = BTreeSet::new();
        let mut steps = Vec::new();
        for (place, record) in self.events.iter().enumerate() {
            if (1..=left_out).contains(&place) {
                continue;
            }
            let mut text =
                match self.judged_write(record).zip(self.transcript.conversation.as_ref()) {
                    Some(((write, sent), conversation)) => {
                        told.insert(sent.call);
                        let is_second = !operations.insert(&write.operation);
                        let clause = write_clause(conversation, sent.call, write.fate, is_second);
                        match self.replaced_response().filter(|(_, call, _)| *call == sent.call) {
                            Some((.., status)) => {
                                format!("{clause}, but a proxy replaced the response with {status}")
                            }
                            None => clause,
                        }
                    }
                    None => past::narration(record, self.about()),
                };
            if place == 0 && left_out > 0 {
                text = format!("{text}, and {} followed", counted(left_out, "more such event"));
            }
            let line = self.transcript.evidence_call(record).and_then(|sent| sent.line.as_ref());
            let step = Step { after_events: record.sequence, ..Step::new(record.at_ns, text) };
            steps.push(step.with_line(line));
        }
        steps
    }

    /// The steps that the rule has listed in its explanation.
    fn listed_steps(&self, told: &mut BTreeSet<usize>) -> Vec<Step<'a>> {
        let conversation = self.transcript.conversation.as_ref();
        let mut steps = Vec::new();
        let mut earlier_ns = 0;
        for (index, text) in self.finding.parts().steps.into_iter().enumerate() {
            let Some((listed, conversation)) = self.transcript.steps.get(index).zip(conversation)
            else {
                steps.push(Step::new(LAST_NS, text));
                continue;
            };
            let line = listed.line.as_ref();
            told.extend(&listed.calls);
            match listed.place {
                StepPlace::Occurrences if !listed.calls.is_empty() => {
                    let clauses = race::occurrences(conversation, &listed.calls);
                    steps.extend(
                        clauses.map(|(at_ns, text)| Step::new(at_ns, text).with_line(line)),
                    );
                }
                StepPlace::Last | StepPlace::Occurrences => {
                    steps.push(Step::new(LAST_NS, text).with_line(line));
                }
                StepPlace::Request { .. } | StepPlace::Earlier => {
                    let sent_ns =
                        listed.calls.first().map(|call| conversation.calls[*call].sent_ns);
                    earlier_ns = earlier_ns.max(sent_ns.unwrap_or(0));
                    steps.push(Step::new(earlier_ns, text).with_line(line));
                }
            }
        }
        steps
    }

    /// The last requests of the host that the nearest fault has affected, unless the rule knows better ones.
    fn background(&self, conversation: &Conversation, told: &BTreeSet<usize>) -> Option<Step<'a>> {
        if self.has_judged_writes() || !told.is_empty() {
            return None;
        }
        let episode = conversation.episodes.first()?;
        let (at_ns, text) = race::background(conversation, episode)?;
        Some(Step::new(at_ns.min(self.run.faults_fired[episode.fault].at_ns), text))
    }

    /// The requests during and after the nearest fault.
    fn request_steps(&self, conversation: &Conversation, told: &BTreeSet<usize>) -> Vec<Step<'a>> {
        // The finding of an experiment has named its requests.
        if (is_race(self.plan) || is_takeover(self.plan)) && self.transcript.has_listed_steps {
            return Vec::new();
        }
        let episode = conversation.episodes.first();
        let fired = episode.map(|episode| &self.run.faults_fired[episode.fault]);
        let mut clauses = Vec::new();
        if !self.transcript.has_listed_steps {
            let untold =
                episode.filter(|episode| episode.call.is_none_or(|call| !told.contains(&call)));
            clauses.extend(untold.and_then(|episode| race::interrupted(conversation, episode)));
        }
        if self.has_judged_writes() || self.transcript.has_listed_steps {
            clauses.extend(race::repeated_requests(conversation, told));
        } else {
            clauses.extend(race::clauses(conversation));
        }
        // The writes to a host's own file are no calls, so nothing leads from them to their request.
        if clauses.is_empty() && told.is_empty() {
            clauses.extend(episode.and_then(|episode| race::redelivery(conversation, episode)));
        }
        // A call that the fault found in progress is described after the fault.
        let (start_ns, after_events) =
            fired.map_or((0, 0), |fired| (fired.at_ns, fired.after_events));
        let step = |Clause { at_ns, text }| Step {
            after_events,
            ..Step::new(at_ns.map_or(LAST_NS, |at_ns| at_ns.max(start_ns)), text)
        };
        clauses.into_iter().map(step).collect()
    }

    /// Faults with the same moment share a step.
    fn fault_steps(&self) -> Vec<Step<'a>> {
        let fired = &self.run.faults_fired;
        let moment = |index: usize| (fired[index].at_ns, self.when(&fired[index]));
        let mut faults = self.faults.clone();
        faults.retain(|index| self.replaced_response().is_none_or(|(fault, ..)| fault != *index));
        let groups = faults.chunk_by(|one, next| moment(*one) == moment(*next));
        let step = |group: &[usize]| {
            let first = &fired[group[0]];
            let faults: Vec<_> = group.iter().map(|index| fired[*index].fault.past()).collect();
            let code = group.iter().find_map(|index| self.transcript.location(*index));
            let code = code.map(|(host, line)| {
                let is_named = group.len() == 1 && first.fault.hosts() == [host];
                (format!("{} was", if is_named { "it" } else { host }), line)
            });
            let text = faults.join(", and ") + &self.when(first);
            Step { at_ns: first.at_ns, after_events: first.after_events, text, code }
        };
        groups.map(step).collect()
    }

    /// Describes a fault's trigger.
    fn when(&self, fired: &FiredFault) -> String {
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
                if name == SYNC {
                    return format!("; {actor} was about to sync a file to its disk");
                }
                format!("; {actor} had reached `{name}`")
            }
            Some(Trigger::BeforePacket { from, to, .. } | Trigger::Site { from, to, .. }) => {
                // A fault between two hosts already implies the packet.
                let is_named = [from, to].iter().all(|host| targets.contains(&host.as_str()));
                let when = format!("; {from} was about to send data to {to}");
                if is_named { String::new() } else { when }
            }
            _ => {
                let Some(last) = fired.after_events.checked_sub(1) else {
                    return ", before the first event".into();
                };
                let record = usize::try_from(last).ok().and_then(|last| self.run.records.get(last));
                let is_step = self.events.iter().any(|event| event.sequence == last);
                match record {
                    Some(Record { host, event, .. }) if !is_step => {
                        format!(", after `{}` on {host}", event.kind())
                    }
                    _ => String::new(),
                }
            }
        }
    }
}

/// A request to a stand-in, and what became of it there.
fn write_clause(conversation: &Conversation, index: usize, fate: Fate, is_second: bool) -> String {
    let call = &conversation.calls[index];
    let request =
        format!("{}'s {}`{}`", call.client, if is_second { "second " } else { "" }, call.name);
    let server = &call.server;
    let remarks = race::remarks(conversation, index);
    match fate {
        Fate::Landed => format!("{request} took effect on {server}{remarks}"),
        Fate::Replayed => format!("{server} answered {request} with a stored response{remarks}"),
        Fate::KeyReused(_) | Fate::Refused => format!("{server} refused {request}{remarks}"),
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
