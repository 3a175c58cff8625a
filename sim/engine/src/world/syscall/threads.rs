//! Starting, blocking and waking a host's threads.

use std::sync::Arc;
use std::time::Duration;

use crate::kernel::threads::Threads;
pub use crate::kernel::threads::{Awaits, Name, Waited};
use crate::world::context;
use crate::world::deferred::Deferred;
use crate::world::effect::SIGTERM_ADDRESS;
use crate::world::machine;
pub use crate::world::seat::{Place, Seat};

/// Registers a thread that the caller has spawned, so that it gets turns.
pub fn begin(name: Name, seat: Arc<dyn Seat>) {
    context::try_with_current(|core, host| {
        let random = core.stream_of(host, "threads");
        let host = &mut core.hosts[host];
        host.threads.begin(name, seat, || random);
        host.note_spawned_threads(host.threads.names().count() - 1);
    });
}

/// Records the calling thread's real id (`gettid`).
pub fn introduce(number: i32) {
    with_threads(|threads| threads.introduce(number));
}

/// Whether a thread on any host of this world has [recorded](introduce) this real id.
pub fn is_of_world(number: i32) -> Option<bool> {
    context::try_with_current(|core, _| core.hosts.iter().any(|host| host.threads.has(number)))
}

/// Blocks the calling thread until `awaits` is met or the monotonic clock reaches `until`. Other
/// threads run meanwhile. Returns `None` outside a host.
pub fn wait(awaits: Awaits, until: Option<Duration>) -> Option<Waited> {
    let (core, host) = context::current()?;
    let until_ns = until.map(|until| core.borrow().hosts[host].clock.deadline_ns(until));
    if let Some(until_ns) = until_ns {
        core.borrow_mut().note_thread_wait(host, until_ns);
    }
    let seat = core.borrow_mut().hosts[host].threads.wait(awaits, until_ns);
    let Some(seat) = seat else {
        let waited = crate::world::threads::wait(&core, host);
        context::invalidate_cached_uptime();
        return Some(waited);
    };
    // A thread without the turn must hold no reference to the world.
    drop(core);
    seat.rest();
    with_threads(Threads::waited)
}

/// Like [`wait`], for `SIGTERM`. The signal no longer kills the process.
pub fn wait_for_sigterm(until: Option<Duration>) -> Option<Waited> {
    context::try_with_current(context::Core::handle_sigterm)?;
    while !context::try_with_current(context::Core::take_sigterm)? {
        let waited = wait(Awaits::Wake { address: SIGTERM_ADDRESS, bits: !0 }, until)?;
        if waited != Waited::Came {
            return Some(waited);
        }
    }
    Some(Waited::Came)
}

/// Sleeps for `time`. Returns `false` outside a host.
pub fn sleep(time: Duration) -> bool {
    let until = machine::monotonic().map(|now| now.saturating_add(time));
    until.is_some_and(|until| wait(Awaits::Deadline, Some(until)).is_some())
}

/// Counts a clock read by the calling thread, and lets time pass if it is polling in a loop.
pub fn count_clock_read() {
    let pause_ns = context::try_with_current(|core, host| {
        let now_ns = core.monotonic_ns(host);
        let host = &mut core.hosts[host];
        // The runtime reads the clock between tasks. Charging for that would hide tasks that are
        // stuck.
        host.polling
            .count(now_ns, || !host.threads.is_main_running() || tokio::task::try_id().is_some())
    });
    if let Some(Some(pause_ns)) = pause_ns {
        sleep(Duration::from_nanos(pause_ns));
    }
}

/// Reports a wake-up that reached no thread, inside or outside the world.
pub fn missed_wake(address: usize) {
    crate::world::orphans::missed_wake(address);
}

/// Wakes up to `at_most` threads that [wait](Awaits::Wake) on an address, and returns their number.
/// This covers all hosts, because they may share memory. Outside host code it defers the wake-up
/// and returns `None`.
pub fn wake(address: usize, bits: u32, at_most: usize) -> Option<usize> {
    let woken = context::try_with_current(|core, _| core.wake(address, bits, at_most));
    if woken.is_none() {
        context::defer(Deferred::Wake { address, bits, at_most });
    }
    woken
}

/// Whether the host has only one thread.
pub fn is_alone() -> Option<bool> {
    with_threads(|threads| threads.is_alone())
}

/// Whether the calling thread runs the host's runtime.
pub fn is_first() -> Option<bool> {
    with_threads(|threads| threads.is_main_running())
}

/// Whether any thread of the host has [waited](Awaits::Wake) at this address before.
pub fn knows(address: usize) -> Option<bool> {
    with_threads(|threads| threads.knows(address))
}

fn with_threads<T>(call: impl FnOnce(&mut Threads<Arc<dyn Seat>>) -> T) -> Option<T> {
    context::try_with_current(|core, host| call(&mut core.hosts[host].threads))
}
