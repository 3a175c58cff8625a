//! Code written against earlier releases still compiles and works. Do not modernize it.
//!
//! The README example of b92b0a0 needs axum and `SQLite`. It is the first test in
//! `examples/box-office/tests/theatre.rs`.

mod paths;

use holdover::accept::{Acceptance, ROWS, Section};
use holdover::fault::FaultKind;
use holdover::plan::{self, Plan, Profile};
use holdover::random::Seed;
use holdover::shrink::{Effort, shrink};
use holdover::sweep::Sweep;
use holdover::world::Sight;
use holdover::{search, situation, stack};
use holdover_model::design::Design;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

/// The first README example of 1198186.
#[test]
fn our_handover_design_survives() {
    let design = Design::named("push-before-ready").unwrap();
    Sweep::new(design).runs(1_000).assert_holds();
}

/// The second README example of 1198186.
#[test]
fn required_situations_are_reached() {
    let design = Design::named("push-before-ready").unwrap();
    let down = situation!("ledger-down", "The ledger crashes.", Sight::Down { host: "ledger", .. });
    Sweep::new(design)
        .situations([down])
        .require(["ledger-down", "stale-write-before-first-write"])
        .assert_holds();
}

#[test]
fn a_failure_of_a_design_is_found_shrunk_and_mutated() {
    let design = Design::named("highest-seen").unwrap();
    let run = |plan: &Plan| stack::run(plan).unwrap().finding;
    let mut plans = (0..200).map(|seed| Plan::generate(Seed(seed), &design, &Profile::default()));
    let (finding, plan) = plans.find_map(|plan| Some((run(&plan)?, plan))).unwrap();
    assert_eq!(finding.class(), "no-stale-effect");

    let shrunk = shrink(&plan, &finding, Effort::runs(20), &run, &mut |_| ()).unwrap().plan;
    assert_ne!(shrunk, plan);
    assert_eq!(run(&shrunk).unwrap().class(), "no-stale-effect");

    let mutated = search::mutate(&shrunk, &plan, shrunk.seed, &mut Seed(1).stream("test"));
    assert_ne!(mutated, shrunk);
    stack::run(&mutated).unwrap();
}

#[test]
fn the_acceptance_table_of_a_design_has_the_built_in_rows() {
    let rows = Acceptance::new(Design::default()).rows;
    assert!(rows.iter().map(|row| &row.name).eq(ROWS.iter().map(|row| &row.name)));
    let mut sections: Vec<_> = rows.iter().map(|row| &row.section).collect();
    sections.dedup();
    assert_eq!(sections, Section::ALL.map(Section::title));
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 16,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    #[test]
    fn generated_plans_of_the_safe_design_pass(plan in plan::any()) {
        prop_assert_eq!(stack::run(&plan).unwrap().finding, None);
    }

    #[test]
    fn generated_crashes_alone_do_no_harm(
        plan in plan::any_for(Design::named("co-located-gate").unwrap()),
        faults in plan::faults(&[FaultKind::Crash, FaultKind::CrashLoop], 1..=3),
    ) {
        let plan = plan::Plan { faults, ..plan };
        prop_assert_eq!(stack::run(&plan).unwrap().finding, None);
    }

    #[test]
    fn generated_faults_have_the_requested_kind(
        faults in FaultKind::ALL.iter().map(|kind| plan::faults(&[*kind], 1..=1)).collect::<Vec<_>>(),
    ) {
        let kinds: Vec<_> = faults.iter().map(|faults| faults[0].fault.kind()).collect();
        prop_assert_eq!(kinds, FaultKind::ALL);
    }
}
