//! The JSON report of results that may come from other machines.

use std::collections::BTreeMap;
use std::path::Path;

use holdover_events::text::printable_json;
use serde::Serialize;
use serde_json::{Map, Value};

use super::{ClassReport, DivergenceReport, Examined, FailureReport, ReplayedReport, SweepReport};
use crate::review::OpenOutcome;
use crate::rule::KnownFailure;
use crate::run::Reach;
use crate::search::{BlindSpot, Origin, UndecodedLink};
use crate::sweep::Results;
use crate::sweep::depths::Coverage;
use crate::sweep::records::{ClassRecord, FailureRecord, RenamedPlan, ReplayRecord};
use crate::sweep::review::Review;
use crate::sweep::shard::{ShardFile, ShardState};
use crate::sweep::verdict::Verdict;
use crate::system::Depth;

/// A [`SweepReport`] with the keys that only [`Results`] can supply.
#[derive(Serialize)]
struct Report<'a> {
    /// Its keys apart from `failures`.
    #[serde(flatten)]
    sweep: Map<String, Value>,
    failures: Vec<LocatedFailure<'a>>,
    /// `None` for a system without programs.
    core_faults: Option<CoreFaultsReport>,
    /// `None` for a passing shard, which does not decide the verdict.
    holds: Option<bool>,
    verdict: Verdict,
    /// The reason why a sweep without failures did not pass.
    shortfall: Option<String>,
    rules: Vec<RuleReport<'a>>,
    known: Vec<KnownReport<'a>>,
    outcomes: OutcomesReport<'a>,
    undecoded: Vec<&'a UndecodedLink>,
    left_out: Vec<crate::report::databases::LeftOut<'a>>,
    /// The number of runs in which a client that may fail did so, or hung.
    tolerated_client_failures: u64,
    /// `None` unless a run with programs and faults passed.
    horizon: Option<&'a Reach>,
    warnings: Vec<String>,
    caveats: &'a [String],
    /// The status of each entry of `corpus`.
    saved_plans: Vec<Examined<PlanFile<'a>>>,
    other_systems: &'a BTreeMap<String, u64>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    renamed_plans: &'a [RenamedPlan],
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    occurrences: BTreeMap<&'a str, u64>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    shard_problems: &'a [String],
    #[serde(flatten)]
    shard: Option<&'a dyn erased_serde::Serialize>,
}

#[derive(Default, Serialize)]
struct OutcomesReport<'a> {
    open: Vec<OutcomeReport<'a>>,
    bugs: Vec<OutcomeReport<'a>>,
    accepted: usize,
    unused_answers: &'a [String],
}

#[derive(Serialize)]
struct OutcomeReport<'a> {
    id: String,
    #[serde(flatten)]
    outcome: &'a OpenOutcome,
}

impl<'a> OutcomesReport<'a> {
    fn of(review: &'a Review) -> Self {
        let [open, bugs] = [&review.open, &review.bugs].map(|all| {
            all.iter().map(|outcome| OutcomeReport { id: outcome.id(), outcome }).collect()
        });
        Self { open, bugs, accepted: review.accepted_count, unused_answers: &review.unused }
    }
}

/// A [`FailureReport`] with the keys that only [`Results`] can supply.
#[derive(Serialize)]
struct LocatedFailure<'a> {
    #[serde(flatten)]
    failure: FailureReport<'a>,
    /// Counts from 1, and includes the probes.
    first_failing_run: u64,
    site: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    test: Option<&'a str>,
    harm: Option<holdover_history::check::Harm>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    unconfirmed: bool,
}

#[derive(Serialize)]
struct CoreFaultsReport {
    sites: u64,
    total: u64,
    tried: u64,
    packed: u64,
    equivalent: u64,
    quick: Coverage,
    depths: BTreeMap<Depth, Coverage>,
}

#[derive(Serialize)]
struct RuleReport<'a> {
    name: &'a str,
    status: &'static str,
    reason: Option<String>,
    /// The runs with faults that it could compare with a reference, if it needs one.
    judged_runs: Option<u64>,
}

#[derive(Serialize)]
struct KnownReport<'a> {
    #[serde(flatten)]
    entry: &'a KnownFailure,
    runs: u64,
}

#[derive(Serialize)]
struct PlanFile<'a> {
    file: &'a Path,
}

impl Results {
    /// The output of `holdover sweep --json` and `holdover merge --json`.
    pub fn to_json(&self) -> String {
        report(self, None)
    }
}

impl ShardFile {
    /// The contents of the file. A result also has the keys of a sweep's report.
    pub fn to_json(&self) -> String {
        match &self.state {
            ShardState::Finished(results) => report(results, Some(&self.envelope())),
            ShardState::Unfinished(_) => pretty(&self.envelope()),
        }
    }
}

fn pretty(report: &dyn erased_serde::Serialize) -> String {
    printable_json(&serde_json::to_string_pretty(report).expect("a report is plain data"))
}

fn report(results: &Results, shard: Option<&dyn erased_serde::Serialize>) -> String {
    let unheard: Vec<_> = results.counts.unheard().iter().map(ToString::to_string).collect();
    let findings = results.failures.iter().map(|failure| failure.finding.as_str());
    let replayed = results.corpus.iter().map(|replay| replay.found.as_str());
    let saved_plans = results.corpus.iter().map(|replay| Examined {
        outcomes: Vec::new(),
        report: PlanFile { file: &replay.file },
        examination: replay.examination.clone(),
    });
    let mut sweep = sweep(results, findings, replayed, &unheard);
    let failures =
        sweep.failures.drain(..).zip(&results.failures).map(|(failure, record)| LocatedFailure {
            test: record.test.as_deref(),
            first_failing_run: results.probes + failure.run + 1,
            site: results.failure_site(failure.run).map(|site| &*site.label),
            harm: results.harm(failure.run),
            unconfirmed: results.is_unconfirmed(failure.run),
            failure,
        });
    let failures = failures.collect();
    let Ok(Value::Object(mut sweep)) = serde_json::to_value(sweep) else {
        unreachable!("a report is a struct of plain data")
    };
    sweep.remove("failures");
    let core = results.definition.core;
    pretty(&Report {
        sweep,
        failures,
        core_faults: core.map(|core| CoreFaultsReport {
            sites: core.sites,
            total: core.total,
            tried: results.tried().0,
            packed: results.packed(),
            equivalent: core.equivalent,
            quick: results.quick_coverage(None),
            depths: results.depths().into_iter().collect(),
        }),
        holds: Some(results.holds()).filter(|holds| !holds || results.part().is_none()),
        verdict: results.verdict(),
        shortfall: results.shortfall(),
        rules: results.own_rules().into_iter().map(|name| rule(results, name)).collect(),
        known: results.known().map(|(entry, runs)| KnownReport { entry, runs }).collect(),
        outcomes: results.deciding_review().map_or_default(OutcomesReport::of),
        undecoded: results.definition.blind_spots.iter().filter_map(BlindSpot::link).collect(),
        left_out: crate::report::databases::left_out(results),
        tolerated_client_failures: results.client_failures().0,
        horizon: results.reach(),
        warnings: results.warnings(),
        caveats: &results.caveats,
        saved_plans: saved_plans.collect(),
        other_systems: &results.other_systems,
        renamed_plans: &results.renamed_plans,
        occurrences: results.counts.situations.occurrences().collect(),
        shard_problems: &results.shard_problems,
        shard,
    })
}

fn rule<'a>(results: &Results, name: &'a str) -> RuleReport<'a> {
    let (status, reason) = match results.withheld_reason(name) {
        _ if results.is_broken(name) => ("broken", results.known_of(name)),
        None => ("holds", None),
        reason => ("not-checked", reason),
    };
    RuleReport { name, status, reason, judged_runs: results.judged_runs(name) }
}

/// The report borrows the findings of failures and saved plans, which may outlive `results`.
pub(super) fn sweep<'a>(
    results: &Results,
    findings: impl Iterator<Item = &'a str>,
    replayed: impl Iterator<Item = &'a str>,
    unheard: &'a [String],
) -> SweepReport<'a> {
    let Results { definition, counts, corpus, failures, classes, .. } = results;
    SweepReport {
        version: env!("CARGO_PKG_VERSION"),
        system: definition.system.clone(),
        promised: definition.assumptions.clone(),
        seed_start: definition.seeds.start,
        seed_end: definition.seeds.end,
        mix: definition.mix.to_string(),
        matrix_cells: definition.matrix_cells,
        runs: counts.runs,
        seeds_drawn: counts.random_runs,
        events: counts.events,
        runs_per_second: results.runs_per_second(),
        failure_rate_below: results.failure_rate_below(),
        corpus: corpus.iter().zip(replayed).map(|(one, found)| replay(one, found)).collect(),
        failures: failures
            .iter()
            .zip(findings)
            .map(|(one, name)| failure(one, name, classes))
            .collect(),
        divergences: results
            .divergences
            .iter()
            .map(|(_, one)| DivergenceReport::of_record(one))
            .collect(),
        situations: counts.situations.iter().map(|one| (one.name.clone(), one.runs)).collect(),
        unreached: counts.situations.unreached().map(str::to_owned).collect(),
        unheard,
        digest: hex::encode(results.digest),
    }
}

pub(super) fn replay<'a>(record: &ReplayRecord, found: &'a str) -> ReplayedReport<'a> {
    ReplayedReport {
        file: record.file.clone(),
        system: record.system.clone(),
        expected: record.expected.finding.clone(),
        found,
        version: record.expected.version.clone(),
        same_digest: record.has_same_digest,
        same_verdict: record.found == record.expected.finding || record.is_renamed,
        divergence: record.divergence.as_ref().map(DivergenceReport::of_record),
    }
}

fn failure<'a>(
    record: &FailureRecord,
    finding: &'a str,
    classes: &[ClassRecord],
) -> FailureReport<'a> {
    let class = classes.iter().find(|class| class.run == record.run);
    FailureReport {
        finding,
        explanation: record.explanation.clone(),
        host: record.host.clone(),
        run: record.run,
        origin: record.origin.to_string(),
        seed: if let Origin::Seed(seed) = record.origin { Some(seed.0) } else { None },
        digest: record.digest.clone(),
        class: class.map(ClassReport::new),
        saved: class.and_then(|class| class.file.clone()),
    }
}
