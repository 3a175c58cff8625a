//! What a call does that has to wait. On a thread of its own it gives the turn away. On that of the host's runtime it
//! is refused, because nothing can arrive there before the runtime has a turn.

use std::io::{self, ErrorKind};
use std::time::Duration;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::threads::{self, Awaits, Waited};
use holdover_engine::world::syscall::{self, Answer};
use libc::{
    EALREADY, EDEADLK, EINPROGRESS, POLLIN, POLLOUT, SO_RCVTIMEO, SO_SNDTIMEO, SOL_SOCKET, c_int,
    c_short,
};

/// What a call waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Awaited {
    /// Something to read.
    Read,
    /// Room to write, or a connection.
    Write,
}

impl Awaited {
    fn events(self) -> u32 {
        bits(if self == Self::Read { POLLIN } else { POLLOUT })
    }

    /// For how long a call on this descriptor waits, if there is a limit.
    fn limit(self, descriptor: c_int) -> Option<Duration> {
        let option = if self == Self::Read { SO_RCVTIMEO } else { SO_SNDTIMEO };
        let milliseconds = syscall::option(descriptor, SOL_SOCKET, option)?.ok()?;
        u64::try_from(milliseconds).ok().filter(|ms| *ms > 0).map(Duration::from_millis)
    }
}

/// The bits of `poll`, which are those of `epoll`, too.
pub(crate) fn bits(events: c_short) -> u32 {
    u32::from(events.cast_unsigned())
}

/// When so much time will have passed by the monotonic clock of the host.
pub(crate) fn deadline(time: Option<Duration>) -> Option<Duration> {
    Some(machine::monotonic()?.saturating_add(time?))
}

/// Whether a `connect` has yet to finish.
pub(crate) fn is_connecting(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(EINPROGRESS | EALREADY))
}

/// Calls again and again until the call has not to wait, if it may wait at all.
pub(crate) fn patiently<T>(
    name: &str,
    descriptor: c_int,
    awaited: Awaited,
    is_impatient: bool,
    mut call: impl FnMut() -> Answer<T>,
) -> Answer<T> {
    let has_to_wait =
        |error: &io::Error| error.kind() == ErrorKind::WouldBlock || is_connecting(error);
    let mut until = None;
    loop {
        let answer = call()?;
        if !matches!(&answer, Err(error) if has_to_wait(error))
            || is_impatient
            || matches!(syscall::is_nonblocking(descriptor), Some(Ok(true)))
        {
            return Some(answer);
        }
        if threads::is_first()? {
            let what = format!("a blocking `{name}` on the runtime's thread");
            machine::refuse(&what, "tokio's sockets or `spawn_blocking`");
            return Some(Err(io::Error::from_raw_os_error(EDEADLK)));
        }
        until = until.or_else(|| deadline(awaited.limit(descriptor)));
        let awaits = Awaits::Events(vec![(descriptor, awaited.events())]);
        if threads::wait(awaits, until)? == Waited::TimedOut {
            return Some(answer);
        }
    }
}

/// Asks again and again until something is told, if it may take so long; for ever without a limit. `wanted` says of
/// which descriptors that is, and what about them.
pub(crate) fn until_any(
    name: &str,
    at_most: Option<Duration>,
    wanted: &[(c_int, u32)],
    mut ask: impl FnMut() -> c_int,
) -> Option<c_int> {
    let until = deadline(at_most);
    loop {
        let told = ask();
        if told != 0 || at_most == Some(Duration::ZERO) {
            return Some(told);
        }
        if threads::is_first()? {
            let what = format!("a blocking `{name}` on the runtime's thread");
            machine::refuse(&what, "tokio or `spawn_blocking`");
            return Some(told);
        }
        if threads::wait(Awaits::Events(wanted.to_vec()), until)? == Waited::TimedOut {
            return Some(0);
        }
    }
}
