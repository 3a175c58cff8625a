//! Memory-mapped files.
//!
//! Stores to a mapping cannot be intercepted. Changed pages are therefore written back before each
//! access to the file and each sync. Writes to the file are copied to its mappings at once.

use std::fmt::Debug;
use std::ops::Range;
use std::rc::Rc;

use super::content::PAGE;
use super::node::Kind;
use super::{Files, Inode};

/// The memory of a file mapping.
pub trait Memory: Debug + Send {
    /// Returns the start address, which identifies the mapping.
    fn address(&self) -> usize;
    /// Returns the length in bytes.
    fn length(&self) -> usize;
    /// Fills `bytes` from the start of the memory.
    fn load(&self, bytes: &mut [u8]);
    /// Overwrites the memory at offset `from`.
    fn store(&self, from: usize, bytes: &[u8]);
}

/// A shared mapping of a file, starting at `offset`.
#[derive(Debug)]
pub(super) struct Mapping {
    inode: Inode,
    offset: usize,
    memory: Box<dyn Memory>,
}

impl Files {
    /// Maps a file, starting at `offset`.
    pub(crate) fn map(&mut self, inode: Inode, offset: usize, memory: Box<dyn Memory>) {
        self.write_back(inode);
        self.node_mut(inode).evict();
        self.hold(inode);
        self.mappings.push(Mapping { inode, offset, memory });
        let length = self.content(inode).map_or(0, |content| content.bytes().len());
        self.update_mappings(inode, 0..length);
    }

    /// Copies a file into a private mapping, starting at `offset`.
    pub(crate) fn copy_to(&mut self, inode: Inode, offset: usize, memory: &dyn Memory) {
        self.write_back(inode);
        let bytes = self.content(inode).map_or(&[][..], |content| content.bytes());
        let bytes = bytes.get(offset..).unwrap_or_default();
        memory.store(0, &bytes[..bytes.len().min(memory.length())]);
    }

    /// Writes back and removes the mapping at `address`. Returns its file.
    pub(crate) fn unmap(&mut self, address: usize) -> Option<Inode> {
        let is_match = |mapping: &Mapping| mapping.memory.address() == address;
        let index = self.mappings.iter().position(is_match)?;
        let inode = self.mappings[index].inode;
        self.write_back(inode);
        self.mappings.remove(index);
        self.close(inode);
        Some(inode)
    }

    /// The file whose mapping contains `address`, and the offset of that address in the file.
    pub(crate) fn mapped_at(&self, address: usize) -> Option<(Inode, usize)> {
        self.mappings.iter().find_map(|Mapping { inode, offset, memory }| {
            let distance = address.checked_sub(memory.address())?;
            (distance < memory.length()).then(|| (*inode, offset + distance))
        })
    }

    /// Writes the changed pages of a file's mappings to the file, up to its end.
    pub(crate) fn write_back(&mut self, inode: Inode) {
        if self.mappings.is_empty() {
            return;
        }
        let stamp = self.next_stamp();
        let Some(node) = self.nodes.get_mut(&inode) else { return };
        let Kind::File(content) = &mut node.kind else { return };
        for mapping in self.mappings.iter().filter(|mapping| mapping.inode == inode) {
            let known = content.bytes().get(mapping.offset..).unwrap_or_default();
            let mut seen = vec![0; known.len().min(mapping.memory.length())];
            mapping.memory.load(&mut seen);
            for (offset, page) in (mapping.offset..).step_by(PAGE).zip(seen.chunks(PAGE)) {
                if *page != content.bytes()[offset..offset + page.len()] {
                    Rc::make_mut(content).write(stamp, offset, page);
                    node.attributes.modified_ns = self.now_ns;
                }
            }
        }
    }

    /// Calls [`write_back`](Self::write_back) for every mapped file.
    pub(super) fn write_back_mappings(&mut self) {
        for index in 0..self.mappings.len() {
            self.write_back(self.mappings[index].inode);
        }
    }

    /// Copies a changed range of a file to its mappings.
    pub(super) fn update_mappings(&self, inode: Inode, changed: Range<usize>) {
        for mapping in self.mappings.iter().filter(|mapping| mapping.inode == inode) {
            let end = mapping.offset.saturating_add(mapping.memory.length());
            let (from, to) = (changed.start.max(mapping.offset), changed.end.min(end));
            let Ok(content) = self.content(inode) else { return };
            if from >= to {
                continue;
            }
            // A mapping reads as zeros beyond the end of its file.
            let mut bytes = vec![0; to - from];
            let known = content.bytes().get(from..).unwrap_or_default();
            let length = known.len().min(bytes.len());
            bytes[..length].copy_from_slice(&known[..length]);
            mapping.memory.store(from - mapping.offset, &bytes);
        }
    }
}
