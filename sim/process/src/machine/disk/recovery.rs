//! Rebuilds a sandbox's files from the simulated disk, at each boot.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, Write as _};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use holdover_engine::world::guest::Kernel;
use holdover_engine::world::syscall::file::{self, HERE, Type};
use nix::sys::stat::{Mode, SFlag, mknod};

use super::{Disk, bytes, is_known, read, stamp, with_file};
use crate::machine::engine::ask;

pub(super) fn restore(kernel: &Kernel, disk: &mut Disk) -> io::Result<()> {
    disk.is_changed = !disk.ledger.adopted.is_empty() || !disk.ledger.owners.is_empty();
    for deleted in disk.ledger.adopted.iter().rev().filter(|path| !is_known(kernel, path)) {
        if let Ok(entry) = disk.view.entry(deleted) {
            remove(entry.as_ref())?;
        }
    }
    restore_directory(kernel, disk, Path::new("/"), &mut BTreeMap::new())
}

fn remove(entry: &Path) -> io::Result<()> {
    match fs::symlink_metadata(entry) {
        Ok(real) if real.is_dir() => fs::remove_dir_all(entry),
        Ok(_) => fs::remove_file(entry),
        Err(_) => Ok(()),
    }
}

/// `restored` has the first name of each inode, for hard links.
fn restore_directory(
    kernel: &Kernel,
    disk: &mut Disk,
    directory: &Path,
    restored: &mut BTreeMap<u64, PathBuf>,
) -> io::Result<()> {
    for child in with_file(kernel, directory, libc::O_RDONLY, file::entries)? {
        if matches!(&child.name[..], b"." | b"..") {
            continue;
        }
        let path = directory.join(OsStr::from_bytes(&child.name));
        let (entry, status) =
            (disk.view.entry(&path)?, ask(kernel, || file::stat_at(HERE, bytes(&path), false))?);
        let permissions = Permissions::from_mode(status.permissions);
        // A new simulated disk has only this directory.
        if child.what == Type::Folder && path == Path::new("/tmp") {
            disk.initial_tmp = (status.permissions, status.modified_ns);
        } else {
            disk.is_changed = true;
        }
        if child.what == Type::Folder {
            if !fs::symlink_metadata(&entry).is_ok_and(|real| real.is_dir()) {
                remove(entry.as_ref())?;
                fs::create_dir(&entry)?;
            }
            restore_directory(kernel, disk, &path, restored)?;
            // The program could not change another user's directory either.
            let _ = fs::set_permissions(&entry, permissions);
        } else if remove(entry.as_ref()).is_err() {
            // Nor this file: it was adopted for an attempt that failed.
            continue;
        } else if let Some(first) = restored.insert(child.inode, path.clone()) {
            fs::hard_link(disk.view.entry(&first)?, &entry)?;
        } else if child.what == Type::Link {
            symlink(
                OsStr::from_bytes(&ask(kernel, || file::read_link(HERE, bytes(&path)))?),
                &entry,
            )?;
        } else if let Some(mode) = disk.ledger.special.get(&child.inode) {
            mknod(
                entry.as_ref(),
                SFlag::from_bits_truncate(*mode),
                Mode::from_bits_truncate(*mode),
                0,
            )?;
        } else {
            let mut real = File::create_new(&entry)?;
            real.write_all(&read(kernel, &path)?)?;
            real.set_permissions(permissions)?;
        }
        stamp::set_on_path(&disk.view, &path, status.modified_ns);
    }
    Ok(())
}
