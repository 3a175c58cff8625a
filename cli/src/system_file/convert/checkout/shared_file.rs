//! Puts the processes that share a SQLite file on one host, because hosts share no files.

use super::super::interpolation::Interpolator;
use super::super::service::Role;
use super::super::system::System;
use super::application::{Applications, Process};
use super::command_line;

/// Assumes that the system has no SQL server, so that a migration can only concern a file.
pub(super) fn gather(
    processes: &mut Vec<Process>,
    applications: &Applications,
    system: &mut System,
    interpolator: &Interpolator,
) {
    for (directory, application) in applications {
        let is_own = |process: &Process| process.directory == *directory;
        let migrations: Vec<_> = processes
            .extract_if(.., |process| is_own(process) && process.role == Role::Migration)
            .collect();
        // The list is sorted by role, so this is the server, if there is one.
        let Some(first) = processes.iter().position(is_own) else {
            for migration in migrations {
                system.leave_out(&migration.service.name, "no database server keeps its result");
            }
            continue;
        };
        if migrations.is_empty()
            && !application.uses_sqlite()
            && !processes[first].has_sqlite_url(interpolator)
        {
            continue;
        }
        let workers: Vec<_> = processes
            .extract_if(first + 1.., |process| is_own(process) && process.role == Role::Worker)
            .collect();
        if processes[first + 1..].iter().any(is_own) {
            system.notes.push(
                "Hosts cannot share a SQLite file. If several servers do, start them on one host."
                    .into(),
            );
        }
        let server = &mut processes[first];
        if server.service.replicas > 1 {
            server.service.replicas = 1;
            server.service.omit("replicas", "each would have its own SQLite file");
        }
        add_workers(server, workers);
        for migration in migrations.iter().rev() {
            server.line = command_line::chain(&migration.line, &server.line);
            server.service.guess("its database is a file, so it migrates at each start".into());
        }
        for migration in migrations {
            absorb(server, migration);
        }
    }
}

fn add_workers(server: &mut Process, workers: Vec<Process>) {
    let mut lines = Vec::new();
    for worker in workers {
        let shared = &server.service.environment.values;
        let own = worker
            .service
            .environment
            .values
            .iter()
            .filter(|(name, value)| shared.get(*name) != Some(value));
        let mut words: Vec<_> = own.map(|(name, value)| format!("{name}={value}")).collect();
        if !words.is_empty() {
            words.insert(0, "env".into());
        }
        words.extend(command_line::words(&worker.line));
        lines.extend(std::iter::repeat_n(command_line::quote(&words), worker.service.replicas));
        server.service.guess(format!(
            "it also runs {}, because they share a SQLite file",
            worker.service.name
        ));
        absorb(server, worker);
    }
    if !lines.is_empty() {
        server.line = command_line::beside(&lines, &server.line);
    }
}

/// Keeps the guesses and the needs of a process that has moved to the server's host.
fn absorb(server: &mut Process, other: Process) {
    let host = &mut server.service;
    let other = other.service;
    for guess in other.guesses {
        host.guess(guess);
    }
    host.dependencies
        .extend(other.dependencies.into_iter().filter(|needed| needed.service != host.name));
    if host.environment.search_path.is_empty() {
        host.environment.search_path = other.environment.search_path;
    }
}
