//! The engine's state for one host.

use std::collections::{BTreeMap, VecDeque};
use std::future::Future;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use tokio::runtime::{Builder, LocalOptions, LocalRuntime, RuntimeMetrics};

use super::client::Workload;
use super::clock::{BootClock, MachineClock};
use super::disk::Disk;
use super::machine;
use super::polling::ClockPolling;
use super::pulse::Pulse;
use super::threads::Seat;
use super::throttle::Throttle;
use crate::kernel::descriptor::Descriptors;
use crate::kernel::file::{Inode, ROOT};
use crate::kernel::packet::Packet;
use crate::kernel::socket::Sockets;
use crate::kernel::threads::Threads;

/// Makes the main task of a host.
pub(super) type Boot = Rc<dyn Fn() -> Pin<Box<dyn Future<Output = ()>>>>;

/// What the world knows about a host.
#[expect(clippy::struct_excessive_bools, reason = "they have nothing to do with each other")]
pub(super) struct Host {
    pub(super) name: Arc<str>,
    pub(super) sockets: Sockets,
    /// They may have something to send.
    pub(super) is_unsent: bool,
    /// Its code uses tokio's timers directly, so it has to be run again and again.
    pub(super) plain_timers: bool,
    pub(super) disk: Disk,
    /// What its process has opened by system calls.
    pub(super) descriptors: Descriptors,
    /// The folder in which its process is.
    pub(super) folder: Inode,
    pub(super) threads: Threads<Arc<dyn Seat>>,
    /// How many times it was started.
    pub(super) boots: u64,
    /// What tells its process from all that there have been, in any world. Libraries keep lists for all of a real
    /// process, as `SQLite` does of the files that it has open, and not all of them are ever closed.
    pub(super) process_number: u64,
    /// How much its tasks have done.
    pub(super) effort: Effort,
    /// How much memory its events take.
    pub(super) record_bytes: u64,
    /// What it was asked to do, if it is a client.
    pub(super) client: Option<Workload>,
    /// It was never switched on.
    pub(super) is_off: bool,
    /// Its code has opened a file to write to.
    pub(super) keeps_files: bool,
    /// How many crashes are on.
    pub(super) crashes: u32,
    /// How many freezes are on.
    pub(super) frozen: u32,
    /// How many of them never end, not even with the process that they held.
    pub(super) frozen_for_good: u32,
    /// It is in the list of those to be run at this instant.
    pub(super) ready: bool,
    /// It was frozen in the middle of a task, and all that its sockets emit next is the
    /// doing of the rest of that task.
    pub(super) cut_off: bool,
    /// What it wrote while frozen, and to whom.
    pub(super) outbox: VecDeque<(usize, Packet)>,
    /// What arrived for it while it was down, and from whom.
    pub(super) inbox: VecDeque<(usize, Packet)>,
    /// Who waits at a point for the end of a freeze.
    pub(super) thaw_wakers: Vec<Waker>,
    pub(super) timers: Timers,
    pub(super) throttle: Throttle,
    pub(super) clock: MachineClock,
    pub(super) polling: ClockPolling,
    /// Whether its code has connected to a loopback address, perhaps expecting a real server there.
    pub(super) has_dialled_loopback: bool,
    /// Until when its process does nothing, because it said so.
    pub(super) stands_until_ns: u64,
    /// The randomness that the machine gives to a boot, and to which.
    pub(super) random: Option<(u64, ChaCha8Rng)>,
    pub(super) process: Option<ProcessView>,
}

/// A summary of a host, returned by [`World::hosts`](super::World::hosts).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct HostFacts {
    /// Its name.
    pub name: String,
    /// Whether it is a [client](super::World::client).
    pub is_client: bool,
    /// Whether it was never switched on.
    pub is_off: bool,
    /// Whether its code has opened a file to write to.
    pub keeps_files: bool,
}

/// What the world needs of a running process without owning it.
pub(super) struct ProcessView {
    pub(super) clock: BootClock,
    pub(super) idle: Arc<Idle>,
}

impl Host {
    pub(super) fn new(name: &str, index: usize, sockets: Sockets, plain_timers: bool) -> Self {
        Self {
            name: name.into(),
            sockets,
            is_unsent: false,
            plain_timers,
            disk: Disk::new(),
            descriptors: Descriptors::of(index),
            folder: ROOT,
            threads: Threads::default(),
            boots: 0,
            process_number: 0,
            effort: Effort::default(),
            record_bytes: 0,
            client: None,
            is_off: false,
            keeps_files: false,
            crashes: 0,
            frozen: 0,
            frozen_for_good: 0,
            ready: false,
            cut_off: false,
            outbox: VecDeque::new(),
            inbox: VecDeque::new(),
            thaw_wakers: Vec::new(),
            timers: Timers::default(),
            throttle: Throttle::default(),
            clock: MachineClock::default(),
            polling: ClockPolling::default(),
            has_dialled_loopback: false,
            stands_until_ns: 0,
            random: None,
            process: None,
        }
    }

    pub(super) fn facts(&self) -> HostFacts {
        HostFacts {
            name: self.name.to_string(),
            is_client: self.client.is_some(),
            is_off: self.is_off,
            keeps_files: self.keeps_files,
        }
    }

    /// It is started once more.
    pub(super) fn boots(&mut self) {
        static PROCESSES: AtomicU64 = AtomicU64::new(0);
        self.boots += 1;
        self.process_number = PROCESSES.fetch_add(1, Ordering::Relaxed);
    }

    /// Whether there is no process and no kernel.
    pub(super) fn is_down(&self) -> bool {
        self.crashes > 0
    }

    /// Whether its code may run.
    pub(super) fn runs(&self) -> bool {
        !self.is_down() && self.frozen == 0
    }
}

/// Identifies a registered deadline: when by the monotonic clock of its host, and a number
/// that makes it unique.
pub(crate) type TimerId = (u64, u64);

/// The deadlines that a host's code has registered, by its monotonic clock.
#[derive(Default)]
pub(super) struct Timers {
    waiting: BTreeMap<TimerId, Waker>,
    next: u64,
    /// The earliest time of the world at which it will look here anyway.
    pub(super) scheduled_ns: Option<u64>,
    /// Until when its runtime has said that it has nothing to do, by the monotonic clock.
    pub(super) rests_until_ns: Option<u64>,
}

impl Timers {
    pub(super) fn insert(&mut self, monotonic_ns: u64, waker: Waker) -> TimerId {
        let id = (monotonic_ns, self.next);
        self.next += 1;
        self.waiting.insert(id, waker);
        id
    }

    pub(super) fn rewake(&mut self, id: TimerId, waker: &Waker) {
        if let Some(known) = self.waiting.get_mut(&id) {
            known.clone_from(waker);
        }
    }

    pub(super) fn remove(&mut self, id: TimerId) {
        self.waiting.remove(&id);
    }

    pub(super) fn earliest_ns(&self) -> Option<u64> {
        let registered = self.waiting.first_key_value().map(|((monotonic_ns, _), _)| *monotonic_ns);
        registered.into_iter().chain(self.rests_until_ns).min()
    }

    /// Whether the runtime has something to do by now, as far as it has said so.
    pub(super) fn has_rested(&mut self, monotonic_ns: u64) -> bool {
        self.rests_until_ns.take_if(|until_ns| *until_ns <= monotonic_ns).is_some()
    }

    /// Wakes everybody whose deadline has come, the earliest first.
    pub(super) fn fire(&mut self, monotonic_ns: u64) {
        while let Some(entry) = self.waiting.first_entry() {
            if entry.key().0 > monotonic_ns {
                break;
            }
            entry.remove().wake();
        }
    }

    /// Forgets all of them: nobody is left who could wait.
    pub(super) fn clear(&mut self) {
        self.waiting.clear();
        self.rests_until_ns = None;
        self.scheduled_ns = None;
    }
}

/// How much the tasks of a host have done, in times that one of them was run.
#[derive(Clone, Copy, Default)]
pub(super) struct Effort {
    pub(super) polls: u64,
    /// At which instant it ran last ...
    instant_ns: u64,
    /// ... and how much of it was done at that instant.
    polls_at_instant: u64,
}

impl Effort {
    pub(super) fn add(&mut self, now_ns: u64, polls: u64) {
        if self.instant_ns != now_ns {
            self.instant_ns = now_ns;
            self.polls_at_instant = 0;
        }
        self.polls += polls;
        self.polls_at_instant += polls;
    }

    pub(super) fn at(&self, now_ns: u64) -> u64 {
        if self.instant_ns == now_ns { self.polls_at_instant } else { 0 }
    }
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
            // Look at the time driver and at the root after every task, so that a fault that
            // strikes in one task stops the host before the next task runs.
            .event_interval(1);
        if machine::is_asked() {
            // Its clock is the host's, and it says itself when it has nothing to do, and how long.
            builder.enable_all();
        } else {
            builder.enable_time().start_paused(true).on_thread_park(move || hook.end_run());
            builder.thread_name_fn(refuse_thread);
        }
        #[cfg(tokio_unstable)]
        {
            let count = Arc::clone(&idle);
            builder
                .on_before_task_poll(move |_| count.task_is_polled())
                .rng_seed(tokio::runtime::RngSeed::from_bytes(&select_seed));
        }
        #[cfg(not(tokio_unstable))]
        let _ = select_seed;
        let runtime = builder
            .build_local(LocalOptions::default())
            .expect("a runtime without I/O needs nothing that could be missing");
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

    /// What can be asked about its runtime.
    pub(super) fn metrics(&self) -> RuntimeMetrics {
        self.metrics.clone()
    }

    /// Moves the clock by `advance`, starts `boot` if there is one, and runs until idle, but
    /// no more than `polls_max` tasks. Gives how many it ran.
    ///
    /// Tokio tells of its tasks in its unstable interface only. Without it every run counts as
    /// one task, and one that never becomes idle is for a watchdog to find.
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
        let has_clock = !advance.is_zero() && !machine::is_asked();
        if has_clock && !plain_timers {
            self.move_clock(advance);
        }
        self.runtime.block_on(async {
            if let Some(boot) = boot {
                let boot = Rc::clone(boot);
                // Called inside of the task, so that a panic in it is one of the task.
                tokio::task::spawn_local(async move { boot().await });
            }
            if has_clock && plain_timers {
                // This yields to the time driver, which wakes the tasks of due timers.
                tokio::time::advance(advance).await;
            }
            UntilOver(self).await;
        });
        let polls = self.idle.polls.load(Ordering::Relaxed);
        if cfg!(tokio_unstable) { polls } else { polls.max(1) }
    }

    /// Moves the clock of a runtime that has no timers of its own, so that nobody has to look for them.
    fn move_clock(&self, advance: Duration) {
        let _context = self.runtime.enter();
        // Once asked it has done so, and only waits for the timers.
        let moved = pin!(tokio::time::advance(advance));
        let _ = moved.poll(&mut Context::from_waker(Waker::noop()));
    }

    /// Drops all tasks. Threads are told to end, but not waited for.
    pub(super) fn end(self) {
        // The runtime holds the hook, the hook the waker, and the waker the runtime.
        self.idle.root.lock().expect("nobody panics while holding it").take();
        self.runtime.shutdown_background();
    }

    /// Whether no task can run, as far as tokio tells, which it does in its unstable interface only. It spares the
    /// runtime to park, which costs as much as a small task.
    fn is_known_to_be_idle(&self) -> bool {
        #[cfg(tokio_unstable)]
        return !machine::is_asked()
            && self.metrics.worker_local_queue_depth(0) == 0
            && self.metrics.global_queue_depth() == 0;
        #[cfg(not(tokio_unstable))]
        false
    }
}

/// Refuses to start a thread of the runtime's blocking pool.
///
/// Tokio asks for the name of a thread where it is about to be started: in the very task
/// that wanted it. That makes this the one place where such a thread can be seen coming.
fn refuse_thread() -> String {
    panic!(
        "a task wants a real thread (`spawn_blocking`, `tokio::fs`, `tokio::net::lookup_host`, \
         standard input or output), which would run in real time, outside of the world: do \
         the work in a task, and use holdover::fs and holdover::net"
    )
}

/// How the end of a run until idle is found.
///
/// A runtime parks when no task can run. It would then move its own clock to the next
/// timer; the hook keeps it from doing so by waking the root, which ends the run. Timers that
/// are due have been seen to by then: the time driver is polled when the clock was moved,
/// and after every task.
///
/// A run that would never be idle is ended when it has taken as many tasks as it may.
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
    fn task_is_polled(&self) {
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
        if let Some(root) = &*self.root.lock().expect("nobody panics while holding it") {
            root.wake_by_ref();
        }
    }
}

struct UntilOver<'a>(&'a Process);

impl Future for UntilOver<'_> {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let idle = &*self.0.idle;
        idle.pulse.beat();
        if idle.over.load(Ordering::Relaxed) || self.0.is_known_to_be_idle() {
            return Poll::Ready(());
        }
        if cfg!(tokio_unstable) && !machine::is_asked() {
            // It looks again after each task.
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        let mut root = idle.root.lock().expect("nobody panics while holding it");
        if root.is_none() {
            *root = Some(cx.waker().clone());
        }
        Poll::Pending
    }
}
