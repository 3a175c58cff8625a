//! The values in the evidence of a failure. They are compared with requests and output, but never shown.

use std::collections::BTreeSet;

use serde_json::Value;

use super::fields_of;
use crate::world::Record;

/// The most events of the evidence that every report shows.
const EVIDENCE_MAX: usize = 5;

/// The values of the evidence, such as a job's id.
pub(crate) struct Clues(BTreeSet<String>);

impl Clues {
    pub(crate) fn of(records: &[Record], evidence: &[usize]) -> Self {
        let mut values = BTreeSet::new();
        for index in essential(evidence) {
            let Value::Object(fields) = fields_of(&records[index]) else { continue };
            values.extend(fields.iter().filter(|(name, _)| *name != "event").filter_map(
                |(_, value)| {
                    // A small number occurs everywhere.
                    let number = value.as_u64().filter(|number| *number >= 100);
                    value.as_str().map(str::to_owned).or(number.map(|number| number.to_string()))
                },
            ));
        }
        values.remove("");
        Self(values)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether some text contains a value as a whole word.
    pub(crate) fn occur_in(&self, text: &[u8]) -> bool {
        let is_letter = |at: Option<usize>| {
            at.and_then(|at| text.get(at)).is_some_and(u8::is_ascii_alphanumeric)
        };
        self.0.iter().any(|value| {
            let mut starts = text.windows(value.len()).enumerate();
            starts.any(|(at, window)| {
                window == value.as_bytes()
                    && !is_letter(at.checked_sub(1))
                    && !is_letter(Some(at + value.len()))
            })
        })
    }
}

/// The first and the last events of the evidence.
pub(crate) fn essential(evidence: &[usize]) -> impl DoubleEndedIterator<Item = usize> {
    let skipped = evidence.len().saturating_sub(EVIDENCE_MAX);
    evidence.iter().take(1).chain(evidence.iter().skip(1 + skipped)).copied()
}
