//! Calls that create, rename or remove names, or change attributes.
//!
//! Each asks the simulated disk for an injected error, runs in the sandbox, and is then repeated on
//! the simulated disk.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use holdover_engine::world::syscall::file::{self as simulated, HERE};
use nix::errno::Errno;

use super::call::{Call, Outcome, SUCCESS, Step, Unit, has};
use super::file::out_of_space;
use super::user::{copy_owners, record_creator};
use crate::arch::legacy;
use crate::machine::clock;
use crate::machine::disk::{ask_about, bytes, is_durable, stamp, with_file_recorded};
use crate::machine::engine::{ask_recorded, errno};
use crate::tracee::mappings;

const CURRENT: u64 = libc::AT_FDCWD as u64;

/// A directory descriptor, and the address of a path that is relative to it.
type Name = (u64, u64);

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    let [first, second, third, fourth, fifth, _] = call.arguments;
    let (plain, relative) = ((CURRENT, first), (first, second));
    let create_at = |call: &mut Call<'_>, (directory, address)| {
        create(call, directory, &call.memory.read_path(address)?)
    };
    Some(match call.number {
        legacy::SYS_open => open(call, plain, second),
        legacy::SYS_creat => open(call, plain, (libc::O_CREAT | libc::O_TRUNC) as u64),
        libc::SYS_openat => open(call, relative, third),
        legacy::SYS_mkdir | legacy::SYS_mknod => create_at(call, plain),
        libc::SYS_mkdirat | libc::SYS_mknodat => create_at(call, relative),
        legacy::SYS_symlink => create_at(call, (CURRENT, second)),
        libc::SYS_symlinkat => create_at(call, (second, third)),
        legacy::SYS_unlink | legacy::SYS_rmdir => {
            remove(call, plain, call.number == legacy::SYS_rmdir)
        }
        libc::SYS_unlinkat => remove(call, relative, has(third, libc::AT_REMOVEDIR)),
        legacy::SYS_rename => rename(call, plain, (CURRENT, second)),
        libc::SYS_renameat2 if fifth as u32 & !libc::RENAME_NOREPLACE != 0 => Err(Errno::EINVAL),
        libc::SYS_renameat | libc::SYS_renameat2 => rename(call, relative, (third, fourth)),
        legacy::SYS_link => link(call, plain, (CURRENT, second), false),
        libc::SYS_linkat => {
            link(call, relative, (third, fourth), has(fifth, libc::AT_SYMLINK_FOLLOW))
        }
        libc::SYS_truncate => locate(call, plain, true)
            .and_then(|path| truncate(call, &path.ok_or(Errno::ENOENT)?, second)),
        legacy::SYS_chmod => set_permissions(call, plain, second),
        libc::SYS_fchmod => set_permissions(call, (first, 0), second),
        libc::SYS_fchmodat => set_permissions(call, relative, third),
        legacy::SYS_utimes => set_times(call, plain, true, second, Unit::Microseconds),
        libc::SYS_utimensat => set_times(
            call,
            relative,
            !has(fourth, libc::AT_SYMLINK_NOFOLLOW),
            third,
            Unit::Nanoseconds,
        ),
        _ => return None,
    })
}

/// Resolves a path whose last part need not exist, unless the call `follows` links. Returns `None`
/// if that fails, in which case the real call reports the reason.
pub(super) fn resolve(
    call: &Call<'_>,
    directory: u64,
    path: &Path,
    follows: bool,
) -> Option<PathBuf> {
    let absolute =
        if path.is_absolute() { path.into() } else { call.directory(directory)?.join(path) };
    let (absolute, view): (PathBuf, _) = (absolute.components().collect(), &call.machine.disk.view);
    if follows {
        return view.canonicalize(&absolute).ok();
    }
    Some(view.canonicalize(absolute.parent()?).ok()?.join(absolute.file_name()?))
}

/// A null path means the descriptor itself.
fn locate(
    call: &Call<'_>,
    (directory, address): Name,
    follows: bool,
) -> nix::Result<Option<PathBuf>> {
    let path = if address == 0 { PathBuf::new() } else { call.memory.read_path(address)? };
    Ok(resolve(call, directory, &path, follows))
}

fn metadata(call: &Call<'_>, path: &Path) -> Option<fs::Metadata> {
    call.machine.disk.view.entry(path).and_then(fs::symlink_metadata).ok()
}

/// Runs the real call, which changes `paths`. If they are durable, `repeat` applies it to the simulated disk.
fn change(
    call: &mut Call<'_>,
    paths: &[&Path],
    needs_space: bool,
    repeat: impl FnOnce(&mut Call<'_>) -> nix::Result<()>,
) -> Outcome {
    if paths.contains(&Path::new(clock::FILE)) {
        return Err(Errno::EPERM);
    }
    call.machine.disk.is_changed = true;
    if let Some(log) = &mut call.machine.startup_log {
        log.touch(&call.machine.disk.view, paths);
    }
    let durable = paths.iter().filter(|path| is_durable(path)).count();
    if durable > 0 {
        if durable < paths.len() {
            return Err(Errno::EXDEV);
        }
        ask_recorded(call.kernel, move || simulated::metadata_error(needs_space))?;
        paths.iter().try_for_each(|path| call.machine.disk.adopt(call.kernel, path))?;
    }
    let result = match call.execute_unchanged() {
        Err(Errno::ENOSPC) => return out_of_space(call),
        result => result?,
    };
    if durable > 0 {
        repeat(call)?;
    }
    Ok(Step::Return(result))
}

/// Advances a file's change time, and returns it.
fn record_change(call: &mut Call<'_>, path: &Path) -> u64 {
    let (disk, wall_ns) = (&mut call.machine.disk, call.machine.clock.wall_ns());
    disk.view.inode(path).map_or(wall_ns, |inode| disk.stamps.record_change(inode, wall_ns))
}

fn touch<'a>(call: &mut Call<'_>, paths: impl IntoIterator<Item = &'a Path>) {
    for path in paths {
        let changed_ns = record_change(call, path);
        stamp::set_on_path(&call.machine.disk.view, path, changed_ns);
    }
}

/// The file at `path`, if the program knows its number and removing this name would free that.
fn last_use(call: &Call<'_>, path: &Path) -> Option<stamp::Inode> {
    let real = metadata(call, path).filter(|real| real.is_file() && real.nlink() == 1)?;
    let inode = Some((real.dev(), real.ino()))
        .filter(|inode| call.machine.disk.stamps.has_number(*inode))?;
    // The last thread of each process, because the first may have exited.
    let threads = call.machine.tasks.threads.values().map(AsRef::as_ref).chain([&*call.thread]);
    let processes: BTreeMap<_, _> =
        threads.map(|thread| (thread.process, thread.tracee.id)).collect();
    let is_used = processes.into_values().any(|id| {
        let descriptors = fs::read_dir(format!("/proc/{id}/fd")).into_iter().flatten().flatten();
        let mut files = descriptors.filter_map(|entry| fs::metadata(entry.path()).ok());
        files.any(|file| (file.dev(), file.ino()) == inode)
            || mappings(id).iter().any(|mapping| Path::new(&mapping.path) == path)
    });
    // A file that had several names could be mapped under another.
    (!is_used && !call.machine.disk.links.contains_key(&inode)).then_some(inode)
}

pub(super) fn create(call: &mut Call<'_>, directory: u64, path: &Path) -> Outcome {
    let Some(path) =
        resolve(call, directory, path, false).filter(|path| metadata(call, path).is_none())
    else {
        return Ok(Step::Pass);
    };
    let step =
        change(call, &[&path], true, |call| call.machine.disk.record_creation(call.kernel, &path))?;
    touch(call, path.ancestors().take(2));
    record_creator(call, &path);
    if let Some(real) = metadata(call, &path).filter(fs::Metadata::is_file) {
        call.machine.disk.stamps.reuse_number((real.dev(), real.ino()));
    }
    Ok(step)
}

fn open(call: &mut Call<'_>, name: Name, flags: u64) -> Outcome {
    /// Linux's limit of links in one lookup.
    const LINKS_MAX: usize = 40;
    let mut target = locate(call, name, false)?;
    // Opening a dangling link creates its target.
    for _ in 0..LINKS_MAX {
        let Some(path) = target else { break };
        match metadata(call, &path) {
            None if has(flags, libc::O_CREAT) => return create(call, CURRENT, &path),
            _ if has(flags, libc::O_EXCL) => break,
            Some(real) if real.is_file() && has(flags, libc::O_TRUNC) => {
                return truncate(call, &path, 0);
            }
            Some(real) if real.is_symlink() => {
                let content =
                    call.machine.disk.view.entry(&path).and_then(fs::read_link).map_err(errno)?;
                target = resolve(call, CURRENT, &path.with_file_name(content), false);
            }
            _ => break,
        }
    }
    Ok(Step::Pass)
}

fn truncate(call: &mut Call<'_>, path: &Path, length: u64) -> Outcome {
    let step = change(call, &[path], false, |call| match length {
        0 => {
            with_file_recorded(call.kernel, path, libc::O_WRONLY | libc::O_TRUNC, |_| Some(Ok(())))
        }
        _ => with_file_recorded(call.kernel, path, libc::O_WRONLY, move |file| {
            simulated::set_length(file, length)
        }),
    })?;
    touch(call, [path]);
    Ok(step)
}

fn remove(call: &mut Call<'_>, name: Name, is_directory: bool) -> Outcome {
    let Some(path) = locate(call, name, false)?.filter(|path| metadata(call, path).is_some())
    else {
        return Ok(Step::Pass);
    };
    let remove = if is_directory { simulated::remove_folder } else { simulated::remove_file };
    let freed = last_use(call, &path);
    change(call, &[&path], false, |call| {
        ask_about(call.kernel, &path, move |name| remove(HERE, name))
    })?;
    if let Some(inode) = freed {
        call.machine.disk.stamps.release(inode);
    }
    touch(call, path.parent());
    SUCCESS
}

fn rename(call: &mut Call<'_>, old: Name, new: Name) -> Outcome {
    let Some((old, new)) = locate(call, old, false)?.zip(locate(call, new, false)?) else {
        return Ok(Step::Pass);
    };
    let freed = last_use(call, &new).filter(|_| old != new);
    change(call, &[&old, &new], true, |call| {
        let (old, new) = (old.clone(), new.clone());
        ask_recorded(call.kernel, move || {
            simulated::rename((HERE, bytes(&old)), (HERE, bytes(&new)), false)
        })
    })?;
    if let Some(inode) = freed {
        call.machine.disk.stamps.release(inode);
    }
    record_change(call, &new);
    copy_owners(call, &old, &new);
    for name in call.machine.disk.links.values_mut().filter(|name| **name == old) {
        name.clone_from(&new);
    }
    touch(call, old.parent().into_iter().chain(new.parent()));
    SUCCESS
}

fn link(call: &mut Call<'_>, old: Name, new: Name, follows: bool) -> Outcome {
    let Some(new) = locate(call, new, false)? else { return Ok(Step::Pass) };
    if let Some(old) = locate(call, old, follows)?.filter(|old| metadata(call, old).is_some()) {
        change(call, &[&old, &new], true, |call| {
            let (old, new) = (old.clone(), new.clone());
            ask_recorded(call.kernel, move || {
                simulated::link((HERE, bytes(&old)), (HERE, bytes(&new)), false)
            })
        })?;
        copy_owners(call, &old, &new);
    } else {
        change(call, &[&new], true, |call| call.machine.disk.record_creation(call.kernel, &new))?;
        record_creator(call, &new);
    }
    record_change(call, &new);
    touch(call, new.parent());
    if let Some(real) = metadata(call, &new) {
        call.machine.disk.links.insert((real.dev(), real.ino()), new);
    }
    SUCCESS
}

fn set_permissions(call: &mut Call<'_>, name: Name, mode: u64) -> Outcome {
    let Some(path) = locate(call, name, true)? else {
        // Up to version 21, gunicorn's heartbeat is the change time of a deleted file.
        if call.number == libc::SYS_fchmod {
            let status = call.descriptor(name.0)?.status;
            let wall_ns = call.machine.clock.wall_ns();
            call.machine.disk.stamps.record_change((status.st_dev, status.st_ino), wall_ns);
        }
        return Ok(Step::Pass);
    };
    let step = change(call, &[&path], false, |call| {
        ask_about(call.kernel, &path, move |name| {
            simulated::set_permissions_at(HERE, name, mode as u32)
        })
    })?;
    record_change(call, &path);
    Ok(step)
}

fn set_times(call: &mut Call<'_>, name: Name, follows: bool, times: u64, unit: Unit) -> Outcome {
    let Some(path) = locate(call, name, follows)? else { return Ok(Step::Pass) };
    let read = |address: u64| {
        Ok::<_, Errno>(
            match if times == 0 { libc::UTIME_NOW } else { call.memory.read(address + 8)? } {
                libc::UTIME_OMIT => None,
                libc::UTIME_NOW => Some(call.machine.clock.wall_ns()),
                _ => Some(call.read_time_ns(address, unit)?),
            },
        )
    };
    let Some(modified_ns) = read(times + size_of::<libc::timespec>() as u64)? else {
        return SUCCESS;
    };
    let accessed_ns = read(times).ok().flatten();
    change(call, &[&path], false, |call| {
        ask_about(call.kernel, &path, move |name| {
            simulated::set_times_at(HERE, name, false, None, Some(modified_ns))
        })
    })?;
    record_change(call, &path);
    let disk = &mut call.machine.disk;
    stamp::set_on_path(&disk.view, &path, modified_ns);
    if let Some((inode, accessed_ns)) = disk.view.inode(&path).zip(accessed_ns) {
        disk.stamps.set_access_time(inode, accessed_ns);
    }
    SUCCESS
}
