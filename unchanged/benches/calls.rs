//! The overhead of a forwarded call over the real function. `cargo bench -p holdover-unchanged`.

use std::hint::black_box;
use std::time::Instant;

const CALLS: u32 = 5_000_000;
const ROUNDS: u32 = 10;

type ClockGettime = unsafe extern "C" fn(libc::clockid_t, *mut libc::timespec) -> libc::c_int;

/// Nanoseconds per call.
fn cost(clock_gettime: ClockGettime) -> f64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    let began = Instant::now();
    for _ in 0..CALLS {
        // SAFETY: `time` is writable.
        unsafe { clock_gettime(libc::CLOCK_MONOTONIC, &raw mut time) };
        black_box(&time);
    }
    began.elapsed().as_secs_f64() * 1e9 / f64::from(CALLS)
}

fn main() {
    use holdover_unchanged as _;
    // SAFETY: the name is a C string, and `ClockGettime` is the function's declared type.
    let real = unsafe {
        let address = libc::dlsym(libc::RTLD_NEXT, c"clock_gettime".as_ptr());
        std::mem::transmute::<*mut libc::c_void, ClockGettime>(address)
    };
    let mut spent = [0.0; 2];
    for _ in 0..ROUNDS {
        spent[0] += cost(real) / f64::from(ROUNDS);
        spent[1] += cost(libc::clock_gettime) / f64::from(ROUNDS);
    }
    println!("clock_gettime: {:.1} ns, passed on {:.1} ns", spent[0], spent[1]);
}
