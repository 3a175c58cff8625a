//! Which violations a missing receipt explains, on literal logs.

use std::collections::BTreeMap;

use holdover_model::design::guarantee::Guarantee;
use holdover_model::event::Event;
use holdover_model::event::line::Fields;
use holdover_model::invariant::PartialMonitor;

const DEFAULTS: &str = "resource=r worker=A epoch=1 granted_at_ns=0 expires_at_ns=10 cause=released \
    operation_id=op-1 intent_hash=$INTENT attempt_id=1 approval_id=yes from=prepared to=dispatched \
    version_before=0 version_after=1 version=0 reason=stale-epoch outcome=committed \
    receipt_operation_id=op-1 receipt_intent_hash=$INTENT receipt_version_after=1";

/// Parses `KIND FIELD=VALUE ...; ...`. A field has a default, which an empty value removes.
pub(crate) fn events(log: &str) -> impl Iterator<Item = Event> {
    log.split("; ").map(|line| {
        let hash = |digit: &str| format!("sha256:{}", digit.repeat(64));
        let line = format!("{DEFAULTS} event={line}")
            .replace("$INTENT", &hash("1"))
            .replace("$OTHER", &hash("2"));
        let mut fields: BTreeMap<_, _> =
            line.split(' ').filter_map(|pair| pair.split_once('=')).collect();
        fields.retain(|_, value| !value.is_empty());
        let json = serde_json::to_string(&fields).unwrap();
        serde_json::from_str::<Fields<'_>>(&json).unwrap().read().unwrap().event
    })
}

/// Checks an invariant's result for each log: broken, a receipt that may be lost, or a kind that
/// may never be logged.
#[track_caller]
fn assert_results(invariant: &str, cases: &[(&str, &str)]) {
    for (log, expected) in cases {
        let mut monitor = PartialMonitor::new(Guarantee::default());
        let mut results = Vec::new();
        for (position, event) in (0..).zip(events(log)) {
            let certain = monitor.observe(position, &event).into_iter();
            results.extend(certain.map(|violation| (violation.invariant, "broken".to_owned())));
        }
        for doubt in monitor.doubts() {
            let result = match (doubt.may_be_lost, doubt.is_kind_logged) {
                _ if doubt.is_settled => "settled".into(),
                (true, _) => format!("lost {}", doubt.missing),
                (false, false) => format!("unlogged {}", doubt.missing),
                (false, true) => "broken".into(),
            };
            results.push((doubt.violation.invariant, result));
        }
        let own = results.iter().find(|(id, _)| id.as_str() == invariant);
        assert_eq!(own.map_or("holds", |(_, result)| result), *expected, "{log}");
    }
}

#[test]
fn a_dispatch_without_a_claim() {
    assert_results(
        "claim-before-dispatch",
        &[
            ("dispatched", "lost operation-claimed"),
            ("status-changed; dispatched; operation-claimed", "lost operation-claimed"),
            ("dispatched; operation-claimed", "broken"),
            ("operation-claimed; dispatched operation_id=op-2", "broken"),
        ],
    );
}

#[test]
fn a_ledger_that_finishes_an_operation_has_claimed_it() {
    let finished = "status-changed; dispatched; status-changed from=dispatched to=committed";
    assert_results(
        "claim-before-dispatch",
        &[
            (finished, "settled"),
            // Each of these would break a rule if the claim were logged.
            ("status-changed; dispatched", "lost operation-claimed"),
            ("dispatched; status-changed from=dispatched to=committed", "lost operation-claimed"),
            (&format!("{finished}; operation-claimed operation_id=op-2"), "lost operation-claimed"),
        ],
    );
}

#[test]
fn a_replay_proves_an_effect_unless_that_may_have_been_wrong() {
    let takeover = "takeover-complete worker=B epoch=2";
    let failure = "status-changed from=dispatched to=failed_before_effect";
    let lost = "lost effect-committed";
    for (middle, expected) in [
        ("effect-replayed".to_owned(), "settled"),
        (format!("effect-replayed; {takeover}"), "settled"),
        (format!("{takeover}; effect-replayed"), lost),
        (format!("effect-replayed; {failure}"), lost),
        ("effect-replayed version_after=2".into(), lost),
        ("effect-replayed; effect-replayed version_after=2".into(), lost),
        ("effect-replayed epoch=7".into(), lost),
    ] {
        let log = format!("lease-granted; {middle}; operation-completed");
        assert_results("receipt-binds-intent", &[(&log, expected)]);
    }
}

#[test]
fn an_effect_that_only_a_replay_shows_leaves_rules_undecided() {
    for (log, expected) in [
        ("effect-committed; takeover-complete worker=B epoch=2; effect-replayed", ""),
        ("effect-replayed; effect-committed", ""),
        ("effect-replayed; effect-replayed", "no-lost-update"),
        ("effect-replayed; effect-committed version_after=2", "at-most-one-effect no-lost-update"),
        ("takeover-complete worker=B epoch=2; effect-replayed", "no-lost-update no-stale-effect"),
    ] {
        let mut monitor = PartialMonitor::new(Guarantee::default());
        for (position, event) in (0..).zip(events(&format!("lease-granted; {log}"))) {
            assert_eq!(monitor.observe(position, &event), [], "{log}");
        }
        let mut rules: Vec<_> = monitor.undecided().iter().map(ToString::to_string).collect();
        rules.sort();
        assert_eq!(rules.join(" "), expected, "{log}");
    }
}

#[test]
fn a_completion_without_an_effect() {
    assert_results(
        "receipt-binds-intent",
        &[
            ("operation-completed", "lost effect-committed"),
            ("operation-completed receipt_intent_hash=$OTHER", "broken"),
            ("effect-committed version_after=2; operation-completed", "broken"),
            ("effect-committed operation_id=op-2; operation-completed", "broken"),
            ("operation-completed; effect-committed operation_id=op-2", "broken"),
        ],
    );
}

#[test]
fn an_effect_without_a_grant() {
    assert_results(
        "no-forged-epoch",
        &[
            (
                "lease-granted; effect-committed epoch=2; lease-granted epoch=3",
                "lost lease-granted",
            ),
            ("lease-granted; effect-committed epoch=9; lease-granted epoch=2", "broken"),
            ("lease-granted; dispatched; effect-committed epoch=9", "broken"),
            ("lease-granted; effect-committed worker=B", "broken"),
            ("effect-committed; effect-committed worker=B", "broken"),
        ],
    );
    assert_results("no-stale-effect", &[("effect-committed epoch=2; effect-committed", "broken")]);
}

#[test]
fn a_grant_without_an_end() {
    assert_results(
        "single-holder",
        &[
            ("lease-granted; lease-granted epoch=2 granted_at_ns=11", "holds"),
            ("lease-granted; lease-granted epoch=2 worker=B", "lost lease-ended"),
            ("lease-granted; lease-granted epoch=2 worker=B; dispatched", "broken"),
            ("lease-granted; lease-granted epoch=2 worker=B; lease-renewed", "broken"),
            ("lease-granted; lease-ended cause=expired; lease-granted epoch=2", "broken"),
            ("lease-ended; lease-granted epoch=2; lease-renewed; lease-granted epoch=3", "broken"),
            ("lease-granted; lease-granted worker=B", "broken"),
        ],
    );
}

#[test]
fn a_version_without_an_effect() {
    let log = |between| {
        format!("effect-committed operation_id=op-0; {between}; effect-rejected version=2")
    };
    assert_results(
        "rejection-leaves-no-trace",
        &[
            (&log("dispatched; dispatched epoch=2"), "lost effect-committed"),
            (&log("dispatched"), "broken"),
            ("effect-committed; effect-rejected version=0", "broken"),
        ],
    );
}

#[test]
fn a_use_without_an_approval() {
    assert_results(
        "approval-bound",
        &[
            ("approval-used", "lost approval-granted"),
            ("approval-granted intent_hash=$OTHER; approval-used", "broken"),
            ("approval-used; approval-used operation_id=op-2", "broken"),
        ],
    );
}

#[test]
fn an_outcome_without_its_cause() {
    let failed = "status-changed from=dispatched to=failed_before_effect";
    let retried = format!("{failed}; dispatched; effect-committed");
    assert_results(
        "unknown-stays-unknown",
        &[
            ("status-changed from=unknown", "unlogged reconciled"),
            ("status-changed from=unknown; reconciled committed=false", "broken"),
            (
                &format!("{retried}; status-changed from=dispatched to=committed"),
                "lost status-changed",
            ),
            (&retried, "broken"),
            (&format!("dispatched; {failed}; effect-committed"), "broken"),
            (&format!("effect-committed; {failed}"), "broken"),
        ],
    );
}

#[test]
fn an_operation_without_a_last_status() {
    assert_results(
        "every-operation-settles",
        &[
            ("operation-claimed; status-changed; effect-committed", "lost status-changed"),
            (
                "operation-claimed; status-changed; effect-rejected reason=version-conflict",
                "lost status-changed",
            ),
            (
                "operation-claimed; status-changed; intent-answered outcome=failed",
                "lost status-changed",
            ),
            ("operation-claimed; status-changed to=unknown; intent-answered", "broken"),
            (
                "operation-claimed; status-changed; effect-committed operation_id=op-2; intent-answered",
                "broken",
            ),
            ("operation-claimed", "unlogged status-changed"),
            ("intent-requested", "unlogged intent-answered"),
            ("operation-claimed; status-changed; dispatched", "broken"),
            ("operation-claimed; status-changed; dispatched; effect-rejected", "broken"),
            ("intent-requested; intent-answered intent_hash=$OTHER", "broken"),
        ],
    );
}
