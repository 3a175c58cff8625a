//! The objects of a stand-in, by their paths.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::body::Input;
use crate::message::Request;
use crate::words;

#[derive(Clone, Default)]
pub(crate) struct Object {
    pub(crate) number: u32,
    /// Counts the writes, also across a deletion.
    pub(crate) version: u64,
    pub(crate) fields: Value,
    /// The fields that were written after its creation.
    pub(crate) updates: Value,
    /// The type and the bytes of a `PUT`, until another write changes them.
    pub(crate) upload: Option<(String, Vec<u8>)>,
    /// The `Content-Encoding` of those bytes, if they are stored as they were sent.
    pub(crate) encoding: Option<String>,
    /// The path of that `PUT`, as it was spelled.
    pub(crate) segments: Vec<String>,
    pub(crate) is_deleted: bool,
}

pub(crate) struct Store {
    objects: BTreeMap<String, Object>,
    /// The path of the object with each issued number.
    paths: BTreeMap<u32, String>,
    last_number: u32,
    /// The last number of an object that is not stored.
    last_transient: u32,
}

impl Store {
    /// Numbers depend on the name, so that the ids of two stand-ins differ.
    pub(crate) fn new(name: &str) -> Self {
        let block = name.bytes().fold(0, |hash, byte| (hash * 31 + u32::from(byte)) % 4_999);
        let last_number = 400_037_000 + block * 100_000;
        let last_transient = 100_037_000 + block * 50_000;
        Self { objects: BTreeMap::new(), paths: BTreeMap::new(), last_number, last_transient }
    }

    /// An object that is never stored, such as a completion. Its number is from a range of its own, so it
    /// does not change the ids of the others.
    pub(crate) fn transient(&mut self) -> Object {
        self.last_transient += 1;
        let number = self.last_transient;
        Object { number, fields: json!({ "id": number.to_string() }), ..Object::default() }
    }

    pub(crate) fn next_number(&self) -> u32 {
        self.last_number + 1
    }

    /// A number for an object that a provider keeps.
    pub(crate) fn issue(&mut self) -> u32 {
        self.last_number += 1;
        self.last_number
    }

    /// The path of the object whose id this is.
    pub(crate) fn path_of_id(&self, id: &str) -> Option<&String> {
        words::numbers(id).find_map(|number| self.paths.get(&number))
    }

    /// The one path for all spellings of an id, and for all prefixes of its collection.
    pub(crate) fn path(&self, segments: &[String]) -> String {
        segments.iter().fold(String::new(), |parent, segment| {
            let own = self.path_of_id(segment);
            let own = own.filter(|path| path.rsplit('/').nth(1) == parent.rsplit('/').next());
            own.cloned()
                .unwrap_or_else(|| format!("{parent}/{}", segment.trim_end_matches(".json")))
        })
    }

    /// Also returns a deleted object.
    pub(crate) fn get(&self, path: &str) -> Option<&Object> {
        self.objects.get(path)
    }

    pub(crate) fn put(&mut self, path: &str, object: Object) {
        self.last_number = self.last_number.max(object.number);
        self.paths.insert(object.number, path.into());
        self.objects.insert(path.into(), object);
    }

    /// The objects below a path, including deleted ones.
    pub(crate) fn below(&self, path: &str, is_deep: bool) -> impl Iterator<Item = &Object> {
        let prefix = format!("{path}/");
        let later = self.objects.range(prefix.clone()..);
        let below = later.map_while(move |(path, one)| Some((path.strip_prefix(&prefix)?, one)));
        below.filter(move |(rest, _)| is_deep || !rest.contains('/')).map(|(_, one)| one)
    }

    /// The objects below a path that a request's parameters select, oldest first.
    pub(crate) fn select(&self, path: &str, is_deep: bool, input: &Input<'_>) -> Vec<Value> {
        let mut all: Vec<_> = self.below(path, is_deep).filter(|one| !one.is_deleted).collect();
        all.sort_by_key(|object| object.number);
        let all: Vec<_> = all.iter().map(|one| (words::leaves(&one.fields), &one.fields)).collect();
        // A parameter that no object has, such as `limit`, is not a filter.
        let is_field = |name: &str| all.iter().any(|(leaves, _)| leaves.contains_key(name));
        let (mut filters, mut terms) = (Vec::new(), Vec::new());
        for (name, value) in words::leaves(&input.fields()) {
            if words::is_among(&name, "q query search") && !value.contains('{') {
                read_search(&value, &mut filters, &mut terms);
            } else if value != "all" {
                filters.push((name.trim_start_matches("filter.").to_owned(), value));
            }
        }
        filters.retain(|(name, _)| is_field(name));
        let selected = all.iter().filter(|(leaves, _)| {
            let has = |term: &String| {
                let mut own = leaves.values().flat_map(|value| words::tokens(value));
                own.any(|token| token.eq_ignore_ascii_case(term))
            };
            filters.iter().all(|(name, value)| leaves.get(name) == Some(value))
                && terms.iter().all(has)
        });
        selected.map(|(_, fields)| (*fields).clone()).collect()
    }
}

/// Reads a search such as `mug AND metadata['order']:'7'`.
fn read_search(text: &str, filters: &mut Vec<(String, String)>, terms: &mut Vec<String>) {
    let (text, mut is_quoted) = (text.replace(" = ", "=").replace(": ", ":"), false);
    let clauses = text.split(|letter| {
        is_quoted ^= matches!(letter, '"' | '\'');
        letter == ' ' && !is_quoted
    });
    for clause in clauses.filter(|clause| !clause.eq_ignore_ascii_case("and")) {
        match clause.replace(['"', '\''], "").split_once([':', '=']) {
            Some((name, value)) => {
                filters.push((name.replace('[', ".").replace(']', ""), value.into()));
            }
            None => terms.extend(words::tokens(clause).map(Into::into)),
        }
    }
}

pub(crate) fn etag(version: u64) -> String {
    format!("\"{version}\"")
}

/// Whether `If-Match` and `If-None-Match` allow a request. An absent object has no version.
pub(crate) fn meets_conditions(request: &Request, version: Option<u64>) -> bool {
    let is_excluded = |tags: &str| has_tag(&tags.replace("W/", ""), version);
    meets_if_match(request, version) && !request.header("If-None-Match").is_some_and(is_excluded)
}

/// Unlike `If-None-Match`, it is never met by a weak tag.
pub(crate) fn meets_if_match(request: &Request, version: Option<u64>) -> bool {
    request.header("If-Match").is_none_or(|tags| has_tag(tags, version))
}

fn has_tag(tags: &str, version: Option<u64>) -> bool {
    let mut tags = tags.split(',').map(str::trim);
    version
        .is_some_and(|own| tags.any(|tag| tag == "*" || tag.trim_matches('"').parse() == Ok(own)))
}

/// Sets the fields of `patch`, and merges nested objects.
pub(crate) fn merge(target: &mut Value, patch: &Value) {
    let Value::Object(fields) = patch else { return patch.clone_into(target) };
    if !target.is_object() {
        *target = json!({});
    }
    for (key, field) in fields {
        merge(&mut target[key], field);
    }
}
