//! A replacement for `std::fs` that uses the simulated disk.
//!
//! Each host has its own disk. Only synced data is sure to survive a power loss, and a new file
//! only if its directory was synced too ([`sync_dir`]); see
//! [`Filesystem`](crate::world::Filesystem). Calls take no simulated time unless a
//! [fault](crate::fault::DiskFault) slows them.
//!
//! Outside a simulation these functions delegate to `std::fs`. Two differ from it: [`exists`]
//! returns a plain `bool`, and [`read_dir`] sorts by name.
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

/// The [failpoint](crate::point()) that a host reaches before every sync.
///
/// A fault here falls between a write and its sync. After a crash the task runs on to its next
/// `await`, but nothing reaches the disk.
///
/// ```
/// use holdover::fault::{Fault, PlannedFault, Trigger};
/// use holdover::fs::{self, SYNC};
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
///
/// world.client("store", || async {
///     assert!(!fs::exists("/journal")); // Also after the reboot.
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

/// Waits for a slow disk and converts a system call's result.
///
/// An observer has no host, so its calls fail.
fn on_host<T>(result: Answer<T>) -> io::Result<T> {
    call::serve_delay();
    let none = "simulated files are accessible only to code on their host, not to observers";
    result.unwrap_or_else(|| Err(io::Error::other(none)))
}

/// Converts a path for a system call.
fn bytes(path: &Path) -> io::Result<&[u8]> {
    let bytes = path.as_os_str().as_bytes();
    if bytes.contains(&0) {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, "path contains a NUL byte"));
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
    ns.ok_or_else(|| {
        io::Error::new(
            io::ErrorKind::InvalidInput,
            "file time must be between the years 1970 and 2554",
        )
    })
}

macro_rules! either {
    ($($(#[$doc:meta])* $name:ident($($argument:ident),+) -> $gives:ty: $simulated:expr, $real:expr;)+) => {$(
        $(#[$doc])*
        ///
        /// # Errors
        ///
        /// Fails in the same cases as its counterpart in `std`.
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
    /// Returns the metadata at `path`, following symbolic links.
    metadata(path) -> Metadata: |path| call::stat_at(HERE, path, true).map(|stat| stat.map(Metadata::simulated)), |path| std::fs::metadata(path).map(Metadata::real);
    /// Returns the metadata at `path` without following a final symbolic link.
    symlink_metadata(path) -> Metadata: |path| call::stat_at(HERE, path, false).map(|stat| stat.map(Metadata::simulated)), |path| std::fs::symlink_metadata(path).map(Metadata::real);
    /// Creates a directory.
    create_dir(path) -> (): |path| call::make_folder(HERE, path, 0o777), std::fs::create_dir;
    /// Removes a file.
    remove_file(path) -> (): |path| call::remove_file(HERE, path), std::fs::remove_file;
    /// Removes an empty directory.
    remove_dir(path) -> (): |path| call::remove_folder(HERE, path), std::fs::remove_dir;
    /// Renames a file or directory, replacing `to` if it exists.
    rename(from, to) -> (): |from, to| call::rename((HERE, from), (HERE, to), false), std::fs::rename;
    /// Creates a hard link.
    hard_link(original, link) -> (): |original, link| call::link((HERE, original), (HERE, link), false), std::fs::hard_link;
    /// Creates a symbolic link, like `std::os::unix::fs::symlink`. The target need not exist.
    symlink(original, link) -> (): |original, link| call::make_link(original, HERE, link), std::os::unix::fs::symlink;
    /// Returns the target of a symbolic link.
    read_link(link) -> PathBuf: |link| call::read_link(HERE, link).map(|target| target.map(path)), std::fs::read_link;
    /// Returns the absolute path with symbolic links, `.` and `..` resolved.
    canonicalize(path) -> PathBuf: |path| call::real_path(path).map(|real| real.map(self::path)), std::fs::canonicalize;
}

/// Reads a whole file.
///
/// # Errors
///
/// Fails if the file does not exist.
pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    let mut content = Vec::with_capacity(usize::try_from(file.metadata()?.len()).unwrap_or(0));
    file.read_to_end(&mut content)?;
    Ok(content)
}

/// Reads a whole file into a string.
///
/// # Errors
///
/// Fails if the file does not exist or is not UTF-8.
pub fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    let mut text = String::new();
    File::open(path)?.read_to_string(&mut text)?;
    Ok(text)
}

/// Replaces a file's contents, creating it if necessary.
///
/// # Errors
///
/// Fails if the parent directory does not exist, or the disk fails.
pub fn write(path: impl AsRef<Path>, content: impl AsRef<[u8]>) -> io::Result<()> {
    File::create(path)?.write_all(content.as_ref())
}

/// Copies a file and its permissions, and returns the number of bytes copied.
///
/// # Errors
///
/// Fails if `from` is not a file, or the disk fails.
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

/// Sets the permissions at `path`. Simulated hosts do not enforce them.
///
/// # Errors
///
/// Fails if `path` does not exist.
pub fn set_permissions(path: impl AsRef<Path>, permissions: Permissions) -> io::Result<()> {
    if is_simulated() {
        let path = bytes(path.as_ref())?;
        on_host(call::set_permissions_at(HERE, path, mode(&permissions)))
    } else {
        std::fs::set_permissions(path, permissions)
    }
}

/// Creates a directory and any missing parents.
///
/// # Errors
///
/// Fails if a component exists and is not a directory.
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

/// Removes a directory and its contents.
///
/// # Errors
///
/// Fails if `path` does not exist or is a file.
pub fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref();
    if !is_simulated() {
        return std::fs::remove_dir_all(path);
    }
    if symlink_metadata(path)?.is_symlink() {
        return remove_file(path); // The link's target is kept.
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

/// Makes creations, renames and removals in a directory durable.
///
/// With `std::fs` on Unix, this is `File::open(path)?.sync_all()`.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{fs::{self, File}, random::Seed, world::{RunEnd, World, fail_stop}};
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client("store", || async {
/// if !fs::exists("/shop") {
///     fs::create_dir("/shop")?;
///     fs::sync_dir("/")?;
///     File::create("/shop/journal")?.sync_all()?; // Its directory is not synced.
///     fail_stop(Duration::from_secs(1)).await; // The machine crashes and starts again.
/// }
/// assert!(!fs::exists("/shop/journal"));
/// # std::io::Result::Ok(()) });
/// # assert_eq!(world.run_until_clients_end(std::time::Duration::MAX), RunEnd::Stopped);
/// ```
///
/// # Errors
///
/// Fails if the directory does not exist, or the disk fails.
pub fn sync_dir(path: impl AsRef<Path>) -> io::Result<()> {
    OpenOptions::new().read(true).custom_flags(O_DIRECTORY).open(path)?.sync_all()
}

/// Returns `true` if `path` exists.
pub fn exists(path: impl AsRef<Path>) -> bool {
    metadata(path).is_ok()
}

/// Lists a directory, sorted by name.
///
/// # Errors
///
/// Fails if the directory does not exist.
pub fn read_dir(path: impl AsRef<Path>) -> io::Result<ReadDir> {
    let directory = path.as_ref();
    if !is_simulated() {
        let entries = std::fs::read_dir(directory)?.map(|entry| {
            let entry = entry?;
            let what = FileType::real(entry.file_type()?);
            Ok(DirEntry::new(directory, entry.file_name(), what))
        });
        return entries.collect::<io::Result<_>>().map(ReadDir::new);
    }
    let opened = on_host(call::open(HERE, bytes(directory)?, O_RDONLY | O_DIRECTORY, 0))?;
    let entries = on_host(call::entries(opened));
    on_host(crate::world::syscall::close(opened))?;
    let entry = |entry: call::Entry| {
        DirEntry::new(directory, OsString::from_vec(entry.name), FileType::simulated(entry.what))
    };
    Ok(ReadDir::new(entries?.into_iter().map(entry).collect()))
}

#[cfg(test)]
mod tests;
