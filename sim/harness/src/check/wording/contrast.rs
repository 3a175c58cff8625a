//! The part in which two long values differ, such as one field of a JSON document.
//!
//! Generated ids and times differ in any two runs, so another difference is preferred to them.

use std::collections::BTreeMap;

use holdover_history::rows::date_of;
use serde_json::Value;

/// The parts of two values, and the words that say where they are.
pub(super) struct Contrast {
    /// The path of a field, or `None` for a part of a text.
    pub(super) field: Option<String>,
    /// `None` if that value lacks the part.
    pub(super) parts: [Option<String>; 2],
}

impl Contrast {
    /// `None` if the values are equal, or differ from their start.
    pub(super) fn of(values: [&str; 2], is_token: fn(&str) -> bool) -> Option<Self> {
        let is_generated = |part: &str| is_token(part) || date_of(part).is_some();
        let documents = values.map(|value| serde_json::from_str::<Value>(value).ok());
        if let [Some(own), Some(usual)] = &documents
            && (own.is_object() || own.is_array())
        {
            let fields = [own, usual].map(|document| {
                let mut fields = BTreeMap::new();
                add_fields(&mut fields, "", document);
                fields
            });
            let paths = fields.iter().flat_map(BTreeMap::keys);
            let differing = paths.filter(|path| fields[0].get(*path) != fields[1].get(*path));
            let path = differing.min_by_key(|path| {
                fields.iter().all(|one| one.get(*path).is_some_and(|part| is_generated(part)))
            })?;
            let parts = fields.each_ref().map(|one| one.get(path).cloned());
            return Some(Self { field: Some(path.clone()), parts });
        }
        let words = values.map(|value| value.split_inclusive([' ', ',', '/']).collect::<Vec<_>>());
        let places = 0..words[0].len().max(words[1].len());
        let differing = places.filter(|place| words[0].get(*place) != words[1].get(*place));
        let place = differing.min_by_key(|place| {
            words.iter().all(|one| one.get(*place).is_some_and(|word| is_generated(word)))
        })?;
        let parts =
            words.map(|one| one.get(place..).filter(|rest| !rest.is_empty()).map(<[_]>::concat));
        (place > 0).then_some(Self { field: None, parts })
    }
}

/// Adds the scalars and empty collections of a document, by their dotted paths.
fn add_fields(fields: &mut BTreeMap<String, String>, path: &str, value: &Value) {
    let inner =
        |name: &str| if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") };
    match value {
        Value::Object(object) if !object.is_empty() => {
            for (name, value) in object {
                add_fields(fields, &inner(name), value);
            }
        }
        Value::Array(items) if !items.is_empty() => {
            for (index, value) in items.iter().enumerate() {
                add_fields(fields, &inner(&index.to_string()), value);
            }
        }
        Value::String(text) => drop(fields.insert(path.into(), text.clone())),
        scalar => drop(fields.insert(path.into(), scalar.to_string())),
    }
}
