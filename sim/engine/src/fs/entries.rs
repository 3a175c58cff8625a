//! Directory listings.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::vec::IntoIter;

use super::{FileType, Metadata, symlink_metadata};

/// An iterator over a directory's entries, sorted by name. See [`read_dir`](super::read_dir).
#[derive(Debug)]
pub struct ReadDir(IntoIter<DirEntry>);

impl ReadDir {
    pub(super) fn new(mut entries: Vec<DirEntry>) -> Self {
        entries.sort_by(|one, other| one.name.cmp(&other.name));
        Self(entries.into_iter())
    }
}

impl Iterator for ReadDir {
    type Item = io::Result<DirEntry>;

    fn next(&mut self) -> Option<Self::Item> {
        self.0.next().map(Ok)
    }
}

/// An entry returned by [`ReadDir`].
#[derive(Debug)]
pub struct DirEntry {
    directory: PathBuf,
    name: OsString,
    what: FileType,
}

impl DirEntry {
    pub(super) fn new(directory: &Path, name: OsString, what: FileType) -> Self {
        Self { directory: directory.to_owned(), name, what }
    }

    /// Returns the path given to `read_dir`, joined with this entry's name.
    pub fn path(&self) -> PathBuf {
        self.directory.join(&self.name)
    }

    /// Returns the entry's name.
    pub fn file_name(&self) -> OsString {
        self.name.clone()
    }

    /// Returns the entry's type.
    ///
    /// # Errors
    ///
    /// Never fails. The signature matches `std`.
    pub fn file_type(&self) -> io::Result<FileType> {
        Ok(self.what)
    }

    /// Returns the entry's metadata without following symbolic links.
    ///
    /// # Errors
    ///
    /// Fails if the entry no longer exists.
    pub fn metadata(&self) -> io::Result<Metadata> {
        symlink_metadata(self.path())
    }
}
