//! Sweeps of chosen sites.

use super::Sweep;
use crate::system::Depth;

impl Sweep {
    /// Runs only the core faults up to this depth, and then their follow-ups unless it is
    /// [`Depth::Quick`]. The sweep does not [hold](super::Outcome::holds) if any of those core faults is left.
    ///
    /// This sets the number of runs, which [`runs`](Self::runs) can change afterwards, and replaces the
    /// mix. It has no effect on a system without core faults.
    #[must_use]
    pub fn depth(mut self, depth: Depth) -> Self {
        self.system.settings.scope.depth = Some(depth);
        self.with_runs_of_scope()
    }

    /// Runs only the core faults of the sites whose label or host contains `text`, in any case, and then
    /// their follow-ups. It sets the number of runs as [`depth`](Self::depth) does.
    #[must_use]
    pub fn focus(mut self, text: &str) -> Self {
        self.system.settings.scope.focus = Some(text.into());
        self.with_runs_of_scope()
    }

    fn with_runs_of_scope(self) -> Self {
        let survey = self.guide.survey().filter(|_| self.core_size().is_some());
        let runs =
            survey.map_or(self.run_count(), |survey| survey.runs_in(&self.system.settings.scope));
        self.runs(runs)
    }

    /// The number of chosen sites that have a core fault.
    #[doc(hidden)]
    pub fn site_count(&self) -> usize {
        let sites = self.guide.survey().map_or_default(crate::search::Survey::sites);
        sites.iter().filter(|site| !site.faults_in(&self.system.settings.scope).is_empty()).count()
    }

    /// The number of runs that include the first plans of every effect.
    #[doc(hidden)]
    pub fn first_plans_runs(&self) -> u64 {
        self.guide.survey().map_or(0, |survey| survey.runs_with_first_plans(self.mix))
    }
}
