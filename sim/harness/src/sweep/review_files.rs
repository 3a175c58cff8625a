//! The files of a sweep's review: the answers that it reads, and the open outcomes and plans that it writes.

use std::path::Path;

use super::Sweep;
use super::questions::save_example;
use super::results::Results;
use super::review::Review;
use crate::plan::directory;
use crate::review::{AnswerFile, PendingFile, ReviewError};

impl Sweep {
    /// It is below the corpus, or else below `seeds`.
    #[doc(hidden)]
    pub fn answer_file(&self) -> AnswerFile {
        let named = self.corpus.as_deref();
        AnswerFile::of(&directory::choose(named), &self.system.name())
    }
}

impl Results {
    /// Applies the answers in a file, and leaves the open outcomes for `holdover review`. The other arguments are those of
    /// [`save_questions`](Self::save_questions).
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
        let seen = &self.counts.observations.outcomes;
        let answers = file.settle(seen.outcomes())?;
        let mut problem = None;
        self.review = Review::new(seen, &answers, |open, toml| {
            let saved = save_example(toml, plan_directory, test_command, "outcome", &open.id());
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
