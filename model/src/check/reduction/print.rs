//! Symmetry on numbers: states that differ only in which operation is which have one fingerprint.
//!
//! What is exchanged, and why that is sound, is said in [`symmetry`](super::symmetry). Of each value its
//! [prints](super::pattern) are remembered, one for each exchange. Added up over a state they are the
//! prints of the state, and the least of these is the same for all its counterparts. So no counterpart is
//! ever made, and the search goes on from whichever it has met first.

use std::ops::Range;

use serde::Serialize;

use crate::check::intern::mix;
use crate::check::reduction::pattern::{Names, Pattern};
use crate::check::space::{LINK_BITS, NONE, Space, fingerprint};

/// The prints of values, as far as they are known.
#[derive(Default)]
pub(crate) struct Prints {
    components: Table,
    monitors: Table,
    letters: Table,
    names: Names,
}

/// Prints by number: those of one value stand together, and are 0 until they are known.
#[derive(Default)]
struct Table(Vec<u64>);

impl Table {
    /// Adds the prints of a number to `sums`, rotated by `turns`.
    #[inline]
    fn add(&mut self, number: u32, turns: u32, sums: &mut [u64], compute: impl FnOnce(&mut [u64])) {
        let start = number as usize * sums.len();
        let range = start..start + sums.len();
        if self.0.get(start).is_none_or(|first| *first == 0) {
            self.fill(range.clone(), compute);
        }
        for (sum, print) in sums.iter_mut().zip(&self.0[range]) {
            *sum = sum.wrapping_add(print.rotate_left(turns));
        }
    }

    #[cold]
    fn fill(&mut self, range: Range<usize>, compute: impl FnOnce(&mut [u64])) {
        if range.end > self.0.len() {
            self.0.resize(2 * range.end, 0);
        }
        compute(&mut self.0[range]);
    }
}

impl Prints {
    /// 64 bits that stand for a state and for all its counterparts. Never 0.
    pub(crate) fn fingerprint(&mut self, space: &Space, state: &[u32]) -> u64 {
        match space.symmetry.permutations().len() {
            0 => fingerprint(state),
            // Two and three operations are common, and faster with a constant length.
            1 => self.least(space, state, [0; 2]),
            5 => self.least(space, state, [0; 6]),
            others => self.least(space, state, vec![0; others + 1]),
        }
    }

    /// The prints of any value.
    pub(crate) fn of(&mut self, space: &Space, value: &impl Serialize) -> Vec<u64> {
        Pattern::of(&space.symmetry, &mut self.names, value).prints().collect()
    }

    /// The least print of a state. `sums` has room for all of them.
    fn least(&mut self, space: &Space, state: &[u32], mut sums: impl AsMut<[u64]>) -> u64 {
        let (Self { components, monitors, letters, names }, sums) = (self, sums.as_mut());
        let (slots, head) = (space.slots(), space.head());
        let (monitor, purse, backup) = (state[slots], state[slots + 1], state[slots + 2]);
        sums.fill(mix(purse.into(), state.len() as u64));
        // The rotation of a value's prints encodes its position in the state.
        let live = state[..slots].iter().map(|number| (*number, 0));
        for (number, turns) in live.chain((backup != NONE).then_some((backup, 1))) {
            components.add(number, turns, sums, |prints| {
                write(prints, space, names, &*space.components.value(number));
            });
        }
        monitors.add(monitor, 2, sums, |prints| {
            write(prints, space, names, &*space.monitors.value(monitor));
        });
        let mut turns = 0;
        for (place, letter) in state.iter().enumerate().skip(head) {
            // Where messages keep their order, it counts.
            let is_next = place > head && space.rank(state[place - 1]) == space.rank(*letter);
            turns = if is_next { turns + 1 } else { 3 };
            letters.add(letter >> LINK_BITS, turns, sums, |prints| {
                write_letter(prints, space, names, *letter);
            });
        }
        let least = sums.iter().map(|sum| mix(*sum, 0x2545_f491_4f6c_dd1d)).min();
        mix(least.expect("a state has a print of its own"), 0x9e6c_63d0_876a_3f6b).max(1)
    }
}

fn write(prints: &mut [u64], space: &Space, names: &mut Names, value: &impl Serialize) {
    let pattern = Pattern::of(&space.symmetry, names, value);
    prints.iter_mut().zip(pattern.prints()).for_each(|(place, print)| *place = print);
}

fn write_letter(prints: &mut [u64], space: &Space, names: &mut Names, number: u32) {
    let letter = space.letter(number);
    write(prints, space, names, &(&letter.message, letter.is_held_back));
    for (exchange, print) in prints.iter_mut().enumerate() {
        let [from, to] = [letter.from, letter.to]
            .map(|slot| space.symmetry.slot_after(exchange, slot.into()) as u64);
        *print = mix(mix(*print, from), to).max(1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::bounds::Bounds;
    use crate::check::system::System;
    use crate::check::{Assumptions, Reductions};
    use crate::design::Design;

    #[test]
    fn prints_are_those_of_the_values_with_their_operations_exchanged() {
        let bounds = Bounds { operations: 3, ..Bounds::default() };
        let system = System::new(&Design::default(), &bounds);
        let space = Space::new(system, Reductions::all(), Assumptions::none());
        let (symmetry, mut prints) = (&space.symmetry, Prints::default());
        // In a map that is sorted by names, and in a list.
        let agents: Vec<_> = (0..3).map(|slot| space.system.fresh(slot)).collect();
        let named: std::collections::BTreeMap<_, _> =
            [("agent-1", 7), ("agent-3", 9)].map(|(name, n)| (name.to_owned(), n)).into();
        let value = (agents, named);
        let expected = prints.of(&space, &value);
        for permutation in symmetry.permutations() {
            let exchanged = symmetry.exchange(permutation, &value);
            assert_ne!(exchanged, value);
            assert_eq!(prints.of(&space, &exchanged)[0], expected[permutation.number()]);
        }
        let different = expected.iter().collect::<std::collections::BTreeSet<_>>();
        assert_eq!(different.len(), 6);
    }
}
