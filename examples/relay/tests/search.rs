//! A default sweep finds each bug early, whatever the timeout, and each kind of host gets the same verdict.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod system;

use holdover::database::Database;
use holdover::plan::SavedPlan;
use holdover::prelude::*;
use holdover::process::Program;
use holdover::report::terminal;
use holdover::sweep::EndsAt;
use holdover::system::{AnySystem, Depth};
use relay::{Bug, Config};
use system::relay;

const BUGS: [(Bug, &str); 5] = [
    (Bug::AdapterCheck, "no-stale-effect"),
    (Bug::HighestSeen, "no-stale-effect"),
    (Bug::MemoryEpoch, "epoch-monotonic"),
    (Bug::TimestampIds, "one-intent-per-operation"),
    (Bug::NewIdOnRetry, "claim-before-dispatch"),
];

fn first_broken_rule(system: SystemBuilder, runs: u64) -> Option<String> {
    Some(system.sweep().runs(runs).first_failure()?.finding.class().into())
}

fn finds_each_bug(write_timeout_s: u64) {
    for (bug, rule) in BUGS {
        let system = relay(Config { bug, write_timeout_s, ..Config::default() });
        assert_eq!(first_broken_rule(system, 50).as_deref(), Some(rule), "{bug:?}");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn each_bug_fails_within_50_runs() {
    finds_each_bug(2);
}

#[test]
fn a_quick_sweep_finds_each_bug() {
    for (bug, rule) in BUGS {
        let sweep = relay(Config { bug, ..Config::default() }).sweep().depth(Depth::Quick);
        let failure = sweep.first_failure();
        assert_eq!(failure.as_ref().map(|failure| failure.finding.class()), Some(rule), "{bug:?}");
    }
}

const RECEIPTS: [&str; 11] = [
    "operation-claimed",
    "status-changed",
    "lease-granted",
    "lease-ended",
    "fence-advanced",
    "takeover-complete",
    "dispatched",
    "effect-committed",
    "effect-rejected",
    "effect-replayed",
    "operation-completed",
];

fn is_found_or_not_checked_without_each_receipt(bug: Bug, rule: &str) {
    for receipt in RECEIPTS {
        let config = Config { bug, omitted_receipt: Some(receipt), ..Config::default() };
        let sweep = relay(config).destination("destination").sweep();
        let outcome = Sweep { ends_at: EndsAt::Failure, ..sweep.runs(10).jobs(1) }.run();
        if outcome.found_nothing() {
            let summary = terminal::summary(&outcome);
            let (gaps, verdict) = summary.split_once("rules checked without a failure").unwrap();
            let (checked, verdict) = verdict.split_once('\n').unwrap();
            let is_reported = gaps.contains(rule) || verdict.contains(rule);
            assert!(is_reported && !checked.contains(rule), "{bug:?} without {receipt}: {summary}");
        }
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn without_one_kind_of_receipt_a_stale_effect_is_found_or_not_checked() {
    is_found_or_not_checked_without_each_receipt(Bug::HighestSeen, "no-stale-effect");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn without_one_kind_of_receipt_a_shared_id_is_found_or_not_checked() {
    is_found_or_not_checked_without_each_receipt(Bug::TimestampIds, "one-intent-per-operation");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_timeout_of_a_write_hides_no_bug() {
    finds_each_bug(1);
    finds_each_bug(600);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn rows_show_the_bugs_without_receipts() {
    let rules = [Bug::AdapterCheck, Bug::NewIdOnRetry, Bug::None].map(|bug| {
        let system = relay(Config { bug, receipts: false, ..Config::default() });
        let system = system.destination("destination").database(Database::sqlite("destination"));
        first_broken_rule(system, 40)
    });
    let expected = [Some("no-stale-effect"), Some("effect-once"), None];
    assert_eq!(rules.each_ref().map(Option::as_deref), expected);
}

#[test]
fn core_faults_change_no_random_seed() {
    let with = relay(Config::default()).destination("destination").sweep();
    let without = relay(Config::default()).without_core_faults().sweep();
    assert!((0..100).map(Seed).all(|seed| with.plan(seed) == without.plan(seed)));
    assert!(with.depth(Depth::Effects).site_count() > 0);
    assert_eq!(without.site_count(), 0);
}

#[test]
fn most_random_freezes_outlast_only_the_lease() {
    let sweep = relay(Config::default()).without_core_faults().sweep();
    let faults = (0..3_000).flat_map(|seed| sweep.plan(Seed(seed)).faults);
    let freezes_s = faults.filter_map(|planned| match planned.fault {
        holdover::fault::Fault::Freeze { for_us, .. } => Some(for_us / 1_000_000),
        _ => None,
    });
    let (long, usual): (Vec<_>, Vec<_>) =
        freezes_s.filter(|seconds| *seconds > 10).partition(|seconds| *seconds > 20);
    assert!(usual.len() > 4 * long.len(), "{usual:?}, {long:?}");
    // That is the idle timeout of reqwest's pool.
    assert!(long.iter().any(|seconds| *seconds > 90), "{long:?}");
}

#[test]
fn a_wrong_destination_is_reported() {
    let naming = |host| Sweep::try_new(relay(Config::default()).destination(host));
    let error = naming("destinaton").unwrap_err().to_string();
    assert!(error.contains("`destinaton`") && error.contains("authority, destination"), "{error}");
    let notes = naming("worker").unwrap().runs(1).run().caveats().join("\n");
    assert!(notes.contains("the destination worker accepted no write"), "{notes}");
}

fn programs(bug: &'static str) -> SystemBuilder {
    let system = holdover::system("relay", move |world| {
        let program = |role| {
            Program::new(env!("CARGO_BIN_EXE_relay")).arg(role).env("BUG", bug).env("RECEIPTS", "1")
        };
        for role in ["adapter", "authority", "destination"] {
            world
                .program(role, program(role).volume("/data").env("DATABASE_URL", "/data/state.db"));
        }
        world.program("worker-1", program("worker"));
        world.program("worker-2", program("worker"));
        world.program_client("router", program("router"));
        world.program_client("biller", program("biller"));
    });
    let guarantee = Guarantee { expiry: false, revocation: false, ..Guarantee::default() };
    system.rule(move || Invariants::claiming(guarantee))
}

/// The rule that these faults break, in a run in which `worker-1` takes the first two jobs.
fn verdict(system: SystemBuilder, faults: &[&str]) -> Option<String> {
    let faults = [&["freeze worker-2 for 3s at 500ms"], faults].concat();
    let text = format!("system = 'relay'\n[plan]\nfaults = {faults:?}");
    let system = AnySystem::from(system);
    let written = SavedPlan::from_toml("plan.toml", &text).unwrap();
    let plan = holdover_harness::sweep::completed(&system, &written).unwrap();
    let run = holdover::run::run(&system, &plan).unwrap();
    assert_eq!(run.faults_fired.len(), faults.len());
    Some(run.finding?.class().into())
}

const STALL: &str = "freeze worker-1 for 20s at event dispatched 2 of worker-1";
const HOLD: &str =
    "hold a request worker-1 -> destination for 20s at PUT /rules/{id} (worker-1 -> destination)";
/// It keeps the worker from retrying the held write, which would make that a harmless duplicate.
const KILL: &str = "kill worker-1, restart after 30s at 2500ms";
const FREEZE: &str = "freeze worker-1 for 20s before PUT /rules/{id} (worker-1 -> destination)";

#[test]
fn a_stall_before_the_send_outlasts_the_timeout() {
    let buggy = relay(Config { bug: Bug::AdapterCheck, ..Config::default() });
    assert_eq!(verdict(buggy, &[STALL]).as_deref(), Some("no-stale-effect"));
    assert_eq!(verdict(relay(Config::default()), &[STALL]), None);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_kinds_of_host_agree() {
    for (bug, name, rule) in
        [(Bug::AdapterCheck, "adapter-check", Some("no-stale-effect")), (Bug::None, "none", None)]
    {
        let rust = relay(Config { bug, ..Config::default() });
        let kinds = [
            ("in-process", rust.clone()),
            ("isolated", rust.isolated()),
            ("programs", programs(name)),
        ];
        for (kind, system) in kinds {
            for faults in [&[STALL][..], &[HOLD, KILL], &[FREEZE, HOLD]] {
                assert_eq!(
                    verdict(system.clone(), faults).as_deref(),
                    rule,
                    "{kind}, {name}: {faults:?}"
                );
            }
        }
    }
}
