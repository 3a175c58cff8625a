//! What hosts said: events of any type, with their fields as data.

use std::collections::BTreeMap;

use holdover_events::event::Event as Known;
use holdover_events::intent::IntentHash;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Place, identity};
use crate::evidence::Evidence;

/// One event.
///
/// ```
/// # #[derive(Debug, serde::Serialize)] struct Charged { order_id: &'static str, cents: u64 }
/// # let shop = holdover::system("shop", |world| {
/// #     world.client("buyer", || async {
/// #         holdover::emit(Charged { order_id: "order-7", cents: 300 });
/// #     });
/// # });
/// # let plan = holdover::search::quiet(().into());
/// let event = &holdover::trace::Trace::of(&shop.into(), &plan)?.events[0];
/// assert_eq!((event.kind.as_str(), &event.fields["cents"]), ("charged", &300.into()));
/// assert_eq!(event.operations, ["order-7"]);
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Event {
    /// When.
    pub place: Place,
    /// Who said it.
    pub host: String,
    /// What kind of event: the name that plans have for it.
    pub kind: String,
    /// The event in words; of a type of one's own, as it is shown for debugging.
    pub text: String,
    /// Its fields; nothing if it cannot be written as data.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub fields: Value,
    /// The operations that it is about, the first above all. Of a type of one's own: what stands in fields
    /// that are called `id` or `key`, or end so.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub operations: Vec<String>,
    /// Whether it is about the same thing as what was found.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_concerned: bool,
}

impl Event {
    pub(super) fn new(place: Place, host: &str, evidence: &Evidence, intents: &Intents) -> Self {
        let kind = evidence.kind().as_str().to_owned();
        let fields = fields(serde_json::to_value(evidence).unwrap_or_default());
        let operations = match evidence.known() {
            Some(known) => intents.operations(known),
            None => identity::named_in(&fields),
        };
        let text = evidence.to_string();
        Self { place, host: host.into(), kind, text, fields, operations, is_concerned: false }
    }
}

/// The fields of an event without the name of the variant that they stand in.
fn fields(data: Value) -> Value {
    match data {
        Value::Object(fields) if fields.len() == 1 => {
            let (name, inner) = fields.into_iter().next().expect("it has one field");
            let is_variant = name.contains('-') || name.starts_with(char::is_uppercase);
            if is_variant && inner.is_object() { inner } else { Value::from_iter([(name, inner)]) }
        }
        data => data,
    }
}

/// Which operations stand for an intent: what asks for an effect does not know the operation's id yet.
#[derive(Default)]
pub(super) struct Intents(BTreeMap<IntentHash, Vec<String>>);

impl Intents {
    pub(super) fn of<'a>(events: impl Iterator<Item = &'a Known>) -> Self {
        let mut intents: BTreeMap<_, Vec<String>> = BTreeMap::new();
        for event in events {
            if let (Some(hash), Some(id)) = (event.intent_hash(), event.operation_id()) {
                let operations = intents.entry(hash).or_default();
                if !operations.iter().any(|known| known == id.as_str()) {
                    operations.push(id.as_str().to_owned());
                }
            }
        }
        Self(intents)
    }

    fn operations(&self, event: &Known) -> Vec<String> {
        if let Some(id) = event.operation_id() {
            return vec![id.as_str().to_owned()];
        }
        event.intent_hash().and_then(|hash| self.0.get(&hash)).cloned().unwrap_or_default()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&IntentHash, &Vec<String>)> {
        self.0.iter()
    }
}
