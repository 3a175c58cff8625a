//! Removal of dead messages, whose delivery can no longer have an effect.
//!
//! # Soundness
//!
//! A message is dead if delivering it, now or later, would change no role that can still act and no
//! invariant's state, and would send only messages that are dead or already in flight. Every run
//! that delivers it is then matched by one that leaves it undelivered. Each rule relies on a
//! condition that stays true once it holds:
//!
//! * **The outcome of one attempt** (`Applied`, `Rejected`). A worker accepts it only while that
//!   attempt is in flight, and the ledger permits each attempt once. It is dead if the attempt is
//!   not in flight and no ledger response is on its way to the worker.
//! * **The outcome of all attempts up to one** (`Reconciled`). A worker accepts it only while it
//!   reconciles that attempt, whose number comes from the ledger. It is dead if the worker does not
//!   await it, the ledger has moved to a later attempt or closed the operation, and no ledger
//!   response is on its way to the worker.
//! * **Any other response about an intent**, if the worker has no job for it and can never get one.
//!   The same applies to that worker's `Read`, whose response would be dead.
//! * **A lease** older than one that the worker has held since it started, if it cannot crash.
//! * **A lease or denial** to a worker that has no job and can never get one.
//! * **`Apply` or `Reconcile`** for a committed operation or closed attempt, if the response is
//!   dead. If a later attempt commits, the `Reconcile` would report that effect to the monitor. That
//!   only permits more, so the run without it has the same violations or further ones.
//! * **`Release`, `Renew`, `TakeOver` or `Admitted`** for a superseded epoch. Epochs are issued
//!   once.
//! * **`Admit`**, if the fence already covers it. The fence acknowledged when it changed, and that
//!   acknowledgement can be neither lost nor forgotten.
//!
//! [`Premises`](super::premises::Premises) disables each rule where a design or bound breaks it.
//!
//! A removed message cannot help an operation to settle, so removal can only make the deadlock
//! check stricter.

use crate::check::cache::SpaceCache;
use crate::check::deployment::Tier;
use crate::check::kind::Kind;
use crate::check::space::{InputNumber, RemainingBudget, receiver, sender};
use crate::role::relevance::Fate;

impl SpaceCache<'_> {
    /// Removes the dead messages of the state in `words[start..]`.
    pub(crate) fn remove_dead_messages(
        &mut self,
        words: &mut Vec<u32>,
        start: usize,
        remaining: RemainingBudget,
    ) {
        let first = start + self.space.head();
        let mut index = first;
        // Removing one message can make another dead, so the scan restarts after each removal.
        while index < words.len() {
            if self.is_dead(&words[start..], words[index], remaining) {
                words.remove(index);
                index = first;
            } else {
                index += 1;
            }
        }
    }

    fn is_dead(&mut self, state: &[u32], letter: u32, remaining: RemainingBudget) -> bool {
        let (premises, slot) = (self.space.premises, receiver(letter));
        let facts = self.facts(letter);
        match facts.kind {
            Kind::View => self.never_has_job(state, slot, facts.key, remaining),
            Kind::State => {
                !self.space.is_agent(slot) && self.never_has_job(state, slot, facts.key, remaining)
            }
            Kind::Denied => self.is_retired(state, slot, remaining),
            Kind::Ready => {
                let is_superseded =
                    !remaining.can_restart(Tier::Workers) && self.is_done_with(state[slot], letter);
                is_superseded
                    || premises.leases_are_stable && self.is_retired(state, slot, remaining)
            }
            Kind::Read => {
                let reader = sender(letter);
                !self.space.is_agent(reader)
                    && self.never_has_job(state, reader, facts.key, remaining)
            }
            Kind::Fate(fate) => self.is_dead_fate(state, slot, facts.key, fate, remaining),
            Kind::ToDestination => {
                self.has_final_response(state, letter, remaining)
                    && facts.answer.is_some_and(|fate| {
                        self.is_dead_fate(state, sender(letter), facts.key, fate, remaining)
                    })
            }
            Kind::Lease | Kind::Fence | Kind::Supervision => {
                premises.epochs_are_unique && self.is_done_with(state[slot], letter)
            }
            Kind::Admit => premises.fence_acks_arrive && self.is_done_with(state[slot], letter),
            _ => false,
        }
    }

    /// Whether the destination's response to a message is already determined, and delivery would
    /// change neither the destination nor the monitor.
    pub(crate) fn has_final_response(
        &mut self,
        state: &[u32],
        letter: u32,
        remaining: RemainingBudget,
    ) -> bool {
        let slot = receiver(letter);
        if !self.space.premises.outcomes_are_final || !self.is_done_with(state[slot], letter) {
            return false;
        }
        let outcome = self.step(slot, state[slot], remaining.tick, InputNumber::Letter(letter));
        let monitor = state[self.space.slots()];
        outcome.component == state[slot]
            && self.observe(monitor, outcome.events, remaining) == monitor
    }

    /// Whether a worker has no job and can never get one.
    fn is_retired(&mut self, state: &[u32], worker: usize, remaining: RemainingBudget) -> bool {
        self.is_idle(state[worker]) && !self.job_can_arrive(state, remaining, worker)
    }

    /// Whether a worker has no job for an intent and can never get one.
    fn never_has_job(
        &mut self,
        state: &[u32],
        worker: usize,
        key: u32,
        remaining: RemainingBudget,
    ) -> bool {
        if self.has_job(state[worker], key) || self.can_be_retried(state, remaining, key) {
            return false;
        }
        let is_request = |cache: &mut Self, letter: u32| {
            let facts = cache.facts(letter);
            receiver(letter) == worker && facts.kind == Kind::Perform && facts.key == key
        };
        !state[self.space.head()..].iter().any(|letter| is_request(self, *letter))
    }

    /// Whether a worker would ignore this outcome, now and later.
    fn is_dead_fate(
        &mut self,
        state: &[u32],
        worker: usize,
        key: u32,
        fate: Fate,
        remaining: RemainingBudget,
    ) -> bool {
        if self.never_has_job(state, worker, key, remaining) {
            return true;
        }
        if !self.space.premises.one_entry_per_intent {
            return false;
        }
        let is_awaited = self.awaited_fate(state[worker], key) == Some(fate);
        let is_open = match fate {
            Fate::OfTry(_) => false,
            Fate::UpTo(attempt) => self
                .first_open_attempt(state[self.space.ledger], key)
                .is_some_and(|first| attempt >= first),
        };
        let is_view = |cache: &mut Self, letter: u32| {
            let facts = cache.facts(letter);
            receiver(letter) == worker && facts.kind == Kind::View && facts.key == key
        };
        !is_awaited
            && !is_open
            && !state[self.space.head()..].iter().any(|letter| is_view(self, *letter))
    }

    /// Whether any agent can still send a request.
    pub(crate) fn any_agent_can_request(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
    ) -> bool {
        (0..self.space.agents())
            .any(|slot| remaining.allows_retry() || !self.has_asked(state[slot]))
    }

    pub(crate) fn job_can_arrive(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        worker: usize,
    ) -> bool {
        self.any_agent_can_request(state, remaining)
            || state[self.space.head()..].iter().any(|letter| {
                receiver(*letter) == worker && self.facts(*letter).kind == Kind::Perform
            })
    }

    /// Whether an agent can still repeat its request for this intent.
    pub(crate) fn can_be_retried(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        key: u32,
    ) -> bool {
        remaining.allows_retry()
            && !(0..self.space.agents()).any(|slot| self.has_answer(state[slot], key))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{HashSet, VecDeque};
    use std::hash::{BuildHasher, BuildHasherDefault};

    use super::*;
    use crate::check::bounds::{Bounds, Budget};
    use crate::check::intern::QuickHasher;
    use crate::check::reduction::premises::Premises;
    use crate::check::space::Space;
    use crate::check::successors::Successors;
    use crate::check::system::System;
    use crate::check::{Assumptions, Reductions};
    use crate::design::Design;
    use crate::design::setting::SettingId;

    /// Every reachable combination of roles, monitor and budgets, ignoring messages in flight and
    /// retired workers.
    fn cores(design: &Design, bounds: &Bounds, dead_messages: bool) -> HashSet<u64> {
        let reductions = Reductions { dead_messages, ..Reductions::none() };
        let space = Space::new(System::new(design, bounds), reductions, Assumptions::none());
        let premises = Premises::of(design, bounds);
        let mut cache = SpaceCache::new(&space);
        let initial = cache.initial().unwrap();
        let mut seen = HashSet::from([initial.clone()]);
        let mut open = VecDeque::from([initial]);
        let mut successors = Successors::default();
        let mut cores = HashSet::new();
        while let Some(state) = open.pop_front() {
            let remaining = space.remaining_of(&state);
            let components: Vec<_> = (0..space.slots())
                .map(|slot| {
                    let is_retired = premises.leases_are_stable
                        && (space.agents()..space.supervisor).contains(&slot)
                        && cache.is_retired(&state, slot, remaining);
                    (!is_retired).then(|| space.components.value(state[slot]))
                })
                .collect();
            let core = (components, space.monitor_of(&state), remaining);
            cores.insert(BuildHasherDefault::<QuickHasher>::default().hash_one(core));
            cache.expand(&state, &mut successors);
            for (_, successor) in successors.iter() {
                if let Some(successor) = successor
                    && seen.insert(successor.to_vec())
                {
                    open.push_back(successor.to_vec());
                }
            }
        }
        cores
    }

    /// Every named design, and every single-setting change to the default.
    fn designs() -> Vec<Design> {
        let named = crate::design::NAMED.iter().map(|(name, _)| Design::named(name).unwrap());
        let safe = Design::default();
        let changes = SettingId::safeguards().flat_map(|setting| safe.alternatives(setting));
        named
            .chain(changes.map(|change| Design { name: change.to_string(), ..safe.with(change) }))
            .collect()
    }

    #[test]
    fn removal_preserves_reachable_role_states() {
        let one = Bounds { operations: 1, ..Bounds::default() };
        let all_bounds = [
            one.clone().with(Budget::Takeovers, 1),
            one.clone().with(Budget::Retries, 1).with(Budget::WorkerCrashes, 1),
            one.clone().with(Budget::AuthorityCrashes, 1).with(Budget::Expiries, 1),
            one.with(Budget::Revocations, 1),
            Bounds { attempts_max: 1, ..Bounds::default() },
        ];
        // Each bound gets the safe design and a sample of the others. `HOLDOVER_TABLES=1` includes
        // every design.
        let every = if std::env::var_os("HOLDOVER_TABLES").is_some() { 1 } else { 8 };
        for (turn, bounds) in all_bounds.iter().enumerate() {
            let safe = Design::named("push-before-ready").unwrap();
            let sample = designs().into_iter().skip(turn).step_by(all_bounds.len() * every);
            for design in sample.chain([safe]) {
                let all = cores(&design, bounds, false);
                let reduced = cores(&design, bounds, true);
                let differ = all.symmetric_difference(&reduced).count();
                assert_eq!(differ, 0, "{} within {bounds}, of {}", design.name, all.len());
            }
        }
    }
}
