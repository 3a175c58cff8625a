//! A run conforms to its own design, and not to one that differs in an exercised setting.
//!
//! `HOLDOVER_VALIDATION=1000` validates that many runs of the safe designs.

use std::collections::BTreeSet;

use holdover::plan::SavedPlan;
use holdover::random::Seed;
use holdover::run::Run;
use holdover_model::design::change::Change;
use holdover_model::design::{Design, NAMED};
use holdover_model::event::Event;
use holdover_model::validate::{Validation, WrongStep};
use holdover_reference::{Work, run, sweep as sweep_of};
use holdover_tests::broken_plans;

fn designs() -> impl Iterator<Item = Design> {
    NAMED.iter().map(|(name, _)| Design::named(name).unwrap())
}

fn safe() -> Vec<Design> {
    designs().filter(|design| design.expect.is_empty()).collect()
}

fn events(run: &Run) -> impl Iterator<Item = (&str, &Event)> {
    run.records.iter().filter_map(|record| Some((&*record.host, record.event.known()?)))
}

/// The first event that the design does not allow.
fn wrong(mut validation: Validation, run: &Run) -> Option<Box<WrongStep>> {
    events(run).find_map(|(host, event)| validation.takes(host, event).err())
}

/// Whether the design rejects the run. This skips the explanation, which takes a hundred times as long.
fn is_rejected(design: &Design, run: &Run) -> bool {
    let mut validation = Validation::of_run(design);
    events(run).any(|(host, event)| validation.refuses(host, event))
}

/// Validates each run both as complete evidence and as a partial log.
fn assert_allowed(design: &Design, runs: impl Iterator<Item = (u64, Run)>) {
    let (whole, log) = (Validation::of_run(design), Validation::of_log(design));
    for (seed, run) in runs {
        for validation in [&whole, &log] {
            if let Some(wrong) = wrong(validation.clone(), &run) {
                panic!("{}, seed {seed}: {wrong}", design.name);
            }
        }
    }
}

#[test]
fn runs_of_safe_designs_conform() {
    let requested = std::env::var("HOLDOVER_VALIDATION").ok();
    let runs = requested.map_or(36, |runs| runs.parse().expect("HOLDOVER_VALIDATION is a number"));
    let designs = safe();
    for (index, design) in (0..).zip(&designs) {
        let sweep = sweep_of(design.clone());
        let seeds = (index..runs).step_by(designs.len());
        assert_allowed(design, seeds.map(|seed| (seed, sweep.run_seed(Seed(seed)))));
    }
}

#[test]
fn a_run_of_every_named_design_conforms() {
    for design in designs() {
        let sweep = sweep_of(design.clone());
        assert_allowed(&design, [3].into_iter().map(|seed| (seed, sweep.run_seed(Seed(seed)))));
    }
}

#[test]
fn a_design_that_differs_in_an_exercised_setting_is_rejected() {
    let mut found: BTreeSet<Change> = BTreeSet::new();
    for design in safe() {
        let sweep = sweep_of(design.clone());
        let own = Validation::of_run(&design).noting_what_is_exercised();
        for seed in [11, 16] {
            let run = sweep.run_seed(Seed(seed));
            let mut own = own.clone();
            for (host, event) in events(&run) {
                own.takes(host, event).unwrap();
            }
            for change in own.exercised() {
                let is_found = is_rejected(&design.with(change), &run);
                assert!(is_found, "{}, seed {seed}: {change}", design.name);
                found.insert(change);
            }
        }
    }
    assert!(found.len() >= 20, "{} changes were exercised: {found:?}", found.len());
}

/// Designs whose defect no event reveals: whether a renewal followed progress, whether a worker knows of its lease, or
/// whether an agent still waits.
const UNOBSERVABLE: &[&str] = &[
    "grant-nobody-waits-for",
    "orphan-without-heartbeat",
    "renewal-thread",
    "watchdog-outlives-unlock",
];

/// Each failing saved plan lacks a safeguard, so its run must not conform to the safe default.
#[test]
fn a_design_that_claims_missing_safeguards_is_rejected() {
    for (file, SavedPlan { plan, .. }) in broken_plans() {
        let plan = plan.of::<Work>().unwrap();
        let design = plan.work.design.clone();
        let claimed = Design { guarantee: design.guarantee, ..Design::default() };
        let run = run(&plan).unwrap();
        assert_eq!(wrong(Validation::of_run(&design), &run), None, "{}", file.display());
        let is_found = is_rejected(&claimed, &run);
        assert_eq!(is_found, !UNOBSERVABLE.contains(&&*design.name), "{}", file.display());
    }
}

/// A commit that times out but lands logs nothing.
#[test]
fn a_run_conforms_without_any_one_receipt() {
    let design = Design::default();
    let fresh = Validation::of_log(&design);
    let requested = std::env::var("HOLDOVER_VALIDATION").ok();
    let sweep = sweep_of(design);
    let mut refused = Vec::new();
    for seed in 0..requested.map_or(3, |runs| runs.parse().unwrap()) {
        let run = sweep.run_seed(Seed(seed));
        let mut before = fresh.clone();
        for (index, (host, lost)) in events(&run).enumerate() {
            let mut validation = before.clone();
            let mut later = events(&run).skip(index + 1);
            if let Some((_, event)) = later.find(|(host, event)| validation.refuses(host, event)) {
                refused.push(format!(
                    "seed {seed}: {} without {}: {event}; {lost}",
                    event.kind(),
                    lost.kind()
                ));
            }
            before.takes(host, lost).unwrap();
        }
    }
    assert!(refused.is_empty(), "{}", refused.join("\n"));
}
