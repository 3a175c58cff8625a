//! Prepared data directories, and their cache.
//!
//! The server's own tools prepare a directory inside a simulated world. Its identifiers and
//! timestamps are therefore reproducible, the tools never run as root, and an init script is as
//! contained as any other program. A script may read the clock, so it runs once for each start time.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{self, Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use std::{env, io, panic, thread};

use holdover_engine::fault::{Fault, PlannedFault, Trigger};
use holdover_engine::random::Seed;
use holdover_engine::world::{Pulse, RunEnd, START_UNIX_NS, World, WorldConfig};

use super::error::ServiceError;
use crate::data::{Data, DataSource};
use crate::export::Export;
use crate::fingerprint::{self, Hash};
use crate::program::{Limits, Program};

/// The directory that a recipe fills. Writes under `/run` bypass the simulated disk.
const DATA: &str = "/run/data";

const HOST: &str = "setup";

/// In simulated time.
const DURATION_MAX: Duration = Duration::from_secs(120);

/// Preparation starts this long before every run, so that its timestamps are in the past.
const HEAD_START_US: i64 = 1_000_000;

/// Recipes that have failed. Each run of a sweep would otherwise repeat them.
static FAILURES: Mutex<BTreeMap<Hash, ServiceError>> = Mutex::new(BTreeMap::new());

/// A data directory in the cache.
#[derive(Debug)]
pub(super) struct Image {
    directory: PathBuf,
    key: Hash,
}

#[derive(Debug)]
pub(super) struct Recipe {
    pub(super) service: &'static str,
    pub(super) server: PathBuf,
    /// The initial contents of the directory.
    pub(super) base: Option<Image>,
    /// Fills `$DATA`. It finds `scripts` in `/run/init`.
    pub(super) program: Program,
    pub(super) scripts: Vec<(String, Vec<u8>)>,
}

impl DataSource for Recipe {
    fn prepare(&self, start_unix_ns: u64) -> Result<(PathBuf, Hash), String> {
        let start_unix_ns = if self.scripts.is_empty() { START_UNIX_NS } else { start_unix_ns };
        let image = self.image(start_unix_ns).map_err(|error| error.to_string())?;
        Ok((image.directory, image.key))
    }
}

impl Recipe {
    /// Shows the data for the default start time to `program` at `target`.
    pub(super) fn mount(self, target: &str, program: Program) -> Result<Program, ServiceError> {
        let Image { directory, key } = self.image(START_UNIX_NS)?;
        let data = Data { key, mount: program.mounts.len(), source: Arc::new(self) };
        Ok(Program { data: Some(data), ..program.mount(directory, target) })
    }

    /// Returns the cached image, which is built first if necessary.
    pub(super) fn image(&self, start_unix_ns: u64) -> Result<Image, ServiceError> {
        let (key, cache) = (self.key(start_unix_ns)?, cache_directory()?);
        let start = UNIX_EPOCH + Duration::from_nanos(start_unix_ns);
        let directory = cache.join(format!("{}-{}", self.service, hex::encode(&key[..12])));
        if !directory.is_dir() {
            let failures = || FAILURES.lock().unwrap_or_else(PoisonError::into_inner);
            if let Some(failure) = failures().get(&key) {
                return Err(failure.clone());
            }
            let built = Pulse::unwatched(|| self.build(&cache, &directory, start)).map_err(|error| {
                ServiceError::new(format!("cannot write to the cache `{}`: {error}; set HOLDOVER_CACHE to another directory", cache.display()))
            })?;
            if let Err(reason) = built {
                let failure = ServiceError::new(format!(
                    "cannot prepare the data of {}: {reason}",
                    self.service
                ));
                return Err(failures().entry(key).or_insert(failure).clone());
            }
        }
        Ok(Image { directory, key })
    }

    fn key(&self, start_unix_ns: u64) -> Result<Hash, ServiceError> {
        let server =
            fingerprint::of_file(&self.server).map_err(ServiceError::unreadable(&self.server))?;
        let base = self.base.as_ref().map(|base| base.key).unwrap_or_default();
        let arguments = self.program.arguments.iter().map(|argument| argument.as_encoded_bytes());
        let scripts = self.scripts.iter().map(|(_, content)| &content[..]);
        let version = env!("CARGO_PKG_VERSION").as_bytes();
        let (arguments, scripts) =
            (fingerprint::of_parts(arguments), fingerprint::of_parts(scripts));
        // Saved plans record the key, so the default time must not change it.
        let start = start_unix_ns.to_le_bytes();
        let start = (start_unix_ns != START_UNIX_NS).then_some(&start[..]);
        Ok(fingerprint::of_parts(
            [version, &server, &base, &arguments, &scripts].into_iter().chain(start),
        ))
    }

    /// The outer error is the cache's, and the inner one is the program's.
    fn build(
        &self,
        cache: &Path,
        directory: &Path,
        start: SystemTime,
    ) -> io::Result<Result<(), String>> {
        let create = |path: &Path| DirBuilder::new().recursive(true).mode(0o700).create(path);
        create(cache)?;
        let lock = File::create(cache.join(self.service).with_extension("lock"))?;
        lock.lock()?;
        if directory.is_dir() {
            return Ok(Ok(()));
        }
        // An interrupted process may have left it behind.
        let work = cache.join(self.service).with_extension("partial");
        if work.exists() {
            fs::remove_dir_all(&work)?;
        }
        let [scripts, empty, output] = ["scripts", "empty", "output"].map(|name| work.join(name));
        create(&scripts).and(create(&empty))?;
        for (name, content) in &self.scripts {
            fs::write(scripts.join(name), content)?;
        }
        let base = self.base.as_ref().map_or(&empty, |base| &base.directory);
        let limits = Limits { computation: Duration::from_secs(60), ..Limits::default() };
        let program = self
            .program
            .clone()
            .env("DATA", DATA)
            .mount(base, DATA)
            .mount(scripts, "/run/init")
            .limits(limits);
        let program = Program {
            export: Some(Export {
                source: DATA.into(),
                real_target: output.clone(),
                modified: start,
            }),
            ..program
        };
        // The calling thread may be building a world of its own.
        let result = thread::spawn(move || run(program, start))
            .join()
            .unwrap_or_else(|panic| panic::resume_unwind(panic));
        if result.is_ok() {
            fs::rename(output, directory)?;
        }
        fs::remove_dir_all(work)?;
        Ok(result)
    }
}

fn run(program: Program, start: SystemTime) -> Result<(), String> {
    let mut world = World::new(Seed(0), WorldConfig::default());
    world.set_start_time(start);
    world.program_client(HOST, program);
    let fault = Fault::ClockStep { host: HOST.into(), by_us: -HEAD_START_US };
    world
        .plan(PlannedFault { trigger: Trigger::After { at_us: None }, fault })
        .expect("the host exists");
    match world.run_until_clients_end(DURATION_MAX) {
        RunEnd::Broken { explanation, .. } => Err(explanation),
        _ if world.busy_clients().is_empty() => Ok(()),
        _ => Err(format!("it had not finished after {} simulated seconds", world.now().as_secs())),
    }
}

pub(crate) fn cache_directory() -> Result<PathBuf, ServiceError> {
    let variable = |name| path::absolute(env::var_os(name)?).ok();
    let caches = || variable("XDG_CACHE_HOME").or_else(|| Some(env::home_dir()?.join(".cache")));
    variable("HOLDOVER_CACHE").or_else(|| Some(caches()?.join("holdover"))).ok_or_else(|| {
        ServiceError::new("there is no home directory for prepared data; set HOLDOVER_CACHE".into())
    })
}
