//! The serial ids in answers, keys and files, where no schema says which fields have them.
//!
//! For example, a failed attempt uses up the id 2, so an order has `"id": 3` and the link `/orders/3`. Neither is a
//! difference. An id that has moved down, or that a client has chosen, is one. So is a higher `owner_id`, unless the id of
//! some row or record has moved like that.

use std::collections::BTreeSet;

use holdover_standin::words;

use super::noise::Noise;
use super::quotes::{Label, Nouns, Quotes, names_id};
use super::times;
use crate::history::History;
use crate::state::{CollectionId, FieldDifference, Source, Value};
use crate::text::has_digit;

/// PostgreSQL skips up to 32 numbers after a crash.
const GAP_MAX: f64 = 100.0;

/// Adds the ids that one collection shows to have moved. `names` are those of its records in the run and in its reference.
pub(super) fn add_moved_ids(
    noise: &mut Noise,
    id: &CollectionId,
    names: [Vec<&str>; 2],
    differing: &[FieldDifference],
    run: &History,
) {
    let mut nouns = Nouns::default();
    nouns.add(id.local(&id.pattern));
    let mut moved =
        if noise.quotes == Quotes::Labelled { renumbered(names) } else { Default::default() };
    for field in differing {
        let name = id.name_of(&field.path);
        // `id` has the ids of its own records, and so has `order_id` in `GET /orders`. A key may be their counter.
        let is_own = noise.quotes == Quotes::Possible || name != field.path || nouns.own(name);
        let is_gap = |[own, usual]: &[f64; 2]| (1.0..=GAP_MAX).contains(&(own - usual));
        if is_own
            && names_id(name)
            && field.numbers().is_some_and(|pairs| pairs.iter().all(is_gap))
            && !is_chosen(field, run)
        {
            for (ids, values) in moved.iter_mut().zip([&field.own, &field.usual]) {
                ids.extend(values.iter().filter_map(|value| value.text.parse::<i64>().ok()));
            }
        }
    }
    if !moved[0].is_empty() {
        noise.nouns.add(id.local(&id.pattern));
        for (all, ids) in noise.moved.iter_mut().zip(moved) {
            all.extend(ids);
        }
    }
}

/// The numbers in which the names of equally many records differ, as `order:3` and `order:2` do.
fn renumbered(names: [Vec<&str>; 2]) -> [BTreeSet<i64>; 2] {
    if names[0].len() != names[1].len() {
        return Default::default();
    }
    let [own, usual] = names.map(|names| -> BTreeSet<i64> {
        names.into_iter().flat_map(words::tokens).filter_map(|word| word.parse().ok()).collect()
    });
    [&own - &usual, &usual - &own]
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
        if noise.quotes_moved_ids(&name_of(&field.path), field) && !is_chosen(field, run)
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
                !may_be_amount && (noise.is_moved(word) || is_own(word))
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
