//! Creating, linking, renaming and removing names. Where several errors apply, the one that Linux
//! reports is returned.

use std::io;
use std::rc::Rc;

use libc::{
    EBUSY, EEXIST, EINVAL, EISDIR, ELOOP, ENOENT, ENOTDIR, ENOTEMPTY, ENXIO, EPERM, O_CREAT,
    O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_TRUNC,
};

use super::node::{Directory, Kind, Name, Node};
use super::path::{AtEnd, Last, Resolved};
use super::{Files, Inode, ROOT, Type, writes};
use crate::kernel::error;

impl Files {
    /// Opens or creates a file according to `flags` (`O_*`). Its inode stays alive until it is
    /// [closed](Files::close).
    pub(crate) fn open(
        &mut self,
        from: Inode,
        path: &[u8],
        flags: i32,
        permissions: u32,
    ) -> io::Result<Inode> {
        let has = |flag| flags & flag == flag;
        let (creates, is_new) = (has(O_CREAT), has(O_CREAT | O_EXCL));
        let at_end = match creates {
            _ if is_new || has(O_NOFOLLOW) && !path.ends_with(b"/") => AtEnd::Stay,
            true => AtEnd::FollowToMake,
            false => AtEnd::Follow,
        };
        let resolved = self.walk(from, path, at_end)?;
        if creates && resolved.is_directory && matches!(resolved.last, Last::Name(_)) {
            return Err(error(EISDIR));
        }
        let inode = match resolved.inode {
            Some(_) if is_new => return Err(error(EEXIST)),
            Some(inode) => {
                let refused = match self.node(inode).kind {
                    Kind::Directory(_) => {
                        (creates || writes(flags) || has(O_TRUNC)).then_some(EISDIR)
                    }
                    _ if resolved.is_directory || has(O_DIRECTORY) => Some(ENOTDIR),
                    Kind::Link(_) => Some(ELOOP),
                    Kind::Socket => Some(ENXIO),
                    Kind::File(_) => None,
                };
                if let Some(code) = refused {
                    return Err(error(code));
                }
                if has(O_TRUNC) {
                    self.set_length(inode, 0)?;
                }
                inode
            }
            None if creates => {
                let (directory, name) = self.vacant(resolved, false)?;
                self.make(directory, name, Kind::File(Rc::default()), permissions)?
            }
            None => return Err(error(ENOENT)),
        };
        self.node_mut(inode).opened += 1;
        Ok(inode)
    }

    /// `mkdir`.
    pub(crate) fn make_directory(
        &mut self,
        from: Inode,
        path: &[u8],
        permissions: u32,
    ) -> io::Result<()> {
        let (directory, name) = self.vacant(self.walk(from, path, AtEnd::Stay)?, true)?;
        self.make(directory, name, Kind::Directory(Directory::new(directory)), permissions)?;
        Ok(())
    }

    /// `symlink`. The target need not exist.
    pub(crate) fn make_link(&mut self, target: &[u8], from: Inode, path: &[u8]) -> io::Result<()> {
        if target.is_empty() {
            return Err(error(ENOENT));
        }
        let (directory, name) = self.vacant(self.walk(from, path, AtEnd::Stay)?, false)?;
        self.make(directory, name, Kind::Link(target.into()), 0o777)?;
        Ok(())
    }

    /// Creates the file of a Unix socket.
    pub(crate) fn make_socket(
        &mut self,
        from: Inode,
        path: &[u8],
        permissions: u32,
    ) -> io::Result<Inode> {
        let (directory, name) = self.vacant(self.walk(from, path, AtEnd::Stay)?, false)?;
        self.make(directory, name, Kind::Socket, permissions)
    }

    /// `link`.
    pub(crate) fn link(&mut self, inode: Inode, from: Inode, path: &[u8]) -> io::Result<()> {
        let (directory, name) = self.vacant(self.walk(from, path, AtEnd::Stay)?, false)?;
        let node = self.node(inode);
        if node.is_directory() {
            return Err(error(EPERM));
        }
        if node.names == 0 {
            return Err(error(ENOENT));
        }
        self.check_metadata(true)?;
        self.change_names([(directory, name, Some(inode))]);
        self.mark_changed(inode);
        Ok(())
    }

    /// `unlink`. An open file remains usable.
    pub(crate) fn remove_file(&mut self, from: Inode, path: &[u8]) -> io::Result<()> {
        let resolved = self.walk(from, path, AtEnd::Stay)?;
        let inode = resolved.inode.ok_or_else(|| error(ENOENT))?;
        let Last::Name(name) = resolved.last else { return Err(error(EISDIR)) };
        if self.node(inode).is_directory() {
            return Err(error(EISDIR));
        }
        if resolved.is_directory {
            return Err(error(ENOTDIR));
        }
        self.check_metadata(false)?;
        self.mark_changed(inode);
        self.change_names([(resolved.directory, name, None)]);
        Ok(())
    }

    /// `rmdir`.
    pub(crate) fn remove_directory(&mut self, from: Inode, path: &[u8]) -> io::Result<()> {
        let resolved = self.walk(from, path, AtEnd::Stay)?;
        let name = match resolved.last {
            Last::Name(name) => name,
            Last::Itself => return Err(error(EINVAL)),
            Last::Parent => return Err(error(ENOTEMPTY)),
            Last::Root => return Err(error(EBUSY)),
        };
        let inode = resolved.inode.ok_or_else(|| error(ENOENT))?;
        if !self.directory(inode)?.entries.is_empty() {
            return Err(error(ENOTEMPTY));
        }
        self.check_metadata(false)?;
        self.change_names([(resolved.directory, name, None)]);
        Ok(())
    }

    /// `rename`. An existing target is replaced, unless `is_new` is set.
    pub(crate) fn rename(
        &mut self,
        (from, old): (Inode, &[u8]),
        (to, new): (Inode, &[u8]),
        is_new: bool,
    ) -> io::Result<()> {
        let (old, new) = (self.walk(from, old, AtEnd::Stay)?, self.walk(to, new, AtEnd::Stay)?);
        let Last::Name(old_name) = old.last else { return Err(error(EBUSY)) };
        let Last::Name(new_name) = new.last else {
            return Err(error(if is_new { EEXIST } else { EBUSY }));
        };
        let inode = old.inode.ok_or_else(|| error(ENOENT))?;
        if is_new && new.inode.is_some() {
            return Err(error(EEXIST));
        }
        let is_directory = self.node(inode).is_directory();
        if !is_directory && (old.is_directory || new.is_directory) {
            return Err(error(ENOTDIR));
        }
        if is_directory && self.is_within(new.directory, inode) {
            return Err(error(EINVAL));
        }
        if let Some(replaced) = new.inode {
            if replaced == inode {
                return self.check_metadata(true); // Both names refer to the same file.
            }
            if self.is_within(old.directory, replaced) {
                return Err(error(ENOTEMPTY));
            }
            match &self.node(replaced).kind {
                Kind::Directory(_) if !is_directory => return Err(error(EISDIR)),
                Kind::Directory(directory) if !directory.entries.is_empty() => {
                    return Err(error(ENOTEMPTY));
                }
                Kind::File(_) | Kind::Link(_) | Kind::Socket if is_directory => {
                    return Err(error(ENOTDIR));
                }
                _ => {}
            }
        }
        if self.is_removed(new.directory) {
            return Err(error(ENOENT));
        }
        self.check_metadata(true)?;
        if let Some(replaced) = new.inode {
            self.mark_changed(replaced);
            self.flush(inode);
        }
        if old.directory != new.directory {
            self.directory_mut(old.directory).synced_with.push(new.directory);
            self.directory_mut(new.directory).synced_with.push(old.directory);
        }
        self.mark_changed(inode);
        self.change_names([
            (new.directory, new_name, Some(inode)),
            (old.directory, old_name, None),
        ]);
        Ok(())
    }

    /// `readlink`.
    pub(crate) fn read_link(&self, from: Inode, path: &[u8]) -> io::Result<&[u8]> {
        let at_end = if path.ends_with(b"/") { AtEnd::Follow } else { AtEnd::Stay };
        let resolved = self.walk(from, path, at_end)?;
        match &self.node(self.existing(&resolved)?).kind {
            Kind::Link(target) => Ok(target),
            _ => Err(error(EINVAL)),
        }
    }

    /// The entries of a directory, sorted by name.
    pub(crate) fn entries(
        &self,
        directory: Inode,
    ) -> io::Result<impl Iterator<Item = (&[u8], Inode, Type)>> {
        let entries = self.directory(directory)?.entries.iter();
        Ok(entries.map(|(name, inode)| (&name[..], *inode, self.stat(*inode).what)))
    }

    /// Checks that a new entry can be created, and returns its directory and name.
    pub(super) fn vacant(
        &self,
        resolved: Resolved,
        is_directory: bool,
    ) -> io::Result<(Inode, Name)> {
        let Last::Name(name) = resolved.last else { return Err(error(EEXIST)) };
        if resolved.inode.is_some() {
            return Err(error(EEXIST));
        }
        if resolved.is_directory && !is_directory || self.is_removed(resolved.directory) {
            return Err(error(ENOENT));
        }
        Ok((resolved.directory, name))
    }

    fn make(
        &mut self,
        directory: Inode,
        name: Name,
        kind: Kind,
        permissions: u32,
    ) -> io::Result<Inode> {
        self.check_metadata(true)?;
        let inode = self.insert(Node::new(kind, permissions, self.now_ns));
        self.change_names([(directory, name, Some(inode))]);
        Ok(inode)
    }

    /// Binds or removes a name, and saves its synced target for a crash.
    pub(super) fn bind(&mut self, directory: Inode, name: Name, inode: Option<Inode>) {
        let now_ns = self.now_ns;
        self.node_mut(directory).mark_modified(now_ns);
        let Directory { entries, unsynced, .. } = self.directory_mut(directory);
        if !unsynced.contains_key(&name) {
            let synced = entries.get(&name).copied();
            unsynced.insert(name.clone(), synced);
            if let Some(synced) = synced {
                self.node_mut(synced).earlier_names += 1;
            }
        }
        self.set_name(directory, name, inode);
    }

    pub(super) fn set_name(&mut self, directory: Inode, name: Name, inode: Option<Inode>) {
        if let Some(inode) = inode {
            let node = self.node_mut(inode);
            node.names += 1;
            if let Kind::Directory(moved) = &mut node.kind {
                moved.parent = directory;
            }
        }
        let entries = &mut self.directory_mut(directory).entries;
        let replaced = match inode {
            Some(inode) => entries.insert(name, inode),
            None => entries.remove(&name),
        };
        if let Some(replaced) = replaced {
            self.node_mut(replaced).names -= 1;
            self.forget_unused(replaced);
        }
    }

    /// Whether a directory is `other` or one of its descendants.
    fn is_within(&self, mut directory: Inode, other: Inode) -> bool {
        while directory != other && directory != ROOT {
            let Ok(Directory { parent, .. }) = self.directory(directory) else { return false };
            directory = *parent;
        }
        directory == other
    }

    /// Whether a directory was removed while in use. Nothing can be created in it.
    fn is_removed(&self, directory: Inode) -> bool {
        self.node(directory).names == 0
    }
}
