//! Third-party code on simulated hosts: axum, hyper, codecs and channels, under freezes and partitions.

use std::cell::RefCell;
use std::convert::Infallible;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::routing::{get, post};
use futures_util::SinkExt as _;
use holdover::fault::{Fault, FaultKind, PlannedFault, Trigger};
use holdover::net::{TcpListener, TcpStream};
use holdover::random::Seed;
use holdover::system::{Environment, system};
use holdover::world::{RunEnd, World, WorldConfig};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Bytes;
use hyper::server::conn::http1 as server;
use hyper::{Request, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::time::Instant;

type Failure = Box<dyn std::error::Error + Send + Sync>;

fn router() -> Router {
    let counter = Arc::new(AtomicU64::new(0));
    Router::new()
        .route("/", get(|| async { "up" }))
        .route(
            "/count",
            post(|State(counter): State<Arc<AtomicU64>>| async move {
                tokio::time::sleep(Duration::from_millis(10)).await;
                (counter.fetch_add(1, Ordering::SeqCst) + 1).to_string()
            })
            .get(|State(counter): State<Arc<AtomicU64>>| async move {
                counter.load(Ordering::SeqCst).to_string()
            })
            .put(|State(counter): State<Arc<AtomicU64>>| async move {
                counter.store(1, Ordering::SeqCst);
            }),
        )
        .with_state(counter)
}

/// Serves the router. The `Date` header is off, because hyper would read the real clock and make runs differ.
async fn serve() {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    let service = TowerToHyperService::new(router());
    loop {
        let (stream, _) = listener.accept().await.unwrap();
        let connection = server::Builder::new()
            .auto_date_header(false)
            .timer(TokioTimer::new())
            .serve_connection(TokioIo::new(stream), service.clone());
        tokio::spawn(connection);
    }
}

/// Sends one request over a new connection.
async fn call(method: &str, path: &str) -> Result<(StatusCode, String), Failure> {
    let stream = TcpStream::connect("server:80").await?;
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    let request = Request::builder()
        .method(method)
        .uri(path)
        .header("host", "server")
        .body(Full::<Bytes>::default())?;
    let response = sender.send_request(request).await?;
    let status = response.status();
    let body = response.into_body().collect().await?.to_bytes();
    Ok((status, String::from_utf8(body.to_vec())?))
}

/// The time and outcome of each request.
type Log = Rc<RefCell<Vec<(Duration, String)>>>;

/// Sends requests until ten succeed, each with a timeout of 500 ms.
async fn count_to_ten(log: Log) {
    let began = Instant::now();
    let mut counted = 0;
    while counted < 10 {
        let limit = tokio::time::sleep(Duration::from_millis(500));
        // Unbiased on purpose, as in most application code.
        let outcome = tokio::select! {
            answer = call("POST", "/count") => match answer {
                Ok((StatusCode::OK, number)) => {
                    counted += 1;
                    number
                }
                Ok((status, _)) => status.to_string(),
                Err(_) => "failed".into(),
            },
            () = limit => "late".into(),
        };
        log.borrow_mut().push((began.elapsed(), outcome));
    }
}

fn run(seed: u64, fault: Option<Fault>) -> (Vec<(Duration, String)>, [u8; 32]) {
    let log = Log::default();
    let sink = Rc::clone(&log);
    let mut world = World::new(Seed(seed), WorldConfig::default());
    world.host("server", serve);
    world.host("client", move || count_to_ten(Rc::clone(&sink)));
    if let Some(fault) = fault {
        world.plan(PlannedFault { trigger: Trigger::At { at_us: 200_000 }, fault }).unwrap();
    }
    assert_eq!(world.run_for(Duration::from_secs(20)), RunEnd::Deadline);
    let digest = world.digest();
    drop(world);
    (Rc::into_inner(log).unwrap().into_inner(), digest)
}

fn responses(log: &[(Duration, String)]) -> Vec<&str> {
    log.iter().map(|(_, outcome)| outcome.as_str()).collect()
}

fn late(log: &[(Duration, String)]) -> usize {
    responses(log).into_iter().filter(|outcome| *outcome == "late").count()
}

#[test]
fn a_fault_free_service_responds_to_every_request() {
    let (log, _) = run(1, None);
    assert_eq!(responses(&log), ["1", "2", "3", "4", "5", "6", "7", "8", "9", "10"]);
    assert!(log[9].0 < Duration::from_secs(2), "{log:?}");
}

#[test]
fn a_partition_delays_responses_and_loses_none() {
    let fault =
        Fault::Partition { a: vec!["client".into()], b: vec!["server".into()], for_us: 3_000_000 };
    let (log, _) = run(1, Some(fault));
    assert!((5..=7).contains(&late(&log)), "{log:?}");
    let last: u64 = log.last().unwrap().1.parse().unwrap();
    assert!(last >= 10, "abandoned requests may also have been counted: {last}");
    assert!(log.last().unwrap().0 > Duration::from_secs(3));
}

#[test]
fn a_frozen_service_answers_when_it_thaws() {
    let (log, _) = run(1, Some(Fault::Freeze { host: "server".into(), for_us: 2_000_000 }));
    assert!((3..=5).contains(&late(&log)), "{log:?}");
    assert!(responses(&log).iter().all(|outcome| *outcome != "failed"), "{log:?}");
}

#[test]
fn a_restarted_service_has_forgotten_its_count() {
    let (log, _) = run(1, Some(Fault::Crash { host: "server".into(), restart_after_us: 100_000 }));
    let ones = responses(&log).into_iter().filter(|outcome| *outcome == "1").count();
    assert_eq!(ones, 2, "{log:?}");
}

#[test]
fn an_unknown_path_is_not_found() {
    let responses = Rc::new(RefCell::new(Vec::new()));
    let sink = Rc::clone(&responses);
    let mut world = World::new(Seed(1), WorldConfig::default());
    world.host("server", serve);
    world.host("client", move || {
        let sink = Rc::clone(&sink);
        async move {
            for path in ["/", "/nowhere"] {
                let (status, body) = call("GET", path).await.unwrap();
                sink.borrow_mut().push((status.as_u16(), body));
            }
        }
    });
    assert_eq!(world.run_for(Duration::from_secs(5)), RunEnd::Deadline);
    assert_eq!(*responses.borrow(), [(200, "up".to_owned()), (404, String::new())]);
}

/// This includes axum, hyper and an unbiased `select!`.
#[test]
fn the_same_seed_is_the_same_run() {
    for seed in 0..20 {
        let freeze = || Some(Fault::Freeze { host: "server".into(), for_us: 700_000 });
        assert_eq!(run(seed, freeze()), run(seed, freeze()), "seed {seed}");
    }
}

#[test]
fn codecs_channels_and_tasks_work_together() {
    use futures_util::StreamExt as _;
    use tokio::sync::{mpsc, oneshot};
    use tokio_util::codec::{Framed, LinesCodec};

    let received = Rc::new(RefCell::new(Vec::new()));
    let sink = Rc::clone(&received);
    let mut world = World::new(Seed(1), WorldConfig::default());
    world.host("server", || async {
        let listener = TcpListener::bind("0.0.0.0:7").await.unwrap();
        let (stream, _) = listener.accept().await.unwrap();
        let (work, mut inbox) = mpsc::channel::<(String, oneshot::Sender<String>)>(1);
        tokio::spawn(async move {
            while let Some((line, answer)) = inbox.recv().await {
                answer.send(line.to_uppercase()).unwrap();
            }
        });
        let mut lines = Framed::new(stream, LinesCodec::new());
        while let Some(Ok(line)) = lines.next().await {
            let (answer, answered) = oneshot::channel();
            work.send((line, answer)).await.unwrap();
            lines.send(answered.await.unwrap()).await.unwrap();
        }
    });
    world.host("client", move || {
        let sink = Rc::clone(&sink);
        async move {
            let stream = TcpStream::connect("server:7").await.unwrap();
            let (mut send, mut receive) = Framed::new(stream, LinesCodec::new()).split();
            let mut tasks = tokio::task::JoinSet::new();
            tasks.spawn(async move {
                for word in ["epoch", "fence"] {
                    tokio::time::sleep(Duration::from_millis(5)).await;
                    send.send(word).await.unwrap();
                }
                std::future::pending::<Infallible>().await;
            });
            let local = tokio::task::spawn_local(async move {
                for _ in 0..2 {
                    let line = receive.next().await.unwrap().unwrap();
                    sink.borrow_mut().push(line);
                }
            });
            local.await.unwrap();
        }
    });
    assert_eq!(world.run_for(Duration::from_secs(1)), RunEnd::Deadline);
    assert_eq!(*received.borrow(), ["EPOCH", "FENCE"]);
}

#[track_caller]
fn assert_refused<F: Future<Output = ()> + 'static>(boot: fn() -> F, parts: &[&str]) {
    let mut world = World::new(Seed(1), WorldConfig::default());
    world.host("stranger", boot);
    match world.run_for(Duration::from_secs(1)) {
        RunEnd::Panicked { host, message } => {
            assert_eq!(host, "stranger");
            for part in parts {
                assert!(message.contains(part), "no {part:?} in {message}");
            }
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_blocking_task_is_refused() {
    let parts = ["real thread", "spawn_blocking"];
    assert_refused(|| async { drop(tokio::task::spawn_blocking(|| ())) }, &parts);
}

#[test]
fn a_real_dns_lookup_is_refused() {
    let boot = || async {
        let _ = tokio::net::lookup_host("localhost:80").await.map(drop);
    };
    assert_refused(boot, &["real thread", "holdover::net"]);
}

#[test]
fn a_real_socket_is_refused() {
    let boot = || async {
        let _ = tokio::net::TcpListener::bind("127.0.0.1:0").await;
    };
    assert_refused(boot, &["real socket", "holdover::net"]);
}

#[test]
fn read_back_finds_a_count_that_a_retry_has_doubled() {
    let corpus = tempfile::tempdir().unwrap();
    let sweep = |write: &'static str, timer_s: Option<u64>| {
        let counter = system("counter", move |world| {
            world.host("server", serve);
            if let Some(timer_s) = timer_s {
                world.host("chore", move || async move {
                    loop {
                        tokio::time::sleep(Duration::from_secs(timer_s)).await;
                    }
                });
            }
            world.client("client", move || async move {
                for method in [write, "GET"] {
                    while call(method, "/count").await.is_err() {}
                }
            });
        });
        let environment = Environment::default().only([FaultKind::LoseResponse]);
        counter
            .environment(environment.with_read_back("client"))
            .sweep()
            .corpus(corpus.path().join(format!("{write}-{}", timer_s.unwrap_or(0))))
            .runs(20)
    };
    // The next timer may be due after the deadline of a reading.
    for timer_s in [None, Some(600)] {
        sweep("POST", timer_s).assert_finds("same-data");
        sweep("PUT", timer_s).assert_holds();
    }
}

#[test]
fn a_system_with_a_store_is_read_back_by_default() {
    let corpus = tempfile::tempdir().unwrap();
    let sweep = |write: &'static str, environment: Environment| {
        let counter = system("counter", move |world| {
            world.host("server", serve);
            world.client("client", move || async move {
                for method in [write, "GET"] {
                    while call(method, "/count").await.is_err() {}
                }
            });
        });
        let counter = counter.database(holdover::database::Database::files("server"));
        counter.environment(environment.only([FaultKind::LoseResponse])).sweep().runs(20)
    };
    sweep("POST", Environment::default()).corpus(corpus.path()).assert_finds("same-data");
    sweep("PUT", Environment::default()).assert_holds();
    sweep("POST", Environment::default().without_read_back("client")).assert_holds();
}
