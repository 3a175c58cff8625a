//! Matches the items of one collection in two runs.
//!
//! Equal items cancel, whatever their keys, because a retry may give a row another id. Only a [pinned](super::identity) one
//! stays with its key. Each of the rest is paired with the item that has most fields in common with it. That takes
//! quadratic time, so many items are paired by their keys instead.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use holdover_standin::words;

use super::entry::Entry;
use crate::comparison::replace_words;
use crate::rows::table::date_of;
use crate::text::{has_digit, surplus};

const CANDIDATE_PAIRS_MAX: usize = 10_000;

/// The items that differ.
pub(crate) struct Pairing<'a> {
    pub(crate) pairs: Vec<Pair<'a>>,
    /// Those that only the run has, and those that only its reference has.
    pub(crate) extra: Vec<&'a Entry>,
    pub(crate) missing: Vec<&'a Entry>,
}

#[derive(Clone, Copy)]
pub(crate) struct Pair<'a> {
    pub(crate) own: &'a Entry,
    pub(crate) usual: &'a Entry,
}

impl Pair<'_> {
    /// Whether the run's item has a declared state in the place of another.
    pub(crate) fn is_declared(&self) -> bool {
        let declared = self.own.item.declared_fields();
        declared.iter().any(|field| self.own.cells(field) != self.usual.cells(field))
    }

    /// The number of fields whose numbers have grown. A gap in a sequence moves each later number up.
    fn grown_count(&self) -> usize {
        let grown = self.fields().filter(|field| {
            matches!(
                (self.own.cells(field), self.usual.cells(field)),
                ([own], [usual]) if has_grown_by(&own.masked, &usual.masked, usize::MAX)
            )
        });
        grown.count()
    }

    /// The fields whose values differ.
    pub(crate) fn fields(&self) -> impl Iterator<Item = &String> {
        let (own, usual) = (&self.own.fields, &self.usual.fields);
        let unset = usual.keys().filter(|field| !own.contains_key(*field));
        own.keys().filter(|field| own.get(*field) != usual.get(*field)).chain(unset)
    }
}

impl<'a> Pairing<'a> {
    pub(crate) fn of(own: &'a [Entry], usual: &'a [Entry]) -> Self {
        let mut pairing = Self {
            pairs: Vec::new(),
            extra: own.iter().collect(),
            missing: usual.iter().collect(),
        };
        // Those with one key cancel first, so that the rest keep theirs.
        pairing.cancel(|entry| (&entry.item.key, &entry.fields));
        let lacking = pairing.pair_pinned();
        pairing.cancel(|entry| &entry.fields);
        if pairing.extra.len() * pairing.missing.len() <= CANDIDATE_PAIRS_MAX {
            pairing.pair_by_fields();
        } else {
            pairing.pair_by_keys();
        }
        pairing.missing.extend(lacking);
        pairing
    }

    /// The run's items that differ and have a declared state, each with the item whose place it takes.
    pub(crate) fn declared(&self) -> impl Iterator<Item = (&'a Entry, Option<&'a Entry>)> {
        let paired = self.pairs.iter().filter(|pair| pair.is_declared());
        let extra = self.extra.iter().filter(|entry| !entry.item.declared_fields().is_empty());
        paired.map(|pair| (pair.own, Some(pair.usual))).chain(extra.map(|entry| (*entry, None)))
    }

    fn cancel<K: Ord>(&mut self, key: impl Fn(&'a Entry) -> K) {
        let (own, usual) = (std::mem::take(&mut self.extra), std::mem::take(&mut self.missing));
        let rest = |side: &[&'a Entry], other: &[&'a Entry]| {
            surplus(side.iter().copied(), other.iter().map(|entry| key(entry)), |entry| key(entry))
        };
        self.extra = rest(&own, &usual);
        self.missing = rest(&usual, &own);
    }

    /// Returns those that the run lacks. No other item takes their place.
    fn pair_pinned(&mut self) -> Vec<&'a Entry> {
        let pinned = self.missing.extract_if(.., |entry| entry.is_pinned);
        let mut pinned: BTreeMap<_, _> = pinned.map(|entry| (&entry.item.key, entry)).collect();
        self.extra.retain(|own| {
            let usual = pinned.remove(&own.item.key);
            self.pairs.extend(usual.map(|usual| Pair { own, usual }));
            usual.is_none()
        });
        pinned.into_values().collect()
    }

    fn pair_by_fields(&mut self) {
        let mut candidates = Vec::new();
        for (own_place, own) in self.extra.iter().enumerate() {
            for (usual_place, usual) in self.missing.iter().enumerate() {
                let pair = Pair { own, usual };
                let likeness = Reverse((own.item.key == usual.item.key, pair.grown_count()));
                candidates.push((pair.fields().count(), likeness, own_place, usual_place));
            }
        }
        candidates.sort_unstable();
        let mut extra: Vec<_> = self.extra.drain(..).map(Some).collect();
        let mut missing: Vec<_> = self.missing.drain(..).map(Some).collect();
        for (.., own_place, usual_place) in candidates {
            if let (Some(own), Some(usual)) = (extra[own_place], missing[usual_place]) {
                (extra[own_place], missing[usual_place]) = (None, None);
                self.pairs.push(Pair { own, usual });
            }
        }
        self.extra.extend(extra.into_iter().flatten());
        self.missing.extend(missing.into_iter().flatten());
    }

    /// Those without a common key are paired in order.
    fn pair_by_keys(&mut self) {
        let mut places: BTreeMap<_, _> = self
            .missing
            .iter()
            .enumerate()
            .map(|(place, entry)| (&entry.item.key, place))
            .collect();
        let mut missing: Vec<_> = self.missing.iter().copied().map(Some).collect();
        let mut unpaired = Vec::new();
        for own in self.extra.drain(..) {
            match places.remove(&own.item.key).and_then(|place| missing[place].take()) {
                Some(usual) => self.pairs.push(Pair { own, usual }),
                None => unpaired.push(own),
            }
        }
        let mut missing = missing.into_iter().flatten();
        for own in unpaired {
            match missing.next() {
                Some(usual) => self.pairs.push(Pair { own, usual }),
                None => self.extra.push(own),
            }
        }
        self.missing = missing.collect();
    }
}

/// Whether two values differ only in numbers that have grown by at most `steps_max`, as those of attempts do.
pub(crate) fn has_grown_by(own: &str, usual: &str, steps_max: usize) -> bool {
    let is_step = |(own, usual): (&str, &str)| {
        let numbers = own.parse::<usize>().ok().zip(usual.parse::<usize>().ok());
        own == usual
            || numbers
                .and_then(|(own, usual)| own.checked_sub(usual))
                .is_some_and(|steps| steps <= steps_max)
    };
    // A sign or a decimal point suggests an amount.
    !own.starts_with('-')
        && !own.contains('.')
        && date_of(own).is_none()
        && replace_words(own, has_digit) == replace_words(usual, has_digit)
        && words::tokens(own).zip(words::tokens(usual)).all(is_step)
}
