//! The CPU time of programs.
//!
//! A sandbox's process 1 discards its children's resource usage, so `time` and `getrusage` miss it.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use nix::time::{ClockId, clock_getcpuclockid, clock_gettime};
use nix::unistd::Pid;

static PROGRAMS_NS: AtomicU64 = AtomicU64::new(0);

thread_local! {
    /// The part of that which this thread has traced.
    static TRACED: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

/// The CPU time that has been used since this process started.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct CpuTime {
    /// The time of this process: the simulation, the supervisor and in-process hosts.
    pub own: Duration,
    /// The time of the processes of programs and isolated hosts that have ended.
    pub programs: Duration,
}

impl CpuTime {
    /// Reads the totals over all worlds of this process.
    pub fn now() -> Self {
        let own = clock_gettime(ClockId::CLOCK_PROCESS_CPUTIME_ID).map(Duration::from);
        let programs = Duration::from_nanos(PROGRAMS_NS.load(Ordering::Relaxed));
        Self { own: own.unwrap_or_default(), programs }
    }
}

/// Counts a thread that has ended but has not been reaped. A process's first thread is reaped last
/// and stands for all of them; the others have no process clock.
pub(crate) fn count(thread: Pid) {
    if let Some(time) = of_process(thread) {
        PROGRAMS_NS.fetch_add(time.as_nanos() as u64, Ordering::Relaxed);
        TRACED.set(TRACED.get() + time);
    }
}

fn of_process(id: Pid) -> Option<Duration> {
    clock_getcpuclockid(id).and_then(clock_gettime).ok().map(Duration::from)
}

/// The time of the calling tracer, and that of its processes, both ended and `living`.
pub(crate) fn of_tracer(living: impl Iterator<Item = Pid>) -> CpuTime {
    let own = clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).map(Duration::from);
    let programs = TRACED.get() + living.filter_map(of_process).sum::<Duration>();
    CpuTime { own: own.unwrap_or_default(), programs }
}
