//! Results of a repair search.

use serde::Serialize;

use crate::check::{Bounds, Judgement};
use crate::design::Design;
use crate::design::change::Change;
use crate::design::setting::SettingSet;
use crate::invariant::Violation;
use crate::trial::Objection;

/// The result of [`repair`](super::repair).
#[derive(Clone, Debug, Serialize)]
pub struct Repairs {
    /// The name of the design.
    pub design: String,
    /// The verdict on the original design, within the same bounds as a repair.
    pub verdict: Judgement,
    /// The bounds within which the original design is safe, or empty if it is not.
    pub within: Vec<Bounds>,
    /// The original design's violation, if any.
    pub violation: Option<Violation>,
    /// The settings that could not be changed.
    pub fixed: SettingSet,
    /// The repairs, cheapest first. Empty if the original design is safe.
    pub repairs: Vec<Repair>,
    /// Whether no other repair has as few changes. Larger repairs may exist.
    pub are_all: bool,
    /// The number of candidates whose search ran out of memory. Each could be a cheaper repair.
    pub undecided: usize,
    /// Candidates that passed model checking but failed in simulation.
    pub refused: Vec<Refused>,
    /// The explanation, if there is no repair.
    pub impossible: Option<Impossible>,
    /// `false` if the search was interrupted.
    pub is_complete: bool,
    /// The number of candidates checked.
    pub candidates: u64,
    /// The number of searches performed.
    pub searches: u64,
    /// The number of searches skipped because an equivalent design had been checked.
    pub searches_spared: u64,
    /// Wall-clock time.
    pub seconds: f64,
}

/// A minimal set of changes that makes a design meet its guarantees.
#[derive(Clone, Debug, Serialize)]
pub struct Repair {
    /// The changes, in the order of a design file.
    pub changes: Vec<Change>,
    /// The total cost of the changed settings.
    pub cost: u32,
    /// The bounds within which it was searched exhaustively.
    pub within: Vec<Bounds>,
    /// The number of simulated runs that it passed, or 0 without simulation.
    pub runs: u64,
    /// The design with these changes.
    #[serde(skip)]
    pub design: Design,
}

/// A candidate that passed model checking but failed in simulation.
#[derive(Clone, Debug, Serialize)]
pub struct Refused {
    /// The changes in file order. Empty for the original design.
    pub changes: Vec<Change>,
    /// The run that breaks the design with these changes.
    #[serde(flatten)]
    pub objection: Objection,
}

/// The reason why a design cannot be repaired.
#[derive(Clone, Debug, Serialize)]
pub struct Impossible {
    /// Whether every allowed combination of changes was ruled out. Otherwise a larger repair may
    /// exist.
    pub is_proved: bool,
    /// The claims that must be weakened, with their values in the cheapest design that meets the
    /// others. Empty if no such design was found.
    pub unmet: Vec<Concession>,
    /// The violation that could not be repaired.
    pub violation: Violation,
    /// The fixed settings that would each allow a repair if they could change. If no single one
    /// would, all fixed settings.
    pub because: Vec<Change>,
    /// The safe fallback, if one was found: manual takeover, with only the claims that can be met.
    pub safe_answer: Option<Repair>,
}

/// A claim that must be weakened.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Concession {
    /// The claim and its weaker value.
    #[serde(flatten)]
    pub change: Change,
    /// Whether the claim is proved unattainable, given the fixed settings and the retained claims.
    /// Otherwise, more changes or more memory might meet it.
    pub is_proved: bool,
}
