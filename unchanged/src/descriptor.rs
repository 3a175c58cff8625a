//! Calls that apply to any descriptor. Real descriptors are recognised by number and forwarded.

use std::ffi::c_void;
use std::io::IoSlice;

use holdover_engine::world::syscall::{self, Answer};
use libc::{
    EINVAL, ENOTTY, F_DUPFD, F_DUPFD_CLOEXEC, F_GETFD, F_GETFL, F_SETFD, F_SETFL, O_ACCMODE,
    O_APPEND, O_NONBLOCK, O_RDWR, c_int, c_long, c_ulong, iovec, size_t, ssize_t,
};

use crate::block::{Awaited, retry_blocking};
use crate::call::{
    Output, Word, input, inputs, output, outputs, read_into, to_libc_length, to_libc_result,
    to_libc_status,
};
use crate::file::{is_lock_command, lock_range};
use crate::guard::{fcntl_has_effect, ioctl_has_effect, read_has_effect, write_has_effect};
use crate::socket::finish_send;
use crate::stand_in::{fail_with, if_simulated, stand_in};

fn read_vectored(descriptor: c_int, buffers: &mut [Output<'_>]) -> Option<ssize_t> {
    to_libc_length(retry_blocking("read", descriptor, Awaited::Read, false, || {
        read_into(descriptor, buffers, |scratch| syscall::read(descriptor, scratch), |count| *count)
    }))
}

fn write_vectored(descriptor: c_int, buffers: &[IoSlice<'_>]) -> Option<ssize_t> {
    let written = retry_blocking("write", descriptor, Awaited::Write, false, || {
        crate::file::delayed(syscall::write(descriptor, buffers))
    });
    let written = to_libc_length(finish_send(descriptor, buffers, written));
    // The engine itself writes only to wake a runtime. That write is deferred, so report success.
    written.or_else(|| Some(buffers.iter().map(|buffer| buffer.len().cast_signed()).sum()))
}

/// Fails if the descriptor is not open.
fn is_open(descriptor: c_int) -> Answer<()> {
    syscall::is_nonblocking(descriptor).map(|answer| answer.map(drop))
}

/// # Safety
///
/// `argument` must be valid for `command`.
unsafe fn control(descriptor: c_int, command: c_int, argument: c_long) -> Option<c_int> {
    let number = c_int::try_from(argument).unwrap_or(0);
    if_simulated(descriptor, || match command {
        F_DUPFD | F_DUPFD_CLOEXEC => to_libc_result(syscall::duplicate(descriptor, number)),
        // With debug assertions, `std` aborts if this fails for a descriptor that it is about to close. A simulated
        // descriptor can outlive its process, in a static or in a value that hosts share.
        F_GETFD => Some(libc::FD_CLOEXEC),
        F_SETFD => to_libc_status(is_open(descriptor)),
        F_GETFL => {
            let opened = syscall::file::flags(descriptor).and_then(Result::ok);
            let opened = opened.unwrap_or(O_RDWR) & (O_ACCMODE | O_APPEND);
            let flags = |is_nonblocking| opened | if is_nonblocking { O_NONBLOCK } else { 0 };
            to_libc_result(syscall::is_nonblocking(descriptor).map(|answer| answer.map(flags)))
        }
        F_SETFL => to_libc_status(syscall::set_nonblocking(descriptor, number & O_NONBLOCK != 0)),
        command if is_lock_command(command) => {
            let lock = Word::of(argument);
            // SAFETY: lock commands take a pointer to a `flock`.
            unsafe { lock_range(descriptor, command, lock) }
        }
        _ => fail_with(EINVAL),
    })
}

/// # Safety
///
/// `argument` must be valid for `request`.
unsafe fn control_device(
    descriptor: c_int,
    request: c_ulong,
    argument: *mut c_void,
) -> Option<c_int> {
    if_simulated(descriptor, || match request {
        libc::FIONBIO => {
            // SAFETY: `FIONBIO` takes a pointer to a readable `int`.
            let is_nonblocking = unsafe { argument.cast::<c_int>().read() } != 0;
            to_libc_status(syscall::set_nonblocking(descriptor, is_nonblocking))
        }
        libc::FIONREAD if matches!(syscall::kind(descriptor), Some(Ok(_))) => {
            let write = |bytes| {
                // SAFETY: `FIONREAD` takes a pointer to a writable `int`.
                unsafe {
                    argument.cast::<c_int>().write(c_int::try_from(bytes).unwrap_or(c_int::MAX));
                };
            };
            to_libc_status(syscall::readable_bytes(descriptor).map(|answer| answer.map(write)))
        }
        // Hosts cannot execute programs, so close-on-exec has no effect.
        libc::FIOCLEX | libc::FIONCLEX => to_libc_status(is_open(descriptor)),
        _ => fail_with(ENOTTY),
    })
}

stand_in! {
    read(descriptor: c_int, buffer: *mut c_void, size: size_t) -> ssize_t =
        if_simulated(descriptor, || read_vectored(descriptor, &mut [output(buffer, size)])),
        has_effect = read_has_effect(descriptor);
    readv(descriptor: c_int, vectors: *const iovec, count: c_int) -> ssize_t =
        if_simulated(descriptor, || read_vectored(descriptor, &mut outputs(vectors, count))),
        has_effect = read_has_effect(descriptor);
    write(descriptor: c_int, buffer: *const c_void, size: size_t) -> ssize_t =
        if_simulated(descriptor, || write_vectored(descriptor, &[IoSlice::new(input(buffer, size))])),
        has_effect = write_has_effect(descriptor);
    writev(descriptor: c_int, vectors: *const iovec, count: c_int) -> ssize_t =
        if_simulated(descriptor, || write_vectored(descriptor, &inputs(vectors, count))),
        has_effect = write_has_effect(descriptor);
    close(descriptor: c_int) -> c_int = if_simulated(descriptor, || to_libc_status(syscall::close(descriptor)));
    dup(descriptor: c_int) -> c_int =
        if_simulated(descriptor, || to_libc_result(syscall::duplicate(descriptor, 0)));

    // libc's versions are variadic. On x86-64, variadic arguments are passed like fixed ones.
    fcntl(descriptor: c_int, command: c_int, argument: c_long) -> c_int =
        control(descriptor, command, argument),
        has_effect = fcntl_has_effect(command, argument);
    fcntl64(descriptor: c_int, command: c_int, argument: c_long) -> c_int =
        control(descriptor, command, argument),
        has_effect = fcntl_has_effect(command, argument);
    ioctl(descriptor: c_int, request: c_ulong, argument: *mut c_void) -> c_int =
        control_device(descriptor, request, argument),
        has_effect = ioctl_has_effect(request);
}
