//! The results of a sweep as data. All reports are made from them, so a merge of shards needs no
//! access to the system.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::counts::Counts;
use super::cut_off::CutOff;
use super::digests::RunDigests;
use super::outcome;
use super::records::{ClassRecord, DivergenceRecord, FailureRecord, RenamedPlan, ReplayRecord};
use super::review::Review;
use super::{EndsAt, Outcome, Replayed, Sweep};
use crate::fault::FaultKind;
use crate::interface::Interface;
use crate::rule::KnownFailure;
use crate::run::{FailureSite, Finding, Reach};
use crate::search::{BlindSpot, CoreSize, ListedSite, Mix, Shard, Survey};
use crate::system::Scope;
use crate::system::design_verdict::DesignVerdict;

/// The settings of a sweep, on which all of its shards agree.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub(crate) struct Definition {
    pub(crate) system: String,
    pub(crate) seeds: Range<u64>,
    pub(crate) mix: Mix,
    pub(crate) profile: String,
    pub(crate) matrix_cells: u64,
    #[serde(default)]
    pub(crate) core: Option<CoreSize>,
    #[serde(default)]
    pub(crate) sites: Arc<[ListedSite]>,
    #[serde(default)]
    pub(crate) scope: Scope,
    #[serde(default)]
    pub(crate) blind_spots: Vec<BlindSpot>,
    pub(crate) checks_determinism: bool,
    pub(crate) assumptions: String,
    pub(crate) allowed_faults: Vec<FaultKind>,
    /// The name and meaning of each rule and built-in check.
    pub(crate) rules: Vec<(String, String)>,
    /// Groups of rules, of which at least one each must be checked.
    #[serde(default)]
    pub(crate) required_rules: Vec<Vec<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) cut_off: Option<CutOff>,
    #[serde(default, rename = "is_from_file")]
    pub(crate) interface: Interface,
    #[serde(default)]
    pub(crate) known: Vec<KnownFailure>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) design: Option<DesignVerdict>,
    /// The meaning of each situation.
    pub(crate) situations: BTreeMap<String, String>,
    pub(crate) required: BTreeSet<String>,
}

impl Definition {
    pub(super) fn of(sweep: &Sweep, matrix_cells: u64) -> Self {
        let (system, environment) = (&sweep.system, sweep.guide.environment());
        let rules = system.rules(&system.simplest()).unwrap_or_default();
        let demands = rules.demands().into_iter().chain(Finding::always_demanded());
        Self {
            system: system.name(),
            seeds: sweep.seeds.clone(),
            mix: sweep.mix,
            profile: sweep.profile.to_string(),
            matrix_cells,
            core: sweep.core_size(),
            sites: sweep.guide.survey().map_or_default(Survey::sites),
            blind_spots: sweep.guide.survey().map_or_default(|one| one.blind_spots.clone()),
            scope: system.settings.scope.clone(),
            checks_determinism: sweep.checks_determinism,
            assumptions: environment.to_string(),
            allowed_faults: FaultKind::ALL
                .iter()
                .copied()
                .filter(|kind| environment.has(*kind))
                .collect(),
            rules: demands.map(|demand| (demand.name, demand.meaning)).collect(),
            required_rules: rules.required(),
            cut_off: CutOff::of(system, &rules),
            known: system.known_failures(),
            design: system.caches.design_verdict.get().cloned(),
            interface: system.interface(),
            situations: sweep
                .situations
                .iter()
                .map(|one| (one.name().into(), one.meaning().into()))
                .collect(),
            required: sweep.required.clone(),
        }
    }
}

/// The reason why a sweep made no more runs. A merge takes the greatest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Ending {
    Complete,
    OutOfTime,
    Hung,
    Interrupted,
    /// The search or a report panicked, so the results may be incomplete even after the last run.
    Panicked,
}

impl Ending {
    pub(super) fn of(outcome: &Outcome, planned_runs: u64) -> Self {
        let Outcome { sweep, runs, failures, divergences, .. } = outcome;
        if *runs >= planned_runs
            || sweep.ends_at == EndsAt::Failure && !divergences.is_empty()
            || failures.iter().any(|failure| sweep.ends_at.is_at(&failure.finding))
        {
            Self::Complete
        } else if sweep.is_stopped() {
            Self::Interrupted
        } else {
            Self::Hung
        }
    }
}

/// The results of a sweep, of one shard, or of merged shards.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Results {
    pub(crate) definition: Definition,
    pub(crate) shard: Option<Shard>,
    /// See [`Sweep::strict`]. Shards need not agree: one strict shard makes their merge strict.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_strict: bool,
    pub(crate) planned_runs: u64,
    pub(crate) ending: Ending,
    pub(crate) wall: Duration,
    pub(crate) counts: Counts,
    /// The number of runs with a fault that preceded the sweep.
    #[serde(default)]
    pub(crate) probes: u64,
    /// The number of follow-ups that were derived, whether or not they ran.
    #[serde(default)]
    pub(crate) follow_ups_found: u64,
    pub(crate) failures: Vec<FailureRecord>,
    /// Each divergence, after the index of its run.
    pub(crate) divergences: Vec<(u64, DivergenceRecord)>,
    /// The replays of the regression corpus.
    #[doc(hidden)]
    pub corpus: Vec<ReplayRecord>,
    /// The number of plans in the corpus that belong to each other system.
    #[serde(default)]
    pub(crate) other_systems: BTreeMap<String, u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) renamed_plans: Vec<RenamedPlan>,
    /// An example of each class of failures.
    pub classes: Vec<ClassRecord>,
    pub(crate) caveats: Vec<String>,
    #[serde(with = "hex")]
    pub(crate) digest: [u8; 32],
    pub(crate) run_digests: Option<RunDigests>,
    /// The missing and unusable inputs of a merge.
    #[serde(skip)]
    pub(crate) shard_problems: Vec<String>,
    /// A merge applies the answers again, because they may have changed.
    #[serde(skip)]
    pub(crate) review: Review,
}

impl Results {
    /// The results of a sweep that was interrupted before its first run.
    pub fn unstarted(system: &str) -> Self {
        Self {
            definition: Definition { system: system.into(), ..Definition::default() },
            shard: None,
            is_strict: false,
            planned_runs: 0,
            ending: Ending::Interrupted,
            wall: Duration::ZERO,
            counts: Counts::default(),
            probes: 0,
            follow_ups_found: 0,
            failures: Vec::new(),
            divergences: Vec::new(),
            corpus: Vec::new(),
            other_systems: BTreeMap::new(),
            renamed_plans: Vec::new(),
            classes: Vec::new(),
            caveats: Vec::new(),
            digest: [0; 32],
            run_digests: None,
            shard_problems: Vec::new(),
            review: Review::default(),
        }
    }

    pub(crate) fn of(outcome: &Outcome) -> Self {
        Self { caveats: outcome.caveats(), ..Self::without_caveats(outcome) }
    }

    /// Finding the caveats builds a world.
    pub(crate) fn without_caveats(outcome: &Outcome) -> Self {
        let planned_runs = outcome.sweep.run_count();
        let rules =
            outcome.sweep.system.rules(&outcome.sweep.system.simplest()).unwrap_or_default();
        let received = rules.heard().into_iter().map(|(event, _)| (event, true));
        let unheard = outcome.unheard_subscriptions.iter().map(|event| (event.clone(), false));
        let mut results = Self {
            definition: Definition::of(&outcome.sweep, outcome.matrix_cells),
            is_strict: outcome.sweep.system.settings.is_strict,
            planned_runs,
            ending: Ending::of(outcome, planned_runs),
            wall: outcome.wall,
            counts: Counts {
                runs: outcome.runs,
                random_runs: outcome.seeds_drawn,
                runs_with_faults: outcome.struck,
                events: outcome.events,
                faults: outcome.strikes.clone(),
                situations: outcome.tally.clone(),
                observations: outcome.observations.clone(),
                subscriptions: received.chain(unheard).collect(),
            },
            failures: outcome
                .failures
                .iter()
                .map(|failure| FailureRecord::of(&outcome.sweep.system, failure))
                .collect(),
            divergences: (0..).zip(outcome.divergences.iter().map(DivergenceRecord::of)).collect(),
            digest: outcome.digest,
            ..Self::unstarted("")
        };
        // A file with a mistake accepts nothing. `assert_holds` and the commands report it.
        if !results.seen_outcomes().is_empty() {
            results.apply_answers(&outcome.sweep.answer_file().load().unwrap_or_default());
        }
        results
    }

    /// Adds the replays of the regression corpus, with their outcomes.
    pub fn add_corpus(&mut self, replayed: &[Replayed]) {
        self.corpus.extend(replayed.iter().map(ReplayRecord::of));
        for Replayed { shown, .. } in replayed {
            self.counts.observations.outcomes.add(shown.outcomes.clone().with_plan(&shown.saved));
        }
    }

    /// Whether a signal before its last run, or a panic, stopped the sweep.
    pub fn was_interrupted(&self) -> bool {
        self.ending >= Ending::Interrupted
    }

    /// Notes a panic outside any run, after which the sweep cannot pass.
    pub fn note_panic(&mut self) {
        self.ending = Ending::Panicked;
    }

    /// Describes the panic, if there was one.
    pub(crate) fn panic(&self) -> Option<&'static str> {
        (self.ending == Ending::Panicked)
            .then_some("a panic ended the sweep; its message is on standard error")
    }

    pub(crate) fn found_nothing(&self) -> bool {
        self.failures.is_empty() && self.divergences.is_empty()
    }

    /// The shard, if other shards made the rest of the runs.
    pub(crate) fn part(&self) -> Option<Shard> {
        self.shard.filter(|shard| *shard != Shard::WHOLE)
    }

    /// The numbers of core faults and of follow-ups that were tried.
    pub(crate) fn tried(&self) -> (u64, u64) {
        let activity = self.counts.observations.activity();
        activity.map_or((0, 0), |activity| (activity.core_faults, activity.follow_ups))
    }

    /// How far the passing runs looked ahead, if any did.
    pub(crate) fn reach(&self) -> Option<&Reach> {
        Some(&self.counts.observations.activity()?.reach).filter(|reach| !reach.is_empty())
    }

    pub(crate) fn runs_per_second(&self) -> f64 {
        outcome::per_second(self.counts.runs, self.wall)
    }

    /// The number of random seeds, counting those with one boot seed once.
    pub(crate) fn independent_runs(&self) -> u64 {
        self.counts.observations.independent_of(self.counts.random_runs)
    }

    /// The bound for failures that do not depend on the boot seed, if runs shared any.
    pub(crate) fn rate_after_start_up_below(&self) -> Option<f64> {
        let Counts { random_runs, .. } = self.counts;
        outcome::rate_bound(random_runs)
            .filter(|rate| *rate < 1.0 && self.independent_runs() < random_runs)
    }

    /// A shard may be missing because of a failure, so an incomplete merge has no bound.
    pub(crate) fn failure_rate_below(&self) -> Option<f64> {
        outcome::rate_bound(self.independent_runs())
            .filter(|_| self.found_nothing() && self.shard_problems.is_empty())
    }

    /// The first failure of each finding.
    pub(crate) fn first_failures(&self) -> impl Iterator<Item = &FailureRecord> {
        let mut findings = BTreeSet::new();
        self.failures.iter().filter(move |failure| findings.insert(&failure.finding))
    }

    /// The site of the failure of the run with this index.
    pub(crate) fn failure_site(&self, run: u64) -> Option<&FailureSite> {
        self.counts.observations.failure_site(run)
    }

    /// Whether an interrupt came before the failing run with this index had been repeated.
    pub(crate) fn is_unconfirmed(&self, run: u64) -> bool {
        self.counts.observations.activity().is_some_and(|all| all.unconfirmed_runs.contains(&run))
    }

    /// The first failure of each finding and site.
    pub(crate) fn bugs(&self) -> impl Iterator<Item = &FailureRecord> {
        let mut seen = BTreeSet::new();
        self.failures
            .iter()
            .filter(move |one| seen.insert((&one.finding, self.failure_site(one.run))))
    }

    /// The number of failures with this finding, and with the site of the given run.
    pub(crate) fn failures_like(&self, finding: &str, run: u64) -> usize {
        let same = self.failures.iter().filter(|failure| failure.finding == finding);
        same.filter(|failure| self.failure_site(failure.run) == self.failure_site(run)).count()
    }

    /// Each known failure, with the number of runs in which it occurred.
    pub(crate) fn known(&self) -> impl Iterator<Item = (&KnownFailure, u64)> {
        let runs = |index| self.counts.observations.activity()?.known_runs.get(&index).copied();
        (0..).zip(&self.definition.known).map(move |(index, one)| (one, runs(index).unwrap_or(0)))
    }

    /// A warning for each known failure that has accepted failures at several sites, with an entry for each.
    pub(crate) fn broad_known_warnings(&self) -> Vec<String> {
        /// The most sites that one warning lists.
        const SITES_MAX: usize = 8;
        let sites =
            self.counts.observations.activity().into_iter().flat_map(|all| &all.known_sites);
        let warning = |(index, sites): (&usize, &BTreeSet<FailureSite>)| {
            let known = self.definition.known.get(*index)?;
            let entry = |site: &FailureSite| format!("`site = {:?}`", site.entry(sites));
            let mut entries: Vec<_> = sites.iter().take(SITES_MAX).map(entry).collect();
            if sites.len() > SITES_MAX {
                entries.push(format!("{} more", sites.len() - SITES_MAX));
            }
            Some(format!(
                "the known failure {known} has accepted failures at {} sites, which may be different bugs. \
                 Replace it with an entry for each that you accept: {}",
                sites.len(),
                entries.join(", ")
            ))
        };
        sites.filter(|(_, sites)| sites.len() > 1).filter_map(warning).collect()
    }

    /// The known failures that occurred, if `rule` has any, with their reasons.
    pub(crate) fn known_of(&self, rule: &str) -> Option<String> {
        let own = self.known().filter(|(known, runs)| known.rule == rule && *runs > 0);
        let each = own.map(|(known, _)| format!("known failure of {known}: {}", known.reason));
        each.reduce(|all, next| format!("{all}; {next}"))
    }

    pub(crate) fn failures_of(&self, finding: &str) -> usize {
        self.failures.iter().filter(|failure| failure.finding == finding).count()
    }
}
