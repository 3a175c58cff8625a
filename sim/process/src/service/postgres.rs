//! The PostgreSQL preset.

use std::fs;
use std::path::{Path, PathBuf};

use holdover_engine::world::guest::{CHANGE_SLOT, PresetKind};

use super::error::ServiceError;
use super::options::{Init, Options, beside, shell};
use super::recipe::Recipe;
use crate::program::{LastStep, Program};

const DATA: &str = "/pgdata";

/// None of these weakens durability or isolation.
const SETTINGS: &[(&str, &str)] = &[
    ("listen_addresses", "*"),
    ("unix_socket_directories", ""),
    ("log_line_prefix", ""),
    // Startup and recovery.
    ("shared_buffers", "4MB"),
    ("recovery_init_sync_method", "syncfs"),
    ("jit", "off"),
    // Background processes and their wake-ups.
    ("autovacuum", "off"),
    ("bgwriter_delay", "10s"),
    ("max_logical_replication_workers", "0"),
    ("max_parallel_maintenance_workers", "0"),
    ("max_parallel_workers_per_gather", "0"),
];

/// With fewer replication slots, those of holdover could leave the application without one.
const SLOTS_MIN: u32 = 10;

/// Each run copies the current WAL segment, so segments have the smallest size.
const CREATE: &str = r#"
"$1" -D "$DATA" -U postgres -A trust -E UTF8 --no-locale --no-sync --wal-segsize=1 >/dev/null
printf 'host %s all all trust\n' all replication >>"$DATA/pg_hba.conf"
"#;

const INITIALIZE: &str = r#"
psql=$1; shift
"$@" -D "$DATA" -p 5432 -k /run -c log_min_messages=fatal &
until grep -qs '^ready' "$DATA/postmaster.pid"; do kill -0 $! 2>/dev/null; sleep 0.02; done
cd /run/init
for script in *; do [ ! -f "$script" ] || "$psql" -Xq -h /run -U postgres -v ON_ERROR_STOP=1 -f "$script" >/dev/null; done
kill -INT $!
wait $!
"#;

/// Makes the slot from which holdover reads a run's changes. Without it, the report says that there is no log.
///
/// With `$WHOLE_ROWS`, the log also has the old version of each row. The user's event triggers must not notice that.
const START_LOG: &str = r#"
psql=$1; shift
"$@" -D "$DATA" -p 5432 -k /run -c log_min_messages=fatal -c synchronous_standby_names= &
until grep -qs '^ready' "$DATA/postmaster.pid"; do kill -0 $! 2>/dev/null; sleep 0.02; done
export PGOPTIONS='-c session_replication_role=replica -c default_transaction_read_only=off -c statement_timeout=20s'
run() { "$psql" -XqAt -h /run -U postgres "$@"; }
[ -z "$WHOLE_ROWS" ] || run -c 'SELECT datname FROM pg_database WHERE datallowconn' | while IFS= read -r name; do
    echo "$WHOLE_ROWS" | PGDATABASE=$name run >/dev/null || true
done
run -c "SELECT pg_create_logical_replication_slot('$SLOT', 'test_decoding')" >/dev/null || true
kill -INT $!
wait $!
"#;

/// The subscribers of a published table would see the difference.
const WHOLE_ROWS: &str = "SELECT format('ALTER TABLE ONLY %I.%I REPLICA IDENTITY FULL', nspname, relname) \
    FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r' AND relpersistence = 'p' \
    AND relreplident = 'd' AND nspname NOT IN ('pg_catalog', 'information_schema') \
    AND NOT EXISTS (SELECT FROM pg_publication) \\gexec";

/// A crash during startup can leave an empty lock file, which the server refuses to replace.
const START: &str =
    r#"[ ! -e "$PGDATA/postmaster.pid" ] || rm "$PGDATA/postmaster.pid"; exec "$@""#;

/// The status that `pg_ctl` waits for.
const PROBE: &str = r#"grep -qs '^ready' "$PGDATA/postmaster.pid""#;

/// The installed PostgreSQL server, version 14 or later, as a host.
///
/// Clients connect to `postgres://postgres@HOST/postgres` without a password. Commits are durable,
/// and every run starts with the data that the init scripts produced.
///
/// ```ignore
/// world.program("db", Postgres::new().init_file("schema.sql"));
/// world.start_after("worker", "db");
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Postgres(Options);

impl Postgres {
    /// Describes a server with an empty database.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a file for `psql` to run once, when the data is prepared.
    pub fn init_file(mut self, path: impl Into<PathBuf>) -> Self {
        self.0.init.push(Init::File(path.into()));
        self
    }

    /// Adds SQL to run once, after the scripts added so far.
    pub fn init_sql(mut self, sql: impl Into<String>) -> Self {
        self.0.init.push(Init::Text(sql.into()));
        self
    }

    /// Sets a server parameter, as `postgres -c name=value` does.
    pub fn setting(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.0.settings.push((name.into(), value.into()));
        self
    }

    /// Like [`Program::mount`], but also while the data is prepared, for files that settings or scripts name.
    pub fn mount(mut self, source: impl Into<PathBuf>, target: impl Into<PathBuf>) -> Self {
        self.0.mounts.push((source.into(), target.into()));
        self
    }

    /// Uses this `postgres` executable instead of searching for one.
    pub fn executable(mut self, path: impl Into<PathBuf>) -> Self {
        self.0.executable = Some(path.into());
        self
    }

    /// Finds `postgres` in `PATH`, or else the newest version that a Debian or RPM package installed.
    ///
    /// # Errors
    ///
    /// Fails if the server is not installed.
    pub fn locate(&self) -> Result<PathBuf, ServiceError> {
        self.0.locate("postgres", "postgresql", packaged_directories())
    }

    /// Describes a client from the server's installation, such as `psql` or `pgbench`, with `PGUSER`
    /// set. Pass it the server's host name with `-h`.
    ///
    /// # Errors
    ///
    /// Fails if the server or the tool is not installed.
    pub fn tool(&self, name: &str) -> Result<Program, ServiceError> {
        Ok(Program::new(beside(&self.locate()?, name)?).env("PGUSER", "postgres"))
    }

    /// Prepares the data unless it is cached, and describes the server. `World::program` does this
    /// itself; call it to handle errors or to adjust the [`Program`].
    ///
    /// # Errors
    ///
    /// Fails if the server is not installed, it rejects a setting or script, or the cache is not writable.
    pub fn prepare(&self) -> Result<Program, ServiceError> {
        let (server, scripts) = (&self.locate()?, self.0.read_init()?);
        let settings =
            || self.0.settings_over(SETTINGS).map(|(name, value)| format!("-c{name}={value}"));
        let recipe = |base, program, scripts| Recipe {
            service: "postgres",
            server: server.clone(),
            base,
            program,
            scripts,
        };
        let create = shell(CREATE).arg(beside(server, "initdb")?);
        let empty = Box::new(recipe(None, create, Vec::new()));
        let initialize = self
            .0
            .server_shell(INITIALIZE)
            .arg(beside(server, "psql")?)
            .arg(server)
            .args(settings());
        let program = recipe(Some(empty), initialize, scripts)
            .mount(DATA, self.0.server_shell(START))?
            .arg(server)
            // The prepared rows have no times of commits, which tells them from a run's own.
            .arg_of_runs("-ctrack_commit_timestamp=on")
            .args(settings())
            .env("PGDATA", DATA)
            // Fast shutdown, as in the official image. SIGTERM would wait for every client.
            .stop_signal(libc::SIGINT);
        let program = self.0.mark(self.with_log(program, server)?, PresetKind::Postgres);
        Ok(if self.logs_readiness() {
            program.ready_on_line("database system is ready to accept connections")
        } else {
            program.ready_on_command("/bin/sh", ["-c", PROBE])
        })
    }

    /// Makes the server log its changes, unless the user's settings leave no room for that.
    fn with_log(&self, program: Program, server: &Path) -> Result<Program, ServiceError> {
        const LEVEL: &str = "-cwal_level=logical";
        let own_level = self.0.setting("wal_level");
        let has_few_slots =
            |count: String| !count.parse().is_ok_and(|count: u32| count >= SLOTS_MIN);
        if own_level.as_ref().is_some_and(|level| level != "logical")
            || self.0.setting("max_replication_slots").is_some_and(has_few_slots)
        {
            return Ok(program);
        }
        let settings =
            self.0.settings_over(SETTINGS).map(|(name, value)| format!("-c{name}={value}"));
        let step = self.0.server_shell(START_LOG).arg(beside(server, "psql")?).arg(server);
        // An application that asks for this level reads the changes too, and must get the usual ones.
        let whole_rows = if own_level.is_some() { "" } else { WHOLE_ROWS };
        let step =
            step.args(settings).arg(LEVEL).env("SLOT", CHANGE_SLOT).env("WHOLE_ROWS", whole_rows);
        let last_step = Some(LastStep { volume: DATA.into(), program: step.into() });
        let program = if own_level.is_some() { program } else { program.arg_of_runs(LEVEL) };
        Ok(Program { last_step, ..program })
    }

    /// The log is preferred to a probe, because it costs nothing.
    fn logs_readiness(&self) -> bool {
        let is_absent_or =
            |name, test: fn(&str) -> bool| self.0.setting(name).is_none_or(|value| test(&value));
        is_absent_or("logging_collector", |flag| {
            flag.starts_with(['f', 'n', '0']) || flag.starts_with("of")
        }) && is_absent_or("log_destination", |list| list.contains("stderr"))
            && is_absent_or("log_min_messages", |level| !matches!(level, "fatal" | "panic"))
            && is_absent_or("lc_messages", |locale| {
                matches!(locale.split(['_', '.']).next(), Some("" | "c" | "posix" | "en"))
            })
    }
}

/// The versioned directories that packages keep out of `PATH`, newest first.
fn packaged_directories() -> Vec<PathBuf> {
    let mut versions = Vec::new();
    for (parent, prefix) in [("/usr/lib/postgresql", ""), ("/usr", "pgsql-")] {
        versions.extend(fs::read_dir(parent).into_iter().flatten().flatten().filter_map(|entry| {
            let version: u32 = entry.file_name().to_str()?.strip_prefix(prefix)?.parse().ok()?;
            Some((version, entry.path().join("bin")))
        }));
    }
    versions.sort();
    versions.into_iter().rev().map(|(_, directory)| directory).collect()
}
