//! What is in a folder.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::vec::IntoIter;

use super::{FileType, Metadata, symlink_metadata};

/// All that is in a folder, in the order of the names. [`read_dir`](super::read_dir) gives it.
///
/// ```
/// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// fs::create_dir("/shop")?;
/// for segment in ["/shop/journal.2", "/shop/journal.1"] {
///     fs::write(segment, "paid 7")?;
/// }
/// let names = fs::read_dir("/shop")?.map(|entry| Ok(entry?.file_name()));
/// let names = names.collect::<std::io::Result<Vec<_>>>()?;
/// assert_eq!(names, ["journal.1", "journal.2"]); // In the order in which they are to be read.
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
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

/// One of them.
///
/// ```
/// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// fs::write("/tmp/journal", "paid 7")?;
/// let entry = fs::read_dir("/tmp")?.next().unwrap()?;
/// assert_eq!(entry.path(), std::path::Path::new("/tmp/journal"));
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
#[derive(Debug)]
pub struct DirEntry {
    folder: PathBuf,
    name: OsString,
    what: FileType,
}

impl DirEntry {
    pub(super) fn new(folder: &Path, name: OsString, what: FileType) -> Self {
        Self { folder: folder.to_owned(), name, what }
    }

    /// Its path: that of the folder, as it was asked for, and its name.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/tmp/journal", "paid 7")?;
    /// let entry = fs::read_dir("/tmp/..")?.next().unwrap()?;
    /// assert_eq!(entry.path(), std::path::Path::new("/tmp/../tmp"));
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn path(&self) -> PathBuf {
        self.folder.join(&self.name)
    }

    /// Its name.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// let entry = fs::read_dir("/")?.next().unwrap()?;
    /// assert_eq!(entry.file_name(), "tmp");
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn file_name(&self) -> OsString {
        self.name.clone()
    }

    /// What it is.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// let entry = fs::read_dir("/")?.next().unwrap()?;
    /// assert!(entry.file_type()?.is_dir());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// None; `std` has some on a few systems.
    pub fn file_type(&self) -> io::Result<FileType> {
        Ok(self.what)
    }

    /// What is known about it; if it is a link, about the link.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/tmp/journal", "paid 7")?;
    /// let entry = fs::read_dir("/tmp")?.next().unwrap()?;
    /// assert_eq!(entry.metadata()?.len(), 6);
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// When it is not there any more.
    pub fn metadata(&self) -> io::Result<Metadata> {
        symlink_metadata(self.path())
    }
}
