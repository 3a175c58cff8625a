//! MySQL's errors. A deadlock and a changed record roll back and end the whole transaction, as `ROLLBACK` does.
//! A lock timeout undoes only its statement.

use super::commands::QUERY;
use super::results::{DEADLOCK, ERROR, LOCK_TIMEOUT, RECORD_CHANGED, SHUTDOWN};
use crate::store_error::StoreError;
use crate::store_proxy::{Refused, Treatment};

/// The comments that end the proxy's own queries, before and after a client's command.
const BEFORE: &str = "/* holdover will inject an error */";
const AFTER: &str = "/* holdover injected an error */";
const AFTER_DEADLOCK: &str = "/* holdover injected a deadlock */";

/// The options override the session's `completion_type`.
const ROLLBACK: &str = "ROLLBACK AND NO CHAIN NO RELEASE";

pub(super) fn precedes_refused(query: &[u8]) -> bool {
    query.ends_with(BEFORE.as_bytes())
}

pub(super) fn follows_refused(query: &[u8]) -> bool {
    [AFTER, AFTER_DEADLOCK].iter().any(|mark| query.ends_with(mark.as_bytes()))
}

/// `has_attributes` if each query starts with a list of attributes.
pub(super) fn treat(
    error: StoreError,
    original: &[u8],
    has_attributes: bool,
    is_in_transaction: bool,
) -> Treatment {
    if error == StoreError::Shutdown {
        return Treatment::Close(error_packet(SHUTDOWN, "08S01", "Server shutdown in progress"));
    }
    let start: &[u8] = if has_attributes { &[QUERY, 0, 1] } else { &[QUERY] };
    let query =
        |text: &str, mark: &str| packet(0, &[start, format!("{text} {mark}").as_bytes()].concat());
    let mark = if error == StoreError::Deadlock { AFTER_DEADLOCK } else { AFTER };
    let keeps_transaction = error == StoreError::LockTimeout && is_in_transaction;
    if let [_, _, _, _, QUERY, ..] = original {
        return Treatment::Substitute(query(
            if keeps_transaction { "DO 0" } else { ROLLBACK },
            mark,
        ));
    }
    // A prepared statement must run before it is undone, because a client sends the types of its parameters only once.
    let (before, after) = if keeps_transaction {
        (query("SAVEPOINT holdover", BEFORE), "ROLLBACK TO holdover")
    } else if is_in_transaction {
        (Vec::new(), ROLLBACK)
    } else {
        (query("START TRANSACTION", BEFORE), ROLLBACK)
    };
    Treatment::Substitute([&before, original, &query(after, mark)].concat())
}

pub(super) fn reword(refused: &Refused, response: &[u8]) -> Vec<u8> {
    let restart = |text: &str| format!("{text}; try restarting transaction");
    // The savepoint is gone if the statement has had a real deadlock.
    let is_undone = !matches!(response, [_, _, _, _, ERROR, ..]);
    match refused.error {
        StoreError::SerializationFailure => {
            let table = refused.target.rsplit('.').next().unwrap_or_default().trim_matches('"');
            let text = format!("Record has changed since last read in table '{table}'");
            error_packet(RECORD_CHANGED, "HY000", &restart(&text))
        }
        StoreError::LockTimeout if is_undone => {
            error_packet(LOCK_TIMEOUT, "HY000", &restart("Lock wait timeout exceeded"))
        }
        _ => error_packet(DEADLOCK, "40001", &restart("Deadlock found when trying to get lock")),
    }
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
