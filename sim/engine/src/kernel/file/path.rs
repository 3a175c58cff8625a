//! Path resolution.

use std::io;

use libc::{EISDIR, ELOOP, ENAMETOOLONG, ENOENT};

use super::node::{Kind, Name};
use super::{Files, Inode, ROOT};
use crate::kernel::error;

/// The maximum lengths of a path, including its NUL terminator, and of a name.
const PATH_MAX: usize = 4_096;
const NAME_MAX: usize = 255;
/// The maximum number of symbolic links in one resolution.
const LINKS_MAX: u32 = 40;

/// A resolved path, whose last component may not exist.
pub(super) struct Place {
    /// The directory in which the last component was looked up.
    pub(super) folder: Inode,
    pub(super) last: Last,
    pub(super) inode: Option<Inode>,
    /// Whether the path ends with a slash, and so must name a directory.
    pub(super) is_folder: bool,
}

/// The last component of a path.
pub(super) enum Last {
    Name(Name),
    /// `.`
    Itself,
    /// `..`
    Parent,
    /// `/`
    Root,
}

/// The treatment of a symbolic link in the last component.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum AtEnd {
    /// Do not follow it.
    Stay,
    /// Follow it.
    Follow,
    /// Follow it in order to create a file, so a trailing slash is an error.
    FollowToMake,
}

impl Files {
    /// Resolves a path, starting at the directory `from`.
    pub(super) fn walk(&self, from: Inode, path: &[u8], at_end: AtEnd) -> io::Result<Place> {
        if path.len() >= PATH_MAX {
            return Err(error(ENAMETOOLONG));
        }
        self.walk_on(from, path, at_end, &mut 0)
    }

    fn walk_on(
        &self,
        from: Inode,
        path: &[u8],
        at_end: AtEnd,
        links: &mut u32,
    ) -> io::Result<Place> {
        if path.is_empty() {
            return Err(error(ENOENT));
        }
        let is_folder = path.ends_with(b"/");
        let mut folder = if path.starts_with(b"/") { ROOT } else { from };
        let mut names = path.split(|byte| *byte == b'/').filter(|name| !name.is_empty()).peekable();
        while let Some(name) = names.next() {
            if name.len() > NAME_MAX {
                return Err(error(ENAMETOOLONG));
            }
            let is_last = names.peek().is_none();
            let within = self.folder(folder)?;
            let (last, inode) = match name {
                b"." => (Last::Itself, Some(folder)),
                b".." => (Last::Parent, Some(within.parent)),
                _ if is_last && is_folder && at_end == AtEnd::FollowToMake => {
                    return Err(error(EISDIR));
                }
                name => (Last::Name(name.into()), within.entries.get(name).copied()),
            };
            if let Some(Kind::Link(target)) = inode.map(|inode| &self.node(inode).kind)
                && (at_end != AtEnd::Stay || !is_last)
            {
                *links += 1;
                if *links > LINKS_MAX {
                    return Err(error(ELOOP));
                }
                let then = if is_last { at_end } else { AtEnd::Follow };
                let mut place = self.walk_on(folder, target, then, links)?;
                if is_last {
                    place.is_folder |= is_folder;
                    return Ok(place);
                }
                folder = place.inode.ok_or_else(|| error(ENOENT))?;
            } else if is_last {
                return Ok(Place { folder, last, inode, is_folder });
            } else {
                folder = inode.ok_or_else(|| error(ENOENT))?;
            }
        }
        Ok(Place { folder: ROOT, last: Last::Root, inode: Some(ROOT), is_folder })
    }

    /// The canonical path of a directory, or `None` if it was removed.
    pub(crate) fn path_of(&self, mut folder: Inode) -> Option<Vec<u8>> {
        let mut names = Vec::new();
        while folder != ROOT {
            let parent = self.folder(folder).ok()?.parent;
            let mut entries = self.folder(parent).ok()?.entries.iter();
            names.push(&entries.find(|(_, inode)| **inode == folder)?.0[..]);
            folder = parent;
        }
        names.reverse();
        Some([b"/", &names.join(&b'/')[..]].concat())
    }

    /// `realpath`.
    pub(crate) fn real_path(&self, from: Inode, path: &[u8]) -> io::Result<Vec<u8>> {
        let place = self.walk(from, path, AtEnd::Follow)?;
        let inode = self.existing(&place)?;
        let path = match place.last {
            Last::Name(name) => self.path_of(place.folder).map(|mut path| {
                if path != b"/" {
                    path.push(b'/');
                }
                path.extend(name);
                path
            }),
            _ => self.path_of(inode),
        };
        path.ok_or_else(|| error(ENOENT))
    }
}
