//! One form for what any store has changed.

use std::collections::BTreeMap;
use std::sync::Arc;

use holdover_wire::Request;

use crate::operation::{Host, Operation};

/// The values of a row, by column. `None` is `NULL`, and a column whose value is not known is absent.
pub type Values = BTreeMap<String, Option<String>>;

/// An item at one moment, as the sorted values of each field.
///
/// A column has one value, or none if it is `NULL`. It is absent if its value is not known. A path such as
/// `items[].price` has any number.
pub type Version = BTreeMap<String, Vec<String>>;

/// One committed write to one item, or the removal of all rows of a table if it has neither version.
#[derive(Clone, Debug)]
pub struct StoreChange {
    /// The role of the host that has the item.
    pub store: Arc<str>,
    /// The [path](crate::rows::Table::path) of its table, or else its name without ids.
    pub collection: Arc<str>,
    pub item: ItemId,
    /// `None` if it is new.
    pub before: Option<Version>,
    /// `None` if it is removed.
    pub after: Option<Version>,
    /// The time of its commit.
    pub at_ns: u64,
    /// `None` if no host has asked for it, as with a job that a server runs by itself, or with a crash that cuts a file.
    pub by: Option<Author>,
    /// Whether the time of a key was over. Its author is then the one that has shortened that time.
    pub is_expiry: bool,
}

/// An item within its collection.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ItemId {
    /// The values of its primary key after the change, or else before it. Empty if the table has none.
    Row(Values),
    Key {
        database: usize,
        name: String,
    },
    File {
        path: String,
    },
    /// An object that a stand-in has been told to replace or to delete.
    Object {
        path: String,
    },
    /// What a request has added to a stand-in.
    Effect {
        serial: u32,
    },
}

/// The operation that has made a change.
#[derive(Clone, Debug)]
pub struct Author {
    pub host: Host,
    /// Its thread, if that is known.
    pub thread: Option<u64>,
    /// Such as `UPDATE orders`. For a plain file, it is the request that its host was handling, if any.
    pub label: Option<String>,
    /// The index of its call. A write to a disk has none.
    pub call: Option<usize>,
    /// That call without its values.
    pub request: Option<Arc<Request>>,
}

impl Author {
    pub(super) fn of_call(operations: &[Operation], call: usize) -> Self {
        let operation = &operations[call];
        Self {
            host: operation.host.clone(),
            thread: operation.thread,
            label: Some(operation.label().into()),
            call: Some(call),
            request: operation.request.clone(),
        }
    }
}

impl ItemId {
    /// The primary key of a row. Anything else has none.
    pub fn primary_key(&self) -> &Values {
        static NONE: Values = Values::new();
        if let Self::Row(key) = self { key } else { &NONE }
    }
}

/// The version of a row.
pub fn version_of_row(row: impl IntoIterator<Item = (String, Option<String>)>) -> Version {
    row.into_iter().map(|(column, value)| (column, Vec::from_iter(value))).collect()
}

impl StoreChange {
    /// The fields of an existing item whose values differ, or may differ because the earlier one is not known.
    pub fn updated_fields(&self) -> impl Iterator<Item = &String> {
        let versions = self.before.as_ref().zip(self.after.as_ref());
        versions.into_iter().flat_map(move |(before, after)| {
            let differs = move |(field, values): &(&String, &Vec<String>)| match before.get(*field)
            {
                Some(earlier) => earlier != *values,
                None => !self.item.primary_key().contains_key(*field),
            };
            let removed = before.keys().filter(|field| !after.contains_key(*field));
            after.iter().filter(differs).map(|(field, _)| field).chain(removed)
        })
    }

    /// For each field that differs, the values that it has lost and those that it has gained.
    pub fn differences(&self) -> BTreeMap<&str, [Vec<&str>; 2]> {
        let mut counts = BTreeMap::<_, isize>::new();
        for (version, step) in [(&self.before, -1), (&self.after, 1)] {
            for (field, values) in version.iter().flatten() {
                for value in values {
                    *counts.entry((field.as_str(), value.as_str())).or_default() += step;
                }
            }
        }
        let mut fields = BTreeMap::<_, [Vec<_>; 2]>::new();
        for ((field, value), count) in counts {
            if count != 0 {
                let side = &mut fields.entry(field).or_default()[usize::from(count > 0)];
                side.extend(std::iter::repeat_n(value, count.unsigned_abs()));
            }
        }
        fields
    }

    /// The result of this change alone on another version of its item.
    pub(crate) fn applied_to(&self, version: Option<Version>) -> Option<Version> {
        let (Some(mut version), Some(before), Some(after)) = (version, &self.before, &self.after)
        else {
            return self.after.clone();
        };
        let mut differences = self.differences();
        for field in self.updated_fields() {
            let has_several = |side: &Version| side.get(field).is_some_and(|all| all.len() > 1);
            let values = version.entry(field.clone()).or_default();
            let [lost, gained] = differences.remove(field.as_str()).unwrap_or_default();
            if field.contains("[]") || has_several(before) || has_several(after) {
                for value in lost {
                    if let Some(place) = values.iter().position(|own| own == value) {
                        values.swap_remove(place);
                    }
                }
            } else {
                values.clear();
            }
            values.extend(gained.into_iter().map(String::from));
            values.sort();
        }
        Some(version)
    }

    pub fn is_truncation(&self) -> bool {
        self.before.is_none() && self.after.is_none()
    }

    /// Whether it is about one row, and says which. A stream may leave out the old values of a table without a key.
    pub(crate) fn identifies_row(&self) -> bool {
        let has_old_values = self.before.as_ref().is_none_or(|before| !before.is_empty());
        !self.is_truncation() && (has_old_values || !self.item.primary_key().is_empty())
    }

    /// Whether it has only written the values that were there.
    pub fn is_void(&self) -> bool {
        self.before.is_some() && self.after.is_some() && self.updated_fields().next().is_none()
    }

    pub fn is_of_same_item(&self, other: &Self) -> bool {
        self.store == other.store && self.collection == other.collection && self.item == other.item
    }

    pub(crate) fn call(&self) -> Option<usize> {
        self.by.as_ref()?.call
    }
}
