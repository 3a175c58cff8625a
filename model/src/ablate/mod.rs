//! Ablation: the safeguards that a safe design depends on.
//!
//! [`ablate`] changes one setting at a time to each of its other values and model-checks the
//! result. Each safeguard is then:
//!
//! * *load-bearing* if a guarantee breaks. The shortest counterexample shows its purpose.
//! * *covered* if a guarantee breaks only when a second safeguard is also removed.
//! * *not needed* if nothing breaks and no single safeguard covers it. The other value may be
//!   equally safe, or two other safeguards may cover it.
//! * *not exercised* if its value affected no step. This is not evidence of safety.
//!
//! Like those of a [check](crate::check), the results hold only within the bounds. Covered and
//! unneeded safeguards can also be [tested in simulation](crate::trial), where a failing run makes
//! them load-bearing.
//!
//! ```
//! use holdover_model::ablate::{Finding, Options, ablate};
//! use holdover_model::check::{Bounds, Budget, Scope};
//! use holdover_model::design::Design;
//!
//! let design = Design::named("push-before-ready")?;
//! let bounds = Bounds { operations: 1, ..Bounds::default() }.with(Budget::Takeovers, 1);
//! let scope = Scope::Own(vec![bounds]);
//! let ablation = ablate(&design, &Options { scope, ..Options::default() });
//!
//! let finding = |change: &str| {
//!     let found = ablation.ablated.iter().find(|ablated| ablated.change.to_string() == change);
//!     &found.unwrap().finding
//! };
//! // A write admitted before the fence advances must not commit afterwards.
//! let Finding::LoadBearing { violation, .. } = finding("fence.in-flight-writes = \"left-running\"")
//! else { panic!("{ablation:?}") };
//! assert_eq!(violation.invariant.as_str(), "no-stale-effect");
//! // This bound has no restores, so it cannot test the setting.
//! assert_eq!(*finding("authority.restore = \"as-is\""), Finding::NotExercised);
//! # Ok::<(), holdover_model::design::DesignError>(())
//! ```

mod alone;
mod cover;
mod finding;
mod options;

use std::time::Instant;

pub use finding::{Ablated, Ablation, Cover, Finding, Pair};
pub use options::{Options, Progress};

use crate::check::{Bounds, Judge, Judged, Judgement};
use crate::design::Design;
use crate::design::change::Change;
use crate::design::setting::SettingId;
use crate::parallel;
use alone::alone;
use options::Stage;

/// Removes each safeguard of `design` in turn and classifies it.
pub fn ablate(design: &Design, options: &Options<'_>) -> Ablation {
    let began = Instant::now();
    let judge = Judge::new(options.memory_mib_max, options.stop);
    let bounds = options.scope.bounds(design);
    let mut ablation = Ablation {
        design: design.name.clone(),
        verdict: Judgement::Safe,
        violation: None,
        replay: None,
        bounds: bounds.clone(),
        ablated: Vec::new(),
        pairs: Vec::new(),
        runs: options.trial.map_or(0, |trial| trial.runs),
        is_complete: false,
        searches: 0,
        searches_spared: 0,
        seconds: 0.0,
    };
    let changes: Vec<_> =
        SettingId::safeguards().flat_map(|setting| design.alternatives(setting)).collect();
    let judged = as_it_stands(design, &bounds, &changes, &judge, options);
    let trial = options.trial.filter(|_| judged.is_none());
    match (judged, trial.and_then(|trial| (trial.objection)(design))) {
        (None, Some(objection)) => {
            ablation.verdict = Judgement::Violated;
            ablation.violation = Some(objection.violation);
            ablation.replay = Some(objection.replay);
            ablation.is_complete = true;
        }
        (None, None) => {
            let stage = Stage::new("one at a time", changes.len(), options);
            let alone = parallel::map(options.threads, &changes, |change| {
                let alone = alone(design, *change, &judge, options);
                stage.done(change);
                alone
            });
            let (findings, pairs) = cover::explain(design, &changes, alone, &judge, options);
            let findings = in_the_world(design, &changes, findings, &judge, options);
            let row = |(change, finding): (Change, _)| Ablated {
                from: design.value(change.setting),
                change,
                bounds: options.scope.bounds(&design.with(change)).len(),
                finding,
            };
            ablation.ablated = changes.into_iter().zip(findings).map(row).collect();
            ablation.pairs = pairs;
            ablation.is_complete = !judge.is_stopped();
        }
        (Some(Judged::Breaks(counterexample)), _) => {
            ablation.verdict = Judgement::Violated;
            ablation.violation = Some(counterexample.violation);
            ablation.is_complete = true;
        }
        (Some(_), _) => ablation.verdict = Judgement::NotExhausted,
    }
    ablation.searches = judge.searches();
    ablation.searches_spared = judge.spared();
    ablation.seconds = began.elapsed().as_secs_f64();
    ablation
}

/// Checks the original design and returns its result unless it is safe. Also records which changes
/// have no effect within each bound.
fn as_it_stands(
    design: &Design,
    bounds: &[Bounds],
    changes: &[Change],
    judge: &Judge<'_>,
    options: &Options<'_>,
) -> Option<Judged> {
    let all: Vec<_> = changes.iter().map(|change| design.with(*change)).collect();
    let stage = Stage::new("original design", bounds.len(), options);
    // The last bounds of a portfolio take the longest.
    let longest_first: Vec<_> = bounds.iter().rev().collect();
    let judged = parallel::map(options.threads, &longest_first, |bounds| {
        let is_within = |changed: &&Design| options.scope.bounds(changed).contains(bounds);
        let neighbours: Vec<_> = all.iter().filter(is_within).cloned().collect();
        let judged = judge.survey(design, bounds, &neighbours);
        stage.done(*bounds);
        judged
    });
    // Prefer a violation to an incomplete search, and then the earliest bound.
    let breaks = |judged: &Judged| matches!(judged, Judged::Breaks(_));
    let not_safe = judged.into_iter().filter(|judged| !matches!(judged, Judged::Holds { .. }));
    not_safe.reduce(|found, next| if breaks(&found) && !breaks(&next) { found } else { next })
}

/// Updates the findings by simulating each change that broke nothing.
fn in_the_world(
    design: &Design,
    changes: &[Change],
    findings: Vec<Finding>,
    judge: &Judge<'_>,
    options: &Options<'_>,
) -> Vec<Finding> {
    let Some(trial) = options.trial else { return findings };
    let breaks_nothing =
        |finding: &Finding| matches!(finding, Finding::Covered { .. } | Finding::NotNeeded);
    let found: Vec<_> = changes.iter().zip(findings).collect();
    let tried = found.iter().filter(|(_, finding)| breaks_nothing(finding)).count();
    let stage = Stage::new("simulation", tried, options);
    parallel::map(options.threads, &found, |(change, finding)| {
        if !breaks_nothing(finding) {
            return finding.clone();
        }
        if judge.is_stopped() {
            return Finding::Unexplained;
        }
        let objection = (trial.objection)(&design.with(**change));
        stage.done(change);
        objection.map_or_else(|| finding.clone(), Finding::LoadBearingInTheWorld)
    })
}
