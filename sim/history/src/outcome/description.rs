//! Turns the items that differ into differences, which have no value apart from a plain word.

use super::contents::Entry;
use super::difference::{Change, Difference};
use super::pairing::Pair;
use super::precision::Usual;
use crate::snapshot::{Collection, CollectionKind};
use crate::state::{PRESENCE, Source};
use crate::text::surplus;

/// A longer value is data, rather than the name of a state.
const WORD_BYTES_MAX: usize = 24;

/// The name under which a difference has the HTTP status of a read.
const STATUS: &str = "status code";

/// A value that may be shown and stored, such as `cancelled` or `in_review`.
fn word(entry: &Entry, value: &str) -> Option<String> {
    let is_plain = value.bytes().all(|byte| byte.is_ascii_alphabetic() || b"_-".contains(&byte));
    (is_plain && value.len() <= WORD_BYTES_MAX && !entry.names_credential).then(|| value.into())
}

/// An item that only the run has, with each word that no fault-free run has in its field.
pub(super) fn of_extra(collection: &Collection, entry: &Entry, usual: &Usual) -> Vec<Difference> {
    let mut differences = Vec::new();
    for (field, values) in &entry.fields {
        for value in values.iter().filter(|value| usual.is_unusual(field, value)) {
            if let value @ Some(_) = word(entry, value) {
                differences.push(Difference {
                    value,
                    ..Difference::new(collection, field, Change::Extra)
                });
            }
        }
    }
    differences
}

/// The fields in which the two versions of an item differ. `is_ignored` takes the name of one.
pub(super) fn of_pair(
    collection: &Collection,
    pair: Pair<'_>,
    is_ignored: impl Fn(&str) -> bool,
) -> Vec<Difference> {
    // Another status says all about an answer.
    if collection.kind == CollectionKind::Records(Source::Read)
        && let [own, usual] = [pair.own, pair.usual].map(|entry| entry.values(PRESENCE).first())
        && own != usual
    {
        let status = Difference::new(collection, STATUS, Change::Replaced);
        return vec![Difference { value: own.cloned(), usual: usual.cloned(), ..status }];
    }
    let fields = pair.fields().filter(|field| !is_ignored(field));
    fields.map(|field| of_field(collection, pair, field)).collect()
}

fn of_field(collection: &Collection, pair: Pair<'_>, field: &str) -> Difference {
    let (own, usual) = (pair.own.values(field), pair.usual.values(field));
    let gained = surplus(own, usual, |value| *value);
    let lost = surplus(usual, own, |value| *value);
    let numbers = |own: &str, usual: &str| own.parse::<f64>().ok().zip(usual.parse::<f64>().ok());
    let change = match (&gained[..], &lost[..]) {
        _ if usual.is_empty() => Change::Set,
        _ if own.is_empty() => Change::Unset,
        ([], _) => Change::Missing,
        (_, []) if gained.iter().all(|value| usual.contains(value)) => Change::Duplicate,
        (_, []) => Change::Extra,
        ([own], [usual]) => match numbers(own, usual) {
            Some((own, usual)) if own > usual => Change::Higher,
            Some((own, usual)) if own < usual => Change::Lower,
            _ => Change::Replaced,
        },
        _ => Change::Replaced,
    };
    // The members of a list are data, even if each is a word.
    let only_word = |entry: &Entry, values: &[&String]| match (change, values) {
        (Change::Set | Change::Replaced, [value]) => word(entry, value),
        _ => None,
    };
    Difference {
        value: only_word(pair.own, &gained),
        usual: only_word(pair.usual, &lost),
        ..Difference::new(collection, field, change)
    }
}
