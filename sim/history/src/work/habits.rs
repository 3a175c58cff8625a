//! What each request of a server is for, as a fault-free run shows it.
//!
//! Such a run ends with a minute in which no work is left. A request that goes on in that minute with one answer is a
//! *poll*, and any other answer to it has brought a job. This holds for any protocol, and needs no list of libraries.
//!
//! A request that only recovers abandoned jobs, as `XAUTOCLAIM` does, never has another answer in such a run. It looks like
//! a chore, until its answer has a job that a poll has brought before.
//!
//! A write that one host is granted, while the others are refused and do no work, elects a *leader*. It counts as a poll too.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_wire::ResponseClass;

use super::messages::{Answer, Messages, Target};
use crate::cause::Rhythm;
use crate::history::History;
use crate::operation::{HostKind, Kind, Operation};
use crate::text::{Words, group, has_digit};

/// A call that starts within this time after another has ended follows from it.
const BURST_NS: u64 = 50_000_000;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Habit {
    /// It serves a request of another host.
    Handler,
    /// It asks for work. A blocking read or a delivery has no `vain` answer.
    Poll { vain: Option<Answer> },
    /// It recurs by itself, as a heartbeat does. One that `closes` also follows each job, as the release of a lock may.
    Chore { closes: bool },
    /// Only a job or a start-up makes it.
    Step,
}

/// The habit of each request, for each role that sends it.
#[derive(Default)]
pub(crate) struct Habits {
    all: BTreeMap<Target, BTreeMap<Arc<str>, Habit>>,
    elections: BTreeSet<Target>,
    /// All that the workers' own threads send.
    of_workers: BTreeSet<Target>,
    /// All that each chore has returned.
    routine_words: BTreeMap<Target, Words>,
    /// All that a role has sent with each request that recurs.
    recurring_words: BTreeMap<(Arc<str>, Target), Words>,
}

impl Habits {
    pub(crate) fn learn(usual: &History, messages: &Messages<'_>) -> Self {
        let operations = &usual.operations;
        let steps = usual.steps();
        let calls = (0..operations.len()).filter(|call| is_of_server(&operations[*call]));
        let mut habits = Self::default();
        for calls in group(calls, |call| operations[*call].site).into_values() {
            let handled_count = calls.iter().filter(|call| is_handling(usual, **call)).count();
            let habit = if 2 * handled_count > calls.len() {
                Habit::Handler
            } else if calls.iter().all(|call| steps[*call].rhythm == Rhythm::Occasional) {
                Habit::Step
            } else {
                recurring(usual, messages, &calls)
            };
            if let Habit::Chore { .. } = habit {
                let words =
                    habits.routine_words.entry(Target::of(&operations[calls[0]])).or_default();
                words.extend(calls.iter().flat_map(|call| messages.returned_words(*call)));
            }
            let first = &operations[calls[0]];
            if let Habit::Chore { .. } | Habit::Poll { .. } = habit {
                let sender = (Arc::clone(&first.host.role), Target::of(first));
                let words = habits.recurring_words.entry(sender).or_default();
                words.extend(calls.iter().flat_map(|call| messages.sent_words(*call)));
            }
            habits.set(first, habit);
        }
        habits.learn_elections(usual, messages);
        for (index, call) in operations.iter().enumerate() {
            let is_step = |earlier: usize| habits.of(&operations[earlier]) == Some(&Habit::Step);
            if call.is_write()
                && matches!(habits.of(call), Some(Habit::Chore { .. }))
                && just_before(usual, index).is_some_and(is_step)
            {
                habits.set(call, Habit::Chore { closes: true });
            }
        }
        habits
    }

    fn learn_elections(&mut self, usual: &History, messages: &Messages<'_>) {
        let operations = &usual.operations;
        let calls = || (0..operations.len()).filter(|call| is_of_server(&operations[*call]));
        let habit = |call: usize| self.of(&operations[call]);
        let host = |call: usize| &operations[call].host.name;
        let steps = calls().filter(|call| {
            habit(*call) == Some(&Habit::Step) && operations[*call].at_ns >= usual.start_ns()
        });
        let workers: BTreeSet<_> = steps.map(host).collect();
        let claims = calls().filter(|call| self.is_claim(usual, messages, *call));
        let queues: BTreeSet<_> = claims.map(|call| Target::of(&operations[call])).collect();
        let writes = calls().filter(|call| {
            let own = &operations[*call];
            own.writes && own.answered_ns.is_some() && habit(*call) != Some(&Habit::Handler)
        });
        let mut elections = Vec::new();
        for (target, own) in group(writes, |call| Target::of(&operations[*call])) {
            let (held, refused): (Vec<_>, Vec<_>) =
                own.iter().partition(|call| workers.contains(host(**call)));
            let Some(first) = refused.first().copied() else { continue };
            let vain = messages.answer(first);
            // Otherwise it only decides who does the housekeeping.
            let asks_for_jobs = |call: usize| {
                let other = Target::of(&operations[call]);
                host(call) == host(first) && other != target && queues.contains(&other)
            };
            if !held.is_empty()
                && refused.len() > 1
                && refused.iter().all(|call| messages.answer(*call) == vain)
                && held.iter().all(|call| messages.answer(*call) != vain)
                && !calls().any(asks_for_jobs)
            {
                elections.push((target, own, vain));
            }
        }
        for (target, calls, vain) in elections {
            self.elections.insert(target);
            for call in calls {
                self.set(&operations[call], Habit::Poll { vain: vain.clone() });
            }
        }
    }

    /// A worker's own thread polls one of the `queues`, which have brought work. That of a standby polls with some request
    /// that such a thread also sends.
    pub(crate) fn learn_workers(&mut self, usual: &History, queues: &BTreeSet<Target>) {
        let calls = || usual.operations.iter().filter(|call| is_of_server(call));
        let sent_by_pollers = |targets: &BTreeSet<Target>| -> BTreeSet<Target> {
            let polls = calls().filter(|call| {
                matches!(self.of(call), Some(Habit::Poll { .. }))
                    && targets.contains(&Target::of(call))
            });
            let threads: BTreeSet<_> = polls.map(|call| (&call.host.name, call.thread)).collect();
            let own = calls().filter(|call| threads.contains(&(&call.host.name, call.thread)));
            own.map(Target::of).collect()
        };
        self.of_workers = sent_by_pollers(&sent_by_pollers(queues));
    }

    /// Whether a request recurs without faults, but never on a worker's own thread.
    pub(super) fn recurs_elsewhere(&self, call: &Operation) -> bool {
        matches!(self.of(call), Some(Habit::Chore { .. } | Habit::Poll { .. }))
            && !self.of_workers.contains(&Target::of(call))
    }

    /// Whether its role keeps sending a call with the same words, apart from numbers and ids.
    pub(super) fn is_routine(
        &self,
        history: &History,
        messages: &Messages<'_>,
        call: usize,
    ) -> bool {
        let operation = &history.operations[call];
        let sender = (Arc::clone(&operation.host.role), Target::of(operation));
        self.recurring_words.get(&sender).is_some_and(|usual| {
            messages.sent_words(call).difference(usual).all(|word| has_digit(word))
        })
    }

    pub(crate) fn is_election(&self, call: &Operation) -> bool {
        self.elections.contains(&Target::of(call))
    }

    pub(super) fn set(&mut self, call: &Operation, habit: Habit) {
        self.all.entry(Target::of(call)).or_default().insert(Arc::clone(&call.host.role), habit);
    }

    /// `None` if no fault-free worker sends it. A standby has the habits of the role that it replaces.
    pub(crate) fn of(&self, call: &Operation) -> Option<&Habit> {
        let roles = self.all.get(&Target::of(call))?;
        roles.get(&call.host.role).or_else(|| roles.values().find(|one| **one != Habit::Handler))
    }

    /// Whether a chore has returned most of what one of the earlier `claims` has, which it never does without faults.
    pub(super) fn recovers(
        &self,
        history: &History,
        messages: &Messages<'_>,
        chore: usize,
        claims: impl Iterator<Item = usize>,
    ) -> bool {
        let Some(routine) = self.routine_words.get(&Target::of(&history.operations[chore])) else {
            return false;
        };
        if messages.returned_words(chore).is_subset(routine) {
            return false;
        }
        let news = |call| &(&messages.returned_words(call) - routine) - &messages.sent_words(call);
        let recovered = news(chore);
        // One word may be a count of the jobs that it has only put back.
        recovered.len() > 1
            && claims.map(news).any(|job| 2 * job.intersection(&recovered).count() > job.len())
    }

    /// Whether a call is a poll that has returned work.
    pub(crate) fn is_claim(&self, history: &History, messages: &Messages<'_>, call: usize) -> bool {
        let operation = &history.operations[call];
        let Some(Habit::Poll { vain }) = self.of(operation) else { return false };
        if operation.kind == Kind::Push {
            return true;
        }
        let answer = messages.answer(call);
        answer != *vain && answer.is_some_and(|answer| answer.class == ResponseClass::Success)
    }
}

/// Whether it is decoded work that a server has sent or was pushed.
pub(crate) fn is_of_server(call: &Operation) -> bool {
    call.host.kind == HostKind::Server && call.is_work && call.request.is_some()
}

/// Whether a call lies within a request that its host has answered.
pub(crate) fn is_handling(history: &History, call: usize) -> bool {
    let end_ns = history.operations[call].end_ns();
    let mut requests = history.acts()[call].handlers.iter();
    requests.any(|request| history.operations[*request].answered_ns >= Some(end_ns))
}

/// The previous work of a call's thread, if the call follows it at once.
pub(super) fn just_before(history: &History, index: usize) -> Option<usize> {
    let call = &history.operations[index];
    let earlier = history.operations[..index].iter().rposition(|earlier| {
        earlier.host.name == call.host.name && earlier.thread == call.thread && earlier.is_work
    })?;
    (call.at_ns <= history.operations[earlier].end_ns() + BURST_NS).then_some(earlier)
}

fn recurring(usual: &History, messages: &Messages<'_>, calls: &[usize]) -> Habit {
    let is_answered = |call: &&usize| usual.operations[**call].answered_ns.is_some();
    let mut answered = calls.iter().rev().filter(is_answered);
    if let Some((last, previous)) = answered.next().zip(answered.next())
        && usual.operations[*last].end_ns() >= usual.end_ns / 3 * 2
    {
        let vain = messages.answer(*last);
        let has_others = || calls.iter().any(|call| messages.answer(*call) != vain);
        let is_poll = vain == messages.answer(*previous) && has_others();
        // A worker that has never had a job polls like one that has.
        let is_empty = vain.as_ref().is_some_and(|answer| answer.class != ResponseClass::Success);
        return if is_poll || is_empty {
            Habit::Poll { vain }
        } else {
            Habit::Chore { closes: false }
        };
    }
    Habit::Poll { vain: None }
}
