//! Gives a program's volumes their initial contents.

use super::job::{self, Job};
use crate::data::PreparedVolumes;
use crate::program::{Program, Readiness};

/// Returns the program as it runs on `host` from this time, with nothing left to expand or prepare.
pub(crate) fn fill_volumes(
    program: &Program,
    host: &str,
    start_unix_ns: u64,
) -> Result<Program, String> {
    let mut program = program.expanded(host).map_err(|error| error.message)?;
    if let Some(preparation) = program.preparation.take() {
        let PreparedVolumes { volumes, contents } = preparation.prepare(host, start_unix_ns)?;
        program.volumes.retain(|(_, own)| volumes.iter().all(|(_, target)| target != own));
        program.volumes.extend(volumes);
        program.data_hashes.push(("prepared data", contents));
        // The preparation has started from their result.
        return Ok(Program { data: None, setup: None, ..program });
    }
    if let Some(data) = program.data.take() {
        let (directory, key) = data.source.prepare(start_unix_ns)?;
        program.volumes[data.volume].0 = Some(directory);
        program.data_hashes.push(("initial data", key));
    }
    if let Some(arguments) = program.setup.take() {
        if program.volumes.is_empty() {
            return Err("its set-up needs a volume to fill".into());
        }
        let setup = Program {
            arguments,
            next_arguments: None,
            readiness: Readiness::Started,
            stdio_port: None,
            after: Vec::new(),
            ..job::with_private_temporary_files(program.clone())
        };
        let head_start = job::duration_max(&setup);
        let job = Job { host, program: setup, scripts: None, start_unix_ns, head_start };
        let entry = job.entry().map_err(|reason| format!("its set-up failed: {reason}"))?;
        job::import(&mut program, &entry.directory);
        program.data_hashes.push(("set-up data", entry.contents));
    }
    Ok(program)
}
