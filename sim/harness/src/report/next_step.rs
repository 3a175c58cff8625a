//! The one step that a sweep without failures suggests: settle what is open, finish the search, or widen it.

use super::core_faults::time_of;
use crate::cargo;
use crate::count::counted;
use crate::review::ACCEPT;
use crate::search::{Mix, faults_in};
use crate::sweep::results::{Ending, Results};
use crate::system::{Depth, Scope};

/// A suggested sweep is this many times as long as one that holds.
const LONGER_BY: u64 = 10;

/// Whether the reader has Rust's methods. A command has flags, also for a system in Rust.
fn is_in_test(results: &Results) -> bool {
    !results.definition.interface.is_file() && cargo::is_test()
}

/// Continues "Next: ".
pub(super) fn of(results: &Results) -> String {
    let report = if is_in_test(results) {
        "the full report, which `-- --nocapture` shows"
    } else {
        "the report above"
    };
    let has_open_outcome = !results.review.open.is_empty();
    if has_open_outcome && is_in_test(results) {
        format!("read each REVIEW above, and if all are right, run this test with {ACCEPT}=1")
    } else if has_open_outcome {
        "`holdover review` goes through each REVIEW above".into()
    } else if !results.unreviewable_gaps().is_empty() {
        format!("read the remedy in {report}")
    } else {
        further_search(results)
    }
}

/// The sweep that would try most of what this one has left.
pub(super) fn further_search(results: &Results) -> String {
    let definition = &results.definition;
    if let Some(core) = definition.core
        && results.untried_in_scope() > 0
    {
        return finish(results, core.runs);
    }
    if let Some(step) = deeper(results) {
        return step;
    }
    if definition.scope.is_limited() && definition.core.is_some() {
        return "a sweep without a depth or focus also tries every site, and random combinations of faults".into();
    }
    let runs = results.counts.runs.saturating_mul(LONGER_BY);
    format!("{} would try further combinations of faults", length(results, runs))
}

/// `runs` is the length of a sweep that tries every chosen core fault.
fn finish(results: &Results, runs: u64) -> String {
    let left = counted(results.untried_in_scope(), "remaining core fault");
    let setting = length(results, runs);
    if results.definition.mix.matrix == 0 {
        format!("with the default mix, {setting} would try the {left}")
    } else if results.ending == Ending::OutOfTime && results.planned_runs >= runs {
        format!("a --duration of about {} would try the {left}", time(results, runs))
    } else if results.counts.runs < runs {
        format!("{setting} would try the {left}, in about {}", time(results, runs))
    } else {
        format!(
            "try another first seed, because the runs of the {left} ended early or missed their sites"
        )
    }
}

/// The least depth with further faults.
fn deeper(results: &Results) -> Option<String> {
    let definition = &results.definition;
    let chosen = faults_in(&definition.sites, &definition.scope).len();
    Depth::EACH.iter().find_map(|depth| {
        let scope = Scope { depth: Some(*depth), ..definition.scope.clone() };
        let total = faults_in(&definition.sites, &scope).len();
        let setting = if is_in_test(results) {
            format!("`.depth(Depth::{depth:?})`")
        } else {
            format!("--depth {depth}")
        };
        (total > chosen).then(|| format!("{setting} would try {} more", total - chosen))
    })
}

/// The setting for a number of runs.
fn length(results: &Results, runs: u64) -> String {
    let mix = results.definition.mix;
    if is_in_test(results) {
        format!("`.runs({runs})` or HOLDOVER_SEEDS={runs}")
    } else if !results.definition.interface.is_file() || mix.matrix == 0 || mix == Mix::PROGRAMS {
        format!("--seeds {runs}")
    } else {
        // The number is for this mix, which a command may choose only in the absence of `--seeds`.
        format!("--seeds {runs} --mix {mix}")
    }
}

/// The time of some runs at this sweep's rate.
fn time(results: &Results, runs: u64) -> String {
    time_of(runs, results.wall / u32::try_from(results.counts.runs.max(1)).unwrap_or(u32::MAX))
}
