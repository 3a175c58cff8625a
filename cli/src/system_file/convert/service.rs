//! Converts the keys of one service.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::super::schema::{Scalar, StopSignal, Time};
use super::environment::Environment;
use super::interpolation::{Interpolator, Scope};
use super::keys::{Keys, NO_EQUIVALENT, Omission};
use super::location::Base;
use super::long_syntax::one_or_many;
use super::preset::Preset;
use super::storage::{self, Mount};
use super::words;

const SIGNALS: [(&str, &str); 8] = [
    ("1", "HUP"),
    ("2", "INT"),
    ("3", "QUIT"),
    ("9", "KILL"),
    ("10", "USR1"),
    ("12", "USR2"),
    ("15", "TERM"),
    ("28", "WINCH"),
];

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Condition {
    Started,
    Healthy,
    Completed,
}

pub(super) struct Dependency {
    pub(super) service: String,
    pub(super) condition: Condition,
    pub(super) is_required: bool,
    /// The name that a link gives to the other service.
    pub(super) alias: Option<String>,
}

impl Dependency {
    pub(super) fn ready(service: &str) -> Self {
        Self {
            service: service.into(),
            condition: Condition::Healthy,
            is_required: true,
            alias: None,
        }
    }
}

/// What runs on a service's host.
#[derive(Default)]
pub(super) enum Runner {
    #[default]
    Image,
    Preset(Preset),
    Checkout(Local),
}

/// A process that runs on the machine's own files.
pub(super) struct Local {
    pub(super) role: Role,
    pub(super) directory: PathBuf,
    /// The service behind each port of `localhost`.
    pub(super) forwards: BTreeMap<u16, String>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    Web,
    Worker,
    Migration,
}

/// The absolute paths of a `build`, and its stage.
#[derive(Clone, Default)]
pub(super) struct Build {
    pub(super) context: PathBuf,
    pub(super) dockerfile: PathBuf,
    pub(super) target: Option<String>,
    /// With placeholders for secrets.
    pub(super) arguments: BTreeMap<String, String>,
}

/// A service in the terms of a system file. Its commands, image, user and directory have placeholders for secrets.
#[derive(Default)]
pub(super) struct Service {
    /// The name in the Compose file.
    pub(super) name: String,
    pub(super) image: String,
    pub(super) build: Option<Build>,
    pub(super) runner: Runner,
    pub(super) entrypoint: Option<Vec<String>>,
    pub(super) command: Option<Vec<String>>,
    pub(super) health_check: Option<Vec<String>>,
    /// The command that fills its volumes once.
    pub(super) setup: Option<Vec<String>>,
    /// The first TCP port, as a suggestion for `ready`.
    pub(super) port: Option<u16>,
    /// The first port on the developer's machine.
    pub(super) published_port: Option<u16>,
    pub(super) user: Option<String>,
    pub(super) cwd: Option<String>,
    pub(super) replicas: usize,
    pub(super) restart: &'static str,
    pub(super) stop_signal: Option<String>,
    pub(super) stop_grace: Option<String>,
    pub(super) environment: Environment,
    pub(super) mounts: Vec<Mount>,
    pub(super) dependencies: Vec<Dependency>,
    /// Each with the key that gives it.
    pub(super) aliases: Vec<(&'static str, String)>,
    pub(super) omissions: Vec<Omission>,
    pub(super) guesses: Vec<String>,
}

/// The settings that all services share.
pub(super) struct Context<'a> {
    pub(super) project: &'a str,
    pub(super) directory: &'a Path,
    pub(super) scope: &'a Scope,
    /// The top-level `secrets` and `configs`.
    pub(super) files: &'a Value,
}

impl Service {
    /// The paths of errors and omissions start at the service.
    pub(super) fn new(
        name: &str,
        mut keys: Keys,
        context: &Context<'_>,
        interpolator: &mut Interpolator,
    ) -> Result<Self, String> {
        let build = Some(keys.take("build")).filter(|build| !build.is_null()).map(|build| {
            let path = |directory, text| Base { directory, interpolator }.path(text);
            let context = path(context.directory, build["context"].as_str().unwrap_or("."));
            let dockerfile = path(&context, build["dockerfile"].as_str().unwrap_or("Dockerfile"));
            let target = build["target"].as_str().map(|name| interpolator.reveal(name));
            Build {
                context,
                dockerfile,
                target: target.filter(|name| !name.is_empty()),
                arguments: build_arguments(&build["args"]),
            }
        });
        let is_built = build.is_some();
        let built_image = is_built.then(|| format!("{}-{name}", context.project));
        let image = keys.hidden_text("image")?.or(built_image);
        let mut service = Self {
            name: name.into(),
            image: image.ok_or_else(|| keys.expected("image", "an `image` or a `build`"))?,
            build,
            user: keys.hidden_text("user")?,
            cwd: keys.hidden_text("working_dir")?,
            ..Self::default()
        };
        let omissions = &mut service.omissions;
        service.environment = Environment::of(&mut keys, context.scope, interpolator, omissions)?;
        service.mounts =
            storage::convert(&mut keys, (context.files, is_built), interpolator, omissions)?;
        service.entrypoint = service.words(&mut keys, "entrypoint", interpolator)?;
        service.command =
            service.words(&mut keys, "command", interpolator)?.filter(|words| !words.is_empty());
        if service.command.as_ref().is_some_and(|words| words[0].is_empty()) {
            return Err(keys.expected("command", "a first word that is not empty"));
        }
        service.read_health_check(keys.table("healthcheck")?, interpolator)?;
        service.read_dependencies(&mut keys, interpolator)?;
        service.read_network(&mut keys, interpolator)?;
        service.read_deployment(&mut keys, interpolator)?;
        service.read_stop(&mut keys, interpolator)?;
        service.omissions.extend(keys.rest(NO_EQUIVALENT));
        Ok(service)
    }

    pub(super) fn named(name: &str) -> Self {
        Self { name: name.into(), replicas: 1, ..Self::default() }
    }

    pub(super) fn preset(&self) -> Option<&Preset> {
        if let Runner::Preset(preset) = &self.runner { Some(preset) } else { None }
    }

    pub(super) fn role(&self) -> Option<Role> {
        if let Runner::Checkout(local) = &self.runner { Some(local.role) } else { None }
    }

    pub(super) fn awaits(&self, service: &str) -> bool {
        self.dependencies.iter().any(|dependency| dependency.service == service)
    }

    pub(super) fn guess(&mut self, text: String) {
        if !self.guesses.contains(&text) {
            self.guesses.push(text);
        }
    }

    pub(super) fn omit(&mut self, key: &str, reason: &str) {
        self.omissions.push(Omission { key: key.into(), reason: reason.into() });
    }

    fn words(
        &mut self,
        keys: &mut Keys,
        key: &str,
        interpolator: &mut Interpolator,
    ) -> Result<Option<Vec<String>>, String> {
        match keys.take(key) {
            Value::Null => Ok(None),
            Value::String(text) => {
                let unfinished = || keys.expected(key, "closed quotes, and no `\\` at the end");
                let (words, is_cut) = words::split(&text).ok_or_else(unfinished)?;
                let real = words::split(&interpolator.reveal(&text));
                if is_cut || real.as_ref().is_some_and(|(_, is_cut)| *is_cut) {
                    self.omit(
                        key,
                        "Compose ignores everything from the first shell operator; use `sh -c`",
                    );
                }
                let split = real.and_then(|(real, _)| split_secrets(&words, &real, interpolator));
                if split.is_none() {
                    self.omit(
                        key,
                        "a secret stays one word, but Compose would split or unquote it",
                    );
                }
                Ok(Some(split.unwrap_or(words)))
            }
            list => keys.words(key, list).map(Some),
        }
    }

    fn read_health_check(
        &mut self,
        mut check: Keys,
        interpolator: &Interpolator,
    ) -> Result<(), String> {
        let test = match check.take("test") {
            Value::String(script) => vec!["CMD-SHELL".into(), script],
            list => check.words("test", list)?,
        };
        let is_disabled = check.flag("disable", interpolator)? == Some(true);
        match test.split_first().map(|(kind, words)| (kind.as_str(), words)) {
            _ if is_disabled || test == ["NONE"] => {
                self.omit("healthcheck", "the image's health check applies unless you set `ready`");
            }
            None => {}
            Some(("CMD", words @ [first, ..])) if !first.is_empty() => {
                self.health_check = Some(words.into());
            }
            Some(("CMD-SHELL", words @ [_, ..])) => {
                self.health_check = Some([&["/bin/sh".into(), "-c".into()], words].concat());
            }
            Some(_) => {
                return Err(check.expected("test", "CMD or CMD-SHELL and a command, or NONE"));
            }
        }
        self.omissions.extend(
            check.rest("the probe repeats until it first succeeds, within `limits.startup`"),
        );
        Ok(())
    }

    fn read_dependencies(
        &mut self,
        keys: &mut Keys,
        interpolator: &Interpolator,
    ) -> Result<(), String> {
        let mut all = keys.table("depends_on")?;
        for service in all.names() {
            let mut one = all.table(&service)?;
            let condition = match one.text("condition", interpolator)?.as_deref() {
                None | Some("service_started") => Condition::Started,
                Some("service_healthy") => Condition::Healthy,
                Some("service_completed_successfully") => Condition::Completed,
                Some(_) => {
                    let form = "service_started, service_healthy or service_completed_successfully";
                    return Err(one.expected("condition", form));
                }
            };
            let is_required = one.flag("required", interpolator)? != Some(false);
            self.dependencies.push(Dependency { service, condition, is_required, alias: None });
            self.omissions.extend(one.rest(NO_EQUIVALENT));
        }
        for link in keys.list("links", interpolator)? {
            let (service, alias) = link.split_once(':').unzip();
            self.dependencies.push(Dependency {
                service: service.unwrap_or(&link).into(),
                condition: Condition::Started,
                is_required: true,
                alias: alias.map(String::from),
            });
        }
        Ok(())
    }

    fn read_network(&mut self, keys: &mut Keys, interpolator: &Interpolator) -> Result<(), String> {
        for key in ["container_name", "hostname"] {
            let Some(alias) = keys.text(key, interpolator)? else { continue };
            if key == "hostname" && alias != self.name {
                self.omit(key, "it is only an alias; the program sees the name of its host");
            }
            self.aliases.push((key, alias));
        }
        let mut networks = keys.table("networks")?;
        if networks.names().iter().any(|name| name != "default") {
            self.omit("networks", "all hosts are on one network");
        }
        for name in networks.names() {
            let mut network = networks.table(&name)?;
            let aliases = network.list("aliases", interpolator)?;
            self.aliases.extend(aliases.into_iter().map(|alias| ("networks", alias)));
            self.omissions.extend(network.rest(NO_EQUIVALENT));
        }
        for key in ["ports", "expose"] {
            let ports = one_or_many(keys.take(key));
            if !ports.is_empty() {
                self.omit(
                    key,
                    "clients reach every port by the host's name, and none is published",
                );
            }
            self.port =
                self.port.or_else(|| ports.iter().find_map(|item| tcp_port(item, interpolator)));
            self.published_port = self
                .published_port
                .or_else(|| ports.iter().find_map(|item| published_port(item, interpolator)));
        }
        Ok(())
    }

    fn read_deployment(
        &mut self,
        keys: &mut Keys,
        interpolator: &Interpolator,
    ) -> Result<(), String> {
        let count = |keys: &mut Keys, key| {
            let number = keys.text(key, interpolator)?.map(|text| text.parse::<u16>());
            number.transpose().map_err(|_| keys.expected(key, "a number of replicas"))
        };
        let mut deploy = keys.table("deploy")?;
        self.replicas =
            count(keys, "scale")?.or(count(&mut deploy, "replicas")?).unwrap_or(1).into();
        let restart = keys.text("restart", interpolator)?;
        self.restart = match restart.as_deref().unwrap_or("no") {
            "no" | "false" => "never",
            "always" | "unless-stopped" => "always",
            "on-failure" => "on-failure",
            limited if limited.starts_with("on-failure:") => {
                self.omit("restart", "the number of restarts has no limit");
                "on-failure"
            }
            _ => return Err(keys.expected("restart", "no, always, on-failure or unless-stopped")),
        };
        let mut policy = deploy.table("restart_policy")?;
        self.restart = match policy.text("condition", interpolator)?.as_deref() {
            None => self.restart,
            Some("none" | "no") => "never",
            Some("on-failure") => "on-failure",
            Some("any" | "always" | "unless-stopped") => "always",
            Some(_) => return Err(policy.expected("condition", "none, on-failure or any")),
        };
        self.omissions.extend([policy, deploy].iter().flat_map(|keys| keys.rest(NO_EQUIVALENT)));
        Ok(())
    }

    fn read_stop(&mut self, keys: &mut Keys, interpolator: &Interpolator) -> Result<(), String> {
        if let Some(signal) = keys.text("stop_signal", interpolator)? {
            let named = SIGNALS.iter().find(|(number, _)| *number == signal);
            let name = named.map_or(&*signal, |(_, name)| name).to_ascii_uppercase();
            let name = format!("SIG{}", name.trim_start_matches("SIG"));
            if serde_json::from_value::<StopSignal>(name.as_str().into()).is_ok() {
                self.stop_signal = Some(name);
            } else {
                self.omit("stop_signal", "`stop-signal` does not support this signal");
            }
        }
        self.stop_grace = keys.text("stop_grace_period", interpolator)?;
        // A system file has no duration of zero.
        if matches!(self.stop_grace.as_deref(), Some("0" | "0s")) {
            self.stop_grace = Some("1ms".into());
        }
        if self.stop_grace.clone().is_some_and(|text| Time::try_from(Scalar::Text(text)).is_err()) {
            return Err(
                keys.expected("stop_grace_period", "a duration such as 1m30s, of at most 24h")
            );
        }
        Ok(())
    }
}

/// Reads a mapping, or a list of `NAME=VALUE`.
fn build_arguments(arguments: &Value) -> BTreeMap<String, String> {
    let listed = arguments
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|item| item.as_str()?.split_once('='));
    let mapped = arguments
        .as_object()
        .into_iter()
        .flatten()
        .filter_map(|(name, value)| Some((&**name, value.as_str()?)));
    listed.chain(mapped).map(|(name, value)| (name.into(), value.into())).collect()
}

/// Splits the secrets among `words` until they stand for the `real` words.
fn split_secrets(
    words: &[String],
    real: &[String],
    interpolator: &mut Interpolator,
) -> Option<Vec<String>> {
    let mut split = Vec::new();
    for word in words {
        if real.get(split.len()) == Some(&interpolator.reveal(word)) {
            split.push(word.clone());
        } else {
            split.extend(interpolator.split(word)?);
        }
    }
    split.iter().map(|word| interpolator.reveal(word)).eq(real.iter().cloned()).then_some(split)
}

/// The container's side of an item of `ports` or `expose`.
fn tcp_port(item: &Value, interpolator: &Interpolator) -> Option<u16> {
    let text = item.get("target").unwrap_or(item).as_str().filter(|_| item["protocol"] != "udp")?;
    let text = interpolator.copy(text.rsplit(':').next()?);
    text.rsplit(':').next()?.trim_end_matches("/tcp").parse().ok().filter(|port| *port != 0)
}

fn published_port(item: &Value, interpolator: &Interpolator) -> Option<u16> {
    match item["published"].as_str() {
        Some(port) => interpolator.reveal(port).parse().ok(),
        None => interpolator.reveal(item.as_str()?).rsplit(':').nth(1)?.parse().ok(),
    }
}
