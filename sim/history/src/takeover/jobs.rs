//! The jobs of a fault-free run, and the steps before which their workers can stall.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use holdover_wire::Change;

use super::attempts::Attempts;
use super::item_claims::{ItemClaim, RivalRequests};
use super::leader::pending_renewal;
use super::lease_request::final_values;
use crate::cause::Rhythm;
use crate::comparison::is_generated;
use crate::history::History;
use crate::operation::{Kind, Operation};
use crate::text::Words;
use crate::work::claims::{Claim, claims};
use crate::work::habits::{Habit, Habits, is_of_server};
use crate::work::logged_claims;
use crate::work::messages::{Messages, NamedWords, Target};

/// A fault-free run, in which each job has one attempt.
pub struct Jobs<'a> {
    pub(super) usual: Attempts<'a>,
    pub(super) habits: Habits,
    /// Only takeovers need these.
    unpolled: OnceLock<Unpolled>,
}

/// The attempts that no poll has brought a job for.
struct Unpolled {
    items: Vec<ItemClaim>,
    renewal: Option<Claim>,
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
        let mut habits = Habits::learn(history, &messages);
        logged_claims::learn(&mut habits, history, &messages);
        let mut claims = claims(history, &messages, &habits);
        claims.retain(|claim| !claim.steps.is_empty());
        // Before the first request, workers only set themselves up, unless their jobs were prepared.
        let is_requested =
            |claim: &Claim| history.operations[claim.call].end_ns() >= history.start_ns();
        if claims.iter().any(is_requested) {
            claims.retain(is_requested);
        }
        let queues = claims.iter().map(|claim| Target::of(&history.operations[claim.call]));
        habits.learn_workers(history, &queues.collect());
        Self { usual: Attempts { history, messages, claims }, habits, unpolled: OnceLock::new() }
    }

    fn unpolled(&self) -> &Unpolled {
        self.unpolled.get_or_init(|| Unpolled {
            items: ItemClaim::all(&self.usual),
            renewal: pending_renewal(&self.usual, &self.habits),
        })
    }

    /// The attempt that has a step.
    fn attempt_at(&self, step: usize) -> Option<&Claim> {
        self.usual.attempt_of(step).or_else(|| {
            let Unpolled { items, renewal } = self.unpolled();
            let mut all = renewal.iter().chain(items.iter().map(|item| &item.attempt));
            all.find(|attempt| attempt.steps.contains(&step))
        })
    }

    pub(super) fn item_claim(&self, stall: Stall) -> Option<&ItemClaim> {
        if self.is_polled(stall) || self.is_renewal(stall) {
            return None;
        }
        self.unpolled().items.iter().find(|item| item.attempt.steps.contains(&stall.step))
    }

    /// Whether a poll or a delivery has brought the stalled job. Otherwise only a successor shows that there is a claim.
    pub fn is_polled(&self, stall: Stall) -> bool {
        self.usual.attempt_of(stall.step).is_some()
    }

    /// Whether a leader stalls between two terms.
    pub(super) fn is_renewal(&self, stall: Stall) -> bool {
        !self.is_polled(stall) && self.habits.is_election(self.usual.call(stall.step))
    }

    /// `None` unless a handler stalls.
    pub fn rival_requests(&self, stall: Stall) -> Option<&RivalRequests> {
        self.item_claim(stall)?.requests.as_ref()
    }

    /// Whether a successor does the same job, and so can be held before the same step.
    pub fn is_repeated_by_successor(&self, stall: Stall) -> bool {
        !self.is_renewal(stall) && self.rival_requests(stall).is_none()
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
        Some(Stall { claim: self.attempt_at(step)?.call, step })
    }

    /// For each job that has a new request, the stalls before the first occurrence of each such request.
    pub fn stalls(&self) -> Vec<Vec<Stall>> {
        self.stalls_of(self.usual.claims.iter().map(|claim| (claim, claim.steps.clone())))
    }

    /// The same for the attempts that are not [polled](Self::is_polled).
    pub fn unpolled_stalls(&self) -> Vec<Vec<Stall>> {
        let Unpolled { items, renewal } = self.unpolled();
        let items =
            items.iter().map(|item| (&item.attempt, item.telling_steps(self.usual.history)));
        self.stalls_of(renewal.iter().map(|claim| (claim, claim.steps.clone())).chain(items))
    }

    fn stalls_of<'b>(&self, all: impl Iterator<Item = (&'b Claim, Vec<usize>)>) -> Vec<Vec<Stall>> {
        let mut seen = BTreeSet::new();
        let jobs = all.map(|(claim, steps)| {
            let steps = steps.into_iter().filter(|step| {
                let call = self.usual.call(*step);
                call.kind == Kind::Call
                    && !self.holds_locks(claim, *step)
                    && seen.insert(Target::of(call))
            });
            steps.filter_map(|step| self.stall_at(step)).collect::<Vec<_>>()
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
        self.attempt_at(stall.step).expect("a stall comes from these jobs")
    }

    /// The latest request that has made or kept the stalled worker the leader, if it is one.
    pub(super) fn election(&self, stall: Stall) -> Option<usize> {
        let host = &self.usual.call(stall.step).host.name;
        let mut earlier = self.usual.history.operations[..stall.step].iter();
        earlier.rposition(|call| call.host.name == *host && self.habits.is_election(call))
    }

    /// Whether the attempt has written anything for its job before it stalls, as it must to hold a lease of its own.
    pub fn follows_write(&self, stall: Stall) -> bool {
        if !self.is_polled(stall) {
            return true;
        }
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
        let steps = self.attempt(stall).steps.iter().copied();
        let mut writes = steps
            .filter(|step| self.usual.call(*step).is_write() && !self.usual.call(*step).is_idle);
        writes.nth(1).is_some_and(|next| !self.usual.asks_for_next_job(next))
    }

    /// The [`final_values`] that a step sends. `None` unless it repeats the request that has granted a stalled attempt its
    /// job, to renew or end that job.
    pub(super) fn ending_values(&self, stall: Stall, step: usize) -> Option<NamedWords> {
        let usual = &self.usual;
        let attempt = self.attempt(stall);
        let grant = usual.first_accepted_write(attempt)?;
        let repeats = grant < step
            && usual.is_same_request(step, usual, grant)
            && !usual.asks_for_next_job(step);
        repeats.then(|| &usual.messages.sent_by_column(step) & &final_values(usual, attempt, grant))
    }

    /// Those of the values `assigned` with a `lease` that the stalled attempt replaces before it asks for another job.
    pub(super) fn replaced_values(
        &self,
        stall: Stall,
        lease: usize,
        assigned: &NamedWords,
    ) -> NamedWords {
        let later = self.attempt(stall).steps.iter().copied().filter(|step| *step > lease);
        let later: Vec<_> = later.take_while(|step| !self.usual.asks_for_next_job(*step)).collect();
        let replacements = &self.usual.values_assigned_by(&later) - assigned;
        let mut values = assigned.clone();
        values.retain(|value| replacements.iter().any(|other| other.has_name_of(value)));
        values
    }

    /// The hosts and threads that poll as the stalled worker does, itself included.
    pub fn pollers(&self, stall: Stall) -> BTreeSet<(&str, Option<u64>)> {
        if let Some(item) = self.item_claim(stall) {
            return item.claimants(self.usual.history);
        }
        let target = Target::of(self.usual.call(self.election(stall).unwrap_or(stall.claim)));
        let polls = self.usual.history.operations.iter().filter(|call| Target::of(call) == target);
        polls.map(|call| (&*call.host.name, call.thread)).collect()
    }

    /// The time from a stall's claim to the last step of any job.
    pub fn remaining_ns(&self, stall: Stall) -> u64 {
        let mut attempts = Vec::from_iter(&self.usual.claims);
        if let Some(own) = self.item_claim(stall) {
            let items = self.unpolled().items.iter();
            let jobs = items.filter(|item| item.requests.is_none());
            attempts.extend(jobs.chain([own]).map(|item| &item.attempt));
        }
        let calls = attempts.into_iter().flat_map(Claim::calls);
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
        let news = calls.filter(|call| steps[*call].rhythm != Rhythm::Periodic);
        news.map(|call| attempts.call(call).end_ns()).max().unwrap_or(0)
    }

    /// The same for any call of a server, whichever attempt it belongs to.
    pub fn last_call_ns(run: &History) -> u64 {
        let steps = run.steps().into_iter();
        let news = steps.filter(|step| is_of_server(step) && step.rhythm != Rhythm::Periodic);
        news.map(|step| step.end_ns()).max().unwrap_or(0)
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
