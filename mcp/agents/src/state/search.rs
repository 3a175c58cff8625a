//! The search for a fault-free sequence of calls that explains an observed state.
//!
//! Each sequence costs a reference run, so the likely ones come first. Most runs need only one.

use std::collections::BTreeSet;
use std::sync::Arc;

use holdover::fault::ClockRange;
use holdover_engine::world::Pulse;

use super::call_log::CallLog;
use super::reads::{self, Agreement, Difference};
use super::reference::{References, SAMPLES, Step};
use crate::placeholder::CallId;
use crate::snapshot::Snapshot;

/// The number of reference runs that one search may use. Cached ones count too, so that the verdict
/// does not depend on earlier runs.
const RUNS_MAX: usize = 24;

/// The number of those that may have an immediate repeat.
const REPEATS_MAX: usize = 6;

/// A call is repeated at most this often in a sequence.
const COPIES_MAX: usize = 4;

/// The subsets of more calls than this are not enumerated.
const OPTIONAL_MAX: usize = 8;

/// A sequence of indices into the log.
type Sequence = Vec<usize>;

pub(super) enum Explanation {
    /// A permitted sequence produces the state.
    Permitted(Agreement),
    /// The state needs a further copy of each of these calls.
    Repeated(Vec<usize>, Difference),
    /// No sequence produces the state.
    None(Difference),
    /// The search could not be completed, for this reason. It may have compared the likeliest sequence.
    Unknown(Obstacle, Option<Difference>),
}

pub(super) struct Search<'a> {
    pub(super) references: &'a References,
    pub(super) pulse: Arc<Pulse>,
    pub(super) clocks: ClockRange,
    pub(super) log: &'a CallLog,
    /// The step of each entry in the log, unless it cannot change the state.
    pub(super) steps: Vec<Option<Step>>,
    /// Whether each entry's tool was seen to change the state.
    pub(super) changes_state: Vec<bool>,
    /// Whether each entry has an idempotency key.
    pub(super) has_key: Vec<bool>,
    /// Whether the state shows that each entry took effect, or that it did not.
    pub(super) is_evident: Vec<Option<bool>>,
    pub(super) reads: &'a [Step],
    pub(super) observed: &'a [Snapshot],
    /// How each read differs among the samples of the likeliest sequence, once that is known.
    pub(super) variation: Option<Vec<Variation>>,
    pub(super) runs: BTreeSet<(Sequence, usize)>,
}

pub(super) enum Variation {
    /// The samples are equal, and name these calls.
    None(BTreeSet<CallId>),
    /// The samples differ, but name the same calls.
    Values,
    Records,
}

/// The reason why a search ended without a result.
type Obstacle = &'static str;

const TOO_MANY_ORDERS: Obstacle = "its calls have too many possible orders";

impl Search<'_> {
    pub(super) fn explain(&mut self) -> Explanation {
        let (permitted, is_complete) = self.permitted();
        let likeliest = permitted.first().ok_or(TOO_MANY_ORDERS);
        let compared = likeliest.and_then(|(_, sequence)| self.compare(sequence, self.observed));
        let explanation = match compared {
            Err(obstacle) => Explanation::Unknown(obstacle, None),
            Ok(Ok(agreement)) => Explanation::Permitted(agreement),
            Ok(Err(difference)) => self
                .search(&permitted, is_complete, difference.clone())
                .unwrap_or_else(|obstacle| Explanation::Unknown(obstacle, Some(difference))),
        };
        if matches!(&explanation, Explanation::Permitted(first) if !first.doubts.is_empty()) {
            for (_, sequence) in &permitted {
                if let Ok(Ok(agreement)) = self.compare(sequence, self.observed)
                    && agreement.is_compared
                    && agreement.doubts.is_empty()
                {
                    return Explanation::Permitted(agreement);
                }
            }
        }
        explanation
    }

    /// Tries the other sequences, for a state that has a `difference` from the likeliest.
    fn search(
        &mut self,
        permitted: &[(usize, Sequence)],
        is_complete: bool,
        difference: Difference,
    ) -> Result<Explanation, Obstacle> {
        let (firsts, others) =
            permitted.split_at(permitted.partition_point(|(rank, _)| *rank == 0));
        let mut repeats_left = REPEATS_MAX;
        for sequences in [firsts, others] {
            for (_, sequence) in sequences {
                if let Ok(agreement) = self.compare(sequence, self.observed)? {
                    return Ok(Explanation::Permitted(agreement));
                }
            }
            // If an immediate repeat produces the state and the single call does not, the tool is
            // not idempotent, whatever another order would produce.
            for (_, sequence) in sequences {
                for (calls, repeated) in self.repeats(sequence).into_iter().take(repeats_left) {
                    repeats_left -= 1;
                    if self.compare(&repeated, self.observed)?.is_ok_and(|found| found.is_compared)
                    {
                        return Ok(Explanation::Repeated(calls, difference));
                    }
                }
            }
        }
        let late = permitted.iter().flat_map(|(_, sequence)| {
            self.late_repeats(sequence).into_iter().map(move |(call, late)| (sequence, call, late))
        });
        let late: Vec<_> = late.collect();
        for (sequence, call, repeated) in &late {
            if let Ok(agreement) = self.compare(repeated, self.observed)?
                && agreement.is_compared
            {
                // Without a key, a server cannot tell a late attempt from a new call.
                let twice = self.sample(&with_copies(sequence, &[*call], 2), 0)?;
                return Ok(if !self.has_key[*call] && self.compare(sequence, &twice)?.is_ok() {
                    Explanation::Permitted(agreement)
                } else {
                    Explanation::Repeated(vec![*call], difference)
                });
            }
        }
        if is_complete { Ok(Explanation::None(difference)) } else { Err(TOO_MANY_ORDERS) }
    }

    /// The sequences with each acknowledged call once and any other at most once, each with its rank
    /// among the orders of the same calls, and whether those are all.
    fn permitted(&self) -> (Vec<(usize, Sequence)>, bool) {
        let entries = &self.log.entries;
        let calls = || (0..entries.len()).filter(|call| self.steps[*call].is_some());
        let mut optional: Vec<_> =
            calls().filter(|call| self.is_evident[*call].is_none()).collect();
        optional.sort_by_key(|call| (!entries[*call].has_open_attempt, !self.changes_state[*call]));
        let mut is_complete = optional.len() <= OPTIONAL_MAX;
        optional.truncate(OPTIONAL_MAX);
        let mut subsets: Vec<_> = (0..1_usize << optional.len()).collect();
        subsets.sort_by_key(|subset| subset.count_ones());
        let mut all = Vec::new();
        for subset in subsets {
            let is_chosen = |call: &usize| {
                let position = optional.iter().position(|other| other == call);
                self.is_evident[*call] == Some(true)
                    || position.is_some_and(|bit| subset >> bit & 1 == 1)
            };
            let chosen: Vec<_> = calls().filter(is_chosen).collect();
            let (orders, are_all) =
                self.log.orders(&chosen, &|call| self.changes_state[call], RUNS_MAX);
            is_complete &= are_all;
            all.extend(orders.into_iter().enumerate());
        }
        all.sort_by_key(|(rank, _)| *rank);
        is_complete &= all.len() <= RUNS_MAX;
        all.truncate(RUNS_MAX);
        (all, is_complete)
    }

    /// The sequences in which retried calls take effect again at once: each alone, then all together.
    fn repeats(&self, sequence: &[usize]) -> Vec<(Vec<usize>, Sequence)> {
        let attempts = |call: usize| self.log.entries[call].attempts;
        let mut all = Vec::new();
        for copies in 2..=COPIES_MAX {
            let is_retried = |call: &usize| self.changes_state[*call] && attempts(*call) >= copies;
            let retried: Vec<_> = sequence.iter().copied().filter(is_retried).collect();
            let together = (retried.len() > 1).then(|| retried.clone());
            for calls in retried.iter().map(|call| vec![*call]).chain(together) {
                all.push((calls.clone(), with_copies(sequence, &calls, copies)));
            }
        }
        all
    }

    /// The sequences in which a retried call takes effect again after a call that may have undone it.
    fn late_repeats(&self, sequence: &[usize]) -> Vec<(usize, Sequence)> {
        let (entries, mut all) = (&self.log.entries, Vec::new());
        let records =
            |call: usize| [&entries[call].sources[..], &[entries[call].exchange.id]].concat();
        let changes =
            || sequence.iter().copied().enumerate().filter(|(_, call)| self.changes_state[*call]);
        for (position, call) in changes().filter(|(_, call)| entries[*call].attempts > 1) {
            let own = records(call);
            let later: Vec<_> = changes().filter(|(later, _)| *later > position).collect();
            for (index, (after, other)) in later.iter().enumerate() {
                let is_related = records(*other).iter().any(|record| own.contains(record));
                if is_related || index < 2 || index + 1 == later.len() {
                    all.push((
                        call,
                        [&sequence[..=*after], &[call], &sequence[after + 1..]].concat(),
                    ));
                }
            }
        }
        all
    }

    fn sample(&mut self, sequence: &[usize], index: usize) -> Result<Arc<[Snapshot]>, Obstacle> {
        self.runs.insert((sequence.into(), index));
        if self.runs.len() > RUNS_MAX {
            return Err(TOO_MANY_ORDERS);
        }
        let steps: Vec<_> = sequence.iter().filter_map(|call| self.steps[*call].clone()).collect();
        let sample = self.references.sample(&steps, self.reads, index, &self.pulse);
        sample.ok_or("a fault-free run of the same calls fails")
    }

    /// Compares a state with that of a sequence, and takes further samples only while they may help.
    fn compare(
        &mut self,
        sequence: &[usize],
        state: &[Snapshot],
    ) -> Result<Result<Agreement, Difference>, Obstacle> {
        let mut samples = Vec::new();
        loop {
            samples.push(self.sample(sequence, samples.len())?);
            let result = reads::compare(&samples, sequence.len(), state, self.clocks);
            if samples.len() == SAMPLES {
                self.variation.get_or_insert_with(|| {
                    (0..state.len()).map(|read| variation(&samples, read)).collect()
                });
            }
            let (read, expected) = match &result {
                Err(Difference { read, expected, .. }) => (read, expected),
                Ok(agreement) if !agreement.doubts.is_empty() && samples.len() < SAMPLES => {
                    continue;
                }
                Ok(_) => return Ok(result),
            };
            let (expected, observed) = (expected.as_str(), state[*read].text.as_str());
            let names_others = CallId::mentioned_in(expected) != CallId::mentioned_in(observed);
            let is_final = match self.variation.as_ref().map(|reads| &reads[*read]) {
                // A record that the likeliest sequence lacks may have generated values.
                Some(Variation::None(known)) => {
                    names_others || CallId::mentioned_in(expected).is_subset(known)
                }
                Some(Variation::Values) => names_others,
                Some(Variation::Records) | None => false,
            };
            if is_final || samples.len() == SAMPLES {
                return Ok(result);
            }
        }
    }
}

fn variation(samples: &[Arc<[Snapshot]>], read: usize) -> Variation {
    let mut texts = samples.iter().map(|sample| sample[read].text.as_str());
    let first = texts.next().unwrap_or_default();
    if texts.clone().all(|text| text == first) {
        Variation::None(CallId::mentioned_in(first))
    } else if texts.all(|text| CallId::mentioned_in(text) == CallId::mentioned_in(first)) {
        Variation::Values
    } else {
        Variation::Records
    }
}

fn with_copies(sequence: &[usize], calls: &[usize], copies: usize) -> Sequence {
    let repeat = |call: &usize| vec![*call; if calls.contains(call) { copies } else { 1 }];
    sequence.iter().flat_map(repeat).collect()
}
