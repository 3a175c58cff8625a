//! Learns from the fault-free runs how much of each field can be compared.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::collection::{CollectionId, State, Value};
use super::leaves::SIZE;
use super::names::Names;
use super::record::{Omission, PRESENCE};
use super::shape::{Ids, is_encoded};
use crate::history::History;
use crate::text::{common, surplus};

/// Faults and skipped time move a time by less than this.
const TIME_MARGIN_S: u64 = 2 * 86_400;

/// The part of a field's values that is compared, from the most to the least.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Precision {
    /// The values, and of a time its day.
    Values,
    /// The values without their times and generated ids.
    Shapes(Ids),
    /// The number of values, and the shapes that every run has.
    Count(BTreeSet<String>),
    Nothing(Omission),
}

fn shape(value: &Value) -> String {
    Ids::default().shape(value)
}

impl Precision {
    fn of(runs: &[&[Value]]) -> Self {
        let fits = |precision: &Self| runs.iter().all(|run| precision.are_equal([run, runs[0]]));
        if fits(&Self::Values) {
            return Self::Values;
        }
        let mut candidates = Vec::new();
        if !runs.iter().copied().flatten().all(is_encoded) {
            let shared = common(runs.iter().map(|run| run.iter().map(shape).collect()));
            candidates.extend([
                Self::Shapes(Ids::learn(runs)),
                Self::Shapes(Ids::default()),
                Self::Count(shared),
            ]);
        }
        candidates.push(Self::Count(BTreeSet::new()));
        candidates.into_iter().find(fits).unwrap_or(Self::Nothing(Omission::Varies))
    }

    /// What is compared of a value.
    pub(crate) fn key<'a>(&self, value: &'a Value) -> Cow<'a, str> {
        match self {
            Self::Values => value.timeless.as_str().into(),
            Self::Shapes(ids) => ids.shape(value).into(),
            Self::Count(shared) if shared.contains(&shape(value)) => shape(value).into(),
            Self::Count(_) | Self::Nothing(_) => "*".into(),
        }
    }

    pub(crate) fn are_equal(&self, sides: [&[Value]; 2]) -> bool {
        self.surpluses(sides).iter().all(Vec::is_empty)
    }

    /// The values that only the first side has, and those that only the second has.
    pub(super) fn surpluses<'a>(&self, [own, usual]: [&'a [Value]; 2]) -> [Vec<&'a Value>; 2] {
        if let Self::Nothing(_) = self {
            return Default::default();
        }
        let mut sides = [[own, usual], [usual, own]].map(|[side, other]| {
            // Equal records cancel first, so that a report names the one that differs.
            let key = |value: &&'a Value| (&*value.record, self.key(value));
            surplus(side, other.iter().map(|value| key(&value)), key)
        });
        sides = [[0, 1], [1, 0]].map(|[side, other]| {
            let key = |value: &&'a Value| self.key(value);
            surplus(sides[side].iter().copied(), sides[other].iter().map(key), key)
        });
        if *self == Self::Values && sides.iter().all(Vec::is_empty) {
            return moved_times([own, usual]);
        }
        sides
    }
}

fn moved_times(sides: [&[Value]; 2]) -> [Vec<&Value>; 2] {
    let [own, usual] = sides.map(|side| {
        let mut times: Vec<_> =
            side.iter().filter_map(|value| Some((value.time_s?, value))).collect();
        times.sort_by_key(|(time_s, _)| *time_s);
        times
    });
    let pairs = own.into_iter().zip(usual);
    let moved = pairs.filter(|((own_s, _), (usual_s, _))| own_s.abs_diff(*usual_s) > TIME_MARGIN_S);
    let (own, usual) = moved.map(|((_, own), (_, usual))| (own, usual)).unzip();
    [own, usual]
}

/// The precision of each field that the fault-free runs end with.
#[derive(Default)]
pub(crate) struct Layout {
    names: Names,
    pub(super) collections: BTreeMap<CollectionId, Result<BTreeMap<String, Precision>, Omission>>,
}

impl Layout {
    pub(crate) fn learn(runs: &[Arc<History>]) -> Self {
        let states: Vec<_> = runs.iter().filter_map(|run| run.state.as_ref()).collect();
        let names = Names::learn(&states);
        let repeated = states.first().and_then(|state| Some(names.apply(state.repeated.as_ref()?)));
        let states: Vec<_> = states.into_iter().map(|state| names.apply(state)).collect();
        let ids: BTreeSet<_> = states.iter().flat_map(|state| state.collections.keys()).collect();
        let collections =
            ids.into_iter().map(|id| (id.clone(), fields(id, &states, repeated.as_deref())));
        Self { names, collections: collections.collect() }
    }

    /// The state of a run, in the collections and fields that this layout has. `None` if it was not read.
    pub(crate) fn view<'a>(&self, run: &'a History) -> Option<Cow<'a, State>> {
        Some(self.names.apply(run.state.as_ref()?))
    }

    pub(crate) fn is_writing_read(&self, label: &str) -> bool {
        let mut alike = self.collections.iter().filter(|(id, _)| id.pattern == label).peekable();
        // One of many polls may have met the write of its job.
        alike.peek().is_some() && alike.all(|(_, fields)| *fields == Err(Omission::ChangesState))
    }

    pub(crate) fn knows(&self, id: &CollectionId) -> bool {
        self.collections.contains_key(id)
    }

    /// Whether a collection is compared. One that these runs lack is not if its host has others with random names.
    pub(crate) fn compares(&self, id: &CollectionId) -> bool {
        let Some(fields) = self.collections.get(id) else {
            return !self.collections.iter().any(|(other, fields)| {
                (other.source, &other.role) == (id.source, &id.role)
                    && *fields == Err(Omission::Varies)
            });
        };
        fields.is_ok()
    }

    /// `None` if these runs do not end with the field.
    pub(crate) fn precision(&self, id: &CollectionId, path: &str) -> Option<&Precision> {
        let fields = self.collections.get(id)?.as_ref().ok()?;
        // The names of its siblings may be random too.
        let parent = |path: &str| path.rfind('.').map_or(String::new(), |dot| path[..dot].into());
        let sibling = || {
            let mut siblings = fields.iter().filter(|(other, _)| parent(other) == parent(path));
            siblings.find(|(_, precision)| **precision == Precision::Nothing(Omission::Varies))
        };
        fields.get(path).or_else(|| Some(sibling()?.1))
    }
}

fn fields(
    id: &CollectionId,
    states: &[Cow<'_, State>],
    repeated: Option<&State>,
) -> Result<BTreeMap<String, Precision>, Omission> {
    let collections = || states.iter().filter_map(|state| state.collections.get(id));
    if let Some(omission) = collections().find_map(|collection| collection.omission) {
        return Err(omission);
    }
    let paths: BTreeSet<_> =
        collections().flat_map(|collection| collection.fields.keys()).collect();
    let mut fields = BTreeMap::new();
    for path in paths {
        let runs: Vec<_> = states.iter().map(|state| state.values(id, path)).collect();
        let mut precision = Precision::of(&runs);
        if let Some(repeated) = repeated
            && !repeated.omits(id)
            && !precision.are_equal([repeated.values(id, path), runs[0]])
        {
            precision = Precision::Nothing(Omission::ChangedByReads);
        }
        if (path == PRESENCE || path == SIZE) && precision != Precision::Values {
            let Precision::Nothing(omission) = precision else { return Err(Omission::Varies) };
            return Err(omission);
        }
        fields.insert(path.clone(), precision);
    }
    Ok(fields)
}
