//! Aggregation of a sweep's runs.
//!
//! Runs finish in any order, but the result must not depend on that. A run is buffered only until
//! all earlier runs have finished.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::counts::Counts;
use super::digests::RunDigests;
use super::records::DivergenceRecord;
use super::remarks::Remarks;
use super::review::SeenOutcomes;
use super::strikes::InjectedFaults;
use super::{Divergence, EndsAt, Failure, Observations, Outcome, Progress, Strikes, Sweep, Tally};
use crate::plan::Plan;
use crate::rule::Subscription;
use crate::run::{Activity, EVERYTHING_SETTLES, FailureSite, Finding, Run};
use crate::search::novelty::Feature;
use crate::search::{Feedback, FollowUp, Mix, NewSite, Origin, Search, Shard};
use crate::world::{CLIENT_SUCCEEDS, machine};

/// The result of a run, buffered until it can be counted.
#[derive(Clone)]
pub(super) struct Summary {
    origin: Origin,
    plan: Plan,
    digest: [u8; 32],
    events: u64,
    has_faults: bool,
    injected: InjectedFaults,
    finding: Option<Finding>,
    /// The indices of the situations reached.
    reached: Vec<usize>,
    activity: Activity,
    remarks: Remarks,
    outcomes: SeenOutcomes,
    feedback: Feedback,
    divergence: Option<Divergence>,
    /// A sentence for the report of the divergence.
    advice: Option<String>,
    /// Each event that a rule subscribes to, and whether it was received.
    heard: Vec<(Subscription, bool)>,
    is_unconfirmed: bool,
}

impl Summary {
    pub(super) fn new(
        origin: Origin,
        plan: Plan,
        run: Run,
        (reached, activity): (Vec<usize>, Activity),
        divergence: Option<Divergence>,
    ) -> Self {
        let injected = Strikes::in_run(&plan, &run);
        let Run { finding, digest, records, faults_fired, heard, .. } = run;
        let has_faults = !faults_fired.is_empty();
        Self {
            origin,
            plan,
            digest,
            events: records.len() as u64,
            has_faults,
            injected,
            finding,
            reached,
            activity,
            remarks: Remarks::default(),
            outcomes: SeenOutcomes::default(),
            feedback: Feedback::default(),
            divergence,
            advice: None,
            heard,
            is_unconfirmed: false,
        }
    }

    /// Marks a failing run that has yet to be repeated. Another summary of it follows, unless the sweep is interrupted.
    pub(super) fn unconfirmed(self) -> Self {
        Self { is_unconfirmed: true, ..self }
    }

    pub(super) fn hung(origin: Origin, plan: Plan, host: String, after: Duration) -> Self {
        Self::new(origin, plan, Run::hung(host, after), Default::default(), None)
    }

    pub(super) fn with_feedback(self, feedback: Feedback) -> Self {
        Self { feedback, ..self }
    }

    pub(super) fn with_remarks(self, remarks: Remarks) -> Self {
        Self { remarks, ..self }
    }

    pub(super) fn with_outcomes(self, outcomes: SeenOutcomes) -> Self {
        Self { outcomes, ..self }
    }

    /// Marks a run whose finding did not recur.
    pub(super) fn diverging(self) -> Self {
        Self { divergence: Some(Divergence { seed: self.plan.seed, first: None }), ..self }
    }

    pub(super) fn with_advice(self, advice: Option<String>) -> Self {
        Self { advice, ..self }
    }

    fn is_failure(&self) -> bool {
        self.finding.is_some() || self.divergence.is_some()
    }

    /// Whether a fault only made a client fail or wait.
    fn is_client_failure(&self) -> bool {
        let class = self.finding.as_ref().map(Finding::class);
        self.has_faults
            && self.divergence.is_none()
            && matches!(class, Some(EVERYTHING_SETTLES | CLIENT_SUCCEEDS))
    }

    /// Whether the run failed, or met an assertion or a built-in invariant. No system has to declare those.
    fn has_undeclared_check(&self) -> bool {
        self.is_failure()
            || self.activity.has_assertion
            || self.heard.iter().any(|(entry, _)| matches!(entry, Subscription::Invariant { .. }))
    }

    /// Whether this run ends the sweep.
    pub(super) fn is_enough(&self, ends_at: &EndsAt) -> bool {
        let diverges = *ends_at == EndsAt::Failure && self.divergence.is_some();
        // Once a global thread pool has died, every further run fails slowly and leaks threads.
        let pool_has_died = |finding: &Finding| {
            *ends_at == EndsAt::LastRun
                && finding.class() == EVERYTHING_SETTLES
                && machine::orphan_waker().is_some()
        };
        diverges
            || self
                .finding
                .as_ref()
                .is_some_and(|finding| ends_at.is_at(finding) || pool_has_died(finding))
    }
}

/// The runs before the first unfinished one.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Collected {
    pub(super) counts: Counts,
    pub(super) failures: Vec<Failure>,
    pub(super) divergences: Vec<(u64, DivergenceRecord)>,
    pub(super) run_digests: Option<RunDigests>,
    /// This round's feedback for the search, in run order.
    lessons: Vec<(Plan, Vec<Feature>)>,
    #[serde(rename = "releases")]
    follow_ups: Vec<FollowUp>,
    #[serde(default)]
    new_sites: Vec<NewSite>,
}

impl Collected {
    /// The first failure of each finding and site.
    pub(super) fn first_failures(&self) -> Vec<(Failure, Option<FailureSite>)> {
        let mut seen = BTreeSet::new();
        let all =
            self.failures.iter().map(|one| (one, self.counts.observations.failure_site(one.run)));
        let first = all.filter(|(failure, site)| seen.insert((failure.finding.class(), *site)));
        first.map(|(failure, site)| (failure.clone(), site.cloned())).collect()
    }

    pub(super) fn failed_runs(&self) -> usize {
        self.failures.len() + self.divergences.len()
    }
}

/// Counts runs in the order of their indices.
#[derive(Clone)]
pub(super) struct Collector {
    pub(super) collected: Collected,
    shard: Shard,
    mix: Mix,
    out_of_turn: BTreeMap<u64, Summary>,
    failed_out_of_turn: usize,
    /// These count only if the sweep ends first. A checkpoint omits them, so a resumed sweep makes them again.
    unconfirmed: BTreeMap<u64, Summary>,
    /// The first failure of each finding and site to arrive, even out of turn.
    pub(super) first_failures: Vec<(Failure, Option<FailureSite>)>,
    /// The number of runs that count after the last failure at a new site, if limited.
    pub(super) runs_after_failure: Option<u64>,
    /// Whether the system has rules of its own, which a client's failure must not keep from being checked.
    pub(super) has_rules: bool,
    /// Whether the first run with a fault is the last, unless something could fail by then.
    pub(super) expects_no_check: bool,
    /// Whether the search has no further plan, so that the sweep is complete before its last run.
    pub(super) is_exhausted: bool,
    /// The number of runs that count, once that limit applies.
    runs_max: Option<u64>,
    failing_sites: BTreeSet<Option<FailureSite>>,
    // Only an `Outcome` uses these two, so a checkpoint omits them.
    digests: Sha256,
    divergences: Vec<Divergence>,
}

impl Collector {
    pub(super) fn new(sweep: &Sweep, shard: Option<Shard>) -> Self {
        Self {
            collected: Collected {
                counts: Counts {
                    situations: Tally::new(&sweep.situations),
                    observations: Observations::recording(),
                    ..Counts::default()
                },
                run_digests: shard.map(|_| RunDigests::for_sweep_of(sweep.run_count())),
                ..Collected::default()
            },
            shard: shard.unwrap_or(Shard::WHOLE),
            mix: sweep.mix,
            out_of_turn: BTreeMap::new(),
            failed_out_of_turn: 0,
            unconfirmed: BTreeMap::new(),
            first_failures: Vec::new(),
            runs_after_failure: None,
            has_rules: false,
            expects_no_check: false,
            is_exhausted: false,
            runs_max: None,
            failing_sites: BTreeSet::new(),
            digests: Sha256::new(),
            divergences: Vec::new(),
        }
    }

    /// The runs received, including buffered ones.
    pub(super) fn progress(&self) -> Progress {
        Progress {
            runs: self.collected.counts.runs + self.out_of_turn.len() as u64,
            failures: self.collected.failed_runs() + self.failed_out_of_turn,
        }
    }

    /// Whether no further run counts. That does not depend on the order in which runs finish.
    pub(super) fn is_full(&self) -> bool {
        self.runs_max.is_some_and(|runs_max| self.collected.counts.runs >= runs_max)
    }

    /// Continues from a checkpoint.
    pub(super) fn resume(&mut self, collected: Collected) {
        self.first_failures = collected.first_failures();
        self.collected = collected;
    }

    pub(super) fn add(&mut self, run: u64, summary: Summary) {
        if let Some(finding) = &summary.finding
            && self.first_failures.iter().all(|(first, site)| {
                (first.finding.class(), site) != (finding.class(), &summary.activity.failure_site)
            })
        {
            let failure = Failure {
                run: self.shard.run_in_sweep(self.mix, run),
                origin: summary.origin,
                plan: summary.plan.clone(),
                finding: finding.clone(),
                digest: summary.digest,
            };
            self.first_failures.push((failure, summary.activity.failure_site.clone()));
        }
        if summary.is_unconfirmed {
            self.unconfirmed.insert(run, summary);
            return;
        }
        self.unconfirmed.remove(&run);
        self.failed_out_of_turn += usize::from(summary.is_failure());
        self.out_of_turn.insert(run, summary);
        while !self.is_full()
            && let Some((run, summary)) = self.out_of_turn.remove_entry(&self.collected.counts.runs)
        {
            self.failed_out_of_turn -= usize::from(summary.is_failure());
            if summary.is_failure() && !(self.has_rules && summary.is_client_failure()) {
                // A further bug under a rule suggests that there are more.
                let site = summary.activity.failure_site.clone();
                if self.failing_sites.insert(site) {
                    self.runs_max = self.runs_after_failure.map(|more| run + 1 + more);
                }
            }
            self.expects_no_check &= !summary.has_undeclared_check();
            if self.expects_no_check && summary.has_faults {
                self.runs_max = Some(run + 1);
            }
            self.count(run, summary);
        }
    }

    pub(super) fn extend(&mut self, summaries: impl Iterator<Item = (u64, Summary)>) {
        for (run, summary) in summaries {
            self.add(run, summary);
        }
    }

    fn count(&mut self, run: u64, summary: Summary) {
        let run = self.shard.run_in_sweep(self.mix, run);
        let Summary { origin, plan, finding, feedback, digest, .. } = summary;
        let Collected {
            counts,
            failures,
            divergences,
            run_digests,
            lessons,
            follow_ups,
            new_sites,
        } = &mut self.collected;
        let entries = summary.heard.iter().map(|(entry, _)| entry);
        let missing = entries.filter(|entry| entry.is_missing_receipt());
        let mut activity = summary.activity;
        activity.unknown_runs = missing.map(|entry| (entry.clone(), 1)).collect();
        counts.add_subscriptions(summary.heard);
        counts.runs += 1;
        counts.random_runs += u64::from(matches!(origin, Origin::Seed(_)));
        counts.events += summary.events;
        counts.runs_with_faults += u64::from(summary.has_faults);
        counts.faults.count(summary.injected, finding.is_some());
        counts.situations.count(run, origin, &summary.reached);
        let is_aborted = finding.as_ref().is_some_and(Finding::aborts_run);
        activity.aborted_runs = is_aborted.into();
        if !is_aborted && let Some(index) = feedback.core_fault {
            activity.core_faults = 1;
            activity.core_results.insert(index, finding.is_some());
        }
        if summary.is_unconfirmed {
            activity.unconfirmed_runs.insert(run);
        }
        activity.follow_ups = feedback.is_follow_up.into();
        activity.failure_sites.extend(activity.failure_site.take().map(|site| (run, site)));
        activity.impacts.extend(activity.impact.take().map(|impact| (run, impact)));
        counts.observations.add_activity(activity);
        counts.observations.remarks.add(summary.remarks);
        counts.observations.outcomes.add(summary.outcomes);
        self.digests.update(digest);
        if let Some(digests) = run_digests {
            digests.push(digest);
        }
        if let Some(divergence) = summary.divergence {
            let mut record = DivergenceRecord::of(&divergence);
            record.explanation.extend(summary.advice.map(|advice| format!(". {advice}")));
            divergences.push((run, record));
            self.divergences.push(divergence);
        }
        follow_ups.extend(feedback.follow_ups);
        new_sites.extend(feedback.new_sites);
        let features = feedback.features;
        match finding {
            Some(finding) => failures.push(Failure { run, origin, plan, finding, digest }),
            // Only passing runs are mutated: a failing one has already found its bug.
            None if !features.is_empty() => lessons.push((plan, features)),
            None => {}
        }
    }

    /// Passes this round's feedback to the search.
    pub(super) fn end_round(&mut self, search: &mut Search, next_run: u64) {
        for (plan, features) in self.collected.lessons.drain(..) {
            search.learn(&plan, &features);
        }
        let Collected { follow_ups, new_sites, .. } = &mut self.collected;
        search.end_round(next_run, std::mem::take(follow_ups), std::mem::take(new_sites));
    }

    /// Moves the failures into an outcome. Runs that are buffered behind a hung one are included.
    pub(super) fn finish(
        mut self,
        sweep: &Sweep,
        matrix_cells: u64,
        wall: Duration,
    ) -> (Outcome, Collected) {
        self.out_of_turn.append(&mut self.unconfirmed);
        for (run, summary) in std::mem::take(&mut self.out_of_turn) {
            if !self.is_full() {
                self.count(run, summary);
            }
        }
        let counts = &self.collected.counts;
        let unheard = counts.unheard();
        let outcome = Outcome {
            sweep: if self.is_exhausted && self.collected.run_digests.is_none() {
                sweep.clone().runs(counts.runs)
            } else {
                sweep.clone()
            },
            runs: counts.runs,
            seeds_drawn: counts.random_runs,
            events: counts.events,
            struck: counts.runs_with_faults,
            strikes: counts.faults.clone(),
            wall,
            matrix_cells,
            failures: std::mem::take(&mut self.collected.failures),
            divergences: self.divergences,
            tally: counts.situations.clone(),
            observations: counts.observations.clone(),
            unheard: unheard.iter().map(Subscription::to_string).collect(),
            unheard_subscriptions: unheard,
            digest: self.digests.finalize().into(),
        };
        (outcome, self.collected)
    }
}
