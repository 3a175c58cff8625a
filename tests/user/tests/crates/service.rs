//! A typical service built from popular crates has identical runs in every process.

use std::collections::HashMap;
use std::env;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime};

use axum::extract::State;
use axum::routing::post;
use axum::{Router, serve};
use holdover::emit;
use holdover::sweep::Outcome;
use holdover::system::{Environment, system};
use rusqlite::Connection;
use serde::Serialize;
use tokio::net::TcpListener;
use tokio::task::spawn_blocking;
use tokio::time::{interval, sleep};
use uuid::Uuid;

/// The response or error that a customer received.
#[derive(Debug, Serialize)]
struct Reply(String);

/// The service's state. Responses expose the hash map's iteration order.
#[derive(Clone)]
struct Shop {
    store: Arc<Mutex<Connection>>,
    recent: Arc<Mutex<HashMap<Uuid, SystemTime>>>,
}

async fn shop() {
    let store = Connection::open("orders.db").expect("the disk has room");
    store
        .execute("CREATE TABLE IF NOT EXISTS orders (id TEXT PRIMARY KEY, what TEXT)", ())
        .expect("the table is created");
    let shop = Shop { store: Arc::new(Mutex::new(store)), recent: Arc::default() };
    let recent = Arc::clone(&shop.recent);
    tokio::spawn(async move {
        let mut ticks = interval(Duration::from_millis(70));
        loop {
            ticks.tick().await;
            let is_new = |time: &SystemTime| time.elapsed().unwrap_or_default().as_millis() < 100;
            recent.lock().unwrap().retain(|_, time| is_new(time));
        }
    });
    let listener = TcpListener::bind("0.0.0.0:80").await.expect("the port is free");
    let app = Router::new().route("/orders", post(order)).with_state(shop);
    serve(listener, app).await.expect("the server runs");
}

async fn order(State(shop): State<Shop>, what: String) -> String {
    let began = Instant::now();
    let id = Uuid::new_v4();
    shop.recent.lock().unwrap().insert(id, SystemTime::now());
    let store = Arc::clone(&shop.store);
    let orders: u32 = spawn_blocking(move || {
        let store = store.lock().unwrap();
        store.execute("INSERT INTO orders (id, what) VALUES (?1, ?2)", (id.to_string(), what))?;
        store.query_row("SELECT count(*) FROM orders", (), |row| row.get(0))
    })
    .await
    .expect("the task does not panic")
    .expect("the disk has room");
    sleep(Duration::from_millis(3)).await;
    let recent = shop.recent.lock().unwrap();
    format!("{orders} orders, of late {:?}, after {:?}", *recent, began.elapsed())
}

async fn customer() {
    let client = reqwest::Client::builder().timeout(Duration::from_millis(300)).build().unwrap();
    for what in ["shoes", "books", "tea"] {
        // Errors are expected under faults, and are emitted so that the digest covers them.
        let reply = match client.post("http://shop/orders").body(what).send().await {
            Ok(answer) => answer.text().await.unwrap_or_else(|error| format!("{error:?}")),
            Err(error) => format!("{error:?}"),
        };
        emit(Reply(reply));
        sleep(Duration::from_millis(20)).await;
    }
}

fn sweep(runs: u64) -> Outcome {
    let shop = system("shop", |world| {
        world.host("shop", shop);
        for name in ["anna", "ben"] {
            world.client(name, customer);
        }
    })
    // The service panics on disk errors.
    .environment(Environment::default().disk_never_fails("shop"));
    shop.sweep().seeds(0..runs).check_determinism().run()
}

/// If set, the test is the child process and prints the digest of this many runs.
const RUNS: &str = "HOLDOVER_TEST_SERVICE_RUNS";

#[test]
fn equal_seeds_are_equal_runs_in_every_process() {
    if let Some(runs) = env::var(RUNS).ok().and_then(|runs| runs.parse().ok()) {
        let outcome = sweep(runs);
        assert_eq!(outcome.divergences.first().map(ToString::to_string), None);
        assert!(outcome.holds(), "{:?}", outcome.failures.first());
        println!("digest {:?}", outcome.digest);
        return;
    }
    let runs = if env::var_os("HOLDOVER_LONG").is_some() { "1000" } else { "20" };
    let digest = || {
        let mut test = Command::new(env::current_exe().unwrap());
        let output = test
            .args([
                "--exact",
                "service::equal_seeds_are_equal_runs_in_every_process",
                "--nocapture",
            ])
            .env(RUNS, runs)
            .output()
            .unwrap();
        let printed = String::from_utf8(output.stdout).unwrap();
        let digest = printed.lines().find(|line| line.starts_with("digest "));
        digest.unwrap_or_else(|| panic!("{}", String::from_utf8_lossy(&output.stderr))).to_owned()
    };
    assert_eq!(digest(), digest());
}
