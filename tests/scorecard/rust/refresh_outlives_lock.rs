//! OAuth credentials. Bug: a refresh whose lock has expired still saves its outcome.

use std::time::Duration;

use anyhow::{Result, bail};
use axum::{
    Json, Router,
    routing::{get, post},
};
use holdover::prelude::*;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use crate::support::{call, insist, open, prove_in_words, reply, serve, sweep};

const NAME: &str = "refresh-outlives-lock";
const GRANTS: &str = "CREATE TABLE IF NOT EXISTS grants (generation INTEGER PRIMARY KEY)";
const RELEASE: &str =
    "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end";
const SAVE_IF_HELD: &str =
    "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('SET', KEYS[2], ARGV[2]) end";

/// Rotates a token. The previous one gets the same answer again, and any older one is refused.
fn exchange(body: &Value) -> Result<Value> {
    let db = open(GRANTS)?;
    let mut generation: i64 = db.query_row("SELECT count(*) FROM grants", [], |row| row.get(0))?;
    if body["refresh_token"] == format!("rt-{generation}") {
        generation += 1;
        db.execute("INSERT INTO grants VALUES (?)", [generation])?;
    } else if body["refresh_token"] != format!("rt-{}", generation - 1) {
        return Ok(json!({ "error": "invalid_grant" }));
    }
    Ok(json!({ "refresh_token": format!("rt-{generation}") }))
}

async fn provider() -> Result<()> {
    let token = post(|Json(body)| async move { reply(exchange(&body)) });
    serve(Router::new().route("/oauth/token", token)).await
}

/// Sends a command whose reply is nil or one line.
async fn redis(words: &[&str]) -> Result<Option<String>> {
    let parts: Vec<_> = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
    let request = async {
        let mut server = TcpStream::connect("redis:6379").await?;
        server.write_all(format!("*{}\r\n{}", parts.len(), parts.concat()).as_bytes()).await?;
        let mut lines = BufReader::new(server).lines();
        let line = lines.next_line().await?.unwrap_or_default();
        match line.split_at_checked(1) {
            Some(("$", "-1")) => Ok(None),
            Some(("$", _)) => Ok(lines.next_line().await?),
            Some(("+" | ":", value)) => Ok(Some(value.to_owned())),
            _ => bail!("Redis answered {line:?}"),
        }
    };
    timeout(Duration::from_secs(5), request).await?
}

async fn stored() -> Result<Value> {
    let Some(token) = redis(&["GET", "connection:crm"]).await? else { bail!("no connection") };
    Ok(token.into())
}

async fn refresh_under_lock(expired: &Value, holder: &str, fixed: bool) -> Result<Value> {
    let current = stored().await?;
    if current != *expired {
        return Ok(current);
    }
    let grant = json!({ "grant_type": "refresh_token", "refresh_token": current });
    let answer = call("http://provider/oauth/token", Some(&grant), 30).await?;
    let next = answer["refresh_token"].as_str().unwrap_or("needs-reconnection");
    let saved = if fixed {
        redis(&["EVAL", SAVE_IF_HELD, "2", "lock:crm", "connection:crm", holder, next]).await?
    } else {
        redis(&["SET", "connection:crm", next]).await?
    };
    anyhow::ensure!(saved.is_some(), "the lock has expired");
    Ok(next.into())
}

async fn refresh(body: Value, fixed: bool) -> Result<Value> {
    let holder = uuid::Uuid::new_v4().to_string();
    while redis(&["SET", "lock:crm", &holder, "NX", "EX", "45"]).await?.is_none() {
        sleep(Duration::from_secs(3)).await;
    }
    let outcome = refresh_under_lock(&body["expired"], &holder, fixed).await;
    redis(&["EVAL", RELEASE, "1", "lock:crm", &holder]).await?;
    outcome
}

async fn app(fixed: bool) -> Result<()> {
    let routes = Router::new()
        .route("/connection", get(|| async { reply(stored().await) }))
        // A refresh goes on if its caller hangs up.
        .route(
            "/refresh",
            post(move |Json(body)| async move {
                reply(tokio::spawn(refresh(body, fixed)).await.unwrap())
            }),
        );
    serve(routes).await
}

async fn agent() {
    for expired in ["rt-0", "rt-1"] {
        sleep(Duration::from_secs(2)).await; // Uses the access token until it expires.
        for host in ["app-1", "app-2"].iter().cycle() {
            let body = json!({ "expired": expired });
            if call(&format!("http://{host}/refresh"), Some(&body), 10).await.is_ok() {
                break;
            }
            sleep(Duration::from_secs(1)).await;
        }
    }
}

fn system(fixed: bool, with_proof: bool) -> Closure {
    let system = holdover::system(NAME, move |world| {
        world.program("redis", Redis::new().init_commands("SET connection:crm rt-0"));
        world.try_host("provider", provider);
        for name in ["app-1", "app-2"] {
            world.try_host(name, move || app(fixed));
            world.start_after(name, "redis");
        }
        world.client("agent", agent);
    })
    .background_jobs();
    if !with_proof {
        return system;
    }
    system.database(holdover::database::Database::redis("redis").ignore("*")).rule(|| {
        Rule::new("proof", "The stored token is the live one.", ()).afterwards(|()| async {
            let token = insist("http://app-2/connection", None).await;
            holds(token == "rt-2", || format!("the token is {token}"))
        })
    })
}

#[test]
#[ignore = "slow: it starts Redis"]
fn proof() {
    prove_in_words(system, NAME, &["freeze app-1 for 90s after GET (app-1 -> redis)"]);
}

#[test]
#[ignore = "slow: a sweep"]
fn sweep_fix() {
    sweep(system);
}
