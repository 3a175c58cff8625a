//! Migration of plan format 1.
//!
//! Format 1 could only describe the reference system, and had that system's workload directly under
//! `plan`. The migration moves those keys to `plan.work`, where the system validates them. The result is a plan
//! of [format 2](super::format_2).

mod schema;

use serde::Deserialize;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::format_2::schema::FAULT;
use super::shape::append;
use crate::fault::PlannedFault;
use crate::random::Seed;
use crate::world::{LinkProfile, Order};

pub(super) const FORMAT: u32 = 1;

/// A format-1 file. Its `expected` table is the same as in format 2.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct File<E> {
    pub(super) format: u32,
    pub(super) plan: Plan,
    pub(super) expected: E,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    seed: Seed,
    heal_at_us: u64,
    #[serde(default)]
    order: Order,
    link: LinkProfile,
    timing: Value,
    design: Value,
    tasks: Value,
    #[serde(default)]
    revocations: Vec<Revocation>,
    #[serde(default)]
    faults: Vec<PlannedFault>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Revocation {
    at_us: u64,
    effect: Value,
}

impl Plan {
    /// Computes `plan_sha256` as format 1 did. Returns `None` if format 1 cannot express the plan.
    pub(super) fn checksum(&self) -> Option<String> {
        let bytes = &mut Vec::new();
        append(&(self.seed, self.heal_at_us), bytes)?;
        if !self.order.is_uniform() {
            append(&self.order, bytes)?;
        }
        append(&self.link, bytes)?;
        schema::TIMING.encode(&self.timing, bytes)?;
        schema::DESIGN.encode(&self.design, bytes)?;
        schema::TASKS.encode(&self.tasks, bytes)?;
        if !self.revocations.is_empty() {
            append(&self.revocations.len(), bytes)?;
        }
        for Revocation { at_us, effect } in &self.revocations {
            append(at_us, bytes)?;
            schema::EFFECT.encode(effect, bytes)?;
        }
        append(&self.faults.len(), bytes)?;
        for PlannedFault { trigger, fault } in &self.faults {
            schema::TRIGGER.encode(&json!(trigger), bytes)?;
            FAULT.encode(&json!(fault), bytes)?;
        }
        Some(hex::encode(Sha256::digest(bytes)))
    }

    /// Returns the system's name and the plan as format 2 has it.
    pub(super) fn migrate(self) -> (String, super::Plan) {
        let Self { seed, heal_at_us, order, link, timing, design, tasks, revocations, faults } =
            self;
        let system = design["name"].as_str().unwrap_or_default().to_owned();
        let mut work = json!({ "timing": timing, "design": design, "tasks": tasks });
        if !revocations.is_empty() {
            let intervention = |Revocation { at_us, effect }| {
                let revoke = json!({ "revoke": effect });
                json!({ "at_us": at_us, "intervention": revoke })
            };
            work["interventions"] = revocations.into_iter().map(intervention).collect();
        }
        (system, super::Plan { seed, order, link, faults, ..super::Plan::new(work, heal_at_us) })
    }
}

/// Returns the format-1 path of a field of the migrated plan.
pub(super) fn field_path(field: &str) -> String {
    field.replace("plan.work.interventions", "plan.revocations").replace("plan.work", "plan")
}
