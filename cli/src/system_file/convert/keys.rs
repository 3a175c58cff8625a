//! A mapping whose keys are removed as they are converted, so that the rest can be listed.

use serde_json::Value;

use super::interpolation::Interpolator;
use super::yaml::Table;

/// A key that is not carried over, or only in part.
pub(super) struct Omission {
    pub(super) key: String,
    pub(super) reason: String,
}

#[derive(Default)]
pub(super) struct Keys {
    /// Ends with a dot, unless it is empty.
    path: String,
    table: Table,
}

impl Keys {
    pub(super) fn new(table: Table) -> Self {
        Self { path: String::new(), table }
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.table.keys().cloned().collect()
    }

    /// An error message, which never quotes the value.
    pub(super) fn expected(&self, key: &str, form: &str) -> String {
        format!("{}{key}: expected {form}", self.path)
    }

    pub(super) fn omission(&self, key: &str, reason: &str) -> Omission {
        Omission { key: format!("{}{key}", self.path), reason: reason.into() }
    }

    pub(super) fn take(&mut self, key: &str) -> Value {
        self.table.remove(key).unwrap_or_default()
    }

    pub(super) fn table(&mut self, key: &str) -> Result<Self, String> {
        let value = self.take(key);
        self.nested(key, value)
    }

    pub(super) fn nested(&self, key: &str, value: Value) -> Result<Self, String> {
        let table = match value {
            Value::Null => Table::new(),
            Value::Object(table) => table,
            _ => return Err(self.expected(key, "a mapping")),
        };
        Ok(Self { path: format!("{}{key}.", self.path), table })
    }

    /// Takes a name, a number or a path. Empty text counts as absent.
    pub(super) fn text(
        &mut self,
        key: &str,
        interpolator: &Interpolator,
    ) -> Result<Option<String>, String> {
        Ok(self.hidden_text(key)?.map(|text| interpolator.copy(&text)))
    }

    /// Like [`text`](Self::text), for a key that can have references.
    pub(super) fn hidden_text(&mut self, key: &str) -> Result<Option<String>, String> {
        match self.take(key) {
            Value::Null => Ok(None),
            Value::String(text) => Ok((!text.is_empty()).then_some(text)),
            _ => Err(self.expected(key, "a single value")),
        }
    }

    pub(super) fn flag(
        &mut self,
        key: &str,
        interpolator: &Interpolator,
    ) -> Result<Option<bool>, String> {
        match self.text(key, interpolator)?.map(|text| text.to_ascii_lowercase()).as_deref() {
            None => Ok(None),
            Some("true" | "yes" | "y" | "on") => Ok(Some(true)),
            Some("false" | "no" | "n" | "off") => Ok(Some(false)),
            Some(_) => Err(self.expected(key, "true or false")),
        }
    }

    /// Takes a list of names.
    pub(super) fn list(
        &mut self,
        key: &str,
        interpolator: &Interpolator,
    ) -> Result<Vec<String>, String> {
        let value = self.take(key);
        Ok(self.words(key, value)?.iter().map(|word| interpolator.copy(word)).collect())
    }

    pub(super) fn words(&self, key: &str, value: Value) -> Result<Vec<String>, String> {
        let words: Result<Option<_>, _> = serde_json::from_value(value);
        words
            .map(Option::unwrap_or_default)
            .map_err(|_| self.expected(key, "a list of single values"))
    }

    /// Lists the keys that were not taken, apart from extensions, which Compose ignores too.
    pub(super) fn rest(&self, reason: &str) -> Vec<Omission> {
        let keys = self.table.keys().filter(|key| !key.starts_with("x-"));
        keys.map(|key| self.omission(key, reason)).collect()
    }
}

pub(super) const NO_EQUIVALENT: &str = "no equivalent";
