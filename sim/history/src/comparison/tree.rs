//! Finds the cells that vary among rows of one shape.
//!
//! Rows are divided by the values that are the same in every fault-free run, and each group is then
//! examined alone. A value is thus masked only in the rows in which it varies, and only after it has
//! been cut into the smallest parts that the runs have in common.

use std::collections::{BTreeMap, BTreeSet};

use super::row::{Cell, Row, shape};
use super::time::Times;
use super::value::Mask;
use holdover_events::clock_range::ClockRange;

/// These bound the recursion and the quadratic choice of a key, for very wide rows.
const DEPTH_MAX: usize = 64;
const RANKED_COLUMNS_MAX: usize = 32;

/// The rows of each fault-free run.
pub(super) type Samples = Vec<Vec<Row>>;

#[derive(Debug)]
pub(super) enum Node {
    /// Cuts these cells into parts, and continues by the shape of the result.
    Cut {
        columns: Vec<usize>,
        by_shape: BTreeMap<String, Self>,
    },
    /// Continues by the values of these cells, or else with `rest`.
    Group {
        columns: Vec<usize>,
        by_value: BTreeMap<Vec<String>, Self>,
        rest: Option<Box<Self>>,
    },
    Masks(Vec<(usize, Mask, Times)>),
}

/// The number of rows with each key, in each run.
fn counts<K: Ord>(samples: &Samples, key: impl Fn(&Row) -> K) -> BTreeMap<K, Vec<usize>> {
    let mut counts = BTreeMap::new();
    for (run, rows) in samples.iter().enumerate() {
        for row in rows {
            counts.entry(key(row)).or_insert_with(|| vec![0; samples.len()])[run] += 1;
        }
    }
    counts
}

pub(super) fn all_equal<T: PartialEq>(values: &[T]) -> bool {
    values.windows(2).all(|pair| pair[0] == pair[1])
}

fn values(row: &Row, columns: &[usize]) -> Vec<String> {
    columns.iter().map(|column| row[*column].value.clone()).collect()
}

/// Whether every run has the same combinations of values in these columns, in any order.
pub(super) fn is_stable(samples: &Samples, columns: &[usize]) -> bool {
    counts(samples, |row| values(row, columns)).values().all(|counts| all_equal(counts))
}

pub(super) fn divide<K: Ord>(samples: Samples, key: impl Fn(&Row) -> K) -> BTreeMap<K, Samples> {
    let (runs, mut groups) = (samples.len(), BTreeMap::new());
    for (run, rows) in samples.into_iter().enumerate() {
        for row in rows {
            groups.entry(key(&row)).or_insert_with(|| vec![Vec::new(); runs])[run].push(row);
        }
    }
    groups
}

fn cut(row: &Row, columns: &[usize]) -> Row {
    let cells = row.iter().enumerate().flat_map(|(column, cell)| {
        let parts = if columns.binary_search(&column).is_ok() { cell.parts() } else { Vec::new() };
        if parts.is_empty() { vec![cell.clone()] } else { parts }
    });
    cells.collect()
}

/// Whether cutting a column reveals anything. Random tokens can share their punctuation by chance.
fn has_common_part(samples: &Samples, column: usize) -> bool {
    let of_run = |rows: &Vec<Row>| {
        let mut open: Vec<_> = rows.iter().map(|row| row[column].clone()).collect();
        let mut values = BTreeSet::new();
        while let Some(cell) = open.pop() {
            open.extend(cell.parts());
            values.insert(cell.value);
        }
        values
    };
    let common = samples.iter().map(of_run).reduce(|one, other| &one & &other);
    common.iter().flatten().any(|value| !value.is_empty())
}

impl Node {
    /// Each run must have the same number of rows, and at least one.
    pub(super) fn learn(samples: Samples, clocks: &[ClockRange], depth: usize) -> Self {
        let first = &samples[0][0];
        let rows = || samples.iter().flatten();
        let open = (0..first.len())
            .filter(|column| rows().any(|row| row[*column].value != first[*column].value));
        let (stable, varying): (Vec<_>, Vec<_>) =
            open.partition(|column| is_stable(&samples, &[*column]));
        let masks = |columns: &[usize]| {
            let mask = |&column: &usize| {
                let runs = samples.iter().map(|rows| rows.iter().map(|row| &*row[column].value));
                let values: Vec<Vec<_>> = runs.map(Iterator::collect).collect();
                let mask = Mask::of(&values.iter().flatten().copied().collect());
                (column, mask, Times::learn(&values, clocks))
            };
            Self::Masks(columns.iter().map(mask).collect())
        };
        if depth == DEPTH_MAX {
            return masks(&varying);
        }
        let shapes = |column: usize| counts(&samples, |row| shape(&row[column].parts()));
        // A key may be part of a cell, so cells that all have the same parts are cut first.
        let is_uniform = |column: &usize| {
            let shapes = shapes(*column);
            shapes.len() == 1 && !shapes.contains_key("") && has_common_part(&samples, *column)
        };
        let uniform: Vec<_> = varying.iter().copied().filter(is_uniform).collect();
        if !uniform.is_empty() {
            return Self::cut(&samples, uniform, clocks, depth);
        }
        if !stable.is_empty() {
            let columns = key(&samples, stable);
            return Self::group(samples, columns, &|_| true, clocks, depth);
        }
        for &column in &varying {
            // Some rows may have a fixed value, such as null, where the others have a generated one.
            let mut common = counts(&samples, |row| row[column].value.clone());
            common.retain(|_, counts| !counts.contains(&0));
            if !common.is_empty() && common.values().all(|counts| all_equal(counts)) {
                return Self::group(
                    samples,
                    vec![column],
                    &|key| common.contains_key(&key[0]),
                    clocks,
                    depth,
                );
            }
            let shapes = shapes(column);
            if shapes.len() > 1
                && shapes.values().all(|counts| all_equal(counts))
                && has_common_part(&samples, column)
            {
                return Self::cut(&samples, vec![column], clocks, depth);
            }
        }
        masks(&varying)
    }

    fn cut(samples: &Samples, columns: Vec<usize>, clocks: &[ClockRange], depth: usize) -> Self {
        let parts = samples.iter().map(|rows| rows.iter().map(|row| cut(row, &columns)).collect());
        let groups = divide(parts.collect(), |row| shape(row)).into_iter();
        let by_shape =
            groups.map(|(shape, rows)| (shape, Self::learn(rows, clocks, depth + 1))).collect();
        Self::Cut { columns, by_shape }
    }

    fn group(
        samples: Samples,
        columns: Vec<usize>,
        is_key: &dyn Fn(&[String]) -> bool,
        clocks: &[ClockRange],
        depth: usize,
    ) -> Self {
        let (mut by_value, mut rest) = (BTreeMap::new(), None);
        let groups = divide(samples, |row| Some(values(row, &columns)).filter(|key| is_key(key)));
        for (key, rows) in groups {
            let node = Self::learn(rows, clocks, depth + 1);
            match key {
                Some(key) => drop(by_value.insert(key, node)),
                None => rest = Some(Box::new(node)),
            }
        }
        Self::Group { columns, by_value, rest }
    }

    /// Masks a row, and returns it with the cells that were replaced. A value that no fault-free run
    /// explains stays as it is.
    pub(super) fn apply(&self, mut row: Row) -> (Row, Vec<(Cell, &Mask, &Times)>) {
        let next = match self {
            Self::Cut { columns, by_shape } => {
                row = cut(&row, columns);
                by_shape.get(&shape(&row))
            }
            Self::Group { columns, by_value, rest } => {
                by_value.get(&values(&row, columns)).or(rest.as_deref())
            }
            Self::Masks(masks) => {
                let mut masked = Vec::new();
                for (column, mask, times) in masks {
                    if mask.covers(&row[*column].value) {
                        masked.push((row[*column].clone(), mask, times));
                        row[*column].value = mask.to_string();
                    }
                }
                return (row, masked);
            }
        };
        match next {
            Some(node) => node.apply(row),
            None => (row, Vec::new()),
        }
    }
}

/// The stable columns that are also stable together. If races pair their values differently, the
/// column that agrees with most others is kept.
fn key(samples: &Samples, mut stable: Vec<usize>) -> Vec<usize> {
    if is_stable(samples, &stable) {
        return stable;
    }
    if stable.len() <= RANKED_COLUMNS_MAX {
        let all: BTreeSet<_> = stable.iter().copied().collect();
        stable.sort_by_cached_key(|one| {
            all.iter().filter(|other| !is_stable(samples, &[*one, **other])).count()
        });
    }
    let mut columns = Vec::new();
    for column in stable {
        columns.push(column);
        if !is_stable(samples, &columns) {
            columns.pop();
        }
    }
    columns
}
