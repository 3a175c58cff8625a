//! The options that all presets share.

use std::io::{self, Read as _};
use std::path::{self, Path, PathBuf};
use std::{env, fs};

use holdover_engine::world::guest::{Preset, PresetKind};

use super::error::ServiceError;
use crate::program::Program;

/// A script is held in memory, and its data must fit on the simulated disk.
const INIT_BYTES_MAX: u64 = 256 << 20;

#[derive(Clone, Debug, Default)]
pub(super) struct Options {
    pub(super) executable: Option<PathBuf>,
    pub(super) init: Vec<Init>,
    pub(super) settings: Vec<(String, String)>,
    pub(super) mounts: Vec<(PathBuf, PathBuf)>,
}

#[derive(Clone, Debug)]
pub(super) enum Init {
    File(PathBuf),
    Text(String),
}

impl Options {
    /// Finds the server `name` in `PATH` or, failing that, in `directories`.
    pub(super) fn locate(
        &self,
        name: &str,
        package: &str,
        directories: Vec<PathBuf>,
    ) -> Result<PathBuf, ServiceError> {
        let found = if let Some(path) = &self.executable {
            let missing = || format!("the server executable `{}` was not found", path.display());
            path.is_file().then(|| path.clone()).ok_or_else(missing)
        } else {
            let search = env::var_os("PATH").unwrap_or_default();
            let mut paths =
                env::split_paths(&search).chain(directories).map(|directory| directory.join(name));
            paths.find(|path| path.is_file()).ok_or_else(|| {
                format!("`{name}` was not found; install it (on Debian: `apt-get install {package}`), or add its directory to PATH")
            })
        };
        let found = found.map_err(ServiceError::not_installed)?;
        path::absolute(&found).map_err(ServiceError::unreadable(&found))
    }

    /// A [`shell`] script that runs the server, whose settings may name mounted files.
    pub(super) fn server_shell(&self, script: &str) -> Program {
        Program { mounts: self.mounts.clone(), ..shell(script) }
    }

    /// The `defaults` that were not overridden, followed by the user's settings.
    pub(super) fn settings_over<'a>(
        &'a self,
        defaults: &'a [(&'a str, &'a str)],
    ) -> impl Iterator<Item = (&'a str, &'a str)> {
        let is_set = |default: &str| {
            self.settings.iter().any(|(name, _)| name.eq_ignore_ascii_case(default))
        };
        let own = self.settings.iter().map(|(name, value)| (&**name, &**value));
        defaults.iter().copied().filter(move |(name, _)| !is_set(name)).chain(own)
    }

    /// The user's last value for a setting, in lower case.
    pub(super) fn setting(&self, name: &str) -> Option<String> {
        self.exact_setting(name).map(str::to_ascii_lowercase)
    }

    fn exact_setting(&self, name: &str) -> Option<&str> {
        let (_, value) = self.settings.iter().rfind(|(own, _)| own.eq_ignore_ascii_case(name))?;
        Some(value)
    }

    /// Marks `program` as the server that these options describe. Only Redis has a password among its settings.
    pub(super) fn mark(&self, program: Program, kind: PresetKind) -> Program {
        let port = self.exact_setting("port").and_then(|port| port.parse().ok());
        let password = self.exact_setting("requirepass").filter(|password| !password.is_empty());
        let preset = Preset { kind, port, password: password.map(Into::into) };
        Program { preset: Some(preset), ..program }
    }

    /// The contents of the init scripts, under file names that sort in their order.
    pub(super) fn read_init(&self) -> Result<Vec<(String, Vec<u8>)>, ServiceError> {
        let read = |(init, number): (&Init, u32)| {
            let (name, content) = match init {
                Init::File(path) => (
                    path.file_name()
                        .unwrap_or_default()
                        .to_string_lossy()
                        .chars()
                        .take(60)
                        .collect(),
                    read_script(path).map_err(ServiceError::unreadable(path))?,
                ),
                Init::Text(text) => ("inline".to_owned(), text.clone().into_bytes()),
            };
            let content = content.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&content);
            // psql silently drops the rest of a line after a zero byte.
            if content.contains(&0) {
                return Err(ServiceError::new(format!(
                    "the init script `{name}` contains zero bytes; save it as plain UTF-8 text"
                )));
            }
            Ok((format!("{number:05}-{name}"), content.to_vec()))
        };
        self.init.iter().zip(1..).map(read).collect()
    }
}

fn read_script(path: &Path) -> io::Result<Vec<u8>> {
    let (file, mut content) = (fs::File::open(path)?, Vec::new());
    // A pipe has no length to check in advance.
    if file.metadata()?.len() > INIT_BYTES_MAX
        || file.take(INIT_BYTES_MAX + 1).read_to_end(&mut content)? as u64 > INIT_BYTES_MAX
    {
        let limit_mib = INIT_BYTES_MAX >> 20;
        return Err(io::Error::other(format!(
            "larger than the limit of {limit_mib} MiB for an init script; keep only the rows that the test needs"
        )));
    }
    Ok(content)
}

/// The tool `name` from the server's installation.
pub(super) fn beside(server: &Path, name: &str) -> Result<PathBuf, ServiceError> {
    let real = fs::canonicalize(server).map_err(ServiceError::unreadable(server))?;
    Some(real.with_file_name(name)).filter(|tool| tool.is_file()).ok_or_else(|| {
        ServiceError::not_installed(format!(
            "`{name}` was not found next to `{}`; install the server's tools",
            real.display()
        ))
    })
}

/// A shell script that depends on neither the test's environment nor its directory.
pub(super) fn shell(script: &str) -> Program {
    let mut program =
        Program::new("/bin/sh").without_events().args(["-ec", script, "sh"]).current_dir("/");
    program.environment.clear();
    program.env("PATH", "/usr/bin:/bin").env("TZ", "UTC")
}
