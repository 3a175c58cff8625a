//! Results of ablation.

use serde::Serialize;

use crate::check::{Bounds, Judgement};
use crate::design::change::{Change, SettingValue};
use crate::invariant::{InvariantId, Violation};
use crate::trial::Objection;

/// The result of [`ablate`](super::ablate).
#[derive(Clone, Debug, Serialize)]
pub struct Ablation {
    /// The name of the design.
    pub design: String,
    /// The verdict on the original design. Only a safe design is ablated.
    pub verdict: Judgement,
    /// The original design's violation, if any.
    pub violation: Option<Violation>,
    /// The replay command, if that violation was found by simulation.
    pub replay: Option<String>,
    /// The bounds within which the original design was checked.
    pub bounds: Vec<Bounds>,
    /// One entry per alternative value of each setting, in file order.
    pub ablated: Vec<Ablated>,
    /// Pairs of changes that are unsafe only in combination. Unless all pairs were requested, only
    /// those needed to identify covering safeguards.
    pub pairs: Vec<Pair>,
    /// The number of simulated runs passed by the original design and by each covered or unneeded
    /// change, or 0 without simulation.
    pub runs: u64,
    /// `false` if the ablation ended early.
    pub is_complete: bool,
    /// The number of searches performed.
    pub searches: u64,
    /// The number of searches skipped because an equivalent design had been checked.
    pub searches_spared: u64,
    /// Wall-clock time.
    pub seconds: f64,
}

/// The result for one alternative value of a setting.
#[derive(Clone, Debug, Serialize)]
pub struct Ablated {
    /// The original value.
    pub from: SettingValue,
    /// The setting and its new value.
    #[serde(flatten)]
    pub change: Change,
    /// The number of bounds checked. The portfolio omits its largest bounds where they would take
    /// hours.
    pub bounds: usize,
    /// The classification.
    #[serde(flatten)]
    pub finding: Finding,
}

/// The effect of removing a safeguard.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case", tag = "finding")]
pub enum Finding {
    /// The design no longer meets its guarantees.
    LoadBearing {
        /// The violation.
        violation: Violation,
        /// The length of the shortest counterexample.
        steps: usize,
        /// The bound within which it was found.
        within: Bounds,
    },
    /// The design is safe within the bounds but fails in simulation.
    #[serde(rename = "load-bearing")]
    LoadBearingInTheWorld(Objection),
    /// Nothing breaks, because another safeguard covers this one.
    Covered {
        /// The covering safeguards.
        by: Vec<Cover>,
    },
    /// Nothing breaks, and no single safeguard covers this one.
    NotNeeded,
    /// The change affected no step within the bounds. This is not evidence of safety.
    NotExercised,
    /// Nothing broke, but the ablation ended before the change was fully classified.
    Unexplained,
    /// A search ran out of memory.
    NotExhausted,
    /// The ablation was interrupted before this change was checked.
    NotLookedAt,
}

impl Finding {
    /// Returns the name used in reports and JSON.
    pub fn as_str(&self) -> &'static str {
        match self {
            Self::LoadBearing { .. } | Self::LoadBearingInTheWorld(_) => "load-bearing",
            Self::Covered { .. } => "covered",
            Self::NotNeeded => "not-needed",
            Self::NotExercised => "not-exercised",
            Self::Unexplained => "unexplained",
            Self::NotExhausted => "not-exhausted",
            Self::NotLookedAt => "not-looked-at",
        }
    }
}

/// A safeguard that covers another one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Cover {
    /// The change that removes the covering safeguard.
    #[serde(flatten)]
    pub change: Change,
    /// The invariant that breaks without both safeguards.
    pub invariant: InvariantId,
}

/// Two changes that are unsafe only in combination.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Pair {
    /// The changes.
    pub changes: [Change; 2],
    /// The violation.
    pub violation: Violation,
    /// The length of the shortest counterexample.
    pub steps: usize,
    /// The bound within which it was found, and within which each alone breaks nothing.
    pub within: Bounds,
}
