//! Variables whose values stay out of system files, saved plans and reports.

use std::collections::BTreeMap;
use std::env::{self, VarError};
use std::path::{Path, PathBuf};

use holdover::evidence::Secrets;
use holdover::world::World;
use serde_json::Value;

use super::env_file;
use super::error::Invalid;
use super::schema::{Command, Host, SystemFile};
use crate::mcp_config::Server;

/// A shorter value in a file's `env` is more likely a name than a credential.
const FILE_CHARS_MIN: usize = 8;

/// The values of a file's `secrets`, its env-files, and the credentials in those and in `env` tables.
#[derive(Clone, Default)]
pub(super) struct Variables {
    secrets: BTreeMap<String, String>,
    credentials: Vec<(String, String)>,
    /// The variables of each env-file, by its path in the system file.
    files: BTreeMap<PathBuf, BTreeMap<String, String>>,
}

impl Variables {
    /// Values from the command line, which take precedence over the environment.
    pub(super) fn given(values: &[(String, String)]) -> Self {
        Self { secrets: values.iter().cloned().collect(), ..Self::default() }
    }

    /// Finds the value of each secret that a file names, and reads its env-files from `directory`.
    pub(super) fn resolve(&self, file: &SystemFile, directory: &Path) -> Result<Self, Invalid> {
        let mut resolved = Self::default();
        for (section, name, host) in file.host_tables() {
            resolved
                .add(self, host, directory)
                .map_err(|error| error.within(name).within(section))?;
        }
        for (index, rule) in file.rules.iter().enumerate() {
            let Some(host) = rule.host() else { continue };
            resolved
                .add(self, &host, directory)
                .map_err(|error| error.within(index).within("rules"))?;
        }
        let of_hosts = file.host_tables().flat_map(|(.., host)| &host.env);
        let of_tables = of_hosts.chain(file.rules.iter().flat_map(|rule| &rule.env));
        let of_tables = of_tables.map(|(name, value)| (name, value.to_string()));
        let of_files = resolved.files.values().flatten().map(|(name, value)| (name, value.clone()));
        for (name, value) in of_tables.chain(of_files) {
            resolved.credentials.extend(credentials_in(name, &value));
        }
        Ok(resolved)
    }

    /// Adds a host's env-file and secrets.
    fn add(&mut self, given: &Self, host: &Host, directory: &Path) -> Result<(), Invalid> {
        if let Some(path) = &host.env_file {
            let variables = env_file::read(&directory.join(path))
                .map_err(|problem| Invalid::at("env-file", format!("`env-file`: {problem}")))?;
            self.files.insert(path.clone(), variables);
        }
        for Command::Arguments(words) in host.command.iter().chain(&host.upgrade).chain(&host.setup)
        {
            // In an inline script, `token = response.json()` is code.
            let plain = words.iter().filter(|word| !word.contains(['\n', '(', '$', '<']));
            self.credentials.extend(plain.flat_map(|word| credentials_in("command", word)));
        }
        if let Some(password) = host.store_login.as_ref().and_then(|login| login.password.as_ref())
        {
            self.credentials.extend(credentials_in("password", &password.to_string()));
        }
        for name in host.secrets.iter() {
            let locate = |message| Invalid::at("secrets", message);
            if host.env.contains_key(name) {
                return Err(locate(format!("{name} is in both `env` and `secrets`; keep one")));
            }
            let in_file = self.of_env_file(host).find(|(own, _)| *own == name);
            if let Some(value) = in_file.map(|(_, value)| value.clone()) {
                self.credentials.push((name.clone(), value));
            } else {
                let value = given.secret(name, host, directory).map_err(locate)?;
                self.secrets.insert(name.clone(), value);
            }
        }
        Ok(())
    }

    /// Returns a secret from the command line, the host's `secrets-from` or the environment.
    fn secret(&self, name: &str, host: &Host, directory: &Path) -> Result<String, String> {
        let source = host.secrets_from.as_ref().filter(|_| !self.secrets.contains_key(name));
        let Some(source) = source else { return self.value(name) };
        // A plan also replays on a machine without the file, if the variables are exported.
        let server = match Server::read(&directory.join(&source.config), source.server.as_deref()) {
            Ok(server) => server,
            Err(problem) => return self.value(name).map_err(|unset| format!("{problem}; {unset}")),
        };
        let lookup = |name: &str| {
            host.env.get(name).map(ToString::to_string).or_else(|| self.value(name).ok())
        };
        let configured = server.variables(|key| key == name, &lookup)?.remove(name);
        configured.map_or_else(|| self.value(name), Ok)
    }

    /// The variables in a host's env-file, if it has one.
    pub(super) fn of_env_file(
        &self,
        host: &Host,
    ) -> impl Iterator<Item = (&String, &String)> + use<'_> {
        host.env_file.as_ref().and_then(|path| self.files.get(path)).into_iter().flatten()
    }

    /// Returns a variable's value, from the command line or else from the environment.
    pub(super) fn value(&self, name: &str) -> Result<String, String> {
        if name.is_empty() || name.contains(['=', '\0']) {
            return Err("expected the name of a variable, without `=` or a value".into());
        }
        self.secrets.get(name).cloned().map_or_else(|| env::var(name), Ok).map_err(|error| match error {
            VarError::NotPresent => format!(
                "the variable {name} is not set; export it, or pass --env {name}=VALUE to `mcp` or `replay`"
            ),
            VarError::NotUnicode(_) => format!("the value of the variable {name} is not UTF-8"),
        })
    }

    fn all(&self) -> impl Iterator<Item = (&String, &String)> {
        self.secrets.iter().chain(self.credentials.iter().map(|(name, value)| (name, value)))
    }

    pub(super) fn add_to(&self, world: &mut World) {
        self.all().for_each(|(name, value)| world.secret(name, value));
    }

    /// Masks a message that was made outside a run.
    pub(super) fn mask(&self, text: &str) -> String {
        let mut secrets = Secrets::default();
        self.all().for_each(|(name, value)| secrets.add(name, value));
        secrets.mask(text).into_owned()
    }

    /// The text that distinguishes two sweeps of one file. Only a hash of it is stored.
    pub(super) fn identity(&self) -> String {
        let all = self.secrets.iter().chain(self.files.values().flatten());
        all.flat_map(|(name, value)| ["\0", name, "=", value]).collect()
    }

    /// Replaces each secret with its marker, in text that is stored and read again.
    pub(super) fn conceal(&self, text: &str) -> String {
        let secrets = self.secrets.iter().filter(|(name, value)| Secrets::can_mask(name, value));
        substitute(text, secrets.map(|(name, value)| (value.clone(), Secrets::marker(name))))
    }

    /// Reverses [`conceal`](Self::conceal).
    pub(super) fn reveal(&self, text: &str) -> String {
        substitute(
            text,
            self.secrets.iter().map(|(name, value)| (Secrets::marker(name), value.clone())),
        )
    }
}

/// The parts of a value that are masked without being listed in `secrets`, each with `name`.
fn credentials_in(name: &str, value: &str) -> Vec<(String, String)> {
    let parts = if Secrets::is_credential(name) {
        vec![value]
    } else {
        Secrets::credentials_in(name, value)
    };
    let long = parts.into_iter().filter(|text| text.chars().count() >= FILE_CHARS_MIN);
    long.map(|text| (name.into(), text.into())).collect()
}

/// Replaces the longest match at each position, and never searches a replacement.
fn substitute(mut text: &str, replacements: impl Iterator<Item = (String, String)>) -> String {
    let (replacements, mut result) = (replacements.collect::<Vec<_>>(), String::new());
    loop {
        let matches =
            replacements.iter().filter_map(|(old, new)| Some((text.find(old)?, old, new)));
        let Some((start, old, new)) =
            matches.min_by_key(|(start, old, _)| (*start, usize::MAX - old.len()))
        else {
            return result + text;
        };
        result.extend([&text[..start], new]);
        text = &text[start + old.len()..];
    }
}

/// Applies `change` to every string in a JSON value.
pub(super) fn change_strings(value: &mut Value, change: &impl Fn(&str) -> String) {
    match value {
        Value::String(text) => *text = change(text),
        Value::Array(items) => items.iter_mut().for_each(|item| change_strings(item, change)),
        Value::Object(fields) => {
            fields.values_mut().for_each(|field| change_strings(field, change));
        }
        _ => {}
    }
}

/// Replaces the values of `--env` with markers in part of a generated system file.
pub fn conceal(value: &mut Value, given: &[(String, String)]) {
    let variables = Variables::given(given);
    change_strings(value, &|text| variables.conceal(text));
}
