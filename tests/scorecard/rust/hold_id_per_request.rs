//! Wallets. Bug: each request makes a new hold id, so the ledger refuses a retry's idempotency key.

use anyhow::Result;
use axum::{
    Json, Router,
    routing::{get, post},
};
use holdover::database::Database;
use holdover::prelude::*;
use serde_json::{Value, json};

use crate::support::{call, hash, insist, open, prove_in_words, reply, serve, sweep};

const NAME: &str = "hold-id-per-request";
const HOLDS: &str = "CREATE TABLE IF NOT EXISTS holds (id TEXT PRIMARY KEY, idempotency_key TEXT UNIQUE, cents INTEGER, status TEXT DEFAULT 'pending')";
const SAME: &str = "SELECT id = ?1 AND cents = ?3 FROM holds WHERE idempotency_key = ?2";

fn place(body: &Value) -> Result<Value> {
    let db = open(HOLDS)?;
    let hold = (body["hold"].as_str(), body["idempotency_key"].as_str(), body["cents"].as_i64());
    db.execute("INSERT OR IGNORE INTO holds (id, idempotency_key, cents) VALUES (?, ?, ?)", hold)?;
    let is_same: bool = db.query_row(SAME, hold, |row| row.get(0))?;
    Ok(if is_same {
        json!({ "hold": hold.0 })
    } else {
        json!({ "error": "the key has another body" })
    })
}

fn confirm(body: &Value) -> Result<Value> {
    open(HOLDS)?
        .execute("UPDATE holds SET status = 'confirmed' WHERE id = ?", [body["hold"].as_str()])?;
    Ok(json!({}))
}

fn pending() -> Result<Value> {
    let count: i64 = open(HOLDS)?.query_row(
        "SELECT count(*) FROM holds WHERE status = 'pending'",
        [],
        |row| row.get(0),
    )?;
    Ok(count.into())
}

async fn ledger() -> Result<()> {
    let routes = Router::new()
        .route("/holds", post(|Json(body)| async move { reply(place(&body)) }))
        .route("/holds/confirm", post(|Json(body)| async move { reply(confirm(&body)) }))
        .route("/holds/pending", get(|| async { reply(pending()) }));
    serve(routes).await
}

async fn debit(mut body: Value, fixed: bool) -> Result<Value> {
    let hold =
        if fixed { hash(&body["idempotency_key"]) } else { uuid::Uuid::new_v4().to_string() };
    body["hold"] = hold.into();
    call("http://ledger/holds", Some(&body), 5).await
}

async fn wallets(fixed: bool) -> Result<()> {
    let debits = post(move |Json(body)| async move { reply(debit(body, fixed).await) });
    let confirmations = post(|Json(body): Json<Value>| async move {
        reply(call("http://ledger/holds/confirm", Some(&body), 5).await)
    });
    serve(Router::new().route("/debits", debits).route("/debits/confirm", confirmations)).await
}

async fn shop() {
    for (key, cents) in [("mug", 900), ("tea", 250)] {
        let order = json!({ "idempotency_key": key, "cents": cents });
        let answer = insist("http://wallets/debits", Some(&order)).await;
        if answer["hold"].is_string() {
            insist("http://wallets/debits/confirm", Some(&answer)).await;
        }
    }
}

fn system(fixed: bool, with_proof: bool) -> Closure {
    let system = holdover::system(NAME, move |world| {
        world.try_host("ledger", ledger);
        world.try_host("wallets", move || wallets(fixed));
        world.client("shop", shop);
    });
    if !with_proof {
        return system.database(Database::sqlite("ledger"));
    }
    system.rule(|| {
        Rule::new("proof", "No money stays on hold.", ()).afterwards(|()| async {
            let count = insist("http://ledger/holds/pending", None).await;
            holds(count == 0, || format!("{count} holds are pending"))
        })
    })
}

#[test]
fn proof() {
    prove_in_words(system, NAME, &["lose a response ledger -> wallets after POST /holds"]);
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_fix() {
    sweep(system);
}
