//! The format of plans that users write: no saved result, defaults, and faults in the words of reports.

use std::collections::BTreeSet;

use std::fmt;

use serde::de::value::MapAccessDeserializer;
use serde::{Deserialize, Deserializer, de};
use serde_json::Value;

use super::{FastForward, Plan, QUIET_LINK, StartUps};
use crate::fault::PlannedFault;
use crate::random::Seed;
use crate::wire::WrittenFault;
use crate::world::{LinkProfile, Order};

/// The heal time of a plan that leaves it open. It is invalid, so the plan cannot run until it is completed.
pub(crate) const OPEN_HEAL_AT_US: u64 = i64::MAX as u64;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct File {
    /// The caller has checked its value.
    #[serde(rename = "format")]
    _format: Option<u32>,
    pub(super) system: String,
    pub(super) plan: Draft,
    /// It remains if the file was once a saved plan.
    #[serde(rename = "provenance")]
    _provenance: Option<de::IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Draft {
    seed: Option<Seed>,
    heal_at_us: Option<u64>,
    #[serde(default)]
    order: Order,
    link: Option<LinkProfile>,
    start_ups: Option<StartUps>,
    quiet_us: Option<u64>,
    #[serde(default)]
    isolated: BTreeSet<String>,
    #[serde(default)]
    waits_for_jobs: bool,
    #[serde(default)]
    fast_forwards: Vec<FastForward>,
    #[serde(default)]
    work: Value,
    #[serde(default)]
    faults: Vec<Entry>,
}

impl From<Draft> for Plan {
    fn from(draft: Draft) -> Self {
        let seed = draft.seed.unwrap_or(Seed(0));
        Self {
            seed,
            heal_at_us: draft.heal_at_us.unwrap_or(OPEN_HEAL_AT_US),
            order: draft.order,
            link: draft.link.unwrap_or(QUIET_LINK),
            start_ups: draft.start_ups.unwrap_or(StartUps::shared(seed)),
            quiet_us: draft.quiet_us,
            isolated: draft.isolated,
            waits_for_jobs: draft.waits_for_jobs,
            fast_forwards: draft.fast_forwards,
            work: draft.work,
            faults: draft.faults.into_iter().map(|Entry(planned)| planned).collect(),
        }
    }
}

/// A fault as a string or as a table. An untagged enum would lose the errors of both.
struct Entry(PlannedFault);

impl<'de> Deserialize<'de> for Entry {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(EntryVisitor)
    }
}

struct EntryVisitor;

impl<'de> de::Visitor<'de> for EntryVisitor {
    type Value = Entry;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a fault such as \"kill db at 3s\", or a table with `trigger` and `fault`")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Entry, E> {
        WrittenFault::unresolved(text).map(Entry).map_err(E::custom)
    }

    fn visit_map<A: de::MapAccess<'de>>(self, map: A) -> Result<Entry, A::Error> {
        PlannedFault::deserialize(MapAccessDeserializer::new(map)).map(Entry)
    }
}
