//! The commands that a replica refuses.
//!
//! Each version and module adds some, so the server is asked about a command that is not known here.

use std::collections::BTreeSet;

use bytes::Bytes;
use resp_rs::resp3::{Frame as Value, parse_frame};

use super::command::{encode, is_among, is_read, is_setup};
use super::refusal::{SCRIPTS, WHILE_LOADING};
use crate::bounded_map::BoundedMap;

/// The commands with the flag `write` in Redis 7.0. They need no question, so the list need not grow.
const WRITES: &str = "\
    APPEND BITFIELD BITOP BLMOVE BLMPOP BLPOP BRPOP BRPOPLPUSH BZMPOP BZPOPMAX BZPOPMIN COPY \
    DECR DECRBY DEL EXPIRE EXPIREAT FLUSHALL FLUSHDB GEOADD GEORADIUS GEORADIUSBYMEMBER \
    GEOSEARCHSTORE GETDEL GETEX GETSET HDEL HINCRBY HINCRBYFLOAT HMSET HSET HSETNX INCR INCRBY \
    INCRBYFLOAT LINSERT LMOVE LMPOP LPOP LPUSH LPUSHX LREM LSET LTRIM MIGRATE MOVE MSET MSETNX \
    PERSIST PEXPIRE PEXPIREAT PFADD PFMERGE PSETEX RENAME RENAMENX RESTORE RPOP RPOPLPUSH RPUSH \
    RPUSHX SADD SDIFFSTORE SET SETBIT SETEX SETNX SETRANGE SINTERSTORE SMOVE SORT SPOP SREM \
    SUNIONSTORE SWAPDB UNLINK XACK XADD XAUTOCLAIM XCLAIM XDEL XGROUP XREADGROUP XSETID XTRIM \
    ZADD ZDIFFSTORE ZINCRBY ZINTERSTORE ZMPOP ZPOPMAX ZPOPMIN ZRANGESTORE ZREM ZREMRANGEBYLEX \
    ZREMRANGEBYRANK ZREMRANGEBYSCORE ZUNIONSTORE";

/// The positions in a command's entry in the reply to `COMMAND INFO`.
const NAME: usize = 0;
const FLAGS: usize = 2;
const SUBCOMMANDS: usize = 9;

#[derive(Default)]
pub(super) struct Writes {
    /// The latest command with a password.
    login: Option<Vec<u8>>,
    /// For each command that the server has described, those of it and its subcommands that write.
    described: BoundedMap<Vec<u8>, BTreeSet<Vec<u8>>>,
}

impl Writes {
    pub(super) fn note_login(&mut self, words: &[Bytes]) {
        let is_auth = |word: &Bytes| is_among("AUTH", word);
        if is_auth(&words[0]) || (is_among("HELLO", &words[0]) && words.iter().any(is_auth)) {
            self.login = Some(encode(words));
        }
    }

    /// Whether a command writes, or is a script that may. `None` if only the server knows.
    pub(super) fn contains(&self, words: &[Bytes]) -> Option<bool> {
        let name = words.first()?;
        if is_among(WRITES, name) || is_among(SCRIPTS, name) {
            return Some(true);
        }
        let upper = String::from_utf8_lossy(name).to_ascii_uppercase();
        if is_read(&upper) || is_setup(&upper) || is_among(WHILE_LOADING, name) {
            return Some(false);
        }
        let name = name.to_ascii_lowercase();
        let writes = self.described.get(&name)?;
        let second = words.get(1).map_or_default(|word| word.to_ascii_lowercase());
        Some(writes.contains(&name) || writes.contains(&[name, second].join(&b'|')))
    }

    /// The commands that ask about `name` on a new connection.
    pub(super) fn question(&self, name: &[u8]) -> Vec<u8> {
        let question = encode(&[&b"COMMAND"[..], b"INFO", name]);
        [self.login.as_deref().unwrap_or_default(), &question].concat()
    }

    /// Reads the replies to the [question](Self::question). Returns `false` if more are due. A command
    /// that the server does not describe counts as a read, because a needless error would be a false alarm.
    pub(super) fn learn(&mut self, name: &[u8], replies: &[u8], is_last: bool) -> bool {
        let mut parsed = parse_frame(Bytes::copy_from_slice(replies));
        if self.login.is_some() {
            parsed = parsed.and_then(|(_, rest)| parse_frame(rest));
        }
        if parsed.is_err() && !is_last {
            return false;
        }
        let mut writes = BTreeSet::new();
        for entry in parsed.iter().flat_map(|(reply, _)| items(Some(reply))) {
            let subcommands = items(items(Some(entry)).get(SUBCOMMANDS));
            writes.extend(subcommands.iter().chain([entry]).filter_map(name_of_write));
        }
        let heap_bytes = name.len() + writes.iter().map(Vec::len).sum::<usize>();
        self.described.insert(name.to_ascii_lowercase(), writes, heap_bytes);
        true
    }
}

fn items(list: Option<&Value>) -> &[Value] {
    list.and_then(|list| list.as_array().or(list.as_set())).unwrap_or_default()
}

fn name_of_write(entry: &Value) -> Option<Vec<u8>> {
    let fields = items(Some(entry));
    let name = fields.get(NAME)?.as_bytes()?.to_ascii_lowercase();
    items(fields.get(FLAGS)).iter().any(|flag| flag.as_str() == Some("write")).then_some(name)
}
