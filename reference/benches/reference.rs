//! Runs per second of the reference system on one core, under all fault kinds, with registered timers and with plain
//! tokio timers.
//! `cargo bench -p holdover-reference --bench reference`.

#[path = "../../sim/benches/common/mod.rs"]
mod common;

use std::time::Duration;

use common::Stopwatch;
use holdover::plan::Plan;
use holdover::random::Seed;
use holdover::run::run_with;
use holdover::system::AnySystem;
use holdover_model::design::Design;

/// The variants alternate in slices of this length.
const SLICE: Duration = Duration::from_secs(1);
const ROUNDS: u32 = 8;

fn run(system: &AnySystem, plan: &Plan, plain_timers: bool) {
    let run = run_with(system, plan, |world| {
        if plain_timers {
            world.expect_plain_timers();
        }
    });
    let finding = run.expect("generated plans name only hosts that exist").finding;
    assert_eq!(finding, None, "seed {}", plan.seed);
}

fn main() {
    let design = Design::named("push-before-ready").expect("the design is built in");
    let sweep = holdover_reference::sweep(design);
    let variants = [("registered timers", false), ("plain tokio timers", true)];
    let mut runs = [0_u32; 2];
    let mut spent = [Duration::ZERO; 2];
    for _ in 0..ROUNDS {
        for (index, (_, plain_timers)) in variants.into_iter().enumerate() {
            let began = Stopwatch::start();
            while began.elapsed() < SLICE {
                let seed = Seed(runs[index].into());
                run(&sweep.system, &sweep.plan(seed), plain_timers);
                runs[index] += 1;
            }
            spent[index] += began.elapsed();
        }
    }
    println!("{}", common::machine());
    println!("{:<20} {:>16} {:>10}", "", "runs/s on a core", "ratio");
    let rate = |index: usize| f64::from(runs[index]) / spent[index].as_secs_f64();
    for (index, (name, _)) in variants.iter().enumerate() {
        println!("{name:<20} {:>16.1} {:>10.2}", rate(index), rate(index) / rate(0));
    }
}
