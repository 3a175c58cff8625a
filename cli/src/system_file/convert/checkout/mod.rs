//! Describes a project so that it runs from its own directory, without images.
//!
//! A Procfile is trusted first, then the Compose file, then the conventions of the frameworks among the dependencies.
//! Whatever no file states is recorded as a guess.

mod application;
mod backing;
mod cargo_project;
mod cargo_workspace;
mod command_line;
mod containers;
mod conventions;
mod dockerfile;
mod listening;
mod manifest;
mod missing_files;
mod private_line;
mod processes;
mod rust_service;
mod sdks;
mod shared_file;
mod source_code;
mod sql_migrations;
pub(super) mod text;
mod uwsgi;
mod variables;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use url::Url;

use super::interpolation::Interpolator;
use super::known_image::{self, Fidelity};
use super::location::shown;
use super::project;
use super::service::{Dependency, Role, Runner, Service};
use super::system::System;
use application::Application;

/// Compose files for development, for a project without one of a standard name.
const FURTHER_COMPOSE_FILES: [&str; 5] = [
    "compose.dev.yaml",
    "compose.dev.yml",
    "docker-compose.dev.yaml",
    "docker-compose.dev.yml",
    "docker-compose.local.yml",
];

/// Returns `None` if it finds no process that can run from the checkout.
pub(super) fn read(
    given: &Path,
    profiles: &[String],
) -> Result<Option<(System, Interpolator)>, String> {
    let root = fs::canonicalize(given).map_err(|error| format!("{}: {error}", given.display()))?;
    let compose_files = compose_files(&root);
    let (mut system, mut interpolator) = read_compose(&compose_files, profiles);
    system.name = root.file_name().map_or("app".into(), |name| name.to_string_lossy().into());
    let mut applications = Application::find(&root, &mut system.notes)?;
    let mut processes = processes::find(&root, &mut applications, &mut system, &mut interpolator)?;
    if processes.iter().all(|process| process.role == Role::Migration) {
        return Ok(None);
    }
    for process in &processes {
        if let Some(application) = applications.get_mut(&process.directory) {
            application.manifest.add_crates_of(&process.line);
        }
    }
    let mut files: BTreeSet<_> = compose_files.iter().map(|file| shown(file)).collect();
    for process in &mut processes {
        variables::add_dotenv(process, &root, &mut interpolator)?;
        backing::add_presets(
            process,
            &applications[&process.directory],
            &mut system,
            &interpolator,
        );
    }
    for process in &mut processes {
        let application = &applications[&process.directory];
        backing::connect(process, application, &mut system, &mut interpolator);
        sdks::connect(process, application, &mut system);
        variables::add_required(process, application, &interpolator);
        let read = application.files.iter().chain(&process.service.environment.files);
        files.extend(read.map(|file| shown(file)));
        for step in conventions::installation(application) {
            if !system.steps.contains(&step) {
                system.steps.push(step);
            }
        }
    }
    for application in applications.values() {
        rust_service::complete(application, &mut processes, &mut system);
    }
    system.label = Vec::from_iter(files).join(", ");
    let mut services = processes::finish(processes, &applications, &mut system, &interpolator);
    services.append(&mut system.services);
    system.services = services;
    drop_unused_images(&mut system, &interpolator);
    Ok(Some((system, interpolator)))
}

fn compose_files(root: &Path) -> Vec<PathBuf> {
    let in_directory = |directory: PathBuf| {
        let further = FURTHER_COMPOSE_FILES.iter().map(|name| directory.join(name));
        let further = further.filter(|path| path.is_file()).take(1).collect();
        project::files(&[directory]).unwrap_or(further)
    };
    let directories = [root.into(), root.join("docker")].into_iter().filter(|path| path.is_dir());
    let files = directories.map(in_directory).find(|files| !files.is_empty());
    files.unwrap_or_default().iter().map(|file| shown(file).into()).collect()
}

/// A file for production may need variables that a checkout lacks. The other files can still describe the project.
fn read_compose(files: &[PathBuf], profiles: &[String]) -> (System, Interpolator) {
    let mut empty = System::default();
    if !files.is_empty() {
        match System::load(files, profiles, Interpolator::for_checkout()) {
            Ok((mut system, interpolator)) => {
                for service in &mut system.services {
                    known_image::replace(service, &interpolator, Fidelity::Approximate);
                }
                return (system, interpolator);
            }
            Err(error) => empty.notes.push(format!("Not read: {error}")),
        }
    }
    (empty, Interpolator::for_checkout())
}

/// Leaves out each pulled image that the application neither waits for nor names, such as a proxy or an admin tool.
fn drop_unused_images(system: &mut System, interpolator: &Interpolator) {
    let is_own =
        |service: &Service| !matches!(service.runner, Runner::Image) || service.build.is_some();
    let (mut kept, mut unused): (Vec<_>, Vec<_>) = system.services.drain(..).partition(is_own);
    let uses = |user: &Service, other: &Service| {
        let names_it = |value: &String| {
            let value = interpolator.reveal(value);
            let port = other.port.map(|port| format!("localhost:{port}"));
            // The user and the path of a URL name no host.
            let url = Url::parse(&value).ok().filter(|_| !value.contains(','));
            let hosts = url.as_ref().and_then(Url::host_str).unwrap_or(&value);
            hosts.split([':', '/', '@', ',']).any(|word| word == other.name)
                || port.is_some_and(|port| port != "localhost:80" && value.contains(&port))
        };
        user.awaits(&other.name) || user.environment.values.values().any(names_it)
    };
    while let Some(index) =
        unused.iter().position(|other| kept.iter().any(|user| uses(user, other)))
    {
        let image = unused.remove(index);
        for user in kept.iter_mut().filter(|user| uses(user, &image)) {
            let Runner::Checkout(local) = &mut user.runner else { continue };
            if let Some(port) = image.port.filter(|port| user.port != Some(*port)) {
                local.forwards.insert(port, image.name.clone());
            }
            if image.dependencies.is_empty() {
                user.dependencies.push(Dependency::ready(&image.name));
            }
        }
        kept.push(image);
    }
    for service in unused {
        system.leave_out(&service.name, "the application neither waits for it nor names it");
    }
    let names: BTreeSet<_> = kept.iter().map(|service| service.name.clone()).collect();
    for service in &mut kept {
        service.dependencies.retain(|dependency| names.contains(&dependency.service));
    }
    system.services = kept;
}
