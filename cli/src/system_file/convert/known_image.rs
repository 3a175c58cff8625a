//! Replaces the image of a database with a preset, and that of a mail catcher with a stand-in.

use std::collections::BTreeMap;
use std::fs;

use super::interpolation::Interpolator;
use super::preset::{Kind, Preset};
use super::service::{Runner, Service};

const SCRIPT_DIRECTORY: &str = "/docker-entrypoint-initdb.d";

const DATA_DIRECTORIES: [&str; 3] = ["/var/lib/postgresql", "/var/lib/mysql", "/data"];

const MAIL_CATCHERS: [&str; 7] =
    ["mailpit", "mailhog", "maildev", "mailcatcher", "mailcrab", "smtp4dev", "inbucket"];

/// Redis's own defaults, which are less durable than those of the preset.
const REDIS_DEFAULTS: [(&str, &str); 3] =
    [("appendonly", "no"), ("appendfsync", "everysec"), ("save", "3600 1 300 100 60 10000")];

/// The options that mean the same to MySQL and MariaDB. MariaDB does not start with one that it lacks.
const SHARED_MYSQL_OPTIONS: &str = "autocommit bind-address binlog-format character-set-server collation-server \
    default-authentication-plugin default-storage-engine default-time-zone event-scheduler explicit-defaults-for-timestamp \
    init-connect innodb-buffer-pool-size innodb-flush-log-at-trx-commit innodb-lock-wait-timeout innodb-log-file-size \
    innodb-rollback-on-timeout interactive-timeout lock-wait-timeout log-bin lower-case-table-names max-allowed-packet \
    max-connections net-read-timeout net-write-timeout port server-id sql-mode sync-binlog transaction-isolation \
    wait-timeout";

/// What happens to a service with a setting that its preset lacks.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Fidelity {
    /// It stays an image.
    Exact,
    /// The setting is listed as left out, because a checkout runs without images.
    Approximate,
}

pub(super) fn replace(service: &mut Service, interpolator: &Interpolator, fidelity: Fidelity) {
    let image = interpolator.reveal(&service.image);
    let Some(kind) = kind_of(service, &image, fidelity) else { return };
    let mut preset = Preset::new(kind);
    let mut losses = Vec::new();
    if kind == Kind::Smtp {
        if image.contains("inbucket") {
            preset.accept_mail_on(2500);
        }
    } else {
        losses.extend(read_login(service, interpolator, &mut preset));
        losses.extend(read_command(service, interpolator, &mut preset));
        losses.extend(read_mounts(service, &mut preset));
        if kind == Kind::Mysql && !image.contains("mariadb") {
            losses.extend(drop_mysql_options(interpolator, &mut preset));
        }
    }
    if fidelity == Fidelity::Exact {
        losses.extend(preset.init_script(interpolator).err().map(|_| "environment".into()));
        if !losses.is_empty() {
            let keys = losses.join(", ");
            return service
                .guess(format!("it stays an image, because a preset cannot take its {keys}"));
        }
    }
    service.omissions.clear();
    for key in losses {
        service.omit(&key, "a preset cannot take all of it");
    }
    let replacement = match kind {
        Kind::Postgres => "the installed PostgreSQL",
        Kind::Mysql => "the installed MariaDB",
        Kind::Redis => "the installed Redis",
        Kind::Smtp | Kind::Http | Kind::Stripe | Kind::Model => "a stand-in",
    };
    service.guess(format!(
        "{replacement} can replace the image {}",
        interpolator.shown(&service.image)
    ));
    service
        .mounts
        .retain(|mount| preset.scripts.iter().any(|path| path.starts_with(&mount.target)));
    service.dependencies.clear();
    service.health_check = None;
    service.replicas = 1;
    service.runner = Runner::Preset(preset);
}

fn kind_of(service: &Service, image: &str, fidelity: Fidelity) -> Option<Kind> {
    let path = image.trim_start_matches("docker.io/").trim_start_matches("library/");
    let image = path.rsplit('/').next()?.split([':', '@']).next()?;
    let name = if service.build.is_some() { &service.name } else { image };
    if MAIL_CATCHERS.contains(&name) {
        return Some(Kind::Smtp);
    }
    let is_official = service.build.is_none() && !path.contains('/');
    if fidelity == Fidelity::Exact && !is_official {
        return None;
    }
    match name {
        "postgres" | "postgresql" | "postgis" | "pgvector" => Some(Kind::Postgres),
        "mysql" | "mariadb" | "mysql-server" => Some(Kind::Mysql),
        "redis" | "valkey" => Some(Kind::Redis),
        _ => None,
    }
}

/// Returns the keys that the preset cannot take, as the other readers do.
fn read_login(service: &Service, interpolator: &Interpolator, preset: &mut Preset) -> Vec<String> {
    let prefixes: &[&str] = match preset.kind {
        Kind::Postgres => &["POSTGRES_"],
        Kind::Mysql => &["MYSQL_", "MARIADB_"],
        Kind::Redis | Kind::Smtp | Kind::Http | Kind::Stripe | Kind::Model => return Vec::new(),
    };
    let mut losses = Vec::new();
    let mut given = BTreeMap::new();
    for (name, value) in &service.environment.values {
        let Some(key) = prefixes.iter().find_map(|prefix| name.strip_prefix(prefix)) else {
            continue;
        };
        if value.is_empty() || preset.kind == Kind::Postgres && key.starts_with("PASSWORD") {
            continue;
        }
        // A script cannot escape a value that it refers to.
        let is_secret_password =
            matches!(key, "PASSWORD" | "ROOT_PASSWORD") && interpolator.has_secret(value);
        if key.ends_with("_FILE") || key == "INITDB_ARGS" || is_secret_password {
            losses.push(format!("environment.{name}"));
        } else {
            given.insert(key, value.as_str());
        }
    }
    let value = |key| given.get(key).copied();
    if preset.kind == Kind::Postgres {
        let user = value("USER").unwrap_or("postgres");
        preset.add_user(user, "", interpolator);
        preset.add_database(value("DB").unwrap_or(user), interpolator);
    } else {
        for (user, key) in [(Some("root"), "ROOT_PASSWORD"), (value("USER"), "PASSWORD")] {
            if let Some(user) = user {
                preset.add_user(user, value(key).unwrap_or_default(), interpolator);
            }
        }
        preset.add_database(value("DATABASE").unwrap_or_default(), interpolator);
    }
    losses
}

fn read_command(
    service: &Service,
    interpolator: &Interpolator,
    preset: &mut Preset,
) -> Vec<String> {
    let mut losses = Vec::new();
    if preset.kind == Kind::Redis {
        preset.settings.extend(REDIS_DEFAULTS.map(|(name, value)| (name.into(), value.into())));
    }
    match settings(service.command.as_deref().unwrap_or_default()) {
        Some(settings)
            if !settings.iter().any(|(name, value)| {
                // A secret may hold further options.
                interpolator.has_secret(name) || interpolator.reveal(value).contains(" -")
            }) =>
        {
            preset.settings.extend(settings);
        }
        _ => losses.push("command".into()),
    }
    losses.extend(service.entrypoint.is_some().then(|| "entrypoint".into()));
    losses.extend((service.replicas > 1).then(|| "replicas".into()));
    losses
}

fn drop_mysql_options(interpolator: &Interpolator, preset: &mut Preset) -> Vec<String> {
    let mut losses = Vec::new();
    preset.settings.retain(|name, value| {
        // Collations such as `utf8mb4_0900_ai_ci` are MySQL's own.
        let is_shared =
            SHARED_MYSQL_OPTIONS.split(' ').any(|option| option == name.replace('_', "-"))
                && !interpolator.reveal(value).contains("_0900_");
        if !is_shared {
            losses.push(format!("option --{name}"));
        }
        is_shared
    });
    losses
}

/// Reads a server's command, if it has only `-c name=value`, `--name=value` and `--name value`.
fn settings(command: &[String]) -> Option<BTreeMap<String, String>> {
    let mut words = command.iter().map(String::as_str).peekable();
    words.next_if(|word| ["postgres", "mysqld", "mariadbd", "redis-server"].contains(word));
    let mut settings = BTreeMap::new();
    while let Some(word) = words.next() {
        let option = if word == "-c" { words.next()? } else { word.strip_prefix("--")? };
        let (name, value) = option.split_once('=').unzip();
        let following = std::iter::from_fn(|| words.next_if(|word| !word.starts_with('-')));
        let values: Vec<_> = value.into_iter().chain(following).collect();
        if values.is_empty() {
            return None;
        }
        settings.insert(name.unwrap_or(option).into(), values.join(" "));
    }
    Some(settings)
}

fn read_mounts(service: &Service, preset: &mut Preset) -> Vec<String> {
    let mut losses = Vec::new();
    for mount in &service.mounts {
        let Some(source) = &mount.source else { continue };
        if DATA_DIRECTORIES.iter().any(|data| mount.target.starts_with(data)) {
            continue;
        }
        let files = match fs::read_dir(source) {
            Ok(entries) => {
                entries.flatten().map(|entry| mount.target.join(entry.file_name())).collect()
            }
            Err(_) => vec![mount.target.clone()],
        };
        let (scripts, others): (Vec<_>, Vec<_>) = files.into_iter().partition(|path| {
            path.parent() == Some(SCRIPT_DIRECTORY.as_ref())
                && path.extension() == Some("sql".as_ref())
        });
        preset.scripts.extend(scripts);
        if !others.is_empty() {
            losses.push(mount.key.clone());
        }
    }
    preset.scripts.sort();
    losses
}
