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
use super::deferred::{Later, Panic};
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

/// What every system has, and what is the same for all who read it there.
const SHARED: [&str; 14] = [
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

/// Something that will happen at a time.
pub(super) enum Happening {
    /// A packet arrives.
    Arrival {
        from: usize,
        to: usize,
        packet: Packet,
    },
    /// A registered deadline of a host may have come.
    Timers {
        host: usize,
    },
    /// A connection's keepalive or retransmission timer may be due.
    SocketTimer {
        host: usize,
        socket: SocketId,
    },
    /// Hosts with timers that the world cannot see are run.
    Tick,
    /// A host that is throttled gets its turn.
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

/// Looks at every record.
pub(super) type Observer = Box<dyn FnMut(&Record) -> ControlFlow<()>>;

/// See the module.
#[expect(clippy::struct_excessive_bools, reason = "they have nothing to do with each other")]
pub(crate) struct Core {
    pub(super) seed: Seed,
    pub(super) now_ns: u64,
    pub(super) queue: Queue<Happening>,
    pub(super) hosts: Vec<Host>,
    /// Of each host that runs, by which it is known whether somebody has woken it. They are side by side because all of
    /// them are asked after each instant.
    pub(super) runtimes: Vec<Option<RuntimeMetrics>>,
    pub(super) network: Network,
    /// What of the machine on which the world runs can be read from every host.
    pub(super) shared: Vec<Vec<u8>>,
    /// Its hosts have been run.
    pub(super) has_started: bool,
    /// Hosts to be run at this instant, in this order.
    pub(super) ready: VecDeque<usize>,
    /// The host whose code runs right now.
    pub(super) running: Option<usize>,
    /// Hosts whose sockets may have something to send, in the order in which they got it.
    pub(super) unsent: VecDeque<usize>,
    /// Code has run that may have woken other hosts, by what they have in common.
    pub(super) has_run: bool,
    pub(super) plans: Plans,
    /// From when on nobody has struck by hand.
    pub(super) first_free_us: u64,
    /// How often a disk that a plan restores is backed up.
    pub(super) backup_every_ns: u64,
    /// How large the blocks of disks are.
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
    /// Hosts that were frozen while they ran, until what they wrote since then is collected.
    pub(super) cut_off: Vec<usize>,
    pub(super) decoders: Decoders,
    pub(super) records: Vec<Record>,
    pub(super) observers: Vec<Observer>,
    pub(super) watchers: Vec<Watcher>,
    /// What any of them wants to see.
    pub(super) watched: Watches,
    pub(super) taps: Taps,
    pub(super) secrets: Secrets,
    pub(super) start_unix_ns: u64,
    pub(super) guest_settings: super::guest::Settings,
    /// An observer has seen enough.
    pub(super) stopped: bool,
    /// What code on a host says does not hold.
    pub(super) broken: Option<RunEnd>,
    /// What was said by the first panic on a thread that is not the world's own.
    pub(super) panic: Option<Panic>,
    /// Who hears what is logged on such threads.
    pub(super) listener: Option<Dispatch>,
    /// What was done there to other threads and still has to be seen to.
    pub(super) later: Vec<Later>,
    /// The moment at which the run ends early, for a visit.
    pub(super) halt: super::guest::At,
    pub(super) visit: Option<super::guest::Visit>,
    /// The run ends when the last client does.
    pub(super) ends_with_clients: bool,
    pub(super) digest: RunDigest,
    pub(super) tick_ns: u64,
    /// There is a next tick.
    ticks: bool,
    pub(super) steps: u64,
    pub(super) packets: u64,
    /// Whether any host has evaluated an assertion.
    pub(super) has_assertion: bool,
    /// At how many steps the memory is counted again.
    pub(super) memory_counted_at: u64,
    /// Kept for its allocation.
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
            shared: SHARED.map(|path| path.as_bytes().to_vec()).into(),
            has_started: false,
            ready: VecDeque::new(),
            running: None,
            unsent: VecDeque::new(),
            has_run: false,
            plans: Plans::default(),
            first_free_us: 0,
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
            records: Vec::with_capacity(128), // Most runs have fewer, and they are large to move.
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
            later: Vec::new(),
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

    /// Its hosts boot.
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

    /// Begins to run hosts with timers that the world cannot see again and again, if there are any.
    pub(super) fn tick_if_needed(&mut self) {
        let is_needed = !interposer::is_active()
            && self.hosts.iter().any(|host| host.plain_timers && !host.is_off);
        if is_needed && self.has_started && !self.ticks {
            self.ticks = true;
            self.queue.push(self.now_ns + self.tick_ns, Happening::Tick);
        }
    }

    /// The host of that name. Plans are checked when they are added.
    pub(super) fn host_of(&self, name: &str) -> usize {
        self.hosts
            .iter()
            .position(|host| *host.name == *name)
            .expect("the hosts of a plan exist, that was checked when it was added")
    }

    /// Lets the next thing of a batch happen; `false` if there is none.
    pub(super) fn happen(&mut self, batch: Batch) -> bool {
        let Some(what) = self.queue.pop(batch) else { return false };
        self.steps += 1;
        match what {
            Happening::Arrival { from, to, packet } => self.arrive(from, to, packet),
            Happening::Timers { host } => {
                // Else an earlier deadline has been registered since, and seen to.
                if self.hosts[host].timers.scheduled_ns == Some(batch.at_ns) {
                    self.hosts[host].timers.scheduled_ns = None;
                    self.timers_due(host);
                }
            }
            Happening::SocketTimer { host, socket } => self.socket_timer(host, socket),
            Happening::Tick => {
                for host in 0..self.hosts.len() {
                    if self.hosts[host].plain_timers {
                        self.mark_ready(host);
                    }
                }
                self.queue.push(self.now_ns + self.tick_ns, Happening::Tick);
            }
            Happening::Supervise { host } => self.supervise(host),
            Happening::Start { host } => self.start_aligned(host),
            Happening::Turn { host } => self.take_turn(host),
            Happening::Planned { plan_index } => {
                if plan_index >= self.healed_plans {
                    self.strike(plan_index);
                }
            }
            Happening::FaultEnds { id } => self.fault_ends(id),
            Happening::Heal => self.heal(),
        }
        true
    }

    /// The host has something to do: it will be run at this instant, if it can run and need not wait.
    pub(super) fn mark_ready(&mut self, host: usize) {
        if self.hosts[host].runs() && !self.waits_for_turn(host) {
            self.let_run(host);
        }
    }

    /// The host will be run at this instant, if it can run.
    pub(super) fn let_run(&mut self, host: usize) {
        let state = &mut self.hosts[host];
        if !state.ready && state.runs() {
            state.ready = true;
            self.ready.push_back(host);
        }
    }

    /// The next host to be run at this instant.
    pub(super) fn next_ready(&mut self) -> Option<usize> {
        while let Some(host) = self.ready.pop_front() {
            self.hosts[host].ready = false;
            if self.hosts[host].runs() {
                return Some(host);
            }
        }
        None
    }

    /// Marks the hosts as ready that were woken by other means than the happenings of this
    /// instant: by what they sent to themselves, or through a channel from another host.
    pub(super) fn mark_woken(&mut self) {
        let can_have_threads = interposer::is_active();
        // Nearly always nobody was, and then this is all that each host costs.
        let depths = self.runtimes.iter().flatten().map(RuntimeMetrics::global_queue_depth);
        if !can_have_threads && depths.sum::<usize>() == 0 {
            return;
        }
        for host in 0..self.hosts.len() {
            if self.was_woken(host) || can_have_threads && self.can_go_on(host) {
                self.mark_ready(host);
            }
        }
    }

    /// Whether a task of a host was woken from outside since the host last ran.
    ///
    /// What wakes a task from outside of its runtime goes through the runtime's global queue, so its depth tells
    /// whether running the host could do anything. Most bare acknowledgements wake nobody, and then the run is saved.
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
        state.threads.first_runs();
        let process = state.process.as_mut().expect("only started processes are run");
        process.clock.advance_to(state.clock.monotonic_ns(self.now_ns))
    }
}
