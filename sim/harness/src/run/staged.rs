//! The plans with a fault that holdover stages with others: a race or a takeover.

use crate::fault::{Fault, PlannedFault, ProxyFaultKind, Trigger};
use crate::plan::Plan;
use crate::world::FiredFault;

/// Whether a plan's first fault is a takeover, and any other a [restart](restart_us).
pub(crate) fn is_takeover(plan: &Plan) -> bool {
    let [planned, others @ ..] = &plan.faults[..] else { return false };
    planned.fault.as_proxy().is_some_and(|fault| matches!(fault.kind, ProxyFaultKind::Takeover(_)))
        && others.iter().all(|other| restart_us(other).is_some())
}

/// The time of a fault that restarts a host at a fixed one.
pub(super) fn restart_us(planned: &PlannedFault) -> Option<u64> {
    match (&planned.trigger, &planned.fault) {
        (Trigger::At { at_us }, Fault::Crash { .. } | Fault::Kill { .. }) => Some(*at_us),
        _ => None,
    }
}

/// Whether a plan's only fault is a race.
pub(crate) fn is_race(plan: &Plan) -> bool {
    let [planned] = &plan.faults[..] else { return false };
    planned.fault.as_proxy().is_some_and(|fault| matches!(fault.kind, ProxyFaultKind::Race(_)))
}

/// Whether a fault is only the means of a race or a takeover. Reports leave it out.
pub(crate) fn is_staging(plan: &Plan, fired: &FiredFault) -> bool {
    (is_race(plan) || is_takeover(plan))
        && fired.plan_index.is_some_and(|index| index >= plan.faults.len())
}
