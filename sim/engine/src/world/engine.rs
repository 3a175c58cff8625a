//! A world's shared state, and the scheduling of its hosts. Sibling modules add the other methods.
//!
//! Everything here is reachable from code on the hosts while it runs (through
//! [`context`](super::context)), so nothing here owns a runtime: a runtime cannot be dropped
//! or entered from inside another one. [`World`](super::World) does that.

use std::collections::VecDeque;
use std::ops::ControlFlow;
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_core::Rng as _;
use tokio::runtime::RuntimeMetrics;
use tracing::Dispatch;

use super::active::{Active, Waiting};
use super::deferred::{Deferred, Panic};
use super::host::Host;
use super::network::Network;
use super::queue::{Batch, Queue};
use super::record::{FiredFault, Record, RunDigest};
use super::sight::{Watcher, Watches};
use super::tap::Taps;
use super::watch::Plans;
use super::{RunEnd, WorldConfig, interposer};
use crate::evidence::{Decoders, Secrets};
use crate::kernel::packet::Packet;
use crate::kernel::socket::SocketId;
use crate::random::Seed;

/// The real paths that all hosts can read by default. Every system has them, and reading them is
/// deterministic.
const SHARED_PATHS: [&str; 14] = [
    "/bin",
    "/dev",
    "/etc/ca-certificates",
    "/etc/localtime",
    "/etc/pki",
    "/etc/ssl",
    "/etc/timezone",
    "/lib",
    "/lib64",
    "/nix/store",
    "/proc",
    "/sbin",
    "/sys",
    "/usr",
];

/// An entry of the event queue.
pub(super) enum ScheduledEvent {
    /// A packet arrives.
    Arrival {
        from: usize,
        to: usize,
        packet: Packet,
    },
    /// One of a host's deadlines may be due.
    Timers {
        host: usize,
    },
    /// A connection's keepalive or retransmission timer may be due.
    SocketTimer {
        host: usize,
        socket: SocketId,
    },
    /// Runs the hosts that use plain tokio timers.
    Tick,
    /// A throttled host gets its turn.
    Turn {
        host: usize,
    },
    /// A process may be due to be killed, to exit or to restart.
    Supervise {
        host: usize,
    },
    /// A program's aligned start may be due.
    Start {
        host: usize,
    },
    /// A fault planned for this time.
    Planned {
        plan_index: usize,
    },
    FaultEnds {
        id: u64,
    },
    Heal,
}

/// A callback for every record.
pub(super) type Observer = Box<dyn FnMut(&Record) -> ControlFlow<()>>;

/// The state that a world shares with the code on its hosts.
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub(crate) struct Core {
    pub(super) seed: Seed,
    pub(super) now_ns: u64,
    pub(super) queue: Queue<ScheduledEvent>,
    pub(super) hosts: Vec<Host>,
    /// The metrics of each running host's runtime, which show whether it was woken. They are stored
    /// contiguously because all are checked after each instant.
    pub(super) runtimes: Vec<Option<RuntimeMetrics>>,
    pub(super) network: Network,
    /// The real paths that every host can read.
    pub(super) shared_paths: Vec<Vec<u8>>,
    pub(super) has_started: bool,
    /// The hosts to run at this instant, in order.
    pub(super) ready: VecDeque<usize>,
    /// The host whose code is running.
    pub(super) running: Option<usize>,
    /// The hosts whose sockets may have packets to send, oldest first.
    pub(super) unsent: VecDeque<usize>,
    /// Whether code has run that may have woken other hosts through shared memory.
    pub(super) has_run: bool,
    pub(super) plans: Plans,
    /// The earliest time for the next manually injected fault.
    pub(super) next_manual_us: u64,
    /// The backup interval of disks that the plan restores.
    pub(super) backup_every_ns: u64,
    /// The disk block size.
    pub(super) block_bytes: u64,
    /// Plans with a lower index were ended by a heal.
    pub(super) healed_plans: usize,
    /// The time of the latest heal.
    pub(super) healed_ns: Option<u64>,
    /// The latest retry that an exponential backoff may make after a fault that has ended.
    pub(super) retried_by_ns: u64,
    pub(super) active: Vec<Active>,
    pub(super) next_active: u64,
    pub(super) waiting: Waiting,
    pub(super) fired: Vec<FiredFault>,
    /// Crashed hosts whose process still has to be dropped.
    pub(super) crashed: Vec<usize>,
    /// The hosts that were frozen in the middle of a poll, until the packets from that poll are
    /// collected.
    pub(super) cut_off: Vec<usize>,
    pub(super) decoders: Decoders,
    pub(super) records: Vec<Record>,
    pub(super) observers: Vec<Observer>,
    pub(super) watchers: Vec<Watcher>,
    /// The kinds of sights that any watcher wants.
    pub(super) watched: Watches,
    pub(super) taps: Taps,
    pub(super) secrets: Secrets,
    pub(super) start_unix_ns: u64,
    pub(super) guest_settings: super::guest::Settings,
    /// Whether an observer or the last client has stopped the run.
    pub(super) stopped: bool,
    /// The first violation that host code reported.
    pub(super) broken: Option<RunEnd>,
    /// The first panic on one of a host's extra threads.
    pub(super) panic: Option<Panic>,
    /// The `tracing` subscriber for those threads.
    pub(super) listener: Option<Dispatch>,
    /// The wake-ups from those threads that have yet to be applied.
    pub(super) deferred: Vec<Deferred>,
    /// The moment at which the run ends early, for a visit.
    pub(super) halt: super::guest::At,
    pub(super) visit: Option<super::guest::Visit>,
    /// Whether the run ends with its last client.
    pub(super) ends_with_clients: bool,
    pub(super) digest: RunDigest,
    pub(super) tick_ns: u64,
    /// Whether a tick is scheduled.
    ticks: bool,
    pub(super) steps: u64,
    pub(super) packets: u64,
    /// Whether any host has evaluated an assertion.
    pub(super) has_assertion: bool,
    /// The step count at which memory is next measured.
    pub(super) memory_counted_at: u64,
    /// A reusable buffer.
    pub(super) egress: Vec<Packet>,
}

impl Core {
    pub(super) fn new(seed: Seed, config: &WorldConfig) -> Self {
        let in_ns = |us: u64| us.max(1).saturating_mul(1_000);
        Self {
            seed,
            now_ns: 0,
            queue: Queue::new(),
            hosts: Vec::new(),
            runtimes: Vec::new(),
            network: Network::new(seed, config.link, config.order),
            shared_paths: SHARED_PATHS.map(|path| path.as_bytes().to_vec()).into(),
            has_started: false,
            ready: VecDeque::new(),
            running: None,
            unsent: VecDeque::new(),
            has_run: false,
            plans: Plans::default(),
            next_manual_us: 0,
            backup_every_ns: in_ns(config.backup_every_us),
            block_bytes: config.block_bytes,
            healed_plans: 0,
            healed_ns: None,
            retried_by_ns: 0,
            active: Vec::new(),
            next_active: 0,
            waiting: Waiting::default(),
            fired: Vec::new(),
            crashed: Vec::new(),
            cut_off: Vec::new(),
            decoders: Decoders::default(),
            records: Vec::with_capacity(128), // Enough for most runs. Records are costly to move.
            observers: Vec::new(),
            watchers: Vec::new(),
            watched: Watches::NOTHING,
            taps: Taps::default(),
            secrets: Secrets::default(),
            start_unix_ns: super::clock::START_UNIX_NS,
            guest_settings: super::guest::Settings::default(),
            stopped: false,
            broken: None,
            panic: None,
            listener: None,
            deferred: Vec::new(),
            halt: super::guest::At::End,
            visit: None,
            ends_with_clients: false,
            digest: RunDigest::new(),
            tick_ns: in_ns(config.timer_resolution_us),
            ticks: false,
            steps: 0,
            packets: 0,
            has_assertion: false,
            memory_counted_at: 0,
            egress: Vec::new(),
        }
    }

    /// Boots the hosts, on the first call.
    pub(super) fn start(&mut self) {
        if !std::mem::replace(&mut self.has_started, true) {
            if interposer::is_active() {
                self.publish_names();
            }
            for host in 0..self.hosts.len() {
                self.mark_ready(host);
            }
            self.tick_if_needed();
        }
    }

    /// Starts the periodic tick if any host uses plain tokio timers.
    pub(super) fn tick_if_needed(&mut self) {
        let is_needed = !interposer::is_active()
            && self.hosts.iter().any(|host| host.plain_timers && !host.is_off);
        if is_needed && self.has_started && !self.ticks {
            self.ticks = true;
            self.queue.push(self.now_ns + self.tick_ns, ScheduledEvent::Tick);
        }
    }

    /// The index of a host that is known to exist.
    pub(super) fn host_of(&self, name: &str) -> usize {
        self.hosts
            .iter()
            .position(|host| *host.name == *name)
            .expect("the host name has been checked")
    }

    /// Handles the next event of a batch. Returns `false` if there is none.
    pub(super) fn handle_next_event(&mut self, batch: Batch) -> bool {
        let Some(event) = self.queue.pop(batch) else { return false };
        self.steps += 1;
        match event {
            ScheduledEvent::Arrival { from, to, packet } => self.arrive(from, to, packet),
            ScheduledEvent::Timers { host } => {
                // Otherwise an earlier deadline has superseded this entry.
                if self.hosts[host].timers.scheduled_ns == Some(batch.at_ns) {
                    self.hosts[host].timers.scheduled_ns = None;
                    self.timers_due(host);
                }
            }
            ScheduledEvent::SocketTimer { host, socket } => self.socket_timer(host, socket),
            ScheduledEvent::Tick => {
                for host in 0..self.hosts.len() {
                    if self.hosts[host].plain_timers {
                        self.mark_ready(host);
                    }
                }
                self.queue.push(self.now_ns + self.tick_ns, ScheduledEvent::Tick);
            }
            ScheduledEvent::Supervise { host } => self.supervise(host),
            ScheduledEvent::Start { host } => self.start_aligned(host),
            ScheduledEvent::Turn { host } => self.take_turn(host),
            ScheduledEvent::Planned { plan_index } => {
                if plan_index >= self.healed_plans {
                    self.inject(plan_index);
                }
            }
            ScheduledEvent::FaultEnds { id } => self.end_fault(id),
            ScheduledEvent::Heal => self.heal(),
        }
        true
    }

    /// Queues a host to run at this instant, unless it is stopped or throttled.
    pub(super) fn mark_ready(&mut self, host: usize) {
        if self.hosts[host].can_run() && !self.waits_for_turn(host) {
            self.mark_ready_unthrottled(host);
        }
    }

    /// Like [`mark_ready`](Self::mark_ready), but ignores throttling.
    pub(super) fn mark_ready_unthrottled(&mut self, host: usize) {
        let state = &mut self.hosts[host];
        if !state.ready && state.can_run() {
            state.ready = true;
            self.ready.push_back(host);
        }
    }

    /// Takes the next host to run at this instant.
    pub(super) fn next_ready(&mut self) -> Option<usize> {
        while let Some(host) = self.ready.pop_front() {
            self.hosts[host].ready = false;
            if self.hosts[host].can_run() {
                return Some(host);
            }
        }
        None
    }

    /// Queues the hosts that were woken without a scheduled event: by their own packets, or through
    /// a channel from another host.
    pub(super) fn mark_woken(&mut self) {
        let can_have_threads = interposer::is_active();
        // Usually no host was woken, and this check is the only cost per host.
        let depths = self.runtimes.iter().flatten().map(RuntimeMetrics::global_queue_depth);
        if !can_have_threads && depths.sum::<usize>() == 0 {
            return;
        }
        for host in 0..self.hosts.len() {
            if self.was_woken(host) || can_have_threads && self.is_runnable(host) {
                self.mark_ready(host);
            }
        }
    }

    /// Whether a task of a host was woken from outside since the host last ran.
    ///
    /// A wake-up from outside a runtime goes through its global queue, so the depth shows whether
    /// running the host could have any effect. Most bare acknowledgements wake no task, which saves
    /// a run.
    pub(super) fn was_woken(&self, host: usize) -> bool {
        self.runtimes[host].as_ref().is_some_and(|runtime| runtime.global_queue_depth() > 0)
    }

    /// Ends the current run of a host before its next task is polled.
    pub(super) fn interrupt(&mut self, host: usize) {
        if self.running == Some(host)
            && let Some(process) = &self.hosts[host].process
        {
            process.idle.end_run();
        }
    }

    /// Continues the random stream with this label, which starts anew at each boot.
    pub(super) fn fill_random(&mut self, host: usize, label: &'static str, bytes: &mut [u8]) {
        let known = self.hosts[host].random.remove(label);
        let mut random = known.unwrap_or_else(|| Box::new(self.stream_of(host, label)));
        random.fill_bytes(bytes);
        self.hosts[host].random.insert(label, random);
    }

    pub(super) fn stream_of(&self, host: usize, label: &str) -> ChaCha8Rng {
        let Host { name, boots, .. } = &self.hosts[host];
        self.seed.stream(&format!("host {name}, boot {boots}: {label}"))
    }

    /// Gives the turn to a host's runtime, and returns how far its clock has to advance.
    pub(super) fn enter_runtime(&mut self, host: usize) -> Duration {
        let state = &mut self.hosts[host];
        state.threads.start_main_turn();
        let process = state.process.as_mut().expect("only started processes are run");
        process.clock.advance_to(state.clock.monotonic_ns(self.now_ns))
    }
}
