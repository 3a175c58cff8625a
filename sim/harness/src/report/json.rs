//! JSON reports.

mod results;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Serialize;

use crate::plan::Plan;
use crate::review::OpenOutcome;
use crate::run::Finding;
use crate::sweep::records::{ClassRecord, DivergenceRecord, ReplayRecord};
use crate::sweep::{Divergence, Examination, Example, Outcome, Replayed, Results, Shown};

/// The output of `holdover sweep --json`.
#[derive(Clone, Debug, Serialize)]
pub struct SweepReport<'a> {
    /// The version of holdover.
    pub version: &'static str,
    /// The system's name.
    pub system: String,
    /// The assumptions of the fault model.
    pub promised: String,
    /// The first seed.
    pub seed_start: u64,
    /// The end of the seed range, exclusive.
    pub seed_end: u64,
    /// The share of runs from each source of plans.
    pub mix: String,
    /// The size of the fault matrix, or 0 if the mix excludes it.
    pub matrix_cells: u64,
    /// The number of runs.
    pub runs: u64,
    /// The number of runs from independent random seeds.
    pub seeds_drawn: u64,
    /// The number of events in all runs.
    pub events: u64,
    /// The throughput in real time.
    pub runs_per_second: f64,
    /// An upper bound on the failure rate of random seeds, at 95% confidence. `None` if a run
    /// failed or no random seed ran.
    pub failure_rate_below: Option<f64>,
    /// The system's saved plans, which ran first.
    pub corpus: Vec<ReplayedReport<'a>>,
    /// The failed runs, in order.
    pub failures: Vec<FailureReport<'a>>,
    /// The seeds whose two runs differed, if determinism was checked.
    pub divergences: Vec<DivergenceReport>,
    /// The number of runs that reached each situation.
    pub situations: BTreeMap<String, u64>,
    /// The situations that no run reached.
    pub unreached: Vec<String>,
    /// The events that a rule subscribes to but never received.
    pub unheard: &'a [String],
    /// The SHA-256 hash of all run digests, in order.
    pub digest: String,
}

/// The replay of one saved plan.
#[derive(Clone, Debug, Serialize)]
pub struct ReplayedReport<'a> {
    /// The plan's file.
    pub file: PathBuf,
    /// The system's name.
    pub system: String,
    /// The saved finding.
    pub expected: String,
    /// The replay's finding, or `none`.
    pub found: &'a str,
    /// The version of holdover that saved the plan.
    pub version: String,
    /// Whether the run is identical to the saved one.
    pub same_digest: bool,
    /// Whether the finding is the saved one.
    pub same_verdict: bool,
    /// The difference between two runs of the plan, if any.
    pub divergence: Option<DivergenceReport>,
}

/// Builds the output of `holdover replay --all --json`.
pub fn corpus(replayed: &[Replayed]) -> Vec<ReplayedReport<'_>> {
    replayed.iter().map(|one| results::replay(&ReplayRecord::of(one), one.shown.found())).collect()
}

/// A failed run.
#[derive(Clone, Debug, Serialize)]
pub struct FailureReport<'a> {
    /// The name of the broken rule, or another finding.
    pub finding: &'a str,
    /// A one-sentence description of the finding.
    pub explanation: String,
    /// The host that panicked, hung or exceeded a budget, if any.
    pub host: Option<String>,
    /// The run's index in the sweep, from 0.
    pub run: u64,
    /// The source of the plan.
    pub origin: String,
    /// The seed, if the plan came from one.
    pub seed: Option<u64>,
    /// The run's digest.
    pub digest: String,
    /// The failure's class, for the first run of each class.
    pub class: Option<ClassReport>,
    /// The file in which the plan was saved.
    pub saved: Option<PathBuf>,
}

/// A class of failures, described by its saved example.
#[derive(Clone, Debug, Serialize)]
pub struct ClassReport {
    /// The kinds of fault that remain after shrinking.
    pub fault_kinds: Vec<&'static str>,
    /// The roles that those faults affect.
    pub roles: Vec<String>,
    /// The number of failures in this class.
    pub count: usize,
    /// The number of faults in the saved plan.
    pub faults: usize,
    /// The saved plan's workload.
    pub work: serde_json::Value,
    /// The number of runs spent shrinking, or `None` if the plan was not shrunk.
    pub shrink_runs: Option<u64>,
    /// The real time spent shrinking.
    pub shrink_seconds: Option<f64>,
}

impl ClassReport {
    fn new(example: &ClassRecord) -> Self {
        Self {
            fault_kinds: example.class.fault_names(),
            roles: example.class.roles.iter().cloned().collect(),
            count: example.count,
            faults: example.size.faults,
            work: serde_json::from_str(&example.workload).unwrap_or_default(),
            shrink_runs: example.shrinking.map(|shrunk| shrunk.runs),
            shrink_seconds: example.shrinking.map(|shrunk| shrunk.wall.as_secs_f64()),
        }
    }
}

/// A nondeterministic run.
#[derive(Clone, Debug, Serialize)]
pub struct DivergenceReport {
    /// The seed.
    pub seed: u64,
    /// The simulated time of the first difference.
    pub at_ns: Option<u64>,
    /// The host on which the runs first differ.
    pub host: Option<String>,
    /// A one-sentence description of the difference.
    pub explanation: String,
}

impl DivergenceReport {
    fn new(divergence: &Divergence) -> Self {
        Self::of_record(&DivergenceRecord::of(divergence))
    }

    fn of_record(record: &DivergenceRecord) -> Self {
        let DivergenceRecord { seed, at_ns, host, explanation, .. } = record.clone();
        Self { seed, at_ns, host, explanation }
    }
}

/// Builds a sweep's report from its outcome, its replayed corpus and its saved `examples`.
pub fn sweep<'a>(
    outcome: &'a Outcome,
    replayed: &'a [Replayed],
    examples: &[(Example, PathBuf)],
) -> SweepReport<'a> {
    let class = |(example, file): &(Example, PathBuf)| ClassRecord {
        file: Some(file.clone()),
        ..ClassRecord::of(&outcome.sweep.system, example)
    };
    let classes = examples.iter().map(class).collect();
    let mut results = Results { classes, ..Results::without_caveats(outcome) };
    results.add_corpus(replayed);
    let findings = outcome.failures.iter().map(|failure| failure.finding.class());
    results::sweep(
        &results,
        findings,
        replayed.iter().map(|one| one.shown.found()),
        &outcome.unheard,
    )
}

/// The report of a replay, with the keys `status`, `nearby_runs` and `reason` of its
/// [examination](Shown::examination), and any `outcomes`.
#[derive(Clone, Debug, Serialize)]
pub struct Examined<R> {
    #[serde(flatten)]
    report: R,
    #[serde(flatten)]
    examination: Option<Examination>,
    /// Those that the answers do not accept.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    outcomes: Vec<OpenOutcome>,
}

impl<R> Examined<R> {
    /// Adds the examination of `shown` to its report.
    pub fn new(report: R, shown: &Shown) -> Self {
        let outcomes = [&shown.review.bugs[..], &shown.review.open].concat();
        Self { report, examination: shown.examination(), outcomes }
    }
}

/// The output of `holdover replay --json`.
#[derive(Clone, Debug, Serialize)]
pub struct ReplayReport<'a> {
    /// The plan's file, or `None` for a seed.
    pub file: Option<&'a Path>,
    /// The plan.
    pub plan: &'a Plan,
    /// The replay's finding, or `None` if it passed.
    pub finding: Option<&'a str>,
    /// A one-sentence description of the finding.
    pub explanation: Option<String>,
    /// The host that panicked, hung or exceeded a budget, if any.
    pub host: Option<&'a str>,
    /// The difference between two runs of the plan, if any.
    pub divergence: Option<DivergenceReport>,
    /// The run's digest.
    pub digest: String,
    /// Whether the digest is the saved one. `None` for a seed or a handwritten plan.
    pub same_digest: Option<bool>,
    /// Whether the finding is the saved one. `None` for a seed or a handwritten plan.
    pub same_verdict: Option<bool>,
}

/// Builds a replay's report. Pass `None` as `file` for a seed.
pub fn replay<'a>(shown: &'a Shown, file: Option<&'a Path>) -> ReplayReport<'a> {
    let finding = shown.run.finding.as_ref();
    let is_saved = file.is_some() && !shown.saved.is_handwritten();
    ReplayReport {
        file,
        plan: &shown.saved.plan,
        finding: finding.map(Finding::class),
        explanation: finding.map(Finding::explanation),
        host: finding.and_then(Finding::host),
        divergence: shown.divergence.as_ref().map(DivergenceReport::new),
        digest: hex::encode(shown.run.digest),
        same_digest: is_saved.then(|| shown.has_same_digest()),
        same_verdict: is_saved.then(|| shown.has_same_verdict()),
    }
}
