//! One form for what any store has changed.

use std::collections::BTreeMap;
use std::sync::Arc;

use holdover_wire::Request;

use crate::operation::{Host, Operation};

/// The values of a row, by column. `None` is `NULL`, and a column whose value is not known is absent.
pub type Values = BTreeMap<String, Option<String>>;

/// One committed write to one row, or the removal of all rows if it has neither version.
#[derive(Clone, Debug)]
pub struct StoreChange {
    /// The role of the host that has the row.
    pub store: Arc<str>,
    /// The [path](crate::rows::Table::path) of its table.
    pub collection: Arc<str>,
    /// The values of its primary key after the change, or else before it. Empty if the table has none.
    pub key: Values,
    /// `None` if it is new.
    pub before: Option<Values>,
    /// `None` if it is removed.
    pub after: Option<Values>,
    /// The time of its commit.
    pub at_ns: u64,
    /// `None` if no recorded call has made it, as with a job that the server runs by itself.
    pub by: Option<Author>,
}

/// The operation that has made a change.
#[derive(Clone, Debug)]
pub struct Author {
    pub host: Host,
    /// Such as `UPDATE orders`.
    pub label: String,
    /// The index of its statement. A write to a file has none.
    pub call: Option<usize>,
    /// That statement without its values.
    pub request: Option<Arc<Request>>,
}

impl Author {
    pub(super) fn of_call(operations: &[Operation], call: usize) -> Self {
        let operation = &operations[call];
        Self {
            host: operation.host.clone(),
            label: operation.label().into(),
            call: Some(call),
            request: operation.request.clone(),
        }
    }
}

impl StoreChange {
    /// The columns of an existing row whose values differ, or may differ because the earlier one is not known.
    pub fn updated_columns(&self) -> impl Iterator<Item = &String> {
        let versions = self.before.as_ref().zip(self.after.as_ref());
        versions.into_iter().flat_map(move |(before, after)| {
            let differs =
                move |(column, value): &(&String, &Option<String>)| match before.get(*column) {
                    Some(earlier) => earlier != *value,
                    None => !self.key.contains_key(*column),
                };
            after.iter().filter(differs).map(|(column, _)| column)
        })
    }

    pub fn is_truncation(&self) -> bool {
        self.before.is_none() && self.after.is_none()
    }

    /// Whether it is about one row, and says which. A stream may leave out the old values of a table without a key.
    pub(crate) fn identifies_row(&self) -> bool {
        let has_old_values = self.before.as_ref().is_none_or(|before| !before.is_empty());
        !self.is_truncation() && (has_old_values || !self.key.is_empty())
    }

    /// Whether it has only written the values that were there.
    pub fn is_void(&self) -> bool {
        self.before.is_some() && self.after.is_some() && self.updated_columns().next().is_none()
    }

    pub(crate) fn call(&self) -> Option<usize> {
        self.by.as_ref()?.call
    }
}
