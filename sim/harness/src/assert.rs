//! Sweeps as test assertions: their output, saved plans and replay commands.

mod checklist;
mod design;

use std::cell::Cell;
use std::collections::BTreeSet;
use std::fs;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use holdover_events::text::{file_stem, one_line, printable, shell_word};
use sha2::{Digest, Sha256};

use crate::cargo;
use crate::plan::{PlanError, SavedPlan, atomic, directory};
use crate::report::actions::JobReport;
use crate::report::case::{self, Case};
use crate::report::core_faults::time_of;
use crate::report::{Page, annotation, explanation, html, junit, terminal};
use crate::rule::AS_DESIGNED;
use crate::search::Shard;
use crate::shrink::Effort;
use crate::sweep::shard::{Identity, ShardFile, ShardState};
use crate::sweep::{
    ClassRecord, EndsAt, Example, Execution, Outcome, Progress, Results, Shown, SkippedPlans,
    Status, Sweep, UnshrunkPlans, from_environment, replay_with,
};
use crate::test_output::{TestProgress, print_report, test_name};

/// The shrinking budget of a failing test.
const SHRINKS_WITH: Effort = Effort { runs_max: 2_000, within: Duration::from_secs(10) };

const SHRINKING: &str = "shrinking and explaining the failures";

/// Programs are too slow for the time limit, and have a low run limit of their own.
fn shrink_effort(sweep: &Sweep) -> Effort {
    if sweep.policy().shrink_runs_max.is_some() {
        Effort::runs(SHRINKS_WITH.runs_max)
    } else {
        SHRINKS_WITH
    }
}

/// The shrunk failures, whose plans name the current test.
fn examples(outcome: &Outcome) -> Vec<Example> {
    let mut examples = outcome.examples(Some(shrink_effort(&outcome.sweep)), &mut |_| ());
    for example in &mut examples {
        example.shown.saved.record_test(&test_command());
    }
    examples
}

fn summary(results: &Results) -> String {
    if is_verbose() { results.verbose_summary() } else { results.summary() }
}

/// The status of a sweep of `total` runs, whose search has taken `elapsed`.
fn progress_line(Progress { runs, failures }: Progress, total: u64, elapsed: Duration) -> String {
    let Some(each) = elapsed.checked_div(u32::try_from(runs).unwrap_or(u32::MAX)) else {
        return "making the first run".into();
    };
    let left = time_of(total.saturating_sub(runs), each);
    format!("{runs} of {total} runs, {failures} failed, about {left} to go")
}

fn is_verbose() -> bool {
    is_set("HOLDOVER_VERBOSE")
}

fn is_set(variable: &str) -> bool {
    std::env::var_os(variable).is_some_and(|value| value != "0")
}

/// Gives the saved plans of a renamed system its present name.
const UPDATE: &str = "HOLDOVER_UPDATE";

/// Names a saved plan to run instead of the sweep.
const REPLAY: &str = "HOLDOVER_REPLAY";
/// Selects the sweep that replays the plan, in a test that has several.
const REPLAY_SWEEP: &str = "HOLDOVER_REPLAY_SWEEP";

/// Names a directory for HTML timelines.
const HTML: &str = "HOLDOVER_HTML";
/// Names a directory for JUnit XML.
const JUNIT: &str = "HOLDOVER_JUNIT";

/// Selects one shard of each sweep.
const SHARD: &str = "HOLDOVER_SHARD";
/// Names a directory for shard results.
const SHARD_RESULTS: &str = "HOLDOVER_SHARD_RESULTS";

thread_local! {
/// The number of sweeps that the current test has started.
static SWEEPS: Cell<u32> = const { Cell::new(0) };
}

impl Sweep {
    /// Replays the corpus, runs the sweep, and panics with a report if any run fails.
    ///
    /// The failing plan is shrunk and saved in the [corpus](Self::corpus), where it becomes a
    /// regression test. Without a corpus it is saved in `holdover/` under Cargo's target directory.
    /// The report includes the command that replays it. Under GitHub Actions, failures are also
    /// printed as annotations. The plan of each open outcome is saved in `holdover/outcome-plans/` under
    /// the target directory.
    ///
    /// A long sweep shows its progress on standard error, and every sweep its last line, even without
    /// `--nocapture`. `cargo test --quiet` hides both.
    ///
    /// These environment variables apply:
    ///
    /// * `HOLDOVER_ACCEPT=1` accepts each outcome that needs review. The answers are in `outcomes/` below the corpus, or else
    ///   below `seeds`.
    /// * `HOLDOVER_REPLAY=FILE` runs one saved plan instead of the sweep. In a test with several
    ///   sweeps, `HOLDOVER_REPLAY_SWEEP=N` selects one, counting from 1.
    /// * `HOLDOVER_SEEDS` (`N` or `A..B`) and `HOLDOVER_SEED` override the runs. If they shorten
    ///   the sweep, it need not reach its required situations.
    /// * `HOLDOVER_HTML=DIR` writes the timeline of the failing or replayed run.
    /// * `HOLDOVER_JUNIT=DIR` writes a JUnit XML file per test and system, with a case for each
    ///   rule, situation and saved plan.
    /// * `HOLDOVER_SHARD` (`I/N` or `auto`) runs one part of the sweep. Its result is written under
    ///   `HOLDOVER_SHARD_RESULTS` or `target/holdover/shards`. Coverage, including required
    ///   situations, is then checked only by `holdover merge`.
    /// * `HOLDOVER_UPDATE=1` gives the plans that the test has saved the system's name, if that has changed.
    /// * `HOLDOVER_VERBOSE=1` prints the search parameters, and the runs per fault and situation.
    ///
    /// ```
    /// let shop = holdover::system("shop", |world| {
    ///     world.client("buyer", || async { holdover::emit("order") });
    /// });
    /// shop.sweep().runs(10).assert_holds();
    /// ```
    ///
    /// # Panics
    ///
    /// Panics if the sweep does not [hold](crate::sweep::Outcome::holds), a saved plan still fails or no longer applies, or
    /// an environment variable or saved plan is invalid.
    #[track_caller]
    pub fn assert_holds(self) {
        SWEEPS.set(SWEEPS.get() + 1);
        if let Some(file) = std::env::var_os(REPLAY) {
            return self.assert_replays(Path::new(&file));
        }
        let plan_directory = self.plan_directory();
        let sweep = self.with_overrides().cached();
        let answer_file = sweep.answer_file();
        answer_file.load().unwrap_or_else(|error| fail(error));
        sweep.print_headline();
        let shard = std::env::var_os(SHARD).map(|text| {
            Shard::resolve(&text.to_string_lossy())
                .unwrap_or_else(|error| fail(format!("{SHARD}: {error}")))
        });
        let result_file = shard.map(|shard| sweep.clear_result_file(shard));
        if let Some(report) = sweep.design_failure(&plan_directory) {
            panic!("{report}");
        }
        let progress = TestProgress::start(sweep.system.name(), "replaying saved plans");
        let skipped = sweep.skip_or_adopt_plans(shard).unwrap_or_else(|error| fail(error));
        let replayed = sweep.replay_corpus_in(shard).unwrap_or_else(|error| fail(error));
        if let Some(failed) = replayed.iter().find(|replayed| replayed.has_failed()) {
            let file = Some(&*failed.file);
            let shown = terminal::replay(&sweep.system, &failed.shown, file, Page::default());
            let page = sweep.write_timeline(&failed.shown);
            sweep.record(
                || case::of_corpus(&replayed, |one| !one.has_failed()),
                JobReport::of_cases,
            );
            panic!("FAILED on a saved plan\n{shown}{page}{}", replay_line(&failed.file));
        }
        if !replayed.is_empty() {
            println!("{}", terminal::corpus(&replayed));
        }
        progress.tell("preparing: listing the faults");
        let mut execution = Execution::new(&sweep, shard);
        let identity = shard.map(|_| Identity::of(&execution, ""));
        let mut unshrunk = UnshrunkPlans::new(&plan_directory);
        let mut save_new = |status: &Status<'_>| {
            progress.tell(progress_line(status.progress, status.planned_runs(), status.elapsed));
            let lines = unshrunk.save_new(&sweep.system, status);
            for line in lines {
                println!("{line}");
            }
            ControlFlow::Continue(())
        };
        execution.run(&mut save_new);
        let _ = save_new(&execution.status());
        let (outcome, mut results) = execution.finish(false);
        results.add_corpus(&replayed);
        results.add_skipped(&skipped);
        // A test that passes must not change the checkout, so these plans stay out of the corpus.
        let (directory, test) =
            (directory::choose(Some(&default_plan_directory())), test_command());
        results
            .review_outcomes(&answer_file, &directory, Some(&test), &replay_command)
            .unwrap_or_else(|error| fail(error));
        // A nondeterministic run cannot be shrunk.
        let mut failure = results.divergence_report().map(|report| report + "\n");
        if failure.is_none() {
            progress.tell(SHRINKING);
            let examples = examples(&outcome);
            // A test prints and saves one failure of each finding and site. A merge reports every class.
            let mut findings = BTreeSet::new();
            for example in examples.iter().filter(|one| {
                findings.insert((&one.class.finding, outcome.observations.failure_site(one.run)))
                    || shard.is_some()
            }) {
                let saved = &example.shown.saved;
                let (file, again) = instructions(saved, unshrunk.replace(example, &outcome));
                let class = ClassRecord::new(&sweep, example, &file, true, shard.is_some());
                let report = results.class_report(&class, &again, Page::default());
                let timeline = sweep.write_timeline(&example.shown);
                failure.get_or_insert_default().extend([&report, "\n", &timeline]);
                results.classes.push(class);
            }
        }
        sweep.record(|| case::of_results(&results), |cases| JobReport::of_results(&results, cases));
        if is_verbose() {
            sweep.system.describe_boots().iter().for_each(|line| println!("{line}"));
        }
        let (summary, holds) = (summary(&results), results.holds());
        if let (Some(shard), Some(identity), Some(file)) = (shard, identity, result_file) {
            let json =
                ShardFile::new(identity, shard, ShardState::Finished(results.into())).to_json();
            atomic::write(&file, &json)
                .unwrap_or_else(|error| fail(format!("{}: {error}", file.display())));
            println!("shard result: {}", one_line(&file.to_string_lossy()));
        }
        drop(progress);
        assert!(holds, "{}{summary}", failure.unwrap_or_default());
        print_report(&summary);
    }

    /// Panics unless some run breaks `rule`.
    ///
    /// Use this on a version with a known bug, to show that the sweep can detect it. If the
    /// [corpus](Self::corpus) has plans for this rule, each must still break it, and no search is
    /// needed. Otherwise the sweep stops at the first run that breaks the rule, and shrinks, prints
    /// and saves it. The variables that select runs for [`assert_holds`](Self::assert_holds) apply,
    /// except `HOLDOVER_SHARD`: one shard need not contain the bug.
    ///
    /// ```
    /// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// shop.sweep().runs(10).assert_finds("client-succeeds");
    /// ```
    ///
    /// # Panics
    ///
    /// Panics if no run breaks the rule, or a saved plan is invalid or no longer breaks it.
    #[track_caller]
    pub fn assert_finds(self, rule: &str) {
        SWEEPS.set(SWEEPS.get() + 1);
        if let Some(file) = std::env::var_os(REPLAY) {
            return self.assert_replays(Path::new(&file));
        }
        let plan_directory = self.plan_directory();
        let mut sweep = self.with_overrides().cached();
        let progress = TestProgress::start(sweep.system.name(), "replaying saved plans");
        let mut saved = sweep.replay_corpus().unwrap_or_else(|error| fail(error));
        saved.retain(|replayed| replayed.shown.saved.expected.finding == rule);
        for replayed in &saved {
            let (file, rule) = (one_line(&replayed.file.to_string_lossy()), one_line(rule));
            let warning = replayed.shown.saved.program_warning().map(|line| line + "\n");
            let again = warning.unwrap_or_default() + &replay_line(&replayed.file);
            assert!(
                replayed.standing().is_refound(),
                "plan {file} no longer breaks {rule}\n{again}"
            );
            println!("plan {file} breaks {rule}\n{again}");
        }
        let found =
            one_line(&format!("FOUND {}: {rule} is broken, as expected", sweep.system.name()));
        if !saved.is_empty() {
            return print_report(&found);
        }
        if rule == AS_DESIGNED
            && let Some(differences) = sweep.design_differences()
        {
            return print_report(&format!("{differences}\n{found}"));
        }
        sweep.ends_at = EndsAt::Finding(rule.to_owned());
        sweep.print_headline();
        progress.tell("preparing: listing the faults");
        let before_search = progress.elapsed();
        let mut outcome = sweep.run_with(|done| {
            let elapsed = progress.elapsed().saturating_sub(before_search);
            progress.tell(progress_line(done, sweep.run_count(), elapsed));
        });
        progress.tell(SHRINKING);
        let summary = summary(&Results::of(&outcome));
        outcome.failures.retain(|failure| failure.finding.class() == rule);
        assert!(!outcome.failures.is_empty(), "no run breaks {}\n{summary}", one_line(rule));
        if let Some(example) = examples(&outcome).first() {
            let saved = &example.shown.saved;
            let (_, again) = instructions(saved, saved.save(&plan_directory));
            println!("{}", terminal::example(example, &outcome, &again, Page::default()));
        }
        print_report(&format!("{summary}\n{found}"));
    }

    /// The plans of other names. Those that this sweep of this test has saved get its system's name on request.
    fn skip_or_adopt_plans(&self, shard: Option<Shard>) -> Result<SkippedPlans, PlanError> {
        let test = test_command();
        let mend_command = |_: &Path, saved: &SavedPlan| {
            (saved.test_command() == Some(&test)).then(|| format!("{UPDATE}=1 {test}"))
        };
        let mut skipped = self.skipped_plans_in(shard, &mend_command)?;
        if is_set(UPDATE) {
            for plan in skipped.renamed.drain(..) {
                SavedPlan::rename_system(&plan.file, &self.system.name())?;
            }
        }
        Ok(skipped)
    }

    /// Creates the empty result file of a shard. If the test dies, a merge must not find an old result.
    fn clear_result_file(&self, shard: Shard) -> PathBuf {
        let root = std::env::var_os(SHARD_RESULTS)
            .map_or_else(|| cargo::target_directory().join("holdover/shards"), PathBuf::from);
        let executable = std::env::current_exe().unwrap_or_default();
        // Cargo's hash in this name separates the tests of different packages.
        let target = executable.file_stem().unwrap_or_default().to_string_lossy();
        let test =
            format!("{target}.{}.{}", thread::current().name().unwrap_or_default(), SWEEPS.get());
        let directory = root.join(report_name(&test, &self.system.name()));
        let file = directory.join(shard.file_name());
        let created = fs::create_dir_all(&directory).and_then(|()| fs::write(&file, ""));
        created
            .unwrap_or_else(|error| fail(format!("{SHARD_RESULTS}: {}: {error}", file.display())));
        file
    }

    fn print_headline(&self) {
        println!("{}", terminal::headline(self));
        if is_verbose() {
            println!("{}", terminal::parameters(self));
        }
    }

    /// Applies `HOLDOVER_SEED` and `HOLDOVER_SEEDS`.
    fn with_overrides(self) -> Self {
        let runs = self.seeds.end - self.seeds.start;
        match from_environment() {
            Ok(Some(asked)) if asked.runs() < runs => {
                Self { required: BTreeSet::new(), ..self.asked(asked) }
            }
            Ok(Some(asked)) => self.asked(asked),
            Ok(None) => self,
            Err(error) => panic!("{error}"),
        }
    }

    /// Replays a saved plan, and panics with a report if it fails.
    #[track_caller]
    fn assert_replays(&self, file: &Path) {
        let saved = SavedPlan::load(file);
        let is_skipped = match std::env::var(REPLAY_SWEEP).map(|number| number.parse::<u32>()) {
            Ok(Ok(selected @ 1..)) => selected != SWEEPS.get(),
            Ok(_) => fail(format!("{REPLAY_SWEEP}: expected a number, counting from 1")),
            // The first sweep has already replayed the plan, or rejected it.
            Err(_) => {
                SWEEPS.get() > 1
                    && saved.as_ref().is_ok_and(|saved| saved.system != self.system.name())
            }
        };
        if is_skipped {
            return println!("skipped sweep {}: {REPLAY} is for another sweep", SWEEPS.get());
        }
        let shown = saved.and_then(|saved| {
            self.system.is_of(&file.display().to_string(), &saved)?;
            replay_with(&self.system, saved, self.hosts, self.hang_after)
        });
        let mut shown = shown.unwrap_or_else(|error| fail(format!("{REPLAY}: {error}")));
        let is_accepted =
            shown.review_outcomes(&self.answer_file()).unwrap_or_else(|error| fail(error));
        let report_text = terminal::replay(&self.system, &shown, Some(file), Page::default());
        let report_text = report_text + &self.write_timeline(&shown);
        assert!(
            shown.run.finding.is_none()
                && shown.divergence.is_none()
                && !shown.is_stale()
                && is_accepted,
            "{report_text}"
        );
        println!("{report_text}");
    }

    /// Writes the HTML timeline if requested, and returns a line with its path.
    fn write_timeline(&self, shown: &Shown) -> String {
        let Some(directory) = std::env::var_os(HTML) else { return String::new() };
        let trace = match explanation::trace(self, shown) {
            Ok(trace) => trace,
            Err(error) => return printable(&format!("no timeline: {error}\n")),
        };
        match html::save(Path::new(&directory), &trace) {
            Ok(file) => format!("timeline: {}\n", file.display()),
            Err(error) => {
                format!("no timeline: {HTML}={}: {error}\n", Path::new(&directory).display())
            }
        }
    }

    /// Writes JUnit XML and GitHub annotations if requested.
    fn record(
        &self,
        cases: impl FnOnce() -> Vec<Case>,
        job_report: impl FnOnce(&[Case]) -> JobReport,
    ) {
        let directory = std::env::var_os(JUNIT).map(PathBuf::from);
        if directory.is_none() && !annotation::are_wanted() {
            return; // Explaining a failure costs extra runs.
        }
        let cases = cases();
        if annotation::are_wanted() {
            let report = job_report(&cases);
            print!("{}", report.annotations());
            // A suite may have hundreds of sweeps that pass.
            if let Some(Err(error)) = report.has_failure().then(|| report.append_summary()) {
                println!("no job summary: {error}");
            }
        }
        let Some(directory) = directory else { return };
        let name =
            report_name(thread::current().name().unwrap_or_default(), &self.system.name()) + ".xml";
        let written = fs::create_dir_all(&directory)
            .and_then(|()| atomic::write(&directory.join(&name), &junit::xml(&cases)));
        written.unwrap_or_else(|error| panic!("{JUNIT}: {}: {error}", directory.display()));
    }

    /// The directory in which failing plans are saved.
    fn plan_directory(&self) -> PathBuf {
        let named = self.corpus.clone();
        directory::choose(Some(&named.unwrap_or_else(default_plan_directory)))
    }
}

fn default_plan_directory() -> PathBuf {
    cargo::target_directory().join("holdover")
}

/// Returns the path of a plan that has been saved, and the instructions for replaying it.
fn instructions(saved: &SavedPlan, file: Result<PathBuf, PlanError>) -> (PathBuf, String) {
    match file {
        Ok(file) => {
            let again = format!("saved as {}\n{}", file.display(), replay_line(&file));
            (file, again)
        }
        // Print the plan so that it is not lost.
        Err(error @ PlanError::File { .. }) => {
            let plan = saved.to_toml();
            let again = format!("not saved: {error}\nreplay with: {REPLAY}=FILE; FILE is\n{plan}");
            (PathBuf::new(), again)
        }
        Err(error) => (PathBuf::new(), format!("not saved: {error}")),
    }
}

fn replay_line(file: &Path) -> String {
    format!("replay with: {}", replay_command(file))
}

/// The shell command that replays a saved plan in the current test.
fn replay_command(file: &Path) -> String {
    let file = one_line(&shell_word(&file.to_string_lossy()));
    format!("{REPLAY}={file} {}", test_command())
}

/// The shell command that runs the current test, and selects its current sweep for a replay.
fn test_command() -> String {
    let mut arguments = vec!["cargo".to_owned(), "test".to_owned()];
    arguments.extend(cargo::test_arguments());
    if let Some(test) = test_name() {
        arguments.extend(["--".into(), "--exact".into(), test]);
        if std::env::args_os().any(|flag| flag == "--ignored" || flag == "--include-ignored") {
            arguments.push("--include-ignored".into());
        }
    }
    let mut words = Vec::new();
    if SWEEPS.get() > 1 {
        words.push(format!("{REPLAY_SWEEP}={}", SWEEPS.get()));
    }
    words.extend(arguments.iter().map(|argument| shell_word(argument)));
    one_line(&words.join(" "))
}

/// A name that had to be shortened or sanitised gets a hash, so that reports do not collide.
fn report_name(test: &str, system: &str) -> String {
    const NAME_BYTES_MAX: usize = 240;
    let name = format!("{}-{system}", test.replace("::", "."));
    let is_portable = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    if is_portable && name.len() <= NAME_BYTES_MAX {
        return name;
    }
    let hash = hex::encode(&Sha256::digest(&name)[..4]);
    format!("{}-{}-{hash}", file_stem(test), file_stem(system))
}

/// Panics with an error that may quote user-supplied text.
fn fail(error: impl std::fmt::Display) -> ! {
    panic!("{}", printable(&error.to_string()))
}
