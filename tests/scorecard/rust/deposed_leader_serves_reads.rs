//! A replicated register. Bug: a leader answers reads from memory without confirming its term.
//!
//! The host `quorum` stands for the majority that elects leaders and commits their writes.

use std::sync::{Arc, Mutex};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, Result};
use axum::{
    Json, Router,
    routing::{get, post},
};
use holdover::prelude::*;
use rusqlite::{Connection, OptionalExtension};
use serde_json::{Value, json};
use tokio::time::sleep;
use tracing::info;

use crate::support::{call, hash, open, prove, reply, serve};

const SCHEMA: &str = "CREATE TABLE IF NOT EXISTS leader AS SELECT '' AS node, 0 AS term, 0 AS expires;
    CREATE TABLE IF NOT EXISTS entries (version INTEGER PRIMARY KEY, id TEXT UNIQUE, intent TEXT, value TEXT, node TEXT, term INTEGER)";
const KEY: &str = "config";

fn leader(db: &Connection) -> Result<(String, i64, i64)> {
    Ok(db.query_row("SELECT * FROM leader", [], |row| row.try_into())?)
}

fn latest(db: &Connection, term: i64) -> Result<Value> {
    let (version, value): (i64, Option<String>) =
        db.query_row("SELECT coalesce(max(version), 0), value FROM entries", [], |row| {
            row.try_into()
        })?;
    Ok(json!({ "term": term, "version": version, "value": value }))
}

/// Returns the register if the node leads, and null otherwise.
fn vote(body: &Value) -> Result<Value> {
    let (db, worker) = (open(SCHEMA)?, body["node"].as_str().context("no node")?);
    let (holder, term, expires) = leader(&db)?;
    let now = i64::try_from(UNIX_EPOCH.elapsed()?.as_nanos())?;
    if now < expires && holder != worker {
        return Ok(Value::Null);
    }
    let (epoch, expires_at_ns) =
        (term + i64::from(now >= expires), expires.max(now + 3_000_000_000));
    db.execute(
        "UPDATE leader SET node = ?, term = ?, expires = ?",
        (worker, epoch, expires_at_ns),
    )?;
    if epoch == term {
        info!(target: "holdover", resource = KEY, worker, epoch, expires_at_ns, "lease-renewed");
    } else {
        info!(target: "holdover", resource = KEY, worker, epoch, granted_at_ns = now,
            expires_at_ns, "lease-granted");
        info!(target: "holdover", resource = KEY, epoch, "fence-advanced");
        info!(target: "holdover", resource = KEY, worker, epoch, "takeover-complete");
    }
    latest(&db, epoch)
}

fn commit(body: &Value) -> Result<Value> {
    let (db, write) = (open(SCHEMA)?, &body["write"]);
    let (operation_id, intent_hash) = (write["id"].as_str(), hash(write));
    let (worker, epoch, term) = (body["node"].as_str(), body["term"].as_i64(), leader(&db)?.1);
    let version = latest(&db, term)?["version"].as_i64();
    if epoch != Some(term) {
        info!(target: "holdover", operation_id, intent_hash, resource = KEY, worker, epoch,
            reason = "stale-epoch", version, "effect-rejected");
        return Ok(Value::Null);
    }
    let known: Option<(i64, String, String, i64)> = db
        .query_row(
            "SELECT version, intent, node, term FROM entries WHERE id = ?",
            [operation_id],
            |row| row.try_into(),
        )
        .optional()?;
    match known {
        Some((version, intent, worker, epoch)) if intent == intent_hash => {
            info!(target: "holdover", operation_id, intent_hash, resource = KEY, worker, epoch,
                version_before = version - 1, version_after = version, "effect-replayed");
        }
        Some(_) => {
            info!(target: "holdover", operation_id, intent_hash, resource = KEY, worker, epoch,
                reason = "identity-collision", version, "effect-rejected");
            return Ok(json!({ "error": "the id is taken" }));
        }
        None => {
            db.execute(
                "INSERT INTO entries VALUES (NULL, ?, ?, ?, ?, ?)",
                (operation_id, &intent_hash, write["value"].as_str(), worker, epoch),
            )?;
            info!(target: "holdover", operation_id, intent_hash, resource = KEY, worker, epoch,
                version_before = version, version_after = db.last_insert_rowid(), "effect-committed");
        }
    }
    latest(&db, term)
}

async fn quorum() -> Result<()> {
    let votes = post(|Json(body)| async move { reply(vote(&body)) });
    let entries = post(|Json(body)| async move { reply(commit(&body)) });
    serve(Router::new().route("/votes", votes).route("/entries", entries)).await
}

#[derive(Clone)]
struct Node {
    name: &'static str,
    /// Whether the node leads, and the newest state that it has seen.
    view: Arc<Mutex<(bool, Value)>>,
}

impl Node {
    fn local(&self) -> Result<Value> {
        let (leads, state) = self.view.lock().unwrap().clone();
        leads.then_some(state).context("not the leader")
    }

    async fn ask(&self, url: &str, body: Value) -> Result<Value> {
        let answer = call(url, Some(&body), 3).await.unwrap_or_default();
        let position = |state: &Value| (state["term"].as_i64(), state["version"].as_i64());
        let (leads, state) = &mut *self.view.lock().unwrap();
        *leads = !answer.is_null();
        if position(&answer) > position(state) {
            state.clone_from(&answer);
        }
        leads.then_some(answer).context("not the leader")
    }

    async fn confirm(&self) -> Result<Value> {
        self.ask("http://quorum/votes", json!({ "node": self.name })).await
    }

    async fn write(&self, write: Value) -> Result<Value> {
        let term = self.local()?["term"].as_i64();
        info!(target: "holdover", operation_id = write["id"].as_str(), intent_hash = hash(&write),
            resource = KEY, worker = self.name, epoch = term, "dispatched");
        self.ask(
            "http://quorum/entries",
            json!({ "node": self.name, "term": term, "write": write }),
        )
        .await
    }
}

async fn node(name: &'static str, fixed: bool) -> Result<()> {
    let node = Node { name, view: Arc::default() };
    let (reader, writer) = (node.clone(), node.clone());
    tokio::spawn(async move {
        loop {
            let seconds = if node.confirm().await.is_ok() { 2 } else { 1 };
            sleep(Duration::from_secs(seconds)).await;
        }
    });
    let config = get(move || async move {
        reply(if fixed { reader.confirm().await } else { reader.local() })
    })
    .post(move |Json(body)| async move { reply(writer.write(body).await) });
    serve(Router::new().route("/config", config)).await
}

async fn at_leader(body: Option<&Value>) -> Option<i64> {
    loop {
        for url in ["http://node-1/config", "http://node-2/config"] {
            if let Ok(answer) = call(url, body, 1).await {
                return answer["version"].as_i64();
            }
        }
        sleep(Duration::from_secs(1)).await;
    }
}

#[derive(Debug, serde::Serialize)]
struct Versions {
    written: Option<i64>,
    read: Option<i64>,
}

async fn operator(writes: &[(&str, &str)], with_proof: bool) {
    for (id, value) in writes {
        sleep(Duration::from_millis(2500)).await;
        let written = at_leader(Some(&json!({ "id": id, "value": value }))).await;
        let read = at_leader(None).await;
        if with_proof {
            emit(Versions { written, read });
        }
    }
}

fn system(fixed: bool, with_proof: bool) -> Closure {
    let system = holdover::system("deposed-leader-serves-reads", move |world| {
        world.try_host("quorum", quorum);
        world.try_host("node-1", move || node("node-1", fixed));
        world.try_host("node-2", move || node("node-2", fixed));
        world.client("ann", move || operator(&[("a1", "red"), ("a2", "blue")], with_proof));
        world.client("ben", move || operator(&[("b1", "green")], with_proof));
    })
    .destination("quorum");
    if with_proof {
        return system.rule(|| {
            Rule::new("proof", "A read sees each acknowledged write.", ())
                .on(|(), seen: &Versions| holds(seen.read >= seen.written, || format!("{seen:?}")))
        });
    }
    let guarantee = Guarantee { expiry: false, revocation: false, ..Guarantee::default() };
    system.rule(move || Invariants::claiming(guarantee))
}

#[test]
fn proof() {
    let fault = "{ trigger.at.at_us = 3000000, fault.partition = { a = ['node-1'], b = ['quorum'], for_us = 10000000 } }";
    prove(system, fault);
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_bug() {
    // No built-in invariant is about reads.
    let failure = system(false, true).sweep().runs(300).first_failure().unwrap();
    assert_eq!(failure.finding.class(), "proof");
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_fix() {
    system(true, false).sweep().runs(40).assert_holds();
}
