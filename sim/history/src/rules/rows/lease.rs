//! Recognises a lease that was left to expire, where the reference has released it.
//!
//! A lease is a deadline in a row, and the values that were written along with it, such as its holder. A time is a deadline
//! if it lay ahead when it was written, which tells `locked_until` from `deleted_at`. Nothing shows that the service enforces
//! the deadline, so such a row raises a question.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use holdover_standin::words;
use holdover_wire::{Cell, Change};

use super::times::unix_ms;
use crate::history::History;
use crate::rows::{RowDifference, RowWrite, TableDifference, date_of, kinds};

/// A timestamp may be rounded up, and `work-finishes` waits at most a day.
const TERM_MS: RangeInclusive<i64> = 1_000..=86_400_000;

/// A number may be an amount, unless its column has one of these words or is named like an id.
const HOLDER_WORDS: &str = "holder owner by";

/// The columns that may differ only because the `run` still has a lease in this row.
pub(super) fn held_columns<'a>(
    row: &'a RowDifference,
    table: &TableDifference,
    run: &History,
) -> BTreeSet<&'a str> {
    let origins = Origins::new(row, table, run);
    let is_cleared = |name: &str| row.usual.is_some() && is_blank(row.values_of(name)[1]);
    let mut held = BTreeSet::new();
    for (column, _) in row.own.iter().flatten() {
        let deadline = column.name.as_str();
        if !origins.is_deadline(deadline) {
            continue;
        }
        let is_holder = |name: &&str| is_cleared(name) && origins.is_claimed(name, deadline);
        let holders: Vec<_> = row.columns.iter().map(String::as_str).filter(is_holder).collect();
        // A release may clear only the holder.
        if is_cleared(deadline) || !holders.is_empty() {
            held.insert(deadline);
        }
        held.extend(holders);
    }
    held
}

/// Whether the `lacking` writes to a table would only have released leases.
pub(super) fn lacks_only_releases(
    table: &TableDifference,
    lacking: &[&RowWrite],
    run: &History,
) -> bool {
    table.rows.iter().all(|row| {
        let is_owed = |column: &&String| {
            let is_date =
                row.values_of(column).into_iter().flatten().any(|value| date_of(value).is_some());
            lacking.iter().any(|write| write.may_change(column, is_date))
        };
        let held = held_columns(row, table, run);
        let is_held = |column: &String| held.contains(column.as_str());
        row.columns.iter().any(is_held) && row.columns.iter().filter(is_owed).all(is_held)
    })
}

/// Whether a value may stand for no holder or no time.
fn is_blank(value: Option<&str>) -> bool {
    value.is_none_or(|value| {
        matches!(value, "" | "f" | "false")
            || value.parse::<f64>().is_ok_and(|number| number <= 0.0)
    })
}

/// Tells which writes of a run have given a row its final values.
struct Origins<'a> {
    row: &'a RowDifference,
    /// The writes to the row's table, apart from those that name the key of another row.
    writes: Vec<&'a RowWrite>,
    run: &'a History,
}

impl<'a> Origins<'a> {
    fn new(row: &'a RowDifference, table: &TableDifference, run: &'a History) -> Self {
        let names_other_row = |write: &RowWrite| {
            let conditions = run.cells_of(write).map_or(&[][..], |cells| &cells.conditions);
            let mut key = row.own.iter().flatten().filter(|(column, _)| column.is_key);
            key.any(|(column, value)| {
                let own = Cell::new(Some(&column.name), value.as_deref().unwrap_or_default());
                conditions.iter().any(|cell| cell.column == own.column)
                    && !conditions.contains(&own)
            })
        };
        let writes = kinds::writes_to(run, table).filter(|write| !names_other_row(write));
        Self { row, writes: writes.collect(), run }
    }

    /// Whether the value of a column lay ahead when it was written.
    fn is_deadline(&self, column: &str) -> bool {
        let Some(value) = self.row.values_of(column)[0] else { return false };
        if unix_ms(value).is_none() {
            return false;
        }
        if let Some(write) = self.first_write_of(column, value) {
            return self.lies_ahead(value, write);
        }
        !self.assignments(column).any(|write| self.is_time_of(value, write))
            && self.assignments(column).any(|write| self.lies_ahead(value, write))
    }

    /// Whether the value of a column is no amount, and was written along with a deadline. That may have been renewed since.
    fn is_claimed(&self, column: &str, deadline: &str) -> bool {
        let Some(value) = self.row.values_of(column)[0] else { return false };
        let origin = self.first_write_of(column, value);
        let Some(write) = origin.or_else(|| self.assignments(column).last()) else { return false };
        if !self.is_time_of(value, write) {
            // The write to a file lists its whole row, and that may be older than the run.
            let is_set = write.access.change == Change::Add || write.may_assign(column);
            if !is_set || self.may_be_amount(column, value) {
                return false;
            }
        }
        match self.written(write, deadline).next() {
            Some(time) => {
                let is_new = self
                    .first_write_of(deadline, time)
                    .is_some_and(|first| std::ptr::eq(first, write));
                (is_new || write.assigns(deadline)) && self.lies_ahead(time, write)
            }
            None => write.may_assign(deadline),
        }
    }

    /// SQLite and MySQL store `true` as 1.
    fn may_be_amount(&self, column: &str, value: &str) -> bool {
        value.parse::<f64>().is_ok()
            && value != "1"
            && !self.row.may_have_id_in(column)
            && !words::has_any(column, HOLDER_WORDS)
    }

    /// There is none if the server has computed the value, or if it is older than the run.
    fn first_write_of(&self, column: &str, value: &str) -> Option<&RowWrite> {
        let has_value = |write: &&RowWrite| self.written(write, column).any(|own| own == value);
        self.writes.iter().copied().find(has_value)
    }

    /// The writes that may have computed the value of a column.
    fn assignments(&self, column: &str) -> impl Iterator<Item = &RowWrite> {
        self.writes.iter().copied().filter(move |write| write.may_assign(column))
    }

    /// The values that a write gives to a column.
    fn written<'b>(&'b self, write: &'b RowWrite, column: &str) -> impl Iterator<Item = &'b str> {
        let cells = self.run.cells_of(write).into_iter();
        let written = cells.flat_map(|cells| cells.written.iter().flatten());
        written
            .filter(move |cell| {
                cell.column.as_ref().is_some_and(|name| name.eq_ignore_ascii_case(column))
            })
            .map(|cell| cell.value.as_str())
    }

    fn lies_ahead(&self, time: &str, write: &RowWrite) -> bool {
        self.term_ms(time, write).is_some_and(|term_ms| TERM_MS.contains(&term_ms))
    }

    fn is_time_of(&self, time: &str, write: &RowWrite) -> bool {
        self.term_ms(time, write).is_some_and(|term_ms| term_ms.abs() < *TERM_MS.start())
    }

    fn term_ms(&self, time: &str, write: &RowWrite) -> Option<i64> {
        let written_ms = self.run.start_unix_ns.saturating_add(write.at_ns) / 1_000_000;
        Some(unix_ms(time)?.saturating_sub_unsigned(written_ms))
    }
}
