//! Results as test cases, for CI systems.
//!
//! Each rule, situation, saved plan and acceptance row is a case. Case names are stable across
//! runs, so CI can track their history.

use std::path::{Path, PathBuf};

use holdover_events::text::printable_json;
use serde::Serialize;

use super::databases::{self, LeftOut};
use super::unchecked_plans;
use super::{Page, core_faults};
use crate::accept::{Status, Table};
use crate::count::counted;
use crate::rule::{AS_DESIGNED, Demand};
use crate::run::{FailureSite, Finding};
use crate::stand_in::DefaultRule;
use crate::sweep::records::{FailureRecord, ReplayRecord};
use crate::sweep::verdict::{INACTIVE, ONLY_FALLIBLE_CLIENTS};
use crate::sweep::{PlanStatus, Replayed, Results};

/// The result of one check.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Case {
    /// The suite, such as `shop.rules`.
    pub group: String,
    /// The stable name of the case.
    pub name: String,
    /// A one-sentence description.
    pub meaning: String,
    /// The status.
    #[serde(flatten)]
    pub came: Came,
}

/// The status of a case.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(tag = "came", rename_all = "kebab-case")]
#[doc(alias = "CaseStatus")]
pub enum Came {
    /// The check passed.
    Passed,
    /// No run exercised the check.
    Skipped {
        /// The reason.
        why: String,
    },
    /// The check failed.
    Failed {
        /// A one-sentence summary.
        why: String,
        /// The full report.
        text: String,
        /// The saved plan that reproduces the failure.
        file: Option<PathBuf>,
    },
}

impl Came {
    /// A failure with a summary only.
    pub fn failed(why: impl Into<String>) -> Self {
        Self::Failed { why: why.into(), text: String::new(), file: None }
    }

    /// Returns `passed`, `skipped` or `failed`.
    pub fn as_str(&self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Skipped { .. } => "skipped",
            Self::Failed { .. } => "failed",
        }
    }
}

impl Case {
    /// Creates a case.
    pub fn new(group: &str, name: &str, meaning: &str, came: Came) -> Self {
        Self { group: group.into(), name: name.into(), meaning: meaning.into(), came }
    }

    /// Formats cases as JSON Lines.
    pub fn json_lines(cases: &[Self]) -> String {
        let line = |case| serde_json::to_string(case).expect("a case is plain data") + "\n";
        printable_json(&cases.iter().map(line).collect::<String>())
    }
}

/// The cases of a sweep: its saved plans, rules and situations.
#[doc(hidden)]
pub fn of_results(results: &Results) -> Vec<Case> {
    let name = &results.definition.system;
    let mut cases: Vec<_> =
        results.corpus.iter().map(|one| of_replay(one, !one.has_failed)).collect();
    cases.extend(results.renamed_plans.iter().map(|plan| {
        let text =
            [unchecked_plans::mending(plan), unchecked_plans::retirement(&plan.file)].join("\n");
        let came = Came::Failed {
            why: unchecked_plans::reason(plan),
            text,
            file: Some(plan.file.clone()),
        };
        let stem = plan.file.file_stem().unwrap_or_default().to_string_lossy();
        Case::new(&format!("{name}.saved-plans"), &stem, "", came)
    }));
    cases.extend(of_rules(results, &format!("{name}.rules")));
    if let Some(why) = results.cut_off_check() {
        let meaning = "The test can see all that it checks.";
        cases.push(Case::new(
            &format!("{name}.rules"),
            "statics-are-seen",
            meaning,
            Came::failed(why),
        ));
    }
    if let Some(review) = results.deciding_review() {
        let group = format!("{name}.outcomes");
        let bugs = review.bugs.iter().map(|bug| (bug, "BUG", "it is marked as a bug"));
        let open = review.open.iter().map(|open| (open, "REVIEW", "it needs review"));
        cases.extend(bugs.chain(open).map(|(outcome, heading, why)| {
            let came = Came::Failed { why: why.into(), text: outcome.text(heading), file: None };
            Case::new(&group, &format!("outcome {}", outcome.id()), "", came)
        }));
    }
    if results.is_strict && results.decides_coverage() {
        let meaning = "The chosen sites are finished, and nothing else withholds HOLDS.";
        let came = results.strict_shortfall().map_or(Came::Passed, Came::failed);
        cases.push(Case::new(&format!("{name}.rules"), "nothing-is-left-open", meaning, came));
    }
    cases.extend(results.definition.blind_spots.iter().chain(&results.late_blind_spots()).map(
        |spot| {
            let why = spot.note(results.definition.interface);
            Case::new(&format!("{name}.blind-spots"), &spot.title(), "", Came::Skipped { why })
        },
    ));
    for LeftOut { host, name: part, reason } in databases::left_out(results) {
        let title = part.map_or(host.into(), |part| format!("{part} on {host}"));
        cases.push(Case::new(
            &format!("{name}.left-out"),
            &title,
            "",
            Came::Skipped { why: reason },
        ));
    }
    let group = format!("{name}.situations");
    let missing = results.missing();
    let meaning = |name: &str| results.definition.situations.get(name).map_or("", String::as_str);
    cases.extend(results.counts.situations.iter().map(|reached| {
        let came = match reached.runs {
            0 if missing.contains(&&*reached.name) => {
                Came::failed("no run reached this required situation")
            }
            0 => Came::Skipped { why: "no run reached it".into() },
            _ => Came::Passed,
        };
        Case::new(&group, &reached.name, meaning(&reached.name), came)
    }));
    let is_unknown = |name: &&&str| results.counts.situations.of(name).is_none();
    cases.extend(missing.iter().filter(is_unknown).map(|name| {
        Case::new(&group, name, "", Came::failed("this required situation is not defined"))
    }));
    cases
}

fn of_rules(results: &Results, group: &str) -> Vec<Case> {
    let mut rules = results.definition.rules.clone();
    for rule in results.own_rules().into_iter().filter_map(DefaultRule::named) {
        if rules.iter().all(|(name, _)| name != rule.name()) {
            rules.push((rule.name().into(), rule.meaning().into()));
        }
    }
    // A system file does not declare the built-in invariants.
    for rule in [results.blind_rules(), results.awaited_witnesses()].concat() {
        if rules.iter().all(|(name, _)| name != rule) {
            rules.push((rule.into(), String::new()));
        }
    }
    // An `ensure!` check becomes known only when it fails.
    for failure in results.first_failures() {
        if rules.iter().all(|(name, _)| *name != failure.finding) {
            rules.push((failure.finding.clone(), String::new()));
        }
    }
    let mut cases: Vec<_> = rules
        .iter()
        .map(|(name, meaning)| Case::new(group, name, meaning, rule_status(results, name)))
        .collect();
    // The rule's own case has its first failure, and keeps its name whatever the sites are.
    let is_further =
        |bug: &&FailureRecord| results.first_failures().all(|first| first.run != bug.run);
    cases.extend(results.bugs().filter(is_further).map(|bug| {
        let site = results.failure_site(bug.run).map_or("no site".into(), FailureSite::to_string);
        Case::new(group, &format!("{} at {site}", bug.finding), "", failure_status(results, bug))
    }));
    cases.extend(results.known().map(|(known, runs)| {
        let why = match runs {
            0 => "it matched nothing".into(),
            runs => format!("accepted in {}: {}", counted(runs, "run"), known.reason),
        };
        Case::new(group, &format!("known failure of {known}"), "", Came::Skipped { why })
    }));
    if results.definition.checks_determinism || !results.divergences.is_empty() {
        let meaning = "Every plan replays deterministically.";
        let came = results.divergences.first().map_or(Came::Passed, |(_, first)| Came::Failed {
            why: first.explanation.clone(),
            text: results.divergence_report().unwrap_or_default(),
            file: None,
        });
        cases.push(Case::new(group, "repeatable", meaning, came));
    }
    let otherwise = if results.counts.runs == 0 && results.has_failed_replay() {
        Came::Skipped { why: "a saved plan failed before the first run".into() }
    } else {
        Came::Passed
    };
    let came = if results.is_idle() {
        Came::failed("no fault was injected in any run")
    } else {
        otherwise.clone()
    };
    cases.push(Case::new(group, "faults-strike", "At least one run has a fault.", came));
    let came = if results.is_inactive() { Came::failed(INACTIVE) } else { otherwise };
    cases.push(Case::new(
        group,
        "system-is-active",
        "Some run has an event, traffic or an assertion.",
        came,
    ));
    if let Some(tried) = core_faults::core_faults(results) {
        let why = format!("the search is partial: it tried {tried}");
        let came = match results.untried() {
            0 => Came::Passed,
            _ if results.misses_depth() => Came::failed(why),
            _ => Came::Skipped { why },
        };
        cases.push(Case::new(group, "core-faults-are-tried", "Every core fault is tried.", came));
    }
    if results.checks_nothing() {
        let came = Came::failed(ONLY_FALLIBLE_CLIENTS);
        cases.push(Case::new(group, "something-is-checked", "A run with a fault can fail.", came));
    }
    let mut gaps = results.shard_problems.clone();
    if results.was_interrupted() {
        gaps.push(results.panic().unwrap_or("the sweep was interrupted").into());
    }
    gaps.extend(results.source_change());
    if !gaps.is_empty() {
        cases.push(Case::new(
            group,
            "sweep-is-complete",
            "Every run is counted once.",
            Came::failed(gaps.join("; ")),
        ));
    }
    cases
}

fn rule_status(results: &Results, name: &str) -> Came {
    let Some(failure) = results.failures.iter().find(|failure| failure.finding == name) else {
        if name == AS_DESIGNED
            && let Some(why) = results.design_problems()
        {
            return Came::failed(why);
        }
        if let Some(why) = results.known_of(name) {
            return Came::Skipped { why };
        }
        let Some(reason) = results.withheld_reason(name) else { return Came::Passed };
        let why = format!("not checked, because {reason}");
        let is_required = results.unchecked_required_rules().contains(&name);
        return if is_required { Came::failed(why) } else { Came::Skipped { why } };
    };
    failure_status(results, failure)
}

fn failure_status(results: &Results, failure: &FailureRecord) -> Came {
    let class = results.classes.iter().find(|class| {
        class.class.finding == failure.finding
            && results.failure_site(class.run) == results.failure_site(failure.run)
    });
    let text =
        class.map(|class| results.class_report(class, "", Page::default()).trim_end().to_owned());
    Came::Failed {
        why: failure.explanation.clone(),
        text: text.unwrap_or_default(),
        file: class.and_then(|class| class.file.clone()),
    }
}

/// The cases of replayed plans. `is_right` decides which of them pass.
pub fn of_corpus(replayed: &[Replayed], is_right: impl Fn(&Replayed) -> bool) -> Vec<Case> {
    replayed.iter().map(|one| of_replay(&ReplayRecord::of(one), is_right(one))).collect()
}

fn of_replay(replay: &ReplayRecord, is_right: bool) -> Case {
    let ReplayRecord { file, system, expected, description, report, .. } = replay;
    let came = match &replay.examination {
        _ if !is_right => Came::Failed {
            why: description.clone(),
            text: report.clone(),
            file: Some(file.clone()),
        },
        Some(examined) if examined.status == PlanStatus::Stale => Came::Failed {
            why: examined.to_string(),
            text: unchecked_plans::retirement(file),
            file: Some(file.clone()),
        },
        Some(examined) if examined.status == PlanStatus::Known => {
            Came::Skipped { why: examined.to_string() }
        }
        _ => Came::Passed,
    };
    let name = file.file_stem().unwrap_or_default().to_string_lossy();
    Case::new(&format!("{system}.saved-plans"), &name, &expected.explanation.to_string(), came)
}

/// The cases of an acceptance table: its rows and the system's rules.
pub fn of_acceptance(table: &Table, saved: &super::accept::Saved) -> Vec<Case> {
    let system = &table.acceptance.sweep.system;
    let name = system.name();
    let row = |judged: &crate::accept::Judged| {
        let file = saved.get(&judged.row.name).map(|file| Path::new(file).to_owned());
        let came = match judged.status {
            Status::Pass => Came::Passed,
            // Every row is required, so an unexercised row must not look like a skipped test.
            Status::NotExercised => Came::failed("no run exercised this row"),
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

#[cfg(test)]
mod tests {

    use super::*;
    use crate::accept::Acceptance;
    use crate::random::Seed;
    use crate::report::case;
    use crate::row::Row;
    use crate::rule::Rule;
    use crate::situation;
    use crate::sweep::Shown;
    use crate::world::Sight;

    #[test]
    fn a_broken_rule_fails_only_its_own_case() {
        let shop = crate::system("shop", |world| world.client("buyer", || async {}));
        let closed =
            || Rule::new("closed", "The shop closes.", ()).at_end(|()| Err("it is open".into()));
        let outcome = shop.rule(closed).sweep().runs(5).run();
        let cases = case::of_results(&Results::of(&outcome));
        let closed = cases.iter().find(|case| case.name == "closed").unwrap();
        assert_eq!((&*closed.group, closed.came.as_str()), ("shop.rules", "failed"));
        assert!(cases.iter().any(|case| case.name == "panic" && case.came == Came::Passed));
    }

    #[test]
    fn a_saved_plan_is_named_after_its_file() {
        let closed = crate::system("shop", |world| {
            world.client("buyer", || async {
                holdover_engine::ensure!("open", false, "it is closed");
            });
        });
        let shown = Shown::of_seed(&closed.sweep(), Seed(7));
        let replayed = [Replayed { file: "seeds/monday.toml".into(), shown }];
        let cases = case::of_corpus(&replayed, |one| one.standing().is_refound());
        assert_eq!((&*cases[0].group, &*cases[0].name), ("shop.saved-plans", "monday"));
    }

    #[test]
    fn a_row_without_evidence_fails() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async { holdover_engine::point("at-the-till").await });
        });
        let comes = situation!("comes", "A buyer comes.", Sight::Point { name: "at-the-till", .. });
        let pays = situation!("pays", "A buyer pays.", Sight::Point { name: "paid", .. });
        let rows =
            vec![Row::new("payment", "A buyer comes to the till", "It is paid", comes, pays)];
        let acceptance = Acceptance { rows, ..Acceptance::new(shop.sweep()).seeds(3) };
        // The buyer reaches the till but never pays.
        let cases = case::of_acceptance(&acceptance.run()?, &std::collections::BTreeMap::new());
        assert_eq!((&*cases[0].name, cases[0].came.as_str()), ("payment", "failed"));
        Ok(())
    }
}
