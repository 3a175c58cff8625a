//! Text reports of model checking: verdicts, counterexamples and the zoo table.

use std::fmt::Write;

use holdover_model::check::{Assumptions, BoundReport, Judgement, Progress, Verdict};

use super::phrase::paragraph;
use crate::zoo::Specimen;
use holdover_harness::report::table::table;

/// The headline of an incomplete search.
pub(super) const NOT_EXHAUSTED: &str = "NOT EXHAUSTED: no violation was found, but the search was \
    incomplete, so the design may be unsafe. Raise --memory-mib or use smaller bounds";

/// Formats a verdict with its bounds, and the shortest counterexample if there is one.
pub fn verdict(verdict: &Verdict) -> String {
    let design = &verdict.design;
    let mut text = String::new();
    match (&verdict.counterexample, verdict.verdict) {
        (Some(found), _) => {
            let _ = writeln!(text, "{design}: {} is broken", found.violation.invariant);
            let _ = writeln!(text, "\nthe shortest counterexample, {} steps\n", found.steps.len());
            let _ = writeln!(text, "{found}\n\nbounds searched");
        }
        (None, Judgement::NotExhausted) => {
            let _ = writeln!(text, "{design}: {NOT_EXHAUSTED}");
        }
        (None, _) => {
            let _ = writeln!(text, "{design}: safe within these bounds");
        }
    }
    text + &searches(verdict, true)
}

/// Formats each searched bound and the totals. `is_live` includes the liveness results.
pub(super) fn searches(verdict: &Verdict, is_live: bool) -> String {
    let mut text = String::new();
    for report in &verdict.bounds {
        text.push_str(&bound(report, verdict.reductions.symmetry, is_live));
    }
    if verdict.assumptions != Assumptions::none() {
        let _ = writeln!(text, "assumed: {}", verdict.assumptions);
    }
    let not_exercised = verdict.not_exercised();
    if verdict.verdict == Judgement::Safe && !not_exercised.is_empty() {
        let names: Vec<_> = not_exercised.iter().map(|setting| setting.to_string()).collect();
        let line = format!(
            "not exercised within these bounds, and therefore not verified: {}",
            names.join(", ")
        );
        let _ = writeln!(text, "{}", paragraph(&line, 2));
    }
    let _ = write!(
        text,
        "total: {} distinct states of {} generated, {:.1} s, peak memory {:.0} MiB",
        verdict.unique_states(),
        verdict.generated_states(),
        verdict.seconds(),
        verdict.peak_memory_mib(),
    );
    text
}

pub(super) fn bound(report: &BoundReport, wants_symmetry: bool, is_live: bool) -> String {
    let mark = if report.exhausted { "exhausted" } else { "not exhausted" };
    let is_asymmetric = wants_symmetry && !report.symmetric;
    let symmetry = if is_asymmetric { ", operations are not symmetric" } else { "" };
    let settling =
        if report.exhausted && is_live { format!("; {}", report.settling) } else { String::new() };
    format!(
        "  {}\n    {mark}, {} states, depth {}, {:.1} s{symmetry}{settling}\n",
        report.bounds, report.unique_states, report.depth, report.seconds,
    )
}

/// Formats the progress of a search.
pub fn progress(progress: &Progress<'_>) -> String {
    format!(
        "{} states, {:.0} states/s, depth {}, frontier {}, {} MiB",
        progress.unique_states,
        progress.rate(),
        progress.depth,
        progress.frontier_states,
        progress.memory_bytes >> 20,
    )
}

/// Formats the zoo's results as a Markdown table.
pub fn zoo(specimens: &[Specimen]) -> String {
    let header = ["design", "expected", "found", "steps", "states", ""].map(str::to_owned);
    let rows = specimens.iter().map(|specimen| {
        let expected: Vec<_> = specimen.expected.iter().map(|id| id.as_str()).collect();
        [
            specimen.design.clone(),
            if expected.is_empty() { "safe".into() } else { expected.join(", ") },
            specimen.found.clone(),
            specimen.counterexample_steps.map_or_else(String::new, |steps| steps.to_string()),
            specimen.unique_states.to_string(),
            if specimen.agrees { String::new() } else { "DIFFERS".into() },
        ]
    });
    table(&std::iter::once(header).chain(rows).map(Vec::from).collect::<Vec<_>>())
}

/// Summarizes the zoo's results in one line.
pub fn zoo_summary(specimens: &[Specimen], seconds: f64) -> String {
    let differing: Vec<_> = specimens
        .iter()
        .filter(|specimen| !specimen.agrees)
        .map(|specimen| specimen.design.as_str())
        .collect();
    let broken = specimens.iter().filter(|specimen| specimen.counterexample_steps.is_some());
    let agreement = match differing.as_slice() {
        [] => "all verdicts are as expected".to_owned(),
        names => format!("{} with an unexpected verdict: {}", names.len(), names.join(", ")),
    };
    format!("{} designs, {} broken, {seconds:.1} s; {agreement}", specimens.len(), broken.count())
}
