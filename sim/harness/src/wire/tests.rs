//! Labels of handwritten and corrupted conversations.

use bytes::Bytes;

use super::*;
use crate::random::{Seed, between};

impl Capture {
    /// The traffic of a run in which each part arrives at once. A part has the number of its connection, its
    /// sender and recipient, and whether the sender is the client.
    pub(crate) fn of_parts<'a>(
        parts: impl Iterator<Item = (u32, &'a str, &'a str, bool, &'a [u8])>,
    ) -> Self {
        let capture = Self::default();
        let address = ([10, 0, 0, 1], 80).into();
        for (count, (connection, from, to, is_from_client, data)) in (1..).zip(parts) {
            let packet = SentPacket {
                at_ns: count as u64,
                from: from.into(),
                to: to.into(),
                connection: Some((address, address, connection)),
                is_from_client,
                data: Bytes::copy_from_slice(data),
            };
            capture.packets.lock().unwrap().push(packet.clone());
            capture.arrivals.lock().unwrap().push((count, ArrivedPacket { packet, end: None }));
        }
        capture
    }
}

/// Labels what a client sends, each part at its own time on the connection with that number.
fn labels(parts: &[(u32, &[u8])]) -> Vec<Option<Label>> {
    let address = ([10, 0, 0, 1], 80).into();
    let packets = (0..).zip(parts).map(|(at_ns, (connection, data))| SentPacket {
        at_ns,
        from: "worker".into(),
        to: "db".into(),
        connection: Some((address, address, *connection)),
        is_from_client: true,
        data: Bytes::copy_from_slice(data),
    });
    let labels = Labels::of(&packets.collect::<Vec<_>>(), Secrets::default());
    (1..=parts.len() as u64).map(|nth| labels.get("worker", "db", nth).cloned()).collect()
}

fn texts(parts: &[&[u8]]) -> Vec<String> {
    let parts: Vec<_> = parts.iter().map(|part| (0, *part)).collect();
    let text = |label: Option<Label>| label.map_or("-".into(), |label| label.request.text.clone());
    labels(&parts).into_iter().map(text).collect()
}

pub(super) fn message(tag: u8, body: &str) -> Vec<u8> {
    let length = u32::try_from(body.len() + 4).unwrap().to_be_bytes();
    [&[tag][..], &length, body.as_bytes()].concat()
}

/// A server's message, followed by `ReadyForQuery`.
pub(super) fn ready(tag: u8, body: &str) -> Vec<u8> {
    [message(tag, body), message(b'Z', "I")].concat()
}

pub(super) const STARTUP: &[u8] = b"\0\0\0\x09\0\x03\0\0\0";
pub(super) const TLS_REQUEST: &[u8] = b"\0\0\0\x08\x04\xd2\x16\x2f";
const CALL: &str =
    r#"{"jsonrpc":"2.0","method":"tools/call","params":{"name":"pay","arguments":{"to":"anna"}}}"#;
const TRANSACTION: &[u8] =
    b"*1\r\n$5\r\nmulti\r\n*2\r\n$3\r\nDEL\r\n$5\r\njob:7\r\n*1\r\n$4\r\nEXEC\r\n";

fn chunked_call() -> String {
    format!(
        "POST /mcp HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n{:x}\r\n{CALL}\r\n0\r\n\r\n",
        CALL.len()
    )
}

#[test]
fn http_omits_ids_and_the_query() {
    let put = b"PUT /v2/orders/a17/items?token=secret HTTP/1.1\r\nContent-Length: 18\r\n\r\n";
    let expected = ["PUT /v2/orders/{id}/items", "PUT /v2/orders/{id}/items", "GET /chat", "-"];
    let body = b"GET / HTTP/1.1\r\n\r\n";
    assert_eq!(texts(&[put, body, b"GET /chat HTTP/1.1\r\n\r\n", b"\x81\x00"]), expected);
}

#[test]
fn mcp_names_the_tool_from_the_first_packet_on() {
    let head = format!("POST /mcp HTTP/1.1\r\ncontent-length: {}\r\n\r\n", CALL.len());
    let chunked = chunked_call();
    let parts = [&*head, CALL, &chunked, &chunked].map(str::as_bytes);
    assert_eq!(texts(&parts), ["tools/call pay"; 4]);
    assert_eq!(texts(&[format!("{CALL}\n").as_bytes()]), ["tools/call pay"]);
}

#[test]
fn redis_lists_a_pipeline() {
    let script = b"*2\r\n$7\r\nevalsha\r\n$10\r\n0123456789\r\n";
    assert_eq!(texts(&[TRANSACTION, script]), ["MULTI; DEL; EXEC", "EVALSHA 0123456"]);
}

#[test]
fn prepared_statements_belong_to_their_connection() {
    let update = message(b'P', "s1\0UPDATE jobs SET owner = $1\0\0\0");
    let delete = message(b'P', "s1\0DELETE FROM locks\0\0\0");
    let execute = [message(b'B', "\0s1\0secret"), message(b'E', "\0"), message(b'S', "")].concat();
    let parts: [(u32, &[u8]); 6] =
        [(0, STARTUP), (1, STARTUP), (0, &update), (1, &delete), (0, &execute), (1, &execute)];
    let labels = labels(&parts);
    let text = |index: usize| &*labels[index].as_ref().unwrap().request.text;
    assert_eq!([2, 4, 5].map(text), ["PREPARE UPDATE jobs", "UPDATE jobs", "DELETE locks"]);
    assert_eq!(texts(&[TLS_REQUEST, STARTUP, &[update, execute].concat()])[2], "UPDATE jobs");
}

#[test]
fn encrypted_and_unknown_traffic_has_no_label() {
    assert_eq!(texts(&[TLS_REQUEST, b"\x16\x03\x01\x02\0"]), ["connect", "-"]);
    assert_eq!(texts(&[b"GET seat 7\n"]), ["-"]);
}

#[test]
fn a_route_keeps_only_the_segments_that_look_like_its_own() {
    for (path, expected) in [
        ("/users/ann.smith/reset/correct-horse_battery", "/users/{id}/reset/{id}"),
        ("/users/ann-smith/line-items", "/users/{id}/line-items"),
        ("/v1/payment_intents", "/v1/payment_intents"),
        ("/correct-horse_battery/", "/{id}/"),
        ("/reset/aGVsbGBxYzaGVsbGBxYzaGVsbGBxYz", "/reset/{id}"),
    ] {
        let request = format!("GET {path} HTTP/1.1\r\n\r\n");
        assert_eq!(texts(&[request.as_bytes()]), [format!("GET {expected}")]);
    }
}

#[test]
fn inline_redis_commands_are_decoded() {
    assert_eq!(
        texts(&[b"PING\r\n", TRANSACTION, b"hset a b c\n"]),
        ["PING", "MULTI; DEL; EXEC", "HSET"]
    );
    assert_eq!(texts(&[b"set key 0 0 6\r\n", b"secret\r\n"]), ["SET", "(INLINE)"]);
    assert_eq!(texts(&[b"hello there\n", b"PAY anna 5\r\n"]), ["-", "-"]);
}

#[test]
fn a_redis_name_has_at_most_the_prefix_of_a_key() {
    let commands =
        "PING\r\nGET session:ann\r\nGET jobs\r\nGET ann.smith\r\nAUTH one\r\nAUTH two\r\n";
    let parts: Vec<_> = commands.split_inclusive('\n').map(|line| (0, line.as_bytes())).collect();
    let requests: Vec<_> =
        labels(&parts).into_iter().map(|label| (*label.unwrap().request).clone()).collect();
    let names = Names::of(&requests);
    let found: Vec<_> = requests.iter().map(|request| names.get(request)).collect();
    assert_eq!(found, ["PING", "GET session:*", "GET jobs", "GET {id}", "AUTH", "AUTH"]);
}

#[test]
fn corrupted_streams_give_short_printable_labels() {
    let query =
        message(b'Q', "WITH é AS (SELECT -1, $1, \"ü\" /* c */ FROM t) UPDATE é SET a = '\\'\0");
    let streams = [chunked_call().into_bytes(), TRANSACTION.to_vec(), [STARTUP, &query].concat()];
    let mut random = Seed(1).stream("corruption");
    let mut below = |end: usize| usize::try_from(between(&mut random, 0, end as u64 - 1)).unwrap();
    for stream in streams.iter().cycle().take(3_000) {
        let mut stream = stream.clone();
        for _ in 0..=below(3) {
            let at = below(stream.len());
            stream[at] = u8::try_from(below(256)).unwrap();
        }
        let (first, second) = stream.split_at(below(stream.len()));
        for text in texts(&[first, second, first]) {
            assert!(text.chars().count() < 100 && !text.contains(char::is_control), "{text:?}");
        }
    }
}

/// The anchored trigger of each packet that a worker sends. Empty parts are the server's responses.
fn anchors(parts: &[&[u8]]) -> Vec<String> {
    let address = ([10, 0, 0, 1], 80).into();
    let packet = |data: &&[u8]| {
        let is_from_client = !data.is_empty();
        let (from, to) = if is_from_client { ("worker", "db") } else { ("db", "worker") };
        let (connection, data) = (Some((address, address, 0)), Bytes::copy_from_slice(data));
        SentPacket { at_ns: 0, from: from.into(), to: to.into(), connection, is_from_client, data }
    };
    let packets: Vec<_> = parts.iter().map(packet).collect();
    let anchors = Anchors::of(&packets, &Secrets::default());
    let anchor = |(nth, packet): (u64, &SentPacket)| {
        let (from, to) = (packet.from.to_string(), packet.to.to_string());
        let Some((site, nth)) = Site::of(&anchors.anchor(&Trigger::BeforePacket { from, to, nth }))
        else {
            return "-".into();
        };
        let rest = if site.is_continuation { "rest of " } else { "" };
        let part = if site.is_response { "response" } else { "request" };
        format!("{rest}{part} to {}: {} {nth}", site.to, site.name())
    };
    numbered(&packets).map(anchor).collect()
}

#[test]
fn a_site_counts_only_its_own_occurrences() {
    let query = |sql: &str| message(b'Q', &format!("{sql}\0"));
    let (poll, set) = (query("SELECT * FROM jobs WHERE id = 1"), query("SET x = 1"));
    let again = query("SELECT * FROM jobs WHERE id = 2");
    let expected = [
        "request to db: connect 1",
        "request to db: connect 2",
        "request to db: SELECT jobs 1",
        "response to worker: SELECT jobs 1",
        "rest of response to worker: SELECT jobs 1",
        "request to db: SET 1",
        "request to db: SELECT jobs 2",
    ];
    assert_eq!(anchors(&[TLS_REQUEST, STARTUP, &poll, b"", b"", &set, &again]), expected);
}

#[test]
fn statements_with_one_label_get_different_sites() {
    let update = |column: &str| message(b'Q', &format!("UPDATE jobs SET {column} = 1\0"));
    let found = anchors(&[STARTUP, &update("lease"), &update("done"), &update("lease")]);
    let [lease, done, again] = [1, 2, 3].map(|index| found[index].rsplit_once(' ').unwrap());
    assert!(lease.0.starts_with("request to db: UPDATE jobs #") && lease.0 != done.0, "{found:?}");
    assert_eq!([lease.1, done.1, again.1], ["1", "1", "2"]);
    assert_eq!(lease.0, again.0);
}

#[test]
fn a_plan_describes_a_site_with_its_hash() {
    let trigger = Site::of_request("worker", "db", "UPDATE jobs", Some("01ae04")).trigger(2);
    let fault = Fault::LoseRequest { from: "worker".into(), to: "db".into() };
    let position = Labels::default().position(&PlannedFault { trigger, fault });
    assert_eq!(position.unwrap(), "at `UPDATE jobs #01ae04`");
}

#[test]
fn a_site_depends_only_on_earlier_bytes() {
    let head = format!("POST /mcp HTTP/1.1\r\ncontent-length: {}\r\n\r\n", CALL.len());
    let expected = [
        "request to db: POST /mcp 1",
        "rest of request to db: tools/call pay 1",
        "response to worker: tools/call pay 1",
    ];
    assert_eq!(anchors(&[head.as_bytes(), CALL.as_bytes(), b""]), expected);
    let (start, end) = TRANSACTION.split_at(5);
    assert_eq!(anchors(&[start, end]), ["-", "request to db: MULTI; DEL; EXEC 1"]);
}

#[test]
fn undecoded_traffic_keeps_its_packet_number() {
    assert_eq!(anchors(&[b"\x01\x02", b""]), ["-", "-"]);
    assert_eq!(anchors(&[TLS_REQUEST, b"\x16\x03\x01\0\0", b""])[1..], ["-", "-"]);
}

/// The exchange of each request of a conversation, whose parts alternate between client and server.
fn exchanges(parts: &[&[u8]]) -> Vec<Exchange> {
    let address = ([10, 0, 0, 1], 80).into();
    let packets = (0..).zip(parts).map(|(at_ns, data)| {
        let is_from_client = at_ns % 2 == 0;
        let (from, to) = if is_from_client { ("worker", "db") } else { ("db", "worker") };
        let (connection, data) = (Some((address, address, 0)), Bytes::copy_from_slice(data));
        SentPacket { at_ns, from: from.into(), to: to.into(), connection, is_from_client, data }
    });
    let labels = Labels::of(&packets.collect::<Vec<_>>(), Secrets::default());
    (1..).map_while(|nth| labels.exchange("worker", "db", nth).cloned()).collect()
}

#[test]
fn a_commit_lists_the_statements_that_changed_rows() {
    let mut parts = vec![STARTUP.to_vec(), message(b'Z', "I")];
    for (query, tag) in [
        ("BEGIN", "BEGIN"),
        ("SELECT state FROM jobs", "SELECT 1"),
        ("UPDATE jobs SET state = 'done'", "UPDATE 1"),
        ("DELETE FROM locks", "DELETE 0"),
        ("COMMIT", "COMMIT"),
        ("BEGIN", "BEGIN"),
        ("COMMIT", "COMMIT"),
    ] {
        parts.extend([message(b'Q', &format!("{query}\0")), ready(b'C', &format!("{tag}\0"))]);
    }
    let all = exchanges(&parts.iter().map(Vec::as_slice).collect::<Vec<_>>());
    let [_, _, _, update, delete, commit, _, empty_commit] = &all[..] else { panic!("{all:?}") };
    assert!(update.follows_read && update.is_uncommitted && !update.follows_write);
    assert!(delete.follows_write && delete.class == Some(ResponseClass::Empty));
    assert_eq!(commit.commits.iter().map(|one| &*one.text).collect::<Vec<_>>(), ["UPDATE jobs"]);
    assert!(commit.follows_read && !commit.is_uncommitted);
    assert!(empty_commit.commits.is_empty() && !empty_commit.follows_read);
}

#[test]
fn responses_are_classified_without_their_values() {
    let class = |parts: &[&[u8]]| exchanges(parts).pop().unwrap().class;
    let error = |code: &str| Some(ResponseClass::Error(code.into()));
    let get = b"GET / HTTP/1.1\r\n\r\n";
    assert_eq!(class(&[get, b"HTTP/1.1 409 Conflict\r\nServer: a\r\n\r\n"]), error("409"));
    assert_eq!(class(&[get, b"HTTP/1.0 201 Created\r\n\r\n"]), Some(ResponseClass::Success));
    assert_eq!(class(&[get]), None);
    let aborted = b"+OK\r\n+QUEUED\r\n*-1\r\n";
    assert_eq!(class(&[TRANSACTION, aborted]), Some(ResponseClass::Empty));
    assert_eq!(class(&[TRANSACTION, b"-WRONGTYPE job:7\r\n"]), error("WRONGTYPE"));
    let (query, failure) = (message(b'Q', "COMMIT\0"), ready(b'E', "SERROR\0C40001\0Mretry\0\0"));
    assert_eq!(class(&[STARTUP, &ready(b'R', "\0\0\0\0"), &query, &failure]), error("40001"));
}

#[test]
fn undecoded_requests_have_positions() {
    let all = exchanges(&[b"\x01", b"\x02", b"\x03", b"\x04"]);
    let found: Vec<_> =
        all.iter().map(|one| (one.position, one.response_nths.first().copied())).collect();
    assert_eq!(found, [(0, Some(1)), (1, Some(2))]);
}
