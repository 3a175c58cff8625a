//! Directed plans reproduce the checker's counterexamples in simulation.
//!
//! `HOLDOVER_DIRECTED=1` tries every broken design and prints a table:
//! `HOLDOVER_DIRECTED=1 cargo test --release -p holdover-tests --test world directed -- --nocapture`

use holdover_model::check::{Bounds, Budget, Consents, Options, Verdict, check, small_portfolio};
use holdover_model::design::{Design, NAMED};
use holdover_reference::directed::{self, Found, NotInTheWorld, NotShown};
use holdover_tests::describe;

fn verdict(design: &Design) -> Verdict {
    check(design, &small_portfolio(design), Options::default())
}

fn replay(name: &str) -> (Verdict, Result<Found, NotShown>) {
    let design = Design::named(name).unwrap();
    let verdict = verdict(&design);
    let found = directed::replay(&design, &verdict, &mut |_| ());
    (verdict, found)
}

/// A variety of broken designs that the checker refutes quickly.
const DESIGNS: [&str; 14] = [
    "adapter-check",
    "blind-retry",
    "check-after-write",
    "chubby-live-check",
    "epoch-per-owner-change",
    "every-status-cached",
    "highest-seen",
    "id-dropped-at-gateway",
    "look-at-the-resource",
    "payload-in-the-log",
    "redlock",
    "sdk-auto-token",
    "task-timeout-is-failure",
    "visibility-timeout",
];

/// The broken designs whose counterexamples no directed plan reproduces.
const NOT_REPRODUCED: &[&str] = &[
    // These need a reused approval or a forged epoch, which directed plans cannot express.
    "approval-by-request-number",
    "bearer-approval",
    "invented-epoch",
    "reusable-approval",
    // None of the derived plans violates the same invariant.
    "epoch-in-memory",
    "grant-nobody-waits-for",
    "heartbeat-by-job-id",
    "pruned-key",
    "released-by-earlier-self",
    "row-version-alone",
    "success-only-cached",
    "timeout-means-failed",
];

#[test]
fn counterexamples_are_reproduced_in_simulation() {
    let names: Vec<_> = if std::env::var_os("HOLDOVER_DIRECTED").is_some() {
        let is_broken = |name: &&str| !Design::named(name).unwrap().expect.is_empty();
        NAMED.iter().map(|(name, _)| *name).filter(is_broken).collect()
    } else {
        DESIGNS.into()
    };
    let missed: Vec<_> = names.iter().filter(|name| !is_reproduced(name)).collect();
    println!("{} of {} are reproduced", names.len() - missed.len(), names.len());
    assert!(missed.len() < names.len(), "no counterexample was reproduced");
    let expected: Vec<_> = names.iter().filter(|name| NOT_REPRODUCED.contains(name)).collect();
    assert_eq!(missed, expected, "the designs that were not reproduced");
}

/// Whether a directed plan reproduces the design's counterexample.
fn is_reproduced(name: &str) -> bool {
    let (verdict, found) = replay(name);
    let invariant = verdict.invariant().expect("the design is broken");
    let Found { plan, finding, tried } = match found {
        Ok(found) => found,
        Err(why) => {
            println!("{name}: {invariant} is not reproduced: {why}");
            return false;
        }
    };
    println!("{name}: {invariant} after {tried} plans\n{}", describe(&plan));
    assert_eq!(finding.class(), invariant.as_str(), "{name}");
    let again = holdover_reference::run(&plan).unwrap().finding;
    assert_eq!(again.as_ref(), Some(&finding), "{name} does not replay");
    assert!(plan.faults.len() <= 2 && plan.work.tasks.len() <= 2, "{name}: {}", describe(&plan));
    true
}

#[test]
fn the_same_counterexample_gives_the_same_plan() {
    let design = Design::named("highest-seen").unwrap();
    let verdict = verdict(&design);
    let replay = || {
        let Found { plan, tried, .. } = directed::replay(&design, &verdict, &mut |_| ()).unwrap();
        (plan, tried)
    };
    let (plan, tried) = replay();
    assert_eq!((plan, tried), replay());
}

#[test]
fn a_safe_design_has_no_counterexample_to_replay() {
    let design = Design::named("push-before-ready").unwrap();
    let quiet = Bounds { operations: 1, ..Bounds::default() };
    let verdict = check(&design, &[quiet], Options::default());
    let found = directed::replay(&design, &verdict, &mut |_| ());
    assert_eq!(found.unwrap_err(), NotShown::NoCounterexample);
}

#[test]
fn inexpressible_counterexamples_are_reported() {
    let one = Bounds { operations: 1, ..Bounds::default() };
    let of = |name, bounds: Bounds| {
        let design = Design::named(name).unwrap();
        let verdict = check(&design, &[bounds], Options::default());
        assert!(verdict.invariant().is_some(), "{name} is broken");
        directed::replay(&design, &verdict, &mut |_| panic!("no plan should run")).unwrap_err()
    };
    for (name, bounds, why_not) in [
        (
            "invented-epoch",
            one.clone().with(Budget::InventedEpochs, 1),
            NotInTheWorld::InventedEpoch,
        ),
        (
            "bearer-approval",
            Bounds { consents: Consents::Borrowed, ..one },
            NotInTheWorld::BorrowedConsent,
        ),
    ] {
        assert_eq!(of(name, bounds), NotShown::NotInTheWorld(why_not), "{name}");
    }
}

/// The plans for a broken design must pass with a safe one.
#[test]
fn a_repaired_design_is_not_shown_broken() {
    let broken = Design::named("highest-seen").unwrap();
    let bounds = Bounds { operations: 1, ..Bounds::default() }.with(Budget::Takeovers, 1);
    let verdict = check(&broken, &[bounds], Options::default());
    let repaired = Design::named("push-before-ready").unwrap();
    match directed::replay(&repaired, &verdict, &mut |_| ()) {
        Err(NotShown::NotFound { tried, instead }) => {
            assert!(tried > 10, "{tried} plans");
            assert!(instead.is_empty(), "the safe design has failed: {instead:?}");
        }
        other => panic!("{other:?}"),
    }
}
