//! The changes of one request or task, which take effect together or not at all.
//!
//! The objects that one request makes share its number, and so do those that follow from them: the session
//! `cs_test_Sim7` is paid by `pi_Sim7` with `ch_Sim7`. So a refund names the request that it takes back, whichever
//! id it uses, and no id depends on the time at which a buyer pays.

use std::time::Duration;

use serde_json::{Map, Value, json};

use super::catalog::{Catalog, Kind};
use super::ledger::{Ledger, Task};
use super::parameters::{self, text};
use super::refusal::{Refusable, Refusal};
use crate::now::Now;
use crate::route::Route;
use crate::store::{self, Store};
use crate::{body, template, words};

/// Carries out an endpoint or a task with these parameters, and returns the object of its response.
pub(super) type Hook = fn(&mut Work<'_>, &Value) -> Refusable;

pub(super) struct Work<'a> {
    pub(super) catalog: &'static Catalog,
    pub(super) ledger: &'a mut Ledger,
    /// It issues the numbers.
    pub(super) store: &'a mut Store,
    pub(super) routes: &'a [Route],
    pub(super) now: Now,
    pub(super) account: String,
    /// The id in the path, or that of a task's object.
    pub(super) target: String,
    /// The field `request` of its events.
    pub(super) request: Value,
    pub(super) progress: Progress,
}

/// What a piece of work has done so far.
#[derive(Default)]
pub(super) struct Progress {
    /// The number in the ids of its new objects.
    pub(super) number: Option<u32>,
    /// Whether it has moved money, or has committed a customer to pay.
    pub(super) is_effect: bool,
    /// Whether it has taken back all of such an effect.
    pub(super) reverses: bool,
    /// Whether a buyer may pay on its object's page.
    pub(super) invites_payment: bool,
    /// The id of an event whose delivery its response waits for.
    pub(super) awaited_event: Option<String>,
    /// A setting that would have changed its result, but that only a hook can tell from a harmless one.
    pub(super) ignored: Option<&'static str>,
    pub(super) events: Vec<Value>,
    tasks: Vec<Task>,
    /// The former state of each object that it has changed.
    undo: Vec<(String, Option<Value>)>,
}

/// The letters keep a row's id from looking like an amount, so the rules know that it is generated.
pub(super) fn id_of(prefix: &str, number: u32) -> String {
    format!("{prefix}_Sim{number}")
}

impl Work<'_> {
    pub(super) fn kind(&self, name: &str) -> &'static Kind {
        &self.catalog.kinds[name]
    }

    pub(super) fn version(&self) -> &str {
        self.ledger.version.as_ref().unwrap_or(&self.catalog.version)
    }

    /// The object that a field names, or null.
    pub(super) fn get(&self, id: &Value) -> Value {
        self.ledger.get(&self.account, text(id)).cloned().unwrap_or_default()
    }

    /// The objects of a kind whose `field` has this value, newest first.
    pub(super) fn having(&self, kind: &str, field: &str, value: &Value) -> Vec<Value> {
        let all = self.ledger.all(&self.account, kind).into_iter();
        all.filter(|object| object[field] == *value).cloned().collect()
    }

    /// The object that a parameter names.
    pub(super) fn find(&mut self, kind: &str, id: &Value) -> Refusable {
        let object = self.get(id);
        if id.is_null() {
            Err(Refusal::missing_parameter(kind))
        } else if object["object"] == kind && object["deleted"] != true {
            Ok(object)
        } else if object.is_null() && self.catalog.kind_of(text(id)) == Some(kind) {
            self.presume(kind, text(id)).ok_or_else(|| Refusal::no_such(kind, text(id)))
        } else {
            Err(Refusal::no_such(kind, text(id)))
        }
    }

    /// The object that the path names.
    pub(super) fn find_target(&mut self, kind: &str) -> Refusable {
        let found = self.find(kind, &self.target.clone().into());
        found.map_err(|refusal| Refusal { status: 404, ..refusal })
    }

    /// Makes an object that the application's configuration names. A route that shows it supplies its fields.
    pub(super) fn presume(&mut self, name: &str, id: &str) -> Option<Value> {
        let kind = self.kind(name);
        let suffix = id.split_once('_').map_or(id, |(_, suffix)| suffix);
        let mut fields = template::render(kind.presumed.as_ref()?, &json!({ "id": suffix }));
        let segments: Vec<_> = body::segments(&kind.path).chain([id]).map(String::from).collect();
        if let Some(route) = self.routes.iter().find(|route| route.shows(&segments)) {
            let path = route.pattern.matches(&segments);
            let variables = json!({ "id": id, "now": self.now.unix_s, "path": path });
            let shown = template::render(route.response.as_ref()?, &variables);
            if shown.is_object() {
                store::merge(&mut fields, &shown);
            }
        }
        store::merge(&mut fields, &json!({ "id": id, "object": name, "_is_presumed": true }));
        Some(self.create_as(name, id, &fields))
    }

    /// Gives the new objects the number of an earlier one.
    pub(super) fn continue_from(&mut self, object: &Value) {
        self.progress.number = words::numbers(text(&object["id"])).next();
    }

    pub(super) fn new_id(&mut self, kind: &str) -> String {
        let number = *self.progress.number.get_or_insert_with(|| self.store.issue());
        let first = id_of(&self.kind(kind).prefix, number);
        let mut id = first.clone();
        let mut count = 1;
        while self.ledger.get(&self.account, &id).is_some() {
            count += 1;
            id = format!("{first}x{count}");
        }
        id
    }

    /// An object that is not stored.
    pub(super) fn blank(&self, name: &str, id: &str, fields: &Value) -> Value {
        let kind = self.kind(name);
        let mut defaults = kind.defaults.clone();
        defaults.extend(kind.nulls.split_whitespace().map(|name| (name.into(), Value::Null)));
        defaults.extend([("id".into(), "${id}".into()), ("object".into(), name.into())]);
        let variables = json!({ "id": id, "now": self.now.unix_s });
        let mut object = template::render(&defaults.into(), &variables);
        apply(kind, &mut object, fields);
        add_nulls(kind, &mut object);
        object
    }

    pub(super) fn create(&mut self, kind: &str, fields: &Value) -> Value {
        let id = self.new_id(kind);
        self.create_as(kind, &id, fields)
    }

    pub(super) fn create_as(&mut self, kind: &str, id: &str, fields: &Value) -> Value {
        let mut object = self.blank(kind, id, fields);
        self.ledger.made += 1;
        object["_order"] = self.ledger.made.into();
        self.put(&object);
        object
    }

    /// The fields that a new object takes from its request.
    pub(super) fn initial_fields(&self, name: &str, parameters: &Value) -> Refusable {
        let kind = self.kind(name);
        parameters::require(parameters, &kind.requires)?;
        let names = format!("{} {}", kind.accepts, kind.fixed);
        parameters::accepted(&self.catalog.types, parameters, &names)
    }

    /// The fields that an update takes from its request.
    pub(super) fn changed_fields(&self, kind: &str, parameters: &Value) -> Refusable {
        parameters::accepted(&self.catalog.types, parameters, &self.kind(kind).accepts)
    }

    pub(super) fn put(&mut self, object: &Value) {
        let id = text(&object["id"]);
        let former = self.ledger.set(&self.account, id, Some(object.clone()));
        self.progress.undo.push((id.into(), former));
    }

    /// Sets fields in the current state of an object, and returns that.
    pub(super) fn change(&mut self, object: &Value, fields: &Value) -> Value {
        let mut current = self.get(&object["id"]);
        if let Some(kind) = self.catalog.kinds.get(text(&current["object"])) {
            apply(kind, &mut current, fields);
            add_nulls(kind, &mut current);
            self.put(&current);
        }
        current
    }

    /// Changes an object, and emits an event with its new state.
    pub(super) fn announce(&mut self, event: &str, object: &Value, fields: &Value) -> Value {
        let changed = self.change(object, fields);
        self.emit(event, &changed);
        changed
    }

    /// Changes an object, and emits its event `updated`.
    pub(super) fn update(&mut self, object: &Value, fields: &Value) -> Value {
        let before = self.get(&object["id"]);
        self.change(object, fields);
        self.emit_update(&before)
    }

    /// Emits an object's event `updated`, if its kind has events. Returns its current state.
    pub(super) fn emit_update(&mut self, before: &Value) -> Value {
        let kind = self.catalog.kinds.get(text(&before["object"]));
        if let Some(kind) = kind.filter(|kind| !kind.events.is_empty()) {
            self.emit_change(&format!("{}.updated", kind.events), before);
        }
        self.get(&before["id"])
    }

    /// Emits an event with the former values of an object's fields, unless it is still as `before`.
    pub(super) fn emit_change(&mut self, event: &str, before: &Value) {
        let view = self.catalog.view(&self.get(&before["id"]));
        let previous = differences(&self.catalog.view(before), &view);
        if !previous.is_empty() {
            self.emit_data(event, &json!({ "object": view, "previous_attributes": previous }));
        }
    }

    pub(super) fn emit(&mut self, event: &str, object: &Value) {
        self.emit_data(event, &json!({ "object": self.catalog.view(object) }));
    }

    fn emit_data(&mut self, event: &str, data: &Value) {
        debug_assert!(words::is_among(event, &self.catalog.event_types), "{event} is not listed");
        let id = id_of(&self.kind("event").prefix, self.store.transient().number);
        let mut fields = json!({
            "type": event, "data": data, "request": self.request, "api_version": self.version(),
        });
        if !self.account.is_empty() {
            fields["account"] = self.account.clone().into();
        }
        let event = self.create_as("event", &id, &fields);
        self.progress.events.push(self.catalog.view(&event));
    }

    /// Calls a hook for an object later.
    pub(super) fn schedule(&mut self, hook: &'static str, object: &Value, delay: Duration) {
        self.progress.tasks.push(Task {
            due: self.now.since_start + delay,
            hook,
            account: self.account.clone(),
            id: text(&object["id"]).into(),
            waited: None,
        });
    }

    /// Calls a hook later, for a person who must have learned the object's id.
    pub(super) fn invite(&mut self, hook: &'static str, object: &Value, delay: Duration) {
        self.schedule(hook, object, delay);
        if let Some(task) = self.progress.tasks.last_mut() {
            task.waited = Some(Duration::ZERO);
        }
    }

    /// Makes the changes final, or undoes them.
    pub(super) fn finish(mut self, is_kept: bool) -> Progress {
        let undo = std::mem::take(&mut self.progress.undo);
        if !is_kept {
            for (id, former) in undo.into_iter().rev() {
                self.ledger.set(&self.account, &id, former);
            }
            return Progress::default();
        }
        let lag = Duration::from_secs(self.catalog.search_lag_s);
        let ids: std::collections::BTreeSet<_> = undo.into_iter().map(|(id, _)| id).collect();
        for id in ids {
            let object = self.ledger.get(&self.account, &id);
            let kind = object.and_then(|object| self.catalog.kinds.get(text(&object["object"])));
            if kind.is_some_and(|kind| words::is_among("search", &kind.verbs)) {
                self.ledger.index(&self.account, &id, self.now.since_start, lag);
            }
        }
        self.ledger.tasks.append(&mut self.progress.tasks);
        self.progress
    }
}

/// Merges fields into an object. Null removes a key of its metadata, and returns a field to its default.
fn apply(kind: &Kind, object: &mut Value, fields: &Value) {
    for (name, field) in words::children(fields) {
        match kind.defaults.get(&name) {
            Some(default) if field.is_null() && template::placeholders(default).is_empty() => {
                object[&name] = default.clone();
            }
            _ => store::merge(&mut object[&name], field),
        }
    }
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.retain(|_, value| !value.is_null());
    }
}

/// The former values of the fields that have changed.
fn differences(before: &Value, after: &Value) -> Map<String, Value> {
    let mut previous = Map::new();
    for (name, _) in words::children(before).chain(words::children(after)) {
        let old = &before[&name];
        let new = &after[&name];
        if old != new {
            let is_nested = old.is_object() && new.is_object();
            previous
                .insert(name, if is_nested { differences(old, new).into() } else { old.clone() });
        }
    }
    previous
}

/// Adds the fields that an SDK expects in each nested object that is present.
fn add_nulls(kind: &Kind, object: &mut Value) {
    for path in kind.nested_nulls.split_whitespace() {
        let mut keys = path.split('.');
        let name = keys.next_back().unwrap_or(path);
        if let Some(Value::Object(parent)) =
            keys.try_fold(&mut *object, |parent, key| parent.get_mut(key))
        {
            parent.entry(name).or_insert(Value::Null);
        }
    }
}
