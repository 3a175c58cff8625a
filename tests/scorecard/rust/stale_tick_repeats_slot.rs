//! Weekly agent runs. Bug: ticks overlap, and a slow one acts on its old list of due schedules.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::Result;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, put};
use axum::{Json, Router};
use holdover::prelude::{Closure, Rule, holds};
use reqwest::{Client, RequestBuilder};
use rusqlite::{Connection, params};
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

const NAME: &str = "stale-tick-repeats-slot";
const SCHEMA: &str = "CREATE TABLE IF NOT EXISTS workspaces (run TEXT PRIMARY KEY, schedule TEXT)";
const WEEK: u64 = 7 * 86_400;

#[derive(Serialize, Deserialize)]
struct Schedule {
    next_run_at: u64,
    /// Stored before a run starts, so that a restart resumes the same run.
    open_run: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct Launch {
    schedule: String,
}

type Schedules = BTreeMap<String, Schedule>;

struct Daemon {
    fixed: bool,
    http: Client,
    file: Mutex<()>,
    running: Mutex<BTreeSet<String>>,
}

fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

fn load() -> Result<Schedules> {
    match fs::read("/schedules.json") {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Schedules::new()),
        bytes => Ok(serde_json::from_slice(&bytes?)?),
    }
}

impl Daemon {
    async fn edit<T>(&self, change: impl FnOnce(&mut Schedules) -> T) -> Result<T> {
        let _guard = self.file.lock().await;
        let mut schedules = load()?;
        let result = change(&mut schedules);
        let mut draft = File::create("/schedules.tmp")?;
        draft.write_all(&serde_json::to_vec(&schedules)?)?;
        draft.sync_all()?;
        fs::rename("/schedules.tmp", "/schedules.json")?;
        File::open("/")?.sync_all()?;
        Ok(result)
    }

    async fn run(&self, name: &str, slot: u64) -> Result<()> {
        let claim = self.edit(|schedules| {
            let schedule = schedules.get_mut(name)?;
            if self.fixed && schedule.next_run_at != slot {
                return None;
            }
            Some(schedule.open_run.get_or_insert_with(|| uuid::Uuid::new_v4().to_string()).clone())
        });
        let Some(run) = claim.await? else { return Ok(()) };
        let launch = Launch { schedule: name.to_owned() };
        insist::<()>(|| self.http.put(format!("http://runner:8000/runs/{run}")).json(&launch))
            .await;
        self.edit(|schedules| {
            if let Some(schedule) = schedules.get_mut(name) {
                schedule.open_run = None;
                schedule.next_run_at += WEEK;
            }
        })
        .await
    }

    async fn tick(self: Arc<Self>) -> Result<()> {
        for (name, schedule) in load()? {
            if schedule.next_run_at <= now() && self.running.lock().await.insert(name.clone()) {
                let result = self.run(&name, schedule.next_run_at).await;
                self.running.lock().await.remove(&name);
                result?;
            }
        }
        Ok(())
    }
}

async fn create(State(daemon): State<Arc<Daemon>>, Path(name): Path<String>) -> Reply<()> {
    let saved = daemon.edit(|schedules| {
        schedules.entry(name).or_insert(Schedule { next_run_at: now(), open_run: None });
    });
    reply(saved.await)
}

async fn daemon(fixed: bool) -> Result<()> {
    let daemon = Arc::new(Daemon {
        fixed,
        http: Client::new(),
        file: Mutex::default(),
        running: Mutex::default(),
    });
    let ticker = Arc::clone(&daemon);
    tokio::spawn(async move {
        loop {
            sleep(Duration::from_secs(2)).await;
            tokio::spawn(Arc::clone(&ticker).tick());
        }
    });
    let app = Router::new().route("/schedules/{name}", put(create)).with_state(daemon);
    Ok(axum::serve(TcpListener::bind("0.0.0.0:8000").await?, app).await?)
}

fn add_workspace(run: &str, launch: &Launch) -> Result<()> {
    open()?
        .execute("INSERT OR IGNORE INTO workspaces VALUES (?, ?)", params![run, launch.schedule])?;
    Ok(())
}

fn workspaces() -> Result<Vec<String>> {
    let db = open()?;
    let mut query = db.prepare("SELECT schedule FROM workspaces ORDER BY schedule")?;
    Ok(query.query_map([], |row| row.get(0))?.collect::<Result<_, _>>()?)
}

async fn start(Path(run): Path<String>, Json(launch): Json<Launch>) -> Reply<()> {
    reply(add_workspace(&run, &launch))
}

async fn runner() -> Result<()> {
    let app = Router::new()
        .route("/runs/{run}", put(start))
        .route("/runs", get(|| async { reply(workspaces()) }));
    Ok(axum::serve(TcpListener::bind("0.0.0.0:8000").await?, app).await?)
}

async fn runs(http: &Client) -> Vec<String> {
    insist(|| http.get("http://runner:8000/runs")).await
}

async fn user() {
    let http = Client::new();
    for name in ["audit", "upgrades"] {
        insist::<()>(|| http.put(format!("http://daemon:8000/schedules/{name}"))).await;
    }
    while runs(&http).await.len() < 2 {
        sleep(Duration::from_secs(3)).await;
    }
}

fn system(fixed: bool, with_proof: bool) -> Closure {
    let system = holdover::system(NAME, move |world| {
        world.try_host("daemon", move || daemon(fixed));
        world.try_host("runner", runner);
        world.client("user", user);
    })
    .destination("runner")
    .background_jobs();
    if !with_proof {
        return system;
    }
    system.rule(|| {
        Rule::new("proof", "Each schedule runs once in its slot.", ()).afterwards(|()| async {
            let runs = runs(&Client::new()).await;
            holds(runs == ["audit", "upgrades"], || format!("the runs are {runs:?}"))
        })
    })
}

#[test]
fn proof() {
    let faults = ["hold a request daemon -> runner for 5s at PUT /runs/{id}"];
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
    // Without its rule, this system has nothing to check.
    let failure = system(false, true).sweep().runs(100).first_failure().unwrap();
    assert_eq!(failure.finding.class(), "proof");
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_fix() {
    system(true, false).sweep().runs(40).assert_holds();
}
