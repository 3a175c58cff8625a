//! The README's example. `.ci/package/release` also pastes it into a new crate, and applies its fix.

use std::time::Duration;

use holdover::prelude::*;
use tokio::time::{sleep, timeout};
use tokio_postgres::{Error, NoTls, connect};

/// Two jobs are queued. They set a spending limit to 900, and then to 200.
const SCHEMA: &str = "
    CREATE TABLE limits (account text PRIMARY KEY, cents int);
    CREATE TABLE jobs (id int PRIMARY KEY, cents int, done bool, leased_until timestamptz);
    INSERT INTO limits VALUES ('acme', 100);
    INSERT INTO jobs VALUES (1, 900, false, 'epoch'), (2, 200, false, 'epoch');";

/// Takes the oldest job for 30 seconds. After that, another worker may take it.
const CLAIM: &str = "
    UPDATE jobs SET leased_until = now() + '30s'
    WHERE id = (SELECT min(id) FROM jobs WHERE NOT done) AND leased_until < now()
    RETURNING id";

async fn work() -> Result<(), Error> {
    let (db, connection) = connect("postgres://postgres@db/postgres", NoTls).await?;
    tokio::spawn(connection);
    while let Some(job) = db.query_opt(CLAIM, &[]).await? {
        let id: i32 = job.get("id");
        db.execute("UPDATE limits SET cents = jobs.cents FROM jobs WHERE id = $1", &[&id]).await?;
        db.execute("UPDATE jobs SET done = true WHERE id = $1", &[&id]).await?;
    }
    Ok(())
}

async fn worker() {
    loop {
        let _ = timeout(Duration::from_secs(5), work()).await;
        sleep(Duration::from_secs(10)).await;
    }
}

#[test]
#[should_panic(expected = "no-stale-effect")]
fn workers_can_be_replaced() {
    let system = holdover::system("limits", |world| {
        world.program("db", Postgres::new().init_sql(SCHEMA));
        world.host("worker-1", worker);
        world.host("worker-2", worker);
    });
    system.isolated().background_jobs().sweep().runs(20).assert_holds();
}
