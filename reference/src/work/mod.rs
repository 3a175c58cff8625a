//! What is asked of the reference system in one run.

mod describe;
mod generate;
mod strategy;

use holdover_model::design::Design;
use serde::{Deserialize, Serialize};

pub(crate) use describe::describe;
pub use generate::Profile;
pub use strategy::{any, any_for, tasks};

use crate::stack::span;
use crate::stack::{AGENTS, Effect, Intervention, Misuse, Timing};

/// A plan of the reference system.
pub type Plan = holdover_harness::plan::Plan<Work>;

/// Everything that a run of the reference system depends on, but for the network and the faults.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Work {
    /// How long the roles wait.
    pub timing: Timing,
    /// The design that is run.
    pub design: Design,
    /// What the agents want.
    pub tasks: Vec<PlannedTask>,
    /// What people do to the running system.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub interventions: Vec<PlannedIntervention>,
}

/// Something that somebody does to the running system, once.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlannedIntervention {
    /// When.
    #[serde(deserialize_with = "span")]
    pub at_us: u64,
    /// What.
    pub intervention: Intervention,
}

/// One thing that an agent wants, and from when on.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlannedTask {
    /// Which agent.
    pub agent: String,
    /// When it begins with it.
    #[serde(deserialize_with = "span")]
    pub begin_at_us: u64,
    /// What it wants.
    pub effect: Effect,
    /// What goes wrong with it on the side of those who ask for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub misuse: Option<Misuse>,
}

impl Work {
    /// These tasks under a design, with everybody waiting as long as is usual.
    pub fn new(design: &Design, tasks: Vec<PlannedTask>) -> Self {
        let (timing, design) = (Timing::default(), design.clone());
        Self { timing, design, tasks, interventions: Vec::new() }
    }

    /// Looks for what the types cannot exclude.
    ///
    /// # Errors
    ///
    /// When there is no task, or one names an agent that the reference system does not have or a task
    /// that is not there.
    pub fn validate(&self) -> Result<(), String> {
        let Some(last) = self.tasks.len().checked_sub(1) else {
            return Err("there is no task".into());
        };
        for (task, planned) in self.tasks.iter().enumerate() {
            if let Some(of_task) = planned.misuse.and_then(Misuse::of_task)
                && of_task > last
            {
                return Err(format!(
                    "task {task} goes by task {of_task}, but the last task is {last}"
                ));
            }
            if !AGENTS.contains(&planned.agent.as_str()) {
                let known = AGENTS.join(", ");
                return Err(format!("no agent is called `{}`; there are: {known}", planned.agent));
            }
        }
        Ok(())
    }
}
