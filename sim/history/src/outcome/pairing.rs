//! Matches the items of one collection in two runs.
//!
//! Equal items cancel, whatever their keys, because a retry may give a row another id. Each of the rest is paired with the
//! item that has most fields in common with it. That takes quadratic time, so many items are paired by their keys instead.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::contents::Entry;
use crate::text::surplus;

const CANDIDATE_PAIRS_MAX: usize = 10_000;

/// The items that differ.
pub(super) struct Pairing<'a> {
    pub(super) pairs: Vec<Pair<'a>>,
    /// Those that only the run has, and those that only its reference has.
    pub(super) extra: Vec<&'a Entry>,
    pub(super) missing: Vec<&'a Entry>,
}

#[derive(Clone, Copy)]
pub(super) struct Pair<'a> {
    pub(super) own: &'a Entry,
    pub(super) usual: &'a Entry,
}

impl Pair<'_> {
    /// Whether the run's item has a declared state in the place of another.
    pub(super) fn is_declared(&self) -> bool {
        self.own.declared.iter().any(|field| self.own.values(field) != self.usual.values(field))
    }

    /// The fields whose values differ.
    pub(super) fn fields(&self) -> impl Iterator<Item = &String> {
        let (own, usual) = (&self.own.fields, &self.usual.fields);
        let unset = usual.keys().filter(|field| !own.contains_key(*field));
        own.keys().filter(|field| own.get(*field) != usual.get(*field)).chain(unset)
    }
}

impl<'a> Pairing<'a> {
    pub(super) fn of(own: &'a [Entry], usual: &'a [Entry]) -> Self {
        let mut pairing = Self {
            pairs: Vec::new(),
            extra: own.iter().collect(),
            missing: usual.iter().collect(),
        };
        // Those with one key cancel first, so that the rest keep theirs.
        pairing.cancel(|entry| (&entry.key, &entry.fields));
        pairing.cancel(|entry| &entry.fields);
        if pairing.extra.len() * pairing.missing.len() <= CANDIDATE_PAIRS_MAX {
            pairing.pair_by_fields();
        } else {
            pairing.pair_by_keys();
        }
        pairing
    }

    /// The run's items that differ and have a declared state, each with the item whose place it takes.
    pub(super) fn declared(&self) -> impl Iterator<Item = (&'a Entry, Option<&'a Entry>)> {
        let paired = self.pairs.iter().filter(|pair| pair.is_declared());
        let extra = self.extra.iter().filter(|entry| !entry.declared.is_empty());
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

    fn pair_by_fields(&mut self) {
        let mut candidates = Vec::new();
        for (own_place, own) in self.extra.iter().enumerate() {
            for (usual_place, usual) in self.missing.iter().enumerate() {
                let distance = Pair { own, usual }.fields().count();
                candidates.push((distance, Reverse(own.key == usual.key), own_place, usual_place));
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
        let mut places: BTreeMap<_, _> =
            self.missing.iter().enumerate().map(|(place, entry)| (&entry.key, place)).collect();
        let mut missing: Vec<_> = self.missing.iter().copied().map(Some).collect();
        let mut unpaired = Vec::new();
        for own in self.extra.drain(..) {
            match places.remove(&own.key).and_then(|place| missing[place].take()) {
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
