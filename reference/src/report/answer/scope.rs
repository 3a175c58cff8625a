//! A summary of what a check covered: its bounds and its rules.

use std::fmt::Write;

use holdover_harness::report::count::counted;
use holdover_model::check::{
    Assumptions, Bounds, Budget, Judgement, RuleStatus, RuleVerdicts, Unchecked,
};

use crate::report::rules::harm;

/// Formats the maxima of the searched bounds, their faults, and what they leave unverified.
pub(super) fn bounds(found: &RuleVerdicts) -> String {
    let searched = &found.searched;
    let most = |amount: fn(&Bounds) -> u32| {
        searched.iter().map(|report| amount(&report.bounds)).max().unwrap_or(0)
    };
    let mut text = format!(
        "Bounds: up to {}, {}, {} and {}; {} of {} exhausted, {}.\n",
        counted(most(|bounds| u32::from(bounds.workers)), "worker"),
        counted(most(|bounds| u32::from(bounds.resources)), "resource"),
        counted(most(|bounds| u32::from(bounds.operations)), "operation"),
        counted(most(|bounds| bounds.attempts_max), "attempt"),
        searched.iter().filter(|report| report.exhausted).count(),
        searched.len(),
        counted(searched.iter().map(|report| report.unique_states).sum::<u64>(), "state"),
    );
    let is_allowed =
        |budget: &Budget| searched.iter().any(|report| report.bounds.budgets[*budget] > 0);
    let mut kinds: Vec<&str> = Vec::new();
    for kind in Budget::ALL.iter().copied().filter(is_allowed).filter_map(fault_kind) {
        if !kinds.contains(&kind) {
            kinds.push(kind);
        }
    }
    if kinds.is_empty() {
        text.push_str("Faults: only delays.\n");
    } else {
        // Each bound allows only a few of the kinds, so the maxima alone would promise too much.
        let caveat = if searched.len() > 1 { " and in selected combinations" } else { "" };
        let count = most(fault_count);
        let _ = writeln!(text, "Faults, up to {count} in a run{caveat}: {}.", kinds.join(", "));
    }
    if found.first.assumptions != Assumptions::none() {
        let _ = writeln!(text, "Assumed of the network: {}.", found.first.assumptions);
    }
    let unexercised = found.first.not_exercised().iter().count();
    if found.first.verdict == Judgement::Safe && unexercised > 0 {
        let _ = writeln!(
            text,
            "Settings not exercised within these bounds, and therefore not verified: {unexercised}."
        );
    }
    text
}

fn fault_count(bounds: &Bounds) -> u32 {
    let faults = Budget::ALL.iter().filter(|budget| fault_kind(**budget).is_some());
    faults.map(|budget| u32::from(bounds.budgets[*budget])).sum()
}

/// Names the family of a fault. Renewing or releasing a lease is no fault.
fn fault_kind(budget: Budget) -> Option<&'static str> {
    Some(match budget {
        Budget::Retries | Budget::Resends => "retries",
        Budget::Takeovers => "takeovers",
        Budget::Revocations => "revocations",
        Budget::Expiries => "expiries",
        Budget::WorkerCrashes
        | Budget::AuthorityCrashes
        | Budget::LedgerCrashes
        | Budget::DestinationCrashes
        | Budget::AgentCrashes
        | Budget::SupervisorCrashes
        | Budget::LossesForGood => "crashes",
        Budget::Restores => "restores",
        Budget::Losses => "lost messages",
        Budget::Duplications => "duplicates",
        Budget::InventedEpochs => "forged epochs",
        Budget::Recreations => "recreated resources",
        Budget::Misconfigurations => "misconfigured fences",
        Budget::Forgettings => "expired records",
        Budget::ReusedIds => "reused ids",
        Budget::ClockSteps => "clock jumps",
        Budget::StuckJobs => "stuck jobs",
        Budget::Renewals | Budget::Idles => return None,
    })
}

/// Names the claimed rules that are broken or unchecked. Those that hold are only counted, unless
/// the user selected them.
pub(super) fn rules(found: &RuleVerdicts, is_selection: bool) -> String {
    let mut holding: Vec<&str> = Vec::new();
    let mut broken: Vec<&str> = Vec::new();
    let mut unchecked: Vec<(Unchecked, Vec<&str>)> = Vec::new();
    for verdict in &found.rules {
        let name = verdict.rule.as_str();
        match &verdict.status {
            RuleStatus::Holds => holding.push(name),
            RuleStatus::Broken(_) => broken.push(name),
            RuleStatus::NotChecked(reason)
                if !matches!(reason, Unchecked::NotClaimed | Unchecked::NotSelected) =>
            {
                match unchecked.iter().position(|(known, _)| known == reason) {
                    Some(index) => unchecked[index].1.push(name),
                    None => unchecked.push((*reason, vec![name])),
                }
            }
            _ => {}
        }
    }
    let mut text = if is_selection && !holding.is_empty() {
        format!("Rules that hold: {}.", holding.join(", "))
    } else {
        format!("Rules that hold: {}.", holding.len())
    };
    if !broken.is_empty() {
        let _ = write!(text, " Broken: {}.", broken.join(", "));
    }
    text.push('\n');
    text.extend(precaution(found));
    for (reason, names) in unchecked {
        let _ = writeln!(text, "Not checked: {} ({reason}).", names.join(", "));
        if !is_selection && !broken.is_empty() && matches!(reason, Unchecked::Incomplete { .. }) {
            text.push_str("To search every bound in full for one rule, use --rule RULE.\n");
        }
    }
    text
}

/// States whether harm follows, if even the most harmful broken rule is only a precaution.
fn precaution(found: &RuleVerdicts) -> Option<String> {
    let worst = found.rules.iter().find(|verdict| verdict.status.failure().is_some())?;
    let protected = found.rules.iter().find(|verdict| Some(verdict.rule) == worst.protects)?;
    Some(format!("{} is a precaution{}.\n", worst.rule, harm(protected)))
}
