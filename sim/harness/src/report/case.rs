//! What was looked at, and what came of it, one by one: for machines that keep count of tests.
//!
//! Each rule, situation, saved plan and row of an acceptance table is a case. It has the same name in
//! each run, so that its history can be followed.
//!
//! ```
//! use holdover::report::case::{self, Came};
//! use holdover::rule::Rule;
//!
//! # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
//! let closed = || Rule::new("closed", "The shop closes.", ()).at_end(|()| Err("it is open".into()));
//! let outcome = shop.rule(closed).sweep().runs(5).run();
//! let cases = case::of_sweep(&outcome, &[], &[]);
//! let closed = cases.iter().find(|case| case.name == "closed").unwrap();
//! assert_eq!((&*closed.group, closed.came.as_str()), ("shop.rules", "failed"));
//! assert!(cases.iter().any(|case| case.name == "panic" && case.came == Came::Passed));
//! ```

use std::path::{Path, PathBuf};

use serde::Serialize;

use super::{Page, terminal};
use crate::accept::{Status, Table};
use crate::rule::Demand;
use crate::run::Finding;
use crate::sweep::{Example, Outcome, Replayed};

/// One thing that was looked at.
///
/// ```
/// use holdover::report::case::{Came, Case};
///
/// let case = Case::new("shop.rules", "cheap", "Nothing costs more than 2.00.", Came::Passed);
/// let line = serde_json::to_string(&case)?;
/// assert!(line.starts_with(r#"{"group":"shop.rules","name":"cheap","#));
/// # Ok::<(), serde_json::Error>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Case {
    /// What it belongs to, such as `shop.rules`.
    pub group: String,
    /// Its name, which stays.
    pub name: String,
    /// What it is about, in a sentence.
    pub meaning: String,
    /// What came of it.
    #[serde(flatten)]
    pub came: Came,
}

/// What came of it.
///
/// ```
/// use holdover::report::case::Came;
///
/// let came = Came::Failed { why: "it is open".into(), text: String::new(), file: None };
/// assert_eq!(came.as_str(), "failed");
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(tag = "came", rename_all = "kebab-case")]
pub enum Came {
    /// It is as it should be.
    Passed,
    /// Nothing is known of it, because it never came up.
    Skipped {
        /// What was missing.
        why: String,
    },
    /// It is not.
    Failed {
        /// What was found, in one sentence.
        why: String,
        /// Everything that there is to say about it.
        text: String,
        /// The saved plan that shows it.
        file: Option<PathBuf>,
    },
}

impl Came {
    /// It is not, and this is all that there is to say about it.
    ///
    /// ```
    /// use holdover::report::case::Came;
    ///
    /// assert_eq!(Came::failed("it is open").as_str(), "failed");
    /// ```
    pub fn failed(why: impl Into<String>) -> Self {
        Self::Failed { why: why.into(), text: String::new(), file: None }
    }

    /// The same in a word.
    ///
    /// ```
    /// use holdover::report::case::Came;
    ///
    /// assert_eq!(Came::Passed.as_str(), "passed");
    /// ```
    pub fn as_str(&self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Skipped { .. } => "skipped",
            Self::Failed { .. } => "failed",
        }
    }
}

impl Case {
    /// A case.
    ///
    /// ```
    /// use holdover::report::case::{Came, Case};
    ///
    /// let case = Case::new("shop.rules", "cheap", "Nothing costs more than 2.00.", Came::Passed);
    /// assert_eq!(case.name, "cheap");
    /// ```
    pub fn new(group: &str, name: &str, meaning: &str, came: Came) -> Self {
        Self { group: group.into(), name: name.into(), meaning: meaning.into(), came }
    }

    /// All of them as JSON, one a line.
    ///
    /// ```
    /// use holdover::report::case::{Came, Case};
    ///
    /// let case = Case::new("shop.rules", "cheap", "Nothing costs more than 2.00.", Came::Passed);
    /// assert_eq!(Case::json_lines(&[case.clone(), case]).lines().count(), 2);
    /// ```
    pub fn json_lines(cases: &[Self]) -> String {
        let line = |case| serde_json::to_string(case).expect("a case is plain data") + "\n";
        cases.iter().map(line).collect()
    }
}

/// The cases of a sweep: what its corpus showed, each rule, each situation. Of its failures there are
/// `examples`, and where each was saved.
///
/// ```
/// use holdover::report::case;
///
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
/// let cases = case::of_sweep(&shop.sweep().runs(5).run(), &[], &[]);
/// assert!(cases.iter().all(|case| case.came.as_str() == "passed"));
/// ```
pub fn of_sweep(
    outcome: &Outcome,
    replayed: &[Replayed],
    examples: &[(Example, PathBuf)],
) -> Vec<Case> {
    let name = outcome.sweep.system.name();
    let mut cases = of_corpus(replayed, |one| !one.has_failed());
    cases.extend(of_rules(outcome, &format!("{name}.rules"), examples));
    let group = format!("{name}.situations");
    let missing = outcome.missing();
    let meaning = |name: &str| {
        let of_name = outcome.sweep.situations.iter().find(|one| one.name() == name);
        of_name.map_or("", |one| one.meaning())
    };
    cases.extend(outcome.tally.iter().map(|reached| {
        let came = match reached.runs {
            0 if missing.contains(&&*reached.name) => {
                Came::failed("it is required, and no run reached it")
            }
            0 => Came::Skipped { why: "no run reached it".into() },
            _ => Came::Passed,
        };
        Case::new(&group, &reached.name, meaning(&reached.name), came)
    }));
    let is_unknown = |name: &&&str| outcome.tally.of(name).is_none();
    cases.extend(missing.iter().filter(is_unknown).map(|name| {
        Case::new(&group, name, "", Came::failed("it is required, but no situation is called so"))
    }));
    cases
}

fn of_rules(outcome: &Outcome, group: &str, examples: &[(Example, PathBuf)]) -> Vec<Case> {
    let system = &outcome.sweep.system;
    let rules = system.rules(&system.simplest()).unwrap_or_default();
    let heard: Vec<_> = rules.heard().into_iter().map(|(what, _)| what).collect();
    let mut demands = Finding::demanded(system, &system.simplest());
    // What is said where it has to hold is known only once it does not.
    for failure in outcome.first_of_each_class() {
        let name = failure.finding.class();
        if demands.iter().all(|demand| demand.name != name) {
            demands.push(Demand { name: name.into(), meaning: String::new() });
        }
    }
    let came = |name: &str| {
        let is_it = |finding: &Finding| finding.class() == name;
        let Some(failure) = outcome.failures.iter().find(|failure| is_it(&failure.finding)) else {
            let prefix = format!("{name}: ");
            let mut of_it = heard.iter().filter(|what| what.starts_with(&prefix)).peekable();
            let is_unheard =
                of_it.peek().is_some() && of_it.all(|what| outcome.unheard.contains(what));
            let why = "no event that it is about ever came";
            return match is_unheard {
                true if outcome.is_silent() => Came::failed(why),
                true => Came::Skipped { why: why.to_owned() },
                false => Came::Passed,
            };
        };
        let example = examples.iter().find(|(example, _)| example.class.finding == name);
        let why = failure.finding.explanation();
        // What could not be saved has no name.
        let file = example.map(|(_, file)| file.clone()).filter(|file| *file != Path::new(""));
        let text = example.map(|(example, _)| {
            terminal::example(example, outcome, "", Page::default()).trim_end().to_owned()
        });
        Came::Failed { why, text: text.unwrap_or_default(), file }
    };
    let mut cases: Vec<_> = demands
        .iter()
        .map(|demand| Case::new(group, &demand.name, &demand.meaning, came(&demand.name)))
        .collect();
    if outcome.sweep.checks_determinism || !outcome.divergences.is_empty() {
        let meaning = "Each plan gives the same run each time.";
        let came = outcome.divergences.first().map_or(Came::Passed, |first| Came::Failed {
            why: first.to_string(),
            text: terminal::diverges(first),
            file: None,
        });
        cases.push(Case::new(group, "repeatable", meaning, came));
    }
    let came =
        if outcome.is_idle() { Came::failed("no fault struck in any run") } else { Came::Passed };
    cases.push(Case::new(group, "faults-strike", "Something goes wrong in some run.", came));
    cases
}

/// The cases of saved plans that were run again; `is_right` says which of them are as they should be.
///
/// ```
/// use holdover::report::case;
/// # use holdover::{random::Seed, sweep::{Replayed, Shown}};
/// # let closed = holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::ensure!("open", false, "it is closed") });
/// # });
/// # let shown = Shown::of_seed(&closed.sweep(), Seed(7));
/// let replayed = [Replayed { file: "seeds/monday.toml".into(), shown }];
/// let cases = case::of_corpus(&replayed, |one| one.standing().is_refound());
/// assert_eq!((&*cases[0].group, &*cases[0].name), ("shop.saved-plans", "monday"));
/// ```
pub fn of_corpus(replayed: &[Replayed], is_right: impl Fn(&Replayed) -> bool) -> Vec<Case> {
    let case = |one: &Replayed| {
        let name = one.file.file_stem().unwrap_or_default().to_string_lossy();
        let (expected, found) = (&one.shown.saved.expected, one.shown.found());
        let came = if is_right(one) {
            Came::Passed
        } else {
            let finding = one.shown.run.finding.as_ref();
            let what = finding.map_or_else(|| "all held".into(), Finding::explanation);
            let why = format!(
                "{} ({found}, saved as {}): {what}",
                one.standing().as_str(),
                expected.finding
            );
            Came::Failed { why, text: String::new(), file: Some(one.file.clone()) }
        };
        let group = format!("{}.saved-plans", one.shown.saved.system);
        Case::new(&group, &name, &expected.explanation, came)
    };
    replayed.iter().map(case).collect()
}

/// The cases of an acceptance table: its rows, and what else was found in its runs.
///
/// ```
/// # use holdover::{accept::Acceptance, report::case, row::Row, situation, world::Sight};
/// # let shop = holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::point("at-the-till").await });
/// # });
/// # let comes = situation!("comes", "A buyer comes.", Sight::Point { name: "at-the-till", .. });
/// # let pays = situation!("pays", "A buyer pays.", Sight::Point { name: "paid", .. });
/// # let rows = vec![Row::new("payment", "A buyer comes to the till", "It is paid", comes, pays)];
/// # let acceptance = Acceptance { rows, ..Acceptance::new(shop.sweep()).seeds(3) };
/// // A buyer comes to the till, and never pays.
/// let cases = case::of_acceptance(&acceptance.run()?, &Default::default());
/// assert_eq!((&*cases[0].name, cases[0].came.as_str()), ("payment", "failed"));
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
pub fn of_acceptance(table: &Table, saved: &super::accept::Saved) -> Vec<Case> {
    let system = &table.acceptance.sweep.system;
    let name = system.name();
    let row = |judged: &crate::accept::Judged| {
        let file = saved.get(&judged.row.name).map(|file| Path::new(file).to_owned());
        let came = match judged.status {
            Status::Pass => Came::Passed,
            // What has to be shown and was not is no pass, so it must not look like a test that was
            // left out.
            Status::NotExercised => Came::failed("no run came to it"),
            Status::Fail => {
                let why = judged.wrong.clone().unwrap_or_default();
                Came::Failed { why, text: String::new(), file }
            }
        };
        let meaning = format!("{}: {}", judged.row.step, judged.row.evidence);
        Case::new(&format!("{name}.acceptance"), &judged.row.name, &meaning, came)
    };
    let mut cases: Vec<_> = table.rows.iter().map(row).collect();
    let demands = Finding::demanded(system, &system.simplest());
    cases.extend(demands.iter().map(|Demand { name: rule, meaning }| {
        let first = table.findings.iter().find(|(_, finding)| finding.class() == rule);
        let came = first.map_or(Came::Passed, |(origin, finding)| {
            Came::failed(format!("in {origin}: {}", finding.explanation()))
        });
        Case::new(&format!("{name}.rules"), rule, meaning, came)
    }));
    cases
}
