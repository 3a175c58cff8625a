//! The commands whose replies show that they have changed nothing.

use bytes::Bytes;

use super::command::is_among;
use super::scanner::Scanner;
use crate::buffer::take_line;
use crate::codec::Side;

/// The commands that answer 0 only if they have changed nothing.
const COUNTING: &str = "DEL EXPIRE EXPIREAT HDEL HSETNX LREM MSETNX PERSIST PEXPIRE PEXPIREAT RENAMENX \
    SADD SETNX SMOVE SREM UNLINK XDEL XTRIM ZREM ZREMRANGEBYLEX ZREMRANGEBYRANK ZREMRANGEBYSCORE";

/// The commands that return what they have taken from a key.
const TAKING: &str = "BLMOVE BLMPOP BLPOP BRPOP BRPOPLPUSH BZMPOP BZPOPMAX BZPOPMIN GETDEL LMOVE LMPOP \
    LPOP RPOP RPOPLPUSH SPOP ZMPOP ZPOPMAX ZPOPMIN";

/// Whether each command, as its name and its arguments, has changed nothing. Without one reply each, none is known to.
pub(super) fn flags(commands: &[(String, Vec<Bytes>)], replies: &[u8]) -> Vec<bool> {
    let replies = values(replies);
    if replies.len() != commands.len() {
        return vec![false; commands.len()];
    }
    let mut all = Vec::new();
    let mut first_queued = None;
    for (place, (command, mut reply)) in commands.iter().zip(replies).enumerate() {
        all.push(is_idle(command, reply));
        if command.0 == "MULTI" {
            first_queued = Some(place + 1);
        }
        let Some(first) = first_queued.take_if(|_| command.0 == "EXEC") else { continue };
        if is_null(reply) || reply.starts_with(b"-EXECABORT") {
            all[first..place].fill(true);
            continue;
        }
        take_line(&mut reply);
        let results = values(reply);
        if results.len() == place - first {
            for (queued, result) in (first..place).zip(results) {
                all[queued] = is_idle(&commands[queued], result);
            }
        }
    }
    all
}

fn is_idle((name, arguments): &(String, Vec<Bytes>), reply: &[u8]) -> bool {
    if name == "SET" {
        // With `GET`, the reply is the earlier value.
        return is_null(reply) && !arguments.iter().skip(2).any(|option| is_among("GET", option));
    }
    if is_among(TAKING, name.as_bytes()) {
        return is_null(reply) || matches!(reply, b"*0\r\n" | b"~0\r\n");
    }
    is_among(COUNTING, name.as_bytes()) && reply == b":0\r\n"
}

fn is_null(reply: &[u8]) -> bool {
    matches!(reply, b"$-1\r\n" | b"*-1\r\n" | b"_\r\n")
}

fn values(replies: &[u8]) -> Vec<&[u8]> {
    let mut rest = replies;
    let mut scanner = Scanner::default();
    let ranges = std::iter::from_fn(|| scanner.next(&mut rest, Side::Server));
    ranges.map(|(range, _)| &replies[range]).collect()
}
