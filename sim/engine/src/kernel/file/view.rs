//! A view of a disk's files for observers.

use std::collections::BTreeSet;

use super::node::Kind;
use super::{Files, Inode, ROOT};

type FileVisitor<'f, 'a> = dyn FnMut(&[u8], &'a [u8], u64) + 'f;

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
            self.for_each_file(0, &mut |path, content, _| {
                if content.starts_with(start) {
                    paths.push(path.to_vec());
                }
            });
        }
        paths
    }

    /// Calls `visit` with the path and the content of each file, and with the number of the last change to either, if that
    /// is at least `since`. Returns the number of all files.
    pub fn for_each_file(&self, since: u64, visit: &mut FileVisitor<'_, 'a>) -> usize {
        let mut count = 0;
        let mut pending = vec![(ROOT, Vec::new(), 0)];
        while let Some((inode, mut path, moved)) = pending.pop() {
            let Kind::Directory(directory) = &self.files.node(inode).kind else { continue };
            path.push(b'/');
            for (name, entry) in &directory.entries {
                let node = self.files.node(*entry);
                let change = node.touched.sequence.max(moved);
                match &node.kind {
                    Kind::File(file) => {
                        count += 1;
                        let change = change.max(node.journaled.sequence);
                        if change >= since {
                            visit(&[&path[..], name].concat(), file.bytes(), change);
                        }
                    }
                    Kind::Directory(_) => {
                        pending.push((*entry, [&path[..], name].concat(), change));
                    }
                    Kind::Link(_) | Kind::Socket => {}
                }
            }
        }
        count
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
