//! The errors that a search tries at a store's requests, and the requests that a proxy refuses.

use holdover_wire::Side::{Client, Server};
use holdover_wire::StoreError::{Deadlock, Loading, ReadOnly, SerializationFailure};
use holdover_wire::{Interceptor, Protocol, RequestFault, Side, StoreError, postgres, redis};

use crate::messages::{length, mysql, mysql_handshake};
use crate::properties::transcript;
use crate::transcripts::describe;

const STARTUP: &[u8] = b"\0\0\0\x09\0\x03\0\0\0";
const IDLE: &[u8] = b"Z\0\0\0\x05I";
const IN_TRANSACTION: &[u8] = b"Z\0\0\0\x05T";

/// Whether a search tries an error at the last request.
fn is_tried(error: StoreError, chunks: &[(Side, &[u8])]) -> bool {
    let transcript = transcript(chunks);
    transcript.faults(transcript.turns.last().unwrap()).contains(&RequestFault::Refuse(error))
}

fn proxy(
    protocol: &Protocol,
    earlier: &[(Side, &[u8])],
    error: StoreError,
) -> Box<dyn Interceptor> {
    let mut proxy = protocol.interceptor.unwrap()();
    for (from, bytes) in earlier {
        proxy.feed(*from, bytes);
    }
    proxy.flush();
    proxy.arm(&[RequestFault::Refuse(error)]);
    proxy
}

fn command(text: &str) -> Vec<u8> {
    let words: Vec<_> =
        text.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
    format!("*{}\r\n{}", words.len(), words.concat()).into()
}

fn message(tag: u8, body: &[u8]) -> Vec<u8> {
    [&[tag][..], &(length(body) + 4).to_be_bytes(), body].concat()
}

/// `Parse`, `Bind` and `Execute`.
fn prepared(query: &str, parameters: &[&str]) -> Vec<u8> {
    let mut bind = vec![0, 0, 0, 0, 0, parameters.len().try_into().unwrap()];
    for value in parameters.iter().map(|value| value.as_bytes()) {
        bind.extend([&length(value).to_be_bytes(), value].concat());
    }
    bind.extend([0, 0]);
    let parse = format!("\0{query}\0\0\0");
    [message(b'P', parse.as_bytes()), message(b'B', &bind), message(b'E', &[0; 5])].concat()
}

#[test]
fn loading_is_tried_only_before_a_connection_has_worked() {
    let set = command("SET a 1");
    for (first, expected) in
        [("CLIENT SETNAME a", true), ("INFO", false), ("PING", false), ("GET a", false)]
    {
        let earlier = [(Client, &*command(first)), (Server, b"+OK\r\n")];
        assert_eq!(
            is_tried(Loading, &[earlier[0], earlier[1], (Client, &set)]),
            expected,
            "{first}"
        );
        // A stored plan may still ask for it.
        let mut proxy = proxy(&redis::PROTOCOL, &earlier, Loading);
        proxy.feed(Client, &set);
        assert_eq!(proxy.flush().taken.len(), 1, "{first}");
    }
}

#[test]
fn the_server_is_asked_whether_an_unknown_command_writes() {
    let entry = |name: &str, flag: &str, subcommands: &str| {
        let fields = ":0\r\n".repeat(6);
        format!("*1\r\n*10\r\n+{name}\r\n:0\r\n*1\r\n+{flag}\r\n{fields}{subcommands}")
    };
    let container = entry("box", "fast", &entry("box|put", "write", "*0\r\n"));
    let login = command("AUTH secret");
    for (text, reply, is_refused) in [
        ("JSON.SET a", &*entry("JSON.SET", "write", "*0\r\n"), true),
        ("JSON.GET a", &entry("JSON.GET", "readonly", "*0\r\n"), false),
        ("BOX PUT", &container, true),
        ("BOX GET", &container, false),
        ("BOX PUT", "-NOPERM\r\n", false),
    ] {
        let mut proxy =
            proxy(&redis::PROTOCOL, &[(Client, &login), (Server, b"+OK\r\n")], ReadOnly);
        let pipeline = [command(text), command(text), command("GET a")].concat();
        proxy.feed(Client, &pipeline);
        let asked = proxy.flush();
        let question = command(&format!("COMMAND INFO {}", text.split(' ').next().unwrap()));
        assert_eq!(asked.to_retries[&0], [&*login, &question].concat());
        assert!(asked.to[Server].is_empty());
        for part in ["+OK\r\n", &reply[..3], &reply[3..]] {
            proxy.feed_retry(0, part.as_bytes(), false);
        }
        let output = proxy.flush();
        assert!(output.to_retries.is_empty() && output.to[Server].ends_with(&command("GET a")));
        assert_eq!(output.taken.len(), usize::from(is_refused), "{text}");
        assert_eq!(output.to[Server] != pipeline, is_refused, "{text}");
    }
}

#[test]
fn only_real_pushes_answer_no_command() {
    let popped = "*2\r\n+message\r\n+a\r\n";
    let large = format!("$3000000\r\n{}\r\n", "x".repeat(3_000_000));
    for kind in ['*', '>'] {
        let confirm = |name: &str, count: u8| format!("{kind}3\r\n+{name}\r\n+a\r\n:{count}\r\n");
        let push = format!("{kind}3\r\n+message\r\n+a\r\n{large}");
        let mut steps = vec![
            ("SUBSCRIBE a b", confirm("subscribe", 1) + &confirm("subscribe", 2)),
            ("PING", push + "+PONG\r\n"),
        ];
        // In RESP2, a subscriber cannot run other commands.
        if kind == '*' {
            steps.push(("UNSUBSCRIBE", confirm("unsubscribe", 1) + &confirm("unsubscribe", 0)));
        }
        steps.extend([("BLPOP message 1", popped.into()), ("GET a", "$-1\r\n".into())]);
        let steps: Vec<_> =
            steps.iter().map(|(text, reply)| (command(text), reply.as_bytes())).collect();
        let chunks = steps.iter().flat_map(|(text, reply)| [(Client, &**text), (Server, *reply)]);
        let lines = describe(&chunks.collect::<Vec<_>>());
        assert_eq!(lines[1], "PING => PONG [setup]");
        assert_eq!(
            lines[lines.len() - 2..],
            ["BLPOP => [a status, a status] [write]", "GET => nil [empty]"]
        );
    }
}

#[test]
fn a_command_without_a_reply_takes_no_other_reply() {
    let silent = [command("CLIENT REPLY SKIP"), command("SET a 1"), command("GET b")].concat();
    let lines = describe(&[(Client, &silent), (Server, b"$-1\r\n")]);
    assert!(lines[0].starts_with("SET; GET => nil"), "{lines:?}");
}

#[test]
fn a_lookup_gets_a_deadlock_if_it_has_locked_several_rows() {
    let start = [(Client, STARTUP), (Server, IDLE)];
    let update = postgres::query("UPDATE a SET n = 1 WHERE owner = 7");
    for (result, expected) in [("UPDATE 1\0", false), ("UPDATE 2\0", true)] {
        let response = [&*message(b'C', result.as_bytes()), IDLE].concat();
        let chunks = [start[0], start[1], (Client, &update), (Server, &response)];
        assert_eq!(is_tried(Deadlock, &chunks), expected, "{result}");
    }
    let mut proxy = proxy(&postgres::PROTOCOL, &start, Deadlock);
    proxy.feed(Client, &update);
    assert!(proxy.flush().taken.is_empty());
    proxy.aim(&[RequestFault::Refuse(Deadlock)]);
    proxy.feed(Client, &update);
    assert_eq!(proxy.flush().taken.len(), 1);
}

#[test]
fn the_statements_before_a_sync_are_one_transaction() {
    let insert = prepared("INSERT INTO a VALUES (1)", &[]);
    let sync = message(b'S', b"");
    for (parts, expected) in
        [([&*insert, &insert, &sync], true), ([&*insert, &sync, &insert], false)]
    {
        let chunks = [(Client, STARTUP), (Server, IDLE), (Client, &*parts.concat())];
        assert_eq!(is_tried(Deadlock, &chunks), expected);
    }
}

#[test]
fn prepared_statements_set_the_isolation_level_and_commit() {
    let synced = |query, parameters| [prepared(query, parameters), message(b'S', b"")].concat();
    let work = postgres::query("BEGIN; DELETE FROM a");
    let commit = synced("COMMIT", &[]);
    for (setting, expected) in [
        (synced("SET default_transaction_isolation TO 'serializable'", &[]), true),
        (
            synced(
                "SELECT set_config($1, $2, $3)",
                &["default_transaction_isolation", "serializable", "f"],
            ),
            true,
        ),
        (
            synced("SELECT set_config($1, $2, $3)", &["application_name", "serializable", "f"]),
            false,
        ),
    ] {
        let chunks = [
            (Client, STARTUP),
            (Server, IDLE),
            (Client, &setting),
            (Server, IDLE),
            (Client, &work),
            (Server, IN_TRANSACTION),
            (Client, &commit),
        ];
        assert_eq!(is_tried(SerializationFailure, &chunks), expected);
    }
}

#[test]
fn only_a_recent_mariadb_refuses_a_change_after_a_snapshot() {
    let [_, login, accepted] = mysql_handshake();
    let in_transaction = mysql(1, b"\0\0\0\x01\0\0\0");
    for (version, expected) in
        [("11.8.3-MariaDB", true), ("5.5.5-10.11.9-MariaDB", false), ("26.7.0", false)]
    {
        let chunks = [
            (Server, &*mysql(0, &[b"\x0a", version.as_bytes(), b"\0", &[0xff; 20]].concat())),
            (Client, &login),
            (Server, &accepted),
            (Client, &mysql(0, b"\x03SELECT * FROM a")),
            (Server, &in_transaction),
            (Client, &mysql(0, b"\x03DELETE FROM a")),
        ];
        assert_eq!(is_tried(SerializationFailure, &chunks), expected, "{version}");
    }
}
