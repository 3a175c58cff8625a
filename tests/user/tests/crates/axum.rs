//! axum: graceful shutdown during an upgrade completes the requests in flight.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{post, put};
use axum::{Json, Router};
use holdover::prelude::*;
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::runs;

const BUYERS: [&str; 3] = ["anna", "ben", "carla"];

#[derive(Debug, Serialize)]
enum Event {
    Sold { version: u32 },
    Closed { version: u32 },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Order {
    loaves: u32,
}

#[derive(Clone)]
struct Shop {
    version: u32,
    orders: Arc<Mutex<BTreeMap<String, Order>>>,
    replaced: Arc<Notify>,
}

async fn sell(
    State(shop): State<Shop>,
    Path(buyer): Path<String>,
    Json(order): Json<Order>,
) -> (StatusCode, Json<Order>) {
    sleep(Duration::from_millis(20)).await; // Stands for a call to the bank.
    emit(Event::Sold { version: shop.version });
    let mut orders = shop.orders.lock().unwrap();
    (StatusCode::CREATED, Json(orders.entry(buyer).or_insert(order).clone()))
}

async fn shop() {
    let orders = Arc::default();
    for version in 1..=u32::MAX {
        let replaced = Arc::new(Notify::new());
        let shop = Shop { version, orders: Arc::clone(&orders), replaced: Arc::clone(&replaced) };
        let service = Router::new()
            .route("/orders/{buyer}", put(sell))
            .route("/version", post(async |State(shop): State<Shop>| shop.replaced.notify_one()))
            .with_state(shop);
        let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
        let until = async move { replaced.notified().await };
        axum::serve(listener, service).with_graceful_shutdown(until).await.unwrap();
        emit(Event::Closed { version });
    }
}

async fn buy(buyer: &str) {
    let client = reqwest::Client::builder().timeout(Duration::from_secs(1)).build().unwrap();
    for loaves in 1..=5 {
        let order =
            client.put(format!("http://shop/orders/{buyer}-{loaves}")).json(&Order { loaves });
        // Connections are refused between versions.
        let answer = loop {
            match order.try_clone().unwrap().send().await {
                Ok(answer) if answer.status() == StatusCode::CREATED => {
                    if let Ok(answer) = answer.json::<Order>().await {
                        break answer;
                    }
                }
                _ => {}
            }
            sleep(Duration::from_millis(5)).await;
        };
        ensure!("as-ordered", answer == Order { loaves }, "{buyer} got {answer:?}");
    }
}

/// `with_graceful_shutdown` returns only after every request in flight has a response.
#[test]
fn graceful_shutdown_completes_requests_in_flight() {
    holdover::system("axum", |world| {
        world.host("shop", shop);
        for buyer in BUYERS {
            world.client(buyer, move || buy(buyer));
        }
        world.client("operator", || async {
            for _ in 0..3 {
                sleep(Duration::from_millis(40)).await;
                let _ = reqwest::Client::new().post("http://shop/version").send().await;
            }
        });
    })
    .rule(|| {
        let closed = BTreeSet::new();
        Rule::new("served", "No version sells when it is closed.", closed).on(
            |closed, event: &Event| match event {
                Event::Sold { version } => {
                    holds(!closed.contains(version), || format!("version {version} was cut off"))
                }
                Event::Closed { version } => {
                    closed.insert(*version);
                    Ok(())
                }
            },
        )
    })
    .situation(situation!("closes", "A version is closed.", Sight::Event(record)
        if matches!(record.event.get(), Some(Event::Closed { .. }))))
    // Orders are kept only in memory.
    .environment(Environment::default().never_crashes("shop"))
    .sweep()
    .runs(runs(60))
    .require(["closes"])
    .assert_holds();
}
