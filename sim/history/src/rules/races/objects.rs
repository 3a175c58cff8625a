//! The final values of the objects at stand-ins, in a race and in one of its orders.
//!
//! Objects may swap their ids, so each field is compared as the set of its values in all objects of one kind.

use std::collections::BTreeSet;

use crate::history::History;
use crate::outside::OutsideWrite;
use crate::rows::Column;
use crate::rules::data::{Field, FieldName, fields};
use crate::text::surplus;

/// A field that ends with another value than in an order.
#[derive(Clone, Debug)]
pub struct ObjectDifference {
    pub(super) name: FieldName,
    /// The last write of the field in the run, or else in the order.
    pub write: Box<OutsideWrite>,
    /// The field as `name=value` and without any credential, in the run and in the order. `None` where it is absent.
    pub values: [Option<String>; 2],
}

impl ObjectDifference {
    /// Whether it may only have another id, as after a gap in a sequence.
    pub(super) fn is_minor(&self) -> bool {
        self.values.iter().all(Option::is_some)
            && Column { name: self.name.1.clone(), ..Column::default() }.may_refer()
    }
}

pub(super) fn differences(run: &History, order: &History) -> Vec<ObjectDifference> {
    let sides = [run, order].map(fields);
    let names: BTreeSet<_> = sides.iter().flat_map(|side| side.keys()).collect();
    let difference = |name: &FieldName| {
        let [own, usual] =
            sides.each_ref().map(|side| side.get(name).map_or(&[][..], Vec::as_slice));
        let unmatched = [(own, usual), (usual, own)].map(|(objects, others)| {
            surplus(objects, others.iter().map(Field::last), |field| field.last()).pop()
        });
        Some(ObjectDifference {
            name: name.clone(),
            write: unmatched[0].or(unmatched[1])?.last_write().clone().into(),
            values: unmatched.map(|field| field.map(Field::shown)),
        })
    };
    names.into_iter().filter_map(difference).collect()
}

/// The fields on which runs of the same requests disagree.
pub(super) fn varying<'a>(mut runs: impl Iterator<Item = &'a History>) -> BTreeSet<FieldName> {
    let Some(first) = runs.next() else { return BTreeSet::new() };
    runs.flat_map(|run| differences(first, run)).map(|object| object.name).collect()
}
