//! Socket options.

use std::ffi::c_void;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use holdover_engine::world::syscall;
use libc::{
    EINVAL, IP_ADD_MEMBERSHIP, IP_DROP_MEMBERSHIP, IPPROTO_IP, IPPROTO_IPV6, IPV6_ADD_MEMBERSHIP,
    IPV6_DROP_MEMBERSHIP, SO_LINGER, SO_RCVTIMEO, SO_SNDTIMEO, SOL_SOCKET, c_int, c_uint, linger,
    socklen_t, timeval,
};

use crate::address::{read_int_option, write_option};
use crate::call::to_libc_status;
use crate::stand_in::{fail_with, if_simulated, stand_in};

/// # Safety
///
/// `length` must be readable and writable, and `value` writable for `*length` bytes.
unsafe fn get(
    descriptor: c_int,
    level: c_int,
    name: c_int,
    value: *mut c_void,
    length: *mut socklen_t,
) -> Option<c_int> {
    let write_linger = |time: Option<Duration>| {
        let seconds = time.map_or(0, |time| time.as_secs());
        let l_linger = c_int::try_from(seconds).unwrap_or(c_int::MAX);
        // SAFETY: `length` is valid, and `value` is writable for `*length` bytes.
        unsafe { write_option(linger { l_onoff: time.is_some().into(), l_linger }, value, length) }
    };
    let write_timeout = |milliseconds: c_int| {
        let (seconds, rest) = (milliseconds / 1_000, milliseconds % 1_000);
        let time = timeval { tv_sec: seconds.into(), tv_usec: (rest * 1_000).into() };
        // SAFETY: `length` is valid, and `value` is writable for `*length` bytes.
        unsafe { write_option(time, value, length) }
    };
    // SAFETY: `length` is valid, and `value` is writable for `*length` bytes.
    let write_int = |number: c_int| unsafe { write_option(number, value, length) };
    if_simulated(descriptor, || match (level, name) {
        (SOL_SOCKET, SO_LINGER) => {
            to_libc_status(syscall::linger(descriptor).map(|time| time.map(write_linger)))
        }
        (SOL_SOCKET, SO_RCVTIMEO | SO_SNDTIMEO) => to_libc_status(
            syscall::option(descriptor, level, name).map(|time| time.map(write_timeout)),
        ),
        _ => to_libc_status(
            syscall::option(descriptor, level, name).map(|number| number.map(write_int)),
        ),
    })
}

/// # Safety
///
/// `value` must be readable for `length` bytes.
unsafe fn set(
    descriptor: c_int,
    level: c_int,
    name: c_int,
    value: *const c_void,
    length: socklen_t,
) -> Option<c_int> {
    let fits = |size: usize| length as usize >= size;
    if_simulated(descriptor, || match (level, name) {
        (SOL_SOCKET, SO_LINGER) if fits(size_of::<linger>()) => {
            // SAFETY: `length` covers a `linger`, for which every bit pattern is valid.
            let linger { l_onoff, l_linger } = unsafe { value.cast::<linger>().read_unaligned() };
            let time = Duration::from_secs(l_linger.try_into().unwrap_or(0));
            to_libc_status(syscall::set_linger(descriptor, (l_onoff != 0).then_some(time)))
        }
        (SOL_SOCKET, SO_RCVTIMEO | SO_SNDTIMEO) if fits(size_of::<timeval>()) => {
            // SAFETY: `length` covers a `timeval`, for which every bit pattern is valid.
            let time = unsafe { value.cast::<timeval>().read_unaligned() };
            let milliseconds = time.tv_sec.saturating_mul(1_000) + (time.tv_usec + 999) / 1_000;
            let milliseconds = c_int::try_from(milliseconds).unwrap_or(c_int::MAX);
            to_libc_status(syscall::set_option(descriptor, level, name, milliseconds))
        }
        (IPPROTO_IP, IP_ADD_MEMBERSHIP | IP_DROP_MEMBERSHIP) if fits(size_of::<Ipv4Addr>()) => {
            // SAFETY: `length` covers the group address, with which `ip_mreq` and `ip_mreqn` both start.
            let group = Ipv4Addr::from(unsafe { value.cast::<[u8; 4]>().read_unaligned() });
            to_libc_status(syscall::set_member(descriptor, group.into(), name == IP_ADD_MEMBERSHIP))
        }
        (IPPROTO_IPV6, IPV6_ADD_MEMBERSHIP | IPV6_DROP_MEMBERSHIP)
            if fits(size_of::<Ipv6Addr>() + size_of::<c_uint>()) =>
        {
            // SAFETY: `length` covers an `ipv6_mreq`, which starts with the group address.
            let group = IpAddr::from(unsafe { value.cast::<[u8; 16]>().read_unaligned() });
            to_libc_status(syscall::set_member(descriptor, group, name == IPV6_ADD_MEMBERSHIP))
        }
        // SAFETY: `value` is readable for `length` bytes.
        _ => match unsafe { read_int_option(value, length) } {
            Some(number) => to_libc_status(syscall::set_option(descriptor, level, name, number)),
            None => fail_with(EINVAL),
        },
    })
}

stand_in! {
    getsockopt(
        descriptor: c_int, level: c_int, name: c_int, value: *mut c_void, length: *mut socklen_t
    ) -> c_int = get(descriptor, level, name, value, length);
    setsockopt(
        descriptor: c_int, level: c_int, name: c_int, value: *const c_void, length: socklen_t
    ) -> c_int = set(descriptor, level, name, value, length),
        has_effect = true;
}
