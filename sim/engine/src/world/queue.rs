//! What will happen and when, in one total order.
//!
//! Two things at the same instant happen in the order in which they were scheduled: that
//! sequence number is what makes the order total, and with it every run repeatable. Only what
//! somebody does by hand, who has let the instant pass, comes [last](Last).

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// A queue of happenings, ordered by time, then by when they were scheduled.
#[derive(Debug)]
pub(super) struct Queue<T> {
    /// The earliest first.
    heap: BinaryHeap<Reverse<Entry>>,
    /// What happens, each at its place. What is ordered is moved again and again, and this can be large.
    things: Vec<Option<T>>,
    /// Places without a thing.
    free: Vec<usize>,
    next_sequence: u64,
}

/// When something happens, and at which place it is. No two have the same sequence number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Entry {
    at_ns: u64,
    sequence: u64,
    place: usize,
}

/// What happens when all else of its instant has: first what ends, then what begins.
#[derive(Clone, Copy)]
pub(super) enum Last {
    Ends = 1,
    Begins = 2,
}

/// Sequence numbers from here on are of what happens last.
const LAST: u64 = 1 << 62;

/// All that happens before the hosts are run again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Batch {
    pub(super) at_ns: u64,
    is_last: bool,
}

impl<T> Queue<T> {
    pub(super) fn new() -> Self {
        Self { heap: BinaryHeap::new(), things: Vec::new(), free: Vec::new(), next_sequence: 0 }
    }

    pub(super) fn push(&mut self, at_ns: u64, what: T) {
        self.push_from(0, at_ns, what);
    }

    /// The same for what comes last at its instant.
    pub(super) fn push_last(&mut self, at_ns: u64, last: Last, what: T) {
        self.push_from(last as u64 * LAST, at_ns, what);
    }

    fn push_from(&mut self, first_sequence: u64, at_ns: u64, what: T) {
        let sequence = first_sequence + self.next_sequence;
        self.next_sequence += 1;
        let place = self.free.pop().unwrap_or_else(|| {
            self.things.push(None);
            self.things.len() - 1
        });
        self.things[place] = Some(what);
        self.heap.push(Reverse(Entry { at_ns, sequence, place }));
    }

    /// What happens next.
    pub(super) fn next(&self) -> Option<Batch> {
        let Reverse(Entry { at_ns, sequence, .. }) = *self.heap.peek()?;
        Some(Batch { at_ns, is_last: sequence >= LAST })
    }

    /// Everything that is to happen, in no order.
    pub(super) fn iter(&self) -> impl Iterator<Item = &T> {
        self.things.iter().flatten()
    }

    /// Takes the next thing of this batch.
    pub(super) fn pop(&mut self, batch: Batch) -> Option<T> {
        if self.next() != Some(batch) {
            return None;
        }
        let Reverse(entry) = self.heap.pop()?;
        self.take_at(entry.place)
    }

    fn take_at(&mut self, place: usize) -> Option<T> {
        self.free.push(place);
        self.things[place].take()
    }

    /// Takes out all that is to happen and that `is_it` is true of, in order, with when it was to be.
    pub(super) fn take(&mut self, is_it: impl Fn(&T) -> bool) -> Vec<(u64, T)> {
        if !self.iter().any(&is_it) {
            return Vec::new();
        }
        let entries = std::mem::take(&mut self.heap).into_sorted_vec();
        let (taken, others): (Vec<_>, Vec<_>) = entries
            .into_iter()
            .partition(|Reverse(entry)| self.things[entry.place].as_ref().is_some_and(&is_it));
        self.heap = others.into();
        // The last is the first in what was sorted.
        let taken = taken.into_iter().rev();
        taken.filter_map(|Reverse(entry)| Some((entry.at_ns, self.take_at(entry.place)?))).collect()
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
    fn what_is_taken_out_comes_in_order_and_the_rest_stays() {
        let mut queue = Queue::new();
        for (at_ns, number) in [(5, 4), (1, 1), (3, 2), (3, 3), (9, 6), (7, 5)] {
            queue.push(at_ns, number);
        }
        assert_eq!(queue.take(|number| number % 2 == 0), [(3, 2), (5, 4), (9, 6)]);
        assert_eq!(queue.take(|number| *number < 9), [(1, 1), (3, 3), (7, 5)]);
        assert_eq!(queue.next(), None);
    }
}
