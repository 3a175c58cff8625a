//! Turns the items that differ into differences, which have no value apart from a plain word.

use std::collections::BTreeSet;

use super::difference::{Change, Difference};
use crate::diff::entry::{Cell, Entry};
use crate::diff::pairing::Pair;
use crate::diff::usual::Usual;
use crate::snapshot::{Collection, CollectionKind, outer_field};
use crate::state::{PRESENCE, Source};
use crate::text::surplus;

/// The name under which a difference has the HTTP status of a read.
const STATUS: &str = "status code";

/// An item that only the run has, with each word that no fault-free run has in its field.
pub(super) fn of_extra(collection: &Collection, entry: &Entry, usual: &Usual) -> Vec<Difference> {
    if entry.item.names_credential() {
        return Vec::new();
    }
    let differences = usual.unusual_words(entry).into_iter().map(|(field, word)| Difference {
        value: Some(word.into()),
        ..Difference::new(collection, field, Change::Extra)
    });
    differences.collect()
}

/// The fields in which the two versions of an item differ. `is_ignored` takes the name of one.
pub(super) fn of_pair(
    collection: &Collection,
    pair: Pair<'_>,
    is_ignored: impl Fn(&str) -> bool,
) -> Vec<Difference> {
    // Another status says all about an answer.
    if collection.kind == CollectionKind::Records(Source::Read)
        && let [own, usual] = [pair.own, pair.usual].map(|entry| entry.cells(PRESENCE).first())
        && own != usual
    {
        let status = Difference::new(collection, STATUS, Change::Replaced);
        let [value, usual] = [own, usual].map(|cell| cell.map(|cell| cell.masked.clone()));
        return vec![Difference { value, usual, ..status }];
    }
    // The leaves of a document say more than the whole.
    let with_leaves: BTreeSet<_> = pair
        .fields()
        .filter(|field| outer_field(field) != *field)
        .map(|field| outer_field(field))
        .collect();
    let is_whole =
        |field: &str| collection.kind == CollectionKind::Table && with_leaves.contains(&field);
    let fields = pair.fields().filter(|field| !is_ignored(field) && !is_whole(field));
    fields.map(|field| of_field(collection, pair, field)).collect()
}

fn of_field(collection: &Collection, pair: Pair<'_>, field: &str) -> Difference {
    let [own, usual] = [pair.own, pair.usual].map(|entry| -> Vec<_> {
        entry.cells(field).iter().filter(|cell| !cell.read.is_empty()).collect()
    });
    let gained = surplus(own.iter().copied(), usual.iter().copied(), |cell| *cell);
    let lost = surplus(usual.iter().copied(), own.iter().copied(), |cell| *cell);
    let numbers = |own: &Cell, usual: &Cell| own.number().zip(usual.number());
    let change = match (&gained[..], &lost[..]) {
        ([], []) => Change::Replaced,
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
    let only_word = |entry: &Entry, cells: &[&Cell]| match (change, cells) {
        (Change::Set | Change::Replaced, [cell]) if !entry.item.names_credential() => {
            cell.word().map(String::from)
        }
        _ => None,
    };
    Difference {
        value: only_word(pair.own, &gained),
        usual: only_word(pair.usual, &lost),
        ..Difference::new(collection, field, change)
    }
}
