//! The conflicts with other transactions that each statement of a session can have.
//!
//! The rival is assumed to exist, and may lock or change any row. An error is listed only if a real server
//! could then return it. For example, a PostgreSQL statement that locks one row, and follows no other, can
//! wait for a rival but cannot make the rival wait, so it has no deadlock.

use std::collections::BTreeSet;

use super::isolation::{Isolation, Setting, mysql_settings, postgres_settings};
use super::locks::{Locks, Rows};
use crate::request::{Boundary, Request};
use crate::store_error::StoreError::{Deadlock, LockTimeout, SerializationFailure};
use crate::store_error::{Occasion, Refusal};

/// The most tables that a transaction remembers.
const TABLES_MAX: usize = 64;

/// The rules by which a server locks rows.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Engine {
    #[default]
    Postgres,
    /// `checks_snapshots` is the server's default for `innodb_snapshot_isolation`.
    InnoDb { checks_snapshots: bool },
}

#[derive(Default)]
struct Transaction {
    is_open: bool,
    locked_tables: BTreeSet<String>,
    has_written: bool,
    /// Whether a plain read has fixed the data that `InnoDB` shows to it.
    has_snapshot: bool,
    isolation: Option<Isolation>,
}

/// Follows the statements of one session.
#[derive(Default)]
pub(crate) struct Conflicts {
    engine: Engine,
    /// The level that the session asked for when it connected.
    initial_isolation: Option<Isolation>,
    session_isolation: Option<Isolation>,
    /// In MySQL, the level of the next transaction alone.
    next_isolation: Option<Isolation>,
    checks_snapshots: Option<bool>,
    transaction: Transaction,
}

impl Conflicts {
    /// A session of MySQL or MariaDB.
    pub(crate) fn of_innodb(checks_snapshots: bool) -> Self {
        Self {
            engine: Engine::InnoDb { checks_snapshots },
            initial_isolation: Some(Isolation::RepeatableRead),
            ..Self::default()
        }
    }

    /// A session of PostgreSQL that starts with this message.
    pub(crate) fn of_postgres(startup: &[u8]) -> Self {
        let text = String::from_utf8_lossy(startup).to_ascii_lowercase();
        let value = text.split_once("transaction_isolation").unwrap_or_default().1;
        Self { initial_isolation: Isolation::named_in(value), ..Self::default() }
    }

    /// Returns the errors that a concurrent transaction could cause for the session's next query.
    pub(crate) fn advance(&mut self, request: &Request) -> Vec<Refusal> {
        let locks = Locks::of(request);
        let uses_table = locks.is_some() || !request.target.is_empty();
        if uses_table || request.boundary.is_some() {
            self.transaction.isolation = self.next_isolation.take().or(self.transaction.isolation);
        }
        let refusals = match (self.engine, locks) {
            (Engine::Postgres, _) => self.postgres_refusals(request, locks),
            // The statements before the failing one of a compound query would have had their effect.
            (Engine::InnoDb { checks_snapshots }, Some(locks)) if !request.is_compound => {
                self.innodb_refusals(request, locks, checks_snapshots)
            }
            (Engine::InnoDb { .. }, _) => Vec::new(),
        };
        let transaction = &mut self.transaction;
        match locks {
            Some(locks) if transaction.locked_tables.len() < TABLES_MAX => {
                transaction.has_written |= locks.writes;
                transaction.locked_tables.insert(request.target.clone());
            }
            Some(locks) => transaction.has_written |= locks.writes,
            None => {
                transaction.has_snapshot |= (uses_table && !request.writes)
                    || request.shape.to_ascii_uppercase().contains("CONSISTENT SNAPSHOT");
            }
        }
        if let Some(boundary) = request.boundary {
            self.set_open(boundary == Boundary::Begin);
        }
        refusals
    }

    /// A level that is unknown counts as the weakest, which has no failures.
    fn isolation(&self) -> Isolation {
        let level = self.transaction.isolation.or(self.session_isolation);
        level.or(self.initial_isolation).unwrap_or(Isolation::ReadCommitted)
    }

    fn postgres_refusals(&self, request: &Request, locks: Option<Locks>) -> Vec<Refusal> {
        // An error undoes all statements of a query, unless one of them delimits a transaction or a savepoint.
        let has_savepoint = || request.shape.to_ascii_uppercase().contains("SAVEPOINT");
        if request.is_compound && (request.boundary.is_some() || has_savepoint()) {
            return Vec::new();
        }
        let mut refusals = Vec::new();
        if locks.is_some_and(|locks| locks.waits) {
            let holds_locks = !self.transaction.locked_tables.is_empty();
            match if holds_locks { Rows::Several } else { Rows::of(request) } {
                Rows::One => {}
                Rows::Unknown => refusals.push(Deadlock.on(Occasion::UnlikelyRows)),
                Rows::Range => refusals.push(Deadlock.on(Occasion::LikelyRows)),
                Rows::Several => refusals.push(Deadlock.on(Occasion::Usual)),
            }
        }
        let commits_writes =
            request.boundary == Some(Boundary::Commit) && self.transaction.has_written;
        let may_conflict = match self.isolation() {
            Isolation::ReadCommitted => false,
            Isolation::RepeatableRead => locks.is_some_and(|locks| !locks.only_adds),
            Isolation::Serializable => locks.is_some() || commits_writes,
        };
        refusals.extend(may_conflict.then_some(SerializationFailure.on(Occasion::Usual)));
        refusals
    }

    fn innodb_refusals(&self, request: &Request, locks: Locks, by_default: bool) -> Vec<Refusal> {
        let mut refusals = Vec::new();
        if locks.waits {
            // Even one row needs several locks: one in each index, and on the gaps between entries.
            refusals.push(Deadlock.on(Occasion::Usual));
            // A timeout undoes only its statement. Without earlier writes, that is what a deadlock does.
            let keeps_writes = self.transaction.has_written;
            refusals.push(LockTimeout.on(if keeps_writes {
                Occasion::Usual
            } else {
                Occasion::Asked
            }));
        }
        // No rival can change a row that the transaction has locked, and this may be such a row.
        if self.checks_snapshots.unwrap_or(by_default)
            && self.isolation() != Isolation::ReadCommitted
            && self.transaction.has_snapshot
            && !self.transaction.locked_tables.contains(&request.target)
            && !locks.only_adds
        {
            refusals.push(SerializationFailure.on(Occasion::Usual));
        }
        refusals
    }

    pub(crate) fn is_open(&self) -> bool {
        self.transaction.is_open
    }

    /// Notes whether a transaction is open. The server knows better than the statements show.
    pub(crate) fn set_open(&mut self, is_open: bool) {
        if is_open {
            self.transaction.is_open = true;
        } else {
            self.transaction = Transaction::default();
        }
    }

    /// Ends the transaction that PostgreSQL puts around a query or a pipeline without `BEGIN`.
    pub(crate) fn end_implicit(&mut self) {
        self.set_open(self.is_open());
    }

    /// Forgets the session's settings.
    pub(crate) fn reset(&mut self) {
        *self = Self {
            engine: self.engine,
            initial_isolation: self.initial_isolation,
            ..Self::default()
        };
    }

    /// Reads the settings that a query changes. `parameters` are the values of its `$1`, `$2` and so on.
    pub(crate) fn read_settings(&mut self, query: &[u8], parameters: &[&[u8]]) {
        let is_postgres = self.engine == Engine::Postgres;
        let settings =
            if is_postgres { postgres_settings(query, parameters) } else { mysql_settings(query) };
        for setting in settings {
            match setting {
                Setting::Session(level) => {
                    // An open transaction keeps its level.
                    if self.is_open() {
                        self.transaction.isolation = Some(self.isolation());
                    }
                    self.session_isolation = level;
                }
                Setting::Transaction(level) if is_postgres => {
                    self.transaction.isolation = Some(level);
                }
                Setting::Transaction(level) => self.next_isolation = Some(level),
                Setting::Snapshots(is_on) => self.checks_snapshots = is_on,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sql;
    use crate::store_error::StoreError;

    /// The occasion on which the last of some queries can have an error.
    fn occasion(mut session: Conflicts, queries: &str, error: StoreError) -> Option<Occasion> {
        let mut refusals = Vec::new();
        for query in queries.split(" | ").map(str::as_bytes) {
            let request = match session.engine {
                Engine::Postgres => sql::request(query),
                Engine::InnoDb { .. } => sql::mysql::request(query, true),
            };
            refusals = session.advance(&request);
            session
                .read_settings(query, &[b"default_transaction_isolation", b"serializable", b"\0"]);
            session.end_implicit();
        }
        refusals.iter().find(|refusal| refusal.error == error).map(|refusal| refusal.occasion)
    }

    #[track_caller]
    fn check(
        session: fn() -> Conflicts,
        error: StoreError,
        expected: Option<Occasion>,
        all: &[&str],
    ) {
        for queries in all {
            assert_eq!(occasion(session(), queries, error), expected, "{queries}");
        }
    }

    #[test]
    fn a_deadlock_in_postgres_needs_two_locks_and_a_wait() {
        let usual = [
            "BEGIN | select * from a for update | DELETE FROM b WHERE id = 1",
            "UPDATE a SET n = 1 WHERE id = ANY($1)",
            "INSERT INTO a (id, n) VALUES (1, 2), (3, 4) ON CONFLICT DO NOTHING",
            "UPDATE a SET n = 1 WHERE id = 1; UPDATE b SET n = 1 WHERE id = 1",
        ];
        check(Conflicts::default, Deadlock, Some(Occasion::Usual), &usual);
        let ranges =
            ["BEGIN | SELECT id FROM a WHERE n > $1 AND m <= 2 FOR UPDATE", "DELETE FROM a"];
        check(Conflicts::default, Deadlock, Some(Occasion::LikelyRows), &ranges);
        let unknown = [
            "DELETE FROM a | DELETE FROM b WHERE owner = 1",
            "BEGIN | SELECT * FROM a | UPDATE b SET n = 1 WHERE n > 0 AND b.sku = $1::text",
            "BEGIN | DELETE FROM a | COMMIT | BEGIN | DELETE FROM b WHERE id IN (1)",
            "UPDATE a SET n = 1 WHERE (id = 1 AND n > 0)",
            "UPDATE a SET n = 1 WHERE id=-1",
            "SELECT * FROM a ORDER BY id LIMIT 1 FOR UPDATE",
            "INSERT INTO a SELECT * FROM b",
            "WITH one AS (DELETE FROM a WHERE id = 1 RETURNING *) SELECT * FROM one",
        ];
        check(Conflicts::default, Deadlock, Some(Occasion::UnlikelyRows), &unknown);
        let never = [
            "INSERT INTO a (id, n) VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET n = 1, m = 2",
            "INSERT INTO a VALUES (1, 2) RETURNING id, n",
            "BEGIN | DELETE FROM a | SELECT * FROM b",
            "BEGIN | DELETE FROM a | SELECT * FROM b FOR UPDATE SKIP LOCKED",
            "BEGIN | DELETE FROM a | COMMIT",
            "BEGIN; DELETE FROM a; DELETE FROM b; COMMIT",
            "BEGIN | SAVEPOINT s; DELETE FROM a",
        ];
        check(Conflicts::default, Deadlock, None, &never);
    }

    #[test]
    fn a_serialization_failure_needs_its_isolation_level() {
        let possible = [
            "BEGIN ISOLATION LEVEL REPEATABLE READ | DELETE FROM a",
            "/* app */ BEGIN ISOLATION LEVEL REPEATABLE READ | DELETE FROM a",
            "BEGIN; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE | INSERT INTO a VALUES (1)",
            "BEGIN | SET LOCAL transaction_isolation = 'repeatable read' | DELETE FROM a",
            "SET default_transaction_isolation TO 'serializable' | BEGIN | DELETE FROM a | COMMIT",
            "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL SERIALIZABLE | DELETE FROM a",
            "SELECT set_config('default_transaction_isolation', 'serializable', false) | DELETE FROM a",
            "SELECT set_config('a.b', 'c', true), pg_catalog.set_config($1::text, $2, $3) | DELETE FROM a",
        ];
        check(Conflicts::default, SerializationFailure, Some(Occasion::Usual), &possible);
        let impossible = [
            "BEGIN ISOLATION LEVEL REPEATABLE READ | INSERT INTO a VALUES (1)",
            "BEGIN ISOLATION LEVEL REPEATABLE READ | DELETE FROM a | COMMIT",
            "BEGIN ISOLATION LEVEL SERIALIZABLE | COMMIT | BEGIN | DELETE FROM a",
            "SET default_transaction_isolation TO 'serializable' | RESET ALL | DELETE FROM a",
            "BEGIN | SET default_transaction_isolation TO 'serializable' | DELETE FROM a",
            "SELECT set_config($1, $2, true) | DELETE FROM a",
            "BEGIN | SET LOCAL default_transaction_isolation = serializable | COMMIT | DELETE FROM a",
            "BEGIN | SET application_name = 'isolation; serializable' | DELETE FROM a",
        ];
        check(Conflicts::default, SerializationFailure, None, &impossible);
        let strict =
            || Conflicts::of_postgres(b"options\0-c default_transaction_isolation=serializable\0");
        let restored =
            "SET default_transaction_isolation = 'read committed' | DISCARD ALL | DELETE FROM a";
        check(strict, SerializationFailure, Some(Occasion::Usual), &[restored]);
    }

    #[test]
    fn innodb_can_refuse_any_statement_that_waits() {
        let mysql = || Conflicts::of_innodb(false);
        let first = ["INSERT INTO a VALUES (1)", "BEGIN | DELETE FROM a WHERE id = 1"];
        check(mysql, Deadlock, Some(Occasion::Usual), &first);
        check(mysql, LockTimeout, Some(Occasion::Asked), &first);
        check(
            mysql,
            LockTimeout,
            Some(Occasion::Usual),
            &["BEGIN | DELETE FROM a | DELETE FROM b"],
        );
        for error in [Deadlock, LockTimeout] {
            check(mysql, error, None, &["SELECT * FROM a", "SELECT * FROM a FOR UPDATE NOWAIT"]);
        }
    }

    #[test]
    fn mariadb_refuses_a_change_after_a_snapshot_if_it_checks_them() {
        let recent = || Conflicts::of_innodb(true);
        let older = || Conflicts::of_innodb(false);
        let change = "BEGIN | SELECT * FROM a | DELETE FROM a";
        let after = |setting: &str| format!("{setting} | {change}");
        let weak = "TRANSACTION ISOLATION LEVEL READ COMMITTED";
        let possible = [
            change,
            "START TRANSACTION WITH CONSISTENT SNAPSHOT | SELECT * FROM a FOR UPDATE",
            &after(&format!("SET {weak} | BEGIN | COMMIT")),
            &after(&format!("SET GLOBAL {weak}")),
        ];
        check(recent, SerializationFailure, Some(Occasion::Usual), &possible);
        let impossible = [
            "BEGIN | SELECT 1 | DELETE FROM b | DELETE FROM a",
            "SELECT * FROM a | DELETE FROM a",
            "BEGIN | SELECT * FROM a FOR UPDATE | SELECT * FROM b | DELETE FROM a",
            &after(&format!("SET {weak}")),
            &after(&format!("SET SESSION {weak} | BEGIN | COMMIT")),
            &after("SET autocommit=1, @@session.tx_isolation='READ-COMMITTED'"),
            &after("SET SESSION innodb_snapshot_isolation = OFF"),
        ];
        check(recent, SerializationFailure, None, &impossible);
        check(older, SerializationFailure, None, &[change]);
        let enabled = after("SET innodb_snapshot_isolation=1");
        check(older, SerializationFailure, Some(Occasion::Usual), &[&enabled]);
    }
}
