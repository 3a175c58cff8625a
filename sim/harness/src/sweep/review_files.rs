//! The files of a sweep's review: the answers that it reads, and the open outcomes and plans that it writes.

use std::fs;
use std::path::{Path, PathBuf};

use holdover_events::text::file_stem;
use sha2::{Digest, Sha256};

use super::Sweep;
use super::results::Results;
use super::review::Review;
use crate::plan::{PlanError, SavedPlan, directory};
use crate::review::{AnswerFile, Answers, PendingFile, ReviewError};

impl Sweep {
    /// It is below the corpus, or else below `seeds`.
    #[doc(hidden)]
    pub fn answer_file(&self) -> AnswerFile {
        let named = self.corpus.as_deref();
        AnswerFile::of(&directory::choose(named), &self.system.name())
    }
}

impl Results {
    /// Applies the answers in a file, and leaves the open outcomes for `holdover review`. Their plans are saved below
    /// `plan_directory`. `test_command` runs the sweep's Rust test.
    ///
    /// # Errors
    ///
    /// Fails if the answers cannot be read, or cannot be written although the environment accepts the outcomes.
    #[doc(hidden)]
    pub fn review_outcomes(
        &mut self,
        file: &AnswerFile,
        plan_directory: &Path,
        test_command: Option<&str>,
        replay_command: &dyn Fn(&Path) -> String,
    ) -> Result<(), ReviewError> {
        // The outcomes of broken code are not worth a review, and those of a shard wait for the merge.
        if !self.decides_coverage() {
            return Ok(());
        }
        let seen = &self.seen_outcomes();
        let answers = file.settle(seen.outcomes())?;
        let mut problem = None;
        self.review = Review::new(seen, &answers, |open, toml| {
            let saved = save_example(toml, plan_directory, test_command, &open.id());
            saved
                .map(|path| replay_command(&path))
                .map_err(|error| problem = Some(error.to_string()))
                .ok()
        });
        let open = self.review.open.clone();
        if !open.is_empty() || !self.was_interrupted() {
            let pending = PendingFile::new(file, &self.definition.system, test_command, open);
            problem = pending.save().err().map(|error| error.to_string()).or(problem);
        }
        self.review.problem = problem;
        Ok(())
    }

    /// Applies some answers, and writes no file.
    pub(crate) fn apply_answers(&mut self, answers: &Answers) {
        self.review = Review::of(&self.seen_outcomes(), answers);
    }

    /// The name of its system.
    #[doc(hidden)]
    pub fn system(&self) -> &str {
        &self.definition.system
    }

    /// `None` if its outcomes do not decide the verdict.
    pub(crate) fn deciding_review(&self) -> Option<&Review> {
        self.decides_coverage().then_some(&self.review)
    }
}

/// Saves the text of an outcome's plan. It is no regression test, so it stays outside the corpus, and a later sweep replaces it.
fn save_example(
    toml: &str,
    plan_directory: &Path,
    test_command: Option<&str>,
    outcome_id: &str,
) -> Result<PathBuf, PlanError> {
    let mut saved = SavedPlan::from_toml("the plan of an example", toml)?;
    let mut stem = format!("{}-{outcome_id}", file_stem(&saved.system));
    // Several tests may sweep systems of one name.
    if let Some(command) = test_command {
        saved.record_test(command);
        stem = format!("{stem}-{}", hex::encode(&Sha256::digest(command)[..4]));
    }
    let directory = plan_directory.join(directory::EXAMPLES);
    fs::create_dir_all(&directory)
        .map_err(|error| PlanError::File { file: directory.display().to_string(), error })?;
    let path = directory.join(format!("{stem}.toml"));
    saved.save_again(&path)?;
    Ok(path)
}
