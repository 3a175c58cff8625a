//! Addresses of sockets, as C has them.

use std::ffi::c_void;
use std::mem::{offset_of, size_of};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};

use holdover_engine::world::syscall::Address;
use libc::{
    AF_INET, AF_INET6, AF_UNIX, c_int, sa_family_t, sockaddr, sockaddr_in, sockaddr_in6,
    sockaddr_un, socklen_t,
};

/// Reads an address; `None` if it is of a kind that hosts do not have.
///
/// # Safety
///
/// `length` bytes can be read at `address`.
pub(crate) unsafe fn read(address: *const sockaddr, length: socklen_t) -> Option<Address> {
    let length = length as usize;
    if address.is_null() || length < size_of::<sa_family_t>() {
        return None;
    }
    // SAFETY: there are that many bytes. They may be aligned to nothing.
    let family = c_int::from(unsafe { address.cast::<sa_family_t>().read_unaligned() });
    match family {
        AF_INET if length >= size_of::<sockaddr_in>() => {
            // SAFETY: there are that many bytes, and every value of them is one of the type.
            let address = unsafe { address.cast::<sockaddr_in>().read_unaligned() };
            let ip = Ipv4Addr::from(address.sin_addr.s_addr.to_ne_bytes());
            Some(Address::Network(SocketAddrV4::new(ip, u16::from_be(address.sin_port)).into()))
        }
        AF_INET6 if length >= size_of::<sockaddr_in6>() => {
            // SAFETY: as above.
            let address = unsafe { address.cast::<sockaddr_in6>().read_unaligned() };
            let ip = Ipv6Addr::from(address.sin6_addr.s6_addr);
            let port = u16::from_be(address.sin6_port);
            Some(Address::Network(SocketAddrV6::new(ip, port, 0, 0).into()))
        }
        AF_UNIX => {
            let start = offset_of!(sockaddr_un, sun_path);
            // SAFETY: there are that many bytes.
            let path = unsafe {
                let path = address.cast::<u8>().add(start.min(length));
                std::slice::from_raw_parts(path, length.saturating_sub(start))
            };
            // A path ends with a zero; a name that begins with one is not a path, and can have any bytes.
            let end = path.iter().skip(1).position(|byte| *byte == 0).map(|end| end + 1);
            let is_name = path.first() == Some(&0);
            let end = end.filter(|_| !is_name).unwrap_or(path.len());
            Some(Address::Path(path[..end].to_vec()))
        }
        _ => None,
    }
}

/// Writes as much of an address as there is room for, and how long it is.
///
/// # Safety
///
/// Both can be null; else `length` can be read and written, and as many bytes as it says can be written at
/// `address`.
pub(crate) unsafe fn write(given: &Address, address: *mut sockaddr, length: *mut socklen_t) {
    if address.is_null() || length.is_null() {
        return;
    }
    let mut bytes = Vec::with_capacity(size_of::<sockaddr_un>());
    match given {
        Address::Network(SocketAddr::V4(v4)) => {
            bytes.extend(family(AF_INET));
            bytes.extend(v4.port().to_be_bytes());
            bytes.extend(v4.ip().octets());
            bytes.resize(size_of::<sockaddr_in>(), 0);
        }
        Address::Network(SocketAddr::V6(v6)) => {
            bytes.extend(family(AF_INET6));
            bytes.extend(v6.port().to_be_bytes());
            bytes.extend([0; 4]);
            bytes.extend(v6.ip().octets());
            bytes.resize(size_of::<sockaddr_in6>(), 0);
        }
        Address::Path(path) => {
            bytes.extend(family(AF_UNIX));
            bytes.extend(path);
            if path.first().is_some_and(|first| *first != 0) {
                bytes.push(0);
            }
        }
    }
    // SAFETY: the caller says so, and neither is null.
    unsafe {
        let room = length.read() as usize;
        let size = bytes.len().min(room);
        address.cast::<u8>().copy_from_nonoverlapping(bytes.as_ptr(), size);
        length.write(socklen_t::try_from(bytes.len()).unwrap_or(socklen_t::MAX));
    }
}

fn family(family: c_int) -> [u8; size_of::<sa_family_t>()] {
    sa_family_t::try_from(family).unwrap_or_default().to_ne_bytes()
}

/// Reads a number, or whatever begins with one.
///
/// # Safety
///
/// `length` bytes can be read at `value`.
pub(crate) unsafe fn number(value: *const c_void, length: socklen_t) -> Option<c_int> {
    match length as usize {
        0 => None,
        // SAFETY: there is one byte.
        length if length < size_of::<c_int>() => Some(unsafe { value.cast::<u8>().read() }.into()),
        // SAFETY: there are enough bytes, and every value of them is a number.
        _ => Some(unsafe { value.cast::<c_int>().read_unaligned() }),
    }
}

/// Writes a value, or as much of it as there is room for, and how long that is.
///
/// # Safety
///
/// `length` can be read and written, and as many bytes as it says can be written at `room`.
pub(crate) unsafe fn give<T: Copy>(value: T, room: *mut c_void, length: *mut socklen_t) {
    // SAFETY: the caller says so; a value can be read as bytes as long as nobody looks at what is between
    // its fields, and here they are only copied.
    unsafe {
        let size = size_of::<T>().min(length.read() as usize);
        room.cast::<u8>().copy_from_nonoverlapping((&raw const value).cast::<u8>(), size);
        length.write(socklen_t::try_from(size).unwrap_or_default());
    }
}
