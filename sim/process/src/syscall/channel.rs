//! Blocking calls on pipes, Unix sockets and other objects that the real kernel keeps.
//!
//! The call is tried without blocking, and tried again when the descriptor becomes ready.

use std::os::fd::{AsFd as _, OwnedFd};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::socket::{SockType, getsockopt, sockopt};
use nix::sys::time::TimeValLike as _;
use nix::unistd;

use super::call::{Call, Descriptor, Outcome, Step, has};
use crate::tracee::Buffers;

/// Copying more through the supervisor would cost more than stopping the thread again.
const COPIED_BYTES_MAX: u64 = 64 << 10;

/// The size of a transfer on an `eventfd`. It is too small for a `signalfd`, whose data depends on the reader.
const COUNTER_BYTES: u64 = 8;

pub(super) fn open_flags(file: &OwnedFd) -> OFlag {
    OFlag::from_bits_retain(fcntl(file, FcntlArg::F_GETFL).unwrap_or(0))
}

pub(super) fn is_blocking(file: &OwnedFd, message_flags: u64) -> bool {
    !has(message_flags, libc::MSG_DONTWAIT | libc::MSG_ERRQUEUE)
        && !open_flags(file).contains(OFlag::O_NONBLOCK)
}

/// Waits for `events` if the descriptor is blocking, for as long as its socket timeout allows.
pub(super) fn await_ready(
    call: &mut Call<'_>,
    file: OwnedFd,
    events: PollFlags,
    message_flags: u64,
) -> Outcome {
    if !is_blocking(&file, message_flags) {
        return Err(Errno::EAGAIN);
    }
    let timeout = match events {
        PollFlags::POLLIN => getsockopt(&file, sockopt::ReceiveTimeout),
        _ => getsockopt(&file, sockopt::SendTimeout),
    };
    if let Ok(timeout_us @ 1..) = timeout.map(|timeout| timeout.num_microseconds()) {
        call.set_timeout((timeout_us as u64).saturating_mul(1000));
    }
    call.watch(file, events);
    call.block(Err(Errno::EAGAIN))
}

/// A transfer that ends early still reports the bytes that it has moved.
pub(super) fn or_progress(call: &Call<'_>, outcome: Outcome) -> Outcome {
    match (outcome, call.thread.wait.progress) {
        (Err(_) | Ok(Step::Interrupt), moved @ 1..) => Ok(Step::Return(moved as u64)),
        _ => outcome,
    }
}

/// Runs a call in the thread while the descriptor is non-blocking.
pub(super) fn attempt(
    call: &mut Call<'_>,
    file: &OwnedFd,
    number: i64,
    arguments: &[u64],
) -> nix::Result<u64> {
    without_blocking(file, || call.execute(number, arguments))
}

fn without_blocking(file: &OwnedFd, run: impl FnOnce() -> nix::Result<u64>) -> nix::Result<u64> {
    let flags = open_flags(file);
    fcntl(file, FcntlArg::F_SETFL(flags | OFlag::O_NONBLOCK))?;
    let result = run();
    fcntl(file, FcntlArg::F_SETFL(flags))?;
    result
}

/// Runs a transfer that cannot block. In the thread, that costs another stop, or three for a retry. So the
/// supervisor makes the plain ones on pipes and event counters, which do not depend on who makes them.
fn transfer_once(
    call: &mut Call<'_>,
    Descriptor { file, status, .. }: &Descriptor,
) -> nix::Result<u64> {
    let [_, address, length, ..] = call.arguments;
    let is_plain = match status.st_mode & libc::S_IFMT {
        libc::S_IFIFO => length <= COPIED_BYTES_MAX,
        0 => length == COUNTER_BYTES,
        _ => false,
    };
    if is_plain && call.number == libc::SYS_read {
        let mut bytes = vec![0; length as usize];
        let count = unistd::read(file, &mut bytes)?;
        return call.memory.write_array(address, &bytes[..count]).map(|()| count as u64);
    }
    // A pipe without a reader sends `SIGPIPE` to the writer.
    if is_plain
        && call.number == libc::SYS_write
        && poll(&mut [PollFd::new(file.as_fd(), PollFlags::empty())], PollTimeout::ZERO) == Ok(0)
        && let Ok(bytes) = call.memory.read_array::<u8>(address, length as usize)
    {
        return unistd::write(file, &bytes).map(|count| count as u64);
    }
    call.execute_unchanged()
}

/// Reads or writes. A blocking write, or a read with `MSG_WAITALL`, continues until it is complete.
pub(super) fn transfer(
    call: &mut Call<'_>,
    descriptor: Descriptor,
    events: PollFlags,
    buffers: &Buffers,
    flags: u64,
) -> Outcome {
    let file = &descriptor.file;
    if !is_blocking(file, flags) {
        return transfer_once(call, &descriptor).map(Step::Return);
    }
    let is_write = events == PollFlags::POLLOUT;
    let wants_all = is_write
        || has(flags, libc::MSG_WAITALL)
            && !has(flags, libc::MSG_PEEK)
            && getsockopt(file, sockopt::SockType) == Ok(SockType::Stream);
    let outcome = loop {
        let [address, length] = buffers.skip(call.thread.wait.progress).first();
        let rest = [call.arguments[0], address, length, flags, 0, 0];
        let result = match call.thread.wait.progress {
            0 => without_blocking(file, || transfer_once(call, &descriptor)),
            _ if !is_write => attempt(call, file, libc::SYS_read, &rest),
            _ => attempt(
                call,
                file,
                if flags == 0 { libc::SYS_write } else { libc::SYS_sendto },
                &rest,
            ),
        };
        match result {
            Ok(moved) => {
                call.thread.wait.progress += moved as usize;
                if moved == 0 || !wants_all || call.thread.wait.progress >= buffers.length() {
                    break Ok(Step::Return(call.thread.wait.progress as u64));
                }
            }
            Err(Errno::EAGAIN) => break await_ready(call, descriptor.file, events, flags),
            Err(errno) => break Err(errno),
        }
    };
    or_progress(call, outcome)
}
