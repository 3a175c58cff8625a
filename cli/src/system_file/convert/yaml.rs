//! Reads YAML into trees whose scalars are all text or null, and merges trees as Compose does.

use std::fmt;

use serde::de::{self, Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_saphyr::{NonFiniteFloatPolicy, Tagged, UserMessageFormatter};

pub(super) type Table = serde_json::Map<String, Value>;

/// `!reset` and `!override` add a key with this prefix, which deletes the key of earlier files.
const DELETE: char = '\0';

/// Counted after aliases are expanded.
const NODES_MAX: usize = 100_000;

/// Returns each document. The parser limits the nesting and the expansion of aliases.
pub(super) fn parse(text: &str, is_private: bool) -> Result<Vec<Value>, String> {
    let options = serde_saphyr::options! {
        budget: serde_saphyr::budget! { max_nodes: NODES_MAX, enforce_alias_anchor_ratio: false },
        // Scalars are read as in Compose's parser.
        strict_booleans: true,
        legacy_octal_numbers: true,
        allow_numeric_underscores: true,
        non_finite_float_policy: NonFiniteFloatPolicy::AsString,
        // A snippet could show a secret.
        with_snippet: false,
    };
    let documents: Vec<Node> = serde_saphyr::from_str_multiple_with_options(text, options)
        .map_err(|error| match error.location() {
            // The parser's message may quote a part of a value, as the alias in `*abc`.
            Some(place) if is_private => {
                format!("invalid YAML at line {}, column {}", place.line(), place.column())
            }
            _ => error.render_with_formatter(&UserMessageFormatter),
        })?;
    Ok(documents.into_iter().map(|Node(value)| value).collect())
}

/// Applies a later definition. Tables are merged, lists are joined, and commands are replaced.
pub(super) fn merge(earlier: &mut Table, later: Table) {
    merge_at("", earlier, later);
}

fn merge_at(parent: &str, earlier: &mut Table, later: Table) {
    for key in later.keys().filter_map(|key| key.strip_prefix(DELETE)) {
        earlier.remove(key);
    }
    for (key, new) in later {
        let is_replaced = matches!(&*key, "command" | "entrypoint" | "test")
            && parent != "services"
            || parent == "environment";
        match (earlier.get_mut(&key), new) {
            (Some(Value::Object(old)), Value::Object(new)) => merge_at(&key, old, new),
            (Some(Value::Array(old)), Value::Array(new)) if !is_replaced => old.extend(new),
            (Some(_), Value::Null) if !is_replaced => {}
            (_, new) => drop(earlier.insert(key, new)),
        }
    }
}

/// Marks `key` as replacing that of earlier files, as `!override` does.
pub(super) fn replace(table: &mut Table, key: &str) {
    table.insert(format!("{DELETE}{key}"), Value::Null);
}

/// Removes the marks of tags, once all files are merged.
pub(super) fn finish(table: &mut Table) {
    table.retain(|key, _| !key.starts_with(DELETE));
    table.values_mut().filter_map(Value::as_object_mut).for_each(finish);
}

struct Node(Value);

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(NodeVisitor).map(Self)
    }
}

struct NodeVisitor;

impl<'de> Visitor<'de> for NodeVisitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("text, a list or a mapping")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.to_string().into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.to_string().into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.to_string().into())
    }

    fn visit_i128<E>(self, value: i128) -> Result<Value, E> {
        Ok(value.to_string().into())
    }

    fn visit_u128<E>(self, value: u128) -> Result<Value, E> {
        Ok(value.to_string().into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.to_string().into())
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Value, E> {
        without_nul(text).map(Value::from)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut list = Vec::new();
        while let Some(Tagged(Node(item), tag)) = items.next_element()? {
            list.extend((tag.as_deref() != Some("!reset")).then_some(item));
        }
        Ok(list.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Value, A::Error> {
        let mut table = Table::new();
        while let Some((key, Tagged(Node(value), tag))) = entries.next_entry::<String, _>()? {
            without_nul::<A::Error>(&key)?;
            if matches!(tag.as_deref(), Some("!reset" | "!override")) {
                replace(&mut table, &key);
            }
            if tag.as_deref() != Some("!reset") {
                table.insert(key, value);
            }
        }
        Ok(table.into())
    }
}

fn without_nul<E: de::Error>(text: &str) -> Result<&str, E> {
    if text.contains('\0') { Err(E::custom("text must not contain NUL")) } else { Ok(text) }
}
