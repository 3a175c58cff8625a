//! The hosts whose data is compared, and their settings.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use holdover::database::Database;
use holdover_harness::stand_in::DefaultRule;

use super::error::Invalid;
use super::hosts::Group;
use super::schema::{Host, Scalar, Service, States, Store, StoreLogin, SystemFile};
use super::store_server::{Account, Server, administrator};

/// The databases of a file.
#[derive(Clone, Default)]
pub(super) struct Databases {
    /// PostgreSQL and MySQL. Reading them is a part of a run.
    pub(super) servers: Vec<Database>,
    /// Any program may turn out to have a SQLite file.
    pub(super) files: Vec<Database>,
    /// Redis, and the other files and the answers of each program.
    pub(super) records: Vec<Database>,
    /// The directory of the system file, as programs see it.
    pub(super) project: PathBuf,
}

pub(super) fn all(
    file: &SystemFile,
    groups: &[Group],
    directory: &Path,
) -> Result<Databases, Invalid> {
    let project = directory.canonicalize().unwrap_or_default();
    let mut all = Databases { project, ..Databases::default() };
    for (section, name, host) in file.host_tables() {
        let group = groups.iter().find(|group| group.name == name);
        let added = match group {
            Some(group) if section != "clients" => {
                all.add(name, host, &Server::new(name, host, &group.program, directory), file)
            }
            _ if host.is_stand_in() => reject_store_keys(host),
            _ => reject_store_keys(host).and_then(|()| reject_keys(host)),
        };
        added.map_err(|error| error.within(name).within(section))?;
    }
    // Agents compare the state through the tools that read it.
    if file.has_agents() {
        return Ok(Databases::default());
    }
    Ok(all)
}

impl Databases {
    fn add(
        &mut self,
        name: &str,
        host: &Host,
        server: &Server<'_>,
        file: &SystemFile,
    ) -> Result<(), Invalid> {
        let store = match host.service {
            None => host.store.or_else(|| server.implied_store()),
            Some(_) if host.store.is_some() => return reject_store_keys(host),
            Some(Service::Postgres) => Some(Store::Postgres),
            Some(Service::Mysql) => Some(Store::Mysql),
            Some(Service::Redis) => Some(Store::Redis),
            Some(_) => return reject_store_keys(host).and_then(|()| reject_keys(host)),
        };
        let Some(store) = store else {
            self.files.push(configure(Database::sqlite(name), host, file)?);
            self.records.push(configure(Database::files(name), host, file)?);
            return reject_store_keys(host);
        };
        let database = match store {
            Store::Postgres => Database::postgres(name),
            Store::Mysql | Store::Mariadb => Database::mysql(name),
            Store::Redis => Database::redis(name),
        };
        let mut database = configure(database, host, file)?;
        let mut accounts = Vec::new();
        if host.service.is_none() {
            database = server.port(store).into_iter().fold(database, Database::port);
            accounts = server.accounts(store);
        } else if store == Store::Redis {
            accounts = server.accounts(store);
        }
        let given = host.store_login.clone().unwrap_or_default();
        let database = with_login(database, store, given, accounts)
            .map_err(|error| error.within("store-login"))?;
        let list = if store == Store::Redis { &mut self.records } else { &mut self.servers };
        list.push(database);
        Ok(())
    }
}

/// The file's own entries take precedence over the `accounts` in the host's variables.
fn with_login(
    mut database: Database,
    store: Store,
    given: StoreLogin,
    accounts: Vec<Account>,
) -> Result<Database, Invalid> {
    for (key, name) in [("user", &given.user), ("database", &given.database)] {
        if name.as_ref().is_some_and(|name| name.is_empty() || name.contains('\0')) {
            return Err(Invalid::at(
                key,
                format!("`{key}`: expected a name that is not empty and has no NUL"),
            ));
        }
    }
    if let Some(port) = given.port {
        database = database.port(port.get());
    }
    if let Some(name) = &given.database {
        Invalid::reject_without("PostgreSQL", &[("database", store != Store::Postgres)])?;
        database = database.login_database(name);
    }
    let is_meant = |account: &Account| given.user.as_ref().is_none_or(|user| *user == account.user);
    let (user, password) =
        accounts.into_iter().find(is_meant).map(|account| (account.user, account.password)).unzip();
    let user = given.user.or(user);
    let password = given.password.map(|password| password.to_string()).or(password);
    if user.is_none() && password.is_none() {
        return Ok(database);
    }
    Ok(database
        .login(user.as_deref().unwrap_or(administrator(store)), &password.unwrap_or_default()))
}

fn reject_store_keys(host: &Host) -> Result<(), Invalid> {
    Invalid::reject_without(
        "a host with a `command` or an `image`",
        &[("store", host.store.is_some())],
    )?;
    let needed = "a database server, such as a host with `store = \"postgres\"`";
    Invalid::reject_without(needed, &[("store-login", host.store_login.is_some())])
}

fn reject_keys(host: &Host) -> Result<(), Invalid> {
    let keys = [
        ("ignore", !host.ignore.is_empty()),
        ("needs-operator", !host.needs_operator.is_empty()),
        ("failed-states", !host.failed_states.is_empty()),
        ("same-data", host.same_data.is_some()),
        ("effect-recorded", host.effect_recorded.is_some()),
        ("work-finishes", host.work_finishes.is_some()),
    ];
    Invalid::reject_without("a server with data, such as PostgreSQL, Redis or a program", &keys)
}

fn configure(mut database: Database, host: &Host, file: &SystemFile) -> Result<Database, Invalid> {
    if let Some(port) = host.settings.get("port").and_then(|port| port.to_string().parse().ok()) {
        database = database.port(port);
    }
    for name in host.ignore.iter() {
        if name.split('.').any(|part| part.trim().is_empty()) && !name.contains(['/', ':']) {
            let message = format!(
                "`ignore`: expected a table such as \"audit_log\" or a column such as \"jobs.attempts\", found {name:?}"
            );
            return Err(Invalid::at("ignore", message));
        }
        database = database.ignore(name);
    }
    for (column, values) in &by_column(&host.needs_operator) {
        check_states("needs-operator", "review", column, values)?;
        database = database.needs_operator(column, values.iter());
    }
    for (column, values) in &by_column(&host.failed_states) {
        check_states("failed-states", "declined", column, values)?;
        database = database.failed_states(column, values.iter());
    }
    // On a database, `true` only asks for exact data: released files may have it beside a rule of that name.
    let opt_out = |setting: Option<bool>| setting.filter(|is_on| !is_on);
    Ok(database
        .same_data(file.is_on(DefaultRule::SameData, opt_out(host.same_data)))
        .effect_recorded(file.is_on(DefaultRule::EffectRecorded, opt_out(host.effect_recorded)))
        .work_finishes(file.is_on(DefaultRule::WorkFinishes, opt_out(host.work_finishes)))
        .exact_data(
            [host.same_data, host.effect_recorded, host.work_finishes].contains(&Some(true)),
        ))
}

/// Joins the keys of nested tables with dots, and spells each value as stores do.
fn by_column(entries: &BTreeMap<String, States>) -> Vec<(String, Vec<String>)> {
    let spellings = |value: &Scalar| match value {
        Scalar::Flag(true) => ["true", "t", "1"].map(String::from).into(),
        Scalar::Flag(false) => ["false", "f", "0"].map(String::from).into(),
        other => vec![other.to_string()],
    };
    let mut columns = Vec::new();
    for (key, states) in entries {
        match states {
            States::One(value) => columns.push((key.clone(), spellings(value))),
            States::Many(values) => {
                columns.push((key.clone(), values.iter().flat_map(spellings).collect()));
            }
            States::Nested(inner) if inner.is_empty() => columns.push((key.clone(), Vec::new())),
            States::Nested(inner) => {
                let nested = by_column(inner).into_iter();
                columns.extend(nested.map(|(rest, values)| (format!("{key}.{rest}"), values)));
            }
        }
    }
    columns
}

/// Fails unless an entry of `key` is a table's column with some values.
fn check_states(
    key: &'static str,
    example: &str,
    column: &str,
    values: &[String],
) -> Result<(), Invalid> {
    if column.contains('.') && !values.is_empty() {
        return Ok(());
    }
    let lack = if values.is_empty() { " without a value" } else { "" };
    let message = format!(
        "`{key}`: expected a column with its values, such as {{ \"orders.status\" = [\"{example}\"] }}, found {column:?}{lack}"
    );
    Err(Invalid::at(key, message))
}
