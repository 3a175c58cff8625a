//! Selection of events by name and field values. Names match as in the audit's log reader.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use holdover::process::Mapping;
use holdover::world::Record;
use holdover_audit::decode::same_name;
use holdover_harness::rule::{Term, fields_of};
use serde_json::Value;

use super::schema::Scalar;

/// The `event` and `where` keys of a rule.
pub(super) struct Selector {
    pub(super) names: Vec<String>,
    /// For each name, the built-in name under which its events arrive, if it is mapped.
    mapped_names: Vec<Option<&'static str>>,
    filter: Vec<(String, String)>,
}

/// An event with its fields.
pub(super) struct Event<'a> {
    record: &'a Record,
    fields: Value,
}

impl Selector {
    pub(super) fn new(
        names: &[String],
        filter: &BTreeMap<String, Scalar>,
        mapping: &Mapping,
    ) -> Self {
        Self {
            names: names.into(),
            mapped_names: names.iter().map(|name| Some(mapping.event(name)?.as_str())).collect(),
            filter: filter.iter().map(|(path, value)| (path.clone(), value.to_string())).collect(),
        }
    }

    pub(super) fn has_filter(&self) -> bool {
        !self.filter.is_empty()
    }

    fn has_name(&self, index: usize, kind: &str) -> bool {
        self.mapped_names[index] == Some(kind) || same_name(&self.names[index], kind)
    }

    /// Returns the event if it has one of the names.
    fn named<'a>(&self, record: &'a Record) -> Option<Event<'a>> {
        let kind = record.event.kind();
        let is_named = (0..self.names.len()).any(|index| self.has_name(index, kind.as_str()));
        (is_named && is_printed(record)).then(|| Event { record, fields: fields_of(record) })
    }

    /// Returns the event if it has one of the names and all fields of the filter.
    pub(super) fn candidate<'a>(&self, record: &'a Record) -> Option<Event<'a>> {
        let event = self.named(record)?;
        self.filter.iter().all(|(path, _)| event.get(path).is_some()).then_some(event)
    }

    /// Compares each name and each value of the filter with a run's events.
    pub(super) fn terms(&self, records: &[Record], new: &dyn Fn(&str, &str) -> Term) -> Vec<Term> {
        let printed = records.iter().filter(|record| is_printed(record));
        let kinds: BTreeSet<_> = printed.map(|record| record.event.kind()).collect();
        let names = self.names.iter().enumerate().map(|(index, name)| {
            let mut term = new("event", name);
            for kind in &kinds {
                if self.has_name(index, kind.as_str()) {
                    term.occur();
                } else {
                    term.observe(kind.as_str());
                }
            }
            term
        });
        let values = self.filter.iter().map(|(path, value)| {
            let mut term = new(path, value);
            let found = records.iter().filter_map(|record| self.named(record)?.get(path));
            found.for_each(|found| term.observe(&found));
            term
        });
        names.chain(values).collect()
    }

    pub(super) fn select<'a>(&self, record: &'a Record) -> Option<Event<'a>> {
        let event = self.candidate(record)?;
        self.filter.iter().all(|(path, value)| event.has(path, value)).then_some(event)
    }
}

/// The agents' `sent` and `done` would be mistaken for a program's events of those names.
fn is_printed(record: &Record) -> bool {
    record.event.get::<holdover_mcp_agents::Attempt>().is_none()
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.names.join(" or "))?;
        self.filter.iter().try_for_each(|(path, value)| write!(f, " with {path}={value}"))
    }
}

impl Event<'_> {
    /// Log readers turn words such as `none` into null, so a filter on such a word selects null.
    fn has(&self, path: &str, value: &str) -> bool {
        let means_null = ["", "none", "nan", "nil", "<nil>", "undefined", "n/a", "-"]
            .iter()
            .any(|word| word.eq_ignore_ascii_case(value));
        self.get(path).is_some_and(|found| found == value)
            || (means_null && resolve(&self.fields, path) == Some(&Value::Null))
    }

    /// Returns a field as text, so that `7` from JSON equals `7` from logfmt.
    fn get(&self, path: &str) -> Option<String> {
        match resolve(&self.fields, path) {
            Some(Value::String(text)) => Some(text.clone()),
            Some(value) => Some(value.to_string()),
            None => (path == "host").then(|| self.record.host.to_string()),
        }
    }

    pub(super) fn require(&self, path: &str) -> Result<String, String> {
        self.get(path).ok_or_else(|| {
            let keys = self.fields.as_object().into_iter().flatten().map(|(key, _)| key.as_str());
            let keys = keys.chain(["host"]).collect::<Vec<_>>().join(", ");
            let event = &self.record.event;
            let hint = event.known().map_or(
                "",
                |_| "; a built-in event keeps only built-in fields unless `[log] ignore` lists it",
            );
            format!("`{}` has no field `{path}`, only {keys}{hint}", event.kind())
        })
    }
}

/// Follows a dotted path. A key may itself contain dots.
fn resolve<'a>(value: &'a Value, path: &str) -> Option<&'a Value> {
    let object = value.as_object()?;
    let child = |name: &str| {
        let similar = || object.iter().find(|(key, _)| same_name(key, name));
        object.get(name).or_else(|| Some(similar()?.1))
    };
    let nested = || {
        path.match_indices('.').find_map(|(dot, _)| resolve(child(&path[..dot])?, &path[dot + 1..]))
    };
    object.get(path).or_else(nested).or_else(|| child(path))
}
