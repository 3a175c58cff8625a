//! Reads Compose files into one tree, with their overrides, `include` and `extends` applied.

use std::env;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::interpolation::{self, Interpolator, Scope, Variable};
use super::location::{Base, shown};
use super::long_syntax::{self, one_or_many};
use super::yaml::{self, Table};
use super::{dotenv, git, private_compose};

/// In Compose's order of preference.
const FILES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

const PROJECT_NAME: &str = "COMPOSE_PROJECT_NAME";

/// A cycle of `include` or `extends` also ends here.
const DEPTH_MAX: usize = 16;

pub(super) struct Project {
    pub(super) name: String,
    pub(super) directory: PathBuf,
    pub(super) tree: Table,
    /// The variables of the shell and `.env`.
    pub(super) scope: Scope,
}

/// Finds the file in a directory, and the override file of a single file with a standard name.
pub(super) fn files(given: &[PathBuf]) -> Result<Vec<PathBuf>, String> {
    let [first] = given else { return Ok(given.into()) };
    let find = |directory: &Path, names: [&str; 4]| {
        names.iter().map(|name| directory.join(name)).find(|path| path.is_file())
    };
    let first = if first.is_dir() {
        let missing = || format!("{} has no compose.yaml or docker-compose.yml", first.display());
        find(first, FILES).ok_or_else(missing)?
    } else {
        first.clone()
    };
    let directory = first.parent().filter(|_| FILES.iter().any(|name| first.ends_with(name)));
    let second = directory.and_then(|directory| find(directory, OVERRIDES));
    Ok([first].into_iter().chain(second).collect())
}

pub(super) fn load(files: &[PathBuf], interpolator: &mut Interpolator) -> Result<Project, String> {
    let here = env::current_dir().map_err(|error| format!("the current directory: {error}"))?;
    let first = Base { directory: &here, interpolator }.path(&files[0].to_string_lossy());
    let directory = first.parent().unwrap_or(&here);
    let mut loader = Loader { interpolator };
    let mut scope = loader.scope(&interpolation::shell(), directory, Vec::new())?;
    let name = loader.name(files, directory, &scope)?;
    let variable = Variable::plain(PROJECT_NAME, &name);
    scope.insert(PROJECT_NAME.into(), variable);
    let mut tree = loader.merged(files, directory, &scope, 0)?;
    tree.remove("name");
    Ok(Project { name, directory: directory.into(), tree, scope })
}

struct Loader<'a> {
    interpolator: &'a mut Interpolator,
}

impl Loader<'_> {
    fn base<'a>(&'a self, directory: &'a Path) -> Base<'a> {
        Base { directory, interpolator: self.interpolator }
    }

    /// Adds the variables of `files`, or else of the directory's `.env`, that `outer` lacks.
    fn scope(
        &mut self,
        outer: &Scope,
        directory: &Path,
        mut files: Vec<PathBuf>,
    ) -> Result<Scope, String> {
        if files.is_empty() {
            let path = dotenv::locate(directory.join(".env"), self.interpolator);
            files.extend(Some(path).filter(|path| path.is_file()));
        }
        let mut scope = Scope::new();
        for file in files {
            dotenv::read((&file, None), &mut scope, outer, self.interpolator)?;
        }
        for (name, variable) in outer {
            // A shell may have loaded the same file, as with direnv.
            if scope.get(name).is_none_or(|own| own.value != variable.value) {
                scope.insert(name.clone(), variable.clone());
            }
        }
        Ok(scope)
    }

    fn name(
        &mut self,
        files: &[PathBuf],
        directory: &Path,
        scope: &Scope,
    ) -> Result<String, String> {
        let mut name = directory.file_name().unwrap_or_default().to_string_lossy().into_owned();
        for file in files {
            for document in self.documents(file)? {
                let Some(Value::String(own)) = document.get("name") else { continue };
                let own = self.interpolator.text(own, "name", &[scope]);
                let own = own.map_err(|error| format!("{}: name: {error}", shown(file)))?;
                name = if own.is_empty() { name } else { own };
            }
        }
        let given = scope.get(PROJECT_NAME).map(|variable| self.interpolator.value(variable));
        let given = given.filter(|name| !name.is_empty()).unwrap_or(name);
        let mut name = self.interpolator.copy(&given).to_ascii_lowercase();
        name.retain(|letter| letter.is_ascii_alphanumeric() || "-_".contains(letter));
        match name.trim_start_matches(['-', '_']) {
            "" => Err(format!(
                "{}: the project needs a `name` with letters or digits",
                shown(&files[0])
            )),
            name => Ok(name.into()),
        }
    }

    fn documents(&mut self, file: &Path) -> Result<Vec<Value>, String> {
        let text = crate::text_file::read(file)?;
        let documents = self
            .interpolator
            .charge(text.len() + 4096)
            .and_then(|()| yaml::parse(&text, git::ignores(file)));
        documents.map_err(|error| format!("{}: {error}", shown(file)))
    }

    /// Returns the interpolated documents of a file, in the long syntax.
    fn read(&mut self, file: &Path, directory: &Path, scope: &Scope) -> Result<Vec<Table>, String> {
        let documents = self.documents(file)?;
        let private_file = git::ignores(file).then(|| shown(file));
        let prepare = |mut document| {
            if let Some(file) = &private_file {
                private_compose::hide(&mut document, file, scope, self.interpolator)?;
            }
            self.interpolator.private_file.clone_from(&private_file);
            self.interpolator.tree(&mut document, ("", ""), scope)?;
            self.interpolator.private_file = None;
            let Value::Object(mut document) = document else {
                return Err("expected a mapping with `services`".to_owned());
            };
            let base = Base { directory, interpolator: self.interpolator };
            for section in ["services", "secrets", "configs"] {
                let entries = match document.get_mut(section) {
                    None | Some(Value::Null) => continue,
                    Some(Value::Object(entries)) => entries,
                    Some(_) => return Err(format!("{section}: expected a mapping")),
                };
                for (name, entry) in entries {
                    match entry {
                        Value::Object(service) if section == "services" => {
                            long_syntax::service(&base, service)
                                .map_err(|error| format!("services.{name}.{error}"))?;
                        }
                        _ => base.resolve(entry, "file"),
                    }
                }
            }
            Ok(document)
        };
        let documents: Result<_, String> = documents.into_iter().map(prepare).collect();
        documents.map_err(|error| format!("{}: {error}", shown(file)))
    }

    fn merged(
        &mut self,
        files: &[PathBuf],
        directory: &Path,
        scope: &Scope,
        depth: usize,
    ) -> Result<Table, String> {
        let mut tree = Table::new();
        for file in files {
            for mut document in self.read(file, directory, scope)? {
                for entry in one_or_many(document.remove("include").unwrap_or_default()) {
                    if depth == DEPTH_MAX {
                        return Err(format!(
                            "{}: `include` forms a cycle, or is nested too deeply",
                            shown(file)
                        ));
                    }
                    yaml::merge(&mut tree, self.included(&entry, (file, directory), scope, depth)?);
                }
                if let Some(Value::Object(services)) = document.get_mut("services") {
                    let own = services.clone();
                    for (name, service) in
                        services.iter_mut().filter(|(_, service)| service.is_object())
                    {
                        let extended = self.extended(name, &own, directory, scope, 0);
                        let locate =
                            |error| format!("{}: services.{name}.extends: {error}", shown(file));
                        *service = extended.map_err(locate)?.into();
                    }
                }
                yaml::merge(&mut tree, document);
            }
        }
        yaml::finish(&mut tree);
        Ok(tree)
    }

    fn included(
        &mut self,
        entry: &Value,
        (file, directory): (&Path, &Path),
        scope: &Scope,
        depth: usize,
    ) -> Result<Table, String> {
        let paths = |value: &Value| -> Vec<_> {
            let items = one_or_many(value.clone());
            items
                .iter()
                .filter_map(Value::as_str)
                .map(|path| self.base(directory).path(path))
                .collect()
        };
        let files = paths(entry.get("path").unwrap_or(entry));
        let Some(first) = files.first().filter(|_| files.iter().all(|path| path.is_file())) else {
            let found = files.iter().find(|path| !path.is_file());
            let found = found.map_or_default(|path| format!(", but {} is none", shown(path)));
            return Err(format!(
                "{}: include: expected the path of a local file{found}",
                shown(file)
            ));
        };
        let own_directory = paths(&entry["project_directory"]).pop();
        let directory = own_directory.as_deref().or(first.parent()).unwrap_or(directory);
        let scope = self.scope(scope, directory, paths(&entry["env_file"]))?;
        let mut tree = self.merged(&files, directory, &scope, depth + 1)?;
        // A bare NAME in `environment` can refer to the included project's `.env`.
        let services = tree.get_mut("services").and_then(Value::as_object_mut);
        let tables = services
            .into_iter()
            .flatten()
            .filter_map(|(_, service)| service.get_mut("environment"));
        for (name, value) in tables.filter_map(Value::as_object_mut).flatten() {
            if let (Value::Null, Some(variable)) = (&value, scope.get(name)) {
                *value = self.interpolator.value(variable).into();
            }
        }
        Ok(tree)
    }

    fn extended(
        &mut self,
        name: &str,
        services: &Table,
        directory: &Path,
        scope: &Scope,
        depth: usize,
    ) -> Result<Table, String> {
        let Some(found @ Value::Object(service)) = services.get(name) else {
            return Err(format!("there is no service `{name}`"));
        };
        self.interpolator.charge(found.to_string().len())?;
        let mut service = service.clone();
        let Some(extends) = service.remove("extends") else { return Ok(service) };
        if depth == DEPTH_MAX {
            return Err("it forms a cycle, or is nested too deeply".into());
        }
        let parent = extends.get("service").unwrap_or(&extends).as_str();
        let parent = self.interpolator.reveal(parent.ok_or("expected a `service`")?);
        let mut merged = if let Some(file) = extends["file"].as_str() {
            let file = self.base(directory).path(file);
            let directory = file.parent().unwrap_or(directory);
            let mut tree = Table::new();
            for document in self.read(&file, directory, scope)? {
                yaml::merge(&mut tree, document);
            }
            let services = tree.get("services").and_then(Value::as_object);
            self.extended(&parent, services.unwrap_or(&Table::new()), directory, scope, depth + 1)?
        } else {
            self.extended(&parent, services, directory, scope, depth + 1)?
        };
        yaml::merge(&mut merged, service);
        Ok(merged)
    }
}
