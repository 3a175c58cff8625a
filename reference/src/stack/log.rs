//! An append-only, checksummed log that survives crashes.
//!
//! Each entry's header holds its length, its CRC-32, and a CRC-32 of those two. Both checksums
//! chain from the previous header, so a missing entry is detected like a modified one. Without the
//! header checksum, a corrupt length would look like a torn write.
//!
//! A last entry that is truncated or has a zero-filled sector is a torn write. It was never synced
//! or acknowledged, so it is dropped. An entry whose header is in such a sector has no known length,
//! and is taken to be the last. Any other mismatch means that acknowledged data is lost, and the log
//! refuses to open.

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use crc32fast::Hasher;

use holdover_engine::fs::{File, OpenOptions, sync_dir};

#[derive(Debug, thiserror::Error)]
pub(super) enum LogError {
    /// The disk failed. The log's contents are unknown until it is reopened.
    #[error("{}: cannot {doing}: {error}", file.display())]
    Disk { file: PathBuf, doing: &'static str, error: io::Error },
    /// The contents differ from what was written.
    #[error("{}: damaged at byte {offset}: expected {expected}, found {found}", file.display())]
    Damaged { file: PathBuf, offset: usize, expected: String, found: String },
}

pub(super) struct Log {
    path: PathBuf,
    file: File,
    /// The checksum of the last header, which depends on all earlier entries.
    chain: u32,
}

#[derive(Default)]
struct Recovered {
    entries: Vec<Entry>,
    /// The length of the intact prefix. The rest is a torn write.
    length: usize,
    chain: u32,
}

pub(super) struct Entry {
    pub(super) offset: usize,
    pub(super) bytes: Vec<u8>,
}

const HEADER: usize = 12;

/// The unit in which a power loss keeps or drops unsynced data.
const SECTOR: usize = 512;

impl Log {
    /// Opens or creates a log and returns its entries. They are durable on return, even if the previous process stopped
    /// before its sync.
    pub(super) fn open(path: &Path) -> Result<(Self, Vec<Entry>), LogError> {
        let failed = |doing| move |error| LogError::Disk { file: path.to_owned(), doing, error };
        let mut file = OpenOptions::new()
            .read(true)
            .append(true)
            .create(true)
            .open(path)
            .map_err(failed("open it"))?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).map_err(failed("read it"))?;
        let recovered = recover(&bytes).map_err(|damage| damage.of(path))?;
        if recovered.length < bytes.len() {
            tracing::warn!(
                file = %path.display(),
                offset = recovered.length,
                bytes = bytes.len() - recovered.length,
                "an entry was cut short and is dropped",
            );
            file.set_len(recovered.length as u64).map_err(failed("truncate it"))?;
        }
        file.sync_all().map_err(failed("sync it"))?;
        let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
        sync_dir(parent.unwrap_or(Path::new("."))).map_err(failed("sync its directory"))?;
        let log = Self { path: path.to_owned(), file, chain: recovered.chain };
        Ok((log, recovered.entries))
    }

    /// Writes an entry. It is durable after the next [`sync`](Self::sync).
    pub(super) fn write(&mut self, entry: &[u8]) -> Result<(), LogError> {
        let length = u32::try_from(entry.len()).map_err(io::Error::other);
        let length = length.map_err(|error| self.failed("write to it", error))?;
        let header = header(self.chain, length, checksum(self.chain, entry));
        self.file
            .write_all(&[&header, entry].concat())
            .map_err(|error| self.failed("write to it", error))?;
        self.chain = checksum(self.chain, &header[..8]);
        Ok(())
    }

    pub(super) fn sync(&mut self) -> Result<(), LogError> {
        self.file.sync_all().map_err(|error| self.failed("sync it", error))
    }

    /// The error for an entry that has valid checksums but cannot be decoded.
    pub(super) fn undecodable(
        path: &Path,
        offset: usize,
        expected: &str,
        found: String,
    ) -> LogError {
        Damage { offset, expected: expected.into(), found }.of(path)
    }

    fn failed(&self, doing: &'static str, error: io::Error) -> LogError {
        LogError::Disk { file: self.path.clone(), doing, error }
    }
}

struct Damage {
    offset: usize,
    expected: String,
    found: String,
}

impl Damage {
    fn of(self, path: &Path) -> LogError {
        let Self { offset, expected, found } = self;
        LogError::Damaged { file: path.to_owned(), offset, expected, found }
    }

    fn checksum(offset: usize, what: &str, expected: u32, found: u32) -> Self {
        Self {
            offset,
            expected: format!("{what} with checksum {expected:08x}"),
            found: format!("one with {found:08x}"),
        }
    }
}

fn checksum(chain: u32, bytes: &[u8]) -> u32 {
    let mut hasher = Hasher::new_with_initial(chain);
    hasher.update(bytes);
    hasher.finalize()
}

fn header(chain: u32, length: u32, body: u32) -> [u8; HEADER] {
    let mut header = [0; HEADER];
    header[..4].copy_from_slice(&length.to_le_bytes());
    header[4..8].copy_from_slice(&body.to_le_bytes());
    let check = checksum(chain, &header[..8]);
    header[8..].copy_from_slice(&check.to_le_bytes());
    header
}

/// Whether a sector that overlaps `length` bytes at `offset` has only zeros from that offset on.
fn lacks_a_sector(bytes: &[u8], offset: usize, length: usize) -> bool {
    (offset / SECTOR..(offset + length).div_ceil(SECTOR)).any(|sector| {
        let written = offset.max(sector * SECTOR)..bytes.len().min((sector + 1) * SECTOR);
        bytes[written].iter().all(|byte| *byte == 0)
    })
}

fn recover(bytes: &[u8]) -> Result<Recovered, Damage> {
    let mut recovered = Recovered::default();
    loop {
        let offset = recovered.length;
        let rest = &bytes[offset..];
        let Some((header, rest)) = rest.split_first_chunk::<HEADER>() else { break };
        let [length, body, check] = [0, 4, 8].map(|at| {
            u32::from_le_bytes(header[at..at + 4].try_into().expect("the range has four bytes"))
        });
        let found = checksum(recovered.chain, &header[..8]);
        if check != found {
            if lacks_a_sector(bytes, offset, HEADER) {
                break;
            }
            return Err(Damage::checksum(offset, "a header", check, found));
        }
        let Some(entry) = rest.get(..length as usize) else { break };
        let found = checksum(recovered.chain, entry);
        if body != found {
            if entry.len() == rest.len() && lacks_a_sector(bytes, offset, HEADER + entry.len()) {
                break;
            }
            return Err(Damage::checksum(offset + HEADER, "an entry", body, found));
        }
        recovered.entries.push(Entry { offset, bytes: entry.to_vec() });
        recovered.length += HEADER + entry.len();
        recovered.chain = check;
    }
    Ok(recovered)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const ENTRIES: [&[u8]; 4] = [b"granted 1", b"", b"\0\0\0\0\0\0", b"granted 2"];

    struct TempLog(tempfile::TempDir);

    impl TempLog {
        fn new() -> Self {
            Self(tempfile::tempdir().unwrap())
        }

        fn path(&self) -> PathBuf {
            self.0.path().join("a.log")
        }

        fn open(&self) -> Result<Vec<Vec<u8>>, LogError> {
            let (_, entries) = Log::open(&self.path())?;
            Ok(entries.into_iter().map(|entry| entry.bytes).collect())
        }

        fn append(&self, entry: &[u8]) {
            let (mut log, _) = Log::open(&self.path()).unwrap();
            log.write(entry).unwrap();
            log.sync().unwrap();
        }

        /// Appends all `ENTRIES`. Returns the log's bytes and the end offset of each entry.
        fn filled(&self) -> (Vec<u8>, Vec<usize>) {
            let mut ends = Vec::new();
            for entry in ENTRIES {
                self.append(entry);
                ends.push(usize::try_from(fs::metadata(self.path()).unwrap().len()).unwrap());
            }
            (fs::read(self.path()).unwrap(), ends)
        }
    }

    #[test]
    fn entries_round_trip_on_a_real_disk() {
        let temp = TempLog::new();
        assert!(temp.open().unwrap().is_empty());
        temp.filled();
        assert_eq!(temp.open().unwrap(), ENTRIES);
    }

    #[test]
    fn a_truncated_log_continues_after_its_last_whole_entry() {
        let temp = TempLog::new();
        let (bytes, ends) = temp.filled();
        for length in 0..=bytes.len() {
            fs::write(temp.path(), &bytes[..length]).unwrap();
            let whole = ends.iter().filter(|end| **end <= length).count();
            assert_eq!(temp.open().unwrap(), ENTRIES[..whole], "cut at {length}");
            temp.append(b"afterwards");
            let expected = [&ENTRIES[..whole], &[b"afterwards"]].concat();
            assert_eq!(temp.open().unwrap(), expected, "cut at {length}");
        }
    }

    #[test]
    fn trailing_zeros_are_truncated() {
        let temp = TempLog::new();
        let (bytes, _) = temp.filled();
        for zeros in [1, HEADER, 5_000] {
            fs::write(temp.path(), [&bytes[..], &vec![0; zeros]].concat()).unwrap();
            assert_eq!(temp.open().unwrap(), ENTRIES);
            assert_eq!(fs::metadata(temp.path()).unwrap().len(), bytes.len() as u64);
        }
    }

    #[test]
    fn a_zeroed_sector_is_a_torn_write_only_in_the_last_entry() {
        let temp = TempLog::new();
        let start = temp.filled().0.len();
        temp.append(&[7; 2 * SECTOR]);
        let end = fs::read(temp.path()).unwrap().len();
        temp.append(b"acknowledged");
        let bytes = fs::read(temp.path()).unwrap();
        let entries = |length: usize, zeroed: std::ops::Range<usize>| {
            let mut bytes = bytes[..length].to_vec();
            bytes[zeroed].fill(0);
            recover(&bytes).ok().map(|recovered| recovered.entries.len())
        };
        for zeroed in [start..SECTOR, SECTOR..2 * SECTOR, 2 * SECTOR..end] {
            assert_eq!(entries(end, zeroed), Some(ENTRIES.len()));
        }
        assert_eq!(entries(bytes.len(), SECTOR..2 * SECTOR), None);
    }

    #[test]
    fn every_flipped_bit_is_detected_and_located() {
        let temp = TempLog::new();
        let (bytes, ends) = temp.filled();
        for (index, bit) in (0..bytes.len()).flat_map(|index| (0..8).map(move |bit| (index, bit))) {
            let mut damaged = bytes.clone();
            damaged[index] ^= 1 << bit;
            fs::write(temp.path(), &damaged).unwrap();
            let error = temp.open().expect_err(&format!("bit {bit} of byte {index}"));
            let LogError::Damaged { offset, .. } = &error else { panic!("{error}") };
            let begin = ends.iter().rev().find(|end| **end <= index).copied().unwrap_or(0);
            assert!((begin..=begin + HEADER).contains(offset), "{index} was found at {offset}");
            let message = error.to_string();
            assert!(message.contains(&format!("a.log: damaged at byte {offset}: expected a")));
            assert_eq!(fs::read(temp.path()).unwrap(), damaged, "a damaged log is left as it is");
        }
    }

    #[test]
    fn a_missing_or_repeated_entry_is_refused() {
        let temp = TempLog::new();
        let (bytes, ends) = temp.filled();
        let missing = [&bytes[..ends[0]], &bytes[ends[1]..]].concat();
        let doubled = [&bytes[..ends[0]], &bytes[..]].concat();
        for damaged in [missing, doubled] {
            fs::write(temp.path(), damaged).unwrap();
            assert!(matches!(temp.open(), Err(LogError::Damaged { .. })));
        }
    }
}
