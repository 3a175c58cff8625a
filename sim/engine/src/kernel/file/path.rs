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
pub(super) struct Resolved {
    /// The directory in which the last component was looked up.
    pub(super) directory: Inode,
    pub(super) last: Last,
    pub(super) inode: Option<Inode>,
    /// Whether the path ends with a slash, and so must name a directory.
    pub(super) is_directory: bool,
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
    pub(super) fn walk(&self, from: Inode, path: &[u8], at_end: AtEnd) -> io::Result<Resolved> {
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
    ) -> io::Result<Resolved> {
        if path.is_empty() {
            return Err(error(ENOENT));
        }
        let is_directory = path.ends_with(b"/");
        let mut directory = if path.starts_with(b"/") { ROOT } else { from };
        let mut names = path.split(|byte| *byte == b'/').filter(|name| !name.is_empty()).peekable();
        while let Some(name) = names.next() {
            if name.len() > NAME_MAX {
                return Err(error(ENAMETOOLONG));
            }
            let is_last = names.peek().is_none();
            let within = self.directory(directory)?;
            let (last, inode) = match name {
                b"." => (Last::Itself, Some(directory)),
                b".." => (Last::Parent, Some(within.parent)),
                _ if is_last && is_directory && at_end == AtEnd::FollowToMake => {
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
                let mut resolved = self.walk_on(directory, target, then, links)?;
                if is_last {
                    resolved.is_directory |= is_directory;
                    return Ok(resolved);
                }
                directory = resolved.inode.ok_or_else(|| error(ENOENT))?;
            } else if is_last {
                return Ok(Resolved { directory, last, inode, is_directory });
            } else {
                directory = inode.ok_or_else(|| error(ENOENT))?;
            }
        }
        Ok(Resolved { directory: ROOT, last: Last::Root, inode: Some(ROOT), is_directory })
    }

    /// The canonical path of a directory, or `None` if it was removed.
    pub(crate) fn path_of(&self, mut directory: Inode) -> Option<Vec<u8>> {
        let mut names = Vec::new();
        while directory != ROOT {
            let parent = self.directory(directory).ok()?.parent;
            let mut entries = self.directory(parent).ok()?.entries.iter();
            names.push(&entries.find(|(_, inode)| **inode == directory)?.0[..]);
            directory = parent;
        }
        names.reverse();
        Some([b"/", &names.join(&b'/')[..]].concat())
    }

    /// `realpath`.
    pub(crate) fn real_path(&self, from: Inode, path: &[u8]) -> io::Result<Vec<u8>> {
        let resolved = self.walk(from, path, AtEnd::Follow)?;
        let inode = self.existing(&resolved)?;
        let path = match resolved.last {
            Last::Name(name) => self.path_of(resolved.directory).map(|mut path| {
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
