//! Detection of operation ids in events and messages, to follow an operation across hosts.

use std::collections::{BTreeMap, BTreeSet};

use holdover_events::event::Event as Known;
use holdover_events::intent::IntentHash;
use serde_json::Value;

/// Shorter ids would match unrelated messages by chance.
const LENGTH_MIN: usize = 4;

/// The ids in an event's fields.
pub(super) fn named_in(fields: &Value) -> Vec<String> {
    let Value::Object(fields) = fields else { return Vec::new() };
    let is_identity = |name: &str| {
        let last = name.rsplit(['_', '-']).next().unwrap_or_default().to_lowercase();
        last == "id" || last == "key" || name.ends_with("Id") || name.ends_with("Key")
    };
    let mut named = Vec::new();
    for (name, value) in fields {
        match value {
            Value::String(text) if is_identity(name) && !text.is_empty() => {
                named.push(text.clone());
            }
            Value::Number(number) if is_identity(name) => named.push(format!("{name} {number}")),
            Value::Object(_) => named.extend(named_in(value)),
            _ => {}
        }
    }
    named.dedup();
    named
}

/// The operations of each intent. A request has an intent but no operation id yet.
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

    pub(super) fn operations(&self, event: &Known) -> Vec<String> {
        if let Some(id) = event.operation_id() {
            return vec![id.as_str().to_owned()];
        }
        event.intent_hash().and_then(|hash| self.0.get(&hash)).cloned().unwrap_or_default()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&IntentHash, &Vec<String>)> {
        self.0.iter()
    }
}

/// Searches message payloads of any format for textual ids and binary intent hashes.
pub(super) struct Finder {
    known: BTreeMap<Vec<u8>, Vec<String>>,
    lengths: BTreeSet<usize>,
    first_bytes: [bool; 256],
}

impl Finder {
    pub(super) fn new<'a>(ids: impl Iterator<Item = &'a String>, intents: &Intents) -> Self {
        let texts = ids
            .filter(|id| id.len() >= LENGTH_MIN)
            .map(|id| (id.as_bytes().to_vec(), vec![id.clone()]));
        let hashes = intents.iter().map(|(hash, ids)| (hash.as_bytes().to_vec(), ids.clone()));
        let known: BTreeMap<_, _> = texts.chain(hashes).collect();
        let lengths = known.keys().map(Vec::len).collect();
        let mut first_bytes = [false; 256];
        for id in known.keys() {
            first_bytes[usize::from(id[0])] = true;
        }
        Self { known, lengths, first_bytes }
    }

    pub(super) fn find(&self, data: &[u8]) -> Vec<String> {
        let mut found: Vec<String> = Vec::new();
        for (start, byte) in data.iter().enumerate() {
            if !self.first_bytes[usize::from(*byte)] {
                continue;
            }
            for length in &self.lengths {
                let piece = data.get(start..start + length);
                for id in piece.and_then(|piece| self.known.get(piece)).into_iter().flatten() {
                    if !found.contains(id) {
                        found.push(id.clone());
                    }
                }
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_found_in_the_middle_of_binary_data() {
        let ids = ["op_17".to_owned(), "a".to_owned()];
        let finder = Finder::new(ids.iter(), &Intents::default());
        assert_eq!(finder.find(b"\x05op_17\x00a"), ["op_17"], "a short one proves nothing");
        assert!(finder.find(b"op_1").is_empty());
    }

    #[test]
    fn fields_that_end_with_id_or_key_are_identities() {
        let fields = serde_json::json!({
            "order_id": "o-1", "paid": "o-2", "idempotencyKey": "k-3", "by": { "id": 4 },
        });
        assert_eq!(named_in(&fields), ["id 4", "k-3", "o-1"]);
    }
}
