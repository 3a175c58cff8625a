//! File contents: positioned reads and writes, length and durability.

use std::ffi::{c_char, c_void};
use std::io::{IoSlice, SeekFrom};

use holdover_engine::world::syscall::{Answer, close, file};
use libc::{
    EINVAL, EOPNOTSUPP, EXDEV, FALLOC_FL_KEEP_SIZE, O_WRONLY, SEEK_CUR, SEEK_DATA, SEEK_END,
    SEEK_HOLE, SEEK_SET, c_int, c_uint, iovec, off_t, size_t, ssize_t,
};

use super::{SharedPath, delayed, error, fail_with, if_simulated, stand_in, with_path};
use crate::call::{
    Output, errno, input, inputs, output, outputs, read_into, to_libc_length, to_libc_result,
    to_libc_status,
};
use crate::guard::{read_has_effect, write_has_effect};

fn read_at(descriptor: c_int, buffers: &mut [Output<'_>], offset: off_t) -> Option<ssize_t> {
    let Ok(offset) = u64::try_from(offset) else { return fail_with(EINVAL) };
    to_libc_length(read_into(
        descriptor,
        buffers,
        |scratch| file::read_at(descriptor, scratch, offset),
        |count| *count,
    ))
}

fn write_at(descriptor: c_int, buffers: &[IoSlice<'_>], offset: off_t) -> Option<ssize_t> {
    let Ok(offset) = u64::try_from(offset) else { return fail_with(EINVAL) };
    to_libc_length(delayed(file::write_at(descriptor, buffers, offset)))
}

fn seek(descriptor: c_int, offset: off_t, whence: c_int) -> Option<off_t> {
    if_simulated(descriptor, || {
        let end = || file::stat(descriptor).and_then(Result::ok).map_or(0, |stat| stat.length);
        let to = match (whence, u64::try_from(offset)) {
            (SEEK_SET, Ok(offset)) => SeekFrom::Start(offset),
            (SEEK_CUR, _) => SeekFrom::Current(offset),
            (SEEK_END, _) => SeekFrom::End(offset),
            // The only hole is the implicit one at the end.
            (SEEK_DATA, Ok(offset)) if offset < end() => SeekFrom::Start(offset),
            (SEEK_HOLE, Ok(offset)) if offset < end() => SeekFrom::End(0),
            (SEEK_DATA | SEEK_HOLE, _) => return fail_with(libc::ENXIO),
            _ => return fail_with(EINVAL),
        };
        to_libc_result(file::seek(descriptor, to).map(|position| position.map(u64::cast_signed)))
    })
}

fn set_length(descriptor: c_int, length: off_t) -> Option<c_int> {
    if_simulated(descriptor, || match u64::try_from(length) {
        Ok(length) => to_libc_status(file::set_length(descriptor, length)),
        Err(_) => fail_with(EINVAL),
    })
}

/// # Safety
///
/// `path` must be a C string or null.
unsafe fn truncate_path(path: *const c_char, length: off_t) -> Option<c_int> {
    let set = |path: &[u8]| -> Answer<()> {
        let Ok(length) = u64::try_from(length) else { return Some(Err(error(EINVAL))) };
        let opened = match file::open(file::HERE, path, O_WRONLY, 0)? {
            Ok(opened) => opened,
            Err(error) => return Some(Err(error)),
        };
        let answer = file::set_length(opened, length);
        let _closed = close(opened);
        answer
    };
    // SAFETY: `path` is a C string or null.
    to_libc_status(unsafe { with_path(file::HERE, path, SharedPath::Change, set) })
}

fn allocate(descriptor: c_int, mode: c_int, offset: off_t, length: off_t) -> Option<c_int> {
    if_simulated(descriptor, || {
        let (Ok(offset), Ok(length @ 1..)) = (u64::try_from(offset), u64::try_from(length)) else {
            return fail_with(EINVAL);
        };
        if mode & !FALLOC_FL_KEEP_SIZE != 0 {
            return fail_with(EOPNOTSUPP);
        }
        to_libc_status(file::allocate(descriptor, offset, length, mode & FALLOC_FL_KEEP_SIZE != 0))
    })
}

/// `posix_fallocate` returns its error code instead of -1.
fn posix_allocate(descriptor: c_int, offset: off_t, length: off_t) -> Option<c_int> {
    let allocated = allocate(descriptor, 0, offset, length)?;
    Some(if allocated == 0 { 0 } else { errno() })
}

/// Returns a simulated descriptor if either is one: they have higher numbers than real ones.
fn either(one: c_int, other: c_int) -> c_int {
    one.max(other)
}

stand_in! {
    pread(descriptor: c_int, buffer: *mut c_void, size: size_t, offset: off_t) -> ssize_t =
        if_simulated(descriptor, || {
            read_at(descriptor, &mut [output(buffer, size)], offset)
        });
    pread64(descriptor: c_int, buffer: *mut c_void, size: size_t, offset: off_t) -> ssize_t =
        if_simulated(descriptor, || {
            read_at(descriptor, &mut [output(buffer, size)], offset)
        });
    preadv(descriptor: c_int, vectors: *const iovec, count: c_int, offset: off_t) -> ssize_t =
        if_simulated(descriptor, || read_at(descriptor, &mut outputs(vectors, count), offset));
    preadv64(descriptor: c_int, vectors: *const iovec, count: c_int, offset: off_t) -> ssize_t =
        if_simulated(descriptor, || read_at(descriptor, &mut outputs(vectors, count), offset));
    pwrite(descriptor: c_int, buffer: *const c_void, size: size_t, offset: off_t) -> ssize_t =
        if_simulated(descriptor, || write_at(descriptor, &[IoSlice::new(input(buffer, size))], offset)),
        has_effect = write_has_effect(descriptor);
    pwrite64(descriptor: c_int, buffer: *const c_void, size: size_t, offset: off_t) -> ssize_t =
        if_simulated(descriptor, || write_at(descriptor, &[IoSlice::new(input(buffer, size))], offset)),
        has_effect = write_has_effect(descriptor);
    pwritev(descriptor: c_int, vectors: *const iovec, count: c_int, offset: off_t) -> ssize_t =
        if_simulated(descriptor, || write_at(descriptor, &inputs(vectors, count), offset)),
        has_effect = write_has_effect(descriptor);
    pwritev64(descriptor: c_int, vectors: *const iovec, count: c_int, offset: off_t) -> ssize_t =
        if_simulated(descriptor, || write_at(descriptor, &inputs(vectors, count), offset)),
        has_effect = write_has_effect(descriptor);

    lseek(descriptor: c_int, offset: off_t, whence: c_int) -> off_t =
        seek(descriptor, offset, whence);
    lseek64(descriptor: c_int, offset: off_t, whence: c_int) -> off_t =
        seek(descriptor, offset, whence);

    fsync(descriptor: c_int) -> c_int = if_simulated(descriptor, || to_libc_status(delayed(file::sync(descriptor))));
    fdatasync(descriptor: c_int) -> c_int = if_simulated(descriptor, || to_libc_status(delayed(file::sync(descriptor))));
    syncfs(descriptor: c_int) -> c_int = if_simulated(descriptor, || to_libc_status(delayed(file::sync_all())));
    // This call guarantees no durability.
    sync_file_range(descriptor: c_int, _offset: off_t, _length: off_t, _flags: c_uint) -> c_int =
        if_simulated(descriptor, || Some(0));

    ftruncate(descriptor: c_int, length: off_t) -> c_int = set_length(descriptor, length),
        has_effect = true;
    ftruncate64(descriptor: c_int, length: off_t) -> c_int = set_length(descriptor, length),
        has_effect = true;
    truncate(path: *const c_char, length: off_t) -> c_int = truncate_path(path, length),
        has_effect = true;
    truncate64(path: *const c_char, length: off_t) -> c_int = truncate_path(path, length),
        has_effect = true;
    fallocate(descriptor: c_int, mode: c_int, offset: off_t, length: off_t) -> c_int =
        allocate(descriptor, mode, offset, length),
        has_effect = true;
    fallocate64(descriptor: c_int, mode: c_int, offset: off_t, length: off_t) -> c_int =
        allocate(descriptor, mode, offset, length),
        has_effect = true;
    posix_fallocate(descriptor: c_int, offset: off_t, length: off_t) -> c_int =
        posix_allocate(descriptor, offset, length),
        has_effect = true;
    posix_fallocate64(descriptor: c_int, offset: off_t, length: off_t) -> c_int =
        posix_allocate(descriptor, offset, length),
        has_effect = true;
    posix_fadvise(descriptor: c_int, _offset: off_t, _length: off_t, _advice: c_int) -> c_int =
        if_simulated(descriptor, || Some(0));
    posix_fadvise64(descriptor: c_int, _offset: off_t, _length: off_t, _advice: c_int) -> c_int =
        if_simulated(descriptor, || Some(0));

    // These errors make callers such as `std` fall back to reading and writing.
    copy_file_range(
        from: c_int, _from_offset: *mut off_t, to: c_int, _to_offset: *mut off_t, _length: size_t,
        _flags: c_uint
    ) -> ssize_t = if_simulated(either(from, to), || fail_with(EXDEV)),
        has_effect = write_has_effect(to) || read_has_effect(from);
    sendfile(to: c_int, from: c_int, _offset: *mut off_t, _length: size_t) -> ssize_t =
        if_simulated(either(from, to), || fail_with(EINVAL)),
        has_effect = write_has_effect(to) || read_has_effect(from);
    sendfile64(to: c_int, from: c_int, _offset: *mut off_t, _length: size_t) -> ssize_t =
        if_simulated(either(from, to), || fail_with(EINVAL)),
        has_effect = write_has_effect(to) || read_has_effect(from);
    splice(
        from: c_int, _from_offset: *mut off_t, to: c_int, _to_offset: *mut off_t, _length: size_t,
        _flags: c_uint
    ) -> ssize_t = if_simulated(either(from, to), || fail_with(EINVAL)),
        has_effect = write_has_effect(to) || read_has_effect(from);
}

/// Makes the host's whole disk durable. `stand_in!` cannot define it, because it returns nothing.
///
/// # Safety
///
/// There are no preconditions.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn sync() {
    if delayed(file::sync_all()).is_none() {
        crate::real::real!(sync() as unsafe extern "C" fn());
    }
}
