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
//! A SQLite file has no calls, so [its reader](crate::rows::sqlite) supplies finished changes.

pub(crate) mod change;
mod commits;
mod correction;
mod statements;
pub(crate) mod stream;
#[cfg(test)]
mod tests;
mod versions;

pub use change::{Author, StoreChange, Values};
pub use stream::{Commit, Edit, Stream};
pub use versions::RowVersions;
