//! Missing receipts raise no false alarm, and only the fixed relay conforms to its design.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod system;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::time::Duration;

use holdover::events::event::{Event, EventKind};
use holdover::plan::SavedPlan;
use holdover::prelude::*;
use holdover::report::terminal;
use holdover::run::{Finding, Run};
use holdover::world::Record;
use holdover_harness::rule::{Broken, Conformance, Judge};
use relay::{Bug, Config};

const KILLED_WORKER: &str = "kill worker-1, restart after 1s before POST /credits";

fn config(bug: Bug) -> Config {
    Config { bug, ..Config::default() }
}

fn designed(config: Config) -> SystemBuilder {
    system::relay(config).conforms_to("design.toml")
}

fn invariants() -> Invariants {
    Invariants::claiming(Guarantee { expiry: false, revocation: false, ..Guarantee::default() })
}

fn conformance() -> Conformance {
    Conformance::load("design.toml").unwrap()
}

fn run(system: SystemBuilder, faults: &[&str]) -> Run {
    let plan = format!("system = 'relay'\nplan.faults = {faults:?}");
    let plan = SavedPlan::from_toml("plan", &plan).unwrap();
    let run = holdover::sweep::replay(&system.into(), plan).unwrap().run;
    assert_eq!(run.faults_fired.len(), faults.len());
    run
}

fn broken_rule(run: &Run) -> Option<&str> {
    run.finding.as_ref().map(Finding::class)
}

fn judge<'a>(
    mut rule: impl Judge,
    mut log: impl Iterator<Item = &'a Record>,
) -> Result<(), Broken> {
    log.try_for_each(|record| rule.sees(record))?;
    rule.ends()
}

/// The receipts of a fault-free run of the fix.
fn receipts() -> Vec<Event> {
    let records = run(designed(config(Bug::None)), &[]).records;
    records.iter().filter_map(|record| record.event.known().cloned()).collect()
}

/// A system whose server logs one of these receipts each second, and does not resume after a crash.
fn logging(receipts: Vec<Event>) -> SystemBuilder {
    holdover::system("relay", move |world| {
        let pending = std::sync::Mutex::new(receipts.clone());
        world.host("server", move || {
            let receipts = std::mem::take(&mut *pending.lock().unwrap());
            async move {
                for receipt in receipts {
                    holdover::emit(receipt);
                    holdover::time::sleep(Duration::from_secs(1)).await;
                }
            }
        });
        world.client("client", || holdover::time::sleep(Duration::from_secs(50)));
    })
}

#[test]
fn any_receipt_and_any_kind_may_be_missing() {
    // The restarted worker retakes its own expired lease.
    let run = run(designed(config(Bug::None)), &[KILLED_WORKER]);
    assert_eq!(run.finding, None);
    let conformance = conformance();
    for lost in &run.records {
        let others = run.records.iter().filter(|record| record.sequence != lost.sequence);
        let other_kinds = others.clone().filter(|record| record.event.kind() != lost.event.kind());
        // Conformance includes the invariants.
        assert_eq!(judge(conformance.clone(), others), Ok(()), "without {lost:?}");
        assert_eq!(judge(conformance.clone(), other_kinds), Ok(()), "without any {lost:?}");
    }
}

#[test]
fn a_kind_that_is_never_logged_is_named() {
    let config = Config { statuses: false, ..config(Bug::None) };
    let outcome = designed(config).without_core_faults().sweep().jobs(1).runs(3).run();
    let summary = terminal::summary(&outcome);
    assert!(
        summary.contains("UNDECIDED") && summary.contains("NOT CHECKED: every-operation-settles, because a receipt `status-changed` is missing in 3 of 3 runs") && !summary.contains("HOLDS"),
        "{summary}"
    );
}

#[test]
fn only_a_fault_of_its_host_loses_a_receipt() {
    let all = receipts();
    for (kind, rule) in [
        (EventKind::OperationClaimed, "claim-before-dispatch"),
        (EventKind::LeaseGranted, "no-forged-epoch"),
        (EventKind::EffectCommitted, "receipt-binds-intent"),
        (EventKind::StatusChanged, "every-operation-settles"),
        (EventKind::FenceAdvanced, "as-designed"),
    ] {
        let mut receipts = all.clone();
        receipts.remove(all.iter().rposition(|receipt| receipt.kind() == kind).unwrap());
        let system = logging(receipts).rule(invariants).conforms_to("design.toml");
        assert_eq!(broken_rule(&run(system.clone(), &[])), Some(rule));
        let elsewhere = run(system.clone(), &["freeze client for 1s at 500ms"]);
        assert_eq!(broken_rule(&elsewhere), Some(rule));
        let disturbed = run(system, &["freeze server for 1s at 500ms"]);
        assert_eq!(disturbed.finding, None);
        // The ledger's later statuses prove a claim.
        let missing = (holdover_harness::rule::Subscription::missing_receipt(rule, kind), false);
        assert_eq!(disturbed.heard.contains(&missing), kind != EventKind::OperationClaimed);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_recovered_server_settles_the_receipts_that_it_has_lost() {
    // A commit whose sync has failed can still be in the log.
    for recovers_receipts in [false, true] {
        let sweep = system::relay(Config { recovers_receipts, ..Config::default() })
            .environment(Environment::default().only([FaultKind::Kill, FaultKind::Fail]))
            .sweep();
        let summary = terminal::summary(&sweep.runs(150).all_core_faults().run());
        let verdict = summary.lines().last().unwrap();
        assert_eq!(verdict.starts_with("HOLDS"), recovers_receipts, "{summary}");
        assert_eq!(
            summary.contains("Not checked: a missing receipt"),
            !recovers_receipts,
            "{summary}"
        );
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_fix_holds_in_a_default_sweep() {
    let sweep = system::relay(Config::default()).destination("destination").sweep();
    let summary = terminal::summary(&sweep.run());
    assert!(summary.lines().last().unwrap().starts_with("HOLDS relay: all "), "{summary}");
}

#[test]
fn work_that_is_lost_before_its_first_status_is_unsettled() {
    let crash = ["kill server, restart after 1s at 500ms"];
    let mut receipts = receipts();
    let lost = run(logging(receipts.clone()).rule(invariants), &crash);
    assert_eq!(broken_rule(&lost), Some("every-operation-settles"));
    receipts.retain(|receipt| receipt.kind() == EventKind::OperationClaimed);
    assert_eq!(run(logging(receipts).rule(invariants), &crash).finding, None);
}

#[test]
fn a_run_waits_for_an_operation_that_no_client_awaits() {
    let system = designed(Config { waits: false, ..config(Bug::None) });
    assert_eq!(run(system, &[KILLED_WORKER]).finding, None);
}

#[test]
fn a_bug_breaks_its_invariant_and_does_not_conform() {
    for (bug, faults, rule) in [
        (Bug::TimestampIds, &[][..], "one-intent-per-operation"),
        (Bug::NewIdOnRetry, &[KILLED_WORKER], "claim-before-dispatch"),
        (Bug::MemoryEpoch, &["kill authority, restart after 100ms at 1500ms"], "epoch-monotonic"),
        (Bug::LostJob, &[KILLED_WORKER], "every-operation-settles"),
    ] {
        let config = Config { waits: false, ..config(bug) };
        let run = run(system::relay(config).background_jobs(), faults);
        assert_eq!(broken_rule(&run), Some(rule), "{bug:?}");
        assert_eq!(judge(conformance(), run.records.iter()).unwrap_err().rule, "as-designed");
    }
}

#[test]
fn conformance_needs_receipts_and_the_designs_fence() {
    let silent = Config { receipts: false, ..config(Bug::None) };
    for config in [silent, config(Bug::AdapterCheck), config(Bug::HighestSeen)] {
        let sweep = designed(config)
            .without_core_faults()
            .environment(Environment::default().only([]))
            .sweep();
        let outcome = sweep.jobs(1).runs(1).run();
        let summary = terminal::summary(&outcome);
        assert!(!outcome.holds() && summary.contains("as-designed was not checked"), "{summary}");
    }
}

#[test]
fn a_safe_run_does_not_conform_to_another_design() {
    let design = holdover::model::design::Design::from_toml("", "fence.advance = 'on-first-write'");
    let conformance = Conformance::to(&design.unwrap());
    let run = run(logging(receipts()).rule(move || conformance.clone()), &[]);
    let explanation = run.finding.unwrap().explanation();
    assert!(explanation.contains("`fence.advance = \"before-ready\"`"), "{explanation}");
}

#[test]
fn a_bad_design_file_is_named() {
    for (file, expected) in [
        ("nowhere.toml", "nowhere.toml: No such file"),
        ("Cargo.toml", "is not a section of a design"),
        ("/dev/null", "the design is empty"),
    ] {
        let error = Conformance::load(file).unwrap_err().to_string();
        assert!(error.contains(file) && error.contains(expected), "{error}");
    }
}

#[test]
fn each_distinct_failure_is_reported_in_full() {
    let system = holdover::system("two-bugs", |world| {
        world.client("client", || async {
            let is_even = uuid::Uuid::new_v4().as_u128().is_multiple_of(2);
            holdover::ensure!("even", is_even, "it is odd");
            holdover::ensure!("odd", !is_even, "it is even");
        });
    });
    let sweep = system.sweep().jobs(1).seeds(0..16);
    let panic = catch_unwind(AssertUnwindSafe(|| sweep.assert_holds())).unwrap_err();
    let report = panic.downcast_ref::<String>().unwrap();
    assert!(report.contains("FAILED even") && report.contains("FAILED odd"), "{report}");
    let files: Vec<_> = report.lines().filter_map(|line| line.strip_prefix("saved as ")).collect();
    assert_eq!(files.len(), 2, "{report}");
    let plan = SavedPlan::load(Path::new(files[1])).unwrap();
    assert!(
        plan.test_command().unwrap().starts_with("cargo test -p example-relay --test receipts")
    );
}

/// A server that awaits each commit before it logs it, and a client that retries, or takes an error for a success.
fn awaited_commits(retries: bool) -> SystemBuilder {
    let all = receipts();
    let of_kind = |kind| all.iter().filter(move |event| event.kind() == kind).cloned();
    let effects: Vec<_> = of_kind(EventKind::EffectCommitted).take(2).map(Some).collect();
    let completions: Vec<_> = of_kind(EventKind::OperationCompleted).take(2).collect();
    let system = holdover::system("relay", move |world| {
        let effects = std::sync::Arc::new(std::sync::Mutex::new(effects.clone()));
        let commit = async move |axum::Json(index): axum::Json<usize>| {
            let effect = effects.lock().unwrap()[index].take();
            tokio::time::sleep(Duration::from_millis(100)).await;
            effect.into_iter().for_each(holdover::emit);
        };
        let routes = axum::Router::new().route("/", axum::routing::post(commit));
        world.try_host("server", move || {
            let routes = routes.clone();
            async { axum::serve(tokio::net::TcpListener::bind("0.0.0.0:80").await?, routes).await }
        });
        world.host("idle", std::future::pending::<()>);
        let completions = completions.clone();
        world.client("client", move || {
            let completions = completions.clone();
            async move {
                let http = reqwest::Client::builder().no_proxy().build().unwrap();
                for index in 0..2 {
                    while http.post("http://server/").json(&index).send().await.is_err() && retries
                    {
                    }
                }
                completions.into_iter().for_each(holdover::emit);
            }
        });
    });
    system.rule(invariants)
}

#[test]
fn a_cancelled_handler_loses_its_receipt_but_a_lost_request_does_not() {
    let cancelled =
        run(awaited_commits(true), &["reset the connections client <-> server at 50ms"]);
    assert_eq!(cancelled.finding, None);
    let missing = holdover_harness::rule::Subscription::missing_receipt(
        "receipt-binds-intent",
        EventKind::EffectCommitted,
    );
    assert!(cancelled.heard.contains(&(missing, false)));
    let lost = ["lose a request client -> server at 1ms"];
    assert_eq!(run(awaited_commits(true), &lost).finding, None);
    assert_eq!(broken_rule(&run(awaited_commits(false), &lost)), Some("receipt-binds-intent"));
}
