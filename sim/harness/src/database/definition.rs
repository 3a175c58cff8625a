//! The settings of a database.

use holdover_history::rows::{Table, names_table};

use super::login::Login;
use crate::stand_in::rules::DefaultRule;
use crate::wire::site_role;

/// In place of a name, it stands for every table.
const EVERY_TABLE: &str = "*";

/// A kind of store.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Engine {
    Postgres,
    MySql,
    Sqlite,
    Redis,
    Files,
}

/// A host whose committed rows, keys or files are compared with those of fault-free runs.
///
/// Add it with [`SystemBuilder::database`](crate::system::SystemBuilder::database) or
/// [`System::databases`](crate::system::System::databases). The name `db` also stands for `db-1`, `db-2` and so on.
#[derive(Clone, Debug)]
#[must_use]
pub struct Database {
    pub(crate) host: String,
    pub(crate) engine: Engine,
    pub(crate) port: u16,
    pub(crate) login: Login,
    pub(super) ignored: Vec<String>,
    /// Each column with the values that wait for a person.
    pub(super) waiting: Vec<(String, Vec<String>)>,
    /// Each column with the values that record a failure.
    pub(super) failed: Vec<(String, Vec<String>)>,
    disabled: Vec<DefaultRule>,
    pub(crate) is_exact: bool,
    /// The directory from which the paths of files are judged. It may be empty.
    pub(crate) project: String,
}

impl Database {
    fn new(host: &str, engine: Engine, port: u16) -> Self {
        Self {
            host: host.into(),
            engine,
            port,
            login: Login::default(),
            ignored: Vec::new(),
            waiting: Vec::new(),
            failed: Vec::new(),
            disabled: Vec::new(),
            is_exact: false,
            project: String::new(),
        }
    }

    /// A PostgreSQL server. Without a [login](Self::login), it must admit `postgres` without a password, as the preset does.
    ///
    /// A large table is compared only if the server has `track_commit_timestamp = on`.
    pub fn postgres(host: &str) -> Self {
        Self::new(host, Engine::Postgres, 5432)
    }

    /// A MariaDB or MySQL server. Without a [login](Self::login), it must admit `root` without a password, as the preset does.
    pub fn mysql(host: &str) -> Self {
        Self::new(host, Engine::MySql, 3306)
    }

    /// The SQLite files that a host writes, wherever they are on its disk.
    pub fn sqlite(host: &str) -> Self {
        Self::new(host, Engine::Sqlite, 0)
    }

    /// A Redis server. Keys that expire, and the bookkeeping of well-known job queues, are not compared.
    pub fn redis(host: &str) -> Self {
        Self::new(host, Engine::Redis, 6379)
    }

    /// The files that a host writes, apart from logs and temporary files. Its settings also apply to the host's answers
    /// to [read-back](crate::system::Environment::with_read_back).
    pub fn files(host: &str) -> Self {
        Self::new(host, Engine::Files, 0)
    }

    /// Sets the absolute directory of the project, whose own path makes no file temporary or a log.
    #[doc(hidden)]
    pub fn in_project(self, directory: &std::path::Path) -> Self {
        Self { project: directory.to_string_lossy().into(), ..self }
    }

    /// Sets the port of a server that does not use the standard one.
    pub fn port(self, port: u16) -> Self {
        Self { port, ..self }
    }

    /// Sets the account with which a server is read. The password may be empty.
    pub fn login(mut self, user: &str, password: &str) -> Self {
        self.login.user = Some(user.into());
        self.login.password = password.into();
        self
    }

    /// Sets the database in which PostgreSQL is asked for the others, if the user may not connect to `postgres`.
    pub fn login_database(mut self, name: &str) -> Self {
        self.login.database = Some(name.into());
        self
    }

    /// Leaves out a table, such as `audit_log`, or a column, such as `jobs.attempts`. A table's name may start
    /// with its schema. `queue.*` is every table of that schema, and `*` every table.
    ///
    /// Keys, files, reads and their fields are named by patterns, such as `session:*`, `/data/*.bak` and `GET /jobs/*.tries`.
    pub fn ignore(mut self, name: &str) -> Self {
        self.ignored.push(name.into());
        self
    }

    /// Declares that a row waits for a person if a column, such as `orders.status`, has one of these values. Its
    /// work then need not finish, and its effects need not be recorded.
    pub fn needs_operator(
        mut self,
        column: &str,
        values: impl IntoIterator<Item = impl Into<String>>,
    ) -> Self {
        self.waiting.push((column.into(), values.into_iter().map(Into::into).collect()));
        self
    }

    /// Declares that a row records the failure of its work if a column, such as `orders.state`, has one of these values.
    /// `*` is any value but `NULL`. The row's work then need not finish, but its effects must be taken back.
    ///
    /// `failed`, `error` and `dead` need no declaration. A sweep asks about any other value that only faults cause.
    pub fn failed_states(
        mut self,
        column: &str,
        values: impl IntoIterator<Item = impl Into<String>>,
    ) -> Self {
        self.failed.push((column.into(), values.into_iter().map(Into::into).collect()));
        self
    }

    /// Turns the rule `same-data` on or off: no change is doubled, lost or overwritten by an older one.
    pub fn same_data(self, is_checked: bool) -> Self {
        self.with_rule(DefaultRule::SameData, is_checked)
    }

    /// Turns the rule `effect-recorded` on or off: the rows say that an effect has landed if, and only if, it has.
    pub fn effect_recorded(self, is_checked: bool) -> Self {
        self.with_rule(DefaultRule::EffectRecorded, is_checked)
    }

    /// Turns the rule `work-finishes` on or off: servers make each write that they make without faults, unless
    /// they record a failure or return it to the client.
    pub fn work_finishes(self, is_checked: bool) -> Self {
        self.with_rule(DefaultRule::WorkFinishes, is_checked)
    }

    /// Makes a difference that may be intended, such as a count of attempts, break its rule. Otherwise a sweep asks
    /// about it.
    pub fn exact_data(self, is_exact: bool) -> Self {
        Self { is_exact, ..self }
    }

    fn with_rule(mut self, rule: DefaultRule, is_checked: bool) -> Self {
        self.disabled.retain(|other| *other != rule);
        if !is_checked {
            self.disabled.push(rule);
        }
        self
    }

    pub(crate) fn has_declared_states(&self) -> bool {
        !self.waiting.is_empty() || !self.failed.is_empty()
    }

    pub(crate) fn has_rule(&self, rule: DefaultRule) -> bool {
        !self.disabled.contains(&rule)
    }

    /// Whether anything needs its rows.
    pub(crate) fn is_read(&self) -> bool {
        DefaultRule::OF_ROWS.into_iter().any(|rule| self.has_rule(rule))
            && self.ignored.iter().all(|name| name != EVERY_TABLE)
    }

    pub(crate) fn is_on(&self, host: &str) -> bool {
        host == self.host
            || site_role(host) == self.host && host[self.host.len()..].starts_with('-')
    }

    /// Whether its settings apply to this kind of store on this host.
    pub(crate) fn covers(&self, engine: Engine, host: &str) -> bool {
        self.engine == engine && self.is_on(host)
    }

    /// Whether it is reached over the network, rather than kept in its host's files.
    pub(crate) fn is_server(&self) -> bool {
        match self.engine {
            Engine::Postgres | Engine::MySql | Engine::Redis => true,
            Engine::Sqlite | Engine::Files => false,
        }
    }

    /// Whether it has tables, rather than keys or plain files.
    pub(crate) fn has_rows(&self) -> bool {
        match self.engine {
            Engine::Postgres | Engine::MySql | Engine::Sqlite => true,
            Engine::Redis | Engine::Files => false,
        }
    }

    /// The names in its settings.
    pub(crate) fn entries(&self) -> impl Iterator<Item = &String> {
        let declared = self.waiting.iter().chain(&self.failed).map(|(column, _)| column);
        self.ignored.iter().chain(declared)
    }

    pub(crate) fn has_role(&self, role: &str) -> bool {
        site_role(&self.host) == role
    }

    pub(crate) fn ignores_table(&self, path: &str) -> bool {
        self.ignored.iter().any(|entry| covers(entry, path))
    }

    /// Applies the settings to the tables that were read. Returns the entries that name nothing in them.
    pub(crate) fn select(&self, tables: &mut Vec<Table>) -> Vec<String> {
        let is_column =
            |entry: &str, path: &str, name: &str| names_table(entry, &format!("{path}.{name}"));
        let is_used = |entry: &&String| {
            tables.iter().any(|table| {
                let mut columns = table.columns.iter();
                covers(entry, &table.path)
                    || columns.any(|column| is_column(entry, &table.path, &column.name))
            })
        };
        let unused = self.entries().filter(|entry| !is_used(entry)).cloned().collect();
        tables.retain(|table| !self.ignores_table(&table.path));
        for table in tables {
            let path = table.path.clone();
            // A bare name is a table's, although a column may have it too.
            let is_ignored = |name: &str| {
                self.ignored
                    .iter()
                    .any(|entry| entry.contains('.') && is_column(entry, &path, name))
            };
            table.retain_columns(|name| !is_ignored(name));
            for column in &mut table.columns {
                [column.waiting_values, column.failed_values] =
                    [&self.waiting, &self.failed].map(|entries| {
                        let own = entries
                            .iter()
                            .filter(|(entry, _)| is_column(entry, &path, &column.name));
                        own.flat_map(|(_, values)| values.clone()).collect()
                    });
            }
        }
        unused
    }
}

/// Whether an entry of `ignore` names a whole table.
fn covers(entry: &str, path: &str) -> bool {
    match (entry.strip_suffix(".*"), path.rsplit_once('.')) {
        (Some(schema), Some((container, _))) => names_table(schema, container),
        _ => entry == EVERY_TABLE || names_table(entry, path),
    }
}

#[cfg(test)]
mod tests {
    use holdover_history::rows::{Column, Extent};

    use super::*;

    fn table(path: &str) -> Table {
        let column = |name: &str| Column { name: name.into(), ..Column::default() };
        Table {
            role: "db".into(),
            path: path.into(),
            name: path.into(),
            partitions: Vec::new(),
            columns: vec![column("state"), column("attempts")],
            rows: vec![vec![Some("done".into()), Some("1".into())]],
            extent: Extent::Whole,
        }
    }

    #[test]
    fn settings_name_tables_columns_and_schemas() {
        let mut tables =
            ["app.public.jobs", "app.public.audit", "app.queue.jobs"].map(table).into();
        let database = ["audit", "jobs.attempts", "queue.*", "jbos"]
            .into_iter()
            .fold(Database::postgres("db"), Database::ignore)
            .needs_operator("jobs.state", ["review"])
            .failed_states("jobs.state", ["declined"])
            .failed_states("jobs.stat", ["lost"]);
        assert_eq!(database.select(&mut tables), ["jbos", "jobs.stat"]);
        let [Table { path, columns, rows, .. }] = &tables[..] else { panic!("{tables:?}") };
        assert_eq!((&**path, &rows[0][..]), ("app.public.jobs", &[Some("done".into())][..]));
        assert_eq!(columns[0].waiting_values, ["review"]);
        assert_eq!(columns[0].failed_values, ["declined"]);
    }

    #[test]
    fn a_name_stands_for_its_replicas() {
        let hosts = ["db", "db-2", "db2", "db-old"];
        assert_eq!(
            hosts.map(|host| Database::sqlite("db").is_on(host)),
            [true, true, false, false]
        );
    }
}
