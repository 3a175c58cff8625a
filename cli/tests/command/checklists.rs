//! The takeover and identity checklists on small Rust systems. Each bug has a correct twin.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use holdover::accept::{Checklist, Review, Status};
use holdover::fault::ProxyFaultKind;
use holdover::net::{TcpListener, TcpStream};
use holdover::report::accept::Saved;
use holdover::report::checklist::{markdown, terminal};
use holdover::stand_in::{Fence, Idempotency, Route, StandIn};
use holdover::system::{Closure, Environment};
use holdover::time::{sleep, timeout};
use holdover::world::{HostOptions, since_start};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const SECOND: Duration = Duration::from_secs(1);
const OPTIONS: HostOptions = HostOptions { plain_timers: false };

/// Makes one attempt, and returns the status and the body.
async fn call(host: &str, request: &str, body: &Value) -> Option<(u16, Value)> {
    let exchange = async {
        let mut stream = TcpStream::connect((host, 80)).await.ok()?;
        let length = body.to_string().len();
        let bytes = format!("{request} HTTP/1.0\r\nContent-Length: {length}\r\n\r\n{body}");
        stream.write_all(bytes.as_bytes()).await.ok()?;
        let mut text = String::new();
        stream.read_to_string(&mut text).await.ok()?;
        let (head, body) = text.split_once("\r\n\r\n")?;
        Some((head.split(' ').nth(1)?.parse().ok()?, serde_json::from_str(body).ok()?))
    };
    timeout(2 * SECOND, exchange).await.ok().flatten()
}

/// Retries until there is a response other than 409.
async fn insist(host: &str, request: &str, body: Value) -> (u16, Value) {
    loop {
        match call(host, request, &body).await {
            Some(response) if response.0 != 409 => return response,
            _ => sleep(SECOND).await,
        }
    }
}

async fn serve<F: Future<Output = (u16, Value)>>(
    handle: impl Fn(String, Value) -> F + Clone + 'static,
) {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    while let Ok((mut stream, _)) = listener.accept().await {
        let handle = handle.clone();
        tokio::task::spawn_local(async move {
            let mut bytes = [0; 512];
            let length = stream.read(&mut bytes).await.ok()?;
            let (head, body) = str::from_utf8(&bytes[..length]).ok()?.split_once("\r\n\r\n")?;
            let (status, body) = handle(head.split(' ').nth(1)?.into(), body.parse().ok()?).await;
            let length = body.to_string().len();
            let response = format!("HTTP/1.0 {status} X\r\nContent-Length: {length}\r\n\r\n{body}");
            stream.write_all(response.as_bytes()).await.ok()
        });
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Design {
    Unfenced,
    /// The destination learns an epoch only from a write.
    HighestSeen,
    Fenced,
    /// Like `Fenced`, but the queue keeps its epoch in memory.
    Forgetful,
    /// Like `Fenced`, with one worker and a lease that never expires.
    Irreplaceable,
    /// Like `Fenced`, but a worker whose write fails tries the next epoch.
    Stealing,
}

#[derive(Default)]
struct Queue {
    jobs: Vec<Value>,
    epoch: u64,
    leased_until: Duration,
}

impl Queue {
    fn handle(&mut self, path: &str, body: Value, lease: Duration) -> Value {
        let now = since_start().unwrap();
        match path {
            "/jobs" => self.jobs.push(body),
            "/claim" if !self.jobs.is_empty() && self.leased_until <= now => {
                self.epoch += 1;
                self.leased_until = now + lease;
                return json!({ "epoch": self.epoch, "upstream": self.jobs[0]["upstream"] });
            }
            "/finish"
                if body["epoch"] == self.epoch
                    && self.jobs.first().is_some_and(|job| job["upstream"] == body["upstream"]) =>
            {
                self.jobs.remove(0);
                self.leased_until = now;
            }
            _ => {}
        }
        json!({})
    }
}

async fn work(design: Design) -> Option<()> {
    let (_, job) = call("queue", "POST /claim", &json!({})).await?;
    let epoch = job.get("epoch")?;
    if !matches!(design, Design::Unfenced | Design::HighestSeen) {
        call("api", "PUT /fences/checkout", &json!({ "epoch": epoch })).await?;
    }
    let status = call("api", "PUT /rules/checkout", &job).await.map(|(status, _)| status);
    if status != Some(200) && design == Design::Stealing {
        let stolen = json!({ "epoch": epoch.as_u64()? + 1, "upstream": job["upstream"] });
        call("api", "PUT /rules/checkout", &stolen).await?;
    }
    if status == Some(200) {
        call("queue", "POST /finish", &job).await?;
    }
    Some(())
}

fn routing(design: Design) -> Closure {
    let fenced = |request| {
        Route::new(request).unwrap().fence(Fence::new("epoch").by("${path.rule}")).unwrap()
    };
    let mut api = StandIn::new("api");
    if design != Design::Unfenced {
        api = api.route(fenced("PUT /rules/{rule}")).route(fenced("PUT /fences/{rule}"));
    }
    let (workers, lease) = if design == Design::Irreplaceable { (1, 9_999) } else { (2, 5) };
    let system = holdover::system("routing", move |world| {
        let durable = Rc::<RefCell<Queue>>::default();
        world.host_with("queue", OPTIONS, move || {
            let queue = Rc::clone(&durable);
            if design == Design::Forgetful {
                queue.borrow_mut().epoch = 0;
            }
            serve(move |path, body| {
                std::future::ready((200, queue.borrow_mut().handle(&path, body, lease * SECOND)))
            })
        });
        for number in 1..=workers {
            world.host_with(&format!("worker-{number}"), OPTIONS, move || async move {
                loop {
                    sleep(2 * SECOND).await;
                    work(design).await;
                }
            });
        }
        world.client_with("user", OPTIONS, || async {
            for upstream in ["blue", "green"] {
                insist("queue", "POST /jobs", json!({ "upstream": upstream })).await;
            }
        });
    });
    system.stand_in(api).environment(Environment::default().longest_fault(12 * SECOND))
}

/// `expected` has a letter for each row: `p` passes, `F` fails and `-` is not exercised.
#[track_caller]
fn assert_rows(checklist: Checklist, system: Closure, expected: &str) -> Review {
    let review = checklist.of(system).run().unwrap();
    let letters = review.table.rows.iter().map(|row| match row.status {
        Status::Pass => 'p',
        Status::Fail => 'F',
        Status::NotExercised => '-',
    });
    let report = terminal(&review, &Saved::new());
    assert_eq!(letters.collect::<String>(), expected, "{report}");
    assert_eq!(review.is_accepted(), expected.chars().all(|letter| letter == 'p'), "{report}");
    review
}

#[test]
fn a_takeover_passes_only_if_the_fence_advances_first() {
    assert_rows(Checklist::Takeover, routing(Design::Fenced), "pppppp");
    assert_rows(Checklist::Takeover, routing(Design::HighestSeen), "pFFppp");
    let unfenced = assert_rows(Checklist::Takeover, routing(Design::Unfenced), "pFFFFF");
    assert!(unfenced.table.findings[0].1.explanation().contains("`Route::fence`"));
}

#[test]
fn a_refused_worker_may_not_get_its_write_through_with_another_epoch() {
    let review = Checklist::Takeover.of(routing(Design::Stealing)).run().unwrap();
    let report = terminal(&review, &Saved::new());
    assert!(
        !review.is_accepted()
            && review.observations.iter().any(|one| one.summary.contains("without a new claim")),
        "{report}"
    );
}

#[test]
fn an_epoch_must_survive_a_restart() {
    let review = assert_rows(Checklist::Takeover, routing(Design::Forgetful), "ppppFp");
    assert!(markdown(&review, &Saved::new()).contains("without a higher epoch"));
    let example = review.table.rows[4].example.clone().unwrap().saved;
    let digest = example.expected.digest.clone();
    let replayed = holdover::sweep::replay(&routing(Design::Forgetful).into(), example).unwrap();
    assert_eq!(hex::encode(replayed.run.digest), digest);
}

#[test]
fn a_row_without_a_takeover_says_what_would_exercise_it() {
    let review = assert_rows(Checklist::Takeover, routing(Design::Irreplaceable), "p----p");
    assert!(review.observations[2].summary.contains("Add a second worker"));
}

#[test]
fn a_sweep_reaches_background_jobs() {
    let failure = routing(Design::Unfenced).sweep().runs(400).first_failure().unwrap();
    assert_eq!(failure.finding.class(), "no-stale-overwrite");
}

#[derive(Clone, Copy, PartialEq)]
enum Ids {
    /// The server stores the client's id with its payload, and passes it on.
    Bound,
    /// It passes the id on unchecked.
    Unbound,
    /// It makes a new one from the millisecond.
    Clock,
}

fn payments(ids: Ids) -> Closure {
    let system = holdover::system("payments", move |world| {
        let durable = Rc::<RefCell<BTreeMap<String, Value>>>::default();
        world.host_with("server", OPTIONS, move || {
            let ledger = Rc::clone(&durable);
            serve(move |_, mut body: Value| {
                if ids == Ids::Clock {
                    body["operation_id"] =
                        format!("run-{}", since_start().unwrap().as_millis()).into();
                }
                let id = body["operation_id"].to_string();
                let is_changed = *ledger.borrow_mut().entry(id).or_insert(body.clone()) != body;
                async move {
                    if is_changed && ids == Ids::Bound {
                        return (422, json!({}));
                    }
                    holdover::fs::File::create("journal").unwrap().sync_all().unwrap();
                    insist("api", "POST /charges", body).await
                }
            })
        });
        world.client_with("user", OPTIONS, || async {
            let pay = |id, order| {
                insist("server", "POST /pay", json!({ "operation_id": id, "order": order }))
            };
            tokio::join!(pay("first", "mug"), pay("second", "pen"));
            pay("first", "hat").await;
        });
    });
    let api = StandIn::new("api").idempotency(Idempotency::field("operation_id"));
    system.stand_in(api)
}

#[test]
fn an_id_must_name_one_intent_and_an_intent_have_one_id() {
    assert_rows(Checklist::Identity, payments(Ids::Bound), "pppp");
    for (ids, failing) in [(Ids::Unbound, &[2][..]), (Ids::Clock, &[0, 1, 3])] {
        let review = Checklist::Identity.of(payments(ids)).run().unwrap();
        let report = terminal(&review, &Saved::new());
        assert!(
            failing.iter().all(|row| review.table.rows[*row].status == Status::Fail),
            "{report}"
        );
    }
}

/// The server accepts a payment once the ledger has it, and a worker dispatches it.
fn queued_payments(is_durable: bool) -> Closure {
    let system = holdover::system("payments", move |world| {
        let durable = Rc::<RefCell<Vec<Value>>>::default();
        world.host_with("ledger", OPTIONS, move || {
            let open = if is_durable { Rc::clone(&durable) } else { Rc::default() };
            serve(move |path, body: Value| {
                let mut open = open.borrow_mut();
                match &*path {
                    "/operations" => open.push(body),
                    "/done" => open.retain(|operation| *operation != body),
                    _ => {}
                }
                std::future::ready((200, open.first().cloned().unwrap_or_default()))
            })
        });
        world.host_with("server", OPTIONS, || {
            serve(|_, body| async {
                holdover::fs::File::create("journal").unwrap().sync_all().unwrap();
                insist("ledger", "POST /operations", body).await
            })
        });
        world.host_with("worker", OPTIONS, || async {
            loop {
                sleep(SECOND).await;
                let (_, operation) = insist("ledger", "GET /next", json!({})).await;
                if !operation.is_null() {
                    insist("api", "POST /charges", operation.clone()).await;
                    insist("ledger", "POST /done", operation).await;
                }
            }
        });
        world.client_with("user", OPTIONS, || async {
            insist("server", "POST /pay", json!({ "operation_id": "payment-1", "order": "mug" }))
                .await;
        });
    });
    system.stand_in(StandIn::new("api").idempotency(Idempotency::field("operation_id")))
}

#[test]
fn an_accepted_operation_must_survive_a_restart_of_its_ledger() {
    for (is_durable, status, ending) in
        [(true, Status::Pass, "was dispatched afterwards."), (false, Status::Fail, "and was lost.")]
    {
        let review = Checklist::Identity.of(queued_payments(is_durable)).run().unwrap();
        let report = terminal(&review, &Saved::new());
        let summary = &review.observations[3].summary;
        assert_eq!(review.table.rows[3].status, status, "{report}");
        assert!(
            summary.starts_with("ledger and worker crashed") && summary.ends_with(ending),
            "{report}"
        );
    }
}

#[test]
fn a_copy_of_a_request_needs_no_setting_but_respects_an_exclusion() {
    let review = assert_rows(Checklist::Identity, payments(Ids::Bound), "pppp");
    let example = review.table.rows[1].example.clone().unwrap().saved;
    assert!(
        holdover::sweep::replay(&payments(Ids::Bound).into(), example).unwrap().has_same_digest()
    );

    let faults = Environment::default().without_proxy_faults([ProxyFaultKind::ConcurrentRequest]);
    let review = assert_rows(Checklist::Identity, payments(Ids::Bound).environment(faults), "p-pp");
    assert!(review.observations[1].summary.contains("faults exclude concurrent-request"));
}

#[test]
fn clients_that_take_their_ids_from_the_clock_collide_whatever_their_stagger() {
    for starts_ms in [[0, 1], [0, 7_000], [300, 305]] {
        let system = holdover::system("payments", move |world| {
            world.host_with("server", OPTIONS, || {
                serve(|_, body| insist("api", "POST /charges", body))
            });
            for (order, start_ms) in ["mug", "pen"].into_iter().zip(starts_ms) {
                world.client_with(order, OPTIONS, move || async move {
                    sleep(Duration::from_millis(start_ms)).await;
                    let id = format!("run-{}", since_start().unwrap().as_millis());
                    insist("server", "POST /pay", json!({ "operation_id": id, "order": order }))
                        .await;
                });
            }
        });
        let api = StandIn::new("api").idempotency(Idempotency::field("operation_id"));
        let review = Checklist::Identity.of(system.stand_in(api)).run().unwrap();
        let report = terminal(&review, &Saved::new());
        assert!(
            review.observations[0].summary.contains("are both sent with the id"),
            "{starts_ms:?}: {report}"
        );
    }
}
