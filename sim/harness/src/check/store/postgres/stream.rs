//! Reads the commits of one database by logical decoding, in the text form of the plugin `test_decoding`:
//!
//! ```text
//! table public.accounts: UPDATE: old-key: name[text]:'ann' cents[integer]:0 new-tuple: name[text]:'ann' cents[integer]:25
//! COMMIT (at 2026-01-01 00:00:01.25+00)
//! ```
//!
//! The built-in plugin would need a publication, which makes the server refuse updates of tables without a key.
//!
//! The preset makes one slot before any run. A slot belongs to one database, but a copy of it belongs to that of its
//! session and starts at the same position. That also covers a database which the run has created.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_engine::world::guest::CHANGE_SLOT;
use holdover_history::changes::{Commit, CommitTime, Edit, Values};
use holdover_history::rows::Row;
use jiff::Timestamp;

use super::super::Unread;
use super::super::query::malformed;
use super::session::Session;

/// The most lines that are read. Each changed row and each commit has one.
const LINES_MAX: usize = 50_000;

/// The server would print several lines for each reading.
const QUIET: &str = "SET log_min_messages = fatal";

/// For each table: its name in the stream, its path, the path under which it is compared, whether the stream omits it,
/// and its columns if the stream has its whole old rows. Those leave out each `NULL`.
const RELATIONS: &str = "SELECT format('%I.%I', n.nspname, c.relname), \
    concat_ws('.', current_database(), n.nspname, c.relname), \
    concat_ws('.', current_database(), rn.nspname, r.relname), c.relpersistence = 'u' OR c.relkind = 'f', attname \
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
    JOIN pg_class r ON r.oid = coalesce(pg_partition_root(c.oid), c.oid) JOIN pg_namespace rn ON rn.oid = r.relnamespace \
    LEFT JOIN pg_attribute ON c.relreplident = 'f' AND attrelid = c.oid AND attnum > 0 AND NOT attisdropped \
    WHERE c.relkind IN ('r', 'f') AND c.relpersistence <> 't' AND n.nspname NOT IN ('pg_catalog', 'information_schema')";

/// What one database has committed.
pub(super) struct Decoded {
    pub(super) commits: Vec<Commit>,
    pub(super) omitted_tables: Vec<String>,
}

/// A table at the time of the reading.
struct Relation {
    /// A partition has that of its root.
    path: Arc<str>,
    /// Empty unless its old rows are whole.
    old_columns: Vec<String>,
}

/// `owner` is the database of the slot. The session must be outside a failed transaction.
pub(super) async fn read(
    session: &mut Session,
    database: &str,
    owner: &str,
) -> Result<Decoded, Unread> {
    let slot = if database == owner {
        format!("'{CHANGE_SLOT}'")
    } else {
        format!(
            "(pg_copy_logical_replication_slot('{CHANGE_SLOT}', '{CHANGE_SLOT}_' || pg_backend_pid(), true)).slot_name"
        )
    };
    let lines = format!(
        "SELECT data FROM (SELECT {slot}::name AS name OFFSET 0) slot, pg_logical_slot_peek_changes(name, NULL, {}, \
         'include-xids', 'off', 'include-timestamp', 'on', 'skip-empty-xacts', 'on') \
         WHERE starts_with(data, 'table ') OR starts_with(data, 'COMMIT ') LIMIT {}",
        2 * LINES_MAX,
        LINES_MAX + 1
    );
    let results = session.query(&format!("{QUIET}; {RELATIONS}; {lines}")).await?;
    let [relations, lines] = <[Vec<Row>; 2]>::try_from(results).map_err(|_| malformed())?;
    if lines.len() > LINES_MAX {
        return Err(Unread::Refused(format!("it has more than {LINES_MAX} changes and commits")));
    }
    let lines = lines.iter().filter_map(|row| row.first()?.as_deref());
    decode(database, relations, lines).ok_or_else(malformed)
}

fn decode<'a>(
    database: &str,
    catalogue: Vec<Row>,
    lines: impl Iterator<Item = &'a str>,
) -> Option<Decoded> {
    let mut relations = BTreeMap::<String, Relation>::new();
    let mut omitted_tables = BTreeSet::new();
    for row in catalogue {
        let [name, own_path, path, is_omitted, column] = <[_; 5]>::try_from(row).ok()?;
        let path = path?;
        if is_omitted? == "t" {
            omitted_tables.extend([own_path?, path.clone()]);
        }
        let relation = Relation { path: path.into(), old_columns: Vec::new() };
        relations.entry(name?).or_insert(relation).old_columns.extend(column);
    }
    let mut commits = Vec::new();
    let mut edits = Vec::new();
    for line in lines {
        if let Some(time) = line.strip_prefix("COMMIT (at ") {
            let time: Timestamp = time.strip_suffix(')')?.parse().ok()?;
            if !edits.is_empty() {
                let edits = std::mem::take(&mut edits);
                commits
                    .push(Commit { time: CommitTime::Unix { us: time.as_microsecond() }, edits });
            }
        } else {
            edits.extend(edits_of(line.strip_prefix("table ")?, database, &relations)?);
        }
    }
    Some(Decoded { commits, omitted_tables: omitted_tables.into_iter().collect() })
}

/// One edit for each table of a line. Only a `TRUNCATE` has several.
fn edits_of(
    mut rest: &str,
    database: &str,
    relations: &BTreeMap<String, Relation>,
) -> Option<Vec<Edit>> {
    let mut tables = Vec::new();
    let mut old_columns = &[][..];
    loop {
        let start = rest;
        let schema = identifier(&mut rest)?;
        rest = rest.strip_prefix('.')?;
        let name = identifier(&mut rest)?;
        if let Some(relation) = relations.get(&start[..start.len() - rest.len()]) {
            tables.push(Arc::clone(&relation.path));
            old_columns = &relation.old_columns;
        } else {
            tables.push(format!("{database}.{schema}.{name}").into());
        }
        let Some(further) = rest.strip_prefix(", ") else { break };
        rest = further;
    }
    let (action, mut rest) = rest.strip_prefix(": ")?.split_once(':')?;
    let old_row = |rest: &mut &str| {
        let mut row = values(rest)?;
        for column in old_columns {
            row.entry(column.clone()).or_default();
        }
        Some(row)
    };
    let (before, after) = match action {
        "TRUNCATE" => (None, None),
        "INSERT" => (None, Some(values(&mut rest)?)),
        "DELETE" => (Some(old_row(&mut rest)?), None),
        "UPDATE" => {
            let mut before = Values::new();
            if let Some(tuples) = rest.strip_prefix(" old-key:") {
                rest = tuples;
                before = old_row(&mut rest)?;
                rest = rest.strip_prefix(NEW_ROW)?;
            }
            (Some(before), Some(values(&mut rest)?))
        }
        _ => return None,
    };
    let edit =
        |table| Edit { table, key: Values::new(), before: before.clone(), after: after.clone() };
    Some(tables.into_iter().map(edit).collect())
}

const NEW_ROW: &str = " new-tuple:";

/// Takes values such as ` id[integer]:7`, and gives them the text that a query returns.
fn values(rest: &mut &str) -> Option<Values> {
    let mut row = Values::new();
    while !rest.is_empty() && !rest.starts_with(NEW_ROW) && *rest != " (no-tuple-data)" {
        *rest = rest.strip_prefix(' ')?;
        let column = identifier(rest)?;
        while !rest.starts_with("]:") {
            // The name of a type may be quoted.
            if rest.starts_with('"') {
                quoted(rest, '"')?;
            } else {
                *rest = &rest[rest.chars().next()?.len_utf8()..];
            }
        }
        *rest = &rest["]:".len()..];
        if rest.starts_with("B'") {
            *rest = &rest[1..];
        }
        if rest.starts_with('\'') {
            row.insert(column, Some(quoted(rest, '\'')?));
            continue;
        }
        let (word, further) = rest.split_at(rest.find(' ').unwrap_or(rest.len()));
        *rest = further;
        let value = match word {
            "unchanged-toast-datum" => continue,
            "null" => None,
            "true" => Some("t"),
            "false" => Some("f"),
            number => Some(number),
        };
        row.insert(column, value.map(String::from));
    }
    Some(row)
}

fn identifier(rest: &mut &str) -> Option<String> {
    if rest.starts_with('"') {
        return quoted(rest, '"');
    }
    let (name, further) = rest.split_at(rest.find(['.', ',', ':', '['])?);
    *rest = further;
    Some(name.into())
}

/// Takes a text in which each quote is doubled.
fn quoted(rest: &mut &str, quote: char) -> Option<String> {
    let mut text = String::new();
    loop {
        let (part, further) = rest.strip_prefix(quote)?.split_once(quote)?;
        text.push_str(part);
        *rest = further;
        if !rest.starts_with(quote) {
            return Some(text);
        }
        text.push(quote);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(values: &[(&str, Option<&str>)]) -> Values {
        values.iter().map(|(column, value)| ((*column).into(), value.map(Into::into))).collect()
    }

    fn edits(lines: &[&str]) -> Option<Vec<Edit>> {
        let column = |name: &str| {
            ["public.whole", "app.public.whole", "app.public.root", "f", name]
                .map(|text| Some(text.into()))
                .into()
        };
        let lines = lines.iter().copied().chain(["COMMIT (at 2026-01-01 00:00:01.25+00)"]);
        let commit = decode("app", vec![column("id"), column("note")], lines)?.commits.pop()?;
        assert_eq!(commit.time, CommitTime::Unix { us: 1_767_225_601_250_000 });
        Some(commit.edits)
    }

    #[test]
    fn text_stays_text_in_names_types_and_values() {
        let line = r#"table "a, b"."c: ""d": INSERT: "x y]:"["odd]:type"[]]:'it''s new-tuple: null' b[bit]:B'101' t[text]:'null' n[jsonb]:null on[boolean]:true f[double precision]:NaN"#;
        let [edit] = &edits(&[line]).unwrap()[..] else { panic!("one edit") };
        assert_eq!(&*edit.table, "app.a, b.c: \"d");
        let expected = [
            ("x y]:", Some("it's new-tuple: null")),
            ("b", Some("101")),
            ("t", Some("null")),
            ("n", None),
            ("on", Some("t")),
            ("f", Some("NaN")),
        ];
        assert_eq!(edit.after, Some(row(&expected)));
    }

    #[test]
    fn only_a_whole_old_row_shows_its_nulls() {
        let update = "UPDATE: old-key: id[integer]:1 new-tuple: id[integer]:2 note[text]:unchanged-toast-datum";
        let lines = ["whole", "keyed"].map(|name| format!("table public.{name}: {update}"));
        let [whole, keyed] = &edits(&[&lines[0], &lines[1]]).unwrap()[..] else {
            panic!("two edits")
        };
        assert_eq!(&*whole.table, "app.public.root");
        assert_eq!(whole.before, Some(row(&[("id", Some("1")), ("note", None)])));
        assert_eq!(keyed.before, Some(row(&[("id", Some("1"))])));
        assert_eq!(keyed.after, Some(row(&[("id", Some("2"))])));
    }

    #[test]
    fn a_line_without_values_is_an_edit() {
        let lines = [
            "table public.a, public.b: TRUNCATE: (no-flags)",
            "table public.a: DELETE: (no-tuple-data)",
        ];
        let truncations: Vec<_> = edits(&lines).unwrap().iter().map(Edit::is_truncation).collect();
        assert_eq!(truncations, [true, true, false]);
    }

    #[test]
    fn no_cut_of_a_line_causes_a_panic() {
        let line = "table public.\"é\": UPDATE: old-key: é[\"é\"]:'é''' new-tuple: é[bit]:B'1'";
        for end in (0..line.len()).filter(|end| line.is_char_boundary(*end)) {
            let is_whole = edits(&[&line[..end]]).is_some();
            assert!(!is_whole || end >= "table public.\"é\": UPDATE:".len(), "{end}");
        }
    }
}
