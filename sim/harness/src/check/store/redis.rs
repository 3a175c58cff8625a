//! Reads every key of a Redis server, with three round trips for each of its databases, and finds or starts its log.

use std::sync::Arc;

use bytes::Bytes;
use holdover_engine::net::TcpStream;
use holdover_history::state::{BYTES_MAX, Content, Omission, RECORDS_MAX, Record, Source};
use holdover_history::stored_text;
use resp_rs::resp2::{Frame, Parser, frame_to_bytes};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::Unread;
use super::log_files::LogKind;
use super::query::malformed;
use crate::database::Database;
use crate::wire::site_role;

/// The two parts of the log: the commands that make the keys from before its start, and all later ones. After a rewrite,
/// they have another number, and lack the times of what came before.
pub(super) const BASE: &[u8] = b".1.base.aof";
pub(super) const INCREMENT: &[u8] = b".1.incr.aof";

pub(super) const LOG: LogKind =
    LogKind { magic: b"*", has_name: |path| path.ends_with(BASE) || path.ends_with(INCREMENT) };

pub(super) const NO_LOG: &str =
    "it keeps no append-only file outside takeovers, or has rewritten it";

const CHUNK_BYTES: usize = 1 << 16;

/// Turns on a server's append-only file until its next start, at which it ignores that file.
pub(super) async fn start_log(database: &Database, host: &str) -> Result<(), Unread> {
    let mut session = log_in(database, host).await?;
    session.ask(&["CONFIG", "SET", "aof-use-rdb-preamble", "no"]).await?;
    session.ask(&["CONFIG", "SET", "appendonly", "yes"]).await.map(drop)
}

/// A session with a primary.
async fn log_in(database: &Database, host: &str) -> Result<Session, Unread> {
    let stream = TcpStream::connect(format!("{host}:{}", database.port)).await?;
    let mut session = Session { stream, parser: Parser::new(), role: site_role(host).into() };
    let login = &database.login;
    if !login.password.is_empty() {
        let user = login.user.as_deref().unwrap_or("default");
        // A server without any password answers with a plain error.
        if let Err(refusal @ Unread::Refused(_)) =
            session.ask(&["AUTH", user, &login.password]).await
        {
            return Err(refusal);
        }
    }
    if session.info("replication").await?.contains("role:slave") {
        return Err(Unread::Replica);
    }
    Ok(session)
}

pub(super) async fn records(database: &Database, host: &str) -> Result<Vec<Record>, Unread> {
    let mut session = log_in(database, host).await?;
    let mut records = Vec::new();
    for (index, count) in session.info("keyspace").await?.lines().filter_map(key_count) {
        if records.len() + count > RECORDS_MAX {
            return Err(Unread::Refused(format!("it has more than {RECORDS_MAX} keys")));
        }
        // A cluster has no `SELECT`.
        if index > 0 {
            session.ask(&["SELECT", &index.to_string()]).await?;
        }
        for mut record in session.keys().await? {
            record.variant = index;
            records.push(record);
        }
    }
    Ok(records)
}

/// The number of a database and of its keys, from a line such as `db0:keys=2,expires=0`.
fn key_count(line: &str) -> Option<(usize, usize)> {
    let (index, rest) = line.strip_prefix("db")?.split_once(":keys=")?;
    Some((index.parse().ok()?, rest.split(',').next()?.parse().ok()?))
}

struct Session {
    stream: TcpStream,
    parser: Parser,
    role: Arc<str>,
}

impl Session {
    async fn pipeline(&mut self, commands: Vec<Bytes>) -> Result<Vec<Frame>, Unread> {
        self.stream.write_all(&commands.concat()).await?;
        let mut replies = Vec::new();
        while replies.len() < commands.len() {
            match self.parser.next_frame().map_err(|_| malformed())? {
                Some(Frame::Error(text)) => return Err(error(&String::from_utf8_lossy(&text))),
                Some(reply) => replies.push(reply),
                None => {
                    let mut chunk = Vec::with_capacity(CHUNK_BYTES);
                    if self.stream.read_buf(&mut chunk).await? == 0 {
                        return Err(Unread::Failed("it closed the connection".into()));
                    }
                    self.parser.feed(chunk.into());
                }
            }
        }
        Ok(replies)
    }

    async fn ask(&mut self, words: &[&str]) -> Result<Frame, Unread> {
        let command = encode(words.iter().map(|word| word.as_bytes()));
        self.pipeline(vec![command]).await?.pop().ok_or_else(malformed)
    }

    async fn info(&mut self, section: &str) -> Result<String, Unread> {
        Ok(self.ask(&["INFO", section]).await?.as_str().ok_or_else(malformed)?.into())
    }

    async fn keys(&mut self) -> Result<Vec<Record>, Unread> {
        let mut keys = strings(&self.ask(&["KEYS", "*"]).await?);
        keys.sort();
        let questions = keys.iter().flat_map(|key| ["TYPE", "PTTL"].map(|name| on_key(name, key)));
        let facts = self.pipeline(questions.collect()).await?;
        let kinds = || facts.chunks(2).map(|pair| pair[0].as_str().unwrap_or_default());
        let reads = keys.iter().zip(kinds()).map(|(key, kind)| on_key(&read_command(kind), key));
        let replies = self.pipeline(reads.collect()).await?;
        let mut records = Vec::new();
        for (index, kind) in kinds().enumerate().filter(|(_, kind)| *kind != "none") {
            let name = stored_text::of_name(&keys[index]);
            let record = match content(kind, &replies[index]) {
                Ok(content) => Record::of_key(&self.role, &name, &content),
                Err(omission) => Record::new(Source::Key, &self.role, &name).omitted(omission),
            };
            records.push(match facts[2 * index + 1] {
                Frame::Integer(-1) => record,
                // The answer is -2 if the key has expired since `TYPE`.
                Frame::Integer(ttl_ms) => record.expiring(ttl_ms.try_into().unwrap_or(0)),
                _ => record.expiring(0),
            });
        }
        Ok(records)
    }
}

/// The rest of an error may repeat the arguments of its command, such as a password.
fn error(text: &str) -> Unread {
    let code = text.split(' ').next().unwrap_or_default();
    match code {
        "NOAUTH" | "WRONGPASS" | "NOPERM" | "DENIED" => {
            Unread::Refused(format!("it refused the login with `{code}`"))
        }
        _ => Unread::Failed(format!("it answered with the error `{code}`")),
    }
}

fn encode<'a>(words: impl Iterator<Item = &'a [u8]>) -> Bytes {
    let words = words.map(|word| Frame::BulkString(Some(Bytes::copy_from_slice(word))));
    frame_to_bytes(&Frame::Array(Some(words.collect())))
}

/// A command with a key as its first argument.
fn on_key(command: &str, key: &[u8]) -> Bytes {
    let mut words: Vec<_> = command.split(' ').map(str::as_bytes).collect();
    words.insert(1, key);
    encode(words.into_iter())
}

/// Where it can, it asks for only a little more than the limit.
fn read_command(kind: &str) -> String {
    match kind {
        "string" => format!("GETRANGE 0 {BYTES_MAX}"),
        "hash" => "HGETALL".into(),
        "list" => format!("LRANGE 0 {RECORDS_MAX}"),
        "set" => "SMEMBERS".into(),
        "zset" => format!("ZRANGE 0 {RECORDS_MAX} WITHSCORES"),
        "stream" => format!("XRANGE - + COUNT {}", RECORDS_MAX + 1),
        _ => "EXISTS".into(),
    }
}

fn content(kind: &str, reply: &Frame) -> Result<Content, Omission> {
    let items = reply.as_array().unwrap_or_default();
    let text = reply.as_bytes().cloned().unwrap_or_default();
    let count = if matches!(kind, "hash" | "zset") { items.len() / 2 } else { items.len() };
    if count > RECORDS_MAX || text.len() > BYTES_MAX {
        return Err(Omission::TooLarge);
    }
    Ok(match kind {
        "string" => Content::String(text),
        "hash" => Content::Hash(pairs(reply)),
        "list" | "set" => Content::Members(strings(reply)),
        "zset" => Content::Scores(pairs(reply)),
        "stream" => {
            let fields = items.iter().filter_map(|entry| entry.as_array()?.get(1));
            Content::Entries(fields.flat_map(pairs).collect())
        }
        _ => return Err(Omission::UnknownType),
    })
}

fn strings(reply: &Frame) -> Vec<Bytes> {
    reply.as_array().into_iter().flatten().filter_map(Frame::as_bytes).cloned().collect()
}

fn pairs(reply: &Frame) -> Vec<[Bytes; 2]> {
    strings(reply).as_chunks().0.to_vec()
}
