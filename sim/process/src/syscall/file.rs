//! Changes to open files: writes, syncs, mappings and locks.

use std::ops::Range;
use std::path::{Path, PathBuf};

use holdover_engine::world::guest::Kernel;
use holdover_engine::world::syscall::file as simulated;
use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::sys::uio::pwrite;
use nix::unistd::{self, Whence, lseek};

use super::call::{Call, Descriptor, Effect, Kind, Outcome, SUCCESS, Step, has};
use super::channel::open_flags;
use crate::failure::Failure;
use crate::machine::disk::{self, stamp, with_file, with_file_recorded};
use crate::machine::engine::{ask, errno};
use crate::machine::{clock, journal};
use crate::sandbox::{path_of, reopen};
use crate::tracee::mappings;

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    let [first, second, ..] = call.arguments;
    Some(match call.number {
        libc::SYS_fsync | libc::SYS_fdatasync => call.descriptor(first).and_then(|descriptor| {
            call.machine
                .disk
                .name_of(&descriptor.file, &descriptor.status)
                .map_or(Ok(Step::Pass), |path| sync(call, &path, &(0..usize::MAX)))
        }),
        libc::SYS_sync | libc::SYS_syncfs => call
            .machine
            .disk
            .write_back(call.kernel, None)
            .and_then(|()| ask(call.kernel, simulated::sync_all))
            .and(SUCCESS),
        // It promises no durability.
        libc::SYS_sync_file_range => SUCCESS,
        libc::SYS_ftruncate | libc::SYS_fallocate => resize(call),
        libc::SYS_mmap => map(call),
        libc::SYS_msync => sync_mapping(call),
        libc::SYS_flock if has(second, libc::LOCK_NB) => call.execute_unchanged().map(Step::Return),
        libc::SYS_flock => lock(call, second as i32 | libc::LOCK_NB),
        libc::SYS_fcntl => lock(
            call,
            if second as i32 == libc::F_SETLKW { libc::F_SETLK } else { libc::F_OFD_SETLK },
        ),
        _ => return None,
    })
}

/// The name of a file that is open for writing, once the simulated disk has it.
fn adopt(call: &mut Call<'_>, descriptor: &Descriptor) -> nix::Result<Option<PathBuf>> {
    let is_writable =
        descriptor.kind == Kind::File && open_flags(&descriptor.file).intersects(OFlag::O_ACCMODE);
    call.machine.disk.is_changed |= is_writable;
    if let Some(log) = call.machine.startup_log.as_mut().filter(|_| is_writable) {
        log.touch_open(&call.machine.disk.view, &descriptor.file, call.number == libc::SYS_mmap);
    }
    let path =
        call.machine.disk.name_of(&descriptor.file, &descriptor.status).filter(|_| is_writable);
    path.map(|path| call.machine.disk.adopt(call.kernel, &path).map(|()| path)).transpose()
}

fn touch(call: &mut Call<'_>, Descriptor { file, status, .. }: &Descriptor) {
    let (inode, wall_ns) = ((status.st_dev, status.st_ino), call.machine.clock.wall_ns());
    stamp::set(file, call.machine.disk.stamps.record_change(inode, wall_ns));
}

pub(super) fn out_of_space(call: &mut Call<'_>) -> Outcome {
    let behavior = format!("filled its disk of {} bytes", call.machine.limits.disk_bytes);
    call.fail(Failure::over_limit(&behavior, "disk_bytes"))
}

pub(super) fn write(
    call: &mut Call<'_>,
    descriptor: &Descriptor,
    mut bytes: &[u8],
    offset: Option<u64>,
    is_synchronous: bool,
) -> Outcome {
    let (file, flags, path) =
        (&descriptor.file, open_flags(&descriptor.file), adopt(call, descriptor)?);
    let mut written = 0..0;
    if let Some(path) = &path {
        let position = match offset {
            _ if flags.contains(OFlag::O_APPEND) => descriptor.status.st_size,
            Some(offset) => offset as i64,
            None => lseek(file, 0, Whence::SeekCur)?,
        };
        let position = u64::try_from(position).map_err(|_| Errno::EINVAL)?;
        if position + bytes.len() as u64 > call.machine.limits.disk_bytes {
            return out_of_space(call);
        }
        bytes = &bytes[..disk::write(call.kernel, path, bytes, position)?];
        written = position as usize..position as usize + bytes.len();
        if journal::consult(call.kernel, Kernel::is_down) {
            // A fault came just before this write.
            return Err(Errno::EIO);
        }
    }
    match offset
        .map_or_else(|| unistd::write(file, bytes), |offset| pwrite(file, bytes, offset as i64))
    {
        Ok(length) if length == bytes.len() => touch(call, descriptor),
        Ok(_) | Err(Errno::ENOSPC) => return out_of_space(call),
        Err(errno) => return Err(errno),
    }
    if let Some(path) = path.filter(|_| is_synchronous || flags.contains(OFlag::O_DSYNC)) {
        sync(call, &path, &written)?;
    }
    Ok(Step::Return(bytes.len() as u64))
}

fn sync(call: &mut Call<'_>, path: &Path, range: &Range<usize>) -> Outcome {
    // A file that the simulated disk does not have was never changed.
    if disk::is_known(call.kernel, path) {
        call.machine.disk.write_back(call.kernel, Some(path))?;
        if let Err(errno) =
            with_file(call.kernel, path, libc::O_RDONLY, |file| simulated::sync_range(file, range))
        {
            call.machine.disk.evict(call.kernel, path);
            return Err(errno);
        }
    }
    SUCCESS
}

fn resize(call: &mut Call<'_>) -> Outcome {
    let [descriptor, second, offset, length, ..] = call.arguments;
    let is_truncation = call.number == libc::SYS_ftruncate;
    let descriptor = call.descriptor(descriptor)?;
    // Older Antithesis SDKs for Go drop all assertions if they cannot truncate their output.
    if is_truncation && call.machine.output.stream_of(&descriptor.status).is_some() {
        return SUCCESS;
    }
    let Some(path) = adopt(call, &descriptor)? else {
        let is_clock = path_of(&descriptor.file).is_ok_and(|path| path == Path::new(clock::FILE));
        return if is_clock { Err(Errno::EPERM) } else { Ok(Step::Pass) };
    };
    let end = if is_truncation { second } else { offset.saturating_add(length) };
    if (end as i64) < 0 {
        return Err(Errno::EINVAL);
    } else if end > call.machine.limits.disk_bytes {
        return out_of_space(call);
    } else if is_truncation {
        with_file_recorded(call.kernel, &path, libc::O_WRONLY, move |file| {
            simulated::set_length(file, end)
        })?;
    } else if has(second, !libc::FALLOC_FL_KEEP_SIZE) {
        return Err(Errno::EOPNOTSUPP);
    } else if has(second, libc::FALLOC_FL_KEEP_SIZE) || end <= descriptor.status.st_size as u64 {
        return SUCCESS;
    } else {
        with_file(call.kernel, &path, libc::O_WRONLY, |file| {
            simulated::allocate(file, offset, length, false)
        })?;
    }
    unistd::ftruncate(&descriptor.file, end as i64)?;
    touch(call, &descriptor);
    SUCCESS
}

fn map(call: &mut Call<'_>) -> Outcome {
    let [_, _, protection, flags, descriptor, _] = call.arguments;
    call.effect = Effect::Local;
    if has(flags, libc::MAP_HUGETLB) {
        // Otherwise the result would depend on the machine's pool of huge pages.
        return Err(Errno::ENOMEM);
    }
    if !has(flags, libc::MAP_ANONYMOUS) && protection as i32 != libc::PROT_READ {
        let descriptor = call.descriptor(descriptor)?;
        if adopt(call, &descriptor)?.is_some() {
            touch(call, &descriptor);
            call.machine.disk.track_mapping(reopen(&descriptor.file).map_err(errno)?);
        }
    }
    Ok(Step::Pass)
}

fn sync_mapping(call: &mut Call<'_>) -> Outcome {
    let [start, length, flags, ..] = call.arguments;
    for mapping in mappings(call.thread.tracee.id) {
        let from = start.max(mapping.addresses.start);
        let to = start.saturating_add(length).min(mapping.addresses.end);
        if has(flags, libc::MS_SYNC) && mapping.is_shared && from < to {
            let offset = |address| (address - mapping.addresses.start + mapping.offset) as usize;
            sync(call, Path::new(&mapping.path), &(offset(from)..offset(to)))?;
        }
    }
    Ok(Step::Pass)
}

fn lock(call: &mut Call<'_>, without_waiting: i32) -> Outcome {
    match call.execute_with(1, without_waiting as u64) {
        Err(Errno::EAGAIN | Errno::EACCES) => {
            call.thread.wait.retries = true;
            call.block(Err(Errno::EAGAIN))
        }
        result => result.map(Step::Return),
    }
}
