//! The checklists on gRPC services whose workers, `east` and `west`, take their leases from Redis.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use holdover::accept::{Checklist, Review, Status};
use holdover::fault::FaultKind;
use holdover::net::{TcpListener, TcpStream};
use holdover::report::accept::Saved;
use holdover::report::checklist::terminal;
use holdover::system::{Closure, Environment};
use holdover::time::{sleep, timeout};
use holdover::world::{HostOptions, since_start};
use hyper::body::Bytes;
use hyper::{HeaderMap, Request, Response};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::task::spawn_local;

const SECOND: Duration = Duration::from_secs(1);
const OPTIONS: HostOptions = HostOptions { plain_timers: false };
const FAILED_PRECONDITION: u16 = 9;

#[derive(Clone, Copy, PartialEq)]
enum Bug {
    None,
    Unfenced,
    /// A correct system, which logs its takeovers at the wrong level.
    VerboseReceipt,
    /// The destination learns a term only from a write.
    HighestSeen,
    /// Redis saves nothing.
    VolatileTerms,
    TimestampIds,
}

/// The fields of a message, which are all short strings.
type Message = Vec<String>;

fn encode(message: &[impl AsRef<str>]) -> Bytes {
    let mut bytes = vec![0; 5];
    for (number, field) in (1..).zip(message.iter().map(AsRef::as_ref)) {
        bytes.extend([number * 8 + 2, u8::try_from(field.len()).unwrap()]);
        bytes.extend(field.bytes());
    }
    bytes[4] = u8::try_from(bytes.len() - 5).unwrap();
    bytes.into()
}

fn decode(bytes: &[u8]) -> Message {
    let mut rest = &bytes[5..];
    let mut message = Vec::new();
    while let Some(&[_, length]) = rest.split_off(..2) {
        message
            .push(String::from_utf8_lossy(rest.split_off(..usize::from(length)).unwrap()).into());
    }
    message
}

/// Returns `None` after an error, or after a second. A call that times out is cancelled.
async fn call(host: &str, method: &str, message: &[&str]) -> Option<Message> {
    let exchange = async {
        let stream = TcpStream::connect((host, 80)).await.ok()?;
        let (mut sender, connection) = h2::client::handshake(stream).await.ok()?;
        spawn_local(connection);
        let head = Request::post(format!("http://{host}/dns.Zones/{method}"))
            .header("content-type", "application/grpc");
        let (response, mut upload) = sender.send_request(head.body(()).unwrap(), false).ok()?;
        upload.send_data(encode(message), true).ok()?;
        let mut body = response.await.ok()?.into_body();
        let reply = decode(&body.data().await?.ok()?);
        (body.trailers().await.ok()??["grpc-status"] == "0").then_some(reply)
    };
    timeout(SECOND, exchange).await.ok()?
}

async fn serve(handle: impl FnMut(&str, Message) -> Option<Message> + 'static) {
    let handle = Rc::new(RefCell::new(handle));
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    while let Ok((stream, _)) = listener.accept().await {
        let handle = Rc::clone(&handle);
        spawn_local(async move {
            let mut connection = h2::server::handshake(stream).await.ok()?;
            let (mut request, mut responder) = connection.accept().await?.ok()?;
            spawn_local(async move { connection.accept().await });
            let message = decode(&request.body_mut().data().await?.ok()?);
            let head = Response::builder().header("content-type", "application/grpc");
            let mut body = responder.send_response(head.body(()).unwrap(), false).ok()?;
            let reply = handle.borrow_mut()(request.uri().path().rsplit('/').next()?, message);
            let mut trailers = HeaderMap::new();
            trailers.insert(
                "grpc-status",
                if reply.is_some() { 0 } else { FAILED_PRECONDITION }.into(),
            );
            body.send_data(encode(&reply.unwrap_or_default()), false).ok()?;
            body.send_trailers(trailers).ok()
        });
    }
}

async fn redis(command: &str) -> Option<String> {
    let exchange = async {
        let mut stream = TcpStream::connect("redis:6379").await.ok()?;
        let words: Vec<_> =
            command.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
        stream
            .write_all(format!("*{}\r\n{}", words.len(), words.concat()).as_bytes())
            .await
            .ok()?;
        let mut reply = String::new();
        stream.read_to_string(&mut reply).await.ok()?;
        Some(reply.strip_prefix(['+', ':'])?.trim().to_owned())
    };
    timeout(SECOND, exchange).await.ok()?
}

/// Serves `INCR` and `SET NX EX`. The number of a key is its count or the second of its expiry.
async fn serve_redis(keys: Rc<RefCell<BTreeMap<String, u64>>>) {
    let listener = TcpListener::bind("0.0.0.0:6379").await.unwrap();
    while let Ok((mut stream, _)) = listener.accept().await {
        let keys = Rc::clone(&keys);
        spawn_local(async move {
            let mut bytes = [0; 256];
            let length = stream.read(&mut bytes).await.ok()?;
            let words: Vec<_> = str::from_utf8(&bytes[..length]).ok()?.lines().step_by(2).collect();
            let key = (*words.get(2)?).to_owned();
            let old = keys.borrow().get(&key).copied().unwrap_or(0);
            let now_s = since_start()?.as_secs();
            let (new, reply) = match words[1] {
                "INCR" => (old + 1, format!(":{}\r\n", old + 1)),
                _ if old > now_s => (old, "$-1\r\n".into()),
                _ => (now_s + words[6].parse::<u64>().ok()?, "+OK\r\n".into()),
            };
            keys.borrow_mut().insert(key, new);
            stream.write_all(reply.as_bytes()).await.ok()
        });
    }
}

fn sync() {
    holdover::fs::File::create("journal").unwrap().sync_all().unwrap();
}

async fn intake(bug: Bug) {
    let mut ids = BTreeMap::<Message, String>::new();
    let mut open = BTreeMap::<String, Message>::new();
    serve(move |method, message| match method {
        "Submit" => {
            let number = if bug == Bug::TimestampIds {
                since_start()?.as_millis()
            } else {
                ids.len() as u128
            };
            let id = ids.entry(message.clone()).or_insert_with(|| {
                let id = format!("change-{number}");
                open.entry(id.clone()).or_insert([vec![id.clone()], message].concat());
                sync();
                id
            });
            Some(vec![id.clone()])
        }
        "Next" => Some(open.values().next().cloned().unwrap_or_default()),
        _ => open.remove(&message[0]),
    })
    .await;
}

async fn zones(bug: Bug, has_receipts: bool) {
    let mut terms = BTreeMap::<String, u64>::new();
    let mut applied = Vec::new();
    serve(move |method, message| {
        let resource = &message[0];
        let epoch: u64 = message[1].parse().ok()?;
        let term = terms.entry(resource.clone()).or_default();
        *term = epoch.max(*term);
        let is_admitted = epoch == *term || bug == Bug::Unfenced;
        if let ("Publish", [_, _, address, operation_id, worker]) = (method, &message[..]) {
            let is_new = is_admitted && !applied.contains(operation_id);
            if is_new {
                applied.push(operation_id.clone());
                sync();
            }
            let intent_hash = format!("sha256:{:0>64}", hex::encode(address));
            if has_receipts && is_admitted {
                let kind = if is_new { "effect-committed" } else { "effect-replayed" };
                tracing::info!(target: "holdover", operation_id, intent_hash, resource, worker, epoch, version_before = 0, version_after = 1, "{kind}");
            } else if has_receipts {
                tracing::info!(target: "holdover", operation_id, intent_hash, resource, worker, epoch, reason = "stale-epoch", version = 0, "effect-rejected");
            }
        }
        is_admitted.then(Vec::new)
    })
    .await;
}

async fn work(bug: Bug, has_receipts: bool, worker: &str) -> Option<Message> {
    let [id, zone, address] = &call("intake", "Next", &[]).await?[..] else { return None };
    redis(&format!("SET owner:{zone} {worker} NX EX 5")).await?;
    let term = redis(&format!("INCR term:{zone}")).await?;
    if has_receipts {
        let epoch: u64 = term.parse().ok()?;
        tracing::info!(target: "holdover", resource = zone, worker, epoch, "lease-granted");
    }
    if bug != Bug::HighestSeen {
        call("zones", "Adopt", &[zone, &term]).await?;
    }
    if bug == Bug::VerboseReceipt {
        tracing::debug!(target: "holdover", resource = zone, worker, epoch = term, "takeover-complete");
    }
    call("zones", "Publish", &[zone, &term, address, id, worker]).await?;
    call("intake", "Finish", &[id]).await
}

fn dns(bug: Bug, has_receipts: bool) -> Closure {
    let system = holdover::system("dns", move |world| {
        let saved = Rc::default();
        world.host_with("redis", OPTIONS, move || {
            serve_redis(if bug == Bug::VolatileTerms { Rc::default() } else { Rc::clone(&saved) })
        });
        world.host_with("intake", OPTIONS, move || intake(bug));
        world.host_with("zones", OPTIONS, move || zones(bug, has_receipts));
        for worker in ["east", "west"] {
            world.host_with(worker, OPTIONS, move || async move {
                loop {
                    sleep(3 * SECOND).await;
                    work(bug, has_receipts, worker).await;
                }
            });
        }
        let changes = [
            ("anna", 1, ["shop", "blue"]),
            ("twin", 1, ["shop", "blue"]),
            ("bert", 8, ["mail", "green"]),
        ];
        for (client, start_s, change) in changes {
            world.client_with(client, OPTIONS, move || async move {
                sleep(start_s * SECOND).await;
                while call("intake", "Submit", &change).await.is_none() {}
            });
        }
    });
    system.environment(Environment::default().longest_fault(20 * SECOND))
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
    assert_eq!(letters.collect::<String>(), expected, "{}", terminal(&review, &Saved::new()));
    review
}

fn assert_takeovers(system: impl Fn(Bug) -> Closure) {
    let review = assert_rows(Checklist::Takeover, system(Bug::None), "pppppp");
    assert!(review.observations[4].summary.contains("redis had restarted"));
    assert_rows(Checklist::Takeover, system(Bug::Unfenced), "pFFFFp");
    assert_rows(Checklist::Takeover, system(Bug::HighestSeen), "pFFppp");
    assert_rows(Checklist::Takeover, system(Bug::VolatileTerms), "ppppFp");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn receipts_tell_each_stale_write_from_its_fix() {
    assert_takeovers(|bug| dns(bug, true));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_named_destination_needs_no_receipts() {
    assert_takeovers(|bug| dns(bug, false).destination("zones"));
    let unnamed = assert_rows(Checklist::Takeover, dns(Bug::None, false), "------");
    assert!(unnamed.observations[0].summary.contains("`destination`"));
}

#[test]
fn a_proxy_delivers_the_write_of_a_worker_that_cannot_be_suspended() {
    let faults = Environment::default().longest_fault(20 * SECOND).without([FaultKind::Suspend]);
    assert_rows(Checklist::Takeover, dns(Bug::HighestSeen, true).environment(faults), "pFFppp");
}

#[test]
fn a_barrier_joins_requests_that_are_further_apart_than_their_timeout() {
    assert_rows(Checklist::Identity, dns(Bug::None, true), "pppp");
    assert_rows(Checklist::Identity, dns(Bug::TimestampIds, true), "Fppp");
}

#[test]
fn a_row_that_is_not_exercised_names_its_obstacle() {
    let assert_reason = |faults, expected, reason| {
        let review =
            assert_rows(Checklist::Takeover, dns(Bug::None, true).environment(faults), expected);
        let summary = &review.observations[4].summary;
        assert!(summary.contains(reason), "{summary}");
    };
    assert_reason(Environment::default().never_crashes("redis"), "pppp-p", "redis never crashes");
    assert_reason(
        Environment::default().longest_fault(2 * SECOND),
        "p----p",
        "`Environment::longest_fault`",
    );
}

#[test]
fn no_row_passes_while_a_receipt_is_logged_wrongly() {
    let review = assert_rows(Checklist::Takeover, dns(Bug::VerboseReceipt, true), "------");
    let expected = "`takeover-complete` at tests/tests/checklists.rs:";
    assert!(review.notes.iter().any(|note| note.starts_with(expected)), "{:?}", review.notes);
}
