//! The log of what a run has changed, as its stores report it.
//!
//! The text of `SELECT claim()` names no table, and the row count of a `WITH` query covers only its last part. The store
//! knows that row 7 of `jobs` went from `attempt = 0` to `attempt = 1`.
//!
//! | Step | Module |
//! | --- | --- |
//! | A server lists the [`Edit`]s of each commit, and earlier ones supply the values that it leaves out. | [`stream`] |
//! | A commit's time shows the call that has made it. | [`commits`] |
//! | Each edit goes to one statement of that transaction. | [`statements`] |
//! | The result corrects what the wire suggests about those calls. | [`correction`] |
//!
//! A SQLite file has no calls, so [its reader](crate::rows::sqlite) supplies finished changes. Redis has a log of
//! its own [`keys`].

mod appended;
pub(crate) mod change;
mod commits;
mod correction;
mod key_log;
mod key_versions;
mod keys;
mod row_versions;
mod statements;
pub(crate) mod stream;
#[cfg(test)]
mod tests;

pub use appended::{AppendedFile, Appends};
pub use change::{Author, StoreChange, Values};
pub use key_log::{KeyLog, SelectKeys};
pub use key_versions::KeyVersions;
pub use keys::{KeyChange, KeyChanges};
pub use row_versions::RowVersions;
pub use stream::{Commit, CommitTime, Edit, Stream};

/// The story of an item that ends wrong.
#[derive(Clone, Debug)]
pub enum Versions {
    Row(RowVersions),
    Key(KeyVersions),
}
