//! Validation of production logs, which start anywhere and can omit hosts and lines.

use holdover_model::design::Design;
use holdover_model::event::line::Fields;
use holdover_model::event::{Event, EventKind};
use holdover_model::validate::{Role, Validation, WrongStep};

const INTENT: &str = "sha256:0101010101010101010101010101010101010101010101010101010101010101";
const OTHER: &str = "sha256:0202020202020202020202020202020202020202020202020202020202020202";

fn event(line: &str) -> Event {
    let line = line.replace("$INTENT", INTENT).replace("$OTHER", OTHER);
    let fields: Fields<'_> = serde_json::from_str(&line).unwrap();
    fields.read().unwrap().event
}

/// Validates (host, line) pairs, and returns the first error.
fn validate(design: &Design, lines: &[(&str, &str)]) -> Result<Validation, Box<WrongStep>> {
    let mut validation = Validation::of_log(design);
    for (host, line) in lines {
        validation.takes(host, &event(line))?;
    }
    Ok(validation)
}

fn with(line: &str) -> Design {
    Design::from_toml("a line", line).unwrap()
}

const GRANTED: &str = r#"{"event":"lease-granted","resource":"r","worker":"A","epoch":7}"#;
const RELEASED: &str =
    r#"{"event":"lease-ended","resource":"r","worker":"A","epoch":7,"cause":"released"}"#;
const GRANTED_AGAIN: &str = r#"{"event":"lease-granted","resource":"r","worker":"A","epoch":8}"#;

#[test]
fn an_invalid_step_lists_the_alternatives() {
    let lines = [("a", GRANTED), ("a", RELEASED), ("a", GRANTED_AGAIN)];
    validate(&Design::default(), &lines).unwrap();
    let wrong = validate(&with("authority.epoch = \"per-owner-change\""), &lines).unwrap_err();
    assert_eq!(
        wrong.to_string(),
        "a emitted \"lease on r granted to A at epoch 8\", which the design does not allow at this point. Expected \
         \"lease on r granted to A at epoch 7\". The event is consistent with `authority.epoch = \"per-acquisition\"`, \
         `authority.epoch = \"none\"` or `authority.restore = \"as-is\"`."
    );
}

#[test]
fn epochs_may_have_gaps_but_do_not_go_back() {
    let later = GRANTED_AGAIN.replace('8', "1790000000000");
    validate(&Design::default(), &[("a", GRANTED), ("a", RELEASED), ("a", &later)]).unwrap();
    let lines = [("a", GRANTED_AGAIN), ("a", &RELEASED.replace('7', "8")), ("a", GRANTED)];
    assert!(validate(&Design::default(), &lines).is_err());
    validate(&with("authority.restore = \"as-is\""), &lines).unwrap();
}

const CLAIMED: &str =
    r#"{"event":"operation-claimed","operation_id":"op-7","intent_hash":"$INTENT","resource":"r"}"#;
const USED: &str = r#"{"event":"approval-used","operation_id":"op-7","intent_hash":"$INTENT","approval_id":"yes"}"#;
const DISPATCHED: &str =
    r#"{"event":"status-changed","operation_id":"op-7","from":"prepared","to":"dispatched"}"#;
const DONE: &str =
    r#"{"event":"status-changed","operation_id":"op-7","from":"dispatched","to":"committed"}"#;

#[test]
fn events_of_one_step_may_be_reordered_or_missing() {
    for lines in [
        &[CLAIMED, USED, DISPATCHED, DONE][..],
        &[CLAIMED, DISPATCHED, USED, DONE],
        &[CLAIMED, DISPATCHED, DONE],
    ] {
        let lines: Vec<_> = lines.iter().map(|line| ("ledger", *line)).collect();
        validate(&Design::default(), &lines).unwrap();
    }
}

#[test]
fn a_log_may_begin_anywhere_and_hosts_that_share_a_store_have_no_order() {
    validate(&Design::default(), &[("ledger", DONE)]).unwrap();
    // Lines from different hosts have no order.
    validate(
        &Design::default(),
        &[("ledger-2", DONE), ("ledger-1", CLAIMED), ("ledger-1", DISPATCHED)],
    )
    .unwrap();
    let backwards = [("ledger", CLAIMED), ("ledger", DONE), ("ledger", DISPATCHED)];
    assert!(validate(&Design::default(), &backwards).is_err(), "one host has an order");
}

#[test]
fn two_operations_for_one_intent_are_not_allocated_by_a_ledger() {
    let again = CLAIMED.replace("op-7", "op-8");
    let lines = [("ledger", CLAIMED), ("ledger", &*again)];
    let wrong = validate(&Design::default(), &lines).unwrap_err();
    assert!(wrong.fits.iter().any(|change| change.to_string().contains("per-attempt")), "{wrong}");
    validate(&with("identity.allocated-by = \"per-attempt\""), &lines).unwrap();
}

#[test]
fn absent_roles_and_skipped_events_are_reported() {
    let without_attempt = r#"{"event":"outcome-unknown","operation_id":"op-7"}"#;
    let validation =
        validate(&Design::default(), &[("a", GRANTED), ("w", without_attempt)]).unwrap();
    assert_eq!(validation.unjudged(), 1);
    assert_eq!(validation.unheard(), [Role::Destination, Role::Ledger, Role::Worker, Role::Agent]);
}

/// The receipts that a log of one host lacks, or `None` if the design does not allow the log.
fn missing(design: &str, log: &str) -> Option<Vec<EventKind>> {
    let mut validation = Validation::of_log(&with(design));
    let is_refused = crate::partial::events(log).any(|event| validation.refuses("host", &event));
    (!is_refused).then(|| validation.missing().collect())
}

#[test]
fn a_worker_may_retake_its_expired_lease() {
    let design = "authority.reacquire = 'refused'";
    for first in ["lease-granted", "lease-granted; takeover-complete"] {
        let again = |fields| missing(design, &format!("{first}; lease-granted {fields}"));
        assert_eq!(again("epoch=2 granted_at_ns=11"), Some(vec![]));
        assert_eq!(again("epoch=2 granted_at_ns=9"), Some(vec![EventKind::LeaseEnded]));
        assert_eq!(again("epoch=1 granted_at_ns=11"), None);
    }
}

#[test]
fn a_lost_receipt_is_named() {
    use EventKind::{EffectCommitted, FenceAdvanced, LeaseGranted, StatusChanged};
    for (log, kind) in [
        ("lease-granted; takeover-complete epoch=2", LeaseGranted),
        ("operation-claimed; status-changed from=dispatched to=committed", StatusChanged),
        ("fence-advanced; effect-committed epoch=2", FenceAdvanced),
        ("fence-advanced; effect-rejected", FenceAdvanced),
        ("effect-rejected; effect-rejected attempt_id=2 version=1", EffectCommitted),
        ("effect-rejected; reconciled attempt_id=2 committed=true", EffectCommitted),
    ] {
        assert_eq!(missing("", log), Some(vec![kind]), "{log}");
    }
}

#[test]
fn late_and_repeated_receipts_conform() {
    for log in [
        "lease-granted; lease-granted worker=B epoch=2; takeover-complete; lease-ended",
        "lease-granted; takeover-complete; takeover-complete; lease-ended cause=expired",
        "operation-claimed; operation-claimed",
        "fence-advanced; fence-advanced",
        "fence-advanced worker=; effect-committed",
        "effect-committed; fence-advanced epoch=2; effect-rejected attempt_id=2 version=1",
    ] {
        assert_eq!(missing("", log), Some(vec![]), "{log}");
    }
}

#[test]
fn a_restarted_role_may_repeat_its_latest_receipt() {
    let commit = "status-changed from=dispatched to=committed";
    for log in [
        "operation-claimed; operation-claimed",
        &format!("operation-claimed; status-changed; {commit}; {commit}"),
        "lease-granted; lease-ended; lease-ended; lease-granted epoch=2",
    ] {
        assert_eq!(missing("", log), Some(vec![]), "{log}");
    }
    assert_eq!(missing("", "lease-granted; lease-granted"), None);
}

#[test]
fn no_missing_receipt_takes_a_role_back() {
    for log in [
        "fence-advanced epoch=2; effect-committed",
        "fence-advanced epoch=2; fence-advanced",
        "fence-advanced; fence-advanced worker=; effect-committed",
        "effect-committed; effect-committed attempt_id=2",
        "effect-committed; reconciled committed=false",
        "lease-granted; lease-ended; lease-renewed",
        "operation-claimed; operation-claimed intent_hash=$OTHER",
    ] {
        assert_eq!(missing("", log), None, "{log}");
    }
}
