//! Creating, linking, renaming and removing names. Where several errors apply, the one that Linux
//! reports is returned.

use std::io;
use std::rc::Rc;

use libc::{
    EBUSY, EEXIST, EINVAL, EISDIR, ELOOP, ENOENT, ENOTDIR, ENOTEMPTY, ENXIO, EPERM, O_CREAT,
    O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_TRUNC,
};

use super::node::{Folder, Kind, Name, Node};
use super::path::{AtEnd, Last, Place};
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
        let place = self.walk(from, path, at_end)?;
        if creates && place.is_folder && matches!(place.last, Last::Name(_)) {
            return Err(error(EISDIR));
        }
        let inode = match place.inode {
            Some(_) if is_new => return Err(error(EEXIST)),
            Some(inode) => {
                let refused = match self.node(inode).kind {
                    Kind::Folder(_) => (creates || writes(flags) || has(O_TRUNC)).then_some(EISDIR),
                    _ if place.is_folder || has(O_DIRECTORY) => Some(ENOTDIR),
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
                let (folder, name) = self.vacant(place, false)?;
                self.make(folder, name, Kind::File(Rc::default()), permissions)?
            }
            None => return Err(error(ENOENT)),
        };
        self.node_mut(inode).opened += 1;
        Ok(inode)
    }

    /// `mkdir`.
    pub(crate) fn make_folder(
        &mut self,
        from: Inode,
        path: &[u8],
        permissions: u32,
    ) -> io::Result<()> {
        let (folder, name) = self.vacant(self.walk(from, path, AtEnd::Stay)?, true)?;
        self.make(folder, name, Kind::Folder(Folder::new(folder)), permissions)?;
        Ok(())
    }

    /// `symlink`. The target need not exist.
    pub(crate) fn make_link(&mut self, target: &[u8], from: Inode, path: &[u8]) -> io::Result<()> {
        if target.is_empty() {
            return Err(error(ENOENT));
        }
        let (folder, name) = self.vacant(self.walk(from, path, AtEnd::Stay)?, false)?;
        self.make(folder, name, Kind::Link(target.into()), 0o777)?;
        Ok(())
    }

    /// Creates the file of a Unix socket.
    pub(crate) fn make_socket(
        &mut self,
        from: Inode,
        path: &[u8],
        permissions: u32,
    ) -> io::Result<Inode> {
        let (folder, name) = self.vacant(self.walk(from, path, AtEnd::Stay)?, false)?;
        self.make(folder, name, Kind::Socket, permissions)
    }

    /// `link`.
    pub(crate) fn link(&mut self, inode: Inode, from: Inode, path: &[u8]) -> io::Result<()> {
        let (folder, name) = self.vacant(self.walk(from, path, AtEnd::Stay)?, false)?;
        let node = self.node(inode);
        if node.is_folder() {
            return Err(error(EPERM));
        }
        if node.names == 0 {
            return Err(error(ENOENT));
        }
        self.check_metadata(true)?;
        self.change_names([(folder, name, Some(inode))]);
        self.is_changed(inode);
        Ok(())
    }

    /// `unlink`. An open file remains usable.
    pub(crate) fn remove_file(&mut self, from: Inode, path: &[u8]) -> io::Result<()> {
        let place = self.walk(from, path, AtEnd::Stay)?;
        let inode = place.inode.ok_or_else(|| error(ENOENT))?;
        let Last::Name(name) = place.last else { return Err(error(EISDIR)) };
        if self.node(inode).is_folder() {
            return Err(error(EISDIR));
        }
        if place.is_folder {
            return Err(error(ENOTDIR));
        }
        self.check_metadata(false)?;
        self.is_changed(inode);
        self.change_names([(place.folder, name, None)]);
        Ok(())
    }

    /// `rmdir`.
    pub(crate) fn remove_folder(&mut self, from: Inode, path: &[u8]) -> io::Result<()> {
        let place = self.walk(from, path, AtEnd::Stay)?;
        let name = match place.last {
            Last::Name(name) => name,
            Last::Itself => return Err(error(EINVAL)),
            Last::Parent => return Err(error(ENOTEMPTY)),
            Last::Root => return Err(error(EBUSY)),
        };
        let inode = place.inode.ok_or_else(|| error(ENOENT))?;
        if !self.folder(inode)?.entries.is_empty() {
            return Err(error(ENOTEMPTY));
        }
        self.check_metadata(false)?;
        self.change_names([(place.folder, name, None)]);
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
        let is_folder = self.node(inode).is_folder();
        if !is_folder && (old.is_folder || new.is_folder) {
            return Err(error(ENOTDIR));
        }
        if is_folder && self.is_within(new.folder, inode) {
            return Err(error(EINVAL));
        }
        if let Some(replaced) = new.inode {
            if replaced == inode {
                return self.check_metadata(true); // Both names refer to the same file.
            }
            if self.is_within(old.folder, replaced) {
                return Err(error(ENOTEMPTY));
            }
            match &self.node(replaced).kind {
                Kind::Folder(_) if !is_folder => return Err(error(EISDIR)),
                Kind::Folder(folder) if !folder.entries.is_empty() => return Err(error(ENOTEMPTY)),
                Kind::File(_) | Kind::Link(_) | Kind::Socket if is_folder => {
                    return Err(error(ENOTDIR));
                }
                _ => {}
            }
        }
        if self.is_removed(new.folder) {
            return Err(error(ENOENT));
        }
        self.check_metadata(true)?;
        if let Some(replaced) = new.inode {
            self.is_changed(replaced);
            self.flush(inode);
        }
        if old.folder != new.folder {
            self.folder_mut(old.folder).synced_with.push(new.folder);
            self.folder_mut(new.folder).synced_with.push(old.folder);
        }
        self.is_changed(inode);
        self.change_names([(new.folder, new_name, Some(inode)), (old.folder, old_name, None)]);
        Ok(())
    }

    /// `readlink`.
    pub(crate) fn read_link(&self, from: Inode, path: &[u8]) -> io::Result<&[u8]> {
        let at_end = if path.ends_with(b"/") { AtEnd::Follow } else { AtEnd::Stay };
        let place = self.walk(from, path, at_end)?;
        match &self.node(self.existing(&place)?).kind {
            Kind::Link(target) => Ok(target),
            _ => Err(error(EINVAL)),
        }
    }

    /// The entries of a directory, sorted by name.
    pub(crate) fn entries(
        &self,
        folder: Inode,
    ) -> io::Result<impl Iterator<Item = (&[u8], Inode, Type)>> {
        let entries = self.folder(folder)?.entries.iter();
        Ok(entries.map(|(name, inode)| (&name[..], *inode, self.stat(*inode).what)))
    }

    /// Checks that a new entry can be created, and returns its directory and name.
    pub(super) fn vacant(&self, place: Place, is_folder: bool) -> io::Result<(Inode, Name)> {
        let Last::Name(name) = place.last else { return Err(error(EEXIST)) };
        if place.inode.is_some() {
            return Err(error(EEXIST));
        }
        if place.is_folder && !is_folder || self.is_removed(place.folder) {
            return Err(error(ENOENT));
        }
        Ok((place.folder, name))
    }

    fn make(
        &mut self,
        folder: Inode,
        name: Name,
        kind: Kind,
        permissions: u32,
    ) -> io::Result<Inode> {
        self.check_metadata(true)?;
        let inode = self.insert(Node::new(kind, permissions, self.now_ns));
        self.change_names([(folder, name, Some(inode))]);
        Ok(inode)
    }

    /// Binds or removes a name, and saves its synced target for a crash.
    pub(super) fn bind(&mut self, folder: Inode, name: Name, inode: Option<Inode>) {
        let now_ns = self.now_ns;
        self.node_mut(folder).is_modified(now_ns);
        let Folder { entries, unsynced, .. } = self.folder_mut(folder);
        if !unsynced.contains_key(&name) {
            let synced = entries.get(&name).copied();
            unsynced.insert(name.clone(), synced);
            if let Some(synced) = synced {
                self.node_mut(synced).earlier_names += 1;
            }
        }
        self.set_name(folder, name, inode);
    }

    pub(super) fn set_name(&mut self, folder: Inode, name: Name, inode: Option<Inode>) {
        if let Some(inode) = inode {
            let node = self.node_mut(inode);
            node.names += 1;
            if let Kind::Folder(moved) = &mut node.kind {
                moved.parent = folder;
            }
        }
        let entries = &mut self.folder_mut(folder).entries;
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
    fn is_within(&self, mut folder: Inode, other: Inode) -> bool {
        while folder != other && folder != ROOT {
            let Ok(Folder { parent, .. }) = self.folder(folder) else { return false };
            folder = *parent;
        }
        folder == other
    }

    /// Whether a directory was removed while in use. Nothing can be created in it.
    fn is_removed(&self, folder: Inode) -> bool {
        self.node(folder).names == 0
    }
}
