//! What the fault-free runs have in one collection, and so how its items are masked.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::entry::{Cell, Entry, Fields, agree};
use super::items::{CollectionKey, Item, Items};
use super::movable;
use super::noise::Noise;
use super::precision::{Periods, Precision, Sample};
use super::shape::Ids;
use super::steady::Steady;
use crate::snapshot::outer_field;
use crate::state::Omission;
use crate::text::Words;

/// How one field is compared.
#[derive(Clone, Debug)]
struct Field {
    precision: Precision,
    periods: Periods,
}

#[derive(Clone, Debug)]
pub(crate) struct Usual {
    key: CollectionKey,
    fields: BTreeMap<String, Field>,
    /// How a field is compared that none of the runs has.
    unknown: Field,
    /// The objects in which each run has a field that no other has, each with its last dot. Such names are random.
    maps: Words,
    /// The plain words of each field in which the runs agree on those.
    words: BTreeMap<String, Words>,
    pub(crate) movable: Vec<String>,
    /// `None` if all runs have as many items.
    pub(crate) steady: Option<Steady>,
    pub(crate) has_items: bool,
}

/// What the collections of one workload have in common.
#[derive(Clone, Copy)]
pub(super) struct Lesson<'a> {
    pub(super) noise: &'a Noise,
    /// The words that clients have sent in the first run.
    pub(super) sent: &'a Words,
    /// The time at which it has started.
    pub(super) now_s: i64,
}

impl Usual {
    /// That of a collection which none of the runs has.
    pub(super) fn unknown(key: CollectionKey, now_s: i64) -> Self {
        let precision = match key {
            CollectionKey::Records(_) => Precision::Shapes(Ids::default()),
            CollectionKey::Table(_) | CollectionKey::StandIn(_) => Precision::Values,
        };
        Self {
            key,
            fields: BTreeMap::new(),
            unknown: Field { precision, periods: Periods::of([], now_s) },
            maps: Words::new(),
            words: BTreeMap::new(),
            movable: Vec::new(),
            steady: None,
            has_items: false,
        }
    }

    /// `runs` are the items of each run that has read the collection. The fields `ids` name rows.
    pub(super) fn learn(
        key: CollectionKey,
        runs: &[Items],
        ids: &BTreeSet<String>,
        lesson: Lesson<'_>,
    ) -> Self {
        let mut usual = Self::unknown(key, lesson.now_s);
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
        for name in &all {
            let has_leaves = all.iter().any(|other| other != name && outer_field(other) == *name);
            let field = if ids.contains(*name) {
                Field { precision: Precision::Id, periods: Periods::default() }
            } else {
                usual.learn_field(name, &steady, has_leaves, lesson)
            };
            usual.fields.insert((*name).clone(), field);
        }
        usual.maps = maps(&names);
        let masked: Vec<_> = steady.iter().map(|run| usual.mask_all(run, lesson.noise)).collect();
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
        has_leaves: bool,
        lesson: Lesson<'_>,
    ) -> Field {
        let with = |precision: Precision| {
            let values = runs[0].iter().flat_map(|item| item.values_of(name));
            let periods =
                Periods::of(values.filter_map(|value| precision.day(value)), lesson.now_s);
            Field { precision, periods }
        };
        let fits = |field: &Field| {
            let mut all = runs.iter().map(|run| self.column(run, name, field, lesson.noise));
            all.next().is_none_or(|first| all.all(|column| column == first))
        };
        let exact = with(Precision::Values);
        if fits(&exact) {
            return exact;
        }
        let samples = runs.iter().map(|run| {
            let values = run.iter().flat_map(|item| item.values_of(name));
            let texts = values.map(|read| Sample {
                read,
                text: lesson.noise.mask(&self.key, name, &read.timeless),
            });
            texts.collect()
        });
        let mut candidates = Vec::from(Precision::candidates(&samples.collect::<Vec<_>>()));
        if has_leaves && matches!(self.key, CollectionKey::Table(_)) {
            candidates = vec![Precision::Presence];
        }
        let fitting = candidates.into_iter().map(with).find(fits);
        fitting.unwrap_or_else(|| with(Precision::Nothing(Omission::Varies)))
    }

    /// The sorted cells that some items have in one field.
    fn column(&self, items: &[Arc<Item>], name: &str, field: &Field, noise: &Noise) -> Vec<Cell> {
        let mut cells: Vec<_> =
            items.iter().flat_map(|item| self.cells(item, name, field, noise)).collect();
        cells.sort_unstable();
        cells
    }

    fn cells(&self, item: &Item, name: &str, field: &Field, noise: &Noise) -> Vec<Cell> {
        let Field { precision, periods } = field;
        let values = item.values_of(name);
        let values = match precision {
            Precision::Nothing(_) => &[],
            Precision::Presence => {
                values.iter().find(|value| !value.is_empty()).map_or(&[][..], std::slice::from_ref)
            }
            _ => values,
        };
        let cells = values.iter().map(|read| {
            let masked = match precision.day(read) {
                Some(day) => periods.mask(day, noise.days),
                None => precision
                    .mask(Sample { read, text: noise.mask(&self.key, name, &read.timeless) }),
            };
            Cell { masked, read: Arc::clone(read) }
        });
        cells.collect()
    }

    pub(super) fn mask_all(&self, items: &[Arc<Item>], noise: &Noise) -> Vec<Entry> {
        let entries = items.iter().map(|item| {
            let mut entry = Entry { item: Arc::clone(item), fields: Fields::new() };
            for name in item.values.keys() {
                let field = match self.fields.get(name) {
                    Some(field) => field,
                    None if self.maps.contains(parent(name)) => continue,
                    None => &self.unknown,
                };
                entry.set(name, self.cells(item, name, field, noise));
            }
            entry
        });
        entries.collect()
    }

    /// `None` if the runs do not end with the field.
    pub(crate) fn precision(&self, field: &str) -> Option<&Precision> {
        Some(&self.fields.get(field)?.precision)
    }

    pub(crate) fn precisions(&self) -> impl Iterator<Item = (&String, &Precision)> {
        self.fields.iter().map(|(name, field)| (name, &field.precision))
    }

    pub(super) fn set_precision(&mut self, field: &str, precision: Precision) {
        if let Some(field) = self.fields.get_mut(field) {
            field.precision = precision;
        }
    }

    /// Leaves out the fields in which a second reading of the same run differs from the first.
    pub(super) fn omit_changes(&mut self, [first, second]: [&[Arc<Item>]; 2], noise: &Noise) {
        let changed = self.fields.iter().filter(|(name, field)| {
            self.column(first, name, field, noise) != self.column(second, name, field, noise)
        });
        for name in Vec::from_iter(changed.map(|(name, _)| name.clone())) {
            self.set_precision(&name, Precision::Nothing(Omission::ChangedByReads));
        }
    }

    /// Compares no more of any field than `other` does.
    pub(super) fn narrow(&mut self, other: &Self) {
        for (name, further) in &other.fields {
            let field = self.fields.entry(name.clone()).or_insert_with(|| further.clone());
            field.precision = field.precision.lowest(&further.precision);
            field.periods.widen(&further.periods);
        }
        let further = other.movable.iter().filter(|field| !self.movable.contains(field));
        self.movable.extend(Vec::from_iter(further.cloned()));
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
    if runs.len() > 1 { crate::text::common(of_runs) } else { Words::new() }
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
