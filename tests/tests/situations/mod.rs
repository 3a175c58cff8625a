//! The reference system's situations: their detectors, and how sweeps count them.
//!
//! `HOLDOVER_SEEDS` (`N` or `A..B`) enlarges the sweep. With 2,000 seeds or more, it must reach every situation.

mod detectors;
pub(crate) mod script;

use std::collections::BTreeSet;

use holdover::random::Seed;
use holdover::search::Origin;
use holdover::situation;
use holdover::situation::Situation;
use holdover::sweep::Sweep;
use holdover::world::Sight;
use holdover_model::design::Design;
use holdover_reference::situation::catalogue;
use holdover_reference::sweep as sweep_of;

fn safe() -> Design {
    Design::named("push-before-ready").unwrap()
}

/// The number of seeds that reach every situation.
const ALL_WITHIN: u64 = 2_000;

/// Situations that a few hundred seeds reach with a wide margin.
const FREQUENT: [&str; 14] = [
    "takeover-complete-before-first-write",
    "stale-write-before-first-write",
    "authority-restarted",
    "authority-restored-and-epoch-issued",
    "response-lost-after-commit",
    "request-lost-before-commit",
    "unknown-reconciled-to-committed",
    "unknown-reconciled-to-not-committed",
    "many-claims-of-one-intent",
    "many-claims-in-one-millisecond",
    "operation-id-reused-with-changed-payload",
    "operation-id-reused-with-changed-target",
    "approval-replayed",
    "clock-step-on-worker",
];

#[test]
fn a_sweep_reaches_the_expected_situations() {
    let asked = std::env::var("HOLDOVER_SEEDS").ok();
    let seeds = asked.map_or(0..400, |text| {
        holdover_harness::sweep::parse_seeds("HOLDOVER_SEEDS", &text).unwrap()
    });
    let sweep = sweep_of(safe()).seeds(seeds.clone());
    let sweep = if seeds.end - seeds.start >= ALL_WITHIN {
        sweep.require_all()
    } else {
        sweep.require(FREQUENT)
    };
    let outcome = sweep.run();
    assert!(outcome.failures.is_empty(), "{:?}", outcome.failures.first());
    assert!(outcome.missing().is_empty(), "never reached: {:?}", outcome.missing());
}

#[test]
fn the_first_seed_that_reached_a_situation_reaches_it_again() {
    let outcome = sweep_of(safe()).seeds(0..60).run();
    for one in outcome.tally.iter() {
        let Some(Origin::Seed(Seed(first))) = one.first else { continue };
        let again = sweep_of(safe()).seeds(first..first + 1).run();
        assert_eq!(again.reached(&one.name), 1, "{} in seed {first}", one.name);
        let before = sweep_of(safe()).seeds(0..first.max(1)).run();
        assert!(first == 0 || before.reached(&one.name) == 0, "{} before {first}", one.name);
    }
}

#[test]
fn a_missed_required_situation_fails_the_sweep() {
    let sweep = || sweep_of(safe()).seeds(0..10);
    let never =
        || situation!("never", "An unknown host goes down.", Sight::Down { host: "Godot", .. });
    let begun = || situation!("begun", "Anything happens.", Sight::Event(_));
    let outcome = sweep().situations([never(), begun()]).require(["begun"]).run();
    assert!(outcome.holds());
    assert_eq!(outcome.reached("begun"), 10);
    assert!(outcome.unreached().contains(&"never"));

    let outcome = sweep().situations([never()]).require(["never"]).run();
    assert!(outcome.failures.is_empty() && !outcome.holds());
    assert_eq!(outcome.missing(), ["never"]);
    assert!(outcome.failure_rate_below().is_some(), "no run failed");

    let outcome = sweep().require(["mispelt"]).run();
    assert_eq!(outcome.missing(), ["mispelt"], "an unknown situation is never reached");
}

#[test]
fn situations_do_not_change_runs() {
    let sweep = sweep_of(safe()).seeds(0..40);
    let blind = Sweep { situations: Vec::new(), ..sweep.clone() };
    assert_eq!(sweep.run().digest, blind.run().digest);
}

#[test]
fn every_situation_has_a_unique_name_a_meaning_and_a_source() {
    let situations = catalogue();
    let names: BTreeSet<_> = situations.iter().map(Situation::name).collect();
    assert_eq!(names.len(), situations.len());
    for one in &situations {
        let is_kebab = |c: char| c.is_ascii_lowercase() || c == '-';
        assert!(one.name().chars().all(is_kebab), "{}", one.name());
        assert!(one.meaning().ends_with('.'), "{}", one.name());
        assert!(one.source().is_some(), "{}", one.name());
    }
}
