//! Results of model checking.

use std::fmt;

use serde::Serialize;

use crate::check::bounds::Bounds;
use crate::check::counterexample::Counterexample;
use crate::check::livelock::Settling;
use crate::check::moment::Moment;
use crate::check::{Assumptions, Reductions};
use crate::design::setting::{SettingId, SettingSet};
use crate::invariant::InvariantId;

/// The overall result of a check.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Judgement {
    /// Every bound was exhausted without a violation.
    Safe,
    /// An invariant was broken.
    Violated,
    /// No violation was found, but the search was incomplete.
    NotExhausted,
}

impl Judgement {
    /// Returns the name used in reports and JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Safe => "safe",
            Self::Violated => "violated",
            Self::NotExhausted => "not-exhausted",
        }
    }
}

impl fmt::Display for Judgement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// The result and statistics for one bound.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct BoundReport {
    /// The bound.
    #[serde(flatten)]
    pub bounds: Bounds,
    /// The number of distinct states.
    pub unique_states: u64,
    /// The number of states generated, including duplicates.
    pub generated_states: u64,
    /// The maximum search depth.
    pub depth: usize,
    /// Wall-clock time.
    pub seconds: f64,
    /// Peak memory use.
    pub peak_memory_mib: f64,
    /// Whether every state within the bound was explored.
    pub exhausted: bool,
    /// Whether symmetry reduction applied. Operations are not symmetric in every design.
    pub symmetric: bool,
    /// The liveness property that was established, if liveness was checked.
    pub settling: Settling,
    /// The settings that any step read. The search is independent of all others.
    #[serde(skip)]
    pub asked: SettingSet,
    /// The settings whose value changed the result of some step. Each appears only in the first
    /// bound that exercises it.
    #[serde(skip)]
    pub exercised: SettingSet,
}

/// The result of [`check`](crate::check::check).
#[derive(Clone, PartialEq, Debug)]
pub struct Verdict {
    /// The design that was checked.
    pub design: String,
    /// The overall result.
    pub verdict: Judgement,
    /// A report for each explored bound.
    pub bounds: Vec<BoundReport>,
    /// The state-space reductions that were enabled.
    pub reductions: Reductions,
    /// The assumptions that excluded some behaviour.
    pub assumptions: Assumptions,
    /// A shortest run that breaks an invariant.
    pub counterexample: Option<Counterexample>,
}

impl Verdict {
    /// Creates the verdict of a check that has not explored any bound.
    pub(crate) fn new(design: &str, reductions: Reductions, assumptions: Assumptions) -> Self {
        Self {
            design: design.to_owned(),
            verdict: Judgement::Safe,
            bounds: Vec::new(),
            reductions,
            assumptions,
            counterexample: None,
        }
    }

    /// Adds the result of one bound.
    pub(crate) fn add(&mut self, report: BoundReport, counterexample: Option<Counterexample>) {
        if counterexample.is_some() {
            (self.verdict, self.counterexample) = (Judgement::Violated, counterexample);
        } else if !report.exhausted && self.verdict == Judgement::Safe {
            self.verdict = Judgement::NotExhausted;
        }
        self.bounds.push(report);
    }

    /// Returns the violated invariant, if any.
    pub fn invariant(&self) -> Option<InvariantId> {
        self.counterexample.as_ref().map(|found| found.violation.invariant)
    }

    /// Returns the sum of distinct states over all bounds.
    pub fn unique_states(&self) -> u64 {
        self.bounds.iter().map(|report| report.unique_states).sum()
    }

    /// Returns the total number of states generated, including duplicates.
    pub fn generated_states(&self) -> u64 {
        self.bounds.iter().map(|report| report.generated_states).sum()
    }

    /// Returns the maximum search depth.
    pub fn depth(&self) -> usize {
        self.bounds.iter().map(|report| report.depth).max().unwrap_or(0)
    }

    /// Returns the safeguards that affected no step. The verdict is no evidence about them.
    pub fn not_exercised(&self) -> SettingSet {
        let each = self.bounds.iter().map(|report| report.exercised);
        let exercised = each.fold(SettingSet::default(), SettingSet::or);
        SettingId::safeguards().filter(|id| !exercised.contains(*id)).collect()
    }

    /// Returns the total wall-clock time.
    pub fn seconds(&self) -> f64 {
        self.bounds.iter().map(|report| report.seconds).sum()
    }

    /// Returns the peak memory use.
    pub fn peak_memory_mib(&self) -> f64 {
        self.bounds.iter().map(|report| report.peak_memory_mib).fold(0.0, f64::max)
    }
}

/// The serialized form of a verdict.
#[derive(Serialize)]
struct SerializedFields<'a> {
    design: &'a str,
    verdict: Judgement,
    invariant: Option<InvariantId>,
    explanation: Option<&'a str>,
    bounds: &'a [BoundReport],
    reductions: Reductions,
    assumptions: Assumptions,
    not_exercised: SettingSet,
    unique_states: u64,
    generated_states: u64,
    depth: usize,
    seconds: f64,
    peak_memory_mib: f64,
    counterexample: Option<&'a [Moment]>,
}

impl Serialize for Verdict {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let found = self.counterexample.as_ref();
        SerializedFields {
            design: &self.design,
            verdict: self.verdict,
            invariant: self.invariant(),
            explanation: found.map(|found| found.violation.explanation.as_str()),
            bounds: &self.bounds,
            reductions: self.reductions,
            assumptions: self.assumptions,
            not_exercised: self.not_exercised(),
            unique_states: self.unique_states(),
            generated_states: self.generated_states(),
            depth: self.depth(),
            seconds: self.seconds(),
            peak_memory_mib: self.peak_memory_mib(),
            counterexample: found.map(|found| found.steps.as_slice()),
        }
        .serialize(serializer)
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}: {}", self.design, self.verdict)?;
        for report in &self.bounds {
            let mark = if report.exhausted { "exhausted" } else { "not exhausted" };
            writeln!(f, "  {mark}: {}", report.bounds)?;
            write!(
                f,
                "    {} states, {} generated, depth {}, {:.1} s, {:.0} MiB",
                report.unique_states,
                report.generated_states,
                report.depth,
                report.seconds,
                report.peak_memory_mib,
            )?;
            let is_asymmetric = self.reductions.symmetry && !report.symmetric;
            let settles = format!("; {}", report.settling);
            let symmetry = if is_asymmetric { "; operations are not symmetric" } else { "" };
            writeln!(f, "{settles}{symmetry}")?;
        }
        if self.assumptions != Assumptions::none() {
            writeln!(f, "  assumed: {}", self.assumptions)?;
        }
        if let Some(counterexample) = &self.counterexample {
            writeln!(f, "{counterexample}")?;
        }
        Ok(())
    }
}
