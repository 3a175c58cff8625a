//! `tracing` receipts are evidence like emitted events, with or without another subscriber.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use holdover::emit;
use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::net::{TcpListener, TcpStream};
use holdover::random::Seed;
use holdover::rule::Invariants;
use holdover::run::Finding;
use holdover::system::{Closure, system};
use holdover::time::timeout;
use holdover::world::{World, WorldConfig};
use holdover_model::design::guarantee::Guarantee;
use holdover_model::event::Event;
use holdover_model::identity::AttemptId;
use holdover_model::intent::{IntentHash, PayloadHash};
use holdover_model::invariant::InvariantId::{self, AtMostOneEffect, NoLostUpdate};
use holdover_model::lease::{Epoch, Holder};
use holdover_model::receipt::Receipt;
use holdover_model::resource::{ResourceVersion, Version};
use holdover_receipts::receipt;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tracing::Subscriber;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt as _};
use tracing_subscriber::registry::LookupSpan;

use super::{assert_finds, found, run_with};

const INTENT: &str = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";

/// Reports a charge, given its attempt id and the number of charges so far.
type Report = fn(u32, u64);

fn emits(attempt_id: u32, charges: u64) {
    let version = |number| ResourceVersion { version: Version(number), ..Default::default() };
    let receipt = Receipt {
        operation_id: "payment-7".into(),
        intent_hash: IntentHash::from_text(INTENT).unwrap(),
        attempt_id: AttemptId(attempt_id),
        resource: "card".into(),
        holder: Holder { worker: "bank".into(), epoch: Epoch(1) },
        version_before: version(charges - 1),
        version_after: version(charges),
        payload_hash: PayloadHash::of(&[]),
    };
    emit(Event::EffectCommitted { receipt, expected: None });
}

fn logs(attempt_id: u32, charges: u64) {
    tracing::info!(
        target: "holdover", operation_id = "payment-7", intent_hash = %INTENT, attempt_id, resource = "card",
        worker = "bank", epoch = 1, version_before = charges - 1, version_after = %charges, "effect-committed"
    );
}

fn writes_a_receipt(attempt_id: u32, charges: u64) {
    receipt!(EffectCommitted {
        operation_id: "payment-7",
        intent_hash: INTENT,
        attempt_id,
        resource: "card",
        worker: "bank",
        epoch: 1,
        version_before: charges - 1,
        version_after: charges,
    });
}

/// A bank that charges a card, and a buyer that retries on a timeout.
fn payment(deduplicates: bool, report: Report) -> Closure {
    let bank = system("payment", move |world| {
        world.host("bank", move || async move {
            let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
            let mut charges = 0;
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                let Ok(attempt) = stream.read_u32().await else { continue };
                if charges == 0 || !deduplicates {
                    charges += 1;
                    report(attempt, charges);
                }
                let _ = stream.write_u8(1).await;
            }
        });
        world.client("buyer", || async {
            for attempt in 1.. {
                let pays = async {
                    let mut bank = TcpStream::connect("bank:80").await?;
                    bank.write_u32(attempt).await?;
                    bank.read_u8().await
                };
                if let Ok(Ok(_)) = timeout(Duration::from_secs(1), pays).await {
                    break;
                }
            }
        });
    });
    bank.rule(|| Invariants::claiming(Guarantee::default()).only(&[AtMostOneEffect, NoLostUpdate]))
}

#[test]
fn logged_receipts_equal_emitted_events() {
    // The partition starts at the charge, so the response is lost.
    let trigger = Trigger::Event { kind: "effect-committed".into(), nth: 1, host: None };
    let fault =
        Fault::Partition { a: vec!["bank".into()], b: vec!["buyer".into()], for_us: 1_500_000 };
    for (deduplicates, expected) in [(false, Some("at-most-one-effect")), (true, None)] {
        let run = |report| {
            let fault = PlannedFault { trigger: trigger.clone(), fault: fault.clone() };
            run_with(payment(deduplicates, report), vec![fault])
        };
        let emitted = run(emits);
        assert_eq!(emitted.finding.as_ref().map(Finding::class), expected);
        assert_eq!(emitted.faults_fired.len(), 1);
        for report in [logs, writes_a_receipt] {
            let logged = run(report);
            assert_eq!(logged.finding, emitted.finding);
            assert_eq!(logged.records, emitted.records);
            assert_eq!(logged.digest, emitted.digest);
        }
    }
}

/// A system with one client that runs `code`.
fn host(code: fn()) -> Closure {
    system("host", move |world| world.client("host", move || async move { code() }))
}

#[test]
fn an_invalid_receipt_names_its_event_field_and_location() {
    let lacks =
        || tracing::info!(target: "holdover", resource = "card", epoch = 1, "takeover-complete");
    let expected = "takeover-complete lacks `worker`: expected a non-empty string (tests/tests/system/receipts.rs:";
    assert_finds(host(lacks), "evidence-is-whole", expected);
    let malformed = || tracing::info!(target: "holdover", operation_id = "op", attempt_id = -1, "outcome-unknown");
    let expected = "`attempt_id` of outcome-unknown cannot be read: expected a number below 2^32 (tests/tests/system";
    assert_finds(host(malformed), "evidence-is-whole", expected);
    let misspelt = || tracing::info!(target: "holdover", "outcome-unkown");
    assert_finds(host(misspelt), "evidence-is-whole", "unknown event `outcome-unkown`");
    let elsewhere = || tracing::info!(target: "holdovers", "outcome-unkown");
    assert_eq!(found(host(elsewhere)), None);
}

#[test]
fn a_field_is_required_only_by_the_invariants_that_use_it() {
    let without_version = || {
        tracing::info!(
            target: "holdover", operation_id = "payment-7", intent_hash = INTENT, resource = "card", worker = "bank",
            epoch = 1, version_after = 1, "effect-committed"
        );
    };
    let checking = |invariant: InvariantId| {
        host(without_version)
            .rule(move || Invariants::claiming(Guarantee::default()).only(&[invariant]))
    };
    assert_eq!(found(checking(AtMostOneEffect)), None);
    let expected = "effect-committed lacks `version_before`, which no-lost-update requires (tests/tests/system/receipts";
    assert_finds(checking(NoLostUpdate), "evidence-is-whole", expected);
}

/// The target of an event, and the span in which it was logged.
type Logged = (String, Option<&'static str>);

#[derive(Clone, Default)]
struct Notes(Arc<Mutex<Vec<Logged>>>);

impl<S: Subscriber + for<'a> LookupSpan<'a>> Layer<S> for Notes {
    fn on_event(&self, event: &tracing::Event<'_>, context: Context<'_, S>) {
        let span = context.event_span(event).map(|span| span.name());
        self.0.lock().unwrap().push((event.metadata().target().to_owned(), span));
    }
}

#[test]
fn an_existing_subscriber_receives_every_event_with_its_span() {
    #[tracing::instrument]
    async fn charges() {
        tokio::task::yield_now().await;
        tracing::info!(target: "shop", "about to charge");
        logs(1, 1);
        emits(2, 2);
    }
    // The call site may have been reached before there was a subscriber.
    logs(1, 1);

    let notes = Notes::default();
    let subscriber = tracing_subscriber::registry().with(notes.clone());
    let _listens = tracing::subscriber::set_default(subscriber);
    let mut world = World::new(Seed(1), WorldConfig::default());
    world.client("bank", charges);
    let _ = world.run_for(Duration::from_secs(1));
    assert_eq!(world.records().len(), 2);
    let logged =
        ["shop", "holdover", "holdover"].map(|target| (target.to_owned(), Some("charges")));
    assert_eq!(*notes.0.lock().unwrap(), logged);
}
