//! Ablation: the classification of safeguards.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};

use holdover_model::ablate::{Ablated, Ablation, Finding, Options, Progress, ablate};
use holdover_model::check::{Bounds, Budget, Judgement, Scope};
use holdover_model::design::Design;
use holdover_model::design::destination::Dedupe;
use holdover_model::design::setting::SettingSet;
use holdover_model::invariant::{InvariantId, Subject, Violation};
use holdover_model::trial::{Objection, Trial};

/// A small bound that exercises most safeguards.
fn scope() -> Scope {
    let one = Bounds { operations: 1, ..Bounds::default() };
    Scope::Own(vec![one.with(Budget::Takeovers, 1)])
}

fn ablation(name: &str) -> Ablation {
    let design = Design::named(name).unwrap();
    ablate(&design, &Options { scope: scope(), ..Options::default() })
}

/// One ablation, shared by several tests.
static PUSHED: LazyLock<Ablation> = LazyLock::new(|| ablation("push-before-ready"));

fn finding<'a>(ablation: &'a Ablation, change: &str) -> &'a Finding {
    let mut found = ablation.ablated.iter().filter(|ablated| ablated.change.to_string() == change);
    &found.next().unwrap_or_else(|| panic!("{change} was not tried")).finding
}

#[test]
fn every_other_value_of_every_setting_is_tried() {
    let ablation = &*PUSHED;
    assert_eq!(ablation.verdict, Judgement::Safe);
    assert!(ablation.is_complete);
    let design = Design::named("push-before-ready").unwrap();
    let settings = holdover_model::design::setting::SettingId::safeguards();
    let values: usize = settings.map(|id| design.alternatives(id).len()).sum();
    assert_eq!(ablation.ablated.len(), values);
    assert!(ablation.ablated.iter().all(|ablated| ablated.from != ablated.change.to));
    let spared = ablation.searches_spared;
    assert!(spared > ablation.searches, "only {spared} searches avoided, of {}", ablation.searches);
}

#[test]
fn fencing_safeguards_are_load_bearing() {
    let ablation = &*PUSHED;
    for change in [
        "fence.in-flight-writes = \"left-running\"",
        "fence.enforced-at = \"adapter\"",
        "fence.enforced-at = \"nowhere\"",
        "fence.advance = \"on-first-write\"",
    ] {
        let Finding::LoadBearing { violation, steps, .. } = finding(ablation, change) else {
            panic!("{change}: {:?}", finding(ablation, change));
        };
        assert_eq!(violation.invariant.as_str(), "no-stale-effect", "{change}");
        assert!(*steps > 10, "{change}");
    }
}

#[test]
fn two_safeguards_that_cover_each_other_are_named() {
    let ablation = &*PUSHED;
    let covered = ablation.ablated.iter().filter_map(|ablated| match &ablated.finding {
        Finding::Covered { by } => Some((ablated.change, by)),
        _ => None,
    });
    let covered: Vec<_> = covered.collect();
    assert!(covered.len() > 1, "{covered:?}");
    for (change, by) in covered {
        assert!(by.iter().all(|cover| cover.change.setting != change.setting), "{change}: {by:?}");
        let is_shown =
            |changes: [_; 2]| changes.contains(&change) && changes.contains(&by[0].change);
        let pair = ablation.pairs.iter().find(|pair| is_shown(pair.changes));
        assert!(pair.expect("the covering pair is reported").steps > 0);
    }
}

#[test]
fn unexercised_settings_are_not_reported_safe() {
    let ablation = &*PUSHED;
    for change in [
        // This bound has no restores, record expiry or misconfiguration.
        "authority.restore = \"as-is\"",
        "identity.retention = \"shorter-then-new\"",
        "fence.misconfigured = \"silently-off\"",
        // No two intents differ only in the omitted field.
        "identity.binds = [\"run-id\", \"step-id\", \"principal\", \"target\", \"payload-hash\", \
         \"expected-version\", \"approval-id\", \"policy-version\"]",
    ] {
        assert_eq!(*finding(ablation, change), Finding::NotExercised, "{change}");
    }
}

/// The mock simulation fails every design without deduplication.
#[test]
fn a_failed_simulation_overrides_the_checker() {
    let design = Design::named("no-automatic-takeover").unwrap();
    let objection = |changed: &Design| {
        (changed.destination.dedupe == Dedupe::None).then(|| Objection {
            violation: Violation {
                invariant: InvariantId::AtMostOneEffect,
                explanation: "duplicate effect".into(),
                subject: Subject::default(),
            },
            because: SettingSet::default(),
            replay: "holdover replay it.toml".into(),
        })
    };
    let trial = Some(Trial { runs: 7, objection: &objection });
    let one = Bounds { operations: 1, ..Bounds::default() }.with(Budget::Takeovers, 1);
    let scope = || Scope::Own(vec![one.clone()]);
    let ablation = ablate(&design, &Options { scope: scope(), trial, ..Options::default() });
    let found = finding(&ablation, "destination.dedupe = \"none\"");
    let Finding::LoadBearingInTheWorld(objection) = found else { panic!("{found:?}") };
    assert_eq!(found.as_str(), "load-bearing");
    assert_eq!(objection.violation.explanation, "duplicate effect");
    let survives = |ablated: &Ablated| matches!(ablated.finding, Finding::Covered { .. });
    assert!(ablation.ablated.iter().any(survives), "covered findings survive simulation");
    assert_eq!((ablation.verdict, ablation.runs), (Judgement::Safe, 7));

    // A failure of the original design is not attributed to any change.
    let mut broken = design.clone();
    broken.destination.dedupe = Dedupe::None;
    let ablation = ablate(&broken, &Options { scope: scope(), trial, ..Options::default() });
    assert_eq!(ablation.verdict, Judgement::Violated);
    assert_eq!(ablation.replay.as_deref(), Some("holdover replay it.toml"));
    assert!(ablation.ablated.is_empty());
}

#[test]
fn a_broken_design_is_not_ablated() {
    let ablation = ablation("highest-seen");
    assert_eq!(ablation.verdict, Judgement::Violated);
    assert_eq!(ablation.violation.unwrap().invariant.as_str(), "no-stale-effect");
    assert!(ablation.ablated.is_empty());
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn all_pairs_include_those_that_are_found_first() {
    let design = Design::named("push-before-ready").unwrap();
    let all = ablate(&design, &Options { scope: scope(), pairs: true, ..Options::default() });
    let few = &*PUSHED;
    assert!(few.pairs.len() > 1 && all.pairs.len() >= few.pairs.len());
    for pair in &few.pairs {
        let [a, b] = pair.changes;
        let is_same = |changes: [_; 2]| changes == [a, b] || changes == [b, a];
        assert!(all.pairs.iter().any(|other| is_same(other.changes)), "{pair:?}");
    }
}

#[test]
fn an_interrupted_ablation_returns_partial_results() {
    let design = Design::named("push-before-ready").unwrap();
    let stop = AtomicBool::new(false);
    let progress = |progress: Progress| {
        if progress.stage == "one at a time" && progress.done == 30 {
            stop.store(true, Ordering::Relaxed);
        }
    };
    let options = Options {
        scope: scope(),
        threads: 1,
        stop: Some(&stop),
        progress: &progress,
        ..Options::default()
    };
    let ablation = ablate(&design, &options);
    assert!(!ablation.is_complete);
    let count = |is: fn(&Finding) -> bool| {
        ablation.ablated.iter().filter(|ablated| is(&ablated.finding)).count()
    };
    assert!(count(|finding| matches!(finding, Finding::LoadBearing { .. })) > 3);
    assert!(count(|finding| *finding == Finding::NotLookedAt) > 5);
    assert_eq!(
        count(|finding| *finding == Finding::NotNeeded),
        0,
        "unchecked changes have no verdict"
    );
}
