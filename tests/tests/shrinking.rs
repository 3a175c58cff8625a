//! A failing plan shrinks to a smaller one with the same failure.
//!
//! `HOLDOVER_SHRINK=1` also measures this over the whole zoo and prints a table:
//! `HOLDOVER_SHRINK=1 cargo test --release -p holdover-tests --test world shrinking -- --nocapture`

use std::time::Duration;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::plan::Class;
use holdover::report::{Page, terminal};
use holdover::run::Finding;
use holdover::shrink::{Effort, Shrunk};
use holdover::sweep::Sweep;
use holdover::world::LinkProfile;
use holdover_model::design::{Design, NAMED};
use holdover_reference::stack::{Effect, Misuse};
use holdover_reference::work::PlannedTask;
use holdover_reference::{Plan, Work, sweep as sweep_of};
use holdover_tests::{describe, plan_of};

fn run(plan: &Plan) -> Option<Finding> {
    holdover_reference::run(plan).unwrap().finding
}

fn sweep(design: &str) -> Sweep {
    sweep_of(Design::named(design).unwrap())
}

/// The first failing plans of a design.
fn failures(design: &str, seeds: u64) -> impl Iterator<Item = (Plan, Finding)> {
    let sweep = sweep(design);
    (0..seeds).map(move |seed| plan_of(&sweep, seed)).filter_map(|plan| {
        let finding = run(&plan)?;
        Some((plan, finding))
    })
}

/// Returns the shrunk plan and its statistics.
fn shrunk(plan: &Plan, finding: &Finding, effort: Effort) -> (Plan, Shrunk) {
    let sweep = sweep_of(plan.work.design.clone());
    let small = sweep.shrink(&plan.any(), finding, effort, &mut |_| ()).expect("a run replays");
    (small.plan.of().unwrap(), small)
}

const DESIGNS: [&str; 4] =
    ["highest-seen", "timeout-means-failed", "redis-incr-fence", "run-and-millisecond"];

/// The first failures of a few designs that break different invariants.
fn examples() -> impl Iterator<Item = (Plan, Finding)> {
    DESIGNS.iter().flat_map(|design| failures(design, 200).take(3))
}

#[test]
fn a_shrunk_plan_fails_the_same_way_and_is_no_larger() {
    for (plan, finding) in examples() {
        let (left, small) = shrunk(&plan, &finding, Effort::runs(2_000));
        assert!(small.is_finished, "{}", describe(&plan));
        let again = run(&left).expect("the shrunk plan fails");
        assert_eq!(again, small.finding);
        assert_eq!(again.class(), finding.class(), "{}became {}", describe(&plan), describe(&left));
        let class = Class::new(finding.class(), &plan);
        assert!(class.covers(&small.class), "{class} became {}", small.class);
        assert_eq!(small.class, Class::new(again.class(), &small.plan));
        assert!(left.faults.len() <= plan.faults.len());
        let (left, work) = (left.work, plan.work);
        assert!((1..=work.tasks.len()).contains(&left.tasks.len()));
        assert_eq!(left.design, work.design, "the design is fixed");
        assert_eq!(left.timing, work.timing, "the timing is fixed");
    }
}

#[test]
fn shrinking_is_deterministic_and_idempotent() {
    for (plan, finding) in examples().step_by(3) {
        let (left, small) = shrunk(&plan, &finding, Effort::runs(2_000));
        let (again, same) = shrunk(&plan, &finding, Effort::runs(2_000));
        assert_eq!((&left, small.runs), (&again, same.runs));
        let (smaller, _) = shrunk(&left, &small.finding, Effort::runs(2_000));
        assert_eq!(smaller, left);
    }
}

#[test]
fn shrinking_stays_within_its_budget() {
    let (plan, finding) = failures("highest-seen", 200).next().unwrap();
    let needed = shrunk(&plan, &finding, Effort::runs(2_000)).1.runs;
    for runs_max in [1, 2, 5, needed - 1] {
        let (left, small) = shrunk(&plan, &finding, Effort::runs(runs_max));
        assert_eq!(small.runs, runs_max);
        assert!(!small.is_finished, "{needed} runs are needed, not {runs_max}");
        assert_eq!(run(&left).unwrap().class(), finding.class());
    }
    let (left, small) = shrunk(&plan, &finding, Effort::seconds(0));
    assert_eq!((left, small.runs), (plan, 1), "the plan is only replayed");
}

#[test]
fn a_plan_that_does_not_show_its_finding_is_not_shrunk() {
    let (plan, finding) = failures("highest-seen", 200).next().unwrap();
    let sweep = sweep("highest-seen");
    let quiet = Plan { faults: Vec::new(), ..plan.clone() };
    let shrink =
        |plan: &Plan, finding| sweep.shrink(&plan.any(), finding, Effort::runs(9), &mut |_| ());
    assert_eq!(shrink(&quiet, &finding), None);
    let (_, other) = failures("redis-incr-fence", 200).next().unwrap();
    assert_eq!(shrink(&plan, &other), None);
}

/// The bug needs only a pause before the write, among unrelated faults and tasks.
#[test]
fn the_smallest_plan_for_a_known_bug() {
    let pause = |for_us| PlannedFault {
        trigger: Trigger::Point { host: "worker-A".into(), name: "before-apply".into(), nth: 1 },
        fault: Fault::Freeze { host: "worker-A".into(), for_us },
    };
    let host = |name: &str| name.to_owned();
    let noise = [
        (55_555, Fault::ClockDrift { host: host("agent-2"), ppm: 1_234, for_us: 777_777 }),
        (66_666, Fault::LoseRequest { from: host("agent-2"), to: host("worker-B") }),
        (77_777, Fault::Crash { host: host("agent-2"), restart_after_us: 88_888 }),
    ];
    let noise = noise.map(|(at_us, fault)| PlannedFault { trigger: Trigger::At { at_us }, fault });
    let wanted = [
        ("agent-1", 12_345, Effect::RoutingRule),
        ("agent-2", 100_000, Effect::WebhookDestination),
        ("agent-1", 234_567, Effect::Invoice),
    ];
    let task = |(agent, begin_at_us, effect)| PlannedTask {
        agent: host(agent),
        begin_at_us,
        effect,
        misuse: None,
    };
    let plan = plan_of(&sweep("adapter-check"), 0);
    let work = Work { tasks: wanted.map(task).into(), ..plan.work };
    let faults = [&noise[..1], &[pause(654_321)], &noise[1..]].concat();
    let plan = Plan { work, faults, ..plan };
    let finding = run(&plan).expect("the adapter's check comes before the pause");
    assert_eq!(finding.class(), "no-stale-effect");

    let Plan { work, faults, link, .. } = shrunk(&plan, &finding, Effort::runs(2_000)).0;
    assert_eq!(faults, [pause(500_000)], "a suspicion takes 400 ms, the next round number is 500");
    assert_eq!(link, LinkProfile { latency_us_min: 1_000, latency_us_max: 1_000 });
    let any = task(("agent-1", 0, Effect::RoutingRule));
    assert_eq!(work.tasks, [any], "one task is enough, and of the first kind");
}

#[test]
fn failures_of_one_class_are_shown_once_and_counted() {
    let outcome = sweep("highest-seen").seeds(0..200).run();
    let examples = outcome.examples(Some(Effort::runs(1_000)), &mut |_| ());
    assert!(outcome.failures.len() > examples.len(), "{} failures", outcome.failures.len());
    assert!(examples.iter().any(|example| example.count > 1), "each failure is a class");
    let counted: usize = examples.iter().map(|example| example.count).sum();
    assert!(counted <= outcome.failures.len());
    for (index, example) in examples.iter().enumerate() {
        assert!(examples[..index].iter().all(|other| other.class != example.class));
        let text = terminal::example(example, &outcome, "", Page::default());
        let lines = text.lines().skip_while(|line| *line != "plan");
        let plan = lines.take_while(|line| !line.is_empty()).count();
        assert!(plan <= 10, "a plan of {plan} lines:\n{text}");
    }
    // Without shrinking, there is one example per finding.
    let whole = outcome.examples(None, &mut |_| ());
    assert_eq!(whole.len(), 1);
    assert_eq!(whole[0].shown.saved.plan, outcome.failures[0].plan);
}

/// The median shrunk plan has at most two faults and two tasks, and takes at most 10 s. `HOLDOVER_SHRINK=1` covers the
/// whole zoo.
#[test]
fn most_failures_shrink_to_two_faults_and_two_tasks() {
    let all = std::env::var_os("HOLDOVER_SHRINK").is_some();
    let designs =
        if all { NAMED.iter().map(|(name, _)| *name).collect() } else { DESIGNS.to_vec() };
    println!("design: class, seed, faults and tasks before, faults and tasks left, runs, seconds");
    let (mut faults, mut tasks, mut walls) = (Vec::new(), Vec::new(), Vec::new());
    for name in designs {
        let Some((plan, finding)) = failures(name, 2_000).next() else {
            println!("{name}: nothing found in 2000 seeds");
            continue;
        };
        let (small, Shrunk { class, runs, wall, .. }) =
            shrunk(&plan, &finding, Effort::seconds(60));
        println!(
            "{name}: {class}, {}, {} {}, {} {}, {runs}, {:.2}\n{}",
            plan.seed,
            plan.faults.len(),
            plan.work.tasks.len(),
            small.faults.len(),
            small.work.tasks.len(),
            wall.as_secs_f64(),
            describe(&small),
        );
        faults.push(small.faults.len());
        tasks.push(small.work.tasks.len());
        walls.push(wall);
    }
    let median = |numbers: &mut Vec<usize>| {
        numbers.sort_unstable();
        numbers[numbers.len() / 2]
    };
    let (faults, tasks) = (median(&mut faults), median(&mut tasks));
    walls.sort();
    let wall = walls[walls.len() / 2];
    println!(
        "median of {}: {faults} faults, {tasks} tasks, {:.2} s",
        walls.len(),
        wall.as_secs_f64()
    );
    assert!(faults <= 2 && tasks <= 2 && wall <= Duration::from_secs(10));
}

/// A task refers to another by index, so shrinking must keep the workload valid and keep the reused approval.
#[test]
fn shrinking_keeps_a_replayed_approval() {
    let sweep = sweep("bearer-approval");
    let mut shrunk_plans = 0;
    for seed in 0..120 {
        let plan = plan_of(&sweep, seed);
        let Some(finding) = run(&plan).filter(|finding| finding.class() == "approval-bound") else {
            continue;
        };
        let (left, _) = shrunk(&plan, &finding, Effort::runs(400));
        let is_replayed =
            |task: &PlannedTask| matches!(task.misuse, Some(Misuse::ApprovalReplayed { .. }));
        assert_eq!(left.work.validate(), Ok(()));
        assert!(left.work.tasks.iter().any(is_replayed), "{}", describe(&left));
        shrunk_plans += 1;
    }
    assert!(shrunk_plans > 0);
}
