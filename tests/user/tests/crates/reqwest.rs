//! reqwest: requests respect their timeout, and the pool discards a dead connection.

use std::time::{Duration, Instant};

use axum::Router;
use axum::routing::get;
use holdover::emit;
use holdover::fault::Fault;
use holdover::prelude::*;
use holdover::system::Closure;
use reqwest::{Client, ClientBuilder};
use serde::Serialize;
use tokio::net::TcpListener;
use tokio::time::sleep;

use super::{assert_meets_deadlines, events_with_fault_at};

const TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Clone, Debug, PartialEq, Serialize)]
enum Answer {
    Price(String),
    TimedOut { after: Duration },
    Broken,
}

async fn ask(client: &Client) -> Answer {
    let began = Instant::now();
    let text = async { client.get("http://shop/price").send().await?.text().await };
    match text.await {
        Ok(price) => Answer::Price(price),
        Err(error) if error.is_timeout() => Answer::TimedOut { after: began.elapsed() },
        Err(_) => Answer::Broken,
    }
}

/// A shop, and a buyer that requests a price with a one-second pause between requests.
fn shop(requests: u32, configured: fn(ClientBuilder) -> ClientBuilder) -> Closure {
    holdover::system("reqwest", move |world| {
        world.host("shop", || async {
            let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
            let service = Router::new().route("/price", get(async || "3.20"));
            axum::serve(listener, service).await.unwrap();
        });
        world.client("buyer", move || async move {
            let client = configured(Client::builder().timeout(TIMEOUT)).build().unwrap();
            for _ in 0..requests {
                emit(ask(&client).await);
                sleep(Duration::from_secs(1)).await;
            }
        });
    })
}

/// The buyer's results when `fault` is injected after the first response.
fn outcomes(configured: fn(ClientBuilder) -> ClientBuilder, fault: Fault) -> Vec<Answer> {
    events_with_fault_at(shop(4, configured), Duration::from_millis(500), fault)
}

fn price() -> Answer {
    Answer::Price("3.20".into())
}

#[test]
fn a_request_to_a_frozen_server_times_out() {
    let frozen = Fault::Freeze { host: "shop".into(), for_us: 2_000_000 };
    let late = Answer::TimedOut { after: TIMEOUT };
    assert_eq!(outcomes(|client| client, frozen), [price(), late, price(), price()]);
}

/// A crashed host does not close its connections, so the next request fails unless the pooled
/// connection has already expired.
#[test]
fn a_dead_connection_is_reused_at_most_once() {
    let crash = Fault::Crash { host: "shop".into(), restart_after_us: 100_000 };
    let patient = outcomes(|client| client, crash.clone());
    assert_eq!(patient, [price(), Answer::Broken, price(), price()]);
    let careful = outcomes(|client| client.pool_idle_timeout(Duration::from_millis(900)), crash);
    assert_eq!(careful, [price(), price(), price(), price()]);
}

#[test]
fn timeouts_fire_on_time_under_faults() {
    let on_time = || {
        Rule::new("on-time", "No request exceeds its timeout.", ()).on(|(), answer: &Answer| {
            let late = Duration::from_millis(2);
            let is_late = matches!(answer, Answer::TimedOut { after } if *after > TIMEOUT + late);
            holds(!is_late, || format!("{answer:?}"))
        })
    };
    assert_meets_deadlines(shop(10, |client| client).rule(on_time));
}
