//! The MariaDB preset.

use std::path::PathBuf;

use holdover_engine::world::guest::PresetKind;

use super::error::ServiceError;
use super::options::{Init, Options, shell};
use super::recipe::Recipe;
use crate::program::Program;

const DATA: &str = "/mysqldata";

/// None of these weakens durability or isolation. Small files and buffers make each start cheap.
const SETTINGS: &[(&str, &str)] = &[
    ("socket", "/run/mysql.sock"),
    ("skip-name-resolve", "on"),
    ("character-set-server", "utf8mb4"),
    ("default-time-zone", "+00:00"),
    ("innodb-log-file-size", "4M"),
    ("innodb-log-buffer-size", "2M"),
    ("innodb-buffer-pool-size", "8M"),
    ("innodb-temp-data-file-path", "ibtmp1:4M:autoextend"),
    ("aria-pagecache-buffer-size", "1M"),
    ("key-buffer-size", "1M"),
];

/// These make the log from which holdover reads a run's changes. Recovery rolls back a commit that the log lacks, so it
/// is synced. Without a log, the server would also accept any function.
const LOG_OPTIONS: [&str; 7] = [
    "--log-bin=holdover-changes",
    "--binlog-format=ROW",
    "--binlog-row-metadata=FULL",
    "--binlog-annotate-row-events=off",
    "--binlog-checksum=CRC32",
    "--sync-binlog=1",
    "--log-bin-trust-function-creators=on",
];

const CREATE: &str = r#"
"$1" --no-defaults --datadir="$DATA" --innodb-log-file-size=4M --innodb-buffer-pool-size=8M --skip-test-db \
    --skip-name-resolve --auth-root-authentication-method=normal >/dev/null
"#;

const INITIALIZE: &str = r#"
client=$1; shift
"$@" --datadir="$DATA" --skip-networking --socket=/run/init.sock --log-warnings=0 &
until [ -S /run/init.sock ]; do kill -0 $! 2>/dev/null; sleep 0.02; done
run() { "$client" --no-defaults --socket=/run/init.sock --user=root --default-character-set=utf8mb4 "$@" >/dev/null; }
run -e "CREATE USER root@'%'; GRANT ALL ON *.* TO root@'%' WITH GRANT OPTION; CREATE DATABASE app"
cd /run/init
for script in *; do [ ! -f "$script" ] || run app <"$script"; done
kill -TERM $!
wait $!
"#;

/// The installed MariaDB server as a host. It speaks MySQL's protocol.
///
/// Clients connect to `mysql://root@HOST/app` without a password. Commits are durable, and every run starts with
/// the data that the init scripts produced.
///
/// ```ignore
/// world.program("db", MySql::new().init_file("schema.sql"));
/// world.start_after("worker", "db");
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct MySql(Options);

impl MySql {
    /// Describes a server with the empty database `app`.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a file for `mariadb` to run once, when the data is prepared.
    pub fn init_file(mut self, path: impl Into<PathBuf>) -> Self {
        self.0.init.push(Init::File(path.into()));
        self
    }

    /// Adds SQL to run once, after the scripts added so far.
    pub fn init_sql(mut self, sql: impl Into<String>) -> Self {
        self.0.init.push(Init::Text(sql.into()));
        self
    }

    /// Sets a server option, as `mariadbd --name=value` does.
    pub fn setting(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.0.settings.push((name.into(), value.into()));
        self
    }

    /// Like [`Program::mount`], but also while the data is prepared, for files that settings or scripts name.
    pub fn mount(mut self, source: impl Into<PathBuf>, target: impl Into<PathBuf>) -> Self {
        self.0.mounts.push((source.into(), target.into()));
        self
    }

    /// Uses this `mariadbd` executable instead of searching for one.
    pub fn executable(mut self, path: impl Into<PathBuf>) -> Self {
        self.0.executable = Some(path.into());
        self
    }

    /// Finds `mariadbd` in `PATH`, or else where a Debian or RPM package installs it.
    ///
    /// # Errors
    ///
    /// Fails if the server is not installed.
    pub fn locate(&self) -> Result<PathBuf, ServiceError> {
        self.0.locate(
            "mariadbd",
            "mariadb-server-core",
            vec!["/usr/sbin".into(), "/usr/libexec".into()],
        )
    }

    /// Prepares the data unless it is cached, and describes the server. `World::program` does this
    /// itself; call it to handle errors or to adjust the [`Program`].
    ///
    /// # Errors
    ///
    /// Fails if the server is not installed, it rejects a setting or script, or the cache is not writable.
    pub fn prepare(&self) -> Result<Program, ServiceError> {
        let server = &self.locate()?;
        // Packages keep the server apart from its tools.
        let tool = |name, package| {
            let tools = server.parent().map(|directory| directory.with_file_name("bin"));
            Options::default().locate(name, package, Vec::from_iter(tools))
        };
        let arguments = || {
            let settings =
                self.0.settings_over(SETTINGS).map(|(name, value)| format!("--{name}={value}"));
            ["--no-defaults".to_owned()].into_iter().chain(settings)
        };
        let recipe = |base, program, scripts| Recipe {
            service: "mysql",
            server: server.clone(),
            base,
            program,
            scripts,
        };
        let create = shell(CREATE).arg(tool("mariadb-install-db", "mariadb-server-core")?);
        let empty = Box::new(recipe(None, create, Vec::new()));
        let client = tool("mariadb", "mariadb-client-core")?;
        let initialize = self.0.server_shell(INITIALIZE).arg(client).arg(server).args(arguments());
        let program = recipe(Some(empty), initialize, self.0.read_init()?)
            .mount(DATA, self.0.server_shell(r#"exec "$@""#))?
            .arg(server)
            .args(arguments())
            .arg(format!("--datadir={DATA}"));
        let program = if self.leaves_room_for_log() {
            LOG_OPTIONS.into_iter().fold(program, Program::arg_of_runs)
        } else {
            program
        };
        Ok(self.0.mark(program, PresetKind::MySql).ready_on_line("ready for connections"))
    }

    /// The user's own binary log stays as it is. With weaker commits, a log would have rows that a crash has undone.
    fn leaves_room_for_log(&self) -> bool {
        self.0.settings.iter().all(|(name, value)| {
            let name = name.to_ascii_lowercase().replace('_', "-");
            let is_weaker = name == "innodb-flush-log-at-trx-commit" && value != "1";
            !name.contains("log-bin") && !name.contains("binlog") && !is_weaker
        })
    }
}
