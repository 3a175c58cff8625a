//! Reads the committed rows of a SQLite database from the bytes of its files.
//!
//! The format is stable, and documented at <https://www.sqlite.org/fileformat2.html>. SQLite itself is not linked,
//! because Cargo allows one version of it per program, and a user's test may need another.
//!
//! A file may be half written or damaged, so no input causes a panic or an unbounded loop.

mod pages;
mod schema;
#[cfg(test)]
mod tests;
mod tree;
mod virtual_table;

use std::sync::Arc;

use pages::Pages;
use schema::Definition;
use virtual_table::VirtualTable;

use super::table::{Extent, ROWS_MAX, Table};

/// The start of every database file.
pub const MAGIC: &[u8] = b"SQLite format 3\0";

/// The start of a rollback journal whose transaction has begun to change the database.
const JOURNAL_MAGIC: &[u8] = &[0xd9, 0xd5, 0x05, 0xf9, 0x20, 0xa1, 0x63, 0xd7];

/// The files of one database. Those that do not exist are empty.
#[derive(Clone, Copy)]
pub struct Files<'a> {
    /// The database itself.
    pub main: &'a [u8],
    /// The file whose name ends with `-wal`.
    pub log: &'a [u8],
    /// The file whose name ends with `-journal`.
    pub journal: &'a [u8],
}

impl Files<'_> {
    /// Whether a transaction is being written, or has yet to be rolled back. The last version read is then current.
    pub fn has_open_transaction(&self) -> bool {
        self.journal.starts_with(JOURNAL_MAGIC)
    }
}

/// The tables of the database with this file name, on a host with this role. `None` if a transaction is being
/// written, or the files are damaged.
pub fn tables(role: &Arc<str>, file_name: &str, files: Files<'_>) -> Option<Vec<Table>> {
    if files.has_open_transaction() {
        return None;
    }
    let pages = Pages::new(files.main, files.log)?;
    let mut definitions = Vec::new();
    let mut virtual_tables = Vec::new();
    for cell in tree::cells(&pages, 1)? {
        let values = cell.values(&pages)?;
        let [Some(kind), Some(name), _, root, Some(statement)] = &values[..] else { continue };
        match root.as_deref().and_then(|root| root.parse::<u32>().ok()) {
            _ if kind != "table" || name.starts_with("sqlite_") => {}
            None | Some(0) => virtual_tables.push(VirtualTable::parse(name, statement)),
            Some(root) => definitions.push((name.clone(), root, Definition::parse(statement)?)),
        }
    }
    let empty =
        |name: String, extent| Table::empty(role, format!("{file_name}.{name}"), name, extent);
    let mut tables = Vec::new();
    for table in virtual_tables {
        if let Some((name, _, content)) =
            definitions.iter_mut().find(|(name, ..)| table.has_rows_in(name))
        {
            name.clone_from(&table.name);
            table.name_columns(&mut content.columns);
        } else {
            tables.push(empty(table.name.clone(), Extent::Virtual));
        }
        definitions.retain(|(name, ..)| !table.has_index_in(name));
    }
    for (name, root, definition) in definitions {
        let cells = tree::cells(&pages, root)?;
        let extent = if cells.len() > ROWS_MAX { Extent::TooLarge } else { Extent::Whole };
        let mut rows = Vec::new();
        for cell in cells.iter().filter(|_| extent == Extent::Whole) {
            rows.push(definition.row(cell.row_id, cell.values(&pages)?));
        }
        tables.push(Table { columns: definition.columns, rows, ..empty(name, extent) });
    }
    Some(tables)
}
