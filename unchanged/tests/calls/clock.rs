//! Code that polls a clock makes progress, and every way of reading or sleeping uses simulated time.

use std::time::{Duration, Instant, SystemTime};

use crate::run_host;

const WAIT: Duration = Duration::from_millis(20);

fn spin() {
    let start = Instant::now();
    while start.elapsed() < WAIT {}
    assert!(start.elapsed() < 2 * WAIT);
    holdover::emit(start.elapsed());
}

#[test]
fn polling_loops_end_and_replay() {
    let code = || async {
        spin();
        tokio::time::sleep(WAIT).await;
        tokio::task::spawn_blocking(spin).await.unwrap();
        let deadline = SystemTime::now() + WAIT;
        while SystemTime::now() < deadline {
            tokio::task::yield_now().await;
        }
    };
    let run = run_host(code);
    assert_eq!((run.finding, run.records.len()), (None, 2));
    assert_eq!(run.digest, run_host(code).digest);
}

#[test]
fn ordinary_reads_take_no_time() {
    let code = || async {
        for _ in 0..30 {
            let start = Instant::now();
            assert!((0..1_000).all(|_| start.elapsed().is_zero()));
            tokio::time::sleep(WAIT).await;
        }
    };
    assert_eq!(run_host(code).finding, None);
}

#[test]
fn the_time_stamp_counter_and_c_sleeps_are_simulated() {
    let code = || async {
        // SAFETY: none of these takes a pointer.
        let ticks = unsafe {
            let start = std::arch::x86_64::_rdtsc();
            libc::sleep(100);
            libc::usleep(5);
            std::arch::x86_64::_rdtsc() - start
        };
        assert_eq!(ticks, 100_000_005_000);
    };
    assert_eq!(run_host(code).finding, None);
}
