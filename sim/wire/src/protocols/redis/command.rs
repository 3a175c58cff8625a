//! Redis commands, labelled by name and key.

use bytes::Bytes;
use resp_rs::resp3::parse_frame;

use crate::buffer::take_line;
use crate::codec::Detection;
use crate::request::{Address, Boundary, Request};
use crate::words::{around_ids, key_prefix, without_ids};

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

/// The starts of the names of commands that wait for data.
const BLOCKING: [&str; 4] = ["BL", "BR", "BZ", "XREAD"];

/// Whether a client's stream starts with an array, or with an inline command.
pub(super) fn detect(mut stream: &[u8]) -> Detection {
    if stream.first().is_some_and(|first| !first.is_ascii_alphabetic() && !b"* ".contains(first)) {
        return Detection::No;
    }
    let line = take_line(&mut stream);
    if !line.ends_with(b"\n") {
        return Detection::NeedMore;
    }
    let words: Vec<_> = str::from_utf8(line).unwrap_or_default().split_ascii_whitespace().collect();
    let is_inline = words.first().is_some_and(|name| is_command(name))
        && words.last().is_some_and(|last| !last.starts_with("HTTP/"));
    (line.ends_with(b"\r\n") && (is_inline || array_length(line).is_some())).into()
}

fn array_length(line: &[u8]) -> Option<usize> {
    str::from_utf8(line.strip_prefix(b"*")?).ok()?.trim_end().parse().ok()
}

/// The words of the first command, as far as they are complete.
pub(super) fn words(command: &Bytes) -> Option<Vec<Bytes>> {
    let line = take_line(&mut &**command);
    if line.starts_with(b"*") {
        let mut rest = command.slice(line.len()..);
        let word = |_| {
            let (word, after) = parse_frame(rest.clone()).ok()?;
            rest = after;
            word.as_bytes().cloned()
        };
        return Some((0..array_length(line)?).map_while(word).collect());
    }
    let words: Vec<_> = str::from_utf8(line).ok()?.split_ascii_whitespace().collect();
    // In another protocol with these commands, such as memcached's, any other line is data.
    let words = if is_command(words.first()?) { words } else { vec!["(inline)"] };
    Some(words.iter().map(|word| Bytes::copy_from_slice(word.as_bytes())).collect())
}

fn is_command(name: &str) -> bool {
    let name = name.to_ascii_uppercase();
    is_setup(&name) || is_read(&name) || WRITES.split(' ').any(|write| write == name)
}

/// Whether a name is one of the words of a list, in any case.
pub(super) fn is_among(names: &str, name: &[u8]) -> bool {
    names.split(' ').any(|known| known.as_bytes().eq_ignore_ascii_case(name))
}

pub(super) fn encode(words: &[impl AsRef<[u8]>]) -> Vec<u8> {
    let mut command = format!("*{}\r\n", words.len()).into_bytes();
    for word in words.iter().map(AsRef::as_ref) {
        command.extend([format!("${}\r\n", word.len()).as_bytes(), word, b"\r\n"].concat());
    }
    command
}

pub(super) fn is_setup(name: &str) -> bool {
    SETUP.contains(&name)
}

pub(super) fn is_read(name: &str) -> bool {
    READS.split(' ').any(|read| read == name)
}

pub(super) fn request(words: &[Bytes]) -> Option<Request> {
    let word = |index: usize| words.get(index).and_then(|word| str::from_utf8(word).ok());
    let (name, first) = (word(0)?.to_ascii_uppercase(), word(1).unwrap_or_default());
    let is_setup = is_setup(&name);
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
    let blocks = BLOCKING.iter().any(|start| name.starts_with(start));
    let request = Request { writes, boundary, blocks, ..request };
    if request.target.is_empty() {
        return Some(request);
    }
    Some(request.refined(|request| {
        request.shape = around_ids(first, ":");
        request.target = key_prefix(&request.shape);
        request.longer_texts.fill(format!("{name} {}", request.target));
        request.aside.address = Some(Address::new(&name, &request.shape, false));
    }))
}

/// The Lua script that a command carries, if any.
pub fn script(command: &Bytes) -> Option<Bytes> {
    let is = |word: &Bytes, name: &str| word.eq_ignore_ascii_case(name.as_bytes());
    match &words(command)?[..] {
        [name, script, ..] if is(name, "EVAL") || is(name, "EVAL_RO") => Some(script.clone()),
        [name, verb, script] if is(name, "SCRIPT") && is(verb, "LOAD") => Some(script.clone()),
        _ => None,
    }
}
