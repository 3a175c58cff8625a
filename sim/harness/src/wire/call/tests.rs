//! Calls of handwritten conversations.

use super::*;
use crate::random::{Seed, between};
use crate::wire::tests::{STARTUP, TLS_REQUEST, message, ready};

/// The packets of a connection, as sent and as they arrive. Parts that start with `>` are the client's.
fn traffic(parts: &[&[u8]]) -> (Vec<SentPacket>, Vec<(usize, ArrivedPacket)>) {
    let address = ([10, 0, 0, 1], 80).into();
    let packets = (0..).zip(parts).map(|(at_ns, part)| {
        let request = part.strip_prefix(b">");
        let (from, to) = if request.is_some() { ("worker", "db") } else { ("db", "worker") };
        let (connection, data) =
            (Some((address, address, 0)), Bytes::copy_from_slice(request.unwrap_or(part)));
        SentPacket {
            at_ns,
            from: from.into(),
            to: to.into(),
            connection,
            is_from_client: request.is_some(),
            data,
        }
    });
    let packets: Vec<_> = packets.collect();
    let arrivals: Vec<_> = (1..)
        .zip(packets.iter().map(|packet| ArrivedPacket { packet: packet.clone(), end: None }))
        .collect();
    (packets, arrivals)
}

/// The name and response of each call.
fn calls(parts: &[&[u8]]) -> Vec<String> {
    let (packets, arrivals) = traffic(parts);
    let describe = |call: Call| {
        assert_eq!(call.response.is_some(), call.received.is_some());
        let title = call.title.map_or(String::new(), |title| format!(" ({title})"));
        format!(
            "{}{title}: {}",
            call.name,
            call.response.map_or("-".into(), |response| response.kind)
        )
    };
    decode(&packets, &arrivals, None).into_iter().map(describe).collect()
}

fn decode(
    sent: &[SentPacket],
    arrived: &[(usize, ArrivedPacket)],
    known: Option<&mut Decoded>,
) -> Vec<Call> {
    of(sent, arrived, &Labels::default(), |_| true, known)
}

#[test]
fn a_connection_is_decoded_again_whenever_its_traffic_has_grown() {
    let mut known = Decoded::default();
    let mut assert_is_fresh = |sent: &[SentPacket], arrived: &[(usize, ArrivedPacket)]| {
        let fresh = decode(sent, arrived, None);
        assert_eq!(format!("{:?}", decode(sent, arrived, Some(&mut known))), format!("{fresh:?}"));
    };
    let (packets, mut arrivals) = traffic(&[b">GET a\r\n", b"$-1\r\n", b">DEL a\r\n", b""]);
    for count in 1..=packets.len() {
        assert_is_fresh(&packets[..count], &arrivals[..count - 1]);
        assert_is_fresh(&packets[..count], &arrivals[..count]);
    }

    arrivals[3].1.end = Some(StreamEnd::Reset);
    assert_is_fresh(&packets, &arrivals);
}

#[test]
fn a_body_that_follows_a_reset_is_not_received() {
    let (packets, mut arrivals) = traffic(&[
        b">POST /a HTTP/1.1\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n",
        b"{}",
    ]);
    let head = &mut arrivals[1].1;
    (head.packet.data, head.end) = (Bytes::new(), Some(StreamEnd::Reset));
    let call = decode(&packets, &arrivals, None).remove(0);
    assert!(call.response.is_some() && call.received.is_none(), "{call:?}");
    assert_eq!(call.end, Some((1, StreamEnd::Reset)));
}

#[test]
fn overlapping_requests_get_their_own_responses() {
    let found = calls(&[b">GET a\r\n", b">DEL a\r\n", b">BLPOP b 0\r\n", b"$-1\r\n:", b"0\r\n"]);
    assert_eq!(found, ["GET: nil", "DEL: 0", "BLPOP: -"]);

    let found = calls(&[
        b">HEAD /a HTTP/1.1\r\n\r\n",
        b">PUT /b HTTP/1.1\r\n\r\n",
        b">GET /c HTTP/1.1\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nHTTP/1.1 100 Continue\r\n\r\n",
        b"HTTP/1.1 409 No\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\nHTTP/1.0 404 No\r\n\r\nrest",
    ]);
    assert_eq!(found, ["HEAD /a: 200", "PUT /b: 409", "GET /c: 404"]);

    let found = calls(&[
        b">{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"slow\"}\n",
        b">{\"jsonrpc\":\"2.0\",\"id\":2,\"method\":\"fast\"}\n",
        b"{\"jsonrpc\":\"2.0\",\"id\":2,\"error\":{\"code\":-32602}}\n{\"jsonrpc\":\"2.0\",\"method\":\"log\"}\n",
        b"{\"jsonrpc\":\"2.0\",\"id\":1,\"result\":{}}\n",
    ]);
    assert_eq!(found, ["slow: a result", "fast: error -32602"]);
}

#[test]
fn a_redis_reply_is_described_without_its_values() {
    for (reply, expected) in [
        ("+OK\r\n", "OK"),
        ("+secret\r\n", "a status"),
        ("$6\r\nsecret\r\n", "a value"),
        (":1234\r\n", "a number"),
        (":-6\r\n", "-6"),
        ("_\r\n", "nil"),
        ("*-1\r\n", "nil"),
        ("*0\r\n", "an empty list"),
        ("*2\r\n$1\r\na\r\n$1\r\nb\r\n", "2 items"),
        ("*2\r\n:1\r\n$-1\r\n", "[1, nil]"),
        ("-WRONGTYPE secret\r\n", "error WRONGTYPE"),
        ("|1\r\n+a\r\n+b\r\n>3\r\n+message\r\n+a\r\n+b\r\n:1\r\n", "1"),
    ] {
        assert_eq!(calls(&[b">GET a\r\n", reply.as_bytes()]), [format!("GET: {expected}")]);
    }
}

#[test]
fn a_script_has_the_title_of_its_text() {
    let script = "--[[\n  Extend a lock.\n]] return 1";
    let eval = format!(">*3\r\n$4\r\nEVAL\r\n${}\r\n{script}\r\n$1\r\n0\r\n", script.len());
    let found = calls(&[
        eval.as_bytes(),
        b":1\r\n",
        b">EVALSHA 9f4100a5a51c7b72361d21ec2eb0c15b1fbb6f33 0\r\n",
        b":0\r\n",
    ]);
    assert_eq!(found, ["EVAL (Extend a lock): 1", "EVALSHA 9f4100a (Extend a lock): 0"]);
}

#[test]
fn a_statement_has_its_command_tag_or_error_code() {
    let query = |sql: &str| [&b">"[..], &message(b'Q', &format!("{sql}\0"))].concat();
    let parts = [
        [b">", TLS_REQUEST].concat(),
        b"N".to_vec(),
        [b">", STARTUP].concat(),
        ready(b'R', "\0\0\0\0"),
        query("UPDATE jobs SET a = 1"),
        ready(b'C', "UPDATE 0\0"),
        query("SELECT a FROM jobs"),
        ready(b'E', "SERROR\0C40001\0Msecret\0\0"),
        query("COMMIT"),
        ready(b'C', "ROLLBACK\0"),
        query("DELETE FROM jobs"),
        message(b'N', "SNOTICE\0\0"),
    ];
    let found = calls(&parts.each_ref().map(Vec::as_slice));
    let expected =
        ["UPDATE jobs: UPDATE 0", "SELECT jobs: error 40001", "COMMIT: ROLLBACK", "DELETE jobs: -"];
    assert_eq!(found[2..], expected);
}

#[test]
fn a_pipeline_or_cursor_has_results_before_it_is_synchronised() {
    let execute = |sql: &str| {
        [
            b">".to_vec(),
            message(b'P', &format!("\0{sql}\0")),
            message(b'B', "\0\0"),
            message(b'E', "\0"),
        ]
        .concat()
    };
    let sent = |tag| [&b">"[..], &message(tag, "\0")].concat();
    let row = message(b'D', "row");
    let parts = [
        [b">", STARTUP].concat(),
        ready(b'R', "\0\0\0\0"),
        execute("UPDATE jobs SET a = 1"),
        message(b'C', "UPDATE 3\0"),
        execute("SELECT a FROM jobs"),
        [row.repeat(2), message(b's', "")].concat(),
        sent(b'E'),
        [row, message(b'C', "SELECT 1\0")].concat(),
        execute("DELETE FROM jobs"),
        execute("DELETE FROM locks"),
        sent(b'S'),
        ready(b'E', "SERROR\0C40001\0\0"),
    ];
    let expected = [
        "UPDATE jobs: UPDATE 3",
        "SELECT jobs: 2 rows, 1 row",
        "DELETE jobs: error 40001",
        "DELETE locks: skipped",
    ];
    assert_eq!(calls(&parts.each_ref().map(Vec::as_slice))[1..], expected);
}

#[test]
fn a_subscription_has_one_confirmation_for_each_channel() {
    let confirmation = b"*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n";
    let found = calls(&[
        b">SUBSCRIBE a b\r\n",
        b">SUBSCRIBE c\r\n",
        b">PING\r\n",
        &confirmation.repeat(3),
        b"+PONG\r\n",
    ]);
    assert_eq!(found[2], "PING: PONG");
}

#[test]
fn undecoded_calls_have_only_their_sizes() {
    let found = calls(&[b">\x01secret", b">\x02", b"\x03\x04", b">\x05\x06"]);
    assert_eq!(found, ["8 bytes: 2 bytes", "2 bytes: -"]);
    assert_eq!(calls(&[b">get key\r\n", b"END\r\n"]), ["GET: 5 bytes"]);
}

#[test]
fn corrupted_responses_give_short_descriptions() {
    let query = [b">", STARTUP, &message(b'Q', "SELECT 1\0")].concat();
    let rows =
        [b"N".to_vec(), ready(b'R', "\0\0\0\0"), message(b'D', "row"), ready(b'C', "SELECT 1\0")];
    let conversations: [(&[u8], Vec<u8>); 3] = [
        (&query, rows.concat()),
        (b">GET a\r\nGET b\r\n", b"*2\r\n*1\r\n:1\r\n%1\r\n+a\r\n$1\r\nb\r\n-ERR no\r\n".to_vec()),
        (
            b">GET /a HTTP/1.1\r\n\r\nGET /b HTTP/1.1\r\n\r\n",
            b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n\
              HTTP/1.1 409 No\r\nContent-Length: 1\r\n\r\na"
                .to_vec(),
        ),
    ];
    let mut random = Seed(1).stream("corruption");
    let mut below = |end: usize| usize::try_from(between(&mut random, 0, end as u64 - 1)).unwrap();
    for (request, response) in conversations.iter().cycle().take(3_000) {
        let mut response = response.clone();
        for _ in 0..=below(3) {
            let at = below(response.len());
            response[at] = u8::try_from(below(256)).unwrap();
        }
        let (first, second) = response.split_at(below(response.len()));
        let found = calls(&[request, first, second]);
        assert!(!found.is_empty() && found.iter().all(|call| call.len() < 100), "{found:?}");
    }
}
