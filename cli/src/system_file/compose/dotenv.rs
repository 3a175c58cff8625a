//! The variables of Compose's `.env` and `env_file`, whose values may refer to other variables.

use std::path::Path;

use super::super::env_file::{self, Assignment};
use super::interpolation::{Interpolator, Scope, Variable};
use super::location::shown;

/// Adds a file's variables to `variables`. References look in `outer` first. With `is_raw`, quotes
/// and `$` have no meaning. An error never quotes a value.
pub(super) fn read(
    (path, is_raw): (&Path, bool),
    variables: &mut Scope,
    outer: &Scope,
    interpolator: &mut Interpolator,
) -> Result<(), String> {
    let text = crate::text_file::read(path)?;
    let file = shown(path);
    interpolator.charge(text.len())?;
    for Assignment { line, name, value } in env_file::parse(&file, &text, is_raw)? {
        let variable = if let Some(value) = value {
            let value = interpolator.text(&value.template, &name, &[outer, variables]);
            let value = value.map_err(|problem| format!("{file}:{line}: {problem}"))?;
            Some(Variable { name: name.clone(), value, file: Some(file.clone()) })
        } else {
            outer.get(&name).cloned()
        };
        variables.extend(variable.map(|variable| (name, variable)));
    }
    Ok(())
}
