//! The effect of one action on the global state.

use crate::check::action::Action;
use crate::check::bounds::{Budget, Budgets};
use crate::check::cache::{Outcome, SpaceCache};
use crate::check::deployment::{Switch, Tier};
use crate::check::space::{InputNumber, NONE, RemainingBudget, receiver};
use crate::check::successors::Successors;
use crate::check::system::Leave;
use crate::invariant::Violation;

impl SpaceCache<'_> {
    /// The state in which every role has just started.
    pub(crate) fn initial(&mut self) -> Result<Vec<u32>, Box<Violation>> {
        let space = self.space;
        let mut monitor = space.system.monitor();
        let mut state = Vec::new();
        let mut letters = Vec::new();
        for slot in 0..space.slots() {
            let fresh = space.components.number(space.system.fresh(slot));
            let outcome = self.step(slot, fresh, 0, InputNumber::Start);
            if let Some(violation) =
                space.system.observe(&mut monitor, &space.events(outcome.events))
            {
                return Err(Box::new(violation));
            }
            state.push(outcome.component);
            letters.extend_from_slice(self.sends(outcome));
        }
        let phase = space.system.deployment.as_ref().map_or_default(|it| it.schedule.start);
        let remaining = RemainingBudget {
            budgets: space.system.bounds().budgets,
            tick: 0,
            faults_stopped: false,
            phase,
        };
        let backup = match remaining.budgets[Budget::Restores] {
            0 => NONE,
            _ => self.backup(state[space.authority]),
        };
        state.extend([
            space.monitors.number(monitor),
            space.remaining_budgets.number(remaining),
            backup,
        ]);
        letters.sort_by_key(|letter| self.rank(*letter));
        state.extend(letters);
        Ok(state)
    }

    /// The local step of an enabled action, if it has one.
    pub(crate) fn outcome_of(&mut self, state: &[u32], action: Action) -> Option<Outcome> {
        let space = self.space;
        let tick = space.remaining_of(state).tick;
        let (slot, input) = match action {
            Action::Deliver(letter) | Action::Duplicate(letter) => {
                (receiver(letter), InputNumber::Letter(letter))
            }
            Action::Signal(slot, signal) => (usize::from(slot), InputNumber::Signal(signal)),
            Action::Crash(slot) => (usize::from(slot), InputNumber::Start),
            Action::Restore => (space.authority, InputNumber::Restore(state[space.slots() + 2])),
            Action::Switch { slot, .. } => {
                let (switched, _) = self.switched(state[usize::from(slot)]);
                return Some(self.step(slot.into(), switched, tick, InputNumber::Start));
            }
            Action::Lose(_) | Action::Tick | Action::BackUp => return None,
        };
        Some(self.step(slot, state[slot], tick, input))
    }

    /// Adds the delivery, loss and duplication of one message.
    pub(crate) fn delivery(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        index: usize,
        out: &mut Successors,
    ) {
        let letter = state[index];
        let slot = receiver(letter);
        let outcome = self.step(slot, state[slot], remaining.tick, InputNumber::Letter(letter));
        self.push_successor(
            state,
            Action::Deliver(letter),
            remaining,
            slot,
            outcome,
            Some(index),
            out,
        );
        if let Some(budgets) = remaining.budgets.spend(Budget::Duplications) {
            let remaining = RemainingBudget { budgets, ..remaining };
            self.push_successor(
                state,
                Action::Duplicate(letter),
                remaining,
                slot,
                outcome,
                None,
                out,
            );
        }
        if let Some(budgets) = remaining.budgets.spend(Budget::Losses) {
            let start = out.words.len();
            out.words.extend_from_slice(&state[..index]);
            out.words.extend_from_slice(&state[index + 1..]);
            self.finish(Action::Lose(letter), RemainingBudget { budgets, ..remaining }, start, out);
        }
    }

    /// Adds the armed signals of a slot that match `is_wanted`.
    pub(crate) fn signals(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        slot: usize,
        is_wanted: &dyn Fn(Leave) -> bool,
        out: &mut Successors,
    ) {
        for index in self.armed(state[slot]) {
            let (signal, leave) = self.signals[index];
            let budgets = match leave {
                Leave::Spends(budget) if !remaining.faults_stopped => {
                    remaining.budgets.spend(budget)
                }
                // Renewals never help an operation to settle, and would repeat forever.
                Leave::Spends(Budget::Renewals) => None,
                _ => Some(remaining.budgets),
            };
            if let Some(budgets) = budgets.filter(|_| is_wanted(leave)) {
                self.signal(state, RemainingBudget { budgets, ..remaining }, slot, signal, out);
            }
        }
    }

    /// Adds the external signals that match `is_wanted`.
    pub(crate) fn stimuli(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        is_wanted: &dyn Fn(Budget) -> bool,
        out: &mut Successors,
    ) {
        for index in 0..self.space.stimuli.len() {
            let (slot, signal, budget) = self.space.stimuli[index];
            if let Some(budgets) = remaining.budgets.spend(budget).filter(|_| is_wanted(budget)) {
                self.signal(state, RemainingBudget { budgets, ..remaining }, slot, signal, out);
            }
        }
    }

    fn signal(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        slot: usize,
        signal: u32,
        out: &mut Successors,
    ) {
        let outcome = self.step(slot, state[slot], remaining.tick, InputNumber::Signal(signal));
        if self.changes(state[slot], outcome) {
            let action =
                Action::Signal(u8::try_from(slot).expect("slots fit in four bits"), signal);
            self.push_successor(state, action, remaining, slot, outcome, None, out);
        }
    }

    fn changes(&self, component: u32, outcome: Outcome) -> bool {
        outcome.component != component || outcome.events != NONE || !self.sends(outcome).is_empty()
    }

    pub(crate) fn crash(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        slot: usize,
        out: &mut Successors,
    ) {
        let Some(budgets) = remaining.budgets.spend(self.space.system.crash_budget(slot)) else {
            return;
        };
        let outcome = self.step(slot, state[slot], remaining.tick, InputNumber::Start);
        if self.changes(state[slot], outcome) {
            let action = Action::Crash(u8::try_from(slot).expect("slots fit in four bits"));
            self.push_successor(
                state,
                action,
                RemainingBudget { budgets, ..remaining },
                slot,
                outcome,
                None,
                out,
            );
        }
    }

    /// Adds the switches that a rollout permits next.
    pub(crate) fn switches(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        out: &mut Successors,
    ) {
        let system = &self.space.system;
        let Some(deployment) = &system.deployment else { return };
        for &Switch { tier, to_new, next } in deployment.schedule.switches(remaining.phase) {
            for (slot, _) in (0..).zip(system.actors()).filter(|(_, actor)| Tier::of(actor) == tier)
            {
                let action = Action::Switch { slot, to_new };
                let slot = usize::from(slot);
                let (switched, is_new) = self.switched(state[slot]);
                if is_new == to_new {
                    let mut outcome = self.step(slot, switched, remaining.tick, InputNumber::Start);
                    let mut remaining = RemainingBudget { phase: next, ..remaining };
                    // A restarted agent repeats its request. That is a retry, and it is lost if
                    // the bound allows no more.
                    if tier == Tier::Agents && outcome.sends_count > 0 {
                        match remaining.budgets.spend(Budget::Retries) {
                            Some(budgets) => remaining.budgets = budgets,
                            None => outcome.sends_count = 0,
                        }
                    }
                    self.push_successor(state, action, remaining, slot, outcome, None, out);
                }
            }
        }
    }

    /// Adds a clock tick. The caller has advanced the time in `remaining`.
    pub(crate) fn tick(&mut self, state: &[u32], remaining: RemainingBudget, out: &mut Successors) {
        let start = out.words.len();
        out.words.extend_from_slice(state);
        self.finish(Action::Tick, remaining, start, out);
    }

    /// Adds a restore of the authority, and a new backup.
    pub(crate) fn restore(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        budgets: Budgets,
        out: &mut Successors,
    ) {
        let space = self.space;
        let (slot, backup_index) = (space.authority, space.slots() + 2);
        let outcome =
            self.step(slot, state[slot], remaining.tick, InputNumber::Restore(state[backup_index]));
        self.push_successor(
            state,
            Action::Restore,
            RemainingBudget { budgets, ..remaining },
            slot,
            outcome,
            None,
            out,
        );
        let backup = self.backup(state[slot]);
        if backup != state[backup_index] {
            let start = out.words.len();
            out.words.extend_from_slice(state);
            out.words[start + backup_index] = backup;
            self.finish(Action::BackUp, remaining, start, out);
        }
    }

    /// Adds the global state that results from one role's step.
    #[expect(clippy::too_many_arguments, reason = "the parts of one transition")]
    fn push_successor(
        &mut self,
        state: &[u32],
        action: Action,
        remaining: RemainingBudget,
        slot: usize,
        outcome: Outcome,
        consumed: Option<usize>,
        out: &mut Successors,
    ) {
        let slots = self.space.slots();
        let monitor = self.observe(state[slots], outcome.events, remaining);
        let start = out.words.len();
        if monitor == NONE {
            out.found.push((action, start, start));
            return;
        }
        match consumed {
            Some(index) => {
                out.words.extend_from_slice(&state[..index]);
                out.words.extend_from_slice(&state[index + 1..]);
            }
            None => out.words.extend_from_slice(state),
        }
        out.words[start + slot] = outcome.component;
        out.words[start + slots] = monitor;
        let first = start + self.space.head();
        for index in outcome.sends_range() {
            let letter = self.sends[index];
            let rank = self.rank(letter);
            let after = out.words[first..].partition_point(|other| self.rank(*other) <= rank);
            out.words.insert(first + after, letter);
        }
        self.finish(action, remaining, start, out);
    }

    /// Stores the remaining budget in a new successor, and removes its irrelevant parts.
    fn finish(
        &mut self,
        action: Action,
        remaining: RemainingBudget,
        start: usize,
        out: &mut Successors,
    ) {
        let space = self.space;
        let words = &mut out.words;
        if self.remaining(words[start + space.slots() + 1]) != remaining {
            words[start + space.slots() + 1] = self.remaining_number(remaining);
        }
        if remaining.budgets[Budget::Restores] == 0 {
            words[start + space.slots() + 2] = NONE;
        }
        if space.assumptions.unawaited_replies_vanish {
            self.remove_unawaited(words, start, remaining);
        }
        if space.reductions.dead_messages {
            self.remove_dead_messages(words, start, remaining);
        }
        out.found.push((action, start, out.words.len()));
    }

    /// Removes the replies that their receivers would ignore at this moment.
    fn remove_unawaited(&mut self, words: &mut Vec<u32>, start: usize, remaining: RemainingBudget) {
        let mut index = start + self.space.head();
        while index < words.len() {
            let letter = words[index];
            let (slot, component) = (receiver(letter), words[start + receiver(letter)]);
            let is_unawaited = self.facts(letter).kind.is_reply() && {
                let outcome =
                    self.step(slot, component, remaining.tick, InputNumber::Letter(letter));
                !self.changes(component, outcome)
            };
            if is_unawaited {
                words.remove(index);
            } else {
                index += 1;
            }
        }
    }
}
