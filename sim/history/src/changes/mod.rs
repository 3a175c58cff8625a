//! The log of what a run has changed, as its stores report it.
//!
//! The text of `SELECT claim()` names no table, and the row count of a `WITH` query covers only its last part. The store
//! knows that row 7 of `jobs` went from `attempt = 0` to `attempt = 1`. Each store gives that as a [`StoreChange`]:
//!
//! | Store | Module |
//! | --- | --- |
//! | An SQL server | The steps below |
//! | A SQLite file | [Its reader](crate::rows::sqlite) |
//! | Redis | [`keys`] |
//! | Plain files | [`file_log`] and [`files`] |
//! | A stand-in | [`objects`] |
//!
//! | Step | Module |
//! | --- | --- |
//! | A server lists the [`Edit`]s of each commit, and earlier ones supply the values that it leaves out. | [`stream`] |
//! | A commit's time shows the call that has made it. | [`commits`] |
//! | Each edit goes to one statement of that transaction. | [`statements`] |
//! | The result corrects what the wire suggests about those calls. | [`correction`] |
//!
//! A write to a host's own disk has no call, so it goes to the requests that the host has [`received`].

mod appended;
pub(crate) mod change;
mod commits;
mod correction;
mod file_log;
mod files;
mod key_log;
mod keys;
mod objects;
mod received;
mod record_versions;
mod row_versions;
mod statements;
pub(crate) mod stream;
#[cfg(test)]
mod tests;

pub use appended::{AppendedFile, Appends};
pub use change::{Author, ItemId, StoreChange, Values, Version, version_of_row};
pub use file_log::{FileEdit, FileFollower, FileLog, FileOrigin};
pub use key_log::{KeyLog, SelectRecords};
pub use keys::KeyChanges;
pub(crate) use received::{Received, WRITE_BEHIND_NS};
pub use record_versions::RecordVersions;
pub use row_versions::RowVersions;
pub(crate) use row_versions::key_of;
pub use stream::{Commit, CommitTime, Edit, Stream};

/// The story of an item that ends wrong.
#[derive(Clone, Debug)]
pub enum Versions {
    Row(RowVersions),
    Record(RecordVersions),
}
