//! The HTML reports in headless Chromium.
//!
//! `HOLDOVER_CHROMIUM` names the browser if it is not on the path. Without a browser these tests
//! fail if `CI` is set, and otherwise print that they were skipped.

use std::env;
use std::ffi::OsString;
use std::fs;
use std::io::{self, Write};
use std::process::Command;
use std::time::Duration;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::net::{TcpListener, TcpStream, UdpSocket};
use holdover::plan::Plan;
use holdover::prelude::*;
use holdover::search::quiet;
use holdover::system::Closure;
use holdover::time::{sleep, timeout};
use holdover::trace::Trace;
use holdover_harness::report::html;
use serde_json::Value;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const CHECK: &str = include_str!("check.js");

/// The window that every report must fit.
const WINDOW: &str = "--window-size=1400,800";

#[derive(Debug, serde::Serialize)]
struct Sold {
    order_id: String,
}

/// A shop that does not deduplicate orders, and a client that retries.
fn shop(orders: u32) -> Closure {
    let shop = holdover::system("shop", move |world| {
        world.host("till", || async {
            let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
            let mut order = [0; 32];
            while let Ok((length, customer)) = socket.recv_from(&mut order).await {
                let order_id = String::from_utf8_lossy(&order[..length]).into_owned();
                emit(Sold { order_id });
                let _ = socket.send_to(b"sold", customer).await;
            }
        });
        world.client("anna", move || async move {
            let socket = UdpSocket::bind("0.0.0.0:80").await?;
            for number in 0..orders {
                let order = format!("order-{number:04}");
                loop {
                    // A failed lookup is retried like a lost order.
                    let _ = socket.send_to(order.as_bytes(), "till:80").await;
                    let mut answer = [0; 8];
                    let answered = socket.recv_from(&mut answer);
                    if timeout(Duration::from_millis(100), answered).await.is_ok() {
                        break;
                    }
                }
                emit(format!("{order} is paid"));
            }
            io::Result::Ok(())
        });
        world.client("ben", || sleep(Duration::from_millis(500)));
    });
    shop.rule(|| {
        Rule::new("sold-once", "No order is sold twice.", Vec::new()).on(
            |sold: &mut Vec<String>, Sold { order_id }: &Sold| {
                let is_new = !sold.contains(order_id);
                sold.push(order_id.clone());
                holds(is_new, || format!("{order_id} was sold again"))
            },
        )
    })
}

fn fault_free() -> Plan {
    Plan { heal_at_us: 60_000_000, ..quiet(().into()) }
}

/// The till's last response is lost while Ben is frozen.
fn lost_response(orders: u32) -> Plan {
    let mut plan = fault_free();
    let lost = Fault::LoseDatagrams {
        from: "till".into(),
        to: "anna".into(),
        percent: 100,
        for_us: 50_000,
    };
    let nth = u64::from(orders);
    let trigger = Trigger::BeforePacket { from: "till".into(), to: "anna".into(), nth };
    plan.faults.push(PlannedFault { trigger, fault: lost });
    let frozen = Fault::Freeze { host: "ben".into(), for_us: 40_000 };
    plan.faults.push(PlannedFault { trigger: Trigger::At { at_us: 1_000 }, fault: frozen });
    plan
}

fn browser() -> Option<OsString> {
    let usual = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable", "chrome"];
    let named = env::var_os("HOLDOVER_CHROMIUM");
    let directories = env::var_os("PATH").unwrap_or_default();
    let on_path = || {
        let directories = env::split_paths(&directories);
        directories
            .flat_map(|directory| usual.map(|name| directory.join(name)))
            .find(|file| file.is_file())
    };
    let found = named.or_else(|| on_path().map(Into::into));
    if found.is_none() {
        let problem = "Chromium was not found; install it or set HOLDOVER_CHROMIUM";
        assert!(env::var_os("CI").is_none(), "{problem}");
        // Unlike `eprintln!`, this is not captured by the test runner.
        let test = std::thread::current();
        _ = writeln!(io::stderr(), "SKIPPED {}: {problem}", test.name().unwrap_or_default());
    }
    found
}

/// Opens a page. Returns the resulting DOM.
fn open(browser: &OsString, page: &str) -> String {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("page.html");
    fs::write(&file, page).unwrap();
    let output = Command::new(browser)
        .args([
            "--headless=new",
            "--no-sandbox",
            "--disable-gpu",
            "--disable-background-networking",
            "--enable-logging=stderr",
            WINDOW,
        ])
        .arg(format!("--user-data-dir={}", directory.path().join("profile").display()))
        .arg("--dump-dom")
        .arg(format!("file://{}", file.display()))
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&output.stderr);
    let console: Vec<_> = printed.lines().filter(|line| line.contains("CONSOLE")).collect();
    assert!(console.is_empty(), "the page logged to the console: {console:#?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Runs `check.js` in a timeline. Returns its result.
fn inspect(browser: &OsString, page: &str) -> Value {
    let checked = page.replace("</body>", &format!("<script>{CHECK}</script></body>"));
    let page = open(browser, &checked);
    let found = page.split_once(r#"<script type="application/json" id="checked">"#);
    let found = found.unwrap_or_else(|| panic!("`check.js` did not run: {page}")).1;
    serde_json::from_str(found.split("</script>").next().unwrap()).unwrap()
}

/// Evaluates a JavaScript expression in a page.
fn evaluate(browser: &OsString, page: &str, expression: &str) -> Value {
    let script = format!("<script>document.title = JSON.stringify({expression})</script></body>");
    let page = open(browser, &page.replace("</body>", &script));
    let title = page.split_once("<title>").unwrap().1.split_once("</title>").unwrap().0;
    serde_json::from_str(title).unwrap()
}

#[test]
fn the_timeline_matches_its_trace_and_responds_to_keys() {
    let Some(browser) = browser() else { return };
    let trace = Trace::of(&shop(2).into(), &lost_response(2)).unwrap();
    let seen = inspect(&browser, &html::timeline(&trace));
    assert_eq!(seen["heading"], "order-0001 was sold again");
    assert_eq!(seen["violation_is_seen"], true, "{seen}");

    // One lane for each host, one arrow for each message between the lanes of its ends.
    let lane =
        |host: &str| seen["lanes"][host].as_i64().unwrap_or_else(|| panic!("{host}: {seen}"));
    assert!(lane("till") < lane("anna") && lane("anna") < lane("ben"));
    let arrows = seen["arrows"].as_array().unwrap();
    assert_eq!(arrows.len(), trace.messages.len());
    for (arrow, message) in arrows.iter().zip(&trace.messages) {
        let (from, to) = (arrow[0].as_i64().unwrap(), arrow[1].as_i64().unwrap());
        assert!((from - lane(&message.from)).abs() <= 2, "{arrow} {message:?} {seen}");
        let fate = serde_json::to_value(message.fate).unwrap();
        assert_eq!(arrow[2], fate);
        let has_arrived = (to - lane(&message.to)).abs() <= 4;
        assert_eq!(
            has_arrived,
            !message.arrives.is_empty(),
            "only delivered messages reach their lane: {arrow}"
        );
    }
    assert!(arrows.iter().any(|arrow| arrow[2] == "lost"), "{seen}");
    let spans = seen["spans"].as_array().unwrap();
    let frozen = spans.iter().find(|span| span[1] == "frozen").unwrap();
    assert!((frozen[0].as_i64().unwrap() - lane("ben")).abs() <= 2, "{seen}");

    // The evidence is the two sales of one order.
    assert_eq!(
        seen["grounds"],
        serde_json::json!(["sold: order id order-0001", "sold: order id order-0001"])
    );

    let keys = &seen["keys"];
    let assert_key = |key: &str, part: &str| {
        assert!(keys[key].as_str().is_some_and(|text| text.contains(part)), "{key}: {keys}");
    };
    assert_key("v", "sold-once");
    assert_key("up", "order-0001");
    assert_key("enter", "order_id");
    assert_eq!((&keys["escape"], &keys["slash"]), (&true.into(), &"search".into()));
    assert_key("plus", "17px");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_timeline_of_2000_events_opens_and_has_less_than_2_mib() {
    let Some(browser) = browser() else { return };
    // The run passes, so no entries are omitted.
    let trace = Trace::of(&shop(1_000).into(), &fault_free()).unwrap();
    assert_eq!((trace.events.len(), trace.messages.len()), (2_000, 2_000));
    let page = html::timeline(&trace);
    assert!(page.len() < 2 << 20, "{} bytes", page.len());
    let seen = inspect(&browser, &page);
    assert_eq!(seen["rows"], 4_000, "{}", seen["heading"]);
    println!("{} KiB, open after {} ms", page.len() >> 10, seen["opened_ms"]);
}

#[test]
fn repeated_entries_are_counted_and_the_finding_is_stated_once() {
    let Some(browser) = browser() else { return };
    let poller = holdover::system("poller", |world| {
        world.client("anna", || async {
            for _ in 0..40 {
                emit("polled");
                tracing::warn!("queue is empty");
                sleep(Duration::from_millis(1)).await;
            }
            for step in ["closing", "flushed", "closed"] {
                emit(step);
            }
            Err("gave up")
        });
        world.client("ben", || async {
            UdpSocket::bind("0.0.0.0:80")
                .await?
                .send_to(b"claim, claim, claim", "anna:80")
                .await
                .map(drop)
        });
    });
    let page = html::timeline(&Trace::of(&poller.into(), &fault_free()).unwrap());
    let text = evaluate(&browser, &page, "document.body.innerText");
    let text = text.as_str().unwrap();
    for entry in [
        "note: Rust hosts",
        "claim (3 times)",
        "polled",
        "polled (40 times",
        "queue is empty (40 times",
        "gave up",
    ] {
        assert_eq!(text.matches(entry).count(), 1, "{entry}: {text}");
    }
}

#[test]
fn the_fault_matrix_fits_the_window() {
    let Some(browser) = browser() else { return };
    let page = html::sweep(&shop(2).sweep().runs(40).run(), &[]);
    // Widen it to the worst case: a full table, with four-digit counts.
    let overflow_px = "(() => {
           const table = document.querySelector('.matrix');
           const cell = table.querySelector('.failed');
           cell.innerHTML = cell.innerHTML.replace(/[0-9]+/g, '8888');
           const row = cell.parentElement;
           const cells = Array.from({ length: 24 }, () => cell.cloneNode(true));
           row.replaceChildren(row.firstChild, ...cells);
           return table.offsetWidth - table.parentElement.clientWidth;
         })()";
    let overflow_px = evaluate(&browser, &page, overflow_px).as_i64().unwrap();
    assert!(overflow_px <= 0, "{overflow_px} px too wide");
}

#[test]
fn a_missing_browser_fails_in_ci_and_is_reported_elsewhere() {
    let mut test = Command::new(env::current_exe().unwrap());
    test.args(["--exact", "the_fault_matrix_fits_the_window"]).env_clear();
    let local = test.output().unwrap();
    assert!(local.status.success() && local.stderr.starts_with(b"SKIPPED"), "{local:?}");
    assert!(!test.env("CI", "true").output().unwrap().status.success());
}

#[test]
#[ignore = "fails on purpose; the next test runs it"]
fn fixture_that_fails() {
    let closed = holdover::system("closed", |world| {
        world.client("anna", || async { Err("it is closed on Sundays") });
    });
    closed.sweep().runs(5).assert_holds();
}

#[test]
fn a_failing_test_writes_its_timeline_to_holdover_html() {
    let directory = tempfile::tempdir().unwrap();
    let output = Command::new(env::current_exe().unwrap())
        .args(["--ignored", "--exact", "fixture_that_fails"])
        .env("HOLDOVER_HTML", directory.path().join("pages"))
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let page = printed.lines().find_map(|line| line.strip_prefix("timeline: "));
    let page = fs::read_to_string(page.unwrap_or_else(|| panic!("{printed}"))).unwrap();
    assert!(page.contains("it is closed on Sundays"));
}

/// A message of the PostgreSQL protocol.
fn message(tag: &[u8], body: &str) -> Vec<u8> {
    [tag, &u32::try_from(body.len() + 4).unwrap().to_be_bytes(), body.as_bytes()].concat()
}

/// A worker that renews its lease 300 times, loses it, and writes anyway.
fn lease_holder() -> Closure {
    holdover::system("lease", |world| {
        world.host("db", || async {
            let (mut worker, _) =
                TcpListener::bind("0.0.0.0:5432").await.unwrap().accept().await.unwrap();
            for count in 0.. {
                let Ok(1..) = worker.read(&mut [0; 256]).await else { return };
                let tag = if count == 301 { "UPDATE 0\0" } else { "UPDATE 1\0" };
                let _ = worker.write_all(&[message(b"C", tag), message(b"Z", "I")].concat()).await;
            }
        });
        world.client("worker", || async {
            let mut db = TcpStream::connect("db:5432").await?;
            let renewal = message(b"Q", "UPDATE jobs SET lease = now() WHERE owner = 'anna'\0");
            let write =
                message(b"Q", "UPDATE jobs SET result = '</script>', cents = 4711 WHERE a < b\0");
            let renewals = std::iter::repeat_n(renewal, 301);
            for request in [message(b"", "\0\x03\0\0\0")].into_iter().chain(renewals).chain([write])
            {
                db.write_all(&request).await?;
                assert!(db.read(&mut [0; 256]).await? > 0);
            }
            Err::<(), _>(io::Error::other("wrote without a lease"))
        });
    })
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_conversation_folds_its_polls_and_shows_a_statement_on_selection() {
    let Some(browser) = browser() else { return };
    let page = html::timeline(&Trace::of(&lease_holder().into(), &fault_free()).unwrap());
    assert!(!page.contains("anna") && !page.contains("4711"));
    let seen = evaluate(
        &browser,
        &page,
        r#"(() => {
            const rows = [...document.querySelectorAll("tr.message")];
            rows.at(-2).click();
            const texts = (all) => [...all].map((one) => one.textContent.replace("<", "less than"));
            return {
                rows: texts(rows.map((row) => row.querySelector(".what"))),
                card: texts(document.querySelectorAll("aside dd")).at(-1),
                note: texts(document.querySelectorAll(".note")).at(-1),
            };
        })()"#,
    );
    let rows: Vec<_> =
        seen["rows"].as_array().unwrap().iter().map(|row| row.as_str().unwrap()).collect();
    assert!(rows[0].starts_with("→ db: UPDATE jobs SET lease (300 times in "), "{seen}");
    let expected = [
        "→ worker: response to UPDATE jobs SET lease: UPDATE 1",
        "→ db: UPDATE jobs SET lease",
        "→ worker: response to UPDATE jobs SET lease: UPDATE 0",
        "→ db: UPDATE jobs SET result, cents",
        "→ worker: response to UPDATE jobs SET result, cents: UPDATE 1",
    ];
    assert_eq!(rows[1..], expected);
    assert_eq!(seen["card"], "UPDATE jobs SET result = ?, cents = ? WHERE a less than b");
    assert_eq!(seen["note"], "note: 501 repeated messages are omitted; the JSON trace has them");
}
