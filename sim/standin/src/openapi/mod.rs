//! Routes and responses from an `OpenAPI` description.

mod paths;

use std::collections::{BTreeMap, BTreeSet, btree_map};
use std::sync::{Arc, OnceLock};
use std::{fmt, ptr};

use serde_json::Value;

use crate::body::{self, Input};
use crate::error::DefinitionError;
use crate::operation::Action;
use crate::route::{PATH_BYTES_MAX, Pattern};
use crate::schema::example::EXAMPLE_BYTES_MAX;
use crate::schema::{self, example};
use crate::size::Budget;
use crate::store::Object;
use crate::words::{self, has_any, is_among};

/// The longest chain of references to references.
const HOPS_MAX: usize = 16;

/// Each request is compared with all of these.
const OPERATIONS_MAX: usize = 100_000;
const SERVERS_MAX: usize = 1_000;

/// A description of an API in `OpenAPI` 3 or Swagger 2. Clones share it.
#[derive(Clone)]
pub struct OpenApi(Arc<(Value, Vec<Entry>, Vec<Pattern>)>);

struct Entry {
    method: String,
    /// The key in `paths`.
    path: String,
    pattern: Pattern,
    /// Whether its last variable may have slashes.
    is_open: bool,
    /// Made for the first request, and shared by all runs.
    example: OnceLock<Option<Value>>,
}

/// The operation that a description has for a request.
pub(crate) struct Described<'a> {
    pub(crate) label: String,
    pub(crate) status: u16,
    /// The path of the request.
    path: String,
    root: &'a Value,
    response: &'a Value,
    example: &'a OnceLock<Option<Value>>,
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
    /// Fails if it has no operations, is too large or too deeply nested, or a successful response has a `$ref` that
    /// does not lead to a part of it. No reference is ever fetched.
    pub fn new(root: Value) -> Result<Self, DefinitionError> {
        let version = root.get("openapi").or(root.get("swagger")).map(words::text);
        if !version.is_some_and(|version| version.starts_with(['2', '3'])) {
            return Err(invalid("openapi", "expected a version such as 3.1.0, or `swagger: 2.0`"));
        }
        if is_deeper(&root, Self::DEPTH_MAX) {
            return Err(DefinitionError(format!("it has more than {} levels", Self::DEPTH_MAX)));
        }
        check_servers(&root)?;
        let mut entries = Vec::new();
        let mut references = References { root: &root, checked: BTreeSet::new() };
        // Many paths may refer to one item.
        let mut methods_of_items = BTreeMap::new();
        let paths = root["paths"].as_object().into_iter().flatten();
        for (path, item) in paths.filter(|(path, _)| !path.starts_with("x-")) {
            let place = format!("paths.{path}");
            if path.len() > PATH_BYTES_MAX {
                return Err(invalid(&place, &format!("a path has at most {PATH_BYTES_MAX} bytes")));
            }
            let item = follow(&root, item).map_err(|problem| invalid(&place, &problem))?;
            if !item.is_object() || !path.starts_with('/') {
                return Err(invalid(
                    &place,
                    "expected a path that starts with `/`, and its methods",
                ));
            }
            let methods = match methods_of_items.entry(ptr::from_ref(item)) {
                btree_map::Entry::Occupied(known) => known.into_mut(),
                btree_map::Entry::Vacant(new) => new.insert(references.check_item(item, &place)?),
            };
            let pattern = Pattern::new(path.split(['#', '?']).next().unwrap_or(path));
            entries.extend(methods.iter().map(|method| Entry {
                method: method.to_uppercase(),
                path: path.clone(),
                pattern: pattern.clone(),
                is_open: paths::ends_openly(path, [item, &item[*method]], |it| {
                    follow(&root, it).ok()
                }),
                example: OnceLock::new(),
            }));
            if entries.len() > OPERATIONS_MAX {
                return Err(invalid(
                    "paths",
                    &format!("expected at most {OPERATIONS_MAX} operations"),
                ));
            }
        }
        if entries.is_empty() {
            return Err(invalid("paths", "expected at least one operation"));
        }
        let bases = paths::bases(&root, SERVERS_MAX);
        Ok(Self(Arc::new((root, entries, bases))))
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
        let (root, entries, bases) = &*self.0;
        let mut tried_lengths = BTreeSet::new();
        let (base, entry) = bases.iter().find_map(|base| {
            let (start, rest) = input.segments.split_at_checked(base.segments())?;
            if !base.is_match(start) || !tried_lengths.insert(start.len()) {
                return None;
            }
            let matching = entries.iter().filter(|entry| {
                // Descriptions of AWS tell operations apart as in `/#Action=SendMessage`.
                let own_name =
                    entry.path.split_once('#').and_then(|(_, it)| words::tokens(it).last());
                let length = if entry.is_open { entry.pattern.segments() } else { rest.len() };
                entry.method == input.request.method
                    && own_name.zip(name).is_none_or(|(own, name)| own == name)
                    && rest.get(..length).is_some_and(|start| entry.pattern.is_match(start))
            });
            Some((base, matching.max_by_key(|entry| (entry.pattern.specificity(), &entry.path))?))
        })?;
        let item = follow(root, &root["paths"][&entry.path]).ok()?;
        let (status, response) = success(&item[entry.method.to_lowercase()]);
        Some(Described {
            label: format!("{}{}", base.label()?.trim_end_matches('/'), entry.pattern.label()?),
            status: status.parse().ok().filter(|code| (200..300).contains(code)).unwrap_or(200),
            path: input.request.target.split('?').next().unwrap_or_default().into(),
            root,
            response: follow(root, response).ok()?,
            example: &entry.example,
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
        let mut body = self.example.get_or_init(|| self.make_example()).clone()?;
        end_pagination(&mut body);
        if let Some(object) = object.filter(|_| body.is_object()) {
            let (example_id, mut fields) = (body["id"].clone(), object.fields.clone());
            let number = (action == Action::Create).then_some(object.number);
            paths::relocate(&mut body, &self.label, &self.path, number);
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

    fn make_example(&self) -> Option<Value> {
        let json = |types: &'_ Value| {
            let all = types.as_object()?.keys();
            all.filter(|name| name.contains("json") || *name == "*/*").min().cloned()
        };
        let content = &self.response["content"];
        let media = json(content).map_or(self.response, |name| &content[name]);
        let named = media["examples"].as_object().and_then(|examples| {
            // A path that ends in a variable usually names one object.
            let is_odd = |example| {
                self.label.ends_with('}')
                    && follow(self.root, example).is_ok_and(|example| example["value"].is_array())
            };
            let (name, first) = examples
                .iter()
                .min_by_key(|(name, example)| (*name != "default", is_odd(example), *name))?;
            // Swagger 2 names its examples by their media types.
            if name.contains('/') {
                Some(first)
            } else {
                follow(self.root, first).ok()?.get("value")
            }
        });
        let fits =
            |example: &&Value| Budget::of_bytes(EXAMPLE_BYTES_MAX).spend_on(example).is_some();
        let given = media.get("example").or(named).filter(fits).map(|example| {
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
        if reference.len() > PATH_BYTES_MAX {
            return Err(format!("a `$ref` has at most {PATH_BYTES_MAX} bytes"));
        }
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

fn check_servers(root: &Value) -> Result<(), DefinitionError> {
    let servers = root["servers"].as_array().map_or(&[][..], Vec::as_slice);
    let urls = servers.iter().map(|server| &server["url"]).chain([&root["basePath"]]);
    let has_long_url = urls.filter_map(Value::as_str).any(|url| url.len() > PATH_BYTES_MAX);
    if servers.len() > SERVERS_MAX || has_long_url {
        let problem =
            format!("expected at most {SERVERS_MAX} URLs, of at most {PATH_BYTES_MAX} bytes");
        return Err(invalid("servers", &problem));
    }
    Ok(())
}

/// Checks the references that responses can reach, and visits each part of a description once.
struct References<'a> {
    root: &'a Value,
    checked: BTreeSet<*const Value>,
}

impl<'a> References<'a> {
    /// Returns the methods of a path's item.
    fn check_item(
        &mut self,
        item: &'a Value,
        place: &str,
    ) -> Result<Vec<&'a str>, DefinitionError> {
        let mut methods = Vec::new();
        for (method, operation) in item.as_object().into_iter().flatten() {
            if !is_among(method, "get head post put patch delete options query") {
                continue;
            }
            let place = format!("{place}.{method}");
            if !operation.get("responses").unwrap_or(operation).is_object() {
                return Err(invalid(&place, "expected an operation with a map of `responses`"));
            }
            let (status, response) = success(operation);
            let mut targets = Vec::new();
            self.visit(
                response,
                &mut vec![place, "responses".into(), status.into()],
                &mut targets,
            )?;
            while let Some((reference, target)) = targets.pop() {
                let mut place = body::segments(&reference[1..]).map(Into::into).collect();
                self.visit(target, &mut place, &mut targets)?;
            }
            methods.push(method.as_str());
        }
        Ok(methods)
    }

    /// Adds each reference within `value` to `targets`, with the part that it leads to.
    fn visit(
        &mut self,
        value: &'a Value,
        place: &mut Vec<String>,
        targets: &mut Vec<(&'a str, &'a Value)>,
    ) -> Result<(), DefinitionError> {
        if !(value.is_object() || value.is_array()) || !self.checked.insert(ptr::from_ref(value)) {
            return Ok(());
        }
        if let Some(reference) = value["$ref"].as_str() {
            let target =
                follow(self.root, value).map_err(|problem| invalid(&place.join("."), &problem))?;
            targets.push((reference, target));
        }
        let has_properties = place.last().is_some_and(|last| last == "properties");
        let is_data = |key: &str| {
            !has_properties
                && (is_among(key, "example value default enum const") || key.starts_with("x-"))
        };
        for (key, child) in words::children(value).filter(|(key, _)| !is_data(key)) {
            place.push(key);
            self.visit(child, place, targets)?;
            place.pop();
        }
        Ok(())
    }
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
