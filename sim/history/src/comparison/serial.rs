//! Serial ids. They are consecutive in every fault-free run, but a retried transaction skips one.

use std::collections::BTreeSet;

use super::row::Row;
use super::tree::{Samples, is_stable};

pub(super) const MASK: &str = "<serial>";

#[derive(Debug)]
pub(super) struct Serial {
    column: usize,
    first: u64,
    /// Whether another column identifies the rows, so that they may get their ids in any order.
    is_surrogate: bool,
}

fn numbers(rows: &[Row], column: usize) -> Option<BTreeSet<u64>> {
    rows.iter().map(|row| row[column].value.parse().ok()).collect()
}

fn first_of_consecutive(rows: &[Row], column: usize) -> Option<u64> {
    let numbers = numbers(rows, column)?;
    let (first, last) = (*numbers.first()?, *numbers.last()?);
    (last - first == numbers.len() as u64 - 1).then_some(first)
}

impl Serial {
    /// Finds the columns that are named like an id and have consecutive numbers.
    pub(super) fn find(samples: &Samples) -> Vec<Self> {
        let rows = &samples[0];
        let distinct = |columns: &[usize]| {
            let values = |row: &Row| columns.iter().map(|at| row[*at].value.clone()).collect();
            rows.iter().map(values).collect::<BTreeSet<Vec<_>>>().len()
        };
        // Balances may be distinct too, but two accounts must not exchange theirs.
        let is_key = |column: usize| {
            let name = rows[0][column].before.to_lowercase();
            let name = name.trim_end_matches(|c: char| !c.is_alphanumeric());
            rows.iter().any(|row| row[column].value.trim_matches('"').parse::<f64>().is_err())
                || first_of_consecutive(rows, column).is_some()
                || name.ends_with("_id")
                || name.ends_with("key")
        };
        let columns = || 0..rows[0].len();
        let serial = |column: usize| {
            if !rows.iter().all(|row| row[column].is_named_id) || !is_stable(samples, &[column]) {
                return None;
            }
            let (first, ids) = (first_of_consecutive(rows, column)?, distinct(&[column]));
            let is_surrogate = ids > 1
                && columns().filter(|other| !rows[0][*other].is_named_id).any(|other| {
                    distinct(&[other]) == ids
                        && distinct(&[other, column]) == ids
                        && is_stable(samples, &[other])
                        && is_key(other)
                });
            Some(Self { column, first, is_surrogate })
        };
        columns().filter_map(serial).collect()
    }

    /// Closes the gaps between the ids. Masks surrogate ids, and returns how many distinct ones there are.
    pub(super) fn renumber(&self, rows: &mut [Row]) -> Option<usize> {
        let ids = numbers(rows, self.column).filter(|ids| ids.first() >= Some(&self.first))?;
        let ids = Vec::from_iter(ids);
        for row in rows {
            let value = &mut row[self.column].value;
            let rank = ids.partition_point(|id| value.parse().is_ok_and(|own: u64| *id < own));
            *value = if self.is_surrogate {
                MASK.into()
            } else {
                (self.first + rank as u64).to_string()
            };
        }
        self.is_surrogate.then_some(ids.len())
    }
}
