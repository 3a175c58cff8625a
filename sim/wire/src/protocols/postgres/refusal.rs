//! PostgreSQL's errors. Any error aborts a transaction in the same way, so a substitute only has to fail.

use super::client::{message, messages, query};
use crate::request::Boundary;
use crate::sql;
use crate::store_error::StoreError;
use crate::store_proxy::Treatment;

/// The server quotes this in its error, and in its log.
const MARK: &str = "an error that holdover injected";

pub(super) fn treat(error: StoreError, original: &[u8]) -> Treatment {
    if error == StoreError::Shutdown {
        let text = "terminating connection due to administrator command";
        return Treatment::Close(error_response("FATAL", "57P01", text));
    }
    Treatment::Substitute(match original.first() {
        // A failed commit ends its transaction.
        Some(b'Q') if is_commit(original) => query(&format!("ROLLBACK; SELECT '{MARK}'::int")),
        Some(b'Q') => query(&format!("SELECT '{MARK}'::int")),
        // The statement is still prepared and described. No portal has this name.
        Some(b'E') => message(b'E', &[MARK.as_bytes(), &[0; 5]].concat()),
        _ => return Treatment::Forward,
    })
}

pub(super) fn reword(error: StoreError, original: &[u8], response: &[u8]) -> Vec<u8> {
    let (code, text) = if error == StoreError::Deadlock {
        ("40P01", "deadlock detected")
    } else if is_commit(original) {
        ("40001", "could not serialize access due to read/write dependencies among transactions")
    } else {
        ("40001", "could not serialize access due to concurrent update")
    };
    let convert = |(tag, body)| match tag {
        b'C' => Vec::new(),
        b'E' if String::from_utf8_lossy(body).contains(MARK) => error_response("ERROR", code, text),
        _ => message(tag, body),
    };
    messages(response).flat_map(convert).collect()
}

fn is_commit(original: &[u8]) -> bool {
    matches!(messages(original).next(), Some((b'Q', [text @ .., 0]))
        if sql::request(text).boundary == Some(Boundary::Commit))
}

fn error_response(severity: &str, code: &str, text: &str) -> Vec<u8> {
    message(b'E', format!("S{severity}\0V{severity}\0C{code}\0M{text}\0\0").as_bytes())
}
