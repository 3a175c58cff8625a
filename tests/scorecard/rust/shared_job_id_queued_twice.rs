//! A formula service. Bug: equal submissions share a job id, whose second entry ends the manager.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Result;
use axum::{Json, Router, routing::post};
use holdover::database::Database;
use holdover::prelude::*;
use rusqlite::OptionalExtension;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::support::{call, hash, insist, open, prove_in_words, reply, serve, sweep};

const NAME: &str = "shared-job-id-queued-twice";
const RESULTS: &str = "CREATE TABLE IF NOT EXISTS results (job TEXT PRIMARY KEY, formula TEXT)";

#[derive(Default)]
struct Queue {
    order: VecDeque<String>,
    formulas: BTreeMap<String, String>,
}

fn result(job: &str) -> Result<Option<String>> {
    let sql = "SELECT formula FROM results WHERE job = ?";
    Ok(open(RESULTS)?.query_row(sql, [job], |row| row.get(0)).optional()?)
}

fn save(job: &str, formula: &str) -> Result<usize> {
    Ok(open(RESULTS)?.execute("INSERT OR IGNORE INTO results VALUES (?, ?)", (job, formula))?)
}

async fn manager(queue: Arc<Mutex<Queue>>) {
    loop {
        let Some(job) = queue.lock().unwrap().order.pop_front() else {
            sleep(Duration::from_millis(500)).await;
            continue;
        };
        // The server keeps listening without its manager.
        let Some(formula) = queue.lock().unwrap().formulas.remove(&job) else { return };
        sleep(Duration::from_secs(3)).await; // Searches for a more accurate formula.
        while save(&job, &format!("improved({formula})")).is_err() {
            sleep(Duration::from_secs(1)).await;
        }
    }
}

async fn improve(queue: &Mutex<Queue>, body: Value, fixed: bool) -> Result<Value> {
    let job = hash(&body);
    if result(&job)?.is_none() {
        let mut queue = queue.lock().unwrap();
        let is_new = queue.formulas.insert(job.clone(), body["formula"].to_string()).is_none();
        if is_new || !fixed {
            queue.order.push_back(job.clone());
        }
    }
    loop {
        if let Some(formula) = result(&job)? {
            return Ok(json!({ "formula": formula }));
        }
        sleep(Duration::from_secs(1)).await;
    }
}

async fn server(fixed: bool) -> Result<()> {
    let queue = Arc::new(Mutex::new(Queue::default()));
    tokio::spawn(manager(Arc::clone(&queue)));
    let submit = post(move |Json(body)| async move { reply(improve(&queue, body, fixed).await) });
    serve(Router::new().route("/improve", submit)).await
}

async fn visitor(arrives: u64, formulas: &[&str]) {
    sleep(Duration::from_secs(arrives)).await;
    for formula in formulas {
        insist("http://demo/improve", Some(&json!({ "formula": formula }))).await;
    }
}

fn system(fixed: bool, with_proof: bool) -> Closure {
    let system = holdover::system(NAME, move |world| {
        world.try_host("demo", move || server(fixed));
        world.client("ann", || visitor(1, &["exp(x) - 1", "log(1 + x)"]));
        world.client("ben", || visitor(2, &["1 - cos(x)"]));
    });
    if !with_proof {
        return system.database(Database::sqlite("demo"));
    }
    system.rule(|| {
        Rule::new("proof", "The server still takes a formula.", ()).afterwards(|()| async {
            let answer = call("http://demo/improve", Some(&json!({ "formula": "x" })), 15).await;
            holds(answer.is_ok(), || format!("{answer:?}"))
        })
    })
}

#[test]
fn proof() {
    prove_in_words(
        system,
        NAME,
        &["send a request ann -> demo twice at once at POST /improve (occurrence 2)"],
    );
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_fix() {
    sweep(system);
}
