//! Edits that apply to every kind of fault.

use serde_json::Value;

use crate::fault::{FOR_EVER_US, Fault, PlannedFault};
use crate::world::machine;

/// Renames the hosts of a fault and its trigger.
pub(crate) fn rename_hosts(planned: &mut PlannedFault, rename: &dyn Fn(&mut String)) {
    let PlannedFault { trigger, fault } = planned;
    fault.hosts_mut().into_iter().chain(trigger.hosts_mut()).for_each(rename);
}

/// Makes a freeze at an event stop an in-process host where it would stop a process. Random seeds keep the
/// freeze at the next `await`.
pub(crate) fn freeze_at_once(planned: &mut PlannedFault) {
    if machine::is_interposed() && matches!(planned.fault, Fault::Freeze { .. }) {
        planned.trigger = planned.trigger.clone().blocking();
    }
}

/// Whether a fault has a duration, and that is infinite.
pub(crate) fn lasts_for_ever(fault: &Fault) -> bool {
    fn visit(fields: &Value) -> bool {
        fields["for_us"] == FOR_EVER_US
            || fields.as_object().is_some_and(|fields| fields.values().any(visit))
    }
    visit(&serde_json::json!(fault))
}

/// Changes each finite duration of a fault. `change` also receives the name of the field.
pub(crate) fn change_durations(fault: &mut Fault, change: &dyn Fn(&str, u64) -> u64) {
    fn visit(fields: &mut Value, change: &dyn Fn(&str, u64) -> u64) {
        for (name, value) in fields.as_object_mut().into_iter().flatten() {
            match value.as_u64() {
                Some(us) if name.ends_with("_us") && us != FOR_EVER_US => {
                    *value = change(name, us).into();
                }
                _ => visit(value, change),
            }
        }
    }
    let mut fields = serde_json::json!(fault);
    visit(&mut fields, change);
    // A signed duration may overflow, and then keeps its value.
    if let Ok(changed) = serde_json::from_value(fields) {
        *fault = changed;
    }
}
