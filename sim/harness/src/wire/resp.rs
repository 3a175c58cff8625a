//! Redis commands. Clients send them in the same form in RESP2 and RESP3.

use bytes::Bytes;
use resp_rs::resp2::{Frame, parse_frame};

use super::request::{Boundary, Decoded, Request, without_ids};

const SETUP: [&str; 10] =
    ["AUTH", "CLIENT", "COMMAND", "CONFIG", "HELLO", "INFO", "PING", "QUIT", "SCRIPT", "SELECT"];

/// Common commands that only read. Any other command counts as a write.
const READS: &str = "EVALSHA_RO EVAL_RO EXISTS FCALL_RO GET HEXISTS HGET HGETALL HKEYS HLEN HMGET \
    HSCAN HVALS KEYS LINDEX LLEN LPOS LRANGE MGET PSUBSCRIBE PTTL SCAN SCARD SISMEMBER \
    SMEMBERS SSCAN SUBSCRIBE TIME TTL TYPE UNSUBSCRIBE UNWATCH WATCH XINFO XLEN XPENDING XRANGE \
    XREAD ZCARD ZCOUNT ZRANGE ZRANGEBYSCORE ZRANK ZREVRANGE ZSCAN ZSCORE";

pub(super) fn decode(stream: &Bytes) -> Decoded {
    let (mut requests, mut start) = (Vec::new(), 0);
    while let Ok((frame, rest)) = parse_frame(stream.slice(start..))
        && let Some(request) = command(&frame)
    {
        let end = stream.len() - rest.len();
        requests.push((start..end, request));
        start = end;
    }
    requests
}

fn command(frame: &Frame) -> Option<Request> {
    let (name, arguments) = frame.as_array()?.split_first()?;
    let name = name.as_str()?.to_ascii_uppercase();
    let first = arguments.first().and_then(Frame::as_str).unwrap_or_default();
    let is_setup = SETUP.contains(&&*name);
    let boundary = match &*name {
        "MULTI" => Some(Boundary::Begin),
        "EXEC" => Some(Boundary::Commit),
        "DISCARD" => Some(Boundary::Rollback),
        _ => None,
    };
    let writes = !is_setup && boundary.is_none() && !READS.split(' ').any(|read| read == name);
    // The first argument of these commands is code rather than data.
    let (text, shape) = match &*name {
        "EVALSHA" | "EVALSHA_RO" => (format!("{name} {first:.7}"), String::new()),
        "FCALL" | "FCALL_RO" => (format!("{name} {first}"), String::new()),
        "EVAL" | "EVAL_RO" => (name, first.to_owned()),
        _ => (name, without_ids(first, ":")),
    };
    Some(Request { text, shape, is_setup, writes, boundary })
}
