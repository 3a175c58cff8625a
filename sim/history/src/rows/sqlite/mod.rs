//! Reads the committed rows of a SQLite database from the bytes of its files.
//!
//! The format is stable, and documented at <https://www.sqlite.org/fileformat2.html>. SQLite itself is not linked,
//! because Cargo allows one version of it per program, and a user's test may need another.
//!
//! A file may be half written or damaged, so no input causes a panic or an unbounded loop.

mod follower;
mod pages;
mod schema;
#[cfg(test)]
mod tests;
mod tree;
mod virtual_table;

pub use follower::{Follower, Update};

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
