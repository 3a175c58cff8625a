//! The changes of one row, for a report.

use std::sync::Arc;

use super::change::{StoreChange, Values, Version};
use crate::history::History;
use crate::rows::id_of;
use crate::rows::{Column, Fields, Table, TableDifference};

/// A report shows no more rows than this.
const ROWS_TRIED_MAX: usize = 4;

/// The story of a row that ends wrong.
#[derive(Clone, Debug)]
pub struct RowVersions {
    /// The name of its table in reports.
    pub table: String,
    /// The columns that are compared.
    pub columns: Vec<Column>,
    /// Those in which it differs from its reference. Empty if that lacks the row.
    pub differing_columns: Vec<String>,
    /// In order. There is at least one.
    pub changes: Vec<Arc<StoreChange>>,
}

impl RowVersions {
    /// Those of the first row of a difference that a run has changed. Only a key tells the versions of a row from others.
    pub(crate) fn of(run: &History, difference: &TableDifference) -> Option<Self> {
        let tables = run.tables.iter().flatten().filter(|table| id_of(table) == difference.id());
        let paths: Vec<_> = tables.map(|table| table.path.as_str()).collect();
        let mut own: Vec<_> = run.changes.iter().collect();
        own.retain(|change| {
            change.store == difference.role && paths.contains(&&*change.collection)
        });
        let changed_row = difference.rows.iter().take(ROWS_TRIED_MAX).find_map(|row| {
            let fields = row.own.as_ref()?;
            let key = key_of(fields);
            let changes =
                own.iter().filter(|change| !key.is_empty() && *change.item.primary_key() == key);
            let changes: Vec<_> = changes.map(|change| Arc::clone(change)).collect();
            (!changes.is_empty()).then_some((row, fields, changes))
        });
        let (row, fields, changes) = changed_row?;
        let columns = fields.iter().map(|(column, _)| column.clone()).collect();
        Some(Self {
            table: difference.name.clone(),
            columns,
            differing_columns: row.columns.clone(),
            changes,
        })
    }

    /// Those of the row that one of a run's changes has written.
    pub(crate) fn around(
        run: &History,
        change: &StoreChange,
        differing_columns: Vec<String>,
    ) -> Option<Self> {
        let is_own =
            |table: &&Table| table.role == change.store && table.path == *change.collection;
        let table = run.tables.iter().flatten().find(is_own)?;
        let mut changes = run.changes.clone();
        changes.retain(|other| other.is_of_same_item(change));
        if change.item.primary_key().is_empty() || changes.is_empty() {
            return None;
        }
        Some(Self {
            table: table.name.clone(),
            columns: table.columns.clone(),
            differing_columns,
            changes,
        })
    }

    /// A version with its compared columns.
    pub fn fields(&self, version: &Version) -> Fields {
        let field =
            |column: &Column| Some((column.clone(), version.get(&column.name)?.first().cloned()));
        self.columns.iter().filter_map(field).collect()
    }
}

/// The primary key of a row.
pub(crate) fn key_of(fields: &Fields) -> Values {
    let keys = fields.iter().filter(|(column, _)| column.is_key);
    keys.map(|(column, value)| (column.name.clone(), value.clone())).collect()
}
