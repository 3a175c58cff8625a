//! What a run keeps of work that has stopped or of rows that are wrong, for its report.

use std::sync::Arc;

use holdover_history::History;

use super::failure_site::FailureSite;
use super::reference_plan::ReferencePlan;
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::rule::Broken;
use crate::rule::account::StepPlace;
use crate::wire::Request;

/// A violation of `work-finishes`, or of another rule for rows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct StoppedWork {
    pub(super) broken: Broken,
    pub(super) site: FailureSite,
    /// The reference, which has all the steps that the explanation lists.
    pub(super) recipe: ReferencePlan,
    pub(crate) steps: Vec<WorkStep>,
    /// A harmless fault at each of those steps.
    pub(super) probes: Vec<PlannedFault>,
    pub(super) last_step_us: u64,
    pub(super) is_of_rows: bool,
}

/// A step that an explanation lists, in terms that are the same in every run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct WorkStep {
    pub(crate) place: StepPlace,
    /// The role that takes it.
    pub(crate) role: Arc<str>,
    pub(crate) request: Option<Arc<Request>>,
}

impl StoppedWork {
    /// `listed` has indices of operations in the `reference`, which `recipe` makes.
    pub(super) fn new(
        broken: Broken,
        site: FailureSite,
        recipe: &ReferencePlan,
        reference: &History,
        listed: &[(usize, StepPlace)],
    ) -> Self {
        let steps = || listed.iter().map(|(index, _)| &reference.operations[*index]);
        let work_steps = steps().zip(listed).map(|(step, (_, place))| WorkStep {
            place: *place,
            role: Arc::clone(&step.host.role),
            request: step.request.clone(),
        });
        let probes = steps().map(|step| {
            let from = step.host.name.to_string();
            let to = step.peer_name().unwrap_or_default().to_owned();
            let trigger = Trigger::BeforePacket {
                from: from.clone(),
                to: to.clone(),
                nth: step.delivery.packet.unwrap_or(u64::MAX),
            };
            PlannedFault { trigger, fault: Fault::Late { from, to, extra_us: 1 } }
        });
        Self {
            broken,
            site,
            recipe: recipe.clone(),
            steps: work_steps.collect(),
            probes: probes.collect(),
            last_step_us: steps().map(|step| step.at_ns / 1_000).max().unwrap_or(0),
            is_of_rows: false,
        }
    }
}

/// The state of a run's work at one moment.
pub(super) enum Progress {
    /// It has finished, has failed on record, or cannot be judged.
    Settled,
    /// Some write is missing, and may still come.
    Open,
    Stopped(Box<StoppedWork>),
}

/// Whether the work has had its time.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Deadline {
    Ahead,
    Passed,
}
