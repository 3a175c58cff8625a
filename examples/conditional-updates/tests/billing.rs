//! Sweeps of the service: the version that can lose a key fails and the fixed version passes.
//!
//! Set `HOLDOVER_LONG=1` for longer sweeps.

mod system;

use std::path::Path;

use example_conditional_updates::client::Client;
use example_conditional_updates::service::serve;
use example_conditional_updates::store::Form;
use holdover::prelude::*;
use holdover::shrink::Effort;
use holdover::sweep::{Corpus, Replayed};
use system::Billing;

fn is_long() -> bool {
    std::env::var_os("HOLDOVER_LONG").is_some()
}

/// From each starting seed, the bug is found within 200 runs and shrinks to at most two faults.
#[test]
fn a_key_that_is_stored_late_is_found() {
    let sweep = Sweep::new(Billing(Form::KeyAfterEffect));
    let bases = if is_long() { 10 } else { 2 };
    for base in (0..bases).map(|base| base * 1_000) {
        let sweep = sweep.clone().seeds(base..base + 200);
        let failure = sweep.clone().first_failure().expect("the bug is found");
        let small = sweep.shrink(&failure.plan, &failure.finding, Effort::runs(500), &mut |_| ());
        let faults = small.expect("the failure reproduces").plan.faults;
        println!("seeds from {base}: run {} fails; shrunk to {faults:?}", failure.run + 1);
        assert!(faults.len() <= 2);
    }
}

#[test]
fn a_key_that_is_stored_with_its_update_holds() {
    let runs = if is_long() { 5_000 } else { 300 };
    Sweep::new(Billing(Form::KeyWithEffect)).runs(runs).require_all().assert_holds();
}

#[test]
fn saved_plans_break_only_the_buggy_version() {
    let replay = |form| {
        let saved = Corpus::load(Path::new("seeds")).unwrap();
        saved.replay(&|_| Ok(Billing(form).into())).unwrap()
    };
    let broken = replay(Form::KeyAfterEffect);
    assert!(!broken.is_empty() && broken.iter().all(|one| one.standing().is_refound()));
    assert!(!replay(Form::KeyWithEffect).iter().any(Replayed::has_failed));
}

/// Defines the hosts, clients and a final check with a closure instead of a `System` type.
#[test]
fn two_shops_in_a_closure() {
    let client = || Client { server: "bills:80".into() };
    holdover::system("two-shops", move |world| {
        world.host("bills", || async {
            serve(Path::new("/"), Form::KeyWithEffect).await;
        });
        for shop in ["books", "shoes"] {
            world.client(shop, move || async move { client().charge(shop, 100).await });
        }
    })
    .rule(move || {
        Rule::new("bill-is-right", "Both orders are on the bill.", ()).afterwards(
            move |()| async move {
                let (_, owed) = client().bill().await.map_err(|problem| problem.to_string())?;
                holds(owed == 200, || format!("{owed} cents are owed"))
            },
        )
    })
    .sweep()
    .runs(100)
    .assert_holds();
}
