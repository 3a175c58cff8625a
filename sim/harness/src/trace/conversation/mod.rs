//! The conversation of a run: its requests and responses, and the ones that explain its failure.
//!
//! A run can have thousands of requests, and a report has room for a few dozen entries. This module ranks
//! the entries, and each report takes as many as fit.

mod cause;
mod episode;
mod noise;
mod outcome;
mod recording;
mod relevance;
mod routine;
mod series;

use std::collections::BTreeSet;

use memchr::memmem;

use crate::plan::Plan;
use crate::rule::clues;
use crate::run::Run;
use crate::wire::{Call, Labels, http1};
use crate::world::nanoseconds;
pub(crate) use episode::{EPISODES_MAX, Episode, nearest_faults};
pub(crate) use outcome::{duration, repetition};
use recording::Refusal;
pub(crate) use recording::{Downtime, Recorder, Recording};
pub(crate) use relevance::{Entry, POLLS_MIN, Ranked};
use routine::Routine;
use series::Series;

use super::output::PrintedLine;

/// The most calls of a transaction that are shown because one of them is.
const TRANSACTION_CALLS_MAX: usize = 6;

/// A database that takes longer than this to answer has waited for something.
const BLOCKED_NS_MIN: u64 = 1_000_000;

pub(crate) struct Conversation {
    pub(crate) calls: Vec<Call>,
    pub(crate) output: Vec<PrintedLine>,
    pub(crate) downtimes: Vec<Downtime>,
    /// The faults nearest the evidence, nearest first.
    pub(crate) episodes: Vec<Episode>,
    /// The calls whose outcomes the evidence reports.
    pub(crate) causes: Vec<usize>,
    /// The entries that are worth showing, the most relevant first.
    pub(crate) ranked: Vec<Ranked>,
    series: Series,
    routine: Routine,
    refusals: Vec<Refusal>,
    /// The longest time for which a packet travels without a fault.
    latency_ns_max: u64,
    end_ns: u64,
}

impl Conversation {
    /// `evidence` holds the indices of the events that lead to the run's finding.
    pub(crate) fn new(
        recording: Recording,
        plan: &Plan,
        run: &Run,
        evidence: &[usize],
        labels: &Labels,
    ) -> Self {
        let Recording { calls, output, downtimes, fault_ends_ns, servers, refusals, .. } =
            recording;
        let mut conversation = Self {
            series: Series::of(&calls),
            routine: Routine::of(&calls, run),
            refusals,
            calls,
            output,
            downtimes,
            episodes: Vec::new(),
            causes: Vec::new(),
            ranked: Vec::new(),
            latency_ns_max: plan.link.latency_us_max.saturating_mul(1_000),
            end_ns: nanoseconds(run.simulated),
        };
        let clues = clues::Clues::of(&run.records, evidence);
        let nearest = nearest_faults(plan, run, evidence, &fault_ends_ns);
        let episode = |index: &usize| {
            let fired = &run.faults_fired[*index];
            let planned = fired.plan_index.and_then(|index| plan.faults.get(index));
            let packet = planned.and_then(|planned| labels.packet(&planned.trigger));
            conversation.episode(*index, fired, packet.as_ref(), fault_ends_ns[*index], &clues)
        };
        conversation.episodes = nearest.iter().take(EPISODES_MAX).map(episode).collect();
        let records = clues::essential(evidence).map(|index| &run.records[index]);
        conversation.causes = conversation.causes_of(records, &clues);
        conversation.ranked = conversation.rank(run, evidence, &nearest, &clues, &servers);
        conversation
    }

    /// Makes every report show a call.
    pub(crate) fn require(&mut self, index: usize) {
        let entry = Entry::Call(index);
        self.ranked.retain(|ranked| ranked.entry != entry);
        self.ranked.insert(0, Ranked { entry, is_essential: true, count: None });
    }

    /// Whether two calls have the same ends, request and values. The headers of a retry may differ.
    pub(crate) fn is_same_request(&self, one: usize, other: usize) -> bool {
        let [one, other] = [one, other].map(|index| &self.calls[index]);
        (&one.client, &one.server, &one.request) == (&other.client, &other.server, &other.request)
            && values(one) == values(other)
    }

    /// The calls of the transaction that a call belongs to. Outside a transaction, only that call.
    pub(crate) fn transaction(&self, index: usize) -> &[usize] {
        self.series.transaction(index)
    }

    /// Whether one of two calls took effect within the other's transaction, on another connection.
    pub(crate) fn interleave(&self, one: usize, other: usize) -> bool {
        let is_within = |inner: usize, outer: usize| {
            let transaction = self.transaction(outer);
            let [first_ns, last_ns] =
                [0, transaction.len() - 1].map(|at| effect_ns(&self.calls[transaction[at]]));
            (first_ns..last_ns).contains(&effect_ns(&self.calls[inner]))
        };
        self.calls[one].connection != self.calls[other].connection
            && (is_within(one, other) || is_within(other, one))
    }

    /// The calls among some entries, with those that a reader needs beside them.
    pub(crate) fn calls_with_context(&self, entries: &[Ranked]) -> BTreeSet<usize> {
        let calls = entries.iter().filter_map(|ranked| ranked.entry.call());
        calls.flat_map(|index| self.with_context(index)).collect()
    }

    /// A call with all of a short transaction, or else with the transaction's boundaries.
    fn with_context(&self, index: usize) -> impl Iterator<Item = usize> {
        let transaction = self.transaction(index);
        let is_whole = transaction.len() <= TRANSACTION_CALLS_MAX;
        let is_needed = move |other: &usize| {
            let request = &self.calls[*other].request;
            *other == index || request.boundary.is_some() || (is_whole && !request.is_setup)
        };
        transaction.iter().copied().filter(is_needed)
    }

    /// The calls that repeat this one with the same response, if it is the first of them.
    fn repeats(&self, index: usize) -> &[usize] {
        self.series.repeats(index)
    }

    /// The first call of the series that a call belongs to.
    pub(crate) fn first_of_series(&self, index: usize) -> usize {
        self.series.first(index)
    }
}

/// The bytes of a request, without the headers of HTTP/1.
fn values(call: &Call) -> [&[u8]; 2] {
    let ends = memmem::find(&call.data, b"\r\n").zip(memmem::find(&call.data, b"\r\n\r\n"));
    match ends {
        Some((line_end, head_end)) if call.protocol == Some(&http1::PROTOCOL) => {
            [&call.data[..line_end], &call.data[head_end..]]
        }
        _ => [&call.data, &[]],
    }
}

/// The time at which a call takes its place in the order of a run.
///
/// A server acts on a request as it arrives, and its own requests and events follow. Only if a database
/// has blocked a statement does the response decide.
pub(crate) fn effect_ns(call: &Call) -> u64 {
    let arrived_ns = call.arrived_ns.unwrap_or(call.sent_ns);
    let answered_ns =
        call.response.as_ref().filter(|_| call.is_to_database()).map(|response| response.at_ns);
    answered_ns
        .filter(|at_ns| call.waits_for_data() || *at_ns > arrived_ns + BLOCKED_NS_MIN)
        .unwrap_or(arrived_ns)
}
