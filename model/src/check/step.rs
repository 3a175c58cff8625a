//! Memoized steps of a single role.

use std::hash::{Hash, Hasher};
use std::mem::discriminant;

use serde::Serialize;

use crate::check::cache::{LocalStep, Outcome, SpaceCache, narrow_index};
use crate::check::component::{Component, Input, Step};
use crate::check::intern::{QuickHasher, QuickMap};
use crate::check::reduction::symmetry::Permutation;
use crate::check::space::{InputNumber, Letter};
use crate::design::setting::SettingSet;
use crate::role::Message;
use crate::unordered::Unordered;

impl InputNumber {
    /// Packs a component and an input into one key. Memory runs out long before 2^30 components.
    fn key(self, component: u32) -> u64 {
        let (kind, number) = match self {
            Self::Start => (0, 0),
            Self::Restore(backup) => (1, backup),
            Self::Letter(letter) => (2, letter),
            Self::Signal(signal) => (3, signal),
        };
        u64::from(component) << 34 | kind << 32 | u64::from(number)
    }
}

/// The result of a step, ignoring the order of its messages and events.
fn result_of(step: &Step) -> impl Serialize {
    (&step.component, Unordered(&step.sends), Unordered(&step.events))
}

impl<'a> SpaceCache<'a> {
    /// Returns the result of one role's step, computing it on first use.
    pub(crate) fn step(
        &mut self,
        slot: usize,
        component: u32,
        tick: u8,
        input: InputNumber,
    ) -> Outcome {
        if let Some(outcome) = self.cached_step(component, tick, input) {
            return outcome;
        }
        self.compute(slot, component, tick, input)
    }

    fn cached_step(&self, component: u32, tick: u8, input: InputNumber) -> Option<Outcome> {
        self.steps.get(usize::from(tick))?.get(&input.key(component)).copied()
    }

    fn compute(&mut self, slot: usize, number: u32, tick: u8, input: InputNumber) -> Outcome {
        let space = self.space;
        let (key, time) = (input.key(number), usize::from(tick));
        let local = (slot, number, tick, input);
        let input = space.input(input);
        let component = space.components.value(number);
        let step = space.system.step(slot, &component, tick, &input);
        self.asked = self.asked.or(step.asked);
        for (_, message) in &step.sends {
            if let Message::Perform { intent, .. } | Message::Claim { intent, .. } = message {
                space.symmetry.learn(intent);
            }
        }
        if let Some(permutation) = self.next_symmetry_check(&input, &step) {
            self.check_symmetry(permutation, slot, &component, tick, &input, &step);
        }
        let start = self.sends.len();
        for (index, (to, message)) in step.sends.into_iter().enumerate() {
            let Some(to) = space.system.slot(&to) else { continue };
            let as_slot = |slot| u8::try_from(slot).expect("slots fit in four bits");
            let is_held_back = space.marks_held_back && index >= step.prompt;
            let letter = Letter { from: as_slot(slot), to: as_slot(to), message, is_held_back };
            self.sends.push(space.letter_number(letter));
        }
        let outcome = Outcome {
            component: space.components.number(step.component),
            events: space.events_number(step.events),
            sends: narrow_index(start),
            sends_count: narrow_index(self.sends.len() - start),
        };
        if time >= self.steps.len() {
            self.steps.resize_with(time + 1, QuickMap::default);
        }
        self.steps[time].insert(key, outcome);
        self.asked_by_step.push((step.asked, local));
        outcome
    }

    /// Returns the permutation under which to check a step for symmetry, unless enough steps of its
    /// kind have been checked.
    ///
    /// A kind approximates a code path: the type of input, the settings read, and the types of the
    /// messages and events produced.
    fn next_symmetry_check(&mut self, input: &Input, step: &Step) -> Option<&'a Permutation> {
        let permutations = self.space.symmetry.permutations();
        if permutations.is_empty() {
            return None;
        }
        let mut kind = QuickHasher::default();
        discriminant(input).hash(&mut kind);
        match input {
            Input::Message { message, .. } => message.kind().hash(&mut kind),
            Input::Signal(signal) => discriminant(signal).hash(&mut kind),
            Input::Start | Input::Restore(_) => {}
        }
        step.asked.hash(&mut kind);
        step.sends.iter().for_each(|(_, message)| message.kind().hash(&mut kind));
        step.events.iter().for_each(|event| discriminant(event).hash(&mut kind));
        let symmetry_checks = self.symmetry_checks.entry(kind.finish()).or_insert(0);
        *symmetry_checks += 1;
        (*symmetry_checks <= self.space.symmetry_checks_max)
            .then(|| &permutations[*symmetry_checks % permutations.len()])
    }

    /// Repeats a step on permuted inputs, and reports an asymmetry unless the result is the
    /// permuted result.
    fn check_symmetry(
        &mut self,
        permutation: &Permutation,
        slot: usize,
        component: &Component,
        tick: u8,
        input: &Input,
        step: &Step,
    ) {
        let (space, symmetry) = (self.space, &self.space.symmetry);
        let component = symmetry.permute(permutation, component);
        let input = match input {
            Input::Start => Input::Start,
            Input::Restore(backup) => {
                Input::Restore(symmetry.permute(permutation, &**backup).into())
            }
            Input::Message { from, message } => Input::Message {
                from: symmetry.permute(permutation, from),
                message: symmetry.permute(permutation, message),
            },
            Input::Signal(signal) => Input::Signal(symmetry.permute(permutation, signal)),
        };
        let image = space.system.step(permutation.slot(slot), &component, tick, &input);
        let fingerprint = self.fingerprints.of(space, &result_of(&image))[0];
        if fingerprint != self.fingerprints.of(space, &result_of(step))[permutation.number()] {
            space.found_asymmetry();
        }
    }

    /// The cached steps that read any of `settings`.
    pub(crate) fn steps_that_asked(&self, settings: SettingSet) -> impl Iterator<Item = LocalStep> {
        let steps = self.asked_by_step.iter();
        steps.filter(move |(asked, _)| asked.meets(settings)).map(|(_, local)| *local)
    }
}
