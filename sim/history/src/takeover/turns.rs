//! Compares the end of a stalled handler's run with the runs in which its request and the rival take turns.
//!
//! For example, two deposits of 50 end with a balance of 50, but with 100 in either order. The ids of items depend on the
//! order, so each field is compared by its values in all items of a collection.

use std::collections::BTreeSet;

use super::result::{Difference, Weight};
use crate::comparison::hide_replicas;
use crate::snapshot::{Collection, Snapshot, Value, outer_field};
use crate::text::surplus;

/// The place of a stalled request beside its rival, in a run without the stall.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Turn {
    First,
    Last,
}

pub(super) struct TurnComparison<'a> {
    pub(super) own: &'a Snapshot,
    /// The ends of fault-free runs.
    pub(super) usual: &'a [Snapshot],
    pub(super) replicas: &'a [String],
    /// Those that the handler writes while it has its lock.
    pub(super) collections: BTreeSet<Collection>,
    /// The columns that its claim sets, each after its table.
    pub(super) claimed: BTreeSet<(String, String)>,
}

impl TurnComparison<'_> {
    /// Each is doubtful, because another end may have it.
    pub(super) fn differences(&self, other: &Snapshot) -> Vec<Difference> {
        let mut all = Vec::new();
        for collection in &self.collections {
            let sides = [self.own, other].into_iter();
            let items = sides.filter_map(|end| end.collections.get(collection));
            let fields: BTreeSet<_> =
                items.flat_map(|items| items.all.values()).flat_map(|item| item.keys()).collect();
            all.extend(
                fields.into_iter().filter_map(|field| self.of_field(collection, field, other)),
            );
        }
        all
    }

    fn of_field(
        &self,
        collection: &Collection,
        field: &str,
        other: &Snapshot,
    ) -> Option<Difference> {
        if self.claimed.contains(&(collection.name.clone(), outer_field(field).to_lowercase())) {
            return None;
        }
        let [own, other] = [self.own, other].map(|end| values(end, collection, field));
        if own.len() == other.len() && self.has_arbitrary_values(collection, field) {
            return None;
        }
        let only_in = |values: &[&Value], others: &[&Value]| -> Vec<Value> {
            let others = others.iter().map(|value| self.plain(value));
            surplus(values.iter().copied(), others, |value| self.plain(value))
                .into_iter()
                .cloned()
                .collect()
        };
        let [own, without] = [only_in(&own, &other), only_in(&other, &own)];
        (!own.is_empty() || !without.is_empty()).then(|| Difference {
            collection: collection.clone(),
            key: None,
            field: field.into(),
            own,
            without,
            weight: Weight::Doubtful,
        })
    }

    fn plain(&self, value: &Value) -> String {
        hide_replicas(&value.timeless, self.replicas)
    }

    /// Whether a field has ids, or varies without faults.
    fn has_arbitrary_values(&self, collection: &Collection, field: &str) -> bool {
        let mut columns =
            self.own.collections.get(collection).into_iter().flat_map(|items| &items.columns);
        let samples: BTreeSet<BTreeSet<_>> = (self.usual.iter())
            .map(|end| {
                values(end, collection, field).into_iter().map(|value| self.plain(value)).collect()
            })
            .collect();
        samples.len() > 1
            || columns
                .any(|column| column.name == field && (column.is_serial || column.may_refer()))
    }
}

fn values<'a>(end: &'a Snapshot, collection: &Collection, field: &'a str) -> Vec<&'a Value> {
    end.collections.get(collection).into_iter().flat_map(|items| items.values(field)).collect()
}
