//! The options of `mcp` that say how the server starts: `--config`, `--server` and `--with`.

mod database;
mod npm;
mod package;
mod python;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::env;
use std::path::{Path, PathBuf};

use holdover_cli::mcp_config::Server;
use holdover_cli::note;
use serde_json::{Map, Value, json};

use database::Database;
use package::{Search, relative};

/// Variables whose values are no secret, and would mask most paths in a report.
const PUBLIC_VARIABLES: [&str; 5] = ["HOME", "PATH", "PWD", "TMPDIR", "USER"];

#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Arguments {
    /// Take the command and its variables from an MCP client's configuration, such as .mcp.json.
    #[arg(long, value_name = "FILE", conflicts_with = "command")]
    config: Option<PathBuf>,
    /// The server in that file, if it has several.
    #[arg(long, value_name = "NAME", requires = "config", conflicts_with = "command")]
    server: Option<String>,
    /// Add `postgres` or `redis`, at localhost and in the usual variables. FILE has SQL or Redis
    /// commands that prepare the data. Repeatable.
    #[arg(long, value_name = "DATABASE[=FILE]", value_parser = Database::parse)]
    with: Vec<Database>,
}

/// The server's command, and the additions to the generated system file that it needs.
#[derive(Default)]
pub(crate) struct Launch {
    pub(crate) command: Vec<String>,
    /// The server's secrets, in the form of `--env`.
    pub(crate) env: Vec<String>,
    /// The system's name, if the command would give a poor one.
    pub(crate) name: Option<String>,
    /// The variables that hold no secret, because they describe a simulated database.
    settings: BTreeMap<String, String>,
    server_keys: Map<String, Value>,
    databases: Vec<Database>,
}

impl Arguments {
    /// Combines these options with the command and the `--env` options of the command line.
    pub(crate) fn resolve(&self, command: &[String], env: &[String]) -> Result<Launch, String> {
        let here = env::current_dir().map_err(|error| format!("the current directory: {error}"))?;
        let mut variables: BTreeMap<_, _> = env.iter().map(|text| variable(text)).collect();
        let mut launch =
            Launch { command: command.into(), databases: self.with.clone(), ..Launch::default() };
        for (index, database) in self.with.iter().enumerate() {
            if self.with[..index].iter().any(|other| other.name() == database.name()) {
                return Err(format!("--with {} is given twice", database.name()));
            }
        }
        let defaults = self.with.iter().flat_map(Database::variables);
        launch.settings = defaults.filter(|(name, _)| !variables.contains_key(name)).collect();
        let directory = match &self.config {
            Some(file) => {
                let server = Server::read(file, self.server.as_deref())?;
                let source = json!({ "config": relative(file, &here), "server": server.name });
                launch.server_keys.insert("secrets-from".into(), source);
                launch.configure(&server, &mut variables, &here)?
            }
            None => here.clone(),
        };
        launch.redirect_urls(&mut variables);
        let path = variables.get("PATH").cloned().flatten().or_else(|| env::var("PATH").ok());
        let search = Search::new(directory, &path.unwrap_or_default());
        launch.replace_runner(&search, &here, self.config.is_some())?;
        if variables.is_empty() {
            launch.server_keys.remove("secrets-from");
        }
        let option = |(name, value): (String, Option<String>)| match value {
            Some(value) if !env.contains(&name) => format!("{name}={value}"),
            _ => name,
        };
        launch.env = variables.into_iter().map(option).collect();
        Ok(launch)
    }
}

/// Variables by name. One that is passed on but not set has no value.
type Variables = BTreeMap<String, Option<String>>;

fn variable(option: &str) -> (String, Option<String>) {
    match option.split_once('=') {
        Some((name, value)) => (name.into(), Some(value.into())),
        None => (option.into(), env::var(option).ok()),
    }
}

impl Launch {
    /// Takes a server from a configuration file, and returns its working directory.
    fn configure(
        &mut self,
        server: &Server,
        variables: &mut Variables,
        here: &Path,
    ) -> Result<PathBuf, String> {
        let referenced = RefCell::new(BTreeMap::new());
        let known = |name: &str| {
            variables.get(name).cloned().flatten().or_else(|| self.settings.get(name).cloned())
        };
        let public = |name: &str| known(name).or_else(|| env::var(name).ok());
        // A value from the environment must stay out of plans wherever the file uses it.
        let secret = |name: &str| {
            let value = public(name)?;
            if known(name).is_none() && !PUBLIC_VARIABLES.contains(&name) {
                referenced.borrow_mut().insert(name.to_owned(), value.clone());
            }
            Some(value)
        };
        let replacements = RefCell::new(BTreeMap::new());
        let is_wanted = |name: &str| {
            let replacement = self.databases.iter().find_map(|database| database.setting(name));
            if let Some(value) = &replacement
                && known(name).is_none()
            {
                replacements.borrow_mut().insert(name.to_owned(), value.clone());
            }
            replacement.is_none() && known(name).is_none()
        };
        let configured = server.variables(is_wanted, &secret)?;
        let (command, directory) = (server.command(&secret)?, server.directory(&public)?);
        if let Some(file) = server.path("envFile", &public)? {
            self.server_keys.insert("env-file".into(), json!(relative(&file, here)));
        }
        if directory != here {
            self.server_keys.insert("cwd".into(), json!(relative(&directory, here)));
        }
        self.command = command;
        self.name = Some(system_name(&server.name));
        self.settings.extend(replacements.into_inner());
        let all = referenced.into_inner().into_iter().chain(configured);
        variables.extend(all.map(|(name, value)| (name, Some(value))));
        Ok(directory)
    }

    /// Points each URL of a database at the simulated one, which has no other user or database.
    fn redirect_urls(&mut self, variables: &mut Variables) {
        for database in &self.databases {
            for word in &mut self.command[1..] {
                if let Some(redirected) = database.redirect(word) {
                    *word = redirected;
                }
            }
            variables.retain(|name, value| {
                let redirected = value.as_deref().and_then(|value| database.redirect(value));
                redirected.map(|url| self.settings.insert(name.clone(), url)).is_none()
            });
        }
    }

    /// Replaces a package runner, which would need the network, with the installed executable.
    fn replace_runner(
        &mut self,
        search: &Search,
        here: &Path,
        is_configured: bool,
    ) -> Result<(), String> {
        let mut words: Vec<_> = self.command.iter().map(String::as_str).collect();
        // A configuration that is shared with Windows.
        if let ["cmd" | "cmd.exe", "/c", _, ..] = words[..] {
            words.drain(..2);
        }
        let runner = words[0].rsplit('/').next().unwrap_or_default();
        let installed = match (runner.trim_end_matches(".cmd"), &words[1..]) {
            ("npx", rest) | ("npm", ["exec", rest @ ..]) => npm::resolve(rest, search)?,
            ("uvx", rest) | ("uv", ["tool", "run", rest @ ..]) => {
                python::resolve(rest, "uv tool", search)?
            }
            ("uv", rest) => {
                python::resolve_in_project(rest, search).map(|(installed, directory)| {
                    if directory != search.directory {
                        self.server_keys.insert("cwd".into(), json!(relative(&directory, here)));
                    }
                    installed
                })
            }
            ("pipx", ["run", rest @ ..]) => python::resolve(rest, "pipx", search)?,
            ("docker" | "podman", ["run", ..]) if is_configured => {
                return Err(format!(
                    "the server starts with `{runner} run`, but holdover cannot run a container; install the server and pass its command after `--`"
                ));
            }
            _ => None,
        };
        let Some(installed) = installed else {
            self.command = words.into_iter().map(str::to_owned).collect();
            return Ok(());
        };
        note(&format!("note: running {} instead of {runner}", installed.description));
        self.name.get_or_insert_with(|| system_name(&installed.name));
        self.command = installed.command;
        Ok(())
    }

    /// Adds the databases and the server's further keys to a generated system file.
    pub(crate) fn complete(&self, system: &mut Value) {
        let server = &mut system["hosts"]["server"];
        self.server_keys.iter().for_each(|(key, value)| server[key] = value.clone());
        self.settings.iter().for_each(|(name, value)| server["env"][name] = json!(value));
        if !self.databases.is_empty() {
            server["after"] = self.databases.iter().map(Database::name).collect();
        }
        self.databases.iter().for_each(|database| database.add_to(&mut system["hosts"]));
    }
}

/// The name becomes part of file names.
fn system_name(server: &str) -> String {
    let name = server.replace(|letter: char| !letter.is_alphanumeric() && letter != '_', "-");
    format!("mcp-{}", name.trim_matches('-').trim_start_matches("mcp-"))
}
