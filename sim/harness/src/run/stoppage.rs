//! What a run keeps of work that has stopped or of rows that are wrong, for its report.

use holdover_history::History;

use super::offender::Offender;
use super::recipe::Recipe;
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::rule::Broken;

/// A violation of `work-finishes`, or of another rule for rows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct StoppedWork {
    pub(super) broken: Broken,
    pub(super) site: Offender,
    /// The reference, which has all the steps that the explanation lists.
    pub(super) recipe: Recipe,
    /// A harmless fault at each of those steps.
    pub(super) steps: Vec<PlannedFault>,
    pub(super) last_step_us: u64,
    pub(super) is_of_rows: bool,
}

impl StoppedWork {
    /// `steps` are indices of operations in the `reference`, which `recipe` makes.
    pub(super) fn new(
        broken: Broken,
        site: Offender,
        recipe: &Recipe,
        reference: &History,
        steps: &[usize],
    ) -> Self {
        let steps = || steps.iter().map(|index| &reference.operations[*index]);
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
            steps: probes.collect(),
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
