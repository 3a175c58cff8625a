//! A server's own list of its commits.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::change::Values;
use crate::rows::table::Table;

/// All that one server has committed since the run began.
#[derive(Clone, Default, Debug)]
pub struct Stream {
    /// The name of its host.
    pub host: Arc<str>,
    /// In order.
    pub commits: Vec<Commit>,
    /// The paths of the tables whose changes it omits, such as unlogged ones.
    pub omitted_tables: Vec<String>,
    /// The time of the run at which its reading began.
    pub read_ns: u64,
    /// The longest time that a commit may take to reach it.
    pub lag_ns: u64,
    /// Whether it leaves out an update that changes no value.
    pub omits_equal_values: bool,
    /// The setting, in lower case, with which a session can keep its writes out of it.
    pub switch: Option<&'static str>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Commit {
    pub time: CommitTime,
    /// In order.
    pub edits: Vec<Edit>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CommitTime {
    /// By the server's clock.
    Unix { us: i64 },
    /// By that of the run.
    Run { ns: u64 },
}

/// A write to one row, or the removal of all rows if it has neither version.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Edit {
    /// The [path](Table::path) of its table.
    pub table: Arc<str>,
    /// The values of its primary key. [`Stream::complete`] sets them.
    pub key: Values,
    /// `None` for an insertion. The server may leave out any column.
    pub before: Option<Values>,
    /// `None` for a deletion. The server may leave out a column that keeps its value.
    pub after: Option<Values>,
}

impl Edit {
    pub fn is_truncation(&self) -> bool {
        self.before.is_none() && self.after.is_none()
    }
}

impl Stream {
    /// Gives each edit its key, and the values that an earlier edit of its row shows.
    ///
    /// `tables` are those at the end, so a key is assumed to have kept its columns. A dropped table has none.
    pub fn complete(&mut self, tables: &[Table]) {
        let key_columns: BTreeMap<_, Vec<_>> = tables
            .iter()
            .map(|table| {
                let keys = table.columns.iter().filter(|column| column.is_key);
                (table.path.as_str(), keys.map(|column| &column.name).collect())
            })
            .collect();
        let mut latest = BTreeMap::<Arc<str>, BTreeMap<Values, Values>>::new();
        for edit in self.commits.iter_mut().flat_map(|commit| &mut commit.edits) {
            let rows = latest.entry(Arc::clone(&edit.table)).or_default();
            if edit.is_truncation() {
                rows.clear();
                continue;
            }
            let columns = key_columns.get(&*edit.table).map_or(&[][..], Vec::as_slice);
            let key_of = |versions: [&Option<Values>; 2]| -> Values {
                let value = |column: &&String| {
                    let value = versions.into_iter().flatten().find_map(|row| row.get(*column))?;
                    Some((String::clone(column), value.clone()))
                };
                columns.iter().map(value).collect::<Option<_>>().unwrap_or_default()
            };
            let old_key = key_of([&edit.before, &edit.after]);
            edit.key = key_of([&edit.after, &edit.before]);
            if let Some(before) = &mut edit.before {
                fill(before, rows.remove(&old_key).unwrap_or_default());
                fill(before, old_key);
                if let Some(after) = &mut edit.after {
                    fill(after, before.clone());
                }
            }
            if let Some(after) = &edit.after
                && !edit.key.is_empty()
            {
                rows.insert(edit.key.clone(), after.clone());
            }
        }
    }
}

fn fill(row: &mut Values, known: Values) {
    for (column, value) in known {
        row.entry(column).or_insert(value);
    }
}
