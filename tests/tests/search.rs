//! The search finds the known bugs, raises no false alarm, and does not depend on the number of threads.
//!
//! `HOLDOVER_SEEDS=N` runs every safe design N times, and searches every broken one from N/100 starting seeds.

#[expect(dead_code, reason = "only the benchmark compares strategies")]
#[path = "../../reference/benches/zoo/simulate.rs"]
mod simulate;

use std::time::Duration;

use holdover::fault::{Fault, Trigger};
use holdover::plan::Plan;
use holdover::run::run;
use holdover::search::{Mix, Origin};
use holdover::situation::Situation;
use holdover::system::system;
use holdover::time::{Instant, sleep};
use holdover::world::{HostOptions, Sight};
use holdover::{emit, point};
use holdover_harness::sweep::{Asked, Sweep};
use holdover_model::design::{Design, NAMED};
use holdover_model::parallel;
use holdover_reference::sweep as sweep_of;
use serde::Serialize;
use simulate::{Detections, Limits, Method, simulate};

fn safe() -> Sweep {
    sweep_of(Design::named("push-before-ready").unwrap())
}

/// The run limit for finding a broken design.
const FOUND_WITHIN: u64 = 300;

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn broken_designs_are_found_and_safe_ones_pass() {
    let survives = match std::env::var("HOLDOVER_SEEDS") {
        Ok(text) => Asked::parse("HOLDOVER_SEEDS", &text).unwrap().runs(),
        Err(_) => 25,
    };
    let limits = Limits { bases: survives.div_ceil(100), runs_max: FOUND_WITHIN, survives };
    let zoo = simulate(&[Method::Mix], limits, 2);
    let missed: Vec<_> = zoo
        .hunts
        .iter()
        .filter(|hunt| hunt.methods[&Method::Mix].percentile(50).is_none())
        .map(|hunt| &hunt.design)
        .collect();
    assert!(missed.is_empty(), "not found in {FOUND_WITHIN} runs: {missed:?}");
    for survivor in &zoo.survivors {
        assert_eq!(survivor.found, None, "{} is expected to be safe", survivor.design);
    }
    let runs: u64 = zoo.survivors.iter().map(|survivor| survivor.runs).sum();
    assert!(runs >= 275, "only {runs} runs of safe designs");
}

#[test]
fn a_percentile_ranks_misses_last() {
    let runs = |runs: &[Option<u64>]| Detections(runs.to_vec());
    let some = runs(&[Some(4), Some(2), Some(8), Some(6)]);
    assert_eq!((some.percentile(50), some.percentile(90)), (Some(4), Some(8)));
    let few = runs(&[None, Some(3), None, Some(1), None]);
    assert_eq!((few.percentile(40), few.percentile(50)), (Some(3), None));
    assert_eq!(runs(&[]).percentile(50), None);
}

/// A crash at an event must not lose the evidence of durable state. Tries every twentieth event of every other safe
/// design.
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn safe_designs_survive_a_crash_at_each_event() {
    let safe = NAMED.iter().map(|(name, _)| Design::named(name).unwrap());
    let safe: Vec<_> = safe.filter(|design| design.expect.is_empty()).step_by(2).collect();
    let runs = parallel::map(parallel::cores(), &safe, |design| {
        let sweep = sweep_of(design.clone());
        let matrix = sweep.guide.matrix();
        // Plans with two faults are interleaved with those with one.
        let plans = (0..2 * matrix.cells_with(1)).map_while(|cell| matrix.plan(cell));
        let crashes_at_an_event = |plan: &Plan| match &plan.faults[..] {
            [only] => {
                matches!(only.trigger, Trigger::Event { .. })
                    && matches!(only.fault, Fault::Crash { .. })
            }
            _ => false,
        };
        let crashes = plans.filter(crashes_at_an_event).step_by(20).map(|plan| {
            let finding = run(&sweep.system, &plan).unwrap().finding;
            let description = || sweep.system.tell(&plan);
            assert_eq!(finding, None, "{} is expected to be safe:\n{}", design.name, description());
        });
        crashes.count()
    });
    assert!(runs.iter().all(|runs| *runs > 5), "{runs:?} runs");
}

/// A mutation depends on all earlier runs, but not on the order in which they finished.
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_guided_search_does_not_depend_on_the_number_of_threads() {
    let digests = [1, 4].map(|jobs| {
        // More than one round, so that later runs use coverage feedback.
        let outcome = safe().runs(300).jobs(jobs).run();
        assert!(outcome.holds());
        outcome.digest
    });
    assert!(digests.iter().all(|digest| *digest == digests[0]), "{digests:?}");
    assert_ne!(digests[0], safe().runs(300).mix(Mix::SWARM).run().digest);
}

#[test]
fn exactly_the_requested_seeds_are_run() {
    let search = safe().seeds(40..50).search();
    for run in 0..10 {
        let (origin, plan) = search.plan(run);
        assert_eq!(origin, Origin::Seed(plan.seed));
        assert_eq!(plan, safe().plan(plan.seed));
        assert_eq!(plan.seed.0, 40 + run);
    }
}

/// The number of consecutive pauses that a host has seen.
#[derive(Clone, Copy, Debug, Serialize)]
enum Paused {
    Once,
    Twice,
    ThreeTimes,
    FourTimes,
    FiveTimes,
    SixTimes,
    SevenTimes,
}

const PAUSED: [Paused; 7] = [
    Paused::Once,
    Paused::Twice,
    Paused::ThreeTimes,
    Paused::FourTimes,
    Paused::FiveTimes,
    Paused::SixTimes,
    Paused::SevenTimes,
];

/// Coverage feedback reaches states that need a sequence of individually harmless faults.
#[test]
fn mutating_plans_with_new_coverage_reaches_deeper_states() {
    let furthest = |mix: &str| {
        let walk = system("walk", |world| {
            world.client_with("walker", HostOptions { plain_timers: false }, || async {
                let mut in_a_row = 0_usize;
                for _ in 0..30 {
                    let began = Instant::now();
                    point("before-step").await;
                    let was_paused = began.elapsed() > Duration::from_millis(1);
                    in_a_row = if was_paused { in_a_row + 1 } else { 0 };
                    if let Some(paused) = in_a_row.checked_sub(1).and_then(|last| PAUSED.get(last))
                    {
                        emit(*paused);
                    }
                    sleep(Duration::from_millis(10)).await;
                }
            });
        });
        let reached = |paused: Paused| {
            let name = format!("{paused:?}");
            Situation::new(&name, "So many in a row.", move || {
                move |sight: &Sight<'_>| {
                    let Sight::Event(record) = sight else { return false };
                    let seen = record.event.get::<Paused>();
                    seen.is_some_and(|seen| *seen as usize == paused as usize)
                }
            })
        };
        let sweep = walk.sweep().runs(1_500).mix(mix.parse().unwrap());
        let outcome = sweep.situations(PAUSED.map(reached)).run();
        PAUSED.len() - outcome.unreached().len()
    };
    let (with, without) = (furthest("swarm=1,mutation=1"), furthest("swarm=1"));
    assert!(with > without, "{with} in a row with mutants, {without} without");
}
