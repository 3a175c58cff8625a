//! What the fault-free runs have in one collection, and so how its items are masked.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::entry::{Cell, Entry, Fields, agree, at_or_below};
use super::identity;
use super::items::{CollectionKey, Item, Items};
use super::movable;
use super::noise::Noise;
use super::precision::{Precision, Sample};
use super::shape::Ids;
use super::steady::Steady;
use super::times::{self, ANY_DAY};
use crate::snapshot::outer_field;
use crate::state::Omission;
use crate::text::{Words, common};

#[derive(Clone, Debug)]
pub(crate) struct Usual {
    key: CollectionKey,
    fields: BTreeMap<String, Precision>,
    /// The objects in which each run has a field that no other has, each with its last dot. Such names are random.
    maps: Words,
    /// The plain words of each field in which the runs agree on those.
    words: BTreeMap<String, Words>,
    /// The fields whose texts quote times on which the runs agree, as in `Your trial ends on 2026-01-31`.
    dated: Words,
    pub(crate) movable: Words,
    /// `None` if all runs have as many items.
    pub(crate) steady: Option<Steady>,
    pub(crate) has_items: bool,
    /// Whether all runs have the same values under each key.
    pub(super) has_fixed_keys: bool,
}

/// What the collections of one workload have in common.
#[derive(Clone, Copy)]
pub(super) struct Lesson<'a> {
    pub(super) noise: &'a Noise,
    /// The words that clients have sent in the first run.
    pub(super) sent: &'a Words,
}

impl Usual {
    /// That of a collection which none of the runs has.
    pub(super) fn unknown(key: CollectionKey) -> Self {
        Self {
            key,
            fields: BTreeMap::new(),
            maps: Words::new(),
            words: BTreeMap::new(),
            dated: Words::new(),
            movable: Words::new(),
            steady: None,
            has_items: false,
            has_fixed_keys: false,
        }
    }

    /// `runs` are the items of each run that has read the collection. The fields `ids` name rows.
    pub(super) fn learn(
        key: CollectionKey,
        runs: &[Items],
        ids: &BTreeSet<String>,
        lesson: Lesson<'_>,
    ) -> Self {
        let mut usual = Self::unknown(key);
        usual.has_items = runs.iter().any(|run| !run.is_empty());
        if runs.iter().any(|run| run.len() != runs[0].len()) {
            usual.steady = Some(Steady::learn(runs, lesson.sent));
        }
        let steady: Vec<Items> = runs
            .iter()
            .map(|run| run.iter().filter(|item| usual.is_steady(item)).cloned().collect())
            .collect();
        let names: Vec<BTreeSet<_>> = steady
            .iter()
            .map(|run| run.iter().flat_map(|item| item.values.keys()).collect())
            .collect();
        let all: BTreeSet<_> = names.iter().flatten().copied().chain(ids).collect();
        let leaves = all.iter().filter(|name| outer_field(name) != **name);
        let documents: BTreeSet<_> = leaves.map(|name| outer_field(name)).collect();
        let is_table = matches!(usual.key, CollectionKey::Table(_));
        for name in &all {
            let precision = if ids.contains(*name) {
                Precision::Id
            } else {
                let is_document = is_table && documents.contains(name.as_str());
                usual.learn_field(name, &steady, is_document, lesson.noise)
            };
            let mut values = steady.iter().flatten().flat_map(|item| item.values_of(name));
            if values.any(|value| value.quoted_day.is_some()) {
                usual.dated.insert((*name).clone());
                if !usual.are_alike(&steady, name, &precision, lesson.noise) {
                    usual.dated.remove(*name);
                }
            }
            usual.fields.insert((*name).clone(), precision);
        }
        usual.maps = maps(&names);
        let masked: Vec<_> = steady.iter().map(|run| usual.mask_all(run, lesson.noise)).collect();
        usual.has_fixed_keys = identity::agree_on_keys(&masked);
        if !agree(&masked) {
            usual.movable = movable::learn(&masked, lesson.sent);
        }
        usual.words = match usual.steady {
            None => shared_words(&masked),
            Some(_) => shared_words(&Vec::from_iter(
                runs.iter().map(|run| usual.mask_all(run, lesson.noise)),
            )),
        };
        usual
    }

    /// A whole document that varies is left to its leaves.
    fn learn_field(
        &self,
        name: &str,
        runs: &[Items],
        is_document: bool,
        noise: &Noise,
    ) -> Precision {
        let fits = |precision: &Precision| self.are_alike(runs, name, precision, noise);
        if fits(&Precision::Values) {
            return Precision::Values;
        }
        let candidates = if is_document {
            vec![Precision::Presence]
        } else {
            let samples = runs.iter().map(|run| {
                let values = run.iter().flat_map(|item| item.values_of(name));
                values.map(|read| Sample { read, text: noise.mask(&self.key, read) }).collect()
            });
            Precision::candidates(&samples.collect::<Vec<_>>()).into()
        };
        candidates.into_iter().find(fits).unwrap_or(Precision::Nothing(Omission::Varies))
    }

    /// Whether some runs have the same values in a field, whichever items have them.
    fn are_alike(&self, runs: &[Items], name: &str, precision: &Precision, noise: &Noise) -> bool {
        let mut all = runs.iter().map(|items| {
            let mut cells: Vec<_> =
                items.iter().flat_map(|item| self.cells(item, name, precision, noise)).collect();
            let mut days: Vec<_> = cells.iter().filter_map(|cell| cell.day).collect();
            cells.sort_unstable();
            days.sort_unstable();
            (cells, days)
        });
        let Some((first_cells, first_days)) = all.next() else { return true };
        all.all(|(cells, days)| {
            cells == first_cells && times::are_near(&days, &first_days, noise.days)
        })
    }

    fn cells(&self, item: &Item, name: &str, precision: &Precision, noise: &Noise) -> Vec<Cell> {
        let values = item.values_of(name);
        let values = match precision {
            Precision::Nothing(_) => &[],
            Precision::Presence => {
                values.iter().find(|value| !value.is_empty()).map_or(&[][..], std::slice::from_ref)
            }
            _ => values,
        };
        let is_dated = self.dated.contains(name) && *precision != Precision::Presence;
        let cells = values.iter().map(|read| {
            let day = precision.day(read);
            let masked = match day {
                Some(_) => ANY_DAY.into(),
                None => precision.mask(Sample { read, text: noise.mask(&self.key, read) }),
            };
            let day = if is_dated { day.or(read.quoted_day) } else { day };
            Cell { masked, read: Arc::clone(read), day }
        });
        cells.collect()
    }

    pub(super) fn mask_all(&self, items: &[Arc<Item>], noise: &Noise) -> Vec<Entry> {
        // This is for a field that none of the runs has.
        let unknown = match self.key {
            CollectionKey::Records(_) => Precision::Shapes(Ids::default()),
            CollectionKey::Table(_) | CollectionKey::StandIn(_) => Precision::Values,
        };
        let entries = items.iter().map(|item| {
            let mut entry =
                Entry { item: Arc::clone(item), fields: Fields::new(), is_pinned: false };
            for name in item.values.keys() {
                let precision = match self.fields.get(name) {
                    Some(precision) => precision,
                    None if self.maps.contains(parent(name)) => continue,
                    None => &unknown,
                };
                entry.set(name, self.cells(item, name, precision, noise));
            }
            entry
        });
        entries.collect()
    }

    /// `None` if the runs do not end with the field.
    pub(crate) fn precision(&self, field: &str) -> Option<&Precision> {
        self.fields.get(field)
    }

    pub(crate) fn precisions(&self) -> impl Iterator<Item = (&String, &Precision)> {
        self.fields.iter()
    }

    /// Those of the field with a path, and of all fields within it.
    pub(crate) fn precisions_from<'a>(
        &'a self,
        path: &'a str,
    ) -> impl Iterator<Item = (&'a String, &'a Precision)> {
        at_or_below(&self.fields, path)
    }

    pub(super) fn set_precision(&mut self, field: &str, precision: Precision) {
        self.fields.insert(field.into(), precision);
    }

    /// Leaves out the fields in which two readings of one run differ.
    pub(super) fn omit_changes(&mut self, readings: &[Items; 2], noise: &Noise) {
        let changed = self
            .fields
            .iter()
            .filter(|(name, precision)| !self.are_alike(readings, name, precision, noise));
        for name in Vec::from_iter(changed.map(|(name, _)| name.clone())) {
            self.set_precision(&name, Precision::Nothing(Omission::ChangedByReads));
        }
    }

    /// Compares no more of any field than `other` does.
    pub(super) fn narrow(&mut self, other: &Self) {
        for (name, further) in &other.fields {
            let precision =
                self.fields.get(name).map_or_else(|| further.clone(), |own| own.lowest(further));
            self.set_precision(name, precision);
        }
        self.dated.retain(|name| other.dated.contains(name));
        self.has_fixed_keys &= other.has_fixed_keys;
        self.movable.extend(other.movable.iter().cloned());
    }

    /// Whether an item is of a kind whose number does not vary.
    pub(super) fn is_steady(&self, item: &Item) -> bool {
        self.steady.as_ref().is_none_or(|steady| steady.has(item))
    }

    /// Each plain word of an entry that none of the runs has in its field, with that field.
    pub(crate) fn unusual_words<'a>(&self, entry: &'a Entry) -> Vec<(&'a str, &'a str)> {
        let mut unusual = Vec::new();
        for (field, cells) in &entry.fields {
            let Some(known) = self.words.get(field) else { continue };
            let words = cells.iter().filter_map(Cell::word).filter(|word| !known.contains(*word));
            unusual.extend(words.map(|word| (field.as_str(), word)));
        }
        unusual
    }
}

/// The object that has a field, with its last dot.
fn parent(path: &str) -> &str {
    path.rfind('.').map_or("", |dot| &path[..=dot])
}

fn maps(runs: &[BTreeSet<&String>]) -> Words {
    let of_runs = runs.iter().map(|run| {
        let is_own =
            |name: &&&String| runs.iter().filter(|other| other.contains(**name)).count() == 1;
        run.iter().filter(is_own).map(|name| parent(name).to_owned()).collect()
    });
    if runs.len() > 1 { common(of_runs) } else { Words::new() }
}

fn shared_words(runs: &[Vec<Entry>]) -> BTreeMap<String, Words> {
    let mut all = runs.iter().filter(|run| !run.is_empty()).map(|run| {
        let mut words = BTreeMap::<&String, BTreeSet<&str>>::new();
        for (field, cells) in run.iter().flat_map(|entry| &entry.fields) {
            if cells.iter().any(|cell| !cell.read.is_empty()) {
                words.entry(field).or_default().extend(cells.iter().filter_map(Cell::word));
            }
        }
        words
    });
    let mut shared = all.next().unwrap_or_default();
    for run in all {
        shared.retain(|field, words| run.get(field) == Some(words));
    }
    let owned = shared
        .into_iter()
        .map(|(field, words)| (field.clone(), words.into_iter().map(String::from).collect()));
    owned.collect()
}
