//! The rows of the [comparison](crate::diff) that may be direct evidence.
//!
//! Those are in tables on whose rows the fault-free runs agree. A column counts by its value only if they agree on that
//! too, and otherwise by whether it is `NULL`. Any finer difference is left to the [outcomes](crate::outcome).

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use super::difference::{Fields, RowDifference, TableDifference};
use super::table::{Row, Table, TableId, date_of};
use crate::comparison::{is_generated, replace_words};
use crate::diff::compared::{Compared, Diff};
use crate::diff::entry::{Entry, MASK, at_or_below};
use crate::diff::items::CollectionKey;
use crate::diff::layout::Layout;
use crate::diff::pairing::{Pair, Pairing};
use crate::diff::precision::Precision;
use crate::diff::quotes::Quotes;
use crate::diff::usual::Usual;
use crate::history::History;
use crate::snapshot::outer_field;
use crate::state::leaves::pattern;
use crate::text::group;

/// The length of a date without a time of day.
const DATE_BYTES: usize = 10;

/// The tables that differ. `None` unless as much was read of both runs.
pub(crate) fn differences(
    run: &History,
    reference: &History,
    layout: &Layout,
) -> Option<Vec<TableDifference>> {
    let diff = Diff::new(run, reference, layout, Quotes::Possible);
    for id in layout.fixed_tables() {
        if let [own, [(_, usual), ..]] = diff.replicas(id)
            && own.iter().any(|(_, table)| table.extent != usual.extent)
        {
            return None;
        }
    }
    // A reference with fewer requests may never create the table.
    let is_wanted = |id: &TableId| layout.is_fixed(id) && !diff.replicas(id)[1].is_empty();
    let tables = [run.tables.as_ref()?, reference.tables.as_ref()?].map(|all| &all[..]);
    let mut differences = Vec::new();
    for mut compared in diff.tables(is_wanted)? {
        compared.retain_shared_names();
        let CollectionKey::Table(id) = &compared.key else { continue };
        let rows = Rows { tables, compared: &compared }.differing();
        differences.extend(TableDifference::of(diff.replicas(id)[1][0].1, rows));
    }
    Some(differences)
}

/// The columns and leaves of a table whose values vary among fault-free runs, apart from ids.
pub(crate) fn varying_fields(usual: &Usual) -> impl Iterator<Item = &str> {
    usual
        .precisions()
        .filter(|(_, precision)| !is_exact(precision))
        .map(|(field, _)| field.as_str())
}

/// Those that are whole columns, and no documents with leaves of their own.
pub(crate) fn varying_columns(usual: &Usual) -> impl Iterator<Item = &str> {
    varying_fields(usual).filter(|field| outer_field(field) == *field && !has_leaves(usual, field))
}

fn is_exact(precision: &Precision) -> bool {
    precision.is_exact() || *precision == Precision::Id
}

fn has_leaves(usual: &Usual, column: &str) -> bool {
    let mut fields = usual.precisions_from(column);
    fields.any(|(field, _)| field[column.len()..].starts_with('.'))
}

/// One table in a run and in its reference.
struct Rows<'a> {
    tables: [&'a [Table]; 2],
    compared: &'a Compared,
}

/// The index of the run among the sides of a comparison, and that of its reference.
const OWN: usize = 0;
const USUAL: usize = 1;

impl Rows<'_> {
    fn differing(&self) -> Vec<RowDifference> {
        let Pairing { mut pairs, mut extra, mut missing } = self.compared.pairing();
        pairs.retain(|pair| !self.columns(*pair).is_empty());
        if pairs.len() > 1 || !extra.is_empty() || !missing.is_empty() {
            for Pair { own, usual } in pairs.extract_if(.., |pair| !self.is_one_row(*pair)) {
                extra.push(own);
                missing.push(usual);
            }
        }
        let known: BTreeSet<_> =
            self.compared.usual.iter().map(|entry| self.values(USUAL, entry)).collect();
        let mut twins = group(self.twins(), |entry| &entry.fields);
        let mut rows = Vec::new();
        let unpaired = extra.into_iter().map(|own| (own, None));
        for (own, usual) in pairs.iter().map(|pair| (pair.own, Some(pair.usual))).chain(unpaired) {
            // Equal rows cancel in any order, but the twin is the one that is too many.
            let twin = twins.get_mut(&own.fields).and_then(Vec::pop);
            let own = twin.unwrap_or(own);
            let is_known = known.contains(&self.values(OWN, own));
            let columns = usual.map_or_default(|usual| self.columns(Pair { own, usual }));
            rows.push(RowDifference {
                own: Some(self.fields(OWN, own)),
                usual: usual.map(|usual| self.fields(USUAL, usual)),
                documents: usual
                    .map_or_default(|usual| self.documents(Pair { own, usual }, &columns)),
                columns,
                is_copy: usual.is_none() && is_known,
                has_twin: twin.is_some(),
                equals_other: usual.is_some() && is_known,
                values: self.content(OWN, own),
            });
        }
        rows.extend(missing.into_iter().map(|usual| RowDifference {
            own: None,
            usual: Some(self.fields(USUAL, usual)),
            columns: Vec::new(),
            is_copy: false,
            has_twin: false,
            equals_other: false,
            values: self.content(USUAL, usual),
            documents: BTreeMap::new(),
        }));
        rows
    }

    fn row(&self, side: usize, entry: &Entry) -> (&Table, &Row) {
        let [table, row] = entry.item.row.expect("the items of a table are rows");
        let table = &self.tables[side][table];
        (table, &table.rows[row])
    }

    /// A reference's row has the values of movable columns that have moved to it.
    fn fields(&self, side: usize, entry: &Entry) -> Fields {
        let (table, row) = self.row(side, entry);
        let fields = table.columns.iter().zip(row).map(|(column, value)| {
            let has_moved = side == USUAL && self.compared.learned.movable.contains(&column.name);
            let moved = entry.cells(&column.name).first().map(|cell| cell.read.text.clone());
            (column.clone(), if has_moved { moved } else { value.clone() })
        });
        fields.collect()
    }

    /// What counts of a column.
    fn value(&self, entry: &Entry, column: &str) -> Option<String> {
        let cell = entry.cells(column).first()?;
        if self.compared.learned.precision(column).is_none_or(is_exact) {
            return Some(cell.masked.clone());
        }
        let document = self.document(entry, column);
        Some(document.map_or(MASK.into(), |text| replace_words(&text, is_generated)))
    }

    fn values(&self, side: usize, entry: &Entry) -> Row {
        self.row(side, entry).0.columns.iter().map(|one| self.value(entry, &one.name)).collect()
    }

    /// The values that say what a row is about. A time does not, but a plain date may.
    fn content(&self, side: usize, entry: &Entry) -> Row {
        let values = self.row(side, entry).0.columns.iter().map(|column| {
            let cell = entry.cells(&column.name).first()?;
            if cell.read.text.len() == DATE_BYTES && date_of(&cell.read.text).is_some() {
                Some(cell.read.text.clone())
            } else if cell.is_time() {
                Some(MASK.into())
            } else {
                self.value(entry, &column.name)
            }
        });
        values.collect()
    }

    fn columns(&self, pair: Pair<'_>) -> Vec<String> {
        let differing: BTreeSet<_> = pair.fields().map(|field| outer_field(field)).collect();
        let names = self.row(OWN, pair.own).0.columns.iter().map(|column| &column.name);
        let columns = names.filter(|name| {
            differing.contains(outer_field(name))
                && self.value(pair.own, name) != self.value(pair.usual, name)
        });
        columns.cloned().collect()
    }

    /// Whether two rows have the same key, or mostly the same values.
    fn is_one_row(&self, pair: Pair<'_>) -> bool {
        let columns = &self.row(OWN, pair.own).0.columns;
        columns.iter().any(|column| column.is_key) && pair.own.item.key == pair.usual.item.key
            || 2 * self.columns(pair).len() <= columns.len()
    }

    fn documents(&self, pair: Pair<'_>, columns: &[String]) -> BTreeMap<String, [String; 2]> {
        let documents = columns.iter().filter_map(|column| {
            let sides = [self.document(pair.own, column)?, self.document(pair.usual, column)?];
            Some((column.clone(), sides))
        });
        documents.collect()
    }

    /// A JSON object without the leaves that vary. `None` if its column has none.
    fn document(&self, entry: &Entry, column: &str) -> Option<String> {
        let learned = &self.compared.learned;
        if learned.precision(column).is_none_or(is_exact) || !has_leaves(learned, column) {
            return None;
        }
        let text = &entry.cells(column).first()?.read.text;
        let Ok(mut document) = serde_json::from_str(text) else { return Some(text.clone()) };
        mask_leaves(&mut document, column, entry, learned);
        document.sort_all_objects();
        Some(document.to_string())
    }

    /// The run's rows that repeat an earlier one, also in the ids that are otherwise not compared. Empty if the reference
    /// has such rows too.
    fn twins(&self) -> Vec<&Entry> {
        let [own, usual] =
            [(OWN, &self.compared.own), (USUAL, &self.compared.usual)].map(|(side, entries)| {
                let mut seen = BTreeSet::new();
                let twins = entries.iter().filter(|entry| {
                    let (table, row) = self.row(side, entry);
                    let cells = table.columns.iter().zip(row);
                    let links = cells.filter(|(column, _)| !column.is_serial && column.may_refer());
                    let ids: Vec<_> = links.filter_map(|(_, id)| id.as_ref()).collect();
                    !ids.is_empty() && !seen.insert((self.values(side, entry), ids))
                });
                twins.collect::<Vec<_>>()
            });
        if usual.is_empty() { own } else { Vec::new() }
    }
}

/// An array counts as one leaf, in any order. A field that is not compared at all may have a random name, and is removed.
fn mask_leaves(value: &mut Json, path: &str, entry: &Entry, usual: &Usual) {
    match value {
        Json::Object(fields) => fields.retain(|name, field| {
            let path = format!("{path}.{}", pattern(name));
            mask_leaves(field, &path, entry, usual);
            at_or_below(&entry.fields, &path).next().is_some()
        }),
        _ if usual.precisions_from(path).any(|(_, precision)| !is_exact(precision)) => {
            *value = MASK.into();
        }
        Json::Array(items) => items.sort_by_cached_key(ToString::to_string),
        _ => {}
    }
}
