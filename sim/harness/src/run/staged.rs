//! The plans whose only fault holdover stages with others: a race or a takeover.

use crate::fault::ProxyFaultKind;
use crate::plan::Plan;
use crate::world::FiredFault;

/// Whether a plan's only fault is a takeover.
pub(crate) fn is_takeover(plan: &Plan) -> bool {
    let [planned] = &plan.faults[..] else { return false };
    planned.fault.as_proxy().is_some_and(|fault| matches!(fault.kind, ProxyFaultKind::Takeover(_)))
}

/// Whether a plan's only fault is a race.
pub(crate) fn is_race(plan: &Plan) -> bool {
    let [planned] = &plan.faults[..] else { return false };
    planned.fault.as_proxy().is_some_and(|fault| matches!(fault.kind, ProxyFaultKind::Race(_)))
}

/// Whether a fault is only the means of a race or a takeover. Reports leave it out.
pub(crate) fn is_staging(plan: &Plan, fired: &FiredFault) -> bool {
    (is_race(plan) || is_takeover(plan)) && fired.plan_index.is_some_and(|index| index > 0)
}
