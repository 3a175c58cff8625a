//! The lookup from a saved plan to its system.

use holdover::plan::{PlanError, SavedPlan};
use holdover::system::AnySystem;

/// Returns the system on which a saved plan runs. The first argument is the plan's file name.
pub type SystemOf<'a> = &'a dyn Fn(&str, &SavedPlan) -> Result<AnySystem, PlanError>;
