//! The cache of prepared data and unpacked container images, which any number of processes share.
//!
//! An entry is a directory that never changes. Its name is a key and the checksum of its manifest,
//! which lists the files that went into it. A process keeps a shared lock on the manifest of each
//! entry that it has used, and eviction spares locked entries.

use std::collections::BTreeMap;
use std::env;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Read as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
use std::path::{self, Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

use holdover_engine::world::Pulse;

use crate::fingerprint::{self, Hash};
use crate::inputs::Inputs;

const MANIFEST: &str = "manifest";

const LIMIT_VARIABLE: &str = "HOLDOVER_CACHE_MB";
const LIMIT_MB: u64 = 2048;

/// Prepared data that stays in the cache until this process ends.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) directory: PathBuf,
    /// The hash of the names and contents of its files.
    pub(crate) contents: Hash,
    pub(crate) inputs: Inputs,
    manifest: Arc<File>,
}

/// An entry or the reason why there is none, for as long as the inputs are unchanged.
type Outcome = (Result<Entry, String>, Inputs);

/// It includes failures, which each run of a sweep would otherwise repeat.
fn outcomes() -> MutexGuard<'static, BTreeMap<Hash, Vec<Outcome>>> {
    static OUTCOMES: Mutex<BTreeMap<Hash, Vec<Outcome>>> = Mutex::new(BTreeMap::new());
    OUTCOMES.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn cache_directory() -> Result<PathBuf, String> {
    let variable = |name| path::absolute(env::var_os(name)?).ok();
    let caches = || variable("XDG_CACHE_HOME").or_else(|| Some(env::home_dir()?.join(".cache")));
    variable("HOLDOVER_CACHE")
        .or_else(|| Some(caches()?.join("holdover")))
        .ok_or_else(|| "there is no home directory for prepared data; set HOLDOVER_CACHE".into())
}

/// Returns the entry of `key` whose inputs are unchanged. If there is none, `build` fills the
/// directory that it gets first. The second one is for temporary files.
pub(crate) fn obtain(
    key: &Hash,
    build: impl FnOnce(&Path, &Path, &Inputs) -> io::Result<Result<(), String>>,
) -> Result<Entry, String> {
    if let Some(known) = recall(key) {
        return known;
    }
    let cache = cache_directory()?;
    let store =
        Store { root: cache.join("prepared"), limit_bytes: limit_bytes(LIMIT_VARIABLE, LIMIT_MB)? };
    Pulse::unwatched(|| store.obtain(key, build)).map_err(|error| {
        format!(
            "cannot write to the cache `{}`: {error}; set HOLDOVER_CACHE to another directory",
            cache.display()
        )
    })?
}

fn recall(key: &Hash) -> Option<Result<Entry, String>> {
    let known = outcomes().get(key)?.clone();
    let holds = |(result, inputs): &Outcome| {
        result.as_ref().map_or(true, Entry::exists) && inputs.are_unchanged()
    };
    known.into_iter().rfind(holds).map(|(result, _)| result)
}

fn remember(key: &Hash, outcome: Outcome) -> Result<Entry, String> {
    outcomes().entry(*key).or_default().push(outcome.clone());
    outcome.0
}

/// Reads a variable that counts megabytes.
pub(crate) fn limit_bytes(variable: &str, default_mb: u64) -> Result<u64, String> {
    let Some(text) = env::var_os(variable) else { return Ok(default_mb << 20) };
    let megabytes = text.to_str().and_then(|text| text.parse::<u64>().ok());
    megabytes
        .map(|megabytes| megabytes.saturating_mul(1 << 20))
        .ok_or_else(|| format!("{variable} must be a whole number of megabytes"))
}

impl Entry {
    fn open(key: &Hash, directory: PathBuf) -> Option<(Self, Inputs)> {
        let (mut file, mut bytes) = (File::open(directory.join(MANIFEST)).ok()?, Vec::new());
        file.lock_shared().and_then(|()| file.read_to_end(&mut bytes)).ok()?;
        let (contents, inputs) = bytes.split_first_chunk()?;
        let inputs = Inputs::decode(inputs)?;
        let entry = Self {
            directory,
            contents: *contents,
            inputs: inputs.clone(),
            manifest: Arc::new(file),
        };
        let is_whole = entry.directory.ends_with(name(key, &bytes)) && entry.exists();
        is_whole.then_some((entry, inputs))
    }

    /// Whether it was neither evicted before it was locked, nor deleted by the user.
    fn exists(&self) -> bool {
        let (own, named) = (self.manifest.metadata(), self.directory.join(MANIFEST).metadata());
        own.is_ok_and(|own| named.is_ok_and(|named| own.ino() == named.ino()))
    }
}

fn prefix(key: &Hash) -> String {
    hex::encode(&key[..12])
}

fn name(key: &Hash, manifest: &[u8]) -> String {
    format!("{}-{}", prefix(key), hex::encode(&fingerprint::of_parts([manifest])[..12]))
}

struct Store {
    root: PathBuf,
    limit_bytes: u64,
}

impl Store {
    fn obtain(
        &self,
        key: &Hash,
        build: impl FnOnce(&Path, &Path, &Inputs) -> io::Result<Result<(), String>>,
    ) -> io::Result<Result<Entry, String>> {
        if let Some(found) = self.find(key) {
            return Ok(remember(key, found));
        }
        create_directory(&self.root)?;
        // A few slots let unrelated data be prepared at once, without a lock file for each key.
        let slot = format!("slot{}", key[0] % 16);
        let _building = self.lock(&slot)?;
        if let Some(known) = recall(key).or_else(|| Some(remember(key, self.find(key)?))) {
            return Ok(known);
        }
        // An interrupted process may have left it behind.
        let work = self.root.join(slot);
        if work.exists() {
            fs::remove_dir_all(&work)?;
        }
        let (output, inputs) = (work.join("output"), Inputs::default());
        create_directory(&output)?;
        let result = build(&output, &work, &inputs)?;
        // The key covers whatever came from the cache itself.
        inputs.forget(&fs::canonicalize(&self.root)?);
        let result = match result {
            Ok(()) => Ok(self.publish(key, &output, &inputs)?),
            Err(reason) => Err(reason),
        };
        fs::remove_dir_all(work)?;
        Ok(remember(key, (result, inputs)))
    }

    fn lock(&self, name: &str) -> io::Result<File> {
        let file = File::create(self.root.join(name).with_extension("lock"))?;
        file.lock().map(|()| file)
    }

    /// The directories of the entries whose names start with `prefix`.
    fn entries(&self, prefix: &str) -> Vec<PathBuf> {
        let names = fs::read_dir(&self.root).into_iter().flatten().flatten();
        let names = names.filter_map(|entry| entry.file_name().into_string().ok());
        let is_entry = |name: &String| name.starts_with(prefix) && name.contains('-');
        names.filter(is_entry).map(|name| self.root.join(name)).collect()
    }

    fn find(&self, key: &Hash) -> Option<Outcome> {
        let entries = self.entries(&prefix(key)).into_iter();
        let mut entries = entries.filter_map(|directory| Entry::open(key, directory));
        let (entry, inputs) = entries.find(|(_, inputs)| inputs.are_unchanged())?;
        // This orders evictions. The cache may be read-only.
        let _ = entry.manifest.set_modified(SystemTime::now());
        Some((Ok(entry), inputs))
    }

    fn publish(&self, key: &Hash, output: &Path, inputs: &Inputs) -> io::Result<Entry> {
        let manifest = [&hash_tree(output)?[..], &inputs.encode()].concat();
        fs::write(output.join(MANIFEST), &manifest)?;
        // A crash of the real machine must not leave an entry with empty files.
        nix::unistd::syncfs(File::open(output)?)?;
        let (directory, _changing) = (self.root.join(name(key, &manifest)), self.lock("entries")?);
        let open = || Entry::open(key, directory.clone());
        if open().is_none() {
            // The remains of an interrupted eviction.
            let _ = fs::remove_dir_all(&directory);
            fs::rename(output, &directory)?;
        }
        let (entry, _) = open().ok_or_else(|| io::Error::other("a new entry has vanished"))?;
        self.evict();
        Ok(entry)
    }

    /// Removes the least recently used entries that exceed the limit, unless they are in use.
    fn evict(&self) {
        let used_at =
            |entry: &Path| entry.join(MANIFEST).metadata().and_then(|file| file.modified());
        let mut entries = self.entries("");
        entries.sort_by_cached_key(|entry| used_at(entry).ok());
        let mut total_bytes = 0;
        for entry in entries.iter().rev() {
            total_bytes += size_bytes(entry);
            let manifest = File::open(entry.join(MANIFEST));
            let is_surplus = match &manifest {
                Ok(file) => {
                    total_bytes > self.limit_bytes
                        && file.try_lock().is_ok()
                        && fs::remove_file(entry.join(MANIFEST)).is_ok()
                }
                Err(error) => error.kind() == io::ErrorKind::NotFound,
            };
            if is_surplus {
                let _ = fs::remove_dir_all(entry);
            }
        }
    }
}

pub(crate) fn create_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

fn size_bytes(path: &Path) -> u64 {
    match fs::symlink_metadata(path) {
        Ok(real) if real.is_dir() => {
            let children = fs::read_dir(path).into_iter().flatten().flatten();
            real.len() + children.map(|child| size_bytes(&child.path())).sum::<u64>()
        }
        real => real.map_or(0, |real| real.len()),
    }
}

fn hash_tree(path: &Path) -> io::Result<Hash> {
    let kind = fs::symlink_metadata(path)?.file_type();
    if kind.is_symlink() {
        return Ok(fingerprint::of_parts([fs::read_link(path)?.as_os_str().as_encoded_bytes()]));
    }
    if !kind.is_dir() {
        return fingerprint::of_contents(path);
    }
    let mut children = BTreeMap::new();
    for child in fs::read_dir(path)? {
        let child = child?;
        children.insert(child.file_name(), hash_tree(&child.path())?);
    }
    let parts = children.iter().flat_map(|(name, hash)| [name.as_encoded_bytes(), hash]);
    Ok(fingerprint::of_parts(parts))
}
