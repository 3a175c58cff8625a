//! Invalid workloads: the offending field, and its line in a plan file.

use std::fmt;

use serde::de::DeserializeOwned;
use serde_json::Value;
use toml::de::{DeTable, DeValue};

/// The reason why a workload is invalid.
#[derive(Clone, PartialEq, Eq, Debug)]
#[doc(alias = "InvalidWorkload")]
pub struct Misfit {
    /// The path of the invalid field, such as `buyers[1]`, if a single field is the cause.
    pub field: Option<String>,
    /// The problem, and the accepted values.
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

/// Deserializes a workload.
pub(crate) fn read<W: DeserializeOwned>(data: &Value) -> Result<W, Misfit> {
    // Every run reads its workload, so the slower path tracking is used only after a failure.
    W::deserialize(data).map_err(|error| Misfit {
        field: refused_field(data, |data| W::deserialize(data).is_ok()),
        problem: error.to_string(),
    })
}

/// The path at which `accepts` fails. It is not generic, because path tracking is slow to compile for each type.
fn refused_field(
    data: &Value,
    accepts: fn(&mut dyn erased_serde::Deserializer<'_>) -> bool,
) -> Option<String> {
    let mut track = serde_path_to_error::Track::new();
    let tracked = serde_path_to_error::Deserializer::new(data, &mut track);
    accepts(&mut <dyn erased_serde::Deserializer<'_>>::erase(tracked));
    let path = track.path();
    path.iter().next().is_some().then(|| path.to_string())
}

/// Returns the line of `field` in a TOML document, or of the nearest enclosing table.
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
    fn an_error_names_the_invalid_field() {
        let error = read::<Vec<u32>>(&serde_json::json!([2, "three"])).unwrap_err();
        assert!(error.to_string().starts_with("`[1]`: invalid type"), "{error}");
    }

    #[test]
    fn an_error_points_to_the_fields_line_or_else_its_table() {
        let text = "a = 1\n[b.c]\nd = [\n  2,\n  3,\n]\n[[e]]\nf = 4\n[[e]]\nf = 5\n";
        for (field, line) in [("a", 1), ("b.c.d[1]", 5), ("e[1].f", 10), ("b.c.g", 2), ("g", 1)] {
            assert_eq!(line_of(text, field), Some(line), "{field}");
        }
        assert_eq!(line_of("a = ", "a"), None);
    }
}
