//! What is compared of a table whose rows depend on the order of racing clients.
//!
//! Fault-free runs disagree on such a table as a whole. They still agree on its [steady rows](super::steady), apart from
//! the places of the values in its [movable columns](super::movable).

use std::collections::BTreeSet;

use super::mask::{Noise, TableLayout};
use super::movable::{self, Numbers};
use super::steady::{SteadyRows, row_count};
use super::table::Table;
use crate::text::Words;

/// What the order changes in one table.
#[derive(Clone, Default, Debug)]
pub(super) struct Racing {
    /// `None` if all runs have as many rows.
    pub(super) steady: Option<SteadyRows>,
    pub(super) movable: Vec<String>,
}

impl Racing {
    /// See [`TableLayout::learn`]. Clients have `sent` these words in the first run.
    pub(super) fn learn(
        runs: &[Vec<&Table>],
        keys: &BTreeSet<&str>,
        sent: &Words,
        noise: Noise<'_>,
    ) -> Option<(TableLayout, Self)> {
        let learn_columns = |runs: &[Vec<&Table>], steady| {
            let layout = TableLayout::of_single_columns(runs, keys, noise)?;
            let movable = movable::learn(&layout, runs, sent, noise);
            Some((layout, Self { steady, movable }))
        };
        if runs.iter().all(|run| row_count(run) == row_count(&runs[0])) {
            return learn_columns(runs, None);
        }
        let steady = SteadyRows::learn(runs, sent)?;
        let selected: Vec<_> = runs.iter().map(|run| steady.select(run)).collect();
        let selected: Vec<_> = selected.iter().map(Vec::from_iter).collect();
        learn_columns(&selected, Some(steady))
    }

    /// The replicas of a run and of its reference, without the differences that another order may explain.
    pub(super) fn reconcile(
        &self,
        sides: [&[&Table]; 2],
        layout: &TableLayout,
        serials: &[Numbers],
        noise: Noise<'_>,
    ) -> [Vec<Table>; 2] {
        let shared =
            self.steady.as_ref().map(|rows| rows.present_in(sides[0]).present_in(sides[1]));
        let [own, usual] = sides.map(|replicas| match &shared {
            Some(rows) => rows.select(replicas),
            None => replicas.iter().copied().cloned().collect(),
        });
        let sides = [&own, &usual].map(Vec::from_iter);
        let moved =
            movable::rearranged([&sides[0], &sides[1]], layout, &self.movable, serials, noise);
        [own, moved]
    }
}
