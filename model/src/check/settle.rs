//! Deadlock detection: a settled state must stay reachable from every reachable state.
//!
//! "Once faults stop, every operation settles": from each state that the search visits, a
//! run is looked for in which no fault happens any more (nothing is spent from any
//! budget), every message under way can be delivered, every timer can fire and the clock
//! can go on. It has to reach a state in which every request is answered and every
//! operation is settled. If there is none, the state is wedged. The run may break a safety
//! invariant on the way: that is no deadlock, and the search reports it under its own name.
//!
//! States from which a settled one is reachable are remembered, so that a later look ends
//! as soon as it meets one of them; and what is left in the budgets does not matter here,
//! so that many states of the search are one state here.
//!
//! Most states need no run of their own. If a fault-free step leads to a state of the next search
//! level, the first state settles whenever the second does. Levels only increase, so every such chain
//! ends at a state that is checked.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::check::intern::{QuickSet, mix};
use crate::check::kind::Kind;
use crate::check::lens::Lens;
use crate::check::successors::Successors;
use crate::check::visited::Visited;

/// The systematic search for a settled state ends after this many states. The fault-free system is
/// infinite, because an agent can retry forever.
const STATES_MAX: usize = 20_000;

/// No run is longer than this, lest it follows an agent that asks again and again.
const STEPS_MAX: usize = 150;

/// The number of random walks that must also fail before a state counts as deadlocked.
const WALKS: u64 = 16;

const WALK_STEPS_MAX: u64 = 500;

/// More states from which the system is left to itself are not kept.
const STARTS_MAX: usize = 100_000;

/// A state from which the system is left to itself, and the search's name for where it came from.
pub(crate) type Start = (Vec<u32>, u64);

/// The states from which a settled one is reachable, as far as they are known.
pub(crate) struct Calm {
    settling: Visited<()>,
    starts: Option<Starts>,
}

/// Every state from which the system was left to itself.
struct Starts {
    seen: Visited<()>,
    /// The first of them.
    kept: Mutex<Vec<Start>>,
    are_all: AtomicBool,
}

impl Calm {
    pub(crate) fn new() -> Self {
        Self { settling: Visited::new(), starts: None }
    }

    /// The same, but it keeps the states from which it was asked to look.
    pub(crate) fn keeping_starts() -> Self {
        let (kept, are_all) = (Mutex::default(), AtomicBool::new(true));
        Self { starts: Some(Starts { seen: Visited::new(), kept, are_all }), ..Self::new() }
    }

    /// The states from which it was asked to look, and whether they are all; `None` if they were not
    /// to be kept.
    pub(crate) fn into_starts(self) -> Option<(Vec<Start>, bool)> {
        let Starts { kept, are_all, .. } = self.starts?;
        Some((kept.into_inner().expect("no thread panics"), are_all.into_inner()))
    }

    pub(crate) fn bytes(&self) -> usize {
        self.settling.bytes()
    }

    /// Records a state as a start of the livelock search, if there is to be one.
    pub(crate) fn keep_start(&self, lens: &mut Lens<'_>, state: &[u32]) {
        if let Some(starts) = &self.starts
            && !lens.is_settled(state)
        {
            let mut start = state.to_vec();
            lens.calm_down(&mut start);
            starts.keep(lens, &start, state);
        }
    }

    /// Whether a settled state is reachable once faults have stopped.
    pub(crate) fn settles(&self, lens: &mut Lens<'_>, state: &[u32]) -> bool {
        if lens.is_settled(state) {
            return true;
        }
        let mut start = state.to_vec();
        lens.calm_down(&mut start);
        if self.settling.contains(lens.fingerprint(&start)) {
            return true;
        }
        self.look(lens, start.clone()) || (0..WALKS).any(|seed| self.walk(lens, &start, seed))
    }

    /// Runs on from this state and, where that leads nowhere, from those around it, the
    /// nearest first: what went wrong may be the very next step.
    fn look(&self, lens: &mut Lens<'_>, start: Vec<u32>) -> bool {
        let mut successors = Successors::default();
        let mut tried = QuickSet::default();
        let mut seen = QuickSet::from_iter([lens.fingerprint(&start)]);
        let mut open = VecDeque::from([start]);
        while let Some(state) = open.pop_front() {
            if self.run_on(lens, &state, &mut tried) {
                return true;
            }
            if seen.len() + tried.len() > STATES_MAX {
                return false;
            }
            lens.expand_calm(&state, &mut successors);
            let around = successors.iter().filter_map(|(_, successor)| successor);
            let fresh = around.filter(|successor| seen.insert(lens.fingerprint(successor)));
            open.extend(fresh.map(<[u32]>::to_vec));
        }
        false
    }

    /// One run, without looking right or left: it delivers what is under way, and lets
    /// timers fire when nothing is. Nearly always that is enough. What was tried before it
    /// avoids.
    fn run_on(&self, lens: &mut Lens<'_>, start: &[u32], tried: &mut QuickSet<u64>) -> bool {
        let mut successors = Successors::default();
        let mut state = start.to_vec();
        let mut run = Vec::new();
        while run.len() < STEPS_MAX {
            let print = lens.fingerprint(&state);
            run.push(print);
            tried.insert(print);
            if self.completes(lens, &state, &run) {
                return true;
            }
            lens.expand_first_calm(&state, &mut successors);
            let next = successors
                .iter()
                .filter_map(|(_, successor)| successor)
                .find(|successor| !tried.contains(&lens.fingerprint(successor)));
            match next {
                Some(next) => state = next.to_vec(),
                None => return false,
            }
        }
        false
    }

    /// A run that fires random timers. [`run_on`](Self::run_on) prefers the same timer each time, so
    /// a worker that retries in vain can hide a recovery that needs several others.
    fn walk(&self, lens: &mut Lens<'_>, start: &[u32], seed: u64) -> bool {
        let mut successors = Successors::default();
        let mut state = start.to_vec();
        let mut run = Vec::new();
        for step in 0..WALK_STEPS_MAX {
            run.push(lens.fingerprint(&state));
            if self.completes(lens, &state, &run) {
                return true;
            }
            lens.expand_first_calm(&state, &mut successors);
            let choices = successors.iter().filter_map(|(_, successor)| successor).zip(0..);
            match choices.min_by_key(|(_, choice)| mix(mix(seed, step), *choice)) {
                Some((next, _)) => state = next.to_vec(),
                None => return false,
            }
        }
        false
    }

    /// Whether `state`, the last of `run`, is known to settle. If so, records that all of `run` does.
    fn completes(&self, lens: &mut Lens<'_>, state: &[u32], run: &[u64]) -> bool {
        let settles =
            lens.is_settled(state) || run.last().is_some_and(|last| self.settling.contains(*last));
        if settles {
            for print in run {
                self.settling.insert(*print, ());
            }
        }
        settles
    }
}

impl Lens<'_> {
    /// Whether the steps from `state` to `successor` remain possible once faults have stopped: they
    /// spend no budget, switch no component and deliver no message of a takeover.
    pub(crate) fn is_fault_free(&mut self, state: &[u32], successor: &[u32]) -> bool {
        let (purse, head) = (self.space.slots() + 1, self.space.head());
        state[purse] == successor[purse]
            && state[head..].iter().all(|letter| self.facts(*letter).kind != Kind::Supervision)
    }
}

impl Starts {
    fn keep(&self, lens: &mut Lens<'_>, start: &[u32], origin: &[u32]) {
        if !self.are_all.load(Ordering::Relaxed) || !self.seen.insert(lens.fingerprint(start), ()) {
            return;
        }
        let mut kept = self.kept.lock().expect("no thread panics");
        if kept.len() < STARTS_MAX {
            kept.push((start.to_vec(), lens.fingerprint(origin)));
        } else {
            self.are_all.store(false, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::bounds::Bounds;
    use crate::check::space::Space;
    use crate::check::system::System;
    use crate::check::{Assumptions, Reductions};
    use crate::design::Design;

    #[test]
    fn a_request_that_nobody_remembers_is_a_wedge() {
        let bounds = Bounds { operations: 1, is_conditional: false, ..Bounds::default() };
        let system = System::new(&Design::default(), &bounds);
        let space = Space::new(system, Reductions::none(), Assumptions::none());
        let mut lens = Lens::new(&space);
        let initial = lens.initial().unwrap();
        let mut successors = Successors::default();
        lens.expand(&initial, &mut successors);
        let (_, asked) = successors.iter().next().expect("the agent begins");
        let asked = asked.expect("nothing is broken").to_vec();
        assert!(Calm::new().settles(&mut lens, &asked));

        // The request is gone, and so is the timer with which the agent would ask again.
        let mut forgotten = asked[..space.head()].to_vec();
        forgotten[0] = lens.backup(asked[0]);
        assert!(!lens.is_settled(&forgotten));
        assert!(!Calm::new().settles(&mut lens, &forgotten));
    }
}
