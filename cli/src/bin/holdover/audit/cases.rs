//! An audit as test cases, for `--junit`, `--jsonl` and CI annotations.

use holdover_audit::{Finding, RuleResult, RuleStatus, Verdict};
use holdover_harness::report::case::{Came, Case};

use super::outcome::Outcome;
use super::words;

/// Returns a case for each row of the rule table, and for each other reason to fail.
pub(super) fn of(outcome: &Outcome) -> Vec<Case> {
    let group = format!("{}.audit", outcome.design.name);
    let rules = outcome.rules.iter().map(|rule| {
        Case::new(
            &group,
            rule.invariant.as_str(),
            rule.invariant.holds_when(),
            of_rule(rule, outcome),
        )
    });
    let whole = match (outcome.left_out(), outcome.was_stopped) {
        (0, false) => Came::Passed,
        (0, true) => Came::failed("the audit was interrupted"),
        (count, _) => Came::Failed {
            why: format!("not read: {count}"),
            text: words::left_out(outcome),
            file: None,
        },
    };
    let conclusive = if outcome.has_checked_any_rule() {
        of_findings(outcome, |finding| finding.verdict != Verdict::Broken)
    } else {
        Came::failed(words::NOTHING_CHECKED)
    };
    let model = outcome.model.as_ref().map(|model| {
        let came = model.wrong.as_ref().map_or(Came::Passed, |(place, wrong)| Came::Failed {
            why: wrong.to_string(),
            text: format!("{}: {wrong}\n", outcome.notes.file_line(*place)),
            file: None,
        });
        Case::new(&group, "model", "The logs are consistent with the design.", came)
    });
    let input = [
        Case::new(&group, "whole", "Every receipt in the logs was read.", whole),
        Case::new(
            &group,
            "conclusive",
            "At least one rule was checked, and no finding is undetermined.",
            conclusive,
        ),
    ];
    rules.chain(input).chain(model).collect()
}

fn of_rule(rule: &RuleResult, outcome: &Outcome) -> Came {
    match rule.status() {
        RuleStatus::Holds => Came::Passed,
        RuleStatus::Broken => of_findings(outcome, |finding| {
            finding.invariant == rule.invariant && finding.verdict == Verdict::Broken
        }),
        _ => Came::Skipped { why: words::reason(rule) },
    }
}

fn of_findings(outcome: &Outcome, is_wanted: impl Fn(&&Finding) -> bool) -> Came {
    let findings: Vec<_> = outcome.report.findings.iter().filter(is_wanted).collect();
    let Some(first) = findings.first() else { return Came::Passed };
    let text = findings.iter().map(|finding| words::finding(finding, outcome.cited())).collect();
    let doubt = if first.verdict == Verdict::Broken { "" } else { "undetermined: possibly " };
    Came::Failed { why: format!("{doubt}{}", first.explanation), text, file: None }
}
