//! A leader publishes the requested route. Bug: the store admits a write after its lease has ended.

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::Result;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post, put};
use axum::{Json, Router};
use holdover::prelude::{Closure, Guarantee, Invariants, Rule, holds};
use reqwest::{Client, RequestBuilder};
use rusqlite::{Connection, OptionalExtension, params};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;
use tokio::sync::Mutex;
use tokio::time::sleep;

use crate::support::broken_rule;

type Reply<T> = Result<Json<T>, StatusCode>;

fn reply<T>(result: Result<T>) -> Reply<T> {
    result.map(Json).map_err(|_| StatusCode::SERVICE_UNAVAILABLE)
}

async fn send<T: DeserializeOwned>(request: RequestBuilder) -> Result<T> {
    Ok(request.timeout(Duration::from_secs(3)).send().await?.error_for_status()?.json().await?)
}

async fn insist<T: DeserializeOwned>(request: impl Fn() -> RequestBuilder) -> T {
    loop {
        if let Ok(answer) = send(request()).await {
            return answer;
        }
        sleep(Duration::from_secs(1)).await;
    }
}

fn open() -> Result<Connection> {
    let db = Connection::open("/state.db")?;
    db.execute_batch("PRAGMA synchronous = EXTRA")?;
    db.execute_batch(SCHEMA)?;
    Ok(db)
}

const NAME: &str = "write-outlives-lease";
const SCHEMA: &str = "
    CREATE TABLE IF NOT EXISTS requests (number INTEGER PRIMARY KEY, target TEXT);
    CREATE TABLE IF NOT EXISTS leases (epoch INTEGER PRIMARY KEY, granted_ms INTEGER, ends_ms INTEGER);
    CREATE TABLE IF NOT EXISTS versions (
        version INTEGER PRIMARY KEY, number INTEGER UNIQUE, target TEXT, worker TEXT, epoch INTEGER
    );";
const RESOURCE: &str = "route";
const LEASE_MS: i64 = 8000;

#[derive(Serialize, Deserialize)]
struct Route {
    number: i64,
    target: String,
}

#[derive(Serialize, Deserialize)]
struct Lease {
    epoch: i64,
    ends_ms: i64,
}

#[derive(Serialize, Deserialize)]
struct Write {
    #[serde(flatten)]
    route: Route,
    #[serde(flatten)]
    lease: Lease,
    worker: String,
}

/// Whether the store enforces deadlines. The lock orders its writes and their receipts.
type Store = State<Arc<Mutex<bool>>>;

/// The store's time, which never falls behind a grant, even if the clock steps back.
fn now_ms(db: &Connection) -> Result<i64> {
    let wall = i64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis())?;
    Ok(wall.max(
        db.query_row("SELECT coalesce(max(granted_ms), 0) FROM leases", [], |row| row.get(0))?,
    ))
}

fn read(query: &str) -> Result<Option<Route>> {
    Ok(open()?
        .query_row(query, [], |row| Ok(Route { number: row.get(0)?, target: row.get(1)? }))
        .optional()?)
}

fn published() -> Result<Option<Route>> {
    read("SELECT number, target FROM versions ORDER BY version DESC LIMIT 1")
}

/// The newest request, unless it has been published. It supersedes all earlier ones.
fn pending() -> Result<Option<Route>> {
    read("SELECT number, target FROM requests
         WHERE number > (SELECT coalesce(max(number), 0) FROM versions) ORDER BY number DESC LIMIT 1")
}

fn grant(worker: &str) -> Result<Option<Lease>> {
    let db = open()?;
    let now = now_ms(&db)?;
    if db.prepare("SELECT 1 FROM leases WHERE ends_ms > ?")?.exists([now])? {
        return Ok(None);
    }
    let ends_ms = now + LEASE_MS;
    db.execute("INSERT INTO leases VALUES (NULL, ?, ?)", [now, ends_ms])?;
    let epoch = db.last_insert_rowid();
    tracing::info!(target: "holdover", resource = RESOURCE, worker, epoch, "takeover-complete");
    Ok(Some(Lease { epoch, ends_ms }))
}

/// Returns whether the write was admitted.
fn apply(fixed: bool, write: &Write) -> Result<bool> {
    let db = open()?;
    let Write { route, lease, worker } = write;
    if fixed && now_ms(&db)? >= lease.ends_ms {
        return Ok(false);
    }
    let values = params![route.number, route.target, worker, lease.epoch];
    if db.execute("INSERT OR IGNORE INTO versions VALUES (NULL, ?, ?, ?, ?)", values)? == 1 {
        let version = db.last_insert_rowid();
        // A request is immutable, so its number identifies the intent.
        tracing::info!(
            target: "holdover",
            operation_id = format!("request-{}", route.number),
            intent_hash = format!("sha256:{:064x}", route.number),
            resource = RESOURCE,
            worker,
            epoch = lease.epoch,
            version_before = version - 1,
            version_after = version,
            "effect-committed"
        );
    }
    Ok(true)
}

async fn request(Json(route): Json<Route>) -> Reply<()> {
    reply(open().and_then(|db| {
        db.execute(
            "INSERT OR IGNORE INTO requests VALUES (?, ?)",
            params![route.number, route.target],
        )?;
        Ok(())
    }))
}

async fn acquire(State(store): Store, Path(worker): Path<String>) -> Reply<Lease> {
    let _guard = store.lock().await;
    reply(grant(&worker))?.0.map(Json).ok_or(StatusCode::CONFLICT)
}

async fn publish(State(store): Store, Json(write): Json<Write>) -> Reply<()> {
    let fixed = store.lock().await;
    reply(apply(*fixed, &write))?.0.then_some(Json(())).ok_or(StatusCode::CONFLICT)
}

async fn store(fixed: bool) -> Result<()> {
    let app = Router::new()
        .route("/requests", post(request))
        .route("/pending", get(|| async { reply(pending()) }))
        .route("/leases/{worker}", post(acquire))
        .route("/route", put(publish).get(|| async { reply(published()) }))
        .with_state(Arc::new(Mutex::new(fixed)));
    Ok(axum::serve(TcpListener::bind("0.0.0.0:8000").await?, app).await?)
}

async fn lead(http: &Client, worker: &str) -> Result<()> {
    let pending = || send::<Option<Route>>(http.get("http://store:8000/pending"));
    if pending().await?.is_none() {
        return Ok(());
    }
    let asked = tokio::time::Instant::now();
    let lease = send(http.post(format!("http://store:8000/leases/{worker}"))).await?;
    let Some(route) = pending().await? else { return Ok(()) };
    // The other half of the lease is longer than the request's timeout.
    anyhow::ensure!(
        asked.elapsed() < Duration::from_millis(LEASE_MS.unsigned_abs() / 2),
        "the lease ends soon"
    );
    let write = Write { route, lease, worker: worker.to_owned() };
    send(http.put("http://store:8000/route").json(&write)).await
}

async fn worker(name: &str, first_poll: Duration) -> Result<()> {
    let http = Client::builder().build()?;
    sleep(first_poll).await;
    loop {
        if let Err(error) = lead(&http, name).await {
            tracing::debug!(%error, "nothing was published");
        }
        sleep(Duration::from_secs(3)).await;
    }
}

async fn target(http: &Client) -> Option<String> {
    insist::<Option<Route>>(|| http.get("http://store:8000/route")).await.map(|route| route.target)
}

async fn operator() {
    let http = Client::new();
    for (number, target) in [(1, "blue"), (2, "green")] {
        let route = Route { number, target: target.to_owned() };
        insist::<()>(|| http.post("http://store:8000/requests").json(&route)).await;
        sleep(Duration::from_secs(5)).await;
    }
    while insist::<Option<Route>>(|| http.get("http://store:8000/pending")).await.is_some() {
        sleep(Duration::from_secs(2)).await;
    }
}

fn system(fixed: bool, with_proof: bool) -> Closure {
    let system = holdover::system(NAME, move |world| {
        world.try_host("store", move || store(fixed));
        world.try_host("worker-1", || worker("worker-1", Duration::from_millis(1500)));
        world.try_host("worker-2", || worker("worker-2", Duration::from_secs(4)));
        world.client("operator", operator);
    })
    .destination("store");
    if !with_proof {
        let guarantee = Guarantee {
            expiry: false,
            revocation: false,
            rejects_invented_epochs: false,
            ..Guarantee::default()
        };
        return system.rule(move || Invariants::claiming(guarantee));
    }
    system.rule(|| {
        Rule::new("proof", "The newest request stays published.", ()).afterwards(|()| async {
            sleep(Duration::from_secs(10)).await;
            let target = target(&Client::new()).await;
            holds(target.as_deref() == Some("green"), || format!("the route is {target:?}"))
        })
    })
}

#[test]
fn proof() {
    let faults = ["hold a request worker-1 -> store for 12s at PUT /route"];
    for with_proof in [true, false] {
        assert_eq!(broken_rule(system(false, with_proof), NAME, &[]), None);
        assert_eq!(broken_rule(system(true, with_proof), NAME, &[]), None);
    }
    assert_eq!(broken_rule(system(false, true), NAME, &faults).as_deref(), Some("proof"));
    assert_eq!(broken_rule(system(true, true), NAME, &faults), None);
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_bug() {
    let failure = system(false, false).sweep().runs(100).first_failure().unwrap();
    assert_eq!(failure.finding.class(), "no-stale-effect");
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_fix() {
    system(true, false).sweep().runs(40).assert_holds();
}
