//! The rows that all fault-free runs have, in a table whose number of rows varies.
//!
//! For example, Ann's bid is stored only if it comes before Bob's higher one, but Bob's always is. A row's *name* is
//! its text in the fewest leading columns that tell the rows of each run apart, starting with one that clients have
//! sent. A row is *steady* if every run has its name. A table without such names, as a log of polls is, has no steady row.
//!
//! The runs may not show every order, so a steady row may still be rightly absent.

use std::collections::BTreeSet;

use super::origin::{Origin, by_origin};
use super::table::{Row, Table};
use crate::text::{Words, common};

/// The names of some rows of a table.
#[derive(Clone, Debug)]
pub(super) struct SteadyRows {
    columns: Vec<String>,
    names: BTreeSet<Row>,
}

impl SteadyRows {
    /// `runs` has the replicas of the table in each run, and clients have `sent` these words in the first.
    pub(super) fn learn(runs: &[Vec<&Table>], sent: &Words) -> Option<Self> {
        let mut candidates = by_origin(&runs[0], sent);
        candidates.retain(|(origin, column)| origin.is_text() && has_common_value(column, runs));
        if candidates.first()?.0 != Origin::SentText {
            return None;
        }
        let mut steady = Self { columns: Vec::new(), names: BTreeSet::new() };
        for (_, column) in candidates {
            steady.columns.push(column.into());
            if runs.iter().all(|run| steady.names_in(run).len() == row_count(run)) {
                let names = runs.iter().map(|run| steady.names_in(run));
                steady.names = names.reduce(|one, other| &one & &other)?;
                return (!steady.names.is_empty()).then_some(steady);
            }
        }
        None
    }

    /// Those that a run has.
    pub(super) fn present_in(&self, replicas: &[&Table]) -> Self {
        Self { columns: self.columns.clone(), names: &self.names & &self.names_in(replicas) }
    }

    /// Those that a run lacks.
    pub(super) fn absent_from(&self, replicas: &[&Table]) -> Self {
        Self { columns: self.columns.clone(), names: &self.names - &self.names_in(replicas) }
    }

    /// The replicas without any other row.
    pub(super) fn select(&self, replicas: &[&Table]) -> Vec<Table> {
        let selected = replicas.iter().map(|table| {
            let mut selection = Table::clone(table);
            selection.rows.retain(|row| self.names.contains(&self.name_of(table, row)));
            selection
        });
        selected.collect()
    }

    fn names_in(&self, replicas: &[&Table]) -> BTreeSet<Row> {
        let mut names = BTreeSet::new();
        for table in replicas {
            names.extend(table.rows.iter().map(|row| self.name_of(table, row)));
        }
        names
    }

    fn name_of(&self, table: &Table, row: &Row) -> Row {
        self.columns.iter().map(|column| row.get(table.place_of(column)?)?.clone()).collect()
    }
}

pub(super) fn row_count(replicas: &[&Table]) -> usize {
    replicas.iter().map(|table| table.rows.len()).sum()
}

fn has_common_value(column: &str, runs: &[Vec<&Table>]) -> bool {
    let values = runs.iter().map(|replicas| {
        replicas.iter().flat_map(|table| table.values_of(column)).map(String::from).collect()
    });
    !common(values).is_empty()
}
