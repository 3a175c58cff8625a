//! `holdover repair`: the smallest changes that make a design meet its guarantees.

use std::path::{Path, PathBuf};

use holdover_harness::plan::atomic;
use holdover_model::check::Judgement;
use holdover_model::design::Design;
use holdover_model::repair::{Options, repair};
use holdover_model::trial::Trial;
use holdover_reference::report::repair::{Edited, Proposal};
use holdover_reference::trial::Trials;

use crate::given::{DesignFlags, Written};
use crate::progress::Watch;
use crate::search::{Search, SearchFlags};
use crate::{Problem, Verdict, interrupt};

/// The number of simulated runs that a repair must pass.
const RUNS: u64 = 3_000;

/// Find the smallest changes that make a design meet its guarantees.
///
/// Repairs are printed as diffs of the design file, ordered by number of changes and then by cost.
/// `holdover design --explain` shows a setting's default cost, which the file can override.
/// Regardless of the search bounds, each repair is verified within the full portfolio of `holdover
/// check` and in 3,000 simulated runs.
///
/// Exits with 0 if a repair was found or none is needed, 1 if there is no repair or the search was
/// interrupted, and 2 on invalid input. Press Ctrl-C once for partial results, or twice to exit
/// immediately.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover repair ours.toml --write fixed.toml
  holdover repair ours.toml --fixed fence --small")]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent flag")]
pub(crate) struct Arguments {
    #[command(flatten)]
    design: DesignFlags,
    /// Do not change this setting or section. Repeatable.
    #[arg(long, value_name = "SETTING|SECTION")]
    fixed: Vec<String>,
    /// Maximum number of repairs to report.
    #[arg(long, value_name = "N", default_value_t = Options::default().repairs_max)]
    repairs: usize,
    /// Maximum number of settings that one repair may change.
    #[arg(long, value_name = "N", default_value_t = Options::default().changes_max)]
    changes: usize,
    /// Apply the cheapest repair and write the design to this file.
    #[arg(long, value_name = "FILE")]
    write: Option<PathBuf>,
    /// Overwrite the output file if it exists.
    #[arg(long, requires = "write")]
    force: bool,
    /// If there is no repair, write the safe fallback, which has weaker guarantees.
    #[arg(long, requires = "write")]
    accept_safe_answer: bool,
    /// Skip verification by the full portfolio and by simulation. Repairs are then known to hold
    /// only within the search bounds.
    #[arg(long)]
    no_verify: bool,
    /// Directory for plans that fail in simulation although the model checker found no violation.
    #[arg(long, value_name = "DIR", default_value = "seeds")]
    save: PathBuf,
    #[command(flatten)]
    search: SearchFlags,
    /// Print one JSON object instead of text.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(arguments: &Arguments) -> Result<Verdict, Problem> {
    let given = arguments.design.written()?;
    given.warn_of_failures();
    let Written { design, text, .. } = given;
    let design = arguments.fixed.iter().try_fold(design, |design, name| {
        design.fixing(name).map_err(|error| format!("--fixed: {error}"))
    })?;
    let design = arguments.design.demanding(design)?;
    let search = arguments.search.search()?;
    for (flag, number) in [("--repairs", arguments.repairs), ("--changes", arguments.changes)] {
        if number == 0 {
            return Err(format!("{flag} 0: must be at least 1").into());
        }
    }
    if let Some(file) = &arguments.write {
        check_writable(file, arguments.force)?;
    }
    let stop = interrupt::flag()?;
    search.announce("repair", &design);
    let Search { scope, threads, memory_mib_max } = search;
    let watch = Watch::counting();
    let trials = Trials {
        runs: RUNS,
        jobs: threads,
        save: holdover_harness::plan::directory::choose(Some(&arguments.save)),
    };
    let objection = |design: &Design| trials.objection(design);
    let is_verified = !arguments.no_verify;
    let found = repair(
        &design,
        &Options {
            scope,
            is_verified,
            trial: is_verified.then_some(Trial { runs: RUNS, objection: &objection }),
            repairs_max: arguments.repairs,
            changes_max: arguments.changes,
            threads,
            memory_mib_max,
            stop: Some(&stop),
            progress: &|at| {
                // The total is a lower bound, because each candidate can produce more.
                let known = at.judged + at.waiting as u64;
                let remark = format!(
                    "{} changes, {} repairs found; the total may grow",
                    at.changes, at.found
                );
                watch.count(at.stage, at.judged, known, remark);
            },
        },
    );
    watch.finish();
    let proposal = Proposal::new(&found, &design, &text);
    let written =
        arguments.write.as_deref().map(|file| match worth_writing(arguments, &proposal) {
            Ok(edited) => write(file, edited, arguments.force).map(|()| (file, None)),
            Err(why_not) => Ok((file, Some(why_not))),
        });
    if arguments.json {
        let mut object = proposal.json()?;
        let is_written = matches!(written, Some(Ok((_, None))));
        object["written"] = serde_json::to_value(arguments.write.as_ref().filter(|_| is_written))?;
        crate::say(&serde_json::to_string_pretty(&object)?);
    } else {
        crate::say(&proposal.to_string());
    }
    // Report a write error only after the results have been printed.
    if let Some((file, why_not)) = written.transpose()? {
        let remark =
            why_not.map_or("written".to_owned(), |why_not| format!("not written: {why_not}"));
        holdover_cli::note(&format!("{}: {remark}", file.display()));
    }
    let is_found = found.verdict == Judgement::Safe || !found.repairs.is_empty();
    Ok(if is_found && found.is_complete { Verdict::Holds } else { Verdict::Found })
}

/// Returns the design to write, or the reason for writing none.
fn worth_writing<'a>(
    arguments: &Arguments,
    proposal: &'a Proposal<'_>,
) -> Result<&'a Edited, &'static str> {
    match (proposal.repaired.first(), &proposal.safe_answer) {
        (Some(cheapest), _) => Ok(cheapest),
        (None, Some(answer)) if arguments.accept_safe_answer => Ok(answer),
        (None, Some(_)) => {
            Err("the safe fallback has weaker guarantees; use --accept-safe-answer to write it")
        }
        (None, None) => Err("there is no repair to write"),
    }
}

/// Validates the output path, so that a long search can fail before it starts.
fn check_writable(file: &Path, may_exist: bool) -> Result<(), Problem> {
    let directory = file.parent().filter(|directory| !directory.as_os_str().is_empty());
    let problem = match (file.metadata(), directory) {
        (Ok(metadata), _) if metadata.is_dir() => "is a directory".to_owned(),
        (Ok(_), _) if !may_exist => "already exists; use --force to overwrite it".to_owned(),
        (Err(_), Some(directory)) if !directory.is_dir() => {
            format!("directory {} does not exist", directory.display())
        }
        _ => return Ok(()),
    };
    Err(format!("--write {}: {problem}", file.display()).into())
}

fn write(file: &Path, edited: &Edited, may_exist: bool) -> Result<(), Problem> {
    // The file may have been created since `check_writable`.
    let write = if may_exist { atomic::write } else { atomic::create };
    write(file, &edited.toml).map_err(|error| format!("--write {}: {error}", file.display()).into())
}
