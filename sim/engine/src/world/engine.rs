//! The state of a world and the steps by which it changes.
//!
//! Everything here is reachable from code on the hosts while it runs (through
//! [`context`](super::context)), so nothing here owns a runtime: a runtime cannot be dropped
//! or entered from inside another one. [`World`](super::World) does that.

use std::any::Any;
use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;

use holdover_events::lease::Timestamp;
use rand_chacha::ChaCha8Rng;
use rand_core::Rng as _;
use tokio::runtime::RuntimeMetrics;
use tokio::time::Instant;
use tracing::Dispatch;

use super::budget;
use super::context::{Later, Panic};
use super::disk::SYNC;
use super::effect::{Active, StallId, Waiting};
use super::host::{Host, TimerId};
use super::network::{Fate, NO_ANSWER_NS, NO_ROUTE_NS, Network};
use super::queue::{Batch, Queue};
use super::record::{FiredFault, Record, RunDigest};
use super::sight::{Sight, SightKind, Watcher, Watches, see};
use super::watch::Plans;
use super::{RunEnd, WorldConfig, machine, nanoseconds};
use crate::evidence::{Evidence, Unsaid};
use crate::fault::Fault;
use crate::kernel::packet::{Packet, Signal};
use crate::kernel::socket::Sockets;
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
    /// Hosts with timers that the world cannot see are run.
    Tick,
    /// A host that is throttled gets its turn.
    Turn {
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
    pub(super) active: Vec<Active>,
    pub(super) next_active: u64,
    pub(super) waiting: Waiting,
    pub(super) fired: Vec<FiredFault>,
    /// Crashed hosts whose process still has to be dropped.
    pub(super) crashed: Vec<usize>,
    /// Hosts that were frozen while they ran, until what they wrote since then is collected.
    pub(super) cut_off: Vec<usize>,
    pub(super) records: Vec<Record>,
    pub(super) observers: Vec<Observer>,
    pub(super) watchers: Vec<Watcher>,
    /// What any of them wants to see.
    pub(super) watched: Watches,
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
    /// The run ends when the last client does.
    pub(super) ends_with_clients: bool,
    pub(super) digest: RunDigest,
    pub(super) tick_ns: u64,
    /// There is a next tick.
    ticks: bool,
    pub(super) steps: u64,
    pub(super) packets: u64,
    /// At how many steps the memory is counted again.
    pub(super) memory_counted_at: u64,
    /// Kept for its allocation.
    egress: Vec<Packet>,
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
            active: Vec::new(),
            next_active: 0,
            waiting: Waiting::default(),
            fired: Vec::new(),
            crashed: Vec::new(),
            cut_off: Vec::new(),
            records: Vec::with_capacity(128), // Most runs have fewer, and they are large to move.
            observers: Vec::new(),
            watchers: Vec::new(),
            watched: Watches::NOTHING,
            stopped: false,
            broken: None,
            panic: None,
            listener: None,
            later: Vec::new(),
            ends_with_clients: false,
            digest: RunDigest::new(),
            tick_ns: in_ns(config.timer_resolution_us),
            ticks: false,
            steps: 0,
            packets: 0,
            memory_counted_at: 0,
            egress: Vec::new(),
        }
    }

    /// Its hosts boot.
    pub(super) fn start(&mut self) {
        if !std::mem::replace(&mut self.has_started, true) {
            if machine::is_asked() {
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
        let is_needed =
            !machine::is_asked() && self.hosts.iter().any(|host| host.plain_timers && !host.is_off);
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

    // What happens.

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
            Happening::Tick => {
                for host in 0..self.hosts.len() {
                    if self.hosts[host].plain_timers {
                        self.mark_ready(host);
                    }
                }
                self.queue.push(self.now_ns + self.tick_ns, Happening::Tick);
            }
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
        let can_have_threads = machine::is_asked();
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

    // Packets.

    fn arrive(&mut self, from: usize, to: usize, packet: Packet) {
        let host = &mut self.hosts[to];
        if host.is_down() {
            let given_up = packet.given_up();
            if !packet.can_be_lost() {
                host.inbox.push_back((from, packet));
            }
            return self.gives_up(from, given_up);
        }
        host.sockets.deliver(packet);
        self.note_sockets(to);
        if self.can_go_on(to) {
            self.mark_ready(to);
        }
    }

    /// The sockets of a host may have something to send.
    pub(super) fn has_unsent(&mut self, host: usize) {
        if !std::mem::replace(&mut self.hosts[host].is_unsent, true) {
            self.unsent.push_back(host);
        }
    }

    pub(crate) fn sockets(&mut self, host: usize) -> &mut Sockets {
        &mut self.hosts[host].sockets
    }

    /// The sockets of a host may have changed.
    pub(crate) fn note_sockets(&mut self, host: usize) {
        if self.hosts[host].sockets.has_outgoing() {
            self.has_unsent(host);
        }
        while let Some(place) = self.hosts[host].sockets.next_changed() {
            self.happened(host, place);
        }
    }

    /// The addresses that a name stands for, the best first; none if it stands for nobody.
    pub(crate) fn lookup(&self, name: &str) -> &[IpAddr] {
        const LOCALHOST: &[IpAddr] =
            &[IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)];
        if name == "localhost" {
            return LOCALHOST;
        }
        let host = self.hosts.iter().find(|host| *host.name == *name);
        host.map_or(&[], |host| host.sockets.addresses())
    }

    /// Sends what the sockets of all hosts have to send.
    pub(super) fn flush(&mut self) {
        if let Some(host) = self.running {
            self.has_unsent(host);
        }
        let mut egress = std::mem::take(&mut self.egress);
        while let Some(from) = self.unsent.pop_front() {
            let host = &mut self.hosts[from];
            host.is_unsent = false;
            host.sockets.take_outgoing(&mut egress);
            for packet in egress.drain(..) {
                self.leave(from, packet);
            }
        }
        self.egress = egress;
        if self.running.is_none() {
            for host in self.cut_off.drain(..) {
                self.hosts[host].cut_off = false;
            }
        }
    }

    /// A packet leaves its host.
    fn leave(&mut self, from: usize, packet: Packet) {
        if self.is_for_name_server(from, &packet) {
            return;
        }
        let mut targets = self.network.targets(from, &packet);
        let Some(last) = targets.next_back() else {
            // Nobody answers, until the machine itself gives up.
            if !self.hosts[from].is_down()
                && let Some(answer) = packet.refusal(Signal::NoRoute)
            {
                self.arrives(self.now_ns.saturating_add(NO_ROUTE_NS), (from, from), answer);
            }
            return;
        };
        for to in targets {
            self.leave_for((from, to), packet.clone());
        }
        self.leave_for((from, last), packet);
    }

    fn leave_for(&mut self, (from, to): (usize, usize), packet: Packet) {
        if from != to && packet.has_data() && !self.hosts[from].is_down() {
            if self.watched.overlaps(Watches::only(SightKind::Leaves)) {
                let to = self.hosts[to].name.clone();
                let (is_datagram, data) = (packet.can_be_lost(), packet.data());
                see!(self, from, Leaves, to: &to, is_datagram: is_datagram, data: data);
            }
            for plan_index in self.plans.at_packet(from, to) {
                self.strike_now(plan_index);
            }
        }
        self.dispatch((from, to), packet);
    }

    /// Decides about a packet that is about to leave its host.
    pub(super) fn dispatch(&mut self, ends: (usize, usize), packet: Packet) {
        let host = &mut self.hosts[ends.0];
        if host.is_down() {
            return;
        }
        // A frozen process sends nothing, but its kernel answers what arrives.
        if host.frozen > 0 && (host.cut_off || packet.is_from_process()) {
            host.outbox.push_back((ends.1, packet));
        } else if self.network.take_loss(ends, &packet) {
            self.reset_connection(ends, &packet);
        } else {
            self.transmit(ends, packet);
        }
    }

    pub(super) fn transmit(&mut self, ends: (usize, usize), packet: Packet) {
        self.packets += 1;
        match self.network.transmit(self.now_ns, ends, &packet) {
            Fate::Arrives { at_ns, again_at_ns } => {
                if let Some(again_at_ns) = again_at_ns {
                    self.arrives(again_at_ns, ends, packet.clone());
                }
                self.arrives(at_ns, ends, packet);
            }
            Fate::Stopped => {
                let given_up = packet.given_up();
                self.network.link(ends.0, ends.1).stop(packet);
                self.gives_up(ends.0, given_up);
            }
            Fate::Lost => {}
        }
    }

    /// What a host has sent does not arrive for now. If that lasts, this ends its wait.
    pub(super) fn gives_up(&mut self, host: usize, given_up: Option<Packet>) {
        if let Some(packet) = given_up {
            let at_ns = self.now_ns.saturating_add(NO_ANSWER_NS);
            self.queue.push(at_ns, Happening::Arrival { from: host, to: host, packet });
        }
    }

    pub(super) fn arrives(&mut self, at_ns: u64, (from, to): (usize, usize), packet: Packet) {
        self.digest.packet(at_ns, from, to, &packet);
        self.queue.push(at_ns, Happening::Arrival { from, to, packet });
    }

    // What code on the hosts asks for.

    /// Records events that come true together, and then lets everybody act who waits for one of
    /// them.
    pub(super) fn emit(
        &mut self,
        host: usize,
        events: Vec<Evidence>,
        unsaid: Option<&Arc<Unsaid>>,
    ) {
        if self.hosts[host].is_down() {
            return; // The rest of a poll in which the host crashed.
        }
        let first = self.records.len();
        for event in events {
            self.record(host, event, unsaid.cloned());
        }
        for place in first..self.records.len() {
            let kind = self.records[place].event.kind();
            for plan_index in self.plans.at_event(host, &kind) {
                self.strike(plan_index);
            }
        }
    }

    fn record(&mut self, host: usize, event: Evidence, unsaid: Option<Arc<Unsaid>>) {
        let sequence = self.records.len() as u64;
        let name = self.hosts[host].name.clone();
        let record = Record { at_ns: self.now_ns, sequence, host: name, event, unsaid };
        let written = self.digest.event(host, &record);
        self.hosts[host].record_bytes += budget::record_bytes(written);
        if !self.stopped {
            for observer in &mut self.observers {
                self.stopped |= observer(&record).is_break();
            }
            if self.stopped {
                self.interrupt(host);
            }
        }
        self.see(&Sight::Event(&record));
        self.records.push(record);
    }

    /// Gives the stall that stops the task at the point, if one does.
    pub(crate) fn reach_point(&mut self, host: usize, name: &str) -> Option<StallId> {
        if !self.hosts[host].is_down() {
            see!(self, host, Point, name: name);
        }
        for plan_index in self.plans.at_point(host, name) {
            self.strike(plan_index);
        }
        let stall = self.stall_at(host, name);
        let is_frozen = !self.hosts[host].runs() && !self.hosts[host].is_down();
        if is_frozen || stall.is_some() {
            see!(self, host, Held, point: name, is_alone: !is_frozen);
        }
        stall
    }

    /// The same for a sync, at which no code can be held.
    pub(crate) fn before_sync(&mut self, host: usize) {
        if !self.hosts[host].is_down() {
            see!(self, host, Syncs);
        }
        for plan_index in self.plans.at_point(host, SYNC) {
            self.strike(plan_index);
        }
    }

    pub(super) fn show(&mut self, host: usize, what: &dyn Any) {
        if !self.hosts[host].is_down() {
            see!(self, host, Shown, what: what);
        }
    }

    /// Whether nothing on the host gets any further for now.
    pub(crate) fn is_halted(&self, host: usize) -> bool {
        !self.hosts[host].runs()
    }

    pub(crate) fn wake_at_thaw(&mut self, host: usize, waker: &Waker) {
        self.hosts[host].thaw_wakers.push(waker.clone());
    }

    /// Wakes `waker` when the host's clock shows `deadline`; `None` if it does already.
    pub(crate) fn register_timer(
        &mut self,
        host: usize,
        deadline: Instant,
        waker: &Waker,
    ) -> Option<TimerId> {
        let state = &mut self.hosts[host];
        let deadline_ns = state.process.as_ref()?.clock.monotonic_ns(deadline);
        let now_ns = state.clock.monotonic_ns(self.now_ns);
        if deadline_ns <= now_ns {
            return None;
        }
        see!(self, host, Waits, for_ns: deadline_ns - now_ns);
        let state = &mut self.hosts[host];
        let id = state.timers.insert(deadline_ns, waker.clone());
        self.schedule_timers(host);
        Some(id)
    }

    /// Keeps a registered deadline, with another waker; `false` if it has come.
    pub(crate) fn keep_timer(&mut self, host: usize, id: TimerId, waker: &Waker) -> bool {
        let state = &mut self.hosts[host];
        let waits = id.0 > state.clock.monotonic_ns(self.now_ns);
        if waits {
            state.timers.rewake(id, waker);
        }
        waits
    }

    pub(crate) fn cancel_timer(&mut self, host: usize, id: TimerId) {
        self.hosts[host].timers.remove(id);
    }

    pub(crate) fn wall_clock(&self, host: usize) -> Timestamp {
        self.hosts[host].clock.wall(self.local_ns(host))
    }

    pub(super) fn monotonic_ns(&self, host: usize) -> u64 {
        self.hosts[host].clock.monotonic_ns(self.local_ns(host))
    }

    /// The world's time as far as the process of a host has got.
    fn local_ns(&self, host: usize) -> u64 {
        self.now_ns.max(self.hosts[host].stands_until_ns)
    }

    /// The process does nothing for so long.
    pub(super) fn stand_still(&mut self, host: usize, for_ns: u64) {
        self.stand_still_until(host, self.local_ns(host).saturating_add(for_ns));
    }

    /// The process does nothing until then. What it still does before its next await happens at once, but its
    /// clocks go on.
    pub(super) fn stand_still_until(&mut self, host: usize, until_ns: u64) {
        self.hosts[host].stands_until_ns = until_ns;
        let lasts_us = (until_ns - self.now_ns).div_ceil(1_000);
        self.flush();
        if self.freeze(host) {
            let host = self.hosts[host].name.to_string();
            self.holds(Fault::Freeze { host, for_us: lasts_us });
        }
    }

    /// Goes on with the randomness of this boot of a host.
    pub(super) fn fill_random(&mut self, host: usize, bytes: &mut [u8]) {
        let boots = self.hosts[host].boots;
        let known = self.hosts[host].random.take().filter(|(boot, _)| *boot == boots);
        let (_, mut random) = known.unwrap_or_else(|| (boots, self.stream_of(host, "machine")));
        random.fill_bytes(bytes);
        self.hosts[host].random = Some((boots, random));
    }

    pub(super) fn stream_of(&self, host: usize, label: &str) -> ChaCha8Rng {
        let Host { name, boots, .. } = &self.hosts[host];
        self.seed.stream(&format!("host {name}, boot {boots}: {label}"))
    }

    // Timers.

    pub(super) fn timers_due(&mut self, host: usize) {
        if !self.hosts[host].runs() {
            return; // They are overdue when it runs again.
        }
        let state = &mut self.hosts[host];
        let monotonic_ns = state.clock.monotonic_ns(self.now_ns);
        state.timers.fire(monotonic_ns);
        if state.timers.has_rested(monotonic_ns) || self.can_go_on(host) {
            self.mark_ready(host);
        }
        self.schedule_timers(host);
    }

    /// The runtime of a host has nothing to do at this instant, and before so much time has passed.
    pub(super) fn rests(&mut self, host: usize, at_most: Option<Duration>) {
        let until_ns =
            at_most.map(|time| self.monotonic_ns(host).saturating_add(nanoseconds(time)));
        self.hosts[host].timers.rests_until_ns = until_ns;
        self.schedule_timers(host);
        if let Some(process) = &self.hosts[host].process {
            process.idle.end_run();
        }
    }

    pub(super) fn schedule_timers(&mut self, host: usize) {
        let now_ns = self.monotonic_ns(host);
        let Host { timers, threads, clock, .. } = &mut self.hosts[host];
        // A thread whose deadline has come gets its turn now.
        let deadlines = timers.earliest_ns().into_iter().chain(threads.earliest_ns(now_ns));
        let Some(earliest_ns) = deadlines.min() else { return };
        let earliest_ns = clock.world_ns(earliest_ns);
        if timers.scheduled_ns.is_none_or(|scheduled_ns| earliest_ns < scheduled_ns) {
            timers.scheduled_ns = Some(earliest_ns);
            self.queue.push(earliest_ns, Happening::Timers { host });
        }
    }

    /// Makes a host current and tells by how much its clock has to be moved.
    pub(super) fn enter_host(&mut self, host: usize) -> Duration {
        self.running = Some(host);
        let state = &mut self.hosts[host];
        let process = state.process.as_mut().expect("only started processes are run");
        process.clock.advance_to(state.clock.monotonic_ns(self.now_ns))
    }
}
