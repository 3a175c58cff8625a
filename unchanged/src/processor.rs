//! The processor count. Every host has two, so thread pools have the same size on every machine.

use holdover_engine::world::syscall::is_on_host;
use libc::{c_int, c_long, cpu_set_t, pid_t, size_t};

use crate::stand_in::stand_in;

const PROCESSORS: u8 = 2;

/// # Safety
///
/// `processors` must be writable for `size` bytes.
unsafe fn write_affinity(size: size_t, processors: *mut cpu_set_t) -> Option<c_int> {
    if size == 0 || !is_on_host() {
        return None;
    }
    // SAFETY: `processors` is writable for `size` bytes, and `size` is not zero.
    unsafe {
        processors.cast::<u8>().write_bytes(0, size);
        processors.cast::<u8>().write((1 << PROCESSORS) - 1);
    }
    Some(0)
}

fn configured(name: c_int) -> Option<c_long> {
    let is_processor_count =
        matches!(name, libc::_SC_NPROCESSORS_ONLN | libc::_SC_NPROCESSORS_CONF);
    (is_processor_count && is_on_host()).then_some(PROCESSORS.into())
}

stand_in! {
    sched_getaffinity(_process: pid_t, size: size_t, processors: *mut cpu_set_t) -> c_int =
        write_affinity(size, processors);
    sysconf(name: c_int) -> c_long = configured(name);
}
