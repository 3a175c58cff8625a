//! Recognises a lease that was left to expire, where the reference has released it.
//!
//! A lease is a deadline in a row, and the values that were written along with it, such as its holder. A time is a deadline
//! if it lay ahead when it was written, which tells `locked_until` from `deleted_at`. A release comes before the deadline,
//! which tells it from work that was scheduled for that time. Nothing shows that the service enforces the deadline, so such
//! a row raises a doubt.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use holdover_standin::words;
use holdover_wire::{Cell, Change};

use super::times::unix_ms;
use crate::history::History;
use crate::operation::Host;
use crate::rows::{
    Fields, RowDifference, RowWrite, TableDifference, date_of, kinds, may_have_id_in, value_in,
};

/// A timestamp may be rounded up, and `work-finishes` waits at most a day.
const TERM_MS: RangeInclusive<i64> = 1_000..=86_400_000;

/// A number may be an amount, unless its column has one of these words or is named like an id.
const HOLDER_WORDS: &str = "holder owner by";

/// The columns that may differ only because the `run` still has a lease in this row.
pub(super) fn held_columns<'a>(
    row: &'a RowDifference,
    table: &TableDifference,
    [run, reference]: [&History; 2],
) -> BTreeSet<&'a str> {
    let (Some(own_fields), Some(usual_fields)) = (&row.own, &row.usual) else {
        return BTreeSet::new();
    };
    let own = Origins::new(own_fields, table, run);
    let columns = own_fields.iter().map(|(column, _)| column.name.as_str());
    let mut deadlines: Vec<_> = columns.filter(|name| own.is_deadline(name)).collect();
    if deadlines.is_empty() {
        return BTreeSet::new();
    }
    let usual = Origins::new(usual_fields, table, reference);
    let is_cleared = |name: &str| is_blank(usual.value(name));
    // A release may clear only the holder. If it clears a deadline, the row's other deadlines belong to something else.
    if deadlines.iter().any(|name| is_cleared(name)) {
        deadlines.retain(|name| is_cleared(name));
    }
    let mut held = BTreeSet::new();
    for deadline in deadlines {
        let is_released = |name: &str| is_cleared(name) && !usual.clears_when_due(name, deadline);
        let is_holder = |name: &&str| is_released(name) && own.is_claimed(name, deadline);
        let holders: Vec<_> = row.columns.iter().map(String::as_str).filter(is_holder).collect();
        if is_released(deadline) || !holders.is_empty() {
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
    sides: [&History; 2],
) -> bool {
    table.rows.iter().all(|row| {
        let is_owed = |column: &&String| {
            let is_date =
                row.values_of(column).into_iter().flatten().any(|value| date_of(value).is_some());
            lacking.iter().any(|write| write.may_change(column, is_date))
        };
        let held = held_columns(row, table, sides);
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
    fields: &'a Fields,
    /// The writes to the row's table, apart from those that name the key of another row.
    writes: Vec<&'a RowWrite>,
    run: &'a History,
}

impl<'a> Origins<'a> {
    fn new(fields: &'a Fields, table: &TableDifference, run: &'a History) -> Self {
        let names_other_row = |write: &RowWrite| {
            let conditions = run.cells_of(write).map_or(&[][..], |cells| &cells.conditions);
            let mut key = fields.iter().filter(|(column, _)| column.is_key);
            key.any(|(column, value)| {
                let own = Cell::new(Some(&column.name), value.as_deref().unwrap_or_default());
                conditions.iter().any(|cell| cell.column == own.column)
                    && !conditions.contains(&own)
            })
        };
        let writes = kinds::writes_to(run, table).filter(|write| !names_other_row(write));
        Self { fields, writes: writes.collect(), run }
    }

    fn value(&self, name: &str) -> Option<&'a str> {
        value_in(self.fields, name)
    }

    /// Whether the value of a column lay ahead when it was written.
    fn is_deadline(&self, column: &str) -> bool {
        let Some(value) = self.value(column) else { return false };
        if unix_ms(value).is_none() {
            return false;
        }
        if let Some(write) = self.first_write_of(column, value) {
            return self.lies_ahead(value, write);
        }
        // The server may have computed it, or the writer has sent it in a form that is not decoded. Either clock may apply.
        [false, true].into_iter().any(|is_computed| {
            let terms_ms = self.assignments(column).filter_map(|write| {
                let is_sent = !is_computed || self.written(write, column).next().is_some();
                self.term_ms(value, write, if is_sent { &write.writer } else { self.server(write) })
            });
            let terms_ms: Vec<_> = terms_ms.collect();
            terms_ms.iter().all(|term_ms| term_ms.abs() >= *TERM_MS.start())
                && terms_ms.iter().any(|term_ms| TERM_MS.contains(term_ms))
        })
    }

    /// Whether the value of a column is no amount, and was written along with a deadline. That may have been renewed since.
    fn is_claimed(&self, column: &str, deadline: &str) -> bool {
        let Some(value) = self.value(column) else { return false };
        let origin = self.first_write_of(column, value);
        let Some(write) = origin.or_else(|| self.assignments(column).last()) else { return false };
        // The write to a file lists its whole row, and that may be older than the run.
        let is_set = |name: &str| write.access.change == Change::Add || write.may_set(name);
        if !is_set(column) || self.may_be_amount(column, value, write) {
            return false;
        }
        match self.written(write, deadline).next() {
            Some(time) => is_set(deadline) && self.lies_ahead(time, write),
            None => write.may_set(deadline),
        }
    }

    /// Whether a column is cleared, but only ever once a deadline has passed.
    fn clears_when_due(&self, column: &str, deadline: &str) -> bool {
        let clears = |write: &RowWrite| {
            write.may_set(column) && self.written(write, column).all(|value| is_blank(Some(value)))
        };
        let is_due = |index: usize| {
            let write = self.writes[index];
            let time = self.value_before(index, deadline);
            time.and_then(|time| self.term_ms(time, write, &write.writer))
                .is_some_and(|term_ms| term_ms <= 0)
        };
        let mut indices =
            (0..self.writes.len()).filter(|index| clears(self.writes[*index])).peekable();
        indices.peek().is_some() && indices.all(is_due)
    }

    /// The value that a column had before one of the writes, if that is known.
    fn value_before(&self, index: usize, column: &str) -> Option<&str> {
        let (earlier, later) = self.writes.split_at(index);
        if !later.iter().any(|write| write.may_set(column)) {
            return self.value(column);
        }
        let has_column = |write: &&&RowWrite| {
            write.may_set(column) || self.written(write, column).next().is_some()
        };
        self.written(earlier.iter().rfind(has_column)?, column).next()
    }

    /// SQLite and MySQL store `true` as 1. A large amount reads as a Unix time, but hardly as one near its write.
    fn may_be_amount(&self, name: &str, value: &str, write: &RowWrite) -> bool {
        let term_ms = self.term_ms(value, write, &write.writer);
        value.parse::<f64>().is_ok()
            && value != "1"
            && term_ms.is_none_or(|term_ms| term_ms.abs() > *TERM_MS.end())
            && !may_have_id_in(self.fields, name)
            && !words::has_any(name, HOLDER_WORDS)
    }

    /// There is none if the server has computed the value or prints it differently, or if it is older than the run.
    fn first_write_of(&self, column: &str, value: &str) -> Option<&RowWrite> {
        let has_value = |write: &&RowWrite| self.written(write, column).any(|own| own == value);
        self.writes.iter().copied().find(has_value)
    }

    /// The writes that may have computed the value of a column.
    fn assignments(&self, column: &str) -> impl Iterator<Item = &RowWrite> {
        self.writes.iter().copied().filter(move |write| write.may_set(column))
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

    /// The host that computes the values which a write does not spell out.
    fn server<'b>(&'b self, write: &'b RowWrite) -> &'b Host {
        let peer = write.call.and_then(|call| self.run.operations[call].peer.as_ref());
        peer.unwrap_or(&write.writer)
    }

    fn lies_ahead(&self, time: &str, write: &RowWrite) -> bool {
        self.term_ms(time, write, &write.writer).is_some_and(|term_ms| TERM_MS.contains(&term_ms))
    }

    /// How far a time lies after a write, by the clock of one host.
    fn term_ms(&self, time: &str, write: &RowWrite, host: &Host) -> Option<i64> {
        Some(unix_ms(time)?.saturating_sub(self.run.unix_ms_on(host, write.at_ns)))
    }
}
