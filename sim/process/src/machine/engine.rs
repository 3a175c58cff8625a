//! Calls into the simulated kernel, with errors as `errno`.

use std::io;

use holdover_engine::world::guest::Kernel;
use holdover_engine::world::syscall::Answer;
use nix::errno::Errno;

use super::journal::{self, Value};

/// Makes a call that prevents an image of the start-up that contains it.
pub(crate) fn ask<T>(kernel: &Kernel, call: impl FnOnce() -> Answer<T>) -> nix::Result<T> {
    journal::amend(|journal| journal.has_gap = true);
    on_host(kernel, call)
}

/// Makes a call that the replay of a start-up can repeat.
pub(crate) fn ask_recorded<T: Value>(
    kernel: &Kernel,
    call: impl Fn() -> Answer<T> + Send + Sync + 'static,
) -> nix::Result<T> {
    journal::consult(kernel, move |kernel| on_host(kernel, &call))
}

fn on_host<T>(kernel: &Kernel, call: impl FnOnce() -> Answer<T>) -> nix::Result<T> {
    kernel.call(call).expect("the call is made on a host").map_err(errno)
}

#[allow(clippy::needless_pass_by_value, reason = "it is passed to `map_err`")]
pub(crate) fn errno(error: io::Error) -> Errno {
    error.raw_os_error().map_or(Errno::EIO, Errno::from_raw)
}
