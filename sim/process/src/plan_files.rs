//! The saved plans that directory listings omit.
//!
//! Saving a failure would otherwise change the run that it replays, and discard prepared data. A listing
//! omits each plan, and each directory that has plans and no other visible file. A directory that is still
//! empty is omitted only if this process is going to save plans there, so a project's own stays visible.
//! The files of outcomes count as plans.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{self, Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The levels of directories that are searched below a listed one, as for `--save out/nightly/plans`.
const DEPTH_MAX: usize = 4;

/// The size limit of a plan.
const PLAN_BYTES_MAX: u64 = 4 << 20;

/// The name under which a plan is written, before it gets its own.
const PARTIAL_PREFIX: &[u8] = b".partial-";

/// Inode, size, and the modification and change times. Each sandbox has another device number.
type Revision = (u64, u64, [i64; 4]);

static RESERVED: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

/// Whether each TOML file that has been read is a plan. Programs list their directory many times in each run.
static IS_PLAN: Mutex<BTreeMap<Revision, bool>> = Mutex::new(BTreeMap::new());

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Declares that this process may save plans in `directory`, which need not exist yet.
#[doc(hidden)]
pub fn reserve_for_plans(directory: &Path) {
    let Ok(directory) = path::absolute(Path::new(".").join(directory)) else { return };
    let resolved = directory.ancestors().find_map(|existing| {
        Some(existing.canonicalize().ok()?.join(directory.strip_prefix(existing).ok()?))
    });
    lock(&RESERVED).extend(resolved);
}

/// Whether a regular file with this name can be omitted.
pub(crate) fn may_be_plan(name: &OsStr) -> bool {
    name.as_encoded_bytes().starts_with(PARTIAL_PREFIX) || is_toml(name.as_ref())
}

/// Whether listings omit the entry at `path`. `real` is its path outside the sandbox.
pub(crate) fn is_omitted(path: &Path, real: &Path) -> bool {
    let name = path.file_name().unwrap_or_default();
    if name.as_encoded_bytes().starts_with(PARTIAL_PREFIX) {
        return real.parent().is_some_and(|directory| lock(&RESERVED).contains(directory));
    }
    has_only_plans(path, real, DEPTH_MAX)
}

/// A program's own file must never be omitted, so each one is examined.
fn has_only_plans(path: &Path, real: &Path, depth: usize) -> bool {
    if is_toml(path) && is_plan(path) {
        return true;
    }
    let Some(depth) = depth.checked_sub(1) else { return false };
    let Ok(entries) = fs::read_dir(path) else { return false };
    let mut has_plans = false;
    for name in entries.flatten().map(|entry| entry.file_name()) {
        if name.as_encoded_bytes().starts_with(b".") {
            continue;
        }
        if !has_only_plans(&path.join(&name), &real.join(&name), depth) {
            return false;
        }
        has_plans = true;
    }
    has_plans || lock(&RESERVED).iter().any(|reserved| reserved.starts_with(real))
}

fn is_toml(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml"))
}

fn is_plan(path: &Path) -> bool {
    let Some(file) = fs::metadata(path).ok().filter(fs::Metadata::is_file) else { return false };
    let times = [file.mtime(), file.mtime_nsec(), file.ctime(), file.ctime_nsec()];
    let revision = (file.ino(), file.len(), times);
    if let Some(known) = lock(&IS_PLAN).get(&revision) {
        return *known;
    }
    let mut bytes = Vec::new();
    if File::open(path).and_then(|file| file.take(PLAN_BYTES_MAX).read_to_end(&mut bytes)).is_err()
    {
        return false;
    }
    let text = String::from_utf8_lossy(&bytes);
    let has = |start: &str| text.lines().any(|line| line.starts_with(start));
    // A handwritten plan needs no `format`.
    let is_plan = has("system = ") && has("[plan]") && (has("format = ") || has("faults = "))
        || has("outcomes-format = ");
    lock(&IS_PLAN).insert(revision, is_plan);
    is_plan
}
