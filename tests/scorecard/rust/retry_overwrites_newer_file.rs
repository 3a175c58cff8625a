//! A file service for agents. Bug: a retry after a lost response replaces a newer edit.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{ErrorKind, Write};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Result;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use holdover::prelude::*;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

const URL: &str = "http://workspace:8000/files/notes";

#[derive(Default, Serialize, Deserialize)]
struct Document {
    version: u64,
    text: String,
}

#[derive(Hash, Serialize, Deserialize)]
struct Edit {
    agent: String,
    text: String,
    /// The version that the agent has read. Only the fix sends it.
    #[serde(skip_serializing_if = "Option::is_none")]
    expected: Option<u64>,
}

/// Has the form that receipts require, without a dependency for SHA-256.
fn digest(intent: impl Hash) -> String {
    let mut hasher = DefaultHasher::new();
    intent.hash(&mut hasher);
    format!("sha256:{:064x}", hasher.finish())
}

fn load() -> Result<Document> {
    // Completes an interrupted save, so that no reader sees a version that can still be lost.
    File::open("/")?.sync_all()?;
    match fs::read("/notes.json") {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Document::default()),
        bytes => Ok(serde_json::from_slice(&bytes?)?),
    }
}

fn save(document: &Document) -> Result<()> {
    let mut file = File::create("/notes.tmp")?;
    file.write_all(&serde_json::to_vec(document)?)?;
    file.sync_all()?;
    fs::rename("/notes.tmp", "/notes.json")?;
    Ok(File::open("/")?.sync_all()?)
}

fn apply(edit: &Edit) -> Result<StatusCode> {
    // The protocol has no operation id, so the service names each call itself.
    let operation_id = uuid::Uuid::new_v4().to_string();
    let (intent_hash, resource, worker, epoch) = (digest(edit), "notes", "workspace", 1);
    let version = load()?.version;
    if edit.expected.is_some_and(|expected| expected != version) {
        tracing::info!(target: "holdover", operation_id, intent_hash, resource, worker, epoch,
            reason = "version-conflict", version, "effect-rejected");
        return Ok(StatusCode::CONFLICT);
    }
    save(&Document { version: version + 1, text: edit.text.clone() })?;
    tracing::info!(target: "holdover", operation_id, intent_hash, resource, worker, epoch,
        version_before = version, version_after = version + 1, "effect-committed");
    Ok(StatusCode::OK)
}

async fn write(State(lock): State<Arc<Mutex<()>>>, Json(edit): Json<Edit>) -> StatusCode {
    let _guard = lock.lock().expect("no handler panics");
    apply(&edit).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
}

async fn read(State(lock): State<Arc<Mutex<()>>>) -> Result<Json<Document>, StatusCode> {
    let _guard = lock.lock().expect("no handler panics");
    load().map(Json).map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)
}

async fn serve() -> Result<()> {
    let app = Router::new().route("/files/notes", get(read).put(write)).with_state(Arc::default());
    Ok(axum::serve(tokio::net::TcpListener::bind("0.0.0.0:8000").await?, app).await?)
}

/// Whether an agent finds its line some time after its edit.
#[derive(Debug, Serialize)]
struct Seen {
    kept: bool,
    agent: &'static str,
}

async fn fetch(http: &reqwest::Client) -> Document {
    loop {
        if let Ok(document) = async { http.get(URL).send().await?.json().await }.await {
            return document;
        }
        sleep(Duration::from_secs(1)).await;
    }
}

/// Adds a line to the file, once the file has the text `after`.
async fn agent(name: &'static str, after: &str, fixed: bool) -> Seen {
    let http = reqwest::Client::builder().timeout(Duration::from_secs(5)).build().expect("no TLS");
    let document = loop {
        sleep(Duration::from_secs(1)).await;
        let document = fetch(&http).await;
        if document.text.contains(after) {
            break document;
        }
    };
    sleep(Duration::from_secs(1)).await; // The agent composes its edit.
    let edit = Edit {
        agent: name.into(),
        text: format!("{}Notes of the {name}\n", document.text),
        expected: fixed.then_some(document.version),
    };
    // The agents take turns, so a conflict means that an earlier attempt has landed.
    while !http
        .put(URL)
        .json(&edit)
        .send()
        .await
        .is_ok_and(|response| matches!(response.status(), StatusCode::OK | StatusCode::CONFLICT))
    {
        sleep(Duration::from_secs(3)).await;
    }
    sleep(Duration::from_secs(10)).await;
    Seen { kept: fetch(&http).await.text.contains(name), agent: name }
}

fn hosts(world: &mut World, fixed: bool, report: impl Fn(Seen) + Clone + Send + Sync + 'static) {
    world.try_host("workspace", serve);
    for (name, after, report) in [("author", "", report.clone()), ("editor", "author", report)] {
        world.client(name, move || {
            let report = report.clone();
            async move { report(agent(name, after, fixed).await) }
        });
    }
}

fn system(fixed: bool, with_proof: bool) -> Closure {
    let guarantee = Guarantee {
        fenced_from: FencedFrom::FirstWrite,
        expiry: false,
        revocation: false,
        rejects_invented_epochs: false,
        stable_identity: false,
        ..Guarantee::default()
    };
    let system =
        holdover::system("retry-overwrites-newer-file", move |world| hosts(world, fixed, emit))
            .destination("workspace");
    if !with_proof {
        return system.rule(move || Invariants::claiming(guarantee));
    }
    system.rule(|| {
        Rule::new("proof", "An acknowledged line stays in the file.", ())
            .on(|(), seen: &Seen| holds(seen.kept, || format!("the {}'s line is gone", seen.agent)))
    })
}

/// Whether the condition of the rule `proof` holds in one run, with or without the exact fault.
fn is_kept(fixed: bool, with_fault: bool) -> bool {
    let mut world = World::new(Seed(1), holdover::world::WorldConfig::default());
    let (sender, receiver) = std::sync::mpsc::channel();
    hosts(&mut world, fixed, move |seen| sender.send(seen).expect("the test is listening"));
    if with_fault {
        let _ = world.run_for(Duration::from_millis(1500));
        world.by_hand().partition_one_way("workspace", "author");
        let _ = world.run_for(Duration::from_secs(7));
        world.by_hand().repair("workspace", "author");
    }
    let _ = world.run_for(Duration::from_secs(30));
    let reads: Vec<Seen> = receiver.try_iter().collect();
    assert_eq!(reads.len(), 2);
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
    assert_eq!(failure.finding.class(), "at-most-one-effect");
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_fix() {
    system(true, false).sweep().runs(40).assert_holds();
}
