//! Applies the SQL files of a Cargo project that does not migrate its database itself.
//!
//! The layouts are those of sqlx (`1_a.sql` or `1_a.up.sql`), Diesel (`2024-01-01_a/up.sql`) and refinery (`V1__a.sql`).
//! Their tools are not needed, and their tables of applied migrations are not made.

use std::path::{Path, PathBuf};

use super::super::location::{relative, shown};
use super::super::service::{Runner, Service};
use super::super::storage::Mount;
use super::super::system::System;
use super::application::{Application, Process};
use super::source_code::entries;
use super::text::read_text;

const MOUNT_POINT: &str = "/migrations";
const SQLITE_DIRECTORY: &str = "/data";
const SQLITE_FILE: &str = "/data/app.db";

/// Python is more often installed than SQLite's shell.
const APPLY_TO_SQLITE: &str = "import sqlite3, sys\nfor path in sys.argv[2:]: sqlite3.connect(sys.argv[1]).executescript(open(path).read())";

/// A file with one of these would undo its own change.
const DOWN_MARKERS: [&str; 3] = ["migrate:down", "+goose Down", "+migrate Down"];

/// Gives the process a new SQLite file, if a variable tells it where that is. Returns whether one does.
pub(super) fn add_sqlite_file(process: &mut Process, application: &Application) -> bool {
    let manifest = &application.manifest;
    let has_variable =
        application.reads("DATABASE_URL") || process.variable("DATABASE_URL").is_some();
    if !manifest.has("sqlite") || !has_variable {
        return false;
    }
    let takes_url = manifest.first_of(&["sqlx", "sea-orm"]).is_some();
    let url =
        if takes_url { format!("sqlite://{SQLITE_FILE}?mode=rwc") } else { SQLITE_FILE.into() };
    process.set("DATABASE_URL", &url);
    let mounts = &mut process.service.mounts;
    mounts.retain(|mount| !mount.target.starts_with(SQLITE_DIRECTORY));
    mounts.push(mount(SQLITE_DIRECTORY, None));
    true
}

/// `sqlite_host` is the service that has got a new SQLite file.
pub(super) fn apply(
    application: &Application,
    sqlite_host: Option<&mut Service>,
    system: &mut System,
) {
    let members = application.manifest.cargo.members.iter();
    let directories =
        members.flat_map(|member| ["migrations", "db/migrations"].map(|name| member.join(name)));
    let mut directories = directories.filter(|directory| !entries(directory).is_empty());
    let mut skipped = Vec::new();
    for directory in directories.by_ref() {
        let files = ordered_files(&directory);
        if files.is_empty() || files.iter().any(|file| has_down_section(file)) {
            skipped.push(directory);
            continue;
        }
        if let Some(host) = sqlite_host {
            let command = ["python3", "-c", APPLY_TO_SQLITE, SQLITE_FILE].map(String::from);
            let paths = files.iter().map(|file| relative(file, &application.directory));
            host.setup = Some(command.into_iter().chain(paths).collect());
            host.guess(format!(
                "`setup` applies {}/; add later migrations there",
                shown(&directory)
            ));
        } else if !add_to_preset(&directory, &files, system) {
            skipped.push(directory);
        }
        break;
    }
    for directory in skipped.into_iter().chain(directories) {
        system.notes.push(format!(
            "The migrations in {}/ are not applied. If they are needed, run them in a client with `prepare = true`, or before the server.",
            shown(&directory)
        ));
    }
}

/// Returns whether the system has an SQL server.
fn add_to_preset(directory: &Path, files: &[PathBuf], system: &mut System) -> bool {
    for service in &mut system.services {
        let Runner::Preset(preset) = &mut service.runner else { continue };
        if !preset.is_sql() {
            continue;
        }
        let mut sources = service.mounts.iter().filter_map(|mount| mount.source.as_ref());
        // Compose may run them as init scripts.
        if !sources.any(|source| source.starts_with(directory)) {
            let mounted =
                files.iter().map(|file| Path::new(MOUNT_POINT).join(relative(file, directory)));
            preset.migrations = mounted.collect();
            service.mounts.push(mount(MOUNT_POINT, Some(directory)));
            service
                .guess(format!("`init` applies {}/; add later migrations there", shown(directory)));
        }
        return true;
    }
    false
}

fn mount(target: &str, source: Option<&Path>) -> Mount {
    Mount {
        key: "volumes".into(),
        target: target.into(),
        source: source.map(Path::to_owned),
        shared: None,
    }
}

fn has_down_section(file: &Path) -> bool {
    read_text(file).is_ok_and(|text| DOWN_MARKERS.iter().any(|marker| text.contains(marker)))
}

fn ordered_files(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in entries(directory) {
        let name = entry.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let file = if entry.is_dir() { entry.join("up.sql") } else { entry };
        // Version 10 follows version 9.
        let digits = name
            .trim_start_matches(['V', 'U'])
            .split(|letter: char| !letter.is_ascii_digit())
            .next();
        let version = digits.and_then(|digits| digits.parse::<u128>().ok());
        let is_down = name.ends_with(".down.sql") || name == "down.sql";
        if file.is_file() && file.extension() == Some("sql".as_ref()) && !is_down {
            files.push((version, file));
        }
    }
    files.sort();
    files.into_iter().map(|(_, file)| file).collect()
}
