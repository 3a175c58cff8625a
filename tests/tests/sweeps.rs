//! Sweeps of the reference system: the safe designs pass, and broken ones fail their expected invariants.
//!
//! `HOLDOVER_SEEDS` (`N` or `A..B`) enlarges the first sweep.

use std::collections::BTreeSet;

use holdover::random::Seed;
use holdover::world::{LinkProfile, Order};
use holdover_model::design::identity::OnMismatch;
use holdover_model::design::{Design, NAMED};
use holdover_model::event::EventKind;
use holdover_model::invariant::InvariantId;
use holdover_reference::work::{self, PlannedTask};
use holdover_reference::{Plan, Work, run, sweep as sweep_of};
use holdover_tests::{describe, plan_of};

fn named(name: &str) -> Design {
    Design::named(name).unwrap()
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_safe_design_survives() {
    sweep_of(named("push-before-ready")).seeds(0..400).assert_holds();
}

#[test]
fn the_co_located_gate_survives() {
    let outcome = sweep_of(named("co-located-gate")).seeds(0..300).run();
    assert!(outcome.failures.is_empty(), "{:?}", outcome.failures.first());
}

/// In every design, the role that sends first must open the connection. Otherwise a design would fail for an unrelated
/// reason.
#[test]
fn every_named_design_completes_a_task_without_faults() {
    for (name, _) in NAMED {
        let design = named(name);
        let sweep = sweep_of(design.clone());
        let whole = plan_of(&sweep, 0);
        for task in &whole.work.tasks {
            let task = PlannedTask { misuse: None, ..task.clone() };
            let work = Work { tasks: vec![task], ..whole.work.clone() };
            let plan = Plan { work, faults: Vec::new(), ..whole.clone() };
            let run = run(&plan).unwrap();
            if let Some(finding) = run.finding {
                let is_known = design.expect.iter().any(|known| known.as_str() == finding.class());
                let settles = InvariantId::EveryOperationSettles.as_str() != finding.class();
                assert!(is_known && settles, "{name}: {}", finding.explanation());
                continue;
            }
            let effects = run
                .records
                .iter()
                .filter(|record| record.event.kind() == EventKind::EffectCommitted);
            assert_eq!(effects.count(), 1, "{name}: {}", describe(&plan));
        }
    }
}

/// With a constant latency, a worker that restarted on every repeated lease request would never finish.
#[test]
fn a_response_slower_than_the_resend_interval_is_accepted() {
    let design = named("push-before-ready");
    let mut plan = plan_of(&sweep_of(design), 0);
    plan.work.tasks.truncate(1);
    plan.work.tasks[0].misuse = None;
    plan.faults.clear();
    for latency_us in [10_000, 40_000, 70_000] {
        plan.link = LinkProfile { latency_us_min: latency_us, latency_us_max: latency_us };
        assert_eq!(run(&plan).unwrap().finding, None, "{latency_us} us");
    }
}

/// Sweeps a design and returns the violated invariants.
fn broken(name: &str, runs: u64) -> BTreeSet<String> {
    let outcome = sweep_of(named(name)).runs(runs).run();
    outcome.failures.iter().map(|failure| failure.finding.class().to_owned()).collect()
}

#[track_caller]
fn assert_caught(name: &str, by: InvariantId) {
    let mut expected: BTreeSet<_> = named(name).expect.iter().map(ToString::to_string).collect();
    // Some runs forge a lease, which a design that does not check the holder cannot reject.
    expected.insert(InvariantId::NoForgedEpoch.to_string());
    let found = broken(name, 200);
    assert!(found.contains(by.as_str()), "{name}: {by} did not break, but {found:?}");
    assert!(found.is_subset(&expected), "{name}: {found:?} broke, expected were {expected:?}");
}

#[test]
fn highest_seen_admits_a_stale_write() {
    assert_caught("highest-seen", InvariantId::NoStaleEffect);
}

#[test]
fn a_check_in_the_adapter_admits_a_stale_write() {
    assert_caught("adapter-check", InvariantId::NoStaleEffect);
}

#[test]
fn ids_from_run_and_millisecond_name_two_intents() {
    assert_caught("run-and-millisecond", InvariantId::OneIntentPerOperation);
}

#[test]
fn a_receipt_under_a_shared_id_proves_the_wrong_effect() {
    assert_caught("run-and-millisecond", InvariantId::ReceiptBindsIntent);
}

#[test]
fn a_timeout_that_counts_as_a_failure_makes_a_second_effect() {
    assert_caught("timeout-means-failed", InvariantId::AtMostOneEffect);
}

/// A ledger that compares intents blocks both operations, which is correct.
#[test]
fn shared_ids_are_blocked_where_intents_are_compared() {
    let mut design = named("run-and-millisecond");
    design.identity.on_mismatch = OnMismatch::Block;
    let sweep = sweep_of(design).seeds(0..300);
    let outcome = sweep.run();
    assert!(outcome.failures.is_empty(), "{:?}", outcome.failures.first());
    let run = sweep.run_seed(Seed(1));
    let collisions = run
        .records
        .iter()
        .filter(|record| record.event.kind() == EventKind::IdentityCollision)
        .count();
    assert!(collisions > 0, "seed 1 has no collision");
}

/// Guards against a vacuous pass.
#[test]
fn a_sweep_emits_every_kind_of_event() {
    let sweep = sweep_of(named("push-before-ready"));
    let mut missing: Vec<_> = EventKind::ALL.to_vec();
    // Ids from the ledger cannot collide.
    missing.retain(|kind| *kind != EventKind::IdentityCollision);
    for seed in 0..800 {
        for record in sweep.run_seed(Seed(seed)).records {
            missing.retain(|kind| record.event.kind() != *kind);
        }
        if missing.is_empty() {
            return;
        }
    }
    panic!("never seen in 800 seeds: {missing:?}");
}

/// With constant latencies and slow mutations, workers could abort each other's attempts forever.
#[test]
fn contending_workers_finish() {
    let sweep = sweep_of(named("push-before-ready"));
    let effect_us_max = work::Profile::default().effect_us_max;
    for seed in 0..200 {
        let mut plan = plan_of(&sweep, seed);
        plan.order = Order::Priority { depth: 4 };
        plan.work.timing.effect_us = effect_us_max;
        assert_eq!(run(&plan).unwrap().finding, None, "seed {seed}");
    }
}

/// The page is built from counters, so its cost does not depend on the number of runs.
#[test]
fn the_report_of_many_runs_is_written_quickly() {
    let shop = holdover::system("shop", |world| {
        world.host("till", || async {});
        world.client("buyer", || async { Err("no money") });
    });
    let outcome = shop.sweep().runs(10_000).run();
    let examples = outcome.examples(None, &mut |_| ());
    let began = std::time::Instant::now();
    let page = holdover_harness::report::html::sweep(&outcome, &examples);
    assert!(page.contains("10000 runs") && page.contains("<iframe"));
    assert!(began.elapsed().as_secs_f64() < 1.0, "{:?}", began.elapsed());
}
