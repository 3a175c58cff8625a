//! Serializers that write a field under its earlier JSON key as well as its current one.
//!
//! The report structs are exhaustive, so the earlier keys cannot be fields of their own. All but
//! [`plan`] are for use with `#[serde(flatten)]`.

use serde::{Serialize, Serializer};
use serde_json::{Value, json};

/// Writes `system` and `design`.
pub fn system<S: Serializer>(name: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map([("system", name), ("design", name)])
}

/// Writes `finding` and `invariant`.
pub fn finding<S: Serializer>(name: &impl Serialize, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map([("finding", name), ("invariant", name)])
}

/// Writes `work`, and the number of its `tasks` if it has such a list.
pub(super) fn work<S: Serializer>(work: &Value, serializer: S) -> Result<S::Ok, S::Error> {
    let count = work["tasks"].as_array().map(|tasks| json!(tasks.len()));
    serializer.collect_map(count.iter().map(|count| ("tasks", count)).chain([("work", work)]))
}

/// Writes a plan, or an `Option` of one. A plan of the reference system also gets
/// the keys of plan format 1.
pub fn plan<S: Serializer>(plan: &impl Serialize, serializer: S) -> Result<S::Ok, S::Error> {
    const MOVED_KEYS: [&str; 3] = ["timing", "design", "tasks"];
    let mut plan = serde_json::to_value(plan).map_err(serde::ser::Error::custom)?;
    let work = plan["work"].clone();
    if MOVED_KEYS.iter().all(|key| work.get(key).is_some()) {
        for key in MOVED_KEYS {
            plan[key] = work[key].clone();
        }
        if let Some(interventions) = work["interventions"].as_array() {
            let revocation = |planned: &Value| {
                let effect = planned["intervention"].get("revoke")?;
                Some(json!({ "at_us": planned["at_us"], "effect": effect }))
            };
            plan["revocations"] = interventions.iter().filter_map(revocation).collect();
        }
    }
    plan.serialize(serializer)
}
