//! The tables and links on which a workload's fault-free runs agree, and the comparison of two runs by those.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::difference::{TableDifference, differing_rows};
use super::links::{self, Link};
use super::mask::{Noise, TableId, TableLayout, id_of};
use super::movable::Numbers;
use super::racing::Racing;
use super::table::Table;
use crate::history::History;
use crate::text::group;

/// The tables that fault-free runs have.
#[derive(Clone, Default, Debug)]
pub(crate) struct Layout {
    pub(crate) compared: BTreeMap<TableId, TableLayout>,
    racing: BTreeMap<TableId, Racing>,
    links: Vec<Link>,
}

impl Layout {
    pub(crate) fn learn(runs: &[Arc<History>]) -> Self {
        let read: Vec<_> = runs.iter().filter_map(|run| tables_by_id(run)).collect();
        // One run does not show what varies.
        if read.len() < 2 {
            return Self::default();
        }
        let issued = issued_ids(runs.iter().map(|run| &**run));
        let noise = Noise { replicas: &runs[0].replicas, has_shifted_ids: false, issued: &issued };
        let ids: BTreeSet<_> = read.iter().flat_map(BTreeMap::keys).collect();
        let first = runs.iter().find(|run| run.tables.is_some());
        let (keys, sent) = first.map_or_default(|run| (run.keys(), run.sent_words()));
        let mut layout = Self::default();
        for id in ids {
            let tables: Option<Vec<_>> = read.iter().map(|run| run.get(id).cloned()).collect();
            let Some(tables) = tables else { continue };
            if let Some(table) = TableLayout::learn(&tables, &keys, noise) {
                layout.compared.insert(id.clone(), table);
            } else if let Some((table, racing)) = Racing::learn(&tables, &keys, &sent, noise) {
                layout.compared.insert(id.clone(), table);
                layout.racing.insert(id.clone(), racing);
            }
        }
        layout.links = links::learn(&layout.fixed_parts(), &read, noise);
        layout
    }

    pub(crate) fn movable_columns(&self, table: &TableId) -> &[String] {
        self.racing.get(table).map_or(&[], |racing| &racing.movable)
    }

    pub(crate) fn omits_rows(&self, table: &TableId) -> bool {
        self.racing.get(table).is_some_and(|racing| racing.steady.is_some())
    }

    /// The tables and columns that no order of the clients changes. Links are compared by those.
    fn fixed_parts(&self) -> BTreeMap<TableId, TableLayout> {
        let whole = self.compared.iter().filter(|(id, _)| !self.omits_rows(id));
        whole.map(|(id, table)| (id.clone(), table.without(self.movable_columns(id)))).collect()
    }

    /// Leaves out what varies among further runs, which have other rows than those that it was learned from.
    pub(crate) fn narrow(&mut self, runs: &[Arc<History>]) {
        let learned = Self::learn(runs);
        self.links.retain(|link| learned.links.contains(link));
        self.compared.retain(|id, table| {
            let Some(other) = learned.compared.get(id) else { return false };
            table.narrow(other);
            !learned.omits_rows(id)
        });
        for (id, other) in learned.racing {
            self.racing.entry(id).or_default().movable.extend(other.movable);
        }
    }
}

/// The replicas of each table of a run, if its rows were read.
fn tables_by_id(run: &History) -> Option<BTreeMap<TableId, Vec<&Table>>> {
    Some(group(run.tables.as_ref()?, |table| id_of(table)))
}

/// The compared tables that differ. `None` unless as much was read of both runs.
pub(crate) fn differences(
    run: &History,
    reference: &History,
    layout: &Layout,
) -> Option<Vec<TableDifference>> {
    let own = tables_by_id(run)?;
    let usual = tables_by_id(reference)?;
    let has_shifted_ids = serial_ids(&own) != serial_ids(&usual);
    let issued = issued_ids([run, reference]);
    let noise = Noise { replicas: &run.replicas, has_shifted_ids, issued: &issued };
    let mut differences = Vec::new();
    let serials = if layout.racing.is_empty() { Vec::new() } else { serial_numbers(&own, &usual) };
    for (id, table) in &layout.compared {
        // A reference with fewer requests may never create the table.
        let Some(usual) = usual.get(id) else { continue };
        let own = own.get(id).map_or(&[][..], Vec::as_slice);
        if own.iter().any(|table| table.extent != usual[0].extent) {
            return None;
        }
        let compare = |own: &[&Table], usual: &[&Table]| {
            differing_rows(&table.mask(own, noise), &table.mask(usual, noise), table)
        };
        let rows = if let Some(racing) = layout.racing.get(id) {
            let [own, usual] = racing.reconcile([own, usual], table, &serials, noise);
            compare(&Vec::from_iter(&own), &Vec::from_iter(&usual))
        } else {
            compare(own, usual)
        };
        differences.extend(TableDifference::of(usual[0], rows));
    }
    let fixed = layout.fixed_parts();
    for link in &layout.links {
        // A row is named by its values, so a difference in those would be reported twice.
        if differences.iter().any(|table| link.joins(&table.id())) {
            continue;
        }
        let sides = [&own, &usual].map(|tables| link.rows(tables, &fixed, noise));
        if let [Some(own_rows), Some(usual_rows)] = sides {
            let rows = differing_rows(&own_rows, &usual_rows, &fixed[&link.child]);
            differences.extend(TableDifference::of(usual[&link.child][0], rows));
        }
    }
    Some(differences)
}

/// The [steady rows](super::steady) of a reference that a run lacks. They are not among its [`differences`], because
/// an order that no reference shows may lack them too.
pub(crate) fn absent_rows(
    run: &History,
    reference: &History,
    layout: &Layout,
) -> Vec<TableDifference> {
    let issued = issued_ids([run, reference]);
    let noise = Noise { replicas: &run.replicas, has_shifted_ids: false, issued: &issued };
    let tables = layout.racing.iter().filter_map(|(id, racing)| {
        let steady = racing.steady.as_ref()?;
        let table = layout.compared.get(id)?;
        let own = tables_by_id(run)?.remove(id).unwrap_or_default();
        let usual = tables_by_id(reference)?.remove(id)?;
        let absent = steady.absent_from(&own).select(&usual);
        let rows = differing_rows(&[], &table.mask(&Vec::from_iter(&absent), noise), table);
        TableDifference::of(usual[0], rows)
    });
    tables.collect()
}

/// The numbers in each serial column.
fn serial_numbers(
    own: &BTreeMap<TableId, Vec<&Table>>,
    usual: &BTreeMap<TableId, Vec<&Table>>,
) -> Vec<Numbers> {
    let mut serials = Vec::new();
    for (id, own) in own {
        let Some(usual) = usual.get(id) else { continue };
        for column in own[0].columns.iter().filter(|column| column.is_serial) {
            serials.push([own, usual].map(|replicas| {
                let values = replicas.iter().flat_map(|table| table.values_of(&column.name));
                let mut numbers: Vec<_> = values.filter_map(|value| value.parse().ok()).collect();
                numbers.sort_unstable();
                numbers
            }));
        }
    }
    serials
}

fn serial_ids<'a>(
    all: &BTreeMap<TableId, Vec<&'a Table>>,
) -> BTreeSet<(&'a str, &'a Option<String>)> {
    let mut ids = BTreeSet::new();
    for table in all.values().flatten() {
        for row in &table.rows {
            let serials = table.columns.iter().zip(row).filter(|(column, _)| column.is_serial);
            ids.extend(serials.map(|(_, value)| (table.name.as_str(), value)));
        }
    }
    ids
}

pub(crate) fn issued_ids<'a>(runs: impl IntoIterator<Item = &'a History>) -> BTreeSet<u32> {
    runs.into_iter().flat_map(|run| &run.writes).filter_map(|write| write.write.issued).collect()
}
