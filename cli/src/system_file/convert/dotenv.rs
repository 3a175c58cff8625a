//! The variables of Compose's `.env` and `env_file`, whose values may refer to other variables.

use std::fs;
use std::path::{Path, PathBuf};

use super::super::env_file::{self, Assignment, Quoting};
use super::super::schema::{EnvFormat, Reference};
use super::interpolation::{Interpolator, Scope, Variable, split_name};
use super::location::shown;

/// Adds a file's variables to `variables`. References look in `outer` first. Without a format, the file
/// is read as Compose does. An error never quotes a value.
pub(super) fn read(
    (path, format): (&Path, Option<EnvFormat>),
    variables: &mut Scope,
    outer: &Scope,
    interpolator: &mut Interpolator,
) -> Result<(), String> {
    let text = crate::text_file::read(path)?;
    let file = shown(path);
    interpolator.charge(text.len())?;
    let quoting = match format {
        None | Some(EnvFormat::Dotenv | EnvFormat::Procfile) => Quoting::Compose,
        Some(EnvFormat::Raw) => Quoting::Raw,
        Some(EnvFormat::Node) => Quoting::Node,
    };
    for Assignment { line, name, value } in env_file::parse(&file, &text, quoting)? {
        let variable = if let Some(value) = value {
            let template =
                value.template(|after| format.is_none() || is_reference(after, variables));
            let value = interpolator.private_text(&template, (&file, &name), &[outer, variables]);
            let value = value.map_err(|problem| format!("{file}:{line}: {problem}"))?;
            let source = Reference {
                file: Some(file.clone()),
                name: name.clone(),
                format,
                ..Reference::default()
            };
            Some(Variable { name: name.clone(), value, source: Some(source) })
        } else {
            outer.get(&name).cloned()
        };
        variables.extend(variable.map(|variable| (name, variable)));
    }
    Ok(())
}

/// Whether the text after a `$` is meant as a reference. Libraries differ on a bare `$`, which keys and hashes contain.
fn is_reference(after: &str, earlier: &Scope) -> bool {
    let Some(inside) = after.strip_prefix('{') else {
        return earlier.contains_key(split_name(after).0);
    };
    let (name, rest) = split_name(inside);
    !name.is_empty()
        && ["}", ":-", "-", ":+"].iter().any(|next| rest.starts_with(next))
        && rest.contains('}')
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
    words(path).iter().any(|word| {
        ["example", "sample", "template", "dist", "default", "defaults"].contains(&word.as_str())
    })
}

fn words(path: &Path) -> Vec<String> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.split(['.', '-', '_']).filter(|word| !word.is_empty()).map(String::from).collect()
}
