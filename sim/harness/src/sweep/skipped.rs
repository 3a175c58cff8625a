//! The saved plans that a sweep does not replay, because they have another system's name.
//!
//! Several systems may share a directory, so most of these get only a note. But a plan that the same system file or the
//! same test has saved belongs to this system under an earlier name. No sweep would ever replay it, so this one does
//! not pass.

use std::collections::BTreeMap;
use std::path::Path;

use super::records::RenamedPlan;
use super::{Corpus, Results, Sweep, is_first};
use crate::plan::{PlanError, SavedPlan};
use crate::search::Shard;

/// The plans that a sweep has skipped.
#[derive(Default)]
pub struct SkippedPlans {
    other_systems: BTreeMap<String, u64>,
    pub(crate) renamed: Vec<RenamedPlan>,
}

impl Sweep {
    /// Lists the plans that [`replay_corpus_in`](Self::replay_corpus_in) skips. `mend_command` returns `None` for those
    /// that may belong to another system.
    ///
    /// # Errors
    ///
    /// Fails if a file is unreadable or not a saved plan.
    #[doc(hidden)]
    pub fn skipped_plans_in(
        &self,
        shard: Option<Shard>,
        mend_command: &dyn Fn(&Path, &SavedPlan) -> Option<String>,
    ) -> Result<SkippedPlans, PlanError> {
        let mut skipped = SkippedPlans::default();
        let Some(directory) = self.corpus.as_ref().filter(|_| is_first(shard)) else {
            return Ok(skipped);
        };
        let (corpus, name) = (Corpus::load(directory)?, self.system.name());
        for (file, saved) in corpus.plans().iter().filter(|(_, saved)| saved.system != name) {
            let system = saved.system.clone();
            match mend_command(file, saved) {
                Some(mend_command) => {
                    let file = file.to_string_lossy().into_owned().into();
                    skipped.renamed.push(RenamedPlan { file, system, mend_command });
                }
                None => *skipped.other_systems.entry(system).or_default() += 1,
            }
        }
        Ok(skipped)
    }
}

impl Results {
    /// Adds the plans that the sweep has skipped.
    #[doc(hidden)]
    pub fn add_skipped(&mut self, skipped: &SkippedPlans) {
        self.other_systems.clone_from(&skipped.other_systems);
        self.renamed_plans.clone_from(&skipped.renamed);
    }
}
