//! The files that a sweep's programs have read, and whether they have changed since.
//!
//! Boot images and sandboxes keep old contents, so after an edit a sweep tests a mixture of versions.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

use crate::fingerprint::{self, Hash};

/// Inode, size and modification time.
type Revision = (u64, u64, Option<SystemTime>);

/// A file up to this size is hashed, so that saving it without a change does not count.
const HASHED_BYTES_MAX: u64 = 256 << 10;

/// Installing any package may rewrite files here, such as `/etc/ld.so.cache`.
const SYSTEM_DIRECTORIES: [&str; 5] = ["/etc", "/lib", "/usr/lib", "/usr/share", "/var/cache"];

/// Running the tests natively during a sweep rewrites these.
const CACHE_DIRECTORIES: [&str; 2] = ["__pycache__", ".pytest_cache"];

/// Real files, each as it was when a program first used it. Clones share them.
#[doc(hidden)]
#[derive(Clone, Default, Debug)]
pub struct Sources(Arc<Mutex<BTreeMap<OsString, State>>>);

#[derive(Clone, Copy, Debug)]
enum State {
    Ignored,
    Unchanged(Revision, Option<Hash>),
    Changed,
}

impl Sources {
    fn states(&self) -> MutexGuard<'_, BTreeMap<OsString, State>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn add(&self, path: &Path) {
        if !self.states().contains_key(path.as_os_str()) {
            let state = State::of(path);
            self.states().entry(path.into()).or_insert(state);
        }
    }

    /// The files that differ now, or that did at an earlier call.
    pub fn changed(&self) -> Vec<PathBuf> {
        // Other runs must not wait for the file system.
        let (known, mut changed) = (self.states().clone(), Vec::new());
        for (path, state) in known {
            if state.differs_from(path.as_ref()) {
                changed.push(PathBuf::from(&path));
                self.states().insert(path, State::Changed);
            }
        }
        changed
    }
}

impl State {
    fn of(path: &Path) -> Self {
        let is_foreign = SYSTEM_DIRECTORIES.iter().any(|directory| path.starts_with(directory))
            || path.iter().any(|part| CACHE_DIRECTORIES.iter().any(|cache| part == *cache));
        match fs::metadata(path) {
            Ok(file) if file.is_file() && !is_foreign => {
                let hash = (file.len() <= HASHED_BYTES_MAX).then(|| fingerprint::of_contents(path));
                Self::Unchanged(revision(&file), hash.and_then(Result::ok))
            }
            _ => Self::Ignored,
        }
    }

    fn differs_from(self, path: &Path) -> bool {
        match self {
            Self::Ignored => false,
            Self::Changed => true,
            Self::Unchanged(known, hash) => {
                fs::metadata(path).ok().as_ref().map(revision) != Some(known)
                    && (hash.is_none() || fingerprint::of_contents(path).ok() != hash)
            }
        }
    }
}

/// The change time would also count a new hard link, as uv and pnpm make for another project.
fn revision(file: &fs::Metadata) -> Revision {
    (file.ino(), file.len(), file.modified().ok())
}
