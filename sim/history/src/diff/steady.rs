//! The items that all fault-free runs have, in a collection whose number of items varies.
//!
//! For example, Ann's bid is stored only if it comes before Bob's higher one, but Bob's always is. An item's *name* is
//! its values in the fewest leading fields that tell the items of each run apart, starting with those that clients have
//! sent. An item is *steady* if every run has its name equally often.
//!
//! The runs may not show every order, so a steady item may still be rightly absent.

use std::collections::{BTreeMap, BTreeSet};

use super::items::{Item, Items};
use super::origin::{Origin, by_origin};
use crate::comparison::{is_generated, replace_words};
use crate::text::{Words, common};

/// The texts of each naming field.
type Name = Vec<Vec<String>>;

#[derive(Clone, Default, Debug)]
pub(crate) struct Steady {
    fields: Vec<String>,
    names: BTreeSet<Name>,
    /// Whether each name has something that a client has sent, and no two items share it. That is not so in a log of polls.
    pub(super) is_of_requests: bool,
}

impl Steady {
    /// Clients have `sent` these words in the first run.
    pub(super) fn learn(runs: &[Items], sent: &Words) -> Self {
        let mut candidates = by_origin(runs[0].iter().map(|item| &**item), sent);
        candidates.retain(|(origin, field)| has_shared_values(field, *origin, runs));
        candidates.sort_by_key(|(origin, _)| !origin.is_text());
        let mut steady = Self::default();
        for (origin, field) in &candidates {
            steady.fields.push((*field).clone());
            if runs.iter().all(|run| steady.counts(run).len() == run.len()) {
                steady.is_of_requests = candidates[0].0 == Origin::SentText && origin.is_text();
                break;
            }
        }
        let mut shared = steady.counts(&runs[0]);
        for run in &runs[1..] {
            let counts = steady.counts(run);
            shared.retain(|name, count| counts.get(name) == Some(count));
        }
        steady.names = shared.into_keys().collect();
        steady.is_of_requests &= !steady.names.is_empty();
        steady
    }

    pub(super) fn has(&self, item: &Item) -> bool {
        self.names.contains(&self.name_of(item))
    }

    pub(super) fn name_of(&self, item: &Item) -> Name {
        self.fields.iter().map(|field| texts(item, field).collect()).collect()
    }

    fn counts(&self, items: &Items) -> BTreeMap<Name, usize> {
        let mut counts = BTreeMap::new();
        for item in items {
            *counts.entry(self.name_of(item)).or_default() += 1;
        }
        counts
    }
}

fn texts(item: &Item, field: &str) -> impl Iterator<Item = String> {
    item.values_of(field).iter().map(|value| replace_words(&value.timeless, is_generated))
}

/// The runs must share some text, or else all of a field's numbers. A counter has its first ones in every run.
fn has_shared_values(field: &str, origin: Origin, runs: &[Items]) -> bool {
    let values =
        || runs.iter().map(|run| run.iter().flat_map(|item| texts(item, field)).collect::<Words>());
    let shared = common(values());
    shared.iter().any(|text| text.contains(char::is_alphanumeric))
        && (origin.is_text() || values().all(|own| own == shared))
}
