//! The part of a verdict that says which core faults a sweep tried, and which it did not.

use std::time::Duration;

use crate::count::counted;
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
    let focus = &results.definition.scope.focus;
    Some(match results.depths()[..] {
        _ if results.untried() == 0 && core.equivalent > 0 => {
            format!("all {all} ({} more skipped as equivalent)", core.equivalent)
        }
        _ if results.untried() == 0 => format!("all {all}"),
        _ if results.definition.scope.is_quick() => format!(
            "{} quick faults{}, which are only the likeliest of {}",
            share(results.quick_coverage(focus.clone())),
            if focus.is_some() { " in the focus" } else { "" },
            counted(core.total, "core fault")
        ),
        [(_, effects), (_, workload), (_, others)] => format!(
            "{} of {} at effects, {} in the workload and {} others",
            effects.tried,
            counted(effects.total, "core fault"),
            share(workload),
            share(others)
        ),
        _ => format!("{} of {all}", results.tried().0),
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

/// The time of some runs, rounded up.
pub(crate) fn time_of(runs: u64, each: Duration) -> String {
    let seconds = each.saturating_mul(u32::try_from(runs).unwrap_or(u32::MAX)).as_secs_f64();
    if seconds < 120.0 {
        format!("{} s", seconds.ceil())
    } else {
        format!("{} min", (seconds / 60.0).ceil())
    }
}
