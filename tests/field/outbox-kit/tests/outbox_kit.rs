//! Tests outbox-kit with a shop that dispatches orders to a warehouse. See
//! `tests/field/outbox-kit/README.md`.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use holdover::prelude::*;
use holdover::system::Closure;
use holdover::world::fail_stop;
use holdover_unchanged as _;
use outbox_kit::{
    DispatchError, DispatchSender, Dispatcher, EventId, OutboxEvent, OutboxStore, SqliteStore,
};
use serde::Serialize;
use uuid::Uuid;

#[derive(Debug, Serialize)]
enum Order {
    /// The outbox accepted the order.
    Appended { order: u8 },
    /// The warehouse received the order.
    Arrived { order: u8 },
}

/// The value of `PRAGMA synchronous`.
#[derive(Clone, Copy)]
enum Synchronous {
    /// The crate's default.
    Normal,
    Full,
}

async fn shop(synchronous: Synchronous) {
    let Ok(store) = SqliteStore::open(Path::new("/outbox.db")) else {
        // Exit on a disk error. A supervisor restarts the process.
        match fail_stop(Duration::from_millis(500)).await {}
    };
    if let Synchronous::Full = synchronous {
        store.raw_connection().pragma_update(None, "synchronous", "FULL").unwrap();
    }
    let store = Arc::new(store);
    let sender: DispatchSender = Arc::new(|event: &OutboxEvent| {
        let order = event.payload[0];
        Box::pin(async move {
            field_door::ask("warehouse", order)
                .await
                .map_err(|error| DispatchError::from(error.to_string()))
        })
    });
    tokio::spawn(Arc::new(Dispatcher::new(store.clone(), sender)).run());
    field_door::open(async |order| {
        let mut event = OutboxEvent::new("orders", &[order]).unwrap();
        // A retry appends an event with the same id.
        event.id = EventId::from_uuid(Uuid::from_u128(order.into()));
        let is_there = store.append(&event).await.is_ok();
        if is_there {
            emit(Order::Appended { order });
        }
        is_there
    })
    .await;
}

async fn warehouse() {
    field_door::open(async |order| {
        emit(Order::Arrived { order });
        true
    })
    .await;
}

fn orders(synchronous: Synchronous) -> Closure {
    holdover::system("outbox-kit", move |world| {
        world.host("shop", move || shop(synchronous));
        world.host("warehouse", warehouse);
        for (order, name) in (0..).zip(["anna", "ben", "carla"]) {
            world.client(name, move || field_door::insist("shop", order));
        }
    })
    .rule(|| {
        let meaning = "What is in the outbox arrives, sooner or later.";
        Rule::new("arrives", meaning, BTreeMap::new())
            .on(|orders, event: &Order| {
                match event {
                    Order::Appended { order } => _ = orders.entry(*order).or_insert(false),
                    Order::Arrived { order } => _ = orders.insert(*order, true),
                }
                Ok(())
            })
            .eventually(|orders| {
                let mut open = orders.clone();
                open.retain(|_, has_arrived| !*has_arrived);
                holds(open.is_empty(), || format!("these never arrived: {:?}", open.keys()))
            })
    })
    .settles_within(Duration::from_secs(150))
}

#[test]
fn a_power_loss_loses_an_order() {
    orders(Synchronous::Normal).sweep().corpus("seeds").runs(2_000).assert_finds("arrives");
}

#[test]
fn synchronous_full_loses_no_order() {
    orders(Synchronous::Full).sweep().corpus("seeds").runs(2_000).assert_holds();
}
