//! Learns from the fault-free runs how much of each field can be compared.
//!
//! A field gets the highest precision at which all of those runs end with the same items. For example, `receipt` has the
//! values `r 81` and `r 7`, so only its shape `r *` is compared.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::contents::{Contents, Entry, Fields, Reading};
use super::pairing::Pairing;
use crate::comparison::replace_words;
use crate::history::History;
use crate::rows::layout::issued_ids;
use crate::rows::mask::{MASK, Noise};
use crate::snapshot::Collection;
use crate::state::layout::Layout;
use crate::text::{group, has_digit};

/// From the highest to the lowest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Precision {
    Values,
    /// The values without the words that have a digit.
    Shapes,
    Count,
    Presence,
    Nothing,
}

impl Precision {
    const ALL: [Self; 5] = [Self::Values, Self::Shapes, Self::Count, Self::Presence, Self::Nothing];

    fn mask(self, values: &[String]) -> Vec<String> {
        let mut masked = match self {
            Self::Values => values.into(),
            Self::Shapes => values.iter().map(|value| replace_words(value, has_digit)).collect(),
            Self::Count => vec![MASK.into(); values.len()],
            Self::Presence => vec![MASK.into(); values.len().min(1)],
            Self::Nothing => Vec::new(),
        };
        masked.sort();
        masked
    }

    fn lower(self) -> Self {
        Self::ALL.into_iter().find(|other| *other > self).unwrap_or(Self::Nothing)
    }
}

/// What the fault-free runs have in one collection.
#[derive(Default)]
pub(super) struct Usual {
    /// A field that is not here is compared by its values.
    precisions: BTreeMap<String, Precision>,
    /// The values of each field that is compared by more than their number.
    values: BTreeMap<String, BTreeSet<String>>,
    pub(super) has_items: bool,
    /// Whether the runs have different numbers of items.
    count_varies: bool,
    /// If they do, the masked items of which each run has as many.
    steady: BTreeSet<Fields>,
}

impl Usual {
    /// `runs` are the items of each run that has read the collection.
    fn learn(runs: &[&[Entry]]) -> Self {
        let count_varies = runs.iter().any(|run| run.len() != runs[0].len());
        let has_items = runs.iter().any(|run| !run.is_empty());
        let mut usual = Self { has_items, count_varies, ..Self::default() };
        let entries = || runs.iter().copied().flatten();
        let fields: BTreeSet<_> = entries().flat_map(|entry| entry.fields.keys()).collect();
        for field in &fields {
            let fits = |precision: &Precision| {
                let mut all = runs.iter().filter(|run| !run.is_empty()).map(|run| {
                    let mut column: Vec<_> =
                        run.iter().map(|entry| precision.mask(entry.values(field))).collect();
                    column.sort();
                    if count_varies {
                        column.dedup();
                    }
                    column
                });
                all.next().is_none_or(|first| all.all(|column| column == first))
            };
            let precision = Precision::ALL.into_iter().find(fits).unwrap_or(Precision::Nothing);
            usual.precisions.insert((*field).clone(), precision);
        }
        // Clients that race may leave the same values in other items.
        while !count_varies && usual.lower_misplaced_fields(runs) {}
        for entry in entries() {
            for (field, values) in usual.mask(entry).fields {
                usual.values.entry(field).or_default().extend(values);
            }
        }
        if count_varies {
            let masked: Vec<_> = runs.iter().map(|run| usual.mask_all(run)).collect();
            let counts: Vec<_> =
                masked.iter().map(|run| group(run, |entry| &entry.fields)).collect();
            let is_steady = |fields: &&&Fields| {
                let mut all = counts.iter().map(|run| run.get(**fields).map(Vec::len));
                all.next().is_some_and(|first| all.all(|count| count == first))
            };
            usual.steady =
                counts[0].keys().filter(is_steady).map(|fields| (*fields).clone()).collect();
        }
        usual
    }

    /// Whether a masked item is of a kind whose number does not vary.
    pub(super) fn is_steady(&self, entry: &Entry) -> bool {
        !self.count_varies || self.steady.contains(&entry.fields)
    }

    /// Returns whether there was any.
    fn lower_misplaced_fields(&mut self, runs: &[&[Entry]]) -> bool {
        let masked: Vec<_> = runs.iter().map(|run| self.mask_all(run)).collect();
        let mut misplaced = BTreeSet::new();
        for run in masked.iter().skip(1) {
            for pair in Pairing::of(run, &masked[0]).pairs {
                misplaced.extend(pair.fields().cloned());
            }
        }
        for (_, precision) in self.precisions.iter_mut().filter(|(own, _)| misplaced.contains(*own))
        {
            *precision = precision.lower();
        }
        !misplaced.is_empty()
    }

    fn mask(&self, entry: &Entry) -> Entry {
        let masked = entry.fields.iter().map(|(field, values)| {
            let precision = self.precisions.get(field).copied().unwrap_or(Precision::Values);
            (field.clone(), precision.mask(values))
        });
        let fields = masked.filter(|(_, values)| !values.is_empty()).collect();
        Entry { key: entry.key.clone(), fields, declared: entry.declared.clone(), ..*entry }
    }

    pub(super) fn mask_all(&self, entries: &[Entry]) -> Vec<Entry> {
        entries.iter().map(|entry| self.mask(entry)).collect()
    }

    /// Whether the runs have a field, but never this masked value of it.
    pub(super) fn is_unusual(&self, field: &str, value: &str) -> bool {
        self.values.get(field).is_some_and(|values| !values.contains(value))
    }
}

impl Entry {
    /// Its fields without the words that have a digit. The items that a timer adds have one outline.
    pub(super) fn outline(&self) -> Fields {
        let fields = self.fields.iter();
        fields.map(|(field, values)| (field.clone(), Precision::Shapes.mask(values))).collect()
    }

    pub(super) fn values(&self, field: &str) -> &[String] {
        self.fields.get(field).map_or(&[], Vec::as_slice)
    }
}

/// What the fault-free runs of a workload have in each collection.
#[derive(Default)]
pub(crate) struct Precisions {
    collections: BTreeMap<Collection, Usual>,
    unknown: Usual,
}

impl Precisions {
    pub(crate) fn learn(runs: &[Arc<History>], layout: &Layout) -> Self {
        let Some(first) = runs.first() else { return Self::default() };
        let issued = issued_ids(runs.iter().map(|run| &**run));
        let noise = Noise { replicas: &first.replicas, has_shifted_ids: false, issued: &issued };
        let reading = Reading { layout, noise, is_wanted: &|_| true };
        let all: Vec<_> = runs.iter().map(|run| Contents::of(run, reading)).collect();
        let names: BTreeSet<_> = all.iter().flat_map(|run| run.collections.keys()).collect();
        let collections = names.into_iter().map(|name| {
            let read = all.iter().filter(|run| run.scope.covers(name));
            let runs: Vec<_> = read.map(|run| run.entries(name)).collect();
            (name.clone(), Usual::learn(&runs))
        });
        Self { collections: collections.collect(), unknown: Usual::default() }
    }

    pub(super) fn of(&self, collection: &Collection) -> &Usual {
        self.collections.get(collection).unwrap_or(&self.unknown)
    }
}
