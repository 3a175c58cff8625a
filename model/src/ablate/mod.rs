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

mod cover;
mod finding;
mod options;
mod single;

use std::time::Instant;

pub use finding::{Ablated, Ablation, Cover, Finding, Pair};
pub use options::{Focus, Options, Progress};

use crate::check::{Judge, Judged, Judgement};
use crate::design::Design;
use crate::design::change::Change;
use crate::design::setting::SettingId;
use crate::parallel;

use options::Stage;

/// Removes each safeguard of `design` in turn and classifies it.
pub fn ablate(design: &Design, options: &Options<'_>) -> Ablation {
    ablate_with(design, options, &Focus::default())
}

/// Like [`ablate`], but can select safeguards and report each finding as soon as it is known.
pub fn ablate_with(design: &Design, options: &Options<'_>, focus: &Focus<'_>) -> Ablation {
    let began = Instant::now();
    let judge = Judge::new(options.memory_mib_max, options.stop).with_threads(options.threads);

    let mut ablation = Ablation {
        design: design.name.clone(),
        verdict: Judgement::Safe,
        violation: None,
        replay: None,
        bounds: options.scope.bounds(design),
        ablated: Vec::new(),
        pairs: Vec::new(),
        runs: options.trial.map_or(0, |trial| trial.runs),
        is_complete: false,
        searches: 0,
        searches_spared: 0,
        seconds: 0.0,
    };
    let all: Vec<_> =
        SettingId::safeguards().flat_map(|setting| design.alternatives(setting)).collect();
    let mut changes = all.clone();
    changes.retain(|change| focus.settings.is_empty() || focus.settings.contains(change.setting));
    let judged = single::check_each(design, &changes, &judge, options, focus);
    let trial = options.trial.filter(|_| judged.is_ok() && !judge.is_stopped());
    match (judged, trial.and_then(|trial| (trial.objection)(design))) {
        (Ok(_), Some(objection)) => {
            ablation.verdict = Judgement::Violated;
            ablation.violation = Some(objection.violation);
            ablation.replay = Some(objection.replay);
            ablation.is_complete = true;
        }
        (Ok((results, safe_within)), None) => {
            if !ablation.bounds.iter().all(|bounds| safe_within.contains(bounds)) {
                if judge.is_stopped() {
                    ablation.verdict = Judgement::NotExhausted;
                } else {
                    ablation.bounds = safe_within;
                }
            }
            let singly: Vec<_> = changes.iter().copied().zip(results).collect();
            let (findings, pairs) = cover::explain(design, &all, &singly, &judge, options, focus);
            let findings = simulate(design, &changes, findings, &judge, options, focus);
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
        (Err(Judged::Breaks(counterexample)), _) => {
            ablation.verdict = Judgement::Violated;
            ablation.violation = Some(counterexample.violation);
            ablation.is_complete = true;
        }
        (Err(_), _) => ablation.verdict = Judgement::NotExhausted,
    }
    ablation.searches = judge.searches();
    ablation.searches_spared = judge.spared();
    ablation.seconds = began.elapsed().as_secs_f64();
    ablation
}

/// Updates the findings by simulating each change that broke nothing.
fn simulate(
    design: &Design,
    changes: &[Change],
    findings: Vec<Finding>,
    judge: &Judge<'_>,
    options: &Options<'_>,
    focus: &Focus<'_>,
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
        let overriding = objection.map(Finding::LoadBearingInTheWorld);
        overriding.inspect(|found| focus.report(**change, found)).unwrap_or_else(|| finding.clone())
    })
}
