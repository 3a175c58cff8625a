//! Redis's errors. A refused command has no effect and spoils an open `MULTI`, as an unknown one does.

use bytes::Bytes;

use super::command::{is_among, words};
use crate::store_error::StoreError;
use crate::store_proxy::Treatment;

/// The commands with the flag `loading` in the reply to `COMMAND`, or with subcommands that have it.
pub(super) const WHILE_LOADING: &str = "\
    ACL AUTH CLIENT COMMAND CONFIG DEBUG DISCARD ECHO EXEC HELLO INFO LASTSAVE LATENCY MONITOR \
    MULTI PSUBSCRIBE PUBLISH PUBSUB PUNSUBSCRIBE QUIT READONLY READWRITE REPLCONF RESET ROLE \
    SELECT SHUTDOWN SLOWLOG SPUBLISH SSUBSCRIBE SUBSCRIBE SUNSUBSCRIBE TIME UNSUBSCRIBE UNWATCH \
    WATCH";

/// A replica runs a script up to its first write. So does a primary, with `_RO` after these names.
pub(super) const SCRIPTS: &str = "EVAL EVALSHA FCALL";

const LOADING: &str = "LOADING Redis is loading the dataset in memory";
const READ_ONLY: &str = "READONLY You can't write against a read only replica.";

/// The errors of the `_RO` commands.
const SCRIPT_ERRORS: [&str; 2] = [
    "ERR Write commands are not allowed from read-only scripts.",
    "ERR Can not execute a script with write flag using *_ro command.",
];

/// The reply to `ROLE` of a replica that has yet to reach its primary.
const REPLICA_ROLE: &[u8] =
    b"*5\r\n$5\r\nslave\r\n$7\r\nprimary\r\n:6379\r\n$7\r\nconnect\r\n:-1\r\n";

pub(super) fn name(command: &[u8]) -> Bytes {
    words(&Bytes::copy_from_slice(command)).into_iter().flatten().next().unwrap_or_default()
}

pub(super) fn treat(error: StoreError, command: &[u8], writes: bool) -> Treatment {
    let (name, is_replica) = (name(command), error == StoreError::ReadOnly);
    let is_refused = if is_replica { writes } else { !is_among(WHILE_LOADING, &name) };
    Treatment::Substitute(if is_replica && is_among(SCRIPTS, &name) {
        let name = String::from_utf8_lossy(&name);
        let bulk = |name: &str| format!("${}\r\n{name}", name.len());
        replace(command, &bulk(&name), &bulk(&format!("{name}_RO")), 1)
    } else if is_replica && is_among("EXEC INFO ROLE", &name) {
        command.to_vec()
    } else if is_refused {
        b"*1\r\n$16\r\nHOLDOVER-REFUSED\r\n".to_vec()
    } else {
        return Treatment::Forward;
    })
}

pub(super) fn reword(error: StoreError, command: &[u8], reply: &[u8]) -> Vec<u8> {
    if error == StoreError::Loading {
        return format!("-{LOADING}\r\n").into();
    }
    match (&*name(command).to_ascii_uppercase(), reply) {
        (b"ROLE", [b'*', ..]) => REPLICA_ROLE.to_vec(),
        (b"INFO", [kind @ (b'$' | b'='), ..]) => {
            let text = String::from_utf8_lossy(reply).replace("role:master", "role:slave");
            let body = text.split_once("\r\n").unwrap_or_default().1;
            format!("{}{}\r\n{body}", char::from(*kind), body.len().saturating_sub(2)).into()
        }
        // Before Redis 7, this includes every script.
        _ if reply.starts_with(b"-ERR unknown command") => format!("-{READ_ONLY}\r\n").into(),
        _ => SCRIPT_ERRORS.iter().fold(reply.to_vec(), |reply, error| {
            replace(&reply, &format!("-{error}"), &format!("-{READ_ONLY}"), usize::MAX)
        }),
    }
}

/// Like `str::replacen`, for data that may be binary.
fn replace(mut bytes: &[u8], old: &str, new: &str, count: usize) -> Vec<u8> {
    let mut replaced = Vec::new();
    for _ in 0..count {
        let Some(at) = bytes.windows(old.len()).position(|part| part == old.as_bytes()) else {
            break;
        };
        replaced.extend([&bytes[..at], new.as_bytes()].concat());
        bytes = &bytes[at + old.len()..];
    }
    [&replaced, bytes].concat()
}
