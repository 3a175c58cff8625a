//! A Rust system compares its presets without being asked to.

use std::io;
use std::time::Duration;

use holdover::database::Database;
use holdover::net::{TcpListener, TcpStream};
use holdover::plan::SavedPlan;
use holdover::prelude::*;
use holdover::report::{Page, terminal};
use holdover::system::AnySystem;
use holdover::time::{sleep, timeout};
use holdover_harness::sweep::{Shown, replay, save};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};

use crate::support::is_skipped;

/// The host `web`, which calls `store` with the name in each request until it answers, and two clients.
pub(crate) fn add_shop<F: Future<Output = io::Result<()>>>(
    world: &mut World,
    store: impl Fn(String) -> F + Copy + 'static,
) {
    // Polling tokio's timers would take most of the time.
    let options = HostOptions { plain_timers: false };
    let serve = move || async move {
        let listener = TcpListener::bind("0.0.0.0:80").await?;
        while let Ok((stream, _)) = listener.accept().await {
            let mut stream = BufReader::new(stream);
            let mut head = String::new();
            while !head.ends_with("\r\n\r\n") && stream.read_line(&mut head).await? > 0 {}
            let name = head.split(['/', ' ']).nth(3).unwrap_or_default();
            while !matches!(timeout(Duration::from_secs(1), store(name.into())).await, Ok(Ok(()))) {
            }
            stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await?;
        }
        io::Result::Ok(())
    };
    world.host_with("web", options, move || async move { serve().await.unwrap() });
    world.start_after("web", "db");
    for name in ["anna", "ben"] {
        world.client_with(name, options, move || async move {
            sleep(Duration::from_millis(10)).await;
            let mut web = TcpStream::connect("web:80").await?;
            let head =
                format!("POST /orders/{name} HTTP/1.1\r\nhost: web\r\ncontent-length: 0\r\n\r\n");
            web.write_all(head.as_bytes()).await?;
            web.read_to_end(&mut Vec::new()).await.map(drop)
        });
        world.start_after(name, "web");
    }
}

/// A shop that sends Redis `VERB total 5` for each order.
fn redis_shop(verb: &'static str) -> Closure {
    system("shop", move |world| {
        // An idle server otherwise wakes ten times a second.
        let redis = Redis::new().setting("hz", "1");
        world.program("db", redis.setting("port", "7000").setting("requirepass", "Sesame"));
        add_shop(world, move |_| async move {
            let mut db = BufReader::new(TcpStream::connect("db:7000").await?);
            for command in [&["AUTH", "Sesame"][..], &[verb, "total", "5"]] {
                let words = command.iter().map(|word| format!("${}\r\n{word}\r\n", word.len()));
                let request =
                    format!("*{}\r\n{}", command.len(), words.collect::<Vec<_>>().concat());
                db.write_all(request.as_bytes()).await?;
                db.read_line(&mut String::new()).await?;
            }
            Ok(())
        });
    })
}

/// A shop that sets each buyer's total to an expression. It also numbers the buyers as they arrive, so its rows depend on
/// the order of the clients.
fn postgres_shop(total: &'static str) -> Closure {
    const SCHEMA: &str = "CREATE TABLE orders (buyer text PRIMARY KEY, total int, place int);
        INSERT INTO orders VALUES ('anna', 0, NULL), ('ben', 0, NULL)";
    system("shop", move |world| {
        world.program("db", Postgres::new().init_sql(SCHEMA));
        add_shop(world, move |name| {
            let place = "coalesce(place, (SELECT count(place) + 1 FROM orders))";
            query(format!(
                "UPDATE orders SET total = {total}, place = {place} WHERE buyer = '{name}'"
            ))
        });
    })
}

/// Sends one statement to PostgreSQL, on a connection of its own.
pub(crate) async fn query(statement: String) -> io::Result<()> {
    let mut db = TcpStream::connect("db:5432").await?;
    for (tag, body) in [("", "\0\x03\0\0user\0postgres\0\0"), ("Q", &format!("{statement}\0"))] {
        let length = u32::try_from(body.len() + 4).unwrap().to_be_bytes();
        db.write_all(&[tag.as_bytes(), &length, body.as_bytes()].concat()).await?;
        let mut response = Vec::new();
        while !response.ends_with(b"Z\0\0\0\x05I") {
            response.push(db.read_u8().await?);
        }
    }
    Ok(())
}

/// Runs a handwritten plan in which `web` repeats its first write.
pub(crate) fn with_lost_response(shop: Closure, site: &str) -> Shown {
    let text = format!("system = 'shop'\nplan.faults = ['lose a response db -> web at {site}']");
    let shown = replay(&shop.into(), SavedPlan::from_toml("plan", &text).unwrap()).unwrap();
    assert_eq!(shown.run.faults_fired.len(), 1);
    shown
}

#[test]
fn a_redis_preset_is_compared_unless_it_is_ignored() {
    if is_skipped() {
        return;
    }
    assert_eq!(with_lost_response(redis_shop("INCRBY"), "INCRBY total").found(), "same-data");
    assert_eq!(with_lost_response(redis_shop("SET"), "SET total").run.finding, None);
    let ignored = redis_shop("INCRBY").database(Database::redis("db").ignore("*"));
    assert_eq!(with_lost_response(ignored, "INCRBY total").run.finding, None);
}

#[test]
fn the_rows_of_racing_clients_in_a_postgres_preset_are_compared() {
    if is_skipped() {
        return;
    }
    assert_eq!(
        with_lost_response(postgres_shop("total + 5"), "UPDATE orders").found(),
        "same-data"
    );
    assert_eq!(with_lost_response(postgres_shop("5"), "UPDATE orders").run.finding, None);
}

#[test]
fn a_declared_postgres_server_is_read_as_its_preset_is() {
    if is_skipped() {
        return;
    }
    let digest = |shop| with_lost_response(shop, "UPDATE orders").run.digest;
    assert_eq!(
        digest(postgres_shop("5").database(Database::postgres("db"))),
        digest(postgres_shop("5"))
    );
}

#[test]
fn a_saved_plan_gets_the_comparison_that_its_release_lacked() {
    if is_skipped() {
        return;
    }
    let shop = AnySystem::from(redis_shop("INCRBY"));
    let Shown { saved, run, .. } = with_lost_response(redis_shop("INCRBY"), "INCRBY total");
    let failure = save(&shop, &saved.plan, run.finding.as_ref(), run.digest);
    let shown = replay(&shop, SavedPlan::from_toml("plan", &failure.to_toml()).unwrap()).unwrap();
    let report = terminal::replay(&shop, &shown, Some("plan".as_ref()), Page::default());
    assert!(report.contains("same digest, same verdict"), "{report}");
    assert!(report.contains("INCRBY => a number"), "the report repeats the same run: {report}");

    // Version 0.1.5 read no preset, so this plan passed there.
    let passed = SavedPlan::new("shop", "", saved.plan, "none", "", [0; 32]).to_toml();
    let old = passed.replace("format = 3", "format = 2").replace("plan_sha256", "#");
    assert_eq!(
        replay(&shop, SavedPlan::from_toml("plan", &old).unwrap()).unwrap().found(),
        "same-data"
    );
}
