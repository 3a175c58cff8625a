//! The outputs that `sweep` and `merge` share.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};

use holdover::events::text::{one_line, shell_word};
use holdover::plan::{PlanError, SavedPlan};
use holdover::report::{case, html};
use holdover::sweep::Results;

use crate::cases::CaseFiles;
use crate::{Problem, Verdict, output, picture, say};

#[derive(clap::Args, Clone)]
pub(crate) struct Reports {
    /// Write a self-contained HTML report with the timelines of the failures.
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// Print one JSON object instead of text.
    #[arg(long)]
    pub(crate) json: bool,
    /// Also print the runs per fault and situation. A sweep adds its search parameters, how many
    /// starts were restored from boot images, and the CPU time by host and phase.
    #[arg(long, short)]
    pub(crate) verbose: bool,
    #[command(flatten)]
    pub(crate) cases: CaseFiles,
}

impl Reports {
    /// Prints the summary or the JSON report, and writes the requested files.
    pub(crate) fn write(
        &self,
        results: &Results,
        json: impl FnOnce() -> String,
    ) -> Result<Verdict, Problem> {
        if self.json {
            say(&json());
        } else {
            results.divergence_report().inspect(|report| say(report));
            say(&if self.verbose { results.verbose_summary() } else { results.summary() });
            if let Some(plan) = results.first_failing_plan() {
                say(&one_line(&format!("next: {} --html failure.html", replay_command(plan))));
            }
        }
        let page = self.html.as_ref().map(|file| picture::write(file, &html::of_results(results)));
        output::all_written(
            page.into_iter().chain([self.cases.write(|| case::of_results(results))]),
        )?;
        Ok(if results.holds() { Verdict::Holds } else { Verdict::Found })
    }
}

/// Checks the result of saving a plan. If that failed, the plan is printed so that it is not lost.
pub(crate) fn saved_or_printed(
    plan: &SavedPlan,
    file: Result<PathBuf, PlanError>,
) -> Result<PathBuf, Problem> {
    Ok(file.inspect_err(|_| output::verbatim(&(plan.to_toml() + "\n")))?)
}

/// Formats a saved plan's path and its replay command.
pub(crate) fn replay_instructions(file: &Path) -> String {
    format!("saved as {}\nreplay with: {}", file.display(), replay_command(file))
}

fn replay_command(file: &Path) -> String {
    let program = std::env::current_exe().ok();
    let program = program.as_deref().and_then(Path::file_stem).and_then(OsStr::to_str);
    format!(
        "{} replay {}",
        shell_word(program.unwrap_or("holdover")),
        shell_word(&file.to_string_lossy())
    )
}

/// Checks that plans can be saved in `directory`, so that a long sweep can fail before it starts.
pub(crate) fn check_directory(directory: &Path) -> Result<(), Problem> {
    let mut existing = directory;
    while !existing.exists() {
        existing = match existing.parent() {
            Some(parent) if !parent.as_os_str().is_empty() => parent,
            _ => Path::new("."),
        };
    }
    let problem = match fs::metadata(existing) {
        Ok(metadata) if !metadata.is_dir() => "is not a directory".to_owned(),
        Ok(metadata) if metadata.permissions().readonly() => "is read-only".to_owned(),
        Ok(_) => return Ok(()),
        Err(error) => error.to_string(),
    };
    Err(format!("--save {}: {} {problem}", directory.display(), existing.display()).into())
}
