//! The reference system's hosts, and runs of its plans.

pub use holdover_harness::plan::role_of;
pub use holdover_harness::run::{Finding, Run};
pub use holdover_reference::stack::*;

use holdover_engine::world::World;
use holdover_harness::plan::{Plan, PlanError};
use holdover_reference::Work;
use serde::Serialize;

/// Runs a plan on the reference system, under the plan's own design.
///
/// # Errors
///
/// Fails if the plan is not valid for the reference system.
pub fn run(plan: &Plan<impl Serialize>) -> Result<Run, PlanError> {
    run_with(plan, |_| ())
}

/// Like [`run`], but calls `prepare` on the world first.
///
/// # Errors
///
/// Fails if the plan is not valid for the reference system.
pub fn run_with(
    plan: &Plan<impl Serialize>,
    prepare: impl FnOnce(&mut World),
) -> Result<Run, PlanError> {
    holdover_reference::run_with(&typed(plan)?, prepare)
}

/// Adds the reference system's hosts to `world`.
///
/// # Panics
///
/// Panics if the plan belongs to another system.
pub fn install(world: &mut World, plan: &Plan<impl Serialize>) {
    holdover_reference::stack::install(world, &work_of(plan), None);
}

pub(super) fn work_of(plan: &Plan<impl Serialize>) -> Work {
    typed(plan).unwrap_or_else(|error| panic!("{error}")).work
}

fn typed(plan: &Plan<impl Serialize>) -> Result<Plan<Work>, PlanError> {
    plan.any().of().map_err(|problem| PlanError::Work { system: "reference".into(), problem })
}
