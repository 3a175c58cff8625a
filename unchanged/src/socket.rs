//! Sockets on the simulated network.

mod transfer;

use std::ffi::c_void;
use std::io::{self, IoSlice};
use std::ptr::{null, null_mut};

use holdover_engine::world::machine;
use holdover_engine::world::syscall::{self, Address, Answer, Arrived, Ended, Family, Kind};
use libc::{
    AF_INET, AF_INET6, AF_UNIX, EAFNOSUPPORT, EAGAIN, EINVAL, EPROTONOSUPPORT, MSG_DONTWAIT,
    MSG_PEEK, MSG_TRUNC, MSG_WAITALL, SHUT_RD, SHUT_RDWR, SHUT_WR, SOCK_DGRAM, SOCK_NONBLOCK,
    SOCK_SEQPACKET, SOCK_STREAM, c_int, msghdr, size_t, sockaddr, socklen_t, ssize_t,
};

use crate::address;
use crate::block::{Awaited, is_connecting, retry_blocking};
use crate::call::{
    Output, input, inputs, output, outputs, read_into, to_libc_length, to_libc_result,
    to_libc_status,
};
use crate::stand_in::{fail_with, if_simulated, stand_in};
use transfer::finish_receive;
pub(crate) use transfer::finish_send;

/// Parses a socket's domain and type. An unsupported one is a finding, or `None` outside a host.
fn parse_kind(domain: c_int, kind: c_int) -> Option<Result<(Kind, Family), c_int>> {
    let family = match domain {
        AF_INET => Ok(Family::V4),
        AF_INET6 => Ok(Family::V6),
        AF_UNIX => Ok(Family::Unix),
        _ => Err(EAFNOSUPPORT),
    };
    let socket_kind = match kind & 0xf {
        SOCK_STREAM => Ok(Kind::Stream),
        SOCK_DGRAM => Ok(Kind::Datagram),
        _ => Err(EPROTONOSUPPORT),
    };
    match (socket_kind, family) {
        (Ok(socket_kind), Ok(family)) => Some(Ok((socket_kind, family))),
        (Err(code), _) | (_, Err(code)) => {
            let what = format!("a socket of domain {domain} and type {kind}");
            machine::refuse(&what, "a TCP, UDP or Unix socket").then_some(Err(code))
        }
    }
}

fn open(domain: c_int, kind: c_int) -> Option<c_int> {
    match parse_kind(domain, kind)? {
        Ok((socket_kind, family)) => {
            to_libc_result(syscall::socket(socket_kind, family, kind & SOCK_NONBLOCK != 0))
        }
        Err(code) => fail_with(code),
    }
}

/// # Safety
///
/// `pair` must be writable for two descriptors.
unsafe fn open_pair(domain: c_int, kind: c_int, pair: *mut c_int) -> Option<c_int> {
    // `std` opens a `SOCK_SEQPACKET` pair before it spawns a program. Accept it, so that the finding names the spawn.
    let is_seqpacket = domain == AF_UNIX && kind & 0xf == SOCK_SEQPACKET;
    let kind = if is_seqpacket { kind & !0xf | SOCK_DGRAM } else { kind };
    let (socket_kind, _) = match parse_kind(domain, kind)? {
        Ok(parsed) => parsed,
        Err(code) => return fail_with(code),
    };
    let answer = syscall::socket_pair(socket_kind, kind & SOCK_NONBLOCK != 0);
    // SAFETY: `pair` is writable for two descriptors.
    let write = |descriptors| unsafe { pair.cast::<[c_int; 2]>().write(descriptors) };
    to_libc_status(answer.map(|answer| answer.map(write)))
}

/// Parses `address` and passes it to `call`.
///
/// # Safety
///
/// `address` must be null or a socket address of `size` bytes.
unsafe fn with_address(
    descriptor: c_int,
    address: *const sockaddr,
    size: socklen_t,
    call: impl FnOnce(&Address) -> Answer<()>,
) -> Option<c_int> {
    if_simulated(descriptor, || {
        // SAFETY: `address` is null or a socket address of `size` bytes.
        match unsafe { address::read(address, size) } {
            Some(address) => to_libc_status(call(&address)),
            None => fail_with(EAFNOSUPPORT),
        }
    })
}

fn connect_to(descriptor: c_int, address: &Address) -> Answer<()> {
    let mut is_in_progress = false;
    retry_blocking("connect", descriptor, Awaited::Write, false, || {
        if is_in_progress {
            return syscall::finish_connect(descriptor);
        }
        let result = syscall::connect(descriptor, address)?;
        is_in_progress = matches!(&result, Err(error) if is_connecting(error));
        Some(result)
    })
}

/// # Safety
///
/// Unless either is null, `size` must be readable and writable, and `address` writable for `*size` bytes.
unsafe fn accept_next(
    descriptor: c_int,
    address: *mut sockaddr,
    size: *mut socklen_t,
    flags: c_int,
) -> Option<c_int> {
    if_simulated(descriptor, || {
        let answer = retry_blocking("accept", descriptor, Awaited::Read, false, || {
            syscall::accept(descriptor, flags & SOCK_NONBLOCK != 0)
        });
        let write = |(accepted, peer)| {
            // SAFETY: unless either is null, `size` is valid and `address` is writable for `*size` bytes.
            unsafe { address::write(&peer, address, size) };
            accepted
        };
        to_libc_result(answer.map(|answer| answer.map(write)))
    })
}

fn shut_down(descriptor: c_int, how: c_int) -> Option<c_int> {
    let ended = match how {
        SHUT_RD => Ended::Reads,
        SHUT_WR => Ended::Writes,
        SHUT_RDWR => Ended::Both,
        _ => return if_simulated(descriptor, || fail_with(EINVAL)),
    };
    if_simulated(descriptor, || to_libc_status(syscall::shutdown(descriptor, ended)))
}

/// # Safety
///
/// Unless either is null, `size` must be readable and writable, and `address` writable for `*size` bytes.
unsafe fn write_address(
    descriptor: c_int,
    query: fn(c_int) -> Answer<Address>,
    address: *mut sockaddr,
    size: *mut socklen_t,
) -> Option<c_int> {
    // SAFETY: unless either is null, `size` is valid and `address` is writable for `*size` bytes.
    let write = |found| unsafe { address::write(&found, address, size) };
    if_simulated(descriptor, || to_libc_status(query(descriptor).map(|answer| answer.map(write))))
}

/// # Safety
///
/// `target` must be null or a socket address of `size` bytes.
unsafe fn send_to(
    descriptor: c_int,
    buffers: &[IoSlice<'_>],
    flags: c_int,
    target: *const sockaddr,
    size: socklen_t,
) -> Option<ssize_t> {
    if_simulated(descriptor, || {
        // SAFETY: `target` is null or a socket address of `size` bytes.
        let target = unsafe { address::read(target, size) };
        let dont_wait = flags & MSG_DONTWAIT != 0;
        let sent = retry_blocking("send", descriptor, Awaited::Write, dont_wait, || {
            syscall::send(descriptor, buffers, target.as_ref())
        });
        to_libc_length(if dont_wait { sent } else { finish_send(descriptor, buffers, sent) })
    })
}

/// Ancillary data, such as descriptors, is dropped.
///
/// # Safety
///
/// `message` and the address and buffers that it points to must be readable.
unsafe fn send_message(descriptor: c_int, message: *const msghdr, flags: c_int) -> Option<ssize_t> {
    // SAFETY: `message` and its address and buffers are readable. `msg_flags` may be uninitialised and is not read.
    unsafe {
        let msghdr { msg_name, msg_namelen, msg_iov, msg_iovlen, .. } = *message;
        let buffers = inputs(msg_iov, c_int::try_from(msg_iovlen).unwrap_or(c_int::MAX));
        send_to(descriptor, &buffers, flags, msg_name.cast(), msg_namelen)
    }
}

/// # Safety
///
/// Unless either is null, `size` must be readable and writable, and `source` writable for `*size` bytes.
unsafe fn receive_from(
    descriptor: c_int,
    buffers: &mut [Output<'_>],
    flags: c_int,
    source: *mut sockaddr,
    size: *mut socklen_t,
) -> Option<ssize_t> {
    if_simulated(descriptor, || {
        let dont_wait = flags & MSG_DONTWAIT != 0;
        let answer = retry_blocking("recv", descriptor, Awaited::Read, dont_wait, || {
            let result = read_into(
                descriptor,
                buffers,
                |scratch| syscall::receive(descriptor, scratch, flags & MSG_PEEK != 0),
                |arrived| arrived.length,
            );
            Some(match result? {
                // A datagram socket that was shut down ends only a read that would wait.
                Ok(Arrived { source: None, .. })
                    if dont_wait
                        && matches!(syscall::kind(descriptor)?, Ok((Kind::Datagram, _))) =>
                {
                    Err(io::Error::from_raw_os_error(EAGAIN))
                }
                result => result,
            })
        });
        let received = answer.map(|answer| {
            answer.map(|arrived| {
                if let Some(from) = &arrived.source {
                    // SAFETY: unless either is null, `size` is valid and `source` is writable for `*size` bytes.
                    unsafe { address::write(from, source, size) };
                }
                if flags & MSG_TRUNC == 0 { arrived.length } else { arrived.sent_length }
            })
        });
        let waits_for_all = flags & (MSG_WAITALL | MSG_PEEK | MSG_DONTWAIT) == MSG_WAITALL;
        to_libc_length(if waits_for_all {
            finish_receive(descriptor, buffers, received)
        } else {
            received
        })
    })
}

/// Never returns ancillary data.
///
/// # Safety
///
/// `message` must be readable and writable, and its address and buffers writable and disjoint.
unsafe fn receive_message(
    descriptor: c_int,
    message: *mut msghdr,
    flags: c_int,
) -> Option<ssize_t> {
    // SAFETY: `message` and its address and buffers are writable. `msg_flags` may be uninitialised, so no reference to
    // the whole is made.
    unsafe {
        let msghdr { msg_name, msg_iov, msg_iovlen, .. } = *message;
        let mut buffers = outputs(msg_iov, c_int::try_from(msg_iovlen).unwrap_or(c_int::MAX));
        let size = &raw mut (*message).msg_namelen;
        let received = receive_from(descriptor, &mut buffers, flags, msg_name.cast(), size)?;
        ((*message).msg_controllen, (*message).msg_flags) = (0, 0);
        Some(received)
    }
}

stand_in! {
    socket(domain: c_int, kind: c_int, _protocol: c_int) -> c_int = open(domain, kind);
    socketpair(domain: c_int, kind: c_int, _protocol: c_int, pair: *mut c_int) -> c_int =
        open_pair(domain, kind, pair);
    bind(descriptor: c_int, address: *const sockaddr, size: socklen_t) -> c_int =
        with_address(descriptor, address, size, |address| syscall::bind(descriptor, address)),
        has_effect = true;
    connect(descriptor: c_int, address: *const sockaddr, size: socklen_t) -> c_int =
        with_address(descriptor, address, size, |address| connect_to(descriptor, address)),
        has_effect = true;
    // As on Linux, a negative backlog means the maximum.
    listen(descriptor: c_int, backlog: c_int) -> c_int = if_simulated(descriptor, || {
        to_libc_status(syscall::listen(descriptor, usize::try_from(backlog).unwrap_or(4_096)))
    }),
        has_effect = true;
    accept(descriptor: c_int, address: *mut sockaddr, size: *mut socklen_t) -> c_int =
        accept_next(descriptor, address, size, 0),
        has_effect = true;
    accept4(
        descriptor: c_int, address: *mut sockaddr, size: *mut socklen_t, flags: c_int
    ) -> c_int = accept_next(descriptor, address, size, flags),
        has_effect = true;
    shutdown(descriptor: c_int, how: c_int) -> c_int = shut_down(descriptor, how),
        has_effect = true;
    getsockname(descriptor: c_int, address: *mut sockaddr, size: *mut socklen_t) -> c_int =
        write_address(descriptor, syscall::local_address, address, size);
    getpeername(descriptor: c_int, address: *mut sockaddr, size: *mut socklen_t) -> c_int =
        write_address(descriptor, syscall::peer_address, address, size);

    send(descriptor: c_int, buffer: *const c_void, size: size_t, flags: c_int) -> ssize_t =
        send_to(descriptor, &[IoSlice::new(input(buffer, size))], flags, null(), 0),
        has_effect = true;
    sendto(
        descriptor: c_int, buffer: *const c_void, size: size_t, flags: c_int,
        target: *const sockaddr, target_size: socklen_t
    ) -> ssize_t =
        send_to(descriptor, &[IoSlice::new(input(buffer, size))], flags, target, target_size),
        has_effect = true;
    sendmsg(descriptor: c_int, message: *const msghdr, flags: c_int) -> ssize_t =
        send_message(descriptor, message, flags),
        has_effect = true;
    recv(descriptor: c_int, buffer: *mut c_void, size: size_t, flags: c_int) -> ssize_t =
        receive_from(
            descriptor, &mut [output(buffer, size)], flags, null_mut(), null_mut()
        ),
        has_effect = true;
    recvfrom(
        descriptor: c_int, buffer: *mut c_void, size: size_t, flags: c_int,
        source: *mut sockaddr, source_size: *mut socklen_t
    ) -> ssize_t = receive_from(
        descriptor, &mut [output(buffer, size)], flags, source, source_size
    ),
        has_effect = true;
    recvmsg(descriptor: c_int, message: *mut msghdr, flags: c_int) -> ssize_t =
        receive_message(descriptor, message, flags),
        has_effect = true;
}
