//! What commands do to their keys.
//!
//! A key is a value, and a pipeline or script has several. So these accesses come from a call's bytes, unlike an
//! [`Access`](crate::Access), which belongs to its label.

use bytes::Bytes;

use super::command::{self, is_among};
use super::idle;
use super::scanner::Scanner;
use crate::access::Change;
use crate::codec::{Detection, Side};

/// The commands whose first argument is no key.
const KEYLESS: &str = "ECHO FLUSHALL FLUSHDB KEYS PSUBSCRIBE PUBLISH PUNSUBSCRIBE SCAN SUBSCRIBE \
    UNSUBSCRIBE WAIT XGROUP XINFO";

/// The reads that a label counts as writes. Plans store that, so it stays.
const FURTHER_READS: &str = "BITCOUNT GETBIT GETEX GETRANGE HRANDFIELD HSTRLEN JSON.GET PFCOUNT SDIFF \
    SINTER SMISMEMBER SRANDMEMBER STRLEN SUNION XREVRANGE ZMSCORE ZRANGEBYLEX ZREVRANGEBYSCORE ZREVRANK";

/// The commands that add to what a key has, and overwrite nothing.
const ADDITIONS: &str = "APPEND DECR DECRBY HINCRBY HINCRBYFLOAT HSETNX INCR INCRBY INCRBYFLOAT LPUSH \
    PFADD RPUSH SADD SETNX XADD ZINCRBY";

const REMOVALS: &str = "BLMPOP BLPOP BRPOP BZMPOP BZPOPMAX BZPOPMIN DEL GETDEL HDEL LMPOP LPOP LREM \
    LTRIM RPOP SPOP SREM UNLINK XDEL ZMPOP ZPOPMAX ZPOPMIN ZREM ZREMRANGEBYRANK ZREMRANGEBYSCORE";

/// What one command does to one key.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct KeyAccess {
    /// The key, which must not be shown.
    pub key: Bytes,
    /// That of a script is unknown.
    pub change: Change,
    /// Whether it may keep other writers out, as `SET NX` and `WATCH` do.
    pub is_guard: bool,
    /// Whether it gives the key or its fields an expiry. What a script does is not seen.
    pub sets_expiry: bool,
}

/// The name and the arguments of each of a client's commands. The bytes of another protocol have none.
fn split(mut commands: &[u8]) -> Vec<(String, Vec<Bytes>)> {
    let mut all = Vec::new();
    if !matches!(command::detect(commands), Detection::Yes) {
        return all;
    }
    let mut scanner = Scanner::default();
    // The scanner keeps only the start of a command, and options follow a value of any size.
    let whole = Bytes::copy_from_slice(commands);
    while let Some((range, _)) = scanner.next(&mut commands, Side::Client) {
        let Some(words) = command::words(&whole.slice(range)) else { break };
        let Some((name, arguments)) = words.split_first() else { break };
        all.push((String::from_utf8_lossy(name).to_ascii_uppercase(), arguments.to_vec()));
    }
    all
}

/// Whether the first two arguments of a command are a script and its number of keys.
fn calls_script(name: &str) -> bool {
    matches!(name, "EVAL" | "EVALSHA" | "EVALSHA_RO" | "EVAL_RO" | "FCALL" | "FCALL_RO")
}

/// The arguments of a client's commands, without any script and its number of keys. The bytes of another protocol have none.
pub fn operands(commands: &[u8]) -> Vec<Bytes> {
    let of_command = |(name, arguments): (String, Vec<Bytes>)| {
        arguments.into_iter().skip(if calls_script(&name) { 2 } else { 0 })
    };
    split(commands).into_iter().flat_map(of_command).collect()
}

/// The accesses of a client's commands, in order. The bytes of another protocol have none.
pub fn accesses(commands: &[u8]) -> Vec<KeyAccess> {
    accesses_of(split(commands))
}

/// The name and the arguments of each of a client's commands, unless the server's `replies` show that it has changed nothing.
pub fn effective_commands(commands: &[u8], replies: &[u8]) -> Vec<(String, Vec<Bytes>)> {
    let commands = split(commands);
    let flags = idle::flags(&commands, replies);
    let busy = commands.into_iter().zip(flags).filter(|(_, is_idle)| !is_idle);
    busy.map(|(command, _)| command).collect()
}

/// The accesses of a client's commands that may have changed their keys, given the server's `replies`.
pub fn possible_writes(commands: &[u8], replies: &[u8]) -> Vec<KeyAccess> {
    let mut all = accesses_of(effective_commands(commands, replies));
    all.retain(|access| access.change != Change::Read || access.sets_expiry);
    all
}

/// Whether a client's commands include writes, and the server's `replies` show that none has changed anything.
pub fn has_changed_nothing(commands: &[u8], replies: &[u8]) -> bool {
    let commands = split(commands);
    let flags = idle::flags(&commands, replies);
    let is_harmless =
        |name: &str| command::is_read(name) || is_among("EXEC MULTI WATCH", name.as_bytes());
    flags.contains(&true)
        && commands.iter().zip(flags).all(|((name, _), is_idle)| is_idle || is_harmless(name))
}

fn accesses_of(commands: Vec<(String, Vec<Bytes>)>) -> Vec<KeyAccess> {
    let mut all = Vec::new();
    for (name, arguments) in commands {
        let is_guard = matches!(&*name, "SETNX" | "WATCH")
            || name == "SET" && arguments.iter().skip(2).any(|option| is_among("NX", option));
        let change = change(&name);
        let sets_expiry = sets_expiry(&name, &arguments);
        for key in keys(&name, &arguments) {
            all.push(KeyAccess { key: key.clone(), change, is_guard, sets_expiry });
        }
    }
    all
}

/// Whether one of a client's commands may write keys that it does not name, as a script may.
pub fn may_write_any_key(commands: &[u8]) -> bool {
    split(commands).iter().any(|(name, _)| {
        change(name) == Change::Unknown || is_among("FLUSHALL FLUSHDB SWAPDB", name.as_bytes())
    })
}

fn change(name: &str) -> Change {
    let is_in = |names| is_among(names, name.as_bytes());
    if command::is_read(name) || is_in(FURTHER_READS) {
        Change::Read
    } else if is_in(ADDITIONS) {
        Change::Add
    } else if is_in(REMOVALS) {
        Change::Delete
    } else if is_in("EVAL EVALSHA FCALL") {
        Change::Unknown
    } else {
        Change::Set
    }
}

fn sets_expiry(name: &str, arguments: &[Bytes]) -> bool {
    let has_option_from = |first: usize| {
        let mut options = arguments.iter().skip(first).take_while(|word| !is_among("FIELDS", word));
        options.any(|option| is_among("EX EXAT PX PXAT", option))
    };
    match name {
        "EXPIRE" | "EXPIREAT" | "PEXPIRE" | "PEXPIREAT" | "PSETEX" | "SETEX" => true,
        "GETEX" | "HGETEX" | "HSETEX" => has_option_from(1),
        "SET" => has_option_from(2),
        _ => false,
    }
}

/// A command that is not known here is assumed to have one key, as its first argument.
fn keys<'a>(name: &str, arguments: &'a [Bytes]) -> Vec<&'a Bytes> {
    let all = arguments.iter();
    let counted_at = |place: usize| {
        let count = arguments.get(place).and_then(|count| str::from_utf8(count).ok()?.parse().ok());
        arguments.iter().skip(place + 1).take(count.unwrap_or(0)).collect()
    };
    match name {
        _ if command::is_setup(name) || is_among(KEYLESS, name.as_bytes()) => Vec::new(),
        "DEL" | "EXISTS" | "MGET" | "SDIFF" | "SINTER" | "SUNION" | "UNLINK" | "WATCH" => {
            all.collect()
        }
        "MSET" | "MSETNX" => all.step_by(2).collect(),
        "BLMOVE" | "BRPOPLPUSH" | "LMOVE" | "RENAME" | "RENAMENX" | "RPOPLPUSH" | "SMOVE" => {
            all.take(2).collect()
        }
        "BLPOP" | "BRPOP" | "BZPOPMAX" | "BZPOPMIN" => {
            all.take(arguments.len().saturating_sub(1)).collect()
        }
        "LMPOP" | "ZMPOP" => counted_at(0),
        "BLMPOP" | "BZMPOP" => counted_at(1),
        _ if calls_script(name) => counted_at(1),
        "XREAD" | "XREADGROUP" => {
            let keys_and_ids = all.skip_while(|word| !is_among("STREAMS", word)).skip(1);
            keys_and_ids.clone().take(keys_and_ids.count() / 2).collect()
        }
        _ => all.take(1).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encoded(pipeline: &str) -> Vec<u8> {
        let encode = |text: &str| command::encode(&text.split(' ').collect::<Vec<_>>());
        pipeline.split("; ").flat_map(encode).collect()
    }

    /// A guard ends with `!`.
    fn described(pipeline: &str) -> String {
        let bytes = encoded(pipeline);
        let texts =
            accesses(&bytes).into_iter().map(|KeyAccess { key, change, is_guard, .. }| {
                format!("{change:?} {}{}", key.escape_ascii(), if is_guard { "!" } else { "" })
            });
        texts.collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn each_key_of_a_pipeline_has_its_own_access() {
        for (pipeline, expected) in [
            ("MULTI; hget a f; HINCRBY b f 1; DEL c d; EXEC", "Read a, Add b, Delete c, Delete d"),
            ("MSET a 1 b 2; JSON.GET c", "Set a, Set b, Read c"),
            ("EVALSHA 0f 2 a b c; EVAL x many a", "Unknown a, Unknown b"),
            ("BRPOP a b 5; XREAD COUNT 1 STREAMS c 0", "Delete a, Delete b, Read c"),
            ("SET a 1 PX 9 nx; SET b NX; WATCH c", "Set a!, Set b, Read c!"),
            ("LMPOP 2 a b LEFT; BZMPOP 5 1 c MIN", "Delete a, Delete b, Delete c"),
            ("AUTH secret; PUBLISH news 1; GET", ""),
        ] {
            assert_eq!(described(pipeline), expected);
        }
    }

    #[test]
    fn a_script_may_write_any_key_even_if_it_declares_none() {
        for (pipeline, expected) in [
            ("EVAL x 0", true),
            ("MULTI; SET a 1; evalsha 0f 1 a; EXEC", true),
            ("FLUSHDB", true),
            ("EVAL_RO x 0", false),
            ("MULTI; DEL EVAL; EXEC", false),
        ] {
            assert_eq!(may_write_any_key(&encoded(pipeline)), expected, "{pipeline}");
        }
    }

    #[test]
    fn a_reply_can_show_that_a_write_has_changed_nothing() {
        // A pipeline, its replies, and the keys that it may have changed.
        for (pipeline, replies, expected) in [
            ("HDEL a f", ":0", ""),
            ("HDEL a f", ":1", "a"),
            ("HSET a f 1", ":0", "a"),
            ("EVAL x 1 a", ":0", "a"),
            ("GETDEL a", "$1 0", "a"),
            ("BRPOP a 1; ZPOPMIN b; LPOP c", "*-1 *0 _", ""),
            ("SET a 1 NX", "$-1", ""),
            ("SET a 1 GET", "$-1", "a"),
            ("GET a; DEL b; SET c 1", "$1 x :0 +OK", "c"),
            ("MULTI; DEL a; DEL b; EXEC", "+OK +QUEUED +QUEUED *2 :0 :1", "b"),
            ("MULTI; DEL a; EXEC", "+OK +QUEUED *1 :0", ""),
            ("MULTI; SET a 1; EXEC", "+OK +QUEUED *-1", ""),
            ("DEL a; DEL b", ":0", "a b"),
            ("GETEX a PX 100; DEL b", "$1 x :0", "a"),
            ("LMPOP 2 a b LEFT; BZMPOP 5 1 c MIN", "*-1 *2 $1 c *1 *2 $1 x $1 1", "c"),
        ] {
            let commands = encoded(pipeline);
            let replies = replies.replace(' ', "\r\n") + "\r\n";
            let writes = possible_writes(&commands, replies.as_bytes());
            let keys: Vec<_> =
                writes.iter().map(|one| one.key.escape_ascii().to_string()).collect();
            assert_eq!(keys.join(" "), expected, "{pipeline}");
            let is_idle = has_changed_nothing(&commands, replies.as_bytes());
            assert_eq!(is_idle, expected.is_empty(), "{pipeline}");
        }
        assert!(!has_changed_nothing(&encoded("DEL a; PUBLISH news 1"), b":0\r\n:0\r\n"));
    }

    #[test]
    fn other_bytes_have_no_access() {
        for bytes in
            [&b"GET /a HTTP/1.1\r\n\r\n"[..], b"", b"*0\r\n", b"*2\r\n$3\r\nGET\r\n$9\r\na"]
        {
            assert_eq!(accesses(bytes), []);
        }
    }
}
