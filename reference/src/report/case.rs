//! Results of `check`, `rollout` and `zoo` as test cases for CI.

use holdover_harness::report::case::{Came, Case};
use holdover_model::check::rollout::Rollout;
use holdover_model::check::{Counterexample, Judgement, RuleStatus, RuleVerdict, RuleVerdicts};

use crate::zoo::Specimen;

/// Returns one case per invariant, and one for whether the search finished.
pub fn of_rules(found: &RuleVerdicts) -> Vec<Case> {
    rule_cases(&format!("{}.check", found.first.design), &found.rules, found.first.verdict)
}

/// Returns a case for the order of a rollout, and those of [`of_rules`] for its safe orders.
pub fn of_rollout(found: &Rollout) -> Vec<Case> {
    let group = format!("{}.rollout", found.new.design);
    let why = super::rollout::headline(found);
    let came = match found.verdict {
        Judgement::Safe => Came::Passed,
        Judgement::Violated => {
            Came::Failed { why, text: super::rollout::rollout(found), file: None }
        }
        Judgement::NotExhausted => Came::Skipped { why },
    };
    let meaning = "The planned order is safe or, without one, every order is.";
    let mut cases = vec![Case::new(&group, "order", meaning, came)];
    cases.extend(rule_cases(&group, &found.rules, found.verdict));
    cases
}

fn rule_cases(group: &str, rules: &[RuleVerdict], judgement: Judgement) -> Vec<Case> {
    let cases = rules.iter().map(|RuleVerdict { rule, status, .. }| {
        let came = match status {
            RuleStatus::Holds => Came::Passed,
            RuleStatus::Broken(failure) => failed(&failure.counterexample),
            RuleStatus::NotChecked(reason) => Came::Skipped { why: reason.to_string() },
            other => Came::Skipped { why: other.as_str().into() },
        };
        Case::new(group, rule.as_str(), rule.holds_when(), came)
    });
    cases.chain([exhausted(group, judgement)]).collect()
}

fn failed(found: &Counterexample) -> Came {
    Came::Failed { why: found.violation.explanation.clone(), text: found.to_string(), file: None }
}

fn exhausted(group: &str, judgement: Judgement) -> Case {
    let came = match judgement {
        Judgement::NotExhausted => Came::failed("the search did not exhaust its bounds"),
        _ => Came::Passed,
    };
    Case::new(group, "exhausted", "The search exhausts its bounds or finds a violation.", came)
}

/// Returns one case per design, which passes if the verdict is the expected one.
pub fn of_zoo(specimens: &[Specimen]) -> Vec<Case> {
    let case = |specimen: &Specimen| {
        let expected = specimen.expected.first().map_or("safe", |invariant| invariant.as_str());
        let came = if specimen.agrees {
            Came::Passed
        } else {
            Came::failed(format!("expected {expected}, found {}", specimen.found))
        };
        Case::new("zoo", &specimen.design, &format!("The expected result is {expected}."), came)
    };
    specimens.iter().map(case).collect()
}
