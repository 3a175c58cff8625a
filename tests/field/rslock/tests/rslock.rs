//! Tests rslock with three Redis servers and two competing clients. See `../README.md`.

use std::time::Duration;

use holdover::database::Database;
use holdover::prelude::*;
use holdover::process::Redis;
use holdover::system::Closure;
use holdover_unchanged as _;
use rslock::{Lock, LockManager};
use serde::Serialize;
use tokio::time::sleep;

const STORES: [&str; 3] = ["store-1", "store-2", "store-3"];
const TTL: Duration = Duration::from_secs(1);

#[derive(Debug, Serialize)]
enum Event {
    /// A client acquired or extended the lock, which is valid for `for_ms`.
    Holds { client: &'static str, for_ms: u64 },
    /// A client is about to release the lock.
    Releases { client: &'static str },
}

/// Whether a client extends its lock to keep working.
#[derive(Clone, Copy, PartialEq)]
enum Work {
    ExtendsItsLock,
    StopsInTime,
}

async fn work(client: &'static str, work: Work) {
    let manager = LockManager::new(STORES.map(|store| format!("redis://{store}/")).to_vec());
    let holds = |lock: &Lock| emit(Event::Holds { client, for_ms: lock.validity_time as u64 });
    for _ in 0..3 {
        let lock = loop {
            if let Ok(lock) = manager.lock("seats", TTL).await {
                break lock;
            }
        };
        holds(&lock);
        sleep(Duration::from_millis(200)).await;
        if work == Work::ExtendsItsLock {
            if let Ok(lock) = manager.extend(&lock, TTL).await {
                holds(&lock);
            }
            sleep(Duration::from_millis(200)).await;
        }
        emit(Event::Releases { client });
        lock.release().await;
    }
}

fn clients(how: Work, redis: Redis) -> Closure {
    holdover::system("rslock", move |world| {
        for store in STORES {
            world.program(store, redis.clone());
        }
        for client in ["anna", "ben"] {
            world.client(client, move || work(client, how));
            STORES.iter().for_each(|store| world.start_after(client, store));
        }
    })
    // Redis holds only locks, which the rules judge.
    .database(Database::redis("store").ignore("*"))
    .environment(environment())
    .rule(|| {
        let meaning = "No client gets a lock while another holds a valid one.";
        Rule::new("one-holder", meaning, ("", 0)).on_any(|(holder, until_ns), record| match record
            .event
            .get::<Event>()
        {
            Some(Event::Holds { client, for_ms }) => {
                let is_free = holder == client || *until_ns <= record.at_ns;
                let held = format!("{client} has the lock, and so has {holder}");
                (*holder, *until_ns) = (*client, record.at_ns + for_ms * 1_000_000);
                holds(is_free, || held)
            }
            Some(Event::Releases { client }) if holder == client => {
                *until_ns = 0;
                Ok(())
            }
            _ => Ok(()),
        })
    })
}

/// The algorithm requires bounded clock drift. Redis expires keys by its wall clock.
fn environment() -> Environment {
    Environment::default().clocks_drift_at_most(4_000).without([FaultKind::ClockStep])
}

#[test]
fn a_failed_extension_releases_a_valid_lock() {
    let clients = clients(Work::ExtendsItsLock, Redis::new());
    clients.sweep().corpus("seeds").runs(300).assert_finds("one-holder");
}

#[test]
fn a_lock_that_is_never_extended_has_one_holder() {
    clients(Work::StopsInTime, Redis::new()).sweep().corpus("seeds").runs(300).assert_holds();
}

#[test]
fn stores_without_persistence_grant_a_lock_twice() {
    let clients = clients(Work::StopsInTime, Redis::new().setting("appendonly", "no"));
    clients.sweep().corpus("seeds/stores-that-forget").runs(300).assert_finds("one-holder");
}
