//! redis: its connection manager connects again by itself, and repeats no command.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use holdover::fault::Fault;
use holdover::prelude::*;
use holdover::system::Closure;
use redis::aio::ConnectionManager;
use redis::{AsyncCommands, Client, RedisResult};
use serde::Serialize;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

use super::{runs, struck};

type Counters = Arc<Mutex<BTreeMap<String, i64>>>;

/// A server that can count.
async fn counter() {
    let counters = Counters::default();
    let listener = TcpListener::bind("0.0.0.0:6379").await.unwrap();
    while let Ok((stream, _)) = listener.accept().await {
        tokio::spawn(serve(BufReader::new(stream), Arc::clone(&counters)));
    }
}

async fn serve(mut stream: BufReader<TcpStream>, counters: Counters) -> io::Result<()> {
    loop {
        let mut command = Vec::new();
        for _ in 0..number(&mut stream).await? {
            let mut word = vec![0; number(&mut stream).await? + 2];
            stream.read_exact(&mut word).await?;
            command.push(String::from_utf8_lossy(&word).trim_end().to_owned());
        }
        let words: Vec<_> = command.iter().map(String::as_str).collect();
        let answer = match words[..] {
            ["INCRBY", name, _] => {
                let mut counters = counters.lock().unwrap();
                let counter = counters.entry(name.into()).or_default();
                *counter += 1;
                format!(":{counter}\r\n")
            }
            // What the client says of itself.
            _ => "+OK\r\n".into(),
        };
        stream.write_all(answer.as_bytes()).await?;
    }
}

/// Reads a line such as `*2` or `$4`.
async fn number(stream: &mut BufReader<TcpStream>) -> io::Result<usize> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    let number = line.get(1..).and_then(|number| number.trim_end().parse().ok());
    number.ok_or(io::ErrorKind::UnexpectedEof.into())
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
enum Counted {
    To(i64),
    Unknown,
}

/// A door at which visitors are counted, one each second.
fn door() -> Closure {
    holdover::system("redis", |world| {
        world.host("counter", counter);
        world.client("door", || async {
            let client = Client::open("redis://counter").unwrap();
            let mut counter = loop {
                if let Ok(counter) = ConnectionManager::new(client.clone()).await {
                    break counter;
                }
            };
            let (mut visitors, mut known) = (0, 0);
            while visitors < 10 || known == 0 {
                visitors += 1;
                let count: RedisResult<i64> = counter.incr("visitors", 1).await;
                emit(count.as_ref().map_or(Counted::Unknown, |count| Counted::To(*count)));
                if let Ok(count) = count {
                    let possible = known + 1..=visitors;
                    ensure!("once", possible.contains(&count), "{count}, and not {possible:?}");
                    known = count;
                }
                sleep(Duration::from_secs(1)).await;
            }
        });
    })
    // It has no disk.
    .environment(Environment::default().never_crashes("counter"))
}

#[test]
fn a_lost_command_is_reported_and_not_repeated() {
    door().sweep().runs(runs(60)).assert_holds();
    let reset = Fault::Reset { a: "door".into(), b: "counter".into() };
    let counted: Vec<Counted> = struck(door(), Duration::from_millis(2_500), reset);
    // The fourth visitor finds out that the connection is gone.
    let known = |count| Counted::To(count);
    let (before, after) = ((1..=3).map(known), (4..=9).map(known));
    assert!(
        counted.iter().copied().eq(before.chain([Counted::Unknown]).chain(after)),
        "{counted:?}"
    );
}
