//! The fields in which the states of two runs differ.

use std::collections::{BTreeMap, BTreeSet};

use holdover_wire::field_name::announces_credential;

use super::collection::{CollectionId, State, Value};
use super::files;
use super::layout::{Layout, Precision};
use super::leaves::SIZE;
use super::record::{PRESENCE, Source};
use super::shape::Ids;
use crate::comparison::replace_words;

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

/// A field that differs.
#[derive(Clone, Debug)]
pub struct FieldDifference {
    pub path: String,
    /// The values that only the run has.
    pub own: Vec<Value>,
    /// Those that only the reference has.
    pub usual: Vec<Value>,
    /// Whether the run has nothing but further copies of the reference's values.
    pub is_copy: bool,
}

impl FieldDifference {
    /// Whether each of the run's values equals one of the reference's apart from its times.
    pub(crate) fn is_only_in_times(&self) -> bool {
        let is_usual = |own: &Value| self.usual.iter().any(|usual| usual.timeless == own.timeless);
        !self.own.is_empty() && self.own.len() == self.usual.len() && self.own.iter().all(is_usual)
    }

    /// The run's number and the reference's for each value, if only numbers have changed.
    pub(crate) fn numbers(&self) -> Option<Vec<[f64; 2]>> {
        let sorted = |values: &[Value]| {
            let mut numbers = values.iter().map(Value::number).collect::<Option<Vec<_>>>()?;
            numbers.sort_by(f64::total_cmp);
            Some(numbers)
        };
        let pairs = sorted(&self.own)?.into_iter().zip(sorted(&self.usual)?);
        (self.own.len() == self.usual.len()).then(|| pairs.map(Into::into).collect())
    }

    /// For each text that both sides have with other numbers, as in `8 seats left`, how much larger those of the run are.
    pub(crate) fn growths(&self) -> BTreeMap<String, f64> {
        let [own, usual] = [&self.own, &self.usual].map(|side| {
            let mut sums = BTreeMap::<_, f64>::new();
            for value in side {
                let mut sum = 0.0;
                let shape = replace_words(&value.timeless, |word| {
                    let number = word.parse::<f64>().ok().filter(|number| number.is_finite());
                    sum += number.unwrap_or(0.0);
                    number.is_some()
                });
                *sums.entry(shape.replace("-*", "*")).or_default() += value.number().unwrap_or(sum);
            }
            sums
        });
        let growths =
            own.into_iter().filter_map(|(shape, sum)| Some((sum - usual.get(&shape)?, shape)));
        growths.map(|(growth, shape)| (shape, growth)).collect()
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &Value> {
        self.own.iter().chain(&self.usual)
    }
}

/// A number that varies among seeds counts only if it is off by one of the amounts that both runs have `drawn`.
pub(crate) fn differences(states: [&State; 2], layout: &Layout, drawn: &[f64]) -> Vec<Difference> {
    let ids: BTreeSet<_> = states.iter().flat_map(|state| state.collections.keys()).collect();
    let unknown = Precision::Shapes(Ids::default());
    let mut all = Vec::new();
    for id in ids {
        let has_moved =
            id.source == Source::Key && states[0].redis_replicas != states[1].redis_replicas;
        if has_moved || states.iter().any(|state| state.omits(id)) || !layout.compares(id) {
            continue;
        }
        if states[0].is_empty_log(id, states[1]) || states[1].is_empty_log(id, states[0]) {
            continue;
        }
        let collections = states.iter().filter_map(|state| state.collections.get(id));
        let paths: BTreeSet<_> = collections.flat_map(|one| one.fields.keys()).collect();
        let mut fields = Vec::new();
        for path in paths {
            let sides = states.map(|state| state.values(id, path));
            let precision = layout.precision(id, path).unwrap_or(&unknown);
            let mut found = field(path, sides, precision);
            if found.is_none() && matches!(precision, Precision::Count(_)) && !drawn.is_empty() {
                let is_drawn = |[own, usual]: &[f64; 2]| drawn.contains(&(own - usual).abs());
                found = field(path, sides, &Precision::Values)
                    .filter(|one| one.numbers().is_some_and(|pairs| pairs.iter().all(is_drawn)));
            }
            fields.extend(found);
        }
        // The bodies of two statuses have nothing in common.
        if id.source == Source::Read && fields.first().is_some_and(|one| one.path == PRESENCE) {
            fields.truncate(1);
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
        let fields = collection.fields.keys().filter_map(|path| {
            field(path, states.map(|state| state.values(id, path)), &Precision::Values)
        });
        Difference {
            id: id.clone(),
            fields: fields.filter(|field| field.numbers().is_some()).collect(),
            is_torn: false,
            names_credential: Difference::names_credential(states, id),
        }
    });
    all.filter(|difference| !difference.fields.is_empty()).collect()
}

fn field(path: &str, sides: [&[Value]; 2], precision: &Precision) -> Option<FieldDifference> {
    let [own, usual] =
        precision.surpluses(sides).map(|side| side.into_iter().cloned().collect::<Vec<_>>());
    if own.is_empty() && usual.is_empty() {
        return None;
    }
    let known: BTreeSet<_> = sides[1].iter().map(|value| precision.key(value)).collect();
    let is_copy = usual.is_empty() && own.iter().all(|value| known.contains(&precision.key(value)));
    Some(FieldDifference { path: path.into(), own, usual, is_copy })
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
