//! State fingerprints that are invariant under permutation of operations.
//!
//! Each interned value has a cached [fingerprint](super::pattern) per permutation. Summing them
//! gives the state's fingerprint under each permutation, and the minimum identifies its orbit. No
//! canonical state is built: the search continues from the first member that it reaches. See
//! [`symmetry`](super::symmetry) for soundness.

use std::ops::Range;

use serde::Serialize;

use crate::check::intern::mix;
use crate::check::reduction::pattern::{Names, Pattern};
use crate::check::space::{LINK_BITS, NONE, Space, fingerprint};

/// A cache of the fingerprints of interned values.
#[derive(Default)]
pub(crate) struct Fingerprints {
    components: Table,
    monitors: Table,
    letters: Table,
    names: Names,
}

/// Consecutive fingerprints for each interned value, or zeros if not yet computed.
#[derive(Default)]
struct Table(Vec<u64>);

impl Table {
    /// Adds the fingerprints of value `number` to `sums`, rotated by `rotation`.
    #[inline]
    fn add(
        &mut self,
        number: u32,
        rotation: u32,
        sums: &mut [u64],
        compute: impl FnOnce(&mut [u64]),
    ) {
        let start = number as usize * sums.len();
        let range = start..start + sums.len();
        if self.0.get(start).is_none_or(|first| *first == 0) {
            self.fill(range.clone(), compute);
        }
        for (sum, fingerprint) in sums.iter_mut().zip(&self.0[range]) {
            *sum = sum.wrapping_add(fingerprint.rotate_left(rotation));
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

impl Fingerprints {
    /// The fingerprint of a state's orbit. Never 0.
    pub(crate) fn fingerprint(&mut self, space: &Space, state: &[u32]) -> u64 {
        match space.symmetry.permutations().len() {
            0 => fingerprint(state),
            // Two and three operations are common, and faster with a constant length.
            1 => self.minimum(space, state, [0; 2]),
            5 => self.minimum(space, state, [0; 6]),
            others => self.minimum(space, state, vec![0; others + 1]),
        }
    }

    /// The fingerprints of any value, one per permutation.
    pub(crate) fn of(&mut self, space: &Space, value: &impl Serialize) -> Vec<u64> {
        Pattern::of(&space.symmetry, &mut self.names, value).fingerprints().collect()
    }

    /// The minimum of a state's fingerprints. `sums` is scratch space, one word per permutation.
    fn minimum(&mut self, space: &Space, state: &[u32], mut sums: impl AsMut<[u64]>) -> u64 {
        let (Self { components, monitors, letters, names }, sums) = (self, sums.as_mut());
        let (slots, head) = (space.slots(), space.head());
        let (monitor, remaining, backup) = (state[slots], state[slots + 1], state[slots + 2]);
        sums.fill(mix(remaining.into(), state.len() as u64));
        // The rotation of a value's prints encodes its position in the state.
        let live = state[..slots].iter().map(|number| (*number, 0));
        for (number, rotation) in live.chain((backup != NONE).then_some((backup, 1))) {
            components.add(number, rotation, sums, |fingerprints| {
                write(fingerprints, space, names, &*space.components.value(number));
            });
        }
        monitors.add(monitor, 2, sums, |fingerprints| {
            write(fingerprints, space, names, &*space.monitors.value(monitor));
        });
        let mut rotation = 0;
        for (index, letter) in state.iter().enumerate().skip(head) {
            // On an ordered link, a message's position is part of the state.
            let is_next = index > head && space.rank(state[index - 1]) == space.rank(*letter);
            rotation = if is_next { rotation + 1 } else { 3 };
            letters.add(letter >> LINK_BITS, rotation, sums, |fingerprints| {
                write_letter(fingerprints, space, names, *letter);
            });
        }
        let minimum = sums.iter().map(|sum| mix(*sum, 0x2545_f491_4f6c_dd1d)).min();
        mix(minimum.expect("the identity is always included"), 0x9e6c_63d0_876a_3f6b).max(1)
    }
}

fn write(fingerprints: &mut [u64], space: &Space, names: &mut Names, value: &impl Serialize) {
    let pattern = Pattern::of(&space.symmetry, names, value);
    fingerprints.iter_mut().zip(pattern.fingerprints()).for_each(|(entry, value)| *entry = value);
}

fn write_letter(fingerprints: &mut [u64], space: &Space, names: &mut Names, number: u32) {
    let letter = space.letter(number);
    write(fingerprints, space, names, &(&letter.message, letter.is_held_back));
    for (permutation, fingerprint) in fingerprints.iter_mut().enumerate() {
        let [from, to] = [letter.from, letter.to]
            .map(|slot| space.symmetry.slot_after(permutation, slot.into()) as u64);
        *fingerprint = mix(mix(*fingerprint, from), to).max(1);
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
    fn fingerprints_equal_those_of_permuted_values() {
        let bounds = Bounds { operations: 3, ..Bounds::default() };
        let system = System::new(&Design::default(), &bounds);
        let space = Space::new(system, Reductions::all(), Assumptions::none());
        let (symmetry, mut fingerprints) = (&space.symmetry, Fingerprints::default());
        // Covers both a list and a map sorted by name.
        let agents: Vec<_> = (0..3).map(|slot| space.system.fresh(slot)).collect();
        let named: std::collections::BTreeMap<_, _> =
            [("agent-1", 7), ("agent-3", 9)].map(|(name, n)| (name.to_owned(), n)).into();
        let value = (agents, named);
        let expected = fingerprints.of(&space, &value);
        for permutation in symmetry.permutations() {
            let permuted = symmetry.permute(permutation, &value);
            assert_ne!(permuted, value);
            assert_eq!(fingerprints.of(&space, &permuted)[0], expected[permutation.number()]);
        }
        let different = expected.iter().collect::<std::collections::BTreeSet<_>>();
        assert_eq!(different.len(), 6);
    }
}
