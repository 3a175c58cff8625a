//! Runs a [`LastStep`].

use std::time::Duration;

use super::job::Job;
use crate::export::Export;
use crate::program::{LastStep, Program};

/// The variable with the directory that it works in. Writes under `/run` bypass the simulated disk.
const DATA: (&str, &str) = ("DATA", "/run/data");

const HEAD_START: Duration = Duration::from_secs(1);

impl LastStep {
    pub(super) fn apply(self, server: &mut Program, start_unix_ns: u64) -> Result<(), String> {
        let own = server.volumes.iter_mut().find(|(_, target)| *target == self.volume);
        let Some((source, _)) = own else { return Ok(()) };
        let mut program = self.program.env(DATA.0, DATA.1);
        program.volumes.push((source.clone(), DATA.1.into()));
        let job =
            Job { host: "setup", program, scripts: None, start_unix_ns, head_start: HEAD_START };
        let entry = job.entry().map_err(|reason| format!("cannot finish its data: {reason}"))?;
        *source = Some(Export::volume_in(&entry.directory, 0));
        Ok(())
    }
}
