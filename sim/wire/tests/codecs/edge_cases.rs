//! Legal traffic that the recordings lack.

use holdover_wire::Side::{Client, Server};

use crate::messages::{
    AMQP_PREFACE, HTTP2_PREFACE, amqp, amqp_publish, bson_text, http2, mongodb, mysql,
    mysql_handshake,
};
use crate::properties::transcript;
use crate::transcripts::describe;

#[test]
fn a_mysql_row_may_span_packets_and_look_like_the_end() {
    let [greeting, login, accepted] = mysql_handshake();
    let turns = describe(&[
        (Server, &greeting),
        (Client, &login),
        (Server, &accepted),
        (Client, &mysql(0, b"\x03SELECT a FROM b")),
        (Server, &[mysql(1, b"\x01"), mysql(2, b"\x03def")].concat()),
        (Server, &mysql(3, &vec![0xfe; 0xff_ffff])),
        (Server, &mysql(4, &[0xff; 10])),
        (Server, &mysql(5, b"\xfe\0\0\0\0\0\0")),
    ]);
    assert_eq!(turns[1..], ["SELECT b => 1 row | SELECT a FROM b"]);
}

#[test]
fn amqp_confirms_come_in_any_order_and_channels_interleave() {
    let turns = describe(&[
        (Client, AMQP_PREFACE),
        (Client, &amqp(1, 1, b"\0\x55\0\x0a\x01")),
        (Client, &amqp_publish(1, 2)),
        (Client, &amqp_publish(2, 0)),
        (Client, &amqp(3, 1, b"ab")),
        (Client, &amqp_publish(1, 0)),
        (Client, &amqp_publish(1, 0)),
        (Client, &amqp_publish(1, 0)),
        (Server, &amqp(1, 1, b"\0\x3c\0\x78\0\0\0\0\0\0\0\x02\0")),
        (Server, &amqp(1, 1, b"\0\x3c\0\x50\0\0\0\0\0\0\0\x03\x01")),
        (Server, &amqp(1, 0, b"\0\x0a\0\x32\x01\x40")),
    ]);
    let expected = [
        "basic.publish jobs => confirmed [write]",
        "basic.publish jobs [write]",
        "basic.publish jobs => nack [write] [failed]",
        "basic.publish jobs => confirmed [write]",
        "basic.publish jobs => error 320 [write] [failed]",
    ];
    assert_eq!(turns[2..], expected);
}

#[test]
fn http2_headers_may_be_padded_continued_or_promised() {
    let turns = describe(&[
        (Server, &http2(4, 0, 0, b"")),
        (Client, HTTP2_PREFACE),
        (Client, &http2(1, 0x29, 1, b"\x02\0\0\0\0\x10\x83\x44\x05/j\0\0")),
        (Client, &http2(9, 4, 1, b"obs")),
        (Client, &http2(1, 5, 3, b"\x82\xbe")),
        (Server, &http2(3, 0, 3, b"\0\0\0\x07")),
        (Server, &http2(1, 4, 1, b"\x08\x03103")),
        (Server, &http2(5, 4, 1, b"\0\0\0\x02\x82\x84")),
        (Server, &http2(1, 5, 2, b"\x48\x03201")),
        (Server, &http2(1, 5, 1, b"\xbe")),
    ]);
    assert_eq!(turns, ["POST /jobs => 201 [write]", "GET /jobs => stream refused [failed]"]);
}

#[test]
fn only_grpc_calls_that_share_a_packet_count_as_pipelined() {
    let call = |stream| http2(1, 4, stream, b"\x83\x04\x04/A/B\x5f\x10application/grpc");
    let message = http2(0, 0, 1, &[0; 5]);
    let chunks = [HTTP2_PREFACE, &call(1), &message, &message, &[call(3), call(5)].concat()];
    let turns = transcript(&chunks.map(|data| (Client, data))).turns;
    let counts: Vec<_> = turns
        .iter()
        .map(|turn| (&*turn.request.as_ref().unwrap().text, turn.pipelined_count))
        .collect();
    assert_eq!(counts, [("A/B", 0), ("A/B message", 0), ("A/B", 1)]);
}

#[test]
fn a_long_mongodb_command_has_a_label_but_a_compressed_one_has_none() {
    let insert = [bson_text("insert", b"jobs"), bson_text("comment", &vec![b'x'; 3 << 20])];
    let mut compressed = mongodb(2, &insert[0]);
    compressed[12] -= 1;
    let turns = describe(&[
        (Client, &mongodb(0, &bson_text("hello", b""))),
        (Client, &mongodb(1, &insert.concat())),
        (Server, &mongodb(1, b"\x10n\0\x01\0\0\0")),
        (Client, &compressed),
    ]);
    assert_eq!(turns[1..], ["insert jobs => 1 document [write]", "undecoded"]);
}

#[test]
fn an_smtp_login_has_no_label_and_a_pipeline_has_that_of_its_message() {
    let turns = describe(&[
        (Server, b"220-a\r\n220 b\r\n"),
        (Client, b"ehlo secret\r\n"),
        (Server, b"250 a\r\n"),
        (Client, b"AUTH LOGIN\r\n"),
        (Server, b"334 a\r\n"),
        (Client, b"DATAsecret\r\n"),
        (Server, b"235 a\r\n"),
        (Client, b"MAIL FROM:<secret>\r\nRCPT TO:<secret>\r\nDATA\r\n"),
        (Server, b"250 a\r\n250 a\r\n354 a\r\n"),
        (Client, b"secret\r\n.\r\nSTARTTLS\r\n"),
        (Server, b"451 a\r\n220 a\r\n"),
        (Client, b"\x16\x03\x01"),
    ]);
    let expected = [
        "AUTH => 235 [setup]",
        "MAIL FROM; RCPT TO; DATA => 250, 250, 354 [setup]",
        "MESSAGE => 451 [write] [failed]",
        "undecoded",
    ];
    assert_eq!(turns[2..], expected);
    assert!(transcript(&[(Server, b"220 FTP\r\n"), (Client, b"USER a\r\n")]).protocol.is_none());
}
