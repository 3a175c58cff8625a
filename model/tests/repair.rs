//! Repairs are safe and minimal, and an impossible repair is explained.
//!
//! `HOLDOVER_REPAIR=1` repairs every broken named design instead of a sample.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use holdover_model::check::{self, Bounds, Budget, Judgement, Scope, check, small_portfolio};
use holdover_model::design::change::Change;
use holdover_model::design::{Design, NAMED};
use holdover_model::invariant::{InvariantId, Subject, Violation};
use holdover_model::repair::{Options, Progress, Repair, Repairs, repair};
use holdover_model::trial::{Objection, Trial};

/// The time limit for a repair within small bounds.
const SECONDS_MAX: f64 = 180.0;

fn named(name: &str) -> Design {
    Design::named(name).unwrap()
}

fn found(design: &Design, repairs_max: usize) -> Repairs {
    repair(design, &Options { scope: Scope::Small, repairs_max, ..Options::default() })
}

fn words(changes: &[Change]) -> Vec<String> {
    changes.iter().map(ToString::to_string).collect()
}

/// The checker's verdict, independent of the repair search.
fn judged(design: &Design) -> Judgement {
    check(design, &small_portfolio(design), check::Options::default()).verdict
}

/// Asserts that a repair is safe, and unsafe without any one of its changes.
fn assert_is_minimal(design: &Design, repair: &Repair) {
    let name = &design.name;
    let with = |changes: &mut dyn Iterator<Item = &Change>| {
        changes.fold(design.clone(), |design, change| design.with(*change))
    };
    let repaired = with(&mut repair.changes.iter());
    assert_eq!(repaired, repair.design, "{name}");
    assert_eq!(judged(&repaired), Judgement::Safe, "{name}: {:?}", words(&repair.changes));
    for left_out in &repair.changes {
        let others = &mut repair.changes.iter().filter(|change| *change != left_out);
        assert_eq!(judged(&with(others)), Judgement::Violated, "{name} without {left_out}");
    }
    for change in &repair.changes {
        assert!(!design.is_fixed(change.setting) && !change.setting.is_claim(), "{name}: {change}");
    }
}

/// Asserts that no repair exists, and that any fallback is safe and has no automatic takeover.
fn assert_is_impossible(design: &Design, repairs: &Repairs) {
    let name = &design.name;
    let impossible = repairs.impossible.as_ref().unwrap_or_else(|| panic!("{name}: {repairs:?}"));
    assert!(impossible.is_proved, "{name}");
    assert!(!impossible.because.is_empty(), "{name}: the blocking settings are named");
    let Some(answer) = &impossible.safe_answer else {
        // The violated invariant is not an optional claim.
        assert!(impossible.unmet.is_empty(), "{name}");
        return;
    };
    assert!(!impossible.unmet.is_empty(), "{name}");
    assert!(words(&answer.changes).contains(&"guarantee.automatic-takeover = false".into()));
    let safe = design.with_all(answer.changes.iter().copied());
    assert_eq!(judged(&safe), Judgement::Safe, "{name}: {:?}", words(&answer.changes));
}

#[test]
fn the_smallest_repair_is_found() {
    let all = [
        (
            "highest-seen",
            &["fence.check = \"current-epoch\"", "fence.advance = \"before-ready\""][..],
        ),
        ("fence-without-drain", &["fence.in-flight-writes = \"drained\""]),
    ];
    let is_long = std::env::var_os("HOLDOVER_REPAIR").is_some();
    for (name, changes) in all.into_iter().take(if is_long { 2 } else { 1 }) {
        let design = named(name);
        let repairs = found(&design, 3);
        assert_eq!(repairs.verdict, Judgement::Violated, "{name}");
        assert_eq!(
            repairs.violation.as_ref().map(|found| found.invariant),
            design.expect.first().copied(),
            "{name}"
        );
        assert!(repairs.is_complete && repairs.impossible.is_none(), "{name}");
        let first = &repairs.repairs[0];
        assert_eq!(words(&first.changes), changes, "{name}");
        assert_is_minimal(&design, first);
        assert!(repairs.are_all || repairs.repairs.len() == 3, "{name}");
        let costs: Vec<_> = repairs.repairs.iter().map(|repair| repair.cost).collect();
        assert!(costs.is_sorted(), "{name}: {costs:?}");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_demand_is_repaired_like_a_claim() {
    let text = "name = \"ours\"\n[guarantee]\nfenced-from = \"first-write\"\nexpiry = false\n\
        revocation = false\nrejects-invented-epochs = false\n\
        [fence]\ncheck = \"at-least-highest-seen\"\nadvance = \"on-first-write\"\n";
    let mut design = Design::from_toml("ours.toml", text).unwrap();
    let as_claimed = found(&design, 1);
    assert_eq!(as_claimed.verdict, Judgement::Safe);
    assert!(as_claimed.repairs.is_empty(), "there is nothing to repair");
    design.guarantee = design.guarantee.demand("fenced-from=ready").unwrap();
    let repairs = found(&design, 1);
    assert_eq!(repairs.verdict, Judgement::Violated);
    assert_eq!(words(&repairs.repairs[0].changes), ["fence.advance = \"before-ready\""]);
    assert_is_minimal(&design, &repairs.repairs[0]);
}

#[test]
fn custom_costs_apply() {
    let cheapest = |text: &str| {
        let design = Design::from_toml("ours.toml", text).unwrap();
        words(&found(&design, 1).repairs[0].changes)
    };
    // Allocating ids in the ledger is not enough, because a caller can reuse one.
    let text = "name = \"ours\"\n[identity]\nallocated-by = \"run-and-millisecond\"\non-mismatch = \"newest-wins\"\n";
    assert_eq!(cheapest(text), ["identity.on-mismatch = \"block\""]);
    let costly = format!("{text}[cost]\n\"identity.on-mismatch\" = 50\n");
    let repairs = found(&Design::from_toml("ours.toml", &costly).unwrap(), 1).repairs;
    assert_eq!((repairs[0].cost, repairs[0].changes.len()), (50, 1));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn without_a_fence_the_fallback_is_manual_takeover() {
    let design = named("kubernetes-lease");
    let repairs = found(&design, 1);
    assert!(repairs.repairs.is_empty());
    assert_is_impossible(&design, &repairs);
    let impossible = repairs.impossible.unwrap();
    assert!(impossible.unmet.iter().all(|claim| claim.is_proved));
    let given_up: Vec<_> = impossible.unmet.iter().map(|claim| claim.change).collect();
    assert_eq!(words(&impossible.because), ["fence.enforced-at = \"nowhere\""]);
    assert!(words(&given_up).contains(&"guarantee.fenced-from = \"never\"".into()));
}

#[test]
fn an_interrupted_repair_is_incomplete() {
    let stop = AtomicBool::new(true);
    let options = Options { stop: Some(&stop), ..Options::default() };
    let repairs = repair(&named("redis-set-px"), &options);
    assert!(!repairs.is_complete && repairs.repairs.is_empty() && repairs.impossible.is_none());
}

/// Repairs exist, but the memory limit can prevent their verification.
#[test]
fn incomplete_searches_prove_nothing() {
    let memory_mib_max = 1;
    let options = Options { memory_mib_max, ..Options::default() };
    let repairs = repair(&named("highest-seen"), &options);
    let context = format!("{memory_mib_max} MiB: {repairs:?}");
    assert!(repairs.is_complete && repairs.undecided > 0 && !repairs.are_all, "{context}");
    if let Some(impossible) = repairs.impossible {
        assert!(!impossible.is_proved, "{context}");
        assert!(impossible.unmet.iter().all(|claim| !claim.is_proved), "{context}");
    } else {
        assert!(!repairs.repairs.is_empty(), "{context}");
    }
}

#[test]
fn the_number_of_threads_changes_nothing() {
    let design = named("fence-without-drain");
    let changes = |threads| {
        let repairs = repair(&design, &Options { threads, ..Options::default() }).repairs;
        repairs.iter().map(|repair| words(&repair.changes)).collect::<Vec<_>>()
    };
    assert_eq!(changes(1), changes(4));
}

#[test]
fn every_broken_named_design_is_repaired_or_proved_unrepairable() {
    let is_exhaustive = std::env::var_os("HOLDOVER_REPAIR").is_some();
    let few = ["fence-without-drain"];
    let broken = NAMED.iter().map(|(name, _)| named(name)).filter(|it| !it.expect.is_empty());
    for design in broken.filter(|it| is_exhaustive || few.contains(&it.name.as_str())) {
        let began = Instant::now();
        let repairs = found(&design, 3);
        let seconds = began.elapsed().as_secs_f64();
        if let Some(first) = repairs.repairs.first() {
            println!("{}: {} in {seconds:.1} s", design.name, words(&first.changes).join(", "));
            assert_is_minimal(&design, first);
        } else {
            println!("{}: impossible, {seconds:.1} s", design.name);
            assert_is_impossible(&design, &repairs);
        }
        assert!(seconds < SECONDS_MAX, "{} took {seconds:.0} s", design.name);
    }
}

/// The custom bound has no takeover, but the portfolio does.
#[test]
fn verification_uses_the_full_portfolio() {
    let design = named("fence-without-drain");
    let quiet = Bounds { operations: 1, ..Bounds::default() };
    let found = |is_verified| {
        // Stop at the second candidate, once the original design is refuted.
        let stop = AtomicBool::new(false);
        let progress = |at: Progress| stop.store(at.judged > 1, Ordering::Relaxed);
        let scope = Scope::Own(vec![quiet.clone()]);
        let (stop, progress) = (Some(&stop), &progress);
        repair(&design, &Options { scope, is_verified, stop, progress, ..Options::default() })
    };
    assert_eq!(found(false).verdict, Judgement::Safe);
    let verified = found(true);
    assert_eq!(verified.verdict, Judgement::Violated);
    assert_eq!(verified.violation.unwrap().invariant, InvariantId::NoStaleEffect);
}

/// The mock simulation fails unless renewal depends on progress. It overrides the checker, and its
/// suggested setting is changed next.
#[test]
fn the_search_continues_after_a_failed_simulation() {
    let text = "name = \"ours\"\n[fence]\nin-flight-writes = \"left-running\"\n\
        [lease]\nrenewal = \"none\"\n";
    let design = Design::from_toml("ours.toml", text).unwrap();
    let renewal = "lease.renewal".parse().unwrap();
    let objection = |design: &Design| {
        (design.value(renewal) != Design::default().value(renewal)).then(|| Objection {
            violation: Violation {
                invariant: InvariantId::EveryOperationSettles,
                explanation: "the lease is not renewed".into(),
                subject: Subject::default(),
            },
            because: [renewal].into_iter().collect(),
            replay: "holdover replay it.toml".into(),
        })
    };
    let one = Bounds { operations: 1, ..Bounds::default() }.with(Budget::Takeovers, 1);
    let options = Options {
        scope: Scope::Own(vec![one]),
        trial: Some(Trial { runs: 7, objection: &objection }),
        ..Options::default()
    };
    let repairs = repair(&design, &options);
    let drained = "fence.in-flight-writes = \"drained\"";
    assert_eq!(words(&repairs.refused[0].changes), [drained]);
    assert_eq!(repairs.refused[0].objection.violation.explanation, "the lease is not renewed");
    let [first] = &repairs.repairs[..] else { panic!("{repairs:?}") };
    assert_eq!(words(&first.changes), ["lease.renewal = \"progress-coupled\"", drained]);
    assert_eq!(first.runs, 7);
    assert!(!repairs.are_all, "conflicts from simulation are heuristic");
}
