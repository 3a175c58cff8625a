//! A directory with manifests, and a process that runs there.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::super::interpolation::Interpolator;
use super::super::service::{Role, Service};
use super::command_line;
use super::manifest::Manifest;
use super::source_code::{self, SourceCode};
use super::text::read_text;

/// Enough for `backend` and `apps/api`.
const DEPTH_MAX: usize = 2;

pub(super) const NODE_SERVERS: [&str; 7] =
    ["express", "fastify", "koa", "hono", "@hapi/hapi", "@nestjs/core", "@adonisjs/core"];

/// These often serve only the pages in front of another server.
pub(super) const NODE_PAGE_SERVERS: [&str; 4] =
    ["next", "nuxt", "@remix-run/serve", "@react-router/serve"];

const OTHER_SERVERS: [&str; 7] =
    ["django", "flask", "fastapi", "starlette", "litestar", "rails", "sinatra"];

const BROWSER_TOOLS: [&str; 6] =
    ["vite", "react-scripts", "@angular/cli", "@vue/cli-service", "@playwright/test", "cypress"];

pub(super) type Applications = BTreeMap<PathBuf, Application>;

pub(super) struct Application {
    pub(super) directory: PathBuf,
    pub(super) manifest: Manifest,
    /// The files that describe it, for the report.
    pub(super) files: Vec<PathBuf>,
    /// The directories of the project's other Node packages that it depends on.
    libraries: Vec<PathBuf>,
    code: OnceCell<SourceCode>,
}

impl Application {
    /// Returns `root`, and each directory near it that has a manifest or a Procfile.
    pub(super) fn find(root: &Path, notes: &mut Vec<String>) -> Result<Applications, String> {
        let mut all = Applications::new();
        for directory in source_code::directories(root, DEPTH_MAX) {
            let is_cargo_member =
                all.values().any(|known| known.manifest.cargo.members.contains(&directory));
            let manifest = match Manifest::read(&directory, is_cargo_member, notes) {
                Ok(manifest) => manifest,
                Err(error) if directory == root => return Err(error),
                Err(error) => {
                    notes.push(format!("Not read: {error}"));
                    continue;
                }
            };
            let files = manifest.files.clone();
            let application =
                Self { directory, manifest, files, libraries: Vec::new(), code: OnceCell::new() };
            if application.directory == root
                || application.has_manifest()
                || application.has_file("Procfile")
            {
                all.insert(application.directory.clone(), application);
            }
        }
        link_libraries(&mut all);
        Ok(all)
    }

    pub(super) fn code(&self) -> &SourceCode {
        self.code.get_or_init(|| SourceCode::search(&self.directory, &self.libraries))
    }

    /// Whether its code or its framework reads a variable.
    pub(super) fn reads(&self, variable: &str) -> bool {
        let of_frameworks = [("FLASK_", "flask"), ("ROCKET_", "rocket"), ("APP_", "config")];
        self.code().variables.contains(variable)
            || of_frameworks.iter().any(|(prefix, package)| {
                variable.starts_with(prefix)
                    && (self.manifest.has(package) || self.manifest.cargo.has_crate(package))
            })
    }

    pub(super) fn uses_sqlite(&self) -> bool {
        self.manifest.first_of(&["sqlite", "sqlite3", "better-sqlite3", "aiosqlite"]).is_some()
            || self.code().names_sqlite
    }

    /// The names of its directory, its packages and its Git remotes.
    pub(super) fn names(&self) -> Vec<String> {
        let mut names = self.manifest.names.clone();
        names.extend(self.directory.file_name().map(|name| name.to_string_lossy().into()));
        let settings = read_text(&self.directory.join(".git/config")).unwrap_or_default();
        let remotes = settings.split('[').filter(|section| section.starts_with("remote "));
        let urls =
            remotes.flat_map(str::lines).filter_map(|line| line.trim().strip_prefix("url = "));
        names.extend(
            urls.filter_map(|url| url.trim_end_matches(".git").rsplit('/').next())
                .map(String::from),
        );
        names
    }

    pub(super) fn has_file(&self, name: &str) -> bool {
        self.directory.join(name).exists()
    }

    pub(super) fn has_manifest(&self) -> bool {
        !self.manifest.files.is_empty()
    }

    fn has_interpreted_server(&self) -> bool {
        self.manifest.first_of(&OTHER_SERVERS).or(self.manifest.first_of(&NODE_SERVERS)).is_some()
            || self.has_file("manage.py")
    }

    /// Whether its binaries are the application, and not its tools. A script `start` beside a Rust server serves its front end.
    pub(super) fn is_rust_service(&self) -> bool {
        let manifest = &self.manifest;
        let is_only_rust = !manifest.cargo.binaries.is_empty() && manifest.files.len() == 1;
        is_only_rust || manifest.cargo.has_server_crate() && !self.has_interpreted_server()
    }

    /// How surely it is the project's server, with 0 for the surest. `None` if nothing suggests a server.
    pub(super) fn server_rank(&self) -> Option<usize> {
        let has_any = |packages: &[&str]| self.manifest.first_of(packages).is_some();
        let signs = [
            self.has_file("Procfile"),
            self.has_interpreted_server(),
            self.manifest.cargo.has_server_crate(),
            has_any(&NODE_PAGE_SERVERS),
            self.manifest.script("start").is_some_and(|script| script.starts_with("node ")),
            self.manifest.may_have_rust_server(),
        ];
        signs.iter().position(|is_shown| *is_shown)
    }

    pub(super) fn is_for_browser(&self) -> bool {
        let has = |tool: &&str| {
            self.manifest.has(tool) || self.manifest.node.dev_dependencies.contains_key(*tool)
        };
        self.server_rank().is_none() && BROWSER_TOOLS.iter().any(has)
    }
}

/// Gives each Node package the dependencies and the code of those beside it that it depends on.
fn link_libraries(all: &mut Applications) {
    let mut by_name = BTreeMap::new();
    for Application { directory, manifest, .. } in all.values() {
        if let Some(name) = manifest.node.name.as_str() {
            let dependencies: Vec<_> = manifest.node.dependencies.keys().cloned().collect();
            by_name.insert(name.to_owned(), (directory.clone(), dependencies));
        }
    }
    for application in all.values_mut() {
        let mut waiting: Vec<_> = application.manifest.node.dependencies.keys().cloned().collect();
        while let Some(name) = waiting.pop() {
            if let Some((directory, dependencies)) = by_name.get(&name)
                && !application.libraries.contains(directory)
            {
                application.libraries.push(directory.clone());
                application.files.push(directory.join("package.json"));
                // A front end that imports the types of a server is no server.
                let is_server =
                    |name: &str| NODE_SERVERS.contains(&name) || NODE_PAGE_SERVERS.contains(&name);
                application
                    .manifest
                    .inherit(dependencies.iter().filter(|name| !is_server(name)).cloned());
                waiting.extend(dependencies.iter().cloned());
            }
        }
    }
}

/// A service whose command is still a line for the shell.
pub(super) struct Process {
    pub(super) service: Service,
    pub(super) role: Role,
    /// That of its application.
    pub(super) directory: PathBuf,
    pub(super) line: String,
}

impl Process {
    /// Returns a variable's value, unless it is unset or empty.
    pub(super) fn variable(&self, name: &str) -> Option<&str> {
        self.service
            .environment
            .values
            .get(name)
            .map(String::as_str)
            .filter(|value| !value.is_empty())
    }

    /// Like [`variable`](Self::variable), without placeholders.
    pub(super) fn revealed(&self, name: &str, interpolator: &Interpolator) -> Option<String> {
        self.variable(name).map(|value| interpolator.reveal(value))
    }

    /// The variables that it has, and those that its code reads.
    pub(super) fn variable_names(&self, application: &Application) -> Vec<String> {
        let mut names = application.code().variables.clone();
        names.extend(self.service.environment.values.keys().cloned());
        names.into_iter().collect()
    }

    pub(super) fn has_sqlite_url(&self, interpolator: &Interpolator) -> bool {
        self.service
            .environment
            .values
            .values()
            .any(|value| interpolator.reveal(value).starts_with("sqlite:"))
    }

    /// Makes its line start its program directly.
    pub(super) fn remove_launchers(&mut self, manifest: &Manifest) {
        if command_line::needs_script_path(&self.line, manifest) {
            self.service.environment.search_path.clone_from(&manifest.script_path);
        }
        self.line = command_line::direct(&self.line, manifest);
    }

    /// Gives a variable a guessed value.
    pub(super) fn set(&mut self, name: &str, value: &str) {
        let environment = &mut self.service.environment;
        if environment.values.insert(name.into(), value.into()).as_deref() != Some(value) {
            environment.guessed.insert(name.into());
        }
    }
}
