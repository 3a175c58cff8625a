//! What a run keeps of a violation of `work-finishes`, for its report.

use super::offender::Offender;
use super::recipe::Recipe;
use crate::fault::PlannedFault;
use crate::rule::Broken;

/// A violation of `work-finishes`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct StoppedWork {
    pub(super) broken: Broken,
    pub(super) site: Offender,
    /// The reference, which has all the steps that the explanation lists.
    pub(super) recipe: Recipe,
    /// A harmless fault at each of those steps.
    pub(super) steps: Vec<PlannedFault>,
    pub(super) last_step_us: u64,
}
