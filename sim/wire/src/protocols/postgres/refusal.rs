//! PostgreSQL's errors. Any error aborts a transaction in the same way, so a substitute only has to fail.

use super::client::{message, messages, query};
use crate::request::Boundary;
use crate::sql;
use crate::store_error::StoreError;
use crate::store_proxy::{Refused, Treatment};

/// The server quotes this in its error, and in its log.
const MARK: &str = "an error that holdover injected";

/// The name of the statement and the portal with which the proxy ends a transaction.
pub(super) const ROLLBACK: &str = "the rollback that holdover injected";

/// The responses to those: `ParseComplete`, `BindComplete` and `CommandComplete`.
const ROLLED_BACK: &[u8] = b"1\0\0\0\x042\0\0\0\x04C\0\0\0\x0dROLLBACK\0";

/// `has_bound_commit` if the latest portal is a `COMMIT`.
pub(super) fn treat(error: StoreError, original: &[u8], has_bound_commit: bool) -> Treatment {
    if error == StoreError::Shutdown {
        let text = "terminating connection due to administrator command";
        return Treatment::Close(error_response("FATAL", "57P01", text));
    }
    let execute = |portal: &str| message(b'E', &[portal.as_bytes(), &[0; 5]].concat());
    Treatment::Substitute(match original.first() {
        // A failed commit ends its transaction.
        Some(b'Q') if is_commit(original) => query(&format!("ROLLBACK; SELECT '{MARK}'::int")),
        Some(b'Q') => query(&format!("SELECT '{MARK}'::int")),
        // A simple query would destroy the client's unnamed statement, and end its pipeline.
        Some(b'E') if has_bound_commit => [
            message(b'P', format!("{ROLLBACK}\0ROLLBACK\0\0\0").as_bytes()),
            message(b'B', format!("{ROLLBACK}\0{ROLLBACK}\0\0\0\0\0\0\0").as_bytes()),
            execute(ROLLBACK),
            message(b'C', format!("S{ROLLBACK}\0").as_bytes()),
            execute(MARK),
        ]
        .concat(),
        // The statement is still prepared and described. No portal has this name.
        Some(b'E') => execute(MARK),
        _ => return Treatment::Forward,
    })
}

/// Keeps the responses to the client's own `Parse`, `Bind` and `Describe`.
pub(super) fn trim(response: &[u8]) -> Vec<u8> {
    response.strip_suffix(ROLLED_BACK).unwrap_or(response).to_vec()
}

pub(super) fn reword(refused: &Refused, response: &[u8]) -> Vec<u8> {
    let is_prepared_commit = refused.substitute.starts_with(b"P");
    let (code, text) = if refused.error == StoreError::Deadlock {
        ("40P01", "deadlock detected")
    } else if is_prepared_commit || is_commit(&refused.original) {
        ("40001", "could not serialize access due to read/write dependencies among transactions")
    } else {
        ("40001", "could not serialize access due to concurrent update")
    };
    let convert = |(tag, body)| match tag {
        b'C' => Vec::new(),
        b'3' if is_prepared_commit => Vec::new(),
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
