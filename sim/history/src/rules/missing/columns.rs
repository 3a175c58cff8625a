//! Judges a row by its columns, because several works may each set their own.
//!
//! For example, a check leaves an account `failed`, and another request's top-up of its `cents` is lost. The row stands
//! for the failure, but that column is no part of the failed work.

use super::{Cover, Item, Judge};
use crate::comparison::replace_words;
use crate::history::History;
use crate::rows::mask::id_of;
use crate::rows::{RowDifference, TableDifference, layout};
use crate::rules::tally::Tally;
use crate::text::{group, has_digit};
use crate::work::Relation;

impl Judge<'_> {
    /// Judges a row that the run lacks, or has with other values. One that it has only added lacks nothing.
    pub(crate) fn cover_row(&self, table: &TableDifference, row: &RowDifference) -> Cover {
        let Some(usual) = &row.usual else { return Cover::Own };
        match self.cover(&Item::row(table, usual)) {
            Cover::Own => {
                let covers = row.columns.iter().map(|column| self.cover_column(table, row, column));
                covers.max().unwrap_or(Cover::Own)
            }
            other if row.columns.iter().all(|column| differs_in_digits(row, column)) => {
                let covers = row.columns.iter().map(|column| self.cover_digits(table, row, column));
                covers.max().map_or(other, |cover| cover.min(other))
            }
            other => other,
        }
    }

    /// A number in a text may follow from the failure, as that of the next invoice does.
    fn cover_digits(&self, table: &TableDifference, row: &RowDifference, column: &str) -> Cover {
        match self.value_without_ended(table, row, column) {
            Some(value) if value.as_deref() == row.values_of(column)[0] => Cover::Own,
            None if self.tally_of_column(table, row, column).lacking.is_empty() => Cover::Doubtful,
            Some(_) | None => Cover::None,
        }
    }

    fn cover_column(&self, table: &TableDifference, row: &RowDifference, column: &str) -> Cover {
        let tally = self.tally_of_column(table, row, column);
        let is_of_other_work = |act: &usize| self.relation_to_ended(*act) == Relation::Apart;
        let mut usual_writes = tally.made.iter().map(|pair| &pair.usual).chain(&tally.lacking);
        // A state of failure also stands in the place of the states that later requests would have set.
        let is_replaced = !row.differs_in_number(column)
            && (!tally.novel.is_empty() || !usual_writes.all(is_of_other_work));
        if is_replaced || !tally.lacking.iter().any(is_of_other_work) {
            return Cover::Own;
        }
        match self.value_without_ended(table, row, column) {
            Some(value) if value.as_deref() == row.values_of(column)[0] => Cover::Own,
            Some(_) if tally.novel.is_empty() && !tally.is_guessed => Cover::None,
            Some(_) | None => Cover::Doubtful,
        }
    }

    /// The writes that set a column of a row.
    pub(crate) fn tally_of_column(
        &self,
        table: &TableDifference,
        row: &RowDifference,
        column: &str,
    ) -> Tally {
        let acts = [(&row.own, self.run), (&row.usual, self.reference)].map(|(fields, history)| {
            let item = fields.as_ref().map(|fields| Item::row(table, fields));
            item.map_or_default(|item| item.setters(column, history))
        });
        Tally::of(self.sides(), acts, self.baseline)
    }

    /// The value of a column [without the ended work](Self::without_ended), which may be `NULL`. `None` if there is no such
    /// reference, or it lacks the row.
    #[expect(clippy::option_option, reason = "the inner one is a cell, as everywhere")]
    pub(crate) fn value_without_ended(
        &self,
        table: &TableDifference,
        row: &RowDifference,
        column: &str,
    ) -> Option<Option<String>> {
        let without = self.without_ended()?;
        let tables = layout::differences(without, self.reference, &self.baseline.layout)?;
        let rows =
            tables.iter().filter(|other| other.id() == table.id()).flat_map(|other| &other.rows);
        let value = match rows.into_iter().find(|other| other.usual == row.usual) {
            Some(changed) => changed.own.as_ref().map(|_| changed.values_of(column)[0])?,
            // That reference has other serial ids, so its comparison masks the digits of every text.
            None if differs_in_digits(row, column) => Some(unmasked(without, table, row, column)?),
            None => row.values_of(column)[1],
        };
        Some(value.map(String::from))
    }
}

/// Whether a column has two texts such as `INV-1` and `INV-2`.
fn differs_in_digits(row: &RowDifference, column: &str) -> bool {
    let [Some(own), Some(usual)] = row.values_of(column) else { return false };
    !row.differs_in_number(column)
        && replace_words(own, has_digit) == replace_words(usual, has_digit)
}

/// The value of a column in the rows of `history` that share most of the other compared values of a row. `None` if they
/// disagree.
fn unmasked<'a>(
    history: &'a History,
    table: &TableDifference,
    row: &RowDifference,
    column: &str,
) -> Option<&'a str> {
    let fixed = row.own.iter().flatten().filter(|(other, value)| {
        !other.is_serial
            && !other.may_refer()
            && !row.columns.contains(&other.name)
            && row.values.contains(value)
    });
    let fixed: Vec<_> = fixed.collect();
    let mut candidates = Vec::new();
    for replica in history.tables.iter().flatten().filter(|other| id_of(other) == table.id()) {
        for values in &replica.rows {
            let cell = |name: &str| values.get(replica.place_of(name)?)?.as_deref();
            let shared =
                fixed.iter().filter(|(other, value)| cell(&other.name) == value.as_deref());
            candidates.push((shared.count(), cell(column)));
        }
    }
    let (_, nearest) = group(candidates, |(shared_count, _)| *shared_count).pop_last()?;
    let (_, value) = nearest[0];
    if nearest.iter().all(|(_, other)| *other == value) { value } else { None }
}
