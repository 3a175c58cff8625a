//! What a SQL statement does to its table.

use std::sync::Arc;

use super::is;
use crate::access::{Access, Change, names};
use crate::request::Request;

/// A block of code counts as a removal if it has one within this many bytes.
const BLOCK_HEAD_BYTES: usize = 64;

/// The fields of an update or an upsert are all names before its `WHERE`, including those in its expressions.
pub(crate) fn of(request: &Request, store: Arc<str>) -> Access {
    let update = names(&request.shape).skip_while(|word| !is(word, "SET") && !is(word, "UPDATE"));
    let fields = update.take_while(|word| !is(word, "WHERE"));
    Access { fields: fields.map(String::from).collect(), ..request.access(store) }
}

/// Whether a statement empties or drops tables.
pub(super) fn clears(words: &[&str]) -> bool {
    match words {
        [verb, object, ..] if is(verb, "DROP") => {
            ["DATABASE", "SCHEMA", "TABLE"].iter().any(|kind| is(object, kind))
        }
        [verb, ..] => is(verb, "TRUNCATE"),
        [] => false,
    }
}

/// The change of a `DO`, whose code the lexer takes for a value.
pub(super) fn change_of_block(query: &[u8]) -> Change {
    let head = String::from_utf8_lossy(&query[..query.len().min(BLOCK_HEAD_BYTES)]);
    let words: Vec<_> = names(&head).collect();
    if words.windows(2).any(clears) { Change::Clear } else { Change::Unknown }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sql::{mysql, request};

    #[test]
    fn a_statement_has_the_change_of_its_first_write() {
        for (query, change) in [
            ("SELECT a FROM jobs FOR UPDATE", Change::Read),
            ("SELECT claim_job()", Change::Read),
            ("INSERT INTO jobs VALUES ('TRUNCATE jobs')", Change::Add),
            ("WITH due AS (SELECT id FROM jobs) UPDATE jobs SET a = 1", Change::Set),
            ("BEGIN; SELECT 1; DELETE FROM jobs; COMMIT", Change::Delete),
            ("drop database shop", Change::Clear),
            ("DELETE FROM notes; TRUNCATE jobs", Change::Clear),
            ("BEGIN; DROP TABLE jobs", Change::Clear),
            ("DO $$ BEGIN TRUNCATE jobs; END $$", Change::Clear),
            ("DO $$ BEGIN PERFORM 1; END $$", Change::Unknown),
            ("DROP INDEX due", Change::Unknown),
            ("CALL finish(1)", Change::Unknown),
        ] {
            assert_eq!(request(query.as_bytes()).change(), change, "{query}");
        }
        assert_eq!(mysql::request(b"INSERT IGNORE jobs SET a = 1", true).change(), Change::Add);
        assert_eq!(mysql::request(b"REPLACE jobs VALUES (1)", true).change(), Change::Unknown);
    }

    #[test]
    fn a_column_that_is_only_tested_or_inserted_is_no_field() {
        for query in [
            "UPDATE jobs SET state = 'done' WHERE id IN (SELECT id FROM Due)",
            "INSERT INTO jobs (id) SELECT id FROM due ON CONFLICT (id) DO UPDATE SET state = 'done'",
        ] {
            let access = of(&request(query.as_bytes()), "db".into());
            let is_field = |name: &str| access.fields.contains(&name.into());
            assert_eq!(["state", "id", "done"].map(is_field), [true, false, false], "{query}");
            assert_eq!(access.collection, "jobs");
            assert!(access.mentions.contains("due"), "{query}");
        }
    }
}
