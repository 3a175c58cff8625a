//! An open file.

use std::io::{self, IoSlice, IoSliceMut, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::SystemTime;

use super::{Metadata, OpenOptions, nanoseconds, on_host};
use crate::world::syscall::{self, file as call};

/// An open file.
///
/// ```
/// # use std::io::{Read as _, Seek as _, SeekFrom, Write as _};
/// # use holdover::{fs::OpenOptions, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// let mut journal = OpenOptions::new().read(true).write(true).create(true).open("/journal")?;
/// journal.write_all(b"paid 7, paid 8")?;
///
/// let mut last = String::new();
/// journal.seek(SeekFrom::Start(8))?;
/// journal.read_to_string(&mut last)?;
/// assert_eq!(last, "paid 8");
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
#[derive(Debug)]
pub struct File(Handle);

#[derive(Debug)]
enum Handle {
    Simulated(Descriptor),
    Real(std::fs::File),
}

/// A number by which the calling process knows what it has opened.
#[derive(Debug)]
struct Descriptor(i32);

impl Drop for Descriptor {
    fn drop(&mut self) {
        // Where there is no host any more, nothing is open.
        let _closed = syscall::close(self.0);
    }
}

impl File {
    pub(super) fn simulated(descriptor: i32) -> Self {
        Self(Handle::Simulated(Descriptor(descriptor)))
    }

    pub(super) fn real(file: std::fs::File) -> Self {
        Self(Handle::Real(file))
    }

    /// Opens a file for reading.
    ///
    /// ```
    /// # use std::io::{ErrorKind, Read as _};
    /// # use holdover::{fs::{self, File}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// let missing = File::open("/journal").unwrap_err();
    /// assert_eq!(missing.kind(), ErrorKind::NotFound); // This is the first start.
    ///
    /// fs::write("/journal", "paid 7")?;
    /// let mut journal = String::new();
    /// File::open("/journal")?.read_to_string(&mut journal)?;
    /// assert_eq!(journal, "paid 7");
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// When it is not there.
    pub fn open(path: impl AsRef<Path>) -> io::Result<Self> {
        OpenOptions::new().read(true).open(path)
    }

    /// Opens a file for writing; it is made if it is not there, and emptied if it is.
    ///
    /// ```
    /// # use std::io::Write as _;
    /// # use holdover::{fs::{self, File}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/balance", "100")?;
    /// File::create("/balance")?.write_all(b"70")?;
    /// assert_eq!(fs::read("/balance")?, b"70");
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// When its folder is not there.
    pub fn create(path: impl AsRef<Path>) -> io::Result<Self> {
        OpenOptions::new().write(true).create(true).truncate(true).open(path)
    }

    /// Makes a file, for reading and writing; fails if there is one.
    ///
    /// ```
    /// # use std::io::{ErrorKind, Write as _};
    /// # use holdover::{fs::{self, File}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// File::create_new("/lock")?.write_all(b"worker 7")?;
    /// let taken = File::create_new("/lock").unwrap_err();
    /// assert_eq!(taken.kind(), ErrorKind::AlreadyExists);
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// When it is there, or its folder is not.
    pub fn create_new(path: impl AsRef<Path>) -> io::Result<Self> {
        OpenOptions::new().read(true).write(true).create_new(true).open(path)
    }

    /// The same as [`OpenOptions::new`].
    ///
    /// ```
    /// # use holdover::{fs::{self, File}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// assert!(File::options().append(true).open("/journal").is_err()); // It is not there.
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    /// Makes all that was written to the file durable. A new file also needs its folder
    /// synced: [`sync_dir`](super::sync_dir).
    ///
    /// ```
    /// # use std::io::Write as _;
    /// # use std::time::Duration;
    /// # use holdover::{fs::{self, File}, random::Seed, world::{RunEnd, World, fail_stop}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// if !fs::exists("/journal") {
    ///     let mut journal = File::create("/journal")?;
    ///     journal.write_all(b"paid 7")?;
    ///     journal.sync_all()?;
    ///     fs::sync_dir("/")?;
    ///     journal.write_all(b", paid 8")?;
    ///     fail_stop(Duration::from_secs(1)).await; // The machine crashes and starts again.
    /// }
    /// assert_eq!(fs::read("/journal")?, b"paid 7");
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// When the disk fails. Nothing is known then of what was written: do not try again, but
    /// start anew from what is there.
    pub fn sync_all(&self) -> io::Result<()> {
        match &self.0 {
            Handle::Real(file) => file.sync_all(),
            Handle::Simulated(file) => on_host(call::sync(file.0)),
        }
    }

    /// The same, without what is not needed to read the data again.
    ///
    /// ```
    /// # use std::io::Write as _;
    /// # use std::time::Duration;
    /// # use holdover::{fs::{self, File}, random::Seed, world::{RunEnd, World, fail_stop}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// if !fs::exists("/journal") {
    ///     let mut journal = File::create("/journal")?;
    ///     fs::sync_dir("/")?; // Once. From now on each record needs one sync.
    ///     journal.write_all(b"paid 7")?;
    ///     journal.sync_data()?;
    ///     fail_stop(Duration::from_secs(1)).await;
    /// }
    /// assert_eq!(fs::read("/journal")?, b"paid 7");
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// As for [`sync_all`](Self::sync_all).
    pub fn sync_data(&self) -> io::Result<()> {
        match &self.0 {
            Handle::Real(file) => file.sync_data(),
            Handle::Simulated(_) => self.sync_all(),
        }
    }

    /// Cuts the file off, or extends it with zeros.
    ///
    /// ```
    /// # use holdover::{fs::{self, OpenOptions}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7, pa")?; // A crash has torn the second record.
    /// OpenOptions::new().write(true).open("/journal")?.set_len(6)?;
    /// assert_eq!(fs::read("/journal")?, b"paid 7");
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// When it is not open for writing, or the disk fails.
    pub fn set_len(&self, size: u64) -> io::Result<()> {
        match &self.0 {
            Handle::Real(file) => file.set_len(size),
            Handle::Simulated(file) => on_host(call::set_length(file.0, size)),
        }
    }

    /// What is known about the file.
    ///
    /// ```
    /// # use std::io::Write as _;
    /// # use holdover::{fs::File, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// let mut journal = File::create("/journal")?;
    /// journal.write_all(b"paid 7")?;
    /// assert_eq!(journal.metadata()?.len(), 6); // Where the next record begins.
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// When the system does not tell.
    pub fn metadata(&self) -> io::Result<Metadata> {
        match &self.0 {
            Handle::Real(file) => file.metadata().map(Metadata::real),
            Handle::Simulated(file) => on_host(call::stat(file.0)).map(Metadata::simulated),
        }
    }
    /// Another handle for the same open file: both read and write at the same place.
    ///
    /// ```
    /// # use std::io::Write as _;
    /// # use holdover::{fs::{self, File}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// let mut journal = File::create("/journal")?;
    /// journal.try_clone()?.write_all(b"paid 7")?;
    /// journal.write_all(b", paid 8")?;
    /// assert_eq!(fs::read("/journal")?, b"paid 7, paid 8");
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// When too many files are open.
    pub fn try_clone(&self) -> io::Result<Self> {
        match &self.0 {
            Handle::Real(file) => file.try_clone().map(Self::real),
            Handle::Simulated(file) => on_host(syscall::duplicate(file.0, 0)).map(Self::simulated),
        }
    }

    /// Says who may do what with it. On a simulated host nobody is kept from anything.
    ///
    /// ```
    /// # use std::os::unix::fs::PermissionsExt as _;
    /// # use holdover::{fs::{self, File}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// let key = File::create("/key")?;
    /// let mut permissions = key.metadata()?.permissions();
    /// permissions.set_mode(0o600);
    /// key.set_permissions(permissions)?;
    /// assert_eq!(fs::metadata("/key")?.permissions().mode() & 0o777, 0o600);
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// When the system refuses it.
    pub fn set_permissions(&self, permissions: std::fs::Permissions) -> io::Result<()> {
        match &self.0 {
            Handle::Real(file) => file.set_permissions(permissions),
            Handle::Simulated(file) => {
                on_host(call::set_permissions(file.0, super::mode(&permissions)))
            }
        }
    }

    /// Says when it was written to last.
    ///
    /// ```
    /// # use std::time::{Duration, UNIX_EPOCH};
    /// # use holdover::{fs::{self, File}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// let unpacked = File::create("/readme")?;
    /// let written = UNIX_EPOCH + Duration::from_secs(1_000_000_000); // So says the archive.
    /// unpacked.set_modified(written)?;
    /// assert_eq!(fs::metadata("/readme")?.modified()?, written);
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// When the system refuses it.
    pub fn set_modified(&self, time: SystemTime) -> io::Result<()> {
        match &self.0 {
            Handle::Real(file) => file.set_modified(time),
            Handle::Simulated(file) => {
                on_host(call::set_times(file.0, None, Some(nanoseconds(time)?)))
            }
        }
    }
}

impl Read for &File {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match &self.0 {
            Handle::Real(file) => (&mut &*file).read(buffer),
            Handle::Simulated(file) => {
                on_host(syscall::read(file.0, &mut [IoSliceMut::new(buffer)]))
            }
        }
    }
}

impl Seek for &File {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        match &self.0 {
            Handle::Real(file) => (&mut &*file).seek(to),
            Handle::Simulated(file) => on_host(call::seek(file.0, to)),
        }
    }
}

impl Write for &File {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &self.0 {
            Handle::Real(file) => (&mut &*file).write(bytes),
            Handle::Simulated(file) => on_host(syscall::write(file.0, &[IoSlice::new(bytes)])),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for File {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        (&*self).read(buffer)
    }
}

impl Seek for File {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        (&*self).seek(to)
    }
}

impl Write for File {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        (&*self).write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads and writes at a place, wherever the file is.
impl FileExt for File {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        match &self.0 {
            Handle::Real(file) => file.read_at(buffer, offset),
            Handle::Simulated(file) => {
                on_host(call::read_at(file.0, &mut [IoSliceMut::new(buffer)], offset))
            }
        }
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize> {
        match &self.0 {
            Handle::Real(file) => file.write_at(bytes, offset),
            Handle::Simulated(file) => {
                on_host(call::write_at(file.0, &[IoSlice::new(bytes)], offset))
            }
        }
    }
}
