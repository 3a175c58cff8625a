//! The CPU time of programs.
//!
//! A sandbox's process 1 discards its children's resource usage, so `time` and `getrusage` miss it.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use nix::time::{ClockId, clock_getcpuclockid, clock_gettime};
use nix::unistd::Pid;

static PROGRAMS_NS: AtomicU64 = AtomicU64::new(0);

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
    if let Ok(time) = clock_getcpuclockid(thread).and_then(clock_gettime) {
        PROGRAMS_NS.fetch_add(Duration::from(time).as_nanos() as u64, Ordering::Relaxed);
    }
}
