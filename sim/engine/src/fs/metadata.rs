//! What is known about a file, folder or link.

use std::fs::Permissions;
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt as _};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use libc::{S_IFDIR, S_IFLNK, S_IFREG};

use crate::kernel::file::{Stat, Type};

/// What is known about a file or folder.
///
/// ```
/// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// fs::write("/journal", "paid 7")?;
/// let before = fs::metadata("/journal")?;
/// fs::write("/journal", "paid 7, paid 8")?;
/// assert_ne!(fs::metadata("/journal")?.len(), before.len()); // There is something new to read.
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
#[derive(Clone, Debug)]
pub struct Metadata(Known);

#[derive(Clone, Debug)]
enum Known {
    Simulated(Stat),
    Real(std::fs::Metadata),
}

impl Metadata {
    pub(super) fn simulated(stat: Stat) -> Self {
        Self(Known::Simulated(stat))
    }

    pub(super) fn real(metadata: std::fs::Metadata) -> Self {
        Self(Known::Real(metadata))
    }

    /// How many bytes are in the file.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7")?;
    /// assert_eq!(fs::metadata("/journal")?.len(), 6);
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    #[expect(clippy::len_without_is_empty, reason = "it is `std::fs::Metadata`'s")]
    pub fn len(&self) -> u64 {
        match &self.0 {
            Known::Simulated(stat) => stat.length,
            Known::Real(real) => real.len(),
        }
    }

    /// Whether it is a folder.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::create_dir("/shop")?;
    /// assert!(fs::metadata("/shop")?.is_dir());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn is_dir(&self) -> bool {
        self.file_type().is_dir()
    }

    /// Whether it is a file.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7")?;
    /// assert!(fs::metadata("/journal")?.is_file());
    /// assert!(!fs::metadata("/")?.is_file());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn is_file(&self) -> bool {
        self.file_type().is_file()
    }
    /// Whether it is a symbolic link, which only [`symlink_metadata`](super::symlink_metadata) sees.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::symlink("/releases/7", "/current")?;
    /// assert!(fs::symlink_metadata("/current")?.is_symlink());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn is_symlink(&self) -> bool {
        self.file_type().is_symlink()
    }

    /// What it is.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// assert!(fs::metadata("/")?.file_type().is_dir());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn file_type(&self) -> FileType {
        match &self.0 {
            Known::Simulated(stat) => FileType(Some(stat.what)),
            Known::Real(real) => FileType::real(real.file_type()),
        }
    }

    /// Who may do what with it.
    ///
    /// ```
    /// # use std::os::unix::fs::PermissionsExt as _;
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7")?;
    /// assert_eq!(fs::metadata("/journal")?.permissions().mode() & 0o777, 0o644);
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn permissions(&self) -> Permissions {
        Permissions::from_mode(self.mode())
    }

    /// When it was written to last, by the clock of its host.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7")?;
    /// let before = fs::metadata("/journal")?.modified()?;
    /// holdover::time::sleep(Duration::from_secs(2)).await;
    /// fs::write("/journal", "paid 7, paid 8")?;
    /// let passed = fs::metadata("/journal")?.modified()?.duration_since(before).unwrap();
    /// assert_eq!(passed, Duration::from_secs(2));
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// On a system that does not know.
    pub fn modified(&self) -> io::Result<SystemTime> {
        match &self.0 {
            Known::Simulated(stat) => Ok(time(stat.modified_ns)),
            Known::Real(real) => real.modified(),
        }
    }

    /// When it was read last. On a simulated host reading does not count, as if its disk were mounted with
    /// `noatime`.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7")?;
    /// let journal = fs::metadata("/journal")?;
    /// assert_eq!(journal.accessed()?, journal.created()?);
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// On a system that does not know.
    pub fn accessed(&self) -> io::Result<SystemTime> {
        match &self.0 {
            Known::Simulated(stat) => Ok(time(stat.accessed_ns)),
            Known::Real(real) => real.accessed(),
        }
    }

    /// When it was made.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "")?;
    /// let made = fs::metadata("/journal")?.created()?;
    /// holdover::time::sleep(Duration::from_secs(2)).await;
    /// fs::write("/journal", "paid 7")?;
    /// assert_eq!(fs::metadata("/journal")?.created()?, made);
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    ///
    /// # Errors
    ///
    /// On a system that does not know.
    pub fn created(&self) -> io::Result<SystemTime> {
        match &self.0 {
            Known::Simulated(stat) => Ok(time(stat.created_ns)),
            Known::Real(real) => real.created(),
        }
    }
}

/// A time since 1970.
fn time(ns: u64) -> SystemTime {
    UNIX_EPOCH + Duration::from_nanos(ns)
}

macro_rules! numbers {
    ($($name:ident -> $type:ty: $simulated:expr;)+) => {
        /// What Unix systems say. Of a simulated host everything belongs to root, and to one disk.
        impl MetadataExt for Metadata {
            $(fn $name(&self) -> $type {
                match &self.0 {
                    Known::Simulated(stat) => $simulated(stat),
                    Known::Real(real) => real.$name(),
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
    // Linux has them as 32 bits, others as 16.
    #[allow(clippy::useless_conversion, reason = "it is one elsewhere")]
    match what {
        Type::File => S_IFREG.into(),
        Type::Folder => S_IFDIR.into(),
        Type::Link => S_IFLNK.into(),
    }
}

fn seconds(ns: u64) -> i64 {
    (ns / 1_000_000_000).cast_signed()
}

fn rest(ns: u64) -> i64 {
    (ns % 1_000_000_000).cast_signed()
}

/// What something with a name is.
///
/// ```
/// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// fs::create_dir("/shop")?;
/// assert!(fs::metadata("/shop")?.file_type().is_dir());
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FileType(
    /// `None` for devices and the like, which are on real machines only.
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
        ];
        Self(known.into_iter().find(|(is_it, _)| *is_it).map(|(_, what)| what))
    }

    /// Whether it is a file.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7")?;
    /// assert!(fs::metadata("/journal")?.file_type().is_file());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn is_file(&self) -> bool {
        self.0 == Some(Type::File)
    }

    /// Whether it is a folder.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// assert!(fs::metadata("/")?.file_type().is_dir());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn is_dir(&self) -> bool {
        self.0 == Some(Type::Folder)
    }

    /// Whether it is a symbolic link.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::symlink("/releases/7", "/current")?;
    /// assert!(fs::symlink_metadata("/current")?.file_type().is_symlink());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    pub fn is_symlink(&self) -> bool {
        self.0 == Some(Type::Link)
    }
}
