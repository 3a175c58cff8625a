//! Selection of the events that a timeline marks as evidence.

use crate::plan::Plan;
use crate::run::Run;
use crate::system::AnySystem;

/// The number of the failing host's last events to mark when a finding does not follow from events.
const LAST: usize = 3;

/// The indices of the events that are evidence for the run's finding.
pub(super) fn of_run(system: &AnySystem, plan: &Plan, run: &Run) -> Vec<usize> {
    let Some(finding) = &run.finding else { return Vec::new() };
    let evidence = run.evidence(system, &plan.work);
    if !evidence.is_empty() {
        return evidence;
    }
    let is_of_host = |place: &usize| Some(&*run.records[*place].host) == finding.host();
    let mut last: Vec<_> = (0..run.records.len()).rev().filter(is_of_host).take(LAST).collect();
    last.reverse();
    last
}
