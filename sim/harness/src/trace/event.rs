//! Events in a trace, with their fields as JSON.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Place;
use super::identity::{self, Intents};
use crate::evidence::Evidence;

/// An emitted event.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Event {
    /// The position in the trace.
    pub place: Place,
    /// The host that emitted it.
    pub host: String,
    /// The kind of event, as named in plans.
    pub kind: String,
    /// The description; the `Debug` output for a custom type.
    pub text: String,
    /// The fields; null if the event cannot be serialised.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub fields: Value,
    /// The operations involved, the main one first. For a custom type, the values of fields whose
    /// names end in `id` or `key`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub operations: Vec<String>,
    /// Whether the event is relevant to the finding.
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

/// Unwraps an event's fields from its enum variant.
fn fields(data: Value) -> Value {
    match data {
        Value::Object(fields) if fields.len() == 1 => {
            let (name, inner) = fields.into_iter().next().expect("the object has one field");
            let is_variant = name.contains('-') || name.starts_with(char::is_uppercase);
            if is_variant && inner.is_object() { inner } else { Value::from_iter([(name, inner)]) }
        }
        data => data,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_custom_event_has_fields_and_operations() -> Result<(), crate::plan::PlanError> {
        #[derive(Debug, serde::Serialize)]
        struct Charged {
            order_id: &'static str,
            cents: u64,
        }
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async {
                holdover_engine::emit(Charged { order_id: "order-7", cents: 300 });
            });
        });
        let plan = crate::search::quiet(().into());
        let event = &crate::trace::Trace::of(&shop.into(), &plan)?.events[0];
        assert_eq!((event.kind.as_str(), &event.fields["cents"]), ("charged", &300.into()));
        assert_eq!(event.operations, ["order-7"]);
        Ok(())
    }
}
