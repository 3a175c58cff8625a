//! Cached properties of interned messages and components, used by the reductions.

use crate::check::cache::{SpaceCache, memoize};
use crate::check::component::Machine;
use crate::check::kind::{self, Facts};
use crate::check::space::{LINK_BITS, NONE, Space};
use crate::identity::AttemptId;
use crate::role::Message;
use crate::role::agent::Agent;
use crate::role::relevance::{Fate, Reach};
use crate::role::worker::Worker;

/// A cached query about a component.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Query {
    HasJob,
    HasAnswer,
    HasAsked,
    IsIdle,
    IsUnoccupied,
    Reach,
    OthersHaveLeases,
    Jobs,
    AwaitsLease,
    AwaitsLedger,
    IsInstallingFor,
    IsDoneWith,
    AwaitedFate,
    HasInside,
    FindsStateGone,
    HasClosed,
    FirstOpenAttempt,
}

impl SpaceCache<'_> {
    pub(crate) fn facts(&mut self, letter: u32) -> Facts {
        let index = (letter >> LINK_BITS) as usize;
        if index >= self.facts.len() {
            self.facts.resize(index + 1, None);
        }
        let space = self.space;
        *self.facts[index].get_or_insert_with(|| {
            let letter = space.letter(letter);
            let (kind, key) = kind::classify(&letter.message);
            let key = key.map_or(NONE, |key| space.intents.number(key));
            let is_last =
                matches!(letter.message, Message::Holding { .. } | Message::TakeOver { .. });
            Facts { kind, key, answer: kind::answer(&letter.message), is_last }
        })
    }

    fn cached(
        &mut self,
        query: Query,
        component: u32,
        argument: u32,
        answer: impl FnOnce(&Space, &Machine) -> u32,
    ) -> u32 {
        let space = self.space;
        // The key has 5 bits for the query, 27 for the component and 32 for the argument.
        assert!((query as u32) < 1 << 5 && component < 1 << 27, "too many different role states");
        let key = (query as u64) << 59 | u64::from(component) << 32 | u64::from(argument);
        *self
            .answers
            .entry(key)
            .or_insert_with(|| answer(space, space.components.value(component).machine()))
    }

    pub(crate) fn has_job(&mut self, component: u32, key: u32) -> bool {
        self.cached(Query::HasJob, component, key, |space, machine| {
            let key = *space.intents.value(key);
            machine.worker().is_some_and(|worker| worker.has_job(key)).into()
        }) == 1
    }

    pub(crate) fn awaits_ledger(&mut self, component: u32, key: u32) -> bool {
        self.cached(Query::AwaitsLedger, component, key, |space, machine| {
            let key = *space.intents.value(key);
            machine.worker().is_some_and(|worker| worker.awaits_ledger(key)).into()
        }) == 1
    }

    pub(crate) fn is_idle(&mut self, component: u32) -> bool {
        self.cached(Query::IsIdle, component, 0, |_, machine| {
            machine.worker().is_some_and(Worker::is_idle).into()
        }) == 1
    }

    pub(crate) fn is_unoccupied(&mut self, component: u32) -> bool {
        self.cached(Query::IsUnoccupied, component, 0, |_, machine| {
            machine.worker().is_some_and(Worker::is_unoccupied).into()
        }) == 1
    }

    /// Classifies the job step that a message triggers, or returns `None` if it triggers none.
    pub(crate) fn reach_of(&mut self, component: u32, letter: u32, after: u32) -> Option<Reach> {
        const ALL: [Reach; 4] = [Reach::Job, Reach::LosesLease, Reach::SeeksLease, Reach::Ends];
        let key = self.facts(letter).key;
        let reach = self.cached(Query::Reach, component, letter, |space, machine| {
            let (after, key) = (space.components.value(after), *space.intents.value(key));
            let reach = machine.worker().zip(after.machine().worker());
            reach.and_then(|(before, after)| before.reach(after, key)).map_or(NONE, |r| r as u32)
        });
        ALL.get(reach as usize).copied()
    }

    pub(crate) fn others_have_leases(&mut self, component: u32, key: u32) -> bool {
        self.cached(Query::OthersHaveLeases, component, key, |space, machine| {
            let key = *space.intents.value(key);
            machine.worker().is_some_and(|worker| worker.others_have_leases(key)).into()
        }) == 1
    }

    pub(crate) fn finds_state_gone(&mut self, component: u32, key: u32) -> bool {
        self.cached(Query::FindsStateGone, component, key, |space, machine| {
            let key = *space.intents.value(key);
            machine.worker().is_some_and(|worker| worker.finds_state_gone(key)).into()
        }) == 1
    }

    pub(crate) fn has_closed(&mut self, component: u32, key: u32) -> bool {
        self.cached(Query::HasClosed, component, key, |space, machine| {
            let key = *space.intents.value(key);
            machine.ledger().is_some_and(|ledger| ledger.has_closed(key)).into()
        }) == 1
    }

    pub(crate) fn has_inside(&mut self, component: u32, key: u32) -> bool {
        self.cached(Query::HasInside, component, key, |space, machine| {
            let key = *space.intents.value(key);
            machine.destination().is_some_and(|destination| destination.has_inside(key)).into()
        }) == 1
    }

    pub(crate) fn jobs(&mut self, component: u32) -> u32 {
        self.cached(Query::Jobs, component, 0, |_, machine| {
            let jobs = machine.worker().map_or(0, Worker::jobs);
            u32::try_from(jobs).expect("a worker has few jobs")
        })
    }

    pub(crate) fn awaits_lease(&mut self, component: u32) -> bool {
        self.cached(Query::AwaitsLease, component, 0, |_, machine| {
            machine.worker().is_some_and(Worker::awaits_lease).into()
        }) == 1
    }

    pub(crate) fn is_installing_for(&mut self, component: u32, slot: usize) -> bool {
        let argument = u32::try_from(slot).expect("slots fit in four bits");
        self.cached(Query::IsInstallingFor, component, argument, |space, machine| {
            let worker = space.system.actors()[slot].name();
            machine.authority().is_some_and(|a| a.is_installing_for(worker)).into()
        }) == 1
    }

    pub(crate) fn has_answer(&mut self, component: u32, key: u32) -> bool {
        self.cached(Query::HasAnswer, component, key, |space, machine| {
            let key = *space.intents.value(key);
            machine.agent().is_some_and(|agent| agent.has_answer(key)).into()
        }) == 1
    }

    pub(crate) fn has_asked(&mut self, component: u32) -> bool {
        self.cached(Query::HasAsked, component, 0, |_, machine| {
            machine.agent().is_some_and(Agent::has_asked).into()
        }) == 1
    }

    pub(crate) fn is_done_with(&mut self, component: u32, letter: u32) -> bool {
        self.cached(Query::IsDoneWith, component, letter, |space, machine| {
            is_done_with(machine, &space.letter(letter).message).into()
        }) == 1
    }

    pub(crate) fn awaited_fate(&mut self, component: u32, key: u32) -> Option<Fate> {
        let fate = self.cached(Query::AwaitedFate, component, key, |space, machine| {
            let key = *space.intents.value(key);
            match machine.worker().and_then(|worker| worker.awaited_fate(key)) {
                Some(Fate::OfTry(attempt)) => attempt.0 << 1,
                Some(Fate::UpTo(attempt)) => attempt.0 << 1 | 1,
                None => NONE,
            }
        });
        let attempt = AttemptId(fate >> 1);
        (fate != NONE).then_some(if fate & 1 == 0 {
            Fate::OfTry(attempt)
        } else {
            Fate::UpTo(attempt)
        })
    }

    pub(crate) fn first_open_attempt(&mut self, component: u32, key: u32) -> Option<AttemptId> {
        let attempt = self.cached(Query::FirstOpenAttempt, component, key, |space, machine| {
            let key = *space.intents.value(key);
            let attempts_max = space.system.bounds().attempts_max;
            let attempt = machine.ledger().and_then(|l| l.first_open_attempt(key, attempts_max));
            attempt.map_or(NONE, |attempt| attempt.0)
        });
        (attempt != NONE).then_some(AttemptId(attempt))
    }

    /// Whether every request has a response and every operation is settled.
    pub(crate) fn is_settled(&mut self, state: &[u32]) -> bool {
        let (space, monitor) = (self.space, state[self.space.slots()]);
        let is_settled = || u32::from(space.monitors.value(monitor).is_settled());
        memoize(&mut self.settled, monitor, is_settled) == 1
    }
}

/// Whether the receiver's state alone shows that a message is obsolete, now and later. For a
/// worker, this holds only until it crashes.
fn is_done_with(receiver: &Machine, message: &Message) -> bool {
    if let Some(authority) = receiver.authority() {
        return match message {
            Message::Release { resource, epoch }
            | Message::Renew { resource, epoch, .. }
            | Message::TakeOver { resource, epoch, .. } => {
                let (current, last) = authority.epochs(resource);
                current != Some(*epoch) && *epoch <= last
            }
            Message::Admitted { resource, epoch, sealed } => {
                authority.has_done_with(resource, *epoch, *sealed)
            }
            _ => false,
        };
    }
    if let (Some(worker), Message::Ready { lease }) = (receiver.worker(), message) {
        return worker.has_moved_beyond(lease);
    }
    let Some(destination) = receiver.destination() else { return false };
    match message {
        Message::Admit { resource, epoch, holder } => {
            destination.cell(resource).fence.covers(*epoch, holder.is_none())
        }
        Message::Apply { envelope, .. } => {
            destination.has_effect(&envelope.operation_id)
                || destination.has_closed(&envelope.operation_id, envelope.attempt_id)
        }
        Message::Reconcile { operation_id, attempt_id, .. } => {
            destination.has_effect(operation_id)
                || destination.has_closed(operation_id, *attempt_id)
        }
        _ => false,
    }
}
