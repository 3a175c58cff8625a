//! Threads of unmodified code run one at a time, in an order that the seed determines.

use std::cell::{RefCell, UnsafeCell};
use std::collections::HashMap;
use std::fs;
use std::io::{Read as _, Write as _};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use holdover::emit;
use holdover::evidence::Evidence;
use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::plan::Plan;
use holdover::run::{Run, run};
use holdover::search::quiet;
use holdover::system::{AnySystem, Closure, system};
use holdover_unchanged as _;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::Notify;
use tokio::task::spawn_blocking;

const SECOND: Duration = Duration::from_secs(1);

/// A system with one client that runs `code`.
fn host<F: Future<Output = ()> + 'static>(code: fn() -> F) -> Closure {
    system("host", move |world| world.client("host", code))
}

fn run_with(system: Closure, faults: Vec<PlannedFault>) -> Run {
    let system = AnySystem::from(system);
    let heal_at_us = 60_000_000;
    run(&system, &Plan { faults, heal_at_us, ..quiet(system.simplest()) }).unwrap()
}

fn at(at: Duration, fault: Fault) -> Vec<PlannedFault> {
    vec![PlannedFault { trigger: Trigger::At { at_us: at.as_micros().try_into().unwrap() }, fault }]
}

fn emit_text(text: impl Into<String>) {
    emit(text.into());
}

/// The emitted strings, each with its time in seconds.
fn emitted(run: &Run) -> Vec<(u64, String)> {
    assert_eq!(run.finding, None);
    let text = |event: &Evidence| event.get::<String>().unwrap().clone();
    run.records.iter().map(|record| (record.at_ns / 1_000_000_000, text(&record.event))).collect()
}

fn expected(emitted: &[(u64, &str)]) -> Vec<(u64, String)> {
    emitted.iter().map(|(second, text)| (*second, (*text).to_owned())).collect()
}

#[test]
fn hosts_that_share_a_notify_wake_each_other() {
    let system = system("two", |world| {
        let notify = Arc::new(Notify::new());
        let notified = Arc::clone(&notify);
        world.client("listener", move || {
            let notified = Arc::clone(&notified);
            async move {
                notified.notified().await;
                emit_text("heard");
            }
        });
        world.client("ringer", move || {
            let notify = Arc::clone(&notify);
            async move {
                tokio::time::sleep(SECOND).await;
                notify.notify_one();
            }
        });
    });
    assert_eq!(emitted(&run_with(system, Vec::new())), expected(&[(1, "heard")]));
}

#[test]
fn a_sleeping_thread_does_not_block_others() {
    let code = || async {
        let slow = spawn_blocking(|| {
            thread::sleep(3 * SECOND);
            emit_text("slow");
        });
        let other = thread::spawn(|| {
            thread::sleep(2 * SECOND);
            emit_text("other");
        });
        tokio::time::sleep(SECOND).await;
        emit_text("runtime");
        slow.await.unwrap();
        other.join().unwrap();
        emit_text("all");
    };
    let run = run_with(host(code), Vec::new());
    assert_eq!(emitted(&run), expected(&[(1, "runtime"), (2, "other"), (3, "slow"), (3, "all")]));
}

/// Natively, its scheduling, hash keys and wake-ups would differ in every run.
fn workshop() -> Closure {
    system("workshop", |world| {
        for name in ["one", "two"] {
            world.client(name, || async {
                let (sender, parts) = mpsc::channel();
                let workers: Vec<_> = (0..4)
                    .map(|worker| {
                        let sender = sender.clone();
                        spawn_blocking(move || {
                            let parts: HashMap<_, _> = (0..9).map(|part| (part, worker)).collect();
                            for part in parts {
                                sender.send(part).unwrap();
                                thread::yield_now();
                            }
                            thread::sleep(Duration::from_millis(worker));
                            emit_text("done");
                        })
                    })
                    .collect();
                drop(sender);
                let all = spawn_blocking(move || parts.iter().collect::<Vec<_>>()).await.unwrap();
                assert_eq!(all.len(), 36);
                emit_text(format!("{all:?}"));
                for worker in workers {
                    worker.await.unwrap();
                }
            });
        }
    })
}

#[test]
fn threaded_runs_are_deterministic() {
    let runs = u64::from(many_runs(40, 1_000));
    let outcome = workshop().sweep().seeds(0..runs).jobs(1).check_determinism().run();
    assert_eq!(outcome.divergences, []);
    assert_eq!(outcome.failures.len(), 0, "{:?}", outcome.failures.first());
    assert_eq!(workshop().sweep().seeds(0..runs).jobs(2).run().digest, outcome.digest);
    let orders = |seed| workshop().sweep().run_seed(holdover::random::Seed(seed)).digest;
    assert_ne!(orders(1), orders(2));
}

/// Asserts that a sweep finds a bug that depends on the schedule, and that its plan replays.
fn assert_found(broken: Closure, class: &str) {
    let system = AnySystem::from(broken.clone());
    let failure = broken.sweep().runs(50).first_failure().expect("50 runs are enough");
    assert_eq!(failure.finding.class(), class, "{:?}", failure.finding);
    assert_eq!(run(&system, &failure.plan).unwrap().finding, Some(failure.finding));
}

#[test]
fn a_lost_update_is_found_and_replays() {
    let code = || async {
        let balance = Arc::new(AtomicU64::new(0));
        let deposit = || {
            let balance = Arc::clone(&balance);
            spawn_blocking(move || {
                let before = balance.load(Ordering::SeqCst);
                thread::yield_now();
                balance.store(before + 1, Ordering::SeqCst);
            })
        };
        let (one, other) = (deposit(), deposit());
        one.await.unwrap();
        other.await.unwrap();
        let balance = balance.load(Ordering::SeqCst);
        holdover::ensure!("no-lost-update", balance == 2, "two deposits of 1 make {balance}");
    };
    assert_found(host(code), "no-lost-update");
}

#[test]
fn a_lock_order_inversion_is_found_and_replays() {
    let code = || async {
        let locks = Arc::new([Mutex::new(()), Mutex::new(())]);
        let take = |first: usize| {
            let locks = Arc::clone(&locks);
            spawn_blocking(move || {
                let _first = locks[first].lock().unwrap();
                thread::yield_now();
                let _second = locks[1 - first].lock().unwrap();
            })
        };
        let (one, other) = (take(0), take(1));
        one.await.unwrap();
        other.await.unwrap();
    };
    assert_found(host(code), "everything-settles");
}

/// Checked on a blocking thread and on the runtime's thread.
#[test]
fn lock_and_channel_timeouts_use_simulated_time() {
    fn time_out() {
        let began = Instant::now();
        let (_sender, parts) = mpsc::channel::<()>();
        assert!(parts.recv_timeout(3 * SECOND).is_err());
        let (never, lock) = (Condvar::new(), Mutex::new(()));
        assert!(never.wait_timeout(lock.lock().unwrap(), 2 * SECOND).unwrap().1.timed_out());
        thread::park_timeout(SECOND);
        emit_text(format!("{:?}", began.elapsed()));
    }
    let code = || async {
        spawn_blocking(time_out).await.unwrap();
        time_out();
    };
    let real = Instant::now();
    assert_eq!(emitted(&run_with(host(code), Vec::new())), expected(&[(6, "6s"), (6, "6s")]));
    assert!(real.elapsed() < 5 * SECOND);
}

#[test]
fn the_runtime_thread_can_block_on_other_threads() {
    let code = || async {
        let began = Instant::now();
        let (sender, parts) = mpsc::channel();
        let lock = Mutex::new(0);
        thread::scope(|scope| {
            for part in 1..=3 {
                let (sender, lock) = (sender.clone(), &lock);
                scope.spawn(move || {
                    let mut sum = lock.lock().unwrap();
                    thread::sleep(SECOND);
                    *sum += part;
                    sender.send(part).unwrap();
                });
            }
            thread::yield_now();
            *lock.lock().unwrap() += 10;
        });
        drop(sender);
        assert_eq!(parts.iter().sum::<i32>(), 6);
        assert_eq!((lock.into_inner().unwrap(), began.elapsed()), (16, 3 * SECOND));
    };
    assert_eq!(run_with(host(code), Vec::new()).finding, None);
}

/// Covers a rayon pool and a multi-threaded tokio runtime.
#[test]
fn thread_pools_run_on_their_host() {
    let code = || async {
        let pool = || {
            let pool = rayon::ThreadPoolBuilder::new().build().unwrap();
            let sum = |pool: &rayon::ThreadPool| {
                let (one, other) = pool.join(|| pool.current_num_threads(), || 5);
                one + other
            };
            emit_text(format!("{} on rayon's", sum(&pool)));
        };
        spawn_blocking(pool).await.unwrap();
        let runtime = || {
            let runtime =
                tokio::runtime::Builder::new_multi_thread().enable_time().build().unwrap();
            let tasks: Vec<_> = (1..=3)
                .map(|number| {
                    runtime.spawn(async move {
                        tokio::time::sleep(SECOND * number).await;
                        number
                    })
                })
                .collect();
            let sum = runtime.block_on(async {
                let mut sum = 0;
                for task in tasks {
                    sum += task.await.unwrap();
                }
                sum
            });
            emit_text(format!("{sum} on tokio's"));
        };
        spawn_blocking(runtime).await.unwrap();
    };
    let (one, same) = (run_with(host(code), Vec::new()), run_with(host(code), Vec::new()));
    assert_eq!(emitted(&one), expected(&[(0, "7 on rayon's"), (3, "6 on tokio's")]));
    assert_eq!(one.digest, same.digest);
}

/// The engine wakes `holdover::time` timers and tasks that are stalled at a failpoint.
#[test]
fn the_world_wakes_tasks_on_any_thread() {
    let code = || async {
        for has_driver in [false, true] {
            let alone = move || {
                let mut runtime = tokio::runtime::Builder::new_current_thread();
                let runtime =
                    if has_driver { runtime.enable_all().build() } else { runtime.build() };
                runtime.unwrap().block_on(async {
                    holdover::time::sleep(SECOND).await;
                    holdover::point("halfway").await;
                    emit_text("halfway");
                });
            };
            spawn_blocking(alone).await.unwrap();
        }
    };
    let stall = Fault::Stall { host: "host".into(), point: "halfway".into(), for_us: 3_000_000 };
    let run = run_with(host(code), at(Duration::ZERO, stall));
    assert_eq!(emitted(&run), expected(&[(4, "halfway"), (5, "halfway")]));
}

/// Covers blocking sockets and a nested runtime.
#[test]
fn threads_can_block_on_the_network() {
    let code = || {
        system("post", |world| {
            world.host("office", || async {
                thread::spawn(|| {
                    let listener = std::net::TcpListener::bind("0.0.0.0:80").unwrap();
                    for stream in listener.incoming().map(Result::unwrap) {
                        thread::spawn(move || {
                            let mut letter = [0; 5];
                            (&stream).read_exact(&mut letter).unwrap();
                            thread::sleep(SECOND);
                            (&stream).write_all(&letter).unwrap();
                        });
                    }
                });
            });
            world.client("anna", || async {
                let request = || {
                    let mut stream = std::net::TcpStream::connect("office:80").unwrap();
                    stream.set_read_timeout(Some(Duration::from_millis(500))).unwrap();
                    stream.write_all(b"hello").unwrap();
                    let mut letter = [0; 5];
                    let error = stream.read(&mut letter).unwrap_err();
                    assert_eq!(error.kind(), std::io::ErrorKind::WouldBlock);
                    stream.set_read_timeout(None).unwrap();
                    stream.read_exact(&mut letter).unwrap();
                    assert_eq!(letter, *b"hello");
                };
                spawn_blocking(request).await.unwrap();
                emit_text("anna");
            });
            world.client("ben", || async {
                let request = || {
                    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
                    runtime.unwrap().block_on(async {
                        let requests = (0..3).map(|_| {
                            tokio::spawn(async {
                                let stream = tokio::net::TcpStream::connect("office:80").await;
                                let mut stream = stream.unwrap();
                                stream.write_all(b"hello").await.unwrap();
                                let mut letter = Vec::new();
                                stream.read_to_end(&mut letter).await.unwrap();
                                assert_eq!(letter, b"hello");
                            })
                        });
                        for request in requests.collect::<Vec<_>>() {
                            request.await.unwrap();
                        }
                    });
                };
                spawn_blocking(request).await.unwrap();
                emit_text("ben");
            });
        })
    };
    let (one, same) = (run_with(code(), Vec::new()), run_with(code(), Vec::new()));
    let mut emitted = emitted(&one);
    emitted.sort();
    assert_eq!(emitted, expected(&[(1, "anna"), (1, "ben")]));
    assert_eq!(one.digest, same.digest);
}

/// tokio runs these on its blocking pool.
#[test]
fn tokio_files_and_lookups_are_simulated() {
    let code = || async {
        tokio::fs::write("/letter", "hello").await.unwrap();
        emit_text(tokio::fs::read_to_string("/letter").await.unwrap());
        let addresses = tokio::net::lookup_host("host:80").await.unwrap();
        emit_text(format!("{:?}", addresses.collect::<Vec<_>>()));
    };
    let emitted = emitted(&run_with(host(code), Vec::new()));
    assert_eq!(emitted, expected(&[(0, "hello"), (0, "[192.168.0.1:80]")]));
    assert!(!fs::exists("/letter").unwrap(), "the file exists on the real machine");
}

#[test]
fn pthread_waits_give_up_the_turn() {
    struct Shared(UnsafeCell<(libc::pthread_mutex_t, libc::pthread_cond_t)>);
    // SAFETY: pthread mutexes and condition variables are designed for concurrent use.
    unsafe impl Sync for Shared {}
    // SAFETY: the values are moved only before their first use, and any thread may drop them.
    unsafe impl Send for Shared {}
    impl Shared {
        fn parts(&self) -> (*mut libc::pthread_mutex_t, *mut libc::pthread_cond_t) {
            let both = self.0.get();
            // SAFETY: the pointer comes from a live cell, and only field addresses are computed.
            unsafe { (&raw mut (*both).0, &raw mut (*both).1) }
        }
    }
    let code = || async {
        let made = (libc::PTHREAD_MUTEX_INITIALIZER, libc::PTHREAD_COND_INITIALIZER);
        let shared = Arc::new(Shared(UnsafeCell::new(made)));
        let is_ready = Arc::new(AtomicBool::new(false));
        let (other, ready_flag) = (Arc::clone(&shared), Arc::clone(&is_ready));
        let waiter = spawn_blocking(move || {
            let (mutex, condition) = shared.parts();
            // SAFETY: both objects are initialised and kept alive by `shared`, and each wait holds the mutex.
            unsafe {
                assert_eq!(libc::pthread_mutex_lock(mutex), 0);
                let mut until = libc::timespec { tv_sec: 0, tv_nsec: 0 };
                libc::clock_gettime(libc::CLOCK_REALTIME, &raw mut until);
                until.tv_sec += 1;
                let waited = libc::pthread_cond_timedwait(condition, mutex, &raw const until);
                assert_eq!(waited, libc::ETIMEDOUT);
                emit_text("too early");
                while !is_ready.load(Ordering::Relaxed) {
                    assert_eq!(libc::pthread_cond_wait(condition, mutex), 0);
                }
                emit_text("ready");
                assert_eq!(libc::pthread_mutex_unlock(mutex), 0);
            }
        });
        let holds = spawn_blocking(move || {
            let (mutex, condition) = other.parts();
            thread::sleep(2 * SECOND);
            // SAFETY: both objects are initialised and kept alive by `other`, and this thread unlocks what it locked.
            unsafe {
                assert_eq!(libc::pthread_mutex_lock(mutex), 0);
                ready_flag.store(true, Ordering::Relaxed);
                assert_eq!(libc::pthread_cond_signal(condition), 0);
                thread::sleep(2 * SECOND); // The waiter cannot resume while this thread holds the mutex.
                assert_eq!(libc::pthread_mutex_unlock(mutex), 0);
            }
        });
        waiter.await.unwrap();
        holds.await.unwrap();
    };
    let run = run_with(host(code), Vec::new());
    assert_eq!(emitted(&run), expected(&[(1, "too early"), (4, "ready")]));
}

#[test]
fn a_panic_on_a_thread_is_a_finding() {
    let code = || async {
        let _ = thread::spawn(|| panic!("no paper")).join();
    };
    let finding = run_with(host(code), Vec::new()).finding.unwrap();
    assert_eq!((finding.class(), finding.host()), ("panic", Some("host")));
    assert!(finding.explanation().contains("no paper"), "{finding:?}");
}

#[test]
fn thread_names_and_thread_local_destructors_work() {
    struct EmitOnDrop(&'static str);
    impl Drop for EmitOnDrop {
        fn drop(&mut self) {
            emit_text(self.0);
        }
    }
    thread_local! {
        static GUARD: RefCell<Option<EmitOnDrop>> = const { RefCell::new(None) };
    }
    let code = || async {
        let clerk = thread::Builder::new().name("clerk".into());
        let clerk = clerk.spawn(|| {
            GUARD.set(Some(EmitOnDrop("goodbye")));
            emit_text(thread::current().name().unwrap());
            thread::available_parallelism().unwrap().get()
        });
        emit_text(format!("{} processors", clerk.unwrap().join().unwrap()));
    };
    let emitted = emitted(&run_with(host(code), Vec::new()));
    assert_eq!(emitted, expected(&[(0, "clerk"), (0, "goodbye"), (0, "2 processors")]));
}

#[test]
fn a_freeze_stops_all_threads_of_a_host() {
    let code = || async {
        let clock = thread::spawn(|| {
            for _ in 0..4 {
                thread::sleep(SECOND);
                emit_text("tick");
            }
        });
        spawn_blocking(|| clock.join().unwrap()).await.unwrap();
    };
    let freeze = Fault::Freeze { host: "host".into(), for_us: 5_000_000 };
    let run = run_with(host(code), at(Duration::from_millis(2_500), freeze));
    let seconds: Vec<_> = emitted(&run).into_iter().map(|(second, _)| second).collect();
    assert_eq!(seconds, [1, 2, 7, 8]);
}

/// The thread runs on to its next wait, but its calls have no effect.
#[test]
fn a_running_thread_has_no_effect_after_a_crash() {
    let code = || async {
        let work = || {
            emit_text(if fs::exists("/done").unwrap() { "done" } else { "begins" });
            fs::write("/done", "").unwrap();
            fs::File::open("/").unwrap().sync_all().unwrap();
            emit_text("ends");
            thread::sleep(SECOND);
        };
        spawn_blocking(work).await.unwrap();
    };
    let trigger = Trigger::Event { kind: "string".into(), nth: 1, host: None };
    let crash = Fault::Crash { host: "host".into(), restart_after_us: 2_000_000 };
    let run = run_with(host(code), vec![PlannedFault { trigger, fault: crash }]);
    assert_eq!(emitted(&run), expected(&[(0, "begins"), (2, "begins"), (2, "ends")]));
}

fn count_threads(name: &str) -> usize {
    let names = fs::read_dir("/proc/self/task").unwrap();
    let names =
        names.filter_map(|thread| fs::read_to_string(thread.ok()?.path().join("comm")).ok());
    names.filter(|other| other.trim() == name).count()
}

fn crash() -> Vec<PlannedFault> {
    let crash = Fault::Crash { host: "host".into(), restart_after_us: 2_000_000 };
    at(Duration::from_millis(1_500), crash)
}

fn many_runs(few: u32, many: u32) -> u32 {
    if std::env::var_os("HOLDOVER_LONG").is_some() { many } else { few }
}

/// A crash drops the runtime and closes channels, which lets these threads exit.
#[test]
fn threads_exit_after_a_crash_if_they_can() {
    static BEGUN: AtomicU64 = AtomicU64::new(0);
    static ENDED: AtomicU64 = AtomicU64::new(0);
    struct Counted;
    impl Drop for Counted {
        fn drop(&mut self) {
            ENDED.fetch_add(1, Ordering::Relaxed);
        }
    }
    let code = || async {
        let counted = || {
            BEGUN.fetch_add(1, Ordering::Relaxed);
            Counted
        };
        let (sender, parts) = mpsc::channel::<()>();
        let (worker, sleeper) = (counted(), counted());
        thread::spawn(move || {
            let _worker = worker;
            while parts.recv().is_ok() {}
        });
        spawn_blocking(move || {
            let _sleeper = sleeper;
            thread::sleep(1_000 * SECOND);
        });
        tokio::time::sleep(3 * SECOND).await;
        drop(sender);
    };
    let runs = many_runs(50, 10_000);
    for _ in 0..runs {
        assert_eq!(run_with(host(code), crash()).finding, None);
    }
    let (begun, ended) = (BEGUN.load(Ordering::Relaxed), ENDED.load(Ordering::Relaxed));
    assert_eq!((begun, ended), (u64::from(runs) * 4, begun));
}

/// This includes threads that block or loop forever.
#[test]
fn no_thread_outlives_its_process() {
    let code = || async {
        let named = || thread::Builder::new().name("left-behind".into());
        let (sender, parts) = mpsc::channel::<()>();
        std::mem::forget(sender);
        named().spawn(move || parts.recv()).unwrap();
        let clock = || {
            loop {
                thread::sleep(SECOND);
                emit_text("tick");
            }
        };
        named().spawn(clock).unwrap();
        tokio::time::sleep(3 * SECOND).await;
    };
    for _ in 0..many_runs(50, 5_000) {
        let emitted = emitted(&run_with(host(code), crash()));
        let seconds: Vec<_> = emitted.iter().map(|(second, _)| *second).collect();
        assert_eq!(seconds[..3], [1, 4, 5]);
    }
    let began = Instant::now();
    while count_threads("left-behind") > 0 {
        assert!(began.elapsed() < 10 * SECOND, "{} are left", count_threads("left-behind"));
        thread::sleep(Duration::from_millis(1));
    }
}

#[test]
fn threads_outside_a_world_are_real() {
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        let checked = scope.spawn(|| {
            let mut rounds = 0;
            while !is_over.load(Ordering::Relaxed) || rounds < 10 {
                let (sender, parts) = mpsc::channel();
                let began = Instant::now();
                assert!(parts.recv_timeout(Duration::from_millis(1)).is_err());
                let other = thread::spawn(move || {
                    thread::sleep(Duration::from_millis(1));
                    sender.send(7).unwrap();
                });
                assert_eq!(parts.recv(), Ok(7));
                assert!(began.elapsed() >= Duration::from_millis(2));
                other.join().unwrap();
                rounds += 1;
            }
        });
        workshop().sweep().seeds(0..40).run();
        is_over.store(true, Ordering::Relaxed);
        checked.join().unwrap();
    });
}

#[test]
fn a_lock_held_outside_the_world_is_awaited_in_real_time() {
    static STD_MUTEX: Mutex<()> = Mutex::new(());
    /// A pthread mutex records its holder.
    struct CMutex(UnsafeCell<libc::pthread_mutex_t>);
    // SAFETY: a pthread mutex is designed for concurrent use.
    unsafe impl Sync for CMutex {}
    static C_MUTEX: CMutex = CMutex(UnsafeCell::new(libc::PTHREAD_MUTEX_INITIALIZER));

    let (is_held, held) = std::sync::mpsc::channel();
    let outside = thread::spawn(move || {
        let _guard = STD_MUTEX.lock().unwrap();
        // SAFETY: the mutex is initialised and this thread does not hold it.
        unsafe { libc::pthread_mutex_lock(C_MUTEX.0.get()) };
        is_held.send(()).unwrap();
        thread::sleep(Duration::from_millis(100));
        // SAFETY: this thread holds the mutex.
        unsafe { libc::pthread_mutex_unlock(C_MUTEX.0.get()) };
    });
    held.recv().unwrap();
    let run = run_with(
        host(|| async {
            let began = Instant::now();
            spawn_blocking(move || {
                // SAFETY: the mutex is initialised, and this thread unlocks it only after locking it.
                unsafe {
                    libc::pthread_mutex_lock(C_MUTEX.0.get());
                    libc::pthread_mutex_unlock(C_MUTEX.0.get());
                }
                emit_text(format!("{:?}", began.elapsed()));
                drop(STD_MUTEX.lock().unwrap());
                emit_text("both");
            })
            .await
            .unwrap();
        }),
        Vec::new(),
    );
    assert_eq!(run.finding, None);
    let emitted: Vec<_> = emitted(&run).into_iter().map(|(_, text)| text).collect();
    assert_eq!(emitted, ["0ns", "both"]);
    outside.join().unwrap();
}

#[test]
fn logs_of_spawned_threads_are_evidence() {
    let run = run_with(
        host(|| async {
            let log =
                || tracing::info!(target: "holdover", operation_id = "op-7", "outcome-unknown");
            thread::spawn(log).join().unwrap();
            spawn_blocking(log).await.unwrap();
        }),
        Vec::new(),
    );
    let kinds: Vec<_> = run.records.iter().map(|record| record.event.kind()).collect();
    assert_eq!((run.finding, kinds), (None, vec!["outcome-unknown".into(); 2]));
}
