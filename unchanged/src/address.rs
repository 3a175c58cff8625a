//! Conversion between socket addresses and their C representations.

use std::ffi::c_void;
use std::mem::{offset_of, size_of};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddrV4, SocketAddrV6};

use holdover_engine::world::syscall::Address;
use libc::{
    AF_INET, AF_INET6, AF_UNIX, c_int, sa_family_t, sockaddr, sockaddr_in, sockaddr_in6,
    sockaddr_un, socklen_t,
};

/// Reads an address. Returns `None` if the simulation does not support its family.
///
/// # Safety
///
/// `address` must be null or readable for `length` bytes. The family, IP address, port and path must be initialised.
pub(crate) unsafe fn read(address: *const sockaddr, length: socklen_t) -> Option<Address> {
    let length = length as usize;
    if address.is_null() || length < size_of::<sa_family_t>() {
        return None;
    }
    // SAFETY: `address` is not null and `length` covers the family. The read needs no alignment.
    let family = c_int::from(unsafe { address.cast::<sa_family_t>().read_unaligned() });
    match family {
        AF_INET if length >= size_of::<sockaddr_in>() => {
            // SAFETY: `length` covers a `sockaddr_in`. `sin_zero` may be uninitialised, so only these fields are read.
            let (ip, port): ([u8; 4], _) = unsafe {
                (
                    field(address, offset_of!(sockaddr_in, sin_addr)),
                    field(address, offset_of!(sockaddr_in, sin_port)),
                )
            };
            Some(Address::Network(
                SocketAddrV4::new(Ipv4Addr::from(ip), u16::from_be_bytes(port)).into(),
            ))
        }
        AF_INET6 if length >= size_of::<sockaddr_in6>() => {
            // SAFETY: `length` covers a `sockaddr_in6`, and only its initialised fields are read.
            let (ip, port): ([u8; 16], _) = unsafe {
                (
                    field(address, offset_of!(sockaddr_in6, sin6_addr)),
                    field(address, offset_of!(sockaddr_in6, sin6_port)),
                )
            };
            let (ip, port) = (Ipv6Addr::from(ip), u16::from_be_bytes(port));
            Some(Address::Network(SocketAddrV6::new(ip, port, 0, 0).into()))
        }
        AF_UNIX => {
            let start = offset_of!(sockaddr_un, sun_path);
            // SAFETY: the index is below `length`, and no byte after a path's terminator is read.
            let byte = |index| unsafe { address.cast::<u8>().add(index).read() };
            // A path ends at its first NUL. An abstract name starts with one and may contain more.
            let is_abstract = start < length && byte(start) == 0;
            let path = (start..length).map(byte).take_while(|byte| is_abstract || *byte != 0);
            Some(Address::Path(path.collect()))
        }
        _ => None,
    }
}

/// # Safety
///
/// The `N` bytes at `offset` in `address` must be readable and initialised.
unsafe fn field<const N: usize>(address: *const sockaddr, offset: usize) -> [u8; N] {
    // SAFETY: the bytes are readable and initialised, and a byte array needs no alignment.
    unsafe { address.byte_add(offset).cast::<[u8; N]>().read() }
}

/// Writes an address, truncated to `*length` bytes, and stores its full size in `length`.
///
/// # Safety
///
/// Unless either is null, `length` must be readable and writable, and `address` writable for `*length` bytes.
pub(crate) unsafe fn write(value: &Address, address: *mut sockaddr, length: *mut socklen_t) {
    if address.is_null() || length.is_null() {
        return;
    }
    let bytes = value.to_sockaddr();
    // SAFETY: neither pointer is null, and at most `*length` bytes are copied, from a separate allocation.
    unsafe {
        let size = bytes.len().min(length.read() as usize);
        address.cast::<u8>().copy_from_nonoverlapping(bytes.as_ptr(), size);
        length.write(socklen_t::try_from(bytes.len()).unwrap_or(socklen_t::MAX));
    }
}

/// Reads an integer socket option. A value shorter than an `int` is read as one byte.
///
/// # Safety
///
/// `value` must be readable for `length` bytes.
pub(crate) unsafe fn read_int_option(value: *const c_void, length: socklen_t) -> Option<c_int> {
    match length as usize {
        0 => None,
        // SAFETY: `length` is at least 1.
        length if length < size_of::<c_int>() => Some(unsafe { value.cast::<u8>().read() }.into()),
        // SAFETY: `length` covers an `int`, for which every bit pattern is valid.
        _ => Some(unsafe { value.cast::<c_int>().read_unaligned() }),
    }
}

/// Writes a socket option, truncated to `*length` bytes, and stores the number of bytes written in `length`.
///
/// # Safety
///
/// `length` must be readable and writable, and `out` writable for `*length` bytes.
pub(crate) unsafe fn write_option<T: Copy>(value: T, out: *mut c_void, length: *mut socklen_t) {
    // SAFETY: `size` exceeds neither `*length` nor the size of `value`. The copy is untyped, so padding is allowed.
    unsafe {
        let size = size_of::<T>().min(length.read() as usize);
        out.cast::<u8>().copy_from_nonoverlapping((&raw const value).cast::<u8>(), size);
        length.write(socklen_t::try_from(size).unwrap_or_default());
    }
}
