//! The simulated disk as `std::fs`: change one import and the same code runs here.
//!
//! Each host has a disk of its own. What was synced survives a crash, the rest is lost; a
//! new file survives only if its directory was synced too ([`sync_dir`]). Calls take no
//! simulated time, unless a [fault](crate::fault::DiskFault) slows them down; then the process
//! stands still from its next await on, as it would in a call that blocks.
//!
//! Outside of a simulation these are the functions of `std::fs`, with two exceptions: [`exists`] gives a plain
//! answer, and [`read_dir`] goes by the order of names, which is the same everywhere.
//!
//! ```
//! // use std::fs::{File, OpenOptions};
//! use holdover::fs::{File, OpenOptions};
//! # use std::io::Write as _;
//! # use holdover::{random::Seed, world::{RunEnd, World}};
//!
//! # let mut world = World::new(Seed(1), Default::default());
//! # world.client("store", || async {
//! let mut journal = OpenOptions::new().append(true).create(true).open("/journal")?;
//! journal.write_all(b"paid 7")?;
//! journal.sync_all()?;
//! assert_eq!(File::open("/journal")?.metadata()?.len(), 6);
//! # std::io::Result::Ok(()) });
//! # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
//! ```

mod entries;
mod file;
mod metadata;
mod options;

use std::ffi::OsString;
use std::fs::Permissions;
use std::io::{self, Read as _, Write as _};
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use libc::{O_DIRECTORY, O_RDONLY};

use crate::world::context::is_simulated;
use crate::world::syscall::{Answer, file as call};
use call::HERE;
pub use entries::{DirEntry, ReadDir};
pub use file::File;
pub use metadata::{FileType, Metadata};
pub use options::OpenOptions;

/// The [point](crate::point()) that a host reaches whenever something is about to be synced: a fault
/// there strikes between a write and its sync. The code goes on to its next await, but of what it does
/// after a crash nothing reaches the disk.
///
/// ```
/// use holdover::fault::{Fault, PlannedFault, Trigger};
/// use holdover::fs::{self, SYNC};
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
///
/// world.client("store", || async {
///     assert!(!fs::exists("/journal")); // Not at the second start either.
///     fs::write("/journal", "paid 7")?;
///     fs::sync_dir("/")
/// });
/// let trigger = Trigger::Point { host: "store".into(), name: SYNC.into(), nth: 1 };
/// let fault = Fault::Crash { host: "store".into(), restart_after_us: 1_000_000 };
/// world.plan(PlannedFault { trigger, fault })?;
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
/// # assert_eq!(world.now(), Duration::from_secs(1));
/// # Ok::<(), holdover::world::UnknownHost>(())
/// ```
pub use crate::world::SYNC;
pub use crate::world::WRITE;

/// What a host answers to a call; none answers where code looks on from outside of it.
fn on_host<T>(answer: Answer<T>) -> io::Result<T> {
    let none =
        "a file of a simulated host is only there for code on that host, not for an observer";
    answer.unwrap_or_else(|| Err(io::Error::other(none)))
}

/// A path as the system takes it.
fn bytes(path: &Path) -> io::Result<&[u8]> {
    let bytes = path.as_os_str().as_bytes();
    if bytes.contains(&0) {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, "a path cannot have a zero in it"));
    }
    Ok(bytes)
}

fn path(bytes: Vec<u8>) -> PathBuf {
    OsString::from_vec(bytes).into()
}

fn mode(permissions: &Permissions) -> u32 {
    permissions.mode()
}

fn nanoseconds(time: SystemTime) -> io::Result<u64> {
    let since_1970 = time.duration_since(UNIX_EPOCH).ok();
    let ns = since_1970.and_then(|time| u64::try_from(time.as_nanos()).ok());
    ns.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "a time from 1970 to 2554"))
}

macro_rules! either {
    ($($(#[$doc:meta])* $name:ident($($argument:ident),+) -> $gives:ty: $simulated:expr, $real:expr;)+) => {$(
        $(#[$doc])*
        ///
        /// # Errors
        ///
        /// When what it needs is not there, or is in the way.
        pub fn $name($($argument: impl AsRef<Path>),+) -> io::Result<$gives> {
            $(let $argument = $argument.as_ref();)+
            if is_simulated() {
                on_host($simulated($(bytes($argument)?),+))
            } else {
                $real($($argument),+)
            }
        }
    )+};
}

either! {
    /// What is known about a file or folder.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7")?;
    /// assert_eq!(fs::metadata("/journal")?.len(), 6);
    /// assert!(fs::metadata("/ledger").is_err());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    metadata(path) -> Metadata: |path| call::stat_at(HERE, path, true).map(|stat| stat.map(Metadata::simulated)), |path| std::fs::metadata(path).map(Metadata::real);
    /// What is known about a file, folder or link: of a link, not of what it leads to.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::symlink("/releases/7", "/current")?; // There is no such release yet.
    /// assert!(fs::symlink_metadata("/current").is_ok());
    /// assert!(fs::metadata("/current").is_err());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    symlink_metadata(path) -> Metadata: |path| call::stat_at(HERE, path, false).map(|stat| stat.map(Metadata::simulated)), |path| std::fs::symlink_metadata(path).map(Metadata::real);
    /// Makes a folder.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::create_dir("/shop")?;
    /// fs::write("/shop/journal", "paid 7")?;
    /// assert!(fs::create_dir("/shop").is_err()); // It is there.
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    create_dir(path) -> (): |path| call::make_folder(HERE, path, 0o777), std::fs::create_dir;
    /// Removes a file.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7")?;
    /// fs::remove_file("/journal")?;
    /// assert!(!fs::exists("/journal"));
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    remove_file(path) -> (): |path| call::remove_file(HERE, path), std::fs::remove_file;
    /// Removes an empty folder.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::create_dir("/shop")?;
    /// fs::write("/shop/journal", "paid 7")?;
    /// assert!(fs::remove_dir("/shop").is_err()); // It is not empty.
    /// fs::remove_file("/shop/journal")?;
    /// assert!(fs::remove_dir("/shop").is_ok());
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    remove_dir(path) -> (): |path| call::remove_folder(HERE, path), std::fs::remove_dir;
    /// Gives a file or folder another name.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/balance", "100")?;
    /// fs::write("/balance.new", "70")?;
    /// fs::rename("/balance.new", "/balance")?; // Nobody ever reads half a balance.
    /// assert_eq!(fs::read("/balance")?, b"70");
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    rename(from, to) -> (): |from, to| call::rename((HERE, from), (HERE, to), false), std::fs::rename;
    /// Gives a file another name; it is gone when the last one is.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::write("/journal", "paid 7")?;
    /// fs::hard_link("/journal", "/journal.old")?;
    /// fs::remove_file("/journal")?;
    /// assert_eq!(fs::read("/journal.old")?, b"paid 7");
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    hard_link(original, link) -> (): |original, link| call::link((HERE, original), (HERE, link), false), std::fs::hard_link;
    /// Makes a name that leads to another path, whether there is something or not. `std` has it for each kind
    /// of system, as `std::os::unix::fs::symlink`.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::symlink("/journal.7", "/journal")?;
    /// fs::write("/journal", "paid 7")?;
    /// assert_eq!(fs::read("/journal.7")?, b"paid 7");
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    symlink(original, link) -> (): |original, link| call::make_link(original, HERE, link), std::os::unix::fs::symlink;
    /// What a symbolic link leads to.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::symlink("releases/7", "/current")?;
    /// assert_eq!(fs::read_link("/current")?, std::path::Path::new("releases/7"));
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    read_link(link) -> PathBuf: |link| call::read_link(HERE, link).map(|target| target.map(path)), std::fs::read_link;
    /// The same path from the root on, without links, `.` and `..`.
    ///
    /// ```
    /// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client("store", || async {
    /// fs::symlink("/tmp", "/scratch")?;
    /// fs::write("/tmp/journal", "paid 7")?;
    /// assert_eq!(fs::canonicalize("/scratch/../tmp/journal")?, std::path::Path::new("/tmp/journal"));
    /// # std::io::Result::Ok(()) });
    /// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
    /// ```
    canonicalize(path) -> PathBuf: |path| call::real_path(path).map(|real| real.map(self::path)), std::fs::canonicalize;
}

/// A file's content.
///
/// ```
/// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// fs::write("/journal", [7, 8])?;
/// assert_eq!(fs::read("/journal")?, [7, 8]);
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
///
/// # Errors
///
/// When it is not there.
pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    let mut content = Vec::with_capacity(usize::try_from(file.metadata()?.len()).unwrap_or(0));
    file.read_to_end(&mut content)?;
    Ok(content)
}

/// A file's content, as text.
///
/// ```
/// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// fs::write("/journal", "paid 7\npaid 8\n")?;
/// assert_eq!(fs::read_to_string("/journal")?.lines().last(), Some("paid 8"));
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
///
/// # Errors
///
/// When it is not there, or is no text.
pub fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    let mut text = String::new();
    File::open(path)?.read_to_string(&mut text)?;
    Ok(text)
}

/// Replaces a file's content; the file is made if it is not there.
///
/// ```
/// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// fs::write("/balance", "100")?;
/// fs::write("/balance", "70")?;
/// assert_eq!(fs::read("/balance")?, b"70");
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
///
/// # Errors
///
/// When its folder is not there, or the disk fails.
pub fn write(path: impl AsRef<Path>, content: impl AsRef<[u8]>) -> io::Result<()> {
    File::create(path)?.write_all(content.as_ref())
}

/// Copies a file, with its permissions. Gives how many bytes there were.
///
/// ```
/// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// fs::write("/journal", "paid 7")?;
/// assert_eq!(fs::copy("/journal", "/journal.old")?, 6);
/// fs::write("/journal", "")?;
/// assert_eq!(fs::read("/journal.old")?, b"paid 7");
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
///
/// # Errors
///
/// When it is not there, or the disk fails.
pub fn copy(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<u64> {
    let mut from = File::open(from)?;
    let known = from.metadata()?;
    if !known.is_file() {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, "only files can be copied"));
    }
    let permissions = known.permissions();
    let mut to = File::create(to)?;
    to.set_permissions(permissions)?;
    io::copy(&mut from, &mut to)
}

/// Says who may do what with a file or folder. On a simulated host nobody is kept from anything.
///
/// ```
/// # use std::{fs::Permissions, os::unix::fs::PermissionsExt as _};
/// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// fs::write("/key", "7")?;
/// fs::set_permissions("/key", Permissions::from_mode(0o600))?;
/// assert_eq!(fs::metadata("/key")?.permissions().mode() & 0o777, 0o600);
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
///
/// # Errors
///
/// When it is not there.
pub fn set_permissions(path: impl AsRef<Path>, permissions: Permissions) -> io::Result<()> {
    if is_simulated() {
        let path = bytes(path.as_ref())?;
        on_host(call::set_permissions_at(HERE, path, mode(&permissions)))
    } else {
        std::fs::set_permissions(path, permissions)
    }
}

/// Makes a folder, and those above it.
///
/// ```
/// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// for _start in 0..2 {
///     fs::create_dir_all("/shop/2026")?; // Not an error if they are there.
/// }
/// assert!(fs::exists("/shop/2026"));
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
///
/// # Errors
///
/// When something else has one of the names.
pub fn create_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref();
    if !is_simulated() {
        return std::fs::create_dir_all(path);
    }
    if path.as_os_str().is_empty() {
        return Ok(());
    }
    let is_missing = |made: &io::Result<()>| matches!(made, Err(error) if error.kind() == io::ErrorKind::NotFound);
    let mut made = create_dir(path);
    if is_missing(&made)
        && let Some(above) = path.parent()
    {
        create_dir_all(above)?;
        made = create_dir(path);
    }
    made.or_else(
        |error| if metadata(path).is_ok_and(|known| known.is_dir()) { Ok(()) } else { Err(error) },
    )
}

/// Removes a folder and all that is in it.
///
/// ```
/// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// fs::create_dir("/shop")?;
/// fs::write("/shop/journal", "paid 7")?;
/// fs::remove_dir_all("/shop")?;
/// assert!(!fs::exists("/shop/journal"));
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
///
/// # Errors
///
/// When it is not there, or is a file.
pub fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref();
    if !is_simulated() {
        return std::fs::remove_dir_all(path);
    }
    if symlink_metadata(path)?.is_symlink() {
        return remove_file(path); // What it leads to stays.
    }
    for entry in read_dir(path)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            remove_dir_all(entry.path())?;
        } else {
            remove_file(entry.path())?;
        }
    }
    remove_dir(path)
}

/// Makes what was made, renamed or removed in a folder durable.
///
/// `std::fs` has no name for this: on Unix, a folder is opened and synced like a file.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{fs::{self, File}, random::Seed, world::{RunEnd, World, fail_stop}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// if !fs::exists("/shop") {
///     fs::create_dir("/shop")?;
///     fs::sync_dir("/")?;
///     File::create("/shop/journal")?.sync_all()?; // Its folder is not synced.
///     fail_stop(Duration::from_secs(1)).await; // The machine crashes and starts again.
/// }
/// assert!(!fs::exists("/shop/journal"));
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
///
/// # Errors
///
/// When there is no such folder, or the disk fails.
pub fn sync_dir(path: impl AsRef<Path>) -> io::Result<()> {
    OpenOptions::new().read(true).custom_flags(O_DIRECTORY).open(path)?.sync_all()
}

/// Whether there is such a file or folder.
///
/// ```
/// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// let is_first_start = !fs::exists("/journal");
/// assert!(is_first_start);
/// fs::write("/journal", "")?;
/// assert!(fs::exists("/journal"));
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
pub fn exists(path: impl AsRef<Path>) -> bool {
    metadata(path).is_ok()
}

/// All that is in a folder, in the order of the names.
///
/// ```
/// # use holdover::{fs, random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// fs::create_dir("/shop")?;
/// for segment in ["/shop/journal.2", "/shop/journal.1"] {
///     fs::write(segment, "paid 7")?;
/// }
/// let first = fs::read_dir("/shop")?.next().unwrap()?;
/// assert_eq!(first.path(), std::path::Path::new("/shop/journal.1"));
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
///
/// # Errors
///
/// When there is no such folder.
pub fn read_dir(path: impl AsRef<Path>) -> io::Result<ReadDir> {
    let folder = path.as_ref();
    if !is_simulated() {
        let entries = std::fs::read_dir(folder)?.map(|entry| {
            let entry = entry?;
            let what = FileType::real(entry.file_type()?);
            Ok(DirEntry::new(folder, entry.file_name(), what))
        });
        return entries.collect::<io::Result<_>>().map(ReadDir::new);
    }
    let opened = on_host(call::open(HERE, bytes(folder)?, O_RDONLY | O_DIRECTORY, 0))?;
    let entries = on_host(call::entries(opened));
    on_host(crate::world::syscall::close(opened))?;
    let entry = |entry: call::Entry| {
        DirEntry::new(folder, OsString::from_vec(entry.name), FileType::simulated(entry.what))
    };
    Ok(ReadDir::new(entries?.into_iter().map(entry).collect()))
}
