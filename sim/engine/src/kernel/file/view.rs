//! A view of a disk's files for observers.

use super::node::Kind;
use super::{Files, ROOT};

/// The files that a host has written.
#[doc(hidden)]
pub struct DiskFiles<'a>(pub(crate) &'a Files);

impl<'a> DiskFiles<'a> {
    /// The paths of the files that start with some bytes.
    pub fn starting_with(&self, start: &[u8]) -> Vec<Vec<u8>> {
        let files = self.0;
        let is_wanted =
            |kind: &Kind| matches!(kind, Kind::File(file) if file.bytes().starts_with(start));
        let mut paths = Vec::new();
        // Most disks have no such file, and this test allocates nothing.
        if !files.nodes.values().any(|node| is_wanted(&node.kind)) {
            return paths;
        }
        for (inode, node) in &files.nodes {
            let Kind::Directory(directory) = &node.kind else { continue };
            for (name, entry) in &directory.entries {
                if is_wanted(&files.node(*entry).kind) {
                    paths.extend(
                        files.path_of(*inode).map(|parent| [&parent[..], b"/", name].concat()),
                    );
                }
            }
        }
        paths
    }

    /// The content of a file.
    pub fn read(&self, path: &[u8]) -> Option<&'a [u8]> {
        Some(self.0.content(self.0.find(ROOT, path, true).ok()?).ok()?.bytes())
    }
}

impl Files {
    /// Grows with each write, and with each change of a name.
    pub(crate) fn change_count(&self) -> u64 {
        self.changes
    }
}
