//! The part of a verdict that says which core faults a sweep tried, and which it did not.

use std::time::Duration;

use crate::count::counted;
use crate::interface::Interface;
use crate::search::Mix;
use crate::sweep::Results;
use crate::sweep::depths::Coverage;

/// The runs by their source, such as `all 212 core faults at 27 sites, 140 follow-ups and 9 random seeds`.
pub(super) fn tried(results: &Results) -> Option<String> {
    let separator = if results.untried() > 0 { "; " } else { ", " };
    Some(format!("{}{separator}{}", core_faults(results)?, other_runs(results)))
}

/// The core faults that were tried, by depth unless they all were.
pub(super) fn core_faults(results: &Results) -> Option<String> {
    let core = results.definition.core.filter(|core| core.total > 0)?;
    let all = format!("{} at {}", counted(core.total, "core fault"), counted(core.sites, "site"));
    let share = |Coverage { tried, total, .. }| format!("{tried} of {total}");
    let tried = match results.depths()[..] {
        _ if results.untried() == 0 && core.equivalent > 0 => {
            format!("all {all} ({} more skipped as equivalent)", core.equivalent)
        }
        _ if results.untried() == 0 => format!("all {all}"),
        [(_, effects), (_, workload), (_, others)] => format!(
            "{} of {} at effects, {} in the workload and {} others",
            effects.tried,
            counted(effects.total, "core fault"),
            share(workload),
            share(others)
        ),
        _ => format!("{} of {all}", results.tried().0),
    };
    Some(match results.packed() {
        0 => tried,
        count => format!("{tried} ({} packed)", counted(count, "pause")),
    })
}

/// The follow-ups and random seeds that were tried.
pub(super) fn other_runs(results: &Results) -> String {
    let follow_ups = results.tried().1;
    let found = results.follow_ups_found.max(follow_ups);
    let share = if follow_ups < found { format!("{follow_ups} of ") } else { String::new() };
    let seeds = counted(results.counts.random_runs, "random seed");
    format!("{share}{} and {seeds}", counted(found, "follow-up"))
}

/// A line on the core faults that were not tried, and on the budget that would finish them.
pub(super) fn remaining(results: &Results) -> Option<String> {
    let (definition, core) = (&results.definition, results.definition.core?);
    let left = match (results.untried(), results.untried_in_scope()) {
        (0, _) => return None,
        (left, 0) => {
            let left = counted(left, "core fault");
            return Some(format!("NOT TRIED: {left} outside the chosen sites, which are finished"));
        }
        (_, left) if definition.scope.is_limited() => {
            format!("{} at the chosen sites", counted(left, "core fault"))
        }
        (_, left) => counted(left, "core fault"),
    };
    let runs = core.runs;
    let mix = definition.mix;
    let setting = match definition.interface {
        Interface::Rust => format!("`.runs({runs})` or --seeds {runs}"),
        Interface::SystemFile if mix.matrix == 0 || mix == Mix::PROGRAMS => {
            format!("--seeds {runs}")
        }
        // The number is for this mix, which a command may choose only in the absence of `--seeds`.
        Interface::SystemFile => format!("--seeds {runs} --mix {mix}"),
    };
    Some(if mix.matrix == 0 {
        format!("NOT TRIED: {left}. With the default mix, {setting} would try them all")
    } else if results.counts.runs < runs {
        let time = time_of(runs, results.wall / saturated(results.counts.runs.max(1)));
        format!("NOT TRIED: {left}. {setting} would try them all, in about {time} at this rate")
    } else {
        format!("NOT TRIED: {left}, whose runs ended early or did not reach their sites")
    })
}

/// The time of some runs, rounded up.
pub(super) fn time_of(runs: u64, each: Duration) -> String {
    let seconds = each.saturating_mul(saturated(runs)).as_secs_f64();
    if seconds < 120.0 {
        format!("{} s", seconds.ceil())
    } else {
        format!("{} min", (seconds / 60.0).ceil())
    }
}

fn saturated(count: u64) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}
