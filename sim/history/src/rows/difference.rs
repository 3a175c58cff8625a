//! The rows in which a run differs from a reference.
//!
//! Tables are multisets of masked rows, so neither their order nor their ids matter. An extra row and a missing one
//! that have the same key, mostly the same values or no other candidate are two versions of one row.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_standin::words;

use super::mask::{MASK, Masked, TableId, TableLayout, id_of};
use super::table::{Column, Row, Table, date_of};
use super::varying::are_near;
use crate::comparison::replace_words;
use crate::text::{has_digit, surplus};

/// Pairing is quadratic, so further rows stay extra or missing.
const PAIRED_ROWS_MAX: usize = 200;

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

pub(super) fn differing_rows(
    own: &[Masked<'_>],
    usual: &[Masked<'_>],
    layout: &TableLayout,
) -> Vec<RowDifference> {
    let mut missing = unmatched(usual, own, |_| false);
    if missing.is_empty() && own.len() == usual.len() {
        return Vec::new();
    }
    let twins = if twins(usual).is_empty() { twins(own) } else { Vec::new() };
    let is_twin = |row: &Masked<'_>| twins.iter().any(|twin| std::ptr::eq(*twin, row.row));
    let extra = unmatched(own, usual, is_twin);
    let known: BTreeSet<_> = usual.iter().map(|row| &row.values).collect();
    let is_only_pair = extra.len() == 1 && missing.len() == 1;
    let mut rows = Vec::new();
    for row in extra {
        let partner = if is_only_pair {
            missing.pop()
        } else if rows.len() < PAIRED_ROWS_MAX {
            take_version(row, &mut missing)
        } else {
            None
        };
        let columns = partner.into_iter().flat_map(|partner| {
            let values = layout.columns().zip(row.values.iter().zip(&partner.values));
            values
                .filter(|(_, (own, usual))| differ(own.as_deref(), usual.as_deref()))
                .map(|(name, _)| name.clone())
        });
        rows.push(RowDifference {
            own: Some(fields(row)),
            usual: partner.map(fields),
            columns: columns.collect(),
            is_copy: partner.is_none() && known.contains(&row.values),
            has_twin: is_twin(row),
            equals_other: known.contains(&row.values),
            values: row.values.clone(),
            documents: BTreeMap::new(),
        });
    }
    rows.retain(|row| row.usual.is_none() || !row.columns.is_empty());
    for row in &mut rows {
        for name in &row.columns {
            if let [Some(own), Some(usual)] =
                row.values_of(name).map(|value| layout.document(name, value?))
            {
                row.documents.insert(name.clone(), [own, usual]);
            }
        }
    }
    rows.extend(missing.into_iter().map(|row| RowDifference {
        own: None,
        usual: Some(fields(row)),
        columns: Vec::new(),
        is_copy: false,
        has_twin: false,
        equals_other: false,
        values: row.values.clone(),
        documents: BTreeMap::new(),
    }));
    rows
}

fn differ(own: Option<&str>, usual: Option<&str>) -> bool {
    match own.and_then(date_of).zip(usual.and_then(date_of)) {
        Some((own, usual)) => !are_near(own, usual),
        None => own != usual,
    }
}

/// The rows that are left once each of `others` has taken an equal one. A row that is also equal before masking
/// is taken first, so that a report shows the right ids.
fn unmatched<'a, 'b>(
    rows: &'a [Masked<'b>],
    others: &'a [Masked<'_>],
    is_twin: impl Fn(&Masked<'_>) -> bool,
) -> Vec<&'a Masked<'b>> {
    let keyed: BTreeSet<_> = others.iter().map(|other| (key(other), &other.values)).collect();
    let mut left: Vec<_> = rows.iter().collect();
    left.sort_by_cached_key(|row| (is_twin(row), !keyed.contains(&(key(row), &row.values))));
    surplus(left, others.iter().map(|other| &other.values), |row| &row.values)
}

/// The rows that repeat an earlier one, also in the ids that are otherwise not compared.
fn twins<'a>(rows: &[Masked<'a>]) -> Vec<&'a Row> {
    let mut seen = BTreeSet::new();
    let mut twins = Vec::new();
    for Masked { table, row, values } in rows {
        let links = table
            .columns
            .iter()
            .zip(*row)
            .filter(|(column, _)| !column.is_serial && column.may_refer());
        let ids: Vec<_> = links.filter_map(|(_, id)| id.as_ref()).collect();
        if !ids.is_empty() && !seen.insert((values, ids)) {
            twins.push(*row);
        }
    }
    twins
}

fn key<'a>(row: &Masked<'a>) -> Vec<&'a Option<String>> {
    let values = row.table.columns.iter().zip(row.row);
    values.filter(|(column, _)| column.is_key).map(|(_, value)| value).collect()
}

/// Removes the candidate that is most probably another version of a row.
fn take_version<'a, 'b>(
    row: &Masked<'_>,
    candidates: &mut Vec<&'a Masked<'b>>,
) -> Option<&'a Masked<'b>> {
    let scores =
        candidates.iter().take(PAIRED_ROWS_MAX).enumerate().filter_map(|(place, other)| {
            let equal =
                row.values.iter().zip(&other.values).filter(|(own, other)| own == other).count();
            let has_key = !key(row).is_empty() && key(row) == key(other);
            let pairs = row.values.iter().zip(&other.values);
            let pairs = pairs.filter_map(|(own, other)| own.as_ref().zip(other.as_ref()));
            // A gap in a sequence moves each later number up.
            let grown =
                pairs.filter(|(own, other)| own != other && has_grown_by(own, other, usize::MAX));
            let score = (equal, has_key, grown.count());
            (has_key || 2 * equal >= row.values.len()).then_some((score, place))
        });
    let (_, place) = scores.max()?;
    Some(candidates.remove(place))
}

/// Whether two values differ only in numbers that have grown by at most `steps_max`, as those of attempts do.
pub(crate) fn has_grown_by(own: &str, usual: &str, steps_max: usize) -> bool {
    let is_step = |(own, usual): (&str, &str)| {
        let numbers = own.parse::<usize>().ok().zip(usual.parse::<usize>().ok());
        own == usual
            || numbers
                .and_then(|(own, usual)| own.checked_sub(usual))
                .is_some_and(|steps| steps <= steps_max)
    };
    // A sign or a decimal point suggests an amount.
    !own.starts_with('-')
        && !own.contains('.')
        && date_of(own).is_none()
        && replace_words(own, has_digit) == replace_words(usual, has_digit)
        && words::tokens(own).zip(words::tokens(usual)).all(is_step)
}

fn fields(row: &Masked<'_>) -> Fields {
    row.table.columns.iter().cloned().zip(row.row.iter().cloned()).collect()
}
