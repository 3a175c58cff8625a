//! Idempotency keys, as Stripe's documentation and the IETF draft on `Idempotency-Key` describe them.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::body::{Format, Input};
use crate::error::DefinitionError;
use crate::message::{Response, is_header_name};
use crate::words;
use crate::write::{Fate, Role, Write};

/// The time that a write takes. Its key is in use meanwhile.
pub(crate) const WRITE_TIME: Duration = Duration::from_millis(5);

const KEEP: Duration = Duration::from_hours(24);

/// The place of an API's idempotency key, and the time for which the API remembers one.
#[derive(Clone, Debug)]
pub struct Idempotency {
    name: String,
    is_header: bool,
    keep: Duration,
    saves_errors: bool,
}

impl Idempotency {
    /// The key is in this header, such as `Idempotency-Key`.
    pub fn header(name: &str) -> Self {
        Self { name: name.into(), is_header: true, keep: KEEP, saves_errors: false }
    }

    /// The key is in this field of the body or query. It may be a dotted path.
    pub fn field(name: &str) -> Self {
        Self { name: name.into(), is_header: false, keep: KEEP, saves_errors: false }
    }

    /// Sets the time after its first use at which a key is forgotten. The default is 24 hours.
    #[must_use]
    pub fn keep(self, keep: Duration) -> Self {
        Self { keep, ..self }
    }

    /// Says whether the API saves a 500 of its own under the key, as Stripe does, so that no retry succeeds. A sweep
    /// then tries that fault. The default is `false`.
    #[must_use]
    pub fn saves_errors(self, saves_errors: bool) -> Self {
        Self { saves_errors, ..self }
    }

    #[doc(hidden)]
    pub fn has_saved_errors(&self) -> bool {
        self.saves_errors
    }

    /// Fails if no request could have the key.
    #[doc(hidden)]
    pub fn check(&self) -> Result<(), DefinitionError> {
        let problem = if self.is_header && !is_header_name(&self.name) {
            "expected the name of a header, such as \"Idempotency-Key\""
        } else if self.name.trim().is_empty() || self.name.contains('[') {
            "expected the name or dotted path of a field, such as \"client_token\""
        } else {
            return Ok(());
        };
        Err(DefinitionError(problem.into()))
    }

    /// Words such as "the header `Idempotency-Key`".
    #[doc(hidden)]
    pub fn place(&self) -> String {
        format!("the {} `{}`", if self.is_header { "header" } else { "field" }, self.name)
    }

    pub(crate) fn field_name(&self) -> Option<&str> {
        (!self.is_header).then_some(&self.name)
    }

    pub(crate) fn key(&self, input: &Input<'_>) -> Option<String> {
        let key = match self.field_name() {
            Some(field) => words::text(input.field(field)?),
            // The draft quotes the key, and Stripe does not.
            None => input.request.header(&self.name)?.trim_matches('"').into(),
        };
        (!key.is_empty()).then_some(key)
    }
}

struct Entry {
    first: Write,
    /// See [`Input::owner`].
    owner: Option<String>,
    at: Duration,
    response: Response,
}

/// The keys of all routes, by tenant. Each credential may use a key for an intent of its own.
#[derive(Default)]
pub(crate) struct Keys(BTreeMap<(BTreeMap<String, String>, String), Vec<Entry>>);

impl Keys {
    /// The outcome of a request whose key is known.
    pub(crate) fn recall(
        &self,
        settings: &Idempotency,
        input: &Input<'_>,
        write: &Write,
        now: Duration,
    ) -> Option<(Fate, Response)> {
        let entries = self.0.get(&(input.tenant(), write.key.clone()?))?;
        let has_intent = |Entry { first, .. }: &&Entry| {
            (&first.operation, &first.path) == (&write.operation, &write.path)
                && first.intended().eq(write.intended())
        };
        // A retry may come with a new credential of the same account.
        let owner = input.owner();
        let own = entries.iter().find(|entry| entry.owner == owner);
        let entry = own.or_else(|| entries.iter().rfind(has_intent))?;
        let is_same = has_intent(&entry);
        let Entry { first, at, response, .. } = entry;
        let age = now.saturating_sub(*at);
        Some(if age >= settings.keep {
            return None;
        } else if !is_same {
            // Stripe, which takes forms, responds with 400. The draft asks for 422.
            let status = if input.format == Format::Form { 400 } else { 422 };
            let message = "This idempotency key was first used with other parameters.";
            (Fate::KeyReused(first.serial), Response::error(status, "idempotency_error", message))
        } else if age < WRITE_TIME {
            let message = "The first request with this idempotency key is still running.";
            (Fate::Refused, Response::error(409, "idempotency_key_in_use", message))
        } else {
            let mut response = response.clone();
            response.set_header("Idempotent-Replayed", "true");
            (Fate::Replayed, response)
        })
    }

    /// The role of the latest request with a write's key and operation.
    pub(crate) fn role(&self, input: &Input<'_>, write: &Write) -> Option<Role> {
        let entries = self.0.get(&(input.tenant(), write.key.clone()?))?;
        let entry = entries.iter().rfind(|entry| entry.first.operation == write.operation)?;
        Some(entry.first.role)
    }

    pub(crate) fn save(
        &mut self,
        input: &Input<'_>,
        write: &Write,
        at: Duration,
        response: &Response,
    ) {
        if let Some(key) = &write.key {
            let owner = input.owner();
            let entries = self.0.entry((input.tenant(), key.clone())).or_default();
            entries.retain(|entry| entry.owner != owner);
            entries.push(Entry { first: write.clone(), owner, at, response: response.clone() });
        }
    }
}
