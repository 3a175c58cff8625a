//! The hashes of large programs, which the cache keeps between commands. Node.js alone has over 100 MB.

use std::fs;
use std::io;
use std::path::Path;

use crate::fingerprint::{self, Hash};
use crate::store::{cache_directory, create_directory};

/// Reading an entry of the cache would not pay for a smaller file.
const CACHED_BYTES_MIN: u64 = 1 << 20;

/// The SHA-256 of a regular file.
pub(crate) fn of(path: &Path) -> io::Result<Hash> {
    match cache_directory() {
        Ok(cache) => cached_in(&cache.join("hashes"), path),
        Err(_) => fingerprint::of_file(path),
    }
}

/// Each path has one entry: a hash, and a seal that ties it to the file's revision. A cache that fails only costs speed.
fn cached_in(directory: &Path, path: &Path) -> io::Result<Hash> {
    let file = fs::metadata(path)?;
    if file.len() < CACHED_BYTES_MIN || fingerprint::is_young(&file) {
        return fingerprint::of_file(path);
    }
    let name = fingerprint::of_parts([path.as_os_str().as_encoded_bytes()]);
    let entry = directory.join(hex::encode(name));
    let revision = format!("{:?}", fingerprint::revision(&file));
    let seal_of = |hash: &Hash| fingerprint::of_parts([revision.as_bytes(), hash]);
    if let Ok(stored) = fs::read(&entry)
        && let Some((hash, seal)) = stored.split_first_chunk()
        && seal == seal_of(hash)
    {
        return Ok(*hash);
    }
    let hash = fingerprint::of_file(path)?;
    let _ = create_directory(directory)
        .and_then(|()| fs::write(entry, [hash, seal_of(&hash)].concat()));
    Ok(hash)
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::time::UNIX_EPOCH;

    use super::*;

    #[test]
    fn an_entry_counts_only_with_its_seal() {
        let cache = tempfile::tempdir().unwrap();
        // It is large, and older than the test.
        let program = Path::new(env!("CARGO"));
        let expected = fingerprint::of_contents(program).unwrap();
        assert_eq!(cached_in(cache.path(), program).unwrap(), expected);
        let entry = fs::read_dir(cache.path()).unwrap().next().unwrap().unwrap().path();
        let stored = fs::read(&entry).unwrap();
        let modified = || entry.metadata().unwrap().modified().unwrap();
        File::open(&entry).unwrap().set_modified(UNIX_EPOCH).unwrap();
        assert_eq!(cached_in(cache.path(), program).unwrap(), expected);
        assert_eq!(modified(), UNIX_EPOCH, "an intact entry is not written again");
        for damaged in [&[][..], &stored[..40], &[&[0; 32], &stored[32..]].concat()] {
            fs::write(&entry, damaged).unwrap();
            assert_eq!(cached_in(cache.path(), program).unwrap(), expected);
            assert_eq!(fs::read(&entry).unwrap(), stored);
        }
    }
}
