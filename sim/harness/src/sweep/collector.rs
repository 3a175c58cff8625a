//! Aggregation of a sweep's runs.
//!
//! Runs finish in any order, but the result must not depend on that. A run is buffered only until
//! all earlier runs have finished.

use std::collections::BTreeMap;
use std::time::Duration;

use sha2::{Digest, Sha256};

use super::strikes::Struck;
use super::{Divergence, EndsAt, Failure, Outcome, Strikes, Sweep, Tally};
use crate::plan::Plan;
use crate::run::{EVERYTHING_SETTLES, Finding, Run};
use crate::search::novelty::Feature;
use crate::search::{Origin, Search};
use crate::world::machine;

/// The result of a run, buffered until it can be counted.
pub(super) struct Summary {
    origin: Origin,
    plan: Plan,
    digest: [u8; 32],
    events: u64,
    was_struck: bool,
    struck: Struck,
    finding: Option<Finding>,
    /// The indices of the situations reached.
    reached: Vec<usize>,
    /// The coverage features, if the search uses them.
    features: Vec<Feature>,
    divergence: Option<Divergence>,
    /// Each event that a rule subscribes to, and whether it was received.
    heard: Vec<(String, bool)>,
}

impl Summary {
    pub(super) fn new(
        origin: Origin,
        plan: Plan,
        run: Run,
        reached: Vec<usize>,
        divergence: Option<Divergence>,
    ) -> Self {
        let struck = Strikes::in_run(&plan, &run);
        let Run { finding, digest, records, faults_fired, heard, .. } = run;
        let was_struck = !faults_fired.is_empty();
        let (events, features) = (records.len() as u64, Vec::new());
        Self {
            origin,
            plan,
            digest,
            events,
            was_struck,
            struck,
            finding,
            reached,
            features,
            divergence,
            heard,
        }
    }

    pub(super) fn hung(origin: Origin, plan: Plan, host: String, after: Duration) -> Self {
        Self::new(origin, plan, Run::hung(host, after), Vec::new(), None)
    }

    pub(super) fn with_features(self, features: Vec<Feature>) -> Self {
        Self { features, ..self }
    }

    pub(super) fn is_failure(&self) -> bool {
        self.finding.is_some() || self.divergence.is_some()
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

/// Counts runs in the order of their indices.
pub(super) struct Collector {
    next: u64,
    out_of_turn: BTreeMap<u64, Summary>,
    digests: Sha256,
    runs: u64,
    seeds_drawn: u64,
    events: u64,
    struck: u64,
    strikes: Strikes,
    failures: Vec<Failure>,
    divergences: Vec<Divergence>,
    tally: Tally,
    heard: BTreeMap<String, bool>,
    /// Feedback for the search, in run order.
    lessons: Vec<(Plan, Vec<Feature>)>,
}

impl Collector {
    pub(super) fn new(sweep: &Sweep) -> Self {
        Self {
            next: 0,
            out_of_turn: BTreeMap::new(),
            digests: Sha256::new(),
            runs: 0,
            seeds_drawn: 0,
            events: 0,
            struck: 0,
            strikes: Strikes::default(),
            failures: Vec::new(),
            divergences: Vec::new(),
            tally: Tally::new(&sweep.situations),
            heard: BTreeMap::new(),
            lessons: Vec::new(),
        }
    }

    /// The number of runs received.
    pub(super) fn runs(&self) -> u64 {
        self.runs + self.out_of_turn.len() as u64
    }

    /// The number of failures counted so far.
    pub(super) fn failures(&self) -> usize {
        self.failures.len() + self.divergences.len()
    }

    pub(super) fn add(&mut self, run: u64, summary: Summary) {
        self.out_of_turn.insert(run, summary);
        while let Some(summary) = self.out_of_turn.remove(&self.next) {
            self.count(self.next, summary);
            self.next += 1;
        }
    }

    pub(super) fn extend(&mut self, summaries: impl Iterator<Item = (u64, Summary)>) {
        for (run, summary) in summaries {
            self.add(run, summary);
        }
    }

    fn count(&mut self, run: u64, summary: Summary) {
        let Summary { origin, plan, finding, features, .. } = summary;
        for (what, was_heard) in summary.heard {
            *self.heard.entry(what).or_default() |= was_heard;
        }
        self.digests.update(summary.digest);
        self.runs += 1;
        self.seeds_drawn += u64::from(matches!(origin, Origin::Seed(_)));
        self.events += summary.events;
        self.struck += u64::from(summary.was_struck);
        self.strikes.count(summary.struck, finding.is_some());
        self.tally.count(origin, &summary.reached);
        self.divergences.extend(summary.divergence);
        match finding {
            Some(finding) => {
                let digest = summary.digest;
                self.failures.push(Failure { run, origin, plan, finding, digest });
            }
            // Only passing runs are mutated: a failing one has already found its bug.
            None if !features.is_empty() => self.lessons.push((plan, features)),
            None => {}
        }
    }

    /// Passes the feedback collected since the last call to the search.
    pub(super) fn teach(&mut self, search: &mut Search) {
        for (plan, features) in self.lessons.drain(..) {
            search.learn(&plan, &features);
        }
    }

    /// Builds the outcome, including runs that are still buffered behind a hung one.
    pub(super) fn finish(mut self, sweep: &Sweep, matrix_cells: u64, wall: Duration) -> Outcome {
        for (run, summary) in std::mem::take(&mut self.out_of_turn) {
            self.count(run, summary);
        }
        let Self {
            digests,
            runs,
            seeds_drawn,
            events,
            struck,
            strikes,
            failures,
            divergences,
            tally,
            heard,
            ..
        } = self;
        Outcome {
            sweep: sweep.clone(),
            runs,
            seeds_drawn,
            events,
            struck,
            strikes,
            wall,
            matrix_cells,
            failures,
            divergences,
            tally,
            unheard: heard.into_iter().filter(|(_, heard)| !heard).map(|(what, _)| what).collect(),
            digest: digests.finalize().into(),
        }
    }
}
