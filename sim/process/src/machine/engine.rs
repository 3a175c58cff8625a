//! Calls into the simulated kernel, with errors as `errno`.

use std::cell::Cell;
use std::io;

use holdover_engine::world::guest::Kernel;
use holdover_engine::world::syscall::Answer;
use nix::errno::Errno;

thread_local! {
    static CALLS: Cell<u64> = const { Cell::new(0) };
}

/// The number of calls that this thread has made.
pub(crate) fn call_count() -> u64 {
    CALLS.get()
}

pub(crate) fn ask<T>(kernel: &Kernel, call: impl FnOnce() -> Answer<T>) -> nix::Result<T> {
    CALLS.set(CALLS.get() + 1);
    kernel.call(call).expect("the call is made on a host").map_err(errno)
}

#[allow(clippy::needless_pass_by_value, reason = "it is passed to `map_err`")]
pub(crate) fn errno(error: io::Error) -> Errno {
    error.raw_os_error().map_or(Errno::EIO, Errno::from_raw)
}
