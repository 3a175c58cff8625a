//! The parts of each table on which a workload's fault-free runs agree.
//!
//! A column is compared by its values if all runs end with the same ones. Otherwise it is compared by the parts
//! that [do not vary](super::varying), by whether it is `NULL`, or not at all. Numeric ids never have their values compared,
//! because a rollback changes them in a correct system too. If the runs still disagree, see [`racing`](super::racing).

use std::collections::BTreeSet;
use std::sync::Arc;

use holdover_standin::words;
use jiff::civil::Date;

use super::table::{Column, Extent, Row, Table, date_of};
use super::varying::{Path, are_near, day_of, varying_leaves, without_leaves};
use crate::comparison::{hide_replicas, is_generated, replace_words};
use crate::text::has_digit;

/// Stands for a value that is not compared.
pub(crate) const MASK: &str = "*";

/// Within a text, a number with this many digits is taken for a Unix time.
const TIME_DIGITS_MIN: usize = 10;

/// The role that has a table, and its path without generated parts. Replicas share it.
pub type TableId = (Arc<str>, String);

pub(crate) fn id_of(table: &Table) -> TableId {
    (Arc::clone(&table.role), replace_words(&table.path, is_generated))
}

/// How much of a column is compared. A later one compares less.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Precision {
    Value,
    /// A JSON document, apart from these leaves.
    OtherLeaves(BTreeSet<Path>),
    /// A time, unless it is near one of these days.
    OtherDays(BTreeSet<Date>),
    /// Only whether it is `NULL`: for a number that names a row, and for any other value that varies.
    Id,
    Presence,
    Nothing,
}

/// The compared columns of one table.
#[derive(Clone, Debug)]
pub(crate) struct TableLayout(Vec<(String, Precision)>);

/// A row as it was read, and its compared values in the order of the layout.
pub(super) struct Masked<'a> {
    pub(super) table: &'a Table,
    pub(super) row: &'a Row,
    pub(super) values: Row,
}

/// What a comparison of two runs must overlook in any text.
#[derive(Clone, Copy)]
pub(crate) struct Noise<'a> {
    pub(crate) replicas: &'a [String],
    /// Whether the runs have different serial ids, which a text may quote.
    pub(crate) has_shifted_ids: bool,
    /// The ids that stand-ins have issued. They are equal without faults, but not after a retry.
    pub(crate) issued: &'a BTreeSet<u32>,
}

impl TableLayout {
    /// `runs` has the replicas of the table in each run, and `keys` are those of all tables in the first.
    pub(super) fn learn(
        runs: &[Vec<&Table>],
        keys: &BTreeSet<&str>,
        noise: Noise<'_>,
    ) -> Option<Self> {
        let mut layout = Self::of_single_columns(runs, keys, noise)?;
        if layout.fits(runs, noise) {
            return Some(layout);
        }
        // A leaf may have the same values in each run, but in other rows.
        for (_, precision) in &mut layout.0 {
            if let Precision::OtherLeaves(_) = precision {
                *precision = Precision::Presence;
            }
        }
        layout.fits(runs, noise).then_some(layout)
    }

    /// As much of each column as the runs agree on, in whichever rows. `None` if their numbers of rows differ.
    pub(super) fn of_single_columns(
        runs: &[Vec<&Table>],
        keys: &BTreeSet<&str>,
        noise: Noise<'_>,
    ) -> Option<Self> {
        let model = runs[0][0];
        let is_alike = |table: &&Table| table.extent == model.extent;
        let is_read = matches!(model.extent, Extent::Whole | Extent::Changed);
        if !is_read || !runs.iter().flatten().all(is_alike) {
            return None;
        }
        let mut columns = Vec::new();
        for column in &model.columns {
            let fits = |precision: &Precision| {
                Self(vec![(column.name.clone(), precision.clone())]).fits(runs, noise)
            };
            let exact =
                if is_id(column, &runs[0], keys) { Precision::Id } else { Precision::Value };
            let precision = if fits(&exact) { exact } else { coarser(column, runs).find(fits)? };
            columns.push((column.name.clone(), precision));
        }
        Some(Self(columns))
    }

    /// Whether all runs have the same masked rows.
    pub(super) fn fits(&self, runs: &[Vec<&Table>], noise: Noise<'_>) -> bool {
        let sorted = |tables: &Vec<&Table>| {
            let rows = self.mask(tables, noise).into_iter().map(|masked| masked.values);
            let mut rows: Vec<_> = rows.collect();
            rows.sort();
            rows
        };
        let first = sorted(&runs[0]);
        runs[1..].iter().all(|tables| sorted(tables) == first)
    }

    /// The layout that compares nothing of these columns.
    pub(super) fn without(&self, columns: &[String]) -> Self {
        let mut layout = self.clone();
        for (_, precision) in layout.0.iter_mut().filter(|(name, _)| columns.contains(name)) {
            *precision = Precision::Nothing;
        }
        layout
    }

    /// Compares no more of any column than `other` does.
    pub(super) fn narrow(&mut self, other: &Self) {
        for (name, precision) in &mut self.0 {
            let same = other.0.iter().find(|(own, _)| own == name);
            match (precision, same.map_or(Precision::Nothing, |(_, own)| own.clone())) {
                (Precision::OtherLeaves(own), Precision::OtherLeaves(more)) => own.extend(more),
                (Precision::OtherDays(own), Precision::OtherDays(more)) => own.extend(more),
                (own, other) => *own = other.max(own.clone()),
            }
        }
    }

    /// The columns of which no value is compared, apart from ids.
    pub(crate) fn varying_columns(&self) -> impl Iterator<Item = &str> {
        let varying = self.0.iter().filter(|(_, precision)| *precision >= Precision::Presence);
        varying.map(|(name, _)| name.as_str())
    }

    /// Those columns, the fields that have a varying leaf, such as `wallet.receipt`, and the times that could be taken
    /// for another row's.
    pub(crate) fn left_out(&self) -> BTreeSet<String> {
        let mut names: BTreeSet<_> = self.varying_columns().map(String::from).collect();
        for (name, precision) in &self.0 {
            if let Precision::OtherLeaves(paths) = precision {
                // A key with a digit may be an id or a token.
                names.extend(paths.iter().map(|path| {
                    format!("{name}.{}", if has_digit(&path[0]) { MASK } else { &path[0] })
                }));
            } else if let Precision::OtherDays(days) = precision
                && days
                    .first()
                    .zip(days.last())
                    .is_some_and(|(first, last)| !are_near(*first, *last))
            {
                names.insert(name.clone());
            }
        }
        names
    }

    pub(crate) fn compare_values_of(&mut self, column: &str) {
        for (_, precision) in self.0.iter_mut().filter(|(name, _)| name == column) {
            *precision = Precision::Value;
        }
    }

    /// A document without the leaves that vary. `None` if its column has none.
    pub(super) fn document(&self, column: &str, value: &str) -> Option<String> {
        let (_, Precision::OtherLeaves(paths)) = self.0.iter().find(|(name, _)| name == column)?
        else {
            return None;
        };
        Some(without_leaves(value, paths, MASK))
    }

    pub(crate) fn columns(&self) -> impl Iterator<Item = &String> {
        self.0.iter().map(|(name, _)| name)
    }

    pub(super) fn mask<'a>(&self, replicas: &[&'a Table], noise: Noise<'_>) -> Vec<Masked<'a>> {
        let mut rows = Vec::new();
        for table in replicas {
            let places: Vec<_> = self.columns().map(|name| table.place_of(name)).collect();
            for row in &table.rows {
                let values = self.0.iter().zip(&places).map(|((_, precision), place)| {
                    let value = row.get((*place)?)?.as_deref()?;
                    match precision {
                        Precision::Value => Some(mask_value(value, noise)),
                        Precision::OtherLeaves(paths) => {
                            Some(mask_value(&without_leaves(value, paths, MASK), noise))
                        }
                        Precision::OtherDays(days) => Some(mask_time(value, days)),
                        Precision::Id | Precision::Presence => Some(MASK.into()),
                        Precision::Nothing => None,
                    }
                });
                rows.push(Masked { table, row, values: values.collect() });
            }
        }
        rows
    }
}

/// The ways to compare a column whose values vary, from the most exact.
fn coarser(column: &Column, runs: &[Vec<&Table>]) -> impl Iterator<Item = Precision> {
    let values: Vec<_> = runs.iter().map(|replicas| values_of(column, replicas)).collect();
    let leaves = varying_leaves(&values).map(Precision::OtherLeaves);
    let days: Option<_> = values[0].iter().map(|value| day_of(value)).collect();
    leaves
        .into_iter()
        .chain(days.map(Precision::OtherDays))
        .chain([Precision::Presence, Precision::Nothing])
}

/// The values of a column that are not `NULL`.
fn values_of<'a>(column: &Column, replicas: &[&'a Table]) -> Vec<&'a str> {
    replicas.iter().flat_map(|table| table.values_of(&column.name)).collect()
}

/// Whether a column has numbers that name a row. If only its name says so, some row must have such a key.
fn is_id(column: &Column, replicas: &[&Table], keys: &BTreeSet<&str>) -> bool {
    let values = values_of(column, replicas);
    let is_confirmed = column.parent.is_some()
        || values.is_empty()
        || values.iter().any(|value| keys.contains(value));
    column.is_serial
        || column.may_refer() && is_confirmed && values.iter().all(|id| id.parse::<i64>().is_ok())
}

fn mask_time(value: &str, usual_days: &BTreeSet<Date>) -> String {
    let is_unusual = |day: &Date| {
        let nearest = [usual_days.range(..*day).next_back(), usual_days.range(*day..).next()];
        !nearest.into_iter().flatten().any(|usual| are_near(*day, *usual))
    };
    day_of(value).filter(is_unusual).map_or(MASK.into(), |day| day.to_string())
}

pub(crate) fn mask_value(value: &str, noise: Noise<'_>) -> String {
    if date_of(value).is_some() {
        return value.into();
    }
    let is_text = value.parse::<f64>().is_err();
    let is_masked = |word: &str| {
        if word.parse::<f64>().is_err() {
            return is_generated(word);
        }
        let digits = words::tokens(word).next().map_or(0, str::len);
        words::numbers(word).any(|number| noise.issued.contains(&number))
            || is_text && (digits >= TIME_DIGITS_MIN || noise.has_shifted_ids)
    };
    replace_words(&hide_replicas(value, noise.replicas), is_masked)
}
