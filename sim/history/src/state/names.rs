//! Learns from the fault-free runs which parts of the names of keys, files and fields are ids.
//!
//! A name by itself shows an id only by its digits, and a short random id may have none. But the references have different
//! seeds. If one has `order:x7-Kq2` and another `order:abQzTe`, then both belong to `order:*`, and so does `order:Zz_pqr` in a
//! later run. A name that every reference has, such as `order:latest`, keeps its own collection.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::collection::{Collection, CollectionId, State};
use super::leaves::{SEPARATORS, pattern};
use super::page::is_embedded;
use super::record::{PRESENCE, Source};
use crate::text::{Words, common, group, has_digit};

/// The places of ids in the names of a workload.
#[derive(Default)]
pub(crate) struct Names {
    /// The collections that keep their records.
    settled: BTreeSet<CollectionId>,
    /// The most specific comes first.
    families: Vec<Family>,
    /// The paths of the objects whose fields are named by ids, each with its last dot.
    maps: BTreeMap<CollectionId, Words>,
}

/// Keys or files whose names differ only in ids, of which each reference has drawn its own.
struct Family {
    id: CollectionId,
    segments: Vec<Segment>,
    /// The lengths that each segment has had.
    lengths: Vec<BTreeSet<usize>>,
    /// Whether the references have put its names into different collections.
    is_split: bool,
}

/// A part of a name, with the separator after it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Segment {
    Fixed(String),
    Id { start: String, end: String },
}

/// The name of a key or a file in one reference.
struct Sample<'a> {
    run: usize,
    id: &'a CollectionId,
    name: &'a str,
}

/// The starts and the ends of a segment that consist of whole words, the longest first.
fn affixes(segment: &str) -> [Vec<&str>; 2] {
    let stem = segment.trim_end_matches(SEPARATORS);
    let gaps = || stem.match_indices(|letter: char| letter.is_ascii_punctuation() || letter == ' ');
    let starts = gaps().rev().map(|(at, _)| &segment[..=at]).collect();
    let ends = gaps().map(|(at, _)| &segment[at..]).collect();
    [starts, ends].map(|mut texts: Vec<&str>| {
        // Among many random ids, some share their first letters.
        texts.retain(|text| !has_digit(text) && text.matches(char::is_alphabetic).count() > 2);
        texts
    })
}

impl Segment {
    /// `fixed` are the segments and affixes that every reference has.
    fn of(text: &str, fixed: &Words) -> Self {
        if fixed.contains(text) {
            return Self::Fixed(text.into());
        }
        let longest =
            |texts: Vec<&str>| texts.into_iter().find_map(|text| fixed.get(text).cloned());
        let [starts, _] = affixes(text);
        let start = longest(starts).unwrap_or_default();
        let [_, ends] = affixes(&text[start.len()..]);
        let separator = &text[text.trim_end_matches(SEPARATORS).len()..];
        Self::Id { start, end: longest(ends).unwrap_or_else(|| separator.into()) }
    }

    fn pattern(&self) -> String {
        match self {
            Self::Fixed(text) => text.clone(),
            Self::Id { start, end } => format!("{start}*{end}"),
        }
    }
}

/// Whether each run has some text that no other has.
fn are_drawn<'a>(texts: impl Iterator<Item = (usize, &'a str)>, run_count: usize) -> bool {
    let by_text = group(texts.collect::<BTreeSet<_>>(), |(_, text)| *text);
    let runs = by_text.values().filter(|runs| runs.len() == 1).map(|runs| runs[0].0);
    run_count > 1 && runs.collect::<BTreeSet<_>>().len() == run_count
}

fn store_of(id: &CollectionId) -> (Source, &Arc<str>, usize) {
    (id.source, &id.role, id.variant)
}

impl Family {
    fn of(segments: Vec<Segment>, samples: &[Sample<'_>], run_count: usize) -> Option<Self> {
        if !are_drawn(samples.iter().map(|sample| (sample.run, sample.name)), run_count) {
            return None;
        }
        let mut lengths = vec![BTreeSet::new(); segments.len()];
        let mut counts = BTreeMap::new();
        for sample in samples {
            counts.entry(sample.id).or_insert_with(|| vec![0; run_count])[sample.run] += 1;
            for (all, text) in lengths.iter_mut().zip(sample.name.split_inclusive(SEPARATORS)) {
                all.insert(text.len());
            }
        }
        let mut id = samples[0].id.clone();
        let is_split = counts.len() > 1;
        if is_split {
            // Collections that are the same in every run differ in more than their ids.
            if counts.values().all(|counts| counts.iter().all(|count| *count == counts[0])) {
                return None;
            }
            id.pattern = pattern(&segments.iter().map(Segment::pattern).collect::<String>());
        }
        Some(Self { id, segments, lengths, is_split })
    }

    fn has(&self, id: &CollectionId, name: &str) -> bool {
        let mut texts = name.split_inclusive(SEPARATORS);
        let fits = |(segment, lengths): (&Segment, &BTreeSet<usize>)| {
            texts.next().is_some_and(|text| match segment {
                Segment::Fixed(fixed) => text == fixed,
                Segment::Id { start, end } => {
                    let has_any_length = self.is_split && (lengths.len() > 1 || has_digit(text));
                    text.strip_prefix(start).is_some_and(|rest| rest.ends_with(end))
                        && (has_any_length || lengths.contains(&text.len()))
                }
            })
        };
        store_of(id) == store_of(&self.id)
            && self.segments.iter().zip(&self.lengths).all(fits)
            && texts.next().is_none()
    }
}

/// The names of its keys or files, unless they are left out.
fn names_in<'a>(
    id: &CollectionId,
    collection: &'a Collection,
) -> impl Iterator<Item = &'a Arc<str>> + use<'a> {
    let has_names = id.source != Source::Read && collection.omission.is_none();
    let values = if has_names { collection.values(PRESENCE) } else { &[] };
    values.iter().map(|value| &value.record)
}

impl Names {
    pub(crate) fn learn(states: &[&State]) -> Self {
        let mut names = Self::default();
        names.learn_families(states);
        let states: Vec<_> = states.iter().map(|state| names.apply(state)).collect();
        for id in states.iter().take(1).flat_map(|state| state.collections.keys()) {
            let collections: Vec<_> =
                states.iter().filter_map(|state| state.collections.get(id)).collect();
            let mut maps = Words::new();
            while let Some(map) = further_map(&collections, &maps) {
                maps.insert(map);
            }
            if !maps.is_empty() {
                names.maps.insert(id.clone(), maps);
            }
        }
        names
    }

    fn learn_families(&mut self, states: &[&State]) {
        let mut samples = Vec::new();
        let mut fixed = vec![Words::new(); states.len()];
        for (run, state) in states.iter().enumerate() {
            for (id, collection) in &state.collections {
                samples.extend(names_in(id, collection).map(|name| Sample { run, id, name }));
            }
        }
        for sample in &samples {
            for text in sample.name.split_inclusive(SEPARATORS) {
                let whole = (!has_digit(text)).then_some(text);
                fixed[sample.run]
                    .extend(affixes(text).into_iter().flatten().chain(whole).map(Into::into));
            }
        }
        let fixed = common(fixed);
        let groups = group(samples, |sample| {
            let texts = sample.name.split_inclusive(SEPARATORS);
            (store_of(sample.id), texts.map(|text| Segment::of(text, &fixed)).collect::<Vec<_>>())
        });
        for ((_, segments), samples) in groups {
            if let Some(family) = Family::of(segments, &samples, states.len()) {
                self.settled.insert(family.id.clone());
                self.families.push(family);
            } else {
                self.settled.extend(samples.iter().map(|sample| sample.id.clone()));
            }
        }
        self.families.sort_by_key(|family| std::cmp::Reverse(family.id.pattern.len()));
    }

    /// The state with each record in the collection of its family, and each value in the field of its map.
    pub(crate) fn apply<'a>(&self, state: &'a State) -> Cow<'a, State> {
        let mut result = Cow::Borrowed(state);
        for (id, collection) in
            state.collections.iter().filter(|(id, _)| !self.settled.contains(id))
        {
            let by_family = group(names_in(id, collection), |name| {
                self.families.iter().find(|family| family.has(id, name)).map(|family| &family.id)
            });
            for (target, names) in by_family {
                if let Some(target) = target {
                    result.to_mut().move_records(&names.into_iter().collect(), id, target);
                }
            }
        }
        for (id, maps) in &self.maps {
            let mut paths =
                result.collections.get(id).into_iter().flat_map(|own| own.fields.keys());
            if paths.any(|path| without_ids(path, maps) != *path)
                && let Some(Collection { fields, .. }) = result.to_mut().collections.get_mut(id)
            {
                for (path, values) in std::mem::take(fields) {
                    fields.entry(without_ids(&path, maps)).or_default().extend(values);
                }
            }
        }
        result
    }
}

/// The name in a step of a path, such as `items[].`.
fn field_name(step: &str) -> &str {
    step.split(['.', '[']).next().unwrap_or_default()
}

fn without_ids(path: &str, maps: &Words) -> String {
    let mut result = String::new();
    for step in path.split_inclusive('.') {
        let name = field_name(step);
        let is_id = !name.is_empty() && maps.contains(&result);
        result.extend([if is_id { "*" } else { name }, &step[name.len()..]]);
    }
    result
}

/// The outermost object, apart from the `known` ones, that has fields in every run, but no name that two runs share.
fn further_map(runs: &[&Collection], known: &Words) -> Option<String> {
    let mut objects = BTreeMap::<String, BTreeMap<String, BTreeSet<usize>>>::new();
    for (run, collection) in runs.iter().enumerate() {
        for path in collection
            .fields
            .keys()
            .filter(|path| *path != PRESENCE && (!path.starts_with('<') || is_embedded(path)))
        {
            let mut object = String::new();
            for step in without_ids(path, known).split_inclusive('.') {
                let fields = objects.entry(object.clone()).or_default();
                fields.entry(field_name(step).into()).or_default().insert(run);
                object += step;
            }
        }
    }
    let map = objects.into_iter().find(|(object, fields)| {
        let is_id = |(name, runs): (&String, &BTreeSet<_>)| {
            runs.len() == 1 || name.contains('*') && !name.contains(char::is_alphanumeric)
        };
        let run_count = fields.values().flatten().collect::<BTreeSet<_>>().len();
        !known.contains(object) && run_count >= runs.len().max(2) && fields.iter().all(is_id)
    });
    map.map(|(object, _)| object)
}
