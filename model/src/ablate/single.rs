//! The removal of one safeguard at a time, small bounds first.
//!
//! Most changes break an invariant within a small bound. They are reported at once, and only the
//! others reach the large bounds.

use crate::ablate::options::{Focus, Stage};
use crate::ablate::{Finding, Options};
use crate::check::{Bounds, Counterexample, Judge, Judged, Scope, small_portfolio};
use crate::design::Design;
use crate::design::change::Change;
use crate::parallel;

/// The number of bounds within which the original design is searched in parallel.
const ROUND_BOUNDS: usize = 4;

/// The largest weight of the small bounds that precede the portfolio.
const QUICK_WEIGHT_MAX: u32 = 7;

/// The result of one change.
pub(super) enum SingleResult {
    /// The finding is final.
    Found(Finding),
    /// The change affects some steps, and breaks nothing.
    Holds,
    /// The setting was read, but the change affected no step.
    MakesNoDifference,
}

/// The design with one change, and its results so far.
#[derive(Clone)]
struct Variant {
    change: Change,
    design: Design,
    bounds: Vec<Bounds>,
    finding: Option<Finding>,
    is_asked: bool,
    differs: bool,
    is_exhausted: bool,
}

impl Variant {
    fn is_open_within(&self, bounds: &Bounds) -> bool {
        self.finding.is_none() && self.bounds.contains(bounds)
    }

    fn check(&mut self, bounds: &Bounds, judge: &Judge<'_>) {
        match judge.within(&self.design, bounds) {
            Judged::Breaks(found) => {
                let Counterexample { violation, steps, .. } = *found;
                let (steps, within) = (steps.len(), bounds.clone());
                self.finding = Some(Finding::LoadBearing { violation, steps, within });
            }
            Judged::Holds { asked, is_spared } if asked.contains(self.change.setting) => {
                self.is_asked = true;
                self.differs |= !is_spared;
            }
            Judged::Holds { .. } => {}
            Judged::NotExhausted if judge.is_stopped() => self.finding = Some(Finding::NotLookedAt),
            Judged::NotExhausted => self.is_exhausted = false,
        }
    }

    fn result(self) -> SingleResult {
        match self.finding {
            Some(finding) => SingleResult::Found(finding),
            None if !self.is_exhausted => SingleResult::Found(Finding::NotExhausted),
            None if !self.is_asked => SingleResult::Found(Finding::NotExercised),
            None if self.differs => SingleResult::Holds,
            None => SingleResult::MakesNoDifference,
        }
    }
}

fn bounds_of(design: &Design, scope: &Scope) -> Vec<Bounds> {
    let mut bounds = scope.bounds(design);
    if *scope == Scope::Portfolio {
        let small = small_portfolio(design).into_iter();
        bounds.extend(small.filter(|bounds| bounds.weight() <= QUICK_WEIGHT_MAX));
    }
    bounds
}

/// Checks the design and each change. Returns a result per change, and the bounds within which the
/// design itself is safe.
///
/// # Errors
///
/// Returns the result for the design itself if it is not safe.
pub(super) fn check_each(
    design: &Design,
    changes: &[Change],
    judge: &Judge<'_>,
    options: &Options<'_>,
    focus: &Focus<'_>,
) -> Result<(Vec<SingleResult>, Vec<Bounds>), Judged> {
    let variant = |change: &Change| {
        let design = design.with(*change);
        let bounds = bounds_of(&design, &options.scope);
        Variant {
            change: *change,
            design,
            bounds,
            finding: None,
            is_asked: false,
            differs: false,
            is_exhausted: true,
        }
    };
    let mut variants: Vec<_> = changes.iter().map(variant).collect();
    let own = bounds_of(design, &options.scope);
    let mut all = Vec::new();
    for bounds in own.iter().chain(variants.iter().flat_map(|variant| &variant.bounds)) {
        if !all.contains(bounds) {
            all.push(bounds.clone());
        }
    }
    all.sort_by_key(Bounds::weight);

    let checks =
        all.iter().map(|bounds| variants.iter().filter(|it| it.is_open_within(bounds)).count());
    let stage = Stage::new("one at a time", checks.sum(), options);
    let mut safe_within = Vec::new();
    for round in all.chunks(ROUND_BOUNDS) {
        if !focus.settings.is_empty() && variants.iter().all(|variant| variant.finding.is_some()) {
            break;
        }
        let surveyed: Vec<_> = round.iter().filter(|bounds| own.contains(bounds)).collect();
        let judged = parallel::map(options.threads, &surveyed, |bounds| {
            let open = variants.iter().filter(|variant| variant.is_open_within(bounds));
            let neighbours: Vec<_> = open.map(|variant| variant.design.clone()).collect();
            judge.survey(design, bounds, &neighbours)
        });
        let mut is_exhausted = true;
        for (bounds, judged) in surveyed.into_iter().zip(judged) {
            match judged {
                Judged::Holds { .. } => safe_within.push(bounds.clone()),
                Judged::Breaks(_) => return Err(judged),
                Judged::NotExhausted => is_exhausted = false,
            }
        }
        // An interrupt keeps the findings so far.
        if !is_exhausted && (!judge.is_stopped() || safe_within.is_empty()) {
            return Err(Judged::NotExhausted);
        }
        variants = parallel::map(options.threads, &variants, |before| {
            let mut variant = before.clone();
            for bounds in round.iter().filter(|bounds| before.bounds.contains(bounds)) {
                if variant.finding.is_none() {
                    variant.check(bounds, judge);
                    if let Some(finding @ Finding::LoadBearing { .. }) = &variant.finding {
                        focus.report(variant.change, finding);
                    }
                }
                stage.done(&variant.change);
            }
            variant
        });
    }
    Ok((variants.into_iter().map(Variant::result).collect(), safe_within))
}
