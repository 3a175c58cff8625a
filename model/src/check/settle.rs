//! Deadlock detection: a settled state must stay reachable from every reachable state.
//!
//! Each visited state is continued without faults: any message can be delivered, any timer can
//! fire, and the clock can advance. The state is deadlocked unless some continuation answers every
//! request and settles every operation. A continuation may violate a safety invariant, which the
//! main search reports separately.
//!
//! States known to settle are cached. The continuation ignores budgets, so many states of the
//! search share an entry.
//!
//! Most states need no check of their own. If a fault-free step leads to a state of the next search
//! level, the first state settles whenever the second does. Levels only increase, so every such
//! chain ends at a state that is checked.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::check::cache::SpaceCache;
use crate::check::intern::{QuickSet, mix};
use crate::check::kind::Kind;
use crate::check::successors::Successors;
use crate::check::visited::Visited;

/// The systematic search for a settled state ends after this many states. The fault-free system is
/// infinite, because an agent can retry forever.
const STATES_MAX: usize = 20_000;

/// The length limit of a greedy run, which could otherwise follow a retrying agent forever.
const STEPS_MAX: usize = 150;

/// The number of random walks that must also fail before a state counts as deadlocked.
const WALKS: u64 = 16;

const WALK_STEPS_MAX: u64 = 500;

/// The maximum number of start states recorded for the livelock search.
const STARTS_MAX: usize = 100_000;

/// A state with faults stopped, and the fingerprint of its origin in the main search.
pub(crate) type Start = (Vec<u32>, u64);

/// The states known to reach a settled state.
pub(crate) struct SettlingStates {
    settling: Visited<()>,
    starts: Option<Starts>,
}

/// The start states for the livelock search.
struct Starts {
    seen: Visited<()>,
    /// The first [`STARTS_MAX`] of them.
    recorded: Mutex<Vec<Start>>,
    are_all: AtomicBool,
}

impl SettlingStates {
    pub(crate) fn new() -> Self {
        Self { settling: Visited::new(), starts: None }
    }

    /// Like [`new`](Self::new), but also records start states for the livelock search.
    pub(crate) fn recording_starts() -> Self {
        let (recorded, are_all) = (Mutex::default(), AtomicBool::new(true));
        Self { starts: Some(Starts { seen: Visited::new(), recorded, are_all }), ..Self::new() }
    }

    /// Returns the recorded start states, and whether they are complete.
    pub(crate) fn into_starts(self) -> Option<(Vec<Start>, bool)> {
        let Starts { recorded, are_all, .. } = self.starts?;
        Some((recorded.into_inner().expect("lock is not poisoned"), are_all.into_inner()))
    }

    pub(crate) fn bytes(&self) -> usize {
        self.settling.bytes()
    }

    /// Records a state as a start of the livelock search, if there is to be one.
    pub(crate) fn record_start(&self, cache: &mut SpaceCache<'_>, state: &[u32]) {
        if let Some(starts) = &self.starts
            && !cache.is_settled(state)
        {
            let mut start = state.to_vec();
            cache.stop_faults(&mut start);
            starts.record(cache, &start, state);
        }
    }

    /// Whether a settled state is reachable once faults have stopped.
    pub(crate) fn settles(&self, cache: &mut SpaceCache<'_>, state: &[u32]) -> bool {
        if cache.is_settled(state) {
            return true;
        }
        let mut start = state.to_vec();
        cache.stop_faults(&mut start);
        if self.settling.contains(cache.fingerprint(&start)) {
            return true;
        }
        self.search(cache, start.clone()) || (0..WALKS).any(|seed| self.walk(cache, &start, seed))
    }

    /// Tries a greedy run from each state, breadth first from `start`, because the first greedy
    /// step may be the wrong one.
    fn search(&self, cache: &mut SpaceCache<'_>, start: Vec<u32>) -> bool {
        let mut successors = Successors::default();
        let mut tried = QuickSet::default();
        let mut seen = QuickSet::from_iter([cache.fingerprint(&start)]);
        let mut open = VecDeque::from([start]);
        while let Some(state) = open.pop_front() {
            if self.greedy_run(cache, &state, &mut tried) {
                return true;
            }
            if seen.len() + tried.len() > STATES_MAX {
                return false;
            }
            cache.expand_fault_free(&state, &mut successors);
            let neighbours = successors.iter().filter_map(|(_, successor)| successor);
            let fresh = neighbours.filter(|successor| seen.insert(cache.fingerprint(successor)));
            open.extend(fresh.map(<[u32]>::to_vec));
        }
        false
    }

    /// A run that delivers messages first, and fires timers only when none is in flight. It avoids
    /// the `tried` states, and nearly always settles.
    fn greedy_run(
        &self,
        cache: &mut SpaceCache<'_>,
        start: &[u32],
        tried: &mut QuickSet<u64>,
    ) -> bool {
        let mut successors = Successors::default();
        let mut state = start.to_vec();
        let mut run = Vec::new();
        while run.len() < STEPS_MAX {
            let fingerprint = cache.fingerprint(&state);
            run.push(fingerprint);
            tried.insert(fingerprint);
            if self.completes(cache, &state, &run) {
                return true;
            }
            cache.expand_first_fault_free(&state, &mut successors);
            let next = successors
                .iter()
                .filter_map(|(_, successor)| successor)
                .find(|successor| !tried.contains(&cache.fingerprint(successor)));
            match next {
                Some(next) => state = next.to_vec(),
                None => return false,
            }
        }
        false
    }

    /// A run that fires random timers. [`greedy_run`](Self::greedy_run) prefers the same timer each time,
    /// so a worker that retries in vain can hide a recovery that needs several others.
    fn walk(&self, cache: &mut SpaceCache<'_>, start: &[u32], seed: u64) -> bool {
        let mut successors = Successors::default();
        let mut state = start.to_vec();
        let mut run = Vec::new();
        for step in 0..WALK_STEPS_MAX {
            run.push(cache.fingerprint(&state));
            if self.completes(cache, &state, &run) {
                return true;
            }
            cache.expand_first_fault_free(&state, &mut successors);
            let choices = successors.iter().filter_map(|(_, successor)| successor).zip(0..);
            match choices.min_by_key(|(_, choice)| mix(mix(seed, step), *choice)) {
                Some((next, _)) => state = next.to_vec(),
                None => return false,
            }
        }
        false
    }

    /// Whether `state`, the last of `run`, is known to settle. If so, records that all of `run` does.
    fn completes(&self, cache: &mut SpaceCache<'_>, state: &[u32], run: &[u64]) -> bool {
        let settles =
            cache.is_settled(state) || run.last().is_some_and(|last| self.settling.contains(*last));
        if settles {
            for fingerprint in run {
                self.settling.insert(*fingerprint, ());
            }
        }
        settles
    }
}

impl SpaceCache<'_> {
    /// Whether the steps from `state` to `successor` remain possible once faults have stopped: they
    /// spend no budget, switch no component and deliver no message of a takeover.
    pub(crate) fn is_fault_free(&mut self, state: &[u32], successor: &[u32]) -> bool {
        let (remaining, head) = (self.space.slots() + 1, self.space.head());
        state[remaining] == successor[remaining]
            && state[head..].iter().all(|letter| self.facts(*letter).kind != Kind::Supervision)
    }
}

impl Starts {
    fn record(&self, cache: &mut SpaceCache<'_>, start: &[u32], origin: &[u32]) {
        if !self.are_all.load(Ordering::Relaxed) || !self.seen.insert(cache.fingerprint(start), ())
        {
            return;
        }
        let mut recorded = self.recorded.lock().expect("lock is not poisoned");
        if recorded.len() < STARTS_MAX {
            recorded.push((start.to_vec(), cache.fingerprint(origin)));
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
    fn a_forgotten_request_is_a_deadlock() {
        let bounds = Bounds { operations: 1, is_conditional: false, ..Bounds::default() };
        let system = System::new(&Design::default(), &bounds);
        let space = Space::new(system, Reductions::none(), Assumptions::none());
        let mut cache = SpaceCache::new(&space);
        let initial = cache.initial().unwrap();
        let mut successors = Successors::default();
        cache.expand(&initial, &mut successors);
        let (_, asked) = successors.iter().next().expect("the agent begins");
        let asked = asked.expect("no invariant is violated").to_vec();
        assert!(SettlingStates::new().settles(&mut cache, &asked));

        // Remove the request and the agent's retry timer.
        let mut forgotten = asked[..space.head()].to_vec();
        forgotten[0] = cache.backup(asked[0]);
        assert!(!cache.is_settled(&forgotten));
        assert!(!SettlingStates::new().settles(&mut cache, &forgotten));
    }
}
