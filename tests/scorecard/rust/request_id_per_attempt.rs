//! Workflow signals. Bug: the transport makes the request id, so each retry has a new one.

use std::time::Duration;

use anyhow::Result;
use axum::{
    Json, Router,
    routing::{get, post},
};
use holdover::prelude::*;
use rusqlite::OptionalExtension;
use serde_json::{Value, json};
use tokio::time::sleep;
use tracing::info;

use crate::support::{call, hash, open, prove, reply, serve};

const SIGNALS: &str = "CREATE TABLE IF NOT EXISTS signals (version INTEGER PRIMARY KEY, id TEXT UNIQUE, intent TEXT, item TEXT)";
const REQUESTS: &str = "CREATE TABLE IF NOT EXISTS requests (id TEXT PRIMARY KEY, intent TEXT)";

fn append(body: &Value) -> Result<Value> {
    let db = open(SIGNALS)?;
    let (operation_id, intent_hash) = (body["request_id"].as_str(), hash(&body["signal"]));
    let (resource, worker, epoch) = ("order-7", "api", 1);
    let known: Option<(i64, String)> = db
        .query_row("SELECT version, intent FROM signals WHERE id = ?", [operation_id], |row| {
            row.try_into()
        })
        .optional()?;
    match known {
        Some((version, intent)) if intent == intent_hash => {
            info!(target: "holdover", operation_id, intent_hash, resource, worker, epoch,
                version_before = version - 1, version_after = version, "effect-replayed");
        }
        Some(_) => {
            info!(target: "holdover", operation_id, intent_hash, resource, worker, epoch,
                reason = "identity-collision", version = count()?, "effect-rejected");
            return Ok(json!({ "accepted": false }));
        }
        None => {
            db.execute(
                "INSERT INTO signals VALUES (NULL, ?, ?, ?)",
                (operation_id, &intent_hash, body["signal"]["item"].as_str()),
            )?;
            let version = db.last_insert_rowid();
            info!(target: "holdover", operation_id, intent_hash, resource, worker, epoch,
                version_before = version - 1, version_after = version, "effect-committed");
        }
    }
    Ok(json!({ "accepted": true }))
}

fn count() -> Result<i64> {
    Ok(open(SIGNALS)?.query_row("SELECT count(*) FROM signals", [], |row| row.get(0))?)
}

async fn engine() -> Result<()> {
    let signals = get(|| async { reply(count().map(Value::from)) })
        .post(|Json(body)| async move { reply(append(&body)) });
    serve(Router::new().route("/signals", signals)).await
}

async fn transport(signal: &Value, id: Option<&str>) -> Result<Value> {
    let operation_id = id.map_or_else(|| uuid::Uuid::new_v4().to_string(), str::to_owned);
    info!(target: "holdover", operation_id, intent_hash = hash(signal), resource = "order-7",
        worker = "api", epoch = 1, "dispatched");
    call("http://engine/signals", Some(&json!({ "request_id": operation_id, "signal": signal })), 3)
        .await
}

async fn add_item(signal: Value, fixed: bool) -> Result<Value> {
    let (db, id) = (open(REQUESTS)?, signal["id"].as_str());
    db.execute("INSERT OR IGNORE INTO requests VALUES (?, ?)", (id, hash(&signal)))?;
    let intent: String =
        db.query_row("SELECT intent FROM requests WHERE id = ?", [id], |row| row.get(0))?;
    if intent != hash(&signal) {
        return Ok(json!({ "accepted": false }));
    }
    for _ in 0..3 {
        if let Ok(answer) = transport(&signal, id.filter(|_| fixed)).await {
            return Ok(answer);
        }
        sleep(Duration::from_secs(1)).await;
    }
    anyhow::bail!("the engine is unavailable")
}

async fn api(fixed: bool) -> Result<()> {
    let items = post(move |Json(body)| async move { reply(add_item(body, fixed).await) });
    serve(Router::new().route("/items", items)).await
}

async fn retry(url: &str, body: Option<&Value>) -> Value {
    loop {
        if let Ok(answer) = call(url, body, 15).await {
            return answer;
        }
        sleep(Duration::from_secs(1)).await;
    }
}

#[derive(Debug, serde::Serialize)]
struct Counted {
    signals: Option<u64>,
}

async fn customer(items: &[(&str, &str)], with_proof: bool) {
    for (id, item) in items {
        retry("http://api/items", Some(&json!({ "id": id, "item": item }))).await;
    }
    let signals = retry("http://engine/signals", None).await.as_u64();
    if with_proof {
        emit(Counted { signals });
    }
}

fn system(fixed: bool, with_proof: bool) -> Closure {
    let system = holdover::system("request-id-per-attempt", move |world| {
        world.try_host("engine", engine);
        world.try_host("api", move || api(fixed));
        world.client("ann", move || {
            customer(&[("a1", "mug"), ("a2", "tea"), ("a1", "pot")], with_proof)
        });
        world.client("ben", move || customer(&[("b1", "jam")], with_proof));
    })
    .destination("engine");
    if with_proof {
        return system.rule(|| {
            Rule::new("proof", "Three items make three signals.", ())
                .on(|(), seen: &Counted| holds(seen.signals <= Some(3), || format!("{seen:?}")))
        });
    }
    // The service has no leases.
    let guarantee = Guarantee {
        fenced_from: FencedFrom::Never,
        expiry: false,
        revocation: false,
        rejects_invented_epochs: false,
        ..Guarantee::default()
    };
    system.rule(move || Invariants::claiming(guarantee))
}

#[test]
fn proof() {
    let fault = "{ trigger.at.at_us = 0, fault.lose-response = { from = 'api', to = 'engine' } }";
    prove(system, fault);
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_bug() {
    let failure = system(false, false).sweep().runs(100).first_failure().unwrap();
    assert_eq!(failure.finding.class(), "at-most-one-effect");
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_fix() {
    system(true, false).sweep().runs(40).assert_holds();
}
