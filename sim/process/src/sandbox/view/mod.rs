//! The supervisor's access to the files of a sandbox.
//!
//! A plain path through `/proc/ID/root` would follow an absolute link to the real machine, so every
//! lookup is confined with `RESOLVE_IN_ROOT`.

mod lookups;

use std::cell::RefCell;
use std::fs::{self, File, Metadata};
use std::io;
use std::os::fd::{AsFd, AsRawFd as _, OwnedFd};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::fcntl::{OFlag, OpenHow, ResolveFlag, openat2, readlinkat};
use nix::sys::stat::{FileStat, fstat};
use nix::sys::statvfs::fstatvfs;
use nix::unistd::Pid;

use lookups::Lookups;

pub(crate) struct View {
    root: File,
    /// The tracer's directory of descriptors. The way to it costs more than reading a link there.
    descriptors: File,
    pub(crate) lookups: RefCell<Lookups>,
}

/// A directory entry in a sandbox. Operations on its path must not follow a final link.
pub(crate) struct Entry {
    path: PathBuf,
    _parent: OwnedFd,
}

impl AsRef<Path> for Entry {
    fn as_ref(&self) -> &Path {
        &self.path
    }
}

/// A path that leads to the open file.
pub(crate) fn link_to(descriptor: impl AsFd) -> PathBuf {
    format!("/proc/thread-self/fd/{}", descriptor.as_fd().as_raw_fd()).into()
}

/// The path of an open file, as its sandbox sees it.
pub(crate) fn path_of(descriptor: impl AsFd) -> io::Result<PathBuf> {
    fs::read_link(link_to(&descriptor))
}

/// Opens the same file for reading, with an offset and locks of its own.
pub(crate) fn reopen(descriptor: impl AsFd) -> io::Result<File> {
    File::open(link_to(&descriptor))
}

impl View {
    pub(super) fn of(process: Pid) -> io::Result<Self> {
        Ok(Self {
            root: File::open(format!("/proc/{process}/root"))?,
            descriptors: File::open("/proc/thread-self/fd")?,
            lookups: RefCell::default(),
        })
    }

    pub(crate) fn locate(&self, path: &Path) -> io::Result<OwnedFd> {
        self.open(path, OFlag::O_PATH)
    }

    fn open(&self, path: &Path, flags: OFlag) -> io::Result<OwnedFd> {
        self.open_with(path, flags, ResolveFlag::empty())
    }

    fn open_with(&self, path: &Path, flags: OFlag, limits: ResolveFlag) -> io::Result<OwnedFd> {
        let how = OpenHow::new().flags(flags).resolve(ResolveFlag::RESOLVE_IN_ROOT | limits);
        loop {
            match openat2(&self.root, path, how) {
                // A rename or mount anywhere on the machine interrupts a lookup of `..`.
                Err(Errno::EAGAIN) => {}
                result => return Ok(result?),
            }
        }
    }

    /// Opens a file for reading, if it is a regular one.
    pub(crate) fn open_regular(&self, path: &Path) -> Option<(File, Metadata)> {
        let file = File::from(self.open(path, OFlag::O_NONBLOCK | OFlag::O_NOCTTY).ok()?);
        file.metadata().ok().filter(Metadata::is_file).map(|status| (file, status))
    }

    /// Whether no part of a path is a link. The path need not exist.
    pub(crate) fn lacks_links(&self, path: &Path) -> bool {
        let result = self.open_with(path, OFlag::O_PATH, ResolveFlag::RESOLVE_NO_SYMLINKS);
        result.err().is_none_or(|error| error.kind() == io::ErrorKind::NotFound)
    }

    /// Like [`path_of`], but faster.
    pub(crate) fn path_of(&self, descriptor: impl AsFd) -> io::Result<PathBuf> {
        let number = descriptor.as_fd().as_raw_fd().to_string();
        Ok(readlinkat(&self.descriptors, number.as_str())?.into())
    }

    /// The path of an open file, which is looked up once for consecutive calls.
    pub(crate) fn recent_path_of(&self, file: &OwnedFd, status: &FileStat) -> Option<PathBuf> {
        self.lookups.borrow_mut().path_of(status, || self.path_of(file).ok())
    }

    /// The real device and inode number of a file or link.
    pub(crate) fn inode(&self, path: &Path) -> Option<(u64, u64)> {
        let real = fstat(self.open(path, OFlag::O_PATH | OFlag::O_NOFOLLOW).ok()?).ok()?;
        Some((real.st_dev, real.st_ino))
    }

    /// The free blocks of the file system that holds all changes. Its free inodes would not do,
    /// because a lookup in an overlay can use some for attributes.
    pub(crate) fn free_blocks(&self) -> io::Result<u64> {
        Ok(fstatvfs(&self.root)?.blocks_free())
    }

    /// Resolves all links in an absolute path that exists.
    pub(crate) fn canonicalize(&self, path: &Path) -> io::Result<PathBuf> {
        self.path_of(self.locate(path)?)
    }

    pub(crate) fn entry(&self, path: &Path) -> io::Result<Entry> {
        let parent = self.locate(path.parent().unwrap_or(path))?;
        let path = link_to(&parent).join(path.file_name().unwrap_or(".".as_ref()));
        Ok(Entry { path, _parent: parent })
    }
}
