//! Recognises a doubled amount by the requests of its run.
//!
//! A number may differ from its reference for many harmless reasons: it may be random, or a part of an error. But if a
//! client has sent `730`, a write to `credits` has been repeated, and `credits` is off by exactly 730, then the amount was
//! applied twice. An amount that the server computes is recognised only if the number has exactly doubled.

use holdover_standin::words;
use serde_json::Value;

use super::{RowBreach, RowViolation};
use crate::baseline::Baseline;
use crate::changes::{Version, key_of};
use crate::history::History;
use crate::operation::HostKind;
use crate::rows::TableId;
use crate::rows::{Fields, RowDifference, RowWrite, TableDifference, evidence, kinds};
use crate::text::{Words, body_of};

/// The difference of two decimal amounts is not exact in binary.
const ROUNDING_MAX: f64 = 1e-6;

pub(crate) fn are_equal(number: f64, other: f64) -> bool {
    (number - other).abs() < ROUNDING_MAX
}

/// Whether two numbers differ by an amount, at most this many times. A difference that is no more than the number of
/// repetitions may only count them.
pub(crate) fn is_off_by(
    [own, usual]: [f64; 2],
    repetitions: usize,
    is_amount: impl Fn(f64) -> bool,
) -> bool {
    let excess = (own - usual).abs();
    let repetitions = u32::try_from(repetitions).unwrap_or(u32::MAX);
    excess > f64::from(repetitions)
        && (1..=repetitions).any(|count| is_amount(excess / f64::from(count)))
}

/// Whether the log shows that a number of a row is off by further steps of an amount that a client has sent.
///
/// It counts only if the reference makes that step too, and never the opposite one. Otherwise failed work may have taken
/// its own amount back.
pub(super) fn is_added_again(
    row: &RowDifference,
    table: &TableDifference,
    runs: [&History; 2],
) -> bool {
    row.columns.iter().any(|column| {
        let [Some(own), Some(usual)] =
            row.values_of(column).map(|value| value?.parse::<f64>().ok())
        else {
            return false;
        };
        let own_steps = steps(row.own.as_ref(), column, table, runs[0]);
        let usual_steps = steps(row.usual.as_ref(), column, table, runs[1]);
        let count = |steps: &[f64], step: f64| {
            steps.iter().filter(|other| are_equal(**other, step)).count()
        };
        usual_steps.iter().any(|step| {
            let repetitions = count(&own_steps, *step).saturating_sub(count(&usual_steps, *step));
            (own - usual) * step > 0.0
                && count(&usual_steps, -step) == 0
                && is_off_by([own, usual], repetitions, |amount| are_equal(amount, step.abs()))
                && sent(runs[0]).contains(&step.abs().to_string())
        })
    })
}

/// By how much each logged change of a row has moved a number.
fn steps(row: Option<&Fields>, column: &str, table: &TableDifference, run: &History) -> Vec<f64> {
    let key = row.map_or_default(key_of);
    let number =
        |version: &Option<Version>| version.as_ref()?.get(column)?.first()?.parse::<f64>().ok();
    let changes = kinds::writes_to(run, table).flat_map(|write| &write.changes);
    let own = changes.filter(|change| *change.item.primary_key() == key);
    own.filter_map(|change| Some(number(&change.after)? - number(&change.before)?)).collect()
}

/// Whether two values [are off by](is_off_by) a whole amount among `sent`, or by the second.
pub(super) fn is_off_by_amount(
    values: [Option<&str>; 2],
    sent: &Words,
    repetitions: usize,
) -> bool {
    let number = |value: Option<&str>| value?.parse::<f64>().ok();
    let [Some(own), Some(usual)] = values.map(number) else { return false };
    let is_amount = |amount: f64| {
        amount.fract() == 0.0
            && (sent.contains(&amount.to_string()) || are_equal(amount, usual.abs()))
    };
    is_off_by([own, usual], repetitions, is_amount)
}

pub(super) fn has_leaf_off_by_amount(
    [own, usual]: [&Value; 2],
    sent: &Words,
    repetitions: usize,
) -> bool {
    let Value::Object(fields) = own else {
        return is_off_by_amount(
            [Some(&own.to_string()), Some(&usual.to_string())],
            sent,
            repetitions,
        );
    };
    fields
        .iter()
        .any(|(key, value)| has_leaf_off_by_amount([value, &usual[key]], sent, repetitions))
}

/// The words in the bodies of the clients' writes and of webhooks, apart from keys. An id of 5 may equal a difference by chance.
pub(crate) fn sent(run: &History) -> Words {
    let calls = run.operations.iter().filter(|call| {
        call.is_write() && (call.host.kind == HostKind::Client || call.webhook.is_some())
    });
    let keys = run.keys();
    let mut sent = Words::new();
    for call in calls {
        let body = body_of(&call.sent);
        let body = String::from_utf8_lossy(&body);
        sent.extend(words::tokens(&body).filter(|word| !keys.contains(word)).map(String::from));
    }
    sent
}

/// A decimal column prints 730 as `730.00`.
fn whole_number(value: &str) -> Option<i64> {
    let (whole, fraction) = value.split_once('.').unwrap_or((value, ""));
    if fraction.bytes().all(|digit| digit == b'0') { whole.parse().ok() } else { None }
}

/// The numbers that the run's clients have sent, and that other seeds do not.
fn drawn_numbers(run: &History, baseline: &Baseline) -> Words {
    let mut drawn = &run.sent_words() - &baseline.workload.constants;
    drawn.retain(|word| word.parse::<u64>().is_ok());
    drawn
}

/// A column that varies among seeds, and that the run has set more often than its reference.
struct Suspect<'a> {
    table: &'a TableId,
    column: String,
    write: &'a RowWrite,
    repetitions: usize,
}

fn suspects<'a>(run: &History, reference: &'a History, baseline: &'a Baseline) -> Vec<Suspect<'a>> {
    let mut suspects = Vec::new();
    for table in baseline.layout.fixed_tables() {
        for column in evidence::varying_columns(&baseline.layout.of_table(table)) {
            let sets =
                |write: &&RowWrite| write.assigns(column) && write.goes_to(&table.0, &table.1);
            let Some(write) = reference.row_writes.iter().rfind(sets) else { continue };
            let [own, usual] =
                [run, reference].map(|side| side.row_writes.iter().filter(sets).count());
            if own > usual
                && baseline.has_value(table, column, |value| whole_number(value).is_some())
            {
                suspects.push(Suspect {
                    table,
                    column: column.into(),
                    write,
                    repetitions: own - usual,
                });
            }
        }
    }
    suspects
}

/// Whether the workload sends numbers that depend on its seed, and has columns that do.
pub(crate) fn can_vary(baseline: &Baseline) -> bool {
    let layout = &baseline.layout;
    layout.fixed_tables().any(|id| evidence::varying_columns(&layout.of_table(id)).next().is_some())
        && baseline.runs.first().is_some_and(|run| !drawn_numbers(run, baseline).is_empty())
}

/// Whether [`doubled`] could find anything. This needs neither the run's rows nor its own seed.
pub(crate) fn may_be_doubled(run: &History, baseline: &Baseline) -> bool {
    baseline.runs.first().is_some_and(|usual| !suspects(run, usual, baseline).is_empty())
}

/// The columns that have a random amount too often. The `reference` has the run's seed and requests.
pub fn doubled(run: &History, reference: &History, baseline: &Baseline) -> Vec<RowViolation> {
    let drawn = &drawn_numbers(run, baseline) & &reference.sent_words();
    let violations = suspects(run, reference, baseline).into_iter().filter_map(|suspect| {
        let Suspect { table: id, column, write, repetitions } = suspect;
        let exact = baseline.layout.with_values_of(id, &column);
        let mut tables = evidence::differences(run, reference, &exact)?.into_iter();
        let mut table = tables.find(|table| table.id() == *id)?;
        table.rows.retain(|row| is_off_by_amount(row.values_of(&column), &drawn, repetitions));
        (!table.rows.is_empty()).then(|| RowViolation {
            breach: RowBreach::Repeated,
            table,
            write: Some(write.clone()),
            is_against_least: false,
            doubt: None,
        })
    });
    violations.collect()
}
