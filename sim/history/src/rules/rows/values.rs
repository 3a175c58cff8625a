//! Reads what the differing rows of one table show.

use holdover_standin::words;

use super::amounts::{has_leaf_off_by_amount, is_off_by_amount};
use super::failed_states::failure_of;
use crate::rows::{RowDifference, RowWrite, TableDifference, date_of, has_grown_by};
use crate::rules::inputs::ChangedInputs;
use crate::text::Words;

/// What the run's writes and requests show about a table.
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub(super) struct Evidence<'a> {
    /// The reference's writes to it that the run has made more often.
    pub(super) repeated: Vec<&'a RowWrite>,
    /// The number of those repetitions, each of which may have raised a count by one.
    pub(super) further_writes: usize,
    /// The number of its further writes to the table of a file, where an upsert that is repeated looks like another statement.
    pub(super) further_updates: usize,
    /// Whether an extra row only describes an attempt that has failed.
    pub(super) logs_failure: &'a dyn Fn(&RowDifference) -> bool,
    /// The most by which the run's further attempts at anything may have raised a version or an epoch.
    pub(super) steps_max: usize,
    /// Whether a column that a write sets in a row may count the attempts at other work.
    pub(super) may_count: &'a dyn Fn(&RowWrite, &RowDifference, &str) -> bool,
    /// Whether it may be a [back-off](super::back_off) instead.
    pub(super) may_back_off: &'a dyn Fn(&RowWrite, &RowDifference, &str) -> bool,
    /// Whether a column of a row belongs to a [lease](super::lease) that only the run still has.
    pub(super) is_lease: &'a dyn Fn(&RowDifference, &str) -> bool,
    /// If the reference's value is a [token](super::token), how many more the run may have used up.
    pub(super) further_tokens: &'a dyn Fn(&RowWrite, &str) -> Option<usize>,
    /// Whether an extra row has the values of a request that a client has repeated.
    pub(super) is_resent: &'a dyn Fn(&RowDifference) -> bool,
    /// Whether the differences may only annotate other work.
    pub(super) is_annotation: bool,
    /// Whether a column of a row may only describe the latest delivery of a webhook.
    pub(super) names_delivery: &'a dyn Fn(&RowDifference, &str) -> bool,
    /// Whether the run has written to it with a statement that the reference lacks.
    pub(super) has_new_statement: bool,
    /// See [`Bounds::has_copy`](super::Bounds::has_copy).
    pub(super) has_copy: bool,
    /// Whether a webhook was handled in another place than in the reference.
    pub(super) is_reordered: bool,
    /// Whether fault-free runs show that the reference's value of a column is not random.
    pub(super) is_learned: &'a dyn Fn(&str, Option<&str>) -> bool,
    /// Whether a client saw an attempt of a request fail.
    pub(super) has_failed_attempt: bool,
    /// Whether workers claim its rows.
    pub(super) is_queue: bool,
    /// The names that only this run has written.
    pub(super) new_names: &'a Words,
    pub(super) inputs: &'a ChangedInputs,
    /// The amounts that the run's clients may have sent.
    pub(super) sent: &'a Words,
}

/// The meaning of a difference. A later one outweighs an earlier one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Reading {
    /// It records a failure or a retry, or a failed attempt has left it.
    Recorded,
    Unexplained,
    /// It is a repetition, but may be bookkeeping.
    MayBeRepeated,
    Reordered,
    Interleaved,
    Repeated,
}

pub(super) fn read(rows: &[RowDifference], evidence: &Evidence<'_>) -> Reading {
    let readings = rows.iter().map(|row| read_row(row, evidence));
    let reading = readings.max().unwrap_or(Reading::Recorded);
    if evidence.is_annotation && reading == Reading::Reordered {
        Reading::Unexplained
    } else if evidence.is_annotation {
        reading.min(Reading::MayBeRepeated)
    } else {
        reading
    }
}

/// Whether the values in which a row differs have one of these words. All those of an extra row differ.
pub(super) fn has_word(row: &RowDifference, names: &Words) -> bool {
    row.differing_fields()
        // Such a document has random words.
        .filter(|(column, _)| row.documents_of(&column.name).is_none())
        .flat_map(|(_, value)| words::tokens(value))
        .any(|word| names.contains(word))
}

/// Whether the values in which a row differs have one of these words in the reference, and no other input has replaced it.
pub(super) fn lacks_word(row: &RowDifference, names: &Words, inputs: &ChangedInputs) -> bool {
    let mut reversed =
        RowDifference { own: row.usual.clone(), usual: row.own.clone(), ..row.clone() };
    reversed.columns.retain(|column| !is_input(row, column, inputs));
    has_word(&reversed, names)
}

/// Whether a column differs only as the answer of a source does. A state of failure keeps its meaning, whatever its origin.
fn is_input(row: &RowDifference, column: &str, inputs: &ChangedInputs) -> bool {
    let [Some(own), Some(usual)] =
        row.documents_of(column).unwrap_or_else(|| row.values_of(column))
    else {
        return false;
    };
    inputs.explain(own, usual) && failure_of(row).is_none()
}

/// The words of the columns in which two versions of a row differ, in the run and in the reference.
pub(super) fn differing_words(row: &RowDifference) -> [Words; 2] {
    [0, 1].map(|side| {
        let values = row.columns.iter().filter_map(|column| row.values_of(column)[side]);
        values.flat_map(words::tokens).map(String::from).collect()
    })
}

/// Whether any value of the run's row has one of these words.
pub(super) fn keeps_word(row: &RowDifference, names: &Words) -> bool {
    let values = row.own.iter().flatten().filter_map(|(_, value)| value.as_deref());
    values.flat_map(words::tokens).any(|word| names.contains(word))
}

fn read_row(row: &RowDifference, evidence: &Evidence<'_>) -> Reading {
    let is_repeated = !evidence.repeated.is_empty();
    match (&row.own, &row.usual) {
        // A job that is queued twice may still run once.
        _ if row.is_copy && row.has_content() && !evidence.is_queue => Reading::Repeated,
        _ if row.is_copy => Reading::MayBeRepeated,
        _ if has_word(row, evidence.new_names) => read_failed_row(row, evidence),
        (Some(_), Some(_)) => {
            let readings = row.columns.iter().map(|column| read_column(row, column, evidence));
            readings.max().unwrap_or(Reading::Recorded)
        }
        (Some(_), None) if (evidence.logs_failure)(row) => Reading::Recorded,
        (Some(_), None) if !evidence.is_queue && (evidence.is_resent)(row) => Reading::Repeated,
        (Some(_), None) if is_repeated && !evidence.has_failed_attempt => Reading::MayBeRepeated,
        (Some(_), None) if evidence.has_failed_attempt && !is_repeated => Reading::Recorded,
        // A late event has brought a deleted row back.
        (Some(_), None) if evidence.is_reordered && !evidence.has_new_statement => {
            Reading::Reordered
        }
        (None, _) if evidence.has_new_statement && !evidence.new_names.is_empty() => {
            Reading::Recorded
        }
        _ => Reading::Unexplained,
    }
}

/// A document with varying leaves often describes the latest attempt, so only a doubled amount in it is certain.
fn read_column(row: &RowDifference, column: &str, evidence: &Evidence<'_>) -> Reading {
    if is_input(row, column, evidence.inputs) {
        return Reading::Unexplained;
    }
    let Some(documents) = row.documents_of(column) else {
        return read_value(row, column, row.values_of(column), evidence);
    };
    let [own, usual] =
        documents.map(|text| text.and_then(|text| text.parse().ok()).unwrap_or_default());
    match read_value(row, column, documents, evidence) {
        Reading::Repeated
            if has_leaf_off_by_amount([&own, &usual], evidence.sent, evidence.further_writes) =>
        {
            Reading::Repeated
        }
        Reading::Repeated | Reading::MayBeRepeated => Reading::MayBeRepeated,
        Reading::Recorded | Reading::Unexplained | Reading::Reordered | Reading::Interleaved => {
            Reading::Unexplained
        }
    }
}

/// A row that says `failed` may lack values because of that, but that is no excuse for a doubled number.
fn read_failed_row(row: &RowDifference, evidence: &Evidence<'_>) -> Reading {
    let readings = row.columns.iter().map(|column| {
        let values = row.values_of(column);
        if is_input(row, column, evidence.inputs) {
            Reading::Unexplained
        } else if row.documents_of(column).is_some()
            && read_column(row, column, evidence) == Reading::Repeated
        {
            Reading::Repeated
        } else if !row.differs_in_number(column)
            || read_value(row, column, values, evidence) != Reading::Repeated
        {
            // A new word that a source has supplied need not record a failure.
            let has_input = values[0].is_some_and(|own| evidence.inputs.occur_in(own));
            if has_input && failure_of(row).is_none() {
                Reading::Unexplained
            } else {
                Reading::Recorded
            }
        } else if is_off_by_amount(values, evidence.sent, evidence.further_writes) {
            Reading::Repeated
        } else {
            // The number may describe the failure, as a status or a delay does.
            Reading::MayBeRepeated
        }
    });
    readings.max().unwrap_or(Reading::Recorded)
}

fn read_value(
    row: &RowDifference,
    column: &str,
    [own, usual]: [Option<&str>; 2],
    evidence: &Evidence<'_>,
) -> Reading {
    let may_be_id = row.may_have_id_in(column);
    let is_time = own.or(usual).and_then(date_of).is_some();
    if let Some(write) = evidence.repeated.iter().find(|write| write.may_change(column, is_time)) {
        let may_be_bookkeeping = match own.zip(usual) {
            Some((own, usual)) => {
                let tokens = (evidence.further_tokens)(write, usual);
                has_grown_by(own, usual, evidence.steps_max.max(tokens.unwrap_or(0)))
                    && (!row.differs_in_number(column)
                        || evidence.is_queue
                        || tokens.is_some()
                        || (evidence.may_count)(write, row, column))
            }
            None => is_time,
        };
        if may_be_id
            || may_be_bookkeeping
            || (evidence.is_lease)(row, column)
            || (evidence.may_back_off)(write, row, column)
        {
            Reading::MayBeRepeated
        } else {
            Reading::Repeated
        }
    } else if !may_be_id && is_off_by_amount([own, usual], evidence.sent, evidence.further_updates)
    {
        Reading::Repeated
    } else if evidence.has_copy && !may_be_id && (evidence.is_learned)(column, usual) {
        Reading::Interleaved
    } else if usual.is_none() && evidence.has_new_statement {
        Reading::Recorded
    } else if evidence.is_reordered
        && !is_time
        && !may_be_id
        && !(evidence.names_delivery)(row, column)
        && (evidence.is_learned)(column, usual)
    {
        Reading::Reordered
    } else {
        Reading::Unexplained
    }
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

pub(super) fn row_waits(row: &RowDifference) -> bool {
    let mut fields = row.own.iter().flatten();
    fields.any(|(column, value)| column.waits_with(value.as_ref()))
}
