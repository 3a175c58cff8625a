//! Recognises a lease that was left to expire, where the reference has released it.
//!
//! A lease is a deadline in a row, with whatever one write sets along with it. A time is a deadline if it lay ahead when
//! it was written, which tells `locked_until` from `deleted_at`. Nothing shows that the service enforces the deadline, so
//! such a row raises a question.

use std::ops::RangeInclusive;

use super::times::unix_ms;
use crate::history::History;
use crate::rows::{RowDifference, RowWrite, TableDifference, date_of, kinds};

/// A timestamp may be rounded up, and `work-finishes` waits at most a day.
const TERM_MS: RangeInclusive<i64> = 1_000..=86_400_000;

/// Whether a column differs only because the `run` still has a lease in this row.
pub(super) fn is_held_in(
    row: &RowDifference,
    column: &str,
    table: &TableDifference,
    run: &History,
) -> bool {
    let is_cleared = |name: &str| row.usual.is_some() && is_blank(row.values_of(name)[1]);
    row.own.iter().flatten().any(|(deadline, value)| {
        let Some(value) = value else { return false };
        let is_holder = |name: &str| {
            let grants =
                |write: &RowWrite| write.assigns(name) && may_set(write, &deadline.name, value);
            // A number beside the deadline may be an amount.
            is_cleared(name)
                && !row.differs_in_number(name)
                && kinds::writes_to(run, table).any(grants)
        };
        let is_part = if deadline.name == column {
            // A release may clear only the holder.
            is_cleared(column) || row.columns.iter().any(|other| is_holder(other))
        } else {
            is_holder(column)
        };
        is_part && is_deadline(&deadline.name, value, table, run)
    })
}

/// Whether the `lacking` writes to a table would only have released leases.
pub(super) fn lacks_only_releases(
    table: &TableDifference,
    lacking: &[&RowWrite],
    run: &History,
) -> bool {
    table.rows.iter().all(|row| {
        let is_held = |column: &String| is_held_in(row, column, table, run);
        let is_owed = |column: &&String| {
            let values = row.values_of(column).map(Option::unwrap_or_default);
            lacking.iter().any(|write| values.iter().any(|value| may_set(write, column, value)))
        };
        row.columns.iter().any(is_held) && row.columns.iter().filter(is_owed).all(is_held)
    })
}

/// Whether a value may stand for no holder or no time.
fn is_blank(value: Option<&str>) -> bool {
    value.is_none_or(|value| {
        value.is_empty() || value.parse::<f64>().is_ok_and(|number| number <= 0.0)
    })
}

/// The write to a file does not list its dates.
fn may_set(write: &RowWrite, column: &str, value: &str) -> bool {
    write.assigns(column) || write.is_indirect() || write.call.is_none() && date_of(value).is_some()
}

fn is_deadline(column: &str, value: &str, table: &TableDifference, run: &History) -> bool {
    let Some(time_ms) = unix_ms(value) else { return false };
    let term_ms = |write: &RowWrite| {
        let written_ms = run.start_unix_ns.saturating_add(write.at_ns) / 1_000_000;
        time_ms.saturating_sub_unsigned(written_ms)
    };
    let has_value = |write: &&RowWrite| {
        let cells = write.call.map_or(write.cells.as_ref(), |call| run.cells()[call].as_ref());
        let mut written = cells.into_iter().flat_map(|cells| cells.written.iter().flatten());
        written.any(|cell| {
            cell.value == value
                && cell.column.as_ref().is_some_and(|name| name.eq_ignore_ascii_case(column))
        })
    };
    if let Some(write) = kinds::writes_to(run, table).find(has_value) {
        return TERM_MS.contains(&term_ms(write));
    }
    // The server has computed it, for any of these.
    let writes = kinds::writes_to(run, table).filter(|write| may_set(write, column, value));
    let terms_ms: Vec<_> = writes.map(term_ms).collect();
    terms_ms.iter().all(|term_ms| term_ms.abs() >= *TERM_MS.start())
        && terms_ms.iter().any(|term_ms| TERM_MS.contains(term_ms))
}
