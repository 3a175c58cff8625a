//! The transition system over interned values.
//!
//! Millions of global states share the same local step. Role states, messages and event lists are
//! therefore [interned](Interner) and local steps memoized, so the search only copies numbers. A
//! packed state is a slice of words:
//!
//! ```text
//! one component per slot | monitor | remaining budget | backup | sorted messages in flight
//! ```

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::check::bounds::{Budget, Budgets};
use crate::check::component::{Component, Input};
use crate::check::deployment::{Phase, Tier};
use crate::check::intern::{Interner, mix};
use crate::check::reduction::premises::{Premises, ReductionSet};
use crate::check::reduction::symmetry::Symmetry;
use crate::check::system::System;
use crate::check::{Assumptions, Reductions};
use crate::event::Event;
use crate::intent::IntentHash;
use crate::invariant::Monitor;
use crate::role::{Actor, Message, Signal};

/// The number of steps of each kind that are checked for symmetry.
const SYMMETRY_CHECKS_MAX: usize = 5;

/// A message in flight.
#[derive(Clone, PartialEq, Eq, Hash, Debug, serde::Serialize, serde::Deserialize)]
pub(crate) struct Letter {
    pub(crate) from: u8,
    pub(crate) to: u8,
    pub(crate) message: Message,
    /// Whether the sender delays it. Set only if [`Space::marks_held_back`] is.
    pub(crate) is_held_back: bool,
}

/// An interned [`Input`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum InputNumber {
    Start,
    Restore(u32),
    Letter(u32),
    Signal(u32),
}

/// The remaining budgets, the time and the rollout phase.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct RemainingBudget {
    pub(crate) budgets: Budgets,
    pub(crate) tick: u8,
    /// Whether this is the fault-free continuation, in which timers are free; see `settle`.
    pub(crate) faults_stopped: bool,
    /// The progress of a rollout.
    pub(crate) phase: Phase,
}

impl RemainingBudget {
    /// The budget of the fault-free continuation. A rollout pauses, so every mix of designs must
    /// settle.
    pub(crate) fn without_faults(self) -> Self {
        Self { budgets: Budgets::none(), faults_stopped: true, phase: Phase::default(), ..self }
    }

    /// Whether an agent can still repeat a request.
    pub(crate) fn allows_retry(&self) -> bool {
        self.faults_stopped
            || self.budgets[Budget::Retries] > 0
            || self.budgets[Budget::AgentCrashes] > 0
    }

    /// Whether a component of `tier` can still crash or switch designs.
    pub(crate) fn can_restart(&self, tier: Tier) -> bool {
        self.budgets[tier.crash_budget()] > 0 || self.phase.pending.contains(tier)
    }
}

/// The number that stands for no value.
pub(crate) const NONE: u32 = u32::MAX;

/// The low bits of a letter's number are its link: the sender's and receiver's slots.
pub(crate) const LINK_BITS: u32 = 8;

/// The sender's slot in the link of a delayed message.
const HELD_BACK: u8 = 0xf;

pub(crate) fn is_held_back(letter: u32) -> bool {
    link(letter) >> 4 == u32::from(HELD_BACK)
}

/// The messages that are delivered in order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Queue {
    /// None.
    None,
    /// Those with the same sender and receiver.
    EachLink,
    /// All, as if every message had the same latency.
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

/// The interned values of a search, shared between threads.
pub(crate) struct Space {
    pub(crate) system: System,
    pub(crate) reductions: Reductions,
    pub(crate) assumptions: Assumptions,
    pub(crate) components: Interner<Component>,
    pub(crate) monitors: Interner<Monitor>,
    pub(crate) symmetry: Symmetry,
    pub(crate) premises: Premises,
    pub(crate) supervisor: usize,
    pub(crate) authority: usize,
    pub(crate) ledger: usize,
    pub(crate) destination: usize,
    letters: Interner<Letter>,
    pub(crate) intents: Interner<IntentHash>,
    events: Interner<Vec<Event>>,
    pub(crate) signals: Interner<Signal>,
    pub(crate) remaining_budgets: Interner<RemainingBudget>,
    pub(crate) stimuli: Vec<(usize, u32, Budget)>,
    /// Whether a step was found to depend on the names of operations.
    is_asymmetric: AtomicBool,
    pub(crate) symmetry_checks_max: usize,
    pub(crate) queue: Queue,
    /// Whether delayed messages are distinguished from immediate ones.
    pub(crate) marks_held_back: bool,
    /// Once faults have stopped, runs continue past safety violations.
    pub(crate) settles_past_violations: bool,
}

impl Space {
    #[cfg(test)]
    pub(crate) fn new(system: System, reductions: Reductions, assumptions: Assumptions) -> Self {
        let reduction_set = ReductionSet::of(system.design(), system.bounds(), reductions);
        Self::with_reductions(system, reduction_set, assumptions)
    }

    /// Creates a space. The reductions must be sound for the system.
    pub(crate) fn with_reductions(
        system: System,
        reduction_set: ReductionSet,
        assumptions: Assumptions,
    ) -> Self {
        let ReductionSet { reductions, premises } = reduction_set;
        let signals = Interner::new();
        let stimuli = system
            .stimuli()
            .iter()
            .filter(|(.., budget)| system.bounds().budgets[*budget] > 0)
            .map(|(slot, signal, budget)| (*slot, signals.number(signal.clone()), *budget))
            .collect();
        let symmetry = if reductions.symmetry { Symmetry::of(&system) } else { Symmetry::none() };
        let slot = |actor| system.slot(&actor).expect("every service has a slot");
        Self {
            premises,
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
            remaining_budgets: Interner::new(),
            stimuli,
            is_asymmetric: AtomicBool::new(false),
            symmetry_checks_max: SYMMETRY_CHECKS_MAX,
            marks_held_back: false,
            settles_past_violations: true,
            queue: if assumptions.ordered_links { Queue::EachLink } else { Queue::None },
        }
    }

    pub(crate) fn slots(&self) -> usize {
        self.system.actors().len()
    }

    /// The number of agents, which occupy the first slots.
    pub(crate) fn agents(&self) -> usize {
        usize::from(self.system.bounds().operations)
    }

    pub(crate) fn is_agent(&self, slot: usize) -> bool {
        slot < self.agents()
    }

    /// The number of words before the messages.
    pub(crate) fn head(&self) -> usize {
        self.slots() + 3
    }

    pub(crate) fn monitor_of(&self, state: &[u32]) -> Arc<Monitor> {
        self.monitors.value(state[self.slots()])
    }

    pub(crate) fn remaining_of(&self, state: &[u32]) -> RemainingBudget {
        *self.remaining_budgets.value(state[self.slots() + 1])
    }

    pub(crate) fn letter(&self, number: u32) -> Arc<Letter> {
        self.letters.value(number >> LINK_BITS)
    }

    pub(crate) fn letter_number(&self, letter: Letter) -> u32 {
        // A delayed message has its own link, so that it does not block later messages.
        let from = if letter.is_held_back { HELD_BACK } else { letter.from };
        let link = u32::from(from) << 4 | u32::from(letter.to);
        let number = self.letters.number(letter);
        assert!(number < 1 << (32 - LINK_BITS), "too many different messages");
        number << LINK_BITS | link
    }

    /// The sort key of a message. Messages of equal rank are delivered in order.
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

    /// The approximate memory use of the interned values. The sizes are averages from heap profiles: each of a
    /// value's ordered maps allocates a whole node, however few its entries.
    pub(crate) fn bytes(&self) -> usize {
        const MONITOR_BYTES: usize = 10_000;
        const COMPONENT_BYTES: usize = 4_000;
        const OTHER_BYTES: usize = 1_500;
        self.monitors.len() * MONITOR_BYTES
            + self.components.len() * COMPONENT_BYTES
            + (self.letters.len() + self.events.len()) * OTHER_BYTES
    }
}

/// The hash of a packed state. Never 0.
pub(crate) fn fingerprint(state: &[u32]) -> u64 {
    let mut hash = state.len() as u64;
    for pair in state.chunks(2) {
        let word = u64::from(pair[0]) | u64::from(pair.get(1).copied().unwrap_or(NONE)) << 32;
        hash = mix(hash.rotate_left(23) ^ word, 0x2545_f491_4f6c_dd1d);
    }
    mix(hash, 0x9e6c_63d0_876a_3f6b).max(1)
}
