//! The transition system on numbers: every value that occurs is computed once.
//!
//! Global states are many, local situations are few: the same worker in the same state
//! receives the same message in millions of global states. So every role state, message
//! and event list gets a number ([`Interner`]), every local step is remembered, and the
//! search only copies numbers. A packed state is a slice of words:
//!
//! ```text
//! one component per slot | invariants | purse | backup | messages under way, sorted
//! ```

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::check::bounds::{Budget, Budgets};
use crate::check::component::{Component, Input};
use crate::check::deployment::{Phase, Tier};
use crate::check::intern::{Interner, mix};
use crate::check::reduction::manner::{Manner, Rules};
use crate::check::reduction::symmetry::Symmetry;
use crate::check::system::System;
use crate::check::{Assumptions, Reductions};
use crate::event::Event;
use crate::intent::IntentHash;
use crate::invariant::Monitor;
use crate::role::{Actor, Message, Signal};

/// How many steps of each kind are taken with the operations exchanged, too.
const PROOFS_MAX: usize = 5;

/// A message under way.
#[derive(Clone, PartialEq, Eq, Hash, Debug, serde::Serialize, serde::Deserialize)]
pub(crate) struct Letter {
    pub(crate) from: u8,
    pub(crate) to: u8,
    pub(crate) message: Message,
    /// It leaves only a while later, if that is told apart.
    pub(crate) is_held_back: bool,
}

/// The number of an input: what reaches a role, in one word.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum InputNumber {
    Start,
    Restore(u32),
    Letter(u32),
    Signal(u32),
}

/// What is left to spend, and what time it is.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Purse {
    pub(crate) left: Budgets,
    pub(crate) tick: u8,
    /// Faults have stopped and every timer fires in the end: see `settle`.
    pub(crate) is_calm: bool,
    /// The progress of a rollout.
    pub(crate) phase: Phase,
}

impl Purse {
    /// The purse once faults have stopped. A rollout pauses, so every mix of designs must settle.
    pub(crate) fn calm(self) -> Self {
        Self { left: Budgets::none(), is_calm: true, phase: Phase::default(), ..self }
    }

    /// Whether an agent that has asked may ask once more.
    pub(crate) fn lets_ask_again(&self) -> bool {
        self.is_calm || self.left[Budget::Retries] > 0 || self.left[Budget::AgentCrashes] > 0
    }

    /// Whether a component of `tier` can still crash or switch designs.
    pub(crate) fn can_restart(&self, tier: Tier) -> bool {
        self.left[tier.crash_budget()] > 0 || self.phase.pending.contains(tier)
    }
}

/// No event, no backup, no component: whatever a number can stand for, not this.
pub(crate) const NONE: u32 = u32::MAX;

/// A letter's number ends with its link: sender and receiver.
pub(crate) const LINK_BITS: u32 = 8;

/// In place of its sender, in the link of a message that is held back.
const HELD_BACK: u8 = 0xf;

pub(crate) fn is_held_back(letter: u32) -> bool {
    link(letter) >> 4 == u32::from(HELD_BACK)
}

/// Which messages under way keep their order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Queue {
    /// None.
    None,
    /// Those between the same two.
    EachLink,
    /// All, as where every message takes equally long.
    All,
}

pub(crate) fn receiver(letter: u32) -> usize {
    (letter & 0xf) as usize
}

pub(crate) fn sender(letter: u32) -> usize {
    (letter >> 4 & 0xf) as usize
}

pub(crate) fn link(letter: u32) -> u32 {
    letter & ((1 << LINK_BITS) - 1)
}

/// Everything that has a number. Shared between threads.
pub(crate) struct Space {
    pub(crate) system: System,
    pub(crate) reductions: Reductions,
    pub(crate) assumptions: Assumptions,
    pub(crate) components: Interner<Component>,
    pub(crate) monitors: Interner<Monitor>,
    pub(crate) symmetry: Symmetry,
    pub(crate) rules: Rules,
    pub(crate) supervisor: usize,
    pub(crate) authority: usize,
    pub(crate) ledger: usize,
    pub(crate) destination: usize,
    letters: Interner<Letter>,
    pub(crate) intents: Interner<IntentHash>,
    events: Interner<Vec<Event>>,
    pub(crate) signals: Interner<Signal>,
    pub(crate) purses: Interner<Purse>,
    pub(crate) stimuli: Vec<(usize, u32, Budget)>,
    /// A step was found that depends on the names of operations.
    is_asymmetric: AtomicBool,
    /// How many steps of each kind have to show that they do not.
    pub(crate) proofs_max: usize,
    pub(crate) queue: Queue,
    /// Messages that are held back are told from those that leave at once.
    pub(crate) tells_haste: bool,
    /// Once faults have stopped, runs continue past safety violations.
    pub(crate) settles_past_violations: bool,
}

impl Space {
    #[cfg(test)]
    pub(crate) fn new(system: System, reductions: Reductions, assumptions: Assumptions) -> Self {
        let manner = Manner::of(system.design(), system.bounds(), reductions);
        Self::looked_at(system, manner, assumptions)
    }

    /// The space, looked at in a manner that is sound for its design.
    pub(crate) fn looked_at(system: System, manner: Manner, assumptions: Assumptions) -> Self {
        let Manner { reductions, rules } = manner;
        let signals = Interner::new();
        let stimuli = system
            .stimuli()
            .iter()
            .filter(|(.., budget)| system.bounds().budgets[*budget] > 0)
            .map(|(slot, signal, budget)| (*slot, signals.number(signal.clone()), *budget))
            .collect();
        let symmetry = if reductions.symmetry { Symmetry::of(&system) } else { Symmetry::none() };
        let slot = |actor| system.slot(&actor).expect("every service takes part");
        Self {
            rules,
            supervisor: slot(Actor::Supervisor),
            authority: slot(Actor::Authority),
            ledger: slot(Actor::Ledger),
            destination: slot(Actor::Destination),
            intents: Interner::new(),
            system,
            reductions,
            assumptions,
            components: Interner::new(),
            monitors: Interner::new(),
            symmetry,
            letters: Interner::new(),
            events: Interner::new(),
            signals,
            purses: Interner::new(),
            stimuli,
            is_asymmetric: AtomicBool::new(false),
            proofs_max: PROOFS_MAX,
            tells_haste: false,
            settles_past_violations: true,
            queue: if assumptions.ordered_links { Queue::EachLink } else { Queue::None },
        }
    }

    pub(crate) fn slots(&self) -> usize {
        self.system.actors().len()
    }

    /// How many agents there are; they have the first slots.
    pub(crate) fn agents(&self) -> usize {
        usize::from(self.system.bounds().operations)
    }

    pub(crate) fn is_agent(&self, slot: usize) -> bool {
        slot < self.agents()
    }

    /// How many words precede the messages.
    pub(crate) fn head(&self) -> usize {
        self.slots() + 3
    }

    pub(crate) fn monitor_of(&self, state: &[u32]) -> Arc<Monitor> {
        self.monitors.value(state[self.slots()])
    }

    pub(crate) fn purse_of(&self, state: &[u32]) -> Purse {
        *self.purses.value(state[self.slots() + 1])
    }

    pub(crate) fn letter(&self, number: u32) -> Arc<Letter> {
        self.letters.value(number >> LINK_BITS)
    }

    pub(crate) fn letter_number(&self, letter: Letter) -> u32 {
        // What is held back does not hold up what follows it.
        let from = if letter.is_held_back { HELD_BACK } else { letter.from };
        let link = u32::from(from) << 4 | u32::from(letter.to);
        let number = self.letters.number(letter);
        assert!(number < 1 << (32 - LINK_BITS), "too many different messages");
        number << LINK_BITS | link
    }

    /// Sorts messages. Of those with the same rank, the first one arrives before the next: two copies
    /// of one message; all of a link, where links keep their order; or all that leave at once.
    pub(crate) fn rank(&self, letter: u32) -> u32 {
        match self.queue {
            Queue::None => letter,
            Queue::EachLink => link(letter),
            Queue::All => is_held_back(letter).into(),
        }
    }

    pub(crate) fn signal(&self, number: u32) -> Arc<Signal> {
        self.signals.value(number)
    }

    /// What reaches a role.
    pub(crate) fn input(&self, number: InputNumber) -> Input {
        match number {
            InputNumber::Start => Input::Start,
            InputNumber::Restore(backup) => Input::Restore(self.components.value(backup)),
            InputNumber::Signal(signal) => Input::Signal(self.signal(signal).as_ref().clone()),
            InputNumber::Letter(letter) => {
                let letter = self.letter(letter);
                let from = self.system.speaker(usize::from(letter.from), &letter.message);
                Input::Message { from, message: letter.message.clone() }
            }
        }
    }

    pub(crate) fn events(&self, number: u32) -> Arc<Vec<Event>> {
        if number == NONE { Arc::default() } else { self.events.value(number) }
    }

    pub(crate) fn events_number(&self, events: Vec<Event>) -> u32 {
        if events.is_empty() { NONE } else { self.events.number(events) }
    }

    pub(crate) fn is_asymmetric(&self) -> bool {
        self.is_asymmetric.load(Ordering::Relaxed)
    }

    pub(crate) fn found_asymmetry(&self) {
        self.is_asymmetric.store(true, Ordering::Relaxed);
    }

    /// Roughly what the values with their numbers take, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        const PER_VALUE: usize = 1_500;
        (self.components.len() + self.monitors.len() + self.letters.len() + self.events.len())
            * PER_VALUE
    }
}

/// 64 bits that stand for a packed state. Never 0.
pub(crate) fn fingerprint(state: &[u32]) -> u64 {
    let mut hash = state.len() as u64;
    for pair in state.chunks(2) {
        let word = u64::from(pair[0]) | u64::from(pair.get(1).copied().unwrap_or(NONE)) << 32;
        hash = mix(hash.rotate_left(23) ^ word, 0x2545_f491_4f6c_dd1d);
    }
    mix(hash, 0x9e6c_63d0_876a_3f6b).max(1)
}
