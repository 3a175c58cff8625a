//! Finds a time that a repeated write has moved further than the faults explain.
//!
//! Tables are compared by the days of their times, because a fault delays whatever follows from the present. But a run
//! that lasts ten minutes cannot explain that a trial ends an hour later than in its reference.

use std::collections::BTreeMap;

use holdover_events::clock_range::ClockRange;
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;

use super::amounts;
use super::annotation::is_beside_other_work;
use super::claims::Claims;
use super::{RowBreach, RowViolation};
use crate::baseline::Baseline;
use crate::history::History;
use crate::rows::days::day_of;
use crate::rows::id_of;
use crate::rows::{RowDifference, Table, TableDifference};
use crate::rules::violation::Doubt;

/// The two runs also differ in their start-ups and latencies.
const MARGIN_S: i64 = 120;

/// The tables in which a repeated write has left such a time. `clocks` are those of the run.
pub fn extended(
    run: &History,
    reference: &History,
    baseline: &Baseline,
    clocks: ClockRange,
) -> Vec<RowViolation> {
    let usual_s = i64::try_from(reference.end_ns / 1_000_000_000).unwrap_or(i64::MAX);
    let explained_s = (clocks.latest_s - clocks.earliest_s).max(usual_s).saturating_add(MARGIN_S);
    let mut violations = Vec::new();
    for usual in reference.tables.iter().flatten() {
        if !baseline.layout.is_fixed(&id_of(usual)) {
            continue;
        }
        let Some(own) = run.tables.iter().flatten().find(|own| own.path == usual.path) else {
            continue;
        };
        let [own_writes, usual_writes] = [run, reference].map(|history| {
            let writes = history.row_writes.iter();
            writes.filter(|write| write.goes_to(&usual.role, &usual.path)).collect::<Vec<_>>()
        });
        let is_repeated = own_writes.len() > usual_writes.len()
            && usual_writes.iter().all(|write| baseline.write_kinds.is_steady(write));
        if !is_repeated {
            continue;
        }
        let found = usual.columns.iter().map(|column| &column.name).find_map(|column| {
            // The write to a file does not list its times.
            let write =
                usual_writes.iter().rfind(|write| write.call.is_none() || write.assigns(column))?;
            let row = moved_row([own, usual], column, explained_s)?;
            is_steady(column, usual, baseline).then_some((*write, row))
        });
        let Some((write, row)) = found else { continue };
        // A retry may back off, and a lease may be renewed.
        let claims = Claims::of(reference);
        let is_doubtful = claims.is_of_queue(write)
            || !is_extended_by_sent_time(&row, run)
                && is_beside_other_work(write, &row, &row.columns[0], reference, &claims);
        violations.extend(TableDifference::of(usual, vec![row]).map(|table| RowViolation {
            breach: RowBreach::Repeated,
            table,
            write: Some(write.clone()),
            is_against_least: false,
            doubt: is_doubtful.then_some(Doubt::Bookkeeping),
        }));
    }
    violations
}

/// Whether a time is later by as many seconds, minutes, hours or days as a client has asked for.
fn is_extended_by_sent_time(row: &RowDifference, run: &History) -> bool {
    let [Some(own_s), Some(usual_s)] = row.values_of(&row.columns[0]).map(|time| unix_s(time?))
    else {
        return false;
    };
    let run_s = i64::try_from(run.end_ns / 1_000_000_000).unwrap_or(i64::MAX);
    let mut amounts = amounts::sent(run).into_iter().filter_map(|word| word.parse::<i64>().ok());
    amounts.any(|amount| {
        let sent_s = [1, 60, 3_600, 86_400].map(|unit_s| amount.saturating_mul(unit_s));
        sent_s.into_iter().any(|sent_s| (own_s - usual_s).abs_diff(sent_s) <= run_s.unsigned_abs())
    })
}

/// Whether the fault-free runs explain their own differences, which a random delay does not.
fn is_steady(column: &str, usual: &Table, baseline: &Baseline) -> bool {
    let longest_ns = baseline.runs.iter().map(|run| run.end_ns).max().unwrap_or(0);
    let explained_s = i64::try_from(longest_ns / 1_000_000_000).unwrap_or(i64::MAX);
    let tables = baseline.runs.iter().flat_map(|run| run.tables.iter().flatten());
    let same: Vec<_> = tables.filter(|table| table.path == usual.path).collect();
    same.windows(2).all(|pair| moved_row([pair[0], pair[1]], column, explained_s).is_none())
}

/// A row whose time is further than `explained_s` from that of its counterpart. Rows are paired in the order of their times.
fn moved_row(tables: [&Table; 2], column: &str, explained_s: i64) -> Option<RowDifference> {
    let [own, usual] = tables.map(|table| {
        let place = table.columns.iter().position(|own| own.name == column);
        let rows = table.rows.iter().enumerate();
        rows.filter_map(|(index, row)| Some(((unix_s(row.get(place?)?.as_deref()?)?, index), row)))
            .collect::<BTreeMap<_, _>>()
    });
    if own.len() != usual.len() {
        return None;
    }
    let mut pairs = own.into_iter().zip(usual);
    let ((_, own), (_, usual)) = pairs
        .rfind(|(((own_s, _), _), ((usual_s, _), _))| (own_s - usual_s).abs() > explained_s)?;
    Some(RowDifference::in_column(tables, [own, usual], column))
}

fn unix_s(value: &str) -> Option<i64> {
    Some(unix_ms(value)? / 1_000)
}

/// A time without a zone counts as UTC. A date alone is none, because midnight may pass during a run.
fn unix_ms(value: &str) -> Option<i64> {
    day_of(value)?;
    if value.parse::<f64>().is_ok() {
        return format!("{:0<13.13}", value.replace('.', "")).parse().ok();
    }
    let local = || Offset::UTC.to_timestamp(value.get(..19)?.parse::<DateTime>().ok()?).ok();
    Some(value.parse::<Timestamp>().ok().or_else(local)?.as_millisecond())
}
