//! A machine's disk: files, directories and links, and their state after a crash.
//!
//! A path resolves to an inode. An open file keeps its inode, regardless of later changes to its
//! names. Permissions are stored but not enforced, because host code runs as root.

mod cache;
mod content;
mod durable;
mod guarantee;
mod image;
mod journal;
pub(crate) mod lock;
mod memory;
mod name;
mod node;
mod path;
mod stop;
#[cfg(test)]
mod tests;
mod view;

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::rc::Rc;

use libc::{EFBIG, EINVAL, EIO, EISDIR, ENOENT, ENOSPC, ENOTDIR, O_ACCMODE, O_RDONLY};

use super::error;
use cache::CachedFile;
pub(crate) use cache::SECTOR;
use durable::Synced;
pub use guarantee::Filesystem;
use guarantee::Stamp;
pub(crate) use guarantee::Survivors;
use image::Original;
use journal::NameChange;
use lock::Locks;
use memory::Mapping;
pub use memory::Memory;
use node::{Directory, Kind, Node};
use path::{AtEnd, Resolved};
pub(crate) use stop::Snapshot;
pub use view::DiskFiles;

/// The maximum file size, 1 GiB. Files are held in memory.
const LENGTH_MAX: u64 = 1 << 30;

/// The number of a file, directory or link. Numbers are never reused.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Inode(pub(crate) u64);

/// The root directory.
pub(crate) const ROOT: Inode = Inode(2);

/// The filesystem of one disk.
#[derive(Debug)]
pub(crate) struct Files {
    /// The wall-clock time, since 1970. The caller sets it before each call.
    pub(crate) now_ns: u64,
    /// The world's time, by which unsynced changes age. The caller sets it likewise.
    pub(crate) world_ns: u64,
    /// The fault that metadata operations meet. The caller sets it likewise.
    pub(crate) metadata_fault: Option<MetadataFault>,
    nodes: BTreeMap<Inode, Node>,
    next: Inode,
    mappings: Vec<Mapping>,
    /// The `flock` locks.
    pub(crate) file_locks: Locks,
    /// The `fcntl` locks.
    pub(crate) range_locks: Locks,
    /// The undo record of each sync, if backups are enabled.
    history: Option<Vec<Synced>>,
    /// The number of changes so far.
    changes: u64,
    journal: VecDeque<NameChange>,
    /// The last change that a sync would have committed to ext4's journal.
    committed: Stamp,
    image: BTreeMap<Inode, Original>,
}

/// A reason for metadata operations to fail.
#[derive(Clone, Copy, Debug)]
pub(crate) enum MetadataFault {
    /// Operations that add a name fail with `ENOSPC`.
    NoSpace,
    /// All operations fail with `EIO`.
    Io,
}

/// The metadata of a file, directory or link. Times are in nanoseconds since 1970.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Stat {
    pub(crate) inode: Inode,
    /// A device number that is unique to the host's process.
    pub disk: u64,
    /// The file type.
    pub what: Type,
    /// The size in bytes.
    pub length: u64,
    /// The number of hard links.
    pub links: u32,
    /// The permission bits.
    pub permissions: u32,
    /// The access time. Reads do not update it, as with `noatime`.
    pub accessed_ns: u64,
    /// The time of the last write.
    pub modified_ns: u64,
    /// The time of the last change to its content, names or attributes.
    pub changed_ns: u64,
    /// The creation time.
    pub created_ns: u64,
}

impl Stat {
    /// Returns the inode number.
    pub fn inode(&self) -> u64 {
        self.inode.0
    }
}

/// The type of a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub enum Type {
    /// A regular file.
    File,
    /// A directory.
    Folder,
    /// A symbolic link.
    Link,
    /// The name of a Unix socket.
    Socket,
}

/// An open file description.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OpenFile {
    pub(crate) inode: Inode,
    /// The `O_*` flags with which it was opened.
    pub(crate) flags: i32,
    /// The file offset.
    pub(crate) position: u64,
}

/// Whether the flags of `open` allow writing.
pub(crate) fn writes(flags: i32) -> bool {
    flags & O_ACCMODE != O_RDONLY
}

impl Default for Files {
    fn default() -> Self {
        let mut root = Node::new(Kind::Directory(Directory::new(ROOT)), 0o755, 0);
        root.names = 1;
        let nodes = BTreeMap::from([(ROOT, root)]);
        Self {
            now_ns: 0,
            world_ns: 0,
            metadata_fault: None,
            nodes,
            next: Inode(ROOT.0 + 1),
            mappings: Vec::new(),
            file_locks: Locks::default(),
            range_locks: Locks::default(),
            history: None,
            changes: 0,
            journal: VecDeque::new(),
            committed: Stamp::default(),
            image: BTreeMap::new(),
        }
    }
}

impl Files {
    /// Resolves a path. A final symbolic link is followed if `follows` is set.
    pub(crate) fn find(&self, from: Inode, path: &[u8], follows: bool) -> io::Result<Inode> {
        let at_end = if follows || path.ends_with(b"/") { AtEnd::Follow } else { AtEnd::Stay };
        self.existing(&self.walk(from, path, at_end)?)
    }

    /// Whether an inode still exists.
    pub(crate) fn has(&self, inode: Inode) -> bool {
        self.nodes.contains_key(&inode)
    }

    pub(crate) fn stat(&self, inode: Inode) -> Stat {
        self.node(inode).stat(inode)
    }

    /// Reads at `offset`, and returns the number of bytes read.
    pub(crate) fn read(&self, inode: Inode, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(self.content(inode)?.read(usize::try_from(offset).unwrap_or(usize::MAX), buffer))
    }

    /// Writes all of `bytes` at `offset`.
    pub(crate) fn write(&mut self, inode: Inode, offset: u64, bytes: &[u8]) -> io::Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        let from = within_limits(offset, bytes.len() as u64)?;
        let (now_ns, stamp) = (self.now_ns, self.next_stamp());
        let node = self.node_mut(inode);
        let Kind::File(content) = &mut node.kind else { return Err(error(EISDIR)) };
        let end = content.bytes().len();
        Rc::make_mut(content).write(stamp, from, bytes);
        node.touched = stamp;
        node.mark_modified(now_ns);
        self.update_mappings(inode, from.min(end)..from + bytes.len());
        Ok(())
    }

    /// Truncates a file or extends it with zeros.
    pub(crate) fn set_length(&mut self, inode: Inode, length: u64) -> io::Result<()> {
        let length = within_limits(length, 0)?;
        self.check_metadata(false)?;
        let (now_ns, stamp) = (self.now_ns, self.next_stamp());
        let node = self.node_mut(inode);
        let Kind::File(content) = &mut node.kind else { return Err(error(EINVAL)) };
        let before = content.bytes().len();
        Rc::make_mut(content).set_length(stamp, length);
        (node.touched, node.journaled) = (stamp, stamp);
        node.was_emptied |= length == 0;
        node.mark_modified(now_ns);
        self.update_mappings(inode, length.min(before)..length.max(before));
        Ok(())
    }

    /// `chmod`.
    pub(crate) fn set_permissions(&mut self, inode: Inode, permissions: u32) -> io::Result<()> {
        self.check_metadata(false)?;
        self.mark_changed(inode);
        let node = self.node_mut(inode);
        node.attributes.permissions = permissions & 0o7777;
        node.permitted = node.touched;
        Ok(())
    }

    /// Fails if a fault prevents a metadata operation. `needs_space` is whether it adds a name.
    pub(crate) fn check_metadata(&self, needs_space: bool) -> io::Result<()> {
        match self.metadata_fault {
            Some(MetadataFault::Io) => Err(error(EIO)),
            Some(MetadataFault::NoSpace) if needs_space => Err(error(ENOSPC)),
            _ => Ok(()),
        }
    }

    /// `utimensat`. `None` leaves a time unchanged.
    pub(crate) fn set_times(
        &mut self,
        inode: Inode,
        accessed_ns: Option<u64>,
        modified_ns: Option<u64>,
    ) {
        let attributes = &mut self.node_mut(inode).attributes;
        attributes.accessed_ns = accessed_ns.unwrap_or(attributes.accessed_ns);
        attributes.modified_ns = modified_ns.unwrap_or(attributes.modified_ns);
        self.mark_changed(inode);
    }

    /// Keeps an inode alive as if it were open, until [`close`](Self::close).
    pub(crate) fn hold(&mut self, inode: Inode) {
        self.node_mut(inode).opened += 1;
    }

    /// Releases one reference. An inode without a name is freed on its last close.
    pub(crate) fn close(&mut self, inode: Inode) {
        let node = self.node_mut(inode);
        node.opened -= 1;
        if node.opened == 0 {
            node.evict();
        }
        if std::mem::take(&mut node.was_emptied) {
            self.flush(inode);
        }
        self.forget_unused(inode);
    }

    /// Releases all descriptors, mappings and locks.
    fn close_all(&mut self) {
        self.mappings.clear();
        self.file_locks = Locks::default();
        self.range_locks = Locks::default();
        let open = self.nodes.iter().filter(|(_, node)| node.opened > 0);
        for inode in open.map(|(inode, _)| *inode).collect::<Vec<_>>() {
            let node = self.node_mut(inode);
            (node.opened, node.was_emptied) = (1, false);
            self.close(inode);
        }
    }

    /// Records that ext4 orders a file's data before later metadata changes.
    fn flush(&mut self, inode: Inode) {
        let stamp = self.next_stamp();
        if let Kind::File(file) = &mut self.node_mut(inode).kind {
            Rc::make_mut(file).flush(stamp);
        }
    }

    fn next_stamp(&mut self) -> Stamp {
        self.changes += 1;
        Stamp { at_ns: self.world_ns, sequence: self.changes }
    }

    fn insert(&mut self, node: Node) -> Inode {
        let inode = self.next;
        self.next.0 += 1;
        self.nodes.insert(inode, node);
        inode
    }

    fn mark_changed(&mut self, inode: Inode) {
        let (now_ns, stamp) = (self.now_ns, self.next_stamp());
        let node = self.node_mut(inode);
        node.attributes.changed_ns = now_ns;
        node.touched = stamp;
    }

    fn existing(&self, resolved: &Resolved) -> io::Result<Inode> {
        let inode = resolved.inode.ok_or_else(|| error(ENOENT))?;
        if resolved.is_directory && !self.node(inode).is_directory() {
            return Err(error(ENOTDIR));
        }
        Ok(inode)
    }

    fn node(&self, inode: Inode) -> &Node {
        self.nodes.get(&inode).expect(INODE_EXISTS)
    }

    fn node_mut(&mut self, inode: Inode) -> &mut Node {
        self.nodes.get_mut(&inode).expect(INODE_EXISTS)
    }

    fn content(&self, inode: Inode) -> io::Result<&CachedFile> {
        match &self.node(inode).kind {
            Kind::File(content) => Ok(content),
            _ => Err(error(EISDIR)),
        }
    }

    fn directory(&self, inode: Inode) -> io::Result<&Directory> {
        match &self.node(inode).kind {
            Kind::Directory(directory) => Ok(directory),
            _ => Err(error(ENOTDIR)),
        }
    }

    fn directory_mut(&mut self, inode: Inode) -> &mut Directory {
        match &mut self.node_mut(inode).kind {
            Kind::Directory(directory) => directory,
            _ => unreachable!("only directories have entries"),
        }
    }
}

const INODE_EXISTS: &str = "a linked or open inode exists";

/// Returns `offset` as an index, or fails with `EFBIG` if the range ends beyond the maximum size.
fn within_limits(offset: u64, length: u64) -> io::Result<usize> {
    let end = offset.checked_add(length).filter(|end| *end <= LENGTH_MAX);
    end.and_then(|_| usize::try_from(offset).ok()).ok_or_else(|| error(EFBIG))
}

/// The configuration of a property test. `HOLDOVER_LONG=1` runs a hundred times as many cases.
#[cfg(test)]
fn property_config(cases: u32) -> proptest::test_runner::Config {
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
