//! An open file.

use std::io::{self, IoSlice, IoSliceMut, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt;
use std::time::SystemTime;

use super::{Metadata, nanoseconds, on_host};
use crate::world::syscall::{self, file as call};

/// An open file, like [`std::fs::File`].
#[derive(Debug)]
pub struct File(Handle);

#[derive(Debug)]
enum Handle {
    Simulated(Descriptor),
    Real(std::fs::File),
}

/// A file descriptor of the calling host.
#[derive(Debug)]
struct Descriptor(i32);

impl Drop for Descriptor {
    fn drop(&mut self) {
        // Outside a host, there is nothing to close.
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

    /// Makes the file's contents durable. A new file also needs [`sync_dir`](super::sync_dir).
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
    /// Fails if the disk does. The state of unsynced data is then unknown: recover from the disk
    /// instead of retrying.
    pub fn sync_all(&self) -> io::Result<()> {
        match &self.0 {
            Handle::Real(file) => file.sync_all(),
            Handle::Simulated(file) => on_host(call::sync(file.0)),
        }
    }

    /// Like [`sync_all`](Self::sync_all), but may skip metadata that is not needed to read the
    /// data.
    ///
    /// # Errors
    ///
    /// Fails if the disk does.
    pub fn sync_data(&self) -> io::Result<()> {
        match &self.0 {
            Handle::Real(file) => file.sync_data(),
            Handle::Simulated(_) => self.sync_all(),
        }
    }

    /// Truncates the file or extends it with zeros.
    ///
    /// # Errors
    ///
    /// Fails if the file is not open for writing, or the disk fails.
    pub fn set_len(&self, size: u64) -> io::Result<()> {
        match &self.0 {
            Handle::Real(file) => file.set_len(size),
            Handle::Simulated(file) => on_host(call::set_length(file.0, size)),
        }
    }

    /// Returns the file's metadata.
    ///
    /// # Errors
    ///
    /// Returns the operating system's error.
    pub fn metadata(&self) -> io::Result<Metadata> {
        match &self.0 {
            Handle::Real(file) => file.metadata().map(Metadata::real),
            Handle::Simulated(file) => on_host(call::stat(file.0)).map(Metadata::simulated),
        }
    }
    /// Returns a second handle that shares this file's cursor.
    ///
    /// # Errors
    ///
    /// Fails if too many files are open.
    pub fn try_clone(&self) -> io::Result<Self> {
        match &self.0 {
            Handle::Real(file) => file.try_clone().map(Self::real),
            Handle::Simulated(file) => on_host(syscall::duplicate(file.0, 0)).map(Self::simulated),
        }
    }

    /// Sets the file's permissions. Simulated hosts do not enforce them.
    ///
    /// # Errors
    ///
    /// Returns the operating system's error.
    pub fn set_permissions(&self, permissions: std::fs::Permissions) -> io::Result<()> {
        match &self.0 {
            Handle::Real(file) => file.set_permissions(permissions),
            Handle::Simulated(file) => {
                on_host(call::set_permissions(file.0, super::mode(&permissions)))
            }
        }
    }

    /// Sets the file's modification time.
    ///
    /// # Errors
    ///
    /// Returns the operating system's error.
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

/// Positioned reads and writes, which ignore the cursor.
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
