//! Sockets: those of a host are the world's.

mod transfer;

use std::ffi::c_void;
use std::io::{self, IoSlice, IoSliceMut};
use std::ptr::{null, null_mut};

use holdover_engine::world::machine;
use holdover_engine::world::syscall::{self, Address, Answer, Arrived, Ended, Family, Kind};
use libc::{
    AF_INET, AF_INET6, AF_UNIX, EAFNOSUPPORT, EAGAIN, EINVAL, EPROTONOSUPPORT, MSG_DONTWAIT,
    MSG_PEEK, MSG_TRUNC, MSG_WAITALL, SHUT_RD, SHUT_RDWR, SHUT_WR, SOCK_DGRAM, SOCK_NONBLOCK,
    SOCK_SEQPACKET, SOCK_STREAM, c_int, msghdr, size_t, sockaddr, socklen_t, ssize_t,
};

use crate::address;
use crate::block::{Awaited, is_connecting, patiently};
use crate::call::{done, given, input, inputs, length, output, outputs};
use crate::stand_in::{about, fails, stand_in};
use transfer::finish_receive;
pub(crate) use transfer::finish_send;

/// What a socket is to be, if hosts have such ones. If not, that is a finding, or `None` where there is no host.
fn wanted(domain: c_int, kind: c_int) -> Option<Result<(Kind, Family), c_int>> {
    let family = match domain {
        AF_INET => Ok(Family::V4),
        AF_INET6 => Ok(Family::V6),
        AF_UNIX => Ok(Family::Unix),
        _ => Err(EAFNOSUPPORT),
    };
    let carries = match kind & 0xf {
        SOCK_STREAM => Ok(Kind::Stream),
        SOCK_DGRAM => Ok(Kind::Datagram),
        _ => Err(EPROTONOSUPPORT),
    };
    match (carries, family) {
        (Ok(carries), Ok(family)) => Some(Ok((carries, family))),
        (Err(reason), _) | (_, Err(reason)) => {
            let what = format!("a socket of domain {domain} and type {kind}");
            machine::refuse(&what, "a TCP, UDP or Unix socket").then_some(Err(reason))
        }
    }
}

fn open(domain: c_int, kind: c_int) -> Option<c_int> {
    match wanted(domain, kind)? {
        Ok((carries, family)) => given(syscall::socket(carries, family, kind & SOCK_NONBLOCK != 0)),
        Err(reason) => fails(reason),
    }
}

/// # Safety
///
/// Two descriptors can be written.
unsafe fn open_pair(domain: c_int, kind: c_int, pair: *mut c_int) -> Option<c_int> {
    // `std` opens one that keeps messages apart before it starts a program, which is then refused by its name.
    let keeps_apart = domain == AF_UNIX && kind & 0xf == SOCK_SEQPACKET;
    let kind = if keeps_apart { kind & !0xf | SOCK_DGRAM } else { kind };
    let (carries, _) = match wanted(domain, kind)? {
        Ok(wanted) => wanted,
        Err(reason) => return fails(reason),
    };
    let answer = syscall::socket_pair(carries, kind & SOCK_NONBLOCK != 0);
    // SAFETY: the caller says that there is room for two.
    let write = |two| unsafe { pair.cast::<[c_int; 2]>().write(two) };
    done(answer.map(|answer| answer.map(write)))
}

/// Does something with an address that was given.
///
/// # Safety
///
/// So many bytes can be read at the address.
unsafe fn with_address(
    descriptor: c_int,
    address: *const sockaddr,
    size: socklen_t,
    call: impl FnOnce(&Address) -> Answer<()>,
) -> Option<c_int> {
    about(descriptor, || {
        // SAFETY: the caller says so.
        match unsafe { address::read(address, size) } {
            Some(address) => done(call(&address)),
            None => fails(EAFNOSUPPORT),
        }
    })
}

fn connect_to(descriptor: c_int, address: &Address) -> Answer<()> {
    let mut is_in_progress = false;
    patiently("connect", descriptor, Awaited::Write, false, || {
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
/// The address and its length can be written to, or are null.
unsafe fn accept_next(
    descriptor: c_int,
    address: *mut sockaddr,
    size: *mut socklen_t,
    flags: c_int,
) -> Option<c_int> {
    about(descriptor, || {
        let answer = patiently("accept", descriptor, Awaited::Read, false, || {
            syscall::accept(descriptor, flags & SOCK_NONBLOCK != 0)
        });
        let write = |(accepted, peer)| {
            // SAFETY: the caller says so.
            unsafe { address::write(&peer, address, size) };
            accepted
        };
        given(answer.map(|answer| answer.map(write)))
    })
}

fn end(descriptor: c_int, how: c_int) -> Option<c_int> {
    let ended = match how {
        SHUT_RD => Ended::Reads,
        SHUT_WR => Ended::Writes,
        SHUT_RDWR => Ended::Both,
        _ => return about(descriptor, || fails(EINVAL)),
    };
    about(descriptor, || done(syscall::shutdown(descriptor, ended)))
}

/// # Safety
///
/// The address and its length can be written to.
unsafe fn tell(
    descriptor: c_int,
    ask: fn(c_int) -> Answer<Address>,
    address: *mut sockaddr,
    size: *mut socklen_t,
) -> Option<c_int> {
    // SAFETY: the caller says so.
    let write = |known| unsafe { address::write(&known, address, size) };
    about(descriptor, || done(ask(descriptor).map(|answer| answer.map(write))))
}

/// # Safety
///
/// So many bytes can be read at the address, which may be null.
unsafe fn send_to(
    descriptor: c_int,
    buffers: &[IoSlice<'_>],
    flags: c_int,
    target: *const sockaddr,
    size: socklen_t,
) -> Option<ssize_t> {
    about(descriptor, || {
        // SAFETY: the caller says so.
        let target = unsafe { address::read(target, size) };
        let is_impatient = flags & MSG_DONTWAIT != 0;
        let sent = patiently("send", descriptor, Awaited::Write, is_impatient, || {
            syscall::send(descriptor, buffers, target.as_ref())
        });
        length(if is_impatient { sent } else { finish_send(descriptor, buffers, sent) })
    })
}

/// What comes beside the data, such as descriptors, does not arrive.
///
/// # Safety
///
/// The message and all that it names can be read.
unsafe fn send_message(descriptor: c_int, message: *const msghdr, flags: c_int) -> Option<ssize_t> {
    // SAFETY: the caller says so.
    unsafe {
        let message = &*message;
        let count = c_int::try_from(message.msg_iovlen).unwrap_or(c_int::MAX);
        let buffers = inputs(message.msg_iov, count);
        send_to(descriptor, &buffers, flags, message.msg_name.cast(), message.msg_namelen)
    }
}

/// # Safety
///
/// The address and its length can be written to, or are null.
unsafe fn receive_from(
    descriptor: c_int,
    buffers: &mut [IoSliceMut<'_>],
    flags: c_int,
    source: *mut sockaddr,
    size: *mut socklen_t,
) -> Option<ssize_t> {
    about(descriptor, || {
        let is_impatient = flags & MSG_DONTWAIT != 0;
        let answer = patiently("recv", descriptor, Awaited::Read, is_impatient, || {
            Some(match syscall::receive(descriptor, buffers, flags & MSG_PEEK != 0)? {
                // A datagram socket that was shut down ends only a read that would wait.
                Ok(Arrived { source: None, .. })
                    if is_impatient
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
                    // SAFETY: the caller says so.
                    unsafe { address::write(from, source, size) };
                }
                if flags & MSG_TRUNC == 0 { arrived.length } else { arrived.sent_length }
            })
        });
        let waits_for_all = flags & (MSG_WAITALL | MSG_PEEK | MSG_DONTWAIT) == MSG_WAITALL;
        length(if waits_for_all { finish_receive(descriptor, buffers, received) } else { received })
    })
}

/// Nothing ever comes beside the data.
///
/// # Safety
///
/// The message and all that it names can be written to.
unsafe fn receive_message(
    descriptor: c_int,
    message: *mut msghdr,
    flags: c_int,
) -> Option<ssize_t> {
    // SAFETY: the caller says so.
    unsafe {
        let message = &mut *message;
        let count = c_int::try_from(message.msg_iovlen).unwrap_or(c_int::MAX);
        let (source, size) = (message.msg_name.cast(), &raw mut message.msg_namelen);
        let received =
            receive_from(descriptor, &mut outputs(message.msg_iov, count), flags, source, size)?;
        (message.msg_controllen, message.msg_flags) = (0, 0);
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
    // As with Linux, a negative backlog is as much as there can be.
    listen(descriptor: c_int, backlog: c_int) -> c_int = about(descriptor, || {
        done(syscall::listen(descriptor, usize::try_from(backlog).unwrap_or(4_096)))
    }),
        has_effect = true;
    accept(descriptor: c_int, address: *mut sockaddr, size: *mut socklen_t) -> c_int =
        accept_next(descriptor, address, size, 0),
        has_effect = true;
    accept4(
        descriptor: c_int, address: *mut sockaddr, size: *mut socklen_t, flags: c_int
    ) -> c_int = accept_next(descriptor, address, size, flags),
        has_effect = true;
    shutdown(descriptor: c_int, how: c_int) -> c_int = end(descriptor, how),
        has_effect = true;
    getsockname(descriptor: c_int, address: *mut sockaddr, size: *mut socklen_t) -> c_int =
        tell(descriptor, syscall::local_address, address, size);
    getpeername(descriptor: c_int, address: *mut sockaddr, size: *mut socklen_t) -> c_int =
        tell(descriptor, syscall::peer_address, address, size);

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
            descriptor, &mut [IoSliceMut::new(output(buffer, size))], flags, null_mut(), null_mut()
        ),
        has_effect = true;
    recvfrom(
        descriptor: c_int, buffer: *mut c_void, size: size_t, flags: c_int,
        source: *mut sockaddr, source_size: *mut socklen_t
    ) -> ssize_t = receive_from(
        descriptor, &mut [IoSliceMut::new(output(buffer, size))], flags, source, source_size
    ),
        has_effect = true;
    recvmsg(descriptor: c_int, message: *mut msghdr, flags: c_int) -> ssize_t =
        receive_message(descriptor, message, flags),
        has_effect = true;
}
