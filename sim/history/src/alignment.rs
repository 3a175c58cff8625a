//! Matches the requests of a run's clients with those of a fault-free run.
//!
//! A test that fails submits only a part of its work, and a request that it saw fail may or may not have been
//! carried out. Such a run has two references. One receives only the acknowledged requests, and shows the
//! least that must happen. The other also receives the failed ones, and shows the most that may.
//!
//! For example, a test places orders 1, 2 and 3, and stops when order 2 times out. The first reference is
//! denied orders 2 and 3, and the second only order 3.
//!
//! Requests match by their site and by the words that every fault-free run sends, so ids and times do not
//! matter. A retry matches the same request as its first attempt. Two tests may start with equal requests, and only the
//! request that follows shows which of them has run.

use std::collections::BTreeSet;

use holdover_wire::ResponseClass;

use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::HostKind;
use crate::outside::OutsideWrite;
use crate::request::ClientRequest;
use crate::text::Words;
use crate::workload::{Closeness, Workload};

/// The reference that is wanted for a run whose clients saw requests fail.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bound {
    /// Those requests are absent.
    Least,
    /// Those requests are carried out.
    Most,
}

/// What became of a fault-free run's request in another run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Standing {
    /// The operation with this index had the usual outcome.
    Acknowledged(usize),
    /// It succeeded with another response, which may report a failure.
    Reworded,
    /// Its client saw the attempt with this index fail.
    Failed(usize),
    Unsent,
}

/// The outcome of a request, as its client saw it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    Success,
    /// Tests also send requests that must be refused.
    Refusal(String),
    Unknown,
}

fn verdict(run: &History, request: &ClientRequest) -> Verdict {
    let reply = run.operations[request.call].delivery.reply.as_ref();
    match reply.map(|reply| &reply.class) {
        _ if run.outcomes[request.call].is_confirmed => Verdict::Success,
        Some(ResponseClass::Error(code)) => Verdict::Refusal(code.clone()),
        _ => Verdict::Unknown,
    }
}

/// The requests that a fault-free run's servers have received, each with its standing in another run.
#[derive(Debug)]
pub struct Alignment {
    /// The index of each request's operation in the fault-free run, in order.
    standings: Vec<(usize, Standing)>,
    /// Whether the fault-free run has every request that the other one's clients saw succeed as usual.
    is_covered: bool,
    /// Whether it lacks a request that has succeeded with another response.
    lacks_reworded: bool,
}

impl Alignment {
    /// Matches the requests of `run` with those of `reference`.
    pub fn of(run: &History, reference: &History, baseline: &Baseline) -> Self {
        let workload = &baseline.workload;
        let received = workload.requests(reference).into_iter().filter(|request| {
            verdict(reference, request) != Verdict::Unknown && !workload.is_poll(reference, request)
        });
        let mut attempts = own_attempts(run, workload);
        let mut matcher = Matcher {
            attempts: attempts.clone(),
            run,
            reference,
            workload,
            slots: received.map(|request| (request, Standing::Unsent)).collect(),
        };
        let sent = run.sent_words();
        for closeness in [Closeness::Values, Closeness::Names, Closeness::Site] {
            attempts.retain(|attempt| !matcher.acknowledge(attempt, closeness, &sent));
            attempts.retain(|attempt| !matcher.repeats_acknowledged(attempt, closeness));
        }
        let successes = attempts.iter().filter(|attempt| verdict(run, attempt) == Verdict::Success);
        let (reworded, ordinary): (Vec<&&ClientRequest>, Vec<_>) =
            successes.partition(|attempt| workload.is_reworded(run, attempt, &sent));
        let lacks_reworded = !reworded.is_empty();
        let is_covered = ordinary.is_empty()
            && matcher.has_each_poll()
            && !has_unreadable_failure(run)
            && run.lost_event(baseline).is_none()
            && !has_lost_buyer(run, reference)
            && !lacks_own_writes(run, reference);
        for closeness in [Closeness::Values, Closeness::Names, Closeness::Site] {
            attempts.retain(|attempt| !matcher.fail(attempt, closeness));
        }
        let standings = matcher.slots.iter().map(|(request, standing)| (request.call, *standing));
        Self { standings: standings.collect(), is_covered, lacks_reworded }
    }

    /// Whether a reference can be made from this fault-free run, by denying it some requests.
    pub fn is_covered(&self, bound: Bound) -> bool {
        self.is_covered && (bound == Bound::Least || !self.lacks_reworded)
    }

    /// Each request of the fault-free run, by the index of its operation, and whether a reference must not
    /// receive it.
    pub fn denials(&self, bound: Bound) -> impl Iterator<Item = (usize, bool)> {
        self.standings.iter().map(move |(call, standing)| {
            let is_denied = match standing {
                Standing::Acknowledged(_) => false,
                Standing::Reworded | Standing::Failed(_) => bound == Bound::Least,
                Standing::Unsent => true,
            };
            (*call, is_denied)
        })
    }

    /// The number of requests that may or may not have been carried out.
    pub(crate) fn uncertain_count(&self) -> usize {
        let standings = self.standings.iter().map(|(_, standing)| standing);
        standings.filter(|one| matches!(one, Standing::Reworded | Standing::Failed(_))).count()
    }

    /// The requests of the fault-free run that succeeded with another response in the other.
    pub(crate) fn reworded(&self) -> impl Iterator<Item = usize> {
        let reworded = self.standings.iter().filter(|(_, one)| *one == Standing::Reworded);
        reworded.map(|(call, _)| *call)
    }

    /// Each request that its client saw fail, by the indices of its operations in the fault-free run and in the other.
    pub(crate) fn failed(&self) -> impl Iterator<Item = (usize, usize)> {
        self.standings.iter().filter_map(|(call, standing)| match standing {
            Standing::Failed(own) => Some((*call, *own)),
            Standing::Acknowledged(_) | Standing::Reworded | Standing::Unsent => None,
        })
    }

    /// Each acknowledged request, by the indices of its operations in the fault-free run and in the other.
    pub(crate) fn acknowledged(&self) -> impl Iterator<Item = (usize, usize)> {
        self.standings.iter().filter_map(|(call, standing)| match standing {
            Standing::Acknowledged(own) => Some((*call, *own)),
            Standing::Reworded | Standing::Failed(_) | Standing::Unsent => None,
        })
    }
}

/// The attempts that the clients have made themselves. Of those that succeeded with one generated id, only
/// the first counts.
fn own_attempts<'a>(run: &'a History, workload: &Workload) -> Vec<&'a ClientRequest> {
    let mut identified = BTreeSet::new();
    let attempts = workload.requests(run).into_iter().filter(|request| {
        let has_id = !request.tokens.is_subset(&workload.constants);
        let is_repeated = has_id
            && verdict(run, request) == Verdict::Success
            && !identified.insert((&request.sending.client, &request.tokens));
        !request.is_copy && !workload.is_poll(run, request) && !is_repeated
    });
    attempts.collect()
}

/// Whether a client has failed, and undecoded traffic may hide an error that it received.
fn has_unreadable_failure(run: &History) -> bool {
    run.has_failed_client
        && run.requests.iter().any(|request| run.operations[request.call].request.is_none())
}

/// Whether a buyer has not paid although every request was answered, because its client had stopped waiting. No
/// reference has those requests without the payment.
fn has_lost_buyer(run: &History, reference: &History) -> bool {
    run.waiting_buyers.len() > reference.waiting_buyers.len() && !run.has_failed_attempt()
}

/// Whether the clients have written less to stand-ins than without faults, and servers may act on such writes. A
/// reference cannot be denied them.
fn lacks_own_writes(run: &History, reference: &History) -> bool {
    let is_own = |write: &&OutsideWrite| write.sending.kind == Some(HostKind::Client);
    let count = |history: &History| {
        history.writes.iter().filter(is_own).filter(|write| write.write.has_landed()).count()
    };
    count(run) < count(reference) && !reference.writes.iter().all(|write| is_own(&write))
}

struct Matcher<'a> {
    run: &'a History,
    reference: &'a History,
    workload: &'a Workload,
    /// The requests of the run.
    attempts: Vec<&'a ClientRequest>,
    /// Those of the reference.
    slots: Vec<(&'a ClientRequest, Standing)>,
}

impl Matcher<'_> {
    /// The places of the reference's requests that are like an attempt.
    fn alike(&self, attempt: &ClientRequest, closeness: Closeness) -> impl Iterator<Item = usize> {
        let likeness = self.workload.likeness(self.run, attempt, closeness);
        (0..self.slots.len()).filter(move |place| {
            let request = self.slots[*place].0;
            self.reference.operations[request.call].request == likeness.1.request
                && self.workload.likeness(self.reference, request, closeness) == likeness
        })
    }

    fn has_usual_outcome(&self, attempt: &ClientRequest, place: usize) -> bool {
        verdict(self.run, attempt) == verdict(self.reference, self.slots[place].0)
    }

    /// Whether the client's next request is the same after an attempt as after the request at a place.
    fn continues_alike(&self, attempt: &ClientRequest, place: usize, closeness: Closeness) -> bool {
        let is_of_client = |other: &&ClientRequest| other.sending.client == attempt.sending.client;
        let later = self.attempts.partition_point(|other| other.call <= attempt.call);
        let own = self.attempts[later..].iter().copied().find(is_of_client);
        let usual = self.slots[place + 1..].iter().map(|(request, _)| *request).find(is_of_client);
        match own.zip(usual) {
            Some((own, usual)) => {
                self.workload.likeness(self.run, own, closeness)
                    == self.workload.likeness(self.reference, usual, closeness)
            }
            // Without a next request, nothing speaks against the first place.
            None => own.is_none(),
        }
    }

    fn acknowledge(&mut self, attempt: &ClientRequest, closeness: Closeness, sent: &Words) -> bool {
        let is_reworded = verdict(self.run, attempt) == Verdict::Success
            && self.workload.is_reworded(self.run, attempt, sent);
        let find = |standing: Standing| {
            let mut places = self.alike(attempt, closeness).filter(|place| {
                self.slots[*place].1 == standing && self.has_usual_outcome(attempt, *place)
            });
            let first = places.next()?;
            if self.continues_alike(attempt, first, Closeness::Names) {
                return Some(first);
            }
            let all: Vec<_> = [first].into_iter().chain(places).collect();
            let best = [Closeness::Names, Closeness::Site].into_iter().find_map(|next| {
                all.iter().copied().find(|place| self.continues_alike(attempt, *place, next))
            });
            Some(best.unwrap_or(first))
        };
        // A client may also retry after a response that reports a failure in its body.
        let retried = || {
            find(Standing::Reworded)
                .filter(|_| !is_reworded && matches!(closeness, Closeness::Values))
        };
        let Some(place) = find(Standing::Unsent).or_else(retried) else { return false };
        self.slots[place].1 =
            if is_reworded { Standing::Reworded } else { Standing::Acknowledged(attempt.call) };
        true
    }

    /// Whether an attempt succeeded, and each request that it could be has already been matched.
    fn repeats_acknowledged(&self, attempt: &ClientRequest, closeness: Closeness) -> bool {
        // Another request to the same site may undo the work, as `{"status": "cancelled"}` does.
        !matches!(closeness, Closeness::Site)
            && self.alike(attempt, closeness).any(|place| self.has_usual_outcome(attempt, place))
    }

    fn fail(&mut self, attempt: &ClientRequest, closeness: Closeness) -> bool {
        let places: Vec<_> = self.alike(attempt, closeness).collect();
        match places.iter().find(|place| self.slots[**place].1 == Standing::Unsent) {
            Some(place) => self.slots[*place].1 = Standing::Failed(attempt.call),
            // Otherwise it is an earlier attempt of a request that was matched.
            None if places.is_empty() => return false,
            None => {}
        }
        true
    }

    /// Whether each poll of the reference has succeeded in the run too. Its first one may start work.
    fn has_each_poll(&self) -> bool {
        let polls = |history: &History| -> BTreeSet<_> {
            let confirmed = self
                .workload
                .requests(history)
                .into_iter()
                .filter(|one| history.outcomes[one.call].is_confirmed);
            let all = confirmed.map(|one| self.workload.likeness(history, one, Closeness::Names));
            all.filter(|likeness| self.workload.polls.contains(likeness)).collect()
        };
        polls(self.reference).is_subset(&polls(self.run))
    }
}
