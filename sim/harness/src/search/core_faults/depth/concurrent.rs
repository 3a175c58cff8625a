//! Finds the jobs that one host runs side by side.
//!
//! Two jobs are concurrent if their effects are in flight together, or come from two threads that held their
//! claims together. For example, a consumer reads a batch and starts a task for each message. A request's
//! handler is no such job, because only its own response acknowledges it.

use std::collections::BTreeSet;

use holdover_history::cause::{Job, Step};

use crate::search::core_faults::relation::Part;
use crate::search::core_faults::site::Occurrence;
use crate::system::Depth;

/// The effects that are examined on each side of one, because finding a job takes a pass over the run.
const NEIGHBOURS_MAX: usize = 8;

/// Sets [`Occurrence::overtaken_us`]. The occurrences have their relations, and `steps` are in their order.
pub(super) fn assign(all: &mut [Occurrence<'_>], steps: &[Step<'_>]) {
    let is_job_write = |index: &usize| {
        let step = &steps[*index];
        step.is_write()
            && step.parent.is_none()
            && all[*index].exchange.is_some()
            && !all[*index].is_uncommitted()
            && !all[*index].census.fallible.contains(&*step.host.name)
    };
    let is_effect = |index: &usize| {
        let relation = &all[*index].relation;
        (relation.depth, relation.hops, relation.part) == (Depth::Effects, 0, Part::Effect)
    };
    let writes: Vec<_> = (0..steps.len()).filter(is_job_write).collect();
    let marked: Vec<_> = writes.iter().copied().filter(is_effect).collect();
    let sites: BTreeSet<_> = marked.iter().map(|index| steps[*index].site).collect();
    let concurrent_with = |own: usize| -> Vec<_> {
        let is_neighbour = |other: &&usize| {
            sites.contains(&steps[**other].site) && steps[**other].host.name == steps[own].host.name
        };
        let place = writes.partition_point(|index| *index < own);
        let earlier = writes[..place].iter().rev().filter(is_neighbour).take(NEIGHBOURS_MAX);
        let later = writes[place + 1..].iter().filter(is_neighbour).take(NEIGHBOURS_MAX);
        earlier.chain(later).copied().filter(|other| are_concurrent(steps, own, *other)).collect()
    };
    // Only a sample of the effects is marked, and the events of two at once may be attributed to one.
    let others = marked.iter().flat_map(|effect| concurrent_with(*effect));
    let candidates: BTreeSet<_> = others.chain(marked.iter().copied()).collect();
    for held in candidates {
        let others = concurrent_with(held).into_iter();
        let ends_ns = others.filter_map(|other| acknowledged_ns(steps, other));
        all[held].overtaken_us = ends_ns.max().map(|ns| ns / 1_000);
    }
}

fn are_concurrent(steps: &[Step<'_>], one: usize, other: usize) -> bool {
    let first = &steps[one.min(other)];
    let second = &steps[one.max(other)];
    if second.at_ns < first.end_ns() {
        return true;
    }
    // The steps of one job may run on several threads too, but they have different sites.
    let is_claimed_early = |claim: usize| steps[claim].end_ns() <= first.at_ns;
    first.site == second.site
        && first.thread != second.thread
        && Job::around(steps, one.max(other)).claim.is_some_and(is_claimed_early)
}

/// The end of the write that acknowledges or records an effect. `None` if its job has none.
fn acknowledged_ns(steps: &[Step<'_>], effect: usize) -> Option<u64> {
    let job = Job::around(steps, effect);
    let is_record =
        |index: &usize| steps[*index].is_write() && steps[*index].site != steps[effect].site;
    let write = job.acknowledgement(steps).or_else(|| job.after.iter().copied().find(is_record))?;
    Some(steps[write].end_ns())
}
