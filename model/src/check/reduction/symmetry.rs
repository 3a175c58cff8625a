//! Symmetry reduction: explores one of the states that differ by a permutation of operations.
//!
//! # Soundness
//!
//! Agents differ only in name, try the same workers in the same order, and change identical
//! resources. Permuting the operations throughout a state (agent, step and resource names, and the
//! intent hashes derived from them) therefore maps runs to runs and violations to violations,
//! provided that no step or invariant depends on those names.
//!
//! The search tests this premise on a sample of role steps. It repeats the first few steps of each
//! kind under a permutation, and requires the permuted result (see `step`). If that fails, for
//! example because operation ids derive from intent hashes, the search restarts without symmetry. A
//! test confirms on named designs that the sample agrees with checking every step.
//!
//! Workers are not symmetric, because every agent tries them in the same order.
//!
//! # Implementation
//!
//! The search compares only [fingerprints](super::fingerprint). The sampled steps permute a value
//! by replacing names in its serialized bytes, so a field added to a role is covered automatically.

use std::sync::RwLock;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::check::system::{System, agent_name, operation_name, resource_name, step_name};
use crate::intent::SealedIntent;
use crate::role::Actor;

/// The permutations of operations that preserve the system, except the identity.
pub(crate) struct Symmetry {
    permutations: Vec<Permutation>,
    /// Every intent created so far, with its images under the permutations.
    intents: RwLock<Vec<SealedIntent>>,
}

/// A permutation of operations.
pub(crate) struct Permutation {
    /// Its index among a value's fingerprints. Index 0 is the identity.
    number: usize,
    slots: Vec<usize>,
    names: Vec<Replacement>,
    /// The hash of each known intent, and that of its image.
    hashes: RwLock<Vec<Replacement>>,
}

/// A byte string and its replacement.
type Replacement = (Vec<u8>, Vec<u8>);

impl Symmetry {
    /// The trivial group, in which every state is its own representative.
    pub(crate) fn none() -> Self {
        Self { permutations: Vec::new(), intents: RwLock::default() }
    }

    pub(crate) fn of(system: &System) -> Self {
        let operations: Vec<u8> = (1..=system.bounds().operations).collect();
        let mut permutations: Vec<_> = orders(&operations)
            .into_iter()
            .filter(|images| *images != operations)
            .filter_map(|images| Permutation::new(system, &operations, &images))
            .collect();
        (1..).zip(&mut permutations).for_each(|(number, permutation)| permutation.number = number);
        Self { permutations, intents: RwLock::default() }
    }

    pub(crate) fn is_trivial(&self) -> bool {
        self.permutations.is_empty()
    }

    pub(crate) fn permutations(&self) -> &[Permutation] {
        &self.permutations
    }

    /// The image of a slot under the permutation with this number. Number 0 is the identity.
    pub(crate) fn slot_after(&self, number: usize, slot: usize) -> usize {
        number.checked_sub(1).map_or(slot, |index| self.permutations[index].slot(slot))
    }

    /// Registers a new intent and its images, so that their hashes can be permuted.
    pub(crate) fn learn(&self, intent: &SealedIntent) {
        if self.is_trivial() || self.intents.read().expect("lock is not poisoned").contains(intent)
        {
            return;
        }
        let images = self.permutations.iter().map(|p| permute_value(intent, &[&p.names]));
        let mut intents = self.intents.write().expect("lock is not poisoned");
        for intent in [intent.clone()].into_iter().chain(images) {
            if !intents.contains(&intent) {
                intents.push(intent);
            }
        }
    }

    /// The image of a string or digest under each permutation.
    pub(crate) fn permute_text(&self, text: &[u8]) -> Vec<Vec<u8>> {
        let permute = |permutation: &Permutation| {
            let mut bytes = text.to_vec();
            self.with_hashes(permutation, |hashes| {
                replace_all(&mut bytes, &[&permutation.names, hashes]);
            });
            bytes
        };
        self.permutations.iter().map(permute).collect()
    }

    /// The image of a value under `permutation`.
    pub(crate) fn permute<T: Serialize + DeserializeOwned>(
        &self,
        permutation: &Permutation,
        value: &T,
    ) -> T {
        self.with_hashes(permutation, |hashes| permute_value(value, &[&permutation.names, hashes]))
    }

    /// Calls `then` with the replacements for all known intent hashes.
    fn with_hashes<R>(
        &self,
        permutation: &Permutation,
        then: impl FnOnce(&[Replacement]) -> R,
    ) -> R {
        let intents = self.intents.read().expect("lock is not poisoned");
        let is_behind =
            permutation.hashes.read().expect("lock is not poisoned").len() != intents.len();
        if is_behind {
            let mut hashes = permutation.hashes.write().expect("lock is not poisoned");
            for intent in &intents[hashes.len()..] {
                let image: SealedIntent = permute_value(intent, &[&permutation.names]);
                let bytes = |intent: &SealedIntent| intent.hash().as_bytes().to_vec();
                hashes.push((bytes(intent), bytes(&image)));
            }
        }
        drop(intents);
        then(&permutation.hashes.read().expect("lock is not poisoned"))
    }
}

impl Permutation {
    /// Maps `operations[i]` to `images[i]`. Returns `None` if that induces no permutation of the
    /// resources.
    fn new(system: &System, operations: &[u8], images: &[u8]) -> Option<Self> {
        let mut resources: Vec<(u8, u8)> = Vec::new();
        let mut names = Vec::new();
        for (operation, image) in operations.iter().zip(images) {
            let (from, to) = (system.resource_of(*operation), system.resource_of(*image));
            let is_consistent = |&(a, b): &(u8, u8)| (a == from) == (b == to);
            if !resources.iter().all(is_consistent) {
                return None;
            }
            if !resources.contains(&(from, to)) {
                resources.push((from, to));
                names.push((resource_name(from), resource_name(to)));
            }
            names.push((agent_name(*operation), agent_name(*image)));
            names.push((step_name(*operation), step_name(*image)));
            names.push((operation_name(*operation), operation_name(*image)));
        }
        names.retain(|(from, to)| from != to);
        let slots = system
            .actors()
            .iter()
            .enumerate()
            .map(|(slot, actor)| match actor {
                // The agents come first, one per operation.
                Actor::Agent(_) => usize::from(images[slot]) - 1,
                _ => slot,
            })
            .collect();
        let names = names.into_iter().map(|(from, to)| (from.into(), to.into())).collect();
        Some(Self { number: 0, slots, names, hashes: RwLock::default() })
    }

    pub(crate) fn number(&self) -> usize {
        self.number
    }

    /// The image of a slot.
    pub(crate) fn slot(&self, slot: usize) -> usize {
        self.slots[slot]
    }
}

fn permute_value<T: Serialize + DeserializeOwned>(value: &T, replacements: &[&[Replacement]]) -> T {
    let mut bytes = postcard::to_vec(value).expect("states are serializable");
    replace_all(&mut bytes, replacements);
    postcard::from_bytes(&bytes).expect("names of one kind have the same length")
}

fn replace_all(bytes: &mut [u8], replacements: &[&[Replacement]]) {
    let mut index = 0;
    while let Some(rest) = bytes.get(index..) {
        let found = replacements
            .iter()
            .flat_map(|replacements| replacements.iter())
            .find(|(from, _)| rest.starts_with(from));
        match found {
            Some((from, to)) => {
                bytes[index..index + from.len()].copy_from_slice(to);
                index += from.len();
            }
            None => index += 1,
        }
    }
}

fn orders(items: &[u8]) -> Vec<Vec<u8>> {
    if items.is_empty() {
        return vec![Vec::new()];
    }
    let mut all = Vec::new();
    for (index, first) in items.iter().enumerate() {
        let mut rest = items.to_vec();
        rest.remove(index);
        for mut order in orders(&rest) {
            order.insert(0, *first);
            all.push(order);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;
    use crate::check::bounds::{Bounds, Budget};
    use crate::check::cache::SpaceCache;
    use crate::check::space::Space;
    use crate::check::successors::Successors;
    use crate::check::{Assumptions, Reductions};
    use crate::design::Design;

    fn permutations(operations: u8, resources: u8) -> usize {
        let bounds = Bounds { resources, operations, ..Bounds::default() };
        Symmetry::of(&System::new(&Design::default(), &bounds)).permutations.len()
    }

    #[test]
    fn permutations_preserve_resource_sharing() {
        assert_eq!(permutations(1, 1), 0);
        assert_eq!(permutations(2, 1), 1);
        assert_eq!(permutations(3, 1), 5);
        assert_eq!(permutations(2, 2), 1);
        // The first and third operations share a resource.
        assert_eq!(permutations(3, 2), 1);
    }

    #[test]
    fn a_swap_is_its_own_inverse() {
        let bounds = Bounds { operations: 2, resources: 2, ..Bounds::default() };
        let system = System::new(&Design::default(), &bounds);
        let symmetry = Symmetry::of(&system);
        let permutation = &symmetry.permutations()[0];
        let first = system.fresh(0);
        let permuted = symmetry.permute(permutation, &first);
        assert_eq!(permuted, system.fresh(1));
        assert_eq!(symmetry.permute(permutation, &permuted), first);
    }

    /// Whether a search that checks this many steps of each kind finds the operations symmetric.
    fn are_symmetric(design: &Design, bounds: &Bounds, symmetry_checks_max: usize) -> bool {
        let reductions = Reductions { symmetry: true, ..Reductions::none() };
        let mut space = Space::new(System::new(design, bounds), reductions, Assumptions::none());
        space.symmetry_checks_max = symmetry_checks_max;
        let mut cache = SpaceCache::new(&space);
        let initial = cache.initial().unwrap();
        let mut seen = HashSet::from([cache.fingerprint(&initial)]);
        let mut open = vec![initial];
        let mut successors = Successors::default();
        while let Some(state) = open.pop().filter(|_| !space.is_asymmetric()) {
            cache.expand(&state, &mut successors);
            let fresh = successors.iter().filter_map(|(_, successor)| successor);
            open.extend(
                fresh.filter(|next| seen.insert(cache.fingerprint(next))).map(<[u32]>::to_vec),
            );
        }
        !space.is_asymmetric()
    }

    /// One design depends on names in only one kind of step: a fence that aborts two writes at
    /// once. `HOLDOVER_TABLES=1` tests every named design.
    #[test]
    fn sampled_steps_detect_the_same_asymmetries_as_all_steps() {
        let bounds = Bounds { attempts_max: 1, is_conditional: false, ..Bounds::default() };
        let is_exhaustive = std::env::var_os("HOLDOVER_TABLES").is_some();
        for (name, _) in crate::design::NAMED {
            let expected = !["check-after-write", "json-rpc-id"].contains(name);
            if is_exhaustive || !expected || *name == "push-before-ready" {
                let design = Design::named(name).unwrap();
                let bounds = bounds.clone().with(Budget::Expiries, 1);
                for symmetry_checks_max in [5, usize::MAX] {
                    let found = are_symmetric(&design, &bounds, symmetry_checks_max);
                    assert_eq!(found, expected, "{name}, of {symmetry_checks_max} steps");
                }
            }
        }
    }
}
