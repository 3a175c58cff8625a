//! The outputs that `sweep` and `merge` share.

use std::ffi::OsStr;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use holdover::plan::{PlanError, SavedPlan};
use holdover_events::text::{one_line, shell_word};
use holdover_harness::report::actions::JobReport;
use holdover_harness::report::case::{self, Case};
use holdover_harness::report::html;
use holdover_harness::review::AnswerFile;
use holdover_harness::sweep::Results;

use crate::cases::CaseFiles;
use crate::{Problem, Verdict, output, picture, say};

#[derive(clap::Args, Clone)]
pub(crate) struct Reports {
    /// Exit with 0 only if every core fault of the chosen sites was tried.
    #[arg(long)]
    pub(crate) strict: bool,
    /// Write a self-contained HTML report with the timelines of the failures.
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// Print one JSON object instead of text.
    #[arg(long)]
    pub(crate) json: bool,
    /// Also print what was compared, the statistics, and the report of each symptom of a failure.
    /// A sweep adds its search parameters, how many
    /// starts and turns were replayed, and the CPU time by host and phase.
    #[arg(long, short)]
    pub(crate) verbose: bool,
    #[command(flatten)]
    pub(crate) cases: CaseFiles,
}

/// The contents of the requested reports. One that has panicked is missing.
struct Rendered {
    printed: Vec<String>,
    page: Option<String>,
    cases: Option<Vec<Case>>,
    has_panicked: bool,
}

impl Reports {
    /// Prints the summary or the JSON report, and writes the requested files. If one of them panics, the
    /// others say so, and the sweep does not pass.
    pub(crate) fn write(
        &self,
        results: &mut Results,
        json: &dyn Fn(&Results) -> String,
    ) -> Result<Verdict, Problem> {
        if self.strict {
            results.make_strict();
        }
        let mut rendered = self.render(results, json);
        if rendered.has_panicked {
            results.note_panic();
            rendered = self.render(results, json);
        }
        let Rendered { printed, page, cases, .. } = rendered;
        for text in printed {
            say(&text);
        }
        let page = self.html.as_ref().zip(page).map(|(file, page)| picture::write(file, &page));
        let cases = cases.map(|cases| {
            self.cases.write_with(|| cases, |cases| JobReport::of_results(results, cases))
        });
        output::all_written(page.into_iter().chain(cases))?;
        Ok(if results.holds() { Verdict::Holds } else { Verdict::Found })
    }

    fn render(&self, results: &Results, json: &dyn Fn(&Results) -> String) -> Rendered {
        let printed =
            unless_panicking(
                || if self.json { vec![json(results)] } else { self.summary(results) },
            );
        let page = unless_panicking(|| self.html.is_some().then(|| html::of_results(results)));
        let cases = unless_panicking(|| self.cases.are_wanted().then(|| case::of_results(results)));
        Rendered {
            has_panicked: printed.is_none() || page.is_none() || cases.is_none(),
            printed: printed.unwrap_or_default(),
            page: page.flatten(),
            cases: cases.flatten(),
        }
    }

    fn summary(&self, results: &Results) -> Vec<String> {
        let mut parts = Vec::from_iter(results.divergence_report());
        parts.push(if self.verbose { results.verbose_summary() } else { results.summary() });
        if let Some(plan) = results.first_failing_plan() {
            parts.push(one_line(&format!("next: {} --html failure.html", replay_command(plan))));
        }
        parts
    }
}

/// Makes one report, whose panic must not cost the others. The panic's message has been printed.
pub(crate) fn unless_panicking<T>(render: impl FnOnce() -> T) -> Option<T> {
    catch_unwind(AssertUnwindSafe(render)).ok()
}

/// Checks the result of saving a plan. If that failed, the plan is printed so that it is not lost.
pub(crate) fn saved_or_printed(
    plan: &SavedPlan,
    file: Result<PathBuf, PlanError>,
) -> Result<PathBuf, Problem> {
    Ok(file.inspect_err(|_| output::verbatim(&(plan.to_toml() + "\n")))?)
}

/// Applies the user's answers, and leaves the open outcomes for `review`.
pub(crate) fn review_outcomes(results: &mut Results, plan_directory: &Path) -> Result<(), Problem> {
    let file = AnswerFile::of(plan_directory, results.system());
    Ok(results.review_outcomes(&file, plan_directory, None, &replay_command)?)
}

/// Formats a saved plan's path and its replay command.
pub(crate) fn replay_instructions(file: &Path) -> String {
    format!("saved as {}\nreplay with: {}", file.display(), replay_command(file))
}

pub(crate) fn replay_command(file: &Path) -> String {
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

#[cfg(test)]
mod tests {
    use std::ops::ControlFlow;

    use clap::Parser;
    use holdover_harness::sweep::Execution;

    use super::*;

    #[derive(Parser)]
    struct Arguments {
        #[command(flatten)]
        reports: Reports,
    }

    #[test]
    fn after_a_report_panics_the_others_are_written_and_do_not_pass() {
        let shop = holdover::system("shop", |world| {
            world.client("buyer", || async {
                holdover::point("at-the-till").await;
                holdover::emit("order");
            });
        });
        let sweep = shop.sweep().runs(5);
        let mut execution = Execution::new(&sweep, None);
        execution.run(&mut |_| ControlFlow::Continue(()));
        let (_, mut results) = execution.finish(false);
        assert!(results.holds());

        let folder = tempfile::tempdir().unwrap();
        let files = ["page.html", "junit.xml"].map(|name| folder.path().join(name));
        let [page, junit] = files.each_ref().map(|file| file.to_str().unwrap());
        let arguments = Arguments::parse_from(["", "--json", "--html", page, "--junit", junit]);
        let verdict = arguments.reports.write(&mut results, &|_| panic!("a bug in a report"));
        assert_eq!(verdict.unwrap(), Verdict::Found);
        for file in files {
            assert!(fs::read_to_string(file).unwrap().contains("a panic ended the sweep"));
        }
    }
}
