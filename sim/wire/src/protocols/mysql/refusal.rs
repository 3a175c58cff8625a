//! MySQL's errors. A deadlock rolls back and ends the whole transaction, as `ROLLBACK` does.

use super::commands::QUERY;
use super::results::{DEADLOCK, ERROR, SHUTDOWN};
use crate::store_error::StoreError;
use crate::store_proxy::Treatment;

/// The options override the session's `completion_type`.
pub(super) const ROLLBACK: &[u8] =
    b"ROLLBACK AND NO CHAIN NO RELEASE /* holdover injected a deadlock */";

/// `has_attributes` if each query starts with a list of attributes.
pub(super) fn treat(error: StoreError, original: &[u8], has_attributes: bool) -> Treatment {
    if error == StoreError::Shutdown {
        return Treatment::Close(error_packet(SHUTDOWN, "08S01", "Server shutdown in progress"));
    }
    let start: &[u8] = if has_attributes { &[QUERY, 0, 1] } else { &[QUERY] };
    let rollback = packet(0, &[start, ROLLBACK].concat());
    Treatment::Substitute(match original {
        [_, _, _, _, QUERY, ..] => rollback,
        // A prepared statement must run first, because a client sends the types of its parameters only once.
        _ => [original, &rollback].concat(),
    })
}

pub(super) fn deadlock() -> Vec<u8> {
    let text = "Deadlock found when trying to get lock; try restarting transaction";
    error_packet(DEADLOCK, "40001", text)
}

fn error_packet(code: u16, state: &str, text: &str) -> Vec<u8> {
    packet(
        1,
        &[&[ERROR], &code.to_le_bytes()[..], b"#", state.as_bytes(), text.as_bytes()].concat(),
    )
}

fn packet(sequence: u8, payload: &[u8]) -> Vec<u8> {
    [&payload.len().to_le_bytes()[..3], &[sequence], payload].concat()
}
