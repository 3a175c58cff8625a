//! `replay`: reproduction of one run, or of every saved plan.

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use holdover::random::Seed;
use holdover::sweep::{Corpus, Replayed, Shown, Sweep, replay};
use holdover_harness::plan::{PlanError, SavedPlan, directory};
use holdover_harness::report::actions::JobReport;
use holdover_harness::report::case::{self, Case};
use holdover_harness::report::{json, receipts, terminal};
use holdover_harness::review::AnswerFile;

use crate::cases::CaseFiles;
use crate::exec::Exec;
use crate::interrupt::Pending;
use crate::picture::{self, Against, Pictures};
use crate::progress::{Watch, found};
pub use crate::system_of::SystemOf;
use crate::{Problem, Verdict, interrupt, near};

/// Replay a saved plan or a seed, and compare its digest and verdict with the saved ones.
///
/// If a saved failure holds, nearby runs are tried, and the plan is reported as "still fails", "fixed"
/// or "stale".
///
/// For one plan or seed, exits with 0 if the run passes, and 1 if it fails or the plan is stale. With
/// --all, exits with 0 if every plan reproduces its saved verdict, even if a code change has altered
/// its run, and 1 otherwise. Exits with 2 on invalid input.
#[derive(clap::Args)]
#[command(after_help = "\
Examples (after the program name):
  replay seeds/FILE.toml   reproduce a saved failure
  replay 13                run one seed
  replay --all             replay every saved plan
  replay seeds/FILE.toml --at fault --exec HOST -- bash
                           open a shell on a program's host")]
pub struct Arguments {
    /// A plan saved by a sweep, or a seed. With --all, a directory of plans (default: seeds and holdover-seeds).
    #[arg(value_name = "FILE|SEED|DIR", required_unless_present = "all")]
    target: Option<String>,
    /// Replay every plan in the directory.
    #[arg(long)]
    all: bool,
    /// Rewrite the saved plans whose verdict has not changed: refresh their digests, anchor their
    /// faults to sites, and save a nearby run if only that still fails. With --system, a single plan also gets that
    /// system's name.
    #[arg(long)]
    update: bool,
    /// Print one JSON object instead of text.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    pictures: Pictures,
    #[command(flatten)]
    against: Against,
    /// Write one event log per host into this directory, in the production format that `holdover
    /// audit` reads.
    #[arg(long, value_name = "DIR", conflicts_with = "all")]
    receipts: Option<PathBuf>,
    #[command(flatten)]
    cases: CaseFiles,
    #[command(flatten)]
    exec: Exec,
}

impl Arguments {
    /// Returns `true` if the target is a seed rather than a path.
    pub fn is_seed(&self) -> bool {
        !self.all && self.target.as_ref().is_some_and(|target| target.parse::<u64>().is_ok())
    }
}

/// Runs `replay`. `sweep` generates the plan of a seed, and `system` finds the system of a saved
/// plan.
///
/// # Errors
///
/// Returns an error if there is nothing to replay, or a plan is unreadable or belongs to another
/// system.
pub fn run(
    arguments: &Arguments,
    sweep: &dyn Fn() -> Result<Sweep, Problem>,
    system: SystemOf<'_>,
) -> Result<Verdict, Problem> {
    arguments.cases.check()?;
    let (target, exec_host) = (arguments.target.as_deref(), arguments.exec.host()?);
    if arguments.all {
        if arguments.pictures.are_wanted() {
            return Err(
                "--html, --perfetto and --trace export a single run; replace --all with a \
                 file or seed"
                    .into(),
            );
        }
        return replay_all(arguments, Path::new(target.unwrap_or(directory::DEFAULT)), system);
    }
    let target = target.expect("a target is required without --all");
    let (of_run, mut shown, file) = if let Ok(seed) = target.parse() {
        if arguments.update {
            return Err(
                "--update rewrites saved plans; expected a file or --all, not a seed".into()
            );
        }
        let sweep = sweep()?;
        if let Some(host) = exec_host {
            match arguments.exec.run(host, &sweep.system, &sweep.plan(Seed(seed)), None)? {}
        }
        announce(&format!("seed={target} system={}", sweep.system.name()));
        let shown = Shown::of_seed(&sweep, Seed(seed));
        (sweep.system, shown, None)
    } else {
        let file = Path::new(target);
        let saved =
            SavedPlan::load(file).map_err(|error| format!("{error}{}", near::file(file)))?;
        if let Some(host) = exec_host {
            let system = system(target, &saved).map_err(|error| error.in_file(file))?;
            let plan = holdover_harness::sweep::completed(&system, &saved)
                .map_err(|error| error.in_file(file))?;
            match arguments.exec.run(host, &system, &plan, Some(&saved))? {}
        }
        announce(target);
        let system = system(target, &saved).map_err(|error| error.in_file(file))?;
        let watch = Watch::telling();
        watch.tell("replaying the plan; if it passes, similar plans are tried too".into());
        let shown = replay(&system, saved).map_err(|error| error.in_file(file))?;
        (system, shown, Some(Path::new(target)))
    };
    let plan_directory = file.map_or_else(|| directory::choose(None), directory::of_plan);
    let is_accepted = shown.review_outcomes(&AnswerFile::of(&plan_directory, &of_run.name()))?;
    if arguments.json {
        shown.saved.program_warning().inspect(|warning| crate::note(warning));
        let report = json::Examined::new(json::replay(&shown, file), &shown);
        crate::say(&serde_json::to_string_pretty(&report)?);
    } else {
        crate::say(terminal::replay(&of_run, &shown, file, crate::page()).trim_end());
    }
    let pictures = arguments.pictures.draw(&of_run, &shown, &arguments.against, system);
    let receipts =
        arguments.receipts.as_ref().map_or(Ok(()), |directory| write_receipts(directory, &shown));
    let replayed = [Replayed { file: file.unwrap_or(Path::new(target)).to_owned(), shown }];
    let mend = |one: &Replayed| Ok::<_, PlanError>(one.adopt(&of_run)? | one.update(&of_run)?);
    let update = if arguments.update { mend(&replayed[0]) } else { Ok(false) };
    if matches!(update, Ok(true)) {
        crate::note("plans updated: 1");
    }
    let holds = |one: &Replayed| !one.has_failed() && !one.shown.is_stale();
    let job_report = |cases: &[Case]| JobReport::of_run(&of_run, &replayed[0].shown, &cases[0]);
    let cases = arguments.cases.write_with(|| case::of_corpus(&replayed, holds), job_report);
    crate::output::all_written([
        pictures,
        receipts,
        update.map(drop).map_err(Problem::from),
        cases,
    ])?;
    Ok(if holds(&replayed[0]) && is_accepted { Verdict::Holds } else { Verdict::Found })
}

fn write_receipts(directory: &Path, shown: &Shown) -> Result<(), Problem> {
    let failed = |error| format!("{}: {error}", directory.display());
    std::fs::create_dir_all(directory).map_err(failed)?;
    for (host, lines) in receipts::of(&shown.run.records) {
        picture::write(&directory.join(format!("{host}.jsonl")), &lines)?;
    }
    Ok(())
}

fn announce(what: &str) {
    crate::note(&format!("holdover {} replay {what}", env!("CARGO_PKG_VERSION")));
}

fn replay_all(
    arguments: &Arguments,
    directory: &Path,
    system: SystemOf<'_>,
) -> Result<Verdict, Problem> {
    let corpus = Corpus::load(directory)?;
    if corpus.plans().is_empty() {
        return Err(format!("{}: no saved plans found", directory.display()).into());
    }
    announce(&format!("directory={} plans={}", directory.display(), corpus.plans().len()));
    let (stop, watch, of) = (interrupt::flag()?, Watch::counting(), corpus.plans().len());
    watch.count("plans", 0, of as u64, String::new());
    let table = Table {
        replayed: Vec::new(),
        plans: of,
        json: arguments.json,
        cases: arguments.cases.clone(),
    };
    let (table, mut updated) = (Pending::new(table, Table::publish)?, 0);
    for plan in corpus.one_by_one() {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        // The plan may be in the directory that takes the place of the named one.
        let place = plan.plans()[0].0.parent().unwrap_or(directory).display().to_string();
        let of_plan = |saved: &SavedPlan| system(&place, saved);
        for mut one in plan.replay(&of_plan)? {
            let answers = AnswerFile::of(&directory::of_plan(&one.file), &one.shown.saved.system);
            one.shown.review_outcomes(&answers)?;
            one.shown.leave_for_review(&answers, &crate::reports::replay_command(&one.file))?;
            if arguments.update {
                updated += usize::from(one.update(&of_plan(&one.shown.saved)?)?);
            }
            table.update(|Table { replayed, .. }| {
                replayed.push(one);
                let changed = replayed.iter().filter(|one| !one.standing().is_refound()).count();
                watch.count("plans", replayed.len() as u64, of as u64, found(changed));
            });
        }
    }
    watch.finish();
    let verdict = table.take().publish();
    if updated > 0 {
        crate::note(&format!("plans updated: {updated}"));
    }
    verdict
}

/// The report of `replay --all`.
struct Table {
    replayed: Vec<Replayed>,
    /// The number of plans in the directory.
    plans: usize,
    json: bool,
    cases: CaseFiles,
}

impl Table {
    fn publish(self) -> Result<Verdict, Problem> {
        let Self { replayed, plans, json, cases } = self;
        if json {
            let reports = json::corpus(&replayed).into_iter().zip(&replayed);
            let reports: Vec<_> =
                reports.map(|(report, one)| json::Examined::new(report, &one.shown)).collect();
            crate::say(&serde_json::to_string_pretty(&reports)?);
        } else {
            crate::say(&terminal::corpus(&replayed));
        }
        cases.write(|| case::of_corpus(&replayed, Replayed::is_as_expected))?;
        let holds = replayed.len() == plans && replayed.iter().all(Replayed::is_as_expected);
        Ok(if holds { Verdict::Holds } else { Verdict::Found })
    }
}
