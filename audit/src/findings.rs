//! The results of an audit so far.

use std::collections::VecDeque;

use hashbrown::HashMap;
use holdover_logs::logged::NOT_LOGGED;
use holdover_model::event::EventKind;
use holdover_model::event::line::{Field, Fields, LineError};
use holdover_model::invariant::{InvariantId, Violation};

use crate::citations::Citations;
use crate::judge::{Claims, Judged};
use crate::line::{Host, Line};
use crate::needs::{Inventory, Need};
use crate::report::{Finding, Report, Step, Unjudged, Verdict, Witness};
use crate::source::Place;

#[derive(Debug)]
pub(crate) struct Findings {
    pub(crate) claims: Claims,
    pub(crate) report: Report,
    pub(crate) citations: Citations,
    pub(crate) inventory: Inventory,
    /// The results that the caller has not received yet.
    pub(crate) news: VecDeque<Step>,
    hosts: Vec<HostState>,
    names: HashMap<String, Host>,
    /// The last line of each source.
    last: Vec<u64>,
}

#[derive(Debug, Default)]
struct HostState {
    name: Option<String>,
    has_events: bool,
    /// The time of the last event, by the host's own clock.
    last_at_ns: Option<u64>,
}

impl Findings {
    pub(crate) fn new(claims: Claims) -> Self {
        Self {
            claims,
            report: Report::default(),
            citations: Citations::default(),
            inventory: Inventory::new(),
            news: VecDeque::new(),
            hosts: Vec::new(),
            names: HashMap::new(),
            last: Vec::new(),
        }
    }

    /// The host of this name.
    pub(crate) fn host(&mut self, name: &str) -> Host {
        if let Some(host) = self.names.get(name) {
            return *host;
        }
        let host = self.add_host(Some(name.to_owned()));
        self.names.insert(name.to_owned(), host);
        host
    }

    /// Registers a source, and returns the host of its lines that name none.
    pub(crate) fn nameless(&mut self) -> Host {
        self.last.push(0);
        self.add_host(None)
    }

    fn add_host(&mut self, name: Option<String>) -> Host {
        self.hosts.push(HostState { name, ..HostState::default() });
        Host(u32::try_from(self.hosts.len() - 1).expect("fewer than 2^32 hosts fit in memory"))
    }

    pub(crate) fn is_host(&self, host: Host, name: &str) -> bool {
        self.hosts[host.0 as usize].name.as_deref() == Some(name)
    }

    /// Counts an event, and notes the rules that its missing fields weaken.
    pub(crate) fn observe(&mut self, line: &Line) {
        self.inventory.add(line, |invariant, field| {
            weaken(&mut self.report, invariant, (line.event.kind(), Some(field)), Some(line.place));
        });
        self.last[line.place.source] = line.place.line;
        let host = &mut self.hosts[line.host.0 as usize];
        host.has_events = true;
        host.last_at_ns = line.at_ns.get().or(host.last_at_ns);
    }

    /// Returns the age of a line, in lines of its source and in nanoseconds of its host.
    pub(crate) fn since(&self, line: &Line) -> (u64, Option<u64>) {
        let last_at_ns = self.hosts[line.host.0 as usize].last_at_ns;
        let age_ns = last_at_ns.zip(line.at_ns.get()).map(|(last, then)| last.saturating_sub(then));
        (self.last[line.place.source].abs_diff(line.place.line), age_ns)
    }

    pub(crate) fn finish(mut self) -> (Report, Citations) {
        let events = EventKind::ALL.iter().map(|kind| (*kind, self.inventory.count(*kind)));
        self.report.counts.events = events.filter(|(_, count)| *count > 0).collect();
        self.report.counts.hosts = self.hosts.iter().filter(|host| host.has_events).count() as u64;
        (self.report, self.citations)
    }

    /// Cites a line.
    pub(crate) fn witness(&mut self, line: &Line) -> Witness {
        let witness = Witness {
            place: line.place,
            host: self.hosts[line.host.0 as usize].name.clone(),
            at_ns: line.at_ns.get(),
            event: line.event.clone(),
        };
        self.citations.insert(&witness, &line.logged);
        witness
    }

    /// Records a violation as broken or undetermined.
    pub(crate) fn violation(&mut self, judged: &Judged, lines: &[Line], is_broken: bool) {
        if !self.count(judged.invariant(), is_broken) {
            return;
        }
        let evidence = judged.evidence(lines, self.claims);
        let unordered = judged
            .unordered(lines, &evidence)
            .map(|(one, other)| (lines[one].place, lines[other].place));
        let verdict = if is_broken { Verdict::Broken } else { Verdict::Undetermined { unordered } };
        let evidence: Vec<_> = evidence.iter().map(|line| lines[*line].clone()).collect();
        self.add(judged.violation.clone(), verdict, &evidence);
    }

    /// Counts a finding, and returns whether the report has room for its details.
    pub(crate) fn count(&mut self, invariant: InvariantId, is_broken: bool) -> bool {
        let counts =
            if is_broken { &mut self.report.broken } else { &mut self.report.undetermined };
        let count = counts.entry(invariant).or_default();
        *count += 1;
        *count <= Report::FINDINGS_MAX as u64
    }

    pub(crate) fn add(&mut self, violation: Violation, verdict: Verdict, lines: &[Line]) {
        let Violation { invariant, explanation, subject } = as_logged(violation, lines);
        let rests_on = lines.iter().map(|line| self.witness(line)).collect();
        let finding = Finding { invariant, verdict, explanation, subject, rests_on };
        self.report.findings.push(finding.clone());
        self.news.push_back(Step::Found(Box::new(finding)));
    }

    /// Records that an invariant could not be checked for lack of an event or field.
    pub(crate) fn weaken(&mut self, invariant: InvariantId, need: Need, place: Option<Place>) {
        weaken(&mut self.report, invariant, need, place);
    }

    /// Records a line that is not a valid event.
    pub(crate) fn refuse(&mut self, place: Place, error: LineError) {
        if let LineError::Lacks { event, .. }
        | LineError::Malformed { event, .. }
        | LineError::Twice { event, .. } = error
        {
            self.inventory.refuse(event);
        }
        self.report.counts.refused += 1;
        if self.report.refused.len() < Report::FINDINGS_MAX {
            self.report.refused.push((place, error.clone()));
        }
        self.news.push_back(Step::Refused(place, error));
    }
}

fn weaken(report: &mut Report, invariant: InvariantId, (event, field): Need, first: Option<Place>) {
    let is_same =
        |one: &&mut Unjudged| (one.invariant, one.event, one.field) == (invariant, event, field);
    match report.unjudged.iter_mut().find(is_same) {
        Some(known) => known.lines += 1,
        None => report.unjudged.push(Unjudged { invariant, event, field, lines: 1, first }),
    }
}

/// Removes placeholders and the digests of opaque values from a violation.
pub(crate) fn as_logged(mut violation: Violation, lines: &[Line]) -> Violation {
    let mut hashes = Vec::new();
    for line in lines {
        line.logged.restore(&line.event, &mut violation.explanation);
        let fields = Fields::from(&line.event);
        let is_verbatim =
            |field: &Field| line.has(*field) && line.logged.original(*field).is_none();
        let verbatim =
            [Field::IntentHash, Field::ReceiptIntentHash].into_iter().filter(is_verbatim);
        hashes.extend(verbatim.filter_map(|field| Some(fields.get(field)?.to_string())));
    }
    let subject = &mut violation.subject;
    subject.intents.retain(|intent| hashes.contains(&intent.to_string()));
    subject.operations.retain(|operation| operation.as_str() != NOT_LOGGED);
    subject.resource.take_if(|resource| resource.as_str() == NOT_LOGGED);
    violation
}
