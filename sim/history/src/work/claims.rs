//! The attempts at jobs: each claim, with the steps that its worker has made for it.
//!
//! A step belongs to the claim of its host with which it shares the most ids. Among equals, that is one which the worker
//! is still working on, then one of its own thread, and then the latest.

use std::collections::BTreeSet;

use super::facts::Facts;
use super::habits::{Habit, Habits, is_handling, is_of_server, just_before};
use super::messages::{Messages, Target};
use crate::history::History;
use crate::operation::Operation;
use crate::text::Words;

/// The latest claims of a host, among which a step's own is sought.
const CANDIDATES_MAX: usize = 32;

/// One attempt at a job, as indices of operations.
#[derive(Clone, Debug)]
pub(crate) struct Claim {
    /// The poll or delivery that has brought the job.
    pub(crate) call: usize,
    pub(crate) steps: Vec<usize>,
    /// Whether its thread has polled again. An async worker does so while the job runs.
    has_polled: bool,
}

impl Claim {
    pub(crate) fn new(call: usize, steps: Vec<usize>) -> Self {
        Self { call, steps, has_polled: false }
    }

    /// The claim itself, and then its steps.
    pub(crate) fn calls(&self) -> impl DoubleEndedIterator<Item = usize> {
        [self.call].into_iter().chain(self.steps.iter().copied())
    }
}

/// The attempts of a run, in order. `habits` are those of a fault-free run of its workload.
pub(crate) fn claims(history: &History, messages: &Messages<'_>, habits: &Habits) -> Vec<Claim> {
    let operations = &history.operations;
    let mut ids: Vec<_> = Facts::of(history).acts.into_iter().map(|act| act.ids).collect();
    let is_claim = |call| habits.is_claim(history, messages, call);
    let calls = || operations.iter().enumerate().filter(|(_, call)| is_of_server(call));
    // These name a worker or a queue.
    let mut constants = Words::new();
    for (index, call) in calls() {
        if matches!(habits.of(call), Some(Habit::Poll { .. })) && !is_claim(index) {
            constants.append(&mut ids[index]);
        }
    }
    let mut all = Vec::<Claim>::new();
    for (index, call) in calls() {
        // An error path may send the request of a chore, such as `HSET`.
        let is_of_job = habits.recurs_elsewhere(call)
            && !habits.is_routine(history, messages, index)
            && is_working(history, habits, &all, call);
        let habit = if is_of_job { None } else { habits.of(call) };
        let latest = || all.iter().rev().take(CANDIDATES_MAX).map(|claim| claim.call);
        match habit {
            Some(Habit::Handler) if is_handling(history, index) => {}
            Some(Habit::Chore { .. }) if habits.recovers(history, messages, index, latest()) => {
                all.push(Claim::new(index, Vec::new()));
            }
            Some(Habit::Chore { closes: false }) => {}
            Some(Habit::Chore { closes: true }) => {
                let earlier = just_before(history, index);
                let own = all.iter_mut().rfind(|claim| claim.steps.last().copied() == earlier);
                if let Some(claim) = own.filter(|_| earlier.is_some()) {
                    claim.steps.push(index);
                }
            }
            Some(Habit::Poll { .. }) => {
                // The poll that brought the latest of these has marked the others.
                let own =
                    all.iter_mut().rfind(|claim| is_same_poller(&operations[claim.call], call));
                if let Some(claim) = own {
                    claim.has_polled = true;
                }
                if is_claim(index) {
                    all.push(Claim::new(index, Vec::new()));
                }
            }
            None if is_fresh_handler(history, index) => {}
            Some(Habit::Step | Habit::Handler) | None => {
                let own_ids = &ids[index] - &constants;
                let shared_count = |claim: &Claim| ids[claim.call].intersection(&own_ids).count();
                let Some(place) = owner(history, &all, call, shared_count) else { continue };
                // Otherwise it is housekeeping that is too rare for a fault-free run, or a handler's task.
                if habit == Some(&Habit::Step)
                    || habit.is_none() && !all[place].has_polled
                    || shared_count(&all[place]) > 0
                {
                    all[place].steps.push(index);
                }
            }
        }
    }
    all
}

/// Whether the thread of a call is a worker's own, and has not polled since its latest claim.
fn is_working(history: &History, habits: &Habits, claims: &[Claim], call: &Operation) -> bool {
    let latest = claims.iter().rfind(|claim| {
        let own = &history.operations[claim.call];
        own.host.name == call.host.name && own.thread == call.thread
    });
    latest.is_some_and(|claim| {
        !claim.has_polled && !habits.recurs_elsewhere(&history.operations[claim.call])
    })
}

fn is_same_poller(claim: &Operation, poll: &Operation) -> bool {
    claim.host.name == poll.host.name
        && claim.thread == poll.thread
        && Target::of(claim) == Target::of(poll)
}

/// A host that resumes has many open requests, which say nothing about the cause of its next call.
fn is_fresh_handler(history: &History, call: usize) -> bool {
    const FRESH_NS: u64 = 1_000_000_000;
    let at_ns = history.operations[call].at_ns;
    let requests: BTreeSet<_> = history.acts()[call].handlers.iter().collect();
    is_handling(history, call)
        && requests.into_iter().any(|request| history.operations[*request].at_ns + FRESH_NS > at_ns)
}

fn owner(
    history: &History,
    claims: &[Claim],
    step: &Operation,
    shared_count: impl Fn(&Claim) -> usize,
) -> Option<usize> {
    let earlier = claims.iter().enumerate().rev().filter(|(_, claim)| {
        let call = &history.operations[claim.call];
        call.host.name == step.host.name
            && call.end_ns() <= step.at_ns
            && !history.has_stopped(&step.host.name, [call.end_ns(), step.at_ns])
    });
    let best = earlier.take(CANDIDATES_MAX).max_by_key(|(_, claim)| {
        let call = &history.operations[claim.call];
        let is_own_thread = call.thread == step.thread;
        let is_running = is_own_thread && !claim.has_polled && !claim.steps.is_empty();
        (shared_count(claim), is_running, is_own_thread, call.end_ns())
    });
    best.map(|(place, _)| place)
}
