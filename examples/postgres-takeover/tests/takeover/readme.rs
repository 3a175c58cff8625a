//! The README's example. `.ci/package/release` also pastes it into a new crate, and applies its fix.

use std::time::Duration;

use holdover::prelude::*;
use holdover_unchanged as _; // Sockets, files, clocks and threads are now simulated.
use tokio::time::{sleep, timeout};
use tokio_postgres::{Client, Error, NoTls, types::Type};

const SCHEMA: &str = "
    CREATE TABLE limits (account text PRIMARY KEY, cents int);
    CREATE TABLE jobs (id int PRIMARY KEY, cents int, done bool DEFAULT false,
                       leased_until timestamptz DEFAULT now());
    INSERT INTO limits VALUES ('acme', 100);";

/// Takes the oldest job for 30 seconds. After that, another worker may take it.
const CLAIM: &str = "
    UPDATE jobs SET leased_until = now() + '30s'
    WHERE id = (SELECT min(id) FROM jobs WHERE NOT done) AND leased_until < now()
    RETURNING id";

async fn connect() -> Result<Client, Error> {
    let (db, connection) = tokio_postgres::connect("host=db user=postgres", NoTls).await?;
    tokio::spawn(connection);
    Ok(db)
}

async fn work() -> Result<(), Error> {
    let db = connect().await?;
    while let Some(job) = db.query_typed_opt(CLAIM, &[]).await? {
        let id: i32 = job.get("id");
        let write = "UPDATE limits SET cents = jobs.cents FROM jobs WHERE id = $1";
        db.query_typed(write, &[(&id, Type::INT4)]).await?;
        let finish = "UPDATE jobs SET done = true WHERE id = $1";
        db.query_typed(finish, &[(&id, Type::INT4)]).await?;
    }
    Ok(())
}

async fn worker() {
    loop {
        sleep(Duration::from_secs(10)).await;
        let _ = timeout(Duration::from_secs(5), work()).await;
    }
}

/// Asks for a spending limit of 900, and then for one of 200.
async fn customer() {
    let queue = "INSERT INTO jobs VALUES (1, 900), (2, 200) ON CONFLICT DO NOTHING";
    let send = async || connect().await?.batch_execute(queue).await;
    while !matches!(timeout(Duration::from_secs(5), send()).await, Ok(Ok(()))) {
        sleep(Duration::from_secs(1)).await;
    }
}

#[test]
#[should_panic(expected = "FAILED no-stale-effect")]
fn workers_can_be_replaced() {
    let system = holdover::system("limits", |world| {
        world.program("db", Postgres::new().init_sql(SCHEMA));
        world.host("worker-1", worker);
        world.host("worker-2", worker);
        world.client("customer", customer);
    });
    system.sweep().runs(20).assert_holds();
}
