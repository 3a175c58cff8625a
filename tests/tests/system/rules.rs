//! Custom rules, and built-in invariants on a custom system.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use holdover::fault::{Fault, FaultKind, PlannedFault, Trigger};
use holdover::net::{TcpListener, TcpStream};
use holdover::report::terminal;
use holdover::rule::{Invariants, Rule};
use holdover::system::{Closure, Environment, system};
use holdover::time::timeout;
use holdover::{emit, ensure};
use holdover_model::design::guarantee::Guarantee;
use holdover_model::event::Event;
use holdover_model::invariant::InvariantId;
use holdover_model::lease::Epoch;
use serde::Serialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::{assert_finds, found, run_with};
use crate::situations::script::receipt;

#[derive(Debug, Serialize)]
struct Paid {
    order: u32,
    cents: u64,
}

/// A buyer that pays for these orders.
fn pays(orders: &'static [(u32, u64)]) -> Closure {
    system("shop", move |world| {
        world.client("buyer", move || async move {
            for (order, cents) in orders {
                emit(Paid { order: *order, cents: *cents });
            }
        });
    })
}

fn paid_once() -> Rule<BTreeSet<u32>> {
    Rule::new("paid-once", "No order is paid twice.", BTreeSet::new()).on(|paid, one: &Paid| {
        if paid.insert(one.order) { Ok(()) } else { Err(format!("order {} again", one.order)) }
    })
}

#[test]
fn a_rule_folds_over_the_events_of_its_type() {
    assert_eq!(found(pays(&[(1, 5), (2, 5)]).rule(paid_once)), None);
    assert_finds(pays(&[(1, 5), (2, 5), (1, 5)]).rule(paid_once), "paid-once", "order 1 again");
}

#[test]
fn a_rule_can_be_checked_at_the_end() {
    let all_paid = || {
        Rule::new("all-paid", "Every order is eventually paid.", 0)
            .on(|sum, paid: &Paid| {
                *sum += paid.cents;
                Ok(())
            })
            .at_end(|sum| if *sum == 10 { Ok(()) } else { Err(format!("{sum} of 10")) })
    };
    assert_eq!(found(pays(&[(1, 5), (2, 5)]).rule(all_paid)), None);
    assert_finds(pays(&[(1, 5)]).rule(all_paid), "all-paid", "5 of 10");
}

#[test]
fn a_rule_can_receive_every_event_with_its_host() {
    let silence = || {
        Rule::new("silence", "No event is emitted.", ())
            .on_any(|(), record| Err(format!("{} says {:?}", record.host, record.event)))
    };
    assert_finds(pays(&[(1, 5)]).rule(silence), "silence", "buyer says Paid");
}

#[test]
fn a_failed_ensure_is_a_finding() {
    let shop = |price: u32| {
        system("shop", move |world| {
            world.client("buyer", move || async move {
                ensure!("cheap", price < 5, "it costs {price}");
            });
        })
    };
    assert_eq!(found(shop(4)), None);
    assert_finds(shop(6), "cheap", "on buyer: it costs 6");
}

/// A volatile counter over TCP, and a client that retries until two increments are acknowledged.
fn counter() -> Closure {
    system("counter", |world| {
        world.host("counter", || async {
            let count = Rc::new(Cell::new(0));
            let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
            while let Ok((mut stream, _)) = listener.accept().await {
                let count = Rc::clone(&count);
                tokio::task::spawn_local(async move {
                    while let Ok(more) = stream.read_u8().await {
                        count.set(count.get() + more);
                        if stream.write_u8(count.get()).await.is_err() {
                            return;
                        }
                    }
                });
            }
        });
        world.client("client", || async {
            for order in 0..2 {
                while !matches!(timeout(Duration::from_secs(1), add(1)).await, Ok(Ok(_))) {}
                emit(Paid { order, cents: 1 });
            }
        });
    })
}

/// Adds to the counter and returns its new value.
async fn add(more: u8) -> std::io::Result<u8> {
    let mut stream = TcpStream::connect("counter:80").await?;
    stream.write_u8(more).await?;
    stream.read_u8().await
}

/// The inspection uses the system's own interface, after all faults have healed.
#[test]
fn a_rule_can_inspect_the_system_afterwards() {
    let nothing_lost = || {
        Rule::new("nothing-lost", "Acknowledged writes are in the final state.", 0)
            .on(|acknowledged, _: &Paid| {
                *acknowledged += 1;
                Ok(())
            })
            .afterwards(|acknowledged| {
                let acknowledged = *acknowledged;
                async move {
                    let count = add(0).await.map_err(|error| error.to_string())?;
                    if count >= acknowledged {
                        return Ok(());
                    }
                    Err(format!("{acknowledged} were acknowledged, {count} are there"))
                }
            })
    };
    assert_eq!(found(counter().rule(nothing_lost)), None);
    let trigger = Trigger::Event { kind: "paid".into(), nth: 1, host: None };
    let fault = Fault::Crash { host: "counter".into(), restart_after_us: 1_000 };
    let run = run_with(counter().rule(nothing_lost), vec![PlannedFault { trigger, fault }]);
    let finding = run.finding.expect("the counter forgets");
    assert_eq!(finding.class(), "nothing-lost");
    assert!(finding.explanation().contains("2 were acknowledged, 1 are there"), "{finding:?}");

    // A default sweep finds the bug, unless crashes are excluded.
    let outcome = counter().rule(nothing_lost).sweep().runs(60).run();
    assert_eq!(outcome.first_of_each_class()[0].finding.class(), "nothing-lost");
    let never = Environment::default().never_crashes("counter").without([FaultKind::GoneCrash]);
    let outcome = counter().rule(nothing_lost).environment(never).sweep().runs(60).run();
    assert!(outcome.holds(), "{}", terminal::summary(&outcome));
}

/// Such a rule holds only vacuously.
#[test]
fn a_rule_that_never_saw_its_event_is_named() {
    let sweep_of = |shop: Closure| shop.rule(paid_once).sweep().runs(9).run();
    assert_eq!(sweep_of(pays(&[(1, 5)])).unheard, [""; 0]);
    let silent = sweep_of(pays(&[]));
    assert_eq!(silent.unheard, ["paid-once: Paid"]);
    let summary = terminal::summary(&silent);
    assert!(summary.contains("never received the event:\n  paid-once: Paid"), "{summary}");
}

fn applies_twice() -> Closure {
    system("shop", |world| {
        world.client("store", || async {
            for attempt in [1, 2] {
                let receipt = receipt("A", 1, attempt);
                emit(Event::EffectCommitted { receipt, expected: None });
            }
        });
    })
}

#[test]
fn built_in_invariants_can_be_selected_for_any_system() {
    let all = || Invariants::claiming(Guarantee::default()).with_complete_receipts();
    // The first violation is that the lease was never granted.
    assert_finds(applies_twice().rule(all), InvariantId::NoForgedEpoch.as_str(), "worker-A");
    let checking = |invariant| applies_twice().rule(move || all().only(&[invariant]));
    assert_finds(
        checking(InvariantId::AtMostOneEffect),
        InvariantId::AtMostOneEffect.as_str(),
        "op_1",
    );
    assert_eq!(found(checking(InvariantId::EpochMonotonic)), None);
}

#[test]
fn a_built_in_event_without_its_resource_is_a_finding() {
    let shop = system("shop", |world| {
        world.client("store", || async {
            let (resource, admits, epoch) = ("".into(), None, Epoch(1));
            emit(Event::FenceAdvanced { resource, admits, epoch });
        });
    });
    let all = || Invariants::claiming(Guarantee::default());
    assert_finds(
        shop.rule(all),
        "evidence-is-whole",
        "store emitted fence-advanced without its resource",
    );
}
