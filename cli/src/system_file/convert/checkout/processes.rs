//! Chooses the project's servers, workers and migrations, and their commands.

use std::collections::BTreeMap;
use std::path::Path;

use super::super::interpolation::Interpolator;
use super::super::keys::Omission;
use super::super::location::{relative, shown};
use super::super::service::{Dependency, Local, Role, Runner, Service};
use super::super::system::{SERVICES_MAX, System};
use super::super::{git, procfile};
use super::application::{Application, Applications, Process};
use super::cargo_project::is_worker_name;
use super::conventions::{self, Convention};
use super::text::read_text;
use super::{command_line, containers, listening, missing_files, private_line, shared_file, uwsgi};

const UWSGI_FILES: [&str; 2] = ["uwsgi.ini", "docker/uwsgi.ini"];

/// Takes the project's own services out of `system`.
pub(super) fn find(
    root: &Path,
    applications: &mut Applications,
    system: &mut System,
    interpolator: &mut Interpolator,
) -> Result<Vec<Process>, String> {
    let ranked = applications.values().filter_map(|application| {
        Some((
            application.server_rank()?,
            application.directory.components().count(),
            &application.directory,
        ))
    });
    let main = ranked.min().map_or(root, |(.., directory)| directory).to_owned();
    let mut processes =
        containers::of_compose(&applications[&main], applications, system, interpolator);
    if processes.is_empty() && !applications[&main].has_file("Procfile") {
        processes.extend(containers::of_dockerfile(
            &applications[&main],
            applications,
            system,
            interpolator,
        ));
    }
    let application = applications.get_mut(&main).expect("the root is always listed");
    if application.has_file("Procfile") {
        application.files.push(main.join("Procfile"));
        apply_procfile(application, &mut processes, system, interpolator)?;
    }
    for process in &mut processes {
        let manifest = &applications[&process.directory].manifest;
        // A migration runs once, so its launcher costs little. Cargo, however, would start a build.
        if process.role != Role::Migration || !manifest.cargo.binaries.is_empty() {
            process.remove_launchers(manifest);
        }
    }
    for application in applications.values() {
        let is_used = processes.iter().any(|process| process.directory == application.directory);
        if is_used || application.directory == main && application.server_rank().is_some() {
            complete(application, &mut processes, system)?;
            for name in UWSGI_FILES.into_iter().chain(["package.json"]) {
                system.note_if_ignored(&application.directory.join(name));
            }
        } else if application.server_rank().is_some() {
            let reason =
                "it may be a further server, but neither a Procfile nor Compose starts it".into();
            system.omissions.push(Omission {
                key: format!("{}/", relative(&application.directory, root)),
                reason,
            });
        }
    }
    Ok(processes)
}

/// A Procfile replaces the commands of its directory's services, which keep their variables. A worker is recognised by its
/// name or its command.
fn apply_procfile(
    application: &Application,
    processes: &mut Vec<Process>,
    system: &mut System,
    interpolator: &mut Interpolator,
) -> Result<(), String> {
    let path = application.directory.join("Procfile");
    let entries = procfile::read(&path)?;
    if entries.len() > SERVICES_MAX {
        return Err(format!("{}: expected at most {SERVICES_MAX} processes", shown(&path)));
    }
    let role_of = |name: &str| match &*name.to_ascii_lowercase() {
        "web" => Role::Web,
        "release" | "postdeploy" | "migrate" => Role::Migration,
        _ => Role::Worker,
    };
    let is_same = |old: &Process, name: &str, line: &str| {
        let direct = |line| command_line::direct(line, &application.manifest);
        old.role == role_of(name)
            && (old.role != Role::Worker
                || old.service.name == name
                || direct(&old.line) == direct(line))
    };
    let is_replaced = |process: &mut Process| {
        process.directory == application.directory
            && entries.iter().any(|(name, line)| is_same(process, name, line))
    };
    let replaced: Vec<_> = processes.extract_if(.., is_replaced).collect();
    for (name, line) in entries {
        if name == "console" {
            system.omissions.push(Omission { key: name, reason: "it needs a terminal".into() });
            continue;
        }
        let role = role_of(&name);
        let old = replaced.iter().find(|old| is_same(old, &name, &line));
        let line = if git::ignores(&path) {
            private_line::of_procfile(&path, &name, line, &application.manifest, interpolator)
        } else {
            line
        };
        let name = free_name(&name, processes, system);
        let mut process = sibling(&name, role, line, application, &replaced);
        if let Some(old) = old {
            process.service.environment = old.service.environment.clone();
            process.service.replicas = old.service.replicas;
            process.service.mounts.clone_from(&old.service.mounts);
        }
        if let Some(server) = replaced.iter().find(|old| old.role == Role::Web && role == Role::Web)
        {
            process.service.port = server.service.port;
            process.service.aliases.push(("name", server.service.name.clone()));
        }
        processes.push(process);
    }
    for old in replaced {
        system.leave_out(&old.service.name, "the Procfile has the commands");
    }
    Ok(())
}

fn free_name(wanted: &str, processes: &[Process], system: &mut System) -> String {
    system.reserved.extend(processes.iter().map(|process| process.service.name.clone()));
    system.reserve_name(wanted)
}

/// A new process, with the variables of its application's server.
fn sibling(
    name: &str,
    role: Role,
    line: String,
    application: &Application,
    others: &[Process],
) -> Process {
    let mut service = Service::named(name);
    let own = others.iter().filter(|other| other.directory == application.directory);
    if let Some(model) = own.min_by_key(|other| other.role) {
        service.environment = model.service.environment.clone();
        let awaited = model.service.dependencies.iter().map(|dependency| &dependency.service);
        let servers =
            awaited.filter(|name| others.iter().all(|other| other.service.name != **name));
        service.dependencies = servers.map(|name| Dependency::ready(name)).collect();
    }
    Process { service, role, directory: application.directory.clone(), line }
}

/// Adds the processes that an application's files do not state, and drops those without a command.
fn complete(
    application: &Application,
    processes: &mut Vec<Process>,
    system: &mut System,
) -> Result<(), String> {
    let is_own = |process: &Process| process.directory == application.directory;
    for (role, name) in [(Role::Web, "web"), (Role::Worker, "worker"), (Role::Migration, "migrate")]
    {
        let has_role = |process: &Process| is_own(process) && process.role == role;
        // A scheduler is a worker too, but takes no job.
        let lacks_consumer = role == Role::Worker
            && processes.iter().any(|process| has_role(process) && process.line.is_empty())
            && processes
                .iter()
                .all(|process| !has_role(process) || !process.line.contains("worker"));
        if !lacks_consumer
            && processes.iter().any(|process| has_role(process) && !process.line.is_empty())
        {
            continue;
        }
        let conventions = match role {
            Role::Web if application.has_file("Procfile") && processes.iter().any(is_own) => {
                Vec::new()
            }
            Role::Web => Vec::from_iter(
                application.server_rank().and_then(|_| conventions::web(application)),
            ),
            Role::Worker => workers(application, processes)?,
            Role::Migration => {
                let own = processes.iter_mut().filter(|process| is_own(process));
                let moved: Vec<_> = own.filter_map(take_migration).collect();
                Vec::from_iter(
                    moved.into_iter().next().or_else(|| conventions::migration(application)),
                )
            }
        };
        for Convention { line, sign } in conventions {
            let vacant = (0..processes.len())
                .filter(|index| has_role(&processes[*index]) && processes[*index].line.is_empty());
            let index = vacant.min_by_key(|index| !processes[*index].service.name.contains(name));
            let index = index.unwrap_or_else(|| {
                let name = free_name(name, processes, system);
                processes.push(sibling(&name, role, String::new(), application, processes));
                processes.len() - 1
            });
            processes[index].line = line;
            processes[index].remove_launchers(&application.manifest);
            processes[index].service.guess(format!("the command, from {sign}"));
        }
    }
    for process in processes.extract_if(.., |process| is_own(process) && process.line.is_empty()) {
        system.leave_out(
            &process.service.name,
            "its command needs its image; add a host if it does work",
        );
    }
    system.reserved.extend(processes.iter().map(|process| process.service.name.clone()));
    Ok(())
}

fn workers(application: &Application, processes: &[Process]) -> Result<Vec<Convention>, String> {
    let mut workers = Vec::new();
    let settings = UWSGI_FILES.into_iter().find(|name| application.has_file(name));
    if let Some(name) = settings
        && !git::ignores(&application.directory.join(name))
        && !processes.iter().any(|process| process.line.contains("uwsgi"))
    {
        let daemons = uwsgi::daemons(&read_text(&application.directory.join(name))?);
        let portable = daemons.into_iter().filter(|line| command_line::is_portable(line));
        workers
            .extend(portable.take(SERVICES_MAX).map(|line| Convention { line, sign: name.into() }));
    }
    workers.extend(conventions::binaries(application, Role::Worker).take(SERVICES_MAX));
    if workers.is_empty() {
        workers.extend(conventions::worker(application));
    }
    Ok(workers)
}

/// Removes the migrations that precede a server in its line, so that they run once instead of in each run.
fn take_migration(process: &mut Process) -> Option<Convention> {
    let mut steps = command_line::steps(&process.line);
    let server = steps.len().checked_sub(1)?;
    let migrations: Vec<_> =
        steps.extract_if(..server, |step| command_line::is_migration(step)).collect();
    if migrations.is_empty() {
        return None;
    }
    let line = command_line::join_like(&process.line, &migrations);
    process.line = command_line::join_like(&process.line, &steps);
    Some(Convention { line, sign: format!("that of {}", process.service.name) })
}

/// Gives each process its port, its command and its place in the start order.
pub(super) fn finish(
    mut processes: Vec<Process>,
    applications: &Applications,
    system: &mut System,
    interpolator: &Interpolator,
) -> Vec<Service> {
    if processes.iter().all(|process| process.role != Role::Worker)
        && !system
            .services
            .iter()
            .any(|service| service.build.is_some() && is_worker_name(&service.name))
    {
        system.notes.push(
            "Found no worker. If a separate process does background jobs, add a host for it."
                .into(),
        );
    }
    processes.sort_by_key(|process| process.role);
    for process in &mut processes {
        if process.role == Role::Web {
            let application = &applications[&process.directory];
            listening::choose_port(process, application, interpolator);
            if private_line::needs_edit(&process.line, interpolator) {
                system.notes.push(format!(
                    "The command of {} is private, so it is not adapted. Make it listen on 0.0.0.0, without a reloader.",
                    process.service.name
                ));
            }
        }
        missing_files::mark(process, interpolator);
    }
    shared_file::gather(&mut processes, applications, system, interpolator);
    let migrations = processes.iter().filter(|process| process.role == Role::Migration);
    let migrations: Vec<_> = migrations.map(|process| process.service.name.clone()).collect();
    let awaited_by_migration: Vec<_> =
        (processes.iter().filter(|process| process.role == Role::Migration))
            .flat_map(|process| process.service.dependencies.iter().map(|own| own.service.clone()))
            .collect();
    let mut services = Vec::new();
    for process in processes {
        let Process { mut service, role, directory, line } = process;
        let mut forwards = BTreeMap::new();
        for (name, preset) in system.presets() {
            // A migration reaches only the hosts that it waits for.
            if role == Role::Migration || !preset.ports().is_empty() {
                service.dependencies.push(Dependency::ready(name));
            }
            for port in preset.ports() {
                forwards.entry(*port).or_insert(name.into());
            }
        }
        for (port, name) in system.published_presets() {
            if let Some(target) = forwards.get_mut(&port) {
                *target = name;
            }
        }
        if role != Role::Migration && !awaited_by_migration.contains(&service.name) {
            service.dependencies.extend(migrations.iter().map(|name| Dependency::ready(name)));
        }
        service.command = Some(private_line::words(&line, interpolator));
        service.entrypoint = None;
        service.health_check = None;
        service.restart = "never";
        // A volume matters only if a setting leads to it, as to a SQLite file.
        let values = &service.environment.values;
        service.mounts.retain(|mount| {
            mount.source.is_none()
                && !directory.starts_with(&mount.target)
                && values.values().any(|value| {
                    interpolator.reveal(value).contains(&*mount.target.to_string_lossy())
                })
        });
        service.runner = Runner::Checkout(Local { role, directory, forwards });
        services.push(service);
    }
    services
}
