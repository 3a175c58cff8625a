//! The few events that the finding of a run rests on, for its picture.

use crate::plan::Plan;
use crate::run::Run;
use crate::system::AnySystem;

/// How many events are shown of a host that has broken something which no rule judges by events.
const LAST: usize = 3;

/// The events that the finding of a run rests on, by their places.
pub(super) fn of_run(system: &AnySystem, plan: &Plan, run: &Run) -> Vec<usize> {
    let Some(finding) = &run.finding else { return Vec::new() };
    let grounds = run.grounds(system, &plan.work);
    if !grounds.is_empty() {
        return grounds;
    }
    let is_of_host = |place: &usize| Some(&*run.records[*place].host) == finding.host();
    let mut last: Vec<_> = (0..run.records.len()).rev().filter(is_of_host).take(LAST).collect();
    last.reverse();
    last
}
