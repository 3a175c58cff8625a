//! Host names and name resolution.

use std::ffi::{CStr, c_char, c_void};
use std::mem::size_of;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ptr::null_mut;

use holdover_engine::world::syscall::{self, Address, threads};
use libc::{
    AF_INET, AF_INET6, AF_UNSPEC, AI_NUMERICHOST, AI_PASSIVE, EAI_AGAIN, EAI_FAIL, EAI_FAMILY,
    EAI_MEMORY, EAI_NONAME, EAI_SERVICE, ENAMETOOLONG, NI_NUMERICHOST, SOCK_DGRAM, SOCK_STREAM,
    addrinfo, c_int, hostent, size_t, sockaddr, sockaddr_storage, socklen_t,
};

use crate::address;
use crate::process::refuse;
use crate::stand_in::{fail_with, stand_in};

/// One result of `getaddrinfo`. `freeaddrinfo` frees it as a single allocation.
#[repr(C)]
struct Entry {
    info: addrinfo,
    address: sockaddr_storage,
}

/// Simulates `getaddrinfo`. Every host can resolve every other.
///
/// # Safety
///
/// `node` and `service` must be C strings or null, `hints` readable or null, and `result` writable.
unsafe fn look_up(
    node: *const c_char,
    service: *const c_char,
    hints: *const addrinfo,
    result: *mut *mut addrinfo,
) -> Option<c_int> {
    // SAFETY: this is called only with `node` and `service`, which are C strings unless they are null.
    let text = |text: *const c_char| unsafe {
        (!text.is_null()).then(|| CStr::from_ptr(text).to_string_lossy().into_owned())
    };
    if !syscall::is_on_host() {
        return None;
    }
    let node = text(node);
    // SAFETY: `hints` is null or readable, and POSIX requires its unused fields to be zeroed.
    let (family, kind, flags) = unsafe { hints.as_ref() }
        .map_or((AF_UNSPEC, 0, 0), |hints| (hints.ai_family, hints.ai_socktype, hints.ai_flags));
    let port = match text(service).map(|service| service.parse::<u16>()) {
        None => 0,
        Some(Ok(port)) => port,
        Some(Err(_)) => return Some(EAI_SERVICE),
    };
    let mut ips: Vec<IpAddr> = match &node {
        None if flags & AI_PASSIVE != 0 => vec![[0; 4].into(), [0; 16].into()],
        None => vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()],
        Some(name) => match name.parse() {
            Ok(ip) => vec![ip],
            Err(_) if flags & AI_NUMERICHOST != 0 => return Some(EAI_NONAME),
            Err(_) => {
                let resolution = syscall::resolve(name)?;
                if !resolution.delay.is_zero() {
                    threads::sleep(resolution.delay);
                }
                let Some(ips) = resolution.addresses else { return Some(EAI_AGAIN) };
                ips
            }
        },
    };
    if ips.is_empty() {
        return Some(EAI_NONAME);
    }
    // One family only, or a client would try each unreachable host twice.
    let wants_ipv4 = match family {
        AF_INET => true,
        AF_INET6 => false,
        _ => ips[0].is_ipv4(),
    };
    ips.retain(|ip| ip.is_ipv4() == wants_ipv4);
    if ips.is_empty() {
        return Some(EAI_FAMILY);
    }
    let kinds = if kind == 0 { vec![SOCK_STREAM, SOCK_DGRAM] } else { vec![kind] };
    let mut first = null_mut();
    for (ip, kind) in ips.iter().flat_map(|ip| kinds.iter().map(move |kind| (ip, kind))).rev() {
        let Some(entry) = entry(SocketAddr::new(*ip, port), *kind, first) else {
            return Some(EAI_MEMORY);
        };
        first = entry;
    }
    // SAFETY: `result` is writable.
    unsafe { result.write(first) };
    Some(0)
}

/// Allocates a list entry in front of `next`.
fn entry(address: SocketAddr, kind: c_int, next: *mut addrinfo) -> Option<*mut addrinfo> {
    // SAFETY: `calloc` has no preconditions.
    let entry = unsafe { libc::calloc(1, size_of::<Entry>()) }.cast::<Entry>();
    // SAFETY: the allocation is null, or large enough, aligned and zeroed, which is a valid `Entry`.
    let Entry { info, address: storage } = unsafe { entry.as_mut()? };
    let mut length = socklen_t::try_from(size_of::<sockaddr_storage>()).unwrap_or_default();
    // SAFETY: `length` is the size of `storage`.
    unsafe {
        address::write(&Address::Network(address), (&raw mut *storage).cast(), &raw mut length);
    }
    info.ai_family = if address.is_ipv4() { AF_INET } else { AF_INET6 };
    info.ai_socktype = kind;
    info.ai_protocol = if kind == SOCK_DGRAM { libc::IPPROTO_UDP } else { libc::IPPROTO_TCP };
    info.ai_addrlen = length;
    info.ai_addr = (&raw mut *storage).cast();
    info.ai_next = next;
    // `info` is the first field, so freeing it frees the whole entry.
    Some(entry.cast())
}

/// # Safety
///
/// `name` must be writable for `size` bytes.
unsafe fn write_host_name(name: *mut c_char, size: size_t) -> Option<c_int> {
    let host = syscall::host_name()?;
    if host.len() >= size {
        return fail_with(ENAMETOOLONG);
    }
    // SAFETY: `host.len() < size`, so the name and its terminator fit.
    unsafe {
        name.cast::<u8>().copy_from_nonoverlapping(host.as_ptr(), host.len());
        name.add(host.len()).write(0);
    }
    Some(0)
}

stand_in! {
    getaddrinfo(
        node: *const c_char, service: *const c_char, hints: *const addrinfo,
        result: *mut *mut addrinfo
    ) -> c_int = look_up(node, service, hints, result);
    gethostname(name: *mut c_char, size: size_t) -> c_int = write_host_name(name, size);

    // These would use the machine's resolver.
    gethostbyname(_name: *const c_char) -> *mut hostent =
        refuse("gethostbyname", "`getaddrinfo`", null_mut());
    gethostbyname2(_name: *const c_char, _family: c_int) -> *mut hostent =
        refuse("gethostbyname2", "`getaddrinfo`", null_mut());
    gethostbyname_r(
        _name: *const c_char, _entry: *mut hostent, _buffer: *mut c_char, _size: size_t,
        result: *mut *mut hostent, _error: *mut c_int
    ) -> c_int = refuse("gethostbyname_r", "`getaddrinfo`", libc::ENOSYS).inspect(|_| result.write(null_mut()));
    gethostbyaddr(_address: *const c_void, _size: socklen_t, _family: c_int) -> *mut hostent =
        refuse("gethostbyaddr", "the numeric address", null_mut());
    getnameinfo(
        _address: *const sockaddr, _size: socklen_t, host: *mut c_char, _host_size: socklen_t,
        _service: *mut c_char, _service_size: socklen_t, flags: c_int
    ) -> c_int = if host.is_null() || flags & NI_NUMERICHOST != 0 {
        None
    } else {
        refuse("getnameinfo", "`NI_NUMERICHOST`", EAI_FAIL)
    };
}
