//! The work of each request: which steps, rows and records belong to it.
//!
//! For example, `POST /orders` inserts row 7 of `jobs`. A worker's poll returns that row, and the same thread then
//! sends a mail. All of that is the work of one request, so its declared failure covers that mail and no other.
//!
//! The model uses four facts: the requests that a host had not answered yet, the rows that a statement touched, the
//! ids in a message, and the thread that sent it. Where they leave a doubt, the [`Owner`] says so.

mod attempt;
mod attribution;
pub(crate) mod claims;
mod facts;
pub(crate) mod habits;
pub(crate) mod handlers;
mod ids;
mod jobs;
pub(crate) mod logged_claims;
pub(crate) mod marks;
pub(crate) mod messages;
pub(crate) mod model;
mod requests;
#[cfg(test)]
mod tests;
mod touch;

pub(crate) use attempt::{Attempt, is_contended};
pub(crate) use ids::ID_CHARS_MIN;
pub(crate) use model::{Owner, Relation, WorkId, Works};
pub(crate) use touch::RowId;

use std::sync::Arc;

use crate::history::History;

impl History {
    /// Built on the first call. Rows link its steps only if they were read.
    pub(crate) fn works(&self) -> &Arc<Works> {
        self.derived.works.get_or_init(|| attribution::works(self).into())
    }
}
