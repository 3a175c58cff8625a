//! An item with only the part of each value that is compared.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::items::Item;
use crate::comparison::replace_words;
use crate::state::Value;
use crate::text::{Words, has_digit};

/// Stands for a value that is not compared.
pub(crate) const MASK: &str = "*";

/// A longer value is data, rather than the name of a state.
const WORD_BYTES_MAX: usize = 24;

/// One value. Two cells are equal if their masked parts are.
#[derive(Clone)]
pub(crate) struct Cell {
    pub(crate) masked: String,
    pub(crate) read: Arc<Value>,
    /// The number of its day, if it is or quotes a time, and that is compared.
    pub(crate) day: Option<i64>,
}

impl PartialEq for Cell {
    fn eq(&self, other: &Self) -> bool {
        self.masked == other.masked
    }
}

impl Eq for Cell {}

impl PartialOrd for Cell {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Cell {
    fn cmp(&self, other: &Self) -> Ordering {
        self.masked.cmp(&other.masked)
    }
}

impl Cell {
    pub(crate) fn is_time(&self) -> bool {
        self.day.is_some() && self.read.quoted_day.is_none()
    }

    pub(crate) fn number(&self) -> Option<f64> {
        self.masked.parse().ok()
    }

    /// Its value, if that could name a state, as `cancelled` and `in_review` do.
    pub(crate) fn word(&self) -> Option<&str> {
        let is_plain =
            self.masked.bytes().all(|byte| byte.is_ascii_alphabetic() || b"_-".contains(&byte));
        (is_plain && !self.read.is_empty() && self.masked.len() <= WORD_BYTES_MAX)
            .then_some(&self.masked)
    }
}

/// The sorted cells of each field that has any.
pub(crate) type Fields = BTreeMap<String, Vec<Cell>>;

/// The values of an entry without the words that have a digit. The items that a timer adds have one outline.
pub(crate) type Outline = Vec<(String, Vec<String>)>;

#[derive(Clone)]
pub(crate) struct Entry {
    pub(crate) item: Arc<Item>,
    pub(crate) fields: Fields,
    /// Whether it [is compared](super::identity) only with the other run's item that has its key.
    pub(super) is_pinned: bool,
}

impl Entry {
    /// What an equal entry has too.
    pub(super) fn content(&self) -> (Option<&String>, &Fields) {
        (self.is_pinned.then_some(&self.item.key), &self.fields)
    }

    pub(crate) fn cells(&self, field: &str) -> &[Cell] {
        self.fields.get(field).map_or(&[], Vec::as_slice)
    }

    pub(super) fn set(&mut self, field: &str, mut cells: Vec<Cell>) {
        if cells.is_empty() {
            self.fields.remove(field);
        } else {
            cells.sort();
            self.fields.insert(field.into(), cells);
        }
    }

    pub(super) fn without(&self, fields: &Words) -> Self {
        let mut rest = self.clone();
        rest.fields.retain(|field, _| !fields.contains(field));
        rest
    }

    pub(crate) fn outline(&self) -> Outline {
        let fields = self.fields.iter().map(|(field, cells)| {
            let mut shapes: Vec<_> =
                cells.iter().map(|cell| replace_words(&cell.masked, has_digit)).collect();
            shapes.sort();
            (field.clone(), shapes)
        });
        fields.collect()
    }
}

/// The field with a path, and all fields within it.
pub(crate) fn at_or_below<'a, T>(
    fields: &'a BTreeMap<String, T>,
    path: &'a str,
) -> impl Iterator<Item = (&'a String, &'a T)> {
    let within = ['.', '['].into_iter().flat_map(move |mark| {
        let start = format!("{path}{mark}");
        fields.range(start.clone()..).take_while(move |(field, _)| field.starts_with(&start))
    });
    fields.get_key_value(path).into_iter().chain(within)
}

/// Whether two lists have the same entries, in any order.
pub(super) fn are_equal(own: &[Entry], usual: &[Entry]) -> bool {
    fn sorted(entries: &[Entry]) -> Vec<(Option<&String>, &Fields)> {
        let mut all: Vec<_> = entries.iter().map(Entry::content).collect();
        all.sort_unstable();
        all
    }
    own.len() == usual.len() && sorted(own) == sorted(usual)
}

/// Whether all runs have the same entries.
pub(super) fn agree(runs: &[Vec<Entry>]) -> bool {
    runs.iter().skip(1).all(|run| are_equal(run, &runs[0]))
}
