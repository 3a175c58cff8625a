//! Reading and writing a traced process's memory.

use std::ffi::{CStr, OsString};
use std::io::{IoSlice, IoSliceMut};
use std::ops::Range;
use std::os::unix::ffi::OsStringExt as _;
use std::path::PathBuf;
use std::{mem, slice};

use nix::errno::Errno;
use nix::sys::ptrace;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;

use crate::arch::PAGE_BYTES_MIN;

/// A type that can be copied to and from another process.
///
/// # Safety
///
/// Every bit pattern must be a valid value, and the type must have no implicit padding.
pub(crate) unsafe trait Plain: Copy {}

macro_rules! plain {
    ($($type:ty),*) => {$(
        // SAFETY: an integer, or a structure of integers that spells out its padding.
        unsafe impl Plain for $type {}
    )*};
}
plain!(u8, i16, u16, i32, u32, i64, u64, libc::pollfd, libc::stat, libc::statx);

// SAFETY: an array adds no padding.
unsafe impl<T: Plain, const N: usize> Plain for [T; N] {}

#[derive(Clone, Copy)]
pub(crate) struct Memory(pub(super) Pid);

/// The buffers of a vectored or plain read or write, in the traced process.
#[derive(Clone)]
pub(crate) struct Buffers(Vec<RemoteIoVec>);

impl Buffers {
    pub(crate) fn single(address: u64, length: u64) -> Self {
        Self(vec![RemoteIoVec { base: address as usize, len: length as usize }])
    }

    pub(crate) fn length(&self) -> usize {
        self.0.iter().fold(0, |sum, buffer| sum.saturating_add(buffer.len))
    }

    /// The part after the first `bytes`.
    pub(crate) fn skip(&self, mut bytes: usize) -> Self {
        let rest = self.0.iter().filter_map(|RemoteIoVec { base, len }| {
            let skipped = bytes.min(*len);
            bytes -= skipped;
            (skipped < *len).then(|| RemoteIoVec { base: base + skipped, len: len - skipped })
        });
        Self(rest.collect())
    }

    /// The address and length of the first buffer.
    pub(crate) fn first(&self) -> [u64; 2] {
        self.0.first().map_or([0, 0], |buffer| [buffer.base as u64, buffer.len as u64])
    }
}

impl Memory {
    pub(crate) fn read<T: Plain>(self, address: u64) -> nix::Result<T> {
        Ok(self.read_array(address, 1)?[0])
    }

    pub(crate) fn read_array<T: Plain>(self, address: u64, count: usize) -> nix::Result<Vec<T>> {
        // SAFETY: `Plain` allows every bit pattern.
        let mut values = vec![unsafe { mem::zeroed::<T>() }; count];
        // SAFETY: the same, and the slice covers exactly the vector's elements.
        let bytes = unsafe {
            slice::from_raw_parts_mut(values.as_mut_ptr().cast(), count * size_of::<T>())
        };
        self.fill(&Buffers::single(address, bytes.len() as u64), bytes)?;
        Ok(values)
    }

    pub(crate) fn write<T: Plain>(self, address: u64, value: T) -> nix::Result<()> {
        self.write_array(address, &[value])
    }

    /// Writes to an optional output parameter.
    pub(crate) fn write_unless_null<T: Plain>(self, address: u64, value: T) -> nix::Result<()> {
        if address == 0 { Ok(()) } else { self.write(address, value) }
    }

    pub(crate) fn write_array<T: Plain>(self, address: u64, values: &[T]) -> nix::Result<()> {
        // SAFETY: `Plain` has no padding, so all bytes are initialised.
        let bytes = unsafe { slice::from_raw_parts(values.as_ptr().cast(), size_of_val(values)) };
        self.scatter(&Buffers::single(address, bytes.len() as u64), bytes)
    }

    /// Only ptrace can write to code, and it also updates the instruction cache.
    pub(crate) fn write_code(self, address: u64, code: &[u8]) -> nix::Result<()> {
        // Aligned words reach into no further page.
        let (start, skipped) = (address & !7, address as usize & 7);
        let mut words = self.read_array::<[u8; 8]>(start, (skipped + code.len()).div_ceil(8))?;
        words.as_flattened_mut()[skipped..][..code.len()].copy_from_slice(code);
        (start..).step_by(8).zip(words).try_for_each(|(address, word)| {
            ptrace::write(self.0, address as ptrace::AddressType, i64::from_ne_bytes(word))
        })
    }

    pub(crate) fn read_path(self, address: u64) -> nix::Result<PathBuf> {
        Ok(OsString::from_vec(self.read_string(address, libc::PATH_MAX as usize)?).into())
    }

    /// Reads a C string that is shorter than about `limit`.
    pub(crate) fn read_string(self, mut address: u64, limit: usize) -> nix::Result<Vec<u8>> {
        const CHUNK_BYTES: usize = 256;
        let mut string = Vec::new();
        while string.len() < limit {
            // The next page may be unmapped.
            let length = CHUNK_BYTES.min((PAGE_BYTES_MIN - address % PAGE_BYTES_MIN) as usize);
            let chunk = &mut [0; CHUNK_BYTES][..length];
            self.read_into(address, chunk)?;
            if let Ok(end) = CStr::from_bytes_until_nul(chunk) {
                string.extend_from_slice(end.to_bytes());
                return Ok(string);
            }
            string.extend_from_slice(chunk);
            address += chunk.len() as u64;
        }
        Err(Errno::ENAMETOOLONG)
    }

    pub(crate) fn read_into(self, address: u64, bytes: &mut [u8]) -> nix::Result<()> {
        self.fill(&Buffers::single(address, bytes.len() as u64), bytes)
    }

    /// Writes consecutive parts of `bytes` to `extents`.
    pub(crate) fn write_extents(self, extents: &[Range<u64>], mut bytes: &[u8]) -> nix::Result<()> {
        for some in extents.chunks(libc::UIO_MAXIOV as usize) {
            let buffer = |extent: &Range<u64>| RemoteIoVec {
                base: extent.start as usize,
                len: (extent.end - extent.start) as usize,
            };
            let buffers = Buffers(some.iter().map(buffer).collect());
            self.scatter(&buffers, bytes.split_off(..buffers.length()).ok_or(Errno::EINVAL)?)?;
        }
        Ok(())
    }

    /// Reads an array of `iovec`.
    pub(crate) fn read_buffers(self, address: u64, count: u64) -> nix::Result<Buffers> {
        if count > libc::UIO_MAXIOV as u64 {
            return Err(Errno::EINVAL);
        }
        let pairs: Vec<[u64; 2]> = self.read_array(address, count as usize)?;
        Ok(Buffers(
            pairs
                .iter()
                .map(|[base, len]| RemoteIoVec { base: *base as usize, len: *len as usize })
                .collect(),
        ))
    }

    /// Copies up to `limit` bytes out of `buffers`.
    pub(crate) fn gather(self, buffers: &Buffers, limit: usize) -> nix::Result<Vec<u8>> {
        let mut bytes = vec![0; buffers.length().min(limit)];
        self.fill(buffers, &mut bytes)?;
        Ok(bytes)
    }

    pub(crate) fn scatter(self, buffers: &Buffers, bytes: &[u8]) -> nix::Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        let written = process_vm_writev(self.0, &[IoSlice::new(bytes)], &buffers.0)?;
        if written == bytes.len() { Ok(()) } else { Err(Errno::EFAULT) }
    }

    fn fill(self, buffers: &Buffers, bytes: &mut [u8]) -> nix::Result<()> {
        let read = process_vm_readv(self.0, &mut [IoSliceMut::new(bytes)], &buffers.0)?;
        if read == bytes.len() { Ok(()) } else { Err(Errno::EFAULT) }
    }
}
