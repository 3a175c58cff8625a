//! The dependencies and scripts that the manifests of one directory declare.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use holdover_wire::field_name::split;
use serde::Deserialize;

use super::super::git;
use super::super::location::{relative, shown};
use super::cargo_workspace::Workspace;
use super::text::{parse_toml, read_text};

/// Each database, with the words by which the crates, features and Go modules for it are named.
const DRIVER_WORDS: [(&str, &[&str]); 4] = [
    ("postgres", &["postgres", "postgresql", "pgx", "pq"]),
    ("mysql", &["mysql"]),
    ("redis", &["redis", "redigo", "fred", "sidekiq"]),
    ("sqlite", &["sqlite", "sqlite3", "rusqlite"]),
];

/// The first of these that exists is read, with the files that it includes.
const REQUIREMENTS: [&str; 5] = [
    "requirements.txt",
    "requirements/production.txt",
    "requirements/prod.txt",
    "requirements/base.txt",
    "requirements/common.txt",
];

#[derive(Default)]
pub(super) struct Manifest {
    pub(super) files: Vec<PathBuf>,
    /// The packages of all languages, in lower case and with `-` for `_`. Those for development are left out.
    packages: BTreeSet<String>,
    /// The crate or module that drives each database. The databases count as packages too.
    drivers: BTreeMap<&'static str, String>,
    /// Those of its own packages.
    pub(super) names: Vec<String>,
    pub(super) node: PackageJson,
    /// Whether Git ignores its `package.json`, whose scripts must then not be copied.
    pub(super) has_private_scripts: bool,
    /// The directories that npm adds to a script's `PATH`.
    pub(super) script_path: Vec<String>,
    pub(super) cargo: Workspace,
    /// The commands that install the packages.
    pub(super) installers: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct PackageJson {
    pub(super) name: serde_json::Value,
    pub(super) main: serde_json::Value,
    /// Some projects keep a list of comments here.
    scripts: BTreeMap<String, serde_json::Value>,
    pub(super) dependencies: BTreeMap<String, serde_json::Value>,
    pub(super) dev_dependencies: BTreeMap<String, serde_json::Value>,
}

impl Manifest {
    /// A member of a Cargo workspace is read with that workspace.
    pub(super) fn read(
        directory: &Path,
        is_cargo_member: bool,
        notes: &mut Vec<String>,
    ) -> Result<Self, String> {
        let has_private_scripts = git::ignores(&directory.join("package.json"));
        let mut manifest = Self { has_private_scripts, ..Self::default() };
        let has = |name: &str| directory.join(name).is_file();
        let mut python_installer = None;
        for (name, installer) in
            [("pyproject.toml", "pip install -e ."), ("Pipfile", "pipenv install")]
        {
            if has(name) && manifest.read_toml(&directory.join(name))? {
                let locks = [("poetry.lock", "poetry install"), ("uv.lock", "uv sync")];
                let of_lock = locks.into_iter().find(|(lock, _)| has(lock));
                python_installer = Some(of_lock.map_or(installer, |(_, own)| own).into());
            }
        }
        if let Some(name) = REQUIREMENTS.into_iter().find(|name| has(name)) {
            manifest.read_requirements(directory.join(name))?;
            python_installer = Some(format!("pip install -r {name}"));
        }
        manifest.installers.extend(python_installer);
        if has("Gemfile") {
            let text = manifest.open(&directory.join("Gemfile"))?;
            let gems = text.lines().filter_map(|line| line.trim().strip_prefix("gem"));
            gems.filter_map(|rest| rest.split(['"', '\'']).nth(1))
                .for_each(|name| manifest.add(name));
            manifest.installers.push("bundle install".into());
        }
        if has("package.json") {
            let path = directory.join("package.json");
            manifest.node = serde_json::from_str(&manifest.open(&path)?)
                .map_err(|error| format!("{}: {error}", shown(&path)))?;
            manifest.packages.extend(manifest.node.dependencies.keys().cloned());
            let tools = [("pnpm-lock.yaml", "pnpm"), ("yarn.lock", "yarn")];
            let root = node_root(directory);
            let of_lock = tools.iter().find(|(lock, _)| has(lock) || root.join(lock).is_file());
            let tool = of_lock.map_or("npm", |(_, tool)| tool);
            manifest.script_path = [directory, root]
                .map(|own| relative(&own.join("node_modules/.bin"), directory))
                .into();
            manifest.script_path.dedup();
            let name = manifest.node.name.as_str().and_then(|name| name.rsplit('/').next());
            manifest.names.extend(name.map(String::from));
            manifest.installers.push(format!("{tool} install"));
            if manifest.script("build").is_some() {
                manifest.installers.push(format!("{tool} run build"));
            }
        }
        // Nothing else tells how a Go program starts outside its image.
        if has("go.mod") && has("Procfile") {
            manifest.read_go_module(&directory.join("go.mod"))?;
        }
        if has("Cargo.toml")
            && !is_cargo_member
            && let Err(error) = manifest.read_cargo(directory)
        {
            if manifest.files.is_empty() && !has("Procfile") {
                return Err(error);
            }
            notes.push(format!("Not read: {error}"));
        }
        Ok(manifest)
    }

    fn read_go_module(&mut self, path: &Path) -> Result<(), String> {
        for line in self.open(path)?.lines().filter(|line| !line.contains("// indirect")) {
            match line.split_whitespace().collect::<Vec<_>>()[..] {
                ["module", name, ..] => {
                    self.names.extend(name.rsplit('/').next().map(String::from));
                }
                ["require", module, _, ..] | [module, _, ..] if module.contains('.') => {
                    self.add_compiled(module, module);
                }
                _ => {}
            }
        }
        self.installers.push("go build -o . ./...".into());
        Ok(())
    }

    fn read_cargo(&mut self, directory: &Path) -> Result<(), String> {
        self.cargo = Workspace::read(directory)?;
        if !self.cargo.binaries.is_empty() {
            self.files.push(directory.join("Cargo.toml"));
        }
        self.names.extend(self.cargo.binaries.iter().map(|binary| binary.package.clone()));
        Ok(())
    }

    /// Adds the crates of the binaries that a line starts. Another binary may use another database.
    pub(super) fn add_crates_of(&mut self, line: &str) {
        let crates: Vec<_> =
            self.cargo.started_by(line).flat_map(|binary| binary.crates.clone()).collect();
        for (name, features) in crates {
            for label in features.iter().chain([&name]) {
                self.add_compiled(&name, label);
            }
        }
    }

    /// Adds a crate or module, and the database that `label` names.
    fn add_compiled(&mut self, package: &str, label: &str) {
        self.packages.insert(package.into());
        if let Some(database) = database_of(label) {
            self.packages.insert(database.into());
            self.drivers.entry(database).or_insert(package.into());
        }
    }

    /// The name under which the manifest has a package.
    pub(super) fn provider<'a>(&'a self, package: &'a str) -> &'a str {
        self.drivers.get(package).map_or(package, String::as_str)
    }

    /// Whether a binary has a crate that servers have, but tools too.
    pub(super) fn may_have_rust_server(&self) -> bool {
        let crates = self.cargo.binaries.iter().flat_map(|binary| &binary.crates);
        let mut labels = crates.flat_map(|(name, features)| features.iter().chain([name]));
        labels.any(|label| label == "hyper" || database_of(label).is_some())
    }

    /// Adds the dependencies of a package of the same workspace.
    pub(super) fn inherit(&mut self, packages: impl IntoIterator<Item = String>) {
        self.packages.extend(packages);
    }

    pub(super) fn has(&self, package: &str) -> bool {
        self.packages.contains(package)
    }

    pub(super) fn first_of<'a>(&self, packages: &[&'a str]) -> Option<&'a str> {
        packages.iter().copied().find(|package| self.has(package))
    }

    pub(super) fn script(&self, name: &str) -> Option<&str> {
        self.node.scripts.get(name)?.as_str()
    }

    fn open(&mut self, path: &Path) -> Result<String, String> {
        self.files.push(path.into());
        read_text(path)
    }

    /// Adds a requirement such as `Celery[redis]>=5`. An extra may bring a driver.
    fn add(&mut self, requirement: &str) {
        let is_name = |letter: char| letter.is_alphanumeric() || "-_.".contains(letter);
        let requirement = requirement.trim();
        let rest = requirement.trim_start_matches(is_name);
        let name = &requirement[..requirement.len() - rest.len()];
        let extras = rest.trim_start().strip_prefix('[').and_then(|rest| rest.split(']').next());
        // An integration, as in `sentry-sdk[flask]`, does not show that the framework is used.
        let extras = extras.into_iter().flat_map(|list| list.split(',')).map(str::trim);
        let names =
            extras.filter(|extra| ["redis", "asyncpg", "psycopg"].contains(extra)).chain([name]);
        self.packages.extend(names.map(|name| name.to_lowercase().replace('_', "-")));
    }

    fn read_requirements(&mut self, first: PathBuf) -> Result<(), String> {
        let mut waiting = vec![first];
        while let Some(path) = waiting.pop() {
            let path = path.canonicalize().map_err(|error| format!("{}: {error}", shown(&path)))?;
            if self.files.contains(&path) {
                continue;
            }
            for line in self.open(&path)?.lines().map(str::trim) {
                match line.strip_prefix("--requirement").or(line.strip_prefix("-r")) {
                    Some(rest) => {
                        let name = rest.trim_start_matches('=').split_whitespace().next();
                        let local = name.filter(|name| !name.contains("://"));
                        waiting.extend(local.map(|name| path.with_file_name(name)));
                    }
                    None => self.add(line),
                }
            }
        }
        Ok(())
    }

    /// Returns whether the file has dependencies, and not only the settings of tools.
    fn read_toml(&mut self, path: &Path) -> Result<bool, String> {
        let tree: serde_json::Value = parse_toml(path, &read_text(path)?)?;
        let names = [&tree["project"]["name"], &tree["tool"]["poetry"]["name"]];
        self.names
            .extend(names.into_iter().filter_map(serde_json::Value::as_str).map(String::from));
        let listed = tree["project"]["dependencies"].as_array().into_iter().flatten();
        let mut requirements: Vec<_> = listed.filter_map(serde_json::Value::as_str).collect();
        for table in [&tree["tool"]["poetry"]["dependencies"], &tree["packages"]] {
            requirements
                .extend(table.as_object().into_iter().flatten().map(|(name, _)| name.as_str()));
        }
        if requirements.is_empty() {
            return Ok(false);
        }
        self.files.push(path.into());
        for requirement in requirements {
            self.add(requirement);
        }
        Ok(true)
    }
}

fn database_of(label: &str) -> Option<&'static str> {
    let own = split(label);
    let driver = DRIVER_WORDS
        .iter()
        .find(|(_, words)| own.iter().any(|word| words.contains(&word.as_str())));
    driver.map(|(database, _)| *database)
}

/// The directory whose lock file and `node_modules` a package shares.
fn node_root(directory: &Path) -> &Path {
    let has_members = |above: &&Path| {
        above.join("pnpm-workspace.yaml").is_file()
            || read_text(&above.join("package.json"))
                .ok()
                .and_then(|text| serde_json::from_str::<serde_json::Value>(&text).ok())
                .is_some_and(|package| package.get("workspaces").is_some())
    };
    directory.ancestors().find(has_members).unwrap_or(directory)
}
