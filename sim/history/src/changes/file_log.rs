//! Follows the plain files of one host.
//!
//! Each time that the host becomes idle, a file with a new version is compared with its last content. Only the part
//! between their common start and end is kept, so an append takes only the memory that it adds. The values wait for a question.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;

use super::key_log::SelectRecords;
use crate::operation::Host;

/// A host has no log once following it has cost about a second, so that a broker's disk does not slow a run. The unit is
/// the comparison of one byte.
const WORK_MAX: u64 = 1 << 33;
/// The cost of a look at a file, and of a byte that is kept. The latter limits them to 32 MB.
const LOOK_WORK: u64 = 1 << 9;
const KEPT_WORK: u64 = 1 << 8;

/// Slices of this length are compared at once.
const CHUNK_BYTES: usize = 256;

/// What one host has done to its files.
pub struct FileLog {
    pub host: Host,
    /// In order.
    pub edits: Vec<FileEdit>,
    /// See [`FilePath::new`](crate::state::FilePath::new).
    pub project: String,
    pub select: SelectRecords,
}

#[derive(Clone, Debug)]
pub struct FileEdit {
    pub(super) path: Arc<str>,
    /// `None` if the file is removed.
    splice: Option<Splice>,
    pub(super) origin: FileOrigin,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FileOrigin {
    /// The file had this content before the run.
    Prepared,
    Written {
        at_ns: u64,
        thread: Option<u64>,
    },
    /// A crash has undone some writes.
    Lost {
        at_ns: u64,
    },
}

/// New bytes between a start and an end that stay.
#[derive(Clone, Debug)]
struct Splice {
    start_length: usize,
    end_length: usize,
    bytes: Bytes,
}

impl Splice {
    fn between(old: &[u8], new: &[u8]) -> Self {
        let start_length = if new.starts_with(old) {
            old.len()
        } else {
            equal_length(old.chunks(CHUNK_BYTES), new.chunks(CHUNK_BYTES))
        };
        let [old, new] = [old, new].map(|bytes| &bytes[start_length..]);
        let end_length = equal_length(old.rchunks(CHUNK_BYTES), new.rchunks(CHUNK_BYTES));
        let bytes = Bytes::copy_from_slice(&new[..new.len() - end_length]);
        Self { start_length, end_length, bytes }
    }

    fn apply(&self, content: &mut Vec<u8>) {
        let end = content.split_off(content.len() - self.end_length);
        content.truncate(self.start_length);
        content.extend_from_slice(&self.bytes);
        content.extend_from_slice(&end);
    }
}

fn equal_length<'a>(
    old: impl Iterator<Item = &'a [u8]>,
    new: impl Iterator<Item = &'a [u8]>,
) -> usize {
    old.zip(new).take_while(|(old, new)| old == new).map(|(old, _)| old.len()).sum()
}

impl FileEdit {
    /// Changes the `contents` of all files.
    pub(super) fn apply(&self, contents: &mut BTreeMap<Arc<str>, Vec<u8>>) {
        match &self.splice {
            Some(splice) => splice.apply(contents.entry(Arc::clone(&self.path)).or_default()),
            None => drop(contents.remove(&self.path)),
        }
    }
}

/// Makes the edits of a [`FileLog`].
#[derive(Default)]
pub struct FileFollower {
    contents: BTreeMap<Arc<str>, Vec<u8>>,
    edits: Vec<FileEdit>,
    work: u64,
}

impl FileFollower {
    /// Records the content of a file, or its removal.
    pub fn note(&mut self, path: &str, content: Option<&[u8]>, origin: FileOrigin) {
        let old = self.contents.get(path).map(Vec::as_slice);
        if old == content || self.has_given_up() {
            return;
        }
        let splice = content.map(|new| Splice::between(old.unwrap_or_default(), new));
        let kept_length = splice.as_ref().map_or(0, |splice| splice.bytes.len());
        self.work += content.map_or(0, <[u8]>::len) as u64 + kept_length as u64 * KEPT_WORK;
        let edit = FileEdit { path: path.into(), splice, origin };
        edit.apply(&mut self.contents);
        self.edits.push(edit);
    }

    /// Drops a file that has turned out to have no plain data, as a new SQLite database does.
    pub fn forget(&mut self, path: &str) {
        if self.contents.remove(path).is_some() {
            self.edits.retain(|edit| *edit.path != *path);
        }
    }

    /// Counts the cost of a search for changes among some files.
    pub fn count_looks(&mut self, file_count: usize) {
        self.work += file_count as u64 * LOOK_WORK;
    }

    pub fn has_given_up(&self) -> bool {
        self.work > WORK_MAX
    }

    /// `None` if it has given up.
    pub fn edits(&self) -> Option<&[FileEdit]> {
        (!self.has_given_up()).then_some(&self.edits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORIGIN: FileOrigin = FileOrigin::Prepared;

    #[test]
    fn an_edit_keeps_only_what_has_changed() {
        let mut content = vec![b'a'; 100_000];
        let mut follower = FileFollower::default();
        follower.note("/a", Some(&content), ORIGIN);
        for place in [0, 50_000, 100_002] {
            content.insert(place, b'b');
            follower.note("/a", Some(&content), ORIGIN);
            let splice = follower.edits.last().unwrap().splice.as_ref().unwrap();
            assert!(splice.bytes.len() <= 2 * CHUNK_BYTES, "{place}");
            assert!(follower.contents["/a"] == content, "{place}");
        }
    }

    #[test]
    fn a_busy_disk_has_no_log() {
        let mut follower = FileFollower::default();
        follower.count_looks(usize::try_from(WORK_MAX / LOOK_WORK).unwrap());
        assert!(follower.edits().is_some());
        follower.note("/a", Some(b"a"), ORIGIN);
        assert!(follower.edits().is_none());
    }
}
