//! The part of a verdict that says which core faults a sweep tried, and which it did not.

use crate::count::counted;
use crate::search::Mix;
use crate::sweep::Results;

/// The runs by their source, such as `all 212 core faults at 27 sites, 140 follow-ups and 9 random seeds`.
pub(super) fn tried(results: &Results) -> Option<String> {
    let core = results.definition.core.filter(|core| core.total > 0)?;
    let (tried, follow_ups) = results.tried();
    let share = if tried >= core.total { "all".into() } else { format!("{tried} of") };
    let found = results.follow_ups_found.max(follow_ups);
    let follow_ups = if follow_ups < found { format!("{follow_ups} of ") } else { String::new() };
    Some(format!(
        "{share} {} at {}, {follow_ups}{} and {}",
        counted(core.total, "core fault"),
        counted(core.sites, "site"),
        counted(found, "follow-up"),
        counted(results.counts.random_runs, "random seed"),
    ))
}

/// A line on the core faults that were not tried, and on the budget that would finish them.
pub(super) fn remaining(results: &Results) -> Option<String> {
    let (definition, core) = (&results.definition, results.definition.core?);
    let left = core.total.checked_sub(results.tried().0).filter(|left| *left > 0)?;
    let (left, runs) = (counted(left, "core fault"), core.runs);
    let mix = definition.mix;
    let setting = if !definition.is_from_file {
        format!("`.runs({runs})` or --seeds {runs}")
    } else if mix.matrix == 0 || mix == Mix::PROGRAMS {
        format!("--seeds {runs}")
    } else {
        // The number is for this mix, which a command may choose only in the absence of `--seeds`.
        format!("--seeds {runs} --mix {mix}")
    };
    Some(if mix.matrix == 0 {
        format!("NOT TRIED: {left}. With the default mix, {setting} would try them all")
    } else if results.counts.runs < runs {
        let seconds = results.wall.as_secs_f64() / f64::from(saturated(results.counts.runs.max(1)))
            * f64::from(saturated(runs));
        let time = if seconds < 120.0 {
            format!("{} s", seconds.ceil())
        } else {
            format!("{} min", (seconds / 60.0).ceil())
        };
        format!("NOT TRIED: {left}. {setting} would try them all, in about {time} at this rate")
    } else {
        format!("NOT TRIED: {left}, whose runs did not reach their sites")
    })
}

fn saturated(count: u64) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}
