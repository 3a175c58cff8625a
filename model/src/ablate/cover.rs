//! The search for covering safeguards, by removing two at a time.
//!
//! Safeguard B covers A within a bound if removing both violates an invariant there, and removing
//! either alone does not. B may be load-bearing in other bounds.
//!
//! There are many pairs, so by default they are checked only within the [small
//! bounds](crate::check::small_portfolio) in which the original design has few states.

use crate::ablate::options::{Focus, Stage};
use crate::ablate::single::SingleResult;
use crate::ablate::{Cover, Finding, Options, Pair};
use crate::check::{Bounds, Counterexample, Judge, Judged, Scope, small_portfolio};
use crate::design::Design;
use crate::design::change::Change;
use crate::parallel;

/// Pairs are checked only in bounds with at most this many states.
const STATES_MAX: u64 = 25_000;

/// Classifies each change, and returns the pairs that show which safeguards cover others.
pub(super) fn explain(
    design: &Design,
    all: &[Change],
    singly: &[(Change, SingleResult)],
    judge: &Judge<'_>,
    options: &Options<'_>,
    focus: &Focus<'_>,
) -> (Vec<Finding>, Vec<Pair>) {
    let mut unexplained = 0;
    for (change, result) in singly {
        match result {
            SingleResult::Found(Finding::LoadBearing { .. } | Finding::NotLookedAt) => {}
            SingleResult::Found(finding) => focus.report(*change, finding),
            SingleResult::Holds | SingleResult::MakesNoDifference => unexplained += 1,
        }
    }
    let safe_bounds =
        if unexplained > 0 { safe_bounds(design, all, judge, options) } else { Vec::new() };
    let stage = Stage::new("in pairs", unexplained, options);
    let found = parallel::map(options.threads, singly, |(change, result)| {
        if let SingleResult::Found(finding) = result {
            return (finding.clone(), Vec::new());
        }
        let index =
            all.iter().position(|other| other == change).expect("`all` contains every change");
        let pairs = pairs(design, index, all, &safe_bounds, judge, options.pairs);
        let cover =
            |pair: &Pair| Cover { change: pair.changes[1], invariant: pair.violation.invariant };
        let finding = match result {
            _ if !pairs.is_empty() => Finding::Covered { by: pairs.iter().map(cover).collect() },
            _ if judge.is_stopped() => Finding::Unexplained,
            SingleResult::MakesNoDifference => Finding::NotExercised,
            _ => Finding::NotNeeded,
        };
        focus.report(*change, &finding);
        stage.done(change);
        (finding, pairs)
    });
    let (findings, pairs): (Vec<_>, Vec<_>) = found.into_iter().unzip();
    let mut distinct: Vec<Pair> = Vec::new();
    for pair in pairs.into_iter().flatten() {
        // A pair can be found from both sides.
        let [a, b] = pair.changes;
        if !distinct.iter().any(|known| known.changes == [b, a]) {
            distinct.push(pair);
        }
    }
    (findings, distinct)
}

/// For each change, the bounds for pairs within which it is safe alone.
fn safe_bounds(
    design: &Design,
    all: &[Change],
    judge: &Judge<'_>,
    options: &Options<'_>,
) -> Vec<Vec<Bounds>> {
    let neighbours: Vec<_> = all.iter().map(|change| design.with(*change)).collect();
    let bounds = match &options.scope {
        Scope::Own(bounds) => bounds.clone(),
        Scope::Portfolio | Scope::Small => {
            let mut small = small_portfolio(design);
            small.retain(|bounds| judge.fits(design, bounds, STATES_MAX));
            parallel::map(options.threads, &small, |bounds| {
                judge.survey(design, bounds, &neighbours)
            });
            small
        }
    };
    let stage = Stage::new("alone, within small bounds", all.len(), options);
    let each: Vec<_> = all.iter().zip(neighbours).collect();
    parallel::map(options.threads, &each, |(change, neighbour)| {
        let holds =
            |bounds: &&Bounds| matches!(judge.within(neighbour, bounds), Judged::Holds { .. });
        let safe_bounds = bounds.iter().filter(holds).cloned().collect();
        stage.done(*change);
        safe_bounds
    })
}

/// Finds the first pair, or every pair, in which change `index` is unsafe only in combination.
fn pairs(
    design: &Design,
    index: usize,
    all: &[Change],
    safe_bounds: &[Vec<Bounds>],
    judge: &Judge<'_>,
    wants_all: bool,
) -> Vec<Pair> {
    let changed = design.with(all[index]);
    let partners = partners(index, all);
    for bounds in &safe_bounds[index] {
        let holds = |partner: &&usize| safe_bounds[**partner].contains(bounds);
        let both = partners.iter().filter(holds).map(|partner| changed.with(all[*partner]));
        judge.extend_proof(&changed, bounds, &both.collect::<Vec<_>>());
    }
    let mut found = Vec::new();
    for partner in partners {
        let within =
            safe_bounds[index].iter().filter(|bounds| safe_bounds[partner].contains(bounds));
        found.extend(together(design, [all[index], all[partner]], within, judge));
        if judge.is_stopped() || !found.is_empty() && !wants_all {
            break;
        }
    }
    found
}

/// The changes to pair with change `index`, nearest in the design file first.
fn partners(index: usize, all: &[Change]) -> Vec<usize> {
    let change = all[index];
    let mut partners: Vec<_> =
        (0..all.len()).filter(|other| all[*other].setting != change.setting).collect();
    let is_elsewhere =
        |other: &usize| all[*other].setting.section().name != change.setting.section().name;
    partners.sort_by_key(|other| (is_elsewhere(other), other.abs_diff(index)));
    partners
}

/// Checks two changes together, within bounds in which each is safe alone.
fn together<'a>(
    design: &Design,
    changes: [Change; 2],
    within: impl Iterator<Item = &'a Bounds>,
    judge: &Judge<'_>,
) -> Option<Pair> {
    let both = design.with_all(changes);
    for bounds in within {
        if let Judged::Breaks(found) = judge.within(&both, bounds) {
            let Counterexample { violation, steps, .. } = *found;
            let within = bounds.clone();
            return Some(Pair { changes, violation, steps: steps.len(), within });
        }
    }
    None
}
