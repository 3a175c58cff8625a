//! The tables and links on which a workload's fault-free runs agree, and the comparison of two runs by those.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::difference::{TableDifference, differing_rows};
use super::links::{self, Link};
use super::mask::{Noise, TableId, TableLayout, id_of};
use super::table::Table;
use crate::history::History;
use crate::text::group;

/// The tables that fault-free runs have.
#[derive(Clone, Default, Debug)]
pub(crate) struct Layout {
    pub(crate) compared: BTreeMap<TableId, TableLayout>,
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
        let keys = runs.iter().find(|run| run.tables.is_some()).map(|run| run.keys());
        let keys = keys.unwrap_or_default();
        let layouts = ids.into_iter().filter_map(|id| {
            let tables: Option<Vec<_>> = read.iter().map(|run| run.get(id).cloned()).collect();
            Some((id.clone(), TableLayout::learn(&tables?, &keys, noise)?))
        });
        let compared = layouts.collect();
        Self { links: links::learn(&compared, &read, noise), compared }
    }

    /// Leaves out what varies among further runs, which have other rows than those that it was learned from.
    pub(crate) fn narrow(&mut self, runs: &[Arc<History>]) {
        let learned = Self::learn(runs);
        self.links.retain(|link| learned.links.contains(link));
        self.compared.retain(|id, table| {
            let Some(other) = learned.compared.get(id) else { return false };
            table.narrow(other);
            true
        });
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
    for (id, layout) in &layout.compared {
        // A reference with fewer requests may never create the table.
        let Some(usual) = usual.get(id) else { continue };
        let own = own.get(id).map_or(&[][..], Vec::as_slice);
        if own.iter().any(|table| table.extent != usual[0].extent) {
            return None;
        }
        let usual_rows = layout.mask(usual, noise);
        let rows = differing_rows(&layout.mask(own, noise), &usual_rows, layout);
        differences.extend(TableDifference::of(usual[0], rows));
    }
    for link in &layout.links {
        // A row is named by its values, so a difference in those would be reported twice.
        if differences.iter().any(|table| link.joins(&table.id())) {
            continue;
        }
        let sides = [&own, &usual].map(|tables| link.rows(tables, &layout.compared, noise));
        if let [Some(own_rows), Some(usual_rows)] = sides {
            let rows = differing_rows(&own_rows, &usual_rows, &layout.compared[&link.child]);
            differences.extend(TableDifference::of(usual[&link.child][0], rows));
        }
    }
    Some(differences)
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

fn issued_ids<'a>(runs: impl IntoIterator<Item = &'a History>) -> BTreeSet<u32> {
    runs.into_iter().flat_map(|run| &run.writes).filter_map(|write| write.write.issued).collect()
}
