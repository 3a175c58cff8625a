//! Gives a program's volumes their initial contents.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use holdover_engine::world::{START_TIMES_UNIX_S, nanoseconds};

use super::job::{self, Failed, Job};
use super::preparation::{Member, Preparation, STOP_WITHIN};
use crate::data::{FirstBootObserver, PreparedVolumes, VolumeSource};
use crate::program::{Program, Readiness};
use crate::store::{self, create_directory};

impl Program {
    /// Starts every run with the volumes that the host of the same name has after `preparation`.
    pub fn prepared_by(self, preparation: Preparation) -> Self {
        Self { preparation: Some(Arc::new(preparation)), ..self }
    }

    #[doc(hidden)]
    pub fn observe_first_boot(self, observer: Arc<dyn FirstBootObserver>) -> Self {
        Self { first_boot_observer: Some(observer), ..self }
    }
}

/// Returns the program as it runs on `host` from this time, with nothing left to expand or prepare.
pub(crate) fn fill_volumes(
    program: &Program,
    host: &str,
    start_unix_ns: u64,
) -> Result<Program, String> {
    let mut program = with_users_data(program, host, start_unix_ns)?;
    if let Some(step) = program.last_step.take() {
        step.apply(&mut program, start_unix_ns)?;
    }
    Ok(program)
}

fn with_users_data(program: &Program, host: &str, start_unix_ns: u64) -> Result<Program, String> {
    let loaded = program.clone().load_image(Path::new("."))?;
    let mut program = loaded.expanded(host).map_err(|error| error.message)?;
    let has_entrypoint = program.apply_image()?;
    if let Some(preparation) = program.preparation.take() {
        adopt(&mut program, preparation.prepare(host, start_unix_ns)?, "prepared data");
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
        program.data_inputs.push(entry.inputs);
    } else if has_entrypoint && !program.volumes.is_empty() && program.after.is_empty() {
        // A program that cannot run alone initialises itself in each run, where any error is reported.
        let first_boot =
            Preparation { is_first_boot: true, ..Preparation::new() }.host(host, program.clone());
        match (first_boot.prepare(host, start_unix_ns), &program.first_boot_observer) {
            (Ok(prepared), _) => adopt(&mut program, prepared, "initial data"),
            (Err(reason), Some(observer)) => observer.discard(host, &reason),
            (Err(_), None) => {}
        }
    }
    Ok(program)
}

/// A saved plan calls the volumes' contents `name`.
fn adopt(program: &mut Program, prepared: PreparedVolumes, name: &'static str) {
    let PreparedVolumes { volumes, owners, contents, inputs } = prepared;
    program.data_inputs.push(inputs);
    program.volumes.retain(|(_, own)| volumes.iter().all(|(_, target)| target != own));
    program.volumes.extend(volumes);
    program.data_hashes.push((name, contents));
    if let Some(container) = &mut program.container {
        container.volume_owners = owners;
    }
}

impl VolumeSource for Preparation {
    fn prepare(&self, host: &str, start_unix_ns: u64) -> Result<PreparedVolumes, String> {
        let own = self.members.iter().position(|member| member.name == host && !member.is_client);
        let own = own.ok_or_else(|| format!("its preparation has no host `{host}`"))?;
        let durations = self.members.iter().map(|member| job::duration_max(&member.program));
        let duration = durations.max().unwrap_or_default();
        // It ends before the runs start, so that its timestamps are in their past.
        let end = Duration::from_nanos(start_unix_ns);
        let begin = end
            .saturating_sub(duration + STOP_WITHIN)
            .max(Duration::from_secs(START_TIMES_UNIX_S.start));
        let explain =
            |failed: Failed| if self.is_first_boot { failed.reason } else { failed.explain() };
        let (mut members, mut descriptions) = (self.members.clone(), Vec::new());
        for Member { name, program, is_client } in &mut members {
            let locate = |reason| explain(Failed { host: name.clone(), reason });
            let filled = fill_volumes(program, name, nanoseconds(begin)).map_err(locate)?;
            *program = job::with_private_temporary_files(filled);
            descriptions.push((name.clone(), *is_client, job::describe(program).map_err(locate)?));
        }
        let mut program = members[own].program.clone();
        let key = job::key(&(descriptions, &self.aliases, &self.built_in_hosts, start_unix_ns));
        let entry = store::obtain(&key, |output, _, inputs| {
            for (index, Member { program, is_client, .. }) in members.iter_mut().enumerate() {
                let target: PathBuf = output.join(index.to_string());
                create_directory(&target)?;
                *program = job::exporting(program.clone(), target, UNIX_EPOCH + end, inputs);
                program.export.take_if(|export| *is_client || export.sources.is_empty());
            }
            let result =
                job::in_new_world(UNIX_EPOCH + begin, |world| self.run(world, members, duration));
            Ok(result.map_err(explain))
        })?;
        job::import(&mut program, &entry.directory.join(own.to_string()));
        let owners = program.container.map_or_default(|own| own.volume_owners);
        Ok(PreparedVolumes {
            volumes: program.volumes,
            owners,
            contents: entry.contents,
            inputs: entry.inputs,
        })
    }
}
