//! The text report of a check with a verdict for each rule.

use std::fmt::Write;

use holdover_harness::report::count::counted;
use holdover_model::check::{
    Failure, Judgement, RuleStatus, RuleVerdict, RuleVerdicts, Unchecked, Verdict,
};
use holdover_model::invariant::InvariantId;

use super::check::{NOT_EXHAUSTED, searches};

/// Formats the status of each rule, the counterexamples and the searched bounds.
pub fn verdicts(found: &RuleVerdicts) -> String {
    format!("{}: {}\n\n{}", found.first.design, headline(found), details(found))
}

/// Formats everything below the headline.
pub(super) fn details(found: &RuleVerdicts) -> String {
    let mut text = table(&found.rules);
    let is_incomplete = |verdict: &RuleVerdict| {
        matches!(verdict.status, RuleStatus::NotChecked(Unchecked::Incomplete { .. }))
    };
    if found.first.verdict == Judgement::Violated && found.rules.iter().any(is_incomplete) {
        text.push_str("\nto search every bound in full for one rule, use --rule RULE\n");
    }
    for failure in found.broken() {
        let _ = write!(text, "\n{}", counterexample(failure));
    }
    let all = Verdict { bounds: found.searched.clone(), ..found.first.clone() };
    let is_live = *found.status(InvariantId::EveryOperationSettles) == RuleStatus::Holds;
    text + "\nbounds searched\n" + &searches(&all, is_live)
}

pub(super) fn headline(found: &RuleVerdicts) -> String {
    let mut broken = found.broken().map(|failure| failure.counterexample.violation.invariant);
    let is_selection = found.rules.iter().any(is_unselected);
    match (broken.next(), broken.count(), found.first.verdict) {
        (Some(rule), 0, _) => format!("{rule} is broken"),
        (Some(rule), others, _) => {
            format!("{rule} is broken, and {}", counted(others, "other rule"))
        }
        (None, _, Judgement::Safe) if is_selection => {
            "the selected rules hold within these bounds".into()
        }
        (None, _, Judgement::Safe) => "safe within these bounds".into(),
        _ if found.searched.iter().all(|report| report.exhausted) => {
            "NOT CHECKED: these bounds do not exercise a selected rule".into()
        }
        _ => NOT_EXHAUSTED.into(),
    }
}

fn is_unselected(verdict: &RuleVerdict) -> bool {
    verdict.status == RuleStatus::NotChecked(Unchecked::NotSelected)
}

/// Formats one line per selected rule, broken rules first.
pub(super) fn table(rules: &[RuleVerdict]) -> String {
    let mut rows: Vec<_> = rules.iter().filter(|verdict| !is_unselected(verdict)).collect();
    rows.sort_by_key(|verdict| verdict.status.failure().is_none());
    let width = rows.iter().map(|verdict| verdict.rule.as_str().len()).max().unwrap_or(0);
    let mut text = String::new();
    for verdict in rows {
        let (status, detail) = match &verdict.status {
            RuleStatus::Broken(failure) => {
                let protected = rules.iter().find(|other| Some(other.rule) == verdict.protects);
                let steps = counted(failure.counterexample.steps.len(), "step");
                ("BROKEN", steps + &protected.map_or_default(harm))
            }
            RuleStatus::NotChecked(reason) => ("not checked", reason.to_string()),
            status => (status.as_str(), String::new()),
        };
        let line = format!("  {status:11}  {:width$}  {detail}", verdict.rule);
        let _ = writeln!(text, "{}", line.trim_end());
    }
    text
}

/// States whether the harm that a broken precaution should prevent does occur.
pub(super) fn harm(protected: &RuleVerdict) -> String {
    let rule = protected.rule;
    match protected.status {
        RuleStatus::Broken(_) => format!("; for the harm, see {rule}"),
        RuleStatus::Holds => format!("; no harm found: {rule} holds"),
        _ => format!("; harm to {rule} not ruled out"),
    }
}

/// Formats a violation on one line.
pub fn summary(failure: &Failure) -> String {
    let found = &failure.counterexample;
    format!(
        "{} is broken in {}: {}",
        found.violation.invariant,
        counted(found.steps.len(), "step"),
        found.violation.explanation
    )
}

/// Formats a counterexample with its bound.
pub(super) fn counterexample(failure: &Failure) -> String {
    let Failure { counterexample: found, within, .. } = failure;
    let (rule, steps) = (found.violation.invariant, found.steps.len());
    format!("{rule}: the shortest counterexample, {steps} steps\nwithin {within}\n\n{found}\n")
}
