//! How a file is opened.

use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use libc::{O_ACCMODE, O_APPEND, O_CLOEXEC, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY};

use super::{File, bytes, on_host};
use crate::world::context::is_simulated;
use crate::world::syscall::file as call;

/// How a file is opened.
///
/// ```
/// # use std::io::Write as _;
/// # use holdover::{fs::{self, OpenOptions}, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// for record in ["paid 7", ", paid 8"] {
///     let mut journal = OpenOptions::new().append(true).create(true).open("/journal")?;
///     journal.write_all(record.as_bytes())?;
/// }
/// assert_eq!(fs::read("/journal")?, b"paid 7, paid 8");
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "they are those of `std::fs::OpenOptions`")]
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

impl OpenOptions {
    /// Nothing is allowed at first.
    ///
    /// ```
    /// # use std::io::Read as _;
    /// # use holdover::{fs::{self, OpenOptions}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7")?;
    /// let mut journal = OpenOptions::new().write(true).open("/journal")?;
    /// assert!(journal.read_to_string(&mut String::new()).is_err()); // Nobody has asked for that.
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn new() -> Self {
        Self::default()
    }

    /// For reading.
    ///
    /// ```
    /// # use std::io::Write as _;
    /// # use holdover::{fs::{self, OpenOptions}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7")?;
    /// let mut journal = OpenOptions::new().read(true).open("/journal")?;
    /// assert!(journal.write_all(b"paid 8").is_err());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn read(&mut self, read: bool) -> &mut Self {
        self.reads = read;
        self.real.read(read);
        self
    }

    /// For writing.
    ///
    /// ```
    /// # use std::io::Write as _;
    /// # use holdover::{fs::{self, OpenOptions}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "owed 7")?;
    /// OpenOptions::new().write(true).open("/journal")?.write_all(b"paid")?;
    /// assert_eq!(fs::read("/journal")?, b"paid 7"); // What is not written over stays.
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn write(&mut self, write: bool) -> &mut Self {
        self.writes = write;
        self.real.write(write);
        self
    }

    /// For writing at its end, wherever that is.
    ///
    /// ```
    /// # use std::io::Write as _;
    /// # use holdover::{fs::{self, OpenOptions}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7")?;
    /// OpenOptions::new().append(true).open("/journal")?.write_all(b", paid 8")?;
    /// assert_eq!(fs::read("/journal")?, b"paid 7, paid 8");
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn append(&mut self, append: bool) -> &mut Self {
        self.appends = append;
        self.real.append(append);
        self
    }

    /// Empties it.
    ///
    /// ```
    /// # use holdover::{fs::{self, OpenOptions}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7")?;
    /// let journal = OpenOptions::new().write(true).truncate(true).open("/journal")?;
    /// assert_eq!(journal.metadata()?.len(), 0);
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn truncate(&mut self, truncate: bool) -> &mut Self {
        self.truncates = truncate;
        self.real.truncate(truncate);
        self
    }

    /// Makes it if it is not there.
    ///
    /// ```
    /// # use holdover::{fs::OpenOptions, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// let mut options = OpenOptions::new();
    /// assert!(options.append(true).open("/journal").is_err());
    /// assert!(options.create(true).open("/journal").is_ok());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn create(&mut self, create: bool) -> &mut Self {
        self.creates = create;
        self.real.create(create);
        self
    }

    /// Makes it, and fails if it is there.
    ///
    /// ```
    /// # use std::io::ErrorKind;
    /// # use holdover::{fs::OpenOptions, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// let mut lock = OpenOptions::new();
    /// lock.write(true).create_new(true);
    /// assert!(lock.open("/lock").is_ok());
    /// assert_eq!(lock.open("/lock").unwrap_err().kind(), ErrorKind::AlreadyExists);
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn create_new(&mut self, create_new: bool) -> &mut Self {
        self.creates_new = create_new;
        self.real.create_new(create_new);
        self
    }

    /// Opens the file.
    ///
    /// ```
    /// # use std::io::ErrorKind;
    /// # use holdover::{fs::{self, OpenOptions}, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// let mut options = OpenOptions::new();
    /// options.append(true).create(true);
    /// assert_eq!(options.open("/shop/journal").unwrap_err().kind(), ErrorKind::NotFound);
    /// fs::create_dir("/shop")?;
    /// assert!(options.open("/shop/journal").is_ok());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// When it, or its folder, is not there; or is, and must not be.
    pub fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let path = path.as_ref();
        if !is_simulated() {
            return self.real.open(path).map(File::real);
        }
        let path = bytes(path)?;
        on_host(call::open(call::HERE, path, self.flags()?, self.permissions)).map(File::simulated)
    }

    /// Refuses what `std` refuses.
    fn flags(&self) -> io::Result<i32> {
        let access = match (self.reads, self.writes, self.appends) {
            (true, false, false) => O_RDONLY,
            (false, true, false) => O_WRONLY,
            (true, true, false) => O_RDWR,
            (false, _, true) => O_WRONLY | O_APPEND,
            (true, _, true) => O_RDWR | O_APPEND,
            (false, false, false) => {
                return refused("a file has to be opened for reading, writing or appending");
            }
        };
        let changes = self.truncates || self.creates || self.creates_new;
        if changes && !self.writes && !self.appends {
            return refused("what is made or emptied has to be opened for writing or appending");
        }
        if self.appends && self.truncates && !self.creates_new {
            return refused("what is emptied cannot be appended to");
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
