//! The variables of Compose's `.env` and `env_file`, whose values may refer to other variables.

use std::fs;
use std::path::{Path, PathBuf};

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

/// Returns the file to read for one that Compose names.
pub(super) fn locate(path: PathBuf, interpolator: &Interpolator) -> PathBuf {
    if interpolator.is_for_checkout { or_example(path) } else { path }
}

/// Returns the example beside a missing file, such as `.env.example` or `env-sample` for `.env`.
pub(super) fn or_example(path: PathBuf) -> PathBuf {
    let Some(directory) = path.parent() else { return path };
    if path.is_file() {
        return path;
    }
    let wanted = words(&path);
    let entries = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    let examples = entries.filter(|other| {
        is_example(other)
            && other.is_file()
            && wanted.iter().all(|word| words(other).contains(word))
    });
    // Of several variants, one with an SQL database can have its rows compared.
    let has_sql = |path: &Path| {
        crate::text_file::read(path)
            .is_ok_and(|text| text.contains("postgres") || text.contains("mysql"))
    };
    let readable = examples.filter(|example| env_file::read(example).is_ok());
    readable
        .min_by_key(|example| (words(example).len(), !has_sql(example), example.clone()))
        .unwrap_or(path)
}

pub(super) fn is_example(path: &Path) -> bool {
    words(path)
        .iter()
        .any(|word| ["example", "sample", "template", "dist"].contains(&word.as_str()))
}

fn words(path: &Path) -> Vec<String> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.split(['.', '-', '_']).filter(|word| !word.is_empty()).map(String::from).collect()
}
