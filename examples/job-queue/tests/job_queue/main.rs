//! Sweeps of the job queue: the fixed version passes and the buggy versions fail.
//!
//! Set `HOLDOVER_LONG=1` for longer sweeps.

mod invoicing;
mod provider;

use std::path::Path;

use example_job_queue::Form;
use holdover::shrink::{Effort, Shrunk};
use holdover::sweep::{Corpus, Shown, Sweep};
use holdover::system::{AnySystem, Environment};
use invoicing::Invoicing;

const BROKEN: [Form; 2] = [Form::CompletesByJob, Form::BeatsForever];

/// The regression corpus for all versions.
const SEEDS: &str = "seeds";

fn sweep(form: Form) -> Sweep {
    Sweep::new(Invoicing { form })
}

fn is_long() -> bool {
    std::env::var_os("HOLDOVER_LONG").is_some()
}

#[test]
fn every_invoice_is_mailed_once() {
    let runs = if is_long() { 5_000 } else { 300 };
    sweep(Form::Fixed).corpus(SEEDS).runs(runs).require_all().assert_holds();
}

/// The same system, defined with a closure instead of a `System` type.
#[test]
fn a_closure_can_define_the_system() {
    holdover::system("one invoice", |world| {
        invoicing::add_services(world, Form::Fixed);
        invoicing::add_worker(world, Form::Fixed, "worker");
        invoicing::add_shop(world, &[3]);
    })
    .environment(Environment::default().never_crashes("provider"))
    .rule(invoicing::mailed_once)
    .sweep()
    .runs(200)
    .assert_holds();
}

/// Finds and shrinks the first failure of a buggy version within 200 seeds.
fn first_failure(form: Form, from_seed: u64) -> (Sweep, Shrunk) {
    let sweep = sweep(form).seeds(from_seed..from_seed + 200);
    let failure = sweep.clone().first_failure().expect("the bug is found");
    let small = sweep.shrink(&failure.plan, &failure.finding, Effort::runs(1_000), &mut |_| ());
    let small = small.expect("the failure reproduces");
    let (runs, faults, finding) = (failure.run + 1, small.plan.faults.len(), small.finding.class());
    println!("{form:?}, seeds from {from_seed}: {finding} in run {runs}, needs {faults} faults");
    (sweep, small)
}

#[test]
fn each_bug_is_found_within_200_runs_and_shrinks_to_two_faults() {
    for form in BROKEN {
        for from_seed in (0..if is_long() { 10 } else { 1 }).map(|thousand| thousand * 1_000) {
            let (_, small) = first_failure(form, from_seed);
            assert!(small.plan.faults.len() <= 2, "{:?}", small.plan.faults);
        }
    }
}

#[test]
fn saved_plans_break_only_the_buggy_versions() {
    let corpus = Corpus::load(Path::new(SEEDS)).expect("the corpus loads");
    assert_eq!(corpus.plans().len(), BROKEN.len());
    // Each plan's workload selects the version.
    let fixed = AnySystem::from(Invoicing { form: Form::Fixed });
    for replayed in corpus.replay(&|_| Ok(fixed.clone())).expect("the plans are valid") {
        assert!(replayed.standing().is_refound(), "{}", replayed.file.display());
    }
    for replayed in sweep(Form::Fixed).corpus(SEEDS).replay_corpus().expect("the plans are valid") {
        assert!(!replayed.has_failed(), "{}", replayed.file.display());
    }
}

/// Regenerates the plans in `seeds/`.
#[test]
#[ignore = "it writes files"]
fn regenerate_saved_plans() {
    for (form, from_seed) in BROKEN.into_iter().zip([6_000, 0]) {
        let (sweep, small) = first_failure(form, from_seed);
        let saved = Shown::of_plan(&sweep, &small.plan).saved;
        println!("{}", saved.save(Path::new(SEEDS)).expect("the plan is saved").display());
    }
}
