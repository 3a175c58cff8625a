//! Shows, without the simulator, that a client that disconnects and retries with the same key is
//! charged twice.

use std::sync::Arc;
use std::time::Duration;

use axum::{Router, routing::post};
use axum_idempotent::{IdempotentLayer, IdempotentOptions};
use reqwest::Client;
use ruts::store::{Ttl, moka::MokaStore};
use ruts::{CookieOptions, Session, SessionLayer};
use tokio::net::TcpListener;
use tokio::time::sleep;

async fn log_in(session: Session<MokaStore>) {
    session.set("is-known", &true, Ttl::new(60).unwrap(), None).await.unwrap();
}

/// Charges, then delays the response.
async fn pay() {
    println!("charged");
    sleep(Duration::from_secs(1)).await;
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let once = IdempotentOptions::new(60).use_idempotency_key_header(None, true);
    let sessions = SessionLayer::new(Arc::new(MokaStore::builder().build()));
    let service = Router::new()
        .route("/payments", post(pay))
        .layer(IdempotentLayer::<MokaStore>::new(once))
        .route("/session", post(log_in))
        .layer(sessions.with_cookie_options(CookieOptions::build().name("session").max_age(60)))
        .layer(tower_cookies::CookieManagerLayer::new());
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let shop = format!("http://{}", listener.local_addr()?);
    tokio::spawn(async { axum::serve(listener, service).await });

    let client = Client::new();
    let known = client.post(format!("{shop}/session")).send().await?;
    let cookie = known.headers()["set-cookie"].to_str()?.split(';').next().unwrap().to_owned();
    for within in [300, 3_000, 3_000] {
        let payment = client.post(format!("{shop}/payments")).header("cookie", &cookie);
        let payment =
            payment.header("idempotency-key", "one").timeout(Duration::from_millis(within));
        let answer = payment
            .send()
            .await
            .map(|answer| answer.headers().contains_key("idempotency-replayed"));
        println!(
            "within {within} ms: {}",
            match answer {
                Ok(true) => "the answer of before",
                Ok(false) => "a new answer",
                Err(_) => "no answer",
            }
        );
        sleep(Duration::from_secs(2)).await;
    }
    Ok(())
}
