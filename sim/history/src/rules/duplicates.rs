//! The rule `effect-once`, for the duplicates that need no fault.
//!
//! References can have the bug, as when two workers both move a job that is due. If fault-free runs have one or two equal
//! effects for one request, the second is a duplicate in any run. If two hosts always make the effect, that is a doubt.
//! A reference that lacks the effect, because its clients start after a scheduled job, counts for neither.
//!
//! A periodic write also has no fixed number. Unlike a duplicate, it precedes the first request or goes on to the end.

use super::once::likeliest_pair;
use super::violation::{Breach, Doubt, Violation};
use crate::baseline::Baseline;
use crate::duplicate::of_one_request;
use crate::history::History;
use crate::outside::{OutsideWrite, effects};

/// The run's duplicates of the effects that fault-free runs duplicate too.
pub fn violations<'a>(run: &'a History, baseline: &Baseline) -> Vec<Violation<'a>> {
    let violations = of_one_request(run).into_iter().filter_map(|copies| {
        let breach = Breach::Duplicated { count: copies.len() };
        let outline = &copies[0].outline;
        if baseline.duplicated.contains(outline) {
            return Some(Violation::certain(breach, likeliest_pair(&copies)));
        }
        let pair = of_two_hosts(&copies)?;
        let has_pair = |usual: &std::sync::Arc<History>| {
            let mut all = of_one_request(usual).into_iter();
            all.any(|copies| copies[0].outline == *outline && of_two_hosts(&copies).is_some())
        };
        let mut with_effect = baseline
            .runs
            .iter()
            .filter(|usual| effects(&usual.writes).any(|effect| effect.outline == *outline));
        let is_usual =
            baseline.effects.outlines.get(outline).is_some_and(|class| !class.is_erratic())
                && with_effect.all(has_pair);
        is_usual.then(|| Violation::doubtful(breach, pair, Doubt::EachHost))
    });
    violations.collect()
}

/// Two copies from different hosts, neither of which names its sender.
fn of_two_hosts<'a>(copies: &[&'a OutsideWrite]) -> Option<[&'a OutsideWrite; 2]> {
    let first = copies[0];
    let names_sender = |copy: &OutsideWrite| {
        let mut values = copy.write.parameters.values().chain([&copy.write.path]);
        values.any(|value| holdover_standin::words::contains_whole(value, &copy.sending.client))
    };
    let second = copies.iter().find(|copy| copy.sending.client != first.sending.client)?;
    (!names_sender(first)).then_some([first, second])
}
