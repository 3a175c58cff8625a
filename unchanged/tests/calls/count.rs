//! `HOLDOVER_SYSCALLS` counts the calls of hosts without changing their runs.

use std::fs;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use holdover::system::{Closure, system};
use tokio::task::spawn_blocking;

use crate::{is_subprocess, run_subprocess};

const RUNS: u64 = 20;

/// Simulated threads contend for a lock while sweep workers contend for the counters.
fn shop() -> Closure {
    system("shop", |world| {
        world.client("shop", || async {
            fs::write("/orders", "tea").unwrap();
            let sum = Arc::new(Mutex::new(0));
            let add = |number| {
                let sum = Arc::clone(&sum);
                spawn_blocking(move || {
                    for _ in 0..30 {
                        let mut sum = sum.lock().unwrap();
                        thread::yield_now();
                        *sum = *sum * 3 % 1_000 + number;
                    }
                })
            };
            let (one, other) = (add(1), add(2));
            one.await.unwrap();
            other.await.unwrap();
            holdover::emit(*sum.lock().unwrap());
        });
        world.client("clerk", || async {
            let began = Instant::now();
            thread::sleep(Duration::from_millis(3));
            // SAFETY: `getppid` takes no arguments.
            let process = unsafe { libc::syscall(libc::SYS_getppid) };
            assert!(process >= 0);
            holdover::emit(format!("{:?}", began.elapsed()));
        });
    })
}

/// The numbers of simulated and forwarded calls of a function on a host.
fn counts(table: &str, host: &str, call: &str) -> Option<(u64, u64)> {
    let mut lines = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let line = lines.find(|line| line.len() == 4 && line[..2] == [host, call])?;
    Some((line[2].parse().unwrap(), line[3].parse().unwrap()))
}

#[test]
fn calls_are_counted_per_host_without_changing_runs() {
    if is_subprocess() {
        println!("digest {:?}", shop().sweep().seeds(0..RUNS).jobs(2).run().digest);
        return;
    }
    let test = "count::calls_are_counted_per_host_without_changing_runs";
    let output = run_subprocess(test, &[("HOLDOVER_SYSCALLS", "1")]);
    let table = String::from_utf8(output.stderr).unwrap();
    let of = |host, call| counts(&table, host, call).unwrap_or_default();
    // A sweep adds a few fault-free runs to observe the system.
    let (_, runs) = of("clerk", "syscall");
    assert!((RUNS..2 * RUNS).contains(&runs), "{table}");
    assert_eq!(of("clerk", "clock_nanosleep"), (runs, 0), "{table}");
    assert_eq!(of("clerk", "sched_yield"), (0, 0), "{table}");
    assert_eq!(of("shop", "pthread_create"), (2 * runs, 0), "{table}");
    assert_eq!(of("shop", "sched_yield"), (60 * runs, 0), "{table}");
    assert!(of("shop", "futex").0 > 0, "{table}");

    let digest = |output: Vec<u8>| {
        let printed = String::from_utf8(output).unwrap();
        let line = printed.lines().find(|line| line.starts_with("digest ")).map(str::to_owned);
        line.unwrap_or_else(|| panic!("{printed}"))
    };
    let silent = run_subprocess(test, &[]);
    assert_eq!(String::from_utf8(silent.stderr).unwrap(), "");
    assert_eq!(digest(output.stdout), digest(silent.stdout));
}
