//! A view of a disk's files for observers.

use std::collections::BTreeSet;

use super::node::Kind;
use super::{Files, Inode, ROOT};

/// The files that a host has written.
#[doc(hidden)]
pub struct DiskFiles<'a> {
    pub(crate) files: &'a Files,
    pub(crate) writers: &'a BTreeSet<(Inode, u64)>,
    /// A file that the disk has just taken over from the real machine, with the content that it had before the run.
    pub adopted: Option<&'a [u8]>,
    /// Whether the host has stopped since taps last saw the disk, which may have undone some changes.
    pub may_have_lost: bool,
}

impl<'a> DiskFiles<'a> {
    /// The paths of the files that start with some bytes.
    pub fn starting_with(&self, start: &[u8]) -> Vec<Vec<u8>> {
        let is_wanted =
            |kind: &Kind| matches!(kind, Kind::File(file) if file.bytes().starts_with(start));
        let mut paths = Vec::new();
        // Most disks have no such file, and this test allocates nothing.
        if self.files.nodes.values().any(|node| is_wanted(&node.kind)) {
            self.for_each_file(|path, content, _| {
                if content.starts_with(start) {
                    paths.push(path.to_vec());
                }
            });
        }
        paths
    }

    /// Calls `visit` with the path of each file, its content and the number of its last change on this disk.
    pub fn for_each_file(&self, mut visit: impl FnMut(&[u8], &'a [u8], u64)) {
        let mut pending = vec![(ROOT, Vec::new())];
        while let Some((inode, mut path)) = pending.pop() {
            let Kind::Directory(directory) = &self.files.node(inode).kind else { continue };
            path.push(b'/');
            let parent_length = path.len();
            for (name, entry) in &directory.entries {
                path.truncate(parent_length);
                path.extend_from_slice(name);
                let node = self.files.node(*entry);
                match &node.kind {
                    Kind::File(file) => visit(&path, file.bytes(), node.touched.sequence),
                    Kind::Directory(_) => pending.push((*entry, path.clone())),
                    Kind::Link(_) | Kind::Socket => {}
                }
            }
        }
    }

    /// The threads of a program that have written to a file since taps last saw the disk.
    pub fn writers(&self, path: &[u8]) -> Vec<u64> {
        let Ok(inode) = self.files.find(ROOT, path, true) else { return Vec::new() };
        self.writers.range((inode, 0)..=(inode, u64::MAX)).map(|(_, thread)| *thread).collect()
    }

    /// The content of a file.
    pub fn read(&self, path: &[u8]) -> Option<&'a [u8]> {
        Some(self.files.content(self.files.find(ROOT, path, true).ok()?).ok()?.bytes())
    }
}

impl Files {
    /// Grows with each write, and with each change of a name.
    pub(crate) fn change_count(&self) -> u64 {
        self.changes
    }
}
