//! Writes of plans and reports that leave either the whole file or nothing.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::Path;
use std::process;
use std::sync::atomic::{AtomicU64, Ordering};

/// Creates or replaces a file. If that fails, an existing file keeps its contents.
///
/// A target that a rename cannot replace, such as a pipe or a file mounted into a container, is
/// written in place.
///
/// # Errors
///
/// Fails if the file cannot be written.
pub fn write(path: &Path, text: &str) -> io::Result<()> {
    let target = fs::canonicalize(path).unwrap_or_else(|_| path.into());
    let old = fs::symlink_metadata(&target).ok();
    // `/dev/stdout` may lead to a regular file, which the shell has open.
    let is_descriptor =
        path.is_symlink() && (path.starts_with("/dev") || path.starts_with("/proc"));
    let is_special = |old: &fs::Metadata| !old.is_file() || old.permissions().readonly();
    if is_descriptor || old.as_ref().is_some_and(is_special) {
        return fs::write(path, text);
    }
    let replaced = through_temporary(&target, text, |new| {
        if let Some(old) = old {
            fs::set_permissions(new, old.permissions())?;
        }
        fs::rename(new, &target)
    });
    match replaced {
        Err(error) if forbids_renaming(&error) => fs::write(path, text),
        result => result,
    }
}

/// Creates a new file.
///
/// # Errors
///
/// Fails if the file cannot be written, or with [`ErrorKind::AlreadyExists`].
pub fn create(path: &Path, text: &str) -> io::Result<()> {
    if fs::symlink_metadata(path).is_ok() {
        return Err(io::Error::new(ErrorKind::AlreadyExists, "File exists"));
    }
    // Unlike a rename, a link replaces no file. Some file systems have no links.
    through_temporary(path, text, |new| {
        fs::hard_link(new, path).or_else(|_| create_in_place(path, text)).map(|()| remove(new))
    })
}

fn forbids_renaming(error: &io::Error) -> bool {
    use ErrorKind::{PermissionDenied, ReadOnlyFilesystem, ResourceBusy, Unsupported};
    matches!(error.kind(), PermissionDenied | ReadOnlyFilesystem | ResourceBusy | Unsupported)
}

/// Writes a hidden file beside `path`, which `publish` gives its real name.
fn through_temporary(
    path: &Path,
    text: &str,
    publish: impl FnOnce(&Path) -> io::Result<()>,
) -> io::Result<()> {
    static WRITES: AtomicU64 = AtomicU64::new(0);
    loop {
        let number = WRITES.fetch_add(1, Ordering::Relaxed);
        let new = path.with_file_name(format!(".partial-{}-{number}", process::id()));
        match create_in_place(&new, text) {
            // Containers that share a directory have the same process ids.
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            created => return created.and_then(|()| publish(&new).inspect_err(|_| remove(&new))),
        }
    }
}

fn create_in_place(path: &Path, text: &str) -> io::Result<()> {
    let mut file = File::create_new(path)?;
    // Network file systems report a full disk only at the sync.
    file.write_all(text.as_bytes()).and_then(|()| file.sync_data()).inspect_err(|_| remove(path))
}

fn remove(path: &Path) {
    let _ = fs::remove_file(path);
}
