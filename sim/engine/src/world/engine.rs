//! A world's shared state, and the scheduling of its hosts. Sibling modules add the other methods.
//!
//! Everything here is reachable from code on the hosts while it runs (through
//! [`context`](super::context)), so nothing here owns a runtime: a runtime cannot be dropped
//! or entered from inside another one. [`World`](super::World) does that.

use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_core::Rng as _;

use super::active::Faults;
use super::deferred::ThreadReports;
use super::ending::Ending;
use super::error::UnknownHost;
use super::host::Host;
use super::network::{Egress, Network};
use super::observers::Observers;
use super::queue::{Batch, Queue};
use super::record::History;
use super::scheduler::Scheduler;
use super::settings::Settings;
use super::watch::Plans;
use super::{WorldConfig, interposer};
use crate::kernel::packet::Packet;
use crate::kernel::socket::SocketId;
use crate::random::Seed;

/// An entry of the event queue.
pub(super) enum ScheduledEvent {
    /// A packet arrives.
    Arrival { from: usize, to: usize, packet: Packet },
    /// One of a host's deadlines may be due.
    Timers { host: usize },
    /// A connection's keepalive or retransmission timer may be due.
    SocketTimer { host: usize, socket: SocketId },
    /// Runs the hosts that use plain tokio timers.
    Tick,
    /// A throttled host gets its turn.
    Turn { host: usize },
    /// A process may be due to be killed, to exit or to restart.
    Supervise { host: usize },
    /// A program's aligned start may be due.
    Start { host: usize },
    /// A fault planned for this time.
    Planned { plan_index: usize },
    /// An active fault has lasted for its duration.
    FaultEnds { id: u64 },
    /// The server has had its time for the request that this fault held.
    HeldCancellation { id: u64 },
    /// A heal that was scheduled for this time.
    Heal,
}

/// The state that a world shares with the code on its hosts.
///
/// Each part has a module that does not depend on `Core`. Methods of `Core` coordinate the parts.
pub(crate) struct Core {
    pub(super) seed: Seed,
    pub(super) now_ns: u64,
    /// The time by which fast-forwards have put all clocks ahead of it.
    pub(super) fast_forwarded_ns: u64,
    pub(super) queue: Queue<ScheduledEvent>,
    pub(super) hosts: Vec<Host>,
    pub(super) scheduler: Scheduler,
    pub(super) egress: Egress,
    pub(super) network: Network,
    pub(super) plans: Plans,
    pub(super) faults: Faults,
    pub(super) history: History,
    pub(super) observers: Observers,
    pub(super) ending: Ending,
    pub(super) thread_reports: ThreadReports,
    pub(super) settings: Settings,
    pub(super) guest_settings: super::guest::Settings,
    pub(super) visit: Option<super::guest::Visit>,
}

impl Core {
    pub(super) fn new(seed: Seed, config: &WorldConfig) -> Self {
        Self {
            seed,
            now_ns: 0,
            fast_forwarded_ns: 0,
            queue: Queue::new(),
            hosts: Vec::new(),
            scheduler: Scheduler::default(),
            egress: Egress::default(),
            network: Network::new(seed, config.link, config.order),
            plans: Plans::default(),
            faults: Faults::default(),
            history: History::new(),
            observers: Observers::new(),
            ending: Ending::default(),
            thread_reports: ThreadReports::default(),
            settings: Settings::new(config),
            guest_settings: super::guest::Settings::default(),
            visit: None,
        }
    }

    /// Boots the hosts, on the first call.
    pub(super) fn start(&mut self) {
        if !std::mem::replace(&mut self.scheduler.has_started, true) {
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
        if is_needed && self.scheduler.start_ticking() {
            self.queue.push(self.now_ns + self.settings.tick_ns, ScheduledEvent::Tick);
        }
    }

    /// The index of a host, for callers whose contract is to panic if it is unknown.
    pub(super) fn host_of(&self, name: &str) -> usize {
        self.find_host(name).unwrap_or_else(|error| panic!("{error}"))
    }

    /// The index of a host whose name comes from the user.
    pub(super) fn find_host(&self, name: &str) -> Result<usize, UnknownHost> {
        self.hosts.iter().position(|host| *host.name == *name).ok_or_else(|| {
            let known: Vec<_> = self.hosts.iter().map(|host| &*host.name).collect();
            UnknownHost { name: name.into(), known: known.join(", ") }
        })
    }

    /// Handles the next event of a batch. Returns `false` if there is none.
    pub(super) fn handle_next_event(&mut self, batch: Batch) -> bool {
        let Some(event) = self.queue.pop(batch) else { return false };
        self.scheduler.steps += 1;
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
                self.queue.push(self.now_ns + self.settings.tick_ns, ScheduledEvent::Tick);
            }
            ScheduledEvent::Supervise { host } => self.supervise(host),
            ScheduledEvent::Start { host } => self.start_aligned(host),
            ScheduledEvent::Turn { host } => self.take_turn(host),
            ScheduledEvent::Planned { plan_index } => {
                if !self.plans.is_cancelled(plan_index) {
                    self.inject(plan_index);
                }
            }
            ScheduledEvent::FaultEnds { id } => self.end_fault(id),
            ScheduledEvent::HeldCancellation { id } => self.deliver_cancellation(id),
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
        self.scheduler.push(&mut self.hosts, host);
    }

    /// Queues the hosts that were woken without a scheduled event: by their own packets, or through
    /// a channel from another host.
    pub(super) fn mark_woken(&mut self) {
        let can_have_threads = interposer::is_active();
        // Usually no host was woken, and this check is the only cost per host.
        if !can_have_threads && !self.scheduler.was_any_woken() {
            return;
        }
        for host in 0..self.hosts.len() {
            if self.scheduler.was_woken(host) || can_have_threads && self.is_runnable(host) {
                self.mark_ready(host);
            }
        }
    }

    /// Ends the current run of a host before its next task is polled.
    pub(super) fn interrupt(&mut self, host: usize) {
        if self.scheduler.running() == Some(host)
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
