//! The one step that a sweep without failures suggests: settle what is open, finish the search, or widen it.

use super::core_faults::time_of;
use crate::count::counted;
use crate::interface::Interface;
use crate::search::{Mix, faults_in};
use crate::sweep::Results;
use crate::system::{Depth, Scope};

/// A suggested sweep is this many times as long as one that holds.
const LONGER_BY: u64 = 10;

/// Continues "Next: ".
pub(super) fn of(results: &Results) -> String {
    let report = match results.definition.interface {
        Interface::Rust => "the full report, which a test shows with `-- --nocapture`",
        Interface::SystemFile => "the report above",
    };
    if !results.questions().is_empty() {
        format!("answer each QUESTION in {report}")
    } else if !results.reservations().is_empty() {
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
        let setting = match definition.interface {
            Interface::Rust => format!("`.depth(Depth::{depth:?})`"),
            Interface::SystemFile => format!("--depth {depth}"),
        };
        (total > chosen).then(|| format!("{setting} would try {} more", total - chosen))
    })
}

/// The setting for a number of runs.
fn length(results: &Results, runs: u64) -> String {
    let mix = results.definition.mix;
    match results.definition.interface {
        Interface::Rust => format!("`.runs({runs})` or --seeds {runs}"),
        Interface::SystemFile if mix.matrix == 0 || mix == Mix::PROGRAMS => {
            format!("--seeds {runs}")
        }
        // The number is for this mix, which a command may choose only in the absence of `--seeds`.
        Interface::SystemFile => format!("--seeds {runs} --mix {mix}"),
    }
}

/// The time of some runs at this sweep's rate.
fn time(results: &Results, runs: u64) -> String {
    time_of(runs, results.wall / u32::try_from(results.counts.runs.max(1)).unwrap_or(u32::MAX))
}
