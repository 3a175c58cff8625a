//! A cited log line as text and as JSON, with the logged values only.

use holdover_audit::read::Notes;
use holdover_audit::{Citations, Witness};
use holdover_model::event::EventKind;
use holdover_model::event::line::{Field, Fields};
use serde_json::{Value, json};

/// Looks up the file and the logged fields of cited lines.
#[derive(Clone, Copy)]
pub(super) struct Cited<'a> {
    pub(super) notes: &'a Notes,
    pub(super) citations: &'a Citations,
}

impl Cited<'_> {
    /// Returns the line's host, or else its file.
    pub(super) fn host(self, witness: &Witness) -> String {
        witness.host.clone().unwrap_or_else(|| self.notes.file_line(witness.place).file)
    }

    /// Returns the event and the fields that rules use, with long hashes abbreviated.
    pub(super) fn text(self, witness: &Witness) -> String {
        const HASH_CHARS_MAX: usize = 15;
        let fields = self.citations.fields(witness);
        let words = fields.iter().filter_map(|(field, value)| {
            let (name, value) = (field.as_str(), value.to_string());
            match field {
                Field::Event => Some(value),
                Field::PayloadHash | Field::ReceiptPayloadHash | Field::RunId | Field::CallId => {
                    None
                }
                _ if name.ends_with("_hash") && value.len() >= 64 => {
                    Some(format!("{name}={value:.HASH_CHARS_MAX$}..."))
                }
                _ => Some(format!("{name}={value}")),
            }
        });
        words.collect::<Vec<_>>().join(" ")
    }

    pub(super) fn json(self, witness: &Witness) -> Value {
        json!({
            "at": self.notes.file_line(witness.place).to_string(),
            "host": self.host(witness),
            "at_ns": witness.at_ns,
            "says": self.text(witness),
            "event": self.event(witness),
            "fields": self.citations.fields(witness),
        })
    }

    /// Returns the event in its nested form, with `null` for values that were not logged.
    pub(super) fn event(self, witness: &Witness) -> Value {
        let mut event = json!(witness.event);
        let (stored, logged) = (Fields::from(&witness.event), self.citations.fields(witness));
        Restorer { kind: witness.event.kind(), stored, logged }.visit(&mut event, "");
        event
    }
}

/// Puts the logged values into the nested form of an event.
struct Restorer<'a> {
    kind: EventKind,
    stored: Fields<'a>,
    logged: Fields<'a>,
}

impl Restorer<'_> {
    fn visit(&self, object: &mut Value, prefix: &str) {
        for (key, value) in object.as_object_mut().into_iter().flatten() {
            let name = match (key.as_str(), self.kind) {
                ("expires_at", _) => "expires_at_ns",
                ("granted_at", _) => "granted_at_ns",
                ("second_intent_hash", _) => "intent_hash",
                ("first_target", _) => "first_resource",
                ("second_target", _) => "resource",
                ("attempt_id", EventKind::EffectReplayed) if prefix.is_empty() => {
                    "repeated_attempt_id"
                }
                (key, _) => key,
            };
            let Some(field) = Field::named(&format!("{}{name}", prefix.trim_start_matches('.')))
            else {
                // "." marks a nested object whose fields have no prefix.
                let prefix = match (name, self.kind) {
                    ("receipt", EventKind::OperationCompleted) => "receipt_",
                    ("receipt", _) => ".",
                    ("asked_for", _) => "asked_for_",
                    _ => prefix,
                };
                self.visit(value, prefix);
                continue;
            };
            match (self.stored.get(field), self.logged.get(field)) {
                (Some(_), None) => *value = Value::Null,
                (Some(stored), Some(logged))
                    if stored != logged && !matches!(json!(logged), Value::Number(_)) =>
                {
                    *value = json!(logged);
                }
                _ => {}
            }
        }
    }
}
