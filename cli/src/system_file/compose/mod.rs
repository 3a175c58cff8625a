//! Converts a Compose project to a system file, for `init --from`.

mod dotenv;
mod environment;
mod interpolation;
mod keys;
mod location;
mod long_syntax;
mod output;
mod project;
mod service;
mod storage;
mod topology;
mod words;
mod yaml;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use holdover::events::text::shell_word;
use serde_json::{Value, json};

use super::names::HOSTS_MAX;
use crate::Problem;
use interpolation::{Interpolator, Scope};
use keys::{Keys, NO_EQUIVALENT, Omission};
use output::{Output, one_line};
use project::Project;
use service::{Context, Service};
use topology::Names;

/// Far more than a system file can hold, so that the user can still delete some.
const SERVICES_MAX: usize = 4 * HOSTS_MAX;

/// Returns a system file for the absolute `directory`, without its schema line, and a report for the terminal.
///
/// # Errors
///
/// Fails if a Compose file cannot be read or converted.
pub fn from_compose(
    given: &[PathBuf],
    profiles: &[String],
    directory: &Path,
    start_time: &str,
) -> Result<(String, String), Problem> {
    let convert = || {
        let files = project::files(given)?;
        // The first pass only finds the variables that are used as credentials.
        let mut interpolator = Interpolator::default();
        System::read(&files, profiles, &mut interpolator)?;
        let mut interpolator = interpolator.restart();
        let system = System::read(&files, profiles, &mut interpolator)?;
        let label = system.label.clone();
        system
            .write(&interpolator, directory, start_time)
            .map_err(|error| format!("{label}: {error}"))
    };
    convert().map_err(|error: String| one_line(&error).into())
}

#[derive(Default)]
struct System {
    name: String,
    /// The names of the files.
    label: String,
    /// The `docker compose` command with the options for this project.
    compose: String,
    services: Vec<Service>,
    /// The services with no replicas.
    inactive: BTreeSet<String>,
    omissions: Vec<Omission>,
}

impl System {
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
        Project { name: project, tree, scope }: Project,
        profiles: &[String],
        interpolator: &mut Interpolator,
    ) -> Result<(), String> {
        let mut selected: Vec<_> = profiles.iter().map(String::as_str).collect();
        if let (true, Some(variable)) = (selected.is_empty(), scope.get("COMPOSE_PROFILES")) {
            selected.extend(variable.value.split(',').map(str::trim));
        }
        let files = json!({ "secrets": tree.get("secrets"), "configs": tree.get("configs") });
        let context = Context { project: &project, scope: &scope, files: &files };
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

    fn write(
        mut self,
        interpolator: &Interpolator,
        directory: &Path,
        start_time: &str,
    ) -> Result<(String, String), String> {
        let mut names = Names::default();
        let places = topology::arrange(&mut self.services, &self.inactive, &mut names)?;
        let (mut hosts, mut exports) = (Output::default(), Scope::new());
        for (service, place) in self.services.iter_mut().zip(&places) {
            let commands =
                [&mut service.entrypoint, &mut service.command, &mut service.health_check];
            let words = commands.into_iter().flatten().flatten().collect();
            let references = service.environment.refer(words, interpolator, &mut exports);
            let references =
                references.map_err(|error| format!("services.{}: {error}", service.name))?;
            hosts.host(service, place, references, (&self.compose, directory));
        }
        hosts.workload(&names.reserve("workload", 1), &places);

        let remarks = self.remarks(interpolator, &exports);
        let mut file = Output::default();
        file.comment(&format!(
            "Converted from {}. Fill in the client and the rule at the end.",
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
        file.set("start-time", Some(start_time));
        Ok((file.0 + &hosts.0, self.report(remarks)))
    }

    fn remarks(&self, interpolator: &Interpolator, exports: &Scope) -> Vec<String> {
        let mut remarks = Vec::new();
        if !interpolator.unset.is_empty() {
            let names: Vec<_> = interpolator.unset.iter().map(String::as_str).collect();
            remarks.push(format!("Not set, so empty or left out: {}", names.join(", ")));
        }
        let mut by_source = BTreeMap::<_, Vec<_>>::new();
        for (name, secret) in exports {
            let renamed = format!("{name} (there {})", secret.name);
            let names =
                by_source.entry(secret.file.as_deref().unwrap_or("this shell")).or_default();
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

    /// Lists each omission once, with the services that have it, and then the next steps.
    fn report(&self, remarks: Vec<String>) -> String {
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
        lines.extend(remarks);
        let steps = [(false, "pull --ignore-buildable"), (true, "build")].into_iter();
        let steps = steps.filter(|(is_built, _)| {
            self.services.iter().any(|service| service.is_built == *is_built)
        });
        lines.extend(steps.map(|(_, step)| format!("next: {} {step}", self.compose)));
        lines.push("next: fill in the client and the rule at the end of the file".into());
        lines.iter().map(|line| one_line(line)).collect::<Vec<_>>().join("\n")
    }
}
