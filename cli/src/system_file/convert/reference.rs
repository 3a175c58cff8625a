//! Reads the values of `env-from`, with the converter's own readers.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::super::schema::{EnvFormat, Reference};
use super::interpolation::{self, Interpolator, Scope, Variable};
use super::{dotenv, private_compose, procfile, value_part, yaml};

type Values = BTreeMap<String, String>;

/// A file with its service or format.
type Place = (PathBuf, Option<String>, Option<EnvFormat>);

impl Reference {
    /// Applies its `part` to the variable's value.
    pub(in crate::system_file) fn part_of(&self, value: &str) -> Result<String, String> {
        let Some(part) = &self.part else { return Ok(value.into()) };
        let (name, place) = (&self.name, self.file.as_deref().unwrap_or("the environment"));
        value_part::of(value, part)
            .ok_or_else(|| format!("the value of {name} in {place} lacks this `part`"))
    }
}

/// Follows the references of one host. An error never quotes a value.
pub(in crate::system_file) struct ReferenceReader<'a> {
    /// That of the system file.
    directory: &'a Path,
    /// The variables of the host's env-files.
    inherited: Scope,
    read: BTreeMap<Place, Result<Values, String>>,
}

impl<'a> ReferenceReader<'a> {
    pub(in crate::system_file) fn new<'b>(
        directory: &'a Path,
        inherited: impl Iterator<Item = (&'b String, &'b String)>,
    ) -> Self {
        let inherited = inherited.map(|(name, value)| (name.clone(), Variable::plain(name, value)));
        Self { directory, inherited: inherited.collect(), read: BTreeMap::new() }
    }

    pub(in crate::system_file) fn value(
        &mut self,
        reference: &Reference,
    ) -> Result<String, String> {
        let Reference { file, name, service, format, .. } = reference;
        let file = file.as_ref().ok_or("expected a `file`")?;
        let key = (self.directory.join(file), service.clone(), *format);
        if !self.read.contains_key(&key) {
            let values = match service {
                Some(service) => self.of_service(&key.0, service),
                None if *format == Some(EnvFormat::Procfile) => {
                    procfile::read(&key.0).map(Values::from_iter)
                }
                None => self.of_dotenv(&key.0, *format),
            };
            self.read.insert(key.clone(), values);
        }
        let values = self.read[&key].as_ref()?;
        let value = values.get(name).ok_or_else(|| format!("{file} does not set {name}"))?;
        reference.part_of(value)
    }

    /// The variables to which a file's values can refer, besides its own.
    fn surroundings(&self, path: &Path) -> Scope {
        let mut scope = interpolation::shell();
        // A value with `$` is not interpolated yet, as in `PATH=bin:$PATH`.
        scope.extend(
            self.inherited
                .clone()
                .into_iter()
                .filter(|(_, variable)| !variable.value.contains('$')),
        );
        let candidates = [path.with_file_name(".env"), self.directory.join(".env")];
        if let Some(usual) = candidates.iter().find(|usual| usual.is_file())
            && usual != path
        {
            // It may be in another dialect, and have nothing to do with this file.
            let _ = dotenv::read(
                (usual, None),
                &mut scope,
                &Scope::new(),
                &mut Interpolator::default(),
            );
        }
        scope
    }

    fn of_dotenv(&self, path: &Path, format: Option<EnvFormat>) -> Result<Values, String> {
        let mut scope = if format.is_none() { self.surroundings(path) } else { Scope::new() };
        for variable in scope.values_mut() {
            variable.source = None;
        }
        dotenv::read((path, format), &mut scope, &Scope::new(), &mut Interpolator::default())?;
        let own = scope.into_values().filter(|variable| variable.source.is_some());
        Ok(own.map(|variable| (variable.name, variable.value)).collect())
    }

    fn of_service(&self, path: &Path, service: &str) -> Result<Values, String> {
        let file = path.display().to_string();
        let scope = self.surroundings(path);
        let mut interpolator = Interpolator::default();
        let mut values = Values::new();
        let documents = yaml::parse(&crate::text_file::read(path)?, true);
        for mut document in documents.map_err(|error| format!("{file}: {error}"))? {
            let keys = document.get_mut("services").and_then(|all| all.get_mut(service));
            for entry in keys.into_iter().flat_map(private_compose::entries) {
                let value = interpolator.private_text(
                    &entry.text[entry.start..],
                    (&file, &entry.name),
                    &[&scope],
                );
                let value = value.map_err(|error| format!("{file}: {}: {error}", entry.name))?;
                values.insert(entry.name, value);
            }
        }
        Ok(values)
    }
}
