//! The variables of a host's `env-file`.

use std::collections::BTreeMap;
use std::path::Path;

pub(super) use holdover_harness::system::env_file::{
    Assignment, Quoting, Value, is_end_of_key, parse,
};

/// Reads an `env-file`, in which `$` has no meaning. A name alone passes on holdover's own variable, if it is set.
pub(super) fn read(path: &Path) -> Result<BTreeMap<String, String>, String> {
    let text = crate::text_file::read(path)?;
    let variable = |Assignment { name, value, .. }| {
        let text = value.map(Value::into_text).or_else(|| std::env::var(&name).ok())?;
        Some((name, text))
    };
    Ok(parse(&path.display().to_string(), &text, Quoting::Compose)?
        .into_iter()
        .filter_map(variable)
        .collect())
}
