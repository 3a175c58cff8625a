//! The stand-ins' default rules on small Rust systems. Each bug has a correct twin.

use std::time::Duration;

use holdover::fault::FaultKind;
use holdover::net::{TcpListener, TcpStream};
use holdover::stand_in::{Idempotency, StandIn};
use holdover::system::{Closure, Environment};
use holdover::time::{sleep, timeout, unix_now};
use holdover::world::{HostOptions, World, random};
use holdover_engine::random::between;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const SECOND: Duration = Duration::from_secs(1);
const OPTIONS: HostOptions = HostOptions { plain_timers: false };
const RUNS: u64 = 150;

/// Makes one attempt. An empty `key` is none.
async fn attempt(host: &str, request: &str, key: &str, body: &Value) -> Option<Value> {
    let length = body.to_string().len();
    let exchange = async {
        let (mut stream, mut text) = (TcpStream::connect((host, 80)).await.ok()?, String::new());
        let bytes =
            format!("{request} HTTP/1.0\r\nKey: {key}\r\nContent-Length: {length}\r\n\r\n{body}");
        stream.write_all(bytes.as_bytes()).await.ok()?;
        stream.read_to_string(&mut text).await.ok()?;
        serde_json::from_str(text.split_once("\r\n\r\n")?.1)
            .ok()
            .filter(|_| !text.contains(" 409 "))
    };
    let response = timeout(SECOND, exchange).await.ok().flatten();
    if response.is_none() {
        sleep(SECOND).await;
    }
    response
}

/// Retries with the body for each attempt's number.
async fn send(request: &str, key: &str, mut body: impl FnMut(u32) -> Value) -> Value {
    let mut number = 0;
    loop {
        number += 1;
        if let Some(response) = attempt("api", request, key, &body(number)).await {
            return response;
        }
    }
}

fn ids(label: &str) -> impl FnMut() -> String + use<> {
    let mut source = random(label);
    move || format!("a1{:x}", between(&mut source, 1 << 50, 1 << 60))
}

fn system(build: impl Fn(&mut World) + Send + Sync + 'static) -> Closure {
    let api = StandIn::new("api").idempotency(Idempotency::header("Key"));
    holdover::system("shop", build).stand_in(api)
}

fn client<F: Future<Output = ()> + 'static>(
    work: impl Fn() -> F + Copy + Send + Sync + 'static,
) -> Closure {
    system(move |world| world.client_with("buyer", OPTIONS, work))
}

#[track_caller]
fn breaks(system: Closure, rule: &str) -> String {
    let finding = system.sweep().runs(RUNS).first_failure().expect("a failure").finding;
    assert_eq!(finding.class(), rule, "{}", finding.explanation());
    finding.explanation()
}

#[track_caller]
fn holds(system: Closure) {
    let outcome = system.sweep().runs(RUNS).run();
    assert!(outcome.holds(), "{:?}", outcome.failures.first());
}

/// A refund breaks no rule, but only a review can accept it.
fn leaves_refund_to_review(system: Closure) {
    let outcome = system.sweep().runs(RUNS).run();
    let summary = holdover::report::terminal::summary(&outcome);
    assert!(outcome.found_nothing() && summary.contains("\nUNDECIDED "), "{summary}");
    assert!(summary.contains("POST /refunds  request that only faults cause"), "{summary}");
}

fn key(is_fixed: bool, number: u64) -> String {
    if is_fixed { format!("order-{number}") } else { String::new() }
}

#[test]
fn two_equal_purchases_pass_and_a_third_charge_fails() {
    let shop = |is_fixed| {
        client(move || async move {
            for order in 0..2 {
                send("POST /charges", &key(is_fixed, order), |_| json!({ "amount": 5 })).await;
            }
        })
    };
    assert!(breaks(shop(false), "effect-once").contains("Send a stable key in the header `Key`"));
    holds(shop(true));
}

#[test]
fn a_time_and_a_nonce_are_not_part_of_an_intent() {
    let shop = |is_fixed| {
        client(move || async move {
            let mut nonce = ids("nonce");
            let body = |_| json!({ "at": unix_now().unix_ns / 1_000_000, "text": format!("Paid, {}", nonce()) });
            send("POST /charges", &key(is_fixed, 1), body).await;
        })
    };
    breaks(shop(false), "effect-once");
    holds(shop(true));
}

#[test]
fn the_number_of_an_attempt_does_not_hide_a_duplicate() {
    let shop = client(|| async {
        drop(send("POST /charges", "", |number| json!({ "try": number })).await);
    });
    breaks(shop, "effect-once");
}

#[test]
fn a_missing_order_does_not_hide_another_ones_duplicate() {
    let shop = client(|| async {
        let mut id = ids("order");
        let first = json!({ "order": id() });
        let has_failed = attempt("api", "POST /charges", "", &first).await.is_none();
        let second = if has_failed { first } else { json!({ "order": id() }) };
        attempt("api", "POST /charges", "", &second).await;
    });
    breaks(shop, "effect-once");
}

#[test]
fn a_random_workload_is_checked_for_equal_requests() {
    let shop = |is_fixed| {
        client(move || async move {
            for order in 0..between(&mut random("orders"), 1, 9) {
                send("POST /charges", &key(is_fixed, order), |_| json!({ "order": order })).await;
            }
        })
    };
    breaks(shop(false), "effect-once");
    holds(shop(true));
}

#[test]
fn only_a_full_refund_compensates() {
    let shop = |refund: u32| {
        client(move || async move {
            send("POST /charges", "", |_| json!({ "amount": 5 })).await;
            // No request is under way after this.
            sleep(50 * SECOND).await;
            let all = send("GET /charges", "", |_| json!({})).await;
            for extra in &all["data"].as_array().unwrap()[1..] {
                let body = |_| json!({ "charge": extra["id"], "amount": refund });
                send("POST /refunds", extra["id"].as_str().unwrap(), body).await;
            }
        })
    };
    breaks(shop(2), "effect-once");
    leaves_refund_to_review(shop(5).environment(Environment::default().longest_fault(5 * SECOND)));
}

#[test]
fn a_refund_may_name_the_order_but_only_once() {
    let shop = |order: u32, refunds: u32| {
        let shop = client(move || async move {
            if attempt("api", "POST /charges", "a", &json!({ "order": 7 })).await.is_none() {
                send("POST /charges", "a", |_| json!({ "order": 7 })).await;
                for refund in 0..refunds {
                    send("POST /refunds", &refund.to_string(), |_| json!({ "order": order })).await;
                }
                send("POST /charges", "b", |_| json!({ "order": 7 })).await;
            }
        });
        shop.environment(Environment::default().only([FaultKind::LoseResponse]))
    };
    assert!(breaks(shop(8, 1), "effect-once").starts_with("`POST /charges`"));
    assert!(breaks(shop(7, 2), "effect-once").starts_with("`POST /refunds`"));
    leaves_refund_to_review(shop(7, 1));
}

#[test]
fn a_put_is_repeated_only_under_another_path() {
    let shop = |is_fixed: bool| {
        client(move || async move {
            let mut id = ids("file");
            let mut name = id();
            while attempt("api", &format!("PUT /files/{name}"), "", &json!({})).await.is_none() {
                name = if is_fixed { name } else { id() };
            }
        })
    };
    assert!(breaks(shop(false), "effect-once").contains("the same path"));
    holds(shop(true));
}

#[test]
fn a_heartbeat_is_neither_a_failure_nor_evidence() {
    let shop = system(|world| {
        world.host_with("monitor", OPTIONS, || async {
            loop {
                attempt("api", "POST /beats", "", &json!({})).await;
                sleep(10 * SECOND).await;
            }
        });
        world.client_with("buyer", OPTIONS, || async { sleep(SECOND).await });
    });
    let outcome = shop.sweep().runs(40).run();
    assert!(outcome.found_nothing() && outcome.is_silent() && !outcome.holds());
}

#[test]
fn orders_that_differ_only_in_their_ids_must_not_share_a_key() {
    let shop = |is_fixed: bool| {
        system(move |world| {
            for (name, delay) in [("ann", SECOND / 10), ("bob", SECOND * 13 / 10)] {
                world.client_with(name, OPTIONS, move || async move {
                    sleep(delay).await;
                    send("GET /prices", "", |_| json!({})).await;
                    let (order, second) = (ids("order")(), unix_now().unix_ns / 1_000_000_000);
                    let key = if is_fixed { order.clone() } else { second.to_string() };
                    send("POST /charges", &key, |_| json!({ "order": order })).await;
                });
            }
        })
    };
    breaks(shop(false), "one-intent-per-key");
    holds(shop(true));
}

/// Accepts a change, and writes it in the background. `is_opaque` hides its value from the rule.
async fn adapter(is_opaque: bool) {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    while let Ok((mut stream, _)) = listener.accept().await {
        tokio::task::spawn_local(async move {
            let mut text = String::new();
            while !text.ends_with('}') {
                text.push(stream.read_u8().await.ok()?.into());
            }
            stream.write_all(b"HTTP/1.0 202 \r\nContent-Length: 2\r\n\r\n{}").await.ok()?;
            drop(stream);
            let target = text.rsplit('"').nth(1)?;
            let rule =
                if is_opaque { json!({ "on": target == "blue" }) } else { json!({ "to": target }) };
            attempt("api", "PUT /rules/staging", "", &rule).await
        });
    }
}

fn two_writers(server: &'static str, is_opaque: bool, environment: Environment) -> Closure {
    let writers = holdover::system("shop", move |world| {
        world.host_with("adapter", OPTIONS, move || adapter(is_opaque));
        for (name, target, delay) in
            [("ann", "blue", SECOND / 10), ("bob", "green", SECOND * 3 / 2)]
        {
            world.client_with(name, OPTIONS, move || async move {
                sleep(delay).await;
                attempt(server, "PUT /rules/staging", "", &json!({ "to": target })).await;
                sleep(3 * SECOND).await;
            });
        }
    });
    // The adapter makes one attempt, so it also loses writes.
    writers.stand_in(StandIn::new("api").work_finishes(false)).environment(environment)
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_overwrite_is_stale_only_if_it_was_accepted_first() {
    holds(two_writers("api", false, Environment::default()));
    for is_opaque in [false, true] {
        breaks(two_writers("adapter", is_opaque, Environment::default()), "no-stale-overwrite");
        let pauses = [FaultKind::Freeze];
        let late_clients =
            Environment::default().only(pauses).never("adapter", pauses).never("api", pauses);
        holds(two_writers("adapter", is_opaque, late_clients));
    }
}

#[test]
fn a_late_attempt_is_stale_only_for_the_same_field() {
    let shop = |field: &'static str| {
        client(move || async move {
            send("POST /orders", "a", |_| json!({})).await;
            send("PATCH /orders/7", "", |_| json!({ "status": "packed" })).await;
            send("PATCH /orders/7", "", |_| json!({ field: "sent" })).await;
            sleep(10 * SECOND).await;
        })
    };
    assert!(breaks(shop("status"), "no-stale-overwrite").contains("If-Match"));
    holds(shop("mail"));
}

/// Acknowledges an order, and then charges it until that has worked or `attempts` are used up.
async fn biller(attempts: u32) {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    while let Ok((mut stream, _)) = listener.accept().await {
        while stream.read_u8().await.is_ok_and(|byte| byte != b'}') {}
        drop(stream.write_all(b"HTTP/1.0 202 \r\nContent-Length: 2\r\n\r\n{}").await);
        drop(stream);
        for _ in 0..attempts {
            if attempt("api", "POST /charges", "order-7", &json!({})).await.is_some() {
                break;
            }
        }
    }
}

#[test]
fn a_lost_charge_breaks_work_finishes_unless_that_is_off() {
    let shop = |attempts: u32, is_checked: bool| {
        let api = StandIn::new("api").idempotency(Idempotency::header("Key"));
        let shop = holdover::system("shop", move |world| {
            world.host_with("biller", OPTIONS, move || biller(attempts));
            world.client_with("buyer", OPTIONS, || async {
                sleep(SECOND).await;
                attempt("biller", "POST /orders", "", &json!({})).await;
                sleep(SECOND).await;
            });
        });
        let losses = Environment::default().only([FaultKind::LoseRequest]);
        shop.stand_in(if is_checked { api } else { api.work_finishes(false) }).environment(losses)
    };
    assert!(breaks(shop(1, true), "work-finishes").contains("its job must be stored"));
    holds(shop(u32::MAX, true));
    holds(shop(1, false));
}

#[test]
fn faults_reach_a_charge_after_the_clients_unless_that_is_off() {
    let shop = || {
        let shop = system(|world| {
            world.host_with("biller", OPTIONS, || async {
                sleep(20 * SECOND).await;
                send("POST /charges", "", |_| json!({})).await;
                std::future::pending::<()>().await;
            });
            world.client_with("buyer", OPTIONS, || sleep(SECOND));
        });
        shop.environment(Environment::default().only([FaultKind::LoseResponse]))
    };
    breaks(shop(), "effect-once");
    assert!(shop().without_background_jobs().sweep().runs(RUNS).first_failure().is_none());
}

#[test]
fn a_late_retry_finishes_the_work_or_repeats_it() {
    let shop = |key: &'static str, lost: FaultKind| {
        let shop = system(move |world| {
            world.host_with("biller", OPTIONS, move || async move {
                while attempt("api", "POST /charges", key, &json!({})).await.is_none() {
                    sleep(3_600 * SECOND).await;
                }
                std::future::pending::<()>().await;
            });
            world.client_with("buyer", OPTIONS, || sleep(SECOND));
        });
        shop.environment(Environment::default().only([lost]))
    };
    holds(shop("order-7", FaultKind::LoseRequest));
    holds(shop("order-7", FaultKind::LoseResponse));
    breaks(shop("", FaultKind::LoseResponse), "effect-once");
}

#[test]
fn a_repeated_addition_breaks_same_data() {
    let shop = |is_fixed: bool| {
        let shop = holdover::system("shop", move |world| {
            world.client_with("buyer", OPTIONS, move || async move {
                let mut cents = None;
                loop {
                    let account = send("GET /accounts/7", "", |_| json!({})).await;
                    if !is_fixed || cents.is_none() {
                        cents = Some(account["cents"].as_u64().unwrap_or(0) + 100);
                    }
                    let body = json!({ "cents": cents });
                    if attempt("api", "PUT /accounts/7", "", &body).await.is_some() {
                        break;
                    }
                }
            });
        });
        shop.stand_in(StandIn::new("api"))
    };
    assert!(
        breaks(shop(false), "same-data").contains("ends with `cents=200`, but with `cents=100`")
    );
    holds(shop(true));
}
