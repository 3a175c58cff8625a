//! The disk of a machine: files, folders, links, and what a crash leaves of them.
//!
//! A path leads to an *inode*, the number by which Linux knows a file. Whoever has a file open has its inode,
//! whatever becomes of its names. Permissions are kept and refuse nothing: code on a host is root there.

mod content;
mod durable;
pub(crate) mod lock;
mod memory;
mod name;
mod node;
mod path;

use std::collections::BTreeMap;
use std::io;

use libc::{EFBIG, EINVAL, EISDIR, ENOENT, ENOTDIR, O_ACCMODE, O_RDONLY};

use super::error;
use content::Content;
use durable::Synced;
use lock::Locks;
use memory::Mapping;
pub use memory::Memory;
use node::{Folder, Kind, Node};
use path::{AtEnd, Place};

/// No file can be longer, because all of it is in memory: 1 GiB.
const LENGTH_MAX: u64 = 1 << 30;

/// The number of a file, folder or link. None is given twice.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Inode(pub(crate) u64);

/// The folder in which all others are.
pub(crate) const ROOT: Inode = Inode(2);

/// See the module.
#[derive(Debug)]
pub(crate) struct Files {
    /// What time it is, since 1970: the caller says so before each call.
    pub(crate) now_ns: u64,
    nodes: BTreeMap<Inode, Node>,
    next: Inode,
    /// Where files are seen in memory.
    mappings: Vec<Mapping>,
    /// Locks of whole files ...
    pub(crate) file_locks: Locks,
    /// ... and those of ranges.
    pub(crate) range_locks: Locks,
    /// What each sync has changed, if somebody may want to go back.
    history: Option<Vec<Synced>>,
}

/// What is known of a file, folder or link. Times are those since 1970.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Stat {
    pub(crate) inode: Inode,
    /// A number that the disk of no other process has, as far as those on hosts are concerned.
    pub disk: u64,
    /// What it is.
    pub what: Type,
    /// How many bytes are in it.
    pub length: u64,
    /// How many names it has.
    pub links: u32,
    /// Who may do what with it, as for `chmod`.
    pub permissions: u32,
    /// When it was read, if somebody says so: reading alone does not count (`noatime`).
    pub accessed_ns: u64,
    /// When it was written to.
    pub modified_ns: u64,
    /// When it, its names or what is known of it was changed.
    pub changed_ns: u64,
    /// When it was made.
    pub created_ns: u64,
}

impl Stat {
    /// The number by which the system knows it.
    pub fn inode(&self) -> u64 {
        self.inode.0
    }
}

/// What has a name on a disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Type {
    /// A file.
    File,
    /// A folder.
    Folder,
    /// A symbolic link.
    Link,
}

/// What a process knows of a file that it has opened.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OpenFile {
    pub(crate) inode: Inode,
    /// As it was opened (`O_*`).
    pub(crate) flags: i32,
    /// Where it is read and written next.
    pub(crate) position: u64,
}

/// Whether flags of `open` are for writing.
pub(crate) fn writes(flags: i32) -> bool {
    flags & O_ACCMODE != O_RDONLY
}

impl Files {
    /// An empty disk.
    pub(crate) fn new() -> Self {
        let mut root = Node::new(Kind::Folder(Folder::new(ROOT)), 0o755, 0);
        root.names = 1;
        let nodes = BTreeMap::from([(ROOT, root)]);
        Self {
            now_ns: 0,
            nodes,
            next: Inode(ROOT.0 + 1),
            mappings: Vec::new(),
            file_locks: Locks::default(),
            range_locks: Locks::default(),
            history: None,
        }
    }

    /// What a path leads to. If that is a link, `follows` says whether it is what is asked for.
    pub(crate) fn find(&self, from: Inode, path: &[u8], follows: bool) -> io::Result<Inode> {
        let at_end = if follows || path.ends_with(b"/") { AtEnd::Follow } else { AtEnd::Stay };
        self.existing(&self.walk(from, path, at_end)?)
    }

    /// Whether it is still there.
    pub(crate) fn has(&self, inode: Inode) -> bool {
        self.nodes.contains_key(&inode)
    }

    /// What is known of it.
    pub(crate) fn stat(&self, inode: Inode) -> Stat {
        self.node(inode).stat(inode)
    }

    /// Reads from `offset` on; gives how many bytes there were.
    pub(crate) fn read(&self, inode: Inode, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let bytes = self.content(inode)?.bytes();
        let from = usize::try_from(offset).map_or(bytes.len(), |offset| offset.min(bytes.len()));
        let length = buffer.len().min(bytes.len() - from);
        buffer[..length].copy_from_slice(&bytes[from..from + length]);
        Ok(length)
    }

    /// Writes all of it from `offset` on.
    pub(crate) fn write(&mut self, inode: Inode, offset: u64, bytes: &[u8]) -> io::Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        let from = within_limits(offset, bytes.len() as u64)?;
        let now_ns = self.now_ns;
        let node = self.node_mut(inode);
        let Kind::File(content) = &mut node.kind else { return Err(error(EISDIR)) };
        let end = content.bytes().len();
        content.write(from, bytes);
        node.is_modified(now_ns);
        self.show(inode, from.min(end)..from + bytes.len());
        Ok(())
    }

    /// Cuts a file off, or adds zeros.
    pub(crate) fn set_length(&mut self, inode: Inode, length: u64) -> io::Result<()> {
        let length = within_limits(length, 0)?;
        let now_ns = self.now_ns;
        let node = self.node_mut(inode);
        let Kind::File(content) = &mut node.kind else { return Err(error(EINVAL)) };
        let before = content.bytes().len();
        content.set_length(length);
        node.is_modified(now_ns);
        self.show(inode, length.min(before)..length.max(before));
        Ok(())
    }

    /// `chmod`.
    pub(crate) fn set_permissions(&mut self, inode: Inode, permissions: u32) {
        self.node_mut(inode).attributes.permissions = permissions & 0o7777;
        self.is_changed(inode);
    }

    /// `utimensat`: what is `None` stays.
    pub(crate) fn set_times(
        &mut self,
        inode: Inode,
        accessed_ns: Option<u64>,
        modified_ns: Option<u64>,
    ) {
        let attributes = &mut self.node_mut(inode).attributes;
        attributes.accessed_ns = accessed_ns.unwrap_or(attributes.accessed_ns);
        attributes.modified_ns = modified_ns.unwrap_or(attributes.modified_ns);
        self.is_changed(inode);
    }

    /// Keeps it as if it were open.
    pub(crate) fn hold(&mut self, inode: Inode) {
        self.node_mut(inode).opened += 1;
    }

    /// What has no name any more is gone when nobody has it open.
    pub(crate) fn close(&mut self, inode: Inode) {
        self.node_mut(inode).opened -= 1;
        self.forget_unused(inode);
    }

    fn is_changed(&mut self, inode: Inode) {
        self.node_mut(inode).attributes.changed_ns = self.now_ns;
    }

    fn existing(&self, place: &Place) -> io::Result<Inode> {
        let inode = place.inode.ok_or_else(|| error(ENOENT))?;
        if place.is_folder && !self.node(inode).is_folder() {
            return Err(error(ENOTDIR));
        }
        Ok(inode)
    }

    fn node(&self, inode: Inode) -> &Node {
        self.nodes.get(&inode).expect(HELD)
    }

    fn node_mut(&mut self, inode: Inode) -> &mut Node {
        self.nodes.get_mut(&inode).expect(HELD)
    }

    fn content(&self, inode: Inode) -> io::Result<&Content> {
        match &self.node(inode).kind {
            Kind::File(content) => Ok(content),
            _ => Err(error(EISDIR)),
        }
    }

    fn folder(&self, inode: Inode) -> io::Result<&Folder> {
        match &self.node(inode).kind {
            Kind::Folder(folder) => Ok(folder),
            _ => Err(error(ENOTDIR)),
        }
    }

    fn folder_mut(&mut self, inode: Inode) -> &mut Folder {
        match &mut self.node_mut(inode).kind {
            Kind::Folder(folder) => folder,
            _ => unreachable!("only what is in folders is changed"),
        }
    }
}

const HELD: &str = "what has a name or is open is there";

/// Where a file would end.
fn within_limits(offset: u64, length: u64) -> io::Result<usize> {
    let end = offset.checked_add(length).filter(|end| *end <= LENGTH_MAX);
    end.and_then(|_| usize::try_from(offset).ok()).ok_or_else(|| error(EFBIG))
}

/// How often a property is tried; a hundred times as often with `HOLDOVER_LONG=1`.
#[cfg(test)]
fn tries(cases: u32) -> proptest::test_runner::Config {
    let is_long = std::env::var_os("HOLDOVER_LONG").is_some();
    let cases = if is_long { 100 * cases } else { cases };
    let rng_seed = proptest::test_runner::RngSeed::Fixed(0);
    proptest::test_runner::Config {
        cases,
        rng_seed,
        failure_persistence: None,
        ..Default::default()
    }
}
