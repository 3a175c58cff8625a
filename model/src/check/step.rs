//! Memoized steps of a single role.

use std::hash::{Hash, Hasher};
use std::mem::discriminant;

use serde::Serialize;

use crate::check::component::{Component, Input, Step};
use crate::check::intern::{QuickHasher, QuickMap};
use crate::check::lens::{Lens, LocalStep, Outcome, place};
use crate::check::reduction::symmetry::Permutation;
use crate::check::space::{InputNumber, Letter};
use crate::design::setting::SettingSet;
use crate::role::Message;
use crate::unordered::Unordered;

impl InputNumber {
    /// Component and input together, as one key. Where there are more than 2^30 components,
    /// memory has long run out.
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

/// What a step makes, in no order where it concerns several operations.
fn made(step: &Step) -> impl Serialize {
    (&step.component, Unordered(&step.sends), Unordered(&step.events))
}

impl<'a> Lens<'a> {
    /// One step of one role.
    pub(crate) fn step(
        &mut self,
        slot: usize,
        component: u32,
        tick: u8,
        input: InputNumber,
    ) -> Outcome {
        if let Some(outcome) = self.recall(component, tick, input) {
            return outcome;
        }
        self.compute(slot, component, tick, input)
    }

    /// The step, if it was taken before.
    fn recall(&self, component: u32, tick: u8, input: InputNumber) -> Option<Outcome> {
        self.steps.get(usize::from(tick))?.get(&input.key(component)).copied()
    }

    /// Takes a step for the first time.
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
        if let Some(permutation) = self.next_to_prove(&input, &step) {
            self.prove(permutation, slot, &component, tick, &input, &step);
        }
        let start = self.sends.len();
        for (place, (to, message)) in step.sends.into_iter().enumerate() {
            let Some(to) = space.system.slot(&to) else { continue };
            let as_slot = |slot| u8::try_from(slot).expect("a slot is below 16");
            let is_held_back = space.tells_haste && place >= step.prompt;
            let letter = Letter { from: as_slot(slot), to: as_slot(to), message, is_held_back };
            self.sends.push(space.letter_number(letter));
        }
        let outcome = Outcome {
            component: space.components.number(step.component),
            events: space.events_number(step.events),
            sends: place(start),
            sends_count: place(self.sends.len() - start),
        };
        if time >= self.steps.len() {
            self.steps.resize_with(time + 1, QuickMap::default);
        }
        self.steps[time].insert(key, outcome);
        self.asked_by_step.push((step.asked, local));
        outcome
    }

    /// By which exchange it is to be proved that a step does not depend on the names of operations.
    ///
    /// Steps are of one kind if the same thing has led to them, the same settings were asked for, and
    /// the same things are said and sent: then the code of the role has gone the same way.
    fn next_to_prove(&mut self, input: &Input, step: &Step) -> Option<&'a Permutation> {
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
        let proved = self.proved.entry(kind.finish()).or_insert(0);
        *proved += 1;
        (*proved <= self.space.proofs_max).then(|| &permutations[*proved % permutations.len()])
    }

    /// Takes a step with the operations exchanged, too: if that does not make the same with the
    /// operations exchanged, they are not symmetric after all.
    fn prove(
        &mut self,
        permutation: &Permutation,
        slot: usize,
        component: &Component,
        tick: u8,
        input: &Input,
        step: &Step,
    ) {
        let (space, symmetry) = (self.space, &self.space.symmetry);
        let component = symmetry.exchange(permutation, component);
        let input = match input {
            Input::Start => Input::Start,
            Input::Restore(backup) => {
                Input::Restore(symmetry.exchange(permutation, &**backup).into())
            }
            Input::Message { from, message } => Input::Message {
                from: symmetry.exchange(permutation, from),
                message: symmetry.exchange(permutation, message),
            },
            Input::Signal(signal) => Input::Signal(symmetry.exchange(permutation, signal)),
        };
        let image = space.system.step(permutation.slot(slot), &component, tick, &input);
        let print = self.prints.of(space, &made(&image))[0];
        if print != self.prints.of(space, &made(step))[permutation.number()] {
            space.found_asymmetry();
        }
    }

    /// Every local step so far that asked for one of these settings.
    pub(crate) fn steps_that_asked(&self, settings: SettingSet) -> impl Iterator<Item = LocalStep> {
        let steps = self.asked_by_step.iter();
        steps.filter(move |(asked, _)| asked.meets(settings)).map(|(_, local)| *local)
    }
}
