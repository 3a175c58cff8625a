//! A directory with manifests, and a process that runs there.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::super::interpolation::Interpolator;
use super::super::service::{Role, Service};
use super::manifest::Manifest;
use super::source_code::{self, SourceCode};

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
    code: OnceCell<SourceCode>,
}

impl Application {
    /// Returns `root`, and each directory near it that has a manifest or a Procfile.
    pub(super) fn find(root: &Path, notes: &mut Vec<String>) -> Result<Applications, String> {
        let mut all = Applications::new();
        for directory in source_code::directories(root, DEPTH_MAX) {
            let manifest = match Manifest::read(&directory) {
                Ok(manifest) => manifest,
                Err(error) if directory == root => return Err(error),
                Err(error) => {
                    notes.push(format!("Not read: {error}"));
                    continue;
                }
            };
            let files = manifest.files.clone();
            let application = Self { directory, manifest, files, code: OnceCell::new() };
            if application.directory == root
                || application.has_manifest()
                || application.has_file("Procfile")
            {
                all.insert(application.directory.clone(), application);
            }
        }
        Ok(all)
    }

    pub(super) fn code(&self) -> &SourceCode {
        self.code.get_or_init(|| SourceCode::search(&self.directory))
    }

    pub(super) fn has_file(&self, name: &str) -> bool {
        self.directory.join(name).exists()
    }

    pub(super) fn has_manifest(&self) -> bool {
        !self.manifest.files.is_empty()
    }

    /// How surely it is the project's server, with 0 for the surest. `None` if nothing suggests a server.
    pub(super) fn server_rank(&self) -> Option<usize> {
        let has_any = |packages: &[&str]| self.manifest.first_of(packages).is_some();
        let signs = [
            self.has_file("Procfile"),
            has_any(&OTHER_SERVERS) || has_any(&NODE_SERVERS) || self.has_file("manage.py"),
            has_any(&NODE_PAGE_SERVERS),
            self.manifest.script("start").is_some_and(|script| script.starts_with("node ")),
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

    /// Gives a variable a guessed value.
    pub(super) fn set(&mut self, name: &str, value: &str) {
        let environment = &mut self.service.environment;
        if environment.values.insert(name.into(), value.into()).as_deref() != Some(value) {
            environment.guessed.insert(name.into());
        }
    }
}
