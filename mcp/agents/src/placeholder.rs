//! Placeholders in a plan's arguments, which become values that are unique to one call.
//!
//! Plans do not store the values, because a mutation that copies a call would then copy its
//! idempotency key, and the server would rightly treat the copy as a retry.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::RangeInclusive;

use holdover_history::rules::marked::Mark;
use holdover_standin::schema::pattern;
use serde::{Serialize, Serializer};
use serde_json::Value;

pub(crate) const NIL_UUID: &str = "00000000-0000-0000-0000-000000000000";
const UUID_PREFIX: &str = "00000000-0000-4000-8";

/// Stands for the unique string within a longer one.
pub(crate) const CALL: &str = "{call}";

/// A call's position in the workload, counting from 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CallId {
    pub(crate) agent: usize,
    pub(crate) number: usize,
}

impl fmt::Display for CallId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "agent-{}-{}", self.agent, self.number)
    }
}

impl Mark for CallId {
    fn all_in(text: &str) -> BTreeSet<Self> {
        Self::mentioned_in(text)
    }
}

impl Serialize for CallId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl fmt::Debug for CallId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl CallId {
    pub(crate) const FIRST: Self = Self { agent: 1, number: 1 };

    /// Replaces each placeholder with a different value.
    pub(crate) fn fill(self, mut value: Value) -> Value {
        let (mut texts, mut uuids, mut matches) = (0, 0, 0);
        each_string(&mut value, &mut |text| {
            if text.is_empty() || text.contains(CALL) {
                texts += 1;
                let unique = if texts == 1 { self.to_string() } else { format!("{self}-{texts}") };
                *text = if text.is_empty() { unique } else { text.replace(CALL, &unique) };
            } else if text == NIL_UUID {
                *text = format!("{UUID_PREFIX}{uuids:03x}-{:06x}{:06x}", self.agent, self.number);
                uuids += 1;
            } else if let Some((regex, lengths)) = parse_matching(text) {
                // Cantor's pairing keeps the index small, for patterns with few matches.
                let diagonal = self.agent + self.number;
                let index = diagonal * (diagonal + 1) / 2 + self.number + 1021 * matches;
                *text = pattern::nth_match(regex, &lengths, index).unwrap_or_default();
                matches += 1;
            }
        });
        value
    }

    /// Whether any call's unique string occurs in `text`.
    pub(crate) fn is_any_in(text: &str) -> bool {
        !Self::mentioned_in(text).is_empty()
    }

    /// Finds the calls whose unique strings or UUIDs occur in `text`.
    pub(crate) fn mentioned_in(text: &str) -> BTreeSet<Self> {
        let text = text.to_ascii_lowercase();
        let names = text.split("agent-").skip(1).filter_map(|rest| {
            let (agent, rest) = rest.split_once('-')?;
            let number = rest.split(|next: char| !next.is_ascii_digit()).next()?;
            Some(Self { agent: agent.parse().ok()?, number: number.parse().ok()? })
        });
        let uuids = text.split(UUID_PREFIX).skip(1).filter_map(|rest| {
            let hex = |start: usize| usize::from_str_radix(rest.get(start..start + 6)?, 16).ok();
            Some(Self { agent: hex(4)?, number: hex(10)? })
        });
        names.chain(uuids).collect()
    }
}

/// The placeholder for a string that matches `regex`.
pub(crate) fn matching(regex: &str, lengths: &RangeInclusive<usize>) -> String {
    format!("{{match {}-{} {regex}}}", lengths.start(), lengths.end())
}

fn parse_matching(text: &str) -> Option<(&str, RangeInclusive<usize>)> {
    let (lengths, regex) = text.strip_prefix("{match ")?.strip_suffix('}')?.split_once(' ')?;
    let (min, max) = lengths.split_once('-')?;
    Some((regex, min.parse().ok()?..=max.parse().ok()?))
}

pub(crate) fn is_placeholder(text: &str) -> bool {
    text.is_empty() || text.contains(CALL) || text == NIL_UUID || parse_matching(text).is_some()
}

fn each_string(value: &mut Value, change: &mut dyn FnMut(&mut String)) {
    match value {
        Value::String(text) => change(text),
        Value::Array(items) => items.iter_mut().for_each(|item| each_string(item, change)),
        Value::Object(fields) => fields.values_mut().for_each(|field| each_string(field, change)),
        _ => {}
    }
}
