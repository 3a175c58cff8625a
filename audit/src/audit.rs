//! The merge of all sources, and the routing of each line to its operation and resource.
//!
//! The next line is the one with the lowest `order` or the earliest time, so that related lines
//! meet and few have to be stored. The merge order is not evidence: a wrong clock costs memory, and
//! can leave a finding undetermined.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use holdover_model::design::Design;
use holdover_model::event::EventKind;
use holdover_model::event::line::Field;
use holdover_model::invariant::InvariantId;

use crate::ahead::ReadAhead;
use crate::case::Rest;
use crate::citations::Citations;
use crate::findings::Findings;
use crate::judge::Claims;
use crate::operation::Operations;
use crate::order::Waits;
use crate::repeats::Repeats;
use crate::report::{Report, Step};
use crate::resource::Resources;
use crate::rules::{Gap, RuleResult};
use crate::source::Source;

/// Checks the events of several sources against the built-in invariants.
#[derive(Debug)]
pub struct Audit<S> {
    sources: Vec<ReadAhead<S>>,
    /// The sources that have a line, by its merge key.
    turns: BinaryHeap<Reverse<(u64, usize)>>,
    /// Sources that have nothing for now.
    idle: Vec<usize>,
    /// Whether all lines so far came in one global `order`.
    is_ordered: bool,
    operations: Operations,
    resources: Resources,
    repeats: Repeats,
    findings: Findings,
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

impl<S: Source> Audit<S> {
    /// Creates an audit that checks the guarantees of `design`.
    pub fn new(design: &Design, sources: Vec<S>) -> Self {
        let mut findings =
            Findings::new(Claims { guarantee: design.guarantee, ..Claims::default() });
        let sources = sources.into_iter().enumerate();
        let sources: Vec<_> = sources
            .map(|(place, source)| ReadAhead::new(source, place, findings.nameless()))
            .collect();
        Self {
            turns: BinaryHeap::with_capacity(sources.len()),
            idle: (0..sources.len()).collect(),
            sources,
            is_ordered: true,
            operations: Operations::default(),
            resources: Resources::default(),
            repeats: Repeats::default(),
            findings,
        }
    }

    /// Assumes that the system waits as `design` says: a successor is ready only after its fence is
    /// installed, and an outcome stays unknown until it is reconciled. This decides more findings
    /// in logs without `order`, provided that the system follows the design.
    #[must_use]
    pub fn waiting_as_in(mut self, design: &Design) -> Self {
        self.findings.claims.waits = Waits::of(design);
        self
    }

    /// Assumes that the system was idle when the logs end, as after a drain or a test. An
    /// unfinished operation is then a violation.
    #[must_use]
    pub fn ending_at_rest(mut self) -> Self {
        self.findings.claims.is_at_rest = true;
        self
    }

    /// Reads until there is a result, or for at most 10,000 lines.
    pub fn step(&mut self) -> Step {
        for source in std::mem::take(&mut self.idle) {
            let next = self.next_turn(source);
            self.await_turn(source, next);
        }
        let mut lines = 0;
        while lines < LINES_MAX && self.findings.news.is_empty() {
            let Some(Reverse((_, source))) = self.turns.pop() else { break };
            lines += self.take_from(source, LINES_MAX - lines);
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
    fn take_from(&mut self, source: usize, lines_max: usize) -> usize {
        let others = self.turns.peek().map_or(u64::MAX, |Reverse((turn, _))| *turn);
        let mut lines = 0;
        loop {
            self.take(source);
            lines += 1;
            let next = self.next_turn(source);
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
    fn next_turn(&mut self, source: usize) -> Option<u64> {
        let reader = &mut self.sources[source];
        if reader.read_on(&mut self.findings, &mut self.repeats) {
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
        let Self { sources, resources, operations, findings, .. } = self;
        let Some(line) = sources[source].take() else { return };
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

    /// Returns the logged fields of the lines that findings have cited so far.
    pub fn citations(&self) -> &Citations {
        &self.findings.citations
    }

    /// Declares that every event so far has been read, including those of silent hosts.
    ///
    /// Call this when followed logs have been idle for a moment. If all lines have an `order`,
    /// violations that consist of a missing line are then reported.
    pub fn catch_up(&mut self) {
        if self.is_ordered {
            self.resources.catch_up(&mut self.findings);
            self.operations.catch_up(&mut self.findings);
        }
    }

    /// Decides all pending findings and returns the report.
    pub fn finish(self) -> Report {
        self.conclude().report
    }

    /// Like [`finish`](Self::finish), but also returns the result for each rule.
    pub fn conclude(mut self) -> Conclusion {
        while let Some(Reverse((_, source))) = self.turns.pop() {
            self.take(source);
            let next = self.sources[source].turn();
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
                _ => self.resources.is_unsorted_for(*invariant).then_some(Gap::Unsorted),
            };
            RuleResult::new(*invariant, &self.findings, limit)
        };
        let rules = InvariantId::ALL.iter().map(rule).collect();
        let (report, citations) = self.findings.finish();
        Conclusion { report, rules, citations }
    }
}
