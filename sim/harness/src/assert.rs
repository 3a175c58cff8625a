//! A sweep in a test: what it prints, how it fails, and how its failure is seen again.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use crate::plan::{PlanError, SavedPlan};
use crate::report::case::{self, Case};
use crate::report::{Page, annotation, explanation, html, junit, terminal};
use crate::shrink::Effort;
use crate::sweep::{EndsAt, Shown, Sweep, from_environment, replay_with};
use crate::trace::Trace;

/// How much a failing test spends on making its failure small.
const SHRINKS_WITH: Effort = Effort { runs_max: 2_000, within: Duration::from_secs(10) };

/// The saved plan that is to be run, and nothing else.
const REPLAY: &str = "HOLDOVER_REPLAY";

/// The folder into which a page is written with the timeline of what failed.
const HTML: &str = "HOLDOVER_HTML";
/// The folder into which each test writes what came of its rules and situations.
const JUNIT: &str = "HOLDOVER_JUNIT";

impl Sweep {
    /// Runs its corpus and all its runs, and panics with a report if one fails.
    ///
    /// What fails is made small and saved: in the [corpus](Self::corpus), if there is one, so that it is
    /// tried first from then on, and otherwise in a folder for temporary files. The report ends with the
    /// command that runs it again.
    ///
    /// `HOLDOVER_REPLAY=FILE` runs one saved plan and nothing else. `HOLDOVER_SEEDS` (`N` or `A..B`) runs
    /// others than the test says, `HOLDOVER_SEED` a single one. Fewer than asked for here do not have to
    /// reach what is required. `HOLDOVER_HTML=DIR` has the timeline of what fails, or is
    /// replayed, written there as a page for the browser.
    ///
    /// `HOLDOVER_JUNIT=DIR` writes what came of each rule, situation and saved plan into a file there, in
    /// the format that build servers take for the results of tests: one for each test and system. In a
    /// workflow of GitHub, failures are annotations as well.
    ///
    /// ```
    /// let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// shop.sweep().runs(10).assert_holds();
    /// ```
    ///
    /// # Panics
    ///
    /// When a run fails or diverges, when a required situation is not reached, when one of the variables
    /// cannot be read, or a plan of the corpus cannot.
    pub fn assert_holds(self) {
        if let Some(file) = std::env::var_os(REPLAY) {
            return self.assert_replays(Path::new(&file));
        }
        let sweep = self.heeding_variables();
        println!("{}", terminal::headline(&sweep));
        let replayed = sweep.replay_corpus().unwrap_or_else(|error| panic!("{error}"));
        if let Some(failed) = replayed.iter().find(|replayed| replayed.has_failed()) {
            let file = Some(&*failed.file);
            let shown = terminal::replay(&sweep.system, &failed.shown, file, Page::default());
            let page = sweep.draw(&failed.shown);
            sweep.record(|| case::of_corpus(&replayed, |one| !one.has_failed()));
            panic!("FAILED on what failed before\n{shown}{page}{}", again(&failed.file));
        }
        let outcome = sweep.run();
        let mut example = None;
        // A run that is another one each time cannot be made small.
        if outcome.divergences.is_empty() {
            example = outcome.examples(Some(SHRINKS_WITH), &mut |_| ()).into_iter().next();
        }
        let kept = example.map(|example| {
            let (file, again) = sweep.keep(&example.shown.saved);
            ((example, file), again)
        });
        let examples = kept.as_ref().map(|(example, _)| std::slice::from_ref(example));
        sweep.record(|| case::of_sweep(&outcome, &replayed, examples.unwrap_or_default()));
        if let Some(divergence) = outcome.divergences.first() {
            panic!("{divergence}\n{}", terminal::summary(&outcome));
        }
        if let Some(((example, _), again)) = &kept {
            let told = terminal::example(example, &outcome, again, Page::default());
            panic!("{told}\n{}{}", sweep.draw(&example.shown), terminal::summary(&outcome));
        }
        let summary = terminal::summary(&outcome);
        assert!(outcome.holds(), "{summary}");
        println!("{summary}");
    }

    /// The opposite, for what is known to be wrong: panics unless a run breaks this rule.
    ///
    /// A test that says so can tell when a mistake is gone, and that the sweep beside it, which
    /// [holds](Self::assert_holds), would have noticed. Where the [corpus](Self::corpus) has plans of this finding, each
    /// has to show it again, and that is enough. Otherwise it is looked for: the first run that breaks the rule ends the
    /// sweep, and is made small, printed and saved there. The same variables are heeded.
    ///
    /// ```
    /// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// shop.sweep().runs(10).assert_finds("client-succeeds");
    /// ```
    ///
    /// # Panics
    ///
    /// When no run breaks the rule, when a saved plan does not any more, or cannot be read.
    pub fn assert_finds(self, rule: &str) {
        if let Some(file) = std::env::var_os(REPLAY) {
            return self.assert_replays(Path::new(&file));
        }
        let mut sweep = self.heeding_variables();
        let mut saved = sweep.replay_corpus().unwrap_or_else(|error| panic!("{error}"));
        saved.retain(|replayed| replayed.shown.saved.expected.finding == rule);
        for replayed in &saved {
            let (file, again) = (replayed.file.display(), again(&replayed.file));
            assert!(
                replayed.standing().is_refound(),
                "{file} does not break {rule} any more\n{again}"
            );
            println!("{file} breaks {rule}\n{again}");
        }
        if !saved.is_empty() {
            return;
        }
        sweep.ends_at = EndsAt::Finding(rule.to_owned());
        println!("{}", terminal::headline(&sweep));
        let mut outcome = sweep.run();
        let summary = terminal::summary(&outcome);
        outcome.failures.retain(|failure| failure.finding.class() == rule);
        assert!(!outcome.failures.is_empty(), "no run breaks {rule}\n{summary}");
        if let Some(example) = outcome.examples(Some(SHRINKS_WITH), &mut |_| ()).first() {
            let (_, again) = sweep.keep(&example.shown.saved);
            println!("{}", terminal::example(example, &outcome, &again, Page::default()));
        }
        println!("{summary}");
    }

    /// With the runs that the environment asks for, if it does.
    fn heeding_variables(self) -> Self {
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

    /// Runs a saved plan, and panics with what it shows if that is a failure.
    fn assert_replays(&self, file: &Path) {
        let shown = SavedPlan::load(file).and_then(|saved| {
            self.system.is_of(&file.display().to_string(), &saved)?;
            replay_with(&self.system, saved, self.hosts, self.hang_after)
        });
        let shown = shown.unwrap_or_else(|error| panic!("{REPLAY}: {error}"));
        let told = terminal::replay(&self.system, &shown, Some(file), Page::default());
        let told = told + &self.draw(&shown);
        assert!(shown.run.finding.is_none() && shown.divergence.is_none(), "{told}");
        println!("{told}");
    }

    /// Writes the timeline of a run as a page, if that is wanted; says where.
    fn draw(&self, shown: &Shown) -> String {
        let Some(folder) = std::env::var_os(HTML) else { return String::new() };
        let (hosts, plan) = (self.hosts, shown.saved.plan.clone());
        let trace =
            Trace::prepared(&self.system, &shown.saved.plan, self.hang_after, move |world| {
                hosts(world, &plan);
            });
        let trace = match trace {
            Ok(trace) => Trace { explanation: explanation::of(&self.system, shown), ..trace },
            Err(error) => return format!("no timeline: {error}\n"),
        };
        match html::save(Path::new(&folder), &trace) {
            Ok(file) => format!("timeline: {}\n", file.display()),
            Err(error) => {
                format!("no timeline: {HTML}={}: {error}\n", Path::new(&folder).display())
            }
        }
    }

    /// Writes down what came of each case, where somebody wants that.
    fn record(&self, cases: impl FnOnce() -> Vec<Case>) {
        let folder = std::env::var_os(JUNIT).map(PathBuf::from);
        if folder.is_none() && !annotation::are_wanted() {
            return; // To tell of a failure takes runs of its own.
        }
        let cases = cases();
        if annotation::are_wanted() {
            print!("{}", annotation::lines(&cases));
        }
        let Some(folder) = folder else { return };
        let thread = thread::current();
        let test = thread.name().unwrap_or_default().replace("::", ".");
        let name = format!("{test}-{}.xml", self.system.name()).replace(['/', '\\', ':'], "-");
        let written = fs::create_dir_all(&folder)
            .and_then(|()| fs::write(folder.join(&name), junit::xml(&cases)));
        written.unwrap_or_else(|error| panic!("{JUNIT}: {}: {error}", folder.display()));
    }

    /// Saves what failed; says where, and how it is run again.
    fn keep(&self, saved: &SavedPlan) -> (PathBuf, String) {
        let folder = self.corpus.clone().unwrap_or_else(|| std::env::temp_dir().join("holdover"));
        match saved.save(&folder) {
            Ok(file) => {
                let again = format!("saved as {}\n{}", file.display(), again(&file));
                (file, again)
            }
            // What cannot be kept is at least shown.
            Err(error @ PlanError::File { .. }) => {
                let plan = saved.to_toml();
                let again =
                    format!("not saved: {error}\nreplay with: {REPLAY}=FILE; FILE is\n{plan}");
                (PathBuf::new(), again)
            }
            Err(error) => (PathBuf::new(), format!("not saved: {error}")),
        }
    }
}

/// The command that runs a saved plan with this test.
fn again(file: &Path) -> String {
    // A test has a thread of its own, which has its name.
    let thread = thread::current();
    let test = thread.name().filter(|name| *name != "main").unwrap_or_default();
    format!("replay with: {REPLAY}={} cargo test {test}", file.display()).trim_end().to_owned()
}
