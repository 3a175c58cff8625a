//! Data that is no work: which field is wrong, and in which line of a file that stands.

use std::fmt;

use serde::de::DeserializeOwned;
use serde_json::Value;
use toml::de::{DeTable, DeValue};

/// What is wrong with data that was to be a work.
///
/// ```
/// # use holdover::search::quiet;
/// # use serde_json::json;
/// #[derive(Debug, serde::Deserialize)]
/// struct Shopping { buyers: Vec<u32> }
///
/// let misfit = quiet(json!({ "buyers": [2, "three"] })).of::<Shopping>().unwrap_err();
/// assert_eq!(misfit.field.as_deref(), Some("buyers[1]"));
/// assert!(misfit.to_string().starts_with("`buyers[1]`: invalid type"), "{misfit}");
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Misfit {
    /// Which field is wrong, from the outside in; `None` if that cannot be said of one.
    pub field: Option<String>,
    /// What is wrong with it, and what would be accepted.
    pub problem: String,
}

impl fmt::Display for Misfit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.field {
            Some(field) => write!(f, "`{field}`: {}", self.problem),
            None => f.write_str(&self.problem),
        }
    }
}

impl std::error::Error for Misfit {}

impl From<String> for Misfit {
    fn from(problem: String) -> Self {
        Self { field: None, problem }
    }
}

/// Reads a work out of its data.
pub(crate) fn read<W: DeserializeOwned>(data: &Value) -> Result<W, Misfit> {
    // Each run reads its work, so where it is wrong is looked for only if it is.
    W::deserialize(data).or_else(|_| serde_path_to_error::deserialize(data)).map_err(|error| {
        let is_of_field = error.path().iter().next().is_some();
        let field = is_of_field.then(|| error.path().to_string());
        Misfit { field, problem: error.into_inner().to_string() }
    })
}

/// In which line of a text a field stands, or else what is nearest around it.
pub(super) fn line_of(text: &str, field: &str) -> Option<usize> {
    let table = DeTable::parse(text).ok()?;
    let (mut start, mut value) = (0, &DeValue::Table(table.into_inner()));
    for name in field.split(['.', '[', ']']).filter(|name| !name.is_empty()) {
        let inner = match value {
            DeValue::Table(table) => table.get(name),
            DeValue::Array(items) => name.parse().ok().and_then(|place: usize| items.get(place)),
            _ => None,
        };
        let Some(inner) = inner else { break };
        (start, value) = (inner.span().start, inner.get_ref());
    }
    Some(1 + text[..start].matches('\n').count())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_is_found_in_its_line_and_one_that_is_missing_in_that_of_its_table() {
        let text = "a = 1\n[b.c]\nd = [\n  2,\n  3,\n]\n[[e]]\nf = 4\n[[e]]\nf = 5\n";
        for (field, line) in [("a", 1), ("b.c.d[1]", 5), ("e[1].f", 10), ("b.c.g", 2), ("g", 1)] {
            assert_eq!(line_of(text, field), Some(line), "{field}");
        }
        assert_eq!(line_of("a = ", "a"), None);
    }
}
