//! The engine's state for one host.

use std::any::Any;
use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Waker;
use std::time::Duration;

use rand_chacha::ChaCha8Rng;

use super::clock::MachineClock;
use super::disk::Disk;
use super::polling::ClockPolling;
use super::process::ProcessView;
use super::restart::{FailedExit, RestartPolicy};
use super::seat::Seat;
use crate::evidence::{Evidence, Unsaid};
use crate::fault::ExecutionUnit;
use crate::kernel::descriptor::Descriptors;
use crate::kernel::file::{Inode, ROOT};
use crate::kernel::packet::Packet;
use crate::kernel::socket::Sockets;
use crate::kernel::threads::{Name, Threads};

/// The engine's state for a host.
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub(super) struct Host {
    pub(super) name: Arc<str>,
    pub(super) sockets: Sockets,
    /// Whether the host is queued in `Egress::unsent`.
    pub(super) is_unsent: bool,
    /// Whether its code uses tokio's timers directly, and so must run on every tick.
    pub(super) plain_timers: bool,
    pub(super) disk: Disk,
    /// The descriptors that its process has opened.
    pub(super) descriptors: Descriptors,
    /// The working directory.
    pub(super) working_directory: Inode,
    pub(super) threads: Threads<Arc<dyn Seat>>,
    /// The number of times that it has started.
    pub(super) boots: u64,
    /// Identifies its process across all worlds. Libraries keep tables per real process, such as
    /// the open files of `SQLite`, and a crash leaves stale entries in them.
    pub(super) process_number: u64,
    pub(super) poll_counts: PollCounts,
    /// The memory used by its events.
    pub(super) record_bytes: u64,
    /// The progress of its workload, if it is a client.
    pub(super) client: Option<Workload>,
    /// Whether it has never been switched on.
    pub(super) is_off: bool,
    /// Whether its code has opened a file for writing.
    pub(super) keeps_files: bool,
    /// The number of active crashes.
    pub(super) crashes: u32,
    /// Whether its code runs in other processes.
    pub(super) is_guest: bool,
    pub(super) lifecycle: Lifecycle,
    pub(super) interrupted_sync: Option<InterruptedSync>,
    /// While the machine is suspended, the number of hosts that existed when its links were cut.
    pub(super) suspended_from: Option<usize>,
    /// The freezes of single threads or processes, oldest first.
    pub(super) partial_freezes: Vec<PartialFreeze>,
    /// The number of active freezes.
    pub(super) frozen: u32,
    /// The number of permanent freezes, which outlast the process.
    pub(super) permanent_freezes: u32,
    /// Whether the host is in the scheduler's run queue.
    pub(super) ready: bool,
    /// Whether it was frozen in the middle of a poll. Its sockets' next output then comes from the
    /// rest of that poll.
    pub(super) cut_off: bool,
    /// The packets that it wrote while frozen, with their receivers.
    pub(super) outbox: VecDeque<(usize, Packet)>,
    /// The packets that arrived while it was down, with their senders.
    pub(super) inbox: VecDeque<(usize, Packet)>,
    /// The tasks that wait at a failpoint for the end of a freeze.
    pub(super) thaw_wakers: Vec<Waker>,
    pub(super) timers: Timers,
    pub(super) throttle: Throttle,
    pub(super) clock: MachineClock,
    pub(super) polling: ClockPolling,
    /// Whether its code has connected to a loopback address, perhaps expecting a real server there.
    pub(super) has_dialled_loopback: bool,
    /// The world time until which its process is in a blocking sleep.
    pub(super) blocked_until_ns: u64,
    /// The end of the last call that `disk.latency` or a blocking freeze has delayed.
    pub(super) slow_call_ends_ns: u64,
    /// The operating system's random streams for this boot, by label.
    pub(super) random: BTreeMap<&'static str, Box<ChaCha8Rng>>,
    /// See [`process_state`](super::machine::process_state).
    pub(super) process_states: Vec<Arc<dyn Any + Send + Sync>>,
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
    /// Whether its code has opened a file for writing.
    pub keeps_files: bool,
    /// The most threads that its code has had at once, apart from the one that began it.
    pub most_spawned_threads: usize,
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
            working_directory: ROOT,
            threads: Threads::default(),
            boots: 0,
            process_number: 0,
            poll_counts: PollCounts::default(),
            record_bytes: 0,
            client: None,
            is_off: false,
            keeps_files: false,
            crashes: 0,
            is_guest: false,
            lifecycle: Lifecycle::default(),
            interrupted_sync: None,
            suspended_from: None,
            partial_freezes: Vec::new(),
            frozen: 0,
            permanent_freezes: 0,
            ready: false,
            cut_off: false,
            outbox: VecDeque::new(),
            inbox: VecDeque::new(),
            thaw_wakers: Vec::new(),
            timers: Timers::default(),
            throttle: Throttle::default(),
            clock: MachineClock::of(index),
            polling: ClockPolling::default(),
            has_dialled_loopback: false,
            blocked_until_ns: 0,
            slow_call_ends_ns: 0,
            random: BTreeMap::new(),
            process_states: Vec::new(),
            process: None,
        }
    }

    pub(super) fn note_spawned_threads(&mut self, count: usize) {
        self.lifecycle.most_spawned_threads = self.lifecycle.most_spawned_threads.max(count);
    }

    pub(super) fn facts(&self) -> HostFacts {
        HostFacts {
            name: self.name.to_string(),
            is_client: self.client.is_some(),
            is_off: self.is_off,
            keeps_files: self.keeps_files,
            most_spawned_threads: self.lifecycle.most_spawned_threads,
        }
    }

    /// Records the start of a process.
    pub(super) fn record_boot(&mut self, now_ns: u64) {
        static PROCESSES: AtomicU64 = AtomicU64::new(0);
        self.boots += 1;
        self.lifecycle.started_ns = now_ns;
        self.lifecycle.main_error = None;
        if std::mem::take(&mut self.lifecycle.has_rebooted) {
            self.clock.reboot(now_ns);
        }
        self.random.clear();
        self.process_states.clear();
        self.process_number = PROCESSES.fetch_add(1, Ordering::Relaxed);
    }

    /// Whether the process is dead, after a power loss, a kill or an exit.
    pub(super) fn is_down(&self) -> bool {
        !self.has_power() || self.lifecycle.has_ended
    }

    /// Whether the kernel is up, with or without a process.
    pub(super) fn has_power(&self) -> bool {
        self.crashes == 0
    }

    /// Whether its code may run.
    pub(super) fn can_run(&self) -> bool {
        !self.is_down() && self.frozen == 0 && self.lifecycle.exit_at_thaw.is_none()
    }
}

/// The state of a host's process, as its supervisor sees it.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub(super) struct Lifecycle {
    /// The hosts that must be ready before its first start.
    pub(super) awaits: Vec<String>,
    pub(super) was_ready: bool,
    pub(super) has_guest_process: bool,
    pub(super) is_program: bool,
    /// Whether an isolated host lacks something that the test's process has, if that is known.
    pub(super) needs_test_process: Option<bool>,
    pub(super) has_woken_orphan: bool,
    pub(super) most_spawned_threads: usize,
    /// The host runs only holdover's own code.
    pub(super) is_built_in: bool,
    /// The host is a client whose failure after a fault does not end the run.
    pub(super) may_fail: bool,
    /// Whether the host is a client that does the application's work, if its user has said so.
    pub(super) is_in_process: Option<bool>,
    pub(super) has_failed: bool,
    /// The reason that such a host gives for not having finished.
    pub(super) status: Option<String>,
    /// Whether a start runs the program's next version.
    pub(super) is_upgraded: bool,
    /// `None` if the user has set none. The process then outlives its main task.
    pub(super) policy: Option<RestartPolicy>,
    /// The main task has returned an error without a policy.
    pub(super) has_failed_unsupervised: bool,
    /// The process was killed or has exited, and the machine is up.
    pub(super) has_ended: bool,
    /// The process has ended, but is not dropped yet and its sockets are still open.
    pub(super) is_unreaped: bool,
    /// The machine has lost power since a process last started.
    pub(super) has_rebooted: bool,
    pub(super) started_ns: u64,
    pub(super) stopped_ns: u64,
    /// The aligned time for which a program's start waits.
    pub(super) start_ns: Option<u64>,
    /// The time at which the policy restarts the process.
    pub(super) restart_ns: Option<u64>,
    /// The delay of the policy's previous restart.
    pub(super) restart_delay: Duration,
    /// A server's consecutive failed exits.
    pub(super) failed_exits: Vec<FailedExit>,
    /// The error of the main task, until the exit that it causes.
    pub(super) main_error: Option<String>,
    /// The status of an exit in the rest of a poll that a freeze interrupted.
    pub(super) exit_at_thaw: Option<i32>,
    pub(super) sigterm: Sigterm,
}

/// The sync at which a process died, and the events that it emitted next.
pub(super) struct InterruptedSync {
    pub(super) inode: Inode,
    pub(super) content: Vec<u8>,
    pub(super) events: Vec<(Evidence, Option<Arc<Unsaid>>)>,
    pub(super) is_collecting: bool,
}

/// A process's handling of `SIGTERM`.
#[derive(Default)]
pub(super) struct Sigterm {
    pub(super) is_handled: bool,
    /// The signal was sent and has not been taken.
    pub(super) is_pending: bool,
    pub(super) waiting: Vec<Waker>,
    pub(super) grace: Option<GracePeriod>,
}

/// The time between `SIGTERM` and the end of the process.
#[derive(Clone, Copy)]
pub(super) struct GracePeriod {
    /// `None` if it lasts until the world heals.
    pub(super) ends_ns: Option<u64>,
    pub(super) restart_after_us: u64,
}

/// An active [`Fault::FreezeOne`](crate::fault::Fault::FreezeOne).
pub(super) struct PartialFreeze {
    /// The id of the active fault.
    pub(super) id: u64,
    pub(super) unit: ExecutionUnit,
    pub(super) nth: Option<u32>,
    /// The in-process threads that it holds.
    pub(super) threads: Vec<Name>,
    pub(super) holds: HeldTraffic,
    /// The held packets, with their receivers.
    pub(super) outbox: Vec<(usize, Packet)>,
}

/// The packets that a [`PartialFreeze`] holds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum HeldTraffic {
    None,
    /// The packet that triggered it, which is about to be dispatched.
    NextPacket,
    /// The rest of that packet's connection, by source and target.
    Connection(SocketAddr, SocketAddr),
}

/// Identifies a timer: its deadline on the host's monotonic clock, and a unique number.
pub(crate) type TimerId = (u64, u64);

/// A host's registered deadlines, in its monotonic time.
#[derive(Default)]
pub(super) struct Timers {
    waiting: BTreeMap<TimerId, Waker>,
    next: u64,
    /// The world time of the earliest scheduled check of these timers.
    pub(super) scheduled_ns: Option<u64>,
    /// The monotonic time until which the runtime has parked.
    pub(super) parked_until_ns: Option<u64>,
}

impl Timers {
    pub(super) fn insert(&mut self, monotonic_ns: u64, waker: Waker) -> TimerId {
        let id = (monotonic_ns, self.next);
        self.next += 1;
        self.waiting.insert(id, waker);
        id
    }

    pub(super) fn replace_waker(&mut self, id: TimerId, waker: &Waker) {
        if let Some(known) = self.waiting.get_mut(&id) {
            known.clone_from(waker);
        }
    }

    pub(super) fn remove(&mut self, id: TimerId) {
        self.waiting.remove(&id);
    }

    pub(super) fn earliest_ns(&self) -> Option<u64> {
        let registered = self.waiting.first_key_value().map(|((monotonic_ns, _), _)| *monotonic_ns);
        registered.into_iter().chain(self.parked_until_ns).min()
    }

    /// Returns whether the runtime's park timeout has expired, and clears it if so.
    pub(super) fn take_park_timeout(&mut self, monotonic_ns: u64) -> bool {
        self.parked_until_ns.take_if(|until_ns| *until_ns <= monotonic_ns).is_some()
    }

    /// Wakes the timers that are due, earliest first.
    pub(super) fn fire(&mut self, monotonic_ns: u64) {
        while let Some(entry) = self.waiting.first_entry() {
            if entry.key().0 > monotonic_ns {
                break;
            }
            entry.remove().wake();
        }
    }

    /// Drops all timers of a process that has ended.
    pub(super) fn clear(&mut self) {
        self.waiting.clear();
        self.parked_until_ns = None;
        self.scheduled_ns = None;
    }
}

/// A host's task poll counts.
#[derive(Clone, Copy, Default)]
pub(super) struct PollCounts {
    pub(super) polls: u64,
    /// The last instant at which the host ran.
    instant_ns: u64,
    /// The number of polls at that instant.
    polls_at_instant: u64,
}

impl PollCounts {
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

/// The CPU throttling of a host.
#[derive(Default)]
pub(super) struct Throttle {
    /// The maximum wait of each active fault.
    pub(super) by_us: Vec<u64>,
    /// The time of the pending turn.
    pub(super) turn_ns: Option<u64>,
    /// Samples the waits. Created on first use.
    pub(super) random: Option<ChaCha8Rng>,
}

impl Throttle {
    /// Cancels the pending turn of a process that has ended.
    pub(super) fn cancel_turn(&mut self) {
        self.turn_ns = None;
    }
}

/// The progress of a client.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Workload {
    Busy,
    Done,
}
