//! The results of path lookups, which stay valid until a program changes a name or a permission.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::fcntl::AtFlags;
use nix::sys::stat::{FileStat, fstatat};

/// Each takes one of the tracer's descriptors.
const DIRECTORIES_MAX: usize = 64;

#[derive(Default)]
pub(crate) struct Lookups {
    /// The directories in which each process has found a file itself, so that it may search them.
    /// `None` stands for one that looks different from outside, as those in `/proc` do.
    directories: BTreeMap<(u64, Vec<u8>), Option<OwnedFd>>,
    /// The device, inode and path of the latest open file. A program makes several calls on each.
    latest_file: Option<((u64, u64), PathBuf)>,
}

/// Splits an absolute path after its last slash. `Path` would drop a final slash or dot.
fn split(path: &Path) -> Option<(&[u8], &[u8])> {
    let bytes = path.as_os_str().as_bytes();
    let (parent, name) = bytes.split_at(bytes.iter().rposition(|byte| *byte == b'/')? + 1);
    let is_plain = bytes.len() < libc::PATH_MAX as usize && !matches!(name, b"" | b"." | b"..");
    (path.is_absolute() && is_plain).then_some((parent, name))
}

impl Lookups {
    /// Notes that `process` has found `path`. `open` gets its directory, unless that is known.
    pub(crate) fn add(
        &mut self,
        process: u64,
        path: &Path,
        open: impl FnOnce(&Path) -> Option<OwnedFd>,
    ) {
        let Some((parent, _)) = split(path) else { return };
        if self.directories.len() == DIRECTORIES_MAX {
            self.directories.clear();
        }
        let entry = self.directories.entry((process, parent.into()));
        entry.or_insert_with(|| open(OsStr::from_bytes(parent).as_ref()));
    }

    /// The real status that `process` would get. Returns `None` if only the process can tell.
    pub(crate) fn status(&self, process: u64, path: &Path) -> Option<nix::Result<FileStat>> {
        let (parent, name) = split(path)?;
        let directory = self.directories.get(&(process, parent.into()))?.as_ref()?;
        match fstatat(directory, name, AtFlags::AT_SYMLINK_NOFOLLOW) {
            Ok(status) if status.st_mode & libc::S_IFMT != libc::S_IFLNK => Some(Ok(status)),
            Err(Errno::ENOENT) => Some(Err(Errno::ENOENT)),
            _ => None,
        }
    }

    pub(super) fn path_of(
        &mut self,
        status: &FileStat,
        find: impl FnOnce() -> Option<PathBuf>,
    ) -> Option<PathBuf> {
        let inode = (status.st_dev, status.st_ino);
        if self.latest_file.as_ref().is_none_or(|(latest, _)| *latest != inode) {
            self.latest_file = Some((inode, find()?));
        }
        self.latest_file.as_ref().map(|(_, path)| path.clone())
    }
}
