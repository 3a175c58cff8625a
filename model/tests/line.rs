//! The flat form of events: round trips, and errors for missing or invalid fields.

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
    IntentHash::from_text(&text).expect("the hash is valid")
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

/// One event of each kind, with every field set.
fn full_events() -> Vec<Event> {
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

/// The same events without their optional fields.
fn sparse_events() -> Vec<Event> {
    let mut events = full_events();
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
    let kinds: Vec<_> = full_events().iter().map(Event::kind).collect();
    assert_eq!(kinds, EventKind::ALL);
}

#[test]
fn every_event_round_trips() {
    for event in full_events().into_iter().chain(sparse_events()) {
        let fields = Fields::from(&event);
        let text = serde_json::to_string(&fields).unwrap();
        let from_text: Fields<'_> = serde_json::from_str(&text).unwrap();
        assert_eq!(from_text, fields, "{text}");
        let read = from_text.read().unwrap();
        assert_eq!(read.lacks, [], "{text}");
        // A payload is redacted, but its presence is preserved.
        let expected = match (event, &read.event) {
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
        assert_eq!(read.event, expected, "{text}");
    }
}

#[test]
fn numbers_and_booleans_may_be_strings() {
    for event in full_events() {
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

/// The effect of omitting a field.
#[derive(PartialEq, Debug)]
enum Lacking {
    Required,
    NeededByInvariant,
    Optional,
}

fn lacking(fields: &Fields<'_>, field: Field) -> Lacking {
    match without(fields, field).read() {
        Err(LineError::Lacks { field: named, .. }) => {
            assert_eq!(named, field);
            Lacking::Required
        }
        Ok(read) if read.lacks.is_empty() => Lacking::Optional,
        Ok(read) => {
            assert_eq!(read.lacks, [field]);
            Lacking::NeededByInvariant
        }
        Err(error) => panic!("{error}"),
    }
}

#[test]
fn missing_fields_are_named() {
    let mut needed_by_invariants = BTreeSet::new();
    for event in full_events() {
        let fields = Fields::from(&event);
        for (field, _) in fields.iter().filter(|(field, _)| *field != Field::Event) {
            if lacking(&fields, field) == Lacking::NeededByInvariant {
                needed_by_invariants.insert((event.kind(), field));
            }
        }
        assert_eq!(without(&fields, Field::Event).read(), Err(LineError::NoEvent));
    }
    // The reported fields must be exactly those that invariants need. Replays are excluded, because
    // they share the receipt's fields.
    let rests_on = InvariantId::ALL.iter().flat_map(|invariant| invariant.rests_on());
    needed_by_invariants.retain(|(event, _)| *event != EventKind::EffectReplayed);
    assert_eq!(needed_by_invariants, rests_on.copied().collect());
}

#[test]
fn the_receipt_schema_has_the_same_fields() {
    use holdover_receipts::{TARGET, VERSION, event};

    assert_eq!((TARGET, VERSION), ("holdover", holdover_model::event::line::VERSION));
    assert_eq!(event::ALL.len(), EventKind::ALL.len());
    for (event, described) in full_events().iter().zip(event::ALL) {
        assert_eq!(described.name, event.kind().as_str());
        let fields = Fields::from(event);
        let (mut needed, mut optional) = (BTreeSet::new(), BTreeSet::new());
        // The kind is logged as the message, and payloads are never logged.
        let listed = fields.iter().map(|(field, _)| field);
        for field in listed.filter(|field| ![Field::Event, Field::Payload].contains(field)) {
            // Receipt fields are optional as a group.
            let is_of_receipt = field.as_str().starts_with("receipt_");
            let is_optional = lacking(&fields, field) == Lacking::Optional || is_of_receipt;
            if is_optional { &mut optional } else { &mut needed }.insert(field.as_str());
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
fn invalid_fields_are_named() {
    for event in full_events() {
        let fields = Fields::from(&event);
        let fields: Vec<_> = fields.iter().map(|(field, _)| field).skip(1).collect();
        // Any payload value is accepted, and reported as a leak.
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
fn errors_and_docs_list_the_same_values() {
    let mut listed = BTreeSet::new();
    for event in full_events() {
        let line = Fields::from(&event);
        for field in [Field::Outcome, Field::Cause, Field::From, Field::Reason] {
            let mut line = without(&line, field);
            line.set(field, "else");
            if let Err(LineError::Malformed { expected, .. }) = line.read() {
                assert!(field.meaning().ends_with(&format!("{expected}.")), "{expected}");
                listed.insert(field);
            }
        }
    }
    assert_eq!(listed.len(), 4);
}

#[test]
fn a_partial_receipt_is_an_error() {
    let text = format!(
        r#"{{"event": "operation-completed", "operation_id": "op-7", "intent_hash": "{0}", "resource": "routes",
            "worker": "A", "receipt_intent_hash": "{0}"}}"#,
        hash('a')
    );
    let error = serde_json::from_str::<Fields<'_>>(&text).unwrap().read().unwrap_err();
    assert!(error.to_string().starts_with("operation-completed lacks `receipt_operation_id`"));
}

#[test]
fn extra_fields_are_ignored_and_contradictions_rejected() {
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
    let of_events: BTreeSet<_> = full_events()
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
