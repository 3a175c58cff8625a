//! A document loader. Bug: a worker goes on after the queue has refused to extend its claim.

use std::time::{Duration, UNIX_EPOCH};

use anyhow::Result;
use axum::{
    Json, Router,
    extract::Path,
    routing::{get, post},
};
use holdover::database::Database;
use holdover::prelude::*;
use rusqlite::OptionalExtension;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::support::{broken_rule, call, insist, open, prove_in_words, reply, serve, sweep};

const NAME: &str = "refused-renewal-is-ignored";
const JOBS: &str = "CREATE TABLE IF NOT EXISTS jobs (id INTEGER PRIMARY KEY, text TEXT UNIQUE, status TEXT DEFAULT 'pending', attempt INTEGER DEFAULT 0, visible_at REAL DEFAULT 0)";
const INDEX: &str = "CREATE TABLE IF NOT EXISTS documents (name TEXT PRIMARY KEY, text TEXT, job INTEGER, attempt INTEGER)";
/// The jobs concern one document, so they run in order.
const CLAIM: &str = "UPDATE jobs SET status = 'running', attempt = attempt + 1, visible_at = ?1 + 15
    WHERE id = (SELECT min(id) FROM jobs WHERE status != 'done') AND visible_at < ?1 RETURNING id, attempt, text";
const EXTEND: &str = "UPDATE jobs SET visible_at = ? + 15 WHERE id = ? AND attempt = ?";
const FINISH: &str = "UPDATE jobs SET status = 'done' WHERE id = ? AND attempt = ?";
const UPSERT: &str = "INSERT INTO documents VALUES (?1, ?2, ?3, ?4) ON CONFLICT DO UPDATE
    SET text = coalesce(?2, text), job = ?3, attempt = ?4 WHERE ?3 IS NULL OR (job, attempt) <= (?3, ?4)";

fn manage(action: &str, body: &Value) -> Result<Value> {
    let (db, now) = (open(JOBS)?, UNIX_EPOCH.elapsed()?.as_secs_f64());
    let (id, attempt) = (body["job"].as_i64(), body["attempt"].as_i64());
    let changed = match action {
        "claim" => {
            let transaction = db.unchecked_transaction()?;
            let job: Option<(i64, i64, String)> =
                db.query_row(CLAIM, [now], |row| row.try_into()).optional()?;
            transaction.commit()?;
            return Ok(json!(job.map(
                |(id, attempt, text)| json!({ "job": id, "attempt": attempt, "text": text })
            )));
        }
        "extend" => db.execute(EXTEND, (now, id, attempt))?,
        "done" => db.execute(FINISH, (id, attempt))?,
        _ => db.execute("INSERT OR IGNORE INTO jobs (text) VALUES (?)", [body["text"].as_str()])?,
    };
    Ok(json!({ "ok": changed == 1 }))
}

async fn queue() -> Result<()> {
    let jobs =
        post(|Path(action): Path<String>, Json(body)| async move { reply(manage(&action, &body)) });
    serve(Router::new().route("/jobs/{action}", jobs)).await
}

fn upsert(body: &Value) -> Result<Value> {
    let values =
        ("handbook", body["text"].as_str(), body["job"].as_i64(), body["attempt"].as_i64());
    anyhow::ensure!(open(INDEX)?.execute(UPSERT, values)? == 1, "a later claim has the document");
    Ok(json!({}))
}

fn indexed() -> Result<Value> {
    let text: Option<String> =
        open(INDEX)?.query_row("SELECT max(text) FROM documents", [], |row| row.get(0))?;
    Ok(text.into())
}

async fn index() -> Result<()> {
    let write = |Json(body): Json<Value>| async move { reply(upsert(&body)) };
    let routes = Router::new()
        .route("/documents/handbook", get(|| async { reply(indexed()) }).post(write))
        .route("/documents/handbook/fence", post(write));
    serve(routes).await
}

async fn load(fixed: bool) -> Result<()> {
    let job = call("http://queue/jobs/claim", Some(&json!({})), 5).await?;
    if job.is_null() {
        return Ok(());
    }
    let claim = json!({ "job": job["job"], "attempt": job["attempt"] });
    if fixed {
        call("http://index/documents/handbook/fence", Some(&claim), 5).await?;
    }
    sleep(Duration::from_secs(2)).await; // Computes the embedding.
    let renewal = call("http://queue/jobs/extend", Some(&claim), 5).await;
    if fixed && renewal?["ok"] != true {
        return Ok(());
    }
    let document = if fixed { job } else { json!({ "text": job["text"] }) };
    call("http://index/documents/handbook", Some(&document), 5).await?;
    call("http://queue/jobs/done", Some(&claim), 5).await?;
    Ok(())
}

async fn worker(fixed: bool, delay: u64) {
    sleep(Duration::from_secs(delay)).await;
    loop {
        // The claim of a failed attempt expires.
        let _ = load(fixed).await;
        sleep(Duration::from_secs(4)).await;
    }
}

async fn editor() {
    for text in ["draft", "final"] {
        insist("http://queue/jobs/add", Some(&json!({ "text": text }))).await;
    }
}

fn system(fixed: bool, with_proof: bool) -> Closure {
    let system = holdover::system(NAME, move |world| {
        world.try_host("queue", queue);
        world.try_host("index", index);
        world.host("worker-1", move || worker(fixed, 1));
        world.host("worker-2", move || worker(fixed, 2));
        world.client("editor", editor);
    })
    .background_jobs();
    if !with_proof {
        return system
            .destination("index")
            .database(Database::sqlite("index"))
            .database(Database::sqlite("queue"));
    }
    system.rule(|| {
        Rule::new("proof", "The index has the last text.", ()).afterwards(|()| async {
            sleep(Duration::from_secs(10)).await;
            let text = insist("http://index/documents/handbook", None).await;
            holds(text == "final", || format!("the text is {text}"))
        })
    })
}

#[test]
fn proof() {
    prove_in_words(system, NAME, &["freeze worker-1 for 40s at 2s"]);
}

/// No job logs a receipt, so the invariants see no late write.
fn with_invariants(fixed: bool) -> Closure {
    system(fixed, false).rule(|| Invariants::claiming(Guarantee::default()))
}

#[test]
fn a_takeover_is_judged_beside_invariants() {
    let faults =
        ["stall worker-1 -> queue until a successor has finished the job before POST /jobs/extend"];
    assert_eq!(
        broken_rule(with_invariants(false), NAME, &faults).as_deref(),
        Some("no-stale-effect")
    );
    assert_eq!(broken_rule(with_invariants(true), NAME, &faults), None);
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_bug() {
    for system in [system(false, false), with_invariants(false)] {
        let failure = system.sweep().runs(100).first_failure().unwrap();
        assert_eq!(failure.finding.class(), "no-stale-effect");
    }
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_fix() {
    sweep(system);
}
