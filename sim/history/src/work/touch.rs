//! The rows that a statement has touched.
//!
//! The store's own changes name them. For a read, a table without a key and a server without a stream, a value of the key
//! names its row, even if that is deleted later. Otherwise the statement's values are looked up in
//! the rows at the end, in the columns that no write updates. The rows that have the most of them are the touched ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_wire::{Cell, Cells, Change};

use super::ids::{self, ID_CHARS_MIN};
use crate::changes::change::StoreChange;
use crate::rows::table::{Column, Row, Table};
use crate::rows::write::RowWrite;
use crate::text::Words;

/// A row within one run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct RowId {
    /// The index of its table.
    pub(super) table: usize,
    /// The values of its key, or all of them if it has none.
    key: Row,
}

impl RowId {
    pub(crate) fn of(index: usize, table: &Table, row: &Row) -> Self {
        let has_key = table.columns.iter().any(|column| column.is_key);
        let fields = table.columns.iter().zip(row).filter(|(column, _)| column.is_key || !has_key);
        Self { table: index, key: fields.map(|(_, value)| value.clone()).collect() }
    }

    /// The words by which a message may name it, such as `order 2`.
    pub(super) fn ids(&self, tables: &[Table]) -> Words {
        let [Some(key)] = &self.key[..] else { return Words::new() };
        let name = &tables[self.table].name;
        &ids::of(&format!("{name} {key}")) - &ids::of(name)
    }
}

/// The rows of one table, by the values that never change.
pub(super) struct TableIndex<'a> {
    index: usize,
    table: &'a Table,
    /// The indices of the rows that have each value, each with its column.
    places: BTreeMap<&'a str, Vec<(usize, &'a Column)>>,
    rows: BTreeMap<RowId, &'a Row>,
}

impl<'a> TableIndex<'a> {
    pub(super) fn new(index: usize, table: &'a Table, writes: &[RowWrite]) -> Self {
        let own: Vec<_> =
            writes.iter().filter(|write| write.goes_to(&table.role, &table.path)).collect();
        let mut places = BTreeMap::<_, Vec<_>>::new();
        for (place, column) in table.columns.iter().enumerate() {
            if !column.is_key && own.iter().any(|write| write.assigns(&column.name)) {
                continue;
            }
            for (row, values) in table.rows.iter().enumerate() {
                if let Some(Some(value)) = values.get(place) {
                    places.entry(value.as_str()).or_default().push((row, column));
                }
            }
        }
        let rows = table.rows.iter().map(|row| (RowId::of(index, table, row), row)).collect();
        Self { index, table, places, rows }
    }

    /// The rows of some changes to this table. Empty if it has no key.
    pub(super) fn changed(&self, changes: &[Arc<StoreChange>]) -> BTreeSet<RowId> {
        let row = |change: &Arc<StoreChange>| {
            let keys = self.table.columns.iter().filter(|column| column.is_key);
            let key: Row = keys
                .map(|column| change.item.primary_key().get(&column.name).cloned())
                .collect::<Option<_>>()?;
            (!key.is_empty()).then_some(RowId { table: self.index, key })
        };
        changes.iter().filter_map(row).collect()
    }

    /// The rows that a statement has returned or, if there are none, those that it has written. Empty if they are not known.
    pub(super) fn touched(&self, cells: &Cells, change: Change) -> BTreeSet<RowId> {
        let returned = cells.returned.iter().flat_map(|row| self.find(row, change == Change::Add));
        let mut rows: BTreeSet<_> = returned.collect();
        if change == Change::Add && rows.len() < cells.written.len() {
            rows.extend(cells.written.iter().flat_map(|row| self.find(row, false)));
        }
        if rows.is_empty() {
            rows.extend(self.by_key(&cells.conditions));
        }
        if rows.is_empty() && change != Change::Read {
            rows.extend(self.find(&cells.conditions, false));
        }
        rows
    }

    /// If the cells `are_generated` by an insertion, one without a name is the row's serial number.
    fn find(&self, cells: &[Cell], are_generated: bool) -> Vec<RowId> {
        if let ([Cell { column: None, value, .. }], true) = (cells, are_generated) {
            return vec![RowId { table: self.index, key: vec![Some(value.clone())] }];
        }
        let keyed = self.by_key(cells);
        if !keyed.is_empty() {
            return keyed;
        }
        // For each row, the numbers of named and of other cells that it has.
        let mut scores = BTreeMap::<usize, [usize; 2]>::new();
        for cell in cells {
            for (row, column) in self.places.get(&*cell.value).into_iter().flatten() {
                if is_in(cell, column) {
                    scores.entry(*row).or_default()[0] += 1;
                } else if cell.column.is_none()
                    && (!column.is_serial || cell.value.len() >= ID_CHARS_MIN)
                {
                    scores.entry(*row).or_default()[1] += 1;
                }
            }
        }
        let best = scores.values().max();
        let rows = scores.iter().filter(|(_, score)| Some(*score) == best);
        rows.map(|(row, _)| RowId::of(self.index, self.table, &self.table.rows[*row])).collect()
    }

    fn by_key(&self, cells: &[Cell]) -> Vec<RowId> {
        let keys: Vec<_> = self.table.columns.iter().filter(|column| column.is_key).collect();
        let [key] = keys[..] else { return Vec::new() };
        let values = cells.iter().filter(|cell| is_in(cell, key));
        values
            .map(|cell| RowId { table: self.index, key: vec![Some(cell.value.clone())] })
            .collect()
    }

    fn fields(&self, row: &RowId) -> impl Iterator<Item = (&'a Column, &'a str)> {
        let values = self.rows.get(row).copied().into_iter().flatten();
        let fields = self.table.columns.iter().zip(values);
        fields.filter_map(|(column, value)| Some((column, value.as_deref()?)))
    }

    /// The ids in the unchanging values of a row.
    pub(super) fn ids(&self, row: &RowId) -> Words {
        let fixed = self.fields(row).filter(|(_, value)| self.places.contains_key(value));
        fixed.flat_map(|(column, value)| ids::of(&format!("{} {value}", column.name))).collect()
    }

    /// Each column by which a row refers to another, with its value. A part of a compound key does that too.
    pub(super) fn parents(&self, row: &RowId) -> Words {
        let links = self
            .fields(row)
            .filter(|(column, _)| !column.is_serial && (column.may_refer() || column.is_key));
        links.map(|(column, id)| format!("{}={id}", column.name)).collect()
    }
}

fn is_in(cell: &Cell, column: &Column) -> bool {
    cell.column.as_ref().is_some_and(|name| name.eq_ignore_ascii_case(&column.name))
}
