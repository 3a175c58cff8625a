//! The text report of a rollout.

use std::fmt::{Display, Write};

use holdover_harness::report::count::counted;
use holdover_model::check::rollout::{Answer, Forbidden, Rollout};
use holdover_model::check::{Assumptions, Judgement, RuleStatus};
use holdover_model::invariant::InvariantId;

use super::check::bound;
use super::phrase::{bounds, change};
use super::rules::{counterexample, summary, table};

/// The ways to check a change whose purpose is to mend the old design.
const AFTER_OLD_BROKEN: [&str; 2] = [
    "weaken the claim to one that the old design meets, such as --demand fenced-from=first-write \
     or --demand fenced-from=never",
    "select rules that the old design keeps, with --rule RULE; `holdover check OLD --verbose` \
     lists them",
];

/// Formats the answer, the safe orders and rollbacks, the counterexamples and the bounds.
pub fn rollout(found: &Rollout) -> String {
    let mut text = format!("{} -> {}: {}\n", found.old.design, found.new.design, headline(found));
    if found.answer == Answer::OldBroken {
        section(&mut text, "to check the rollout anyway, do one of these", AFTER_OLD_BROKEN);
    }
    section(&mut text, "changes", found.changes.iter().copied().map(change));
    section(&mut text, "claims that the new design drops or weakens", &found.dropped_claims);
    section(&mut text, "new claims, which only `holdover check` verifies", &found.added_claims);
    if !found.safe_orders.is_empty() {
        section(
            &mut text,
            "changes that affect no step within these bounds, and are not verified",
            found.not_exercised.iter(),
        );
    }
    if found.answer == Answer::SomeOrders {
        section(&mut text, "safe orders", found.safe_orders.iter().map(|order| list(order)));
    }
    section(&mut text, "forbidden steps", found.forbidden.iter().map(forbidden));
    let rollbacks = found.rollbacks.iter().map(|rollback| match &rollback.failure {
        None => format!("after {}: safe", rollback.after),
        Some(failure) => format!("after {}: UNSAFE: {}", rollback.after, summary(failure)),
    });
    section(
        &mut text,
        &format!("rollback, reversing the order: {}", list(&found.order)),
        rollbacks,
    );
    if !found.rules.is_empty() {
        let _ = write!(text, "\nrules in the safe orders\n{}", table(&found.rules));
    }
    text + &counterexamples(found) + &searches(found)
}

/// Formats an unsafe step on one line.
pub fn forbidden(step: &Forbidden) -> String {
    format!("{}: {}", position(step), summary(&step.failure))
}

pub(super) fn headline(found: &Rollout) -> String {
    match found.answer {
        Answer::Unchanged => {
            "nothing to roll out: the settings are equal, and safe within these bounds".into()
        }
        Answer::AnyOrder => "safe in any order within these bounds".into(),
        Answer::SomeOrders => {
            let required =
                found.precedences.as_deref().map_or_else(|| "see the safe orders".into(), list);
            let status = match found.verdict {
                Judgement::Safe => "the planned order is safe within these bounds",
                _ if found.safe_orders.contains(&found.order) => "ORDER MATTERS",
                _ => "the planned order is UNSAFE",
            };
            format!("{status}: {required}")
        }
        Answer::NoSafeOrder => "NO SAFE ORDER".into(),
        Answer::OldBroken => {
            "the old design is BROKEN before the rollout; to check the other rules, use \
                              --rule or --demand"
                .into()
        }
        Answer::NewBroken => "the new design is BROKEN on its own".into(),
        _ => "NOT EXHAUSTED: a search was incomplete or did not exercise a selected rule, so no \
              order is known to be safe. Raise --memory-mib or change the bounds"
            .into(),
    }
}

fn position(Forbidden { after, step, .. }: &Forbidden) -> String {
    if after.is_empty() {
        format!("{step} as the first step")
    } else {
        format!("{step} after only {}", list(after))
    }
}

fn list(items: &[impl Display]) -> String {
    items.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

/// Appends a titled list, unless it is empty.
fn section(text: &mut String, title: &str, lines: impl IntoIterator<Item = impl Display>) {
    for (index, line) in lines.into_iter().enumerate() {
        if index == 0 {
            let _ = writeln!(text, "\n{title}");
        }
        let _ = writeln!(text, "  {line}");
    }
}

fn counterexamples(found: &Rollout) -> String {
    let mut text = String::new();
    let broken = [&found.old, &found.new]
        .into_iter()
        .find_map(|alone| alone.counterexample.as_ref().zip(alone.bounds.last()));
    if let Some((run, report)) = broken {
        let _ = writeln!(
            text,
            "\nthe shortest counterexample, {}\nwithin {}\n\n{run}",
            counted(run.steps.len(), "step"),
            report.bounds
        );
    }
    for step in &found.forbidden {
        let _ = write!(text, "\n{}\n{}", position(step), counterexample(&step.failure));
    }
    for rollback in &found.rollbacks {
        if let Some(failure) = &rollback.failure {
            let _ =
                write!(text, "\nrollback after {}\n{}", rollback.after, counterexample(failure));
        }
    }
    text
}

fn searches(found: &Rollout) -> String {
    let mut text = String::from("\n");
    if !found.bounds.is_empty() {
        let _ = writeln!(text, "bounds searched, with restarts of: {}", list(&found.steps));
    }
    let is_live = found.rules.iter().any(|verdict| {
        verdict.rule == InvariantId::EveryOperationSettles && verdict.status == RuleStatus::Holds
    });
    text.extend(
        found.bounds.iter().map(|report| bound(report, found.old.reductions.symmetry, is_live)),
    );
    for (side, alone) in [("old", &found.old), ("new", &found.new)] {
        let within: Vec<_> = alone.bounds.iter().map(|report| report.bounds.clone()).collect();
        let _ = writeln!(
            text,
            "{side} design alone: {}, {} states within {}",
            alone.verdict,
            alone.unique_states(),
            bounds(&within)
        );
    }
    if found.old.assumptions != Assumptions::none() {
        let _ = writeln!(text, "assumed: {}", found.old.assumptions);
    }
    let Rollout { unique_states, seconds, peak_memory_mib, .. } = found;
    let _ = write!(
        text,
        "total: {unique_states} distinct states, {seconds:.1} s, peak memory {peak_memory_mib:.0} MiB"
    );
    text
}
