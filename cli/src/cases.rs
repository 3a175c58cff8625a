//! Test results for CI: JUnit XML, JSON Lines and GitHub Actions annotations.

use std::path::{Path, PathBuf};

use holdover_harness::plan::atomic;
use holdover_harness::report::actions::JobReport;
use holdover_harness::report::case::Case;
use holdover_harness::report::{annotation, junit};

use crate::{Problem, output};

/// The `--junit` and `--jsonl` flags.
#[derive(clap::Args, Clone, Default)]
pub struct CaseFiles {
    /// Write JUnit XML, with one test case per rule, situation, saved plan or checklist row.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write the same test cases as JSON Lines.
    #[arg(long, value_name = "FILE")]
    jsonl: Option<PathBuf>,
}

impl CaseFiles {
    /// Validates the output paths, so that a long command can fail before it starts.
    ///
    /// # Errors
    ///
    /// Returns an error if a path is a directory or its parent directory does not exist.
    pub fn check(&self) -> Result<(), Problem> {
        for (flag, file) in [("--junit", &self.junit), ("--jsonl", &self.jsonl)] {
            let Some(file) = file else { continue };
            let directory = file.parent().filter(|directory| *directory != Path::new(""));
            let problem = match directory {
                _ if file.is_dir() => "is a directory".to_owned(),
                Some(directory) if !directory.is_dir() => {
                    format!("directory {} does not exist", directory.display())
                }
                _ => continue,
            };
            return Err(format!("{flag} {}: {problem}", file.display()).into());
        }
        Ok(())
    }

    pub(crate) fn are_wanted(&self) -> bool {
        self.junit.is_some() || self.jsonl.is_some() || annotation::are_wanted()
    }

    /// Writes the requested files. Under GitHub Actions, also prints an annotation for each
    /// failure, and adds to the job summary.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be written.
    pub fn write(&self, cases: impl FnOnce() -> Vec<Case>) -> Result<(), Problem> {
        self.write_with(cases, JobReport::of_cases)
    }

    /// Like [`write`](Self::write), for a command that knows more than its cases say.
    pub(crate) fn write_with(
        &self,
        cases: impl FnOnce() -> Vec<Case>,
        job_report: impl FnOnce(&[Case]) -> JobReport,
    ) -> Result<(), Problem> {
        if !self.are_wanted() {
            return Ok(());
        }
        let cases = cases();
        if annotation::are_wanted() {
            publish(&job_report(&cases));
        }
        let write = |flag: &str, file: &Option<PathBuf>, text: &dyn Fn() -> String| {
            let Some(file) = file else { return Ok(()) };
            let written = atomic::write(file, &text());
            written.map_err(|error| format!("{flag} {}: {error}", file.display()).into())
        };
        output::all_written([
            write("--junit", &self.junit, &|| junit::xml(&cases)),
            write("--jsonl", &self.jsonl, &|| Case::json_lines(&cases)),
        ])
    }
}

/// Prints the annotations of a report, and adds it to the job summary.
pub(crate) fn publish(report: &JobReport) {
    output::workflow_commands(&report.annotations());
    if let Err(error) = report.append_summary() {
        output::error(&format!("warning: no job summary: GITHUB_STEP_SUMMARY: {error}"));
    }
}
