//! Judges the [state](crate::state) of a run beside that of one reference.
//!
//! For example, `GET /balance` says 90 where the reference says 95. A value that is doubled, lost or stale fails. What may be
//! bookkeeping or the result of another right order raises a question. Work whose failure is on record is excused, but
//! nothing that it has doubled.
//!
//! The rules of rows know more about SQL than a read shows, so a difference that the rows have too is left to them.

mod repetition;
mod weight;
mod witness;

use std::collections::BTreeSet;

use holdover_standin::words;

pub use self::weight::Weight;
use self::weight::{Scale, is_bookkeeping};
pub use self::witness::{may_show_work, witnesses};
use crate::baseline::Baseline;
use crate::history::History;
use crate::rows::{TableDifference, layout, names_table};
use crate::state::writes::Writes;
use crate::state::{self, Difference, FieldDifference, PRESENCE, Value};
use crate::text::{Words, has_digit, words_of};

/// A collection that differs from a reference.
#[derive(Clone, Debug)]
pub struct StateViolation {
    /// Its gravest field comes first.
    pub difference: Difference,
    pub breach: StateBreach,
    pub weight: Weight,
    /// The index of the reference's write that the run has repeated or lacks, if one explains it.
    pub write: Option<usize>,
}

/// What has happened to a collection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StateBreach {
    Repeated,
    Unfinished,
    /// Its first field has a state that no reference has.
    GivenUp,
    /// A file was written in part.
    Torn,
    /// A read gets a server's error.
    Unreadable,
    Wrong,
}

/// What a comparison knows about its run, beside the history.
#[derive(Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub struct Circumstances {
    pub is_race: bool,
    /// Whether holdover has sent a request again that [counts once](super::copies).
    pub counts_once: bool,
    /// Whether another check has excused some missing work, or has asked about the run.
    pub has_excuse: bool,
    /// Whether a clock was set, so that data may have expired.
    pub has_clock_step: bool,
}

/// The collections that differ, apart from those in which SQL rows differ too. Empty unless both states were read.
pub fn differences(run: &History, reference: &History, baseline: &Baseline) -> Vec<Difference> {
    let [Some(own), Some(usual)] = &[run, reference].map(|run| baseline.state.view(run)) else {
        return Vec::new();
    };
    let drawn = &(&run.sent_words() & &reference.sent_words()) - &baseline.workload.constants;
    let drawn: Vec<f64> = drawn.iter().filter_map(|word| word.parse().ok()).collect();
    let mut all = state::differences([own, usual], &baseline.state, &drawn);
    if all.is_empty() {
        return all;
    }
    let tables = layout::differences(run, reference, &baseline.layout).unwrap_or_default();
    let judged = super::retries::differing_tables(run, reference, baseline);
    for difference in &mut all {
        let mut origins =
            own.collections.get(&difference.id).into_iter().flat_map(|one| &one.origins);
        let has_read = origins.any(|(store, name)| {
            judged.iter().any(|table| table.role == *store && names_table(name, &table.path))
        });
        difference.fields.retain(|field| !has_read && !is_in_rows(field, &tables));
    }
    weight::remove_gaps(&mut all, run);
    all.retain(|difference| !difference.fields.is_empty());
    all
}

/// Whether each value of a field is one in which the rows differ, on the same side.
fn is_in_rows(field: &FieldDifference, tables: &[TableDifference]) -> bool {
    let is_in = |value: &Value, side: usize| {
        let mut rows = tables.iter().flat_map(|table| &table.rows);
        rows.any(|row| {
            let mut cells = [&row.own, &row.usual][side].iter().flatten();
            cells.any(|(_, cell)| cell.as_deref().unwrap_or("null") == value.text)
        })
    };
    field.own.iter().all(|value| is_in(value, 0)) && field.usual.iter().all(|value| is_in(value, 1))
}

/// Weighs the [`differences`] from a reference. The gravest comes first.
pub fn judge(
    [run, reference]: [&History; 2],
    differences: Vec<Difference>,
    baseline: &Baseline,
    circumstances: Circumstances,
) -> Vec<StateViolation> {
    let states = [run, reference].map(|run| baseline.state.view(run));
    let ([Some(own), Some(usual)], [_, ..]) = (&states, &differences[..]) else {
        return Vec::new();
    };
    let writes = Writes::of(run, reference, &baseline.steady_sites);
    let sent = run.sent_words();
    let scale = Scale {
        run,
        reference,
        states: [own, usual],
        baseline,
        circumstances,
        writes: &writes,
        sent,
    };
    let mut all: Vec<_> = differences.into_iter().map(|one| scale.weigh(one)).collect();
    if !circumstances.is_race {
        excuse_given_up(&mut all, &scale);
    }
    all.sort_by_key(|violation| std::cmp::Reverse(violation.weight));
    all
}

/// A state of failure excuses the work that is missing. A state that no reference has takes its place, as one question.
fn excuse_given_up(all: &mut [StateViolation], scale: &Scale<'_>) {
    let [own, usual] = scale.states;
    let failure = own.new_failure(usual);
    let mut unknown = None;
    if failure.is_none() && !scale.circumstances.has_excuse {
        let known = &known_words(scale.reference) | &scale.sent;
        let is_new_state = |field: &FieldDifference| {
            let is_new = |value: &Value| {
                let mut words = words::tokens(&value.timeless);
                !has_digit(&value.text)
                    && !value.text.contains(' ')
                    && !matches!(&*value.text, "true" | "false" | "null")
                    && words.any(|word| !known.contains(word))
            };
            !field.usual.is_empty() && field.own.iter().any(is_new) && !is_bookkeeping(&field.path)
        };
        unknown = all.iter().enumerate().find_map(|(index, violation)| {
            let place = violation.difference.fields.iter().position(is_new_state)?;
            (violation.breach != StateBreach::Torn).then_some((index, place))
        });
        if unknown.is_none() {
            return;
        }
    }
    for (index, violation) in all.iter_mut().enumerate() {
        let Difference { id, fields, .. } = &mut violation.difference;
        // Another job of the same kind has stopped without such a record.
        let is_bystander = |field: &FieldDifference| {
            failure
                .is_some_and(|(other, path, _)| other.pattern == id.pattern && path == field.path)
                && field.own.len() == field.usual.len()
                && field.own.iter().any(|value| !value.is_failure)
        };
        if violation.weight == Weight::Failure && fields.iter().any(|field| scale.is_doubled(field))
        {
            violation.breach = StateBreach::Repeated;
            violation.write = scale.writes.repeated;
        } else if let Some(place) = fields.iter().position(is_bystander) {
            fields.swap(0, place);
            // The items of a list may be the steps of one job.
            if fields[0].path.contains("[]") {
                violation.weight = violation.weight.min(Weight::Question);
            }
        } else if let Some((_, place)) = unknown.filter(|(marked, _)| *marked == index) {
            fields.swap(0, place);
            violation.breach = StateBreach::GivenUp;
            violation.weight = Weight::Question;
        } else if violation.breach == StateBreach::Repeated && violation.weight == Weight::Failure {
            if !fields.iter().any(|field| field.is_copy) {
                violation.weight = Weight::Question;
            }
        } else {
            violation.weight = Weight::Note;
        }
    }
}

/// The words that a reference passes through, as far as its messages and its end show them.
fn known_words(reference: &History) -> Words {
    let messages = reference.operations.iter().flat_map(|call| [&call.sent, &call.returned]);
    let mut known: Words = messages
        .collect::<BTreeSet<_>>()
        .into_iter()
        .flat_map(|message| words_of(message))
        .collect();
    let collections = reference.state.iter().flat_map(|state| &state.collections);
    known.extend(collections.flat_map(|(id, collection)| collection.words(id)).map(String::from));
    known
}

/// Keeps what a request with an unknown outcome does not explain. It may stay half done, but nothing may exceed the whole.
pub fn beyond_uncertain(
    differences: &mut Vec<Difference>,
    [least, most]: [&History; 2],
    baseline: &Baseline,
) {
    let work = self::differences(most, least, baseline);
    for difference in differences.iter_mut() {
        let Some(work) = work.iter().find(|other| other.id == difference.id) else {
            difference.fields.retain(|field| !field.usual.is_empty());
            continue;
        };
        difference.is_torn = false;
        difference.fields.retain(|field| {
            let step = work.fields.iter().find(|other| other.path == field.path);
            let steps = step.map(FieldDifference::growths).unwrap_or_default();
            let is_beyond = |(shape, growth): (String, f64)| {
                step.is_none() || steps.get(&shape).is_some_and(|step| step * growth > 0.0)
            };
            field.is_copy || field.path != PRESENCE && field.growths().into_iter().any(is_beyond)
        });
    }
    differences.retain(|difference| !difference.fields.is_empty());
}
