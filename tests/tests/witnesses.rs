//! A built-in invariant holds only with a witness, and the report says what is missing.

use holdover::events::invariant::InvariantId;
use holdover::prelude::*;
use holdover::report::terminal;
use tracing::{debug, info, trace};

const RESOURCE: &str = "job-1";

/// Logs that a worker holds the resource under an epoch.
type Takeover = fn(&str, &str, u64);

fn fence() -> Guarantee {
    Guarantee {
        expiry: false,
        revocation: false,
        rejects_invented_epochs: false,
        ..Guarantee::default()
    }
}

fn takeover(resource: &str, worker: &str, epoch: u64) {
    info!(target: "holdover", resource, worker, epoch, "takeover-complete");
}

fn effect(epoch: u64) {
    info!(
        target: "holdover", operation_id = format!("op-{epoch}"), intent_hash = format!("sha256:{epoch:064}"),
        resource = RESOURCE, worker = format!("app-{epoch}"), epoch, version_before = 0, version_after = 1,
        "effect-committed"
    );
}

fn logging(log: impl Fn() + Copy + Send + Sync + 'static) -> Closure {
    holdover::system("jobs", move |world| world.client("app", move || async move { log() }))
        .environment(Environment::default().only([]))
}

fn sweep(guarantee: Guarantee, log: impl Fn() + Copy + Send + Sync + 'static) -> Sweep {
    logging(log).rule(move || Invariants::claiming(guarantee)).sweep().runs(2).jobs(1)
}

/// Two workers hold the resource in turn, and then the one with this epoch writes.
fn write_after(takeover: Takeover, epoch: u64) {
    takeover(RESOURCE, "app-1", 1);
    takeover(RESOURCE, "app-2", 2);
    effect(epoch);
}

/// Checks the verdict, and returns the rules that the summary lists as checked.
#[track_caller]
fn assert_verdict(sweep: &Sweep, verdict: &str, expected: &[&str]) -> String {
    let outcome = sweep.run();
    let summary = terminal::summary(&outcome);
    assert_eq!(outcome.holds(), verdict == "HOLDS", "{summary}");
    assert!(summary.contains(&format!("{verdict} jobs")), "{summary}");
    for text in expected {
        assert!(summary.contains(text), "no {text:?} in {summary}");
    }
    let checked =
        summary.lines().find_map(|line| line.strip_prefix("rules checked without a failure: "));
    let checked = checked.unwrap_or_default();
    assert_eq!(checked.contains("no-stale-effect"), verdict == "HOLDS", "{summary}");
    checked.into()
}

#[test]
fn a_takeover_of_a_resource_with_effects_is_a_witness() {
    let checked = assert_verdict(
        &sweep(fence(), || write_after(takeover, 2)),
        "HOLDS",
        &[
            "not checked: no-forged-epoch, because the guarantee does not claim it",
            "not checked: no-lost-update, because no `effect-committed` has an `expected` version",
        ],
    );
    assert_eq!(checked, "no-stale-effect, at-most-one-effect");
    assert_verdict(
        &sweep(fence(), || write_after(takeover, 1)),
        "FAILS",
        &["no-stale-effect in 2 of 2"],
    );
}

const NEAR_MISSES: [(Takeover, &str); 9] = [
    (
        |resource, _, epoch| debug!(target: "holdover", resource, epoch, "takeover-complete"),
        "has the level DEBUG",
    ),
    (
        |_, worker, epoch| info!(target: "holdover", resource = "Job/1", worker, epoch, "takeover-complete"),
        "has the resource `Job/1`, but `effect-committed` has `job-1`",
    ),
    (
        |resource, worker, epoch| {
            info!(target = "holdover", resource, worker, epoch, "takeover-complete");
        },
        "Write `target: \"holdover\"`, with a colon",
    ),
    (
        |resource, worker, epoch| info!(resource, worker, epoch, "takeover-complete"),
        "has the target `world::witnesses`",
    ),
    (
        |resource, worker, epoch| info!(target: "holdovr", resource, worker, epoch, "takeover-complete"),
        "has the target `holdovr`",
    ),
    (
        |resource, worker, epoch| debug!(target: "holdover", resource, worker, epoch, "takeover-complete"),
        "has the level DEBUG",
    ),
    (
        |resource, worker, epoch| trace!(target: "holdover", resource, worker, epoch, "takeover-complete"),
        "has the level TRACE",
    ),
    (
        |resource, worker, epoch| info!(target: "holdover", ?resource, worker, epoch, "takeover-complete"),
        "has quotes in its `resource`",
    ),
    (
        |id, worker, epoch| info!(target: "holdover", resource = ?Some(id), worker, epoch, "takeover-complete"),
        "has quotes in its `resource`",
    ),
];

const AT_ITS_LINE: &str = "`takeover-complete` at tests/tests/witnesses.rs:";

#[test]
fn a_near_miss_fails_with_its_line() {
    for (mistaken, expected) in NEAR_MISSES {
        let expected = ["the rule no-stale-effect was not checked", AT_ITS_LINE, expected];
        assert_verdict(&sweep(fence(), move || write_after(mistaken, 1)), "FAILS", &expected);
        // Another call site gives the rule a witness, but this one still hides a stale write.
        let at_one_site = move || {
            takeover(RESOURCE, "app-1", 1);
            takeover(RESOURCE, "app-2", 2);
            mistaken(RESOURCE, "app-3", 3);
            effect(2);
        };
        assert_verdict(&sweep(fence(), at_one_site), "FAILS", &expected);
    }
}

#[test]
fn a_log_line_beside_a_receipt_is_no_near_miss() {
    let verbose: Takeover = |resource, worker, epoch| {
        info!(resource, worker, epoch, "taking over");
        info!(?resource, worker, epoch, "takeover-complete");
        debug!(resource, worker, epoch = epoch.checked_div(0).unwrap(), "never computed");
        info!(resource, worker, epoch, "takeover-complete");
        debug!(target: "holdover", resource, worker, epoch, "takeover-complete");
        takeover(resource, worker, epoch);
    };
    let verbose = sweep(fence(), move || write_after(verbose, 2));
    assert_verdict(&verbose, "HOLDS", &[]);
    assert_eq!(verbose.run().digest, sweep(fence(), || write_after(takeover, 2)).run().digest);
}

#[test]
fn two_spellings_of_a_resource_are_shown() {
    let misspelt =
        sweep(fence(), || write_after(|_, worker, epoch| takeover("lock:job-1", worker, epoch), 1));
    assert_verdict(
        &misspelt,
        "FAILS",
        &[AT_ITS_LINE, "has the resource `lock:job-1`", "has `job-1`"],
    );
}

#[test]
fn each_fence_needs_its_own_receipt() {
    let only_effects = || [1, 2].into_iter().for_each(effect);
    let from = |fenced_from| Guarantee { fenced_from, ..fence() };
    for (guarantee, receipt) in
        [(from(FencedFrom::Ready), "takeover-complete"), (from(FencedFrom::Grant), "lease-granted")]
    {
        let expected = format!("no resource has both `{receipt}` and `effect-committed`");
        assert_verdict(&sweep(guarantee, only_effects), "FAILS", &[&expected, "`Guarantee::"]);
    }
    assert_verdict(&sweep(from(FencedFrom::FirstWrite), only_effects), "HOLDS", &[]);
    let only_expiry = Guarantee { expiry: true, ..from(FencedFrom::Never) };
    assert_verdict(&sweep(only_expiry, only_effects), "UNDECIDED", &["both `lease-ended` and"]);
    assert!(sweep(from(FencedFrom::Never), only_effects).strict().run().holds());
}

#[test]
fn a_sweep_without_a_takeover_is_undecided() {
    let one_holder = || {
        takeover(RESOURCE, "app-1", 1);
        effect(1);
        takeover("job-2", "app-1", 1);
        takeover("job-2", "app-2", 2);
    };
    let expected = "NOT CHECKED: no-stale-effect, because no resource with effects was taken over";
    assert_verdict(&sweep(fence(), one_holder), "UNDECIDED", &[expected]);
    assert!(!sweep(fence(), one_holder).strict().run().holds());
    let selected = || Invariants::claiming(fence()).only(&[InvariantId::NoStaleEffect]);
    assert_verdict(
        &logging(one_holder).rule(selected).sweep().runs(2),
        "FAILS",
        &["was taken over"],
    );
}

#[test]
fn a_claim_about_ended_leases_needs_such_an_end() {
    let ending = |cause: &'static str| {
        move || {
            write_after(takeover, 2);
            info!(target: "holdover", resource = RESOURCE, worker = "app-2", epoch = 2, cause, "lease-ended");
        }
    };
    let expiry = Guarantee { expiry: true, ..fence() };
    assert_verdict(&sweep(expiry, ending("expired")), "HOLDS", &[]);
    assert_verdict(&sweep(expiry, ending("released")), "UNDECIDED", &["`Guarantee::expiry`"]);
    let revocation = Guarantee { revocation: true, ..fence() };
    assert_verdict(&sweep(revocation, ending("released")), "HOLDS", &[]);
    assert_verdict(
        &sweep(revocation, ending("expired")),
        "UNDECIDED",
        &["`Guarantee::revocation`"],
    );
}

fn grant(worker: &str, epoch: u64) {
    info!(
        target: "holdover", resource = RESOURCE, worker, epoch, granted_at_ns = epoch, expires_at_ns = epoch,
        "lease-granted"
    );
}

#[test]
fn a_write_that_matches_no_grant_is_no_takeover() {
    let granting = |successor: &'static str| {
        sweep(Guarantee { fenced_from: FencedFrom::FirstWrite, ..fence() }, move || {
            grant("app-1", 1);
            grant(successor, 2);
            effect(2);
        })
    };
    assert_verdict(&granting("app-2"), "HOLDS", &[]);
    assert_verdict(&granting("10.0.0.2"), "UNDECIDED", &["is that of a successor"]);
    assert_verdict(&granting("\"app-2\""), "FAILS", &["has quotes in its `worker`"]);
}

#[test]
fn takeovers_without_effects_are_undecided() {
    let without_effects = || {
        for epoch in [1, 2] {
            grant("app", epoch);
            takeover(RESOURCE, "app", epoch);
        }
    };
    assert_verdict(
        &sweep(fence(), without_effects),
        "UNDECIDED",
        &["no `effect-committed` was logged"],
    );
}

#[test]
fn a_selected_rule_that_is_not_claimed_earns_no_pass() {
    let selected = || Invariants::claiming(fence()).only(&[InvariantId::NoForgedEpoch]);
    let sweep = logging(|| effect(1)).rule(selected).sweep().runs(1);
    assert_verdict(&sweep, "UNDECIDED", &["the guarantee does not claim it"]);
}

#[test]
fn runs_that_fail_before_any_outcome_do_not_show_that_operations_settle() {
    let stale = || {
        let intent_hash = format!("sha256:{:064}", 1);
        info!(target: "holdover", operation_id = "op-1", intent_hash, resource = RESOURCE, "operation-claimed");
        write_after(takeover, 1);
    };
    assert_verdict(&sweep(fence(), stale), "FAILS", &["not checked: every-operation-settles"]);
}
