//! What is still direct evidence once a run has recorded that some work has failed.
//!
//! For example, order 701 says `failed`, and a label is missing. Only the application knows whether that is right, so it is an
//! [outcome](crate::outcome). A second copy of a label still fails.

use std::collections::BTreeSet;

use holdover_standin::words;

use super::weight::{Scale, Weight, is_bookkeeping};
use super::{StateBreach, StateViolation};
use crate::history::History;
use crate::operation::Operation;
use crate::state::{CollectionId, FieldDifference, Source, Value};
use crate::text::{Words, has_digit, words_of};

/// Turns the failures that such a record may explain into doubts.
pub(super) fn lower_weights(all: &mut [StateViolation], scale: &Scale<'_>) {
    let Scale { circumstances, writes, states: [own, usual], .. } = *scale;
    let failures = own.new_failures(usual);
    let unknown = first_unknown_state(all, scale);
    let has_failed = circumstances.has_given_up || !failures.is_empty();
    if !has_failed && unknown.is_none() && !circumstances.has_doubt {
        return;
    }
    let mut fields = all.iter().flat_map(|violation| &violation.difference.fields);
    let has_failed_state = fields
        .any(|field| !field.usual.is_empty() && field.own.iter().any(|value| value.is_failure));
    // Work that gives up may take an amount back with the command that has added it.
    let may_take_back = circumstances.has_given_up
        || has_failed_state
        || unknown.is_some()
        || writes.lacking.is_some();
    for violation in &mut *all {
        let StateViolation { difference, breach, .. } = &*violation;
        let has_copy = difference.fields.iter().any(|field| field.is_copy);
        let is_evidence = *breach == StateBreach::Repeated && (has_copy || !may_take_back)
            || difference.fields.iter().any(|field| replaces_result(&difference.id, field, scale));
        if !is_evidence {
            violation.weight =
                violation.weight.min(if has_failed { Weight::Recorded } else { Weight::Doubt });
        }
    }
    if let Some((index, place)) = unknown
        && !has_failed
        && all[index].weight != Weight::Failure
    {
        all[index].difference.fields.swap(0, place);
        all[index].breach = StateBreach::GivenUp;
        all[index].weight = Weight::Doubt;
        all.swap(0, index);
    }
}

/// Whether the run has stored the reference's result in a key, before the same step has recorded a failure there. Work
/// that is complete cannot have failed.
fn replaces_result(id: &CollectionId, field: &FieldDifference, scale: &Scale<'_>) -> bool {
    if id.source != Source::Key || scale.writes.lacking.is_some() {
        return false;
    }
    field.own.iter().filter(|own| own.is_failure).any(|own| {
        let Some(usual) = field.usual.iter().find(|usual| usual.record == own.record) else {
            return false;
        };
        let model = writes_of(usual, field, scale.reference).last();
        let Some((model, failure)) = model.zip(writes_of(own, field, scale.run).last()) else {
            return false;
        };
        // Another response may be a script's refusal.
        writes_of(usual, field, scale.run)
            .any(|result| result.site == failure.site && result.returned == model.returned)
    })
}

/// The applied commands that name a value with its key and its field.
fn writes_of<'a>(
    value: &'a Value,
    field: &'a FieldDifference,
    history: &'a History,
) -> impl Iterator<Item = &'a Operation> {
    let calls = history.operations.iter().zip(&history.outcomes);
    let applied = calls.filter(|(call, outcome)| call.writes && outcome.is_applied);
    applied.map(|(call, _)| call).filter(|call| {
        let has = |text: &str| call.sent_lines().any(|line| line == text.as_bytes());
        has(&value.record) && has(&value.text) && (field.path == "value" || has(&field.path))
    })
}

/// The first field with a state that no reference has, as the indices of its violation and of the field there.
fn first_unknown_state(all: &[StateViolation], scale: &Scale<'_>) -> Option<(usize, usize)> {
    let known = &known_words(scale.reference) | &scale.sent;
    let is_new = |value: &Value| {
        !value.is_failure
            && !has_digit(&value.text)
            && !value.text.contains(' ')
            && !matches!(&*value.text, "true" | "false" | "null")
            && words::tokens(&value.timeless).any(|word| !known.contains(word))
    };
    all.iter().enumerate().find_map(|(index, violation)| {
        let place = violation.difference.fields.iter().position(|field| {
            violation.breach != StateBreach::Torn
                && !field.usual.is_empty()
                && !is_bookkeeping(&field.path)
                && field.own.iter().any(is_new)
        })?;
        Some((index, place))
    })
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
