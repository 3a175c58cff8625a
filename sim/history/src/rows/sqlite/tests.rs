//! Compares the reader with SQLite itself.

use std::fs;

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng as _, SeedableRng as _};
use rusqlite::Connection;
use rusqlite::types::ValueRef;

use super::*;
use crate::changes::{Version, version_of_row};
use crate::rows::{Extent, Row, Table};

fn tables(role: &std::sync::Arc<str>, file_name: &str, files: Files<'_>) -> Option<Vec<Table>> {
    let mut follower = Follower::new(role.clone(), file_name.into());
    follower.advance(files)?;
    Some(follower.tables())
}

const SCHEMA: &str = r#"
CREATE TABLE plain (item, amount REAL DEFAULT (1 + (2)), /* a, (comment */ data BLOB);
CREATE TABLE "odd ""name" ([id] integer NOT NULL, `note` text CHECK (note <> 'a,b)'), -- more, (
    parent int, twice AS (id * 2), made DATETIME, CONSTRAINT own PRIMARY KEY (id), FOREIGN KEY (parent) REFERENCES plain);
CREATE TABLE keyed (body text, second int, first text, PRIMARY KEY (first, second DESC)) WITHOUT ROWID;
CREATE INDEX by_item ON plain (item);
CREATE VIEW items AS SELECT item FROM plain;
CREATE VIRTUAL TABLE search USING fts5(body);
WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 300)
INSERT INTO plain SELECT (n - 150) * n * n * n * n * n * n, n + 0.5, CASE WHEN n % 9 THEN x'00ff' END FROM numbers;
INSERT INTO "odd ""name" (id, note) SELECT item * 2 + rowid, printf('%.*c', rowid * 9, 'é') FROM plain;
INSERT INTO keyed SELECT printf('%.*c', rowid * 5, 'x'), rowid % 2, 'key ' || rowid FROM plain;
DELETE FROM plain WHERE rowid % 7 = 0;
ALTER TABLE plain ADD COLUMN later text;
UPDATE plain SET later = 'set' WHERE rowid % 5 = 0;
"#;

struct Database {
    connection: Connection,
    directory: tempfile::TempDir,
}

impl Database {
    fn new(settings: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let connection = Connection::open(directory.path().join("app.db")).unwrap();
        connection
            .execute_batch(&format!("PRAGMA foreign_keys = OFF; {settings}; {SCHEMA}"))
            .unwrap();
        Self { connection, directory }
    }

    fn bytes(&self) -> [Vec<u8>; 3] {
        ["app.db", "app.db-wal", "app.db-journal"]
            .map(|name| fs::read(self.directory.path().join(name)).unwrap_or_default())
    }

    fn rows(&self, table: &Table) -> Vec<Row> {
        let names: Vec<_> = table.columns.iter().map(|column| column.name.as_str()).collect();
        let query = format!("SELECT {} FROM [{}]", names.join(", "), table.name);
        let text = |value: ValueRef<'_>| match value {
            ValueRef::Null => None,
            ValueRef::Integer(number) => Some(number.to_string()),
            ValueRef::Real(number) => Some(number.to_string()),
            ValueRef::Text(text) => Some(String::from_utf8(text.into()).unwrap()),
            ValueRef::Blob(_) => Some("\\x00ff".into()),
        };
        let mut statement = self.connection.prepare(&query).unwrap();
        let rows = statement.query_map([], |row| {
            Ok((0..names.len()).map(|at| text(row.get_ref_unwrap(at))).collect())
        });
        rows.unwrap().map(Result::unwrap).collect()
    }
}

fn read([main, log, journal]: &[Vec<u8>; 3]) -> Option<Vec<Table>> {
    tables(&"app".into(), "app.db", Files { main, log, journal })
}

#[test]
fn the_rows_are_those_that_sqlite_returns() {
    for page_bytes in [512, 4096, 65_536] {
        for mode in ["DELETE", "PERSIST", "WAL"] {
            let database = Database::new(&format!(
                "PRAGMA page_size = {page_bytes}; PRAGMA journal_mode = {mode}"
            ));
            let mut tables = read(&database.bytes()).unwrap();
            tables.sort_by_key(|table| table.name.clone());
            let names: Vec<_> =
                tables.iter().map(|table| (&*table.name, table.columns.len())).collect();
            assert_eq!(names, [("keyed", 3), ("odd \"name", 4), ("plain", 4), ("search", 2)]);
            for table in &mut tables {
                let mut expected = database.rows(table);
                expected.sort();
                table.rows.sort();
                assert!(table.rows == expected, "{} in mode {mode} with {page_bytes}", table.name);
            }
            let facts = tables[1]
                .columns
                .iter()
                .map(|column| (column.is_serial, column.parent.is_some(), column.is_time));
            let none = (false, false, false);
            assert_eq!(
                facts.collect::<Vec<_>>(),
                [(true, false, false), none, (false, true, false), (false, false, true)]
            );
        }
    }
}

#[test]
fn a_record_that_is_older_than_a_column_has_its_default() {
    let database = Database::new("CREATE TABLE old (id); INSERT INTO old VALUES (1)");
    let columns = "INTEGER NOT NULL DEFAULT 0; int DEFAULT -7; int DEFAULT +7; REAL DEFAULT 1.50; DEFAULT (-.5e-1); \
        decimal(8, 2) DEFAULT '0.00'; varchar(9) DEFAULT '0.00' NOT NULL; DEFAULT '007'; text DEFAULT 'it''s'; \
        text DEFAULT 12; bool DEFAULT true; DEFAULT FALSE; DEFAULT NULL; DEFAULT 'NULL'; blob DEFAULT X'00FF'; \
        DEFAULT 0x10; text DEFAULT open; int REFERENCES plain ON DELETE SET DEFAULT DEFERRABLE";
    for (index, column) in columns.split(';').enumerate() {
        database
            .connection
            .execute_batch(&format!("ALTER TABLE old ADD COLUMN c{index} {column}"))
            .unwrap();
    }
    let old =
        read(&database.bytes()).unwrap().into_iter().find(|table| table.name == "old").unwrap();
    assert_eq!(old.rows, database.rows(&old));
}

#[test]
fn altering_a_table_changes_no_row() {
    let database = Database::new(
        "CREATE TABLE users (name text PRIMARY KEY, password text, city text);
        INSERT INTO users VALUES ('ann', 'hunter2', 'Oslo')",
    );
    let mut follower = Follower::new("app".into(), "app.db".into());
    let mut advance = || {
        let [main, log, journal] = &database.bytes();
        follower.advance(Files { main, log, journal }).unwrap()
    };
    advance();
    for change in ["DROP COLUMN password", "ADD COLUMN cents DEFAULT 0", "RENAME city TO town"] {
        database.connection.execute_batch(&format!("ALTER TABLE users {change}")).unwrap();
        let Update { before, after } = advance();
        assert!(before.is_empty() && after.is_empty(), "{change}: {before:?}");
    }
}

#[test]
fn a_virtual_table_is_read_or_named_and_hides_no_other() {
    let database = Database::new(
        "CREATE VIRTUAL TABLE v5 USING FTS5(tokenize = 'porter', title, content UNINDEXED);
         CREATE VIRTUAL TABLE v4 USING fts4(title text, body);
         CREATE TABLE v5_alerts (item, amount);
         CREATE TABLE vouter_content (title, body);
         CREATE VIRTUAL TABLE vouter USING fts5(title, content = vouter_content);
         CREATE VIRTUAL TABLE vtree USING rtree(id, low, high)",
    );
    let readable = ["v4", "v5", "v5_alerts", "vouter_content"];
    for name in readable {
        database
            .connection
            .execute_batch(&format!("INSERT INTO {name} VALUES ('a', 'b')"))
            .unwrap();
    }
    let mut tables = read(&database.bytes()).unwrap();
    tables.retain(|table| table.name.starts_with('v'));
    tables.sort_by_key(|table| table.name.clone());
    let with = |extent| tables.iter().filter(move |table| table.extent == extent);
    assert!(with(Extent::Virtual).map(|table| &table.name).eq(["vouter", "vtree"]));
    assert!(with(Extent::Whole).map(|table| &table.name).eq(readable));
    for table in with(Extent::Whole) {
        assert_eq!(table.rows, database.rows(table));
    }
}

#[test]
fn an_open_transaction_is_never_read() {
    for mode in ["DELETE", "WAL"] {
        // A small cache makes SQLite write before the commit.
        let database =
            Database::new(&format!("PRAGMA journal_mode = {mode}; PRAGMA cache_size = 2"));
        let before = database.bytes();
        database.connection.execute_batch("BEGIN; UPDATE keyed SET body = body || 'y'").unwrap();
        let during = database.bytes();
        assert_ne!(during[..2], before[..2]);
        assert!(read(&during) == read(&before).filter(|_| mode == "WAL"), "{mode}");
        database.connection.execute_batch("COMMIT").unwrap();
        assert!(read(&database.bytes()).is_some_and(|after| Some(after) != read(&before)));
    }
}

/// Each commit also changes few pages, so its update must have few rows.
#[test]
fn folding_the_changes_over_the_first_rows_gives_the_last() {
    for (seed, mode) in
        (0..).zip(["DELETE", "PERSIST", "WAL", "WAL; PRAGMA wal_autocheckpoint = 9"])
    {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let database =
            Database::new(&format!("PRAGMA page_size = 512; PRAGMA journal_mode = {mode}"));
        let mut follower = Follower::new("app".into(), "app.db".into());
        let mut advance = || {
            let [main, log, journal] = &database.bytes();
            follower.advance(Files { main, log, journal }).unwrap()
        };
        let mut rows = advance().after.iter().flat_map(named_rows).collect::<Vec<_>>();
        for round in 0..60 {
            let (row, size) = (random.next_u32() % 300, random.next_u32() % 2_000);
            let statement = match random.next_u32() % 6 {
                0 => format!(
                    "UPDATE keyed SET body = printf('%.*c', {size}, 'z') WHERE first = 'key {row}'"
                ),
                // Only an overflow page changes.
                1 => format!(
                    "UPDATE keyed SET body = substr(body, 1, length(body) - 1) || {} WHERE first = 'key {row}'",
                    round % 10
                ),
                2 => format!(
                    "DELETE FROM keyed WHERE first = 'key {row}'; DELETE FROM plain WHERE rowid = {row}"
                ),
                3 => format!("INSERT INTO plain (item) VALUES ({size}), ({size})"),
                4 => format!(
                    "CREATE TABLE made{round} (id integer PRIMARY KEY); INSERT INTO made{round} VALUES (1)"
                ),
                _ => "BEGIN; DELETE FROM plain; ROLLBACK".into(),
            };
            database.connection.execute_batch(&statement).unwrap();
            let Update { before, after } = advance();
            assert!(after.iter().all(|table| table.rows.len() < 100), "{statement}");
            let writes =
                crate::rows::changes(&crate::testing::host("app"), None, &before, &after, 0);
            for change in writes.iter().flat_map(|write| &write.changes) {
                if let Some(old) = &change.before {
                    let is_old = |(path, row): &(String, Version)| {
                        **path == *change.collection && row == old
                    };
                    rows.swap_remove(rows.iter().position(is_old).unwrap());
                }
                rows.extend(change.after.clone().map(|row| (change.collection.to_string(), row)));
            }
        }
        let mut last: Vec<_> =
            read(&database.bytes()).unwrap().iter().flat_map(named_rows).collect();
        last.sort();
        rows.sort();
        assert!(rows == last, "{mode}");
    }
}

fn named_rows(table: &Table) -> impl Iterator<Item = (String, Version)> {
    let names = || table.columns.iter().map(|column| column.name.clone());
    table.rows.iter().map(move |row| (table.path.clone(), version_of_row(names().zip(row.clone()))))
}

#[test]
fn a_table_beyond_the_limit_is_named_without_rows() {
    let database = Database::new("PRAGMA journal_mode = OFF");
    database
        .connection
        .execute_batch("CREATE TABLE large AS SELECT 1 FROM keyed, keyed AS other LIMIT 10001")
        .unwrap();
    let large =
        read(&database.bytes()).unwrap().into_iter().find(|table| table.name == "large").unwrap();
    assert_eq!((large.extent, large.rows.len()), (Extent::TooLarge, 0));
}

#[test]
fn damaged_files_cause_no_panic() {
    let mut random = ChaCha8Rng::seed_from_u64(0);
    let database = Database::new("PRAGMA page_size = 512");
    database.connection.execute_batch("DELETE FROM keyed WHERE length(body) > 600; DELETE FROM [odd \"name] WHERE length(note) > 90; VACUUM").unwrap();
    let whole = database.bytes();
    let mut rejected_count = 0;
    for round in 0..600 {
        let mut files = whole.clone();
        // The first pages have the header and the schema.
        let span = if round % 2 == 0 { 2048 } else { files[0].len() };
        for _ in 0..4 {
            files[0][random.next_u32() as usize % span] = random.next_u32().to_le_bytes()[0];
        }
        if round % 10 == 0 {
            files[0].truncate(random.next_u32() as usize % span);
        }
        rejected_count += usize::from(read(&files).is_none());
    }
    assert!((60..600).contains(&rejected_count), "{rejected_count}");
}
