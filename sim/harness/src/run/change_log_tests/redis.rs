//! Redis's append-only file, with each type of key.

use std::collections::BTreeSet;
use std::io;

use bytes::Bytes;
use holdover_engine::net::TcpStream;
use holdover_history::changes::KeyChanges;
use holdover_history::state::read_back::Model;
use holdover_process::Redis;
use memchr::memmem;
use resp_rs::resp2::{Frame, Parser, frame_to_bytes};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::{WRITERS, has_server, observe, random_writes, seeds, write_in_rounds};
use crate::random::Seed;
use crate::system::AnySystem;
use crate::world::HostOptions;

/// `ID` and `MARK` are replaced. A key that starts with `own` gets each mark from its author.
const WRITES: [&str; 44] = [
    "SET own:ID MARK",
    "SET own:ID MARK NX PX 40",
    "GETSET own:ID MARK",
    "MSET own:1 MARK own:2 MARK",
    "GETDEL own:ID",
    "PEXPIRE own:ID 30",
    "DEL own:ID count",
    "APPEND text MARK",
    "RENAME text moved",
    "INCRBY count ID",
    "DECR count",
    "INCRBYFLOAT ratio 0.ID",
    "HSET own:hash fID MARK g MARK",
    "HINCRBY own:hash count -ID",
    "HDEL own:hash fID g",
    "RPUSH list MARK x x",
    "LPUSH list x MARK",
    "LINSERT list AFTER x MARK",
    "LSET list -ID MARK",
    "LREM list -ID x",
    "LREM list ID x",
    "LTRIM list 1 -ID",
    "LPOP list ID",
    "BRPOP list 0.05",
    "BLMOVE list other LEFT RIGHT 0.05",
    "RPOPLPUSH other list",
    "SADD own:set MARK ID",
    "SPOP own:set",
    "SMOVE own:set set ID",
    "ZADD scores ID.1 MARK -inf low",
    "ZADD scores GT ID a ID b",
    "ZADD scores XX INCR 0.ID a",
    "ZINCRBY scores ID b",
    "ZPOPMIN scores",
    "BZPOPMAX scores 0.05",
    "ZREMRANGEBYSCORE scores (1 ID",
    "ZREMRANGEBYRANK scores ID -2",
    "XADD own:stream MAXLEN ID * f MARK",
    "XADD own:stream MAXLEN ~ ID LIMIT 9 * f MARK",
    "XGROUP CREATE own:stream gID $ MKSTREAM",
    "XREADGROUP GROUP g1 c STREAMS own:stream >",
    "XTRIM own:stream minid 9999999999999",
    "EVAL redis.call('set','own:'..ID,ARGV[1]);redis.call('rpush','list',ARGV[1]) 0 MARK",
    "EVAL return(redis.call('set',KEYS[1],ARGV[1],'NX')) 1 own:ID MARK",
];

/// Sends the commands in pipelines of some length.
async fn send(commands: &[String], length: usize) -> io::Result<()> {
    let mut server = TcpStream::connect("db:6379").await?;
    let mut parser = Parser::new();
    let encode = |command: &String| {
        let word = |word: &str| Frame::BulkString(Some(Bytes::copy_from_slice(word.as_bytes())));
        frame_to_bytes(&Frame::Array(Some(command.split(' ').map(word).collect())))
    };
    for pipeline in commands.chunks(length) {
        server.write_all(&pipeline.iter().map(encode).collect::<Vec<_>>().concat()).await?;
        for _ in pipeline {
            while parser.next_frame().unwrap().is_none() {
                parser.feed(vec![server.read_u8().await?].into());
            }
        }
    }
    Ok(())
}

fn system(seed: Seed) -> AnySystem {
    let write = move |name: &'static str| {
        write_in_rounds(async move |round| {
            let mut commands = Vec::new();
            for part in 0..4 {
                let own = random_writes(seed, &format!("{name}-{round}-{part}"), &WRITES);
                let is_transaction = part == 0 && own.len() > 1;
                commands.extend(is_transaction.then(|| "MULTI".into()));
                commands.extend(own);
                commands.extend(is_transaction.then(|| "EXEC".into()));
            }
            if name == WRITERS[2] && round % 4 == 1 {
                commands.insert(0, "SELECT 1".into());
                commands.extend((round == 5).then(|| "FLUSHDB".into()));
            }
            if round % 3 > 0 {
                return send(&commands, 1).await;
            }
            // A pipeline that blocks leaves a doubt about the calls beside it.
            if (name, round) != (WRITERS[0], 9) {
                commands.retain(|command| !command.starts_with('B'));
            }
            send(&commands, commands.len().max(1)).await
        })
    };
    let system = crate::system("changes", move |world| {
        world.program("db", Redis::new().init_commands("SET count 7\r\nRPUSH list first\r\n"));
        for name in WRITERS {
            world.client_with(name, HostOptions { plain_timers: false }, move || write(name));
        }
    });
    system.into()
}

#[test]
fn the_log_leads_to_the_last_keys_and_names_each_author() {
    if !has_server(Redis::new().locate().is_ok()) {
        return;
    }
    for seed in seeds() {
        let ((), history) = observe(
            seed,
            &system(seed),
            |_| (),
            |execution, history| {
                history.state =
                    Some(execution.read_state(history, &Model::default()).unwrap().state);
            },
        );
        // A log that leads to other keys is left out.
        let [log] = &KeyChanges::of(&history, |_| true)[..] else { panic!("{seed:?}: no log") };
        let (mut change_count, mut doubtful_count) = (0, 0);
        for (index, call) in history.operations.iter().enumerate() {
            let Some(changes) = log.by_calls(&BTreeSet::from([index]), 0) else {
                doubtful_count += 1;
                continue;
            };
            change_count += changes.len();
            for change in changes.iter().filter(|change| change.collection.starts_with("own:")) {
                let gained = change.differences().into_values().flat_map(|[_, gained]| gained);
                for mark in gained.filter(|value| value.contains('<')) {
                    let is_author = memmem::find(&call.sent.concat(), mark.as_bytes()).is_some();
                    assert!(is_author, "{seed:?}: {mark} by {:?}", call.sent);
                }
            }
        }
        assert!(change_count > 100, "{seed:?}: {change_count} changes");
        assert!(doubtful_count * 20 < change_count, "{seed:?}: {doubtful_count} doubts");
    }
}
