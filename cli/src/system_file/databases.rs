//! The hosts whose rows are compared, and their settings.

use holdover::database::Database;
use holdover::stand_in::DefaultRule;

use super::error::Invalid;
use super::schema::{Host, Names, Service, SystemFile};

/// The databases of a file.
#[derive(Clone, Default)]
pub(super) struct Databases {
    /// PostgreSQL and MariaDB. Reading them is a part of a run.
    pub(super) servers: Vec<Database>,
    /// Any program may turn out to have a SQLite file.
    pub(super) files: Vec<Database>,
}

pub(super) fn all(file: &SystemFile) -> Result<Databases, Invalid> {
    let mut all = Databases::default();
    for (section, name, host) in file.host_tables().filter(|(.., host)| !host.is_stand_in()) {
        let locate = |error: Invalid| error.within(name).within(section);
        let is_server = section != "clients";
        let (list, database) = match host.service {
            Some(Service::Postgres) if is_server => (&mut all.servers, Database::postgres(name)),
            Some(Service::Mysql) if is_server => (&mut all.servers, Database::mysql(name)),
            None if is_server => (&mut all.files, Database::sqlite(name)),
            _ => {
                reject_keys(host).map_err(locate)?;
                continue;
            }
        };
        list.push(configure(database, host, file).map_err(locate)?);
    }
    Ok(all)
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
    Invalid::reject_without("a host with PostgreSQL, MySQL or SQLite files", &keys)
}

fn configure(mut database: Database, host: &Host, file: &SystemFile) -> Result<Database, Invalid> {
    if let Some(port) = host.settings.get("port").and_then(|port| port.to_string().parse().ok()) {
        database = database.port(port);
    }
    for name in host.ignore.iter() {
        if name.split('.').any(|part| part.trim().is_empty()) {
            let message = format!(
                "`ignore`: expected a table such as \"audit_log\" or a column such as \"jobs.attempts\", found {name:?}"
            );
            return Err(Invalid::at("ignore", message));
        }
        database = database.ignore(name);
    }
    for (column, values) in &host.needs_operator {
        check_states("needs-operator", "review", column, values)?;
        database = database.needs_operator(column, values.iter());
    }
    for (column, values) in &host.failed_states {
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

/// Fails unless an entry of `key` is a table's column with some values.
fn check_states(
    key: &'static str,
    example: &str,
    column: &str,
    values: &Names,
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
