//! The state of one file, directory or link.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::cache::CachedFile;
use super::guarantee::Stamp;
use super::{Inode, Stat, Type};

/// A name within a directory.
pub(super) type Name = Box<[u8]>;

/// An inode's content, attributes and reference counts.
#[derive(Clone, Debug)]
pub(super) struct Node {
    pub(super) kind: Kind,
    pub(super) attributes: Attributes,
    /// The attributes that a crash leaves.
    pub(super) synced: Attributes,
    pub(super) created_ns: u64,
    /// The number of its names.
    pub(super) names: u32,
    /// The number of earlier names that a crash or a restore can bring back.
    pub(super) earlier_names: u32,
    /// The number of times that it is open. The inode is freed when all three counts are zero.
    pub(super) opened: u32,
    /// The last change to its names, entries or length. On ext4 a sync commits at least this far.
    pub(super) journaled: Stamp,
    /// The last change to its attributes.
    pub(super) touched: Stamp,
    /// The last change to its permissions.
    pub(super) permitted: Stamp,
    /// Whether it was truncated to zero since the last close. ext4 flushes such a file on close.
    pub(super) was_emptied: bool,
}

#[derive(Clone, Debug)]
pub(super) enum Kind {
    File(Rc<CachedFile>),
    Directory(Directory),
    /// A symbolic link, with its target.
    Link(Box<[u8]>),
    Socket,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Attributes {
    pub(super) permissions: u32,
    pub(super) accessed_ns: u64,
    pub(super) modified_ns: u64,
    pub(super) changed_ns: u64,
}

#[derive(Clone, Debug)]
pub(super) struct Directory {
    pub(super) parent: Inode,
    pub(super) entries: BTreeMap<Name, Inode>,
    /// The synced target of each name that has changed since the last sync. A crash restores it.
    pub(super) unsynced: BTreeMap<Name, Option<Inode>>,
    /// The directories that share an unsynced move with this one. They are synced together, as in a
    /// journal, so that a moved entry is always in exactly one of them.
    pub(super) synced_with: Vec<Inode>,
}

impl Directory {
    pub(super) fn new(parent: Inode) -> Self {
        let (entries, unsynced) = (BTreeMap::new(), BTreeMap::new());
        Self { parent, entries, unsynced, synced_with: Vec::new() }
    }
}

impl Node {
    pub(super) fn new(kind: Kind, permissions: u32, now_ns: u64) -> Self {
        let attributes = Attributes {
            permissions: permissions & 0o7777,
            accessed_ns: now_ns,
            modified_ns: now_ns,
            changed_ns: now_ns,
        };
        Self {
            kind,
            attributes,
            synced: attributes,
            created_ns: now_ns,
            names: 0,
            earlier_names: 0,
            opened: 0,
            journaled: Stamp::default(),
            touched: Stamp::default(),
            permitted: Stamp::default(),
            was_emptied: false,
        }
    }

    pub(super) fn is_directory(&self) -> bool {
        matches!(self.kind, Kind::Directory(_))
    }

    /// Updates the times after a change to the content or the entries.
    pub(super) fn mark_modified(&mut self, now_ns: u64) {
        self.attributes.modified_ns = now_ns;
        self.attributes.changed_ns = now_ns;
    }

    /// Makes the attribute changes up to `last` durable, and discards later ones.
    pub(super) fn keep_attributes(&mut self, last: Stamp) {
        if self.touched <= last {
            self.synced = self.attributes;
        } else if self.permitted <= last {
            self.synced.permissions = self.attributes.permissions;
        }
        self.attributes = self.synced;
    }

    /// Evicts the pages that a failed sync marked clean.
    pub(super) fn evict(&mut self) {
        if let Kind::File(file) = &mut self.kind
            && file.has_unwritten_pages()
        {
            Rc::make_mut(file).evict();
        }
    }

    pub(super) fn stat(&self, inode: Inode) -> Stat {
        let (what, length) = match &self.kind {
            Kind::File(content) => (Type::File, content.bytes().len()),
            Kind::Directory(_) => (Type::Folder, 4_096),
            Kind::Link(target) => (Type::Link, target.len()),
            Kind::Socket => (Type::Socket, 0),
        };
        let Attributes { permissions, accessed_ns, modified_ns, changed_ns } = self.attributes;
        Stat {
            inode,
            disk: 0,
            what,
            length: length as u64,
            // A directory also has the name `.`.
            links: self.names + u32::from(self.is_directory()),
            permissions,
            accessed_ns,
            modified_ns,
            changed_ns,
            created_ns: self.created_ns,
        }
    }
}
