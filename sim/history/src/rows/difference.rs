//! The rows in which a run differs from a reference, as the rules and the reports see them.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::table::{Column, Row, Table, TableId, id_of};
use crate::diff::entry::MASK;

/// The columns of a row, each with its value as it was read.
pub type Fields = Vec<(Column, Option<String>)>;

/// The value of a column, unless it is `NULL` or the row lacks it.
fn value_in<'a>(fields: &'a Fields, name: &str) -> Option<&'a str> {
    fields.iter().find(|(column, _)| column.name == name)?.1.as_deref()
}

/// Whether a column is named like an id, and so may have that of something which is not in any table.
fn may_have_id_in(fields: &Fields, name: &str) -> bool {
    fields.iter().any(|(column, _)| column.name == name && column.may_refer())
}

/// One row that differs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RowDifference {
    /// The row in the run. `None` if it is missing.
    pub own: Option<Fields>,
    /// The row in the reference. `None` if it is extra.
    pub usual: Option<Fields>,
    /// The columns that differ, if both have it.
    pub columns: Vec<String>,
    /// Whether it is extra, and equal to a row of the reference.
    pub is_copy: bool,
    /// Whether another row of the run also has its ids, and no two of the reference have the same.
    pub(crate) has_twin: bool,
    /// Whether `own` equals another row of the reference than `usual`.
    pub(crate) equals_other: bool,
    /// The compared values of `own`, or else of `usual`.
    pub(crate) values: Row,
    pub(crate) documents: BTreeMap<String, [String; 2]>,
}

impl RowDifference {
    /// Two versions of a row, of the run and of the reference, that differ in one column.
    pub(crate) fn in_column(tables: [&Table; 2], [own, usual]: [&Row; 2], column: &str) -> Self {
        let fields =
            |table: &Table, row: &Row| table.columns.iter().cloned().zip(row.clone()).collect();
        Self {
            own: Some(fields(tables[0], own)),
            usual: Some(fields(tables[1], usual)),
            columns: vec![column.into()],
            is_copy: false,
            has_twin: false,
            equals_other: false,
            values: own.clone(),
            documents: BTreeMap::new(),
        }
    }

    /// The values in which the run's row differs, unless they are `NULL`. All those of an extra row do.
    pub fn differing_fields(&self) -> impl Iterator<Item = (&Column, &str)> {
        let fields = self.own.iter().flatten();
        let differing = fields
            .filter(|(column, _)| self.usual.is_none() || self.columns.contains(&column.name));
        differing.filter_map(|(column, value)| Some((column, value.as_deref()?)))
    }

    /// Its two versions as unrelated rows: a copy that is extra, and one that is missing.
    pub(crate) fn apart(self) -> [Self; 2] {
        let unpaired = Self { columns: Vec::new(), documents: BTreeMap::new(), ..self };
        let values = unpaired.usual.iter().flatten().map(|(_, value)| value.clone()).collect();
        let missing = Self { own: None, has_twin: false, values, ..unpaired.clone() };
        [Self { usual: None, is_copy: true, ..unpaired }, missing]
    }

    /// Whether a column has a number in both runs.
    pub(crate) fn differs_in_number(&self, name: &str) -> bool {
        let is_number =
            |value: Option<&str>| value.is_some_and(|value| value.parse::<f64>().is_ok());
        self.values_of(name).into_iter().all(is_number)
    }

    /// Whether a column of the run's row may have an id.
    pub(crate) fn may_have_id_in(&self, name: &str) -> bool {
        self.own.as_ref().is_some_and(|fields| may_have_id_in(fields, name))
    }

    /// The value of a column in the run and in the reference.
    pub fn values_of(&self, name: &str) -> [Option<&str>; 2] {
        [&self.own, &self.usual].map(|fields| value_in(fields.as_ref()?, name))
    }

    /// Those values without their varying leaves, if they are JSON documents that have some and still differ.
    pub fn documents_of(&self, name: &str) -> Option<[Option<&str>; 2]> {
        Some(self.documents.get(name)?.each_ref().map(|text| Some(text.as_str())))
    }

    /// Whether any compared value says more than that it is present, or that some replica wrote it. The ids of a
    /// twin do.
    pub(crate) fn has_content(&self) -> bool {
        self.has_twin
            || self.values.iter().flatten().any(|value| value != MASK && !value.ends_with("-N"))
    }
}

/// The rows of one table that differ.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TableDifference {
    /// The role of the host that has it.
    pub role: Arc<str>,
    /// See [`Table::path`]. Generated parts are masked.
    pub path: String,
    /// See [`Table::name`].
    pub name: String,
    /// The rows.
    pub rows: Vec<RowDifference>,
}

impl TableDifference {
    pub(crate) fn of(table: &Table, rows: Vec<RowDifference>) -> Option<Self> {
        let (role, path) = id_of(table);
        (!rows.is_empty()).then(|| Self { role, path, name: table.name.clone(), rows })
    }

    /// Its identity in any run.
    pub fn id(&self) -> TableId {
        (Arc::clone(&self.role), self.path.clone())
    }
}
