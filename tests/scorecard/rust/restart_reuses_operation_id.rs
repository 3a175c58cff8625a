//! A graph store. Bug: durable operation ids come from a counter that restarts with the process.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Result, bail};
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use holdover::prelude::*;
use rusqlite::{Connection, OptionalExtension};
use serde::{Deserialize, Serialize};
use tokio::time::sleep;
use uuid::Uuid;

const SCHEMA: &str = "PRAGMA synchronous = EXTRA;
    CREATE TABLE IF NOT EXISTS edges (name TEXT PRIMARY KEY);
    CREATE TABLE IF NOT EXISTS operations (
        version INTEGER PRIMARY KEY, id TEXT UNIQUE, payload TEXT, intent_hash TEXT)";

#[derive(Serialize, Deserialize)]
struct Mutation {
    edge: String,
    present: bool,
}

struct Graph {
    fixed: bool,
    requests: u64,
}

fn open() -> Result<Connection> {
    let db = Connection::open("/graph.db")?;
    db.execute_batch(SCHEMA)?;
    Ok(db)
}

/// Has the form that receipts require, without a dependency for SHA-256.
fn digest(intent: impl Hash) -> String {
    let mut hasher = DefaultHasher::new();
    intent.hash(&mut hasher);
    format!("sha256:{:064x}", hasher.finish())
}

impl Graph {
    fn apply(&mut self, mutation: &Mutation) -> Result<()> {
        self.requests += 1;
        let operation_id =
            if self.fixed { Uuid::new_v4().to_string() } else { format!("op-{}", self.requests) };
        let payload = serde_json::to_string(mutation)?;
        // Requests carry no id, so each one is an intent of its own.
        let intent_hash = digest((Uuid::new_v4(), &payload));
        let (resource, worker, epoch) = ("edges", "graph", 1);
        tracing::info!(target: "holdover", operation_id, intent_hash, resource, worker, epoch,
            "dispatched");

        let mut db = open()?;
        let tx = db.transaction()?;
        let version: i64 = tx.query_row("SELECT count(*) FROM operations", [], |row| row.get(0))?;
        let known: Option<(String, String, i64)> = tx
            .query_row(
                "SELECT payload, intent_hash, version FROM operations WHERE id = ?",
                [&operation_id],
                |row| row.try_into(),
            )
            .optional()?;
        match known {
            Some((stored, intent_hash, version_after)) if stored == payload => {
                tracing::info!(target: "holdover", operation_id, intent_hash, resource, worker,
                    epoch, version_before = version_after - 1, version_after, "effect-replayed");
            }
            Some(_) => {
                tracing::info!(target: "holdover", operation_id, intent_hash, resource, worker,
                    epoch, reason = "identity-collision", version, "effect-rejected");
                bail!("{operation_id} has another payload");
            }
            None => {
                let change = if mutation.present {
                    "INSERT OR IGNORE INTO edges VALUES (?)"
                } else {
                    "DELETE FROM edges WHERE name = ?"
                };
                tx.execute(change, [&mutation.edge])?;
                tx.execute(
                    "INSERT INTO operations VALUES (?, ?, ?, ?)",
                    (version + 1, &operation_id, &payload, &intent_hash),
                )?;
                tx.commit()?;
                tracing::info!(target: "holdover", operation_id, intent_hash, resource, worker,
                    epoch, version_before = version, version_after = version + 1,
                    "effect-committed");
            }
        }
        Ok(())
    }
}

fn edges() -> Result<Vec<String>> {
    let db = open()?;
    let mut select = db.prepare("SELECT name FROM edges ORDER BY name")?;
    Ok(select.query_map([], |row| row.get(0))?.collect::<Result<_, _>>()?)
}

async fn mutate(State(graph): State<Arc<Mutex<Graph>>>, Json(body): Json<Mutation>) -> StatusCode {
    let result = graph.lock().expect("no handler panics").apply(&body);
    result.map_or(StatusCode::INTERNAL_SERVER_ERROR, |()| StatusCode::OK)
}

async fn list() -> Result<Json<Vec<String>>, StatusCode> {
    edges().map(Json).map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)
}

async fn serve(fixed: bool) -> Result<()> {
    let app = Router::new()
        .route("/mutations", post(mutate))
        .route("/edges", get(list))
        .with_state(Arc::new(Mutex::new(Graph { fixed, requests: 0 })));
    Ok(axum::serve(tokio::net::TcpListener::bind("0.0.0.0:8000").await?, app).await?)
}

/// Whether the edge exists after all writes were acknowledged.
#[derive(Debug, Serialize)]
struct Seen {
    kept: bool,
}

/// Follows, unfollows and follows again. Stops at a timeout, because that write may still land.
async fn user() -> Result<Seen> {
    let http = reqwest::Client::builder().timeout(Duration::from_secs(10)).build()?;
    for present in [true, false, true] {
        let mutation = Mutation { edge: "ann follows ben".into(), present };
        loop {
            match http.post("http://graph:8000/mutations").json(&mutation).send().await {
                Ok(response) if response.status().is_success() => break,
                Err(error) if error.is_timeout() => return Err(error.into()),
                _ => sleep(Duration::from_secs(1)).await,
            }
        }
        sleep(Duration::from_secs(2)).await;
    }
    let edges: Vec<String> = http.get("http://graph:8000/edges").send().await?.json().await?;
    Ok(Seen { kept: !edges.is_empty() })
}

fn hosts(world: &mut World, fixed: bool, report: impl Fn(Seen) + Clone + Send + Sync + 'static) {
    world.try_host("graph", move || serve(fixed));
    world.client("user", move || {
        let report = report.clone();
        async move {
            if let Ok(seen) = user().await {
                report(seen);
            }
        }
    });
}

fn system(fixed: bool, with_proof: bool) -> Closure {
    let guarantee = Guarantee {
        fenced_from: FencedFrom::FirstWrite,
        expiry: false,
        revocation: false,
        rejects_invented_epochs: false,
        ..Guarantee::default()
    };
    let system =
        holdover::system("restart-reuses-operation-id", move |world| hosts(world, fixed, emit))
            .destination("graph");
    if !with_proof {
        return system.rule(move || Invariants::claiming(guarantee));
    }
    system.rule(|| {
        Rule::new("proof", "An acknowledged edge exists.", ())
            .on(|(), seen: &Seen| holds(seen.kept, || "the edge is missing".to_owned()))
    })
}

/// Whether the condition of the rule `proof` holds in one run, with or without the exact fault.
fn is_kept(fixed: bool, with_fault: bool) -> bool {
    let mut world = World::new(Seed(1), holdover::world::WorldConfig::default());
    let (sender, receiver) = std::sync::mpsc::channel();
    hosts(&mut world, fixed, move |seen| sender.send(seen).expect("the test is listening"));
    if with_fault {
        let _ = world.run_for(Duration::from_secs(3));
        world.by_hand().crash("graph");
        let _ = world.run_for(Duration::from_millis(100));
        world.by_hand().bounce("graph");
    }
    let _ = world.run_for(Duration::from_secs(30));
    let reads: Vec<Seen> = receiver.try_iter().collect();
    assert_eq!(reads.len(), 1);
    reads.iter().all(|seen| seen.kept)
}

#[test]
fn proof() {
    assert!(is_kept(false, false));
    assert!(is_kept(true, false));
    assert!(!is_kept(false, true));
    assert!(is_kept(true, true));
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_bug() {
    let failure = system(false, false).sweep().runs(100).first_failure().unwrap();
    assert_eq!(failure.finding.class(), "one-intent-per-operation");
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_fix() {
    system(true, false).sweep().runs(40).assert_holds();
}
