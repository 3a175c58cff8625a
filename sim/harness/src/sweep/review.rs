//! The outcomes of a sweep's runs, and what the user's answers leave of them.

use std::collections::BTreeMap;

use holdover_history::outcome::Outcome;
use serde::{Deserialize, Serialize};

use crate::count::counted;
use crate::plan::SavedPlan;
use crate::review::{AnswerFile, Answers, OpenOutcome, ReviewError, Standing};
use crate::run::Activity;
use crate::wire::Labels;

/// The runs that have one outcome.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Seen {
    outcome: Outcome,
    runs: u64,
    /// `None` if it is one of the whole sweep.
    example: Option<Example>,
}

/// The simplest of those runs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Example {
    /// Its faults and their sites, in words.
    faults: Vec<String>,
    /// The text of its plan, so that a merge needs no system. `None` for a single run, which is its own example.
    toml: Option<String>,
    /// What a check has seen in it, if that is in doubt.
    evidence: Vec<String>,
}

impl Example {
    /// It does not depend on the order of runs and shards.
    fn rank(&self) -> impl Ord {
        (self.faults.len(), self.toml.as_ref().map(String::len), &self.toml)
    }
}

/// Sorted by outcome.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub(crate) struct SeenOutcomes(Vec<Seen>);

impl SeenOutcomes {
    pub(super) fn of_run(activity: &Activity) -> Self {
        let mut all = Self::default();
        for outcome in &activity.outcomes {
            let doubt = activity.doubts.iter().find(|doubt| doubt.outcome == *outcome);
            let evidence = doubt.map_or_default(|doubt| doubt.evidence.clone());
            let example = Example { faults: Vec::new(), toml: None, evidence };
            all.insert(Seen { outcome: outcome.clone(), runs: 1, example: Some(example) });
        }
        all
    }

    /// Gives the outcomes of one run its plan, so that a sweep can show and replay them.
    pub(super) fn with_plan(mut self, saved: &SavedPlan) -> Self {
        let labels = Labels::default();
        for example in self.0.iter_mut().filter_map(|seen| seen.example.as_mut()) {
            example.faults = saved.plan.faults.iter().map(|one| labels.describe(one)).collect();
            example.toml = Some(saved.to_toml());
        }
        self
    }

    /// Adds an outcome that belongs to no single run.
    pub(super) fn add_of_sweep(&mut self, outcome: Outcome) {
        self.insert(Seen { outcome, runs: 0, example: None });
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn add(&mut self, more: Self) {
        for seen in more.0 {
            self.insert(seen);
        }
    }

    fn insert(&mut self, seen: Seen) {
        match self.0.binary_search_by(|own| own.outcome.cmp(&seen.outcome)) {
            Err(place) => self.0.insert(place, seen),
            Ok(place) => {
                let own = &mut self.0[place];
                own.runs += seen.runs;
                let examples = own.example.take().into_iter().chain(seen.example);
                own.example = examples.min_by(|one, other| one.rank().cmp(&other.rank()));
            }
        }
    }

    pub(super) fn outcomes(&self) -> impl Iterator<Item = &Outcome> {
        self.0.iter().map(|seen| &seen.outcome)
    }
}

/// The outcomes that keep a sweep from passing.
#[derive(Clone, Default, Debug)]
pub(crate) struct Review {
    /// The likeliest bugs come first.
    pub(crate) open: Vec<OpenOutcome>,
    pub(crate) bugs: Vec<OpenOutcome>,
    /// The number of distinct outcomes that the answers accept.
    pub(crate) accepted_count: usize,
    /// The answers that no run has needed.
    pub(crate) unused: Vec<String>,
    /// The reason why the files for a review could not be written.
    pub(crate) problem: Option<String>,
}

impl Review {
    /// `replay` saves the plan of an outcome's example, and returns the command that replays it.
    pub(super) fn new(
        seen: &SeenOutcomes,
        answers: &Answers,
        mut replay: impl FnMut(&OpenOutcome, &str) -> Option<String>,
    ) -> Self {
        let mut review = Self { unused: answers.unused(seen.outcomes()), ..Self::default() };
        let mut by_kind = BTreeMap::<bool, SeenOutcomes>::new();
        for one in &seen.0 {
            let (is_bug, outcome) = match answers.standing(&one.outcome) {
                Standing::Accepted => {
                    review.accepted_count += 1;
                    continue;
                }
                Standing::Bug(rest) => (true, rest),
                Standing::Open(rest) => (false, rest),
            };
            by_kind.entry(is_bug).or_default().insert(Seen { outcome, ..one.clone() });
        }
        for (is_bug, all) in by_kind {
            let listed = if is_bug { &mut review.bugs } else { &mut review.open };
            for Seen { outcome, runs, example } in all.0 {
                let mut open = OpenOutcome { runs, ..OpenOutcome::of(outcome) };
                if let Some(Example { faults, toml, evidence }) = example {
                    open.replay = toml.and_then(|toml| replay(&open, &toml));
                    (open.faults, open.evidence) = (faults, evidence);
                }
                listed.push(open);
            }
            listed.sort_by_cached_key(OpenOutcome::rank);
        }
        review
    }

    /// It saves nothing.
    pub(super) fn of(seen: &SeenOutcomes, answers: &Answers) -> Self {
        Self::new(seen, answers, |_, _| None)
    }

    /// That of a single run.
    pub(super) fn of_run(seen: &SeenOutcomes, file: &AnswerFile) -> Result<Self, ReviewError> {
        Ok(Self::of(seen, &file.settle(seen.outcomes())?))
    }

    pub(crate) fn passes(&self) -> bool {
        self.open.is_empty() && self.bugs.is_empty()
    }

    /// The reason for the verdict `UNDECIDED`, if any.
    pub(crate) fn open_count(&self) -> Option<String> {
        let verb = if self.open.len() == 1 { "needs" } else { "need" };
        (!self.open.is_empty())
            .then(|| format!("{} {verb} review", counted(self.open.len(), "outcome")))
    }

    /// The reason for the verdict `FAILS`, if any.
    pub(crate) fn bug_count(&self) -> Option<String> {
        let verb = if self.bugs.len() == 1 { "is" } else { "are" };
        (!self.bugs.is_empty())
            .then(|| format!("{} {verb} marked as a bug", counted(self.bugs.len(), "outcome")))
    }

    /// The lines of each outcome in a report.
    pub(crate) fn text(&self) -> String {
        let bugs = self.bugs.iter().map(|bug| bug.text("BUG"));
        bugs.chain(self.open.iter().map(|open| open.text("REVIEW"))).collect()
    }
}
