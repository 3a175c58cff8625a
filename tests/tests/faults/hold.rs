//! A request that a proxy holds, as a server that cancels abandoned requests observes it.

use std::convert::Infallible;
use std::time::Duration;

use holdover::fault::ProxyFaultKind::HoldRequest;
use holdover::fault::{FOR_EVER_US, Fault, FaultKind, PlannedFault, ProxyFault, Trigger};
use holdover::net::{TcpListener, TcpStream};
use holdover::system::Environment;
use holdover::time::{sleep, timeout};
use holdover::world::{RunEnd, since_start};
use holdover_tests::Diary;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::task::spawn_local;

use crate::faults::scene::{Scene, freeze};

const SECOND: Duration = Duration::from_secs(1);
const WORK: Duration = Duration::from_millis(100);
const LONG_US: u64 = 20_000_000;

fn hold(for_us: u64) -> Fault {
    ProxyFault::new("client", "server", HoldRequest(for_us)).into()
}

fn delay() -> Fault {
    Fault::Late { from: "client".into(), to: "server".into(), extra_us: LONG_US }
}

fn note(diary: &Diary, what: &str) {
    diary.note(format!("{what} at {}", since_start().unwrap().as_secs()));
}

fn notes(mut scene: Scene) -> Vec<String> {
    scene.world.heal_at(40 * SECOND);
    let end = scene.world.run_until(200 * SECOND);
    assert!(matches!(end, RunEnd::Deadline | RunEnd::Idle), "{end:?}");
    scene.diary.entries().into_iter().map(|entry| entry.1).collect()
}

/// One write with a timeout, to a hyper server that closes each connection after `keep_alive_s`.
fn http1(faults: &[Fault], timeout_s: u32, keep_alive_s: u32) -> Vec<String> {
    let mut scene = Scene::new();
    scene.host("server", move |diary| async move {
        let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
        let handle = async |_| {
            sleep(WORK).await;
            note(&diary, "written");
            Ok::<_, Infallible>(Response::new(String::new()))
        };
        loop {
            let stream = TokioIo::new(listener.accept().await.unwrap().0);
            let mut builder = hyper::server::conn::http1::Builder::new();
            let service = hyper::service::service_fn(&handle);
            let connection = builder.auto_date_header(false).serve_connection(stream, service);
            let _ = timeout(keep_alive_s * SECOND, connection).await;
        }
    });
    scene.host("client", move |diary| async move {
        let mut stream = TcpStream::connect("server:80").await.unwrap();
        stream.write_all(b"PUT /rule HTTP/1.1\r\nHost: server\r\n\r\n").await.unwrap();
        let is_answered = matches!(timeout(timeout_s * SECOND, stream.read_u8()).await, Ok(Ok(_)));
        note(&diary, if is_answered { "answered" } else { "gave up" });
    });
    for fault in faults {
        let trigger = Trigger::BeforePacket { from: "client".into(), to: "server".into(), nth: 1 };
        scene.plan(trigger, fault.clone());
    }
    notes(scene)
}

#[test]
fn a_held_write_lands_where_a_delayed_one_is_cancelled() {
    assert_eq!(http1(&[delay()], 2, 100), ["gave up at 2"]);
    assert_eq!(http1(&[hold(LONG_US)], 2, 100), ["gave up at 2", "written at 20"]);
}

#[test]
fn a_patient_sender_gets_its_response() {
    assert_eq!(http1(&[hold(LONG_US)], 60, 100), ["written at 20", "answered at 20"]);
}

#[test]
fn the_write_of_a_frozen_sender_outlasts_its_timeout() {
    let pause = freeze("client", 20_000);
    assert_eq!(http1(std::slice::from_ref(&pause), 2, 100), ["gave up at 20"]);
    assert_eq!(http1(&[pause, hold(LONG_US)], 2, 100), ["gave up at 20", "written at 20"]);
}

#[test]
fn a_server_that_closes_idle_connections_gets_the_write_once() {
    assert_eq!(http1(&[hold(LONG_US)], 2, 5), ["gave up at 2", "written at 20"]);
}

#[test]
fn healing_delivers_the_write() {
    assert_eq!(http1(&[hold(FOR_EVER_US)], 2, 100), ["gave up at 2", "written at 40"]);
}

/// A write with a timeout of two seconds, and another one much later on the same connection.
fn http2(fault: Fault) -> Vec<String> {
    let mut scene = Scene::new();
    scene.host("server", |diary| async move {
        let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
        let mut connection =
            h2::server::handshake(listener.accept().await.unwrap().0).await.unwrap();
        while let Some(Ok((_, mut responder))) = connection.accept().await {
            let diary = diary.clone();
            spawn_local(async move {
                let reset = std::future::poll_fn(|context| responder.poll_reset(context));
                if timeout(WORK, reset).await.is_err() {
                    note(&diary, "written");
                    responder.send_response(Response::new(()), true).unwrap();
                }
            });
        }
    });
    scene.host("client", |diary| async move {
        let stream = TcpStream::connect("server:80").await.unwrap();
        let (mut sender, connection) = h2::client::handshake(stream).await.unwrap();
        spawn_local(connection);
        for wait_s in [1, 27] {
            sleep(wait_s * SECOND).await;
            let request = Request::post("http://server/rule").body(()).unwrap();
            let response = sender.send_request(request, true).unwrap().0;
            let is_answered = matches!(timeout(2 * SECOND, response).await, Ok(Ok(_)));
            note(&diary, if is_answered { "answered" } else { "gave up" });
        }
    });
    scene.at(500, fault);
    notes(scene)
}

#[test]
fn a_held_stream_is_handled_before_its_reset() {
    assert_eq!(http2(delay()), ["gave up at 3", "written at 30", "answered at 30"]);
    assert_eq!(
        http2(hold(LONG_US)),
        ["gave up at 3", "written at 21", "written at 30", "answered at 30"]
    );
}

#[test]
fn a_hold_is_allowed_unless_the_fault_model_excludes_it() {
    let planned = [PlannedFault { trigger: Trigger::At { at_us: 0 }, fault: hold(1) }];
    let any = Environment::default;
    for (environment, is_allowed) in [
        (any(), true),
        (any().only([]).with_proxy_faults([HoldRequest(0)]), true),
        (any().only([FaultKind::Freeze]), false),
        (any().without([FaultKind::Late]), false),
        (any().without_proxy_faults([HoldRequest(0)]), false),
    ] {
        assert_eq!(environment.admits(&planned).is_ok(), is_allowed, "{environment}");
        assert_eq!(environment.has_proxy_fault(HoldRequest(1)), is_allowed, "{environment}");
    }
}
