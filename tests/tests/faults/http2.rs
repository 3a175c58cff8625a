//! The faults of a proxy on single HTTP/2 streams, between peers that enforce flow control.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use h2::RecvStream;
use h2::client::SendRequest;
use h2::server::SendResponse;
use holdover::fault::ProxyFaultKind::{self, DuplicateRequest, HttpErrorAfter, HttpErrorBefore};
use holdover::net::{TcpListener, TcpStream};
use holdover::time::sleep;
use holdover::world::RunEnd;
use holdover_engine::fault::{Outage, OutageKind, ProxyFault, Trigger};
use holdover_tests::Diary;
use hyper::body::Bytes;
use hyper::{Request, Response};
use tokio::task::spawn_local;

use crate::faults::scene::Scene;

const SECOND: Duration = Duration::from_secs(1);

/// Exceeds the windows of a stream and of a connection.
const LARGE_BYTES: usize = 150_000;

/// Returns the notes of both hosts. The faults take the first requests after `start`, one each.
fn run<C: Future<Output = ()> + 'static>(
    start: Duration,
    faults: &[ProxyFaultKind],
    client: impl Fn(Client) -> C + Copy + 'static,
) -> Vec<String> {
    let mut scene = Scene::new();
    scene.host("server", serve);
    scene.host("client", move |diary| async move {
        let stream = TcpStream::connect("server:80").await.unwrap();
        let (sender, connection) = h2::client::handshake(stream).await.unwrap();
        spawn_local(client(Client { sender: sender.clone(), diary }));
        connection.await.unwrap();
    });
    for kind in faults {
        scene.plan(
            Trigger::At { at_us: start.as_micros().try_into().unwrap() },
            ProxyFault::new("client", "server", *kind).into(),
        );
    }
    let end = scene.world.run_until(100 * SECOND);
    assert!(matches!(end, RunEnd::Deadline | RunEnd::Idle), "{end:?}");
    scene.diary.entries().into_iter().map(|entry| entry.1).collect()
}

async fn length_of(mut body: RecvStream) -> Option<usize> {
    let mut length = 0;
    while let Some(data) = body.data().await {
        let count = data.ok()?.len();
        body.flow_control().release_capacity(count).unwrap();
        length += count;
    }
    Some(length)
}

async fn serve(diary: Diary) {
    let (listener, count) = (TcpListener::bind("0.0.0.0:80").await.unwrap(), Rc::new(Cell::new(0)));
    loop {
        let (stream, diary, count) =
            (listener.accept().await.unwrap().0, diary.clone(), count.clone());
        spawn_local(async move {
            let mut connection = h2::server::handshake(stream).await.unwrap();
            while let Some(Ok((request, responder))) = connection.accept().await {
                count.set(count.get() + 1);
                spawn_local(respond(request, responder, count.get(), diary.clone()));
            }
        });
    }
}

/// Echoes a header, which both sides add to their compression tables, and the length of the body.
async fn respond(
    request: Request<RecvStream>,
    mut responder: SendResponse<Bytes>,
    number: u32,
    diary: Diary,
) {
    let name = request.headers()["name"].to_str().unwrap().to_owned();
    let mut start = || {
        let head = Response::builder()
            .header("name", &name)
            .header("number", number)
            .header("content-type", "text/event-stream");
        responder.send_response(head.body(()).unwrap(), false).unwrap()
    };
    let early = (name == "early").then(&mut start);
    let Some(length) = length_of(request.into_body()).await else { return };
    let mut body = early.unwrap_or_else(start);
    while name == "endless" && body.send_data("event\n\n".into(), false).is_ok() {
        sleep(SECOND).await;
    }
    sleep(if name == "slow" { 10 * SECOND } else { Duration::ZERO }).await;
    let is_sent = body.send_data(vec![0; length].into(), true).is_ok();
    diary.note(format!("{} {name}", if is_sent { "served" } else { "cancelled" }));
}

#[derive(Clone)]
struct Client {
    sender: SendRequest<Bytes>,
    diary: Diary,
}

impl Client {
    async fn post(self, name: &str, length: usize) {
        let content_type = if name == "grpc" { "application/grpc+proto" } else { "text/plain" };
        let head = Request::post("http://server/")
            .header("name", name)
            .header("content-type", content_type);
        let mut sender = self.sender.ready().await.unwrap();
        let (response, mut upload) = sender.send_request(head.body(()).unwrap(), false).unwrap();
        upload.send_data(vec![0; length].into(), true).unwrap();
        let (head, body) = response.await.unwrap().into_parts();
        if let Some(echo) = head.headers.get("name") {
            assert_eq!((echo.to_str().unwrap(), length_of(body).await), (name, Some(length)));
        }
        let detail = ["number", "retry-after", "grpc-status"]
            .into_iter()
            .find_map(|key| Some(format!(" {key}={}", head.headers.get(key)?.to_str().unwrap())));
        self.diary.note(format!("got {}{}", head.status.as_u16(), detail.unwrap_or_default()));
    }
}

fn with_prefix<'a>(notes: &'a [String], prefix: &str) -> Vec<&'a str> {
    notes.iter().filter_map(|note| note.strip_prefix(prefix)).collect()
}

#[test]
fn a_fault_takes_one_stream_and_spares_open_and_later_ones() {
    for length in [0, 5_000, LARGE_BYTES] {
        for (kind, served, got) in [
            (HttpErrorBefore(429), "b slow", ["429 retry-after=1", "200 number=2"]),
            (HttpErrorAfter(504), "b b slow", ["504", "200 number=3"]),
            (DuplicateRequest, "b b b slow", ["200 number=3", "200 number=4"]),
        ] {
            let notes = run(SECOND, &[kind], move |client| async move {
                spawn_local(client.clone().post("slow", length));
                sleep(2 * SECOND).await;
                client.clone().post("b", length).await;
                client.post("b", length).await;
            });
            assert_eq!(with_prefix(&notes, "served ").join(" "), served, "{kind:?} {length}");
            assert_eq!(with_prefix(&notes, "got "), [got[0], got[1], "200 number=1"]);
        }
    }
}

#[test]
fn a_second_response_shares_the_window_with_other_streams() {
    let notes = run(Duration::ZERO, &[DuplicateRequest], |client| async move {
        for factor in [1, 5, 6, 7, 8] {
            spawn_local(client.clone().post("a", factor * LARGE_BYTES));
        }
    });
    assert_eq!(["served ", "got 200"].map(|prefix| with_prefix(&notes, prefix).len()), [6, 5]);
}

#[test]
fn grpc_calls_get_statuses_from_the_first_one_on() {
    let faults =
        [HttpErrorBefore(503), HttpErrorBefore(429), HttpErrorAfter(500), HttpErrorAfter(504)];
    let notes = run(Duration::ZERO, &faults, |client| async move {
        for _ in 0..4 {
            client.clone().post("grpc", 5).await;
        }
    });
    assert_eq!(with_prefix(&notes, "got 200 grpc-status="), ["14", "14", "2", "14"]);
    assert_eq!(with_prefix(&notes, "served ").len(), 2);
}

#[test]
fn an_unfinished_upload_moves_to_the_second_delivery() {
    let notes =
        run(Duration::ZERO, &[DuplicateRequest], |client| client.post("early", LARGE_BYTES));
    assert_eq!(notes, ["served early", "got 200 number=2"]);
}

#[test]
fn a_discarded_response_may_finish_unless_it_is_endless() {
    for (name, end) in [("slow", "served slow"), ("endless", "cancelled endless")] {
        let notes = run(Duration::ZERO, &[HttpErrorAfter(502)], move |client| client.post(name, 5));
        assert_eq!(notes, ["got 502", end]);
    }
}

#[test]
fn an_outage_takes_the_stream_of_each_attempt() {
    for (kind, got) in [
        (OutageKind::ErrorsAfter, ["502", "503 retry-after=1", "200 number=2"]),
        (OutageKind::Timeouts, ["504", "200 number=1", "200 number=2"]),
        (OutageKind::TimeoutsAfter, ["504", "200 number=2", "200 number=3"]),
    ] {
        let outage = ProxyFaultKind::Outage(Outage::new(kind, 2, 5_000_000));
        let notes = run(Duration::ZERO, &[outage], |client| async move {
            for _ in 0..3 {
                client.clone().post("a", LARGE_BYTES).await;
            }
        });
        assert_eq!(with_prefix(&notes, "got "), got);
    }
}

#[test]
fn a_stream_ends_early_and_the_connection_stays_usable() {
    for (kind, body) in
        [(ProxyFaultKind::EndStream(2), "Some(14)"), (ProxyFaultKind::CutResponse, "None")]
    {
        let notes = run(Duration::ZERO, &[kind], |mut client| async move {
            let head = Request::get("http://server/").header("name", "endless").body(()).unwrap();
            let response = client.sender.send_request(head, true).unwrap().0.await.unwrap();
            client.diary.note(format!("got {:?}", length_of(response.into_body()).await));
            client.post("a", LARGE_BYTES).await;
        });
        assert_eq!(with_prefix(&notes, "got "), [body, "200 number=2"]);
    }
}
