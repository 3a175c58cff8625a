//! The jobs of a fault-free run, and the steps before which their workers can stall.

use std::collections::BTreeSet;

use holdover_wire::{Change, ResponseClass};

use crate::comparison::is_generated;
use crate::history::History;
use crate::operation::{Kind, Operation, Store};
use crate::text::Words;
use crate::work::claims::{Claim, claims};
use crate::work::habits::{Habit, Habits};
use crate::work::messages::{Messages, NamedWords, Target, Value, words};

/// The attempts of one run.
pub(super) struct Attempts<'a> {
    pub(super) history: &'a History,
    pub(super) messages: Messages<'a>,
    pub(super) claims: Vec<Claim>,
}

impl Attempts<'_> {
    pub(super) fn call(&self, index: usize) -> &Operation {
        &self.history.operations[index]
    }

    fn attempt_of(&self, step: usize) -> Option<&Claim> {
        self.claims.iter().find(|claim| claim.steps.contains(&step))
    }

    /// The words that the attempt of a step had received before it.
    pub(super) fn received_words(&self, step: usize) -> Words {
        let calls = self.attempt_of(step).into_iter().flat_map(Claim::calls);
        let earlier = calls.take_while(|call| *call < step);
        earlier.flat_map(|call| self.messages.returned_words(call)).collect()
    }

    /// Whether two steps, each of its own run, make one request, perhaps for different resources.
    ///
    /// A path or key may name its resource in plain words, as `/leases/search` and `/leases/checkout` do. Such a word is
    /// a value if the worker has received it.
    pub(super) fn is_same_request(&self, step: usize, run: &Attempts<'_>, other: usize) -> bool {
        let calls = [self.call(step), run.call(other)];
        if Target::of(calls[0]) == Target::of(calls[1]) {
            return true;
        }
        let roles = calls.map(|call| call.peer.as_ref().map(|peer| &peer.role));
        if roles[0] != roles[1] || calls[0].delivery.store == Some(Store::Sql) {
            return false;
        }
        let [own_words, other_words] = calls.map(|call| -> Words {
            let texts = call.request.iter().flat_map(|request| [&request.text, &request.shape]);
            texts.flat_map(|text| words(&text.replace("{id}", ""))).collect()
        });
        let own_name = &own_words - &other_words;
        let other_name = &other_words - &own_words;
        !own_name.is_empty()
            && !other_name.is_empty()
            && own_name.is_subset(&self.received_words(step))
            && other_name.is_subset(&run.received_words(other))
    }

    /// If a poll has only listed jobs, the first write of its attempt asks for one of them. Returns that step, and those
    /// that repeat it for another job of the list. A repetition for a job that was granted may finish it instead.
    pub(super) fn requests_for_jobs(&self, attempt: &Claim) -> Vec<usize> {
        let poll = self.call(attempt.call);
        if poll.writes || poll.kind == Kind::Push {
            return Vec::new();
        }
        let mut steps = attempt.steps.iter().copied();
        let Some(first) = steps.find(|step| self.call(*step).writes) else { return Vec::new() };
        let listed = self.listed_words(attempt);
        let keys = self.messages.row_keys(attempt.call);
        let uses_keys = !self.messages.sent_by_column(first).is_disjoint(&keys);
        let job_of = |step: usize| {
            if uses_keys {
                &self.messages.sent_by_column(step) & &keys
            } else {
                self.listed_values(step, &listed)
            }
        };
        let mut requests = vec![first];
        let mut known_jobs = vec![job_of(first)];
        for step in steps.filter(|step| self.is_same_request(*step, self, first)) {
            let job = job_of(step);
            if known_jobs.iter().all(|known| each_has_its_own(&job, known)) {
                requests.push(step);
                if self.call(step).delivery.served == Some(ResponseClass::Success) {
                    known_jobs.push(job);
                }
            }
        }
        requests
    }

    /// Whether a step is one of its attempt's [requests for jobs](Self::requests_for_jobs), but not the first.
    pub(super) fn asks_for_next_job(&self, step: usize) -> bool {
        let Some(attempt) = self.attempt_of(step) else { return false };
        self.requests_for_jobs(attempt).iter().skip(1).any(|request| *request == step)
    }

    /// The words that a poll has listed, and those that its attempt looks up about each job before it asks for it.
    pub(super) fn listed_words(&self, attempt: &Claim) -> Words {
        let steps = attempt.steps.iter().copied();
        let lookups: Vec<_> = steps.clone().take_while(|step| !self.call(*step).writes).collect();
        let is_lookup =
            |step: &usize| lookups.iter().any(|first| self.is_same_request(*step, self, *first));
        let calls = steps.filter(is_lookup).chain([attempt.call]);
        calls.flat_map(|call| self.messages.returned_words(call)).collect()
    }

    /// The values of a list that a step sends under other names. A status that it sets may be the number of a job, so
    /// its conditions come first.
    fn listed_values(&self, step: usize, listed: &Words) -> NamedWords {
        let mut values = self.messages.compared_words(step);
        if !values.iter().any(|value| listed.contains(&value.text)) {
            values = self.messages.sent_by_column(step);
        }
        values.retain(|value| listed.contains(&value.text));
        values
    }

    /// The values, such as `state = done`, with which an attempt repeats the request of its lease to end a job. A renewal
    /// usually has none, because it sends only a time and what the attempt has sent or received before.
    pub(super) fn final_values(&self, attempt: &Claim, lease: usize) -> NamedWords {
        let requests = self.requests_for_jobs(attempt);
        let sent = |step: &usize| self.messages.sent_by_column(*step);
        let requested: NamedWords = requests.iter().chain([&lease]).flat_map(sent).collect();
        // If the requests tell the listed jobs apart, any other number of the list may be a state.
        let has_known_jobs = requests.len() > 1 && requests.contains(&lease);
        let mut received = Words::new();
        let mut values = NamedWords::new();
        for call in attempt.calls().skip(usize::from(has_known_jobs)) {
            if self.is_same_request(call, self, lease) {
                // A word that it has received may name a further resource to lease.
                let is_own =
                    |value: &Value| !received.contains(&value.text) && !is_generated(&value.text);
                values.extend(sent(&call).into_iter().filter(is_own));
            }
            received.extend(self.messages.returned_words(call));
        }
        &values - &requested
    }
}

/// Whether each set has an item that the other lacks.
fn each_has_its_own(first: &NamedWords, second: &NamedWords) -> bool {
    !first.is_subset(second) && !second.is_subset(first)
}

/// A fault-free run, in which each job has one attempt.
pub struct Jobs<'a> {
    pub(super) usual: Attempts<'a>,
    pub(super) habits: Habits,
}

/// A step of a job, as indices of operations in the fault-free run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Stall {
    pub claim: usize,
    pub step: usize,
}

impl<'a> Jobs<'a> {
    pub fn of(history: &'a History) -> Self {
        let messages = Messages::of(history);
        let habits = Habits::learn(history, &messages);
        let mut claims = claims(history, &messages, &habits);
        claims.retain(|claim| !claim.steps.is_empty());
        // Before the first request, workers only set themselves up, unless their jobs were prepared.
        let is_requested =
            |claim: &Claim| history.operations[claim.call].end_ns() >= history.start_ns();
        if claims.iter().any(is_requested) {
            claims.retain(is_requested);
        }
        Self { usual: Attempts { history, messages, claims }, habits }
    }

    /// The attempts of another run of this workload.
    pub(super) fn attempts_in<'b>(&self, history: &'b History) -> Attempts<'b> {
        let messages = Messages::of(history);
        let claims = claims(history, &messages, &self.habits);
        Attempts { history, messages, claims }
    }

    /// Whether a call of another run has been granted what a fault-free one with the same request was.
    pub(super) fn is_granted(&self, run: &Attempts<'_>, call: usize, usual: usize) -> bool {
        if let Some(Habit::Poll { .. }) = self.habits.of(self.usual.call(usual)) {
            return self.habits.is_claim(run.history, &run.messages, call);
        }
        run.messages.own_answer(call) == self.usual.messages.own_answer(usual)
    }

    /// The stall before a call, if that is a step of a job.
    pub fn stall_at(&self, step: usize) -> Option<Stall> {
        Some(Stall { claim: self.usual.attempt_of(step)?.call, step })
    }

    /// For each job that has a new request, the stalls before the first occurrence of each such request.
    pub fn stalls(&self) -> Vec<Vec<Stall>> {
        let mut seen = BTreeSet::new();
        let jobs = self.usual.claims.iter().map(|claim| {
            let steps = claim.steps.iter().copied().filter(|step| {
                let call = self.usual.call(*step);
                call.kind == Kind::Call
                    && !self.holds_locks(claim, *step)
                    && seen.insert(Target::of(call))
            });
            steps.map(|step| Stall { claim: claim.call, step }).collect::<Vec<_>>()
        });
        jobs.filter(|stalls| !stalls.is_empty()).collect()
    }

    /// Whether an earlier write of its transaction locks every successor out. A row that it has added to another table
    /// than that of its claim need not.
    fn holds_locks(&self, claim: &Claim, step: usize) -> bool {
        let connection = self.usual.call(step).delivery.connection;
        let earlier = self.usual.history.operations[..step].iter().rev();
        let own = earlier.filter(|call| call.delivery.connection == connection);
        let queue = self.usual.call(claim.call).access.as_ref().map(|access| &access.collection);
        let adds_elsewhere = |call: &Operation| {
            let access = call.access.as_ref();
            access.is_some_and(|access| {
                access.change == Change::Add && Some(&access.collection) != queue
            })
        };
        own.take_while(|call| call.delivery.is_uncommitted)
            .any(|call| call.is_write() && !call.is_idle && !adds_elsewhere(call))
    }

    pub(super) fn attempt(&self, stall: Stall) -> &Claim {
        let own = self.usual.claims.iter().find(|claim| claim.call == stall.claim);
        own.expect("a stall comes from these jobs")
    }

    /// The latest request that has made or kept the stalled worker the leader, if it is one.
    pub(super) fn election(&self, stall: Stall) -> Option<usize> {
        let host = &self.usual.call(stall.step).host.name;
        let mut earlier = self.usual.history.operations[..stall.step].iter();
        earlier.rposition(|call| call.host.name == *host && self.habits.is_election(call))
    }

    /// Whether the attempt has written anything for its job before it stalls, as it must to hold a lease of its own.
    pub fn follows_write(&self, stall: Stall) -> bool {
        let election = self.election(stall);
        if election.is_none() && self.usual.asks_for_next_job(stall.step) {
            return false;
        }
        let earlier = self.attempt(stall).calls().take_while(|call| *call != stall.step);
        let mut earlier = earlier.chain(election);
        earlier.any(|call| self.usual.call(call).writes || self.usual.call(call).kind == Kind::Push)
    }

    /// Whether the attempt's first write may ask for a job. If the next one only repeats it for another item, or none
    /// follows, it is that item's result.
    pub(super) fn has_write_after_request(&self, stall: Stall) -> bool {
        let attempt = self.attempt(stall);
        let mut writes = attempt
            .steps
            .iter()
            .filter(|step| self.usual.call(**step).is_write() && !self.usual.call(**step).is_idle);
        writes.next().zip(writes.next()).is_some_and(|(first, next)| {
            !self.usual.is_same_request(*first, &self.usual, *next)
                || !self.usual.final_values(attempt, *first).is_empty()
        })
    }

    /// The [final values](Attempts::final_values) that a step sends, if it repeats the first write of a stalled attempt.
    pub(super) fn ending_values(&self, stall: Stall, step: usize) -> NamedWords {
        let usual = &self.usual;
        let attempt = self.attempt(stall);
        match attempt.calls().find(|call| usual.call(*call).writes) {
            Some(first) if first < step && usual.is_same_request(step, usual, first) => {
                &usual.messages.sent_by_column(step) & &usual.final_values(attempt, first)
            }
            _ => NamedWords::new(),
        }
    }

    /// The hosts and threads that poll as the stalled worker does, itself included.
    pub fn pollers(&self, stall: Stall) -> BTreeSet<(&str, Option<u64>)> {
        let target = Target::of(self.usual.call(self.election(stall).unwrap_or(stall.claim)));
        let polls = self.usual.history.operations.iter().filter(|call| Target::of(call) == target);
        polls.map(|call| (&*call.host.name, call.thread)).collect()
    }

    /// The time from a stall's claim to the last step of any job.
    pub fn remaining_ns(&self, stall: Stall) -> u64 {
        let calls = self.usual.claims.iter().flat_map(Claim::calls);
        let end_ns = calls.map(|call| self.usual.call(call).end_ns()).max().unwrap_or(0);
        end_ns.saturating_sub(self.usual.call(stall.claim).end_ns())
    }

    /// The longest time between two polls of the stalled worker, when it has no job.
    pub(super) fn poll_interval_ns(&self, stall: Stall) -> u64 {
        let claim = self.usual.call(stall.claim);
        let idle_ns = claim.end_ns() + self.remaining_ns(stall);
        let polls = self.usual.history.operations.iter().filter(|call| {
            call.site == claim.site && call.host.name == claim.host.name && call.at_ns > idle_ns
        });
        let polls: Vec<_> = polls.collect();
        let gaps_ns = polls.windows(2).map(|pair| pair[1].at_ns.saturating_sub(pair[0].end_ns()));
        gaps_ns.max().unwrap_or(0)
    }

    /// The time at which a run has last claimed a job or made a step that it does not keep repeating.
    pub fn last_activity_ns(&self, run: &History) -> u64 {
        let steps = run.steps();
        let attempts = self.attempts_in(run);
        let calls = attempts.claims.iter().flat_map(Claim::calls);
        let news = calls.filter(|call| steps[*call].rhythm != crate::cause::Rhythm::Periodic);
        news.map(|call| attempts.call(call).end_ns()).max().unwrap_or(0)
    }

    /// The generated words by which only this host names itself: it sends them outside its jobs.
    pub(super) fn identity(&self, host: &str) -> Words {
        let Attempts { history, messages, claims } = &self.usual;
        let first_ns = claims.first().map_or(0, |claim| self.usual.call(claim.call).end_ns());
        let mut own = Words::new();
        let mut others = Words::new();
        for (index, call) in history.operations.iter().enumerate() {
            let is_routine =
                matches!(self.habits.of(call), Some(Habit::Poll { .. } | Habit::Chore { .. }));
            if is_routine || call.at_ns < first_ns && self.habits.of(call) != Some(&Habit::Handler)
            {
                let words = messages.sent_words(index).into_iter();
                let side = if *call.host.name == *host { &mut own } else { &mut others };
                side.extend(words.filter(|word| is_generated(word)));
            }
        }
        // A heartbeat names its job too.
        let of_jobs = claims.iter().flat_map(|claim| {
            &messages.returned_words(claim.call) - &messages.sent_words(claim.call)
        });
        others.extend(of_jobs);
        &own - &others
    }
}
