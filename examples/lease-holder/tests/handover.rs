//! Sweeps of the system: the check-then-act version fails, and the fenced version passes both the
//! sweep and the release checklist.
//!
//! Set `HOLDOVER_LONG=1` for longer sweeps.

mod system;

use std::path::Path;

use example_lease_holder::Form;
use holdover::accept::{Acceptance, Status};
use holdover::prelude::*;
use holdover::shrink::Effort;
use holdover::sweep::{Corpus, Replayed};
use system::Routing;

fn is_long() -> bool {
    std::env::var_os("HOLDOVER_LONG").is_some()
}

/// From each starting seed, the bug is found within 200 runs and shrinks to at most two faults.
#[test]
fn the_check_then_act_bug_is_found() {
    let sweep = Sweep::new(Routing(Form::AsksFirst));
    let bases = if is_long() { 10 } else { 1 };
    for base in (0..bases).map(|base| base * 1_000) {
        let sweep = sweep.clone().runs(200).from_seed(base);
        let failure = sweep.clone().first_failure().expect("the bug is found");
        let small = sweep.shrink(&failure.plan, &failure.finding, Effort::runs(500), &mut |_| ());
        let small = small.expect("the failure reproduces");
        println!("seeds from {base}: run {}, {}", failure.run + 1, small.class);
        assert!(small.plan.faults.len() <= 2, "{:?}", small.plan.faults);
    }
}

#[test]
fn the_fenced_gateway_holds() {
    let runs = if is_long() { 5_000 } else { 150 };
    Sweep::new(Routing(Form::Fenced)).runs(runs).assert_holds();
}

#[test]
fn only_the_fenced_version_passes_the_checklist() {
    let table = |form| Acceptance::new(Sweep::new(Routing(form))).seeds(0).run().unwrap();
    let fenced = table(Form::Fenced);
    let open = fenced.rows.iter().filter(|judged| judged.status != Status::Pass);
    let open: Vec<_> =
        open.map(|judged| (&judged.row.name, judged.status, &judged.wrong)).collect();
    assert!(open.is_empty(), "{open:?}");
    assert!(fenced.is_accepted());
    let asks_first = table(Form::AsksFirst);
    assert_eq!(asks_first.row("write-then-retry-the-old-worker").unwrap().status, Status::Fail);
}

#[test]
fn saved_plans_break_only_the_buggy_version() {
    let replay = |form| {
        let saved = Corpus::load(Path::new("seeds")).unwrap();
        saved.replay(&|_| Ok(Routing(form).into())).unwrap()
    };
    let broken = replay(Form::AsksFirst);
    assert!(!broken.is_empty() && broken.iter().all(|one| one.standing().is_refound()));
    assert!(!replay(Form::Fenced).iter().any(Replayed::has_failed));
}
