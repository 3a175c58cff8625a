//! The role of each binary of a Cargo workspace, and the commands that build and start it.

use std::collections::BTreeSet;

use holdover_events::text::shell_word;
use holdover_wire::field_name::split;

use super::super::service::Role;
use super::cargo_workspace::{Binary, Workspace};

const SERVER_CRATES: [&str; 13] = [
    "actix-web",
    "axum",
    "dropshot",
    "loco-rs",
    "ntex",
    "poem",
    "rocket",
    "rouille",
    "salvo",
    "tide",
    "tiny-http",
    "tonic",
    "warp",
];

const SERVER_WORDS: [&str; 5] = ["api", "backend", "serve", "server", "web"];
const WORKER_WORDS: [&str; 8] =
    ["consumer", "cron", "dispatcher", "jobs", "processor", "scheduler", "worker", "workers"];
const MIGRATION_WORDS: [&str; 4] = ["migrate", "migration", "migrations", "migrator"];
const TOOL_WORDS: [&str; 7] = ["admin", "bench", "cli", "client", "seed", "tool", "xtask"];

/// The options of `cargo run` that do not change what the binary does.
const PLAIN_OPTIONS: [&str; 7] =
    ["--frozen", "--locked", "--offline", "--quiet", "--release", "-q", "-r"];

fn has_word(name: &str, words: &[&str]) -> bool {
    split(name).iter().any(|word| words.contains(&word.as_str()))
}

pub(super) fn is_worker_name(name: &str) -> bool {
    has_word(name, &WORKER_WORDS) && !has_word(name, &TOOL_WORDS)
}

impl Binary {
    fn is_called(&self, words: &[&str]) -> bool {
        has_word(&self.name, words)
    }

    fn has_other_job(&self) -> bool {
        [&WORKER_WORDS[..], &MIGRATION_WORDS, &TOOL_WORDS].iter().any(|words| self.is_called(words))
    }

    fn has_server_crate(&self) -> bool {
        SERVER_CRATES.iter().any(|name| self.crates.contains_key(*name))
    }
}

const SYSTEM_DIRECTORIES: [&str; 4] =
    ["/bin/", "/usr/bin/", "/usr/local/bin/", "/usr/local/cargo/"];

impl Workspace {
    pub(super) fn has_server_crate(&self) -> bool {
        self.binaries.iter().any(Binary::has_server_crate)
    }

    /// All binaries of a package have the same crates, so their names decide among them.
    fn server(&self) -> Option<&Binary> {
        let candidates = self
            .binaries
            .iter()
            .filter(|binary| binary.has_server_crate() || !binary.has_other_job());
        candidates.min_by_key(|binary| {
            (
                !binary.has_server_crate(),
                binary.has_other_job(),
                !binary.is_called(&SERVER_WORDS),
                !binary.is_default,
            )
        })
    }

    fn role(&self, binary: &Binary) -> Option<Role> {
        if self.server().is_some_and(|server| server.name == binary.name) {
            Some(Role::Web)
        } else if binary.is_called(&MIGRATION_WORDS) {
            Some(Role::Migration)
        } else if is_worker_name(&binary.name) {
            Some(Role::Worker)
        } else {
            None
        }
    }

    pub(super) fn with_role(&self, role: Role) -> impl Iterator<Item = &Binary> {
        self.binaries.iter().filter(move |binary| self.role(binary) == Some(role))
    }

    pub(super) fn binary(&self, name: &str) -> Option<&Binary> {
        self.binaries.iter().find(|binary| binary.name == name)
    }

    /// The binary that an image has at `path`, unless the project has a file of its own there.
    fn binary_at(&self, path: &str) -> Option<&Binary> {
        if self.own_file(path).is_some() {
            return None;
        }
        self.binary(path.rsplit('/').next()?)
    }

    /// The project's file at `path`, unless Cargo has built it. For `/app/bin/worker`, that may be `bin/worker`.
    pub(super) fn own_file(&self, path: &str) -> Option<String> {
        let root = self.members.first()?;
        let parts: Vec<_> = path.split('/').filter(|part| !part.is_empty()).collect();
        // An image installs its binary there, whatever the checkout has in its own `bin`.
        let is_installed = SYSTEM_DIRECTORIES.iter().any(|start| path.starts_with(start));
        if !path.contains('/') || is_installed || parts.contains(&"target") {
            return None;
        }
        let mut endings = (0..parts.len()).map(|start| parts[start..].join("/"));
        endings.find(|ending| root.join(ending).is_file())
    }

    pub(super) fn has_crate(&self, name: &str) -> bool {
        self.binaries.iter().any(|binary| binary.crates.contains_key(name))
    }

    /// The path of a binary, as a word for the shell.
    pub(super) fn program(&self, binary: &Binary) -> String {
        shell_word(&format!("{}/{}", self.output, binary.name))
    }

    /// The binaries that a line starts.
    pub(super) fn started_by<'a>(&'a self, line: &'a str) -> impl Iterator<Item = &'a Binary> {
        self.binaries.iter().filter(|binary| {
            let ends = ["debug", "release"].map(|profile| format!("/{profile}/{}", binary.name));
            line.split([' ', ';', '\'']).any(|word| ends.iter().any(|end| word.ends_with(end)))
        })
    }

    /// Replaces `cargo run`, or a binary's path in an image, with its path in the checkout.
    pub(super) fn direct(&self, words: &[&str]) -> Option<String> {
        let (binary, arguments) = match words {
            ["cargo", "run", options @ ..] => self.run_by_cargo(options)?,
            [program, arguments @ ..]
                if !program.trim_start_matches("./").starts_with("target/") =>
            {
                (self.binary_at(program)?, arguments)
            }
            _ => return None,
        };
        Some([&[self.program(binary).as_str()], arguments].concat().join(" "))
    }

    /// Returns the binary and its arguments. `None` for an option such as `--features`, which needs another build.
    fn run_by_cargo<'a>(&self, mut words: &'a [&'a str]) -> Option<(&Binary, &'a [&'a str])> {
        let mut name = None;
        let mut package = None;
        while let [word, rest @ ..] = words
            && word.starts_with('-')
        {
            words = rest;
            if *word == "--" {
                break;
            }
            if PLAIN_OPTIONS.contains(word) {
                continue;
            }
            let (option, value) =
                word.split_once('=').or_else(|| Some((word, words.split_off_first()?)))?;
            match option {
                "--bin" => name = Some(value),
                "--package" | "-p" => package = Some(value),
                _ => return None,
            }
        }
        let binary = self.binaries.iter().find(|binary| {
            name.map_or(binary.is_default, |name| binary.name == name)
                && package.is_none_or(|package| binary.package == package)
        });
        Some((binary?, words))
    }

    /// The commands that build the binaries which these lines start.
    pub(super) fn build_commands(&self, lines: &[&str]) -> Vec<String> {
        // Without this, sqlx's macros try the database that `.env` names.
        let has_query_cache = self.members.iter().any(|member| {
            [".sqlx", "sqlx-data.json"].iter().any(|name| member.join(name).exists())
        });
        let variables = if has_query_cache { "SQLX_OFFLINE=true " } else { "" };
        let mut commands = Vec::new();
        for (profile, option) in [("/debug/", ""), ("/release/", " --release")] {
            let own = lines.iter().filter(|line| line.contains(profile));
            let binaries = own.flat_map(|line| self.started_by(line));
            let packages: BTreeSet<_> =
                binaries.map(|binary| format!(" -p {}", shell_word(&binary.package))).collect();
            if !packages.is_empty() {
                let choice = if self.members.len() > 1 {
                    String::from_iter(packages)
                } else {
                    String::new()
                };
                commands.push(format!("{variables}cargo build{option}{choice}"));
            }
        }
        commands
    }
}
