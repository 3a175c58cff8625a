//! One fault-free run of a program that fills its volumes.

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use std::{fs, panic, thread};

use holdover_engine::fault::{Fault, PlannedFault, Trigger};
use holdover_engine::random::Seed;
use holdover_engine::world::{RunEnd, World, WorldConfig};

use crate::connections::ConnectionWatch;
use crate::container::OwnerTable;
use crate::export::Export;
use crate::fingerprint::{self, Hash};
use crate::inputs::Inputs;
use crate::program::{Limits, Program};
use crate::store::{self, Entry, create_directory};

/// In simulated time, unless the program's limit `startup` is longer.
const DURATION_MAX: Duration = Duration::from_secs(120);

/// The least real CPU time between two system calls. Creating keys, for example, is slow.
const COMPUTATION_MIN: Duration = Duration::from_secs(60);

const RUNS_ALONE: &str = "\nIt tried to reach a server, but it runs alone. A step that needs another \
    host belongs in a preparation: in a system file, a client with `prepare = true`.";

pub(crate) struct Job<'a> {
    pub(crate) host: &'a str,
    pub(crate) program: Program,
    /// The names and contents of the files in `/run/init`.
    pub(crate) scripts: Option<&'a [(String, Vec<u8>)]>,
    /// The start of the runs that use the data.
    pub(crate) start_unix_ns: u64,
    /// The job starts this long before them, so that its timestamps are in the past.
    pub(crate) head_start: Duration,
}

impl Job<'_> {
    /// Returns the cached volumes, after running the job if necessary.
    pub(crate) fn entry(self) -> Result<Entry, String> {
        let scripts = self.scripts.map(|scripts| {
            fingerprint::of_parts(scripts.iter().flat_map(|(name, text)| [name.as_bytes(), text]))
        });
        let inputs = (self.host, scripts, self.start_unix_ns, self.head_start);
        let key = key(&(describe(&self.program)?, inputs));
        let Self { host, mut program, scripts, start_unix_ns, head_start } = self;
        store::obtain(&key, |output, work, inputs| {
            if let Some(scripts) = scripts {
                let directory = work.join("scripts");
                create_directory(&directory)?;
                for (name, content) in scripts {
                    fs::write(directory.join(name), content)?;
                }
                program = program.mount(directory, "/run/init");
            }
            let start = UNIX_EPOCH + Duration::from_nanos(start_unix_ns);
            let duration = duration_max(&program);
            let program = exporting(program, output.into(), start, inputs);
            Ok(in_new_world(start, |world| {
                world.program_client(host, program);
                let by_us = -(head_start.as_micros() as i64);
                let fault = Fault::ClockStep { host: host.into(), by_us };
                world
                    .plan(PlannedFault { trigger: Trigger::After { at_us: None }, fault })
                    .expect("the host exists");
                let connections = ConnectionWatch::attach(world, &[]);
                run_clients(world, duration, |_| Vec::new()).map_err(|mut failed| {
                    if connections.has_misses() {
                        failed.reason += RUNS_ALONE;
                    }
                    failed.reason
                })
            }))
        })
    }
}

pub(super) fn key(description: &impl std::fmt::Debug) -> Hash {
    let version = env!("CARGO_PKG_VERSION");
    fingerprint::of_parts([version.as_bytes(), format!("{description:?}").as_bytes()])
}

/// Everything that decides what a program does, apart from the files that it reads.
pub(super) fn describe(program: &Program) -> Result<String, String> {
    let Program { arguments, environment, volumes, limits, readiness, after, .. } = program;
    let real =
        |(source, target): &(PathBuf, PathBuf)| (fs::canonicalize(source).ok(), target.clone());
    let mounts: Vec<_> = program.mounts.iter().map(real).collect();
    let executable = program
        .resolve_executable()
        .map_err(|reason| format!("cannot start `{}`: {reason}", arguments[0].display()))?;
    let paths = (executable, program.resolve_directory()?, mounts, volumes);
    let order = (readiness, after, program.stop_signal, &program.container, &program.forwards);
    let tls = if program.tls.is_some() { " with TLS" } else { "" };
    Ok(format!("{:?}{tls}", (arguments, environment, paths, limits, order)))
}

/// Servers such as `MariaDB` list their temporary directory, and the machine's changes all the time.
pub(super) fn with_private_temporary_files(mut program: Program) -> Program {
    program.environment.entry("TMPDIR".into()).or_insert_with(|| "/dev/shm".into());
    program
}

pub(super) fn duration_max(program: &Program) -> Duration {
    program.limits.startup.clamp(DURATION_MAX, Duration::from_hours(24))
}

/// Makes a program record its inputs, and copy its volumes into `output` when it ends.
pub(super) fn exporting(
    program: Program,
    output: PathBuf,
    modified: SystemTime,
    inputs: &Inputs,
) -> Program {
    let computation = program.limits.computation.max(COMPUTATION_MIN);
    let sources = program.volumes.iter().map(|(_, target)| target.clone()).collect();
    Program {
        export: Some(Export { sources, real_target: output, modified }),
        inputs: Some(inputs.clone()),
        limits: Limits { computation, ..program.limits },
        ..program.without_events()
    }
}

/// Makes a program's volumes start with what a job has exported to `directory`.
pub(super) fn import(program: &mut Program, directory: &Path) {
    for (index, (source, _)) in program.volumes.iter_mut().enumerate() {
        *source = Some(Export::volume_in(directory, index));
    }
    if let Some(container) = &mut program.container {
        let table = fs::read(directory.join(OwnerTable::FILE)).unwrap_or_default();
        container.volume_owners = OwnerTable::decode(&table);
    }
}

/// Uses a new thread, because the calling one may be building a world of its own.
pub(super) fn in_new_world<T: Send>(
    start: SystemTime,
    run: impl FnOnce(&mut World) -> T + Send,
) -> T {
    let run = || {
        let mut world = World::new(Seed(0), WorldConfig::default());
        world.set_start_time(start);
        run(&mut world)
    };
    thread::scope(|scope| scope.spawn(run).join())
        .unwrap_or_else(|panic| panic::resume_unwind(panic))
}

/// The host on which a job or a preparation failed.
pub(super) struct Failed {
    pub(super) host: String,
    pub(super) reason: String,
}

impl Failed {
    pub(super) fn check(end: RunEnd) -> Result<(), Self> {
        match end {
            RunEnd::Broken { host, explanation, .. } => Err(Self { host, reason: explanation }),
            _ => Ok(()),
        }
    }

    /// Words the failure of a preparation for a host that needs its result.
    pub(super) fn explain(self) -> String {
        format!(
            "its data is missing, because the preparation failed on {}: {}",
            self.host, self.reason
        )
    }
}

/// `awaited` returns the hosts for which a client waits.
pub(super) fn run_clients(
    world: &mut World,
    duration: Duration,
    awaited: impl Fn(&str) -> Vec<String>,
) -> Result<(), Failed> {
    Failed::check(world.run_until_clients_end(duration))?;
    let busy = world.busy_clients();
    // The others have not started yet.
    let is_running = |name: &&String| awaited(name).iter().all(|other| !busy.contains(other));
    let Some(first) = busy.iter().find(is_running).or(busy.first()) else { return Ok(()) };
    let reason = format!(
        "it had not finished after {} simulated seconds; to allow more, raise the limit `startup`{}",
        world.now().as_secs(),
        world.last_output(first)
    );
    Err(Failed { host: first.clone(), reason })
}
