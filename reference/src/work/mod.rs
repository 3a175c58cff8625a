//! Workloads of the reference system.

mod describe;
mod effect;
mod generate;
mod intervention;
mod misuse;
mod strategy;
mod timing;

use holdover_model::design::Design;
use serde::{Deserialize, Serialize};

pub(crate) use describe::describe;
pub(crate) use effect::approval_of;
pub use effect::{Effect, resources};
pub use generate::Profile;
pub use intervention::Intervention;
pub use misuse::{Change, Forgery, Misuse};
pub(crate) use strategy::any_for;
pub use strategy::{any, tasks};
pub use timing::Timing;

use crate::hosts::AGENTS;
use timing::span;

/// A plan of the reference system.
pub type Plan = holdover_harness::plan::Plan<Work>;

/// The workload of one run: everything except the network and the faults.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Work {
    /// Timeouts and intervals.
    pub timing: Timing,
    /// The design under test.
    pub design: Design,
    /// The agents' tasks.
    pub tasks: Vec<PlannedTask>,
    /// Operator actions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub interventions: Vec<PlannedIntervention>,
}

/// A scheduled operator action.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlannedIntervention {
    /// The time since the start of the run.
    #[serde(deserialize_with = "span")]
    pub at_us: u64,
    /// The action.
    pub intervention: Intervention,
}

/// A scheduled task of one agent.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlannedTask {
    /// The agent's name.
    pub agent: String,
    /// The start time.
    #[serde(deserialize_with = "span")]
    pub begin_at_us: u64,
    /// The requested effect.
    pub effect: Effect,
    /// The client's mistake, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub misuse: Option<Misuse>,
}

impl Work {
    /// Creates a workload with the default timing and no interventions.
    pub fn new(design: &Design, tasks: Vec<PlannedTask>) -> Self {
        let (timing, design) = (Timing::default(), design.clone());
        Self { timing, design, tasks, interventions: Vec::new() }
    }

    /// Validates the workload.
    ///
    /// # Errors
    ///
    /// Fails if there are no tasks, or a task refers to an unknown agent or task.
    pub fn validate(&self) -> Result<(), String> {
        let Some(last) = self.tasks.len().checked_sub(1) else {
            return Err("there is no task".into());
        };
        for (task, planned) in self.tasks.iter().enumerate() {
            if let Some(of_task) = planned.misuse.and_then(Misuse::of_task)
                && of_task > last
            {
                return Err(format!(
                    "task {task} refers to task {of_task}, but the last task is {last}"
                ));
            }
            if !AGENTS.contains(&planned.agent.as_str()) {
                let known = AGENTS.join(", ");
                return Err(format!("unknown agent `{}`; expected one of: {known}", planned.agent));
            }
        }
        Ok(())
    }
}
