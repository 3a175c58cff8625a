//! Successor generation, with reductions applied.

use crate::check::bounds::Budget;
use crate::check::cache::SpaceCache;
use crate::check::kind::Kind;
use crate::check::space::{InputNumber, NONE, RemainingBudget};
use crate::check::successors::Successors;
use crate::check::system::Leave;

impl SpaceCache<'_> {
    /// Computes the successors that the search must visit, each merged with its eager steps.
    pub(crate) fn expand(&mut self, state: &[u32], out: &mut Successors) {
        if !self.space.reductions.partial_order {
            return self.expand_fully(state, out);
        }
        let mut steps = std::mem::take(&mut self.steps_ahead);
        let mut ahead = std::mem::take(&mut self.ahead);
        out.clear();
        self.expand_reduced(state, &mut steps);
        for (action, successor) in steps.iter() {
            let start = out.words.len();
            let mut breaks = successor.is_none();
            out.words.extend_from_slice(successor.unwrap_or_default());
            while !breaks && self.eager_step(&out.words[start..], &mut ahead) {
                let (_, next) = ahead.iter().next().expect("an eager step has one successor");
                breaks = next.is_none();
                out.words.truncate(start);
                out.words.extend_from_slice(next.unwrap_or_default());
            }
            if breaks {
                out.words.truncate(start);
            }
            out.found.push((action, start, out.words.len()));
        }
        self.steps_ahead = steps;
        self.ahead = ahead;
    }

    /// Computes the ample set, and returns whether it is a single step.
    pub(crate) fn eager_step(&mut self, state: &[u32], out: &mut Successors) -> bool {
        out.clear();
        let remaining = self.remaining(state[self.space.slots() + 1]);
        self.expand_ample(state, remaining, out);
        out.len() == 1
    }

    /// Computes the ample set if there is one, and otherwise every step.
    pub(crate) fn expand_reduced(&mut self, state: &[u32], out: &mut Successors) {
        out.clear();
        if self.space.reductions.partial_order {
            let remaining = self.remaining(state[self.space.slots() + 1]);
            self.expand_ample(state, remaining, out);
        }
        if out.is_empty() {
            self.expand_fully(state, out);
        }
    }

    fn expand_fully(&mut self, state: &[u32], out: &mut Successors) {
        out.clear();
        let space = self.space;
        let remaining = self.remaining(state[space.slots() + 1]);
        self.deliveries(state, remaining, out);
        for slot in 0..space.slots() {
            self.signals(state, remaining, slot, &|_| true, out);
            self.crash(state, remaining, slot, out);
        }
        self.stimuli(state, remaining, &|_| true, out);
        self.switches(state, remaining, out);
        if let Some(budgets) = remaining.budgets.spend(Budget::Expiries) {
            self.tick(
                state,
                RemainingBudget { budgets, tick: remaining.tick + 1, ..remaining },
                out,
            );
        }
        if let Some(budgets) = remaining.budgets.spend(Budget::Restores) {
            self.restore(state, remaining, budgets, out);
        }
    }

    /// Computes the successors once faults have stopped, with the most promising first: deliveries,
    /// then timers, then a clock tick.
    pub(crate) fn expand_fault_free(&mut self, state: &[u32], out: &mut Successors) {
        out.clear();
        let remaining = self.remaining(state[self.space.slots() + 1]);
        self.deliveries(state, remaining, out);
        for slot in (0..self.space.slots()).rev() {
            self.signals(state, remaining, slot, &|_| true, out);
        }
        if let Some(tick) =
            remaining.tick.checked_add(1).filter(|_| !self.has_perpetual_lease(state, remaining))
        {
            self.tick(state, RemainingBudget { tick, ..remaining }, out);
        }
    }

    /// Whether a worker renews a lease even without progress. Renewals are timely once faults have
    /// stopped, so that lease never expires.
    fn has_perpetual_lease(&mut self, state: &[u32], remaining: RemainingBudget) -> bool {
        (self.space.agents()..self.space.supervisor).any(|slot| {
            self.armed(state[slot]).any(|index| {
                let (signal, leave) = self.signals[index];
                leave == Leave::Spends(Budget::Renewals)
                    && self.renews_without_progress(state, remaining, slot, signal)
            })
        })
    }

    fn renews_without_progress(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        slot: usize,
        signal: u32,
    ) -> bool {
        let later = remaining.tick.saturating_add(1);
        let input = InputNumber::Signal(signal);
        let once = self.step(slot, state[slot], later, input);
        // The second renewal has no progress before it.
        let again = self.step(slot, once.component, later, input);
        let authority = self.space.authority;
        self.sends(again).to_vec().into_iter().any(|letter| {
            let renewed =
                self.step(authority, state[authority], later, InputNumber::Letter(letter));
            renewed.component != state[authority]
        })
    }

    /// Like `expand_fault_free`, but computes only the first delivery if a message is in flight.
    pub(crate) fn expand_first_fault_free(&mut self, state: &[u32], out: &mut Successors) {
        let head = self.space.head();
        if state.len() == head {
            return self.expand_fault_free(state, out);
        }
        out.clear();
        let remaining = self.remaining(state[self.space.slots() + 1]);
        self.delivery(state, remaining, head, out);
    }

    /// Clears the budgets and the backup, and discards the supervisor's messages.
    pub(crate) fn stop_faults(&mut self, state: &mut Vec<u32>) {
        let remaining = self.remaining(state[self.space.slots() + 1]);
        state[self.space.slots() + 1] = self.remaining_number(remaining.without_faults());
        state[self.space.slots() + 2] = NONE;
        let head = self.space.head();
        let mut index = head;
        while index < state.len() {
            if self.facts(state[index]).kind == Kind::Supervision {
                state.remove(index);
            } else {
                index += 1;
            }
        }
    }

    /// Adds the delivery, loss and duplication of each message that can arrive next.
    fn deliveries(&mut self, state: &[u32], remaining: RemainingBudget, out: &mut Successors) {
        let head = self.space.head();
        for index in head..state.len() {
            let is_queued = index > head && self.rank(state[index - 1]) == self.rank(state[index]);
            if !is_queued && !self.is_refused(state, remaining, state[index]) {
                self.delivery(state, remaining, index, out);
            }
        }
    }
}
