//! Reads the commits in MariaDB's binary log, which the preset writes in row format and with the names of columns.
//!
//! An event's own time has only seconds, so a commit gets the time at which its last event reached the file.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use holdover_history::changes::{AppendedFile, Commit, CommitTime, Edit, Values};

use super::columns::{Column, Cursor, Forms, table_map};
use crate::check::store::log_files::LogKind;

pub(super) const LOG: LogKind = LogKind {
    magic: b"\xfebin",
    has_name: |path| {
        let name = path.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
        name.starts_with(b"holdover-changes.")
    },
};

const HEADER_BYTES: usize = 19;
const CHECKSUM_BYTES: usize = 4;

/// The types of events.
const QUERY: u8 = 2;
const FORMAT: u8 = 15;
const COMMIT: u8 = 16;
const TABLE_MAP: u8 = 19;
const INSERT: u8 = 23;
const UPDATE: u8 = 24;
const DELETE: u8 = 25;
const XA_PREPARE: u8 = 38;
const BEGIN: u8 = 162;
const COMPRESSED: RangeInclusive<u8> = 165..=171;

/// The first words of the statements that change no row, or only those of a new table, which follow.
const DEFINITIONS: [&str; 12] = [
    "ALTER",
    "ANALYZE",
    "CREATE",
    "DROP",
    "FLUSH",
    "GRANT",
    "OPTIMIZE",
    "RENAME",
    "REPAIR",
    "REVOKE",
    "SAVEPOINT",
    "SET",
];

/// The most edits that are read.
const EDITS_MAX: usize = 50_000;

/// The files are in order. A transaction that a crash has cut is left out, as the server's recovery rolls it back.
pub(super) fn commits(files: &[AppendedFile], forms: &Forms) -> Result<Vec<Commit>, String> {
    let mut commits = Vec::new();
    let mut edit_count = 0;
    for file in files {
        let mut decoder = Decoder { forms, tables: BTreeMap::new(), edits: Vec::new() };
        let mut end = LOG.magic.len();
        while let Some((kind, body)) = file.bytes.get(end..).and_then(event) {
            end += HEADER_BYTES + body.len() + CHECKSUM_BYTES;
            let is_committed = decoder.add(kind, Cursor(body))?;
            if edit_count + decoder.edits.len() > EDITS_MAX {
                return Err(format!("it has more than {EDITS_MAX} changes"));
            }
            if is_committed && !decoder.edits.is_empty() {
                edit_count += decoder.edits.len();
                let time = CommitTime::Run { ns: file.appends.time_ns(end).unwrap_or(0) };
                commits.push(Commit { time, edits: std::mem::take(&mut decoder.edits) });
            }
        }
    }
    Ok(commits)
}

/// The type and the body of the first event, if that is whole.
fn event(bytes: &[u8]) -> Option<(u8, &[u8])> {
    let length = u32::from_le_bytes(*bytes.get(9..)?.first_chunk()?);
    let (checked, checksum) = bytes.get(..length as usize)?.split_last_chunk()?;
    let (kind, body) = (*checked.get(4)?, checked.get(HEADER_BYTES..)?);
    // The first event has a flag that the server changes in place.
    let is_whole = kind == FORMAT || crc32fast::hash(checked) == u32::from_le_bytes(*checksum);
    is_whole.then_some((kind, body))
}

struct Decoder<'a> {
    forms: &'a Forms,
    /// The path and the columns of each table, by its number. `None` for one with an unknown type of column.
    tables: BTreeMap<u64, (Arc<str>, Option<Vec<Column>>)>,
    /// Those of the open transaction.
    edits: Vec<Edit>,
}

impl Decoder<'_> {
    /// Whether the event ends a transaction.
    fn add(&mut self, kind: u8, mut body: Cursor<'_>) -> Result<bool, String> {
        let malformed = || "its binary log is malformed".to_owned();
        match kind {
            COMMIT => return Ok(true),
            QUERY => {
                let (database, text) = statement(body).ok_or_else(malformed)?;
                return self.add_statement(&database, &text);
            }
            BEGIN => self.edits.clear(),
            XA_PREPARE => return Err("it has an XA transaction".into()),
            _ if COMPRESSED.contains(&kind) => return Err("its binary log is compressed".into()),
            TABLE_MAP => {
                let (id, path) = table_name(&mut body).ok_or_else(malformed)?;
                let columns = table_map(body, &path, self.forms);
                self.tables.insert(id, (path.into(), columns));
            }
            INSERT | UPDATE | DELETE => {
                let id = table_id(&mut body).ok_or_else(malformed)?;
                let (path, columns) = self.tables.get(&id).ok_or_else(malformed)?;
                let unknown = || format!("`{path}` has a type of column that is not decoded");
                let edits = columns.as_ref().and_then(|all| rows(kind, body, path, all));
                self.edits.extend(edits.ok_or_else(unknown)?);
            }
            _ => {}
        }
        Ok(false)
    }

    fn add_statement(&mut self, database: &str, text: &str) -> Result<bool, String> {
        let mut text = text.trim_start();
        // Frameworks put comments first. The server carries out those that start with `!` or `M!`.
        while let Some((_, rest)) = text.strip_prefix("/* ").and_then(|rest| rest.split_once("*/"))
        {
            text = rest.trim_start();
        }
        let mut words = text.split_ascii_whitespace().peekable();
        match &*words.next().unwrap_or_default().to_ascii_uppercase() {
            "COMMIT" => Ok(true),
            "TRUNCATE" => {
                words.next_if(|word| word.eq_ignore_ascii_case("TABLE"));
                let name = words.next().unwrap_or_default().replace(['`', '"', ';'], "");
                let path = if name.contains('.') { name } else { format!("{database}.{name}") };
                let key = Values::new();
                self.edits.push(Edit { table: path.into(), key, before: None, after: None });
                Ok(true)
            }
            verb if DEFINITIONS.contains(&verb) => Ok(false),
            // A session has changed its format, or has undone work beside a table without transactions.
            _ => Err("its binary log has statements in place of rows".into()),
        }
    }
}

/// The session's database and the text of a statement.
fn statement(mut body: Cursor<'_>) -> Option<(String, String)> {
    body.take(8)?;
    let database_bytes = body.length(1)?;
    body.take(2)?;
    let status_bytes = body.length(2)?;
    body.take(status_bytes)?;
    let database = String::from_utf8_lossy(body.take(database_bytes)?).into();
    Some((database, String::from_utf8_lossy(body.0.get(1..)?).into()))
}

fn table_id(body: &mut Cursor<'_>) -> Option<u64> {
    let id = body.little_endian(6)?;
    body.take(2)?;
    Some(id)
}

fn table_name(body: &mut Cursor<'_>) -> Option<(u64, String)> {
    let id = table_id(body)?;
    let mut name = || {
        let name = String::from_utf8_lossy(body.counted(1)?).into_owned();
        body.take(1)?;
        Some(name)
    };
    Some((id, format!("{}.{}", name()?, name()?)))
}

fn rows(kind: u8, mut body: Cursor<'_>, path: &Arc<str>, columns: &[Column]) -> Option<Vec<Edit>> {
    let bitmap_bytes = body.packed()?.div_ceil(8);
    let mut present = |is_wanted: bool| -> Option<Option<Vec<&Column>>> {
        if !is_wanted {
            return Some(None);
        }
        let bitmap = body.take(bitmap_bytes)?;
        let places = (0..columns.len()).filter(|place| has_bit(bitmap, *place));
        Some(Some(places.map(|place| &columns[place]).collect()))
    };
    let (old, new) = (present(kind != INSERT)?, present(kind != DELETE)?);
    let mut edits = Vec::new();
    while !body.0.is_empty() && edits.len() <= EDITS_MAX {
        let mut version = |columns: &Option<Vec<&Column>>| match columns {
            Some(columns) => row(&mut body, columns).map(Some),
            None => Some(None),
        };
        let (before, after) = (version(&old)?, version(&new)?);
        edits.push(Edit { table: Arc::clone(path), key: Values::new(), before, after });
    }
    Some(edits)
}

fn row(body: &mut Cursor<'_>, columns: &[&Column]) -> Option<Values> {
    let nulls = body.take(columns.len().div_ceil(8))?;
    let cell = |(place, column): (usize, &&Column)| {
        let value = if has_bit(nulls, place) { None } else { Some(column.take_value(body)?) };
        Some((column.name.clone(), value))
    };
    columns.iter().enumerate().map(cell).collect()
}

fn has_bit(bitmap: &[u8], place: usize) -> bool {
    bitmap.get(place / 8).is_some_and(|byte| byte >> (place % 8) & 1 == 1)
}
