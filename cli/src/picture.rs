//! Run exports: the HTML timeline, the Perfetto trace and the JSON trace behind both.

use std::path::{Path, PathBuf};

use holdover::sweep::Shown;
use holdover::system::AnySystem;
use holdover::trace::Trace;
use holdover_harness::plan::{Plan, SavedPlan, atomic};
use holdover_harness::report::{explanation, html, perfetto};

use crate::system_of::SystemOf;
use crate::{Problem, note, output};

/// The `--html`, `--perfetto` and `--trace` flags.
#[derive(clap::Args)]
pub struct Pictures {
    /// Write the timeline as a self-contained HTML file.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Write the run in Chrome trace format, for <https://ui.perfetto.dev>.
    #[arg(long, value_name = "FILE")]
    perfetto: Option<PathBuf>,
    /// Write the run as a JSON trace (see docs/reference/formats.md).
    #[arg(long, value_name = "FILE")]
    trace: Option<PathBuf>,
}

/// The `--against` flag, which selects a second run to compare with.
#[derive(clap::Args)]
pub struct Against {
    /// Show a second run in the HTML timeline and mark the first difference. Takes a saved plan, or
    /// `nearest` for the closest passing run: the same plan with one fault removed.
    #[arg(long, value_name = "FILE|nearest", num_args = 0..=1, default_missing_value = NEAREST, requires = "html")]
    against: Option<String>,
}

const NEAREST: &str = "nearest";

impl Pictures {
    /// Returns `true` if any export was requested.
    pub fn are_wanted(&self) -> bool {
        self.html.is_some() || self.perfetto.is_some() || self.trace.is_some()
    }

    /// Writes the requested exports of `trace`.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be written.
    pub fn write(&self, trace: &Trace) -> Result<(), Problem> {
        self.write_with(trace, || Ok(html::timeline(trace)))
    }

    /// Writes the requested exports of a finding. If there is no finding, prints `why_none`
    /// instead.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be written.
    pub fn write_found<T>(
        &self,
        found: Option<T>,
        trace: impl FnOnce(T) -> Trace,
        why_none: &str,
    ) -> Result<(), Problem> {
        match found {
            _ if !self.are_wanted() => Ok(()),
            Some(found) => self.write(&trace(found)),
            None => {
                note(&format!("{why_none}, so no timeline or trace was written"));
                Ok(())
            }
        }
    }

    fn write_with(
        &self,
        trace: &Trace,
        page: impl FnOnce() -> Result<String, Problem>,
    ) -> Result<(), Problem> {
        let writes = [
            self.trace.as_ref().map(|file| write(file, &trace.to_json())),
            self.perfetto.as_ref().map(|file| write(file, &perfetto::of(trace))),
            self.html.as_ref().map(|file| write(file, &page()?)),
        ];
        output::all_written(writes.into_iter().flatten())
    }

    /// Repeats a run with tracing enabled and writes the requested exports.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be written or `--against` yields no run to compare with.
    pub fn draw(
        &self,
        system: &AnySystem,
        shown: &Shown,
        against: &Against,
        system_of: SystemOf<'_>,
    ) -> Result<(), Problem> {
        if !self.are_wanted() {
            return Ok(());
        }
        let plan = &shown.saved.plan;
        let trace = Trace::of(system, plan)?;
        let trace = explanation::add_to(trace, system, shown);
        self.write_with(&trace, || match against.against.as_deref() {
            None => Ok(html::timeline(&trace)),
            Some(NEAREST) => beside_the_nearest(system, plan, &trace),
            Some(file) => {
                let saved = SavedPlan::load(Path::new(file))?;
                let other = Trace::of(&system_of(file, &saved)?, &saved.plan)?;
                Ok(html::side_by_side(("This run", &trace), (file, &other)))
            }
        })
    }
}

fn beside_the_nearest(system: &AnySystem, plan: &Plan, trace: &Trace) -> Result<String, Problem> {
    if trace.found.is_none() {
        return Err(
            "--against nearest needs a failing run, but this run passed; use --against FILE".into(),
        );
    }
    let Some((nearest, without)) = Trace::nearest_that_holds(system, plan)? else {
        return Err(
            "--against nearest: this plan also fails without faults; use --against FILE".into()
        );
    };
    let heading = format!("Passes without: {without}");
    Ok(html::side_by_side(("This run", trace), (&heading, &nearest)))
}

/// Writes `text` to `file` and reports the path on standard error.
///
/// # Errors
///
/// Returns an error if the file cannot be written.
pub fn write(file: &Path, text: &str) -> Result<(), Problem> {
    atomic::write(file, text).map_err(|error| format!("{}: {error}", file.display()))?;
    note(&format!("wrote {}", file.display()));
    Ok(())
}
