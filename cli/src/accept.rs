//! `accept`: the acceptance table.

use std::path::{Path, PathBuf};

use holdover::accept::{Acceptance, Table};
use holdover::plan::directory;
use holdover::report::accept::{Saved, json, markdown, terminal};
use holdover::report::case;
use holdover::sweep::Sweep;
use holdover::system::Boots;

use crate::cases::CaseFiles;
use crate::progress::Watch;
use crate::resources::Resources;
use crate::{Problem, Verdict, interrupt};

/// Run the acceptance checklist and report the result and evidence for each row.
///
/// Exits with 0 if every row passes and no other failure was found, 1 otherwise, and 2 on invalid
/// input.
#[derive(clap::Args)]
#[command(after_help = "\
Examples (after the program name):
  accept                          print the checklist
  accept --markdown > packet.md   write a review packet with the evidence")]
pub struct Arguments {
    /// Number of seeds to sweep in addition to the runs that the rows require [default: 500, or
    /// 100 for a system file]
    #[arg(long, value_name = "N")]
    seeds: Option<u64>,
    #[command(flatten)]
    resources: Resources,
    /// Save the plan of each row's example run in this directory, for `replay`.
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
    #[doc(hidden)]
    pub fn job_count(&self) -> Result<usize, Problem> {
        self.resources.jobs.count()
    }

    /// Limits the test to its planned runs.
    #[must_use]
    pub fn without_seeds(self) -> Self {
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
    run_table(arguments, Acceptance::new(sweep))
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
        holdover::events::text::one_line(&acceptance.sweep.system.name()),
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
