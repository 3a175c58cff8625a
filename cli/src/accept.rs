//! `accept`: the acceptance table.

use std::path::{Path, PathBuf};

use holdover::accept::{Acceptance, Checklist, Reviewer, Table};
use holdover::sweep::Sweep;
use holdover_harness::plan::directory;
use holdover_harness::report::accept::{Saved, json, markdown, terminal};
use holdover_harness::report::{case, checklist};
use holdover_harness::system::Boots;

use crate::cases::CaseFiles;
use crate::progress::Watch;
use crate::resources::Resources;
use crate::{Problem, Verdict, interrupt};

/// A sweep would take the plans in its own directory for regression tests.
const CHECKLIST_RUNS: &str = "checklist-runs";

/// Run the acceptance checklist and report the result and evidence for each row.
///
/// Exits with 0 if every row passes and no other failure was found, 1 otherwise, and 2 on invalid
/// input.
#[derive(clap::Args)]
#[command(after_help = "\
Examples (after the program name):
  accept                          print the checklist
  accept --checklist takeover     test whether a replaced worker can still write
  accept --markdown > packet.md   write a review packet with the evidence")]
pub struct Arguments {
    /// Run a fixed checklist, `takeover` or `identity`, instead of the system's own rows.
    #[arg(long, value_name = "NAME", conflicts_with = "seeds")]
    checklist: Option<Checklist>,
    /// Number of seeds to sweep in addition to the runs that the rows require [default: 500, or
    /// 100 for a system file]
    #[arg(long, value_name = "N")]
    seeds: Option<u64>,
    #[command(flatten)]
    resources: Resources,
    /// Save the plan of each row's example run in this directory, for `replay` [default: none, or
    /// checklist-runs for a checklist]
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,
    /// Print one JSON object instead of text.
    #[arg(long, conflicts_with = "markdown")]
    json: bool,
    /// Print a Markdown review packet: checklist, fault-model assumptions, findings and evidence.
    #[arg(long)]
    markdown: bool,
    /// Also print the search parameters, and how many starts were restored from boot images.
    #[arg(long, short)]
    verbose: bool,
    #[command(flatten)]
    cases: CaseFiles,
}

impl Arguments {
    /// Creates the cache of boots for this command.
    #[doc(hidden)]
    pub fn boots(&self) -> Boots {
        self.resources.boots()
    }

    /// The number of parallel runs.
    ///
    /// # Errors
    ///
    /// Returns an error if `--jobs` is out of range.
    pub(crate) fn job_count(&self) -> Result<usize, Problem> {
        self.resources.jobs.count()
    }

    /// The fixed checklist that was asked for.
    pub fn checklist(&self) -> Option<Checklist> {
        self.checklist
    }

    /// Limits the test to its planned runs.
    #[must_use]
    pub(crate) fn without_seeds(self) -> Self {
        Self { seeds: Some(0), ..self }
    }
}

/// Runs the acceptance checklist of the sweep's system.
///
/// # Errors
///
/// Returns an error if an argument is invalid, the system defines no rows, or a plan cannot be
/// saved.
pub fn run(arguments: &Arguments, sweep: Sweep) -> Result<Verdict, Problem> {
    match arguments.checklist {
        Some(chosen) => run_checklist(arguments, chosen, sweep, &[]),
        None => run_table(arguments, Acceptance::new(sweep)),
    }
}

/// Runs a fixed checklist on the simplest workload and on `workloads`.
pub(crate) fn run_checklist(
    arguments: &Arguments,
    chosen: Checklist,
    sweep: Sweep,
    workloads: &[serde_json::Value],
) -> Result<Verdict, Problem> {
    arguments.cases.check()?;
    let directory =
        directory::choose(Some(arguments.save.as_deref().unwrap_or(Path::new(CHECKLIST_RUNS))));
    let sweep = arguments.resources.with_cache(sweep).stopped_by(interrupt::flag()?);
    let reviewer = workloads.iter().fold(chosen.of(sweep), Reviewer::workload);
    let watch = Watch::telling();
    let review = reviewer.run_with(|row| watch.tell(format!("running: {row}")))?;
    watch.finish();
    let mut saved = Saved::new();
    let saving = save(&review.table, &directory, &mut saved);
    if arguments.json {
        crate::say(&serde_json::to_string_pretty(&checklist::json(&review, &saved))?);
    } else if arguments.markdown {
        crate::say(checklist::markdown(&review, &saved).trim_end());
    } else {
        crate::say(&checklist::terminal(&review, &saved));
    }
    crate::output::all_written([
        saving,
        arguments.cases.write(|| case::of_acceptance(&review.table, &saved)),
    ])?;
    Ok(if review.is_accepted() { Verdict::Holds } else { Verdict::Found })
}

/// Like [`run`], for a table that the caller has built.
///
/// # Errors
///
/// Fails as [`run`] does.
pub fn run_table(arguments: &Arguments, mut acceptance: Acceptance) -> Result<Verdict, Problem> {
    acceptance.seeds = arguments.seeds.unwrap_or(acceptance.seeds);
    if acceptance.rows.is_empty() {
        let name = acceptance.sweep.system.name();
        return Err(format!(
            "`{name}` has no acceptance table; implement `System::acceptance` to define its rows"
        )
        .into());
    }
    if let Some(jobs) = arguments.resources.jobs.requested()? {
        acceptance = acceptance.jobs(jobs);
    }
    arguments.cases.check()?;
    let plan_directory = arguments.save.as_deref().map(|named| directory::choose(Some(named)));
    acceptance.sweep =
        arguments.resources.with_cache(acceptance.sweep).stopped_by(interrupt::flag()?);
    crate::note(&format!(
        "holdover {}: acceptance of {}, planned runs and seeds 0..{}",
        env!("CARGO_PKG_VERSION"),
        holdover_events::text::one_line(&acceptance.sweep.system.name()),
        acceptance.seeds
    ));
    if arguments.verbose {
        crate::note(&format!("parameters: jobs={} {}", acceptance.jobs, acceptance.sweep.profile));
    }
    let watch = Watch::counting();
    watch.count("runs", 0, acceptance.seeds, String::new());
    let table = acceptance.run_with(|at| {
        watch.count("runs", at.runs as u64, at.of as u64, crate::progress::found(at.findings));
    })?;
    watch.finish();
    if arguments.verbose {
        acceptance.sweep.system.describe_boots().iter().for_each(|line| crate::note(line));
    }
    let mut saved = Saved::new();
    let saving = plan_directory.map_or(Ok(()), |directory| save(&table, &directory, &mut saved));
    if arguments.json {
        crate::say(&serde_json::to_string_pretty(&json(&table, &saved))?);
    } else if arguments.markdown {
        crate::say(markdown(&table, &saved).trim_end());
    } else {
        crate::say(&terminal(&table, &saved));
    }
    crate::output::all_written([
        saving,
        arguments.cases.write(|| case::of_acceptance(&table, &saved)),
    ])?;
    Ok(if table.is_accepted() { Verdict::Holds } else { Verdict::Found })
}

/// Saves every row's example.
fn save(table: &Table, directory: &Path, saved: &mut Saved) -> Result<(), Problem> {
    for judged in &table.rows {
        if let Some(example) = &judged.example {
            saved.insert(judged.row.name.clone(), example.saved.save(directory)?);
        }
    }
    Ok(())
}
