//! The services of a project, as read from its Compose files and written as a system file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use holdover_events::text::shell_word;
use serde_json::{Value, json};

use super::super::names::HOSTS_MAX;
use super::environment::{Environment, References};
use super::git;
use super::interpolation::{Interpolator, Scope};
use super::keys::{Keys, NO_EQUIVALENT, Omission};
use super::location::shown;
use super::output::{Output, one_line};
use super::preset::{Kind, Preset};
use super::project::{self, Project};
use super::service::{Context, Role, Runner, Service};
use super::topology::{self, Names, Place};
use crate::conversion::{Conversion, Converted};

/// Far more than a system file can hold, so that the user can still delete some.
pub(super) const SERVICES_MAX: usize = 4 * HOSTS_MAX;

#[derive(Default)]
pub(super) struct System {
    pub(super) name: String,
    /// The names of the files.
    pub(super) label: String,
    /// The `docker compose` command with the options for this project.
    compose: String,
    pub(super) services: Vec<Service>,
    /// The services with no replicas.
    inactive: BTreeSet<String>,
    /// The names of services that are yet to be added.
    pub(super) reserved: BTreeSet<String>,
    pub(super) omissions: Vec<Omission>,
    pub(super) notes: Vec<String>,
    /// The commands that install the project's packages.
    pub(super) steps: Vec<String>,
}

impl System {
    pub(super) fn load(
        files: &[PathBuf],
        profiles: &[String],
        mut interpolator: Interpolator,
    ) -> Result<(Self, Interpolator), String> {
        Ok((Self::read(files, profiles, &mut interpolator)?, interpolator))
    }

    pub(super) fn presets(&self) -> impl Iterator<Item = (&str, &Preset)> {
        self.services.iter().filter_map(|service| Some((service.name.as_str(), service.preset()?)))
    }

    /// Each port of the developer's machine that leads to a preset, with that preset's name.
    pub(super) fn published_presets(&self) -> Vec<(u16, String)> {
        let presets =
            self.services.iter().filter(|service| matches!(service.runner, Runner::Preset(_)));
        presets
            .filter_map(|service| Some((service.published_port?, service.name.clone())))
            .collect()
    }

    /// Adds a preset whose need is guessed from `sign`.
    pub(super) fn add_preset(&mut self, name: &str, preset: Preset, sign: &str) -> &mut Service {
        let mut service = Service::named(&self.reserve_name(name));
        service.runner = Runner::Preset(preset);
        service.guess(format!("it is needed, because of {sign}"));
        let index = self.services.len();
        self.services.push(service);
        &mut self.services[index]
    }

    pub(super) fn reserve_name(&mut self, wanted: &str) -> String {
        let mut name = wanted.to_owned();
        let mut number = 1;
        while self.services.iter().any(|service| service.name == name)
            || !self.reserved.insert(name.clone())
        {
            number += 1;
            name = format!("{wanted}{number}");
        }
        name
    }

    /// Adds a note once.
    pub(super) fn note(&mut self, text: String) {
        if !self.notes.contains(&text) {
            self.notes.push(text);
        }
    }

    /// A system file cannot refer to the commands of a Dockerfile, a manifest or uWSGI's settings.
    pub(super) fn note_if_ignored(&mut self, file: &Path) {
        if file.is_file() && git::ignores(file) {
            self.note(format!(
                "Git ignores {}, so its commands and variables are not copied. Check those of the hosts.",
                shown(file)
            ));
        }
    }

    pub(super) fn leave_out(&mut self, service: &str, reason: &str) {
        self.omissions.push(Omission { key: format!("services.{service}"), reason: reason.into() });
    }

    fn read(
        files: &[PathBuf],
        profiles: &[String],
        interpolator: &mut Interpolator,
    ) -> Result<Self, String> {
        let project = project::load(files, interpolator)?;
        let paths: Vec<_> = files.iter().map(|file| file.to_string_lossy()).collect();
        let options = paths.iter().map(|path| format!(" -f {}", shell_word(path)));
        let options =
            options.chain(profiles.iter().map(|name| format!(" --profile {}", shell_word(name))));
        let mut system = Self {
            name: project.name.clone(),
            label: paths.join(", "),
            compose: format!("docker compose{}", options.collect::<String>()),
            ..Self::default()
        };
        system
            .add_services(project, profiles, interpolator)
            .map_err(|error| format!("{}: {error}", system.label))?;
        Ok(system)
    }

    fn add_services(
        &mut self,
        Project { name: project, directory, tree, scope }: Project,
        profiles: &[String],
        interpolator: &mut Interpolator,
    ) -> Result<(), String> {
        let mut selected: Vec<_> = profiles.iter().map(String::as_str).collect();
        if let (true, Some(variable)) = (selected.is_empty(), scope.get("COMPOSE_PROFILES")) {
            selected.extend(variable.value.split(',').map(str::trim));
        }
        let files = json!({ "secrets": tree.get("secrets"), "configs": tree.get("configs") });
        let context =
            Context { project: &project, directory: &directory, scope: &scope, files: &files };
        let mut top = Keys::new(tree);
        let mut services = top.table("services")?;
        if !(1..=SERVICES_MAX).contains(&services.names().len()) {
            return Err(top.expected("services", &format!("from 1 to {SERVICES_MAX} services")));
        }
        for name in services.names() {
            let Value::Object(table) = services.take(&name) else {
                return Err(services.expected(&name, "a mapping with an `image` or a `build`"));
            };
            let (mut keys, locate) = (Keys::new(table), |error| format!("services.{name}.{error}"));
            let own = keys.list("profiles", interpolator).map_err(locate)?;
            let is_selected =
                |profile: &String| selected.contains(&"*") || selected.contains(&profile.as_str());
            if !own.is_empty() && !own.iter().any(is_selected) {
                let reason = format!("it needs --profile {}", shell_word(&own[0]));
                self.omissions.push(services.omission(&name, &reason));
                continue;
            }
            let service = Service::new(&name, keys, &context, interpolator).map_err(locate)?;
            if service.replicas >= HOSTS_MAX {
                return Err(services.expected(&name, &format!("fewer than {HOSTS_MAX} replicas")));
            } else if service.replicas == 0 {
                self.omissions.push(services.omission(&name, "it has no replicas"));
                self.inactive.insert(name);
            } else {
                self.services.push(service);
            }
        }
        if self.services.is_empty() {
            return Err("no service would start; select some with --profile".into());
        }
        for section in ["volumes", "networks", "secrets", "configs"] {
            let mut entries = top.table(section)?;
            for name in entries.names() {
                let mut entry = entries.table(&name)?;
                entry.take("file");
                self.omissions.extend(entry.rest(NO_EQUIVALENT));
            }
        }
        self.omissions.extend(top.rest(NO_EQUIVALENT));
        Ok(())
    }

    pub(super) fn write(
        mut self,
        interpolator: &Interpolator,
        conversion: &Conversion<'_>,
    ) -> Result<Converted, String> {
        let directory = conversion.file.parent().unwrap_or(conversion.file);
        let stem = conversion.file.file_stem().unwrap_or_default().to_string_lossy();
        let mut scripts = Vec::new();
        let mut names = Names::default();
        let places = topology::arrange(&mut self.services, &self.inactive, &mut names)?;
        let (mut hosts, mut exports) = (Output::default(), Scope::new());
        for (service, place) in self.services.iter_mut().zip(&places) {
            let referred = refer(service, directory, interpolator, &mut exports);
            let (references, script) =
                referred.map_err(|error| format!("services.{}: {error}", service.name))?;
            match &service.runner {
                Runner::Preset(preset) => {
                    let name = script.is_some().then(|| format!("{stem}-{}.sql", place.host));
                    hosts.preset(service, preset, place, name.as_deref(), references, directory);
                    scripts.extend(name.zip(script));
                }
                Runner::Checkout(local) => {
                    hosts.process(service, local, place, references, directory);
                }
                Runner::Image => {
                    hosts.image(service, place, references, (&self.compose, directory));
                }
            }
        }
        let mut task = None;
        match (self.server(&places), conversion.client) {
            (Some((host, port)), Some(client)) => {
                let is_mail = |service: &Service| {
                    service.preset().is_some_and(|preset| preset.kind == Kind::Smtp)
                };
                let mail_host =
                    self.services.iter().position(is_mail).map(|index| &*places[index].host);
                hosts.line(&format!(
                    "\n{}",
                    client.table(&names.reserve("session", 1), host, port, mail_host)
                ));
            }
            (None, Some(_)) => {
                return Err(
                    "found no server with a port for the recording; convert each on its own".into(),
                );
            }
            (Some((host, port)), None)
                if self.services.iter().any(|service| service.role().is_some()) =>
            {
                hosts.visitor(&names.reserve("workload", 1), host, port);
                task = Some(
                    "put your tests in the client at the end of the file, or record one for `holdover init --from session.har`",
                );
            }
            (_, None) => {
                hosts.workload(&names.reserve("workload", 1), &places);
                task = Some("fill in the client and the rule at the end of the file");
            }
        }

        let remarks = self.remarks(interpolator, &exports);
        let mut file = Output::default();
        file.comment(&format!(
            "Converted from {}. Check each guess, and the client at the end.",
            self.label
        ));
        for remark in &remarks {
            file.comment(remark);
        }
        file.omissions(&self.omissions);
        file.set("name", Some(&*self.name));
        file.comment(
            "The simulated clocks start here, so your certificates must be valid at this time.",
        );
        file.set("start-time", Some(conversion.start_time));
        Ok(Converted { system: file.0 + &hosts.0, scripts, report: self.report(remarks, task) })
    }

    /// The host and the port to which a client most likely sends its requests.
    fn server<'a>(&self, places: &'a [Place]) -> Option<(&'a str, u16)> {
        let all = self.services.iter().zip(places);
        let (service, place) = all
            .filter(|(service, _)| service.port.is_some() && service.preset().is_none())
            .min_by_key(|(service, _)| {
                (
                    service.role() != Some(Role::Web),
                    service.role().is_none() && service.build.is_none(),
                    !["web", "api", "app", "backend", "server"].contains(&&*service.name),
                )
            })?;
        Some((&place.host, service.port?))
    }

    fn remarks(&self, interpolator: &Interpolator, exports: &Scope) -> Vec<String> {
        let mut remarks = self.notes.clone();
        if !interpolator.unset.is_empty() {
            let names: Vec<_> = interpolator.unset.iter().map(String::as_str).collect();
            remarks.push(format!("Not set, so empty or left out: {}", names.join(", ")));
        }
        for (text, names) in [
            (
                "A `$` names a variable that is not set, so a part is left out of",
                &interpolator.incomplete,
            ),
            (
                "Ports, paths and names cannot be references, so check what is copied of",
                &*interpolator.copied.borrow(),
            ),
        ] {
            if !names.is_empty() {
                remarks.push(format!("{text}: {}", Vec::from_iter(names.clone()).join(", ")));
            }
        }
        let mut by_source = BTreeMap::<_, Vec<_>>::new();
        for (name, secret) in exports {
            let renamed = format!("{name} (there {})", secret.name);
            let names = by_source.entry(secret.origin()).or_default();
            names.push(if *name == secret.name { name.clone() } else { renamed });
        }
        remarks.extend(by_source.iter().map(|(source, names)| {
            format!("Export these secrets from {source} before each run: {}", names.join(", "))
        }));
        let count: usize = self.services.iter().map(|service| service.replicas).sum();
        if count >= HOSTS_MAX {
            remarks.push(format!(
                "Delete some of these {count} hosts: the limit is {HOSTS_MAX}, including clients"
            ));
        }
        remarks
    }

    /// Lists each omission and guess once, with the services that have it, and then the next steps.
    fn report(&self, remarks: Vec<String>, task: Option<&str>) -> String {
        let mut owners = BTreeMap::<_, Vec<_>>::new();
        for service in &self.services {
            for Omission { key, reason } in &service.omissions {
                owners.entry((key, reason)).or_default().push(service.name.as_str());
            }
        }
        let mut lines = vec![format!("from {}", self.label)];
        if !owners.is_empty() || !self.omissions.is_empty() {
            lines.push("not carried over:".into());
        }
        lines.extend(
            self.omissions.iter().map(|Omission { key, reason }| format!("  {key}: {reason}")),
        );
        lines.extend(
            owners
                .iter()
                .map(|((key, reason), names)| format!("  {key} of {}: {reason}", names.join(", "))),
        );
        let mut guesses = BTreeMap::<_, Vec<_>>::new();
        for service in &self.services {
            for guess in &service.guesses {
                guesses.entry(guess).or_default().push(service.name.as_str());
            }
        }
        if !guesses.is_empty() {
            lines.push("guessed:".into());
        }
        let guesses =
            guesses.iter().map(|(guess, names)| format!("  {}: {guess}", names.join(", ")));
        lines.extend(guesses.collect::<BTreeSet<_>>());
        lines.extend(remarks);
        let steps = [(false, "pull --ignore-buildable"), (true, "build")].into_iter();
        let steps = steps.filter(|(is_built, _)| {
            self.services.iter().any(|service| {
                matches!(service.runner, Runner::Image) && service.build.is_some() == *is_built
            })
        });
        lines.extend(steps.map(|(_, step)| format!("next: {} {step}", self.compose)));
        lines.extend(
            self.steps.iter().map(String::as_str).chain(task).map(|step| format!("next: {step}")),
        );
        lines.iter().map(|line| one_line(line)).collect::<Vec<_>>().join("\n")
    }
}

/// Replaces the placeholders of a service with references. Also returns a preset's `init` script.
fn refer(
    service: &mut Service,
    directory: &Path,
    interpolator: &Interpolator,
    exports: &mut Scope,
) -> Result<(References, Option<String>), String> {
    if let Runner::Preset(preset) = &mut service.runner {
        let mut script = preset.init_script(interpolator)?;
        let texts = preset.settings.values_mut().chain(&mut script).collect();
        let references = Environment::default().refer(texts, directory, interpolator, exports)?;
        return Ok((references, script));
    }
    if !service.environment.guessed.is_empty() {
        let names = Vec::from_iter(service.environment.guessed.clone()).join(", ");
        service.guess(format!("the value of {names}"));
    }
    let commands = [
        &mut service.entrypoint,
        &mut service.command,
        &mut service.health_check,
        &mut service.setup,
    ];
    let mut texts: Vec<_> = commands.into_iter().flatten().flatten().collect();
    if matches!(service.runner, Runner::Image) {
        texts.push(&mut service.image);
        texts.extend(service.user.iter_mut().chain(&mut service.cwd));
    }
    Ok((service.environment.refer(texts, directory, interpolator, exports)?, None))
}
