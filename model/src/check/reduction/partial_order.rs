//! Partial-order reduction: explores an ample set of the enabled steps instead of all of them.
//!
//! `expand_ample` returns the first ample set that a rule below yields. If there is none, the state
//! is fully expanded. A step in an ample set is called *eager*. A singleton set is merged with the
//! step before it, so the intermediate state is not stored.
//!
//! # Soundness
//!
//! The claim is that if a run from a state violates a safety invariant, so does a run that starts
//! with one of the state's eager steps. It rests on these conditions:
//!
//! * **Persistence.** An eager step is independent of every step that can precede it, including
//!   steps that are not yet enabled: neither disables the other, and both orders reach the same
//!   state. A run that takes it later can therefore take it first. Steps of different roles
//!   interact only through messages, budgets, the clock and the invariant monitor, so each rule
//!   must exclude other inputs to the same role, or show that they commute.
//! * **Omission.** A run that never takes the eager step can still be followed after it. The step
//!   only adds messages that the run does not use, and the network may delay those forever.
//! * **Visibility.** Eager steps can emit events, so they are not invisible. Instead the monitor is
//!   part of the state and checks each eager step. Independence must hold for the monitor too:
//!   emitting the step's events earlier must not prevent a violation.
//! * **Cycle proviso.** There is no run-time check, because eager steps cannot form a cycle. Each
//!   spends a budget or consumes a message or timer, and a job repeats a stage only after a
//!   mutation or a lease request, neither of which is eager. A cycle of singletons would hang
//!   `expand` rather than hide a state.
//!
//! These conditions are argued per rule, not derived from the roles' code. The tests compare the
//! reachable states with those of a search without this reduction.
//!
//! # Rules
//!
//! All rules require the loss, duplication and resend budgets to be spent. [`Guards`] has the
//! further budgets that each requires, and [`premises`](super::premises) lists the design settings
//! that break a rule. These deliveries are singleton ample sets:
//!
//! * **Resource state, to an agent.** The agent awaits nothing else, and the version is already
//!   fixed in the message.
//! * **Response, to an agent** that cannot retry, if no other response can arrive or all responses
//!   derive from the same closed ledger entry.
//! * **`Holding`, to the supervisor, and `TakeOver`, to the authority.** The supervisor is
//!   stateless and the authority compares epochs. A failed takeover changes nothing, and a
//!   successful one is matched by delaying `Inspect` until the moment of the takeover. The match is
//!   exact only if the suspect holds a single lease, because all of its leases are reassigned
//!   together.
//! * **Request, to the ledger**, if no job can send another for the same intent first, or the
//!   operation is closed. Entries are independent, and a closed entry never changes. The sender's
//!   own job must be blocked on the ledger with no response in flight, because the request may be
//!   a duplicate. The sender must also be unable to start a new job, as it could after a crash.
//! * **`Reconcile`, to the destination**, if the operation has committed or the attempt is closed,
//!   and the monitor does not change. A later delivery has the same response and event, unless a
//!   later attempt has committed by then. In that case the ledger ignores the result for this
//!   attempt, and the event, which reports the effect, only makes the monitor more lenient.
//! * **A worker's `Read`, to the destination**, if the expected version is already gone. Versions
//!   only increase, so a later read would conclude the same.
//! * **Ledger response or resource state, to a worker**, if it is the only one that the job can
//!   receive. Each job has its own copy of the lease, so the step touches only that job, except as
//!   classified by [`Reach`]; `is_independent` checks those cases.
//! * **Attempt outcome, to a worker** that awaits it, under the same conditions. This disables the
//!   attempt's timeout. However, the timeout is independent of the destination's steps and was
//!   enabled before them, so it is explored there. For that reason a mutation is never eager, even
//!   if its response is already determined.
//! * **Lease, to a worker** with one job, if no other lease or job can reach it.
//! * **Fence acknowledgement, to the authority**, if time cannot advance. This is a simulation
//!   rather than a commutation: every run remains possible afterwards, and the events only
//!   strengthen what the monitor requires.
//! * **Request, to an idle worker** without a lease, if no other request can reach it.
//!
//! These signals are ample sets, tried in this order:
//!
//! * **A worker's poll timers.** Polling only adds a lease request.
//! * **An agent's start**, if the clock cannot advance. The start time is its only input.
//! * **All suspicions.** A suspicion only adds an `Inspect`, and no other step uses its budget.
//! * **All retries**, once every agent has sent its request, so that no later step can compete for
//!   the budget. A retry only adds a request, and responses to earlier ones still count.
//!
//! In addition, `is_refused` leaves a lease request in flight while the authority would deny it.
//! The denial and the poll would only recreate the current state.
//!
//! # Crashes
//!
//! A crash is dependent on the steps of its role, so most rules require that role's crash budget to
//! be spent. In a rollout, a pending switch counts as a crash. The exceptions are:
//!
//! * `TakeOver` is eager even if the authority can crash, because `Inspect` can be delayed until
//!   after the crash.
//! * Responses and leases are eager even if the worker can crash, but only if no new job could
//!   consume them after the restart. The crash then reduces to the omission case.
//! * `Reconcile` and `Read` are eager even if the destination can crash, because the response
//!   depends only on durable state. They are not eager before the last switch of a rollout, which
//!   could change the response.
//!
//! # Limits
//!
//! The omission condition covers safety only: an extra message in flight can help a state to
//! settle. The deadlock check therefore discards the supervisor's messages, but it keeps others.
//!
//! The reduction is off on ordered links, where an undelivered message blocks later ones.
//!
//! Eager steps can lengthen a run, so a safety counterexample is searched for again without this
//! reduction.

use crate::check::bounds::{Budget, Budgets};
use crate::check::cache::SpaceCache;
use crate::check::deployment::Tier;
use crate::check::kind::{Facts, Kind};
use crate::check::space::{InputNumber, RemainingBudget, receiver, sender};
use crate::check::successors::Successors;
use crate::check::system::Leave;
use crate::role::relevance::{Fate, Reach};

/// The conditions on the remaining budgets that the rules require.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the conditions are independent")]
pub(crate) struct Guards {
    /// No message can be lost, duplicated or resent.
    is_reliable: bool,
    no_agent_crashes: bool,
    no_ledger_crashes: bool,
    no_supervisor_crashes: bool,
    /// No timer can renew or release a lease.
    leases_are_stable: bool,
    /// No clock can change, and the authority can neither crash nor be restored.
    authority_is_stable: bool,
}

impl Guards {
    pub(crate) fn after(budgets: &Budgets) -> Self {
        let are_spent = |kinds: &[Budget]| kinds.iter().all(|budget| budgets[*budget] == 0);
        Self {
            is_reliable: are_spent(&[Budget::Losses, Budget::Duplications, Budget::Resends]),
            no_agent_crashes: are_spent(&[Budget::AgentCrashes]),
            no_ledger_crashes: are_spent(&[Budget::LedgerCrashes]),
            no_supervisor_crashes: are_spent(&[Budget::SupervisorCrashes]),
            leases_are_stable: are_spent(&[Budget::Renewals, Budget::Idles]),
            authority_is_stable: are_spent(&[
                Budget::Expiries,
                Budget::ClockSteps,
                Budget::Restores,
                Budget::AuthorityCrashes,
            ]),
        }
    }
}

impl SpaceCache<'_> {
    /// Adds the steps of an ample set, or nothing if the state must be fully expanded.
    pub(crate) fn expand_ample(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        out: &mut Successors,
    ) {
        let pending = remaining.phase.pending;
        let guards = Guards::after(&pending.as_crashes(remaining.budgets));
        if !guards.is_reliable {
            return;
        }
        let head = self.space.head();
        for index in head..state.len() {
            let letter = state[index];
            let is_eager = match self.facts(letter).kind {
                Kind::State | Kind::Answered if self.space.is_agent(receiver(letter)) => {
                    guards.no_agent_crashes
                        && (self.facts(letter).kind == Kind::State
                            || self.is_only_response(state, remaining, index))
                }
                Kind::Supervision => guards.no_supervisor_crashes && self.facts(letter).is_last,
                Kind::ToLedger => {
                    guards.no_ledger_crashes
                        && guards.no_agent_crashes
                        && self.space.premises.one_entry_per_intent
                        && (self.is_sole_writer(state, remaining, index)
                            || self.is_for_closed(state, index))
                }
                Kind::View => {
                    guards.leases_are_stable
                        && self.is_only_for_intent(state, index, Kind::ToLedger, Kind::View)
                        && self.is_independent(state, remaining, index)
                }
                Kind::State => {
                    guards.leases_are_stable
                        && self.is_only_for_intent(state, index, Kind::Read, Kind::State)
                        && self.is_independent(state, remaining, index)
                }
                Kind::Fate(fate) => {
                    guards.leases_are_stable
                        && self.space.premises.jobs_are_independent
                        && self.is_only_fate(state, index, fate)
                        && self.is_independent(state, remaining, index)
                }
                Kind::Ready => {
                    guards.leases_are_stable && self.is_only_lease(state, remaining, index)
                }
                Kind::ToDestination => {
                    let is_reconcile = matches!(self.facts(letter).answer, Some(Fate::UpTo(_)));
                    is_reconcile
                        && pending.is_empty()
                        && self.has_final_response(state, letter, remaining)
                }
                Kind::Read => {
                    guards.leases_are_stable
                        && pending.is_empty()
                        && self.finds_gone(state, remaining, index)
                }
                Kind::Fence => guards.authority_is_stable,
                Kind::Perform => {
                    guards.no_agent_crashes && self.is_only_request(state, remaining, index)
                }
                _ => false,
            };
            if is_eager {
                self.delivery(state, remaining, index, out);
                return;
            }
        }
        for slot in self.space.agents()..self.space.supervisor {
            if out.is_empty() {
                self.signals(state, remaining, slot, &|leave| leave == Leave::Poll, out);
            }
        }
        if guards.no_agent_crashes && remaining.budgets[Budget::Expiries] == 0 {
            for slot in 0..self.space.agents() {
                if out.is_empty() {
                    self.signals(state, remaining, slot, &|leave| leave == Leave::Free, out);
                }
            }
        }
        if out.is_empty() && guards.no_supervisor_crashes {
            self.stimuli(state, remaining, &|budget| budget == Budget::Takeovers, out);
        }
        if out.is_empty()
            && guards.no_agent_crashes
            && (0..self.space.agents()).all(|slot| self.has_asked(state[slot]))
        {
            let is_retry = |leave| leave == Leave::Spends(Budget::Retries);
            for slot in 0..self.space.agents() {
                self.signals(state, remaining, slot, &is_retry, out);
            }
        }
    }

    /// Whether the agent can receive no different response for this intent.
    fn is_only_response(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        index: usize,
    ) -> bool {
        if remaining.budgets[Budget::Retries] > 0 {
            return false;
        }
        let key = self.facts(state[index]).key;
        let mut workers = self.space.agents()..self.space.supervisor;
        // Workers respond only after the ledger closes the operation, so their responses agree.
        self.space.premises.one_entry_per_intent
            || workers.all(|slot| !self.has_job(state[slot], key))
                && !self.any_other(state, index, |facts, _| {
                    facts.key == key && matches!(facts.kind, Kind::Answered | Kind::Perform)
                })
    }

    /// Whether this is the only ledger request in flight for its intent, and no job can send another
    /// before it arrives.
    fn is_sole_writer(&mut self, state: &[u32], remaining: RemainingBudget, index: usize) -> bool {
        let letter = state[index];
        let key = self.facts(letter).key;
        let writer = sender(letter);
        let has_job = self.has_job(state[writer], key);
        if has_job && !self.awaits_ledger(state[writer], key) {
            return false;
        }
        let keeps_job = has_job && !remaining.can_restart(Tier::Workers);
        let has_rival = self.any_other(state, index, |facts, other| {
            facts.key == key
                && match facts.kind {
                    Kind::ToLedger => true,
                    Kind::Perform => receiver(other) != writer || !keeps_job,
                    Kind::View => receiver(other) == writer && has_job,
                    _ => false,
                }
        });
        if has_rival {
            return false;
        }
        let workers = self.space.agents()..self.space.supervisor;
        workers.filter(|slot| *slot != writer).all(|slot| !self.has_job(state[slot], key))
            && !self.can_be_retried(state, remaining, key)
    }

    /// Whether a ledger request concerns an entry that can no longer change.
    fn is_for_closed(&mut self, state: &[u32], index: usize) -> bool {
        let key = self.facts(state[index]).key;
        self.has_closed(state[self.space.ledger], key)
    }

    /// Whether a worker's read would show that the version its job expects is gone.
    fn finds_gone(&mut self, state: &[u32], remaining: RemainingBudget, index: usize) -> bool {
        let (letter, worker) = (state[index], sender(state[index]));
        let key = self.facts(letter).key;
        if self.space.is_agent(worker) {
            return false;
        }
        let (other, tick) = (self.space.destination, remaining.tick);
        let answer = self.step(other, state[other], tick, InputNumber::Letter(letter));
        let [answer] = *self.sends(answer) else { return false };
        let after_read = self.step(worker, state[worker], tick, InputNumber::Letter(answer));
        self.finds_state_gone(after_read.component, key)
    }

    /// Whether this is the only `response` that the worker can receive for its intent: no other is in
    /// flight, and no `request` that would cause one.
    fn is_only_for_intent(
        &mut self,
        state: &[u32],
        index: usize,
        request: Kind,
        response: Kind,
    ) -> bool {
        let (key, worker) = (self.facts(state[index]).key, receiver(state[index]));
        !self.any_other(state, index, |facts, other| {
            facts.key == key
                && (facts.kind == response && receiver(other) == worker
                    || facts.kind == request && sender(other) == worker)
        })
    }

    /// Whether the worker awaits this outcome, and no other outcome for the intent can arrive
    /// first.
    fn is_only_fate(&mut self, state: &[u32], index: usize, fate: Fate) -> bool {
        let (key, worker) = (self.facts(state[index]).key, receiver(state[index]));
        self.awaited_fate(state[worker], key) == Some(fate)
            && !self.has_inside(state[self.space.destination], key)
            && !self.any_other(state, index, |facts, other| {
                facts.key == key
                    && match facts.kind {
                        Kind::Fate(_) => receiver(other) == worker,
                        Kind::ToDestination => sender(other) == worker,
                        _ => false,
                    }
            })
    }

    /// Whether the job step that this message triggers is independent of the worker's other inputs.
    fn is_independent(&mut self, state: &[u32], remaining: RemainingBudget, index: usize) -> bool {
        let (letter, worker) = (state[index], receiver(state[index]));
        let key = self.facts(letter).key;
        let outcome = self.step(worker, state[worker], remaining.tick, InputNumber::Letter(letter));
        let Some(reach) = self.reach_of(state[worker], letter, outcome.component) else {
            return false;
        };
        let is_isolated = self.space.premises.jobs_are_independent
            && !self.can_be_joined(state, remaining, index);
        match reach {
            Reach::Job => is_isolated || self.is_sole_job(state, remaining, worker),
            Reach::LosesLease => {
                is_isolated
                    && !self.job_can_arrive(state, remaining, worker)
                    && self.others_have_leases(state[worker], key)
            }
            Reach::SeeksLease => {
                self.is_sole_job(state, remaining, worker)
                    && !self.lease_can_change(state, remaining, worker, index)
            }
            Reach::Ends => {
                (is_isolated || self.jobs(state[worker]) == 1)
                    && !self.job_can_arrive(state, remaining, worker)
                    && !self.lease_can_change(state, remaining, worker, index)
            }
        }
    }

    /// Whether another request for this message's intent can reach the same worker.
    fn can_be_joined(&mut self, state: &[u32], remaining: RemainingBudget, index: usize) -> bool {
        let (key, worker) = (self.facts(state[index]).key, receiver(state[index]));
        self.can_be_retried(state, remaining, key)
            || self.any_other(state, index, |facts, other| {
                facts.kind == Kind::Perform && facts.key == key && receiver(other) == worker
            })
    }

    /// Whether the worker's only job awaits a lease, and no other lease or job can arrive.
    fn is_only_lease(&mut self, state: &[u32], remaining: RemainingBudget, index: usize) -> bool {
        let worker = receiver(state[index]);
        self.awaits_lease(state[worker])
            && self.is_sole_job(state, remaining, worker)
            && !self.lease_can_change(state, remaining, worker, index)
    }

    /// Whether a worker has one job and can never get another.
    fn is_sole_job(&mut self, state: &[u32], remaining: RemainingBudget, worker: usize) -> bool {
        self.jobs(state[worker]) == 1 && !self.job_can_arrive(state, remaining, worker)
    }

    /// Whether anything except the message at `index` can grant or remove the worker's lease.
    fn lease_can_change(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        worker: usize,
        index: usize,
    ) -> bool {
        remaining.budgets[Budget::Takeovers] > 0
            || self.is_installing_for(state[self.space.authority], worker)
            || self.any_other(state, index, |facts, other| match facts.kind {
                Kind::Ready => receiver(other) == worker,
                Kind::Acquire => sender(other) == worker,
                Kind::Confirmation | Kind::Supervision => true,
                _ => false,
            })
    }

    /// Whether any message in flight, except the one at `index`, matches `predicate`.
    fn any_other(
        &mut self,
        state: &[u32],
        index: usize,
        predicate: impl Fn(Facts, u32) -> bool,
    ) -> bool {
        (self.space.head()..state.len())
            .any(|other| other != index && predicate(self.facts(state[other]), state[other]))
    }

    /// Whether this is the last request that can reach a worker that has no jobs or leases.
    fn is_only_request(&mut self, state: &[u32], remaining: RemainingBudget, index: usize) -> bool {
        let worker = receiver(state[index]);
        !remaining.can_restart(Tier::Workers)
            && self.is_unoccupied(state[worker])
            && !self.any_agent_can_request(state, remaining)
            && !self.any_other(state, index, |facts, other| {
                facts.kind == Kind::Perform && receiver(other) == worker
            })
    }

    /// Whether this is a lease request that the authority would not grant now.
    pub(crate) fn is_refused(
        &mut self,
        state: &[u32],
        remaining: RemainingBudget,
        letter: u32,
    ) -> bool {
        let applies = self.space.reductions.partial_order
            && !remaining.faults_stopped
            && self.facts(letter).kind == Kind::Acquire
            && Guards::after(&remaining.budgets).is_reliable;
        applies && {
            let slot = receiver(letter);
            let outcome = self.step(slot, state[slot], remaining.tick, InputNumber::Letter(letter));
            // A grant always changes the authority's state.
            outcome.component == state[slot]
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{HashSet, VecDeque};
    use std::hash::{BuildHasher, BuildHasherDefault, Hash};

    use super::*;
    use crate::check::bounds::Bounds;
    use crate::check::intern::QuickHasher;
    use crate::check::reduction::premises::ReductionSet;
    use crate::check::rule_set::RuleSet;
    use crate::check::space::{Space, fingerprint};
    use crate::check::system::System;
    use crate::check::{Assumptions, Reductions};
    use crate::design::Design;
    use crate::design::setting::SettingId;

    fn hash(value: impl Hash) -> u64 {
        BuildHasherDefault::<QuickHasher>::default().hash_one(value)
    }

    /// The states that a search reached.
    #[derive(Default)]
    struct Seen {
        states: usize,
        /// The roles, monitor and budgets of each state, ignoring messages in flight.
        cores: HashSet<u64>,
        /// The same, after all eager steps. Limited to states with no retries or takeovers left,
        /// because the reduced search always spends those budgets.
        cores_after_eager_steps: HashSet<u64>,
        /// The destination's states.
        stores: HashSet<u64>,
    }

    fn unwatched_space(design: &Design, bounds: &Bounds, partial_order: bool) -> Space {
        let reductions = Reductions { partial_order, symmetry: false, dead_messages: true };
        // Early steps can reach a violation sooner, so runs must continue past violations to be comparable.
        let system = System::new(design, bounds).watching(RuleSet::default());
        let space = Space::new(system, reductions, Assumptions::none());
        assert!(space.reductions.dead_messages, "{} disables dead-message removal", design.name);
        space
    }

    /// Calls `visit` with each reachable state and its successors.
    fn visit_states(
        space: &Space,
        mut visit: impl FnMut(&mut SpaceCache<'_>, &[u32], &Successors),
    ) {
        let mut cache = SpaceCache::new(space);
        let initial = cache.initial().unwrap();
        let mut visited = HashSet::from([fingerprint(&initial)]);
        let mut open = VecDeque::from([initial]);
        let mut successors = Successors::default();
        while let Some(state) = open.pop_front() {
            cache.expand(&state, &mut successors);
            visit(&mut cache, &state, &successors);
            let states = successors.iter().filter_map(|(_, next)| next);
            open.extend(
                states.filter(|next| visited.insert(fingerprint(next))).map(<[u32]>::to_vec),
            );
        }
    }

    fn explore(design: &Design, bounds: &Bounds, partial_order: bool) -> Seen {
        let space = unwatched_space(design, bounds, partial_order);
        let core = |state: &[u32]| {
            let components: Vec<_> =
                (0..space.slots()).map(|slot| space.components.value(state[slot])).collect();
            hash((components, space.monitor_of(state), space.remaining_of(state)))
        };
        let is_spent = |remaining: RemainingBudget| {
            [Budget::Retries, Budget::Takeovers]
                .iter()
                .all(|budget| remaining.budgets[*budget] == 0)
        };
        let (mut ahead, mut seen) = (Successors::default(), Seen::default());
        visit_states(&space, |cache, state, _| {
            seen.states += 1;
            seen.cores.insert(core(state));
            seen.stores.insert(hash(space.components.value(state[space.destination])));
            let mut current = Some(state.to_vec());
            while let Some(state) = current.take() {
                ahead.clear();
                cache.expand_ample(&state, space.remaining_of(&state), &mut ahead);
                match ahead.iter().next() {
                    None if is_spent(space.remaining_of(&state)) => {
                        seen.cores_after_eager_steps.insert(core(&state));
                    }
                    None => {}
                    Some((_, next)) => current = next.map(<[u32]>::to_vec),
                }
            }
        });
        seen
    }

    /// A sample of safe and broken designs for which the reduction is used.
    const REDUCED_DESIGNS: [&str; 7] = [
        "push-before-ready",
        "co-located-gate",
        "highest-seen",
        "adapter-check",
        "run-and-millisecond",
        "newest-wins",
        "timeout-means-failed",
    ];

    fn assert_reaches_states_without_eager_steps(name: &str, bounds: &Bounds) {
        let design = Design::named(name).unwrap();
        let (all, reduced) = (explore(&design, bounds, false), explore(&design, bounds, true));
        assert!(reduced.states < all.states, "{name} within {bounds}: no state was pruned");
        assert!(
            all.cores_after_eager_steps.is_subset(&reduced.cores),
            "{name} within {bounds}: {} of {} are never reached",
            all.cores_after_eager_steps.difference(&reduced.cores).count(),
            all.cores_after_eager_steps.len(),
        );
    }

    #[test]
    fn reduction_reaches_every_state_without_eager_steps() {
        let one = Bounds { operations: 1, ..Bounds::default() };
        let two = Bounds { attempts_max: 1, ..Bounds::default() };
        for bounds in [
            one.clone().with(Budget::Takeovers, 1),
            one.clone().with(Budget::Retries, 1),
            one.clone().with(Budget::Expiries, 1),
            one.with(Budget::AuthorityCrashes, 1),
            two,
        ] {
            for name in REDUCED_DESIGNS {
                assert_reaches_states_without_eager_steps(name, &bounds);
            }
        }
    }

    /// These designs have one ledger entry per intent, so the ledger rule applies to them.
    #[test]
    fn reduction_lets_a_repeated_ledger_request_arrive_late() {
        for repeat in [Budget::Duplications, Budget::Resends] {
            let bounds = Bounds { operations: 1, ..Bounds::default() }.with(repeat, 1);
            for name in ["push-before-ready", "co-located-gate", "highest-seen"] {
                assert_reaches_states_without_eager_steps(name, &bounds);
            }
        }
    }

    /// The ledger rule's persistence: a request stays the only one for its intent until it arrives.
    #[test]
    fn no_request_can_overtake_that_of_a_sole_writer() {
        let one = Bounds { operations: 1, attempts_max: 1, ..Bounds::default() };
        for repeat in [Budget::Retries, Budget::Duplications] {
            let bounds = one.clone().with(repeat, 1).with(Budget::WorkerCrashes, 1);
            let design = Design::named("push-before-ready").unwrap();
            let space = unwatched_space(&design, &bounds, false);
            let mut checked = 0;
            visit_states(&space, |cache, state, successors| {
                let remaining = space.remaining_of(state);
                for index in space.head()..state.len() {
                    let request = state[index];
                    if !Guards::after(&remaining.budgets).is_reliable
                        || cache.facts(request).kind != Kind::ToLedger
                        || !cache.is_sole_writer(state, remaining, index)
                    {
                        continue;
                    }
                    for next in successors.iter().filter_map(|(_, next)| next) {
                        if let Some(index) =
                            (space.head()..next.len()).find(|i| next[*i] == request)
                        {
                            let remaining = space.remaining_of(next);
                            assert!(cache.is_sole_writer(next, remaining, index), "{bounds}");
                            checked += 1;
                        }
                    }
                }
            });
            assert!(checked > 0, "the rule never applies within {bounds}");
        }
    }

    /// Samples the single-setting changes that keep the reduction enabled. `HOLDOVER_TABLES=1`
    /// tests all of them within every bound.
    #[test]
    fn reduction_preserves_destination_states_for_single_changes() {
        let one = Bounds { operations: 1, is_conditional: false, ..Bounds::default() };
        let all_bounds = [
            one.clone().with(Budget::Takeovers, 1),
            one.clone().with(Budget::Retries, 1).with(Budget::WorkerCrashes, 1),
            one.with(Budget::Expiries, 1),
            Bounds { attempts_max: 1, ..Bounds::default() },
            Bounds { attempts_max: 1, is_conditional: false, resources: 2, ..Bounds::default() },
        ];
        let is_exhaustive = std::env::var_os("HOLDOVER_TABLES").is_some();
        let safe = Design::default();
        let changes = SettingId::safeguards().flat_map(|setting| safe.alternatives(setting));
        for (row, change) in changes.enumerate() {
            let design = safe.with(change);
            for (turn, bounds) in all_bounds.iter().enumerate() {
                let is_reduced =
                    ReductionSet::of(&design, bounds, Reductions::all()).reductions.partial_order;
                if is_reduced && (is_exhaustive || row % (4 * all_bounds.len()) == turn) {
                    let [all, reduced] =
                        [false, true].map(|reduces| explore(&design, bounds, reduces));
                    assert!(all.stores.is_subset(&reduced.stores), "{change} within {bounds}");
                }
            }
        }
    }

    /// With crashes, roles can get further than in the unreduced search, so only the destination's
    /// states are compared. Each design uses one bound, or all with `HOLDOVER_TABLES=1`.
    #[test]
    fn reduction_preserves_destination_states_with_crashes() {
        let one = Bounds { operations: 1, ..Bounds::default() };
        let two = Bounds { attempts_max: 1, ..Bounds::default() };
        let all_bounds = [
            one.clone().with(Budget::WorkerCrashes, 1).with(Budget::Retries, 1),
            one.clone().with(Budget::WorkerCrashes, 1).with(Budget::Takeovers, 1),
            Bounds { attempts_max: 1, ..one }.with(Budget::Retries, 1).with(Budget::Takeovers, 1),
            two.clone().with(Budget::WorkerCrashes, 1),
            two.with(Budget::Takeovers, 1),
        ];
        let is_exhaustive = std::env::var_os("HOLDOVER_TABLES").is_some();
        for (turn, bounds) in all_bounds.into_iter().enumerate() {
            let is_sampled = |index: usize| is_exhaustive || (index + turn).is_multiple_of(5);
            let sample = REDUCED_DESIGNS.iter().enumerate().filter(|(index, _)| is_sampled(*index));
            for (_, name) in sample {
                let design = Design::named(name).unwrap();
                let (all, reduced) =
                    (explore(&design, &bounds, false), explore(&design, &bounds, true));
                let missing = all.stores.difference(&reduced.stores).count();
                assert_eq!(missing, 0, "{name} within {bounds}, of {}", all.stores.len());
            }
        }
    }
}
