//! One boot of a host: a tokio runtime with a paused clock, run until idle at each instant.

use std::future::Future;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use tokio::runtime::{Builder, LocalOptions, LocalRuntime, RuntimeMetrics};

use super::clock::BootClock;
use super::interposer;
use super::pulse::Pulse;

/// Creates the main task of a host.
pub(super) type Boot = Rc<dyn Fn() -> Pin<Box<dyn Future<Output = ()>>>>;

/// The parts of a running process that the core can use without owning its runtime.
pub(super) struct ProcessView {
    pub(super) clock: BootClock,
    pub(super) idle: Arc<Idle>,
}

/// One boot of a host.
pub(super) struct Process {
    runtime: LocalRuntime,
    metrics: RuntimeMetrics,
    idle: Arc<Idle>,
}

impl Process {
    pub(super) fn start(pulse: Arc<Pulse>, select_seed: [u8; 8]) -> Self {
        let idle = Arc::new(Idle::new(pulse));
        let hook = Arc::clone(&idle);
        let mut builder = Builder::new_current_thread();
        builder
            // Poll the time driver and the root future after every task, so that a fault in one
            // task stops the host before the next task runs.
            .event_interval(1);
        if interposer::is_active() {
            // The runtime reads the host's clock, and reports its idle time when it parks.
            builder.enable_all();
        } else {
            builder.enable_time().start_paused(true).on_thread_park(move || hook.end_run());
            builder.thread_name_fn(refuse_thread);
        }
        #[cfg(tokio_unstable)]
        {
            let count = Arc::clone(&idle);
            builder
                .on_before_task_poll(move |_| count.count_poll())
                .rng_seed(tokio::runtime::RngSeed::from_bytes(&select_seed));
        }
        #[cfg(not(tokio_unstable))]
        let _ = select_seed;
        let runtime = builder
            .build_local(LocalOptions::default())
            .expect("the host's runtime can be created");
        let metrics = runtime.metrics();
        Self { runtime, metrics, idle }
    }

    pub(super) fn view(&self, monotonic_ns: u64) -> ProcessView {
        let _context = self.runtime.enter();
        ProcessView {
            clock: BootClock::new(tokio::time::Instant::now(), monotonic_ns),
            idle: Arc::clone(&self.idle),
        }
    }

    pub(super) fn metrics(&self) -> RuntimeMetrics {
        self.metrics.clone()
    }

    /// Advances the clock, spawns `boot` if given, and runs until idle or for `polls_max` polls.
    /// Returns the number of polls.
    ///
    /// tokio reports polls only with `tokio_unstable`. Without it each run counts as one poll, and
    /// only the watchdog can detect a run that never becomes idle.
    pub(super) fn run(
        &self,
        advance: Duration,
        boot: Option<&Boot>,
        plain_timers: bool,
        polls_max: u64,
    ) -> u64 {
        self.idle.over.store(false, Ordering::Relaxed);
        self.idle.polls.store(0, Ordering::Relaxed);
        self.idle.polls_max.store(polls_max, Ordering::Relaxed);
        let has_clock = !advance.is_zero() && !interposer::is_active();
        if has_clock && !plain_timers {
            self.move_clock(advance);
        }
        self.runtime.block_on(async {
            if let Some(boot) = boot {
                let boot = Rc::clone(boot);
                // Called inside the task, so that a panic in `boot` is a task panic.
                tokio::task::spawn_local(async move { boot().await });
            }
            if has_clock && plain_timers {
                // This yields to the time driver, which wakes the tasks of due timers.
                tokio::time::advance(advance).await;
            }
            UntilIdle(self).await;
        });
        let polls = self.idle.polls.load(Ordering::Relaxed);
        if cfg!(tokio_unstable) { polls } else { polls.max(1) }
    }

    /// Advances the clock of a runtime without tokio timers, and skips the time driver.
    fn move_clock(&self, advance: Duration) {
        let _context = self.runtime.enter();
        // The first poll moves the clock. The rest of the future only waits for timers.
        let moved = pin!(tokio::time::advance(advance));
        let _ = moved.poll(&mut Context::from_waker(Waker::noop()));
    }

    /// Drops all tasks. Threads are signalled to exit, but not joined.
    pub(super) fn end(self) {
        // Break the cycle: the runtime owns the hook, the hook the waker, and the waker the
        // runtime.
        self.idle.root.lock().expect("the lock is never poisoned").take();
        self.runtime.shutdown_background();
    }

    /// Whether no task is runnable. Only `tokio_unstable` exposes this. It avoids parking the
    /// runtime, which costs as much as a small task.
    fn is_known_to_be_idle(&self) -> bool {
        #[cfg(tokio_unstable)]
        return !interposer::is_active()
            && self.metrics.worker_local_queue_depth(0) == 0
            && self.metrics.global_queue_depth() == 0;
        #[cfg(not(tokio_unstable))]
        false
    }
}

/// Refuses to start a thread of the runtime's blocking pool.
///
/// tokio asks for a thread's name just before it spawns the thread, within the task that needs it.
/// No other hook runs at that point.
fn refuse_thread() -> String {
    panic!(
        "a task needs a real thread (`spawn_blocking`, `tokio::fs`, `tokio::net::lookup_host`, \
         standard input or output), which would run outside the simulation: add `.isolated()` to the \
         system, add `use holdover_unchanged as _;`, or do the work in a task and use holdover::fs \
         and holdover::net"
    )
}

/// Detects the end of a run until idle.
///
/// A runtime parks when no task is runnable, and would then advance its clock to the next timer.
/// The park hook prevents that by waking the root future, which ends the run. Due timers have fired
/// by then, because the time driver is polled after the clock advances and after every task.
///
/// A run that never becomes idle ends at its poll limit.
pub(super) struct Idle {
    over: AtomicBool,
    polls: AtomicU64,
    polls_max: AtomicU64,
    root: Mutex<Option<Waker>>,
    pulse: Arc<Pulse>,
}

impl Idle {
    fn new(pulse: Arc<Pulse>) -> Self {
        Self {
            over: AtomicBool::new(false),
            polls: AtomicU64::new(0),
            polls_max: AtomicU64::new(0),
            root: Mutex::new(None),
            pulse,
        }
    }

    #[cfg(tokio_unstable)]
    fn count_poll(&self) {
        self.pulse.beat();
        let polls = self.polls.load(Ordering::Relaxed) + 1;
        self.polls.store(polls, Ordering::Relaxed);
        if polls >= self.polls_max.load(Ordering::Relaxed) {
            self.end_run();
        }
    }

    /// Ends the run before the next task is polled, if there is one.
    pub(super) fn end_run(&self) {
        self.over.store(true, Ordering::Relaxed);
        if let Some(root) = &*self.root.lock().expect("the lock is never poisoned") {
            root.wake_by_ref();
        }
    }
}

struct UntilIdle<'a>(&'a Process);

impl Future for UntilIdle<'_> {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let idle = &*self.0.idle;
        idle.pulse.beat();
        if idle.over.load(Ordering::Relaxed) || self.0.is_known_to_be_idle() {
            return Poll::Ready(());
        }
        if cfg!(tokio_unstable) && !interposer::is_active() {
            // Check again after the next task.
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        let mut root = idle.root.lock().expect("the lock is never poisoned");
        if root.is_none() {
            *root = Some(cx.waker().clone());
        }
        Poll::Pending
    }
}
