//! The files of the bytecode cache.
//!
//! Each starts with a checksum, so one that is incomplete or still being written counts as missing.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::fingerprint::{self, Hash};
use crate::store::cache_directory;

const DISK_BYTES_MAX: u64 = 256 << 20;
const MEMORY_BYTES_MAX: usize = 64 << 20;

/// The limit is enforced at a process's first write, and then whenever it has written this much.
const PRUNE_EVERY_BYTES: usize = 16 << 20;

struct State {
    bytes_until_pruning: usize,
    /// The entries that could not be written, and their total size.
    unsaved: BTreeMap<Hash, Vec<u8>>,
    unsaved_bytes: usize,
}

fn state() -> MutexGuard<'static, State> {
    static STATE: Mutex<State> =
        Mutex::new(State { bytes_until_pruning: 0, unsaved: BTreeMap::new(), unsaved_bytes: 0 });
    STATE.lock().unwrap_or_else(PoisonError::into_inner)
}

fn directory() -> io::Result<PathBuf> {
    Ok(cache_directory().map_err(io::Error::other)?.join("bytecode"))
}

fn checksum(key: &Hash, bytecode: &[u8]) -> Hash {
    fingerprint::of_parts([key, bytecode])
}

pub(super) fn load(key: &Hash) -> Option<Vec<u8>> {
    let read = || {
        let file = fs::read(directory().ok()?.join(hex::encode(key))).ok()?;
        let (expected, bytecode) = file.split_first_chunk()?;
        (checksum(key, bytecode) == *expected).then(|| bytecode.to_vec())
    };
    read().or_else(|| state().unsaved.get(key).cloned())
}

pub(super) fn save(key: &Hash, bytecode: &[u8]) {
    let mut state = state();
    let written = directory().and_then(|directory| {
        if state.bytes_until_pruning <= bytecode.len() {
            state.bytes_until_pruning = PRUNE_EVERY_BYTES;
            let _ = prune(&directory);
        } else {
            state.bytes_until_pruning -= bytecode.len();
        }
        DirBuilder::new().recursive(true).mode(0o700).create(&directory)?;
        fs::write(directory.join(hex::encode(key)), [&checksum(key, bytecode), bytecode].concat())
    });
    if written.is_err() && state.unsaved_bytes + bytecode.len() <= MEMORY_BYTES_MAX {
        state.unsaved_bytes += bytecode.len();
        state.unsaved.insert(*key, bytecode.into());
    }
}

/// Removes the oldest entries, to leave room for the writes until the next call.
fn prune(directory: &Path) -> io::Result<()> {
    let entries = fs::read_dir(directory)?.flatten().filter_map(|entry| {
        hex::decode_to_slice(entry.file_name().as_encoded_bytes(), &mut Hash::default()).ok()?;
        let file = entry.metadata().ok()?;
        Some((file.modified().ok()?, file.len(), entry.path()))
    });
    let mut entries: Vec<_> = entries.collect();
    entries.sort();
    let mut total_bytes = PRUNE_EVERY_BYTES as u64;
    for (_, length, path) in entries.into_iter().rev() {
        total_bytes += length;
        if total_bytes > DISK_BYTES_MAX {
            // Another process may have removed it.
            let _ = fs::remove_file(path);
        }
    }
    Ok(())
}
