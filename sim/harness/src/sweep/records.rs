//! Failures and replays as data, for reports that are made without the system.

use std::path::PathBuf;
use std::time::Duration;

use holdover_events::text::printable;
use serde::{Deserialize, Serialize};

use super::divergence::Clues;
use super::{Difference, Divergence, Examination, Example, Failure, Replayed};
use crate::plan::{Class, Expected, Plan, SavedPlan};
use crate::run::Finding;
use crate::search::Origin;
use crate::system::AnySystem;
use crate::world::nanoseconds;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FailureRecord {
    pub(crate) run: u64,
    pub(crate) origin: Origin,
    pub(crate) finding: String,
    pub(crate) explanation: String,
    pub(crate) host: Option<String>,
    pub(crate) digest: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) test: Option<String>,
}

impl FailureRecord {
    pub(super) fn of(
        system: &AnySystem,
        Failure { run, origin, finding, digest, plan }: &Failure,
    ) -> Self {
        Self {
            run: *run,
            origin: *origin,
            finding: finding.class().into(),
            explanation: finding.explanation(),
            host: finding.host().map(str::to_owned),
            digest: hex::encode(digest),
            test: system.test_name(&plan.work),
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct DivergenceRecord {
    pub(crate) seed: u64,
    pub(crate) at_ns: Option<u64>,
    pub(crate) host: Option<String>,
    pub(crate) explanation: String,
    #[serde(default)]
    pub(crate) clues: Clues,
}

impl DivergenceRecord {
    pub(crate) fn of(divergence: &Divergence) -> Self {
        let place = divergence.first.as_ref().and_then(Difference::place);
        Self {
            seed: divergence.seed.0,
            at_ns: place.map(|(at, _)| nanoseconds(at)),
            host: place.and_then(|(_, host)| host).map(str::to_owned),
            explanation: divergence.to_string(),
            clues: divergence.clues(),
        }
    }
}

/// The replay of a plan from the corpus.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReplayRecord {
    pub(crate) file: PathBuf,
    pub(crate) system: String,
    pub(crate) expected: Expected,
    pub(crate) found: String,
    pub(crate) description: String,
    pub(crate) has_same_digest: bool,
    /// Whether `found` is a more specific name for the saved finding.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_renamed: bool,
    pub(crate) has_failed: bool,
    pub(crate) divergence: Option<DivergenceRecord>,
    #[serde(default)]
    pub(crate) examination: Option<Examination>,
    /// The report of its failure. It costs a run, and is empty unless someone reads it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) report: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) source: Option<SourceRecord>,
}

impl ReplayRecord {
    pub(crate) fn of(replayed: &Replayed) -> Self {
        let Replayed { file, shown } = replayed;
        let (expected, found) = (&shown.saved.expected, shown.found());
        let examination = shown.examination();
        let held = || {
            let undecided = shown.review.bug_count().or_else(|| shown.review.open_count());
            let examined = examination.as_ref().map(ToString::to_string);
            undecided.or(examined).unwrap_or_else(|| "all rules held".into())
        };
        let explanation = shown.run.finding.as_ref().map_or_else(held, Finding::explanation);
        let (standing, is_handwritten) = (replayed.label(), shown.saved.is_handwritten());
        let saved_as =
            if is_handwritten { String::new() } else { format!(", saved as {}", expected.finding) };
        Self {
            file: file.to_string_lossy().into_owned().into(),
            system: shown.saved.system.clone(),
            expected: expected.clone(),
            found: found.into(),
            is_renamed: !is_handwritten && shown.has_same_verdict() && found != expected.finding,
            description: format!("{standing} ({found}{saved_as}): {explanation}"),
            has_same_digest: shown.has_same_digest() || is_handwritten,
            has_failed: replayed.has_failed(),
            divergence: shown.divergence.as_ref().map(DivergenceRecord::of),
            examination,
            report: String::new(),
            source: None,
        }
    }
}

/// A saved plan with an earlier name of the system.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RenamedPlan {
    pub(crate) file: PathBuf,
    pub(crate) system: String,
    /// The shell command that gives it the present name.
    pub(crate) mend_command: String,
}

/// A class of failures and its example.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ClassRecord {
    pub(crate) class: Class,
    pub(crate) count: usize,
    pub(crate) run: u64,
    pub(crate) origin: Origin,
    pub(crate) expected: Expected,
    pub(crate) size: PlanSize,
    pub(crate) shrinking: Option<Shrinking>,
    /// The workload as JSON.
    pub(crate) workload: String,
    /// The contents of the plan file.
    pub plan: String,
    /// The plan's file on this machine.
    #[serde(skip)]
    pub file: Option<PathBuf>,
    /// The plan, explanation and timeline as text. Like `trace`, it costs runs and is made on demand.
    pub(crate) story: Option<String>,
    /// Whether the story has the steps and the remedies.
    #[serde(default)]
    pub(crate) is_explained: bool,
    /// The line that is likeliest to need a change. It is found with the story.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) source: Option<SourceRecord>,
    /// The contents of a trace file, or the reason why there is none.
    pub(crate) trace: Option<Result<String, String>>,
}

/// A line of a program.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SourceRecord {
    /// The path as the program sees it, which may be relative to its working directory.
    pub(crate) file: PathBuf,
    pub(crate) line: u32,
    /// The trimmed text of the line, if it is known.
    pub(crate) text: Option<String>,
    /// The directory of the system file, which is the usual working directory.
    pub(crate) directory: PathBuf,
}

/// Orders the plans of one class.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct PlanSize {
    pub(crate) faults: usize,
    pub(crate) workload_lines: usize,
    description_bytes: usize,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Shrinking {
    pub(crate) size_before: PlanSize,
    pub(crate) runs: u64,
    pub(crate) wall: Duration,
    pub(crate) is_finished: bool,
}

impl ClassRecord {
    /// Records a failure without running its plan again.
    pub(super) fn unshrunk(
        system: &AnySystem,
        failure: &Failure,
        saved: &SavedPlan,
        file: Option<PathBuf>,
    ) -> Self {
        let lines: Vec<_> =
            system.tell(&saved.plan).lines().map(|line| format!("  {line}")).collect();
        Self {
            class: Class::of_finding(failure.finding.class()),
            count: 1,
            run: failure.run,
            origin: failure.origin,
            expected: saved.expected.clone(),
            size: PlanSize::of(system, &saved.plan),
            shrinking: None,
            workload: saved.plan.work.to_string(),
            plan: saved.to_toml(),
            file: file.map(|file| file.to_string_lossy().into_owned().into()),
            story: Some(printable(&format!("plan\n{}\n\n", lines.join("\n")))),
            is_explained: false,
            source: None,
            trace: None,
        }
    }

    pub(crate) fn of(system: &AnySystem, example: &Example) -> Self {
        let saved = &example.shown.saved;
        Self {
            class: example.class.clone(),
            count: example.count,
            run: example.run,
            origin: example.origin,
            expected: saved.expected.clone(),
            size: PlanSize::of(system, &saved.plan),
            shrinking: example.shrunk.as_ref().map(|shrunk| Shrinking {
                size_before: PlanSize::of(system, &example.before),
                runs: shrunk.runs,
                wall: shrunk.wall,
                is_finished: shrunk.is_finished,
            }),
            workload: saved.plan.work.to_string(),
            plan: saved.to_toml(),
            file: None,
            story: None,
            is_explained: false,
            source: None,
            trace: None,
        }
    }
}

impl PlanSize {
    fn of(system: &AnySystem, plan: &Plan) -> Self {
        let without_faults = Plan { faults: Vec::new(), ..plan.clone() };
        Self {
            faults: plan.faults.len(),
            // Excludes the network line and the "no faults" line.
            workload_lines: system.tell(&without_faults).lines().count().saturating_sub(2),
            description_bytes: system.tell(plan).len(),
        }
    }
}
