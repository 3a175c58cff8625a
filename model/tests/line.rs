//! Each event has one flat form in logs, and comes back from it as it was; what is missing or wrong is named.

use std::collections::BTreeSet;

use holdover_model::envelope::Envelope;
use holdover_model::event::line::{Field, Fields, LineError, Value};
use holdover_model::event::{Event, EventKind, LeaseEnd, OperationStatus, Outcome, Rejection};
use holdover_model::identity::AttemptId;
use holdover_model::intent::{IntentHash, Payload, PayloadHash};
use holdover_model::invariant::InvariantId;
use holdover_model::lease::{Epoch, Holder, Lease, Timestamp};
use holdover_model::receipt::{CollisionDecision, CollisionReceipt, Receipt};
use holdover_model::resource::{Incarnation, ResourceId, ResourceVersion, Version};

fn hash(digit: char) -> IntentHash {
    let text = format!("sha256:{}", digit.to_string().repeat(64));
    IntentHash::from_text(&text).expect("these are 64 digits")
}

fn resource() -> ResourceId {
    "eu/\"routes\"\\ö".into()
}

fn holder(worker: &str, epoch: u64) -> Holder {
    Holder { worker: worker.into(), epoch: Epoch(epoch) }
}

fn at(unix_ns: u64) -> Timestamp {
    Timestamp { unix_ns }
}

fn version(incarnation: u64, number: u64) -> ResourceVersion {
    let (incarnation, version) = (Incarnation(incarnation), Version(number));
    ResourceVersion { incarnation, version }
}

fn receipt() -> Receipt {
    Receipt {
        operation_id: "op-7".into(),
        intent_hash: hash('a'),
        attempt_id: AttemptId(3),
        resource: resource(),
        holder: holder("A", u64::MAX),
        version_before: version(1, 3),
        version_after: version(2, 1),
        payload_hash: PayloadHash::of(b"rule"),
    }
}

fn envelope() -> Envelope {
    Envelope {
        operation_id: "op-7".into(),
        intent_hash: hash('a'),
        attempt_id: AttemptId(u32::MAX),
        run_id: "run-1".into(),
        call_id: "call-2".into(),
        approval_id: "approval-3".into(),
    }
}

/// An event of each kind in which every field says something.
fn whole() -> Vec<Event> {
    let (resource, intent_hash) = (resource(), hash('a'));
    let lease = Lease {
        resource: resource.clone(),
        worker: "A".into(),
        epoch: Epoch(41),
        expires_at: at(1_790_000_000_000_000_000),
    };
    vec![
        Event::IntentRequested { intent_hash, resource: resource.clone() },
        Event::IntentAnswered { intent_hash, outcome: Outcome::Blocked },
        Event::LeaseGranted { lease: lease.clone(), granted_at: at(5) },
        Event::LeaseRenewed { lease },
        Event::LeaseEnded {
            resource: resource.clone(),
            holder: holder("A", 41),
            cause: LeaseEnd::TakenOver,
            asked_for: Some(holder("B", 40)),
            lapsed_at: Some(at(6)),
        },
        Event::LeasesVoided { resource: resource.clone(), below: Epoch(50) },
        Event::FenceAdvanced {
            resource: resource.clone(),
            admits: Some(holder("A", 41)),
            epoch: Epoch(42),
        },
        Event::TakeoverComplete { resource: resource.clone(), holder: holder("B", 42) },
        Event::OperationClaimed {
            operation_id: "op-7".into(),
            intent_hash,
            resource: resource.clone(),
        },
        Event::StatusChanged {
            operation_id: "op-7".into(),
            from: OperationStatus::NeverSent,
            to: OperationStatus::FailedBeforeEffect,
        },
        Event::IdentityCollision {
            receipt: CollisionReceipt {
                conflicting_operation_id: "op-7".into(),
                first_intent_hash: intent_hash,
                second_intent_hash: hash('b'),
                first_target: resource.clone(),
                second_target: "us/routes".into(),
                dispatch_blocked: false,
                decision: CollisionDecision::HumanReviewRequired,
            },
        },
        Event::Dispatched {
            envelope: envelope(),
            resource: resource.clone(),
            holder: holder("A", 41),
        },
        Event::EffectCommitted { receipt: receipt(), expected: Some(version(1, 2)) },
        Event::ResourceRecreated { resource: resource.clone(), version: version(2, 0) },
        Event::EffectRejected {
            envelope: envelope(),
            resource: resource.clone(),
            holder: holder("A", 41),
            reason: Rejection::AttemptClosed,
            version: version(1, 4),
            payload: Some(Payload::new("secret")),
        },
        Event::EffectReplayed { receipt: receipt(), attempt_id: AttemptId(4) },
        Event::OutcomeUnknown { operation_id: "op-7".into(), attempt_id: AttemptId(4) },
        Event::Reconciled {
            operation_id: "op-7".into(),
            attempt_id: AttemptId(4),
            committed: true,
        },
        Event::OperationCompleted {
            operation_id: "op-8".into(),
            intent_hash: hash('b'),
            resource,
            worker: "B".into(),
            receipt: Some(Receipt { resource: "us/routes".into(), ..receipt() }),
        },
        Event::ApprovalGranted { approval_id: "approval-3".into(), intent_hash },
        Event::ApprovalUsed {
            approval_id: "approval-3".into(),
            operation_id: "op-7".into(),
            intent_hash,
        },
    ]
}

/// The same events where they say as little as they can.
fn sparse() -> Vec<Event> {
    let mut events = whole();
    for event in &mut events {
        match event {
            Event::LeaseEnded { asked_for, lapsed_at, .. } => {
                (*asked_for, *lapsed_at) = (None, None);
            }
            Event::FenceAdvanced { admits, .. } => *admits = None,
            Event::EffectCommitted { expected, .. } => *expected = None,
            Event::EffectRejected { payload, envelope, .. } => {
                *payload = None;
                (envelope.run_id, envelope.call_id) = ("".into(), "".into());
                envelope.approval_id = "".into();
            }
            Event::OperationCompleted { receipt, .. } => *receipt = None,
            _ => {}
        }
    }
    events
}

#[test]
fn there_is_an_event_of_each_kind() {
    let kinds: Vec<_> = whole().iter().map(Event::kind).collect();
    assert_eq!(kinds, EventKind::ALL);
}

#[test]
fn every_event_comes_back_from_its_line_as_it_was() {
    for event in whole().into_iter().chain(sparse()) {
        let fields = Fields::from(&event);
        let text = serde_json::to_string(&fields).unwrap();
        let from_text: Fields<'_> = serde_json::from_str(&text).unwrap();
        assert_eq!(from_text, fields, "{text}");
        let read = from_text.read().unwrap();
        assert_eq!(read.lacks, [], "{text}");
        // A payload is not repeated, but that there was one is.
        let told = match (event, &read.event) {
            (
                Event::EffectRejected { envelope, resource, holder, reason, version, payload },
                now,
            ) => {
                let Event::EffectRejected { payload: now, .. } = now else { panic!("{now}") };
                assert!(now.is_some() == payload.is_some() && !text.contains("secret"), "{text}");
                let payload = now.clone();
                Event::EffectRejected { envelope, resource, holder, reason, version, payload }
            }
            (event, _) => event,
        };
        assert_eq!(read.event, told, "{text}");
    }
}

#[test]
fn numbers_and_flags_may_come_as_texts() {
    for event in whole() {
        let fields = Fields::from(&event);
        let mut texts = Fields::default();
        for (field, value) in fields.iter() {
            texts.set(field, value.to_string());
        }
        assert_eq!(texts.read(), fields.read());
    }
}

/// The line without one of its fields.
fn without<'a>(fields: &Fields<'a>, left_out: Field) -> Fields<'a> {
    let mut rest = Fields::default();
    for (field, value) in fields.iter().filter(|(field, _)| *field != left_out) {
        rest.set(field, value.clone());
    }
    rest
}

/// What becomes of a line that lacks a field.
#[derive(PartialEq, Debug)]
enum Lacking {
    IsAboutNothing,
    CannotBeJudged,
    IsFine,
}

fn lacking(fields: &Fields<'_>, field: Field) -> Lacking {
    match without(fields, field).read() {
        Err(LineError::Lacks { field: named, .. }) => {
            assert_eq!(named, field);
            Lacking::IsAboutNothing
        }
        Ok(read) if read.lacks.is_empty() => Lacking::IsFine,
        Ok(read) => {
            assert_eq!(read.lacks, [field]);
            Lacking::CannotBeJudged
        }
        Err(error) => panic!("{error}"),
    }
}

#[test]
fn what_is_missing_is_named() {
    let mut cannot_be_judged = BTreeSet::new();
    for event in whole() {
        let fields = Fields::from(&event);
        for (field, _) in fields.iter().filter(|(field, _)| *field != Field::Event) {
            if lacking(&fields, field) == Lacking::CannotBeJudged {
                cannot_be_judged.insert((event.kind(), field));
            }
        }
        assert_eq!(without(&fields, Field::Event).read(), Err(LineError::NoEvent));
    }
    // What an invariant rests on must not be read as if it had been said, and nothing else is missed, but for what
    // belongs to any receipt, also to one that is shown again.
    let rests_on = InvariantId::ALL.iter().flat_map(|invariant| invariant.rests_on());
    cannot_be_judged.retain(|(event, _)| *event != EventKind::EffectReplayed);
    assert_eq!(cannot_be_judged, rests_on.copied().collect());
}

#[test]
fn who_writes_receipts_is_told_the_same_names() {
    use holdover_receipts::{TARGET, VERSION, event};

    assert_eq!((TARGET, VERSION), ("holdover", holdover_model::event::line::VERSION));
    assert_eq!(event::ALL.len(), EventKind::ALL.len());
    for (event, described) in whole().iter().zip(event::ALL) {
        assert_eq!(described.name, event.kind().as_str());
        let fields = Fields::from(event);
        let (mut needed, mut optional) = (BTreeSet::new(), BTreeSet::new());
        // A payload has no business in a receipt, and the kind is the message.
        let told = fields.iter().map(|(field, _)| field);
        for field in told.filter(|field| ![Field::Event, Field::Payload].contains(field)) {
            // With a receipt much more has to be said, but there may be none.
            let is_of_receipt = field.as_str().starts_with("receipt_");
            let is_fine = lacking(&fields, field) == Lacking::IsFine || is_of_receipt;
            if is_fine { &mut optional } else { &mut needed }.insert(field.as_str());
        }
        assert_eq!(described.needed.iter().copied().collect::<BTreeSet<_>>(), needed, "{event}");
        assert_eq!(
            described.optional.iter().copied().collect::<BTreeSet<_>>(),
            optional,
            "{event}"
        );
    }
}

#[test]
fn what_cannot_be_read_is_named() {
    for event in whole() {
        let fields = Fields::from(&event);
        let fields: Vec<_> = fields.iter().map(|(field, _)| field).skip(1).collect();
        // Whatever a payload looks like, it should not be there.
        for field in fields.into_iter().filter(|field| *field != Field::Payload) {
            let line = Fields::from(&event);
            let mut line = without(&line, field);
            line.set(field, Value::Other);
            let Err(LineError::Malformed { event: of, field: named, .. }) = line.read() else {
                panic!("{}: {:?}", field.as_str(), line.read())
            };
            assert_eq!((of, named), (event.kind(), field));
        }
    }
}

#[test]
fn the_names_that_a_field_takes_are_told_wherever_it_is() {
    let mut told = BTreeSet::new();
    for event in whole() {
        let line = Fields::from(&event);
        for field in [Field::Outcome, Field::Cause, Field::From, Field::Reason] {
            let mut line = without(&line, field);
            line.set(field, "else");
            if let Err(LineError::Malformed { expected, .. }) = line.read() {
                assert!(field.meaning().ends_with(&format!("{expected}.")), "{expected}");
                told.insert(field);
            }
        }
    }
    assert_eq!(told.len(), 4);
}

#[test]
fn a_receipt_of_which_a_part_is_missing_is_not_read_as_none() {
    let text = format!(
        r#"{{"event": "operation-completed", "operation_id": "op-7", "intent_hash": "{0}", "resource": "routes",
            "worker": "A", "receipt_intent_hash": "{0}"}}"#,
        hash('a')
    );
    let error = serde_json::from_str::<Fields<'_>>(&text).unwrap().read().unwrap_err();
    assert!(error.to_string().starts_with("operation-completed lacks `receipt_operation_id`"));
}

#[test]
fn what_a_line_says_beside_an_event_does_no_harm_and_what_it_contradicts_does() {
    let read = |text: &str| serde_json::from_str::<Fields<'_>>(text).unwrap().read();
    let line = r#""event": "outcome-unknown", "operation_id": "op-7", "attempt_id": 1"#;
    let plain = read(&format!("{{{line}}}"));
    assert!(plain.is_ok());
    let more =
        r#""host": "a", "span": {"name": ["x"]}, "epoch": null, "attempt_id": 1, "holdover": 1"#;
    assert_eq!(read(&format!("{{{line}, {more}}}")), plain);
    let error = |more: &str| read(&format!("{{{line}, {more}}}")).unwrap_err().to_string();
    assert_eq!(
        error(r#""attempt_id": 2"#),
        "`attempt_id` of outcome-unknown appears twice with different values"
    );
    assert_eq!(error(r#""holdover": 2"#), "unsupported format version 2: expected 1");
    let error = read(r#"{"event": "effect-commited"}"#).unwrap_err().to_string();
    assert!(error.starts_with("unknown event `effect-commited`: expected one of `intent-"));
}

#[test]
fn every_field_belongs_to_an_event_or_to_every_line() {
    let of_events: BTreeSet<_> = whole()
        .iter()
        .flat_map(|event| Fields::from(event).iter().map(|(field, _)| field).collect::<Vec<_>>())
        .collect();
    let of_lines: Vec<_> =
        Field::ALL.iter().copied().filter(|field| !of_events.contains(field)).collect();
    let expected =
        [Field::Holdover, Field::Host, Field::Number, Field::Order, Field::AtNs, Field::Source];
    assert_eq!(of_lines, expected);
    let named = Field::NAMES.iter().map(|name| Field::named(name).unwrap());
    assert!(named.eq(Field::ALL.iter().copied()));
}
