//! The row locks that a query takes, as far as its text shows them.

use super::{clause, is, lexer, outermost};
use crate::request::Request;

const WRITE_VERBS: [&str; 5] = ["DELETE ", "INSERT ", "MERGE ", "REPLACE ", "UPDATE "];
const LOCKING_CLAUSES: [&str; 4] =
    [" FOR UPDATE", " FOR NO KEY UPDATE", " FOR SHARE", " LOCK IN SHARE MODE"];

/// The number of rows that a statement can lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Rows {
    One,
    /// It looks up a value, and only the schema says whether that is a key.
    Unknown,
    /// It scans a range or a whole table, which may still have one row.
    Range,
    Several,
}

#[derive(Clone, Copy)]
pub(super) struct Locks {
    pub(super) writes: bool,
    /// Whether it waits for a lock that another transaction holds.
    pub(super) waits: bool,
    /// Whether it only inserts, and so touches no existing row.
    pub(super) only_adds: bool,
}

impl Locks {
    /// `None` if the query takes no locks.
    pub(super) fn of(request: &Request) -> Option<Self> {
        let shape = request.shape.to_ascii_uppercase();
        let writes = write_count(request) > 0;
        if !writes && !LOCKING_CLAUSES.iter().any(|clause| shape.contains(clause)) {
            return None;
        }
        Some(Self {
            writes,
            waits: !shape.contains(" SKIP LOCKED") && !shape.contains(" NOWAIT"),
            only_adds: request.text.split("; ").all(|label| label.starts_with("INSERT "))
                && !shape.contains(" ON CONFLICT")
                && !shape.contains(" ON DUPLICATE KEY"),
        })
    }
}

fn write_count(request: &Request) -> usize {
    let is_write = |label: &&str| WRITE_VERBS.iter().any(|verb| label.starts_with(verb));
    request.text.split("; ").filter(is_write).count()
}

impl Rows {
    /// For a PostgreSQL query that takes locks.
    pub(super) fn of(request: &Request) -> Self {
        if write_count(request) > 1 {
            return Self::Several;
        }
        let words = lexer::words(&request.shape);
        let words: Vec<_> = words.iter().map(String::as_str).collect();
        let outer = outermost(&words);
        let starts_with = |verb| words.first().is_some_and(|first| is(first, verb));
        // The locks may be those of another statement or of a subquery.
        if words.contains(&";") || starts_with("WITH") {
            return Self::Unknown;
        }
        let has = |words: &[&str], keyword| words.iter().any(|word| is(word, keyword));
        if starts_with("INSERT") {
            return match clause(&outer, "VALUES").first() {
                Some(&",") => Self::Several,
                _ if has(&outer, "SELECT") => Self::Unknown,
                _ => Self::One,
            };
        }
        // The size of a limit is a value, and so is not known.
        let is_limited = has(&words, "LIMIT") || has(&words, "FETCH");
        let conditions = || clause(&outer, "WHERE").split(|word| is(word, "AND"));
        let is_array = |condition: &[&str]| matches!(condition, [_, "=", list] if is(list, "ANY"));
        let is_lookup = |condition: &[&str]| match condition {
            // A condition in parentheses could be anything.
            [] => has(&outer, "WHERE"),
            _ if is_array(condition) => false,
            // `IN` often has one element.
            _ => condition.contains(&"=") || has(condition, "IN") || has(condition, "CURRENT"),
        };
        if is_limited || conditions().any(is_lookup) {
            Self::Unknown
        } else if conditions().any(is_array) {
            Self::Several
        } else {
            Self::Range
        }
    }
}
