//! What the readers of SQL servers share.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use holdover_history::rows::{Column, Extent, ROWS_MAX, Row, Table};

use super::Unread;
use crate::wire::ROW_READER;

impl From<io::Error> for Unread {
    fn from(error: io::Error) -> Self {
        Self::Failed(error.to_string())
    }
}

pub(super) fn malformed() -> Unread {
    Unread::Failed("its response is malformed".into())
}

/// A server's error without the quoted name or address of its client, which differs between two readings.
pub(super) fn without_reader(message: &str) -> String {
    const QUOTES: [char; 2] = ['"', '\''];
    let is_reader = |part: &&str| part.starts_with(ROW_READER) || part.parse::<IpAddr>().is_ok();
    match message.split(QUOTES).find(is_reader) {
        Some(reader) => message.replace(reader, "holdover"),
        None => message.into(),
    }
}

/// A table without its rows, and its name as the server quotes it.
pub(super) struct Listed {
    pub(super) table: Table,
    pub(super) quoted: String,
    pub(super) is_large: bool,
}

/// Groups the rows of a catalogue by table. Each describes a column, by these values:
///
/// * its table's quoted name, path and name in reports, and whether the table is large;
/// * its name, whether it is a key and a serial, the table that it refers to, and whether it is a time.
pub(super) fn listed_tables(role: &Arc<str>, catalogue: Vec<Row>) -> Result<Vec<Listed>, Unread> {
    let mut tables = Vec::<Listed>::new();
    for row in catalogue {
        let values: Vec<_> = row.into_iter().map(Option::unwrap_or_default).collect();
        let [quoted, path, name, is_large, column, is_key, is_serial, parent, is_time] =
            <[String; 9]>::try_from(values).map_err(|_| malformed())?;
        let is_set = |flag: &str| matches!(flag, "t" | "1");
        let column = Column {
            name: column,
            is_key: is_set(&is_key),
            is_serial: is_set(&is_serial),
            parent: Some(parent).filter(|name| !name.is_empty()),
            is_time: is_set(&is_time),
            waiting_values: Vec::new(),
            failed_values: Vec::new(),
        };
        if let Some(last) = tables.last_mut().filter(|last| last.quoted == quoted) {
            last.table.columns.push(column);
        } else {
            let table =
                Table { columns: vec![column], ..Table::empty(role, path, name, Extent::Whole) };
            tables.push(Listed { table, quoted, is_large: is_set(&is_large) });
        }
    }
    Ok(tables)
}

impl Listed {
    /// A query for one row more than is kept. `quote` is the server's for names.
    pub(super) fn query(&self, quote: char, condition: &str) -> String {
        let quoted = |column: &Column| {
            format!("{quote}{}{quote}", column.name.replace(quote, &String::from_iter([quote; 2])))
        };
        let columns: Vec<_> = self.table.columns.iter().map(quoted).collect();
        let limit = ROWS_MAX + 1;
        format!(
            "SELECT {} FROM {} WHERE {condition} LIMIT {limit}",
            columns.join(", "),
            self.quoted
        )
    }

    pub(super) fn with_rows(self, rows: Vec<Row>, extent: Extent) -> Table {
        if rows.len() > ROWS_MAX {
            Table { extent: Extent::TooLarge, ..self.table }
        } else {
            Table { rows, extent, ..self.table }
        }
    }
}
