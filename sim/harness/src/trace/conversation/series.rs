//! Grouping of calls into transactions, and into series that repeat one request with one response.

use std::collections::BTreeMap;

use holdover_history::transactions;

use super::effect_ns;
use crate::wire::{Call, ResponseClass};

/// Fewer equal writes than this may be a duplicate rather than a heartbeat, so each is shown.
const WRITES_MIN: usize = 4;

#[derive(Default)]
pub(super) struct Series {
    transactions: Vec<Vec<usize>>,
    /// For each call, its index in `transactions`.
    transaction_of: Vec<usize>,
    /// The later calls of each series, by its first one.
    repeats: BTreeMap<usize, Vec<usize>>,
    first_of: Vec<usize>,
    /// For each call, the latest earlier one with the same ends and request.
    previous: Vec<Option<usize>>,
}

impl Series {
    pub(super) fn of(calls: &[Call]) -> Self {
        let mut series = Self { first_of: (0..calls.len()).collect(), ..Self::default() };
        series.find_transactions(calls);
        let mut latest = BTreeMap::new();
        let mut latest_with_values = BTreeMap::new();
        for (index, call) in calls.iter().enumerate() {
            let previous = latest.insert((&call.client, &call.server, &call.request), index);
            // A poll may cycle through several keys, each with its own response.
            let same = latest_with_values.insert((&call.client, &call.server, &call.data), index);
            let previous = same.or(previous);
            series.previous.push(previous);
            if let Some(previous) = previous
                && has_same_outcome(&calls[previous], call)
                && !(has_effect(call) && series.overlaps(calls, previous, index))
            {
                series.first_of[index] = series.first_of[previous];
                series.repeats.entry(series.first_of[index]).or_default().push(index);
            }
        }
        let Self { repeats, first_of, .. } = &mut series;
        repeats.retain(|first, later| {
            let is_series = !has_effect(&calls[*first]) || later.len() + 1 >= WRITES_MIN;
            for index in later.iter().filter(|_| !is_series) {
                first_of[*index] = *index;
            }
            is_series
        });
        series
    }

    fn find_transactions(&mut self, calls: &[Call]) {
        self.transactions =
            transactions(calls.iter().map(|call| (call.connection, call.is_uncommitted)));
        self.transaction_of = vec![0; calls.len()];
        for (number, transaction) in self.transactions.iter().enumerate() {
            for index in transaction {
                self.transaction_of[*index] = number;
            }
        }
    }

    /// Whether a call's transaction began before that of an earlier call had ended.
    fn overlaps(&self, calls: &[Call], earlier: usize, later: usize) -> bool {
        let (earlier, later) = (self.transaction(earlier), self.transaction(later));
        calls[earlier[0]].connection != calls[later[0]].connection
            && effect_ns(&calls[earlier[earlier.len() - 1]]) >= calls[later[0]].sent_ns
    }

    pub(super) fn transaction(&self, index: usize) -> &[usize] {
        &self.transactions[self.transaction_of[index]]
    }

    pub(super) fn repeats(&self, index: usize) -> &[usize] {
        self.repeats.get(&index).map_or(&[], Vec::as_slice)
    }

    pub(super) fn first(&self, index: usize) -> usize {
        self.first_of[index]
    }

    pub(super) fn previous(&self, index: usize) -> Option<usize> {
        self.previous[index]
    }
}

/// Whether a call has changed data, as far as its response tells.
pub(super) fn has_effect(call: &Call) -> bool {
    let has_succeeded =
        call.response.as_ref().is_some_and(|sent| sent.class == ResponseClass::Success);
    call.request.writes && has_succeeded
}

pub(super) fn has_same_outcome(one: &Call, other: &Call) -> bool {
    let outcome = |call: &'_ Call| {
        let responses = [&call.response, &call.received];
        let contents =
            responses.map(|response| response.as_ref().map(|one| (one.kind.clone(), one.content)));
        (contents, call.arrived_ns.is_some())
    };
    outcome(one) == outcome(other)
}
