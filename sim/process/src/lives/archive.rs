//! The lives of a sweep's preparation, in the cache, for the next sweep of an unchanged system.
//!
//! Each sweep makes its first run for real. A system counts as unchanged if that run has the same digest and has read no
//! new file, and if holdover, the programs' commands and variables, every file that any run has read, and everything in the
//! project's directories are the same. The last covers what programs only look for or list. Outside the project, such a
//! change goes unnoticed if it affects no first run.
//!
//! Lives hold the programs' traffic and output, and so their secrets. A file is therefore encrypted, with a key that
//! only a run of the same system yields. A keyed hash of the contents detects damage, and selects the cipher's stream.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rand_chacha::ChaCha20Rng;
use rand_core::{Rng as _, SeedableRng as _};
use serde::{Deserialize, Serialize};

use super::step::Steps;
use crate::fingerprint::{self, Hash};
use crate::inputs::Inputs;
use crate::plan_files;
use crate::sources::Sources;
use crate::store::{cache_directory, create_directory};

/// The size of all files. The newest stays in any case.
const BYTES_MAX: u64 = 512 << 20;

/// A project with more files and directories has no archive, because each sweep would have to examine them all.
const PROJECT_ENTRIES_MAX: usize = 50_000;

/// Programs use these directories only by reading files, if at all.
const UNWATCHED: [&str; 5] =
    [".git", ".pytest_cache", "__pycache__", "node_modules", "site-packages"];

/// Each life with its boot.
type Lives = Vec<(Hash, Steps)>;

pub(super) struct Archive {
    name: String,
    key: Hash,
    /// The files on which the loaded lives depend.
    inputs: Inputs,
}

#[derive(Serialize, Deserialize)]
struct Contents {
    #[serde(with = "serde_bytes")]
    inputs: Vec<u8>,
    lives: Lives,
}

fn directory() -> io::Result<PathBuf> {
    Ok(cache_directory().map_err(io::Error::other)?.join("runs"))
}

impl Archive {
    pub(super) fn new(digest: &Hash, boots: &BTreeSet<Hash>) -> Self {
        // Another build may simulate differently, or encode lives differently.
        let build = fs::metadata("/proc/self/exe").ok();
        let build = build.map(|file| (file.ino(), file.len(), file.ctime(), file.ctime_nsec()));
        let build = format!("{build:?}");
        let derive = |purpose: &[u8]| {
            let parts = [purpose, build.as_bytes(), digest];
            fingerprint::of_parts(parts.into_iter().chain(boots.iter().map(Hash::as_slice)))
        };
        let name = hex::encode(&derive(b"name")[..16]);
        Self { name, key: derive(b"key"), inputs: Inputs::default() }
    }

    fn tag(&self, plain: &[u8]) -> Hash {
        fingerprint::of_parts([b"tag", &self.key[..], plain])
    }

    /// Encrypts or decrypts.
    fn apply_stream(&self, tag: &Hash, bytes: &mut [u8]) {
        let mut stream =
            ChaCha20Rng::from_seed(fingerprint::of_parts([b"stream", &self.key[..], tag]));
        let mut block = [0; 4096];
        for chunk in bytes.chunks_mut(block.len()) {
            stream.fill_bytes(&mut block);
            for (byte, mask) in chunk.iter_mut().zip(&block) {
                *byte ^= mask;
            }
        }
    }

    /// Returns `None` if the file is missing, damaged or outdated.
    pub(super) fn load(&mut self, sources: &Sources) -> Option<Lives> {
        let path = directory().ok()?.join(&self.name);
        let mut bytes = fs::read(&path).ok()?;
        let (tag, plain) = bytes.split_first_chunk_mut()?;
        self.apply_stream(tag, plain);
        if self.tag(plain) != *tag {
            return None;
        }
        let Contents { inputs, lives } = postcard::from_bytes(plain).ok()?;
        let inputs = Inputs::decode(&inputs)?;
        let paths = BTreeSet::from_iter(inputs.paths());
        if !sources.paths().iter().all(|path| paths.contains(path)) || !inputs.are_unchanged() {
            return None;
        }
        self.inputs = inputs;
        // This orders evictions. The cache may be read-only.
        let _ = File::open(path).and_then(|file| file.set_modified(SystemTime::now()));
        Some(lives)
    }

    /// Notes the present state of the project. Returns `None` if it is too large.
    pub(super) fn watch(&self, project_paths: &BTreeSet<PathBuf>) -> Option<()> {
        let own = directory().ok()?;
        // The cache may be in the project, whose listing it would change later.
        create_directory(&own).ok()?;
        let cache = own.parent()?.canonicalize().ok()?;
        let mut pending: Vec<_> = project_paths.iter().cloned().collect();
        let mut watched = BTreeMap::new();
        while let Some(path) = pending.pop() {
            let is_directory = fs::symlink_metadata(&path).is_ok_and(|status| status.is_dir());
            // Build tools mark their output with this file.
            let is_listed = is_directory
                && path != cache
                && UNWATCHED.iter().all(|name| !path.ends_with(name))
                && !path.join("CACHEDIR.TAG").exists();
            if is_listed && !watched.contains_key(&path) {
                let entries =
                    fs::read_dir(&path).into_iter().flatten().flatten().map(|entry| entry.path());
                pending.extend(entries.filter(|entry| !plan_files::is_omitted(entry, entry)));
            }
            watched.insert(path, is_listed);
            if watched.len() + pending.len() > PROJECT_ENTRIES_MAX {
                return None;
            }
        }
        for (path, is_listed) in watched {
            self.inputs.add(&path, is_listed);
        }
        Some(())
    }

    pub(super) fn remove(self) {
        let _ = directory().and_then(|directory| fs::remove_file(directory.join(self.name)));
    }

    pub(super) fn save(&self, lives: Lives, sources: &Sources) -> io::Result<()> {
        for path in sources.paths() {
            self.inputs.add(&path, false);
        }
        // This comes second, so that no edit can fall in between unnoticed.
        if !sources.changed().is_empty() || !self.inputs.are_unchanged() {
            return Ok(());
        }
        let contents = Contents { inputs: self.inputs.encode(), lives };
        let mut bytes = postcard::to_stdvec(&contents).map_err(io::Error::other)?;
        let tag = self.tag(&bytes);
        self.apply_stream(&tag, &mut bytes);

        let directory = directory()?;
        create_directory(&directory)?;
        let draft = directory.join(format!("{}.{}", self.name, hex::encode(&tag[..8])));
        fs::write(&draft, [&tag[..], &bytes].concat())?;
        fs::rename(draft, directory.join(&self.name))?;
        evict(&directory)
    }
}

/// Removes the least recently used files that exceed the limit.
fn evict(directory: &Path) -> io::Result<()> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let status = entry.metadata()?;
        files.push((status.modified()?, status.len(), entry.path()));
    }
    files.sort_unstable();
    let mut total_bytes = files.pop().map_or(0, |(_, size_bytes, _)| size_bytes);
    for (_, size_bytes, path) in files.into_iter().rev() {
        total_bytes += size_bytes;
        if total_bytes > BYTES_MAX {
            fs::remove_file(path)?;
        }
    }
    Ok(())
}
