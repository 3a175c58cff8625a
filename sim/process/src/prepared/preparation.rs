//! Clients that run once against servers, whose volumes are then cached.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use holdover_engine::fault::{FOR_EVER_US, Fault, PlannedFault, Trigger};
use holdover_engine::world::{RunEnd, START_TIMES_UNIX_S, World, nanoseconds};

use super::job;
use super::setup::fill_volumes;
use super::store::{self, create_directory};
use crate::data::{PreparedVolumes, VolumeSource};
use crate::export::Export;
use crate::program::Program;

/// In simulated time.
const STOP_WITHIN: Duration = Duration::from_secs(300);

/// Clients, such as migrations, that run once without faults before all runs.
///
/// When they have succeeded, the hosts get their stop signal. The hosts' volumes are then cached
/// like those of a [set-up](Program::setup).
///
/// ```ignore
/// let db = Postgres::new().prepare()?;
/// let migrate = Program::new("alembic").args(["upgrade", "head"]).after("db");
/// let migration = Preparation::new().host("db", db.clone()).client("migrate", migrate);
/// world.program("db", db.prepared_by(migration));
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
#[non_exhaustive]
pub struct Preparation {
    members: Vec<Member>,
    aliases: Vec<(String, Vec<String>)>,
}

#[derive(Clone, Debug)]
struct Member {
    name: String,
    program: Program,
    is_client: bool,
}

impl Program {
    /// Starts every run with the volumes that the host of the same name has after `preparation`.
    pub fn prepared_by(self, preparation: Preparation) -> Self {
        Self { preparation: Some(Arc::new(preparation)), ..self }
    }
}

impl Preparation {
    /// Describes a preparation without hosts.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a server.
    pub fn host(mut self, name: &str, program: Program) -> Self {
        self.members.push(Member { name: name.into(), program, is_client: false });
        self
    }

    /// Adds a program that must exit with 0.
    pub fn client(mut self, name: &str, program: Program) -> Self {
        self.members.push(Member { name: name.into(), program, is_client: true });
        self
    }

    /// Makes `name` resolve to all of `hosts`, as `World::alias` does.
    pub fn alias(mut self, name: &str, hosts: impl IntoIterator<Item: Into<String>>) -> Self {
        self.aliases.push((name.into(), hosts.into_iter().map(Into::into).collect()));
        self
    }

    fn run(
        &self,
        world: &mut World,
        members: Vec<Member>,
        duration: Duration,
    ) -> Result<(), String> {
        let mut exports = Vec::new();
        for Member { name, program, is_client } in members {
            exports.extend(
                program.export.as_ref().map(|export| (name.clone(), export.real_target.clone())),
            );
            if is_client {
                world.program_client(&name, program);
            } else {
                world.program(&name, program);
            }
        }
        for (name, hosts) in &self.aliases {
            world.alias(name, hosts);
        }
        job::run_clients(world, duration)?;
        let trigger = Trigger::At { at_us: nanoseconds(world.now()) / 1_000 + 1 };
        for (host, _) in &exports {
            let (host, trigger) = (host.clone(), trigger.clone());
            let fault =
                Fault::Terminate { host, grace_us: FOR_EVER_US, restart_after_us: FOR_EVER_US };
            world.plan(PlannedFault { trigger, fault }).expect("the host exists");
        }
        let running = || exports.iter().find(|(_, target)| !Export::volume_in(target, 0).exists());
        match (world.run_until_true(world.now() + STOP_WITHIN, |_| running().is_none()), running())
        {
            (RunEnd::Broken { explanation, .. }, _) => Err(explanation),
            (_, None) => Ok(()),
            (_, Some((host, _))) => Err(format!(
                "{host} did not exit within {} simulated seconds of its stop signal{}",
                STOP_WITHIN.as_secs(),
                world.last_output(host)
            )),
        }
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
        let (mut members, mut descriptions) = (self.members.clone(), Vec::new());
        for Member { name, program, is_client } in &mut members {
            let locate = |reason| format!("the preparation failed on {name}: {reason}");
            let filled = fill_volumes(program, name, nanoseconds(begin)).map_err(locate)?;
            *program = job::with_private_temporary_files(filled);
            descriptions.push((name.clone(), *is_client, job::describe(program).map_err(locate)?));
        }
        let mut program = members[own].program.clone();
        let key = job::key(&(descriptions, &self.aliases, start_unix_ns));
        let entry = store::obtain(&key, |output, _, inputs| {
            for (index, Member { program, is_client, .. }) in members.iter_mut().enumerate() {
                let target: PathBuf = output.join(index.to_string());
                create_directory(&target)?;
                *program = job::exporting(program.clone(), target, UNIX_EPOCH + end, inputs);
                program.export.take_if(|export| *is_client || export.sources.is_empty());
            }
            Ok(job::in_new_world(UNIX_EPOCH + begin, |world| self.run(world, members, duration)))
        });
        let entry = entry.map_err(|reason| format!("the preparation failed: {reason}"))?;
        job::import(&mut program, &entry.directory.join(own.to_string()));
        Ok(PreparedVolumes { volumes: program.volumes, contents: entry.contents })
    }
}
