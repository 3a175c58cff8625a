//! Commands, labelled by name and collection, and told apart by the fields that they test and change.

use super::bson::{Document, Value};
use crate::access::Change;
use crate::identifier::without_values;
use crate::request::{Boundary, Request};

/// Bounds the recursion into a filter or pipeline.
const DEPTH_MAX: usize = 8;

#[derive(Default)]
pub(super) struct Message<'a> {
    pub(super) body: Document<'a>,
    /// The first document of each list that travels outside the body.
    pub(super) lists: Vec<(&'a str, Document<'a>)>,
}

impl<'a> Message<'a> {
    pub(super) fn name(&self) -> Option<&'a str> {
        Some(self.body.elements().next()?.0)
    }

    pub(super) fn request(&self) -> Request {
        // Only a bulk write has so much before its body that this was not kept.
        let name = self.name().unwrap_or("bulkWrite");
        let ending = |boundary| Request {
            boundary: Some(boundary),
            writes: false,
            ..Request::new(name, false)
        };
        match name {
            "commitTransaction" => ending(Boundary::Commit),
            "abortTransaction" => ending(Boundary::Rollback),
            "authenticate" | "saslContinue" | "saslStart" => Request::new("authenticate", true),
            "buildInfo" | "buildinfo" | "collMod" | "create" | "createIndexes" | "drop"
            | "dropDatabase" | "dropIndexes" | "endSessions" | "getParameter" | "killCursors"
            | "listCollections" | "listDatabases" | "listIndexes" | "ping" => {
                Request::new(name, true)
            }
            "count" | "distinct" | "find" => self.operation(name, self.body.text(name), false),
            "getMore" => self.operation(name, self.body.text("collection"), false),
            "aggregate" => {
                let stages = keys(self.body.get("pipeline").and_then(last_element));
                let writes = stages.iter().any(|stage| ["$merge", "$out"].contains(&&**stage));
                self.operation(name, self.body.text(name), writes)
            }
            "delete" | "findAndModify" | "findandmodify" | "insert" | "update" => {
                self.operation(name, self.body.text(name), true)
            }
            "bulkWrite" => {
                let namespace =
                    self.first("nsInfo").and_then(|info| info.text("ns")?.split_once('.'));
                self.operation(name, namespace.map(|(_, collection)| collection), true)
            }
            "collStats" | "dbStats" | "explain" | "replSetGetStatus" | "replSetHeartbeat"
            | "serverStatus" => self.operation(name, None, false),
            // The argument of another command may be a value, such as a user's name.
            _ => self.operation(name, None, true),
        }
    }

    fn first(&self, list: &str) -> Option<Document<'a>> {
        let outside = self.lists.iter().find(|(name, _)| *name == list).map(|(_, first)| *first);
        outside.or_else(|| self.body.child(list)?.child("0"))
    }

    fn operation(&self, name: &str, collection: Option<&str>, writes: bool) -> Request {
        let statement = ["updates", "deletes", "ops"].into_iter().find_map(|list| self.first(list));
        let part = |names: &[&str]| {
            let mut values =
                names.iter().filter_map(|name| statement.unwrap_or(self.body).get(name));
            values.find(|value| value.as_document().is_some())
        };
        let filter = part(&["filter", "q", "query", "pipeline"]);
        // The fields of a replacement are data, like those of an insert.
        let change = part(&["u", "update", "updateMods"]).filter(|change| has_operators(*change));
        let target = without_values(collection.unwrap_or_default());
        let text = format!("{name} {target}").trim_end().to_owned();
        let changed =
            keys(change.and_then(|change| Some(change.as_document()?.elements().next()?.1)));
        let tested = keys(filter);
        let longer_texts =
            [(2, usize::from(changed.is_empty())), (2, 2), (3, 3)].map(|(set, by)| {
                format!("{text}{}{}", listed(" set ", &changed, set), listed(" by ", &tested, by))
            });
        let outlines = filter.into_iter().chain(change).map(|part| outline(part, DEPTH_MAX));
        let shape = std::iter::once(text.clone()).chain(outlines).collect::<Vec<_>>().join(" ");
        let request = Request { longer_texts, shape, target, writes, ..Request::new(text, false) };
        request.with_change(match name {
            "insert" => Change::Add,
            "update" => Change::Set,
            "delete" => Change::Delete,
            _ if writes => Change::Unknown,
            _ => Change::Read,
        })
    }
}

fn last_element(value: Value<'_>) -> Option<Value<'_>> {
    Some(value.as_document()?.elements().last()?.1)
}

/// The names in a document. They are sorted, because a client may take them from a hash map.
fn keys(value: Option<Value<'_>>) -> Vec<String> {
    let Some(Value::Document(document)) = value else { return Vec::new() };
    sorted(document.elements().map(|(name, _)| without_values(name)))
}

fn sorted(texts: impl Iterator<Item = String>) -> Vec<String> {
    texts.collect::<std::collections::BTreeSet<_>>().into_iter().collect()
}

fn listed(heading: &str, names: &[String], count: usize) -> String {
    match &names[..count.min(names.len())] {
        [] => String::new(),
        names => format!("{heading}{}", names.join(", ")),
    }
}

/// Whether a document, or the last one of an array, consists of operators.
fn has_operators(value: Value<'_>) -> bool {
    let value = if let Value::Array(_) = value { last_element(value) } else { Some(value) };
    let first = value.and_then(|value| value.as_document()?.elements().next());
    first.is_some_and(|(name, _)| name.starts_with('$'))
}

/// A filter, update or pipeline with `?` for each value.
fn outline(value: Value<'_>, depth: usize) -> String {
    const WITH_VALUES: [&str; 7] = ["$all", "$each", "$eq", "$in", "$literal", "$ne", "$nin"];
    let field = |(name, value): (&str, Value<'_>)| {
        let is_code =
            if name.starts_with('$') { !WITH_VALUES.contains(&name) } else { has_operators(value) };
        format!("{}: {}", without_values(name), outline(value, if is_code { depth - 1 } else { 0 }))
    };
    match value {
        Value::Document(document) if depth > 0 => {
            format!("{{{}}}", sorted(document.elements().map(field)).join(", "))
        }
        Value::Array(array) if depth > 0 => {
            let mut items: Vec<_> =
                array.elements().map(|(_, item)| outline(item, depth - 1)).collect();
            items.dedup();
            format!("[{}]", items.join(", "))
        }
        _ => "?".into(),
    }
}
