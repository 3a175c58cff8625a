//! How much of a field's values is compared.
//!
//! A field gets the highest precision at which all fault-free runs end with the same values. For example, `receipt` has
//! the values `r 81` and `r 7`, so only its words `r *` are compared.

use super::entry::MASK;
use super::shape::{Ids, is_encoded};
use crate::comparison::replace_words;
use crate::rows::days::{day_at, day_number, day_of};
use crate::rows::table::date_of;
use crate::state::{Omission, Value};
use crate::text::{Words, common, has_digit};

/// From the highest to the lowest. The first four compare a time by its [day](super::times).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Precision {
    Values,
    /// The values, of which a number counts as a time even if it is far from the clocks.
    Days,
    /// The values without their generated ids.
    Shapes(Ids),
    /// These shapes, which every run has, and of any other value the words without a digit.
    Words(Words),
    /// Only the number of values, because each names a row. A rollback changes those in a correct system too.
    Id,
    /// These shapes, and the number of other values.
    Count(Words),
    /// Whether an item has any value.
    Presence,
    Nothing(Omission),
}

/// A value as it was read, and its text without [noise](super::noise).
pub(super) struct Sample<'a> {
    pub(super) read: &'a Value,
    pub(super) text: String,
}

impl Precision {
    /// Those that may fit a field whose values vary, from the highest.
    pub(super) fn candidates(runs: &[Vec<Sample<'_>>]) -> [Self; 8] {
        let shapes = |run: &Vec<Sample<'_>>| {
            run.iter().map(|sample| shape(sample, &Ids::default())).collect()
        };
        let mut shared: Words = common(runs.iter().map(shapes));
        shared.remove(MASK);
        let texts: Vec<Vec<_>> = runs
            .iter()
            .map(|run| run.iter().map(|sample| sample.text.as_str()).collect())
            .collect();
        [
            Self::Days,
            Self::Shapes(Ids::learn(&texts)),
            Self::Shapes(Ids::default()),
            Self::Words(shared.clone()),
            Self::Words(Words::new()),
            Self::Count(shared),
            Self::Count(Words::new()),
            Self::Presence,
        ]
    }

    /// The higher of the precisions that compare no more than either does.
    pub(super) fn lowest(&self, other: &Self) -> Self {
        match self.max(other) {
            lower if self == other || self.min(other).is_exact() => lower.clone(),
            Self::Shapes(_) | Self::Words(_) | Self::Count(_) => Self::Count(Words::new()),
            lower => lower.clone(),
        }
    }

    /// Whether all of a value is compared, apart from the drift of a time.
    pub(crate) fn is_exact(&self) -> bool {
        matches!(self, Self::Values | Self::Days)
    }

    /// Whether a value has encoded data, of which only the presence is compared.
    pub(crate) fn hides(&self, value: &Value) -> bool {
        !self.is_exact() && is_encoded(&value.text)
    }

    /// What is compared of a value, unless it is a time whose day is.
    pub(super) fn mask(&self, sample: Sample<'_>) -> String {
        match self {
            _ if sample.read.is_empty() => sample.text,
            Self::Values | Self::Days => sample.text,
            Self::Shapes(ids) => shape(&sample, ids),
            Self::Words(shared) | Self::Count(shared) => match shape(&sample, &Ids::default()) {
                shape if shared.contains(&shape) => shape,
                shape if matches!(self, Self::Words(_)) => replace_words(&shape, has_digit),
                _ => MASK.into(),
            },
            Self::Id | Self::Presence | Self::Nothing(_) => MASK.into(),
        }
    }

    /// The day of a value, if it is a time and that is compared.
    pub(super) fn day(&self, value: &Value) -> Option<i64> {
        let date = match self {
            Self::Values => date_of(&value.text),
            Self::Days | Self::Shapes(_) => day_of(&value.text),
            Self::Words(_) => None,
            _ => return None,
        };
        value.time_s.map(day_at).or(date.map(day_number))
    }
}

fn shape(sample: &Sample<'_>, ids: &Ids) -> String {
    ids.shape(&sample.read.text, &sample.text)
}
