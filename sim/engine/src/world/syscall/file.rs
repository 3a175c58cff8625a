//! System calls on files, directories and links.
//!
//! A relative path starts at the directory `from`, which is a descriptor or [`HERE`].

use std::io::{self, IoSlice, IoSliceMut, SeekFrom};
use std::ops::Range;
use std::pin::pin;
use std::task::{Context, Waker};
use std::time::Duration;

use libc::{
    AT_FDCWD, EACCES, EBADF, EFBIG, EINVAL, EIO, ENODEV, ENOENT, ENOTDIR, ESPIPE, O_ACCMODE,
    O_APPEND, O_DSYNC, O_WRONLY,
};

use super::{Answer, threads, with_kernel};
use crate::kernel::descriptor::Open;
use crate::kernel::error;
use crate::kernel::file::lock::{self, Owner};
use crate::kernel::file::{Inode, OpenFile, ROOT, writes};
pub use crate::kernel::file::{Memory, Stat, Type};
use crate::world::engine::Core;
use crate::world::{context, interposer};

/// The working directory (`AT_FDCWD`).
pub const HERE: i32 = AT_FDCWD;

#[cfg(target_os = "linux")]
use libc::O_DIRECT;
/// Other platforms lack this flag.
#[cfg(not(target_os = "linux"))]
const O_DIRECT: i32 = 0;

/// The default umask: only the owner may write.
const UMASK: u32 = 0o022;

/// A directory entry.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The name.
    pub name: Vec<u8>,
    /// The inode number.
    pub inode: u64,
    /// The file type.
    pub what: Type,
}

/// `open`: the flags are `O_*`.
pub fn open(from: i32, path: &[u8], flags: i32, permissions: u32) -> Answer<i32> {
    with_kernel(|core, host| core.open(host, from, path, flags, permissions))
}

/// `pread`, `preadv`: returns the number of bytes read.
pub fn read_at(descriptor: i32, buffers: &mut [IoSliceMut<'_>], offset: u64) -> Answer<usize> {
    with_kernel(|core, host| {
        let file = core.seekable(host, descriptor)?;
        core.read_file(host, file, buffers, offset)
    })
}

/// `pwrite`, `pwritev`: returns the number of bytes written.
pub fn write_at(descriptor: i32, buffers: &[IoSlice<'_>], offset: u64) -> Answer<usize> {
    with_kernel(|core, host| {
        let file = core.seekable(host, descriptor)?;
        core.write_pieces(host, file, buffers, offset).map(|(_, length)| length)
    })
}

/// `lseek`: returns the new offset.
pub fn seek(descriptor: i32, to: SeekFrom) -> Answer<u64> {
    with_kernel(|core, host| {
        let file = core.seekable(host, descriptor)?;
        let (from, by) = match to {
            SeekFrom::Start(position) => (position, 0),
            SeekFrom::Current(by) => (file.position, by),
            SeekFrom::End(by) => (core.files(host).stat(file.inode).length, by),
        };
        let position =
            from.checked_add_signed(by).filter(|position| i64::try_from(*position).is_ok());
        let position = position.ok_or_else(|| error(EINVAL))?;
        core.move_to(host, descriptor, position)?;
        Ok(position)
    })
}

/// `fsync`, `fdatasync`: makes a file's data or a directory's entries durable.
pub fn sync(descriptor: i32) -> Answer<()> {
    with_kernel(|core, host| {
        let file = core.open_file(host, descriptor)?;
        core.sync_file(host, file.inode)
    })
}

/// Makes the pages that overlap a range durable, as `msync` and a write with `O_DSYNC` do.
pub fn sync_range(descriptor: i32, range: &Range<usize>) -> Answer<()> {
    with_kernel(|core, host| {
        let file = core.open_file(host, descriptor)?;
        core.sync_file_range(host, file.inode, range)
    })
}

/// `ftruncate`.
pub fn set_length(descriptor: i32, length: u64) -> Answer<()> {
    with_kernel(|core, host| {
        let file = core.open_file(host, descriptor)?;
        if !writes(file.flags) {
            return Err(error(EINVAL));
        }
        core.set_file_length(host, file.inode, length)
    })
}

/// `fstat`.
pub fn stat(descriptor: i32) -> Answer<Stat> {
    with_kernel(|core, host| {
        let file = core.open_file(host, descriptor)?;
        Ok(core.stat(host, file.inode))
    })
}

/// `fstatat`. A final symbolic link is followed if `follows` is set.
pub fn stat_at(from: i32, path: &[u8], follows: bool) -> Answer<Stat> {
    with_kernel(|core, host| {
        let inode = core.find(host, from, path, follows)?;
        Ok(core.stat(host, inode))
    })
}

/// `access`: checks that a file exists and, if `is_to_run` is set, that it is executable.
pub fn may_use(from: i32, path: &[u8], is_to_run: bool) -> Answer<()> {
    with_kernel(|core, host| {
        let inode = core.find(host, from, path, true)?;
        let stat = core.files(host).stat(inode);
        let may_run = stat.what == Type::Folder || stat.permissions & 0o111 != 0;
        if is_to_run && !may_run { Err(error(EACCES)) } else { Ok(()) }
    })
}

/// `getdents`: returns all entries of a directory, sorted by name.
pub fn entries(descriptor: i32) -> Answer<Vec<Entry>> {
    with_kernel(|core, host| {
        let file = core.open_file(host, descriptor)?;
        let entries = core.files(host).entries(file.inode)?;
        let entry = |(name, inode, what): (&[u8], Inode, Type)| Entry {
            name: name.into(),
            inode: inode.0,
            what,
        };
        Ok(entries.map(entry).collect())
    })
}

/// `mkdirat`.
pub fn make_folder(from: i32, path: &[u8], permissions: u32) -> Answer<()> {
    with_kernel(|core, host| {
        let from = core.directory(host, from, path)?;
        core.files(host).make_directory(from, path, permissions & !UMASK)
    })
}

/// `unlinkat` for a file or link.
pub fn remove_file(from: i32, path: &[u8]) -> Answer<()> {
    with_kernel(|core, host| {
        let from = core.directory(host, from, path)?;
        core.files(host).remove_file(from, path)
    })
}

/// `unlinkat` for an empty directory.
pub fn remove_folder(from: i32, path: &[u8]) -> Answer<()> {
    with_kernel(|core, host| {
        let from = core.directory(host, from, path)?;
        core.files(host).remove_directory(from, path)
    })
}

/// `renameat2`. `is_new` is `RENAME_NOREPLACE`.
pub fn rename(old: (i32, &[u8]), new: (i32, &[u8]), is_new: bool) -> Answer<()> {
    with_kernel(|core, host| {
        let from = core.directory(host, old.0, old.1)?;
        let to = core.directory(host, new.0, new.1)?;
        core.files(host).rename((from, old.1), (to, new.1), is_new)
    })
}

/// `linkat`.
pub fn link(old: (i32, &[u8]), new: (i32, &[u8]), follows: bool) -> Answer<()> {
    with_kernel(|core, host| {
        let inode = core.find(host, old.0, old.1, follows)?;
        let to = core.directory(host, new.0, new.1)?;
        core.files(host).link(inode, to, new.1)
    })
}

/// `symlinkat`.
pub fn make_link(target: &[u8], from: i32, path: &[u8]) -> Answer<()> {
    with_kernel(|core, host| {
        let from = core.directory(host, from, path)?;
        core.files(host).make_link(target, from, path)
    })
}

/// `readlinkat`.
pub fn read_link(from: i32, path: &[u8]) -> Answer<Vec<u8>> {
    with_kernel(|core, host| {
        let from = core.directory(host, from, path)?;
        core.files(host).read_link(from, path).map(<[u8]>::to_vec)
    })
}

/// `realpath`.
pub fn real_path(path: &[u8]) -> Answer<Vec<u8>> {
    with_kernel(|core, host| {
        let from = core.directory(host, HERE, path)?;
        core.files(host).real_path(from, path)
    })
}

/// `fchmod`.
pub fn set_permissions(descriptor: i32, permissions: u32) -> Answer<()> {
    with_kernel(|core, host| {
        let file = core.open_file(host, descriptor)?;
        core.files(host).set_permissions(file.inode, permissions)
    })
}

/// `fchmodat`.
pub fn set_permissions_at(from: i32, path: &[u8], permissions: u32) -> Answer<()> {
    with_kernel(|core, host| {
        let inode = core.find(host, from, path, true)?;
        core.files(host).set_permissions(inode, permissions)
    })
}

/// `futimens`, in nanoseconds since 1970. `None` leaves a time unchanged.
pub fn set_times(
    descriptor: i32,
    accessed_ns: Option<u64>,
    modified_ns: Option<u64>,
) -> Answer<()> {
    with_kernel(|core, host| {
        let file = core.open_file(host, descriptor)?;
        core.files(host).set_times(file.inode, accessed_ns, modified_ns);
        Ok(())
    })
}

/// `utimensat`, in nanoseconds since 1970. `None` leaves a time unchanged.
pub fn set_times_at(
    from: i32,
    path: &[u8],
    follows: bool,
    accessed_ns: Option<u64>,
    modified_ns: Option<u64>,
) -> Answer<()> {
    with_kernel(|core, host| {
        let inode = core.find(host, from, path, follows)?;
        core.files(host).set_times(inode, accessed_ns, modified_ns);
        Ok(())
    })
}

/// `posix_fallocate`. `keeps_length` is `FALLOC_FL_KEEP_SIZE`.
pub fn allocate(descriptor: i32, offset: u64, length: u64, keeps_length: bool) -> Answer<()> {
    with_kernel(|core, host| {
        let file = core.open_file(host, descriptor)?;
        if !writes(file.flags) {
            return Err(error(EBADF));
        }
        if keeps_length {
            return Ok(()); // Space beyond the end of a file is not accounted for.
        }
        let end = offset.checked_add(length).ok_or_else(|| error(EFBIG))?;
        core.allocate_file(host, file.inode, end)
    })
}

/// `sync`: makes everything on the disk durable.
pub fn sync_all() -> Answer<()> {
    with_kernel(Core::sync_files)
}

/// `chdir`.
pub fn change_folder(path: &[u8]) -> Answer<()> {
    with_kernel(|core, host| {
        let inode = core.find(host, HERE, path, true)?;
        core.enter_directory(host, inode)
    })
}

/// `fchdir`.
pub fn change_folder_to(descriptor: i32) -> Answer<()> {
    with_kernel(|core, host| {
        let file = core.open_file(host, descriptor)?;
        core.enter_directory(host, file.inode)
    })
}

/// `getcwd`.
pub fn current_folder() -> Answer<Vec<u8>> {
    with_kernel(|core, host| {
        let directory = core.hosts[host].working_directory;
        core.files(host).path_of(directory).ok_or_else(|| error(ENOENT))
    })
}

/// Returns the `O_*` flags with which a file was opened.
pub fn flags(descriptor: i32) -> Answer<i32> {
    with_kernel(|core, host| core.open_file(host, descriptor).map(|file| file.flags))
}

/// Opens `/dev/urandom`.
pub fn open_random() -> Answer<i32> {
    with_kernel(|core, host| core.hosts[host].descriptors.insert(Open::Random, false))
}

/// Whether the calling host may read this path on the real machine.
pub fn is_shared(path: &[u8]) -> bool {
    context::try_with_current(|core, _| core.settings.is_shared(path)).unwrap_or(true)
}

/// A lock mode.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lock {
    /// Unlocked.
    None,
    /// A read lock, which others can also hold.
    Shared,
    /// A write lock, which excludes all others.
    Exclusive,
}

/// `flock`: locks a file, or fails with `EAGAIN`.
pub fn lock(descriptor: i32, kind: Lock) -> Answer<()> {
    with_kernel(|core, host| {
        let file = core.open_file(host, descriptor)?;
        let owner = core.owner(host, descriptor, false)?;
        let locks = &mut core.files(host).file_locks;
        // As on Linux, the existing lock is released first.
        locks.unlock(file.inode, owner, &(0..u64::MAX));
        match requested(owner, kind, 0..u64::MAX) {
            Some(requested) => locks.lock(file.inode, requested),
            None => Ok(()),
        }
    })
}

/// `fcntl`: locks a byte range for the process or for the open file description, or fails with
/// `EAGAIN`.
pub fn lock_range(
    descriptor: i32,
    is_of_process: bool,
    kind: Lock,
    range: Range<u64>,
) -> Answer<()> {
    with_kernel(|core, host| {
        let file = core.open_file(host, descriptor)?;
        let owner = core.owner(host, descriptor, is_of_process)?;
        let locks = &mut core.files(host).range_locks;
        if let Some(requested) = requested(owner, kind, range.clone()) {
            return locks.lock(file.inode, requested);
        }
        locks.unlock(file.inode, owner, &range);
        Ok(())
    })
}

/// `F_GETLK`: returns a lock that conflicts with the given one, if any.
pub fn lock_in_the_way(
    descriptor: i32,
    is_of_process: bool,
    kind: Lock,
    range: Range<u64>,
) -> Answer<Option<(Lock, Range<u64>)>> {
    with_kernel(|core, host| {
        let file = core.open_file(host, descriptor)?;
        let owner = core.owner(host, descriptor, is_of_process)?;
        let requested = requested(owner, kind, range).ok_or_else(|| error(EINVAL))?;
        let found = core.files(host).range_locks.conflict(file.inode, &requested);
        Ok(found.map(|lock| {
            let kind = if lock.is_exclusive { Lock::Exclusive } else { Lock::Shared };
            (kind, lock.range.clone())
        }))
    })
}

fn requested(owner: Owner, kind: Lock, range: Range<u64>) -> Option<lock::Lock> {
    let is_exclusive = kind == Lock::Exclusive;
    (kind != Lock::None).then_some(lock::Lock { owner, range, is_exclusive })
}

/// `mmap`: maps a file from `offset`. Stores reach the file if `is_shared` is set.
pub fn map(descriptor: i32, offset: usize, is_shared: bool, memory: Box<dyn Memory>) -> Answer<()> {
    with_kernel(|core, host| {
        let file = core.open_file(host, descriptor)?;
        if core.files(host).stat(file.inode).what != Type::File {
            return Err(error(ENODEV));
        }
        if is_shared {
            core.files(host).map(file.inode, offset, memory);
        } else {
            core.files(host).copy_to(file.inode, offset, &*memory);
        }
        Ok(())
    })
}

/// `munmap`: writes back and removes the mapping at this address.
pub fn unmap(address: usize) -> Answer<()> {
    with_kernel(|core, host| {
        core.files(host).unmap(address);
        Ok(())
    })
}

/// `msync`: writes back the mapping at this address. If `is_durable` is set, also syncs the pages
/// that overlap the next `length` bytes.
pub fn sync_mapped_range(address: usize, length: usize, is_durable: bool) -> Answer<()> {
    with_kernel(|core, host| {
        let Some((inode, start)) = core.files(host).mapped_at(address) else { return Ok(()) };
        if is_durable {
            return core.sync_file_range(host, inode, &(start..start.saturating_add(length)));
        }
        core.files(host).write_back(inode);
        Ok(())
    })
}

/// Adds a file, directory or symbolic link as if it had been durable since before the first boot
/// and every backup. `content` is a link's target. Nothing is synced and no fault applies.
///
/// The parent must exist, and the name must never have been used. Fails with `EIO` once the process
/// is dead.
pub fn adopt(path: &[u8], what: Type, permissions: u32, content: &[u8]) -> Answer<()> {
    with_kernel(|core, host| {
        if core.hosts[host].is_down() {
            return Err(error(EIO));
        }
        let from = core.hosts[host].working_directory;
        core.files(host).adopt((from, path), what, permissions, content)?;
        if !content.is_empty() {
            core.report_adoption(host, path);
        }
        Ok(())
    })
}

/// Returns the injected error that a valid metadata operation would meet now.
///
/// `needs_space` is `true` for create, mkdir, link and rename, and `false` for unlink, rmdir, chmod
/// and truncate.
pub fn metadata_error(needs_space: bool) -> Answer<()> {
    with_kernel(|core, host| core.files(host).check_metadata(needs_space))
}

/// Marks the calling host as an external process, across reboots. A slow disk then never freezes
/// it; the caller serves [`take_delay`] instead.
pub fn defer_delays() {
    context::try_with_current(|core, host| core.hosts[host].disk.is_external = true);
}

/// Returns and resets the time that a slow disk has added to the host's writes and syncs.
pub fn take_delay() -> Duration {
    let take = |core: &mut Core, host: usize| std::mem::take(&mut core.hosts[host].disk.delay_ns);
    Duration::from_nanos(context::try_with_current(take).unwrap_or(0))
}

/// Blocks the calling thread for [`take_delay`]. No other function here blocks, so in-process front
/// ends call this after each write and sync.
pub fn serve_delay() {
    let delay = take_delay();
    if delay.is_zero() || !threads::sleep(delay) || interposer::is_active() {
        return;
    }
    // Without the interposer, tokio's paused clock would not move before the host's next turn.
    let lag = context::try_with_current(|core, host| {
        let now_ns = core.monotonic_ns(host);
        core.hosts[host].process.as_mut().map(|process| process.clock.advance_to(now_ns))
    });
    if let Some(Some(lag)) = lag {
        // The first poll moves the clock.
        let _ = pin!(tokio::time::advance(lag)).poll(&mut Context::from_waker(Waker::noop()));
    }
}

impl Core {
    /// Creates the file of a Unix socket, and returns its inode number.
    pub(in crate::world) fn create_socket_file(
        &mut self,
        host: usize,
        path: &[u8],
    ) -> io::Result<u64> {
        let from = self.hosts[host].working_directory;
        self.files(host).make_socket(from, path, 0o777 & !UMASK).map(|inode| inode.0)
    }

    /// The inode number of the socket file at `path`, or `None` if another type of file is there.
    pub(in crate::world) fn socket_file(
        &mut self,
        host: usize,
        path: &[u8],
    ) -> io::Result<Option<u64>> {
        let inode = self.find(host, HERE, path, true)?;
        Ok((self.files(host).stat(inode).what == Type::Socket).then_some(inode.0))
    }

    fn enter_directory(&mut self, host: usize, inode: Inode) -> io::Result<()> {
        let files = self.files(host);
        if files.stat(inode).what != Type::Folder {
            return Err(error(ENOTDIR));
        }
        files.hold(inode);
        let left = std::mem::replace(&mut self.hosts[host].working_directory, inode);
        if left != ROOT {
            self.files(host).close(left);
        }
        Ok(())
    }

    fn owner(&self, host: usize, descriptor: i32, is_of_process: bool) -> io::Result<Owner> {
        let index = self.hosts[host].descriptors.index(descriptor)?;
        Ok(if is_of_process { Owner::Process } else { Owner::Description(index) })
    }

    fn stat(&mut self, host: usize, inode: Inode) -> Stat {
        let disk = self.hosts[host].process_number;
        let files = self.files(host);
        files.write_back(inode);
        Stat { disk, ..files.stat(inode) }
    }

    fn open(
        &mut self,
        host: usize,
        from: i32,
        path: &[u8],
        flags: i32,
        permissions: u32,
    ) -> io::Result<i32> {
        let from = self.directory(host, from, path)?;
        let inode = self.files(host).open(from, path, flags, permissions & !UMASK)?;
        let state = &mut self.hosts[host];
        state.keeps_files |= writes(flags);
        let file = Open::File(OpenFile { inode, flags, position: 0 });
        let opened = state.descriptors.insert(file, false);
        opened.inspect_err(|_| state.disk.files.close(inode))
    }

    /// The directory at which `path` starts.
    fn directory(&mut self, host: usize, from: i32, path: &[u8]) -> io::Result<Inode> {
        if from == HERE || path.starts_with(b"/") {
            return Ok(self.hosts[host].working_directory);
        }
        self.open_file(host, from).map(|file| file.inode)
    }

    fn find(&mut self, host: usize, from: i32, path: &[u8], follows: bool) -> io::Result<Inode> {
        let from = self.directory(host, from, path)?;
        self.files(host).find(from, path, follows)
    }

    /// The open file or directory behind a descriptor.
    fn open_file(&mut self, host: usize, descriptor: i32) -> io::Result<OpenFile> {
        match self.hosts[host].descriptors.get(descriptor)?.object {
            Open::File(file) => Ok(file),
            _ => Err(error(EINVAL)),
        }
    }

    /// Like [`open_file`](Self::open_file), but fails with `ESPIPE` for other descriptors, such as
    /// sockets.
    fn seekable(&mut self, host: usize, descriptor: i32) -> io::Result<OpenFile> {
        self.hosts[host].descriptors.get(descriptor)?;
        self.open_file(host, descriptor).map_err(|_| error(ESPIPE))
    }

    fn move_to(&mut self, host: usize, descriptor: i32, position: u64) -> io::Result<()> {
        if let Open::File(file) = &mut self.hosts[host].descriptors.get(descriptor)?.object {
            file.position = position;
        }
        Ok(())
    }

    /// Reads at the file offset, and advances it.
    pub(super) fn read_and_advance(
        &mut self,
        host: usize,
        descriptor: i32,
        file: OpenFile,
        buffers: &mut [IoSliceMut<'_>],
    ) -> io::Result<usize> {
        let length = self.read_file(host, file, buffers, file.position)?;
        self.move_to(host, descriptor, file.position + length as u64)?;
        Ok(length)
    }

    /// Writes at the file offset, and advances it.
    pub(super) fn write_and_advance(
        &mut self,
        host: usize,
        descriptor: i32,
        file: OpenFile,
        buffers: &[IoSlice<'_>],
    ) -> io::Result<usize> {
        let (offset, length) = self.write_pieces(host, file, buffers, file.position)?;
        self.move_to(host, descriptor, offset + length as u64)?;
        Ok(length)
    }

    fn read_file(
        &mut self,
        host: usize,
        file: OpenFile,
        buffers: &mut [IoSliceMut<'_>],
        mut offset: u64,
    ) -> io::Result<usize> {
        if file.flags & O_ACCMODE == O_WRONLY {
            return Err(error(EBADF));
        }
        self.check_block_alignment(file, offset, buffers.iter().map(|buffer| buffer.len()))?;
        let files = &mut self.hosts[host].disk.files;
        files.world_ns = self.now_ns;
        files.write_back(file.inode);
        let start = offset;
        for buffer in buffers {
            let length = files.read(file.inode, offset, buffer)?;
            offset += length as u64;
            if length < buffer.len() {
                break;
            }
        }
        Ok(usize::try_from(offset - start).expect("the length fits in the buffers"))
    }

    /// Returns the offset and length of the write.
    fn write_pieces(
        &mut self,
        host: usize,
        file: OpenFile,
        pieces: &[IoSlice<'_>],
        offset: u64,
    ) -> io::Result<(u64, usize)> {
        if !writes(file.flags) {
            return Err(error(EBADF));
        }
        if pieces.iter().all(|piece| piece.is_empty()) {
            return Ok((offset, 0));
        }
        // As on Linux, `O_APPEND` overrides an explicit offset.
        let appends = file.flags & O_APPEND != 0;
        let end = || self.hosts[host].disk.files.stat(file.inode).length;
        let offset = if appends { end() } else { offset };
        self.check_block_alignment(file, offset, pieces.iter().map(|piece| piece.len()))?;
        // A vectored write counts as a single write.
        let length = match pieces {
            [bytes] => self.write_file(host, file.inode, offset, bytes)?,
            pieces => {
                let bytes: Vec<u8> = pieces.iter().flat_map(|piece| &**piece).copied().collect();
                self.write_file(host, file.inode, offset, &bytes)?
            }
        };
        if file.flags & O_DSYNC != 0 {
            let start = usize::try_from(offset).unwrap_or(usize::MAX);
            self.sync_file_range(host, file.inode, &(start..start.saturating_add(length)))?;
        }
        Ok((offset, length))
    }

    /// `O_DIRECT` requires whole blocks. The alignment of buffers is not checked, because their
    /// addresses differ between runs.
    fn check_block_alignment(
        &self,
        file: OpenFile,
        offset: u64,
        mut lengths: impl Iterator<Item = usize>,
    ) -> io::Result<()> {
        let is_whole = |bytes: u64| bytes.is_multiple_of(self.settings.block_bytes);
        let is_direct = file.flags & O_DIRECT != 0;
        if is_direct && !(is_whole(offset) && lengths.all(|length| is_whole(length as u64))) {
            return Err(error(EINVAL));
        }
        Ok(())
    }

    /// Releases the locks and the inode of a closed description.
    pub(super) fn close_file(&mut self, host: usize, index: usize, file: OpenFile) {
        let files = &mut self.hosts[host].disk.files;
        files.world_ns = self.now_ns;
        // Closing any descriptor of a file releases the process's locks on it.
        for owner in [Owner::Description(index), Owner::Process] {
            files.file_locks.unlock(file.inode, owner, &(0..u64::MAX));
            files.range_locks.unlock(file.inode, owner, &(0..u64::MAX));
        }
        files.close(file.inode);
    }
}
