//! The serial ids in answers, keys and files, where no schema says which fields have them.
//!
//! For example, a failed attempt uses up the id 2, so an order has `"id": 3` and the link `/orders/3`. Neither is a
//! difference. An id that has moved down, or that a client has chosen, is one. So is a higher `owner_id`, unless the id of
//! some row or record has moved like that.

use std::collections::BTreeSet;

use holdover_standin::words;
use holdover_wire::field_name;

use super::noise::Noise;
use super::quotes::{Nouns, Quotes};
use crate::history::History;
use crate::state::{CollectionId, FieldDifference, Source, Value};
use crate::text::{Words, has_digit};

/// PostgreSQL skips up to 32 numbers after a crash.
const GAP_MAX: f64 = 100.0;

/// The fields of one collection.
pub(super) struct Fields<'a> {
    pub(super) id: &'a CollectionId,
    /// Those that have nothing but whole numbers in the run.
    pub(super) numeric: Vec<String>,
    /// The names of the records in the run and in its reference.
    pub(super) names: [Vec<String>; 2],
    pub(super) differing: Vec<FieldDifference>,
}

/// For each collection, the paths whose values differ at most in serial ids, or in the records that have those.
pub(super) fn with_ids<'a>(
    all: &'a [Fields<'_>],
    run: &History,
    noise: &Noise,
) -> Vec<Vec<&'a str>> {
    let has_moved_up = |id: &CollectionId, field: &FieldDifference| {
        let name = id.name_of(&field.path);
        let is_gap = |[own, usual]: &[f64; 2]| (1.0..=GAP_MAX).contains(&(own - usual));
        // A field such as `seq` may be a cursor, so only a gap in a table shows that it has ids.
        let is_serial = names_id(name)
            && field.numbers().is_some_and(|pairs| pairs.iter().all(is_gap))
            || may_be_id(name) && noise.has_moved_ids(field);
        is_serial && !is_chosen(field, run)
    };
    let mut moved: Words = noise.moved.iter().flatten().map(ToString::to_string).collect();
    let mut nouns = noise.nouns.clone();
    for Fields { id, names, differing, .. } in all {
        let is_own = |field: &&FieldDifference| {
            noise.quotes == Quotes::Possible || has_own_ids(id, &field.path)
        };
        let shifted = differing.iter().filter(|field| has_moved_up(id, field)).filter(is_own);
        let mut ids: Words =
            shifted.flat_map(FieldDifference::values).map(|value| value.text.clone()).collect();
        if noise.quotes == Quotes::Labelled {
            ids.extend(renumbered(names));
        }
        if !ids.is_empty() {
            nouns.add(id.local(&id.pattern));
        }
        moved.extend(ids);
    }
    let has_moved = |id: &CollectionId, field: &FieldDifference| {
        has_moved_up(id, field) && field.values().all(|value| moved.contains(&value.text))
    };
    let paths = all.iter().map(|Fields { id, numeric, differing, .. }| {
        // Jobs in another order swap their ids, and a further or a missing record shows in their number.
        let mut paths: BTreeSet<_> =
            numeric.iter().map(String::as_str).filter(|path| names_id(id.name_of(path))).collect();
        for field in differing {
            if has_moved(id, field) || quotes_ids(id, field, &moved, &nouns, noise.quotes) {
                paths.insert(&field.path);
            } else if field.own.len() == field.usual.len() {
                paths.remove(field.path.as_str());
            }
        }
        Vec::from_iter(paths)
    });
    paths.collect()
}

fn ends_with_any(name: &str, list: &str) -> bool {
    field_name::split(name).last().is_some_and(|word| words::is_among(word, list))
}

fn names_id(name: &str) -> bool {
    ends_with_any(name, "id ids pk")
}

pub(crate) fn may_be_id(name: &str) -> bool {
    names_id(name) || ends_with_any(name, "seq sequence")
}

/// Whether a field with ids has those of its own records, as `id` has, and `order_id` in `GET /orders`.
fn has_own_ids(id: &CollectionId, path: &str) -> bool {
    let mut nouns = Nouns::default();
    nouns.add(id.local(&id.pattern));
    let name = id.name_of(path);
    let words = field_name::split(name.rsplit('.').next().unwrap_or(name));
    name != path || words.iter().nth_back(1).is_none_or(|stem| nouns.has(stem))
}

/// The numbers in which the names of equally many records differ, as `order:3` and `order:2` do.
fn renumbered([own, usual]: &[Vec<String>; 2]) -> Words {
    if own.len() != usual.len() {
        return Words::new();
    }
    let [own, usual] = [own, usual].map(|names| -> Words {
        let tokens = names.iter().flat_map(|name| words::tokens(name));
        tokens.filter(|word| word.parse::<u64>().is_ok()).map(String::from).collect()
    });
    &own ^ &usual
}

/// Whether a field refers to something by an id that a client has chosen, as with `{"assignee_id": 17}`.
pub(crate) fn is_chosen(field: &FieldDifference, run: &History) -> bool {
    let name = field.path.rsplit('.').next().unwrap_or_default();
    let stem = words::tokens(name).next().filter(|stem| !matches!(*stem, "id" | "pk"));
    run.requests.iter().any(|request| {
        let is_sent = |value: &Value| request.tokens.contains(&value.text);
        stem.is_some_and(|stem| request.tokens.contains(stem))
            && field.usual.iter().any(is_sent)
            && !field.own.iter().any(is_sent)
    })
}

/// Whether the texts of a field differ only in the ids that have `moved`, and in those of their own records.
fn quotes_ids(
    id: &CollectionId,
    field: &FieldDifference,
    moved: &Words,
    nouns: &Nouns,
    quotes: Quotes,
) -> bool {
    // A bare number may be an amount, unless it is in an index.
    let is_index = id.source == Source::Key && field.path == "[]";
    let [own, usual] = [&field.own, &field.usual].map(|side| {
        let without_ids = |value: &Value| {
            let is_own = |word: &str| {
                has_digit(word) && words::contains_whole(id.local(&value.record), word)
            };
            quotes.replace(&value.timeless, nouns, |word, is_quote| {
                let may_be_amount = !is_quote && !is_index && word.parse::<f64>().is_ok();
                !may_be_amount && (moved.contains(word) || is_own(word))
            })
        };
        let mut texts: Vec<_> = side.iter().map(without_ids).collect();
        texts.sort();
        texts
    });
    let is_data = |value: &Value| value.time_s.is_some() || value.number().is_some() && !is_index;
    own == usual && !field.values().any(is_data)
}
