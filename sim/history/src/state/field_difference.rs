//! The values in which one field of a collection differs, whichever records have them.

use std::collections::{BTreeMap, BTreeSet};

use super::collection::Value;
use crate::comparison::replace_words;
use crate::text::surplus;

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
    /// Whether its numbers are the ids of rows that a gap in their sequence has moved, perhaps by chance.
    pub has_moved_ids: bool,
}

impl FieldDifference {
    /// Each value comes with the part of it that counts. `None` if both sides have the same.
    pub(crate) fn of(path: &str, sides: &[Vec<(&str, &Value)>; 2]) -> Option<Self> {
        // Equal records cancel first, so that a report names the one that differs.
        let rest = [[0, 1], [1, 0]].map(|[side, other]| {
            let others = sides[other].iter().map(|(key, value)| (&value.record, *key));
            surplus(sides[side].iter().copied(), others, |(key, value)| (&value.record, *key))
        });
        let [own, usual] = [[0, 1], [1, 0]].map(|[side, other]| {
            surplus(
                rest[side].iter().copied(),
                rest[other].iter().map(|(key, _)| *key),
                |(key, _)| *key,
            )
        });
        if own.is_empty() && usual.is_empty() {
            return None;
        }
        let known: BTreeSet<_> = sides[1].iter().map(|(key, _)| *key).collect();
        let is_copy = usual.is_empty() && own.iter().all(|(key, _)| known.contains(key));
        let [own, usual] =
            [own, usual].map(|side| side.into_iter().map(|(_, value)| value.clone()).collect());
        Some(Self { path: path.into(), own, usual, is_copy, has_moved_ids: false })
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
