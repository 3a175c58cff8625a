//! The ids that gaps in sequences have moved, and the things that have them.
//!
//! For example, the orders 1 and 2 are 1 and 3 after a rollback, and the users keep their ids. An `order_id` may then be 3
//! instead of 2, but a `user_id` may not. A name that belongs to no collection, such as `owner_id`, may have any moved id.

use std::collections::{BTreeMap, BTreeSet};

use super::quotes::noun_of;
use crate::state::{FieldDifference, Value};

/// Some ids in a run, and those whose place they take in its reference.
pub(super) type Ids = [BTreeSet<i64>; 2];

#[derive(Default)]
pub(super) struct MovedIds {
    all: Ids,
    /// By each form of the noun of a collection. Both sets are empty for a table whose ids are as usual.
    by_noun: BTreeMap<String, Ids>,
}

impl MovedIds {
    pub(super) fn add(&mut self, collection: &str, ids: &Ids) {
        let extend = |known: &mut Ids| {
            known[0].extend(&ids[0]);
            known[1].extend(&ids[1]);
        };
        extend(&mut self.all);
        for form in noun_of(collection) {
            extend(self.by_noun.entry(form).or_default());
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.all[0].is_empty()
    }

    /// Those that a field or a word with this name may announce.
    fn named(&self, name: Option<&str>) -> Vec<&Ids> {
        let forms = name.map_or_default(noun_of);
        let own: Vec<_> = forms.iter().filter_map(|form| self.by_noun.get(form)).collect();
        if own.is_empty() { vec![&self.all] } else { own }
    }

    /// Whether a name is that of a table whose ids are as usual.
    pub(super) fn are_usual(&self, name: &str) -> bool {
        let mut own =
            noun_of(name).into_iter().filter_map(|form| self.by_noun.get(&form)).peekable();
        own.peek().is_some() && own.all(|ids| ids[0].is_empty())
    }

    /// Whether a field differs only in such ids.
    pub(super) fn explain(&self, name: Option<&str>, field: &FieldDifference) -> bool {
        let has_only = |values: &[Value], ids: &BTreeSet<i64>| {
            values.iter().all(|value| value.text.parse().is_ok_and(|id| ids.contains(&id)))
        };
        let explains =
            |[own, usual]: &Ids| has_only(&field.own, own) && has_only(&field.usual, usual);
        field.own.len() == field.usual.len() && self.named(name).into_iter().any(explains)
    }

    /// Whether a word is such an id in either run.
    pub(super) fn include(&self, name: Option<&str>, word: &str) -> bool {
        word.parse()
            .is_ok_and(|id| self.named(name).into_iter().flatten().any(|ids| ids.contains(&id)))
    }
}
