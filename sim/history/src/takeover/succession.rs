//! Finds the successor of a stalled attempt, in a run in which that never resumes.
//!
//! A later attempt is the successor if it reaches the stalled step or a later one, and one of these holds:
//!
//! * It has the *same work*. It writes a [row or key that the stalled attempt holds](super::held_items). If no log shows
//!   that, as with a broker, its [requests](super::named_jobs) serve. Of the jobs that a poll has only
//!   [listed](super::listed), it must have got one that the stalled attempt holds.
//! * It has the *same lock*, which may guard other work by then. The stalled attempt was granted a request that has since
//!   been refused to another, and the later attempt is granted that request too.
//! * Its host has become the *leader* in the place of the stalled one.
//!
//! An attempt that no poll has started has [its own test](super::item_claims).
//!
//! The run must repeat the fault-free one up to the stall.

use std::cell::OnceCell;

use holdover_wire::ResponseClass;

use super::attempts::Attempts;
use super::held_items::{HeldParts, WrittenParts};
use super::item_claims::{ItemClaim, Retaken};
use super::jobs::{Jobs, Stall};
use super::lease_request::LeaseRequest;
use super::listed::ListedJobs;
use super::named_jobs::NamedJobs;
use crate::comparison::is_generated;
use crate::history::History;
use crate::operation::Operation;
use crate::work::claims::Claim;
use crate::work::messages::{NamedWords, Target};

const SECOND_NS: u64 = 1_000_000_000;

/// The successor is held for one poll and this much longer, if its claim lasts.
const REACTION_NS: u64 = 3 * SECOND_NS;

/// It exceeds the time that a connection takes to open.
const LEAD_NS: u64 = SECOND_NS / 10;

/// What the other workers have done during a stall.
pub enum Rehearsed {
    Succession(Box<Succession>),
    /// One has done the work without any wait, so the stalled attempt had not claimed it yet.
    Unclaimed,
    Nothing,
}

/// What both attempts of a takeover have claimed with.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClaimOrigin {
    /// A request of a worker.
    Call,
    /// This write to the worker's own disk. The calls of the claims are then the first steps after them.
    Disk(String),
    /// A request of the handlers of these two requests.
    Handlers([String; 2]),
}

/// A takeover.
#[derive(Clone, Debug)]
pub struct Succession {
    pub stall: Stall,
    pub origin: ClaimOrigin,
    /// The request that has granted the first claim, as an index in the fault-free run.
    pub first_claim: usize,
    /// The same request of the successor.
    pub second_claim: Operation,
    /// The successor's step before which it is held while it works.
    pub step: Operation,
    /// The time at which its whole host can stop for that.
    pub stop_ns: u64,
    /// For how long it is held. Its claim certainly lasts that long.
    pub hold_ns: u64,
    /// What the stalled attempt has yet to send, and its successor never does, such as `attempt = 1`.
    old_words: NamedWords,
    /// What marks a further request like the first and the second claim.
    pub(super) lease_request: LeaseRequest,
}

impl Succession {
    /// Whether all that tells the two attempts apart in `usual` does so here too. It does not if the successor has got the
    /// stalled attempt's epoch again. Both must be of one stall.
    pub fn is_as_distinct_as(&self, usual: &Self) -> bool {
        usual.old_words.is_subset(&self.old_words)
    }
}

/// A stall, and the attempts of a run that has it.
pub(super) struct Rivals<'a> {
    pub(super) jobs: &'a Jobs<'a>,
    pub(super) stall: Stall,
    pub(super) run: &'a Attempts<'a>,
}

/// What tells the stalled job from the others.
pub(super) struct JobIdentity {
    /// With the parts that the run with the stall has written.
    held: Option<(HeldParts, WrittenParts)>,
    /// Most runs with a log never need them.
    names: OnceCell<NamedJobs>,
    listed: Option<ListedJobs>,
}

impl Jobs<'_> {
    /// `is_destination` takes the name of a host.
    pub fn successor(
        &self,
        stall: Stall,
        run: &History,
        is_destination: &dyn Fn(&str) -> bool,
    ) -> Rehearsed {
        let run = &self.attempts_in(run);
        let rivals = Rivals { jobs: self, stall, run };
        if let Some(item) = self.item_claim(stall) {
            return rivals.successor_at_item(item);
        }
        let stalled_ns = self.usual.call(stall.step).at_ns;
        let own = self.attempt(stall);
        let remaining: Vec<_> = own.steps.iter().filter(|step| **step >= stall.step).collect();
        let job = rivals.job_identity();
        let later = run.claims.iter().filter(|claim| run.call(claim.call).end_ns() > stalled_ns);
        if self.is_renewal(stall) {
            let mut terms = later.filter(|claim| self.habits.is_election(run.call(claim.call)));
            return terms.next().map_or(Rehearsed::Nothing, |term| {
                Rehearsed::Succession(rivals.succession(term, stall.claim, term.call).into())
            });
        }
        for attempt in later {
            let part = rivals.held_part(attempt, &job);
            // An attempt at other jobs may still have the same lock, or be the new leader.
            let claim = part.as_ref().unwrap_or(attempt);
            let Some(step) = remaining.iter().find_map(|usual| rivals.alike(claim, **usual)) else {
                continue;
            };
            let lease = rivals.lease(step);
            let has_lock = |lease| rivals.takes_lock(claim, lease);
            let is_successor = match self.election(stall) {
                Some(election) => rivals.grant(election, step).is_some(),
                None => {
                    part.is_some() && rivals.is_same_work(claim, step, &job)
                        || lease.is_some_and(has_lock)
                }
            };
            if !is_successor {
                continue;
            }
            if lease.is_none() && !self.follows_write(stall) {
                return Rehearsed::Unclaimed;
            }
            let result = self.destination_write(stall, is_destination);
            let step =
                result.and_then(|usual| rivals.alike(claim, usual)).unwrap_or(step).max(step);
            let succession = rivals.succession(claim, lease.unwrap_or(stall.claim), step);
            return Rehearsed::Succession(succession.into());
        }
        Rehearsed::Nothing
    }

    /// Whether the logs of the servers tell the stalled job from others, so that its successor must be sought in them.
    pub fn needs_logs(&self, stall: Stall) -> bool {
        let History { streamed_hosts, state, .. } = self.usual.history;
        let has_key_log = state.as_ref().is_some_and(|state| !state.key_logs.is_empty());
        self.is_polled(stall)
            && self.usual.claims.len() > 1
            && (has_key_log || !streamed_hosts.is_empty())
            && HeldParts::at(self, stall).is_some()
    }

    /// Whether nothing but those logs shows a successor.
    pub fn has_only_logs(&self, stall: Stall) -> bool {
        self.item_claim(stall).is_some()
    }

    /// The step that a successor must have reached before a destination can know of it. Of several kinds of write to
    /// destinations, the first may only raise the fence.
    fn destination_write(
        &self,
        stall: Stall,
        is_destination: &dyn Fn(&str) -> bool,
    ) -> Option<usize> {
        let mut writes = self.attempt(stall).steps.iter().copied().filter(|step| {
            let call = self.usual.call(*step);
            call.is_write() && call.peer_name().is_some_and(is_destination)
        });
        let first = writes.next()?;
        let target = Target::of(self.usual.call(first));
        Some(writes.find(|write| Target::of(self.usual.call(*write)) != target).unwrap_or(first))
    }
}

impl Rivals<'_> {
    fn successor_at_item(&self, item: &ItemClaim) -> Rehearsed {
        let usual = &self.jobs.usual;
        let attempt = match item.retaken(usual.history, self.stall.step, self.run.history) {
            Retaken::By(attempt) => attempt,
            Retaken::AtOnce => return Rehearsed::Unclaimed,
            Retaken::No => return Rehearsed::Nothing,
        };
        let origin = match (&item.requests, item.disk_label()) {
            (Some(requests), _) => ClaimOrigin::Handlers(
                [requests.own, requests.rival].map(|request| usual.call(request).label().into()),
            ),
            (None, Some(label)) => ClaimOrigin::Disk(label.into()),
            (None, None) => ClaimOrigin::Call,
        };
        let succession = self.succession(&attempt, self.stall.claim, attempt.steps[0]);
        Rehearsed::Succession(Succession { origin, ..succession }.into())
    }

    /// The first call of an attempt with the request of a fault-free call. If that call repeats the request that has claimed
    /// its job, this one follows the claim too. If it ends the job with values of its own, this one sends one of them.
    fn alike(&self, claim: &Claim, usual: usize) -> Option<usize> {
        let target = Target::of(self.jobs.usual.call(usual));
        let mut calls = claim.calls().filter(|call| Target::of(self.run.call(*call)) == target);
        let Some(ending) = self.jobs.ending_values(self.stall, usual) else {
            return calls.next();
        };
        let grant = self.run.first_accepted_write(claim)?;
        calls.filter(|call| *call > grant).find(|call| {
            ending.is_empty() || !self.run.messages.sent_by_column(*call).is_disjoint(&ending)
        })
    }

    pub(super) fn job_identity(&self) -> JobIdentity {
        JobIdentity {
            held: HeldParts::at(self.jobs, self.stall)
                .map(|held| (held, WrittenParts::of(self.run.history))),
            names: OnceCell::new(),
            listed: ListedJobs::at(self.jobs, self.stall),
        }
    }

    /// The part of an attempt that may be at the stalled job. `None` if it only gets other jobs of a list.
    pub(super) fn held_part(&self, attempt: &Claim, job: &JobIdentity) -> Option<Claim> {
        match &job.listed {
            Some(listed) => listed.held_part(self.jobs, self.run, attempt),
            None => Some(attempt.clone()),
        }
    }

    /// Whether an attempt is at the stalled job, by its changes or else by what it has said up to the request of its `step`.
    pub(super) fn is_same_work(&self, claim: &Claim, step: usize, job: &JobIdentity) -> bool {
        if self.jobs.usual.claims.len() == 1 {
            return true;
        }
        let logged =
            job.held.as_ref().and_then(|(held, written)| held.are_taken_by(claim, written));
        logged.unwrap_or_else(|| {
            let names = job.names.get_or_init(|| NamedJobs::of(self.jobs));
            names.nearest_claim(self.run, claim, step) == Some(self.stall.claim)
        })
    }

    /// The first call since the stall with which the host of a `step` was granted what a fault-free call was.
    fn grant(&self, usual: usize, step: usize) -> Option<usize> {
        let target = Target::of(self.jobs.usual.call(usual));
        let stalled_ns = self.jobs.usual.call(self.stall.step).at_ns;
        (0..step).find(|index| {
            let call = self.run.call(*index);
            call.at_ns > stalled_ns
                && call.host.name == self.run.call(step).host.name
                && Target::of(call) == target
                && self.jobs.is_granted(self.run, *index, usual)
        })
    }

    /// The calls between the stall and the successor's `step` that were refused what a fault-free one was granted.
    fn refusals(&self, usual: usize, step: usize) -> impl DoubleEndedIterator<Item = usize> {
        let target = Target::of(self.jobs.usual.call(usual));
        let stalled_ns = self.jobs.usual.call(self.stall.step).at_ns;
        (0..step).filter(move |index| {
            let call = self.run.call(*index);
            call.answered_ns > Some(stalled_ns)
                && Target::of(call) == target
                && !self.jobs.is_granted(self.run, *index, usual)
        })
    }

    /// The request of the stalled attempt that has kept the others waiting. A write is likelier than a query.
    fn lease(&self, step: usize) -> Option<usize> {
        let usual = &self.jobs.usual;
        let earlier = self.jobs.attempt(self.stall).calls().filter(|call| *call < self.stall.step);
        let leases = earlier.filter(|call| {
            usual.call(*call).delivery.served == Some(ResponseClass::Success)
                && self.refusals(*call, step).next().is_some()
        });
        self.jobs
            .election(self.stall)
            .or_else(|| leases.min_by_key(|call| !usual.call(*call).writes))
    }

    /// Whether a call asks for the lock that the fault-free `lease` has taken. A token that is made for it may differ.
    pub(super) fn names_lock(&self, call: usize, lease: usize) -> bool {
        let received = self.jobs.usual.received_words(lease);
        let mut name = self.jobs.usual.messages.sent_words(lease);
        name.retain(|word| !is_generated(word) || received.contains(word));
        name.is_subset(&self.run.messages.sent_words(call))
    }

    fn takes_lock(&self, claim: &Claim, lease: usize) -> bool {
        let Some(call) = self.alike(claim, lease) else { return false };
        lease != self.stall.claim
            && self.run.call(call).writes
            && self.jobs.is_granted(self.run, call, lease)
            && self.names_lock(call, lease)
            && self.refusals(lease, call).any(|refusal| self.names_lock(refusal, lease))
    }

    fn succession(&self, claim: &Claim, first_claim: usize, step: usize) -> Succession {
        let election = self.jobs.election(self.stall).and_then(|usual| self.grant(usual, step));
        let second_call = election.or_else(|| self.alike(claim, first_claim)).unwrap_or(claim.call);
        let second_claim = self.run.call(second_call);
        let own = self.jobs.attempt(self.stall);
        let held = self.run.call(step);
        let stalled = self.jobs.usual.call(self.stall.step);
        // The first claim has lasted from the stall to the last refusal, or at least to the end of a blocking read.
        let refusal = self
            .refusals(first_claim, step)
            .rfind(|call| self.run.call(*call).end_ns() < second_claim.end_ns());
        let waited_ns = second_claim.end_ns().saturating_sub(second_claim.at_ns.max(stalled.at_ns));
        let lasted_ns = refusal.map_or(0, |call| self.run.call(call).end_ns() - stalled.at_ns);
        let arrival_ns = self.alike(claim, self.stall.step).map(|call| self.run.call(call).at_ns);
        let further_ns = held.at_ns.saturating_sub(arrival_ns.unwrap_or(held.at_ns));
        let left_ns = lasted_ns.max(waited_ns).saturating_sub(further_ns);
        let reaction_ns = self.jobs.poll_interval_ns(self.stall) + REACTION_NS;
        let remaining = own.calls().filter(|call| *call >= self.stall.step);
        Succession {
            old_words: &sent_by(&self.jobs.usual, remaining) - &sent_by(self.run, claim.calls()),
            lease_request: LeaseRequest::of(
                &self.jobs.usual,
                own,
                first_claim,
                self.run,
                second_call,
            ),
            stall: self.stall,
            origin: ClaimOrigin::Call,
            first_claim,
            second_claim: second_claim.clone(),
            step: held.clone(),
            stop_ns: stop_before_ns(self.run.history, step),
            hold_ns: reaction_ns.min(left_ns / 3 * 2).max(SECOND_NS),
        }
    }
}

/// The time at which a host can stop so that it has neither connected for a call nor started its timeout, and its
/// earlier calls have been carried out.
pub fn stop_before_ns(history: &History, call: usize) -> u64 {
    let Operation { host, at_ns, .. } = &history.operations[call];
    let earlier = history.operations[..call].iter().filter(|other| other.host.name == host.name);
    let answered_ns = earlier.map(Operation::end_ns).filter(|end_ns| end_ns < at_ns).max();
    answered_ns.unwrap_or(0).max(at_ns.saturating_sub(LEAD_NS))
}

fn sent_by(run: &Attempts<'_>, calls: impl Iterator<Item = usize>) -> NamedWords {
    calls.flat_map(|call| run.messages.named_words(call, false)).collect()
}
