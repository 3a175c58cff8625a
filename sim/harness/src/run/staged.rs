//! The plans with a fault that holdover stages with others: a race or a takeover.

use crate::fault::{
    Fault, FaultKind, PlannedFault, ProxyFault, ProxyFaultKind, Successor, Trigger,
};
use crate::plan::Plan;
use crate::world::FiredFault;

/// Whether a plan's first fault is a takeover, and any other a [restart](restart_us) or the loss of the stalled request.
pub(crate) fn is_takeover(plan: &Plan) -> bool {
    let [planned, others @ ..] = &plan.faults[..] else { return false };
    planned.fault.kind() == FaultKind::Takeover
        && others
            .iter()
            .all(|other| restart_us(other).is_some() || Some(other) == loss(planned).as_ref())
}

/// The fault that stalls a worker at its request to a peer, until its successor has got this far.
pub(crate) fn stall_fault(worker: &str, peer: &str, successor: Successor) -> Fault {
    ProxyFault::new(worker, peer, ProxyFaultKind::Takeover(successor)).into()
}

/// The fault that loses the request at which a takeover stalls its worker.
pub(super) fn loss(takeover: &PlannedFault) -> Option<PlannedFault> {
    let ProxyFault { from, to, .. } = takeover.fault.as_proxy()?.clone();
    Some(PlannedFault { trigger: takeover.trigger.clone(), fault: Fault::LoseRequest { from, to } })
}

/// Whether the worker of a plan's takeover resumes with an error.
pub(super) fn has_loss(plan: &Plan) -> bool {
    plan.faults.first().and_then(loss).is_some_and(|loss| plan.faults.contains(&loss))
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
    planned.fault.kind() == FaultKind::Race
}

/// Whether a fault is only the means of a race or a takeover. Reports leave it out.
pub fn is_staging(plan: &Plan, fired: &FiredFault) -> bool {
    (is_race(plan) || is_takeover(plan))
        && fired.plan_index.is_some_and(|index| index >= plan.faults.len())
}
