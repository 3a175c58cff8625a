//! The direct evidence in the differing rows of one table.

use holdover_standin::words;

use super::RowBreach;
use super::amounts::{has_leaf_off_by_amount, is_off_by, is_off_by_amount};
use super::failed_states::failed_column;
use crate::diff::pairing::has_grown_by;
use crate::rows::days::{are_near, day_of};
use crate::rows::{RowDifference, RowWrite, TableDifference, date_of};
use crate::rules::inputs::ChangedInputs;
use crate::text::Words;

/// What the run's writes and requests show about a table.
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub(super) struct Evidence<'a> {
    /// The reference's writes to it that the run has made more often.
    pub(super) repeated: &'a [&'a RowWrite],
    /// The number of those repetitions, each of which may have raised a count by one.
    pub(super) further_writes: usize,
    /// The number of its further writes to the table of a file, where an upsert that is repeated looks like another statement.
    pub(super) further_updates: usize,
    /// The most by which the run's further attempts at anything may have raised a version or an epoch.
    pub(super) steps_max: usize,
    /// Whether a column that a write sets in a row may count the attempts at other work.
    pub(super) may_count: &'a dyn Fn(&RowWrite, &RowDifference, &str) -> bool,
    /// Whether a write is a claim, which may lengthen a back-off.
    pub(super) is_claim: &'a dyn Fn(&RowWrite) -> bool,
    /// If the reference's value is a [token](super::token), how many more the run may have used up.
    pub(super) further_tokens: &'a dyn Fn(&RowWrite, &str) -> Option<usize>,
    /// Whether an extra row has the values of a request that a client has repeated.
    pub(super) is_resent: &'a dyn Fn(&RowDifference) -> bool,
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

/// A repetition explains any other damage, so it comes first.
pub(super) fn breach(rows: &[RowDifference], evidence: &Evidence<'_>) -> Option<RowBreach> {
    let all = rows.iter().flat_map(|row| breaches_of_row(row, evidence));
    all.min_by_key(|breach| !matches!(breach, RowBreach::Repeated))
}

/// Whether a value may stand for no holder, no time or no flag.
pub(crate) fn is_blank(value: Option<&str>) -> bool {
    value.is_none_or(|value| {
        matches!(value, "" | "f" | "false")
            || value.parse::<f64>().is_ok_and(|number| number <= 0.0)
    })
}

/// Whether both versions of a row have about the same time in a column, as the end of a lease and its release are.
pub(super) fn has_near_times(row: &RowDifference, column: &str) -> bool {
    let [own, usual] = row.values_of(column).map(|value| day_of(value?));
    own.zip(usual).is_some_and(|(own, usual)| are_near(own, usual))
}

/// Whether a word that no reference writes has taken the place of a usual value, as `retrying` does of `done`.
pub(super) fn has_new_state(row: &RowDifference, new_names: &Words) -> bool {
    let mut replaced = row.clone();
    replaced.columns.retain(|column| row.values_of(column)[1].is_some());
    row.usual.is_some() && has_word(&replaced, new_names)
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
    inputs.explain(own, usual) && failed_column(row).is_none()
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

fn breaches_of_row(row: &RowDifference, evidence: &Evidence<'_>) -> Vec<RowBreach> {
    let has_new_word = has_word(row, evidence.new_names);
    let of_whole_row = if row.is_copy {
        // A job that is queued twice may still run once.
        (row.has_content() && !evidence.is_queue).then_some(RowBreach::Repeated)
    } else if row.usual.is_some() {
        let columns = row.columns.iter().filter(|column| !is_input(row, column, evidence.inputs));
        return columns
            .filter_map(|column| breach_of_column(row, column, has_new_word, evidence))
            .collect();
    } else if has_new_word {
        None
    } else if !evidence.is_queue && (evidence.is_resent)(row) {
        Some(RowBreach::Repeated)
    } else {
        // A late event has brought a deleted row back.
        let has_other_cause = evidence.has_new_statement
            || evidence.has_failed_attempt == evidence.repeated.is_empty();
        (evidence.is_reordered && !has_other_cause).then_some(RowBreach::Reordered)
    };
    Vec::from_iter(of_whole_row)
}

/// A document with varying leaves, or a row that `has_new_word`, often describes the latest attempt. Only a doubled amount
/// is evidence there.
fn breach_of_column(
    row: &RowDifference,
    column: &str,
    has_new_word: bool,
    evidence: &Evidence<'_>,
) -> Option<RowBreach> {
    let documents = row.documents_of(column);
    let values = documents.unwrap_or_else(|| row.values_of(column));
    let breach = breach_of_value(row, column, values, evidence)?;
    let is_doubled = if documents.is_some() {
        let [own, usual] =
            values.map(|text| text.and_then(|text| text.parse().ok()).unwrap_or_default());
        has_leaf_off_by_amount([&own, &usual], evidence.sent, evidence.further_writes)
    } else if has_new_word {
        is_off_by_amount(values, evidence.sent, evidence.further_writes)
    } else {
        return Some(breach);
    };
    (is_doubled && matches!(breach, RowBreach::Repeated)).then_some(breach)
}

fn breach_of_value(
    row: &RowDifference,
    column: &str,
    values @ [own, usual]: [Option<&str>; 2],
    evidence: &Evidence<'_>,
) -> Option<RowBreach> {
    if row.may_have_id_in(column) || has_near_times(row, column) {
        return None;
    }
    let is_time = own.or(usual).and_then(date_of).is_some();
    if let Some(write) = evidence.repeated.iter().find(|write| write.may_change(column, is_time)) {
        return is_repeated_change(write, row, column, values, evidence)
            .then_some(RowBreach::Repeated);
    }
    let is_learned = || (evidence.is_learned)(column, usual);
    if is_off_by_amount(values, evidence.sent, evidence.further_updates) {
        Some(RowBreach::Repeated)
    } else if evidence.has_copy && is_learned() {
        Some(RowBreach::Interleaved)
    } else if usual.is_none() && evidence.has_new_statement {
        None
    } else {
        let is_result = !is_time && !(evidence.names_delivery)(row, column);
        (evidence.is_reordered && is_result && is_learned()).then_some(RowBreach::Reordered)
    }
}

/// Whether a repeated write has changed a result, and has not only counted an attempt or left a lease.
fn is_repeated_change(
    write: &RowWrite,
    row: &RowDifference,
    column: &str,
    [own, usual]: [Option<&str>; 2],
    evidence: &Evidence<'_>,
) -> bool {
    let Some((own, usual)) = own.zip(usual) else {
        return usual.is_some_and(|usual| date_of(usual).is_none());
    };
    let tokens = (evidence.further_tokens)(write, usual);
    let is_number = row.differs_in_number(column);
    if has_grown_by(own, usual, evidence.steps_max.max(tokens.unwrap_or(0))) {
        let is_beside_work =
            evidence.is_queue || tokens.is_some() || (evidence.may_count)(write, row, column);
        return is_number && !is_beside_work;
    }
    match own.parse::<f64>().ok().zip(usual.parse::<f64>().ok()) {
        Some((own, usual)) if own > usual && (usual <= 0.0 || (evidence.is_claim)(write)) => {
            is_off_by([own, usual], evidence.further_writes, |amount| {
                evidence.sent.contains(&amount.to_string())
            })
        }
        Some(_) => true,
        None => !is_blank(Some(usual)),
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
