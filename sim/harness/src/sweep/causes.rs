//! Groups a sweep's failures by their causes, and orders them by harm.
//!
//! A *symptom* is a rule with a site. It joins a more harmful one if that has the causes of its worst runs, and no run
//! has a cause that would go unreported. For example, a charge without a key is repeated in some runs and unrecorded in
//! others. One rule at two requests is always two failures, because each call needs its own safeguard.

use holdover_history::check::Harm;

use super::records::FailureRecord;
use super::results::Results;
use crate::run::FailureSite;
use crate::run::impact::Cause;

/// The first failure of each symptom of one cause.
pub(crate) struct Symptoms<'a> {
    pub(crate) worst: &'a FailureRecord,
    pub(crate) others: Vec<&'a FailureRecord>,
}

impl Results {
    /// The most harmful comes first.
    pub(crate) fn by_cause(&self) -> Vec<Symptoms<'_>> {
        let mut symptoms: Vec<_> = self.bugs().collect();
        symptoms.sort_by_cached_key(|first| {
            self.runs_like(first).map(|run| (self.counts.observations.rank(run), run)).min()
        });
        let mut groups = Vec::<Symptoms<'_>>::new();
        for symptom in symptoms {
            match groups.iter_mut().find(|group| self.explains(group.worst, symptom)) {
                Some(group) => group.others.push(symptom),
                None => groups.push(Symptoms { worst: symptom, others: Vec::new() }),
            }
        }
        groups
    }

    /// Whether the failure of this run is only a further symptom of another.
    pub(crate) fn is_further_symptom(&self, run: u64) -> bool {
        let mut others = self.by_cause().into_iter().flat_map(|group| group.others);
        others.any(|first| self.runs_like(first).any(|other| other == run))
    }

    pub(crate) fn harm(&self, run: u64) -> Option<Harm> {
        Some(self.counts.observations.impact(run)?.harm)
    }

    /// The worst harm of a symptom in any of its runs.
    pub(crate) fn worst_harm(&self, first: &FailureRecord) -> Option<Harm> {
        self.runs_like(first).filter_map(|run| self.harm(run)).min()
    }

    fn explains(&self, worst: &FailureRecord, other: &FailureRecord) -> bool {
        let is_at_request =
            |one: &FailureRecord| self.failure_site(one.run).is_some_and(FailureSite::is_request);
        if worst.finding == other.finding && is_at_request(worst) && is_at_request(other) {
            return false;
        }
        let further = self.bugs().filter(|one| one.run != other.run);
        self.share_causes(self.worst_runs(other), self.worst_runs(worst))
            && self
                .share_causes(self.runs_like(other), further.flat_map(|one| self.worst_runs(one)))
    }

    /// Whether each of the runs has the cause of one of the others.
    fn share_causes(
        &self,
        mut runs: impl Iterator<Item = u64>,
        others: impl Iterator<Item = u64>,
    ) -> bool {
        let mut known: Vec<_> = others.filter_map(|run| self.cause(run)).collect();
        known.dedup();
        runs.all(|run| self.cause(run).is_some_and(|cause| known.contains(&cause)))
    }

    fn worst_runs(&self, first: &FailureRecord) -> impl Iterator<Item = u64> {
        let harm = self.worst_harm(first);
        self.runs_like(first).filter(move |run| self.harm(*run) == harm)
    }

    fn cause(&self, run: u64) -> Option<&Cause> {
        self.counts.observations.impact(run)?.cause.as_ref()
    }

    fn runs_like(&self, first: &FailureRecord) -> impl Iterator<Item = u64> {
        let same = self.failures.iter().filter(|failure| failure.finding == first.finding);
        same.map(|failure| failure.run)
            .filter(|run| self.failure_site(*run) == self.failure_site(first.run))
    }
}
