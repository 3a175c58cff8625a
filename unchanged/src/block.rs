//! Blocking calls. A spawned thread gives up its turn. On the runtime's thread the call is refused, because nothing can
//! arrive until the runtime runs again.

use std::io::{self, ErrorKind};
use std::time::Duration;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::threads::{self, Awaits, Waited};
use holdover_engine::world::syscall::{self, Answer};
use libc::{
    EALREADY, EDEADLK, EINPROGRESS, POLLIN, POLLOUT, SO_RCVTIMEO, SO_SNDTIMEO, SOL_SOCKET, c_int,
    c_short,
};

/// The readiness that a blocking call waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Awaited {
    /// Data or an incoming connection.
    Read,
    /// Buffer space, or the end of a `connect`.
    Write,
}

impl Awaited {
    fn events(self) -> u32 {
        bits(if self == Self::Read { POLLIN } else { POLLOUT })
    }

    /// The socket's timeout for this direction, if it has one.
    fn timeout(self, descriptor: c_int) -> Option<Duration> {
        let option = if self == Self::Read { SO_RCVTIMEO } else { SO_SNDTIMEO };
        let milliseconds = syscall::option(descriptor, SOL_SOCKET, option)?.ok()?;
        u64::try_from(milliseconds).ok().filter(|ms| *ms > 0).map(Duration::from_millis)
    }
}

/// Converts `poll` events to `epoll` events, which use the same bits.
pub(crate) fn bits(events: c_short) -> u32 {
    u32::from(events.cast_unsigned())
}

/// Converts a timeout to a deadline on the host's monotonic clock.
pub(crate) fn deadline(time: Option<Duration>) -> Option<Duration> {
    Some(machine::monotonic()?.saturating_add(time?))
}

/// Whether a `connect` has yet to finish.
pub(crate) fn is_connecting(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(EINPROGRESS | EALREADY))
}

/// Retries `call` until it completes or times out. A non-blocking call is made once.
pub(crate) fn retry_blocking<T>(
    name: &str,
    descriptor: c_int,
    awaited: Awaited,
    dont_wait: bool,
    mut call: impl FnMut() -> Answer<T>,
) -> Answer<T> {
    let would_block =
        |error: &io::Error| error.kind() == ErrorKind::WouldBlock || is_connecting(error);
    let mut until = None;
    loop {
        let answer = call()?;
        if !matches!(&answer, Err(error) if would_block(error))
            || dont_wait
            || matches!(syscall::is_nonblocking(descriptor), Some(Ok(true)))
        {
            return Some(answer);
        }
        if threads::is_first()? {
            let what = format!("a blocking `{name}` on the runtime's thread");
            machine::refuse(&what, "tokio's sockets or `spawn_blocking`");
            return Some(Err(io::Error::from_raw_os_error(EDEADLK)));
        }
        until = until.or_else(|| deadline(awaited.timeout(descriptor)));
        let awaits = Awaits::Events(vec![(descriptor, awaited.events())]);
        if threads::wait(awaits, until)? == Waited::TimedOut {
            return Some(answer);
        }
    }
}

/// Calls `poll` until it reports an event or `timeout` expires. `wanted` lists the descriptors and events to wait for.
pub(crate) fn poll_until_ready(
    name: &str,
    timeout: Option<Duration>,
    wanted: &[(c_int, u32)],
    mut poll: impl FnMut() -> c_int,
) -> Option<c_int> {
    let until = deadline(timeout);
    loop {
        let ready = poll();
        if ready != 0 || timeout == Some(Duration::ZERO) {
            return Some(ready);
        }
        if threads::is_first()? {
            let what = format!("a blocking `{name}` on the runtime's thread");
            machine::refuse(&what, "tokio or `spawn_blocking`");
            return Some(ready);
        }
        if threads::wait(Awaits::Events(wanted.to_vec()), until)? == Waited::TimedOut {
            return Some(0);
        }
    }
}
