//! The jobs that create a preset's data directory.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use holdover_engine::world::START_UNIX_NS;

use super::error::ServiceError;
use crate::data::{Data, DataSource};
use crate::executable_hash;
use crate::export::Export;
use crate::fingerprint::{self, Hash};
use crate::prepared::Job;
use crate::program::Program;
use crate::store::Entry;

/// The directory that a recipe fills. Writes under `/run` bypass the simulated disk.
const DATA: &str = "/run/data";

/// Saved plans depend on both.
const HOST: &str = "setup";
const HEAD_START: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Recipe {
    pub(super) service: &'static str,
    pub(super) server: PathBuf,
    /// Creates the initial contents of the directory.
    pub(super) base: Option<Box<Self>>,
    /// Fills `$DATA`. It finds `scripts` in `/run/init`.
    pub(super) program: Program,
    pub(super) scripts: Vec<(String, Vec<u8>)>,
}

impl DataSource for Recipe {
    fn prepare(&self, start_unix_ns: u64) -> Result<(PathBuf, Hash), String> {
        // Only a script can observe the clock.
        let start_unix_ns = if self.scripts.is_empty() { START_UNIX_NS } else { start_unix_ns };
        let base = self.base.as_ref().map(|base| base.prepare(START_UNIX_NS)).transpose()?;
        let (base, base_key) = base.unzip();
        let key = self.key(base_key.unwrap_or_default(), start_unix_ns)?;
        let mut program = self.program.clone().env("DATA", DATA);
        program.volumes.push((base, DATA.into()));
        let scripts = Some(&self.scripts[..]);
        let job = Job { host: HOST, program, scripts, start_unix_ns, head_start: HEAD_START };
        let Entry { directory, .. } = job
            .entry()
            .map_err(|reason| format!("cannot prepare the data of {}: {reason}", self.service))?;
        Ok((Export::volume_in(&directory, 0), key))
    }
}

impl Recipe {
    /// Gives `program` a volume with the data. Errors show now, with the default start time.
    pub(super) fn mount(self, target: &str, program: Program) -> Result<Program, ServiceError> {
        self.prepare(START_UNIX_NS).map_err(ServiceError::new)?;
        let data = Data { volume: program.volumes.len(), source: Arc::new(self) };
        Ok(Program { data: Some(data), ..program.volume(target) })
    }

    /// The identity of the data in saved plans.
    fn key(&self, base: Hash, start_unix_ns: u64) -> Result<Hash, String> {
        let server = executable_hash::of(&self.server)
            .map_err(|error| ServiceError::unreadable(&self.server)(error).to_string())?;
        let arguments = self.program.arguments.iter().map(|argument| argument.as_encoded_bytes());
        let scripts = self.scripts.iter().map(|(_, content)| &content[..]);
        // Saved plans have recorded keys with this version. The current one would make each release
        // report that their data has changed. The cache has a key of its own.
        let version = "0.1.0".as_bytes();
        let (arguments, scripts) =
            (fingerprint::of_parts(arguments), fingerprint::of_parts(scripts));
        // Plans without a start time have recorded the key, so the default time must not change it.
        let start = start_unix_ns.to_le_bytes();
        let start = (start_unix_ns != START_UNIX_NS).then_some(&start[..]);
        Ok(fingerprint::of_parts(
            [version, &server, &base, &arguments, &scripts].into_iter().chain(start),
        ))
    }
}
