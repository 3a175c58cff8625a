//! Reads what the differing rows of one table show.

use holdover_standin::words;
use holdover_wire::field_name;

use crate::comparison::replace_words;
use crate::rows::{RowDifference, TableDifference, is_bookkeeping_table};
use crate::rules::data::COUNTER_STEPS_MAX;
use crate::text::{Words, has_digit};

/// The words in the names of columns that count or order the attempts at some work.
const ATTEMPT_COLUMNS: &str =
    "attempt attempts retry retries tries version revision epoch fence generation";

/// What the run's writes and requests show about a table.
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub(super) struct Evidence {
    /// Whether one of the reference's writes to it was made more often.
    pub(super) has_extra_write: bool,
    /// See [`Bounds::has_copy`](super::Bounds::has_copy).
    pub(super) has_copy: bool,
    /// Whether a client saw an attempt of a request fail.
    pub(super) has_failed_attempt: bool,
    /// Whether workers claim its rows.
    pub(super) is_queue: bool,
    /// The names that only this run has written.
    pub(super) new_names: Words,
}

/// The meaning of a difference. A later one outweighs an earlier one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Reading {
    /// It records a failure or a retry, or a failed attempt has left it.
    Recorded,
    Unexplained,
    /// It is a repetition, but may be bookkeeping.
    MayBeRepeated,
    Interleaved,
    Repeated,
}

pub(super) fn read(table: &TableDifference, evidence: &Evidence) -> Reading {
    let readings = table.rows.iter().map(|row| read_row(row, table, evidence));
    let reading = readings.max().unwrap_or(Reading::Recorded);
    if is_bookkeeping_table(&table.name) { reading.min(Reading::MayBeRepeated) } else { reading }
}

fn read_row(row: &RowDifference, table: &TableDifference, evidence: &Evidence) -> Reading {
    let is_new = |value: &str| words::tokens(value).any(|word| evidence.new_names.contains(word));
    match (&row.own, &row.usual) {
        (Some(_), Some(_)) => {
            let columns = row.columns.iter().map(|column| match row.values_of(column) {
                [Some(own), _] if is_new(own) => Reading::Recorded,
                [Some(_), None] if !evidence.has_copy => Reading::Recorded,
                [Some(own), Some(usual)] => read_value(column, [own, usual], evidence),
                _ => Reading::Unexplained,
            });
            let readings: Vec<_> = columns.collect();
            let has_new_word =
                row.columns.iter().any(|name| row.values_of(name)[0].is_some_and(is_new));
            // The other values of a row that says `failed` follow from that.
            if has_new_word { None } else { readings.into_iter().max() }
                .unwrap_or(Reading::Recorded)
        }
        (Some(own), None) => {
            let has_new_word = own.iter().filter_map(|(_, value)| value.as_deref()).any(is_new);
            if row.is_copy {
                // A job that is queued twice may still run once.
                let is_certain = row.has_content() && !evidence.is_queue;
                if is_certain { Reading::Repeated } else { Reading::MayBeRepeated }
            } else if has_new_word || !table.is_used && !evidence.has_extra_write {
                Reading::Recorded
            } else if evidence.has_extra_write && !evidence.has_failed_attempt {
                Reading::MayBeRepeated
            } else if evidence.has_failed_attempt && !evidence.has_extra_write {
                Reading::Recorded
            } else {
                Reading::Unexplained
            }
        }
        (None, _) if evidence.new_names.is_empty() => Reading::Unexplained,
        (None, _) => Reading::Recorded,
    }
}

fn read_value(column: &str, [own, usual]: [&str; 2], evidence: &Evidence) -> Reading {
    let is_named =
        field_name::split(column).iter().any(|word| words::is_among(word, ATTEMPT_COLUMNS));
    let may_count_attempts = is_named || has_grown_a_little(own, usual);
    if evidence.has_extra_write {
        if may_count_attempts { Reading::MayBeRepeated } else { Reading::Repeated }
    } else if evidence.has_copy && !is_named {
        Reading::Interleaved
    } else {
        Reading::Unexplained
    }
}

/// Whether two values differ only in small numbers that have grown, as those of attempts do.
fn has_grown_a_little(own: &str, usual: &str) -> bool {
    let is_step = |(own, usual): (&str, &str)| {
        let numbers = own.parse::<i64>().ok().zip(usual.parse::<i64>().ok());
        let steps = numbers.map(|(own, usual)| own.saturating_sub(usual));
        own == usual || steps.is_some_and(|steps| (1..=COUNTER_STEPS_MAX).contains(&steps))
    };
    // A sign or a decimal point suggests an amount.
    !own.starts_with('-')
        && !own.contains('.')
        && replace_words(own, has_digit) == replace_words(usual, has_digit)
        && words::tokens(own).zip(words::tokens(usual)).all(is_step)
}

/// Whether a difference from the reference with the uncertain requests is not explained by their absence: it is one
/// more copy of a row, or a number that has moved further than they move it.
pub(super) fn exceeds_both(row: &RowDifference, against_least: &TableDifference) -> bool {
    let Some(other) =
        against_least.rows.iter().find(|other| other.own.is_some() && other.own == row.own)
    else {
        return row.is_copy && against_least.rows.iter().any(|other| other.values == row.values);
    };
    let is_beyond = |column: &String| {
        let number = |value: Option<&str>| value?.parse::<f64>().ok();
        let [own, most] = row.values_of(column).map(number);
        let least = number(other.values_of(column)[1]);
        matches!((own, most, least), (Some(own), Some(most), Some(least)) if (own - most) * (most - least) > 0.0)
    };
    row.is_copy || row.columns.iter().any(is_beyond)
}

/// Whether a row that differs has a value that the user has declared to wait for a person.
pub(super) fn waits(table: &TableDifference) -> bool {
    let mut fields = table.rows.iter().flat_map(|row| row.own.iter().flatten());
    fields.any(|(column, value)| {
        value.as_ref().is_some_and(|value| column.waiting_values.contains(value))
    })
}
