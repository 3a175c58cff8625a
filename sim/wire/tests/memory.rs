//! The memory of a connection does not grow with its traffic.
//!
//! This reads the peak memory of the process, so it is the only test in its binary.

#![cfg(target_os = "linux")]

#[path = "codecs/messages.rs"]
mod messages;

use holdover_wire::Side::{Client, Server};
use holdover_wire::{Connection, FrameKind, Protocol, Side};
use messages::{
    AMQP_PREFACE, HTTP2_PREFACE, amqp, amqp_publish, bson_text, http2, mongodb, mysql,
    mysql_handshake,
};

const GROWTH_BYTES_MAX: u32 = 32 << 20;
const BLOCK_BYTES: u32 = 1 << 16;

fn peak_bytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let mut words = status.split_whitespace().skip_while(|word| *word != "VmHWM:");
    words.nth(1).unwrap().parse::<u64>().unwrap() << 10
}

/// Sends `total` bytes of data as one message or as unfinished requests, and then one more request.
fn converse(protocol: &str, total: u32, send: &mut dyn FnMut(Side, &[u8])) {
    let (block, blocks) = (vec![b'x'; BLOCK_BYTES as usize], 0..total / BLOCK_BYTES);
    let mut one_message = |start: &[u8], end: &[u8]| {
        send(Client, start);
        blocks.clone().for_each(|_| send(Client, &block));
        send(Client, end);
    };
    match protocol {
        "HTTP/1" => one_message(
            format!("PUT / HTTP/1.1\r\nContent-Length: {total}\r\n\r\n").as_bytes(),
            b"GET /last HTTP/1.1\r\n\r\n",
        ),
        "Redis" => one_message(
            format!("*1\r\n$4\r\nPING\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n${total}\r\n").as_bytes(),
            b"\r\n*1\r\n$4\r\nlast\r\n",
        ),
        "PostgreSQL" => one_message(
            &[&b"\0\0\0\x09\0\x03\0\0\0d"[..], &(total + 4).to_be_bytes()].concat(),
            b"Q\0\0\0\x0eCALL last\0",
        ),
        "JSON-RPC" => one_message(
            br#"{"jsonrpc":"2.0","method":"first"}{"jsonrpc":"2.0","method":"long","params":[""#,
            br#""]}{"jsonrpc":"2.0","method":"last"}"#,
        ),
        "HTTP/2" => {
            send(Client, HTTP2_PREFACE);
            for stream in blocks.map(|index| 2 * index + 1) {
                send(Client, &http2(1, 4, stream, b"\x83\x84"));
                send(Client, &http2(0, 0, stream, &block));
            }
            send(Client, &http2(1, 5, total + 1, b"\x82\x04\x05/last"));
        }
        "MySQL" => {
            for (from, packet) in [Server, Client, Server].into_iter().zip(mysql_handshake()) {
                send(from, &packet);
            }
            send(Client, &mysql(0, b"\x03SELECT a FROM b"));
            send(Server, &mysql(1, b"\x01"));
            blocks.for_each(|_| send(Server, &mysql(2, &block)));
            send(Server, &mysql(3, b"\xfe\0\0\0\0\0\0"));
            send(Client, &mysql(0, b"\x03CALL last"));
        }
        "AMQP" => {
            send(Client, &[AMQP_PREFACE, &amqp_publish(1, total.into())].concat());
            blocks.for_each(|_| send(Client, &amqp(3, 1, &block)));
            send(Client, &amqp(1, 1, b"\0\x3c\0\x46\0\0\x04last\0"));
        }
        "MongoDB" => {
            let mut long = mongodb(1, &bson_text("insert", b"jobs"));
            // The length of the message, and that of its document.
            for at in [0, 21] {
                let length = messages::length(&long[at..]) + total;
                long[at..at + 4].copy_from_slice(&length.to_le_bytes());
            }
            let hello = mongodb(0, &bson_text("hello", b""));
            one_message(&[hello, long].concat(), &mongodb(2, &bson_text("find", b"last")));
        }
        "SMTP" => {
            send(Server, b"220 mail\r\n");
            for (command, reply) in [("EHLO app\r\n", "250 ok\r\n"), ("DATA\r\n", "354 go\r\n")] {
                send(Client, command.as_bytes());
                send(Server, reply.as_bytes());
            }
            blocks.for_each(|_| send(Client, &block));
            send(Client, b"\r\n.\r\nQUIT\r\n");
        }
        other => panic!("{other} needs a long stream here"),
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_gigabyte_needs_little_memory_and_leaves_each_codec_in_step() {
    let start_bytes = peak_bytes();
    for protocol in Protocol::ALL {
        let (mut connection, mut last) = (Connection::default(), String::new());
        converse(protocol.name, 1 << 30, &mut |from, bytes| {
            for paired in connection.feed(from, bytes) {
                assert_ne!(paired.frame.kind, FrameKind::Undecoded, "{}", protocol.name);
                if let FrameKind::Request { request, .. } = paired.frame.kind {
                    last = request.text.to_lowercase();
                }
            }
        });
        assert_eq!(connection.protocol(), Some(*protocol));
        // The labels of SMTP have no names.
        assert!(last.ends_with("last") || last == "quit", "{}: {last}", protocol.name);
        let growth_bytes = peak_bytes().saturating_sub(start_bytes);
        println!("{}: {growth_bytes} bytes", protocol.name);
        assert!(growth_bytes < GROWTH_BYTES_MAX.into());
    }
}
