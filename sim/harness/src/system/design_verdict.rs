//! The result of comparing a system with its design by experiment.

use serde::{Deserialize, Serialize};

use crate::plan::SavedPlan;

#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub(crate) struct DesignVerdict {
    /// A sentence for each reason why the sweep cannot pass.
    pub(crate) problems: Vec<String>,
    /// Whether one of them is a setting that the code contradicts.
    pub(crate) has_difference: bool,
    /// The settings that were and were not compared.
    pub(crate) notes: Vec<String>,
    /// Whether the experiments have checked `as-designed`, which then needs no receipts.
    pub(crate) has_witness: bool,
    /// The first experiment that has broken a rule.
    #[serde(skip)]
    pub(crate) failing_plan: Option<SavedPlan>,
}
