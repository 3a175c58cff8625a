//! Failing plans that are saved as soon as they are found.
//!
//! The rest of a sweep and its shrinking can take longer than a CI job is allowed to run.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use holdover_events::text::one_line;

use super::records::ClassRecord;
use super::{Example, Outcome, Status, save};
use crate::plan::PlanError;
use crate::run::FailureSite;
use crate::system::AnySystem;

/// The length of the consequence that is printed before the report.
const PREVIEW_CHARS_MAX: usize = 240;

/// The first failing plan of each finding and site, until a shrunk one replaces it.
#[non_exhaustive]
pub struct UnshrunkPlans {
    directory: PathBuf,
    /// The files from before the sweep, which are never removed.
    earlier_files: BTreeSet<PathBuf>,
    saved_count: usize,
    remaining: Vec<(ClassRecord, Option<FailureSite>)>,
}

impl UnshrunkPlans {
    /// Prepares to save plans in `directory`.
    pub fn new(directory: &Path) -> Self {
        let entries = fs::read_dir(directory).into_iter().flatten().flatten();
        let earlier_files = entries.map(|entry| entry.path()).collect();
        Self { directory: directory.into(), earlier_files, saved_count: 0, remaining: Vec::new() }
    }

    /// Saves the failures that are new, and returns a line for each. With programs, whose report can take minutes,
    /// the consequence follows.
    pub fn save_new(&mut self, system: &AnySystem, status: &Status<'_>) -> Vec<String> {
        let failures = status.first_failures();
        let mut lines = Vec::new();
        for (failure, site) in &failures[self.saved_count..] {
            let saved = save(system, &failure.plan, Some(&failure.finding), failure.digest);
            let file = saved.save(&self.directory);
            let place = match &file {
                Ok(file) => format!("saved as {}", file.display()),
                Err(error) => format!("not saved: {error}"),
            };
            lines.push(one_line(&format!(
                "found {} in {}{}; {place}",
                failure.finding.class(),
                failure.origin.in_words(),
                FailureSite::suffix(site.as_ref())
            )));
            if status.has_programs() {
                let (consequence, _) = failure.finding.parts().head();
                let consequence = consequence.trim_end_matches(':');
                lines.push(one_line(&format!("  {consequence:.PREVIEW_CHARS_MAX$}")));
            }
            let record = ClassRecord::unshrunk(system, failure, &saved, file.ok());
            self.remaining.push((record, site.clone()));
        }
        self.saved_count = failures.len();
        lines
    }

    /// Saves a final plan in place of the unshrunk one with the same finding and site.
    ///
    /// # Errors
    ///
    /// Fails if the plan cannot be written. The unshrunk one then remains.
    pub fn replace(&mut self, example: &Example, outcome: &Outcome) -> Result<PathBuf, PlanError> {
        let (saved, site) = (&example.shown.saved, outcome.observations.failure_site(example.run));
        let is_same = |(one, own): &(ClassRecord, Option<FailureSite>)| {
            one.class.finding == saved.expected.finding && own.as_ref() == site
        };
        let Some(index) = self.remaining.iter().position(is_same) else {
            return saved.save(&self.directory);
        };
        let ClassRecord { file, plan, .. } = &self.remaining[index].0;
        let file = match file.as_ref().filter(|file| !self.earlier_files.contains(*file)) {
            // The path that was printed stays valid, unless another sweep has saved the same plan.
            Some(unshrunk) => saved.supersede((unshrunk, plan), &self.directory)?,
            None => saved.save(&self.directory)?,
        };
        self.remaining.remove(index);
        Ok(file)
    }

    /// The failures that no final plan has replaced.
    pub fn into_remaining(self) -> Vec<ClassRecord> {
        self.remaining.into_iter().map(|(record, _)| record).collect()
    }
}
