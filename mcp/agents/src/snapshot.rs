//! Reading a server's state through its tools and resources, as text that can be compared.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use holdover::time::sleep;
use serde_json::{Value, json};

use crate::agent::Agent;
use crate::call::Call;
use crate::link::plain;
use crate::options::EffectSource;
use crate::response::{Response, describes_failure};
use crate::session::RequestError;
use crate::words;

/// Outlasts the shutdown of a stdio server, and most effects that follow their response.
pub(crate) const SETTLE: Duration = Duration::from_secs(5);

/// Reads that are not tools have these names, which no tool can have.
pub(crate) const RESOURCE: &str = "resource ";
pub(crate) const RESOURCE_LIST: &str = "the list of resources";
pub(crate) const EFFECTS: &str = "the list of effects";

const PAGES_MAX: usize = 20;

/// The result of one read.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Snapshot {
    pub(crate) content: Value,
    pub(crate) has_failed: bool,
    /// The content with its serial ids renumbered: one JSON document, or lines of prose.
    pub(crate) text: String,
}

impl Snapshot {
    pub(crate) fn failed(why: &str) -> Self {
        Self { has_failed: true, ..Self::of(format!("error: {why}").into()) }
    }

    pub(crate) fn of(content: Value) -> Self {
        let text = match &content {
            // Python prints a list of records on one line.
            Value::String(prose) => {
                renumber_prose(&prose.replace("}, {", "}\n{").replace("), (", ")\n("))
            }
            other => renumber_json(other.clone()).to_string(),
        };
        Self { has_failed: describes_failure(&content), content, text }
    }

    /// Reads all pages of a tool's response, or a resource.
    pub(crate) async fn read(agent: &mut Agent, read: &Call) -> Self {
        let (mut read, mut pages) = (read.clone(), Vec::new());
        while pages.len() < PAGES_MAX {
            let mut page = match page(agent, &read).await {
                Ok(page) => page,
                Err(error) => return Self::failed(&error.to_string()),
            };
            let cursor = take_cursor(&mut page, agent.schema_of(&read.tool));
            pages.push(page);
            let Some((name, cursor)) = cursor else { break };
            read.arguments.0.insert(name, cursor);
        }
        Self::of(pages.into_iter().reduce(join_pages).unwrap_or_default())
    }

    /// Like [`read`](Self::read), for a server that may still be reconnecting to its database.
    pub(crate) async fn read_after_faults(agent: &mut Agent, reads: &[Call]) -> Vec<Self> {
        let mut snapshots = vec![Self::failed("not read"); reads.len()];
        for wait in [SETTLE, SETTLE, 4 * SETTLE] {
            if snapshots.iter().any(|snapshot| snapshot.has_failed) {
                sleep(wait).await;
            }
            for (read, snapshot) in reads.iter().zip(&mut snapshots) {
                if snapshot.has_failed {
                    *snapshot = Self::read(agent, read).await;
                }
            }
        }
        snapshots
    }
}

async fn page(agent: &mut Agent, read: &Call) -> Result<Value, RequestError> {
    if let Some(template) = read.tool.strip_prefix(RESOURCE) {
        let uri = read.arguments.0.iter().fold(template.to_owned(), |uri, (name, value)| {
            uri.replace(&format!("{{{name}}}"), &plain(value))
        });
        let result = agent.request_once("resources/read", json!({ "uri": uri })).await?;
        let parts = result["contents"].as_array().into_iter().flatten();
        let texts: Vec<_> =
            parts.filter_map(|part| part["text"].as_str().or(part["blob"].as_str())).collect();
        return Ok(Response { structured: Value::Null, text: texts.join("\n") }.content());
    }
    match (read.tool.as_str(), agent.options().effects.clone()) {
        (RESOURCE_LIST, _) => agent.request_once("resources/list", json!(read.arguments)).await,
        (EFFECTS, Some(EffectSource::Function(list))) => Ok(json!(list().await)),
        _ => Ok(agent.call_once(read).await?.content()),
    }
}

/// Removes the cursor of the next page, and returns it with the argument that takes it.
fn take_cursor(page: &mut Value, schema: &Value) -> Option<(String, Value)> {
    let fields = page.as_object_mut()?;
    let is_cursor = |name: &str| {
        let name = words::of_name(name).join("_");
        let name = name.strip_prefix("next_").unwrap_or(&name);
        words::is_among(name, "cursor page_token start_cursor page offset after")
    };
    let is_next = |name: &&String| name.starts_with("next") && is_cursor(name);
    let field = fields.keys().find(is_next)?.clone();
    let cursor = fields.remove(&field).filter(|cursor| !cursor.is_null() && *cursor != "")?;
    let name = match schema["properties"].as_object() {
        Some(properties) => properties.keys().find(|name| is_cursor(name))?,
        None => "cursor",
    };
    Some((name.into(), cursor))
}

/// Concatenates the lists of two pages, so that it does not matter which page has a record.
fn join_pages(mut all: Value, page: Value) -> Value {
    let (Some(fields), Value::Object(more)) = (all.as_object_mut(), page) else { return all };
    for (name, value) in more {
        match (fields.entry(name).or_insert(Value::Null), value) {
            (Value::Array(items), Value::Array(more)) => items.extend(more),
            (field, value) => *field = value,
        }
    }
    all
}

/// Replaces each serial id with its rank among those of its field, because a failed transaction
/// leaves a gap in a sequence.
fn renumber_json(mut content: Value) -> Value {
    fn visit(
        value: &mut Value,
        path: &str,
        is_id: bool,
        each: &mut dyn FnMut(&str, u64, &mut Value),
    ) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(|item| visit(item, path, is_id, each)),
            Value::Object(fields) => {
                for (name, field) in fields {
                    visit(field, &format!("{path}.{name}"), words::is_id(name), each);
                }
            }
            _ if is_id => plain(value).parse().into_iter().for_each(|id| each(path, id, value)),
            _ => {}
        }
    }
    let mut ids = BTreeMap::<_, BTreeSet<_>>::new();
    visit(&mut content, "", false, &mut |path, id, _| {
        ids.entry(path.to_owned()).or_default().insert(id);
    });
    visit(&mut content, "", false, &mut |path, id, value| {
        *value = ids[path].range(..=id).count().into();
    });
    content
}

/// Like [`renumber_json`], for the numbers after `#` or `id`.
fn renumber_prose(prose: &str) -> String {
    let (mut ids, mut offset) = (Vec::new(), 0);
    for piece in prose.split_inclusive(|letter: char| !letter.is_alphanumeric()) {
        let digits = piece.trim_end_matches(|letter: char| !letter.is_alphanumeric());
        let before = prose[..offset].trim_end_matches([' ', ':', '=', '\'', '"']);
        let name = before.rsplit(|letter: char| !letter.is_alphanumeric()).next();
        if let Ok(id) = digits.parse::<u64>()
            && !piece.ends_with('-')
            && (before.ends_with('#') || name.is_some_and(words::is_id))
        {
            ids.push((offset..offset + digits.len(), id));
        }
        offset += piece.len();
    }
    let (all, mut text) =
        (ids.iter().map(|(_, id)| *id).collect::<BTreeSet<_>>(), prose.to_owned());
    for (range, id) in ids.into_iter().rev() {
        text.replace_range(range, &all.range(..=id).count().to_string());
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_between_ids_are_closed_and_other_numbers_stay() {
        let text = |content: Value| Snapshot::of(content).text;
        let rows =
            |ids: [u64; 2], cents| json!(ids.map(|id| json!({ "userId": id, "cents": cents })));
        assert_eq!(text(rows([2, 7], 5)), text(rows([1, 2], 5)));
        assert_ne!(text(rows([2, 2], 5)), text(rows([1, 2], 5)));
        assert_ne!(text(rows([1, 2], 6)), text(rows([1, 2], 5)));
        assert_eq!(text(json!("#4 paid 30\nID: 9, paid 7")), "#1 paid 30\nID: 2, paid 7");
    }
}
