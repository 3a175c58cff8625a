//! Hashes of files, computed once per process.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

use sha2::{Digest as _, Sha256};

pub(crate) type Hash = [u8; 32];

/// Device, inode, size and change time.
type Revision = (u64, u64, u64, i64, i64);

/// Two edits within this time can share a change time.
const SETTLED_AFTER_S: u64 = 2;

static HASHES: Mutex<BTreeMap<Revision, Hash>> = Mutex::new(BTreeMap::new());

/// The SHA-256 of a regular file.
pub(crate) fn of_file(path: &Path) -> io::Result<Hash> {
    let file = regular(path)?;
    let revision = revision(&file);
    let mut cache = HASHES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(hash) = cache.get(&revision) {
        return Ok(*hash);
    }
    let is_settled = !is_young(&file);
    let hash = of_contents(path)?;
    if is_settled {
        cache.insert(revision, hash);
    }
    Ok(hash)
}

pub(crate) fn revision(file: &fs::Metadata) -> Revision {
    (file.dev(), file.ino(), file.len(), file.ctime(), file.ctime_nsec())
}

/// Whether another edit might leave a file's change time as it is.
pub(crate) fn is_young(file: &fs::Metadata) -> bool {
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    file.ctime().abs_diff(now_s as i64) <= SETTLED_AFTER_S
}

/// Like [`of_file`], but it always reads the file.
pub(crate) fn of_contents(path: &Path) -> io::Result<Hash> {
    let file = regular(path)?;
    // Files in `/proc` have a length of zero, and reading some of them never ends.
    let mut reader = BufReader::new(File::open(path)?.take(file.len()));
    let mut hasher = Sha256::new();
    while let length @ 1.. = reader.fill_buf()?.len() {
        hasher.update(reader.buffer());
        reader.consume(length);
    }
    Ok(hasher.finalize().into())
}

fn regular(path: &Path) -> io::Result<fs::Metadata> {
    Some(fs::metadata(path)?)
        .filter(fs::Metadata::is_file)
        .ok_or_else(|| io::Error::other("not a regular file"))
}

/// The SHA-256 of a list, with the boundaries between its parts.
pub(crate) fn of_parts<'a>(parts: impl IntoIterator<Item = &'a [u8]>) -> Hash {
    let add = |hasher: Sha256, part: &[u8]| {
        hasher.chain_update(part.len().to_le_bytes()).chain_update(part)
    };
    parts.into_iter().fold(Sha256::new(), add).finalize().into()
}
