//! The event queue.
//!
//! Events at the same instant are ordered by a sequence number, which makes the order total and
//! every run repeatable. Manual faults come [last](Last), because the test injects them after the
//! instant has passed.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// A queue ordered by time, then by insertion.
#[derive(Debug)]
pub(super) struct Queue<T> {
    heap: BinaryHeap<Reverse<Entry>>,
    /// The events. They can be large, so the heap moves only their indices.
    slots: Vec<Option<T>>,
    /// The indices of vacant slots.
    free: Vec<usize>,
    next_sequence: u64,
}

/// An event's time, unique sequence number and slot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Entry {
    at_ns: u64,
    sequence: u64,
    slot: usize,
}

/// The order of events that follow all others at their instant: fault ends, then fault starts.
#[derive(Clone, Copy)]
pub(super) enum Last {
    Ends = 1,
    Begins = 2,
}

/// The first sequence number of such events.
const LAST: u64 = 1 << 62;

/// A group of events that are all handled before the hosts run again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Batch {
    pub(super) at_ns: u64,
    is_last: bool,
}

impl<T> Queue<T> {
    pub(super) fn new() -> Self {
        Self { heap: BinaryHeap::new(), slots: Vec::new(), free: Vec::new(), next_sequence: 0 }
    }

    pub(super) fn push(&mut self, at_ns: u64, event: T) {
        self.push_from(0, at_ns, event);
    }

    /// Like [`push`](Self::push), but after all ordinary events of the instant.
    pub(super) fn push_last(&mut self, at_ns: u64, last: Last, event: T) {
        self.push_from(last as u64 * LAST, at_ns, event);
    }

    fn push_from(&mut self, first_sequence: u64, at_ns: u64, event: T) {
        let sequence = first_sequence + self.next_sequence;
        self.next_sequence += 1;
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        self.slots[slot] = Some(event);
        self.heap.push(Reverse(Entry { at_ns, sequence, slot }));
    }

    /// The next batch.
    pub(super) fn next(&self) -> Option<Batch> {
        let Reverse(Entry { at_ns, sequence, .. }) = *self.heap.peek()?;
        Some(Batch { at_ns, is_last: sequence >= LAST })
    }

    /// All scheduled events, in no particular order.
    pub(super) fn iter(&self) -> impl Iterator<Item = &T> {
        self.slots.iter().flatten()
    }

    /// The time of the first matching event.
    pub(super) fn earliest_ns(&self, is_match: impl Fn(&T) -> bool) -> Option<u64> {
        let entries = self.heap.iter().map(|Reverse(entry)| entry);
        let matching =
            entries.filter(|entry| self.slots[entry.slot].as_ref().is_some_and(&is_match));
        matching.map(|entry| entry.at_ns).min()
    }

    /// Takes the next event of `batch`.
    pub(super) fn pop(&mut self, batch: Batch) -> Option<T> {
        if self.next() != Some(batch) {
            return None;
        }
        let Reverse(entry) = self.heap.pop()?;
        self.take_at(entry.slot)
    }

    fn take_at(&mut self, slot: usize) -> Option<T> {
        self.free.push(slot);
        self.slots[slot].take()
    }

    /// Removes the matching events, and returns them in order with their times.
    pub(super) fn take(&mut self, is_match: impl Fn(&T) -> bool) -> Vec<(u64, T)> {
        if !self.iter().any(&is_match) {
            return Vec::new();
        }
        let entries = std::mem::take(&mut self.heap).into_sorted_vec();
        let (taken, others): (Vec<_>, Vec<_>) = entries
            .into_iter()
            .partition(|Reverse(entry)| self.slots[entry.slot].as_ref().is_some_and(&is_match));
        self.heap = others.into();
        // The sorted entries are latest first.
        let taken = taken.into_iter().rev();
        taken.filter_map(|Reverse(entry)| Some((entry.at_ns, self.take_at(entry.slot)?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_earliest_comes_first_and_ties_keep_their_order() {
        let mut queue = Queue::new();
        queue.push_last(5, Last::Begins, "f");
        queue.push_last(5, Last::Ends, "e");
        for (at_ns, name) in [(5, "c"), (1, "a"), (5, "d"), (3, "b"), (6, "g")] {
            queue.push(at_ns, name);
        }
        let mut batches = Vec::new();
        while let Some(batch) = queue.next() {
            batches.push(std::iter::from_fn(|| queue.pop(batch)).collect::<String>());
        }
        assert_eq!(batches, ["a", "b", "cd", "ef", "g"]);
    }

    #[test]
    fn take_returns_matches_in_order_and_keeps_the_rest() {
        let mut queue = Queue::new();
        for (at_ns, number) in [(5, 4), (1, 1), (3, 2), (3, 3), (9, 6), (7, 5)] {
            queue.push(at_ns, number);
        }
        assert_eq!(queue.take(|number| number % 2 == 0), [(3, 2), (5, 4), (9, 6)]);
        assert_eq!(queue.take(|number| *number < 9), [(1, 1), (3, 3), (7, 5)]);
        assert_eq!(queue.next(), None);
    }
}
