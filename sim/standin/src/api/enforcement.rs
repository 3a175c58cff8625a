//! Checks the fence, the version and the unique fields of a route, and keeps their state.

use serde_json::{Value, json};

use super::Api;
use super::call::Call;
use crate::operation::Action;
use crate::precondition::Unmet;
use crate::store::{self, Object};
use crate::words;
use crate::write::{Fate, Write};

impl Api {
    pub(super) fn unmet_fence(&self, call: &Call<'_>, write: &Write) -> Option<Unmet> {
        let fence = call.route?.fence.as_ref()?;
        let Some(epoch) = &write.preconditions.epoch else {
            return Some(Unmet::Missing(fence.field.clone()));
        };
        let Some(resource) = &write.preconditions.fenced else {
            return Some(Unmet::Unnamed(fence.by.clone()?));
        };
        let highest = *self.epochs.get(resource)?;
        (epoch.value < highest).then_some(Unmet::Fence(highest))
    }

    /// A successor's write advances the fence even if its idempotency key has been used.
    pub(super) fn advance_fence(&mut self, write: &Write) {
        if matches!(write.fate, Fate::Landed | Fate::Replayed)
            && let Some(resource) = &write.preconditions.fenced
            && let Some(epoch) = &write.preconditions.epoch
        {
            self.epochs.insert(resource.clone(), epoch.value);
        }
    }

    fn existing(&self, call: &Call<'_>) -> Option<&Object> {
        self.store.get(call.path.as_ref()?).filter(|object| !object.is_deleted)
    }

    pub(super) fn unmet_version(&self, call: &Call<'_>, write: &Write) -> Option<Unmet> {
        let version = call.route?.version.as_ref()?;
        let existing = self.existing(call);
        let Some(sent) = &write.preconditions.version else {
            // The client of a new object has no current version to send.
            let is_first = existing.is_none() && version.lead == 0;
            return (!is_first).then(|| Unmet::Missing(version.field.clone()));
        };
        let field = existing.and_then(|object| words::lookup(&object.fields, &version.field));
        let stored = match field.and_then(|value| words::text(value).parse::<i128>().ok()) {
            Some(stored) => stored,
            None if self.may_have_shown(call) => return None,
            None => 0,
        };
        (sent.value.checked_sub(stored) != Some(version.lead)).then_some(Unmet::Version(stored))
    }

    /// Whether a route or the description gives an object that was never written a version of its own.
    pub(super) fn may_have_shown(&self, call: &Call<'_>) -> bool {
        self.definition.description.is_some()
            || self.definition.routes.iter().any(|route| route.shows(&call.input.segments))
    }

    pub(super) fn unmet_uniqueness(&self, call: &Call<'_>) -> Option<Unmet> {
        let fields = &call.route?.unique;
        if fields.is_empty() || call.operation.action == Action::Delete {
            return None;
        }
        let own = self.existing(call);
        let value_in = |object: &Value, field: &str| {
            words::lookup(object, field).filter(|value| !value.is_null()).map(words::text)
        };
        let value = |field: &String| {
            let kept = own.filter(|_| call.operation.action != Action::Replace);
            value_in(&call.arguments, field).or_else(|| value_in(&kept?.fields, field))
        };
        let values: Vec<_> = fields.iter().map(value).collect::<Option<_>>()?;
        let collection = match &call.path {
            Some(path) => path.rsplit_once('/')?.0.to_owned(),
            None => self.store.path(&call.input.segments),
        };
        let is_taken = self.store.below(&collection, false).any(|other| {
            let mut pairs = fields.iter().zip(&values);
            !other.is_deleted
                && own.is_none_or(|own| own.number != other.number)
                && pairs
                    .all(|(field, value)| value_in(&other.fields, field).as_ref() == Some(value))
        });
        is_taken.then(|| Unmet::Unique(fields.clone()))
    }

    /// The version field of an object after a write, if a route checks one.
    pub(super) fn next_version(&self, call: &Call<'_>, write: &Write) -> Option<Value> {
        if let Some(version) = call.route.and_then(|route| route.version.as_ref()) {
            let sent = write.preconditions.version.as_ref().map_or(0, |sent| sent.value);
            return nested(&version.field, sent.saturating_add(1 - version.lead));
        }
        if call.operation.action != Action::Create {
            return None;
        }
        // A client reads the version of a new object before it updates that.
        let member = [&call.input.segments[..], &["0".to_owned()]].concat();
        let mut updates = self.definition.routes.iter().filter(|one| one.pattern.is_match(&member));
        let field = &updates.find_map(|route| route.version.as_ref())?.field;
        if words::lookup(&call.arguments, field).is_some() { None } else { nested(field, 1) }
    }
}

fn nested(field: &str, version: i128) -> Option<Value> {
    let leaf = json!(i64::try_from(version).ok()?);
    Some(field.rsplit('.').fold(leaf, |inner, key| json!({ key: inner })))
}

/// Stores a version, so that a `GET` route shows it too.
pub(super) fn store_version(object: &mut Object, version: Option<&Value>) {
    if let Some(version) = version {
        store::merge(&mut object.fields, version);
        store::merge(&mut object.updates, version);
        object.upload = None;
    }
}
