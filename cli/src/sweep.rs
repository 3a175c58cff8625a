//! `sweep`: many simulated runs under injected faults.

use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use holdover::shrink::{self, Effort};
use holdover::situation::Situation;
use holdover_harness::plan::directory;
use holdover_harness::report::count::counted;
use holdover_harness::report::{sites, terminal};
use holdover_harness::search::Shard;
use holdover_harness::sweep::shard::Identity;
use holdover_harness::sweep::{
    Asked, ClassRecord, EndsAt, Example, Execution, Outcome, Progress, Replayed, Results,
    SkippedPlans, Status, Sweep,
};
use holdover_harness::system::Boots;

use crate::default_limit::DefaultLimit;
use crate::draft::Draft;
pub use crate::draft::Preparation;
use crate::interrupt::Pending;
use crate::progress::{Watch, found};
use crate::reports::{self, Reports};
use crate::resources::Resources;
use crate::sites::SiteChoice;
use crate::store::Store;
use crate::store::journal::Journal;
use crate::{Problem, Verdict, duration, interrupt, near, overtime, plan_owner};

/// Run the system many times under injected faults, checking its rules on every event.
#[derive(clap::Args)]
#[command(after_help = "\
Examples (after the program name):
  sweep                              simulate 1,000 runs
  sweep --seeds 50000 --require all  fail unless every situation is reached
  sweep --seeds 13..14               run exactly one seed
  sweep --shard 2/8 --store results  run one eighth, with checkpoints
  sweep --quiet --junit results.xml  write results for CI")]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub struct Arguments {
    #[command(flatten, next_help_heading = "What to run")]
    choice: SiteChoice,
    /// Number of runs (N), or an exact range of seeds (A..B) [default: 1000; for programs, enough to try
    /// every core fault, and at least 300]
    #[arg(long, value_name = "N|A..B", help_heading = "What to run")]
    seeds: Option<String>,
    /// Start runs for this long, such as 90s or 10m. With --seeds, the first limit reached applies.
    /// Preparation and saved plans take additional time, and shrinking programs' failures up to a quarter more.
    #[arg(long, value_name = "TIME", value_parser = duration::parse, help_heading = "What to run")]
    duration: Option<Duration>,
    /// Stop at the first failure, including that of a saved plan.
    #[arg(long, help_heading = "What to run")]
    fail_fast: bool,
    /// First seed of the random and mutated plans. Unlike a range of seeds, it keeps the default mix.
    #[arg(long, value_name = "N", help_heading = "What to run")]
    first_seed: Option<u32>,
    /// Relative weights of the plan generators: `matrix` systematically injects each fault at each
    /// moment, `swarm` samples random seeds, and `mutation` varies plans that reached new coverage.
    /// The default is matrix=3,swarm=2,mutation=1, or 5, 1 and 2 for programs, or swarm=1 for a range of seeds.
    #[arg(long, value_name = "MIX", conflicts_with_all = ["depth", "focus"], help_heading = "What to run")]
    mix: Option<String>,
    /// Fail unless some run reaches this situation (coverage goal). Repeatable; `all` requires
    /// every one that the `situations` command lists.
    #[arg(long, value_name = "NAME|all", help_heading = "Further checks")]
    require: Vec<String>,
    /// Run every seed twice, once without boot images, and report the first event that differs.
    #[arg(long, help_heading = "Further checks")]
    check_determinism: bool,
    /// Wall-clock time after which a run that never yields counts as hung. A hung run cannot be
    /// stopped, so it ends the sweep.
    #[arg(long, value_name = "SECONDS", default_value = "30", help_heading = "Further checks")]
    hang_after: u64,
    /// Directory for failing plans. Plans already saved there under this system's name are replayed
    /// first, as regression tests against the current code [default: seeds, or holdover-seeds if the
    /// project has its own seeds directory]
    #[arg(long, value_name = "DIR", help_heading = "Failures")]
    save: Option<PathBuf>,
    /// Save and print failing plans without shrinking them.
    #[arg(long, help_heading = "Failures")]
    no_shrink: bool,
    /// Time limit for shrinking each failing plan [default: 10, or 30 runs for programs]
    #[arg(long, value_name = "SECONDS", conflicts_with = "no_shrink", help_heading = "Failures")]
    shrink_seconds: Option<u64>,
    #[command(flatten, next_help_heading = "Speed and sharding")]
    resources: Resources,
    /// Run only part I of N, counting from 1, and leave the verdict to `merge`. `auto` reads the index
    /// of a Slurm job array, a GitLab parallel job, or a Kubernetes Indexed Job.
    #[arg(long, value_name = "I/N|auto", value_parser = Shard::resolve, help_heading = "Speed and sharding")]
    shard: Option<Shard>,
    /// Write checkpoints, failing plans and the result to a directory or an s3, gs or az URL. The same
    /// command resumes a sweep that was killed.
    #[arg(long, value_name = "URL", help_heading = "Speed and sharding")]
    store: Option<String>,
    #[command(flatten, next_help_heading = "Reports")]
    reports: Reports,
    #[arg(skip)]
    source: String,
    /// Limits a sweep that has neither `--seeds` nor `--duration`.
    #[arg(skip)]
    default_limit: Option<DefaultLimit>,
    /// Whether the fault-free run has shown that nothing can be checked.
    #[arg(skip)]
    checks_nothing: bool,
    #[arg(skip = Instant::now())]
    parsed_at: Instant,
}

/// The number of runs of a sweep that only `--duration` limits.
const UNLIMITED_RUNS: u64 = 1 << 48;

/// Without `--seeds` or `--duration`, a sweep of programs ends this many runs after its last new failure.
const PROGRAM_RUNS_AFTER_FAILURE: u64 = 24;

/// The saved plans that a sweep has replayed or skipped.
#[derive(Default)]
struct Regressions {
    replayed: Vec<Replayed>,
    skipped: SkippedPlans,
}

impl Regressions {
    fn add_to(&self, mut results: Results) -> Results {
        results.add_corpus(&self.replayed);
        results.add_skipped(&self.skipped);
        results
    }
}

impl Arguments {
    /// The values of `--require`.
    pub fn required(&self) -> &[String] {
        &self.require
    }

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

    /// The value of `--hang-after`.
    ///
    /// # Errors
    ///
    /// Returns an error if it is zero.
    pub fn hang_after(&self) -> Result<Duration, Problem> {
        match self.hang_after {
            0 => Err("--hang-after 0: must be at least one second".into()),
            seconds => Ok(Duration::from_secs(seconds)),
        }
    }

    /// Sets the text from which the system was loaded. Shards of one sweep must agree on it.
    #[must_use]
    pub(crate) fn for_source(self, source: &str) -> Self {
        Self { source: source.into(), ..self }
    }

    /// Shortens a sweep of the default length to the first plans of each effect. One that fails ends
    /// after `limit`, and shrinks each failure for a quarter of that.
    #[doc(hidden)]
    #[must_use]
    pub fn with_default_limit(self, limit: Duration) -> Self {
        Self { default_limit: Some(DefaultLimit::new(limit)), ..self }
    }

    /// Sets the number of runs, unless the user has chosen a length.
    #[must_use]
    pub(crate) fn with_default_runs(self, runs: u64) -> Self {
        let default = self.duration.is_none().then(|| runs.to_string());
        Self { seeds: self.seeds.or(default), ..self }
    }

    /// Ends the sweep after its first run with a fault, unless that run or a flag gives it something to check.
    #[must_use]
    pub(crate) fn with_nothing_to_check(self) -> Self {
        Self { checks_nothing: true, ..self }
    }

    /// Begins the work that precedes [`run`]. Drop the result before that call.
    ///
    /// # Errors
    ///
    /// Returns an error if a report or plan could not be written later.
    pub fn prepare(&self, system: &str) -> Result<Preparation, Problem> {
        self.start_draft(system).map(Preparation::new)
    }

    fn start_draft(&self, system: &str) -> Result<Pending<Draft>, Problem> {
        let plan_directory = directory::choose(self.save.as_deref());
        reports::check_directory(&plan_directory)?;
        self.reports.cases.check()?;
        Draft::start(system, &plan_directory, &self.reports)
    }

    /// Runs a sweep as it is and reports it in the requested formats, without shrinking.
    ///
    /// # Errors
    ///
    /// Returns an error if a plan or report cannot be saved.
    pub(crate) fn run_unshrunk(self, sweep: &Sweep) -> Result<Verdict, Problem> {
        let (store, draft) = (self.open_store()?, self.start_draft(&sweep.system.name())?);
        let arguments = Self { no_shrink: true, duration: None, ..self };
        let sweep = sweep.clone().stopped_by(interrupt::flag()?);
        execute(&arguments, &sweep, store, &Regressions::default(), draft)
    }

    fn open_store(&self) -> Result<Option<Store>, Problem> {
        let Some(location) = &self.store else { return Ok(None) };
        let store = Store::open(location)?;
        store.interrupt().follow(&interrupt::flag()?);
        Ok(Some(store))
    }

    fn limit_by_default(&self) -> Option<DefaultLimit> {
        let has_length = self.seeds.is_some() || self.duration.is_some() || self.shard().is_some();
        // A strict sweep could not pass with only its first plans.
        if has_length || self.choice.is_given() || self.reports.strict {
            None
        } else {
            self.default_limit
        }
    }

    fn is_range(&self) -> bool {
        self.seeds.as_ref().is_some_and(|seeds| seeds.contains(".."))
    }

    /// A required assertion may be one that only faults reach, and the shards of a sweep must agree on its runs.
    fn ends_at_once(&self) -> bool {
        let has_own_check = self.check_determinism || self.require.iter().any(|name| name != "all");
        self.checks_nothing && !has_own_check && !self.is_range() && self.shard().is_none()
    }

    fn shard(&self) -> Option<Shard> {
        self.shard.or(self.store.as_ref().map(|_| Shard::WHOLE))
    }
}

/// Applies the arguments to `sweep`, runs it and prints the report.
///
/// # Errors
///
/// Returns an error if an argument is invalid, or a plan cannot be read or saved.
pub fn run(arguments: &Arguments, sweep: Sweep) -> Result<Verdict, Problem> {
    let is_range = arguments.is_range();
    if is_range && arguments.choice.is_given() {
        return Err("--depth and --focus run no random seeds; use --seeds N, not a range".into());
    }
    let sweep = arguments.choice.apply(sweep)?;
    let mut sweep = match (&arguments.seeds, arguments.duration) {
        (_, Some(Duration::ZERO)) => return Err("--duration: must be more than zero".into()),
        (Some(seeds), _) => sweep.asked(Asked::parse("--seeds", seeds)?),
        (None, Some(_)) => sweep.runs(UNLIMITED_RUNS),
        (None, None) => sweep,
    };
    if let Some(mix) = &arguments.mix {
        sweep = sweep.mix(mix.parse().map_err(|error| format!("--mix: {error}"))?);
    }
    if arguments.limit_by_default().is_some() {
        sweep = DefaultLimit::apply(sweep);
    } else if arguments.seeds.is_none() {
        sweep = sweep.all_core_faults();
    }
    if let Some(first) = arguments.first_seed {
        if is_range {
            return Err(
                "--first-seed: a range of seeds already has a first one; use --seeds N".into()
            );
        }
        sweep = sweep.from_seed(first.into());
    }
    if let Some(jobs) = arguments.resources.jobs.requested()? {
        sweep = sweep.jobs(jobs);
    }
    sweep = arguments.resources.with_cache(sweep).hang_after(arguments.hang_after()?);
    if arguments.check_determinism {
        sweep = sweep.check_determinism();
    }
    for name in &arguments.require {
        sweep = require(sweep, name)?;
    }
    if arguments.fail_fast {
        sweep.ends_at = EndsAt::Failure;
    }
    let (store, draft) = (arguments.open_store()?, arguments.start_draft(&sweep.system.name())?);
    let named = arguments.save.as_deref();
    sweep =
        sweep.corpus(named.unwrap_or(Path::new(directory::DEFAULT))).stopped_by(interrupt::flag()?);
    // A mistake in the answers must not wait for the end of a long sweep.
    sweep.answer_file().load()?;

    // Print the header first, so that the log identifies the sweep even if the process dies.
    let mut headline = match arguments.duration {
        Some(budget) if sweep.seeds.end - sweep.seeds.start == UNLIMITED_RUNS => {
            terminal::timed_headline(&sweep, budget)
        }
        _ => terminal::headline(&sweep),
    };
    if let Some(shard) = arguments.shard {
        headline = format!("{headline}, shard {shard}");
    }
    if arguments.reports.verbose {
        headline = format!("{headline}\n{}", terminal::parameters(&sweep));
    }
    if arguments.reports.json {
        crate::note(&headline);
    } else {
        crate::say(&headline);
    }
    if let Some(line) = directory::note(named, &directory::choose(named)) {
        crate::note(&line);
    }
    if sweep.mix.matrix > 0 && !arguments.ends_at_once() {
        for line in sites::estimates(&sweep) {
            crate::note(&line);
        }
    }
    let watch = Watch::telling();
    watch.tell("replaying saved plans".into());
    let regressions = Regressions {
        skipped: sweep.skipped_plans_in(arguments.shard, &|file, saved| {
            plan_owner::mend_command(&sweep.system, file, saved)
        })?,
        replayed: sweep.replay_corpus_in(arguments.shard)?,
    };
    watch.finish();
    draft.update(|draft| {
        draft.results = regressions.add_to(Results::unstarted(&sweep.system.name()));
        if !regressions.replayed.is_empty() && !arguments.reports.json {
            crate::say(&terminal::corpus(&regressions.replayed));
        }
    });
    // The shards of a sweep must agree on its runs.
    let may_skip_search = arguments.fail_fast && arguments.shard().is_none();
    if may_skip_search
        && let Some(failed) = regressions.replayed.iter().find(|one| one.has_failed())
    {
        if !arguments.reports.json {
            let report = terminal::replay(&sweep.system, &failed.shown, None, crate::page());
            crate::say(&format!("\n{}\n", report.trim_end()));
        }
        sweep = sweep.seeds(0..0);
    }
    execute(arguments, &sweep, store, &regressions, draft)
}

fn execute(
    arguments: &Arguments,
    sweep: &Sweep,
    store: Option<Store>,
    regressions: &Regressions,
    draft: Pending<Draft>,
) -> Result<Verdict, Problem> {
    if sweep.has_programs() {
        interrupt::raise_without_delay()?;
    }
    let watch = Watch::telling();
    watch.tell("preparing: building the fault matrix".into());
    let mut execution = Execution::new(sweep, arguments.shard());
    watch.finish();
    let part = arguments.shard().map(|shard| (Identity::of(&execution, &arguments.source), shard));
    let open = |(store, (identity, shard))| Journal::open(store, identity, shard, &mut execution);
    // A disturbed preparation may describe another sweep, whose checkpoint would block this one's.
    let store = store.filter(|_| !sweep.may_be_disturbed());
    let journal = store.zip(part.clone()).map(open).transpose()?;
    let is_shard = part.is_some();
    draft.update(|draft| (draft.part, draft.journal) = (part, journal));
    let search_began = Instant::now();
    let outcome = run_with_progress(arguments, sweep, execution, regressions, &draft);
    let search_ended = Instant::now();

    // A full disk must not keep the result from the store, so that error is returned last.
    let mut saving = Ok(());
    let Reports { html, json: prints_json, cases, .. } = &arguments.reports;
    if cases.are_wanted() || is_shard {
        let explained = terminal::explain_corpus(&sweep.system, &regressions.replayed);
        draft.update(|draft| draft.results.corpus = explained);
    }
    for example in examples(arguments, &outcome) {
        // A report costs further runs, so it is made before the draft is locked.
        let (with_details, with_trace) =
            (is_shard || cases.are_wanted(), is_shard || html.is_some());
        let mut class = ClassRecord::new(sweep, &example, Path::new(""), with_details, with_trace);
        let mut brief = None;
        if !arguments.reports.verbose {
            draft.update(|draft| brief = draft.results.symptom_report(&class));
        }
        let report = (!prints_json).then(|| {
            brief.unwrap_or_else(|| terminal::example(&example, &outcome, "", crate::page()))
        });
        draft.update(|draft| {
            let saved = &example.shown.saved;
            if let Some(journal) = &mut draft.journal {
                journal.store_plan(saved);
            }
            let file = reports::saved_or_printed(saved, draft.unshrunk.replace(&example, &outcome))
                .map_err(|error| saving = Err(error))
                .ok();
            if let Some(report) = report {
                let instructions = file.as_deref().map(reports::replay_instructions);
                crate::say(&format!(
                    "{}\n{}\n",
                    report.trim_end(),
                    instructions.unwrap_or_default()
                ));
            }
            class.file = file.map(|file| file.to_string_lossy().into_owned().into());
            draft.results.classes.push(class);
        });
    }
    if arguments.reports.verbose {
        sweep.system.describe_boots().iter().for_each(|line| crate::note(line));
    }
    let moments = [arguments.parsed_at, search_began, search_ended, Instant::now()];
    if let Some(line) = arguments.duration.and_then(|limit| overtime::note(limit, moments)) {
        crate::note(&line);
    }
    let verdict = draft.take().publish();
    saving.and(verdict)
}

/// Makes the runs. The draft receives each failure as it is found, and then the results.
fn run_with_progress(
    arguments: &Arguments,
    sweep: &Sweep,
    mut execution: Execution<'_>,
    regressions: &Regressions,
    draft: &Pending<Draft>,
) -> Outcome {
    let watch = Watch::counting();
    let ends_early = sweep.has_programs()
        && arguments.seeds.is_none()
        && arguments.duration.is_none()
        && arguments.shard().is_none();
    if ends_early {
        execution.end_after_failure(PROGRAM_RUNS_AFTER_FAILURE);
    }
    if arguments.ends_at_once() {
        execution.end_unless_checked();
    }
    let earlier_chore_time = execution.status().chore_time();
    let mut runs_at_stop = None;
    let mut drafted_failures = 0;
    let mut record = |status: &Status<'_>, is_last: bool| {
        let Progress { runs, failures } = status.progress;
        let total = status.planned_runs();
        match arguments.duration {
            Some(budget) => watch.count(
                "seconds",
                status.elapsed.min(budget).as_secs(),
                budget.as_secs(),
                format!("{}, {}", counted(runs, "run"), found(failures)),
            ),
            None if sweep.has_programs() => {
                watch.count("runs", runs, total, describe_phase(status));
                watch.discount(
                    status.chore_time().saturating_sub(earlier_chore_time),
                    sweep.jobs as u64,
                );
            }
            None => watch.count("runs", runs, total, found(failures)),
        }
        // After a signal, the draft may be published before the current runs end.
        let may_be_last = sweep.is_stopped() && runs_at_stop.replace(runs) != Some(runs);
        // After a panic, it may be impossible to make the results again.
        let has_new_failure = status.distinct_failures() > drafted_failures;
        drafted_failures = status.distinct_failures();
        let results =
            (may_be_last || has_new_failure).then(|| regressions.add_to(status.results()));
        draft.update(|draft| {
            for line in draft.unshrunk.save_new(&sweep.system, status) {
                watch.note(&line);
            }
            if let Some(journal) = &mut draft.journal
                && (is_last || may_be_last || journal.is_due())
            {
                journal.checkpoint(sweep, status);
            }
            if let Some(results) = results {
                draft.results = results;
            }
        });
    };
    record(&execution.status(), false);
    let mut control = |status: &Status<'_>| {
        record(status, false);
        match arguments
            .duration
            .or(arguments.limit_by_default().and_then(|limit| limit.search_time(status)))
        {
            Some(budget) if status.elapsed >= budget => ControlFlow::Break(()),
            _ => ControlFlow::Continue(()),
        }
    };
    // The draft needs the runs so far before a panic publishes it.
    let search = catch_unwind(AssertUnwindSafe(|| execution.run(&mut control)));
    let is_out_of_time = matches!(search, Ok(true));
    record(&execution.status(), true);
    watch.finish();
    let total = execution.runs();
    let (outcome, results) = execution.finish(is_out_of_time);
    let is_cut_short = is_out_of_time && outcome.runs < total;
    if is_cut_short
        && arguments.ends_at_once()
        && outcome.found_nothing()
        && results.lacks_evidence()
    {
        crate::note(
            "ending early, because nothing can be checked; a range such as --seeds 0..100 would still \
             look for crash loops and hangs",
        );
    } else if is_cut_short && ends_early {
        crate::note(
            "ending early to report the failures; use --seeds or --duration for a longer sweep",
        );
    }
    draft.update(|draft| draft.results = regressions.add_to(results));
    search.map_or_else(|panic| resume_unwind(panic), |_| outcome)
}

/// The remark beside the count of a sweep of programs, whose runs can wait long for other work.
fn describe_phase(status: &Status<'_>) -> String {
    let Progress { runs, failures } = status.progress;
    match status.chore() {
        chore if runs == 0 => chore.unwrap_or("making the first run").into(),
        Some(chore) => format!("{}; {chore}", found(failures)),
        None => found(failures),
    }
}

fn require(sweep: Sweep, name: &str) -> Result<Sweep, Problem> {
    if name == "all" {
        return Ok(sweep.require_all());
    }
    let known: Vec<_> = sweep.situations.iter().map(Situation::name).collect();
    if !known.contains(&name) {
        let near = near::word(name, known.iter().copied());
        let known = known.join(", ");
        return Err(
            format!("--require {name}: unknown situation{near}; accepted: all, {known}").into()
        );
    }
    Ok(sweep.require([name]))
}

/// Returns the effort with which to shrink each failure, or `None` to leave failures as they are.
fn shrink_effort(arguments: &Arguments, outcome: &Outcome) -> Option<Effort> {
    if arguments.no_shrink {
        return None;
    }
    match (arguments.shrink_seconds, arguments.limit_by_default()) {
        (Some(seconds), _) => Some(Effort::seconds(seconds)),
        (None, Some(limit)) => Some(Effort::seconds(limit.shrink_seconds())),
        // The sweep limits the number of runs.
        (None, None) if outcome.sweep.has_programs() => Some(
            arguments
                .duration
                .map_or(Effort::runs(u64::MAX), |limit| overtime::shrink_effort(limit, outcome)),
        ),
        (None, None) => Some(Effort::seconds(10)),
    }
}

/// Returns one example per failure class.
fn examples(arguments: &Arguments, outcome: &Outcome) -> Vec<Example> {
    if outcome.failures.is_empty() {
        return Vec::new();
    }
    let effort = shrink_effort(arguments, outcome);
    let watch = Watch::telling();
    let examples = outcome.examples(effort, &mut |shrink::Progress { runs, faults, .. }| {
        let (runs, faults) = (counted(runs, "run"), counted(faults, "fault"));
        watch.tell(format!("shrinking a failure: {runs}, {faults} left"));
    });
    watch.finish();
    examples
}
