//! Puts the processes that share a SQLite file on one host, because hosts share no files.

use holdover_events::text::shell_word;

use super::super::environment::{Environment, identifier};
use super::super::interpolation::Interpolator;
use super::super::service::{Role, Runner, Service};
use super::super::system::System;
use super::application::{Applications, Process};
use super::command_line;

/// A worker that waits for its server starts this much later. Simulated time costs nothing.
const SERVER_START_S: u32 = 5;

/// `processes` are sorted by role.
pub(super) fn gather(
    processes: &mut Vec<Process>,
    applications: &Applications,
    system: &mut System,
    interpolator: &Interpolator,
) {
    if system.presets().any(|(_, preset)| preset.is_sql()) {
        return;
    }
    let mut images =
        system.services.iter().filter(|service| matches!(service.runner, Runner::Image));
    let awaits_image =
        images.any(|image| processes.iter().any(|process| process.service.awaits(&image.name)));
    for (directory, application) in applications {
        let is_own = |process: &Process| process.directory == *directory;
        let has_sqlite = processes
            .iter()
            .filter(|process| is_own(process))
            .any(|process| process.has_sqlite_url(interpolator) || application.uses_sqlite());
        // Otherwise no server could keep the result of a migration.
        if awaits_image && !has_sqlite {
            continue;
        }
        let migrations: Vec<_> = processes
            .extract_if(.., |process| is_own(process) && process.role == Role::Migration)
            .collect();
        let Some(first) = processes.iter().position(is_own) else {
            for migration in migrations {
                system.leave_out(&migration.service.name, "no database server keeps its result");
            }
            continue;
        };
        let joins =
            |process: &mut Process| has_sqlite && is_own(process) && process.role == Role::Worker;
        let workers: Vec<_> = processes.extract_if(first + 1.., joins).collect();
        if (has_sqlite || !migrations.is_empty()) && processes[first + 1..].iter().any(is_own) {
            system.note("Hosts cannot share a SQLite file. If several of them use one, start their processes on one host.".into());
        }
        let server = &mut processes[first];
        if has_sqlite && server.service.replicas > 1 {
            server.service.replicas = 1;
            server.service.omit("replicas", "each would have its own SQLite file");
        }
        let variables = server.service.environment.clone();
        add_workers(server, &variables, workers);
        for migration in migrations.into_iter().rev() {
            let line = absorb(&mut server.service, &variables, migration);
            server.line = command_line::chain(&line, &server.line);
            server.service.guess("its database is a file, so it migrates at each start".into());
        }
    }
}

/// If a worker fails, all stop, as with foreman. Otherwise a run without it would pass.
fn add_workers(server: &mut Process, variables: &Environment, workers: Vec<Process>) {
    let mut background = String::new();
    for worker in workers {
        let name = identifier(&worker.service.name);
        let replicas = worker.service.replicas;
        let delay = if worker.service.awaits(&server.service.name) {
            format!("sleep {SERVER_START_S} && ")
        } else {
            String::new()
        };
        server.service.guess(format!("it also runs {name}, because they share a SQLite file"));
        let line = command_line::as_one_command(&worker.line);
        let line = absorb(&mut server.service, variables, Process { line, ..worker });
        background +=
            &format!("{delay}{line} || {{ echo error: {name} failed; kill -KILL $$; }} & ")
                .repeat(replicas);
    }
    if !background.is_empty() {
        server.line =
            format!("{{ {background}exec {}; }}", command_line::as_one_command(&server.line));
    }
}

/// Gives the host the guesses and the needs of another process, and returns the line that starts it there.
///
/// A value that differs from the server's `variables` gets a variable of its own. In the line itself, it would be
/// code for the shell, and a credential would not be masked.
fn absorb(
    host: &mut Service,
    variables: &Environment,
    Process { service, line, .. }: Process,
) -> String {
    let own = service.environment;
    let mut words = Vec::new();
    for name in variables.values.keys() {
        if !own.values.contains_key(name) && !variables.guessed.contains(name) && name != "PORT" {
            words.push(format!("-u {}", shell_word(name)));
        }
    }
    for (name, value) in own.values {
        if variables.values.get(&name) != Some(&value) {
            let holder = identifier(&format!("FOR_{}_{name}", service.name.to_uppercase()));
            words.push(format!("{}=\"${holder}\"", shell_word(&name)));
            host.environment.values.insert(holder, value);
        }
    }
    if host.environment.search_path.is_empty() {
        host.environment.search_path = own.search_path;
    }
    for guess in service.guesses {
        host.guess(guess);
    }
    host.dependencies
        .extend(service.dependencies.into_iter().filter(|needed| needed.service != host.name));
    if words.is_empty() {
        return line;
    }
    format!("env {} {}", words.join(" "), command_line::as_one_command(&line))
}
