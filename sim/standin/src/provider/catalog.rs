//! The description of a provider, as its JSON file has it. A list of names is one string, separated by spaces.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Map, Value};

use super::coverage::{Coverage, Parameters};
use crate::route::Pattern;
use crate::words::is_among;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Catalog {
    /// The header in which a client names its version of the API, and the version without one.
    pub(super) version_header: String,
    pub(super) version: String,
    /// The headers that select an account, whose objects no other account sees.
    pub(super) account_headers: String,
    /// The id of the account that needs no such header.
    pub(crate) own_account: String,
    /// The time until a search sees a change.
    pub(super) search_lag_s: u64,
    /// The types of all its events.
    pub(super) event_types: String,
    /// The paths of collections that it lacks, but in which a second object moves no money.
    pub(super) repeatable: String,
    #[serde(skip)]
    pub(super) coverage: Coverage,
    pub(super) types: Types,
    /// The parameters that must be the id of an object, with its kind.
    pub(super) references: BTreeMap<String, String>,
    /// By the value of their field `object`.
    pub(super) kinds: BTreeMap<String, Kind>,
    #[serde(skip)]
    pub(super) endpoints: Vec<Endpoint>,
}

/// The names of the parameters of each type, at any depth. The others are text.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Types {
    pub(super) integer: String,
    /// Such as a time, or `now`.
    pub(super) integer_or_word: String,
    pub(super) boolean: String,
    pub(super) object: String,
    pub(super) list: String,
    pub(super) lower_case: String,
    /// Those that no response repeats.
    pub(super) dropped: String,
    /// The objects that have all these fields, even if a request gives only some.
    pub(super) records: BTreeMap<String, String>,
}

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Kind {
    /// The start of an id.
    pub(super) prefix: String,
    /// The path of the collection.
    pub(super) path: String,
    /// The usual endpoints that it has: `create`, `retrieve`, `update`, `delete`, `list` and `search`.
    pub(super) verbs: String,
    /// Further endpoints, and replacements for the usual ones.
    endpoints: Vec<Endpoint>,
    /// The start of its events' types. Without one, it has none.
    pub(super) events: String,
    /// Whether each new object moves money.
    pub(super) is_effect: bool,
    pub(super) requires: String,
    /// The parameters that become fields, in a creation or an update.
    pub(super) accepts: String,
    /// Those that only a creation takes.
    pub(super) fixed: String,
    /// A field whose value no two objects share.
    pub(super) unique: String,
    /// The fields of a new object, with the placeholders `${id}` and `${now}`.
    pub(super) defaults: Map<String, Value>,
    /// The fields that start as null.
    pub(super) nulls: String,
    /// The fields that hooks supply.
    computed: String,
    /// The dotted paths of further null fields. An object has one only if it has the parent.
    pub(super) nested_nulls: String,
    /// The fields of an object that was made before the run. Without them, an unknown id is an error.
    pub(super) presumed: Option<Value>,
    /// The fields that a response has only if they are expanded.
    pub(super) includable: String,
    /// Includable lists: the kind of their items, and the field in which those name this object.
    pub(super) related: BTreeMap<String, (String, String)>,
    /// The field that a list's parameter selects by, if it has another name.
    pub(super) filters: BTreeMap<String, String>,
    /// The status that a list leaves out unless it is asked for.
    pub(super) unlisted: String,
}

/// What the rules may expect of an endpoint. A write that lands is an effect only if its work says so.
#[derive(Deserialize, Clone, Copy, PartialEq, Eq, Default)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Class {
    Read,
    /// A page for a person, who belongs to no account.
    Page,
    /// It makes an object.
    Create,
    /// It makes a payment for an object that exists.
    Pay,
    #[default]
    Update,
    Delete,
}

#[derive(Deserialize, Clone, Default)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Endpoint {
    /// A method and a path. `{id}` names the object, and any other variable is a parameter.
    pub(crate) request: String,
    pub(crate) class: Class,
    /// A verb or a hook.
    pub(super) does: String,
    /// The statuses that the object may have, and the code of the error for any other.
    pub(super) from: String,
    pub(super) error: String,
    /// The fields that the verb `move` sets, with `${now}` and `${body.name}`, and the type of its event.
    pub(super) sets: Value,
    pub(super) event: String,
    /// The includable list that the verb `part` returns.
    pub(super) part: String,
    #[serde(skip)]
    pub(super) kind: String,
    #[serde(skip)]
    pub(super) pattern: Option<Pattern>,
    #[serde(skip)]
    pub(crate) parameters: Parameters,
}

/// Each verb with its method, the end of its path and its class.
const VERBS: [(&str, &str, &str, Class); 6] = [
    ("create", "POST", "", Class::Create),
    ("retrieve", "GET", "/{id}", Class::Read),
    ("update", "POST", "/{id}", Class::Update),
    ("delete", "DELETE", "/{id}", Class::Delete),
    ("list", "GET", "", Class::Read),
    ("search", "GET", "/search", Class::Read),
];

impl Kind {
    /// The parameters that a verb acts on. A list selects by any field.
    fn parameters_of(&self, verb: &str) -> String {
        match verb {
            "create" => format!("{} {}", self.accepts, self.fixed),
            "update" => self.accepts.clone(),
            "search" => "query limit page".into(),
            "part" => "@page".into(),
            "list" => {
                let lists = [&self.accepts, &self.fixed, &self.nulls, &self.computed];
                let names = self.defaults.keys().chain(self.filters.keys()).chain(lists);
                names.map(String::as_str).chain(["object @page"]).collect::<Vec<_>>().join(" ")
            }
            _ => String::new(),
        }
    }
}

impl Catalog {
    /// Reads two files that are part of this crate.
    pub(super) fn parse(text: &str, coverage: &str) -> Self {
        let mut catalog: Self = serde_json::from_str(text).expect("a catalog is valid");
        catalog.coverage =
            serde_json::from_str(coverage).expect("a catalog's parameters are valid");
        for (name, kind) in &catalog.kinds {
            catalog.coverage.groups.insert(name.clone(), kind.parameters_of("create"));
            catalog.coverage.groups.insert(format!("{name}:update"), kind.parameters_of("update"));
        }
        for (name, kind) in &mut catalog.kinds {
            let mut endpoints = std::mem::take(&mut kind.endpoints);
            for (verb, method, end, class) in VERBS {
                if is_among(verb, &kind.verbs) {
                    let request = format!("{method} {}{end}", kind.path);
                    let does = verb.into();
                    endpoints.push(Endpoint { request, class, does, ..Endpoint::default() });
                }
            }
            for mut endpoint in endpoints {
                endpoint.kind.clone_from(name);
                endpoint.parameters =
                    catalog.coverage.of(&endpoint.request, &kind.parameters_of(&endpoint.does));
                endpoint.pattern = endpoint.request.split(' ').nth(1).map(Pattern::new);
                catalog.endpoints.push(endpoint);
            }
        }
        catalog
    }

    pub(super) fn endpoint(&self, method: &str, segments: &[String]) -> Option<&Endpoint> {
        let matching = self.endpoints.iter().filter(|endpoint| {
            endpoint.request.split(' ').next() == Some(method)
                && endpoint.pattern.as_ref().is_some_and(|pattern| pattern.is_match(segments))
        });
        matching.max_by_key(|endpoint| endpoint.pattern.as_ref().map(Pattern::specificity))
    }

    /// The kind whose ids start like this one.
    pub(super) fn kind_of(&self, id: &str) -> Option<&str> {
        let (prefix, _) = id.split_once('_')?;
        self.kinds.iter().find(|(_, kind)| kind.prefix == prefix).map(|(name, _)| &**name)
    }

    /// An object as clients see it. A field that starts with `_` is the provider's own.
    pub(super) fn view(&self, object: &Value) -> Value {
        let kind = object["object"].as_str().and_then(|name| self.kinds.get(name));
        let mut view = object.clone();
        if let Some(fields) = view.as_object_mut() {
            fields.retain(|name, _| {
                !name.starts_with('_') && kind.is_none_or(|kind| !is_among(name, &kind.includable))
            });
        }
        view
    }
}
