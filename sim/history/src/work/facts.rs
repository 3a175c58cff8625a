//! What each act says about itself: its ids, its rows and its place on its thread.

use std::collections::{BTreeMap, BTreeSet};

use holdover_wire::{Cells, Change};

use super::ids;
use super::touch::{RowId, TableIndex};
use crate::cause::Rhythm;
use crate::history::History;
use crate::rows::table::{Table, names_table};
use crate::text::{Words, text_of};

pub(super) struct ActFacts {
    pub(super) ids: Words,
    /// The rows that it has written or returned, as far as they are known.
    pub(super) rows: BTreeSet<RowId>,
    pub(super) change: Change,
    pub(super) rhythm: Rhythm,
    pub(super) is_vain_poll: bool,
    /// Whether its response has several rows.
    pub(super) is_list: bool,
    /// The time of its response. A blocking read may return a job that was requested after it began.
    pub(super) end_ns: u64,
}

impl ActFacts {
    pub(super) fn only_row(&self) -> Option<&RowId> {
        if self.rows.len() == 1 { self.rows.first() } else { None }
    }
}

/// The acts of one thread from a claim or a vain poll to the next, with those of the servers that they call.
pub(super) struct Stretch {
    /// Whether it starts with the claim of one job, and so is an attempt at that.
    pub(super) has_claim: bool,
    pub(super) acts: Vec<usize>,
}

pub(super) struct Facts<'a> {
    pub(super) acts: Vec<ActFacts>,
    tables: &'a [Table],
    indices: BTreeMap<usize, TableIndex<'a>>,
}

impl<'a> Facts<'a> {
    pub(super) fn of(history: &'a History) -> Self {
        let History { operations, row_writes, .. } = history;
        let tables = history.tables.as_deref().unwrap_or_default();
        let mut all = Self { acts: Vec::new(), tables, indices: BTreeMap::new() };
        let steps = history.steps();
        let decoded = history.cells();
        let mut polls = BTreeSet::new();
        for (index, act) in history.acts().iter().enumerate() {
            let step = steps.get(index);
            let is_idle = step.is_some_and(|step| step.is_idle);
            let rhythm = step.map_or(Rhythm::Occasional, |step| step.rhythm);
            let mut facts = ActFacts {
                ids: Words::new(),
                rows: BTreeSet::new(),
                change: Change::Unknown,
                rhythm,
                is_vain_poll: rhythm == Rhythm::Periodic && is_idle,
                is_list: false,
                end_ns: step.map_or(act.at_ns, |step| step.end_ns()),
            };
            // Most acts of a long run are vain polls, which all say the same.
            if facts.is_vain_poll
                && !polls.insert((act.site, operations[index].delivery.connection))
            {
                all.acts.push(facts);
                continue;
            }
            let write = act.row_write.map(|write| &row_writes[write]);
            let cells = decoded.get(index).or(write.map(|write| &write.cells));
            let access =
                write.map(|write| &write.access).or(step.and_then(|step| step.access.as_ref()));
            if let (Some(Some(cells)), Some(access)) = (cells, access) {
                facts.ids = ids_of(cells);
                facts.change = access.change;
                facts.is_list = cells.returned.len() > 1;
                let name = write.map_or(&access.collection, |write| &write.table);
                let is_own =
                    |table: &Table| table.role == access.store && names_table(name, &table.path);
                if !is_idle && let Some(table) = tables.iter().position(is_own) {
                    let entry = all.indices.entry(table);
                    let rows =
                        entry.or_insert_with(|| TableIndex::new(table, &tables[table], row_writes));
                    let logged = write.map_or_default(|write| rows.changed(&write.changes));
                    facts.rows =
                        if logged.is_empty() { rows.touched(cells, access.change) } else { logged };
                }
            } else if let Some(step) = step {
                facts.ids =
                    ids::of(&format!("{} {}", text_of(&step.sent), text_of(&step.returned)));
            }
            facts.ids.extend(facts.only_row().map_or_default(|row| row.ids(tables)));
            all.acts.push(facts);
        }
        all
    }

    pub(super) fn table_name(&self, row: &RowId) -> &str {
        &self.tables[row.table].name
    }

    pub(super) fn ids_of_row(&self, row: &RowId) -> Words {
        &self.indices[&row.table].ids(row) | &row.ids(self.tables)
    }

    pub(super) fn parents(&self, row: &RowId) -> Words {
        self.indices[&row.table].parents(row)
    }
}

/// The names of the columns count only as the nouns of small numbers.
fn ids_of(cells: &Cells) -> Words {
    let rows = [&cells.conditions].into_iter().chain(&cells.written).chain(&cells.returned);
    let ids = rows.flatten().flat_map(|cell| {
        let column = cell.column.as_deref().unwrap_or_default();
        &ids::of(&format!("{column} {}", cell.value)) - &ids::of(column)
    });
    ids.collect()
}
