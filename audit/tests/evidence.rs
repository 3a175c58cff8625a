//! Verdicts from sparse, opaque and redelivered evidence.

use holdover_audit::decode::Mapping;
use holdover_audit::{Gap, RuleStatus};
use holdover_model::event::EventKind;
use holdover_model::event::line::Field;
use holdover_model::invariant::InvariantId;
use serde_json::json;

use super::{audit, effect, verdict};

fn completed(more: &str) -> String {
    format!("event=operation-completed operation_id=op-1 {more}\n")
}

#[test]
fn two_intent_hashes_are_enough() {
    let nested = r#"{"event":"operation-completed","operation_id":"op-1","intent_hash":"a","receipt":{"intent_hash":"$"}}"#;
    for (second, rule) in [
        ("event=dispatched operation_id=op-1 intent_hash=$".into(), "one-intent-per-operation"),
        (
            "event=effect-replayed operation_id=op-1 intent_hash=$".into(),
            "one-intent-per-operation",
        ),
        (completed("intent_hash=$ receipt_intent_hash=$"), "one-intent-per-operation"),
        (completed("receipt_intent_hash=$"), "one-intent-per-operation"),
        (completed("intent_hash=a receipt_intent_hash=$"), "receipt-binds-intent"),
        (nested.into(), "receipt-binds-intent"),
    ] {
        let log = effect(1, 41, "intent_hash=a") + &second;
        assert_eq!(verdict(log.replace('$', "b")), rule, "{log}");
        assert_eq!(verdict(log.replace('$', "a")), "clean", "{log}");
    }
    let bare = "event=effect-committed operation_id=op-1 intent_hash=";
    assert_eq!(
        verdict(format!("{bare}a\n{bare}b")),
        "one-intent-per-operation at-most-one-effect unread"
    );
}

#[test]
fn a_bad_optional_field_weakens_only_its_rules() {
    let log = effect(1, 41, r#"intent_hash=a expected=3 version_before={"x":1}"#) + &completed("");
    assert_eq!(verdict(&log), "clean");
    let rules = audit(&log, Mapping::default()).0.rules;
    let rule = |id| rules.iter().find(|rule| rule.invariant == id).unwrap();
    assert_eq!(rule(InvariantId::AtMostOneEffect).status(), RuleStatus::Holds);
    assert_eq!(
        rule(InvariantId::NoLostUpdate).gaps,
        [Gap::Field(EventKind::EffectCommitted, Field::VersionBefore)]
    );
    assert_eq!(rule(InvariantId::EpochMonotonic).gaps, [Gap::Event(EventKind::LeaseGranted)]);
    assert_eq!(verdict(log + &effect(2, 41, "expected=4 version_before=5")), "no-lost-update");
}

#[test]
fn findings_show_logged_values_only() {
    let conclusion =
        audit(effect(1, 41, "expected=etag-a version_before=7 attempt_id=x"), Mapping::default()).0;
    let finding = &conclusion.report.findings[0];
    assert_eq!(finding.explanation, "op-1 expected r at version etag-a but overwrote version 7");
    assert_eq!(finding.subject.intents, []);
    let logged = json!({
        "event": "effect-committed", "operation_id": "op-1", "resource": "r", "worker": "w41",
        "epoch": 41, "expected": "etag-a", "version_before": 7, "attempt_id": "x",
    });
    assert_eq!(json!(conclusion.citations.fields(&finding.rests_on[0])), logged);
}

#[test]
fn writes_logged_by_different_hosts_are_ordered_by_their_versions() {
    let log = |new: &str, old: &str| {
        effect(2, 42, &format!("host=b {new}")) + &effect(1, 41, &format!("host=a {old}"))
    };
    let (first, second) = ("version_before=x version_after=y", "version_before=y version_after=z");
    assert_eq!(verdict(log(first, second)), "no-stale-effect");
    assert_eq!(verdict(log(second, first)), "clean");
    assert_eq!(verdict(log("", "")), "undetermined");
}

fn ledger(statuses: &[&str]) -> String {
    let change = |pair: &[&str]| {
        let (from, to) = (pair[0], pair[1]);
        format!("event=status-changed host=ledger operation_id=op-1 from={from} to={to}\n")
    };
    statuses.windows(2).map(change).collect::<Vec<_>>().concat()
}

/// An attempt that times out, and is recorded as failed after a reconcile with these fields.
fn failed_attempt(from: &str, reconcile: &str) -> String {
    let [before, after] =
        [&[from, "dispatched", "unknown"][..], &["unknown", "failed_before_effect"]].map(ledger);
    format!("{before}event=reconciled operation_id=op-1 committed=false {reconcile}\n{after}")
}

#[test]
fn a_late_reconcile_does_not_resolve_a_later_attempt() {
    // The order of two hosts' lines is not known.
    for (host, otherwise) in [("ledger", "clean"), ("store", "undetermined")] {
        let log = |start, [first, second]: [&str; 2]| {
            let lines = failed_attempt(start, &format!("host={host} {first}"))
                + &failed_attempt("failed_before_effect", &format!("host={host} {second}"));
            let numbered = lines.lines().zip(1..).map(|(line, at)| format!("{line} number={at}\n"));
            numbered.collect::<Vec<_>>().concat()
        };
        assert_eq!(
            verdict(log("prepared", ["attempt_id=1"; 2])),
            "unknown-stays-unknown",
            "{host}"
        );
        for correct in [
            log("prepared", ["attempt_id=1", "attempt_id=2"]),
            log("prepared", ["", ""]),
            log("failed_before_effect", ["attempt_id=2", "attempt_id=3"]),
        ] {
            assert_eq!(verdict(&correct), otherwise, "{correct}");
        }
    }
}

/// No line says which attempt the effect belongs to.
#[test]
fn an_effect_may_belong_to_the_attempt_after_a_failure() {
    let destination = "event=reconciled host=store operation_id=op-1 committed=false\n".to_owned()
        + &effect(1, 41, "host=store");
    let failed = ["prepared", "dispatched", "unknown", "failed_before_effect"];
    let retried = [&failed[..], &["dispatched", "committed"]].concat();
    assert_eq!(verdict(ledger(&failed) + &destination), "unknown-stays-unknown");
    assert_eq!(verdict(ledger(&retried) + &destination), "undetermined");
}

#[test]
fn two_workers_cannot_share_an_epoch() {
    let log = effect(1, 41, "") + &effect(2, 41, "");
    assert_eq!(verdict(&log), "clean");
    assert_eq!(verdict(log.replacen("w41", "other", 1)), "no-forged-epoch");
}

#[test]
fn a_claim_after_its_dispatch_is_too_late() {
    let about = "operation_id=op-1 intent_hash=a resource=r";
    let claim = format!(
        "event=operation-claimed {about}\nevent=status-changed {about} from=prepared to=dispatched\n"
    );
    let dispatch = format!("event=dispatched {about}\n");
    assert_eq!(verdict(format!("{dispatch}{claim}")), "claim-before-dispatch");
    assert_eq!(verdict(format!("{claim}{dispatch}")), "clean");
}

#[test]
fn a_redelivered_batch_counts_once_if_its_lines_are_identifiable() {
    for (stamp, expected) in [
        ("number=", "clean"),
        ("order=", "clean"),
        ("version_after=", "clean"),
        ("time=2026-09-21T14:13:00.1", "clean"),
        ("note=", "undetermined"),
    ] {
        let batch = effect(1, 41, &format!("{stamp}1")) + &effect(2, 42, &format!("{stamp}2"));
        assert_eq!(verdict(batch.repeat(2)), expected, "{stamp}");
    }
    assert_eq!(
        verdict(effect(1, 41, "attempt_id=x") + &effect(1, 41, "attempt_id=y")),
        "at-most-one-effect"
    );
}

#[test]
fn a_stale_write_is_found_after_its_successor_left_the_window() {
    let noise = (0..100).map(|n| format!("event=fence-advanced resource=r epoch={n}\n"));
    let log = effect(1, 420, "") + &noise.collect::<Vec<_>>().concat();
    assert_eq!(verdict(log.clone() + &effect(2, 419, "")), "no-stale-effect");
    assert_eq!(verdict(log + &effect(2, 420, "")), "clean");
}

#[test]
fn numbers_order_lines_that_arrive_shuffled() {
    let log = |successor: u64| {
        let writes = [(1, 41), (2, 41), (8, 41), (3, 41), (4, 41), (successor, 42)];
        writes.map(|(number, epoch)| effect(number, epoch, &format!("number={number}"))).concat()
    };
    assert_eq!(verdict(log(7)), "no-stale-effect");
    assert_eq!(verdict(log(9)), "clean");
}

#[test]
fn rows_in_key_order_do_not_pass_if_versions_or_times_show_a_stale_write() {
    for stamp in ["version_after=", "committed_at=2026-09-21T14:13:0"] {
        let log = |old: u8| {
            effect(1, 41, &format!("{stamp}{old}")) + &effect(2, 42, &format!("{stamp}4"))
        };
        assert_eq!(verdict(log(5)), "undetermined", "{stamp}");
        assert_eq!(verdict(log(3)), "clean", "{stamp}");
    }
}

#[test]
fn a_line_far_out_of_order_is_disclosed() {
    for (late, is_unsorted) in [(1, true), (98, false)] {
        let orders = (1..100).filter(|order| *order != late).chain([late]);
        let log: Vec<_> =
            orders.map(|order| effect(order, order, &format!("order={order}"))).collect();
        let rules = audit(log.concat(), Mapping::default()).0.rules;
        assert_eq!(
            rules[InvariantId::NoStaleEffect as usize].gaps.contains(&Gap::Unsorted),
            is_unsorted
        );
    }
}

#[test]
fn a_lost_receipt_proves_no_violation() {
    let about = "intent_hash=a resource=r";
    let log = |own_effect: &str| {
        effect(2, 41, "")
            + &format!("event=operation-claimed operation_id=op-1 {about}\n")
            + own_effect
            + &completed(&format!("{about} receipt_intent_hash=a receipt_version_after=7"))
    };
    assert_eq!(verdict(log("")), "undetermined");
    let other_version = effect(1, 41, "intent_hash=a version_after=6");
    assert_eq!(verdict(log(&other_version)), "receipt-binds-intent");
}
