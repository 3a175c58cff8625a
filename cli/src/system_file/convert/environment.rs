//! Converts a service's variables and commands, and keeps their credentials as references.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use serde_json::Value;

use super::super::env_file;
use super::dotenv;
use super::interpolation::{Interpolator, Part, Scope, Variable};
use super::keys::{Keys, NO_EQUIVALENT, Omission};
use super::location::shown;
use super::long_syntax::one_or_many;

/// A service's variables, with placeholders for credentials.
#[derive(Clone, Default)]
pub(super) struct Environment {
    pub(super) values: BTreeMap<String, String>,
    pub(super) files: Vec<PathBuf>,
    /// The variables whose values no file of the project states.
    pub(super) guessed: BTreeSet<String>,
}

/// The keys of a host that hold variables or can refer to them.
#[derive(Default)]
pub(super) struct References {
    pub(super) env: BTreeMap<String, String>,
    pub(super) env_file: Option<PathBuf>,
    pub(super) secrets: BTreeSet<String>,
    pub(super) expand: bool,
}

impl Environment {
    pub(super) fn of(
        service: &mut Keys,
        scope: &Scope,
        interpolator: &mut Interpolator,
        omissions: &mut Vec<Omission>,
    ) -> Result<Self, String> {
        let (mut own, mut outer) = (BTreeMap::new(), scope.clone());
        let mut table = service.table("environment")?;
        for name in table.names() {
            let value = match table.take(&name) {
                _ if name.is_empty() || name.contains('=') => {
                    return Err(
                        service.expected("environment", "a name without `=` for each variable")
                    );
                }
                Value::Null => scope.get(&name).map(|variable| interpolator.value(variable)),
                Value::String(text) => Some(text),
                _ => return Err(table.expected(&name, "a single value")),
            };
            if let Some(value) = value.clone() {
                outer.entry(name.clone()).or_insert(Variable {
                    name: name.clone(),
                    value,
                    file: None,
                });
            } else {
                interpolator.unset.insert(name.clone());
            }
            own.insert(name, value);
        }
        let (mut of_files, mut files) = (Scope::new(), Vec::new());
        for entry in one_or_many(service.take("env_file")) {
            let mut entry = service.nested("env_file", entry)?;
            let path = entry.text("path", interpolator)?.map(PathBuf::from);
            let path = path.ok_or_else(|| entry.expected("path", "a path"))?;
            let is_raw = entry.text("format", interpolator)?.is_some_and(|format| format == "raw");
            let path = dotenv::locate(path, interpolator);
            let is_optional = entry.flag("required", interpolator)? == Some(false)
                || interpolator.is_for_checkout;
            if is_optional && !path.exists() {
                omissions.push(
                    service.omission("env_file", &format!("{} does not exist", shown(&path))),
                );
                continue;
            }
            dotenv::read((&path, is_raw), &mut of_files, &outer, interpolator)
                .map_err(|error| format!("{}: {error}", service.omission("env_file", "").key))?;
            omissions.extend(entry.rest(NO_EQUIVALENT));
            files.push(path);
        }
        let inherited = of_files.values().filter(|variable| !own.contains_key(&variable.name));
        let mut values: BTreeMap<_, _> = inherited
            .map(|variable| (variable.name.clone(), interpolator.value(variable)))
            .collect();
        values.extend(own.into_iter().filter_map(|(name, value)| Some((name, value?))));
        Ok(Self { values, files, guessed: BTreeSet::new() })
    }

    /// Rewrites `words` for the system file. `exports` collects the secrets that the shell must provide.
    pub(super) fn refer(
        &self,
        words: Vec<&mut String>,
        interpolator: &Interpolator,
        exports: &mut Scope,
    ) -> Result<References, String> {
        let (env_file, in_file) = self.best_file(interpolator).unzip();
        let in_file = in_file.unwrap_or_default();
        let mut host = References { env_file, ..References::default() };
        let mut name_of = |secret: &Variable| {
            let is_own = |value: &String| matches!(interpolator.parts(value)[..], [Part::Secret(own)] if own == secret);
            let stem = secret.name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_");
            let (mut name, mut number) = (stem.clone(), 1);
            // The name must not have another value on this host, or in the shell.
            while !self.values.get(&name).is_none_or(is_own)
                || in_file
                    .get(&name)
                    .or(exports.get(&name).map(|known| &known.value))
                    .is_some_and(|value| *value != secret.value)
            {
                number += 1;
                name = format!("{stem}_{number}");
            }
            if !in_file.contains_key(&name) {
                exports.insert(name.clone(), secret.clone());
            }
            host.secrets.insert(name.clone());
            name
        };
        let mut env = self.values.clone();
        env.retain(|name, value| match interpolator.parts(value)[..] {
            [Part::Secret(secret)] if secret.name == *name => name_of(secret) != *name,
            _ => in_file.get(name) != Some(value) || value.contains("${"),
        });
        let mut texts: Vec<_> = env.values_mut().collect();
        texts.extend(words);
        let expand = texts.iter().any(|text| interpolator.has_secret(text));
        for text in texts.into_iter().filter(|_| expand) {
            let mut template = String::new();
            for part in interpolator.parts(text) {
                match part {
                    Part::Text(text) => template.push_str(&text.replace("${", "$${")),
                    Part::Secret(secret) if template.ends_with('$') => {
                        let name = &secret.name;
                        return Err(format!(
                            "a system file cannot have a `$` just before the secret {name}"
                        ));
                    }
                    Part::Secret(secret) => template.extend(["${", &name_of(secret), "}"]),
                }
            }
            *text = template;
        }
        Ok(References { env, expand, ..host })
    }

    /// A host has one `env-file`. This picks the file that gives the most variables their final value,
    /// secrets first; `env` corrects the others.
    fn best_file(
        &self,
        interpolator: &Interpolator,
    ) -> Option<(PathBuf, BTreeMap<String, String>)> {
        let read =
            self.files.iter().filter_map(|path| Some((path.clone(), env_file::read(path).ok()?)));
        let usable =
            read.filter(|(_, file)| file.keys().all(|name| self.values.contains_key(name)));
        usable.max_by_key(|(_, file)| {
            let right = file
                .iter()
                .filter(|(name, value)| interpolator.reveal(&self.values[*name]) == **value);
            (
                right.clone().filter(|(name, value)| self.values[*name] != **value).count(),
                right.count(),
            )
        })
    }
}
