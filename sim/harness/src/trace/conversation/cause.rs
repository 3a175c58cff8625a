//! Causes: the request whose outcome an event of the evidence reports.

use super::routine::Habit;
use super::{Conversation, effect_ns};
use crate::rule::clues::Clues;
use crate::run::behind::Behind;
use crate::world::Record;

/// An event that follows a heartbeat later than this does not report it.
const REACTION_NS_MAX: u64 = 500_000_000;

impl Conversation {
    /// The causes of some events, in the order of the events.
    pub(super) fn causes_of<'a>(
        &self,
        evidence: impl DoubleEndedIterator<Item = &'a Record>,
        clues: &Clues,
    ) -> Vec<usize> {
        let mut causes = Vec::new();
        // Two events that follow each other closely are the ends of two transactions.
        for record in evidence.rev() {
            let Some(last) = self.last_call(record, &causes) else { continue };
            let is_heartbeat = self.routine.habit(last) == Some(Habit::Heartbeat);
            if is_heartbeat && effect_ns(&self.calls[last]) + REACTION_NS_MAX < record.at_ns {
                continue;
            }
            causes.push(last);
            causes.extend(self.observed_write(last, clues).filter(|write| !causes.contains(write)));
        }
        causes.reverse();
        causes
    }

    /// The last statement before an event that its host has sent or served, outside the transactions of
    /// the `taken` calls.
    fn last_call(&self, record: &Record, taken: &[usize]) -> Option<usize> {
        Behind::new(record, &self.calls).latest_first().find_map(|last| {
            let transaction = self.transaction(last);
            let mut statements = transaction
                .iter()
                .copied()
                .filter(|index| *index <= last && self.calls[*index].request.is_work());
            let write = statements.clone().rfind(|index| self.calls[*index].request.writes);
            write
                .or(statements.next_back())
                .filter(|_| !taken.iter().any(|other| transaction.contains(other)))
        })
    }

    /// If a call only reads, the latest write that it may have seen.
    fn observed_write(&self, read: usize, clues: &Clues) -> Option<usize> {
        let read = Some(&self.calls[read]).filter(|read| !read.request.writes)?;
        let writes = self.calls.iter().enumerate().filter(|(index, call)| {
            let has_other_target = [call, read].iter().all(|one| !one.request.target.is_empty())
                && call.request.target != read.request.target;
            call.server == read.server
                && call.request.writes
                && call.response.is_some()
                && effect_ns(call) <= effect_ns(read)
                && !has_other_target
                && self.first_of_series(*index) == *index
                && clues.occur_in(&call.data)
        });
        writes.max_by_key(|(_, call)| effect_ns(call)).map(|(index, _)| index)
    }
}
