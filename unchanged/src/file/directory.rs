//! Directory streams.

use std::ffi::{c_char, c_long};
use std::io;
use std::mem::MaybeUninit;
use std::ptr::null_mut;

use holdover_engine::world::syscall::file::{self, Entry, HERE, Type};
use holdover_engine::world::syscall::{close, is_simulated};
use libc::{
    DIR, DT_DIR, DT_LNK, DT_REG, DT_SOCK, EIO, O_CLOEXEC, O_DIRECTORY, O_RDONLY, c_int, dirent,
    dirent64,
};

use super::{SharedPath, stand_in, with_path};
use crate::call::{set_errno, to_libc_status};

/// A simulated directory stream. Its `DIR` pointer has the low bit set, which distinguishes it from libc's.
struct Stream {
    descriptor: c_int,
    /// The entries at the time the stream was opened.
    entries: Vec<Entry>,
    next: usize,
    /// The entry that `readdir` last returned.
    current: dirent64,
}

fn open_stream(descriptor: c_int) -> io::Result<*mut DIR> {
    let no_host = || io::Error::from_raw_os_error(EIO);
    let mut entries = file::entries(descriptor).ok_or_else(no_host)??;
    let stat = file::stat(descriptor).ok_or_else(no_host)??;
    for name in ["..", "."] {
        entries.insert(0, Entry { name: name.into(), inode: stat.inode(), what: Type::Folder });
    }
    // SAFETY: `dirent64` contains only integers, so all-zero bytes are valid.
    let current = unsafe { MaybeUninit::zeroed().assume_init() };
    let dir = Box::into_raw(Box::new(Stream { descriptor, entries, next: 0, current }));
    Ok(dir.wrapping_byte_add(1).cast())
}

/// Recovers the stream from a `DIR` pointer, unless it is libc's.
fn untag(dir: *mut DIR) -> Option<*mut Stream> {
    (dir.addr() % 2 == 1).then(|| dir.cast::<Stream>().wrapping_byte_sub(1))
}

fn or_null(dir: io::Result<*mut DIR>) -> *mut DIR {
    dir.unwrap_or_else(|error| {
        set_errno(error.raw_os_error().unwrap_or(EIO));
        null_mut()
    })
}

/// # Safety
///
/// `path` must be a C string or null.
unsafe fn open(path: *const c_char) -> Option<*mut DIR> {
    let flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
    // SAFETY: `path` is a C string or null.
    let opened = unsafe {
        with_path(HERE, path, SharedPath::Read, |path| file::open(HERE, path, flags, 0))
    }?;
    Some(or_null(opened.and_then(|descriptor| {
        open_stream(descriptor).inspect_err(|_| {
            let _closed = close(descriptor);
        })
    })))
}

/// # Safety
///
/// `dir` must be an open stream that no other thread is using.
unsafe fn next(dir: *mut DIR) -> Option<*mut dirent64> {
    // SAFETY: a tagged pointer comes from `open_stream`. Its box lives until `closedir`, and only this thread uses it.
    let dir = unsafe { &mut *untag(dir)? };
    let Some(entry) = dir.entries.get(dir.next) else { return Some(null_mut()) };
    dir.next += 1;
    dir.current.d_ino = entry.inode;
    dir.current.d_off = i64::try_from(dir.next).unwrap_or(i64::MAX);
    dir.current.d_reclen = u16::try_from(size_of::<dirent64>()).unwrap_or(u16::MAX);
    dir.current.d_type = match entry.what {
        Type::File => DT_REG,
        Type::Folder => DT_DIR,
        Type::Link => DT_LNK,
        Type::Socket => DT_SOCK,
    };
    dir.current.d_name.fill(0);
    // Names have at most 255 bytes, so the terminator remains.
    for (slot, byte) in dir.current.d_name.iter_mut().zip(&entry.name) {
        *slot = byte.cast_signed();
    }
    Some(&raw mut dir.current)
}

/// # Safety
///
/// `dir` must be an open stream, and must not be used again.
unsafe fn close_stream(dir: *mut DIR) -> Option<c_int> {
    // SAFETY: a tagged pointer comes from the box in `open_stream`, and is not used after this call.
    let dir = unsafe { Box::from_raw(untag(dir)?) };
    // If the host is gone, the descriptor is already closed.
    Some(to_libc_status(close(dir.descriptor)).unwrap_or(0))
}

/// Returns `false` if the stream is libc's.
///
/// # Safety
///
/// `dir` must be an open stream that no other thread is using.
unsafe fn seek(dir: *mut DIR, position: c_long) -> bool {
    let Some(dir) = untag(dir) else { return false };
    // SAFETY: a tagged pointer refers to a live `Stream` that only this thread uses.
    unsafe { (*dir).next = usize::try_from(position).unwrap_or(0) };
    true
}

stand_in! {
    opendir(path: *const c_char) -> *mut DIR = open(path);
    fdopendir(descriptor: c_int) -> *mut DIR =
        is_simulated(descriptor).then(|| or_null(open_stream(descriptor)));
    readdir(dir: *mut DIR) -> *mut dirent = next(dir).map(<*mut dirent64>::cast);
    readdir64(dir: *mut DIR) -> *mut dirent64 = next(dir);
    closedir(dir: *mut DIR) -> c_int = close_stream(dir);
    dirfd(dir: *mut DIR) -> c_int = untag(dir).map(|dir| (*dir).descriptor);
    telldir(dir: *mut DIR) -> c_long =
        untag(dir).map(|dir| c_long::try_from((*dir).next).unwrap_or(c_long::MAX));
}

/// Replaces libc's `rewinddir`.
///
/// # Safety
///
/// `dir` must be an open stream that no other thread is using.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rewinddir(dir: *mut DIR) {
    // SAFETY: `dir` is open and only this thread uses it.
    if !unsafe { seek(dir, 0) } {
        crate::real::real!(rewinddir(dir) as unsafe extern "C" fn(*mut DIR));
    }
}

/// Replaces libc's `seekdir`.
///
/// # Safety
///
/// `dir` must be an open stream that no other thread is using.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seekdir(dir: *mut DIR, position: c_long) {
    // SAFETY: `dir` is open and only this thread uses it.
    if !unsafe { seek(dir, position) } {
        crate::real::real!(seekdir(dir, position) as unsafe extern "C" fn(*mut DIR, c_long));
    }
}
