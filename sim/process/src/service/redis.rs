//! The Redis preset.

use std::path::PathBuf;

use holdover_engine::world::guest::PresetKind;

use super::error::ServiceError;
use super::options::{Init, Options, beside};
use super::recipe::Recipe;
use crate::program::Program;

const DATA: &str = "/redisdata";

const SETTINGS: &[(&str, &str)] = &[
    ("protected-mode", "no"),
    ("appendonly", "yes"),
    ("appendfsync", "always"),
    ("save", ""),
    ("jemalloc-bg-thread", "no"),
    // Clients such as BullMQ give up on a blocking command that is a whole second late.
    ("hz", "2"),
];

/// The snapshot serves a server that runs without the append-only file.
const INITIALIZE: &str = r#"
cli=$1; shift
"$@" --dir "$DATA" --unixsocket /run/redis.sock --requirepass '' --loglevel warning &
until [ -S /run/redis.sock ]; do kill -0 $! 2>/dev/null; sleep 0.02; done
cd /run/init
for script in *; do
    [ ! -f "$script" ] || "$cli" -s /run/redis.sock --pipe <"$script" >/dev/null || { echo "in $script" >&2; exit 1; }
done
"$cli" -e -s /run/redis.sock shutdown save
wait $!
"#;

/// A power loss can leave zeros in the unsynced end of the log, with which the server refuses to
/// start. This is the repair that it asks its operator for.
const START: &str = r#"
check=$1; shift
cd "$DATA"
for log in */*.incr.aof; do [ ! -s "$log" ] || echo y | "$check" --fix "$log" >/dev/null; done
exec "$@"
"#;

/// A server that is still loading its data answers with another error.
const PROBE: &str = r#"case $("$0" -p "$1" ping) in PONG | NOAUTH*) ;; *) exit 1 ;; esac"#;

/// The installed Redis server, version 7 or later, as a host.
///
/// Clients connect to `redis://HOST` without a password. Unlike Redis's default, every write is
/// synced before it is acknowledged. Use [`setting`](Self::setting) to match your deployment.
///
/// ```ignore
/// world.program("cache", Redis::new().setting("appendonly", "no"));
/// world.start_after("worker", "cache");
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Redis(Options);

impl Redis {
    /// Describes a server without keys.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a file of commands, one per line, to run once when the data is prepared.
    pub fn init_file(mut self, path: impl Into<PathBuf>) -> Self {
        self.0.init.push(Init::File(path.into()));
        self
    }

    /// Adds commands, one per line, to run once after those added so far.
    pub fn init_commands(mut self, commands: impl Into<String>) -> Self {
        self.0.init.push(Init::Text(commands.into()));
        self
    }

    /// Sets a configuration directive, as `redis-server --name value` does.
    pub fn setting(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.0.settings.push((name.into(), value.into()));
        self
    }

    /// Like [`Program::mount`], but also while the data is prepared, for files that settings or scripts name.
    pub fn mount(mut self, source: impl Into<PathBuf>, target: impl Into<PathBuf>) -> Self {
        self.0.mounts.push((source.into(), target.into()));
        self
    }

    /// Uses this `redis-server` executable instead of searching for one.
    pub fn executable(mut self, path: impl Into<PathBuf>) -> Self {
        self.0.executable = Some(path.into());
        self
    }

    /// Finds `redis-server` in `PATH`.
    ///
    /// # Errors
    ///
    /// Fails if the server is not installed.
    pub fn locate(&self) -> Result<PathBuf, ServiceError> {
        self.0.locate("redis-server", "redis-server", Vec::new())
    }

    /// Prepares the data unless it is cached, and describes the server. `World::program` does this
    /// itself; call it to handle errors or to adjust the [`Program`].
    ///
    /// # Errors
    ///
    /// Fails if the server is not installed, it rejects a setting or command, or the cache is not writable.
    pub fn prepare(&self) -> Result<Program, ServiceError> {
        let (server, scripts) = (&self.locate()?, self.0.read_init()?);
        let settings = || {
            self.0
                .settings_over(SETTINGS)
                .flat_map(|(name, value)| [format!("--{name}"), value.into()])
        };
        let program = self
            .0
            .server_shell(INITIALIZE)
            .arg(beside(server, "redis-cli")?)
            .arg(server)
            .args(settings());
        let recipe =
            Recipe { service: "redis", server: server.clone(), base: None, program, scripts };
        let program = recipe
            .mount(DATA, self.0.server_shell(START))?
            .arg(beside(server, "redis-check-aof")?)
            .arg(server)
            .args(settings())
            .env("DATA", DATA);
        let program = self.0.mark(program, PresetKind::Redis);
        if self.logs_readiness() {
            return Ok(program.ready_on_line("Ready to accept connections"));
        }
        let (cli, port) = (beside(server, "redis-cli")?, self.0.setting("port"));
        let port = port.as_deref().unwrap_or("6379");
        let arguments = ["-c".as_ref(), PROBE.as_ref(), cli.as_os_str(), port.as_ref()];
        Ok(program.ready_on_command("/bin/sh", arguments))
    }

    /// The log is preferred to a probe, because it costs nothing and saved plans depend on it.
    fn logs_readiness(&self) -> bool {
        self.0.setting("loglevel").is_none_or(|level| !matches!(&*level, "warning" | "nothing"))
            && self
                .0
                .setting("logfile")
                .is_none_or(|file| matches!(&*file, "" | "/dev/stdout" | "/dev/stderr"))
    }
}
