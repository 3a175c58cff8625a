//! Converts a service's variables and commands, and keeps their secrets as references.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::super::env_file;
use super::super::schema::{EnvFormat, Reference};
use super::dotenv;
use super::interpolation::{Interpolator, Part, Scope, Variable};
use super::keys::{Keys, NO_EQUIVALENT, Omission};
use super::location::{relative, shown};
use super::long_syntax::one_or_many;
use super::reference::ReferenceReader;

/// A service's variables, with placeholders for secrets.
#[derive(Clone, Default)]
pub(super) struct Environment {
    pub(super) values: BTreeMap<String, String>,
    pub(super) files: Vec<PathBuf>,
    /// The variables whose values no file of the project states.
    pub(super) guessed: BTreeSet<String>,
    /// Those of its Dockerfile, which apply unless another file has a value.
    pub(super) defaults: BTreeMap<String, String>,
    /// The directories that come first in `PATH`.
    pub(super) search_path: Vec<String>,
}

/// The keys of a host that hold variables or can refer to them.
#[derive(Default)]
pub(super) struct References {
    pub(super) env: BTreeMap<String, String>,
    pub(super) env_files: Vec<String>,
    pub(super) env_from: BTreeMap<String, Reference>,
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
                    source: None,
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
            dotenv::read(
                (&path, is_raw.then_some(EnvFormat::Raw)),
                &mut of_files,
                &outer,
                interpolator,
            )
            .map_err(|error| format!("{}: {error}", service.omission("env_file", "").key))?;
            omissions.extend(entry.rest(NO_EQUIVALENT));
            files.push(path);
        }
        of_files.retain(|name, variable| !env_file::is_end_of_key(name, &variable.value));
        let inherited = of_files.values().filter(|variable| !own.contains_key(&variable.name));
        let mut values: BTreeMap<_, _> = inherited
            .map(|variable| (variable.name.clone(), interpolator.value(variable)))
            .collect();
        values.extend(own.into_iter().filter_map(|(name, value)| Some((name, value?))));
        Ok(Self { values, files, ..Self::default() })
    }

    /// Rewrites `words` for a system file in `directory`. `exports` collects the variables that the shell must provide.
    pub(super) fn refer(
        &self,
        words: Vec<&mut String>,
        directory: &Path,
        interpolator: &Interpolator,
        exports: &mut Scope,
    ) -> Result<References, String> {
        let mut host = References::default();
        let mut in_files = BTreeMap::new();
        for path in &self.files {
            // The variables of any other file are referred to one by one.
            if let Ok(file) = env_file::read(path)
                && file.keys().all(|name| self.values.contains_key(name))
            {
                in_files.extend(file);
                host.env_files.push(relative(path, directory));
            }
        }
        let reader = ReferenceReader::new(directory, in_files.iter());
        let mut referrer = Referrer {
            values: &self.values,
            in_files,
            directory,
            reader,
            interpolator,
            exports,
            host,
        };
        let mut env = self.values.clone();
        env.retain(|name, value| !referrer.provide(name, value));
        let mut texts: Vec<_> = env.values_mut().collect();
        texts.extend(words);
        let expand =
            !self.search_path.is_empty() || texts.iter().any(|text| interpolator.has_secret(text));
        if expand {
            for text in texts {
                *text = referrer.template(text)?;
            }
        }
        if !self.search_path.is_empty() {
            let path = env.entry("PATH".into()).or_insert("${PATH}".into());
            *path = format!("{}:{path}", self.search_path.join(":"));
        }
        Ok(References { env, expand, ..referrer.host })
    }
}

/// Finds a source for each secret of one host: an `env-file`, then `env-from`, then the shell.
struct Referrer<'a> {
    values: &'a BTreeMap<String, String>,
    /// What the host gets from `env-file`.
    in_files: BTreeMap<String, String>,
    directory: &'a Path,
    reader: ReferenceReader<'a>,
    interpolator: &'a Interpolator,
    exports: &'a mut Scope,
    host: References,
}

impl Referrer<'_> {
    /// Tries to give the host a variable without `env`.
    fn provide(&mut self, name: &str, text: &str) -> bool {
        let interpolator = self.interpolator;
        let value = interpolator.reveal(text);
        // `expand` would change a `${` in an env-file.
        let is_in_file = self.in_files.get(name) == Some(&value) && !value.contains("${");
        let Some(secret) = interpolator.only_secret(text) else {
            return is_in_file && !interpolator.has_secret(text);
        };
        if !is_in_file {
            let Some(reference) = self.reference(secret) else {
                return secret.name == name && self.export(secret) == name;
            };
            self.host.env_from.insert(name.into(), reference);
        }
        true
    }

    /// Returns a reference only if following it gives the same value.
    fn reference(&mut self, secret: &Variable) -> Option<Reference> {
        let source = secret.source.clone()?;
        let Some(file) = &source.file else {
            let value = std::env::var(&source.name).ok()?;
            self.exports.insert(source.name.clone(), Variable::of_shell(&source.name, &value));
            return Some(source);
        };
        let file = Some(relative(&std::path::absolute(file).ok()?, self.directory));
        let reference = Reference { file, ..source };
        (self.reader.value(&reference).ok()? == secret.value).then_some(reference)
    }

    fn is_own(&self, name: &str, secret: &Variable) -> bool {
        self.values
            .get(name)
            .is_some_and(|text| self.interpolator.only_secret(text) == Some(secret))
    }

    fn export(&mut self, secret: &Variable) -> String {
        // The name must not have another value on this host, or in the shell.
        let name = free_name(&secret.name, |name| {
            let known =
                self.in_files.get(name).or(self.exports.get(name).map(|known| &known.value));
            (self.is_own(name, secret) || !self.values.contains_key(name))
                && known.is_none_or(|value| *value == secret.value)
        });
        if !self.in_files.contains_key(&name) {
            self.exports.insert(name.clone(), secret.clone());
        }
        self.host.secrets.insert(name.clone());
        name
    }

    /// The variable that stands for a secret within a longer text.
    fn name_of(&mut self, secret: &Variable) -> String {
        let Some(reference) = self.reference(secret) else { return self.export(secret) };
        if self.is_own(&secret.name, secret) && identifier(&secret.name) == secret.name {
            return secret.name.clone();
        }
        // The program sees this variable too, and must not take a database's `PORT` for its own.
        let name = free_name(&format!("REF_{}", secret.name.to_ascii_uppercase()), |name| {
            !self.values.contains_key(name)
                && self.host.env_from.get(name).is_none_or(|known| *known == reference)
        });
        self.host.env_from.insert(name.clone(), reference);
        name
    }

    fn template(&mut self, text: &str) -> Result<String, String> {
        let mut template = String::new();
        for part in self.interpolator.parts(text) {
            match part {
                Part::Text(text) => template.push_str(&text.replace("${", "$${")),
                Part::Secret(Variable { name, .. }) if template.ends_with('$') => {
                    return Err(format!(
                        "a system file cannot have a `$` just before a reference to {name}"
                    ));
                }
                Part::Secret(secret) => template.extend(["${", &self.name_of(secret), "}"]),
            }
        }
        Ok(template)
    }
}

pub(super) fn identifier(name: &str) -> String {
    name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_")
}

fn free_name(wanted: &str, is_free: impl Fn(&str) -> bool) -> String {
    let stem = identifier(wanted);
    let mut name = stem.clone();
    let mut number = 1;
    while !is_free(&name) {
        number += 1;
        name = format!("{stem}_{number}");
    }
    name
}
