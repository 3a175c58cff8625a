//! Redis commands, which clients send in the same form in RESP2 and RESP3, and their replies.

use bytes::Bytes;
use resp_rs::resp3::{Frame, parse_frame};

use super::request::{Boundary, Decoded, ID, Request, is_name, without_ids};
use super::response::{Reply, ResponseClass, list};

const SETUP: [&str; 10] =
    ["AUTH", "CLIENT", "COMMAND", "CONFIG", "HELLO", "INFO", "PING", "QUIT", "SCRIPT", "SELECT"];

/// Common commands that only read. Any other command counts as a write.
const READS: &str = "EVALSHA_RO EVAL_RO EXISTS FCALL_RO GET HEXISTS HGET HGETALL HKEYS HLEN HMGET \
    HSCAN HVALS KEYS LINDEX LLEN LPOS LRANGE MGET PSUBSCRIBE PTTL SCAN SCARD SISMEMBER \
    SMEMBERS SSCAN SUBSCRIBE TIME TTL TYPE UNSUBSCRIBE UNWATCH WATCH XINFO XLEN XPENDING XRANGE \
    XREAD ZCARD ZCOUNT ZRANGE ZRANGEBYSCORE ZRANK ZREVRANGE ZSCAN ZSCORE";

/// Common commands that write. Many protocols have lines of words, so only a known name makes one an inline
/// command.
const WRITES: &str = "APPEND BLMOVE BLPOP BRPOP BRPOPLPUSH BZPOPMIN DECR DECRBY DEL DISCARD EVAL EVALSHA \
    EXEC EXPIRE GETDEL GETSET HDEL HINCRBY HSET HSETNX INCR INCRBY LMOVE LPOP LPUSH LREM MSET MULTI PEXPIRE \
    PUBLISH RPOP RPOPLPUSH RPUSH SADD SET SETEX SETNX SPOP SREM UNLINK XACK XADD XREADGROUP ZADD ZPOPMIN ZREM";

pub(super) fn decode(stream: &Bytes, is_known: bool) -> Decoded {
    let (mut requests, mut start) = (Vec::new(), 0);
    while let Some((length, words)) = command(&stream.slice(start..), is_known || start > 0)
        && let Some(request) = request(&words)
    {
        requests.push((start..start + length, request));
        start += length;
    }
    requests
}

/// The length and the words of the first command: an array, or an inline command.
fn command(stream: &Bytes, is_known: bool) -> Option<(usize, Vec<Bytes>)> {
    if stream.starts_with(b"*") {
        let (frame, rest) = parse_frame(stream.clone()).ok()?;
        let words = frame.as_array()?.iter().map(|word| word.as_bytes().cloned());
        return Some((stream.len() - rest.len(), words.collect::<Option<_>>()?));
    }
    let line = &stream[..=stream.iter().position(|byte| *byte == b'\n')?];
    let words: Vec<_> = str::from_utf8(line).ok()?.split_ascii_whitespace().collect();
    let name = words.first()?.to_ascii_uppercase();
    let is_command =
        SETUP.contains(&&*name) || is_read(&name) || WRITES.split(' ').any(|write| write == name);
    let is_http = words.last()?.starts_with("HTTP/");
    if !is_known && (!is_command || is_http || !line.ends_with(b"\r\n")) {
        return None;
    }
    // In another protocol with these commands, such as memcached's, any other line is data.
    let words = if is_command { words } else { vec!["(inline)"] };
    Some((line.len(), words.iter().map(|word| Bytes::copy_from_slice(word.as_bytes())).collect()))
}

fn is_read(name: &str) -> bool {
    READS.split(' ').any(|read| read == name)
}

fn request(words: &[Bytes]) -> Option<Request> {
    let word = |index: usize| words.get(index).and_then(|word| str::from_utf8(word).ok());
    let (name, first) = (word(0)?.to_ascii_uppercase(), word(1).unwrap_or_default());
    let is_setup = SETUP.contains(&&*name);
    let boundary = match &*name {
        "MULTI" => Some(Boundary::Begin),
        "EXEC" => Some(Boundary::Commit),
        "DISCARD" => Some(Boundary::Rollback),
        _ => None,
    };
    let writes = !is_setup && boundary.is_none() && !is_read(&name);
    let plain = |text: &str| Request::new(text, is_setup);
    let request = match &*name {
        // The first argument of these commands is code rather than data.
        "EVALSHA" | "EVALSHA_RO" => plain(&format!("{name} {first:.7}")),
        "FCALL" | "FCALL_RO" => plain(&format!("{name} {first}")),
        "EVAL" | "EVAL_RO" => Request { shape: first.into(), ..plain(&name) },
        "ECHO" => plain(&name),
        _ if is_setup || first.is_empty() => plain(&name),
        _ => {
            let target = key_prefix(first);
            let request = plain(&name).with_longer_text(&format!("{name} {target}"));
            Request { shape: without_ids(first, ":"), target, ..request }
        }
    };
    Some(Request { writes, boundary, ..request })
}

/// The first segment of a key. Later ones are often values.
fn key_prefix(key: &str) -> String {
    let (prefix, rest) = key.split_once(':').map_or((key, ""), |(prefix, _)| (prefix, ":*"));
    format!("{}{rest}", if is_name(prefix) { prefix } else { ID })
}

/// The Lua script that a command carries, if any.
pub(super) fn script(command_bytes: &Bytes) -> Option<Bytes> {
    let is = |word: &Bytes, name: &str| word.eq_ignore_ascii_case(name.as_bytes());
    match &command(command_bytes, true)?.1[..] {
        [name, script, ..] if is(name, "EVAL") || is(name, "EVAL_RO") => Some(script.clone()),
        [name, verb, script] if is(name, "SCRIPT") && is(verb, "LOAD") => Some(script.clone()),
        _ => None,
    }
}

/// Splits a server's stream into replies. Published messages and attributes answer no command, and are left out.
pub(super) fn replies(stream: &Bytes) -> Vec<Reply> {
    let (mut replies, mut start, mut has_subscribed) = (Vec::new(), 0, false);
    while let Ok((frame, rest)) = parse_frame(stream.slice(start..)) {
        let bytes = start..stream.len() - rest.len();
        start = bytes.end;
        let heading =
            frame.as_array().or(frame.as_push()).and_then(|items| items.first()?.as_str());
        let confirms = heading.is_some_and(|heading| heading.ends_with("subscribe"));
        has_subscribed |= confirms;
        let is_aside = match frame {
            Frame::Push(_) => !confirms,
            Frame::Attribute(_) => true,
            _ => has_subscribed && heading.is_some_and(|heading| heading.ends_with("message")),
        };
        if !is_aside {
            let (kind, class) = describe(&frame);
            let kind = if ["OK", "QUEUED"].contains(&&*kind) { String::new() } else { kind };
            replies.push(Reply::new(bytes.clone(), kind, class, &stream[bytes]));
        }
    }
    replies
}

fn describe(frame: &Frame) -> (String, ResponseClass) {
    let success = |kind: &str| (kind.to_owned(), ResponseClass::Success);
    let empty = |kind: &str| (kind.to_owned(), ResponseClass::Empty);
    let items = frame.as_array().or(frame.as_set());
    let count = items.map(<[_]>::len).or(frame.as_map().map(<[_]>::len));
    match (frame, count) {
        (Frame::Error(text) | Frame::BlobError(text), _) => {
            let prefix = text.iter().take_while(|byte| byte.is_ascii_uppercase());
            let prefix: String = prefix.copied().map(char::from).collect();
            (format!("error {prefix}").trim_end().into(), ResponseClass::Error(prefix))
        }
        _ if frame.is_null() => empty("nil"),
        (Frame::Integer(0), _) => empty("0"),
        // Scripts return small negative numbers as error codes.
        (Frame::Integer(number @ -99..=1), _) => success(&number.to_string()),
        (Frame::Integer(_) | Frame::Double(_), _) => success("a number"),
        (Frame::SimpleString(_), _) => match frame.as_str() {
            Some(status @ ("OK" | "QUEUED" | "PONG")) => success(status),
            _ => success("a status"),
        },
        (_, Some(0)) => empty("an empty list"),
        (_, Some(count)) => {
            let is_flat = |item: &&Frame| item.as_array().is_none();
            let kinds = items.unwrap_or_default().iter().take_while(is_flat);
            let kinds: Vec<_> = kinds.map(|item| describe(item).0).collect();
            if kinds.len() == count && kinds.iter().any(|kind| kind != "a value") {
                success(&format!(
                    "[{}]",
                    list(&kinds.iter().map(String::as_str).collect::<Vec<_>>())
                ))
            } else {
                success(&format!("{count} item{}", if count == 1 { "" } else { "s" }))
            }
        }
        _ => success("a value"),
    }
}
