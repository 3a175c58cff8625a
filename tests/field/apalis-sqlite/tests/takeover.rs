//! Tests apalis-sqlite with two workers and a slow job. See `../README.md`.

use std::collections::BTreeSet;
use std::thread;
use std::time::Duration;

use apalis::prelude::*;
use apalis_sqlite::{Config, SqlitePool, SqlitePoolOptions, SqliteStorage};
use holdover::prelude::*;
use holdover::system::Closure;
use holdover_unchanged as _;
use serde::Serialize;
use tokio::runtime::Builder;
use tokio::time::sleep;

#[derive(Debug, Serialize)]
enum Letter {
    Begun { letter: u8, by: &'static str },
    Written { letter: u8, by: &'static str },
}

/// The job's behaviour. It takes four seconds, and a worker is presumed dead after two missed
/// one-second heartbeats.
#[derive(Clone, Copy)]
enum Work {
    /// Blocks the thread, as a long computation does.
    Blocks,
    /// Sleeps asynchronously.
    Waits,
    /// Never completes.
    Hangs,
}

async fn store() -> SqlitePool {
    let options = SqlitePoolOptions::new().max_connections(1);
    options.connect("sqlite:///jobs.db?mode=rwc").await.expect("disk faults are disabled")
}

fn queue(pool: &SqlitePool, missed_heartbeats: usize) -> SqliteStorage<u8> {
    let config = Config::default().batch_size(1).heartbeat_interval(Duration::from_secs(1));
    let config = config.missed_heartbeats(missed_heartbeats);
    SqliteStorage::new(pool).with_config(config)
}

async fn office(work: Work, missed_heartbeats: usize) {
    let pool = store().await;
    SqliteStorage::setup(&pool).await.expect("disk faults are disabled");
    let queue = queue(&pool, missed_heartbeats);
    for by in ["ines", "jan"] {
        // One thread per worker stands for two processes that share a database.
        thread::spawn(move || {
            let runtime = Builder::new_current_thread().enable_all().build();
            runtime.expect("the runtime starts").block_on(writer(work, missed_heartbeats, by));
        });
    }
    queue.clone().push(7).await.expect("disk faults are disabled");
    std::future::pending().await
}

async fn writer(work: Work, missed_heartbeats: usize, by: &'static str) {
    let queue = queue(&store().await, missed_heartbeats);
    let write = move |letter: u8| async move {
        emit(Letter::Begun { letter, by });
        match work {
            Work::Blocks => thread::sleep(Duration::from_secs(4)),
            Work::Waits => sleep(Duration::from_secs(4)).await,
            Work::Hangs => std::future::pending().await,
        }
        emit(Letter::Written { letter, by });
    };
    while WorkerBuilder::new(by).backend(queue.clone()).build(write).run().await.is_err() {
        sleep(Duration::from_millis(500)).await;
    }
}

fn letters(work: Work, missed_heartbeats: usize) -> Closure {
    holdover::system("apalis-sqlite-takeover", move |world| {
        world.host("office", move || office(work, missed_heartbeats));
        world.client("anna", || sleep(Duration::from_secs(15)));
    })
    .rule(|| {
        let meaning = "No two workers process the same letter at once.";
        Rule::new("one-at-a-time", meaning, BTreeSet::new()).on(
            |busy, event: &Letter| match event {
                Letter::Begun { letter, by } => holds(busy.insert(*letter), || {
                    format!(
                        "{by} begins with letter {letter} while another worker is processing it"
                    )
                }),
                Letter::Written { letter, .. } => {
                    busy.remove(letter);
                    Ok(())
                }
            },
        )
    })
    .environment(Environment::default().only([
        FaultKind::Freeze,
        FaultKind::Throttle,
        FaultKind::ClockStep,
        FaultKind::ClockDrift,
    ]))
}

#[test]
fn a_job_that_blocks_heartbeats_runs_twice() {
    letters(Work::Blocks, 2)
        .sweep()
        .corpus("seeds/blocks")
        .runs(2_000)
        .assert_finds("one-at-a-time");
}

#[test]
fn a_forward_clock_step_runs_a_job_twice() {
    letters(Work::Waits, 2).sweep().corpus("seeds/waits").runs(2_000).assert_finds("one-at-a-time");
}

#[test]
fn a_job_that_hangs_keeps_its_worker() {
    let letters = letters(Work::Hangs, 2).rule(|| {
        let meaning = "Every letter that is started is eventually written.";
        Rule::new("written", meaning, false)
            .on(|is_written, event: &Letter| {
                *is_written |= matches!(event, Letter::Written { .. });
                Ok(())
            })
            .eventually(|is_written| holds(*is_written, || "the letter was never written".into()))
    });
    letters.sweep().corpus("seeds/hangs").runs(2_000).assert_finds("written");
}

#[test]
fn a_high_missed_heartbeat_limit_prevents_takeover() {
    letters(Work::Blocks, 1_000).sweep().runs(2_000).assert_holds();
}
