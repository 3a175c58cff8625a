//! Links: placeholders that take their value from an earlier call.
//!
//! `{from create_account id}` is the `id` in the arguments or the response of the latest successful
//! call to `create_account`. `{from create_account id 2}` is that of the call before. In prose, the
//! path `#1` selects the first token that has a digit.

use std::fmt;

use serde::Serialize;
use serde_json::Value;

use crate::call::Call;
use crate::placeholder::CallId;
use crate::response::at_path;
use crate::words;

const OPENING: &str = "{from ";

/// Bounds the calls that one link requires.
const NTH_MAX: usize = 4;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Link {
    pub(crate) tool: String,
    pub(crate) path: String,
    /// 1 for the latest call.
    pub(crate) nth: usize,
}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nth = if self.nth == 1 { String::new() } else { format!(" {}", self.nth) };
        write!(f, "{OPENING}{} {}{nth}}}", self.tool, self.path)
    }
}

impl Link {
    /// Splits a text at its first link.
    fn split(text: &str) -> Option<(&str, Self, &str)> {
        let (before, rest) = text.split_once(OPENING)?;
        let (inner, after) = rest.split_once('}')?;
        let mut parts = inner.split(' ');
        let (tool, path) = (parts.next()?.into(), parts.next()?.into());
        let nth = parts.next().map_or(Some(1), |nth| nth.parse().ok())?;
        (1..=NTH_MAX).contains(&nth).then_some((before, Self { tool, path, nth }, after))
    }

    /// The links of a call, in the order in which [`resolve`] visits them.
    pub(crate) fn all_in(call: &Call) -> Vec<Self> {
        let mut links = Vec::new();
        resolve(call, &Value::Null, |link| {
            links.push(link.clone());
            Some(Value::Null)
        });
        links
    }
}

/// Replaces each link with its value, unless one has none. `schema` decides between 7 and "7".
pub(crate) fn resolve(
    call: &Call,
    schema: &Value,
    mut value_of: impl FnMut(&Link) -> Option<Value>,
) -> Option<Call> {
    let mut arguments = Value::from(call.arguments.0.clone());
    replace_links(&mut arguments, schema, &mut value_of)?;
    Some(Call::new(&call.tool, arguments))
}

fn replace_links(
    value: &mut Value,
    schema: &Value,
    value_of: &mut dyn FnMut(&Link) -> Option<Value>,
) -> Option<()> {
    match value {
        Value::Array(items) => {
            items.iter_mut().try_for_each(|item| replace_links(item, &schema["items"], value_of))
        }
        Value::Object(fields) => fields.iter_mut().try_for_each(|(name, field)| {
            replace_links(field, &schema["properties"][name], value_of)
        }),
        Value::String(text) => {
            if let Some(("", link, "")) = Link::split(text).filter(|_| schema["type"] != "string") {
                let found = value_of(&link)?;
                let number = found.as_str().and_then(|digits| digits.parse::<i64>().ok());
                *value = number.filter(|_| schema["type"] == "integer").map_or(found, Value::from);
                return Some(());
            }
            let (mut replaced, mut rest) = (String::new(), text.as_str());
            while let Some((before, link, after)) = Link::split(rest) {
                replaced += before;
                replaced += &plain(&value_of(&link)?);
                rest = after;
            }
            *text = replaced + rest;
            Some(())
        }
        _ => Some(()),
    }
}

/// A string without its quotes, or any other value as JSON.
pub(crate) fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// A call as it was sent, and the content of its successful response, or null.
#[derive(Clone, Debug)]
pub(crate) struct Exchange {
    pub(crate) id: CallId,
    pub(crate) call: Call,
    pub(crate) content: Value,
}

impl Exchange {
    /// Arguments take precedence, because a deduplicated retry may return less.
    pub(crate) fn value_at(&self, path: &str) -> Option<Value> {
        if let Some(nth) = path.strip_prefix('#') {
            let token = self.prose_ids().nth(nth.parse::<usize>().ok()?.checked_sub(1)?)?;
            let number = token.parse::<u64>().ok().filter(|number| number.to_string() == token);
            return Some(number.map_or_else(|| token.into(), Value::from));
        }
        let arguments = Value::from(self.call.arguments.0.clone());
        let found = at_path(&arguments, path).or_else(|| at_path(&self.content, path));
        found.filter(|value| !value.is_null()).cloned()
    }

    /// The tokens of a prose response that may be generated ids.
    pub(crate) fn prose_ids(&self) -> impl Iterator<Item = &str> {
        let tokens = words::tokens(self.content.as_str().unwrap_or_default());
        tokens.filter(|token| token.contains(char::is_numeric) && !CallId::is_any_in(token))
    }
}

/// The calls from which a call takes its values, one for each link. An agent emits it before the call.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Linked {
    pub(crate) call: CallId,
    pub(crate) to: Vec<CallId>,
}

/// The successful calls of a run, oldest first.
#[derive(Clone, Default)]
pub(crate) struct Exchanges(pub(crate) Vec<Exchange>);

impl Exchanges {
    pub(crate) fn get(&self, id: CallId) -> Option<&Exchange> {
        self.0.iter().rev().find(|exchange| exchange.id == id)
    }

    /// Resolves the links of an agent's call, preferring the agent's own calls, and returns their sources.
    pub(crate) fn resolve_for(
        &self,
        agent: usize,
        call: &Call,
        schema: &Value,
    ) -> Option<(Call, Vec<CallId>)> {
        let mut sources = Vec::new();
        let call = resolve(call, schema, |link| {
            let all = self.0.iter().rev().filter(|exchange| exchange.call.tool == link.tool);
            let (own, others): (Vec<_>, Vec<_>) = all.partition(|one| one.id.agent == agent);
            let source = own.into_iter().chain(others).nth(link.nth - 1)?;
            sources.push(source.id);
            source.value_at(&link.path)
        })?;
        Some((call, sources))
    }

    /// Resolves the links of a call from given sources. The last one serves any further links.
    pub(crate) fn resolve_from(
        &self,
        sources: &[CallId],
        call: &Call,
        schema: &Value,
    ) -> Option<Call> {
        let mut rest = sources.iter();
        resolve(call, schema, |link| {
            self.get(*rest.next().or(sources.last())?)?.value_at(&link.path)
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn links_take_values_from_arguments_records_and_prose() {
        let exchange = |number, tool, content| Exchange {
            id: CallId { agent: 1, number },
            call: Call::new(tool, json!({ "owner": "ann" })),
            content,
        };
        let earlier = Exchanges(vec![
            exchange(1, "open", json!({ "account": { "id": 7 } })),
            exchange(2, "open", json!({ "account": { "id": 8 } })),
            exchange(3, "note", json!("Saved agent-1-3 as note #12.")),
        ]);
        let resolved = |text: &str, kind: &str| {
            let schema = json!({ "properties": { "x": { "type": kind } } });
            let call = Call::new("use", json!({ "x": text }));
            Some(earlier.resolve_for(2, &call, &schema)?.0.arguments.0["x"].clone())
        };
        assert_eq!(resolved("{from open account.id}", "integer"), Some(json!(8)));
        assert_eq!(resolved("{from open account.id 2}", "string"), Some(json!("7")));
        assert_eq!(resolved("{from open owner}/{from note #1}", "string"), Some(json!("ann/12")));
        assert_eq!(resolved("{from open account.id 3}", "integer"), None);
        assert_eq!(resolved("{from here}", "string"), Some(json!("{from here}")));
    }
}
