//! A host with a `service` key, and the SQL that gives it the project's users and databases.

use std::collections::BTreeMap;
use std::path::PathBuf;

pub(super) use super::super::schema::Service as Kind;
use super::interpolation::Interpolator;

/// Its users, databases and settings have placeholders for secrets.
pub(super) struct Preset {
    pub(super) kind: Kind,
    /// Each user's password. PostgreSQL's preset accepts any.
    pub(super) users: BTreeMap<String, String>,
    /// Scripts run in the first one.
    pub(super) databases: Vec<String>,
    /// The project's SQL files, at their mounted paths.
    pub(super) scripts: Vec<PathBuf>,
    /// Those that follow, in the application's database.
    pub(super) migrations: Vec<PathBuf>,
    /// The first database that a process's variables name.
    pub(super) used_database: Option<String>,
    pub(super) settings: BTreeMap<String, String>,
    /// A further port of a stand-in.
    pub(super) port: Option<u16>,
    pub(super) idempotency_header: Option<&'static str>,
}

impl Preset {
    pub(super) fn new(kind: Kind) -> Self {
        Self {
            kind,
            users: BTreeMap::new(),
            databases: Vec::new(),
            scripts: Vec::new(),
            migrations: Vec::new(),
            used_database: None,
            settings: BTreeMap::new(),
            port: None,
            idempotency_header: None,
        }
    }

    pub(super) fn is_sql(&self) -> bool {
        matches!(self.kind, Kind::Postgres | Kind::Mysql)
    }

    /// The ports at which a developer's settings expect it, the usual one first.
    pub(super) fn ports(&self) -> &'static [u16] {
        match self.kind {
            Kind::Postgres => &[5432],
            Kind::Mysql => &[3306],
            Kind::Redis => &[6379],
            Kind::Smtp => &[1025, 25],
            Kind::Http | Kind::Stripe | Kind::Model => &[],
        }
    }

    /// Makes a mail server listen on `port`.
    pub(super) fn accept_mail_on(&mut self, port: u16) {
        if ![25, 465, 587, 1025, 2525].contains(&port) {
            self.port = Some(port);
        }
    }

    pub(super) fn add_user(&mut self, name: &str, password: &str, interpolator: &Interpolator) {
        self.users.insert(spelling(name, self.users.keys(), interpolator), password.into());
    }

    pub(super) fn add_database(&mut self, name: &str, interpolator: &Interpolator) {
        let name = spelling(name, self.databases.iter(), interpolator);
        if !name.is_empty() && !self.databases.contains(&name) {
            self.databases.push(name);
        }
    }

    pub(super) fn use_database(&mut self, name: &str, interpolator: &Interpolator) {
        self.add_database(name, interpolator);
        self.used_database.get_or_insert(spelling(name, self.databases.iter(), interpolator));
    }

    /// Each list of SQL files, after the database in which it runs.
    fn files(&self) -> impl Iterator<Item = (Option<&String>, &Vec<PathBuf>)> {
        let first = self.databases.first();
        let lists =
            [(first, &self.scripts), (self.used_database.as_ref().or(first), &self.migrations)];
        lists.into_iter().filter(|(_, files)| !files.is_empty())
    }

    /// Returns the `init` script, unless the preset's own user and database suffice.
    pub(super) fn init_script(
        &self,
        interpolator: &Interpolator,
    ) -> Result<Option<String>, String> {
        // The commands of psql and mariadb have quoting rules of their own, so other names are refused.
        let is_plain = |letter: char| letter.is_alphanumeric() || "_-.@/+ ".contains(letter);
        let scripts = self
            .scripts
            .iter()
            .chain(&self.migrations)
            .map(|path| path.to_string_lossy().into_owned());
        let mut names = self.users.keys().chain(&self.databases).cloned().chain(scripts);
        if !names.all(|name| interpolator.reveal(&name).chars().all(is_plain)) {
            return Err(
                "the name of a user, database or script may have only letters, digits, spaces and `_-.@/+`".into()
            );
        }
        let lines = match self.kind {
            Kind::Postgres => self.postgres_lines(),
            Kind::Mysql => self.mysql_lines(),
            Kind::Redis | Kind::Smtp | Kind::Http | Kind::Stripe | Kind::Model => Vec::new(),
        };
        Ok((!lines.is_empty()).then(|| lines.join("\n") + "\n"))
    }

    fn postgres_lines(&self) -> Vec<String> {
        let is_new = |name: &&String| *name != "postgres";
        let users = self.users.keys().filter(is_new);
        let mut lines: Vec<_> =
            users.map(|user| format!("CREATE ROLE \"{user}\" LOGIN SUPERUSER;")).collect();
        let databases = self.databases.iter().filter(is_new);
        lines.extend(databases.map(|name| format!("CREATE DATABASE \"{name}\";")));
        for (database, files) in self.files() {
            lines.extend(database.map(|name| format!("\\connect \"{name}\"")));
            lines.extend(files.iter().map(|path| format!("\\i '{}'", path.display())));
        }
        lines
    }

    fn mysql_lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (user, password) in &self.users {
            let password = password.replace('\\', "\\\\").replace('\'', "''").replace('\n', "\\n");
            if user != "root" {
                lines.push(format!("GRANT ALL ON *.* TO '{user}'@'%' IDENTIFIED BY '{password}';"));
            } else if !password.is_empty() {
                // holdover reads the rows as root, without a password.
                lines.push(format!(
                    "ALTER USER root@'%' IDENTIFIED VIA mysql_native_password USING '' \
                     OR mysql_native_password USING PASSWORD('{password}');"
                ));
            }
        }
        let databases = self.databases.iter();
        lines.extend(databases.map(|name| format!("CREATE DATABASE IF NOT EXISTS `{name}`;")));
        for (database, files) in self.files() {
            lines.extend(database.map(|name| format!("USE `{name}`;")));
            lines.extend(files.iter().map(|path| format!("source {}", path.display())));
        }
        lines
    }
}

/// Several secrets may stand for one name, which a script must create once, or never if the server has it.
fn spelling<'a>(
    name: &str,
    known: impl Iterator<Item = &'a String>,
    interpolator: &Interpolator,
) -> String {
    let real = interpolator.reveal(name);
    let mut all = known.map(String::as_str).chain(["postgres", "root"]);
    all.find(|other| interpolator.reveal(other) == real).unwrap_or(name).into()
}
