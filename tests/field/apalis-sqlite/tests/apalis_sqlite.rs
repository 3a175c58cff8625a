//! Tests apalis-sqlite's durability under power loss. See `../README.md`.

use std::collections::BTreeSet;
use std::time::Duration;

use apalis::prelude::*;
use apalis_sqlite::{Config, SqlitePool, SqlitePoolOptions, SqliteStorage};
use holdover::prelude::*;
use holdover::system::Closure;
use holdover::world::fail_stop;
use holdover_unchanged as _;
use serde::Serialize;
use tokio::time::sleep;

#[derive(Debug, Serialize)]
enum Letter {
    /// The queue accepted the job.
    Queued { letter: u8 },
    /// A worker completed the job.
    Written { letter: u8 },
}

/// The value of `PRAGMA synchronous`.
#[derive(Clone, Copy)]
enum Synchronous {
    /// The crate's default.
    Off,
    Full,
}

async fn store(synchronous: Synchronous) -> Result<SqlitePool, apalis_sqlite::Error> {
    let pool =
        SqlitePoolOptions::new().max_connections(1).connect("sqlite:///jobs.db?mode=rwc").await?;
    SqliteStorage::setup(&pool).await?;
    if let Synchronous::Full = synchronous {
        sqlx::query("PRAGMA synchronous = FULL").execute(&pool).await?;
    }
    Ok(pool)
}

async fn office(synchronous: Synchronous) {
    let Ok(pool) = store(synchronous).await else {
        // Exit on a disk error. A supervisor restarts the process.
        match fail_stop(Duration::from_millis(500)).await {}
    };
    let config = Config::default().heartbeat_interval(Duration::from_secs(1));
    let queue = SqliteStorage::<u8>::new(&pool).with_config(config);
    let backend = queue.clone();
    tokio::spawn(async move {
        // After a restart, registration fails until the worker's old registration expires.
        while WorkerBuilder::new("writer")
            .backend(backend.clone())
            .build(write)
            .run()
            .await
            .is_err()
        {
            sleep(Duration::from_millis(500)).await;
        }
    });
    field_door::open(async |letter| {
        let is_there = queue.clone().push(letter).await.is_ok();
        if is_there {
            emit(Letter::Queued { letter });
        }
        is_there
    })
    .await;
}

async fn write(letter: u8) {
    sleep(Duration::from_millis(50)).await;
    emit(Letter::Written { letter });
}

fn letters(synchronous: Synchronous) -> Closure {
    holdover::system("apalis-sqlite", move |world| {
        world.host("office", move || office(synchronous));
        for (letter, name) in (0..).zip(["anna", "ben", "carla"]) {
            world.client(name, move || field_door::insist("office", letter));
        }
    })
    .rule(|| {
        let meaning = "What is in the queue is done, sooner or later.";
        Rule::new("done", meaning, BTreeSet::new())
            .on(|open, event: &Letter| {
                match event {
                    Letter::Queued { letter } => open.insert(*letter),
                    Letter::Written { letter } => open.remove(letter),
                };
                Ok(())
            })
            .eventually(|open| {
                holds(open.is_empty(), || format!("these were never written: {open:?}"))
            })
    })
}

#[test]
fn a_power_loss_loses_a_job() {
    letters(Synchronous::Off).sweep().corpus("seeds").runs(2_000).assert_finds("done");
}

#[test]
fn synchronous_full_loses_no_job() {
    letters(Synchronous::Full).sweep().corpus("seeds").runs(2_000).assert_holds();
}
