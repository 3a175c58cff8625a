//! Sweeps of the box office: the two-step version fails and the transactional version passes.
//!
//! Set `HOLDOVER_LONG=1` for longer sweeps.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use example_box_office::customer::buy;
use example_box_office::office::{Form, serve};
use holdover::prelude::*;
use holdover::sweep::{Corpus, Replayed};
use holdover::system::SystemBuilder;
use holdover::world::fail_stop;
use holdover_unchanged as _; // Simulates sockets, files, clocks and threads.
use serde::Serialize;

/// A customer received this seat.
#[derive(Debug, Serialize)]
struct Bought {
    name: &'static str,
    seat: u32,
}

async fn office(form: Form) {
    if serve("0.0.0.0:80", Path::new("/seats.db"), form).await.is_err() {
        // Model a supervisor that restarts the service after a disk error.
        fail_stop(Duration::from_millis(500)).await;
    }
}

/// A minimal sweep: one server, two clients and one rule.
#[test]
fn each_buyer_gets_a_separate_seat() {
    holdover::system("theatre", |world| {
        world.host("office", || office(Form::InOneStep));
        for name in ["anna", "ben"] {
            world.client(name, move || async move {
                let seat = buy("http://office").await?;
                emit(Bought { name, seat });
                reqwest::Result::Ok(())
            });
        }
    })
    .rule(|| {
        Rule::new("one-each", "No seat is sold twice.", BTreeSet::new()).on(
            |sold, Bought { name, seat }: &Bought| {
                holds(sold.insert(*seat), || format!("{name} has a seat that was sold already"))
            },
        )
    })
    .sweep()
    .runs(100)
    .assert_holds();
}

fn theatre(form: Form) -> SystemBuilder {
    holdover::system("theatre", move |world| {
        world.host("office", move || office(form));
        for name in ["anna", "ben", "carla"] {
            world.client(name, move || async move {
                let seat = buy("http://office").await?;
                emit(Bought { name, seat });
                reqwest::Result::Ok(())
            });
        }
    })
    .rule(|| {
        Rule::new("one-each", "No seat is sold to two buyers.", BTreeMap::new()).on(
            |sold, Bought { name, seat }: &Bought| {
                let first = *sold.entry(*seat).or_insert(*name);
                holds(first == *name, || format!("{first} and {name} have seat {seat}"))
            },
        )
    })
    .rule(|| {
        let meaning = "Each order has one seat, however often it was sent.";
        Rule::new("one-order-one-seat", meaning, ()).afterwards(|()| async {
            let seats = reqwest::get("http://office/seats").await;
            let seats: Vec<(u32, String)> = seats.unwrap().json().await.unwrap();
            holds(seats.len() == 3, || format!("three have bought, and these were sold: {seats:?}"))
        })
    })
}

fn is_long() -> bool {
    std::env::var_os("HOLDOVER_LONG").is_some()
}

#[test]
fn selling_in_two_steps_is_found() {
    let sweep = theatre(Form::InTwoSteps).sweep().runs(200);
    let failures = sweep.run().failures;
    let found: Vec<_> = failures.iter().map(|failure| failure.finding.class()).collect();
    assert!(found.contains(&"one-each") && found.contains(&"one-order-one-seat"), "{found:?}");
}

#[test]
fn selling_in_one_step_holds() {
    let runs = if is_long() { 5_000 } else { 200 };
    theatre(Form::InOneStep).sweep().runs(runs).assert_holds();
}

#[test]
fn saved_plans_break_only_the_buggy_version() {
    let replay = |form| {
        let saved = Corpus::load(Path::new("seeds")).unwrap();
        saved.replay(&|_| Ok(theatre(form).into())).unwrap()
    };
    let broken = replay(Form::InTwoSteps);
    assert!(!broken.is_empty() && broken.iter().all(|one| one.standing().is_refound()));
    assert!(!replay(Form::InOneStep).iter().any(Replayed::has_failed));
}
