//! Gives a process its database, Redis and mail server, and points its variables at them.
//!
//! A setting is either a URL, or a group of variables with one prefix, such as `DB_HOST` and `DB_USER`. Users and
//! databases keep their names. A password is replaced, and the other parts of a secret URL become references.

use holdover_wire::field_name::may_name_credential;
use percent_encoding::percent_decode_str;
use url::Url;

use super::super::super::schema::ValuePart;
use super::super::interpolation::Interpolator;
use super::super::preset::{Kind, Preset};
use super::super::service::{Role, Runner};
use super::super::system::System;
use super::application::{Application, Process};

const PASSWORD: &str = "dummy";

const PRISMA_DIRECT_URL: &str = "DIRECT_URL";

struct Backing {
    kind: Kind,
    host: &'static str,
    /// The usual one is first.
    schemes: &'static [&'static str],
    packages: &'static [&'static str],
    /// The words before `_HOST` or `_URL` in its variables.
    prefixes: &'static [&'static str],
}

const BACKINGS: [Backing; 4] = [
    Backing {
        kind: Kind::Postgres,
        host: "db",
        schemes: &["postgresql", "postgres", "postgis", "psql"],
        packages: &[
            "psycopg",
            "psycopg2",
            "psycopg2-binary",
            "psycopg-binary",
            "asyncpg",
            "pg",
            "postgres",
            "pg-promise",
        ],
        prefixes: &["DB", "DATABASE", "SQL", "POSTGRES", "POSTGRESQL", "PG"],
    },
    Backing {
        kind: Kind::Mysql,
        host: "db",
        schemes: &["mysql", "mysql2", "mariadb", "trilogy"],
        packages: &[
            "mysqlclient",
            "pymysql",
            "aiomysql",
            "mysql-connector-python",
            "mysql",
            "mysql2",
            "mariadb",
            "trilogy",
        ],
        prefixes: &["DB", "DATABASE", "SQL", "MYSQL", "MARIADB"],
    },
    Backing {
        kind: Kind::Redis,
        host: "redis",
        schemes: &["redis", "rediss"],
        packages: &[
            "redis",
            "django-redis",
            "rq",
            "django-rq",
            "arq",
            "ioredis",
            "bull",
            "bullmq",
            "sidekiq",
        ],
        prefixes: &["REDIS", "BROKER"],
    },
    Backing {
        kind: Kind::Smtp,
        host: "mail",
        schemes: &["smtp", "smtps"],
        packages: &[
            "flask-mail",
            "fastapi-mail",
            "emails",
            "aiosmtplib",
            "nodemailer",
            "mail",
            "lettre",
        ],
        prefixes: &["SMTP", "MAIL", "EMAIL", "MAILER"],
    },
];

#[derive(Clone, Copy, PartialEq)]
enum Field {
    Url,
    Host,
    Port,
    User,
    Password,
    Database,
}

impl Backing {
    /// Splits `APP_DB_HOST` into its group `APP_DB` and its field.
    fn field<'a>(&self, name: &'a str) -> Option<(&'a str, Field)> {
        let (group, last) = name.rsplit_once('_').or_else(|| name.split_at_checked("PG".len()))?;
        let field = match last {
            "URL" | "URI" | "DSN" => Field::Url,
            "HOST" | "HOSTNAME" | "SERVER" => Field::Host,
            "ADDRESS" if group == "SMTP" => Field::Host,
            "PORT" => Field::Port,
            "USER" | "USERNAME" => Field::User,
            "PASSWORD" | "PASS" => Field::Password,
            "NAME" | "DB" | "DATABASE" => Field::Database,
            _ => return None,
        };
        self.prefixes.contains(&group.rsplit('_').next()?).then_some((group, field))
    }

    fn url(&self, value: &str) -> Option<Url> {
        let url = Url::parse(value).ok().filter(Url::has_authority)?;
        self.schemes.contains(&url.scheme().split('+').next()?).then_some(url)
    }

    /// The variable that chooses it, with a URL or as `DB_ENGINE=mysql` does.
    fn sign_in_variables(&self, process: &Process, interpolator: &Interpolator) -> Option<String> {
        let chooses = |(name, value): &(&String, &String)| {
            let value = interpolator.reveal(value);
            is_engine_setting(name)
                && self.schemes.contains(&value.rsplit('.').next().unwrap_or_default())
                || self.url(&value).is_some()
        };
        let (name, _) = process.service.environment.values.iter().find(chooses)?;
        Some(format!("the variable {name}"))
    }

    fn sign_in_code(&self, application: &Application) -> Option<String> {
        let code = application.code();
        if let Some(package) = application.manifest.first_of(self.packages) {
            Some(format!("the package {}", application.manifest.provider(package)))
        } else if code.prisma_provider == Some(self.schemes[0]) {
            Some("Prisma's schema".into())
        } else {
            (self.kind == Kind::Smtp && code.sends_mail).then(|| "code that sends mail".into())
        }
    }
}

fn is_engine_setting(name: &str) -> bool {
    let last = name.rsplit('_').next().unwrap_or_default();
    ["ADAPTER", "BACKEND", "CLIENT", "CONNECTION", "DB", "DIALECT", "DRIVER", "ENGINE", "TYPE"]
        .contains(&last)
}

/// Adds the presets that a process needs and Compose lacks.
pub(super) fn add_presets(
    process: &Process,
    application: &Application,
    system: &mut System,
    interpolator: &Interpolator,
) {
    // Variables come first, because a project may have the drivers of several databases.
    let mut signs: Vec<_> = BACKINGS
        .iter()
        .map(|backing| (backing, backing.sign_in_variables(process, interpolator)))
        .collect();
    signs.extend(BACKINGS.iter().map(|backing| (backing, backing.sign_in_code(application))));
    let has_sqlite_url = process.has_sqlite_url(interpolator);
    if process.role == Role::Migration && !application.has_manifest() && !has_sqlite_url {
        signs.push((&BACKINGS[0], Some("the Procfile's migration".into())));
    }
    let mut variables = process.service.environment.values.iter();
    // A binary with both drivers chooses by its URL.
    let is_sqlite_binary = has_sqlite_url && application.is_rust_service();
    if is_sqlite_binary
        || variables.any(|(name, value)| {
            is_engine_setting(name) && interpolator.reveal(value).contains("sqlite")
        })
    {
        signs.retain(|(backing, _)| !Preset::new(backing.kind).is_sql());
    }
    for (backing, sign) in signs {
        let Some(sign) = sign else { continue };
        let new = Preset::new(backing.kind);
        if system
            .presets()
            .any(|(_, preset)| preset.kind == new.kind || preset.is_sql() && new.is_sql())
        {
            continue;
        }
        let service = system.add_preset(backing.host, new, &sign);
        if backing.kind == Kind::Redis {
            service.guess(
                "it syncs each write; for Redis's default, add settings = { appendonly = \"no\" }"
                    .into(),
            );
        }
    }
}

pub(super) fn connect(
    process: &mut Process,
    application: &Application,
    system: &mut System,
    interpolator: &mut Interpolator,
) {
    let hosts: Vec<_> = system.services.iter().map(|service| service.name.clone()).collect();
    let published = system.published_presets();
    for service in &mut system.services {
        let Runner::Preset(preset) = &mut service.runner else { continue };
        let Some(backing) = BACKINGS.iter().find(|backing| backing.kind == preset.kind) else {
            continue;
        };
        // The application's own copy of the password is removed.
        preset.settings.remove("requirepass");
        preset.settings.remove("port");
        let names = process.variable_names(application);
        let mut link = Link {
            backing,
            host: &service.name,
            hosts: &hosts,
            published: &published,
            preset,
            process,
            interpolator,
        };
        let has_group = link.rewrite_groups(&names);
        let has_url = link.rewrite_urls(&names);
        if backing.kind != Kind::Smtp {
            link.add_urls(&names, has_group || has_url, application);
        }
        // Unlike other drivers, it demands TLS by default.
        if backing.kind == Kind::Postgres && application.manifest.has("github.com/lib/pq") {
            process.set("PGSSLMODE", "disable");
        }
    }
}

/// One process and one preset.
struct Link<'a> {
    backing: &'a Backing,
    host: &'a str,
    hosts: &'a [String],
    published: &'a [(u16, String)],
    preset: &'a mut Preset,
    process: &'a mut Process,
    interpolator: &'a mut Interpolator,
}

impl Link<'_> {
    fn value(&self, name: &str) -> Option<String> {
        self.process.revealed(name, self.interpolator)
    }

    /// The value with its placeholders.
    fn hidden(&self, name: &str) -> Option<String> {
        self.process.variable(name).map(String::from)
    }

    fn is_other_host(&self, name: &str, port: Option<u16>) -> bool {
        if matches!(name, "localhost" | "127.0.0.1") {
            let port = port.or(self.preset.ports().first().copied());
            return self
                .published
                .iter()
                .any(|(own, host)| Some(*own) == port && host != self.host);
        }
        name != self.host && self.hosts.iter().any(|host| host == name)
    }

    fn usual_user(&self) -> String {
        let own = if self.preset.kind == Kind::Mysql { "root" } else { "postgres" };
        self.preset.users.keys().find(|user| *user != own).map_or(own, String::as_str).into()
    }

    fn usual_database(&self) -> String {
        let own = if self.preset.kind == Kind::Mysql { "app" } else { "postgres" };
        self.preset.databases.first().map_or(own, String::as_str).into()
    }

    /// Returns whether a group names the host.
    fn rewrite_groups(&mut self, names: &[String]) -> bool {
        let fields: Vec<_> =
            names.iter().filter_map(|name| Some((name, self.backing.field(name)?))).collect();
        let mut has_group = false;
        for (host_name, (group, _)) in fields.iter().filter(|(_, (_, field))| *field == Field::Host)
        {
            let port = self.value(&format!("{group}_PORT")).and_then(|port| port.parse().ok());
            if self
                .value(host_name)
                .is_some_and(|host| host.contains("://") || self.is_other_host(&host, port))
            {
                continue;
            }
            has_group = true;
            for (name, (_, field)) in fields.iter().filter(|(_, (own, _))| own == group) {
                if let Some(value) = self.new_value(*field, self.hidden(name))
                    && self.value(name).as_ref() != Some(&value)
                {
                    self.process.set(name, &value);
                }
            }
        }
        has_group
    }

    fn new_value(&mut self, field: Field, old: Option<String>) -> Option<String> {
        match field {
            Field::Host => Some(self.host.into()),
            Field::Port => Some(
                self.port(old.and_then(|port| self.interpolator.reveal(&port).parse().ok()))
                    .to_string(),
            ),
            Field::User if self.preset.is_sql() => {
                let user = old.unwrap_or_else(|| self.usual_user());
                self.preset.add_user(&user, PASSWORD, self.interpolator);
                Some(user)
            }
            Field::Database if self.preset.is_sql() => {
                let database = old.unwrap_or_else(|| self.usual_database());
                self.preset.use_database(&database, self.interpolator);
                Some(database)
            }
            Field::Password if self.preset.is_sql() => {
                self.preset.users.values_mut().for_each(|password| *password = PASSWORD.into());
                Some(PASSWORD.into())
            }
            Field::Password if self.preset.kind == Kind::Redis => old.map(|_| String::new()),
            Field::Url | Field::User | Field::Database | Field::Password => None,
        }
    }

    /// The port of a mail server stays, because a client may choose its kind of TLS by it.
    fn port(&mut self, old: Option<u16>) -> u16 {
        match old {
            Some(port @ 1..) if self.preset.kind == Kind::Smtp => {
                self.preset.accept_mail_on(port);
                port
            }
            _ => self.preset.ports()[0],
        }
    }

    /// Returns whether a URL names the host.
    fn rewrite_urls(&mut self, names: &[String]) -> bool {
        let mut has_url = false;
        for name in names {
            let Some(url) = self.value(name).and_then(|value| self.backing.url(&value)) else {
                continue;
            };
            if !self.is_other_host(url.host_str().unwrap_or_default(), url.port()) {
                let new = self.new_url(&url, &self.hidden(name).unwrap_or_default());
                self.process.set(name, &new);
                has_url = true;
            }
        }
        has_url
    }

    /// Returns the user or the path of a URL, unless it is empty. A script cannot decode a reference, so an encoded
    /// secret counts as empty too.
    fn name_in(&mut self, hidden: &str, part: &ValuePart) -> Option<String> {
        let name = self.interpolator.url_part(hidden, part)?;
        let is_encoded =
            self.interpolator.has_secret(&name) && self.interpolator.reveal(&name).contains('%');
        (!name.is_empty() && !is_encoded).then_some(name)
    }

    /// `hidden` is the text of `old` with its placeholders.
    fn new_url(&mut self, old: &Url, hidden: &str) -> String {
        let decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let mut login = String::new();
        let mut path = self.name_in(hidden, &ValuePart::Path);
        if self.preset.is_sql() {
            let user = self.name_in(hidden, &ValuePart::User).unwrap_or_else(|| self.usual_user());
            let database = path.get_or_insert_with(|| self.usual_database());
            self.preset.add_user(&decode(&user), PASSWORD, self.interpolator);
            self.preset.use_database(&decode(database), self.interpolator);
            login = format!("{user}:{PASSWORD}@");
        }
        let path = match path {
            Some(path) => format!("/{path}"),
            None if old.path().is_empty() => String::new(),
            None => "/".into(),
        };
        let mut options = Vec::new();
        for (name, _) in
            old.query().unwrap_or_default().split('&').filter_map(|pair| pair.split_once('='))
        {
            if !["", "host", "channel_binding"].contains(&name)
                && !name.starts_with("ssl")
                && !may_name_credential(name)
                && let Some(value) =
                    self.interpolator.url_part(hidden, &ValuePart::Query(name.into()))
            {
                options.push(format!("{name}={value}"));
            }
        }
        let query =
            if options.is_empty() { String::new() } else { format!("?{}", options.join("&")) };
        let scheme = old.scheme().replace("rediss", "redis");
        let port = self.port(old.port().or((scheme == "smtps").then_some(465)));
        format!("{scheme}://{login}{}:{port}{path}{query}", self.host)
    }

    /// Fills in the URLs that have no value, or that of a SQLite file.
    fn add_urls(&mut self, names: &[String], is_connected: bool, application: &Application) {
        let is_sql = self.preset.is_sql();
        // Prisma's migrations bypass a pooler with this one.
        if let Some(url) = self.hidden("DATABASE_URL")
            && is_sql
            && is_connected
            && names.iter().any(|name| name == PRISMA_DIRECT_URL)
            && self.value(PRISMA_DIRECT_URL).is_none()
        {
            self.process.set(PRISMA_DIRECT_URL, &url);
        }
        if is_sql && is_connected {
            return;
        }
        let is_url = |name: &&str| {
            matches!(self.backing.field(name), Some((_, Field::Url)))
                || is_sql && *name == PRISMA_DIRECT_URL
        };
        let mut names: Vec<_> = names.iter().map(String::as_str).filter(is_url).collect();
        // Beside it, a name such as `POSTCODE_DATABASE_URL` may be that of a download.
        if names.contains(&"DATABASE_URL") {
            names.retain(|name| {
                ["DATABASE_URL", PRISMA_DIRECT_URL].contains(name) || self.value(name).is_some()
            });
        }
        if names.is_empty() && !is_connected {
            names.push(if is_sql { "DATABASE_URL" } else { "REDIS_URL" });
        }
        let Ok(blank) = Url::parse(&format!("{}://host", self.scheme(application))) else { return };
        for name in names {
            if self.value(name).is_none_or(|value| value.starts_with("sqlite")) {
                let url = self.new_url(&blank, "");
                self.process.set(name, &url);
            }
        }
    }

    /// The URLs of `SQLAlchemy` and Rails name the driver.
    fn scheme(&self, application: &Application) -> String {
        let manifest = &application.manifest;
        let usual = self.backing.schemes[0];
        let has_alchemy =
            manifest.first_of(&["sqlalchemy", "sqlmodel", "flask-sqlalchemy"]).is_some();
        match manifest.first_of(self.backing.packages) {
            Some(driver @ ("psycopg" | "asyncpg" | "pymysql" | "aiomysql")) if has_alchemy => {
                format!("{usual}+{driver}")
            }
            Some(driver @ ("mysql2" | "trilogy")) if manifest.has("rails") => driver.into(),
            // Some crates know only the short form.
            Some("postgres") if application.is_rust_service() => "postgres".into(),
            _ => usual.into(),
        }
    }
}
