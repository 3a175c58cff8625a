//! What the processes of a Cargo project need beyond their commands: a schema, a build and advice.

use std::collections::BTreeSet;

use super::super::keys::Omission;
use super::super::service::Role;
use super::super::system::System;
use super::application::{Application, Process};
use super::{conventions, sql_migrations};

const GUIDE: &str = "To simulate Rust code inside `cargo test`, which is faster than running its binary, see docs/start/rust-service.md in holdover's repository.";

pub(super) fn complete(application: &Application, processes: &mut [Process], system: &mut System) {
    let cargo = &application.manifest.cargo;
    let mut own: Vec<_> =
        processes.iter_mut().filter(|process| process.directory == application.directory).collect();
    let lines: Vec<_> = own.iter().map(|process| process.line.as_str()).collect();
    let started: Vec<_> = lines.iter().flat_map(|line| cargo.started_by(line)).collect();
    if started.is_empty() {
        return;
    }
    for binary in
        cargo.binaries.iter().filter(|binary| started.iter().all(|own| own.name != binary.name))
    {
        let reason = "nothing says that this binary runs; add a host if it does work".into();
        system.omissions.push(Omission { key: cargo.program(binary), reason });
    }
    let builds = cargo.build_commands(&lines);
    system.steps.extend(builds.iter().map(|line| conventions::in_directory(application, line)));
    for (name, features) in started.iter().flat_map(|binary| &binary.crates) {
        if let Some(remedy) = remedy_for_built_in_roots(name, features) {
            system.note(format!("The crate {name} has built-in TLS roots, so it will refuse a stand-in's certificate. {remedy}."));
        }
    }
    system.note(GUIDE.into());
    let has_migration = own.iter().any(|process| process.role == Role::Migration);
    let has_sql_server = system.presets().any(|(_, preset)| preset.is_sql());
    own.retain_mut(|process| {
        !has_sql_server && sql_migrations::add_sqlite_file(process, application)
    });
    if has_migration {
        return;
    }
    if let Some(file) = &application.code().migrator {
        system.note(format!("{file} seems to apply the migrations, so nothing else does."));
    } else {
        let sqlite_host = own.into_iter().min_by_key(|process| process.role);
        sql_migrations::apply(application, sqlite_host.map(|process| &mut process.service), system);
    }
}

/// `None` unless the crate trusts only the certificate authorities that are compiled into it.
fn remedy_for_built_in_roots(name: &str, features: &BTreeSet<String>) -> Option<&'static str> {
    let has = |part: &str| features.iter().any(|feature| feature.contains(part));
    if has("native") || has("platform-verifier") {
        return None;
    }
    let has_only_rustls = !has("default") && (has("rustls-tls") || has("webpki"));
    match name {
        "reqwest" if has_only_rustls && !has("manual-roots") => {
            Some("Add its feature `rustls-tls-native-roots`")
        }
        "lettre" if has_only_rustls => Some("Add its feature `rustls-native-certs`"),
        "ureq" if has("default") || has("tls") => Some(
            "Add its feature `native-certs`, or in version 3 `platform-verifier` with `RootCerts::PlatformVerifier`",
        ),
        "webpki-roots" => {
            Some("Also load the system's roots, with the crate `rustls-native-certs`")
        }
        // Presets are reached without TLS.
        "sqlx" | "redis" => None,
        _ if has("webpki") => Some("Choose its feature for native roots instead of `webpki`"),
        _ => None,
    }
}
