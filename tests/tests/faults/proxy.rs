//! The faults of proxies and NATs, as the two ends of a connection observe them.

use std::convert::Infallible;
use std::io::ErrorKind;
use std::time::Duration;

use holdover::fault::ProxyFaultKind::{
    self, DuplicateRequest, ForgetConnection, HttpErrorAfter, HttpErrorBefore,
};
use holdover::net::{TcpListener, TcpSocket, TcpStream};
use holdover::random::Seed;
use holdover::system::Environment;
use holdover::time::{sleep, timeout};
use holdover::world::{RunEnd, lookup};
use holdover_engine::fault::{Fault, FaultKind, Outage, OutageKind, ProxyFault, Trigger};
use holdover_tests::Diary;
use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::faults::scene::{Scene, send_request, serve};

const HTTP_KINDS: [ProxyFaultKind; 3] =
    [HttpErrorBefore(429), HttpErrorAfter(502), DuplicateRequest];

fn fault(kind: ProxyFaultKind) -> Fault {
    ProxyFault::new("client", "server", kind).into()
}

/// Runs a server and a client for three hours, with faults at the client's packets.
fn run<S, C>(
    faults: &[(u64, ProxyFaultKind)],
    server: impl Fn(Diary) -> S + 'static,
    client: impl Fn(Diary) -> C + 'static,
) -> Diary
where
    S: Future<Output = ()> + 'static,
    C: Future<Output = ()> + 'static,
{
    let mut scene = Scene::new();
    scene.host("server", server);
    scene.host("client", client);
    for &(nth, kind) in faults {
        let trigger = Trigger::BeforePacket { from: "client".into(), to: "server".into(), nth };
        scene.plan(trigger, fault(kind));
    }
    scene.world.heal_at(Duration::from_secs(5));
    let end = scene.world.run_until(Duration::from_hours(3));
    assert!(matches!(end, RunEnd::Deadline | RunEnd::Idle), "{end:?}");
    scene.diary.clone()
}

/// The notes with this prefix, without it.
fn notes(diary: &Diary, prefix: &str) -> Vec<String> {
    let entries = diary.entries().into_iter();
    entries.filter_map(|entry| entry.1.strip_prefix(prefix).map(str::to_owned)).collect()
}

/// A keep-alive server that handles one connection at a time, and numbers its responses.
async fn http_server(diary: Diary) {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    let count = std::cell::Cell::new(0);
    let handle = async |request: Request<Incoming>| {
        let (head, body) = request.into_parts();
        let length = body.collect().await.unwrap().to_bytes().len();
        diary.note(format!("served {} {length}", head.uri));
        count.set(count.get() + 1);
        let padding = " ".repeat(length);
        Ok::<_, Infallible>(Response::new(Full::new(Bytes::from(format!(
            "{}{padding}",
            count.get()
        )))))
    };
    loop {
        let stream = TokioIo::new(listener.accept().await.unwrap().0);
        let service = hyper::service::service_fn(&handle);
        let mut builder = hyper::server::conn::http1::Builder::new();
        builder.auto_date_header(false).half_close(true);
        let _ = builder.serve_connection(stream, service).await;
    }
}

/// Posts `length` bytes to each of three paths, and reconnects only after `Connection: close`.
async fn http_client(diary: Diary, length: usize) {
    let mut pooled = None;
    for path in ["/a", "/b", "/c"] {
        if pooled.is_none() {
            let stream = TokioIo::new(TcpStream::connect("server:80").await.unwrap());
            let (sender, connection) = hyper::client::conn::http1::handshake(stream).await.unwrap();
            tokio::task::spawn_local(connection);
            pooled = Some(sender);
        }
        let request = Request::post(path).body(Full::new(Bytes::from(vec![b'x'; length]))).unwrap();
        let sender = pooled.as_mut().unwrap();
        sender.ready().await.unwrap();
        let (head, body) = sender.send_request(request).await.unwrap().into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        let retry = head.headers.get("retry-after").map_or("-", |value| value.to_str().unwrap());
        diary.note(format!(
            "got {} {retry} {}",
            head.status.as_u16(),
            String::from_utf8_lossy(&body).trim()
        ));
        pooled = pooled.filter(|_| !head.headers.contains_key("connection"));
    }
}

#[test]
fn each_http_fault_takes_one_request_of_any_size() {
    // The largest body exceeds a connection's window in both directions.
    for length in [0, 5_000, 3 << 20] {
        for (kind, served, got) in [
            (HttpErrorBefore(429), "a c", ["429 1 Too Many Requests", "200 - 2"]),
            (HttpErrorAfter(504), "a b c", ["504 - Gateway Timeout", "200 - 3"]),
            (DuplicateRequest, "a b b c", ["200 - 3", "200 - 4"]),
        ] {
            // With a body, the trigger is inside the first request, and the fault waits for the next.
            let diary = run(&[(2, kind)], http_server, move |diary| http_client(diary, length));
            let served: Vec<_> =
                served.split(' ').map(|path| format!("/{path} {length}")).collect();
            assert_eq!(notes(&diary, "served "), served, "{kind:?}");
            assert_eq!(notes(&diary, "got "), ["200 - 1", got[0], got[1]], "{kind:?} {length}");
        }
    }
}

#[test]
fn faults_follow_each_other_on_one_connection() {
    let faults = [(1, DuplicateRequest), (2, DuplicateRequest), (3, HttpErrorAfter(500))];
    let diary = run(&faults, http_server, |diary| http_client(diary, 0));
    assert_eq!(notes(&diary, "served "), ["/a 0", "/a 0", "/b 0", "/b 0", "/c 0"]);
    assert_eq!(notes(&diary, "got "), ["200 - 2", "200 - 4", "500 - Internal Server Error"]);
}

/// Sends the pieces 20 ms apart, and notes everything that it receives until the end.
async fn raw_client(diary: Diary, pieces: &[&str]) {
    let mut stream = TcpStream::connect("server:80").await.unwrap();
    for piece in pieces {
        stream.write_all(piece.as_bytes()).await.unwrap();
        sleep(Duration::from_millis(20)).await;
    }
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    diary.note(format!("got {response}"));
}

fn statuses(response: &str) -> Vec<&str> {
    response.split("HTTP/1.1 ").skip(1).map(|rest| &rest[..3]).collect()
}

#[test]
fn a_chunked_request_with_an_expectation_is_one_request() {
    const PIECES: &[&str] = &[
        "PUT /a HTTP/1.1\r\nExpect: 100-con",
        "tinue\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n",
        "3\r\nab",
        "c\r\n0\r\n\r\n",
    ];
    for (kind, deliveries, expected) in [
        (HttpErrorBefore(503), 0, &["503"][..]),
        (HttpErrorAfter(502), 1, &["100", "502"]),
        (DuplicateRequest, 2, &["100", "200"]),
    ] {
        let diary = run(&[(1, kind)], http_server, |diary| raw_client(diary, PIECES));
        assert_eq!(notes(&diary, "served "), vec!["/a 3"; deliveries]);
        assert_eq!(statuses(&notes(&diary, "got ")[0]), expected);
    }
}

#[test]
fn the_error_for_a_head_request_has_no_body() {
    for kind in [HttpErrorBefore(503), HttpErrorAfter(502)] {
        let client = |diary| raw_client(diary, &["HEAD /a HTTP/1.1\r\n\r\n"]);
        let response = notes(&run(&[(1, kind)], http_server, client), "got ").remove(0);
        assert!(response.ends_with("Connection: close\r\n\r\n"), "{response}");
    }
}

#[test]
fn only_the_first_of_pipelined_requests_is_duplicated() {
    const BOTH: &[&str] = &["GET /a HTTP/1.1\r\n\r\nGET /b HTTP/1.1\r\nConnection: close\r\n\r\n"];
    let diary = run(&[(1, DuplicateRequest)], http_server, |diary| raw_client(diary, BOTH));
    assert_eq!(notes(&diary, "served "), ["/a 0", "/a 0", "/b 0"]);
    assert_eq!(statuses(&notes(&diary, "got ")[0]), ["200", "200"]);
}

/// Streams an event a second after its head, and gives up if its client disconnects.
async fn streaming_server(diary: Diary, events: u32) {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    loop {
        let (mut stream, _) = listener.accept().await.unwrap();
        assert!(stream.read(&mut [0; 64]).await.unwrap() > 0);
        stream.write_all(b"HTTP/1.0 200 OK\r\n\r\n").await.unwrap();
        let mut outcome = "finished";
        for _ in 0..events {
            if timeout(Duration::from_secs(1), stream.read_u8()).await.is_ok() {
                outcome = "cancelled";
                break;
            }
            stream.write_all(b"data: 1\n\n").await.unwrap();
        }
        diary.note(format!("stream {outcome}"));
    }
}

#[test]
fn the_work_behind_a_discarded_stream_may_finish() {
    let client = |diary| raw_client(diary, &["GET / HTTP/1.0\r\n\r\n"]);
    let server = |events| move |diary| streaming_server(diary, events);
    let replaced = run(&[(1, HttpErrorAfter(502))], server(2), client);
    assert_eq!(notes(&replaced, "stream "), ["finished"]);
    assert!(notes(&replaced, "got ")[0].ends_with("\r\n\r\nBad Gateway"));

    let duplicated = run(&[(1, DuplicateRequest)], server(2), client);
    assert_eq!(notes(&duplicated, "stream "), ["finished"; 2]);
    assert_eq!(notes(&duplicated, "got "), ["HTTP/1.0 200 OK\r\n\r\ndata: 1\n\ndata: 1\n\n"]);

    let endless = run(&[(1, HttpErrorAfter(502))], server(u32::MAX), client);
    assert_eq!(endless.times("stream cancelled"), [60_015]);
}

#[test]
fn http_faults_leave_other_protocols_alone() {
    // A later packet looks like a request, but its connection does not speak HTTP.
    let client = |diary: Diary| async move {
        let mut stream = TcpStream::connect("server:80").await.unwrap();
        for text in ["*1\r\n", "GET / HTTP/1.1\r\n\r\n.."] {
            let mut echo = vec![0; text.len()];
            stream.write_all(text.as_bytes()).await.unwrap();
            stream.read_exact(&mut echo).await.unwrap();
            assert_eq!(echo, text.as_bytes());
        }
        diary.note("done");
    };
    let undisturbed = run(&[], serve, client).entries();
    assert_eq!(undisturbed.last().unwrap().1, "done");
    for (nth, kind) in HTTP_KINDS.into_iter().flat_map(|kind| [(1, kind), (2, kind)]) {
        assert_eq!(run(&[(nth, kind)], serve, client).entries(), undisturbed);
    }
}

async fn ping(stream: &mut TcpStream, diary: &Diary) {
    stream.write_all(b"ping").await.unwrap();
    let result = stream.read_exact(&mut [0; 4]).await;
    diary.note(format!("ping {:?}", result.map_err(|error| error.kind())));
}

#[test]
fn a_forgotten_connection_is_silent_until_its_end_writes() {
    let diary = run(&[(1, ForgetConnection)], serve, |diary| async move {
        let mut stream = TcpStream::connect("server:80").await.unwrap();
        // Both packets of the request are delivered.
        stream.write_all(b"pi").await.unwrap();
        sleep(Duration::from_millis(10)).await;
        stream.write_all(b"ng").await.unwrap();
        assert!(timeout(Duration::from_secs(10_000), stream.read_u8()).await.is_err());
        ping(&mut stream, &diary).await;
        ping(&mut TcpStream::connect("server:80").await.unwrap(), &diary).await;
    });
    assert_eq!(diary.times("served"), [25, 10_000_040]);
    assert_eq!(notes(&diary, "ping "), ["Err(ConnectionReset)", "Ok(4)"]);
}

#[test]
fn keepalive_detects_a_forgotten_connection() {
    let client = |diary: Diary| async move {
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_keepalive(true).unwrap();
        let mut stream = socket.connect((lookup("server"), 80).into()).await.unwrap();
        ping(&mut stream, &diary).await;
    };
    let diary = run(&[(1, ForgetConnection)], serve, client);
    assert_eq!(diary.times("ping Err(ConnectionReset)"), [7_200_015]);

    // The world is not quiet while the probe is pending.
    let mut scene = Scene::new();
    scene.host("server", serve);
    scene.host("client", client);
    scene.at(12, fault(ForgetConnection));
    scene.run();
    assert_eq!(scene.world.undisturbed_since().unwrap().as_secs(), 7_200);
}

#[test]
fn a_time_trigger_forgets_an_idle_pool() {
    let mut scene = Scene::new();
    scene.host("server", serve);
    scene.host("client", |diary| async move {
        let connect = async || TcpStream::connect("server:80").await.unwrap();
        let pool = [connect().await, connect().await];
        sleep(Duration::from_secs(1)).await;
        for mut stream in pool {
            ping(&mut stream, &diary).await;
        }
        send_request().await.unwrap();
    });
    scene.at(500, fault(ForgetConnection));
    scene.run();
    assert_eq!(
        notes(&scene.diary, "ping "),
        vec![format!("Err({:?})", ErrorKind::ConnectionReset); 2]
    );
    assert_eq!(scene.diary.times("served").len(), 1);
}

#[test]
fn an_invalid_proxy_fault_ends_the_run_with_its_reason() {
    for (kind, expected) in [
        (HttpErrorAfter(200), "invalid status 200 in `http-error-after`; expected 400 to 599"),
        (ProxyFaultKind::QuietPeriod(0), "invalid length 0"),
        (ProxyFaultKind::RaceWithRead(0), "invalid rival 0"),
    ] {
        let mut scene = Scene::new();
        scene.host("server", serve);
        scene.at(1, ProxyFault::new("server", "server", kind).into());
        let end = scene.world.run_until(Duration::from_secs(1));
        assert!(
            matches!(&end, RunEnd::Broken { explanation, .. } if explanation.contains(expected)),
            "{end:?}"
        );
    }
}

#[test]
fn random_seeds_draw_proxy_faults_unless_they_are_excluded() {
    let drawn = |environment: Environment| {
        let system = holdover::system("shop", |world| {
            world.host("server", || http_server(Diary::default()));
            world.client("client", || http_client(Diary::default(), 0));
        });
        let sweep = system.environment(environment).sweep();
        let faults = (0..300).flat_map(|seed| sweep.plan(Seed(seed)).faults);
        faults
            .filter_map(|planned| planned.fault.kind().as_proxy())
            .collect::<std::collections::BTreeSet<_>>()
    };
    let all = ProxyFaultKind::ALL.iter().copied();
    // This system has no store, and only the matrix places the other faults.
    let sampled = all.clone().take(4);
    assert_eq!(drawn(Environment::default()), sampled.collect());
    assert!(drawn(Environment::default().without_proxy_faults(all)).is_empty());
    let only = Environment::default().only([]).with_proxy_faults([DuplicateRequest]);
    assert_eq!(drawn(only), [DuplicateRequest].into());
    let named =
        Environment::default().only([FaultKind::DuplicateRequest, FaultKind::ForgetConnection]);
    assert_eq!(drawn(named.without([FaultKind::ForgetConnection])), [DuplicateRequest].into());
}

/// Notes the outcome of one attempt, which may wait for `patience_ms`.
async fn attempt(diary: &Diary, path: &str, patience_ms: u64) {
    let call = async {
        let (mut stream, mut response) = (TcpStream::connect("server:80").await?, String::new());
        stream
            .write_all(format!("PUT {path} HTTP/1.1\r\nConnection: close\r\n\r\n").as_bytes())
            .await?;
        stream.read_to_string(&mut response).await.map(|_| statuses(&response).concat())
    };
    diary.note(match timeout(Duration::from_millis(patience_ms), call).await {
        Ok(Ok(status)) => format!("got {status}"),
        Ok(Err(error)) => format!("got {:?}", error.kind()).replace("Connection", ""),
        Err(_) => "got nothing".into(),
    });
}

#[test]
fn an_outage_fails_a_number_of_attempts_and_spares_other_paths() {
    for (kind, got, served) in [
        (OutageKind::Errors, "503 200 503 503 200", 2),
        (OutageKind::ErrorsAfter, "502 200 503 503 200", 3),
        (OutageKind::Timeouts, "nothing 200 nothing nothing 200", 2),
        (OutageKind::TimeoutsAfter, "nothing 200 nothing nothing 200", 3),
        (OutageKind::Refusals, "Reset Refused Refused 200 200", 2),
    ] {
        let outage = ProxyFaultKind::Outage(Outage::new(kind, 3, 60_000_000));
        let diary = run(&[(1, outage)], http_server, |diary| async move {
            for path in ["/a", "/b", "/a", "/a", "/a"] {
                attempt(&diary, path, 500).await;
            }
        });
        assert_eq!(notes(&diary, "got ").join(" "), got);
        assert_eq!(notes(&diary, "served ").len(), served, "{kind:?}");
    }
}

#[test]
fn a_silent_attempt_keeps_waiting_while_another_passes() {
    let outage = ProxyFaultKind::Outage(Outage::new(OutageKind::Silence, 1, 2_000_000));
    let diary = run(&[(1, outage)], http_server, |diary| async move {
        let other = async {
            sleep(Duration::from_millis(100)).await;
            attempt(&diary, "/a", 500).await;
        };
        tokio::join!(attempt(&diary, "/a", 1_000), other);
    });
    assert_eq!(notes(&diary, "got "), ["200", "nothing"]);
    assert_eq!(notes(&diary, "served ").len(), 1);
}

#[test]
fn an_unanswered_request_is_delivered_again_once_its_server_listens() {
    // `None` is a server that answers the first delivery.
    for (down_s, got, served) in
        [(None, "200", 1), (Some(0), "200", 1), (Some(3), "200", 1), (Some(100), "Reset", 0)]
    {
        let server = move |diary: Diary| async move {
            if let Some(down_s) = down_s {
                let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
                let (mut stream, _) = listener.accept().await.unwrap();
                assert!(stream.read(&mut [0; 99]).await.unwrap() > 0);
                drop((stream, listener));
                sleep(Duration::from_secs(down_s)).await;
            }
            http_server(diary).await;
        };
        let diary = run(&[(1, ProxyFaultKind::RetryRequest)], server, |diary| async move {
            attempt(&diary, "/a", 90_000).await;
        });
        assert_eq!(notes(&diary, "got "), [got], "{down_s:?}");
        assert_eq!(notes(&diary, "served ").len(), served, "{down_s:?}");
    }
}

#[test]
fn a_waiting_attempt_is_answered_when_its_outage_expires_or_heals() {
    for (for_us, patience_ms) in [(1_000_000, 2_000), (60_000_000, 6_000)] {
        let outage = ProxyFaultKind::Outage(Outage::new(OutageKind::Timeouts, 9, for_us));
        let diary = run(&[(1, outage)], http_server, move |diary| async move {
            attempt(&diary, "/a", patience_ms).await;
            attempt(&diary, "/a", patience_ms).await;
        });
        assert_eq!(notes(&diary, "got "), ["504", "200"]);
    }
}

#[test]
fn a_cut_response_keeps_its_length_and_closes_its_connection() {
    let client = |diary| raw_client(diary, &["PUT /a HTTP/1.1\r\nContent-Length: 3\r\n\r\nabc"]);
    let diary = run(&[(1, ProxyFaultKind::CutResponse)], http_server, client);
    assert_eq!(notes(&diary, "got "), ["HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\n1 "]);
}
