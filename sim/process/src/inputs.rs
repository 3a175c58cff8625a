//! The files of the real machine on which prepared data depends.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::os::unix::ffi::OsStringExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::fingerprint::{self, Hash};
use crate::plan_files;

/// The extent to which a path is examined.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Depth {
    /// Its existence and type, and the size and times of a file.
    Status,
    /// Also the contents of a file, because it was young.
    Contents,
    /// Also the names in a directory.
    Names,
}

/// Paths, each with its state when a program first used it. Clones share them.
#[derive(Clone, Default, Debug)]
pub(crate) struct Inputs(Arc<Mutex<BTreeMap<(PathBuf, Depth), Hash>>>);

impl Inputs {
    fn states(&self) -> MutexGuard<'_, BTreeMap<(PathBuf, Depth), Hash>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Call this before the program reads the path, so that no edit can fall in between unnoticed.
    pub(crate) fn add(&self, path: &Path, is_listed: bool) {
        let is_young = |file: fs::Metadata| file.is_file() && fingerprint::is_young(&file);
        let depth = if is_listed {
            Depth::Names
        } else if fs::metadata(path).is_ok_and(is_young) {
            Depth::Contents
        } else {
            Depth::Status
        };
        self.states().entry((path.into(), depth)).or_insert_with(|| state(path, depth));
    }

    pub(crate) fn paths(&self) -> Vec<PathBuf> {
        self.states().keys().map(|(path, _)| path.clone()).collect()
    }

    /// Drops the paths in a directory.
    pub(crate) fn forget(&self, directory: &Path) {
        self.states().retain(|(path, _), _| !path.starts_with(directory));
    }

    pub(crate) fn are_unchanged(&self) -> bool {
        self.states().iter().all(|((path, depth), known)| state(path, *depth) == *known)
    }

    /// Each record is the state, the depth, the path and a zero byte.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let record = |((path, depth), state): (&(PathBuf, Depth), &Hash)| {
            [state, &[*depth as u8][..], path.as_os_str().as_encoded_bytes(), &[0]].concat()
        };
        self.states().iter().flat_map(record).collect()
    }

    pub(crate) fn decode(mut bytes: &[u8]) -> Option<Self> {
        let inputs = Self::default();
        while !bytes.is_empty() {
            let (state, rest) = bytes.split_first_chunk()?;
            let (depth, rest) = rest.split_first()?;
            let depth = *[Depth::Status, Depth::Contents, Depth::Names].get(usize::from(*depth))?;
            let (path, rest) = rest.split_at(rest.iter().position(|byte| *byte == 0)?);
            inputs.states().insert((OsString::from_vec(path.into()).into(), depth), *state);
            bytes = &rest[1..];
        }
        Some(inputs)
    }
}

fn state(path: &Path, depth: Depth) -> Hash {
    let status = fs::metadata(path).map_err(|error| error.raw_os_error()).map(|real| {
        // A program cannot set the change time, so it also reveals an edit that keeps the other time.
        let times = [real.mtime(), real.mtime_nsec(), real.ctime(), real.ctime_nsec()];
        (real.mode(), real.is_file().then(|| (real.ino(), real.len(), times)))
    });
    let contents = (depth == Depth::Contents).then(|| fingerprint::of_file(path).ok());
    let names = (depth == Depth::Names).then(|| {
        let entries = fs::read_dir(path).into_iter().flatten().flatten();
        let mut names: Vec<_> = entries.map(|entry| entry.file_name()).collect();
        names.retain(|name| {
            let entry = path.join(name);
            !plan_files::is_omitted(&entry, &entry)
        });
        names.sort();
        names
    });
    let link = fs::read_link(path).ok();
    fingerprint::of_parts([format!("{:?}", (status, link, contents, names)).as_bytes()])
}
