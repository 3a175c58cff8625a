//! What a run keeps of work that has stopped or of rows that are wrong, for its report.

use std::sync::Arc;

use holdover_history::changes::Versions;
use holdover_history::check::RuleId;
use holdover_history::{History, Operation};

use super::failure_site::FailureSite;
use super::reference_plan::ReferencePlan;
use crate::check::wording::versions::{self, VersionLines};
use crate::evidence::Secrets;
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::rule::explanation::StepPlace;
use crate::wire::Request;

/// The site and the steps of a failure that no event of its run shows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Diagnosis {
    pub(super) rule: RuleId,
    pub(super) site: FailureSite,
    /// The reference, which has all the steps that the explanation lists.
    pub(super) recipe: ReferencePlan,
    pub(crate) steps: Vec<WorkStep>,
    /// The versions of the wrong row, if its store has reported them.
    pub(crate) versions: Option<VersionLines>,
    /// For each of those, the index of its writer among the `probes`.
    pub(crate) writer_probes: Vec<Option<usize>>,
    /// A harmless fault at each of the steps, and then at each further writer.
    pub(super) probes: Vec<PlannedFault>,
    pub(super) last_step_us: u64,
    /// Whether work in skipped time could still mend the failure.
    pub(super) may_recover: bool,
}

/// A step that an explanation lists, in terms that are the same in every run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct WorkStep {
    pub(crate) place: StepPlace,
    /// The role that takes it.
    pub(crate) role: Arc<str>,
    pub(crate) request: Option<Arc<Request>>,
    /// Whether it is a write to a disk. A later call then stands for it, which has another source line.
    pub(crate) is_on_disk: bool,
}

impl Diagnosis {
    /// `listed` has indices of operations in the `reference`.
    pub(super) fn new(
        rule: RuleId,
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
            is_on_disk: false,
        });
        Self {
            rule,
            site,
            recipe: recipe.clone(),
            steps: work_steps.collect(),
            versions: None,
            writer_probes: Vec::new(),
            probes: steps().map(probe).collect(),
            last_step_us: steps().map(|step| step.at_ns / 1_000).max().unwrap_or(0),
            may_recover: false,
        }
    }

    /// A writer has a source line if the `reference` makes the same request.
    pub(super) fn add_versions(
        &mut self,
        versions: &Versions,
        reference: &History,
        secrets: &Secrets,
    ) {
        let lines = versions::lines(versions, secrets);
        for line in &lines.lines {
            let usual = line.request.as_ref().and_then(|(role, request)| {
                let mut calls = reference.operations.iter();
                calls.find(|call| call.host.role == *role && call.request.as_ref() == Some(request))
            });
            let place = usual.map(|step| {
                self.last_step_us = self.last_step_us.max(step.at_ns / 1_000);
                let probe = probe(step);
                self.probes.iter().position(|known| *known == probe).unwrap_or_else(|| {
                    self.probes.push(probe);
                    self.probes.len() - 1
                })
            });
            self.writer_probes.push(place);
        }
        self.versions = Some(lines);
    }
}

fn probe(step: &Operation) -> PlannedFault {
    let from = step.host.name.to_string();
    let to = step.peer_name().unwrap_or_default().to_owned();
    let nth = step.delivery.packet.unwrap_or(u64::MAX);
    let trigger = Trigger::BeforePacket { from: from.clone(), to: to.clone(), nth };
    PlannedFault { trigger, fault: Fault::Late { from, to, extra_us: 1 } }
}
