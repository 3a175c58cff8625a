//! The removal of a single safeguard.

use crate::ablate::{Finding, Options};
use crate::check::{Counterexample, Judge, Judged};
use crate::design::Design;
use crate::design::change::Change;

/// What came of a change alone.
pub(super) enum Alone {
    /// There is nothing more to find out.
    Found(Finding),
    /// It makes a difference, and breaks nothing.
    Holds,
    /// It was asked for, but all answers would have been the same.
    MakesNoDifference,
}

/// Takes a safeguard away, and has the design judged within all bounds.
pub(super) fn alone(
    design: &Design,
    change: Change,
    judge: &Judge<'_>,
    options: &Options<'_>,
) -> Alone {
    let changed = design.with(change);
    let (mut is_asked, mut differs, mut is_exhausted) = (false, false, true);
    for bounds in options.scope.bounds(&changed) {
        match judge.within(&changed, &bounds) {
            Judged::Breaks(found) => {
                let Counterexample { violation, steps, .. } = *found;
                let steps = steps.len();
                return Alone::Found(Finding::LoadBearing { violation, steps, within: bounds });
            }
            Judged::Holds { asked, is_spared, .. } if asked.contains(change.setting) => {
                is_asked = true;
                differs |= !is_spared;
            }
            Judged::Holds { .. } => {}
            Judged::NotExhausted if judge.is_stopped() => {
                return Alone::Found(Finding::NotLookedAt);
            }
            Judged::NotExhausted => is_exhausted = false,
        }
    }
    match (is_exhausted, is_asked, differs) {
        (false, ..) => Alone::Found(Finding::NotExhausted),
        (_, false, _) => Alone::Found(Finding::NotExercised),
        (_, true, true) => Alone::Holds,
        (_, true, false) => Alone::MakesNoDifference,
    }
}
