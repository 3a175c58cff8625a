//! The description of a program: its command line, environment, files and readiness.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;
use std::{env, fmt, fs};

use holdover_engine::interface::Interface;
use holdover_engine::world::TlsTerminator;
use holdover_engine::world::guest::Preset;
use holdover_logs::Mapping;

use crate::container::{Container, Overrides};
use crate::data::{Data, FirstBootObserver, VolumeSource};
use crate::events::{EventPattern, OwnEvents};
use crate::executable_hash;
use crate::export::Export;
use crate::fingerprint::Hash;
use crate::inputs::Inputs;

/// Variables that say where software is installed. No others are inherited, so that a run does not
/// depend on the shell that started it.
const INHERITED: [&str; 7] =
    ["HOME", "JAVA_HOME", "LD_LIBRARY_PATH", "NODE_PATH", "PATH", "PYTHONPATH", "VIRTUAL_ENV"];

pub(crate) const DEFAULTS: [(&str, &str); 6] = [
    ("ANTITHESIS_SDK_LOCAL_OUTPUT", "/dev/stderr"),
    ("LANG", "C.UTF-8"),
    // A cache on the simulated disk would never be used again.
    ("PYTHONDONTWRITEBYTECODE", "1"),
    // Buffered events would reach the rules late, or be lost in a crash.
    ("PYTHONUNBUFFERED", "1"),
    ("TZ", "UTC"),
    ("USER", "holdover"),
];

/// A program to run as a host, built like [`Command`].
///
/// The program sees the machine's files, but its writes go to the host's simulated disk. It inherits
/// only `HOME`, `PATH`, `JAVA_HOME`, `LD_LIBRARY_PATH`, `NODE_PATH`, `PYTHONPATH` and `VIRTUAL_ENV`.
#[derive(Clone, Debug)]
#[must_use]
pub struct Program {
    /// While there are `overrides`, the first one is the image's name.
    pub(crate) arguments: Vec<OsString>,
    pub(crate) overrides: Option<Overrides>,
    /// Replaces `overrides` once the image's settings have been applied.
    pub(crate) container: Option<Container>,
    pub(crate) next_arguments: Option<Vec<OsString>>,
    pub(crate) environment: BTreeMap<OsString, OsString>,
    pub(crate) directory: PathBuf,
    /// Each real directory, and its path on the host.
    pub(crate) mounts: Vec<(PathBuf, PathBuf)>,
    /// The real directory with each volume's initial contents, if any, and its path on the host.
    pub(crate) volumes: Vec<(Option<PathBuf>, PathBuf)>,
    pub(crate) setup: Option<Vec<OsString>>,
    pub(crate) data: Option<Data>,
    pub(crate) preparation: Option<Arc<dyn VolumeSource>>,
    /// The identities of the volumes' initial contents, once they are prepared.
    pub(crate) data_hashes: Vec<(&'static str, Hash)>,
    /// The real files from which those contents were made.
    pub(crate) data_inputs: Vec<Inputs>,
    /// Receives the real files that the program uses.
    pub(crate) inputs: Option<Inputs>,
    pub(crate) expands: bool,
    pub(crate) export: Option<Export>,
    pub(crate) readiness: Readiness,
    pub(crate) stdio_port: Option<u16>,
    /// The host that stands in for each port of `localhost`.
    pub(crate) forwards: BTreeMap<u16, String>,
    pub(crate) tls: Option<Arc<dyn TlsTerminator>>,
    pub(crate) after: Vec<String>,
    pub(crate) stop_signal: i32,
    pub(crate) limits: Limits,
    /// `None` if the output holds no events.
    pub(crate) mapping: Option<Arc<Mapping>>,
    pub(crate) own_events: OwnEvents,
    /// The clients that ran in a preparation, and whose files a user may expect to find.
    pub(crate) preparing_clients: Vec<String>,
    pub(crate) first_boot_observer: Option<Arc<dyn FirstBootObserver>>,
    pub(crate) interface: Interface,
    pub(crate) preset: Option<Preset>,
    /// Those of `arguments` that the program does not get while it prepares data.
    pub(crate) arguments_of_runs: Vec<OsString>,
    pub(crate) last_step: Option<LastStep>,
}

/// A job that adjusts a server's data after all other preparation.
///
/// It changes none of the user's data, so the identity of that data in a saved plan stays the same.
#[derive(Clone, Debug)]
pub(crate) struct LastStep {
    /// The volume, as the server sees it.
    pub(crate) volume: PathBuf,
    pub(crate) program: Box<Program>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Readiness {
    Started,
    Port(u16),
    Line(String),
    Http(u16, String),
    Command(Vec<OsString>),
}

impl fmt::Display for Readiness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Started => f.write_str("start"),
            Self::Port(port) => write!(f, "listen on port {port}"),
            Self::Line(text) => write!(f, "print {text:?}"),
            Self::Http(port, path) => write!(f, "answer GET {path} on port {port} with success"),
            Self::Command(words) => write!(f, "pass the check `{}`", words[0].display()),
        }
    }
}

/// The resources that a program may use. Exceeding one fails the run.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Limits {
    /// Live threads, over all processes of the host. The default is 512.
    pub threads: usize,
    /// Standard output and standard error per run. The default is 16 MiB.
    pub output_bytes: u64,
    /// The size of all files that the program has changed. The default is 512 MiB.
    pub disk_bytes: u64,
    /// Intercepted system calls per boot. The default is two million.
    pub system_calls: u64,
    /// Real CPU time between two system calls. The default is five seconds.
    pub computation: Duration,
    /// Simulated time until the program is ready, in the absence of faults. The default is 30 seconds.
    pub startup: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            threads: 512,
            output_bytes: 16 << 20,
            disk_bytes: 512 << 20,
            system_calls: 2_000_000,
            computation: Duration::from_secs(5),
            startup: Duration::from_secs(30),
        }
    }
}

impl Program {
    /// Describes `executable`, which is looked up in `PATH` unless it contains a slash.
    pub fn new(executable: impl AsRef<OsStr>) -> Self {
        let inherited = INHERITED.iter().filter_map(|name| Some((name.into(), env::var_os(name)?)));
        let defaults = DEFAULTS.iter().map(|(name, value)| (name.into(), value.into()));
        Self {
            arguments: vec![executable.as_ref().into()],
            environment: inherited.chain(defaults).collect(),
            overrides: None,
            container: None,
            next_arguments: None,
            directory: ".".into(),
            mounts: Vec::new(),
            volumes: Vec::new(),
            setup: None,
            data: None,
            preparation: None,
            data_hashes: Vec::new(),
            data_inputs: Vec::new(),
            inputs: None,
            expands: false,
            export: None,
            readiness: Readiness::Started,
            stdio_port: None,
            forwards: BTreeMap::new(),
            tls: None,
            after: Vec::new(),
            stop_signal: libc::SIGTERM,
            limits: Limits::default(),
            mapping: Some(Arc::default()),
            own_events: OwnEvents::default(),
            preparing_clients: Vec::new(),
            first_boot_observer: None,
            interface: Interface::Rust,
            preset: None,
            arguments_of_runs: Vec::new(),
            last_step: None,
        }
    }

    /// Adds an argument.
    pub fn arg(self, argument: impl AsRef<OsStr>) -> Self {
        self.args([argument])
    }

    /// Adds an argument that a [`Preparation`](crate::Preparation) leaves out.
    pub(crate) fn arg_of_runs(mut self, argument: &str) -> Self {
        self.arguments_of_runs.push(argument.into());
        self.arg(argument)
    }

    /// Adds arguments.
    pub fn args(mut self, arguments: impl IntoIterator<Item: AsRef<OsStr>>) -> Self {
        self.arguments.extend(arguments.into_iter().map(|argument| argument.as_ref().into()));
        self
    }

    /// Names the command of the next version, which shares all other settings. Sweeps then inject
    /// the faults `upgrade` and `rollback`.
    pub fn upgrade(
        self,
        executable: impl AsRef<OsStr>,
        arguments: impl IntoIterator<Item: AsRef<OsStr>>,
    ) -> Self {
        Self { next_arguments: Some(Self::new(executable).args(arguments).arguments), ..self }
    }

    pub(crate) fn next_version(&self) -> Option<Self> {
        self.next_arguments.clone().map(|arguments| Self { arguments, ..self.clone() })
    }

    /// Sets an environment variable.
    pub fn env(mut self, name: impl AsRef<OsStr>, value: impl AsRef<OsStr>) -> Self {
        self.environment.insert(name.as_ref().into(), value.as_ref().into());
        self
    }

    /// Replaces `${NAME}` in all commands and variables with the value of the program's variable,
    /// such as `HOSTNAME`. `$${` stands for `${`. An unknown name fails the run.
    pub fn expand(self) -> Self {
        Self { expands: true, ..self }
    }

    /// Replaces a placeholder in the command and the variables. [`expand`](Self::expand) leaves `text` as it is.
    #[doc(hidden)]
    pub fn replacing(mut self, placeholder: &str, text: &str) -> Self {
        let text = if self.expands { text.replace("${", "$${") } else { text.into() };
        for word in self.arguments.iter_mut().chain(self.environment.values_mut()) {
            if let Some(template) = word.to_str() {
                *word = template.replace(placeholder, &text).into();
            }
        }
        self
    }

    /// Sets the working directory. The default is that of the test.
    pub fn current_dir(self, directory: impl Into<PathBuf>) -> Self {
        Self { directory: directory.into(), ..self }
    }

    /// Shows the real directory or file `source` at the absolute path `target` of the host's disk. Changes
    /// do not reach `source`.
    pub fn mount(mut self, source: impl Into<PathBuf>, target: impl Into<PathBuf>) -> Self {
        self.mounts.push((source.into(), target.into()));
        self
    }

    /// Adds a directory that exists, empty and durable, before the first boot. It hides whatever the
    /// machine has at this absolute path.
    pub fn volume(mut self, path: impl Into<PathBuf>) -> Self {
        self.volumes.push((None, path.into()));
        self
    }

    /// Names a command that fills the [volumes](Self::volume) before the first boot.
    ///
    /// It runs alone and without faults, with the program's host name, environment and files. The
    /// volumes are cached until one of those changes, or a file that it has read.
    pub fn setup(
        self,
        executable: impl AsRef<OsStr>,
        arguments: impl IntoIterator<Item: AsRef<OsStr>>,
    ) -> Self {
        Self { setup: Some(Self::new(executable).args(arguments).arguments), ..self }
    }

    /// Counts the program as ready once it answers `GET path` with a status from 200 to 399.
    pub fn ready_on_http(self, port: u16, path: &str) -> Self {
        Self { readiness: Readiness::Http(port, path.into()), ..self }
    }

    /// Counts the program as ready once a command on its host exits with 0. The command's output
    /// is discarded.
    pub fn ready_on_command(
        self,
        executable: impl AsRef<OsStr>,
        arguments: impl IntoIterator<Item: AsRef<OsStr>>,
    ) -> Self {
        let words = Self::new(executable).args(arguments).arguments;
        Self { readiness: Readiness::Command(words), ..self }
    }

    /// Counts the program as ready once it listens on this TCP port or binds this UDP port. By
    /// default it is ready as soon as it has started.
    pub fn ready_on_port(self, port: u16) -> Self {
        Self { readiness: Readiness::Port(port), ..self }
    }

    /// Counts the program as ready once it prints a line that contains `text`.
    pub fn ready_on_line(self, text: &str) -> Self {
        Self { readiness: Readiness::Line(text.into()), ..self }
    }

    /// Listens on a TCP port like inetd, and starts the program once for each connection.
    ///
    /// Standard input and output are pipes to that connection. Two seconds after the end of its
    /// input the program gets `SIGTERM`, and after two more `SIGKILL`.
    pub fn serve_stdio(self, port: u16) -> Self {
        Self { stdio_port: Some(port), ..self.ready_on_port(port) }
    }

    /// Makes connections to a port of `localhost` go to the same port of `host`, for a program that
    /// expects its database on its own machine. They cross the network, and its faults apply.
    pub fn forward(mut self, port: u16, host: &str) -> Self {
        self.forwards.insert(port, host.into());
        self
    }

    /// Lets the program's clients use TLS, as `World::tls` does, but also in a preparation.
    /// `terminator` is `holdover_tls::Tls`.
    pub fn tls(self, terminator: impl TlsTerminator + 'static) -> Self {
        Self { tls: Some(Arc::new(terminator)), ..self }
    }

    /// Delays the first start until `host` is ready. Restarts do not wait.
    pub fn after(mut self, host: &str) -> Self {
        self.after.push(host.into());
        self
    }

    /// Sets the signal that a terminate fault sends, like Docker's `STOPSIGNAL`. The default is `SIGTERM`.
    pub fn stop_signal(self, stop_signal: i32) -> Self {
        Self { stop_signal, ..self }
    }

    /// Maps the program's own field and event names to the built-in ones.
    ///
    /// Every output line with an `event` key is an event, in any format that the audit reads. Rules
    /// receive a built-in event as such, and any other through `Rule::on_event`.
    pub fn mapping(self, mapping: Mapping) -> Self {
        Self { mapping: Some(Arc::new(mapping)), ..self }
    }

    /// Also turns the lines of standard output and standard error that match `pattern` into events.
    pub fn event_pattern(mut self, pattern: EventPattern) -> Self {
        self.own_events.patterns.push(pattern);
        self
    }

    /// Names all of the program's own events that rules use.
    ///
    /// By default, any line that looks like an event but cannot be read fails the run. With this, such a
    /// line is skipped if it is neither one of these events nor a built-in one.
    pub fn checked_events(mut self, names: impl IntoIterator<Item: Into<String>>) -> Self {
        let checked = self.own_events.checked.get_or_insert_default();
        checked.extend(names.into_iter().map(Into::into));
        self
    }

    /// Makes a finding about a missing file explain that those of a preparation's `clients` are not kept.
    #[doc(hidden)]
    pub fn after_preparing_clients(self, clients: Vec<String>) -> Self {
        Self { preparing_clients: clients, ..self }
    }

    /// Reads no events from the output. Use it for a server that quotes its clients' data in its log.
    pub fn without_events(self) -> Self {
        Self { mapping: None, ..self }
    }

    /// Replaces the default limits.
    pub fn limits(self, limits: Limits) -> Self {
        Self { limits, ..self }
    }

    /// Makes findings name the keys of a system file instead of Rust fields.
    #[doc(hidden)]
    pub fn defined_by_file(self) -> Self {
        Self { interface: Interface::SystemFile, ..self }
    }

    /// The hashes of the executable and of each argument that is a file, by file name.
    pub(crate) fn fingerprints(&self) -> Vec<(String, Hash)> {
        let arguments = self.arguments[1..].iter().map(PathBuf::from);
        let files = self.resolve_executable().into_iter().chain(arguments).filter_map(|path| {
            // The image's digest covers its own files.
            let unmounted = || self.container.is_none().then(|| self.directory.join(&path));
            let hash = executable_hash::of(&self.mounted(&path).or_else(unmounted)?).ok()?;
            Some((path.file_name()?.to_string_lossy().into(), hash))
        });
        files.chain(self.data_hashes.iter().map(|(name, hash)| ((*name).into(), *hash))).collect()
    }

    /// The real file behind a path that lies in a mount.
    fn mounted(&self, path: &Path) -> Option<PathBuf> {
        let path = if self.container.is_some() { &self.directory.join(path) } else { path };
        self.mounts.iter().rev().find_map(|(source, target)| {
            Some(source.iter().chain(path.strip_prefix(target).ok()?).collect())
        })
    }

    /// The working directory as an absolute path without links.
    pub(crate) fn resolve_directory(&self) -> Result<PathBuf, String> {
        let describe =
            |error| format!("cannot use the directory `{}`: {error}", self.directory.display());
        if let Some(container) = &self.container {
            return container.image.resolve(&self.directory).map_err(describe);
        }
        let volumes = self.volumes.iter().map(|(_, target)| target);
        let mut targets = volumes.chain(self.mounts.iter().map(|(_, target)| target));
        fs::canonicalize(&self.directory).or_else(|error| {
            if targets.any(|target| self.directory.starts_with(target)) {
                return Ok(self.directory.clone());
            }
            Err(describe(error))
        })
    }

    /// Searches the program's `PATH`, as a shell in its working directory would.
    pub(crate) fn resolve_executable(&self) -> Result<PathBuf, String> {
        let name = &self.arguments[0];
        if is_path(name) {
            return Ok(name.into());
        }
        let is_executable = |path: &PathBuf| {
            let absolute = self.directory.join(path);
            let real = match &self.container {
                Some(container) => self.mounted(path).or_else(|| container.image.locate(&absolute)),
                None => Some(absolute),
            };
            real.and_then(|real| fs::metadata(real).ok())
                .is_some_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
        };
        let owner = if self.container.is_some() { "the image's " } else { "" };
        self.search(name)
            .into_iter()
            .find(is_executable)
            .ok_or_else(|| format!("it was not found in {owner}PATH; install it, or give its path"))
    }

    /// The paths that a command's name can stand for, in order.
    pub(crate) fn search(&self, name: &OsStr) -> Vec<PathBuf> {
        if is_path(name) {
            return vec![name.into()];
        }
        let search = self.environment.get(OsStr::new("PATH"));
        let search = search.map_or(OsStr::new("/usr/local/bin:/usr/bin:/bin"), OsString::as_os_str);
        env::split_paths(search).map(|directory| directory.join(name)).collect()
    }
}

/// The value that a program inherits for a variable.
pub(crate) fn inherited(name: &str) -> Option<OsString> {
    INHERITED.contains(&name).then(|| env::var_os(name))?
}

fn is_path(name: &OsStr) -> bool {
    name.as_encoded_bytes().contains(&b'/')
}

impl From<&Command> for Program {
    fn from(command: &Command) -> Self {
        let mut program = Self::new(command.get_program()).args(command.get_args());
        for (name, value) in command.get_envs() {
            match value {
                Some(value) => program.environment.insert(name.into(), value.into()),
                None => program.environment.remove(name),
            };
        }
        program.current_dir(command.get_current_dir().unwrap_or(Path::new(".")))
    }
}
