//! Routes and responses from an `OpenAPI` description.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use serde_json::Value;

use crate::body::{self, Input};
use crate::error::DefinitionError;
use crate::operation::Action;
use crate::route::Pattern;
use crate::schema::{self, example};
use crate::store::Object;
use crate::words::{self, has_any, is_among};

/// The longest chain of references to references.
const HOPS_MAX: usize = 16;

/// A description of an API in `OpenAPI` 3 or Swagger 2. Clones share it.
#[derive(Clone)]
pub struct OpenApi(Arc<(Value, Vec<Entry>)>);

struct Entry {
    method: String,
    /// The key in `paths`.
    path: String,
    pattern: Pattern,
}

/// The operation that a description has for a request.
pub(crate) struct Described<'a> {
    pub(crate) label: String,
    pub(crate) status: u16,
    root: &'a Value,
    response: &'a Value,
    /// Whether clients can add to the collection at this path.
    accepts_items: bool,
}

impl fmt::Debug for OpenApi {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a description of {} operations", self.0.1.len())
    }
}

fn invalid(place: &str, problem: &str) -> DefinitionError {
    DefinitionError(format!("`{:.300}`: {problem}", place.escape_debug().to_string()))
}

impl OpenApi {
    /// The most levels of nesting in a description.
    pub const DEPTH_MAX: usize = 100;

    /// Reads a description that has been parsed from JSON or YAML.
    ///
    /// # Errors
    ///
    /// Fails if it has no operations, is nested too deeply, or a successful response has a `$ref` that
    /// does not lead to a part of it. No reference is ever fetched.
    pub fn new(root: Value) -> Result<Self, DefinitionError> {
        let version = root.get("openapi").or(root.get("swagger")).map(words::text);
        if !version.is_some_and(|version| version.starts_with(['2', '3'])) {
            return Err(invalid("openapi", "expected a version such as 3.1.0, or `swagger: 2.0`"));
        }
        if is_deeper(&root, Self::DEPTH_MAX) {
            return Err(DefinitionError(format!("it has more than {} levels", Self::DEPTH_MAX)));
        }
        let (mut entries, mut checked) = (Vec::new(), BTreeSet::new());
        let paths = root["paths"].as_object().into_iter().flatten();
        for (path, item) in paths.filter(|(path, _)| !path.starts_with("x-")) {
            let place = format!("paths.{path}");
            let item = follow(&root, item).map_err(|problem| invalid(&place, &problem))?;
            let Some(item) = item.as_object().filter(|_| path.starts_with('/')) else {
                return Err(invalid(
                    &place,
                    "expected a path that starts with `/`, and its methods",
                ));
            };
            let is_method = |name| is_among(name, "get head post put patch delete options query");
            for (method, operation) in item.iter().filter(|(name, _)| is_method(name)) {
                let place = format!("{place}.{method}");
                if !operation.get("responses").unwrap_or(operation).is_object() {
                    return Err(invalid(&place, "expected an operation with a map of `responses`"));
                }
                let (status, response) = success(operation);
                check_references(
                    &root,
                    response,
                    format!("{place}.responses.{status}"),
                    &mut checked,
                )?;
                let pattern = Pattern::new(path.split(['#', '?']).next().unwrap_or(path));
                entries.push(Entry { method: method.to_uppercase(), path: path.clone(), pattern });
            }
        }
        if entries.is_empty() {
            return Err(invalid("paths", "expected at least one operation"));
        }
        Ok(Self(Arc::new((root, entries))))
    }

    /// The DNS names of the API's servers.
    pub fn hosts(&self) -> Vec<String> {
        let of_url = |url: &'_ str| Some(url.split_once("//")?.1.to_owned());
        let all = self.urls().filter_map(of_url).chain(self.0.0["host"].as_str().map(Into::into));
        let names = all.filter_map(|rest| Some(rest.split(['/', ':']).next()?.to_lowercase()));
        names.filter(|name| !name.contains('{')).collect()
    }

    fn urls(&self) -> impl Iterator<Item = &str> {
        self.0.0["servers"].as_array().into_iter().flatten().filter_map(|one| one["url"].as_str())
    }

    pub(crate) fn find(&self, input: &Input<'_>, name: Option<&str>) -> Option<Described<'_>> {
        let (root, entries) = &*self.0;
        let bases = self.urls().chain(root["basePath"].as_str()).chain([""]);
        let (base, entry) = bases.map(Pattern::new).find_map(|base| {
            let (start, rest) = input.segments.split_at_checked(base.segments())?;
            base.matches(start)?;
            let matching = entries.iter().filter(|entry| {
                // Descriptions of AWS tell operations apart as in `/#Action=SendMessage`.
                let own_name =
                    entry.path.split_once('#').and_then(|(_, it)| words::tokens(it).last());
                entry.method == input.request.method
                    && own_name.zip(name).is_none_or(|(own, name)| own == name)
                    && entry.pattern.matches(rest).is_some()
            });
            Some((base, matching.max_by_key(|entry| (entry.pattern.specificity(), &entry.path))?))
        })?;
        let item = follow(root, &root["paths"][&entry.path]).ok()?;
        let (status, response) = success(&item[entry.method.to_lowercase()]);
        Some(Described {
            label: format!("{}{}", base.label()?.trim_end_matches('/'), entry.pattern.label()?),
            status: status.parse().ok().filter(|code| (200..300).contains(code)).unwrap_or(200),
            root,
            response: follow(root, response).ok()?,
            accepts_items: item.get("post").or(item.get("patch")).is_some(),
        })
    }
}

impl Described<'_> {
    /// The example of the response, with the values of an `object` or a list of `items`.
    pub(crate) fn body(
        &self,
        action: Action,
        object: Option<&Object>,
        items: &[Value],
    ) -> Option<Value> {
        let mut body = self.example()?;
        end_pagination(&mut body);
        if let Some(object) = object.filter(|_| body.is_object()) {
            let (example_id, mut fields) = (body["id"].clone(), object.fields.clone());
            if action == Action::Create {
                identify(&mut body, object.number, 0);
                if fields["id"] == object.number.to_string().as_str() && !example_id.is_null() {
                    fields["id"] = body["id"].clone();
                }
            }
            overlay(&mut body, &fields, true);
        } else if matches!(action, Action::Read | Action::Search)
            && (self.accepts_items || !items.is_empty() || has_any(&self.label, "search history"))
            && let Some(list) = list_in(&mut body)
        {
            // An invented item would tell a client that its write has already landed.
            *list = items.into();
            for count in ["total_count", "total", "count"] {
                if let Some(count) = body.get_mut(count) {
                    *count = items.len().into();
                }
            }
        }
        Some(body)
    }

    fn example(&self) -> Option<Value> {
        let json = |types: &'_ Value| {
            let all = types.as_object()?.keys();
            all.filter(|name| name.contains("json") || *name == "*/*").min().cloned()
        };
        let content = &self.response["content"];
        let media = json(content).map_or(self.response, |name| &content[name]);
        let named = media["examples"].as_object().and_then(|examples| {
            let (name, first) =
                examples.iter().min_by_key(|(name, _)| (*name != "default", *name))?;
            // Swagger 2 names its examples by their media types.
            if name.contains('/') {
                Some(first)
            } else {
                follow(self.root, first).ok()?.get("value")
            }
        });
        let given = media.get("example").or(named).map(|example| {
            let parsed = example.as_str().and_then(|text| serde_json::from_str(text).ok());
            parsed.unwrap_or_else(|| example.clone())
        });
        let example = given.or_else(|| example::of(self.root, media.get("schema")?));
        example.filter(|example| example.as_object().is_none_or(|fields| !fields.is_empty()))
    }
}

/// The lowest successful status of an operation, and its response.
fn success(operation: &Value) -> (&str, &Value) {
    let all = operation["responses"].as_object().into_iter().flatten();
    let successful = all.filter(|(status, _)| status.starts_with('2') || *status == "default");
    let first = successful.min_by_key(|(status, _)| *status);
    first.map_or(("200", &Value::Null), |(status, response)| (status, response))
}

fn is_deeper(value: &Value, levels: usize) -> bool {
    let fields = value.as_object().into_iter().flat_map(serde_json::Map::values);
    let mut children = fields.chain(value.as_array().into_iter().flatten());
    children.any(|child| levels == 0 || is_deeper(child, levels - 1))
}

fn follow<'a>(root: &'a Value, mut value: &'a Value) -> Result<&'a Value, String> {
    for _ in 0..HOPS_MAX {
        let Some(reference) = value["$ref"].as_str() else { return Ok(value) };
        value = schema::resolve(root, reference).ok_or_else(|| {
            let problem = if reference.starts_with('#') {
                "leads nowhere"
            } else {
                "is outside the description, and is never fetched; bundle it into one file"
            };
            format!("the `$ref` {reference:?} {problem}")
        })?;
    }
    Err("the `$ref` leads only to other references".into())
}

fn check_references<'a>(
    root: &'a Value,
    start: &'a Value,
    place: String,
    checked: &mut BTreeSet<&'a str>,
) -> Result<(), DefinitionError> {
    let mut open = vec![(start, place)];
    while let Some((value, place)) = open.pop() {
        if let Some(reference) = value["$ref"].as_str().filter(|it| checked.insert(it)) {
            let target = follow(root, value).map_err(|problem| invalid(&place, &problem))?;
            open.push((target, body::segments(&reference[1..]).collect::<Vec<_>>().join(".")));
        }
        for (key, field) in value.as_object().into_iter().flatten() {
            let is_data = (is_among(key, "example value default enum const")
                || key.starts_with("x-"))
                && !place.ends_with(".properties");
            if !is_data && (field.is_object() || field.is_array()) {
                open.push((field, format!("{place}.{key}")));
            }
        }
        let items = (0_u32..).zip(value.as_array().into_iter().flatten());
        open.extend(items.map(|(index, item)| (item, format!("{place}.{index}"))));
    }
    Ok(())
}

/// An example with a next page would keep a client reading for ever.
fn end_pagination(body: &mut Value) {
    for (name, field) in body.as_object_mut().into_iter().flatten() {
        match field {
            Value::Bool(flag) if has_any(name, "more next truncated") => *flag = false,
            _ if has_any(name, "next cursor") => *field = Value::Null,
            _ => end_pagination(field),
        }
    }
}

/// Gives the example of a new object ids of its own, in the format of the example's.
fn identify(body: &mut Value, number: u32, depth: usize) {
    let is_envelope = body.get("id").is_none() && depth == 0;
    for (name, field) in body.as_object_mut().into_iter().flatten() {
        let is_id = is_among(name, "id Id ID sid gid uuid ts number")
            || is_envelope && name.ends_with("Id");
        *field = match field {
            Value::Object(_) if is_envelope => {
                identify(field, number, depth + 1);
                continue;
            }
            Value::Number(_) if is_id => number.into(),
            Value::String(_) if name == "ts" => format!("1{number}.000100").into(),
            Value::String(text) if is_id && text.len() == 36 && text.matches('-').count() == 4 => {
                format!("00000000-0000-4000-8000-000{number}").into()
            }
            Value::String(text) if is_id => {
                format!("{}{number}", &text[..text.find('_').map_or(0, |at| at + 1)]).into()
            }
            _ => continue,
        };
    }
}

/// Copies the stored values whose types fit the example's. A request may name a user where the response
/// describes one.
fn overlay(example: &mut Value, stored: &Value, is_root: bool) {
    match (&mut *example, stored) {
        (Value::Object(own), Value::Object(fields)) => {
            for (name, field) in fields {
                if !is_root || own.contains_key(name) {
                    overlay(own.entry(name).or_insert(Value::Null), field, false);
                }
            }
        }
        (Value::Array(own), Value::Array(items))
            if own
                .first()
                .zip(items.first())
                .is_some_and(|(a, b)| a.is_object() != b.is_object()) => {}
        (Value::String(text), Value::Number(_) | Value::Bool(_)) => *text = stored.to_string(),
        (Value::Number(own), Value::String(text)) => *own = text.parse().unwrap_or(own.clone()),
        (own, _)
            if own.is_null() || std::mem::discriminant(own) == std::mem::discriminant(stored) =>
        {
            stored.clone_into(example);
        }
        _ => {}
    }
}

fn list_in(body: &mut Value) -> Option<&mut Value> {
    if body.is_array() {
        return Some(body);
    }
    let lists = body.as_object_mut()?.iter_mut().filter(|(_, field)| field.is_array());
    let rank = |name: &str| (!is_among(name, "data items results messages"), name.to_owned());
    lists.min_by_key(|(name, _)| rank(name)).map(|(_, list)| list)
}
