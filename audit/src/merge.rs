//! The merge of all sources, and the routing of each line to its operation and resource.
//!
//! The next line is the one with the lowest `order` or the earliest time, so that related lines
//! meet and few have to be stored. The merge order is not evidence: a wrong clock costs memory, and
//! can leave a finding undetermined.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use holdover_model::event::EventKind;
use holdover_model::event::line::Field;
use holdover_model::invariant::InvariantId;

use crate::ahead::ReadAhead;
use crate::case::Rest;
use crate::citations::Citations;
use crate::findings::Findings;
use crate::judge::Claims;
use crate::operation::Operations;
use crate::repeats::Repeats;
use crate::report::{Report, Step};
use crate::resource::Resources;
use crate::rules::{Gap, RuleResult};
use crate::source::Source;

/// Erases the type of the sources, so that the merge is compiled and optimized in this crate
/// instead of its caller's.
pub(crate) trait Sources {
    fn source(&mut self, index: usize) -> &mut dyn Source;
}

impl<S: Source> Sources for Vec<S> {
    fn source(&mut self, index: usize) -> &mut dyn Source {
        &mut self[index]
    }
}

/// The state of an audit, apart from its sources.
#[derive(Debug)]
pub(crate) struct Merge {
    readers: Vec<ReadAhead>,
    /// The sources that have a line, by its merge key.
    turns: BinaryHeap<Reverse<(u64, usize)>>,
    /// Sources that have nothing for now.
    idle: Vec<usize>,
    /// Whether all lines so far came in one global `order`.
    is_ordered: bool,
    operations: Operations,
    resources: Resources,
    repeats: Repeats,
    pub(crate) findings: Findings,
}

/// The complete result of an audit.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Conclusion {
    /// The findings and counts.
    pub report: Report,
    /// The result for every built-in rule.
    pub rules: Vec<RuleResult>,
    /// The logged fields of the lines that the report cites.
    pub citations: Citations,
}

/// The most lines that one step reads.
const LINES_MAX: usize = 10_000;

impl Merge {
    pub(crate) fn new(claims: Claims, source_count: usize) -> Self {
        let mut findings = Findings::new(claims);
        Self {
            readers: (0..source_count)
                .map(|index| ReadAhead::new(index, findings.nameless()))
                .collect(),
            turns: BinaryHeap::with_capacity(source_count),
            idle: (0..source_count).collect(),
            is_ordered: true,
            operations: Operations::default(),
            resources: Resources::default(),
            repeats: Repeats::default(),
            findings,
        }
    }

    pub(crate) fn step(&mut self, sources: &mut dyn Sources) -> Step {
        for source in std::mem::take(&mut self.idle) {
            let next = self.next_turn(sources, source);
            self.await_turn(source, next);
        }
        let mut lines = 0;
        while lines < LINES_MAX && self.findings.news.is_empty() {
            let Some(Reverse((_, source))) = self.turns.pop() else { break };
            lines += self.take_from(sources, source, LINES_MAX - lines);
        }
        self.resources.judge_news(self.rest(), &mut self.findings);
        if let Some(news) = self.findings.news.pop_front() {
            return news;
        }
        match (self.turns.is_empty(), self.idle.is_empty()) {
            (false, _) => Step::Going,
            (true, false) => Step::Waiting,
            (true, true) => Step::Done,
        }
    }

    /// Returns the knowledge about unread lines.
    fn rest(&self) -> Rest {
        if self.idle.is_empty() && self.is_ordered { Rest::Later } else { Rest::Open }
    }

    /// Takes lines from a source until another source is next, and returns their number.
    fn take_from(&mut self, sources: &mut dyn Sources, source: usize, lines_max: usize) -> usize {
        let others = self.turns.peek().map_or(u64::MAX, |Reverse((turn, _))| *turn);
        let mut lines = 0;
        loop {
            self.take(source);
            lines += 1;
            let next = self.next_turn(sources, source);
            let is_next = next.is_some_and(|turn| turn <= others);
            if !is_next || lines == lines_max || !self.findings.news.is_empty() {
                self.await_turn(source, next);
                return lines;
            }
        }
    }

    fn await_turn(&mut self, source: usize, turn: Option<u64>) {
        self.turns.extend(turn.map(|turn| Reverse((turn, source))));
    }

    /// Returns the merge key of a source's next line.
    fn next_turn(&mut self, sources: &mut dyn Sources, source: usize) -> Option<u64> {
        let reader = &mut self.readers[source];
        if reader.read_on(sources.source(source), &mut self.findings, &mut self.repeats) {
            self.idle.push(source);
        }
        if let Some(lines) = reader.new_batch() {
            self.operations.prefetch(lines);
        }
        self.is_ordered &= reader.is_ordered;
        reader.turn()
    }

    /// Routes the next line of a source.
    fn take(&mut self, source: usize) {
        let rest = self.rest();
        let Self { readers, resources, operations, findings, .. } = self;
        let Some(line) = readers[source].take() else { return };
        let is_about_resource = match line.event.kind() {
            EventKind::EffectCommitted => line.has(Field::Epoch),
            EventKind::EffectRejected => true,
            EventKind::LeaseGranted
            | EventKind::LeaseRenewed
            | EventKind::LeaseEnded
            | EventKind::LeasesVoided
            | EventKind::FenceAdvanced
            | EventKind::TakeoverComplete
            | EventKind::ResourceRecreated => return resources.take(line, rest, findings),
            _ => false,
        };
        if is_about_resource {
            resources.take(line, rest, findings);
        }
        if line.has(Field::OperationId) || line.event.operation_id().is_none() {
            operations.take(line, rest, findings);
        }
    }

    pub(crate) fn conclude(mut self) -> Conclusion {
        while let Some(Reverse((_, source))) = self.turns.pop() {
            self.take(source);
            let next = self.readers[source].turn();
            self.await_turn(source, next);
        }
        let rest = if self.is_ordered { Rest::Later } else { Rest::Open };
        self.resources.close(rest, &mut self.findings);
        let exceeds_window = self.operations.exceeds_window();
        self.operations.close(rest, &mut self.findings);
        let rule = |invariant: &InvariantId| {
            let limit = match invariant {
                InvariantId::AtMostOneEffect
                | InvariantId::OneIntentPerOperation
                | InvariantId::OneOperationPerIntent => exceeds_window.then_some(Gap::Window),
                _ if self.resources.is_unsorted_for(*invariant) => Some(Gap::Unsorted),
                InvariantId::NoStaleEffect => {
                    let fence = self.findings.claims.guarantee.fencing_event();
                    fence
                        .filter(|kind| self.resources.is_apart_from_effects(*kind))
                        .map(Gap::OtherResources)
                }
                _ => None,
            };
            RuleResult::new(*invariant, &self.findings, limit)
        };
        let rules = InvariantId::ALL.iter().map(rule).collect();
        let (report, citations) = self.findings.finish();
        Conclusion { report, rules, citations }
    }
}
