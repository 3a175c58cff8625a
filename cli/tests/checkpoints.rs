//! A resumed shard makes the same runs as an uninterrupted one, including its mutations.

use std::ops::ControlFlow;

use holdover_harness::search::{Mix, ROUND, Shard};
use holdover_harness::sweep::{Execution, Sweep};
use holdover_model::design::Design;
use serde_json::Value;

/// Runs a shard in attempts of about `runs` runs, each from the serialized checkpoint of the last.
fn in_attempts(sweep: &Sweep, shard: Shard, runs: u64) -> Value {
    let mut saved: Option<String> = None;
    loop {
        let mut execution = Execution::new(sweep, Some(shard));
        if let Some(json) = saved.take() {
            execution.resume(serde_json::from_str(&json).unwrap());
        }
        let end = execution.status().progress.runs + runs;
        let was_killed = execution.run(&mut |status| {
            if status.progress.runs < end {
                return ControlFlow::Continue(());
            }
            saved.get_or_insert_with(|| serde_json::to_string(&status.checkpoint()).unwrap());
            ControlFlow::Break(())
        });
        if !was_killed {
            let mut report: Value =
                serde_json::from_str(&execution.finish(false).1.to_json()).unwrap();
            report["runs_per_second"].take();
            return report;
        }
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn resuming_within_and_between_rounds_changes_nothing() {
    let sweep = holdover_reference::sweep(Design::named("highest-seen").unwrap());
    let sweep = sweep.runs(2 * (ROUND + 40)).mix(Mix { matrix: 0, swarm: 1, mutation: 1 });
    let shard = Shard::new(2, 2).unwrap();
    let uninterrupted = in_attempts(&sweep.clone().jobs(1), shard, 1_000);
    assert_eq!(uninterrupted["runs"], ROUND + 40);
    for runs in [30, ROUND] {
        assert_eq!(in_attempts(&sweep, shard, runs), uninterrupted);
    }
}
