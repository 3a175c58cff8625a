//! The images of a sweep, within a memory limit.

use std::collections::BTreeMap;
use std::fs;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::obstacle::Obstacle;
use crate::fingerprint::Hash;

/// The limit, unless a quarter of the machine's or the container's memory is less.
const BYTES_MAX: u64 = 2 << 30;

/// An entry is forgotten after this many starts that did not use it, so that memory stays level.
const UNUSED_LOOKUPS_MAX: u64 = 1024;

/// The starts of one host.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Starts {
    pub host: String,
    /// The starts that were restored from an image.
    pub restored: u64,
    /// The starts that ran the program's start-up.
    pub booted: u64,
    /// The most recent reason why a start-up could not be imaged.
    pub obstacle: Option<String>,
}

pub(crate) struct ImageStore<T> {
    bytes_max: u64,
    contents: Mutex<Contents<T>>,
}

struct Contents<T> {
    entries: BTreeMap<Hash, Entry<T>>,
    lookups: u64,
    starts: BTreeMap<String, Starts>,
}

struct Entry<T> {
    lookup: Lookup<T>,
    size_bytes: u64,
    /// Entries that have never been used go first, and then the least recently used.
    priority: (bool, u64),
}

pub(crate) enum Lookup<T> {
    Found(Arc<T>),
    Missing { was_sought: bool },
    Refused,
}

impl<T> ImageStore<T> {
    /// Without `bytes_max`, the limit depends on the machine.
    pub(crate) fn new(bytes_max: Option<u64>) -> Self {
        let contents = Contents { entries: BTreeMap::new(), lookups: 0, starts: BTreeMap::new() };
        let bytes_max = bytes_max.unwrap_or_else(|| BYTES_MAX.min(memory_bytes() / 4));
        Self { bytes_max, contents: Mutex::new(contents) }
    }

    fn lock(&self) -> MutexGuard<'_, Contents<T>> {
        self.contents.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn bytes_max(&self) -> u64 {
        self.bytes_max
    }

    pub(crate) fn size_bytes(&self) -> u64 {
        self.lock().size_bytes()
    }

    pub(crate) fn find(&self, key: &Hash) -> Lookup<T> {
        let contents = &mut *self.lock();
        contents.lookups += 1;
        let Some(entry) = contents.entries.get_mut(key) else {
            contents.put(*key, Lookup::Missing { was_sought: true }, 0, self.bytes_max);
            return Lookup::Missing { was_sought: false };
        };
        entry.priority = (true, contents.lookups);
        match &entry.lookup {
            Lookup::Found(image) => Lookup::Found(Arc::clone(image)),
            Lookup::Missing { .. } => Lookup::Missing { was_sought: true },
            Lookup::Refused => Lookup::Refused,
        }
    }

    pub(crate) fn insert(&self, key: Hash, size_bytes: u64, image: T) {
        self.lock().put(key, Lookup::Found(Arc::new(image)), size_bytes, self.bytes_max);
    }

    /// Gives up on imaging a start-up.
    pub(crate) fn refuse(&self, key: Hash, host: &str, obstacle: Obstacle) {
        let mut contents = self.lock();
        contents.put(key, Lookup::Refused, 0, self.bytes_max);
        contents.starts_of(host).obstacle = Some(obstacle.0);
    }

    pub(crate) fn count_boot(&self, host: &str, obstacle: Option<Obstacle>) {
        let mut contents = self.lock();
        let starts = contents.starts_of(host);
        starts.booted += 1;
        starts.obstacle = starts.obstacle.take().or(obstacle.map(|obstacle| obstacle.0));
    }

    pub(crate) fn count_restore(&self, host: &str) {
        self.lock().starts_of(host).restored += 1;
    }

    pub(crate) fn starts(&self) -> Vec<Starts> {
        self.lock().starts.values().cloned().collect()
    }
}

impl<T> Contents<T> {
    fn starts_of(&mut self, host: &str) -> &mut Starts {
        let new = || Starts { host: host.into(), ..Starts::default() };
        self.starts.entry(host.into()).or_insert_with(new)
    }

    fn size_bytes(&self) -> u64 {
        self.entries.values().map(|entry| entry.size_bytes).sum()
    }

    fn put(&mut self, key: Hash, lookup: Lookup<T>, size_bytes: u64, bytes_max: u64) {
        self.entries.retain(|own, entry| {
            *own != key && self.lookups - entry.priority.1 < UNUSED_LOOKUPS_MAX
        });
        while self.size_bytes() + size_bytes > bytes_max {
            let images = self.entries.iter().filter(|(_, entry)| entry.size_bytes > 0);
            let Some((&least, _)) = images.min_by_key(|(_, entry)| entry.priority) else { break };
            self.entries.remove(&least);
        }
        self.entries.insert(key, Entry { lookup, size_bytes, priority: (false, self.lookups) });
    }
}

/// The memory of the machine, or of the container if that is less.
fn memory_bytes() -> u64 {
    // SAFETY: the calls only read settings.
    let machine =
        unsafe { libc::sysconf(libc::_SC_PHYS_PAGES) * libc::sysconf(libc::_SC_PAGESIZE) };
    let membership = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let group = membership.lines().find_map(|line| line.strip_prefix("0::")).unwrap_or("/");
    let files = (std::path::Path::new(group).ancestors())
        .map(|group| format!("/sys/fs/cgroup{}/memory.max", group.display()))
        .chain(["/sys/fs/cgroup/memory/memory.limit_in_bytes".into()]);
    let limits = files.filter_map(|file| fs::read_to_string(file).ok()?.trim().parse().ok());
    limits.fold(machine as u64, u64::min)
}
