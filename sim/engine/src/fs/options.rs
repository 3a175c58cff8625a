//! Opening files.

use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use libc::{O_ACCMODE, O_APPEND, O_CLOEXEC, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY};

use super::{File, bytes, on_host};
use crate::world::context::is_simulated;
use crate::world::syscall::file as call;

/// Options for opening a file, like [`std::fs::OpenOptions`].
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "matches `std::fs::OpenOptions`")]
pub struct OpenOptions {
    real: std::fs::OpenOptions,
    reads: bool,
    writes: bool,
    appends: bool,
    truncates: bool,
    creates: bool,
    creates_new: bool,
    permissions: u32,
    flags: i32,
}

impl Default for OpenOptions {
    fn default() -> Self {
        Self {
            real: std::fs::OpenOptions::new(),
            reads: false,
            writes: false,
            appends: false,
            truncates: false,
            creates: false,
            creates_new: false,
            permissions: 0o666,
            flags: 0,
        }
    }
}

impl File {
    /// Opens a file for reading.
    ///
    /// # Errors
    ///
    /// Fails if the file does not exist.
    pub fn open(path: impl AsRef<Path>) -> io::Result<Self> {
        OpenOptions::new().read(true).open(path)
    }

    /// Opens a file for writing, creating or truncating it.
    ///
    /// # Errors
    ///
    /// Fails if the parent directory does not exist.
    pub fn create(path: impl AsRef<Path>) -> io::Result<Self> {
        OpenOptions::new().write(true).create(true).truncate(true).open(path)
    }

    /// Creates a new file for reading and writing.
    ///
    /// # Errors
    ///
    /// Fails if the file exists or its parent directory does not.
    pub fn create_new(path: impl AsRef<Path>) -> io::Result<Self> {
        OpenOptions::new().read(true).write(true).create_new(true).open(path)
    }

    /// The same as [`OpenOptions::new`].
    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }
}

impl OpenOptions {
    /// Creates options with every flag unset.
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets read access.
    pub fn read(&mut self, read: bool) -> &mut Self {
        self.reads = read;
        self.real.read(read);
        self
    }

    /// Sets write access.
    pub fn write(&mut self, write: bool) -> &mut Self {
        self.writes = write;
        self.real.write(write);
        self
    }

    /// Makes every write go to the end of the file.
    pub fn append(&mut self, append: bool) -> &mut Self {
        self.appends = append;
        self.real.append(append);
        self
    }

    /// Truncates the file on opening.
    pub fn truncate(&mut self, truncate: bool) -> &mut Self {
        self.truncates = truncate;
        self.real.truncate(truncate);
        self
    }

    /// Creates the file if it does not exist.
    pub fn create(&mut self, create: bool) -> &mut Self {
        self.creates = create;
        self.real.create(create);
        self
    }

    /// Creates the file, failing if it exists.
    pub fn create_new(&mut self, create_new: bool) -> &mut Self {
        self.creates_new = create_new;
        self.real.create_new(create_new);
        self
    }

    /// Opens the file at `path`.
    ///
    /// # Errors
    ///
    /// Fails if the options conflict, the file or its directory is missing, or `create_new` finds
    /// an existing file.
    pub fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let path = path.as_ref();
        if !is_simulated() {
            return self.real.open(path).map(File::real);
        }
        let path = bytes(path)?;
        on_host(call::open(call::HERE, path, self.flags()?, self.permissions)).map(File::simulated)
    }

    /// Rejects the same combinations as `std`.
    fn flags(&self) -> io::Result<i32> {
        let access = match (self.reads, self.writes, self.appends) {
            (true, false, false) => O_RDONLY,
            (false, true, false) => O_WRONLY,
            (true, true, false) => O_RDWR,
            (false, _, true) => O_WRONLY | O_APPEND,
            (true, _, true) => O_RDWR | O_APPEND,
            (false, false, false) => {
                return refused("opening a file requires read, write or append access");
            }
        };
        let changes = self.truncates || self.creates || self.creates_new;
        if changes && !self.writes && !self.appends {
            return refused("creating or truncating a file requires write or append access");
        }
        if self.appends && self.truncates && !self.creates_new {
            return refused("truncate and append cannot be combined");
        }
        let when = match (self.creates, self.truncates, self.creates_new) {
            (_, _, true) => O_CREAT | O_EXCL,
            (true, true, false) => O_CREAT | O_TRUNC,
            (true, false, false) => O_CREAT,
            (false, true, false) => O_TRUNC,
            (false, false, false) => 0,
        };
        Ok(access | when | O_CLOEXEC | self.flags & !O_ACCMODE)
    }
}

fn refused<T>(why: &str) -> io::Result<T> {
    Err(io::Error::new(io::ErrorKind::InvalidInput, why))
}

impl OpenOptionsExt for OpenOptions {
    fn mode(&mut self, mode: u32) -> &mut Self {
        self.permissions = mode;
        self.real.mode(mode);
        self
    }

    fn custom_flags(&mut self, flags: i32) -> &mut Self {
        self.flags = flags;
        self.real.custom_flags(flags);
        self
    }
}
