//! The databases of `--with`, and the conventions by which a server finds one.

use std::collections::BTreeMap;
use std::path::Path;

use holdover_cli::near;
use serde_json::{Value, json};

struct Conventions {
    /// The name of the service and its host.
    name: &'static str,
    port: u16,
    /// The URL schemes. The first is used in new URLs.
    schemes: &'static [&'static str],
    /// The part of a URL after `://`.
    address: &'static str,
    /// The variables that are always set.
    variables: &'static [&'static str],
    /// A variable is a setting of the database if its name is a prefix followed by a suffix.
    prefixes: &'static [&'static str],
    /// The suffixes and their values, apart from those for the host, the port and the URL.
    suffixes: &'static [(&'static [&'static str], &'static str)],
}

const POSTGRES: Conventions = Conventions {
    name: "postgres",
    port: 5432,
    schemes: &["postgresql", "postgres"],
    address: "postgres@postgres:5432/postgres",
    variables: &[
        "DATABASE_URI",
        "DATABASE_URL",
        "PGDATABASE",
        "PGHOST",
        "PGPASSWORD",
        "PGPORT",
        "PGSSLMODE",
        "PGUSER",
        "POSTGRES_CONNECTION_STRING",
        "POSTGRES_DB",
        "POSTGRES_HOST",
        "POSTGRES_PASSWORD",
        "POSTGRES_PORT",
        "POSTGRES_URL",
        "POSTGRES_USER",
    ],
    prefixes: &["DATABASE_", "DB_", "PG", "PG_", "POSTGRES_", "POSTGRESQL_"],
    suffixes: &[
        (&["DATABASE", "DB", "DBNAME", "NAME", "USER", "USERNAME"], "postgres"),
        // The database asks for none, but many servers refuse to start without one.
        (&["PASSWORD"], "unused"),
        (&["SSLMODE", "SSL_MODE"], "disable"),
        (&["SSL"], "false"),
    ],
};

const REDIS: Conventions = Conventions {
    name: "redis",
    port: 6379,
    schemes: &["redis", "rediss"],
    address: "redis:6379",
    variables: &["REDIS_HOST", "REDIS_PORT", "REDIS_URI", "REDIS_URL"],
    prefixes: &["REDIS_"],
    suffixes: &[
        // Redis rejects a password if it has none.
        (&["PASS", "PASSWORD", "PWD", "USER", "USERNAME"], ""),
        (&["SSL", "TLS"], "false"),
    ],
};

#[derive(Clone)]
pub(super) struct Database {
    conventions: &'static Conventions,
    init: Option<String>,
}

impl Database {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let (name, init) =
            text.split_once('=').map_or((text, None), |(name, file)| (name, Some(file)));
        let conventions = match name {
            "postgres" | "postgresql" => &POSTGRES,
            "redis" => &REDIS,
            _ => return Err("expected `postgres` or `redis`".into()),
        };
        if let Some(file) = init.map(Path::new).filter(|file| !file.is_file()) {
            return Err(format!("{} is not a file{}", file.display(), near::file(file)));
        }
        Ok(Self { conventions, init: init.map(str::to_owned) })
    }

    pub(super) fn name(&self) -> &'static str {
        self.conventions.name
    }

    /// The variables that every server gets.
    pub(super) fn variables(&self) -> BTreeMap<String, String> {
        let names = self.conventions.variables.iter();
        names.filter_map(|name| Some(((*name).into(), self.setting(name)?))).collect()
    }

    /// The value for the simulated database, if the variable is one of its settings by convention.
    pub(super) fn setting(&self, variable: &str) -> Option<String> {
        let Conventions { name, port, schemes, address, prefixes, suffixes, .. } = self.conventions;
        prefixes.iter().find_map(|prefix| match variable.strip_prefix(prefix)? {
            "HOST" | "HOSTNAME" => Some((*name).into()),
            "PORT" => Some(port.to_string()),
            "CONNECTION_STRING" | "DSN" | "URI" | "URL" => {
                Some(format!("{}://{address}", schemes[0]))
            }
            suffix => suffixes
                .iter()
                .find(|(all, _)| all.contains(&suffix))
                .map(|(_, value)| (*value).into()),
        })
    }

    /// Replaces a URL of this kind of database that is the whole text, or follows `--option=`.
    pub(super) fn redirect(&self, text: &str) -> Option<String> {
        let Conventions { schemes, address, .. } = self.conventions;
        let (start, rest) = text.split_once("://")?;
        let (option, scheme) = start.split_at(start.rfind('=').map_or(0, |offset| offset + 1));
        // SQLAlchemy appends its driver, as in `postgresql+asyncpg`.
        let (scheme, driver) = scheme.split_at(scheme.find('+').unwrap_or(scheme.len()));
        let is_url =
            schemes.contains(&scheme) && !text.contains(char::is_whitespace) && !rest.is_empty();
        is_url.then(|| format!("{option}{}{driver}://{address}", schemes[0]))
    }

    /// Adds the database to a table of hosts, and makes it reachable at the server's `localhost`.
    pub(super) fn add_to(&self, hosts: &mut Value) {
        let Conventions { name, port, .. } = self.conventions;
        hosts[name]["service"] = json!(name);
        if let Some(file) = &self.init {
            hosts[name]["init"] = json!(file);
        }
        hosts["server"]["forward"][port.to_string()] = json!(name);
    }
}
