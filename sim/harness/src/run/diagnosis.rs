//! What a run keeps of work that has stopped or of rows that are wrong, for its report.

use std::sync::Arc;

use holdover_history::check::RuleId;

use super::failure_site::FailureSite;
use super::reference_plan::ReferencePlan;
use super::references::{self, Made};
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::rule::account::StepPlace;
use crate::system::AnySystem;
use crate::wire::Request;
use crate::world::guest::{FaultLocation, SourceLine};

/// The site and the steps of a failure that no event of its run shows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Diagnosis {
    pub(super) rule: RuleId,
    pub(super) site: FailureSite,
    /// The reference, which has all the steps that the explanation lists.
    recipe: ReferencePlan,
    pub(crate) steps: Vec<WorkStep>,
    /// A harmless fault at each of those steps.
    probes: Vec<PlannedFault>,
    last_step_us: u64,
}

/// A step that an explanation lists, in terms that are the same in every run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct WorkStep {
    pub(crate) place: StepPlace,
    /// The role that takes it.
    pub(crate) role: Arc<str>,
    pub(crate) request: Option<Arc<Request>>,
}

impl Diagnosis {
    /// `listed` has indices of operations in the `reference`.
    pub(super) fn new(
        rule: RuleId,
        site: FailureSite,
        reference: &Made,
        listed: &[(usize, StepPlace)],
    ) -> Self {
        let steps = || listed.iter().map(|(index, _)| &reference.history.operations[*index]);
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
            rule,
            site,
            recipe: reference.recipe.clone(),
            steps: work_steps.collect(),
            probes: probes.collect(),
            last_step_us: steps().map(|step| step.at_ns / 1_000).max().unwrap_or(0),
        }
    }

    /// The source line of each step of the explanation. Finding them takes a run.
    pub(crate) fn source_lines(&self, system: &AnySystem) -> Vec<Option<SourceLine>> {
        if self.probes.is_empty() {
            return Vec::new();
        }
        let locate = |instrumented: &[String]| {
            references::locate(system, &self.recipe, &self.probes, self.last_step_us, instrumented)
        };
        let (mut located, planned) = locate(&[]);
        let step = |plan_index| planned.iter().position(|own| *own == Some(plan_index));
        if !located.uninstrumented.is_empty() {
            let (instrumented, _) = locate(&located.uninstrumented);
            located.complete(&instrumented, |index| Some(&self.probes[step(index)?].trigger));
        }
        let line = |probe| {
            let is_own = |location: &&FaultLocation| {
                located.faults[location.fired_index].plan_index.and_then(step) == Some(probe)
            };
            Some(located.locations.iter().find(is_own)?.line.clone())
        };
        (0..self.probes.len()).map(line).collect()
    }
}
