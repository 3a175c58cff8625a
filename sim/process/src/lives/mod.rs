//! The recorded lives of hosts, which the runs of a sweep share.
//!
//! A *life* is the sequence of a host's steps from a power-on. It assumes that a program is a function of its boot
//! and of the answers that it gets. `supervisor/life` replays lives, and notices a program that breaks this assumption.

mod archive;
pub(crate) mod step;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::fingerprint::Hash;
use crate::sources::Sources;
use archive::Archive;
use step::{Step, Steps};

/// The memory for all lives, apart from their checkpoints.
const BYTES_MAX: u64 = 256 << 20;

/// A longer life is recorded only up to this size.
pub(crate) const LIFE_BYTES_MAX: u64 = BYTES_MAX / 16;

/// A replay compares each step with that of every life that still matches.
const LIVES_PER_BOOT_MAX: usize = 48;

#[derive(Default)]
pub(crate) struct Lives(Mutex<Contents>);

#[derive(Default)]
struct Contents {
    all: Vec<Stored>,
    uses: u64,
    /// The boots that have been looked up.
    boots: BTreeSet<Hash>,
    hosts: BTreeMap<String, Replays>,
    /// The directories and files that their hosts were given.
    project_paths: BTreeSet<PathBuf>,
    has_opened_archive: bool,
    archive: Option<Archive>,
    has_unsaved: bool,
}

struct Stored {
    boot: Hash,
    steps: Steps,
    size_bytes: u64,
    /// Whether it is kept for later sweeps.
    is_lasting: bool,
    last_use: u64,
}

/// How far a host has been replayed.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Replays {
    pub host: String,
    /// Its turns in runs that allow lazy hosts.
    pub turns: u64,
    /// Those for which no process ran, not even to catch up.
    pub skipped_turns: u64,
    pub restored_checkpoints: u64,
    /// The most recent reason why it could not have a checkpoint.
    pub obstacle: Option<String>,
    /// Whether it has differed from a recording after a checkpoint, and so gets none.
    pub has_faulty_checkpoints: bool,
    /// Whether it has differed even without one, and so always runs.
    pub is_unrepeatable: bool,
}

/// What a run does with lives.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Laziness {
    /// Its programs really run. Later runs and sweeps may replay them.
    Recorded,
    /// It replays what it can. So may later runs and sweeps.
    Shared,
    /// Likewise, but only for this sweep.
    Transient,
}

/// The state that the hosts of one run share.
pub(crate) struct RunTicket {
    pub(crate) laziness: Laziness,
    pub(crate) has_lapsed: AtomicBool,
    saved_us: AtomicU64,
}

impl RunTicket {
    pub(crate) fn new(laziness: Laziness) -> Self {
        Self { laziness, has_lapsed: AtomicBool::new(false), saved_us: AtomicU64::new(0) }
    }

    pub(crate) fn add_saved_time(&self, time: Duration) {
        self.saved_us.fetch_add(time.as_micros() as u64, Ordering::Relaxed);
    }

    pub(crate) fn saved_time(&self) -> Duration {
        Duration::from_micros(self.saved_us.load(Ordering::Relaxed))
    }
}

fn starts_with(steps: &[Arc<Step>], prefix: &[Arc<Step>]) -> bool {
    let covers = |(step, other): (&Arc<Step>, &Arc<Step>)| {
        step.is_like(other)
            && step.output.stops_at_once.is_some() >= other.output.stops_at_once.is_some()
    };
    steps.len() >= prefix.len() && steps.iter().zip(prefix).all(covers)
}

impl Lives {
    fn lock(&self) -> MutexGuard<'_, Contents> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The lives that began with a boot, oldest first, so that runs meet at the same checkpoints.
    pub(crate) fn of_boot(&self, boot: &Hash, project_paths: Vec<PathBuf>) -> Vec<Steps> {
        let mut contents = self.lock();
        contents.boots.insert(*boot);
        contents.project_paths.extend(project_paths);
        let matching = contents.all.iter().filter(|life| life.boot == *boot);
        matching.map(|life| Arc::clone(&life.steps)).collect()
    }

    /// Stores a life, unless a known one covers it. One that `is_lasting` is also for later sweeps.
    pub(crate) fn add(&self, boot: Hash, steps: &[Arc<Step>], is_lasting: bool) {
        self.lock().add(boot, steps, is_lasting);
    }

    /// Drops the lives of a boot whose program has not repeated one, and all that later sweeps would get.
    pub(crate) fn forget(&self, boot: &Hash) {
        let mut contents = self.lock();
        contents.all.retain(|life| life.boot != *boot);
        if let Some(archive) = contents.archive.take() {
            archive.remove();
        }
    }

    pub(crate) fn with_host<T>(&self, host: &str, update: impl FnOnce(&mut Replays) -> T) -> T {
        let new = || Replays { host: host.into(), ..Replays::default() };
        update(self.lock().hosts.entry(host.into()).or_insert_with(new))
    }

    pub(crate) fn replays(&self) -> Vec<Replays> {
        self.lock().hosts.values().cloned().collect()
    }

    /// Adds the lives from an earlier sweep, if its first run had this digest and no file has changed since.
    /// Only the first call has an effect.
    pub(crate) fn open_archive(&self, digest: &Hash, sources: &Sources) {
        let mut contents = self.lock();
        if contents.boots.is_empty() || std::mem::replace(&mut contents.has_opened_archive, true) {
            return;
        }
        let mut archive = Archive::new(digest, &contents.boots);
        let lives = archive.load(sources).unwrap_or_default();
        if lives.is_empty() && archive.watch(&contents.project_paths).is_none() {
            return;
        }
        let had_unsaved = contents.has_unsaved && lives.is_empty();
        for (boot, steps) in &lives {
            contents.add(*boot, steps, true);
        }
        contents.has_unsaved = had_unsaved;
        contents.archive = Some(archive);
    }

    /// Keeps the lasting lives for later sweeps. A failure only costs them time.
    pub(crate) fn save_archive(&self, sources: &Sources) {
        let contents = &mut *self.lock();
        if let Some(archive) = &contents.archive
            && std::mem::take(&mut contents.has_unsaved)
        {
            let lasting = contents.all.iter().filter(|life| life.is_lasting);
            let lasting = lasting.map(|life| (life.boot, Arc::clone(&life.steps)));
            let _ = archive.save(lasting.collect(), sources);
        }
    }
}

impl Contents {
    fn add(&mut self, boot: Hash, steps: &[Arc<Step>], is_lasting: bool) {
        self.uses += 1;
        let mut relatives = self.all.iter_mut().filter(|life| life.boot == boot);
        let covers =
            |life: &&mut Stored| life.is_lasting >= is_lasting && starts_with(&life.steps, steps);
        if let Some(known) = relatives.find(covers) {
            known.last_use = self.uses;
            return;
        }
        self.has_unsaved |= is_lasting;
        self.all.retain(|life| {
            let lasts_longer = life.is_lasting && !is_lasting;
            life.boot != boot || lasts_longer || !starts_with(steps, &life.steps)
        });
        let size_bytes = steps.iter().map(|step| step.size_bytes()).sum();
        let last_use = self.uses;
        self.all.push(Stored { boot, steps: steps.into(), size_bytes, is_lasting, last_use });

        if self.all.iter().filter(|life| life.boot == boot).count() > LIVES_PER_BOOT_MAX {
            self.evict(|life| life.boot == boot);
        }
        while self.all.iter().map(|life| life.size_bytes).sum::<u64>() > BYTES_MAX {
            self.evict(|_| true);
        }
    }

    /// Removes the least recently used candidate, and a lasting one only if there is no other.
    fn evict(&mut self, is_candidate: impl Fn(&Stored) -> bool) {
        let candidates = self.all.iter().enumerate().filter(|(_, life)| is_candidate(life));
        if let Some((index, _)) =
            candidates.min_by_key(|(_, life)| (life.is_lasting, life.last_use))
        {
            self.all.remove(index);
        }
    }
}
