//! The rule `effect-recorded`.
//!
//! The *record* of an effect is the next write of its job to a compared table. A run must have as many of each as
//! its reference, whatever its clients saw. For example, a card is charged, and the server dies before it inserts the
//! order. The counts only select a table: if another write has made its rows right, the run passes.
//!
//! A record can also be taken back. If an order goes from `charged` to `cancelled`, the charge needs its refund.

use std::collections::BTreeSet;

use holdover_standin::words;

use super::annotation::{has_amount, is_log};
use super::comparison::Comparison;
use super::failed_states::{failed_column, waits};
use super::values::{has_new_state, has_word, keeps_word};
use super::{RowBreach, RowViolation, compared_writes};
use crate::baseline::Baseline;
use crate::cause::Job;
use crate::compensation::is_money;
use crate::history::History;
use crate::operation::HostKind;
use crate::outside::{OutsideWrite, lasting_effects};
use crate::purpose::Purpose;
use crate::rows::kinds::with_statement;
use crate::rows::{RowDifference, RowWrite, TableDifference, evidence, suggests_log};
use crate::rules::violation::{Doubt, is_declared_effect};
use crate::text::ASSUMED_STATES;

/// A write to a file has no job, so it records an effect only if it follows within this time.
const REACTION_NS: u64 = 500_000_000;

/// The words of a state that denies an effect. Any other may leave its fate open, as `needs_review` does.
const DENIALS: &str = "aborted canceled cancelled declined error expired failed rejected voided";

/// The effects of a reference's servers, each with its record.
pub(in crate::rules) fn records<'a>(
    reference: &'a History,
    baseline: &Baseline,
) -> Vec<(&'a OutsideWrite, &'a RowWrite)> {
    let mut lasting = lasting_effects(&reference.writes)
        .filter(|effect| effect.sending.kind == Some(HostKind::Server))
        // The write after a payment page records the page, whether or not a buyer pays.
        .filter(|effect| !effect.write.invites_payment)
        .peekable();
    if lasting.peek().is_none() {
        return Vec::new();
    }
    let tables: BTreeSet<_> = compared_writes(baseline).map(|write| &write.table).collect();
    let candidates = || reference.row_writes.iter().filter(|write| tables.contains(&write.table));
    let steps = reference.steps();
    let pairs = lasting.filter_map(|effect| {
        let job = Job::around(&steps, effect.call?);
        let follows = |write: &&RowWrite| match write.call {
            Some(call) => job.after.contains(&call),
            None => {
                write.writer.name == effect.sending.client
                    && (effect.at_ns..effect.at_ns + REACTION_NS).contains(&write.at_ns)
            }
        };
        // A log is the record only if there is no other.
        let record = candidates().filter(follows).min_by_key(|write| suggests_log(&write.table))?;
        baseline.write_kinds.is_steady(record).then_some((effect, record))
    });
    pairs.collect()
}

/// The number of a run's effects on a route that were not taken back.
fn landed(run: &History, model: &OutsideWrite) -> usize {
    lasting_effects(&run.writes).filter(|effect| effect.route() == model.route()).count()
}

/// The first effect on whose record the run and its reference disagree.
///
/// Work that waits for a person owes no record. Beside such work, only a row that has failed counts.
pub(super) fn violation(
    comparison: &Comparison<'_, '_>,
    against_most: &[TableDifference],
) -> Option<RowViolation> {
    let mut violation = first_disagreement(comparison, against_most)?;
    let rows = &mut violation.table.rows;
    if against_most.iter().flat_map(|table| &table.rows).any(waits) {
        rows.retain(|row| !waits(row) && failed_column(row).is_some());
        violation.doubt = violation.doubt.or(Some(Doubt::Unrecorded));
    }
    (!rows.is_empty()).then_some(violation)
}

fn first_disagreement(
    comparison: &Comparison<'_, '_>,
    against_most: &[TableDifference],
) -> Option<RowViolation> {
    let Comparison { run, bounds, baseline, ref own_writes, ref most_writes, .. } = *comparison;
    let mut pairs = records(bounds.most, baseline);
    // If one row records a mail and a charge, the charge is the one to name.
    for of_record in pairs.chunk_by_mut(|(_, one), (_, next)| std::ptr::eq(*one, *next)) {
        of_record.sort_by_key(|(effect, _)| Purpose::of(effect));
    }
    pairs.into_iter().find_map(|(effect, record)| {
        // An effect that is missing is not a recorded one, so both counts are compared as shortfalls.
        let missing_effects = landed(bounds.most, effect).checked_sub(landed(run, effect))?;
        let missing_records = most_writes
            .count(record)
            .saturating_sub(own_writes.count(record) + other_records(comparison, effect, record));
        let is_of_record = |table: &&TableDifference| record.goes_to(&table.role, &table.path);
        let table = against_most.iter().find(is_of_record);
        let violation = |breach, table: &TableDifference, is_against_least, doubt| {
            let write = Some(record.clone());
            Some(RowViolation { breach, table: table.clone(), write, is_against_least, doubt })
        };
        if landed(run, effect) > 0 && missing_records > missing_effects {
            let table = table.filter(|table| table.rows.iter().any(|row| row.usual.is_some()))?;
            // The effect of an acknowledged request, or of one whose client never learned more.
            let is_owed =
                bounds.least.is_none_or(|least| landed(run, effect) <= landed(least, effect));
            // If a later effect replaces an earlier one, both references have as many, and either's rows are right.
            let has_rows_of = |least| {
                evidence::differences(run, least, &baseline.layout)
                    .is_some_and(|tables| !tables.iter().any(|table| is_of_record(&table)))
            };
            if is_owed && bounds.least.is_some_and(has_rows_of) {
                return None;
            }
            // A job that is stuck after its effect has the same cause as one that is stuck before it.
            if is_owed && comparison.claims.is_queue(table) && !contradicts(comparison, table) {
                return None;
            }
            // A provider shows its undelivered events, so the effect is not forgotten.
            let is_reported = !is_owed
                && run.refused_event(baseline).is_some_and(|event| event.host == effect.host);
            let doubt = if is_reported || is_recorded_by_webhook(run, effect, table) {
                Some(Doubt::Unrecorded)
            } else {
                doubt(comparison, table, is_owed)
            };
            return violation(RowBreach::Unrecorded(effect.clone().into()), table, false, doubt);
        }
        if let Some(table) = table
            && let Some((table, doubt)) =
                uncompensated(comparison, (effect, record), table, missing_effects)
        {
            let breach = RowBreach::Uncompensated(effect.clone().into());
            return violation(breach, &table, false, doubt);
        }
        // If the request was acknowledged, `work-finishes` reports the missing effect.
        let least = bounds.least.filter(|least| landed(run, effect) >= landed(least, effect))?;
        if table.is_some() || missing_effects <= missing_records {
            return None;
        }
        let against_least = evidence::differences(run, least, &baseline.layout)?;
        let table = against_least.iter().find(is_of_record)?;
        let doubt = is_log_without_amount(table, bounds.most, run).then_some(Doubt::Rows);
        violation(RowBreach::Unfounded(effect.clone().into()), table, true, doubt)
    })
}

/// Whether the rows that differ may only be lines in a log. `owner` is the history that has them.
fn is_log_without_amount(table: &TableDifference, reference: &History, owner: &History) -> bool {
    is_log(reference, &table.role, &table.path)
        && !table.rows.iter().any(|row| has_amount(row, owner))
}

/// The rows that had recorded an effect, and have left that state for one that no reference has. Each of the
/// `missing_effects`, which never landed or were taken back, accounts for one such row.
fn uncompensated(
    comparison: &Comparison<'_, '_>,
    (effect, record): (&OutsideWrite, &RowWrite),
    table: &TableDifference,
    missing_effects: usize,
) -> Option<(TableDifference, Option<Doubt>)> {
    let Comparison { bounds, baseline, new_names, .. } = *comparison;
    let kinds = &baseline.write_kinds;
    let stops_early = |column: &String| {
        bounds.most.row_writes.iter().any(|write| {
            write.at_ns > record.at_ns
                && write.goes_to(&table.role, &table.path)
                && write.assigns(column)
                && !kinds.are_alike(write, record)
                && comparison.own_writes.count(write) < comparison.most_writes.count(write)
        })
    };
    let state = kinds.introduced_names(bounds.most, record);
    let has_left_state = |row: &RowDifference| {
        (has_word(row, new_names) || failed_column(row).is_some())
            && row.columns.iter().any(|column| record.assigns(column) && stops_early(column))
            && !keeps_word(row, &state)
    };
    let mut table = table.clone();
    table.rows.retain(has_left_state);
    if table.rows.len() <= missing_effects || effect.write.is_mail() || effect.write.reverses {
        return None;
    }
    // A job that says `failed` does not claim to have left nothing behind, and not every effect can be taken back.
    let must_be_undone = is_declared_effect(effect)
        || effect.write.parameters.keys().any(|name| is_money(name))
        || table.rows.iter().all(|row| failed_column(row).is_none());
    let doubt = (!must_be_undone || state.is_empty()).then_some(Doubt::Uncompensated);
    Some((table, doubt))
}

/// The number of the run's records that have other words than usual, as `paid` by `reconciler` instead of `checkout`. Such
/// a write has the record's statement and one of the words that only the record has. It follows a confirmed attempt.
fn other_records(
    comparison: &Comparison<'_, '_>,
    effect: &OutsideWrite,
    record: &RowWrite,
) -> usize {
    let Comparison { run, bounds, baseline, .. } = *comparison;
    let kinds = &baseline.write_kinds;
    let mut own_words = &record.names - &bounds.most.sent_words();
    for other in bounds.most.row_writes.iter().filter(|other| !kinds.are_alike(other, record)) {
        own_words = &own_words - &other.names;
    }
    let confirmed_attempt = |write: &RowWrite| {
        let attempt = run.writes.iter().rposition(|attempt| {
            attempt.route() == effect.route()
                && attempt.sending.client == write.writer.name
                && attempt.at_ns <= write.at_ns
        });
        attempt.filter(|index| run.writes[*index].sending.was_accepted())
    };
    let mut usual = BTreeSet::new();
    let mut others = BTreeSet::new();
    for write in with_statement(run, record) {
        let has_failed =
            write.names.iter().any(|name| ASSUMED_STATES.contains(&&*name.to_lowercase()));
        if kinds.are_alike(write, record) {
            usual.extend(confirmed_attempt(write));
        } else if !write.names.is_disjoint(&own_words) && !has_failed {
            others.extend(confirmed_attempt(write));
        }
    }
    others.difference(&usual).count()
}

/// Whether the rows only lack some values, and a handler of the provider's webhook has written to their table.
fn is_recorded_by_webhook(run: &History, effect: &OutsideWrite, table: &TableDifference) -> bool {
    let lacks_only_values = table.rows.iter().all(|row| {
        row.own.is_some() && row.columns.iter().all(|column| row.values_of(column)[0].is_none())
    });
    let mut webhooks = run
        .operations
        .iter()
        .filter(|call| call.webhook.is_some() && call.host.name == effect.host);
    lacks_only_values
        && webhooks.any(|webhook| {
            let mut writes =
                run.row_writes.iter().filter(|write| write.goes_to(&table.role, &table.path));
            writes.any(|write| (webhook.at_ns..=webhook.end_ns()).contains(&write.at_ns))
        })
}

/// Whether a row has a word that no fault-free run writes, such as `failed`.
fn contradicts(comparison: &Comparison<'_, '_>, table: &TableDifference) -> bool {
    table.rows.iter().any(|row| row.usual.is_some() && has_word(row, comparison.new_names))
}

/// A row that is only behind may wait for its client's retry, and a job's state is not about one effect.
fn doubt(comparison: &Comparison<'_, '_>, table: &TableDifference, is_owed: bool) -> Option<Doubt> {
    let is_absent = table.rows.iter().any(|row| row.own.is_none());
    let is_wrong = is_owed || is_absent || contradicts(comparison, table);
    if !is_wrong {
        return Some(Doubt::Lagging);
    }
    let is_open = |row: &RowDifference| {
        has_new_state(row, comparison.new_names)
            && failed_column(row).is_none()
            && !row.differing_fields().any(|(column, value)| {
                // A message such as `unknown error` fills an empty column, whereas a state replaces another.
                row.values_of(&column.name)[1].is_some() && words::has_any(value, DENIALS)
            })
    };
    if table.rows.iter().all(is_open) {
        return Some(Doubt::Rows);
    }
    let most = comparison.bounds.most;
    (is_log_without_amount(table, most, most) || comparison.claims.is_queue(table))
        .then_some(Doubt::Unrecorded)
}
