//! The fault-free runs for which a check may ask.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::anomaly::Stopped;
use crate::alignment::Bound;
use crate::baseline::Baseline;
use crate::comparison;
use crate::history::History;
use crate::rules::stoppage::{Ending, Stoppage};
use crate::rules::{Doubt, copies, retries, state};
use crate::text::response_status;

/// The seed of a reference.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Seed {
    /// That of the baseline's first run. All runs of a workload share such a reference.
    Shared,
    /// The run's own, so that the clients draw the same workload. The reference shows what happens `until` a time.
    Own { until: Option<Duration> },
}

/// A run in which the servers see no fault.
#[derive(Clone, Copy)]
pub enum Reference<'a> {
    /// It has the whole workload.
    Whole(Seed),
    /// It has only the requests of `run`.
    SameRequests { seed: Seed, run: &'a History, baseline: &'a Baseline, bound: Bound },
    /// The reference `plain`, in which a request of `run` is delivered again once its server has handled it.
    WithCopy { plain: &'a Arc<History>, run: &'a History, request: usize },
    /// The reference `plain`, at whose end the requests with these indices in `source` are sent. Both have one seed.
    Retried { plain: &'a Arc<History>, source: &'a Arc<History>, requests: &'a [usize] },
    /// The reference `plain`, at whose end these bytes are sent, each in the name of its client's call with an index.
    Varied { plain: &'a Arc<History>, requests: &'a [(usize, Bytes)] },
    /// The reference `plain`, whose servers receive none of the clients' calls with these indices. They are the last
    /// that write.
    Until { plain: &'a Arc<History>, denied: &'a [usize] },
    /// The shared reference, at whose `end` a host is killed and starts again.
    Restarted { host: &'a str, end: Duration },
    /// The shared reference, with its rows at about the run's present time.
    Prolonged,
    /// The reference `plain` just before the run's present time. It exists only if `plain` lacks a part of the workload,
    /// and has no retry, copy or clean-up.
    Aged { plain: &'a Arc<History> },
    /// It has the calls of all the time that the run may reach, including skipped time.
    Lasting,
    /// The contenders of the run's race in sequence, from the one with the index `first`, and `shift_ns` later.
    Serial { first: usize, shift_ns: u64 },
    /// Only the contender with this index.
    Alone(usize),
}

/// A reference that has only the requests of a run, and the output of a rule's command there.
pub struct PartialOutput {
    pub history: Arc<History>,
    pub text: Option<String>,
}

/// Makes the references of one run. Each may cost a run, so a check asks only for those that it needs.
pub trait References {
    fn baseline(&self) -> Arc<Baseline>;

    /// `None` if that run fails, or its clients cannot be brought to send those requests.
    fn get(&self, reference: Reference<'_>) -> Option<Arc<History>>;

    /// Whether the run's work also stops if the servers never receive the requests with these indices.
    fn stops_without(&self, run: &History, requests: &[usize]) -> bool;

    /// What the outputs of a rule's command have in common, after the whole workload or the requests of a run.
    fn usual_output(
        &self,
        rule: &str,
        part: Option<(&History, Bound)>,
    ) -> Option<Arc<comparison::Reference>>;

    fn partial_output(&self, rule: &str, run: &History, bound: Bound) -> Option<PartialOutput>;
}

/// Finds where work has stopped. `find` takes further fault-free runs, whose writes record no failure.
pub(super) fn stoppage(
    references: &dyn References,
    find: impl Fn(&[&History]) -> Stoppage,
) -> Stoppage {
    let stoppage = find(&[]);
    if !matches!(stoppage.ending, Ending::Recorded(_)) {
        return stoppage;
    }
    // The record may be housekeeping that starts after the other references have ended.
    references.get(Reference::Lasting).map_or(stoppage, |lasting| find(&[&lasting]))
}

/// The doubt about work that finishes without the requests that came after it.
pub(super) fn cancellation(stopped: &Stopped, references: &dyn References) -> Option<Doubt> {
    let Stopped { stop, run, .. } = stopped;
    let is_cancelled =
        !stop.overtakers.is_empty() && !references.stops_without(run, &stop.overtakers);
    is_cancelled.then_some(Doubt::Missing)
}

/// Whether two histories have the same effects, rows, keys, files and answers, as far as those were read.
pub(super) fn end_alike(history: &History, other: &History, baseline: &Baseline) -> bool {
    retries::ends_as(history, other, baseline)
        && state::differences(history, other, baseline).is_empty()
}

/// Whether the latest retries of the run's `requests` must count once. `twice` is the reference `once` with those retries.
///
/// A `PUT` or a `DELETE` does so in spite of a write between its attempts, if that write makes no difference: a reference
/// in which the copy directly follows its original must end as `twice` does.
pub(super) fn count_once(
    run: &History,
    requests: &[usize],
    [once, twice]: [&Arc<History>; 2],
    references: &dyn References,
) -> bool {
    let firsts: Vec<_> = requests.iter().map(|call| &run.operations[*call]).collect();
    let latest = retries::latest(run, &firsts).unwrap_or_default();
    if latest.iter().all(|retry| copies::counts_once(run, retry)) {
        return true;
    }
    let &[request] = requests else { return false };
    let baseline = &references.baseline();
    run.operations[request].has_idempotent_method()
        && !end_alike(twice, once, baseline)
        && references.get(Reference::WithCopy { plain: once, run, request }).is_some_and(
            |adjacent| {
                adjacent.state.is_some() == twice.state.is_some()
                    && end_alike(twice, &adjacent, baseline)
            },
        )
}

/// The reference `plain` without the clients' calls with these indices.
///
/// A test stops at a lost request, so holdover sends the later ones in its place. `None` unless each gets its usual
/// status, which it may not if it names an id that has changed.
pub(super) fn without(
    plain: &Arc<History>,
    calls: &[usize],
    references: &dyn References,
) -> Option<Arc<History>> {
    let first = *calls.iter().min()?;
    let received = |run: &History| -> Vec<_> {
        let all = run.requests.iter().map(|request| request.call);
        all.filter(|call| run.operations[*call].delivery.served.is_some()).collect()
    };
    let (earlier, denied): (Vec<_>, Vec<_>) =
        received(plain).into_iter().partition(|call| *call < first);
    let later: Vec<_> = denied.iter().copied().filter(|call| !calls.contains(call)).collect();
    let status = |run: &History, call: &usize| response_status(&run.operations[*call].returned);
    if !denied.contains(&first) || later.iter().any(|call| status(plain, call).is_none()) {
        return None;
    }
    let mut made = references.get(Reference::Until { plain, denied: &denied })?;
    if !later.is_empty() {
        made =
            references.get(Reference::Retried { plain: &made, source: plain, requests: &later })?;
    }
    let wanted = earlier.iter().chain(&later).map(|call| status(plain, call));
    let has_same_requests = received(&made).iter().map(|call| status(&made, call)).eq(wanted);
    has_same_requests.then_some(made)
}
