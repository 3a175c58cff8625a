//! What a run with a burst of late writes has in common with its *control*, in which the worker stops before that burst.
//!
//! Both read their keys at the same time. Runs are deterministic, so a call that both receive at the same time has not
//! made them differ. A burst may delay other calls, though, and one that has only moved may still explain a difference.

use crate::history::History;
use crate::operation::Operation;

/// The calls that arrive from the start of a burst until the keys have been read.
#[derive(Default)]
pub(super) struct Control<'a> {
    without: Vec<&'a Operation>,
    with: Vec<&'a Operation>,
}

impl<'a> Control<'a> {
    pub(super) fn of(runs: [&'a History; 2], start_ns: u64) -> Self {
        let [without, with] = runs.map(|run| {
            let is_recent = |call: &&Operation| call.is_work && call.end_ns() >= start_ns;
            run.operations.iter().filter(is_recent).collect()
        });
        Self { without, with }
    }

    /// Whether the control also has a call, at any time.
    pub(super) fn repeats(&self, call: &Operation) -> bool {
        self.without.iter().any(|other| are_alike(call, other))
    }

    /// Whether both runs have a call at its own time.
    pub(super) fn cancels(&self, call: &Operation) -> bool {
        has_on_time(&self.without, call) && has_on_time(&self.with, call)
    }

    /// The calls of the control that the burst has moved or prevented.
    pub(super) fn disturbed_calls(&self) -> impl Iterator<Item = &'a Operation> {
        self.without.iter().copied().filter(|call| !has_on_time(&self.with, call))
    }
}

fn are_alike(one: &Operation, other: &Operation) -> bool {
    one.host.name == other.host.name
        && one.peer_name() == other.peer_name()
        && one.sent == other.sent
}

fn has_on_time(calls: &[&Operation], call: &Operation) -> bool {
    calls
        .iter()
        .any(|one| one.delivery.arrived_ns == call.delivery.arrived_ns && are_alike(one, call))
}
