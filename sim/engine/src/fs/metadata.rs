//! File metadata.

use std::fs::Permissions;
use std::io;
use std::os::unix::fs::FileTypeExt as _;
use std::os::unix::fs::{MetadataExt, PermissionsExt as _};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use libc::{S_IFDIR, S_IFLNK, S_IFREG, S_IFSOCK};

use crate::kernel::file::{Stat, Type};

/// Metadata of a file, directory or symbolic link, like [`std::fs::Metadata`].
#[derive(Clone, Debug)]
pub struct Metadata(Source);

#[derive(Clone, Debug)]
enum Source {
    Simulated(Stat),
    Real(std::fs::Metadata),
}

impl Metadata {
    pub(super) fn simulated(stat: Stat) -> Self {
        Self(Source::Simulated(stat))
    }

    pub(super) fn real(metadata: std::fs::Metadata) -> Self {
        Self(Source::Real(metadata))
    }

    /// Returns the size in bytes.
    #[expect(clippy::len_without_is_empty, reason = "matches `std::fs::Metadata`")]
    pub fn len(&self) -> u64 {
        match &self.0 {
            Source::Simulated(stat) => stat.length,
            Source::Real(real) => real.len(),
        }
    }

    /// Returns `true` for a directory.
    pub fn is_dir(&self) -> bool {
        self.file_type().is_dir()
    }

    /// Returns `true` for a regular file.
    pub fn is_file(&self) -> bool {
        self.file_type().is_file()
    }
    /// Returns `true` for a symbolic link. See [`symlink_metadata`](super::symlink_metadata).
    pub fn is_symlink(&self) -> bool {
        self.file_type().is_symlink()
    }

    /// Returns the file type.
    pub fn file_type(&self) -> FileType {
        match &self.0 {
            Source::Simulated(stat) => FileType(Some(stat.what)),
            Source::Real(real) => FileType::real(real.file_type()),
        }
    }

    /// Returns the permissions.
    pub fn permissions(&self) -> Permissions {
        Permissions::from_mode(self.mode())
    }

    /// Returns the modification time, by the host's clock.
    ///
    /// # Errors
    ///
    /// Fails on platforms that do not record it.
    pub fn modified(&self) -> io::Result<SystemTime> {
        match &self.0 {
            Source::Simulated(stat) => Ok(time(stat.modified_ns)),
            Source::Real(real) => real.modified(),
        }
    }

    /// Returns the access time. Simulated reads do not update it, as with `noatime`.
    ///
    /// # Errors
    ///
    /// Fails on platforms that do not record it.
    pub fn accessed(&self) -> io::Result<SystemTime> {
        match &self.0 {
            Source::Simulated(stat) => Ok(time(stat.accessed_ns)),
            Source::Real(real) => real.accessed(),
        }
    }

    /// Returns the creation time.
    ///
    /// # Errors
    ///
    /// Fails on platforms that do not record it.
    pub fn created(&self) -> io::Result<SystemTime> {
        match &self.0 {
            Source::Simulated(stat) => Ok(time(stat.created_ns)),
            Source::Real(real) => real.created(),
        }
    }
}

/// Converts nanoseconds since 1970.
fn time(ns: u64) -> SystemTime {
    UNIX_EPOCH + Duration::from_nanos(ns)
}

macro_rules! numbers {
    ($($name:ident -> $type:ty: $simulated:expr;)+) => {
        /// On a simulated host, all files belong to root and are on one device.
        impl MetadataExt for Metadata {
            $(fn $name(&self) -> $type {
                match &self.0 {
                    Source::Simulated(stat) => $simulated(stat),
                    Source::Real(real) => real.$name(),
                }
            })+
        }
    };
}

numbers! {
    dev -> u64: |_: &Stat| 1;
    ino -> u64: Stat::inode;
    mode -> u32: |stat: &Stat| stat.permissions | kind(stat.what);
    nlink -> u64: |stat: &Stat| stat.links.into();
    uid -> u32: |_: &Stat| 0;
    gid -> u32: |_: &Stat| 0;
    rdev -> u64: |_: &Stat| 0;
    size -> u64: |stat: &Stat| stat.length;
    atime -> i64: |stat: &Stat| seconds(stat.accessed_ns);
    atime_nsec -> i64: |stat: &Stat| rest(stat.accessed_ns);
    mtime -> i64: |stat: &Stat| seconds(stat.modified_ns);
    mtime_nsec -> i64: |stat: &Stat| rest(stat.modified_ns);
    ctime -> i64: |stat: &Stat| seconds(stat.changed_ns);
    ctime_nsec -> i64: |stat: &Stat| rest(stat.changed_ns);
    blksize -> u64: |_: &Stat| 4_096;
    blocks -> u64: |stat: &Stat| stat.length.div_ceil(512);
}

fn kind(what: Type) -> u32 {
    // The constants are `u32` on Linux, and `u16` on some other platforms.
    #[allow(clippy::useless_conversion, reason = "needed on other platforms")]
    match what {
        Type::File => S_IFREG.into(),
        Type::Folder => S_IFDIR.into(),
        Type::Link => S_IFLNK.into(),
        Type::Socket => S_IFSOCK.into(),
    }
}

fn seconds(ns: u64) -> i64 {
    (ns / 1_000_000_000).cast_signed()
}

fn rest(ns: u64) -> i64 {
    (ns % 1_000_000_000).cast_signed()
}

/// The type of a directory entry, like [`std::fs::FileType`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FileType(
    /// `None` for types that only real machines have, such as devices.
    Option<Type>,
);

impl FileType {
    pub(super) fn simulated(what: Type) -> Self {
        Self(Some(what))
    }

    pub(super) fn real(what: std::fs::FileType) -> Self {
        let known = [
            (what.is_file(), Type::File),
            (what.is_dir(), Type::Folder),
            (what.is_symlink(), Type::Link),
            (what.is_socket(), Type::Socket),
        ];
        Self(known.into_iter().find(|(is_match, _)| *is_match).map(|(_, what)| what))
    }

    /// Returns `true` for a regular file.
    pub fn is_file(&self) -> bool {
        self.0 == Some(Type::File)
    }

    /// Returns `true` for a directory.
    pub fn is_dir(&self) -> bool {
        self.0 == Some(Type::Folder)
    }

    /// Returns `true` for a symbolic link.
    pub fn is_symlink(&self) -> bool {
        self.0 == Some(Type::Link)
    }
}
