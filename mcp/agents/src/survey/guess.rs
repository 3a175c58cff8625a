//! Guesses at arguments that a tool accepts, from its schema and from the values of earlier calls.
//!
//! A wrong guess costs a call in the survey, and cannot cause a finding.

use std::cmp::Reverse;

use serde_json::{Map, Value, json};

use crate::call::Call;
use crate::link::{Exchange, Link};
use crate::placeholder::{CALL, CallId, is_placeholder};
use crate::schema::{self, Schema};
use crate::tool::{Role, Tool};
use crate::words::{self, is_among};

/// The last words of the names of fields that identify a record.
const KEYS: &str =
    "id uuid uid guid key name slug number path uri handle token ref code version revision etag";
const ENDPOINTS: &str = "from to source src target parent old";
const PATHS: &str = "path file filename filepath dir directory folder";
const ROOTS: &str = "repo repository root workspace project cwd";

/// The number of earlier tools whose values one tool is tried with.
const SOURCES_MAX: usize = 8;

/// The number of ways to name a record that are also tried with examples and optional arguments.
const LIKELY_BINDINGS: usize = 4;

/// The number of further values of enumerations that one tool is tried with.
const CHOICES_MAX: usize = 6;

const PAGE_SIZE: u64 = 100;

/// Values for some arguments, by JSON pointer.
pub(crate) type Overlay = Vec<(String, Value)>;

/// Sets the values. A list that gets one keeps only that item.
pub(crate) fn apply(overlay: &Overlay, call: &Call) -> Call {
    let mut arguments = Value::from(call.arguments.0.clone());
    for (pointer, value) in overlay {
        for (at, _) in pointer.match_indices("/0") {
            if let Some(Value::Array(items)) = arguments.pointer_mut(&pointer[..at]) {
                items.truncate(1);
            }
        }
        match (arguments.pointer_mut(pointer), pointer.rsplit_once('/')) {
            (Some(field), _) => field.clone_from(value),
            (None, Some(("", name))) => arguments[name] = value.clone(),
            _ => {}
        }
    }
    Call::new(&call.tool, arguments)
}

/// A string or number within a value.
pub(crate) struct Leaf<'a> {
    pub(crate) pointer: String,
    /// The words of its field's name.
    name: Vec<String>,
    pub(crate) value: &'a Value,
}

/// The leaves of a value, in the first `items` items of each list.
pub(crate) fn leaves(value: &Value, items: usize) -> Vec<Leaf<'_>> {
    let (mut found, mut open) = (Vec::new(), vec![(String::new(), "", value)]);
    while let Some((pointer, name, value)) = open.pop() {
        match value {
            Value::Object(fields) => open.extend(
                (fields.iter().rev())
                    .filter(|(name, _)| !name.contains(['.', '/', ' ', '~', '}']))
                    .map(|(name, field)| (format!("{pointer}/{name}"), name.as_str(), field)),
            ),
            Value::Array(all) => open.extend(
                (all.iter().enumerate().take(items).rev())
                    .map(|(index, item)| (format!("{pointer}/{index}"), name, item)),
            ),
            Value::String(_) | Value::Number(_) => {
                found.push(Leaf { pointer, name: words::of_name(name), value });
            }
            _ => {}
        }
    }
    found
}

fn ends_among(name: &[String], list: &str) -> bool {
    name.last().is_some_and(|word| is_among(word, list))
}

fn has_among(name: &[String], list: &str) -> bool {
    name.iter().any(|word| is_among(word, list))
}

/// The first of the choices that a string's description lists, as in "The stage: draft, final".
fn listed_choice(schema: &Value) -> Option<Value> {
    let description = schema["description"].as_str().filter(|_| schema["type"] == "string")?;
    let list = [": ", "one of ", "One of ", "e.g., ", "e.g. "]
        .iter()
        .find_map(|lead| description.split_once(lead))?
        .1;
    let first = list.split_once([',', '|'])?.0.trim_matches([' ', '"', '\'', '`', '[', '(']);
    (!first.is_empty() && first.split(' ').count() <= 3).then(|| first.into())
}

/// A value that a later call can use.
#[derive(Clone)]
pub(super) struct Offer {
    /// The tool that took or returned it.
    tool: String,
    name: Vec<String>,
    /// The words of the tool's name and of the enclosing fields.
    context: Vec<String>,
    is_number: bool,
    /// The path of a link, or else a constant.
    value: Result<String, Value>,
}

impl Offer {
    fn new(tool: &str, leaf: &Leaf<'_>, value: Result<String, Value>) -> Self {
        let digits = leaf.value.as_str().is_some_and(|text| text.parse::<u64>().is_ok());
        Self {
            tool: tool.into(),
            name: leaf.name.clone(),
            context: words::of_name(&format!("{tool} {}", leaf.pointer)),
            is_number: digits || leaf.value.is_number(),
            value,
        }
    }

    /// The unique strings and ids in a call and its response.
    pub(super) fn of_exchange(exchange: &Exchange) -> Vec<Self> {
        let (tool, arguments) = (&exchange.call.tool, json!(exchange.call.arguments));
        let is_key = |leaf: &Leaf<'_>| ends_among(&leaf.name, KEYS);
        let sent = leaves(&arguments, 1).into_iter().filter(|leaf| {
            is_key(leaf)
                || has_among(&leaf.name, ENDPOINTS)
                || CallId::is_any_in(&leaf.value.to_string())
        });
        let returned = leaves(&exchange.content, 1).into_iter().filter(is_key);
        let linked =
            |leaf: Leaf<'_>| Self::new(tool, &leaf, Ok(leaf.pointer[1..].replace('/', ".")));
        let prose = exchange.prose_ids().zip(1..=2).map(|(token, nth)| {
            let leaf =
                Leaf { pointer: String::new(), name: vec!["id".into()], value: &token.into() };
            Self::new(tool, &leaf, Ok(format!("#{nth}")))
        });
        sent.chain(returned).map(linked).chain(prose).collect()
    }

    /// The ids of the records that exist before any call.
    pub(super) fn of_listing(tool: &str, content: &Value) -> Vec<Self> {
        let keys = leaves(content, 2).into_iter().filter(|leaf| ends_among(&leaf.name, KEYS));
        keys.map(|leaf| Self::new(tool, &leaf, Err(leaf.value.clone()))).collect()
    }

    fn placeholder(&self, nth: usize) -> Value {
        match &self.value {
            Ok(path) => {
                Link { tool: self.tool.clone(), path: path.clone(), nth }.to_string().into()
            }
            Err(constant) => constant.clone(),
        }
    }

    /// How well the value suits an argument of a tool with these nouns in its name; 0 if not at all.
    fn fit(&self, slot: &Leaf<'_>, nouns: &[String]) -> usize {
        let (wanted, name) = (&slot.name, &self.name);
        let shared = |words: &[String]| words.iter().any(|word| self.context.contains(word));
        let qualifier = &wanted[..wanted.len().saturating_sub(1)];
        let is_main_key = ends_among(name, "id uuid name key path");
        let by_name = if slot.value.is_number() && !self.is_number {
            0
        } else if wanted == name {
            6
        } else if wanted.last() == name.last() && ends_among(name, KEYS) {
            3 + 3 * usize::from(shared(qualifier))
        } else if is_main_key && (shared(wanted) || has_among(wanted, ENDPOINTS))
            || has_among(qualifier, "old") && ends_among(name, "content text body")
        {
            3
        } else {
            usize::from(is_main_key && ends_among(wanted, KEYS))
        };
        let shared_nouns = nouns.iter().filter(|noun| self.context.contains(noun)).count();
        if by_name == 0 { 0 } else { 2 * by_name + 4 * shared_nouns }
    }
}

/// The guesses for one tool.
pub(super) struct Guesser<'a> {
    pub(super) tool: &'a Tool,
    /// The tool's compiled schema, if it is valid.
    pub(super) schema: Option<&'a Schema>,
    /// The call with the simplest arguments that the schema allows.
    pub(super) simplest: &'a Call,
    pub(super) fixed: Map<String, Value>,
    pub(super) directory: Option<&'a str>,
}

impl Guesser<'_> {
    fn properties(&self) -> impl Iterator<Item = (&String, &Value)> {
        let all = self.tool.schema()["properties"].as_object().into_iter().flatten();
        all.filter(|(name, _)| !self.fixed.contains_key(*name))
    }

    /// The arguments that may have to name an existing record.
    fn slots<'v>(&self, arguments: &'v Value) -> Vec<Leaf<'v>> {
        let mut slots = leaves(arguments, 1);
        slots.retain(|leaf| {
            let top = leaf.pointer.split('/').nth(1).unwrap_or_default();
            let is_open = match leaf.value.as_str() {
                Some(text) => is_placeholder(text),
                None => ends_among(&leaf.name, KEYS) || has_among(&leaf.name, "from to account"),
            };
            is_open && !self.fixed.contains_key(top) && self.tool.idempotency_key() != Some(top)
        });
        // `source` comes before `destination`, and `old_name` before `new_name`.
        slots.sort_by_key(|slot| has_among(&slot.name, "new destination dest to target"));
        slots
    }

    /// The values that every guess has: the idempotency key, paths and the bounds of a page.
    fn common(&self) -> Overlay {
        let mut overlay = Overlay::new();
        for (name, schema) in self.properties() {
            let (words, is_sent) =
                (words::of_name(name), self.simplest.arguments.0.contains_key(name));
            let example = || schema::example(self.tool.schema(), schema);
            let is_bound =
                self.tool.role() == Role::Reader && example().is_some_and(|one| one.is_number());
            let value = if self.tool.idempotency_key() == Some(name) {
                example()
            } else if is_bound && is_sent && has_among(&words, "start offset skip min") {
                Some(schema["minimum"].as_u64().unwrap_or(0).into())
            } else if is_bound && has_among(&words, "limit count stop end max size per") {
                let wanted = [&schema["minimum"], &schema["default"]].map(Value::as_u64);
                let size = wanted.into_iter().flatten().fold(PAGE_SIZE, u64::max);
                Some(size.min(schema["maximum"].as_u64().unwrap_or(size)).into())
            } else {
                None
            };
            overlay.extend(value.map(|value| (format!("/{name}"), value)));
        }
        let Some(directory) = self.directory else { return overlay };
        for slot in self.slots(&json!(self.simplest.arguments)) {
            if has_among(&slot.name, ROOTS) && ends_among(&slot.name, &format!("{PATHS} root cwd"))
            {
                overlay.push((slot.pointer, directory.into()));
            } else if ends_among(&slot.name, PATHS)
                || ends_among(&slot.name, "source destination")
                    && has_among(&words::of_name(self.tool.name()), PATHS)
            {
                overlay.push((slot.pointer, format!("{directory}/{CALL}").into()));
            }
        }
        overlay
    }

    /// Drops the values that the schema rejects. A lax server may accept them, but no plan may have them.
    fn valid<const N: usize>(&self, mut overlays: [Overlay; N]) -> [Overlay; N] {
        let Some(schema) = self.schema else { return overlays };
        let is_valid = |overlay: &Overlay| {
            schema.check(&json!(apply(overlay, self.simplest).arguments)).is_ok()
        };
        for overlay in overlays.iter_mut().filter(|overlay| !is_valid(overlay)) {
            overlay.retain(|entry| is_valid(&vec![entry.clone()]));
        }
        overlays
    }

    /// The schema's examples and defaults for the required arguments.
    fn examples(&self) -> Overlay {
        let required = self.properties().filter(|(name, _)| {
            self.simplest.arguments.0.contains_key(*name)
                && self.tool.idempotency_key() != Some(name)
        });
        let example = |(name, schema): (&String, &Value)| {
            // An object without declared fields is generated empty.
            let entry =
                (self.simplest.arguments.0[name] == json!({})).then(|| json!({ "field": "" }));
            let given = [
                &schema["examples"][0],
                &schema["example"],
                &schema["default"],
                &entry.or_else(|| listed_choice(schema)).unwrap_or_default(),
            ];
            Some((format!("/{name}"), given.into_iter().find(|value| !value.is_null())?.clone()))
        };
        required.filter_map(example).collect()
    }

    /// Values for the optional arguments without a default, such as the fields of an update.
    fn optional(&self) -> Overlay {
        let optional = self.properties().filter(|(name, schema)| {
            !self.simplest.arguments.0.contains_key(*name) && schema["default"].is_null()
        });
        let example = |(name, schema): (&String, &Value)| {
            let given = schema["examples"].get(0).cloned();
            Some((
                format!("/{name}"),
                given.or_else(|| schema::example(self.tool.schema(), schema))?,
            ))
        };
        optional.filter_map(example).collect()
    }

    /// The other values of each required enumeration. The first may be refused, or select a read.
    fn choices(&self) -> impl Iterator<Item = Overlay> {
        let others = |(name, schema): (&String, &Value)| {
            let simplest = self.simplest.arguments.0.get(name)?;
            let mut values = schema::choices(self.tool.schema(), schema);
            values.retain(|value| value != simplest);
            let pointer = format!("/{name}");
            Some(values.into_iter().map(move |value| vec![(pointer.clone(), value)]))
        };
        self.properties().filter_map(others).flatten().take(CHOICES_MAX)
    }

    /// Takes a value for each slot from the offers, preferring those of `source`.
    fn bind(&self, slots: &[&Leaf<'_>], offers: &[Offer], source: &str) -> (usize, Overlay) {
        let (nouns, mut overlay, mut total) = (self.tool.nouns(), Overlay::new(), 0);
        for slot in slots {
            // An unrelated tool's value needs a good fit.
            let fit = |offer: &Offer| match offer.fit(slot, &nouns) {
                fit if offer.tool == source => fit,
                fit => {
                    usize::from(fit >= 12 && ends_among(&slot.name, "id") && !overlay.is_empty())
                }
            };
            let mut ranked: Vec<_> = offers.iter().filter(|offer| fit(offer) > 0).collect();
            ranked.sort_by_key(|offer| Reverse(fit(offer)));
            let values =
                ranked.iter().flat_map(|one| [1, 2].map(|nth| (fit(one), one.placeholder(nth))));
            let unused =
                values.into_iter().find(|(_, value)| overlay.iter().all(|(_, used)| used != value));
            if let Some((fit, value)) = unused {
                total += fit;
                overlay.push((slot.pointer.clone(), value));
            }
        }
        (total, overlay)
    }

    /// The arguments to try, the likeliest first.
    pub(super) fn calls(&self, offers: &[Offer]) -> Vec<Overlay> {
        let (common, role) = (self.common(), self.tool.role());
        let arguments = json!(apply(&common, self.simplest).arguments);
        let slots = self.slots(&arguments);
        let is_key =
            |slot: &&Leaf<'_>| ends_among(&slot.name, KEYS) || has_among(&slot.name, ENDPOINTS);
        let (all, keys): (Vec<_>, Vec<_>) =
            (slots.iter().collect(), slots.iter().filter(is_key).collect());
        let mut sources: Vec<_> = offers.iter().map(|offer| offer.tool.as_str()).collect();
        sources.dedup();
        let choices = [&keys[..], &keys[..keys.len().min(1)], &all[..], &all[..all.len().min(1)]];
        let mut bound: Vec<_> = (sources.iter())
            .map(|source| choices.map(|slots| self.bind(slots, offers, source)))
            .collect();
        bound.sort_by_key(|choices| Reverse((choices[0].0, choices[2].0)));
        let bound = bound.into_iter().take(SOURCES_MAX).flatten().map(|(_, overlay)| overlay);
        let mut bindings = Vec::new();
        for overlay in bound {
            if !overlay.is_empty() && !bindings.contains(&overlay) {
                bindings.push(overlay);
            }
        }
        // A generated id that happens to exist would make the call depend on the others.
        let names_record = keys.iter().any(|slot| {
            ends_among(&slot.name, "id") || slot.name.len() > 1 || has_among(&slot.name, ENDPOINTS)
        });
        let is_fresh = matches!(role, Role::Creator | Role::Unknown) && !names_record;
        bindings.insert(
            if is_fresh { 0 } else { bindings.len().min(LIKELY_BINDINGS - 1) },
            Overlay::new(),
        );
        let (likely, others) = bindings.split_at(bindings.len().min(LIKELY_BINDINGS));
        let extras = self.valid([Overlay::new(), self.examples(), self.optional()]);
        let groups = (extras.into_iter().map(|extra| (extra, likely)))
            .chain(self.choices().map(|choice| (choice, &likely[..1])))
            .chain([(Overlay::new(), others)]);
        let mut guesses = Vec::new();
        for (extra, bindings) in groups {
            for binding in bindings {
                let guess = [&extra[..], &common, binding].concat();
                if !guesses.contains(&guess) {
                    guesses.push(guess);
                }
            }
        }
        guesses
    }

    /// A read that has a value for every required argument, taken from `offers` or a constant.
    pub(super) fn read(&self, offers: &[Offer]) -> Option<Call> {
        let mut overlay = self.common();
        let arguments = json!(apply(&overlay, self.simplest).arguments);
        let (searches, slots): (Vec<_>, Vec<_>) = (self.slots(&arguments).into_iter())
            .partition(|slot| ends_among(&slot.name, "query pattern keyword search term q"));
        let source = offers.first().map_or("", |offer| &offer.tool);
        let (_, bound) = self.bind(&slots.iter().collect::<Vec<_>>(), offers, source);
        if bound.len() < slots.len() || bound.is_empty() != offers.is_empty() {
            return None;
        }
        let search = |slot: Leaf<'_>| {
            (slot.pointer, if ends_among(&slot.name, "pattern") { "*" } else { "agent" }.into())
        };
        overlay.extend(searches.into_iter().map(search).chain(bound));
        let read = apply(&overlay, self.simplest);
        Link::all_in(&read).iter().all(|link| link.nth == 1).then_some(read)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_closed_object_gets_no_invented_field() {
        for is_open in [false, true] {
            let data = json!({ "type": "object", "additionalProperties": is_open });
            let tool = Tool(json!({ "inputSchema": { "properties": { "data": data } } }));
            let simplest = &Call::new("update", json!({ "data": {} }));
            let schema = Schema::new(tool.schema()).unwrap();
            let guesser = Guesser {
                tool: &tool,
                schema: Some(&schema),
                simplest,
                fixed: Map::new(),
                directory: None,
            };
            assert_eq!(guesser.valid([guesser.examples()])[0].len(), usize::from(is_open));
        }
    }
}
