//! Real servers beside in-process hosts.

use holdover::prelude::*;
use relay::{Config, authority, destination};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

async fn use_both_servers() -> anyhow::Result<()> {
    let http = reqwest::Client::builder().no_proxy().build()?;
    let acquire = http.post("http://authority:8000/leases/route-1").json(&json!({ "worker": "A" }));
    acquire.send().await?.error_for_status()?;

    let mut redis = TcpStream::connect("redis:6379").await?;
    redis.write_all(b"PING\r\n").await?;
    let mut response = [0; 5];
    redis.read_exact(&mut response).await?;
    assert_eq!(&response, b"+PONG");
    Ok(())
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn rust_hosts_reach_redis_and_postgres() {
    let config = Config::default();
    let system = holdover::system("servers", move |world| {
        world.program("redis", Redis::new()); // redis://redis:6379
        world.program("db", Postgres::new().init_file("schema.sql"));
        let url = "postgres://postgres@db/postgres";
        world.try_host("authority", move || authority::run(config, url));
        world.start_after("authority", "db");
        world.try_host("destination", move || destination::run(config, "/state.db"));
        world.client("client", use_both_servers);
        world.start_after("client", "authority");
        world.start_after("client", "redis");
    });
    let plan = holdover::plan::SavedPlan::from_toml("plan", "system = 'servers'\nplan.faults = []");
    let shown = holdover::sweep::replay(&system.into(), plan.unwrap()).unwrap();
    assert_eq!(shown.run.finding, None);
}
