//! Parallel jobs share `parking_lot`'s table and any global lock, and must not disturb each other.

use crate::fixtures::*;

fn is_independent_of_jobs(system: Closure, runs: u64) {
    let sweep = system.sweep().runs(runs);
    let parallel = sweep.clone().jobs(4).check_determinism().run();
    assert!(parallel.holds(), "{:?} {:?}", parallel.divergences.first(), parallel.failures.first());
    assert_eq!(parallel.digest, sweep.jobs(1).run().digest);
}

#[test]
fn a_multi_thread_runtime() {
    #[tokio::main]
    async fn main() {
        echo().await;
    }
    let server = || async {
        std::thread::spawn(main);
    };
    is_independent_of_jobs(service("multi-thread", server), 300);
}

#[test]
fn blocking_tasks_that_contend_for_global_locks() {
    static PARKING_LOT: parking_lot::Mutex<u64> = parking_lot::Mutex::new(0);
    static STD: Mutex<u64> = Mutex::new(0);
    let server = || {
        serve(|line| async move {
            let mut tasks = tokio::task::JoinSet::new();
            for task in 0..3 {
                tasks.spawn_blocking(move || {
                    for _ in 0..500 {
                        *PARKING_LOT.lock() += 1;
                        *STD.lock().unwrap() += 1;
                    }
                    task
                });
            }
            let order = tasks.join_all().await;
            tokio::fs::write(line, "seen").await.ok()?;
            Some(format!("{order:?}"))
        })
    };
    is_independent_of_jobs(service("global-locks", server), 50);
}
