//! The serial ids in answers, keys and files, where no schema says which fields have them.
//!
//! For example, a failed attempt uses up the id 2, so an order has `"id": 3` and the link `/orders/3`. Neither is a
//! difference. An id that has moved down, or that a client has chosen, is one. So is a higher `owner_id`, unless the id of
//! some row or record has moved like that.

use std::collections::BTreeSet;

use holdover_standin::words;

use super::moved::Ids;
use super::noise::Noise;
use super::quotes::{Label, Nouns, Quotes, names_id};
use super::times;
use crate::history::History;
use crate::state::{CollectionId, FieldDifference, Source, Value};
use crate::text::has_digit;

/// PostgreSQL skips up to 32 numbers after a crash.
const GAP_MAX: i64 = 100;

/// Adds the ids that one collection shows to have moved. `names` are those of its records in the run and in its reference.
pub(super) fn add_moved_ids(
    noise: &mut Noise,
    id: &CollectionId,
    names: [Vec<&str>; 2],
    differing: &[FieldDifference],
    run: &History,
) {
    let collection = id.local(&id.pattern);
    let is_labelled = noise.quotes == Quotes::Labelled;
    let mut nouns = Nouns::default();
    nouns.add(collection);
    let mut moved = if is_labelled { renumbered(names) } else { Ids::default() };
    for field in differing {
        let name = id.name_of(&field.path);
        // `id` has the ids of its own records, and so has `order_id` in `GET /orders`. A key may be their counter.
        let is_own =
            !is_labelled || (name != field.path || nouns.own(name)) && !noise.moved.are_usual(name);
        let numbers = [&field.own, &field.usual].map(|values| -> Option<Vec<i64>> {
            values.iter().map(|value| value.text.parse().ok()).collect()
        });
        if let [Some(own), Some(usual)] = numbers
            && is_own
            && names_id(name)
            && follow_gap(own.clone(), usual.clone())
            && !is_chosen(field, run)
        {
            moved[0].extend(own);
            moved[1].extend(usual);
        }
    }
    // Where a table has the things, it shows whether their ids have moved.
    if !(moved[0].is_empty() || is_labelled && noise.moved.are_usual(collection)) {
        noise.nouns.add(collection);
        noise.moved.add(collection, &moved);
    }
}

/// Whether each of a run's numbers is a little higher than one of the reference's.
fn follow_gap(mut own: Vec<i64>, mut usual: Vec<i64>) -> bool {
    own.sort_unstable();
    usual.sort_unstable();
    let is_gap = |(own, usual): (&i64, &i64)| (1..=GAP_MAX).contains(&own.saturating_sub(*usual));
    own.len() == usual.len() && own.iter().zip(&usual).all(is_gap)
}

/// The numbers that a gap has moved in the names of equally many records, as in `order:3` and `order:2`.
pub(super) fn renumbered(names: [Vec<&str>; 2]) -> Ids {
    if names[0].len() != names[1].len() {
        return Ids::default();
    }
    let [own, usual] = names.map(|names| -> BTreeSet<i64> {
        names.into_iter().flat_map(words::tokens).filter_map(|word| word.parse().ok()).collect()
    });
    let ids = [&own - &usual, &usual - &own];
    let [own, usual] = ids.clone().map(Vec::from_iter);
    if follow_gap(own, usual) { ids } else { Ids::default() }
}

/// Whether a field differs only in moved ids, and its name says that it has those.
pub(super) fn quotes_moved_ids(
    name: &str,
    field: &FieldDifference,
    run: &History,
    noise: &Noise,
) -> bool {
    noise.moved.explain(noise.decisive(Some(name)), field)
        && noise.nouns.announce(name)
        && (noise.nouns.own(name) || !is_chosen(field, run))
}

/// The fields whose values differ at most in serial ids, or in the items that have those. `numeric` are the fields with
/// nothing but whole numbers in the run. `records` is `None` for the objects and effects of a stand-in.
pub(super) fn with_ids<'a>(
    records: Option<&CollectionId>,
    numeric: &'a [String],
    differing: &'a [FieldDifference],
    run: &History,
    noise: &Noise,
) -> BTreeSet<&'a str> {
    let name_of = |path: &str| records.map_or(path, |id| id.name_of(path)).to_owned();
    // Jobs in another order swap their ids, and a further or a missing item shows in their number.
    let mut paths: BTreeSet<_> =
        numeric.iter().map(String::as_str).filter(|path| names_id(&name_of(path))).collect();
    for field in differing {
        if quotes_moved_ids(&name_of(&field.path), field, run, noise)
            || records.is_some_and(|id| differs_in_quotes(id, field, noise))
        {
            paths.insert(&field.path);
        } else if field.own.len() == field.usual.len() {
            paths.remove(field.path.as_str());
        }
    }
    paths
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

/// Whether the texts of a field differ only in the ids that have moved, and in those of their own records.
fn differs_in_quotes(id: &CollectionId, field: &FieldDifference, noise: &Noise) -> bool {
    // A bare number may be an amount, unless it is in an index.
    let is_index = id.source == Source::Key && field.path == "[]";
    let [own, usual] = [&field.own, &field.usual].map(|side| {
        let without_ids = |value: &Value| {
            let is_own = |word: &str| {
                has_digit(word) && words::contains_whole(id.local(&value.record), word)
            };
            noise.nouns.replace_words(&value.timeless, |word, label| {
                let may_be_amount = noise.quotes == Quotes::Labelled
                    && label == Label::None
                    && !is_index
                    && word.parse::<f64>().is_ok();
                !may_be_amount
                    && (noise.moved.include(noise.decisive(label.name()), word) || is_own(word))
            })
        };
        let mut texts: Vec<_> = side.iter().map(without_ids).collect();
        texts.sort();
        texts
    });
    let is_data = |value: &Value| value.time_s.is_some() || value.number().is_some() && !is_index;
    let [own_days, usual_days] = [&field.own, &field.usual].map(|side| {
        let mut days: Vec<_> = side.iter().filter_map(|value| value.quoted_day).collect();
        days.sort_unstable();
        days
    });
    own == usual
        && !field.values().any(is_data)
        && times::are_near(&own_days, &usual_days, noise.days)
}
