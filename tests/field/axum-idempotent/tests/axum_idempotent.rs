//! Tests axum-idempotent with clients that retry payments. See `../README.md`.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use axum::routing::post;
use axum_idempotent::{IdempotentLayer, IdempotentOptions};
use holdover::prelude::*;
use holdover::system::Closure;
use holdover_unchanged as _;
use reqwest::Client;
use ruts::store::{Ttl, moka::MokaStore};
use ruts::{CookieOptions, Session, SessionLayer};
use serde::Serialize;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

/// A customer has paid.
#[derive(Debug, Serialize)]
struct Charged {
    payment: String,
}

/// The handling of a request whose client has disconnected.
#[derive(Clone, Copy, PartialEq)]
enum Abandoned {
    /// axum drops the handler's future.
    IsDropped,
    /// A spawned task runs the handler to completion.
    IsFinished,
}

async fn shop(abandoned: Abandoned) {
    let once = IdempotentOptions::new(600).use_idempotency_key_header(None, true);
    let cookie = CookieOptions::build().name("session").max_age(3_600);
    let mut service = Router::new()
        .route("/payments", post(pay))
        .layer(IdempotentLayer::<MokaStore>::new(once))
        .route("/session", post(log_in))
        .layer(
            SessionLayer::new(Arc::new(MokaStore::builder().build())).with_cookie_options(cookie),
        )
        .layer(tower_cookies::CookieManagerLayer::new());
    if abandoned == Abandoned::IsFinished {
        let finish =
            async |request: Request, next: Next| tokio::spawn(next.run(request)).await.unwrap();
        service = service.layer(from_fn(finish));
    }
    axum::serve(TcpListener::bind("0.0.0.0:80").await.unwrap(), service).await.unwrap();
}

async fn log_in(session: Session<MokaStore>) {
    session.set("is-known", &true, Ttl::new(3_600).unwrap(), None).await.unwrap();
}

/// Charges, then spends up to a second connecting to the receipt service.
async fn pay(payment: String) {
    emit(Charged { payment });
    let _ = timeout(Duration::from_secs(1), TcpStream::connect("post:80")).await;
}

async fn post_office() {
    let door = TcpListener::bind("0.0.0.0:80").await.unwrap();
    while door.accept().await.is_ok() {}
}

/// Pays, retrying with the same key after a pause that outlasts the previous request.
async fn customer(name: &'static str) -> reqwest::Result<()> {
    let client = Client::builder().timeout(Duration::from_millis(300)).build()?;
    let cookie = loop {
        if let Ok(known) = client.post("http://shop/session").send().await {
            break known.headers()["set-cookie"].clone();
        }
    };
    let cookie = cookie.to_str().unwrap().split(';').next().unwrap();
    loop {
        let payment = client.post("http://shop/payments").header("cookie", cookie);
        let payment = payment.header("idempotency-key", name).body(name).send().await;
        if payment.is_ok_and(|answer| answer.status().is_success()) {
            return Ok(());
        }
        sleep(Duration::from_secs(5)).await;
    }
}

fn payments(abandoned: Abandoned) -> Closure {
    holdover::system("axum-idempotent", move |world| {
        world.host("shop", move || shop(abandoned));
        world.host("post", post_office);
        for name in ["anna", "ben"] {
            world.client(name, move || customer(name));
        }
    })
    .rule(|| {
        let meaning = "Sequential retries with the same key are charged once.";
        Rule::new("pays-once", meaning, BTreeSet::new()).on(
            |paid, Charged { payment }: &Charged| {
                holds(paid.insert(payment.clone()), || format!("{payment} has paid twice"))
            },
        )
    })
    // Sessions and cached responses are kept only in memory.
    .environment(Environment::default().never_crashes("shop"))
    .settles_within(Duration::from_secs(60))
}

#[test]
fn a_retry_after_a_disconnect_pays_twice() {
    payments(Abandoned::IsDropped).sweep().corpus("seeds").runs(2_000).assert_finds("pays-once");
}

#[test]
fn a_handler_that_runs_to_completion_charges_once() {
    payments(Abandoned::IsFinished).sweep().corpus("seeds").runs(2_000).assert_holds();
}
