//! The collections on whose strength `same-data` may hold: they show some of the workload's work in values that are compared.
//!
//! A health check shows no work, and neither does the empty frame of a page. A pickle with a time in it has work, but
//! none of that can be compared.

use holdover_standin::words;

use super::weight::is_bookkeeping;
use crate::baseline::Baseline;
use crate::diff::precision::Precision;
use crate::history::History;
use crate::operation::HostKind;
use crate::state::collection::Collection;
use crate::state::{CollectionId, PRESENCE, SIZE, Source, Value, is_embedded};
use crate::text::{Words, has_digit, words_of};

/// Whether any collection may have to do with the work. It decides whether a retry is sent, and so enters digests.
pub(crate) fn may_show_work(baseline: &Baseline) -> bool {
    !select(baseline, |_, _, _| true).is_empty()
}

/// The collections that earn a pass if they are equal to those of a reference.
pub fn witnesses(baseline: &Baseline) -> Vec<CollectionId> {
    select(baseline, |id, collection, given| {
        let is_witness = |(path, values): (&String, &Vec<Value>)| {
            let is_compared = match baseline.layout.precision(id, path) {
                Some(precision) if values.iter().all(|value| precision.hides(value)) => false,
                Some(Precision::Values | Precision::Days | Precision::Shapes(_)) => path != SIZE,
                Some(Precision::Words(shared) | Precision::Count(shared)) => {
                    !shared.is_empty() || path.contains("[]")
                }
                _ => false,
            };
            // A page has some text whatever its data, so its address proves nothing.
            let is_frame =
                path.starts_with('<') && !values.iter().any(|value| is_data(path, value, given));
            is_compared && !is_frame
        };
        collection.failed_status.is_none() && content(collection).any(is_witness)
    })
}

/// The settings of a page's scripts have numbers too, so a number counts by itself only if it is visible.
fn is_data(path: &str, value: &Value, given: &Words) -> bool {
    words::tokens(&value.timeless)
        .any(|word| given.contains(word) || !is_embedded(path) && word.parse::<u64>().is_ok())
}

fn content(collection: &Collection) -> impl Iterator<Item = (&String, &Vec<Value>)> {
    collection.fields.iter().filter(|(path, _)| *path != PRESENCE)
}

/// Selects among the compared collections that have to do with the work. `is_wanted` also gets the workload's words.
fn select(
    baseline: &Baseline,
    is_wanted: impl Fn(&CollectionId, &Collection, &Words) -> bool,
) -> Vec<CollectionId> {
    let Some(run) = baseline.runs.first() else { return Vec::new() };
    let Some(state) = baseline.layout.view(run) else { return Vec::new() };
    let given = given_words(run);
    let selected = state.collections.iter().filter(|(id, collection)| {
        baseline.layout.has_fixed_records(id)
            && is_about_work(run, id, collection, &given)
            && is_wanted(id, collection, &given)
    });
    selected.map(|(id, _)| id.clone()).collect()
}

/// The words of the clients' writes, the ids that those have returned, and what stand-ins have said.
fn given_words(run: &History) -> Words {
    let mut given = Words::new();
    for request in &run.requests {
        given.extend(request.tokens.iter().cloned());
        let returned = words_of(&run.operations[request.call].returned);
        given.extend(returned.into_iter().filter(|word| has_digit(word)));
    }
    let fetched = run.operations.iter().filter(|call| call.goes_to(HostKind::StandIn));
    given.extend(fetched.flat_map(|call| words_of(&call.returned)));
    given.retain(|word| !words::is_among(word, "api v1 true data"));
    given
}

fn is_about_work(run: &History, id: &CollectionId, collection: &Collection, given: &Words) -> bool {
    if id.source == Source::Key {
        let mut writes = run.operations.iter().filter(|call| call.is_write());
        return writes.any(|call| call.peer.as_ref().is_some_and(|peer| peer.role == id.role));
    }
    let has_count = content(collection)
        .filter(|(path, _)| !is_bookkeeping(path))
        .flat_map(|(_, values)| values)
        .any(|value| value.number().is_some_and(|number| number != 0.0));
    content(collection).next().is_some()
        && (has_count && !run.requests.is_empty()
            || collection.words(id).any(|word| given.contains(word)))
}
