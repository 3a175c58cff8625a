//! redis: the connection manager reconnects automatically and never repeats a command.

use std::time::Duration;

use holdover::database::Database;
use holdover::fault::Fault;
use holdover::prelude::*;
use holdover::process::Redis;
use holdover::system::Closure;
use redis::aio::ConnectionManager;
use redis::{AsyncCommands, Client, RedisResult};
use serde::Serialize;
use tokio::time::sleep;

use super::{events_with_fault_at, runs};

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
enum Counted {
    To(i64),
    Unknown,
}

async fn connect(client: &Client) -> ConnectionManager {
    loop {
        if let Ok(connection) = ConnectionManager::new(client.clone()).await {
            return connection;
        }
    }
}

/// A client that increments a visitor counter once a second.
fn door() -> Closure {
    holdover::system("redis", |world| {
        world.program("counter", Redis::new());
        world.client("door", || async {
            let client = Client::open("redis://counter").unwrap();
            let mut counter = connect(&client).await;
            let (mut visitors, mut known) = (0, 0);
            while visitors < 10 || known == 0 {
                visitors += 1;
                let count: RedisResult<i64> = counter.incr("visitors", 1).await;
                emit(count.as_ref().map_or(Counted::Unknown, |count| Counted::To(*count)));
                // The manager keeps its connection to a server that a failover has made a replica.
                if count.as_ref().is_err_and(|error| error.code() == Some("READONLY")) {
                    counter = connect(&client).await;
                }
                if let Ok(count) = count {
                    let possible = known + 1..=visitors;
                    ensure!("once", possible.contains(&count), "{count}, and not {possible:?}");
                    known = count;
                }
                sleep(Duration::from_secs(1)).await;
            }
        });
        world.start_after("door", "counter");
    })
    // The client gives up an increment that fails, so the count depends on the faults.
    .database(Database::redis("counter").ignore("*"))
}

#[test]
fn a_lost_command_is_reported_and_not_repeated() {
    door().sweep().runs(runs(30)).assert_holds();
    let reset = Fault::Reset { a: "door".into(), b: "counter".into() };
    let counted: Vec<Counted> = events_with_fault_at(door(), Duration::from_millis(2_500), reset);
    // The fourth command fails on the reset connection.
    let known = |count| Counted::To(count);
    let (before, after) = ((1..=3).map(known), (4..=9).map(known));
    assert!(
        counted.iter().copied().eq(before.chain([Counted::Unknown]).chain(after)),
        "{counted:?}"
    );
}
