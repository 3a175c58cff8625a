//! Benchmark helpers: a CPU-time stopwatch and a description of the machine.

use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// Measures the calling thread's CPU time, which excludes time spent waiting for a core.
pub(crate) struct Stopwatch(Duration);

impl Stopwatch {
    pub(crate) fn start() -> Self {
        Self(spent())
    }

    pub(crate) fn elapsed(&self) -> Duration {
        spent().saturating_sub(self.0)
    }
}

fn spent() -> Duration {
    let spent = clock_gettime(ClockId::ThreadCPUTime);
    Duration::try_from(spent).expect("CPU time is not negative")
}

/// Describes the processor and the number of available cores.
pub(crate) fn machine() -> String {
    let about = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = about.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    let model = model.map_or("a processor without a name", |(_, name)| name);
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    format!("measured in time of one core, on {model} with {cores} cores")
}
