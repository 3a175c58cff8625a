//! Migration of plan format 2, which kept many values inside names, comments and the workload.
//!
//! | Format 2 | Format 3 |
//! | --- | --- |
//! | A `lose-message` fault of the kind `proxy: ...` | A `proxy` fault |
//! | A `point` with the name `site: ...` | A `site` |
//! | An `event` of the kind `blocking: ...` | A `blocking-event` |
//! | `boot_seed`, `client_seed` and `quiet_us` in a system file's workload | `start_ups` and `quiet_us` |
//! | MCP agents without `on_timeout` | `on_timeout = "disconnect"` |
//! | The seed that spells `has jobs` | `waits_for_jobs` |
//! | The role `proxy: ...` | An entry of `fault_kinds` |
//! | The last lines of the opening comment | `provenance` and `expected.not_injected` |
//! | An explanation as one text | Its parts, and `expected.reported_by` |
//!
//! Its switches gave a plan the behaviour of the release that saved it. They are dropped.

pub(crate) mod explanation;
mod names;
pub(super) mod notes;
pub(super) mod schema;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::shape::append;
use super::{Plan, StartUps};
use crate::fault::{FaultKind, PlannedFault};
use crate::random::Seed;

pub(crate) const FORMAT: u32 = 2;

const JOBS_SEED: Seed = Seed(u64::from_be_bytes(*b"has jobs"));

/// The keys of a system file's workload that only chose between releases.
const SWITCHES: [&str; 13] = [
    "current_apis",
    "late_recovery",
    "long_startups",
    "public_addresses",
    "reads_all_stores",
    "reads_rows",
    "reads_state",
    "redelivers_webhooks",
    "refines_state",
    "retries_failed",
    "slows_redis",
    "surveyed",
    "waits_for_jobs",
];

/// Its other keys.
const WORK_KEYS: [&str; 10] = [
    "boot_seed",
    "calls",
    "client_seed",
    "on_timeout",
    "quiet_us",
    "second_agent",
    "start_time",
    "system",
    "system_file",
    "test",
];

/// Computes `plan_sha256` as format 2 did. Returns `None` if format 2 cannot express the plan.
pub(super) fn checksum(plan: &Plan) -> Option<String> {
    let bytes = &mut Vec::new();
    append(&(plan.seed, plan.heal_at_us), bytes)?;
    if !plan.order.is_uniform() {
        append(&plan.order, bytes)?;
    }
    append(&(plan.link, in_order(&plan.work), plan.faults.len()), bytes)?;
    for PlannedFault { trigger, fault } in &plan.faults {
        schema::TRIGGER.encode(&json!(trigger), bytes)?;
        schema::FAULT.encode(&json!(fault), bytes)?;
    }
    Some(hex::encode(Sha256::digest(bytes)))
}

/// Renders `data` with its keys sorted.
fn in_order(data: &Value) -> String {
    match data {
        Value::Object(fields) => {
            let fields: BTreeMap<_, _> = fields.iter().collect();
            let each =
                fields.into_iter().map(|(name, value)| format!("{name:?}:{}", in_order(value)));
            format!("{{{}}}", each.collect::<Vec<_>>().join(","))
        }
        Value::Array(items) => items.iter().map(|item| in_order(item) + ";").collect(),
        value => value.to_string(),
    }
}

/// Migrates a plan that holdover has made.
pub(crate) fn migrate_plan(plan: &mut Plan) -> Result<(), String> {
    let names_file = ["system_file", "system"].iter().any(|key| plan.work[key].is_string());
    if names_file && has_only_known_keys(&plan.work) {
        plan.start_ups = StartUps::Unshared;
        // These agents never cancelled, and a cancellation would shift the packets that triggers count.
        if plan.work["calls"].is_array() && plan.work["on_timeout"].is_null() {
            plan.work["on_timeout"] = json!("disconnect");
        }
        migrate_work(plan)?;
    }
    migrate_faults(plan)
}

/// Migrates a handwritten plan, whose workload need not name its system file.
pub(super) fn migrate_handwritten(plan: &mut Plan) -> Result<(), String> {
    if has_only_known_keys(&plan.work) {
        migrate_work(plan)?;
    }
    migrate_faults(plan)
}

/// Moves the kinds of proxy fault out of the roles of a failure's class.
pub(crate) fn migrate_roles(kinds: &mut BTreeSet<FaultKind>, roles: &mut BTreeSet<String>) {
    for kind in FaultKind::ALL {
        if roles.remove(&format!("{}{kind}", names::PROXY)) {
            kinds.insert(*kind);
        }
    }
}

/// A Rust system's workload may have any keys, and must stay as it is.
fn has_only_known_keys(work: &Value) -> bool {
    let is_known = |key: &String| SWITCHES.contains(&&**key) || WORK_KEYS.contains(&&**key);
    work.as_object().is_some_and(|fields| fields.keys().all(is_known))
}

fn migrate_work(plan: &mut Plan) -> Result<(), String> {
    let Value::Object(fields) = &mut plan.work else { return Ok(()) };
    fields.retain(|key, _| !SWITCHES.contains(&&**key));
    let mut take = |key: &str| {
        let invalid = || format!("`plan.work.{key}`: expected an integer that is not negative");
        fields.remove(key).map(|value| value.as_u64().ok_or_else(invalid)).transpose()
    };
    let (boot_seed, client_seed) = (take("boot_seed")?.map(Seed), take("client_seed")?.map(Seed));
    plan.quiet_us = take("quiet_us")?.or(plan.quiet_us);
    if (boot_seed.is_some() || client_seed.is_some())
        && let Some(boot_seed) = boot_seed.or(plan.start_ups.boot_seed())
    {
        plan.start_ups = StartUps::Shared { boot_seed, client_seed };
    }
    Ok(())
}

fn migrate_faults(plan: &mut Plan) -> Result<(), String> {
    plan.waits_for_jobs |= plan.seed == JOBS_SEED;
    for PlannedFault { trigger, fault } in &mut plan.faults {
        if let Some(migrated) = names::trigger(trigger) {
            *trigger = migrated;
        }
        if let Some(proxy) = names::proxy_fault(fault)? {
            *fault = proxy.into();
        }
    }
    Ok(())
}
