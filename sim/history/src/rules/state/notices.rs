//! The values that say that their work has given up, and what the [judge](crate::rules::missing) makes of the rest.

use std::collections::BTreeSet;

use holdover_standin::words;

use super::amounts::{Amounts, SteadyWrites};
use super::weight::{Scale, Weight, is_bookkeeping};
use super::{StateBreach, StateViolation};
use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::Operation;
use crate::rules::missing::{Cover, Item, Judge, Notice, keep_worst};
use crate::state::{CollectionId, Difference, FieldDifference, PRESENCE, Source, Value};
use crate::text::{Words, has_digit, words_of};

/// Lowers the weight of what failed work lacks, but not that of a doubled number. A state that no reference has raises a
/// doubt in its place.
pub(super) fn apply(all: &mut Vec<StateViolation>, scale: &Scale<'_>, writes: &SteadyWrites<'_>) {
    let Scale { run, reference, baseline, circumstances, .. } = *scale;
    let failures = scale.states[0].new_failures(scale.states[1]);
    let mut notices: Vec<_> = failures
        .iter()
        .map(|(id, path, value)| notice(id, path, value, differences_of(all), run, baseline))
        .collect();
    let (unclear, clear): (Vec<_>, Vec<_>) =
        circumstances.notices.iter().cloned().partition(|notice| notice.is_unclear);
    notices.extend(clear);
    let mut judge = Judge::new([run, reference], baseline, &notices, circumstances.experiment);
    let asked = first_unknown_state(&judge, all, scale).map(|(asked, notices)| {
        judge = judge.with_further(&notices);
        asked
    });
    let with_unclear = (!unclear.is_empty()).then(|| judge.with_further(&unclear));
    let lenient = with_unclear.as_ref().unwrap_or(&judge);
    let amounts = Amounts::new(scale, lenient, writes);
    let mut doubts = Vec::new();
    for (index, violation) in all.iter_mut().enumerate() {
        let is_failure = violation.weight == Weight::Failure;
        match if is_failure { amounts.doubled(&violation.difference) } else { None } {
            Some(doubled) if doubled.weight == Weight::Failure && doubled.is_against_experiment => {
                *violation = doubled;
                continue;
            }
            Some(doubled) if doubled.weight == Weight::Failure => {
                violation.breach = doubled.breach;
                violation.write = doubled.write;
                continue;
            }
            _ if !lenient.has_notices() => continue,
            doubled => doubts.extend(doubled),
        }
        let fields = &violation.difference.fields;
        let is_repeated = is_failure && violation.breach == StateBreach::Repeated;
        if is_repeated && fields.iter().any(|field| field.is_copy) {
            continue;
        }
        let mut rest = violation.difference.clone();
        let worst = keep_worst(&mut rest.fields, |field| {
            let id = &violation.difference.id;
            if replaces_result(id, field, scale) {
                return Cover::None;
            }
            // A record that has such a state of its own would have to say that it has failed too.
            let has_own_state = failures
                .iter()
                .any(|(other, path, _)| other.pattern == id.pattern && *path == field.path)
                && field.own.len() == field.usual.len()
                && field.own.iter().any(|value| !value.is_failure);
            match (has_own_state, cover(&judge, violation, field)) {
                // The items of a list may be the steps of one job.
                (true, cover) if field.path.contains("[]") => cover.max(Cover::Doubtful),
                (true, _) => Cover::None,
                (false, Cover::None) => cover(lenient, violation, field).max(Cover::Doubtful),
                (false, _) if has_copy(id, field, scale) => Cover::Doubtful,
                (false, cover) => cover,
            }
        });
        let mut uncovered = scale.weigh(rest);
        // The writes that failed work lacks do not explain the changed value of another work.
        let first = &uncovered.difference.fields[0];
        let is_changed = first.path != PRESENCE && first.own.len() == first.usual.len();
        if worst == Cover::None
            && uncovered.breach == StateBreach::Unfinished
            && is_changed
            && writes.others_only_repeat(&judge)
        {
            uncovered.breach = StateBreach::Wrong;
            uncovered.write = None;
        }
        uncovered.weight = uncovered.weight.min(match worst {
            Cover::Own if !is_repeated => Weight::Note,
            Cover::Own | Cover::Doubtful => Weight::Doubt,
            Cover::None => Weight::Failure,
        });
        if uncovered.weight == Weight::Doubt && (circumstances.has_doubt || asked.is_some()) {
            uncovered.weight = Weight::Note;
        }
        match asked {
            Some((marked, place)) if marked == index && uncovered.weight != Weight::Failure => {
                violation.difference.fields.swap(0, place);
                violation.breach = StateBreach::GivenUp;
                violation.weight = Weight::Doubt;
            }
            _ => *violation = uncovered,
        }
    }
    // Work with an unclear notice may have finished, unless its writes show otherwise.
    if judge.has_notices() || lenient.has_notices() && writes.has_offset() {
        doubts.extend(amounts.offsets());
    }
    if circumstances.has_doubt || asked.is_some() {
        doubts.retain(|violation| violation.weight == Weight::Failure);
    }
    // They come first, because they say more than another doubt about the same number.
    all.splice(..0, doubts);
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

/// Whether a key or a file has one of the reference's values twice. No failure excuses that.
fn has_copy(id: &CollectionId, field: &FieldDifference, scale: &Scale<'_>) -> bool {
    let [own, usual] = scale.states.map(|state| state.values(id, &field.path));
    id.source != Source::Read
        && !field.usual.is_empty()
        && field.own.iter().any(|value| {
            usual.iter().any(|other| other.timeless == value.timeless)
                && own
                    .iter()
                    .filter(|other| other.record == value.record && other.text == value.text)
                    .count()
                    > 1
        })
}

/// What a run has only added may describe its failure, unless it is a job that is still in its queue.
fn cover(judge: &Judge<'_>, violation: &StateViolation, field: &FieldDifference) -> Cover {
    let item = |value: &Value| Item::value(&violation.difference.id, &field.path, value);
    let has_only_added = violation.difference.fields.iter().all(|field| field.usual.is_empty());
    let covers: Vec<_> = if has_only_added && violation.breach == StateBreach::Unfinished {
        field.own.iter().map(|value| judge.cover_rest(&item(value))).collect()
    } else {
        field.usual.iter().map(|value| judge.cover(&item(value))).collect()
    };
    covers.into_iter().max().unwrap_or(Cover::Own)
}

fn differences_of(all: &[StateViolation]) -> impl Iterator<Item = &Difference> {
    all.iter().map(|violation| &violation.difference)
}

pub(super) fn notice<'a>(
    id: &CollectionId,
    path: &str,
    value: &Value,
    all: impl Iterator<Item = &'a Difference>,
    run: &History,
    baseline: &Baseline,
) -> Notice {
    let own = all.filter(|difference| difference.id == *id);
    let field = own.flat_map(|difference| &difference.fields).find(|field| field.path == path);
    let usual = field.and_then(|field| {
        // A generated name differs between the two runs.
        let place = field.own.iter().position(|own| own.record == value.record)?;
        field.usual.iter().find(|usual| usual.record == value.record).or(field.usual.get(place))
    });
    let replaces = usual.map(|usual| Item::value(id, path, usual));
    Notice::of_item(&Item::value(id, path, value), replaces, run, baseline)
}

/// The first field with states that no reference has, and that the judge does not explain. Returns the indices of its
/// violation and of the field there, and the notices of those states.
fn first_unknown_state(
    judge: &Judge<'_>,
    all: &[StateViolation],
    scale: &Scale<'_>,
) -> Option<((usize, usize), Vec<Notice>)> {
    let known = &known_words(scale.reference) | &scale.sent;
    let is_new = |value: &&Value| {
        !value.is_failure
            && !has_digit(&value.text)
            && !value.text.contains(' ')
            && !matches!(&*value.text, "true" | "false" | "null")
            && words::tokens(&value.timeless).any(|word| !known.contains(word))
    };
    let (index, place) = all.iter().enumerate().find_map(|(index, violation)| {
        let place = violation.difference.fields.iter().position(|field| {
            violation.breach != StateBreach::Torn
                && !field.usual.is_empty()
                && !is_bookkeeping(&field.path)
                && field.own.iter().any(|value| is_new(&value))
                && cover(judge, violation, field) != Cover::Own
        })?;
        Some((index, place))
    })?;
    let difference = &all[index].difference;
    let field = &difference.fields[place];
    let states = field.own.iter().filter(is_new);
    let notices = states.map(|value| {
        notice(&difference.id, &field.path, value, differences_of(all), scale.run, scale.baseline)
    });
    Some(((index, place), notices.collect()))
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
