//! The answers, keys and files of the [comparison](crate::diff) that may be direct evidence, field by field.
//!
//! Those are in collections on whose records the fault-free runs agree. Two records that have swapped their values are left
//! to the [outcomes](crate::outcome), and so are the words of a value whose numbers vary.

use std::collections::BTreeSet;

use holdover_wire::field_name::announces_credential;

use super::collection::{CollectionId, State};
use super::field_difference::FieldDifference;
use super::files;
use super::leaves::SIZE;
use super::record::{PRESENCE, Source};
use crate::diff::compared::Diff;
use crate::diff::entry::MASK;
use crate::diff::items::CollectionKey;
use crate::diff::layout::Layout;
use crate::diff::precision::Precision;
use crate::diff::quotes::Quotes;
use crate::history::History;

/// Compression moves the size of a whole file by less than a tenth.
const WHOLE_SHARE_MIN: f64 = 0.9;

/// A collection that differs.
#[derive(Clone, Debug)]
pub struct Difference {
    pub id: CollectionId,
    pub fields: Vec<FieldDifference>,
    /// Whether it has a file that was written only in part.
    pub is_torn: bool,
    /// Whether one of its values is the name of a credential, as in a list of settings.
    pub names_credential: bool,
}

impl Difference {
    /// Whether one of a collection's values is the name of a credential.
    pub(crate) fn names_credential(states: [&State; 2], id: &CollectionId) -> bool {
        let collections = states.iter().filter_map(|state| state.collections.get(id));
        let mut values = collections.flat_map(|collection| collection.fields.values().flatten());
        values.any(|value| announces_credential(&value.text))
    }
}

/// A number that varies among seeds counts only if it is off by one of the amounts that both runs have `drawn`. Empty
/// unless both states were read.
pub(crate) fn differences(runs: [&History; 2], layout: &Layout, drawn: &[f64]) -> Vec<Difference> {
    let [Some(own), Some(usual)] = &runs.map(|run| layout.view(run)) else { return Vec::new() };
    let states = [&**own, &**usual];
    let mut all = Vec::new();
    let mut diff = Diff::new(runs[0], runs[1], layout, Quotes::Possible);
    for records in diff.records(states) {
        let CollectionKey::Records(id) = &records.key else { continue };
        if id.apart().is_some() || !layout.has_fixed_records(id) {
            continue;
        }
        let learned = &records.learned;
        let mut fields = records.differing_fields(|path, masked| match learned.precision(path) {
            Some(Precision::Presence) => None,
            Some(Precision::Words(shared)) if !shared.contains(masked) => Some(MASK),
            _ => Some(masked),
        });
        let differing: BTreeSet<_> = fields.iter().map(|field| field.path.clone()).collect();
        for (path, precision) in learned.precisions() {
            if matches!(precision, Precision::Words(_) | Precision::Count(_))
                && !differing.contains(path)
            {
                let is_drawn = |[own, usual]: &[f64; 2]| drawn.contains(&(own - usual).abs());
                let numbers = differing_numbers(states, id, path);
                fields.extend(numbers.filter(|one| one.numbers().iter().flatten().all(is_drawn)));
            }
        }
        // The bodies of two statuses have nothing in common.
        if id.source == Source::Read && fields.first().is_some_and(|one| one.path == PRESENCE) {
            fields.truncate(1);
        }
        for field in &mut fields {
            field.has_moved_ids = diff.has_moved_ids(field);
        }
        if !fields.is_empty() {
            let is_torn = id.source == Source::File && has_torn_file(states, id, &fields);
            let names_credential = Difference::names_credential(states, id);
            all.push(Difference { id: id.clone(), fields, is_torn, names_credential });
        }
    }
    all
}

/// The numbers that differ in keys which expire after more than a day, and which both runs still have.
pub(crate) fn expiring_numbers(states: [&State; 2]) -> Vec<Difference> {
    if states[0].redis_replicas != states[1].redis_replicas {
        return Vec::new();
    }
    let expiring = states[0].collections.iter().filter(|(_, keys)| keys.expires_late());
    let all = expiring.map(|(id, collection)| {
        let fields =
            collection.fields.keys().filter_map(|path| differing_numbers(states, id, path));
        Difference {
            id: id.clone(),
            fields: fields.collect(),
            is_torn: false,
            names_credential: Difference::names_credential(states, id),
        }
    });
    all.filter(|difference| !difference.fields.is_empty()).collect()
}

/// A field in which only numbers have changed, however little of it the fault-free runs agree on.
fn differing_numbers(
    states: [&State; 2],
    id: &CollectionId,
    path: &str,
) -> Option<FieldDifference> {
    let sides = states.map(|state| {
        state.values(id, path).iter().map(|value| (value.timeless.as_str(), value)).collect()
    });
    FieldDifference::of(path, &sides).filter(|field| field.numbers().is_some())
}

/// A further file, as a failed upload leaves, takes the place of none.
fn has_torn_file(states: [&State; 2], id: &CollectionId, fields: &[FieldDifference]) -> bool {
    let [Some(own), Some(usual)] = states.map(|state| state.collections.get(id)) else {
        return false;
    };
    let is_shorter = |field: &FieldDifference| {
        field.path == SIZE
            && field.numbers().iter().flatten().any(|[own, usual]| *own < WHOLE_SHARE_MIN * usual)
    };
    let lacking: BTreeSet<_> =
        fields.iter().flat_map(|field| &field.usual).map(|value| &value.record).collect();
    let is_torn = |(path, bytes): (_, &bytes::Bytes)| match usual.files.get(path) {
        Some(whole) => files::is_torn(bytes, whole),
        None => lacking.iter().any(|other| files::is_torn(bytes, &usual.files[*other])),
    };
    fields.iter().any(is_shorter) || own.files.iter().any(is_torn)
}
