//! The configuration files of MCP clients, such as `.mcp.json`.
//!
//! Errors never quote a value, because these files often hold credentials.

use std::collections::BTreeMap;
use std::env;
use std::path::{Path, PathBuf};

use jsonc_parser::ParseOptions;
use serde_json::{Map, Value};

use crate::near;

/// The locations of the table of servers: most clients, two forms of VS Code, Zed and Codex.
const TABLES: [&str; 5] =
    ["/mcpServers", "/servers", "/mcp/servers", "/context_servers", "/mcp_servers"];

/// The directories in which editors keep the configuration of the project around them.
const EDITOR_DIRECTORIES: [&str; 7] =
    [".claude", ".codex", ".cursor", ".gemini", ".roo", ".vscode", ".zed"];

/// Returns the value of a variable that a file refers to.
pub type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// One stdio server of a file. References to variables are expanded on request, so that a value
/// that the command line replaces may refer to an unset variable.
pub struct Server {
    pub name: String,
    file: PathBuf,
    /// The absolute directory against which the client resolves relative paths.
    project: PathBuf,
    keys: Map<String, Value>,
}

impl Server {
    /// Reads the server with this name, or else the only one.
    pub fn read(file: &Path, name: Option<&str>) -> Result<Self, String> {
        let locate = |problem: String| format!("{}: {problem}", file.display());
        let text = crate::text_file::read(file)?;
        let root = parse(file, text.trim_start_matches('\u{feff}')).map_err(locate)?;
        let local = claude_project(&root, name);
        let (name, keys) =
            select(&root, local.map(|(_, servers)| servers), name).map_err(locate)?;
        let absolute = std::path::absolute(file).map_err(|error| locate(error.to_string()))?;
        let is_editors = |path: &Path| EDITOR_DIRECTORIES.iter().any(|name| path.ends_with(name));
        let project = absolute.ancestors().skip(1).find(|path| !is_editors(path));
        let own = local.filter(|(path, servers)| servers.contains_key(&name) && path.is_dir());
        let project = own
            .map(|(path, _)| path)
            .or(project)
            .and_then(|path| path.canonicalize().ok())
            .unwrap_or_default();
        let server = Self { name, file: file.into(), project, keys };
        server.check_transport()?;
        Ok(server)
    }

    fn invalid(&self, problem: &str) -> String {
        format!("{}: server `{}`: {problem}", self.file.display(), self.name.escape_debug())
    }

    fn get(&self, key: &str) -> Option<&Value> {
        self.keys.get(key).filter(|value| !value.is_null())
    }

    fn check_transport(&self) -> Result<(), String> {
        let has_url = ["url", "serverUrl", "httpUrl"].iter().any(|key| self.get(key).is_some());
        let is_stdio = match self.get("type") {
            Some(kind) => kind
                .as_str()
                .is_some_and(|kind| matches!(&*kind.to_ascii_lowercase(), "stdio" | "local")),
            None => self.get("command").is_some() || !has_url,
        };
        match (is_stdio, has_url) {
            (true, _) => Ok(()),
            (false, true) => Err(self.invalid(
                "it has a URL, but holdover must start a server itself to inject faults; run `holdover mcp --port PORT -- COMMAND` with the command that starts it",
            )),
            (false, false) => Err(self.invalid("expected \"stdio\" for `type`")),
        }
    }

    /// The executable and its arguments.
    pub fn command(&self, lookup: Lookup<'_>) -> Result<Vec<String>, String> {
        let executable = self
            .get("command")
            .filter(|word| word.as_str().is_some_and(|word| !word.trim().is_empty()));
        let executable = executable
            .ok_or_else(|| self.invalid("expected `command`, a string with the executable"))?;
        let arguments = match self.get("args") {
            None => &[][..],
            Some(Value::Array(arguments)) => arguments,
            Some(_) => return Err(self.invalid("expected an array of strings for `args`")),
        };
        let arguments = arguments.iter().map(|word| self.text("args", word, lookup));
        std::iter::once(self.text("command", executable, lookup)).chain(arguments).collect()
    }

    /// The absolute directory in which the server starts.
    pub fn directory(&self, lookup: Lookup<'_>) -> Result<PathBuf, String> {
        let Some(directory) = self.path("cwd", lookup)? else { return Ok(self.project.clone()) };
        let directory = directory.canonicalize().ok().filter(|directory| directory.is_dir());
        directory.ok_or_else(|| self.invalid("`cwd` is not a directory"))
    }

    /// The absolute path under a key, if the key is present.
    pub fn path(&self, key: &str, lookup: Lookup<'_>) -> Result<Option<PathBuf>, String> {
        self.get(key).map(|path| Ok(self.project.join(self.text(key, path, lookup)?))).transpose()
    }

    /// The variables in `env` whose names are wanted.
    pub fn variables(
        &self,
        is_wanted: impl Fn(&str) -> bool,
        lookup: Lookup<'_>,
    ) -> Result<BTreeMap<String, String>, String> {
        // Codex passes these on, if they are set.
        let names = self.get("env_vars").and_then(Value::as_array).into_iter().flatten();
        let inherited = (names.filter_map(Value::as_str).filter(|name| is_wanted(name)))
            .filter_map(|name| Some(Ok((name.to_owned(), lookup(name)?))));
        let Some(variables) = self.get("env") else { return inherited.collect() };
        let variables =
            variables.as_object().ok_or_else(|| self.invalid("expected an object for `env`"))?;
        let wanted = variables.iter().filter(|(name, value)| !value.is_null() && is_wanted(name));
        let configured = wanted.map(|(name, value)| {
            if name.is_empty() || name.contains(['=', '\0']) {
                return Err(self.invalid("a variable in `env` needs a name without `=`"));
            }
            Ok((name.clone(), self.text(&format!("env.{name}"), value, lookup)?))
        });
        inherited.chain(configured).collect()
    }

    fn text(&self, key: &str, value: &Value, lookup: Lookup<'_>) -> Result<String, String> {
        let text = match value {
            Value::String(text) => self.expand(&self.with_braces(text, lookup), lookup),
            Value::Bool(_) | Value::Number(_) => Ok(value.to_string()),
            _ => Err("expected a string".into()),
        };
        text.map_err(|problem| self.invalid(&format!("`{}`: {problem}", key.escape_debug())))
    }

    /// Gemini CLI also expands `$NAME` if the variable is set. Other clients leave it to a shell, so in
    /// their files only a whole value counts. In Gemini's, a whole value must be set.
    fn with_braces(&self, text: &str, lookup: Lookup<'_>) -> String {
        let is_gemini = self
            .file
            .iter()
            .any(|part| part.to_string_lossy().trim_start_matches('.').starts_with("gemini"));
        let mut parts = text.split('$');
        let start = parts.next().unwrap_or_default().to_owned();
        parts.fold(start, |before, part| {
            let end = part.find(|next: char| !next.is_ascii_alphanumeric() && next != '_');
            let (name, rest) = part.split_at(end.unwrap_or(part.len()));
            let is_whole = name.len() + 1 == text.len();
            let is_reference = name.starts_with(|first: char| !first.is_ascii_digit())
                && (is_gemini || is_whole)
                && (is_gemini && is_whole || lookup(name).is_some());
            if is_reference {
                format!("{before}${{{name}}}{rest}")
            } else {
                format!("{before}${part}")
            }
        })
    }

    /// Replaces `${NAME}`, `${NAME:-default}` and the references of VS Code.
    fn expand(&self, mut text: &str, lookup: Lookup<'_>) -> Result<String, String> {
        let mut expanded = String::new();
        while let Some((before, rest)) = text.split_once("${")
            && let Some(end) = closing_brace(rest)
        {
            let (name, default) = match rest[..end].split_once(":-") {
                Some((name, default)) => (name, Some(default)),
                None => (&rest[..end], None),
            };
            let name = name.strip_prefix("env:").or(name.strip_prefix("input:")).unwrap_or(name);
            let value = match name {
                "workspaceFolder" | "workspaceRoot" | "CLAUDE_PROJECT_DIR" => {
                    Some(self.project.to_string_lossy().into_owned())
                }
                "userHome" => env::var("HOME").ok(),
                "pathSeparator" | "/" => Some("/".into()),
                _ => lookup(name),
            };
            expanded += before;
            expanded += &match (value, default) {
                (Some(value), _) if !value.is_empty() || default.is_none() => value,
                (_, Some(default)) => self.expand(default, lookup)?,
                (_, None) => {
                    let name = name.escape_debug();
                    return Err(format!(
                        "{name} is not set; export it, or pass --env {name}=VALUE"
                    ));
                }
            };
            text = &rest[end + 1..];
        }
        Ok(expanded + text)
    }
}

/// The offset of the brace that ends a reference. Deeper nesting than this is left as text.
fn closing_brace(text: &str) -> Option<usize> {
    const DEPTH_MAX: usize = 16;
    let mut depth = 0;
    for (offset, byte) in text.bytes().enumerate() {
        match byte {
            b'{' if depth == DEPTH_MAX => return None,
            b'{' => depth += 1,
            b'}' if depth == 0 => return Some(offset),
            b'}' => depth -= 1,
            _ => {}
        }
    }
    None
}

fn parse(file: &Path, text: &str) -> Result<Value, String> {
    if file.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml")) {
        return toml::from_str(text).map_err(|error| {
            let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
            format!("invalid TOML on line {}", before.matches('\n').count() + 1)
        });
    }
    let options = ParseOptions { allow_missing_commas: false, ..ParseOptions::default() };
    jsonc_parser::parse_to_serde_value(text, &options)
        .map_err(|error| format!("invalid JSON: {error}"))
}

/// Claude Code keeps servers by project directory. Returns the innermost project around the current
/// directory, or else the only one with the wanted server.
fn claude_project<'a>(
    root: &'a Value,
    name: Option<&str>,
) -> Option<(&'a Path, &'a Map<String, Value>)> {
    let has_server =
        |servers: &&Map<_, _>| name.map_or(!servers.is_empty(), |name| servers.contains_key(name));
    let projects: Vec<_> = (root["projects"].as_object()?.iter())
        .filter_map(|(path, keys)| {
            Some((Path::new(path), keys["mcpServers"].as_object().filter(has_server)?))
        })
        .collect();
    let here = env::current_dir().unwrap_or_default();
    let around =
        projects.iter().filter(|(path, _)| here.starts_with(path)).max_by_key(|(path, _)| *path);
    let is_only = projects.len() == 1
        && root["mcpServers"].as_object().is_none_or(|servers| !has_server(&servers));
    around.or(projects.first().filter(|_| is_only)).copied()
}

fn select(
    root: &Value,
    of_project: Option<&Map<String, Value>>,
    name: Option<&str>,
) -> Result<(String, Map<String, Value>), String> {
    let tables = TABLES.iter().filter_map(|pointer| root.pointer(pointer)?.as_object());
    let servers: BTreeMap<_, _> =
        tables.rev().chain(of_project).flatten().map(|(name, keys)| (&**name, keys)).collect();
    let names = || {
        servers.keys().map(|name| name.escape_debug().to_string()).collect::<Vec<_>>().join(", ")
    };
    let (name, keys) = match (name, servers.first_key_value()) {
        (_, None) => return Err("expected a server in `mcpServers`, `servers`, `context_servers`, `mcp_servers` or this directory's entry of `projects`".into()),
        (None, Some(only)) if servers.len() == 1 => only,
        (None, _) => {
            return Err(format!("choose a server with --server; the file has {}", names()));
        }
        (Some(name), _) => servers.get_key_value(name).ok_or_else(|| {
            let near = near::word(name, servers.keys().copied());
            format!("unknown server `{name}`{near}; the file has {}", names())
        })?,
    };
    let keys = keys.as_object().cloned();
    Ok((
        (*name).into(),
        keys.ok_or_else(|| format!("expected an object for server `{}`", name.escape_debug()))?,
    ))
}
