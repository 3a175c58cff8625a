//! The conflicts with other transactions that each statement of a session can have.

use crate::request::{Boundary, Request};
use crate::store_error::StoreError;

const WRITE_VERBS: [&str; 5] = ["DELETE ", "INSERT ", "MERGE ", "REPLACE ", "UPDATE "];
const LOCKING_CLAUSES: [&str; 4] =
    [" FOR UPDATE", " FOR NO KEY UPDATE", " FOR SHARE", " LOCK IN SHARE MODE"];

/// PostgreSQL's isolation levels. A level that is unknown counts as the weakest, which has no failures.
#[derive(Clone, Copy, Default)]
enum Isolation {
    #[default]
    ReadCommitted,
    RepeatableRead,
    Serializable,
}

impl Isolation {
    fn named_in(lowercase: &str) -> Option<Self> {
        let (_, level) = lowercase.split_once("isolation")?;
        Some(if level.contains("serializable") {
            Self::Serializable
        } else if level.contains("repeatable") {
            Self::RepeatableRead
        } else {
            Self::ReadCommitted
        })
    }
}

#[derive(Default)]
struct Transaction {
    is_open: bool,
    holds_locks: bool,
    has_written: bool,
    isolation: Option<Isolation>,
}

/// Follows the statements of one session.
#[derive(Default)]
pub(crate) struct Conflicts {
    default_isolation: Isolation,
    transaction: Transaction,
}

impl Conflicts {
    /// Returns the errors that a concurrent transaction could cause for the session's next statement.
    pub(crate) fn advance(&mut self, request: &Request) -> Vec<StoreError> {
        let shape = request.shape.to_ascii_uppercase();
        let writes = WRITE_VERBS.iter().any(|verb| request.text.starts_with(verb));
        let locks = writes || LOCKING_CLAUSES.iter().any(|clause| shape.contains(clause));
        let waits = locks && !shape.contains(" SKIP LOCKED") && !shape.contains(" NOWAIT");
        let only_adds = request.text.starts_with("INSERT ") && !shape.contains(" ON CONFLICT");
        let commits = request.boundary == Some(Boundary::Commit);
        let transaction = &mut self.transaction;
        let may_conflict = match transaction.isolation.unwrap_or(self.default_isolation) {
            Isolation::ReadCommitted => false,
            Isolation::RepeatableRead => locks && !only_adds,
            Isolation::Serializable => locks || (commits && transaction.has_written),
        };
        let mut errors = Vec::new();
        // The statements before the failing one of a compound query would have had their effect.
        if !request.is_compound {
            let may_deadlock = waits && transaction.is_open && transaction.holds_locks;
            errors.extend(may_deadlock.then_some(StoreError::Deadlock));
            errors.extend(may_conflict.then_some(StoreError::SerializationFailure));
        }
        transaction.holds_locks |= locks;
        transaction.has_written |= writes;
        if let Some(boundary) = request.boundary {
            self.set_open(boundary == Boundary::Begin);
        }
        errors
    }

    /// Notes whether a transaction is open. The server knows better than the statements show.
    pub(crate) fn set_open(&mut self, is_open: bool) {
        if is_open {
            self.transaction.is_open = true;
        } else {
            self.transaction = Transaction::default();
        }
    }

    /// Reads the isolation level among the parameters of a new PostgreSQL session.
    pub(crate) fn read_parameters(&mut self, parameters: &[u8]) {
        let text = String::from_utf8_lossy(parameters).to_ascii_lowercase();
        self.default_isolation = Isolation::named_in(&text).unwrap_or_default();
    }

    /// Reads the isolation levels that a PostgreSQL query sets.
    pub(crate) fn read_settings(&mut self, query: &[u8]) {
        for statement in String::from_utf8_lossy(query).to_ascii_lowercase().split(';') {
            let level = Isolation::named_in(statement);
            let is_default =
                statement.contains("characteristics") || statement.contains("default_transaction");
            let mut words = statement.split_ascii_whitespace();
            match (words.next(), words.next(), level) {
                (Some("reset" | "discard"), Some("all"), _) => {
                    self.default_isolation = Isolation::default();
                }
                (Some("set" | "reset"), _, Some(level)) if is_default => {
                    // An open transaction keeps its level.
                    if self.transaction.is_open {
                        self.transaction.isolation.get_or_insert(self.default_isolation);
                    }
                    self.default_isolation = level;
                }
                (Some("begin" | "start" | "set"), _, Some(_)) => self.transaction.isolation = level,
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::StoreError::{Deadlock, SerializationFailure};
    use super::*;

    /// The errors of the last of some queries.
    fn errors(queries: &str) -> Vec<StoreError> {
        let (mut conflicts, mut errors) = (Conflicts::default(), Vec::new());
        for query in queries.split(" | ").map(str::as_bytes) {
            errors = conflicts.advance(&crate::sql::request(query));
            conflicts.read_settings(query);
        }
        errors
    }

    #[test]
    fn a_deadlock_needs_a_held_lock_and_a_wait() {
        assert_eq!(errors("BEGIN | select * from a for update | DELETE FROM b"), [Deadlock]);
        for queries in [
            "DELETE FROM a | DELETE FROM b",
            "BEGIN | SELECT * FROM a | DELETE FROM b",
            "BEGIN | DELETE FROM a | SELECT * FROM b",
            "BEGIN | DELETE FROM a | SELECT * FROM b FOR UPDATE SKIP LOCKED",
            "BEGIN | DELETE FROM a | COMMIT",
            "BEGIN | DELETE FROM a | COMMIT | BEGIN | DELETE FROM b",
        ] {
            assert_eq!(errors(queries), [], "{queries}");
        }
    }

    #[test]
    fn a_serialization_failure_needs_its_isolation_level() {
        for queries in [
            "BEGIN ISOLATION LEVEL REPEATABLE READ | DELETE FROM a",
            "BEGIN; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE | INSERT INTO a VALUES (1)",
            "SET default_transaction_isolation TO 'serializable' | BEGIN | DELETE FROM a | COMMIT",
        ] {
            assert_eq!(errors(queries), [SerializationFailure], "{queries}");
        }
        for queries in [
            "BEGIN ISOLATION LEVEL REPEATABLE READ | INSERT INTO a VALUES (1)",
            "BEGIN ISOLATION LEVEL REPEATABLE READ | DELETE FROM a | COMMIT",
            "BEGIN ISOLATION LEVEL SERIALIZABLE | COMMIT | BEGIN | DELETE FROM a",
            "SET default_transaction_isolation TO 'serializable' | RESET ALL | DELETE FROM a",
            "BEGIN | SET default_transaction_isolation TO 'serializable' | DELETE FROM a",
        ] {
            assert_eq!(errors(queries), [], "{queries}");
        }
    }
}
