//! Variables whose values stay out of system files, saved plans and reports.

use std::collections::{BTreeMap, BTreeSet};
use std::env::{self, VarError};
use std::path::Path;

use holdover::world::World;
use holdover_engine::evidence::Secrets;
use holdover_harness::system::private_values;
use serde_json::Value;

use super::convert::{ReferenceReader, git};
use super::env_file;
use super::error::Invalid;
use super::schema::{Command, Host, Reference, Rule, Scalar, SystemFile};
use crate::mcp_config::Server;

/// A host's `env-file` and `env-from`, whose values may refer to those files.
type Sources = (Vec<String>, BTreeMap<String, Reference>);

/// The values of a file's `secrets`, its env-files and its references.
#[derive(Clone, Default)]
pub(super) struct Variables {
    secrets: BTreeMap<String, String>,
    /// All that reports mask.
    masked: Secrets,
    /// The variables of each env-file, by its path in the system file.
    files: BTreeMap<String, BTreeMap<String, String>>,
    /// The values of `env-from`.
    referred: BTreeMap<Sources, BTreeMap<String, String>>,
}

impl Variables {
    /// Values from the command line, which take precedence over the environment.
    pub(super) fn given(values: &[(String, String)]) -> Self {
        Self { secrets: values.iter().cloned().collect(), ..Self::default() }
    }

    /// Finds the value of each secret that a file names, and reads its env-files from `directory`.
    pub(super) fn resolve(
        &self,
        file: &SystemFile,
        path: &Path,
        directory: &Path,
    ) -> Result<Self, Invalid> {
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
        // A value gets the name under which it is added first.
        let of_files = resolved.files.values().chain(resolved.referred.values()).flatten();
        for (name, value) in of_files {
            private_values::add_entry(&mut resolved.masked, name, value);
        }
        let is_ignored = git::ignores(path);
        let of_rules: Vec<_> = file.rules.iter().filter_map(Rule::host).collect();
        let mut directories = BTreeSet::from([directory.to_owned()]);
        for host in file.host_tables().map(|(.., host)| host).chain(&of_rules) {
            add_literals(&mut resolved.masked, host, is_ignored);
            directories.extend(host.cwd.iter().map(|cwd| directory.join(cwd)));
        }
        for directory in directories {
            private_values::add_dotenv_files(&mut resolved.masked, &directory);
        }
        Ok(resolved)
    }

    /// Adds a host's env-file and secrets.
    fn add(&mut self, given: &Self, host: &Host, directory: &Path) -> Result<(), Invalid> {
        for path in host.env_file.iter() {
            let variables = env_file::read(&directory.join(path))
                .map_err(|problem| Invalid::at("env-file", format!("`env-file`: {problem}")))?;
            self.files.insert(path.clone(), variables);
        }
        self.add_references(given, host, directory)?;
        let of_files = self.of_files(host);
        for name in host.secrets.iter() {
            let locate = |message| Invalid::at("secrets", message);
            if host.env.contains_key(name) {
                return Err(locate(format!("{name} is in both `env` and `secrets`; keep one")));
            }
            if let Some(value) = of_files.get(name) {
                self.masked.add(name, value);
            } else {
                let value = given.secret(name, host, directory).map_err(locate)?;
                self.masked.add(name, &value);
                self.secrets.insert(name.clone(), value);
            }
        }
        Ok(())
    }

    fn add_references(
        &mut self,
        given: &Self,
        host: &Host,
        directory: &Path,
    ) -> Result<(), Invalid> {
        let inherited = host.env_file.iter().flat_map(|path| &self.files[path]);
        let mut reader = ReferenceReader::new(directory, inherited);
        let mut values = BTreeMap::new();
        for (name, reference) in &host.env_from {
            let locate = |problem: &str| {
                Invalid::at(name, format!("`env-from.{name}`: {problem}")).within("env-from")
            };
            if name.is_empty() || name.contains(['=', '\0']) {
                return Err(locate("a variable needs a name without `=` or NUL"));
            } else if host.env.contains_key(name) {
                return Err(locate("it is in `env` too; keep one"));
            }
            let value = match &reference.file {
                None => given.value(&reference.name).and_then(|value| reference.part_of(&value)),
                Some(file) => match reader.value(reference) {
                    // Another machine lacks the files that Git ignores.
                    Err(problem) if !directory.join(file).exists() => {
                        given.value(name).map_err(|unset| format!("{problem}; {unset}"))
                    }
                    value => value,
                },
            };
            values.insert(name.clone(), value.map_err(|problem| locate(&problem))?);
        }
        self.referred.insert((host.env_file.to_vec(), host.env_from.clone()), values);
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

    /// The variables of a host's `env-file` and `env-from`.
    pub(super) fn of_files(&self, host: &Host) -> BTreeMap<String, String> {
        let files = host.env_file.iter().filter_map(|path| self.files.get(path));
        let referred = self.referred.get(&(host.env_file.to_vec(), host.env_from.clone()));
        files.chain(referred).flat_map(Clone::clone).collect()
    }

    /// Applies `expand` to a text that is needed before the host starts. An unknown name stays.
    pub(super) fn expanded(&self, text: &str, host: &Host) -> String {
        let mut values = self.secrets.clone();
        values.retain(|name, _| host.secrets.contains(name));
        values.extend(self.of_files(host));
        values.extend(host.env.iter().map(|(name, value)| (name.clone(), value.to_string())));
        let references = values.into_iter().map(|(name, value)| (format!("${{{name}}}"), value));
        substitute(text, references.chain([("$${".into(), "${".into())]))
    }

    /// Applies `expand` to `image`, `user`, `cwd` and `settings`.
    pub(super) fn expand_keys(&self, file: &mut SystemFile) {
        for host in
            file.hosts.values_mut().chain(file.clients.values_mut()).filter(|host| host.expand)
        {
            let scalar =
                |value: &Scalar, host: &Host| Scalar::Text(self.expanded(&value.to_string(), host));
            host.image = host.image.as_ref().map(|image| self.expanded(image, host));
            host.user = host.user.as_ref().map(|user| scalar(user, host));
            host.cwd =
                host.cwd.as_ref().map(|path| self.expanded(&path.to_string_lossy(), host).into());
            host.settings = host
                .settings
                .iter()
                .map(|(name, value)| (name.clone(), scalar(value, host)))
                .collect();
        }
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

    pub(super) fn add_to(&self, world: &mut World) {
        world.add_secrets(&self.masked);
    }

    /// Masks a message that was made outside a run.
    pub(super) fn mask(&self, text: &str) -> String {
        self.masked.mask(text).into_owned()
    }

    /// The text that distinguishes two sweeps of one file. Only a hash of it is stored.
    pub(super) fn identity(&self) -> String {
        let all =
            self.secrets.iter().chain(self.files.values().chain(self.referred.values()).flatten());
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

/// Adds the values that the system file itself has for a host. They are private only if Git ignores that file.
fn add_literals(masked: &mut Secrets, host: &Host, is_ignored: bool) {
    let password = host.store_login.as_ref().and_then(|login| login.password.as_ref());
    let variables = host.env.iter().map(|(name, value)| (name.as_str(), value));
    for (name, value) in variables.chain(password.map(|value| ("password", value))) {
        if is_ignored {
            masked.add_private(name, &value.to_string());
        } else {
            masked.add_setting(name, &value.to_string());
        }
    }
    for Command::Arguments(words) in host.command.iter().chain(&host.upgrade).chain(&host.setup) {
        for word in words {
            masked.add_argument(word);
        }
    }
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
