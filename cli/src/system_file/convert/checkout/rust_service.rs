//! What the processes of a Cargo project need beyond their commands: a schema, a build and advice.

use super::super::keys::Omission;
use super::super::service::Role;
use super::super::system::System;
use super::application::{Application, Process};
use super::{conventions, sql_migrations};

const GUIDE: &str = "To simulate Rust code inside `cargo test`, which is faster than running its binary, see docs/rust/guide.md in holdover's repository.";

pub(super) fn complete(application: &Application, processes: &mut [Process], system: &mut System) {
    let cargo = &application.manifest.cargo;
    let mut own: Vec<_> =
        processes.iter_mut().filter(|process| process.directory == application.directory).collect();
    let lines: Vec<_> = own.iter().map(|process| process.line.as_str()).collect();
    let started: Vec<_> =
        lines.iter().flat_map(|line| cargo.started_by(line)).map(|binary| &binary.name).collect();
    if started.is_empty() {
        return;
    }
    for binary in cargo.binaries.iter().filter(|binary| !started.contains(&&binary.name)) {
        let reason = "nothing says that this binary runs; add a host if it does work".into();
        system.omissions.push(Omission { key: cargo.program(binary), reason });
    }
    let builds = cargo.build_commands(&lines);
    system.steps.extend(builds.iter().map(|line| conventions::in_directory(application, line)));
    for note in cargo.tls_warnings().into_iter().chain([GUIDE.into()]) {
        system.note(note);
    }
    let has_migration = own.iter().any(|process| process.role == Role::Migration);
    let has_sql_server = system.presets().any(|(_, preset)| preset.is_sql());
    own.retain_mut(|process| {
        !has_sql_server && sql_migrations::add_sqlite_file(process, application)
    });
    if !has_migration && !application.code().migrates_itself {
        let sqlite_host = own.into_iter().min_by_key(|process| process.role);
        sql_migrations::apply(application, sqlite_host.map(|process| &mut process.service), system);
    }
}
