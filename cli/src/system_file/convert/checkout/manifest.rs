//! The dependencies and scripts that the manifests of one directory declare.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::super::location::shown;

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
    pub(super) node: PackageJson,
    /// The commands that install the packages.
    pub(super) installers: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct PackageJson {
    pub(super) main: serde_json::Value,
    /// Some projects keep a list of comments here.
    scripts: BTreeMap<String, serde_json::Value>,
    dependencies: BTreeMap<String, serde_json::Value>,
    pub(super) dev_dependencies: BTreeMap<String, serde_json::Value>,
}

impl Manifest {
    pub(super) fn read(directory: &Path) -> Result<Self, String> {
        let mut manifest = Self::default();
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
            let tool = tools.iter().find(|(lock, _)| has(lock)).map_or("npm", |(_, tool)| tool);
            manifest.installers.push(format!("{tool} install"));
            if manifest.script("build").is_some() {
                manifest.installers.push(format!("{tool} run build"));
            }
        }
        Ok(manifest)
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
        let text = read_text(path)?;
        let tree: serde_json::Value = toml::from_str(&text).map_err(|error| {
            let before = text.bytes().take(error.span().map_or(0, |span| span.start));
            let line = before.filter(|byte| *byte == b'\n').count() + 1;
            format!("{}:{line}: {}", shown(path), error.message())
        })?;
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

/// Reads a file with any line endings.
pub(super) fn read_text(path: &Path) -> Result<String, String> {
    if !path.is_file() {
        return Err(format!("{}: expected a file", shown(path)));
    }
    let text =
        crate::text_file::read_unicode(Path::new(&shown(path)), crate::text_file::BYTES_MAX)?;
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}
