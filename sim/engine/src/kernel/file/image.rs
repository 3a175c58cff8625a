//! Files of the machine's image, which are added on first use but count as always present.

use std::io;
use std::rc::Rc;

use super::cache::CachedFile;
use super::node::{Attributes, Directory, Kind, Name, Node};
use super::path::AtEnd;
use super::{Files, Inode, ROOT, Type, within_limits};

/// The original form of a file, directory or link of the image.
#[derive(Debug)]
pub(super) struct Original {
    directory: Inode,
    name: Name,
    attributes: Attributes,
    file: Option<Rc<CachedFile>>,
}

impl Files {
    /// Adds a name that is durable and part of every backup. `content` is a link's target.
    pub(crate) fn adopt(
        &mut self,
        (from, path): (Inode, &[u8]),
        what: Type,
        permissions: u32,
        content: &[u8],
    ) -> io::Result<()> {
        within_limits(0, content.len() as u64)?;
        let resolved = self.walk(from, path, AtEnd::Stay)?;
        let (directory, name) = self.vacant(resolved, what == Type::Folder)?;
        let kind = match what {
            Type::File => Kind::File(Rc::new(CachedFile::durable(content))),
            Type::Folder => Kind::Directory(Directory::new(directory)),
            Type::Link => Kind::Link(content.into()),
            Type::Socket => Kind::Socket,
        };
        let inode = self.insert(Node::new(kind, permissions, 0));
        // Neither the journal nor the history records the name, so nothing can undo it.
        self.set_name(directory, name.clone(), Some(inode));
        self.add_to_image(directory, name, inode);
        Ok(())
    }

    /// Records the original form of an inode and of the directories above it.
    fn add_to_image(&mut self, directory: Inode, name: Name, inode: Inode) {
        let node = self.node_mut(inode);
        node.earlier_names += 1;
        let file = if let Kind::File(file) = &node.kind { Some(Rc::clone(file)) } else { None };
        let original = Original { directory, name, attributes: node.synced, file };
        self.image.insert(inode, original);
        if directory != ROOT && !self.image.contains_key(&directory) {
            let parent = self.directory_mut(directory).parent;
            let mut entries = self.directory_mut(parent).entries.iter();
            if let Some(name) = entries.find(|entry| *entry.1 == directory).map(|it| it.0.clone()) {
                self.add_to_image(parent, name, directory);
            }
        }
    }

    /// Durably replaces the whole disk with the image.
    pub(crate) fn wipe(&mut self, at_ns: u64) {
        self.lose_unsynced();
        let mut names = Vec::new();
        for (inode, node) in &self.nodes {
            if let Kind::Directory(directory) = &node.kind {
                names.extend(directory.entries.keys().map(|name| (*inode, name.clone())));
            }
        }
        for (directory, name) in names {
            self.bind(directory, name, None);
        }
        let (image, stamp) = (std::mem::take(&mut self.image), self.next_stamp());
        for (inode, original) in &image {
            self.bind(original.directory, original.name.clone(), Some(*inode));
            let node = self.node_mut(*inode);
            node.attributes = original.attributes;
            if let (Kind::File(file), Some(original)) = (&mut node.kind, &original.file)
                && !Rc::ptr_eq(file, original)
            {
                let file = Rc::make_mut(file);
                file.set_length(stamp, 0);
                file.write(stamp, 0, original.bytes());
            }
        }
        self.image = image;
        self.sync_all(at_ns);
    }
}
