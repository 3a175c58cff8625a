//! How many processors there are: on each host two, so that equal runs have equally many threads.

use holdover_engine::world::syscall::is_on_host;
use libc::{c_int, c_long, cpu_set_t, pid_t, size_t};

use crate::stand_in::stand_in;

const PROCESSORS: u8 = 2;

/// # Safety
///
/// So many bytes can be written to `processors`.
unsafe fn usable(size: size_t, processors: *mut cpu_set_t) -> Option<c_int> {
    if size == 0 || !is_on_host() {
        return None;
    }
    // SAFETY: the caller says so. A bit stands for each processor.
    unsafe {
        processors.cast::<u8>().write_bytes(0, size);
        processors.cast::<u8>().write((1 << PROCESSORS) - 1);
    }
    Some(0)
}

fn configured(name: c_int) -> Option<c_long> {
    let is_asked = matches!(name, libc::_SC_NPROCESSORS_ONLN | libc::_SC_NPROCESSORS_CONF);
    (is_asked && is_on_host()).then_some(PROCESSORS.into())
}

stand_in! {
    sched_getaffinity(_process: pid_t, size: size_t, processors: *mut cpu_set_t) -> c_int =
        usable(size, processors);
    sysconf(name: c_int) -> c_long = configured(name);
}
