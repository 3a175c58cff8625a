//! Recognises a lease that was left to expire, where the reference has released it.
//!
//! A lease is a deadline in a row, and a holder that is set or cleared along with it. A time is a deadline if it lay ahead
//! when it was written, which tells `locked_until` from `deleted_at`. Nothing shows that the service enforces the deadline,
//! so such a row raises a question.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use holdover_standin::words;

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
    let is_cleared = |name: &str| row.usual.is_some() && is_blank(row.values_of(name)[1]);
    let mut held = BTreeSet::new();
    for (column, value) in row.own.iter().flatten() {
        let deadline = column.name.as_str();
        let grants = grants(deadline, value.as_deref().unwrap_or_default(), table, run);
        if grants.is_empty() {
            continue;
        }
        let is_holder = |name: &&str| {
            is_cleared(name)
                && !may_be_amount(row, name)
                && (is_cleared(deadline) || grants.iter().any(|grant| grant.assigns(name)))
        };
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
        value.is_empty() || value.parse::<f64>().is_ok_and(|number| number <= 0.0)
    })
}

fn may_be_amount(row: &RowDifference, column: &str) -> bool {
    row.values_of(column)[0].is_some_and(|value| value.parse::<f64>().is_ok())
        && !row.may_have_id_in(column)
        && !words::has_any(column, HOLDER_WORDS)
}

/// The writes that may have set a column to this value as a deadline. There are none if it is no deadline.
fn grants<'a>(
    column: &str,
    value: &str,
    table: &TableDifference,
    run: &'a History,
) -> Vec<&'a RowWrite> {
    let Some(time_ms) = unix_ms(value) else { return Vec::new() };
    let term_ms = |write: &RowWrite| {
        let written_ms = run.start_unix_ns.saturating_add(write.at_ns) / 1_000_000;
        time_ms.saturating_sub_unsigned(written_ms)
    };
    let has_value = |write: &&RowWrite| {
        let cells = run.cells_of(write);
        let mut written = cells.into_iter().flat_map(|cells| cells.written.iter().flatten());
        written.any(|cell| {
            cell.value == value
                && cell.column.as_ref().is_some_and(|name| name.eq_ignore_ascii_case(column))
        })
    };
    let mut writes = Vec::from_iter(kinds::writes_to(run, table).find(has_value));
    if writes.is_empty() {
        // The server has computed it.
        writes.extend(kinds::writes_to(run, table).filter(|write| write.may_assign(column)));
    }
    let is_timestamp = writes.iter().any(|write| term_ms(write).abs() < *TERM_MS.start());
    writes.retain(|write| !is_timestamp && TERM_MS.contains(&term_ms(write)));
    writes
}
