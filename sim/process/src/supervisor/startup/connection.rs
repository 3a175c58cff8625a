//! The start of a stdio server's process for a connection, in a world with long start-ups.
//!
//! The process starts at a grid point, and its start-up runs alone and within one turn. So it does not
//! depend on the host's other processes or on packets. Servers that are due together start one after
//! the other, and then all continue.

use std::mem::take;

use holdover_engine::world::guest::Kernel;
use nix::errno::Errno;
use rand_core::Rng as _;

use super::{Beginning, Stage, StageEnd, Startup, Supervisor};
use crate::image::fork_sibling;
use crate::machine::journal;
use crate::machine::task::{Serial, State, Thread};
use crate::sandbox::SYS_START_SERVER;

/// Each start-up draws a block of ids, above those of main processes and below Linux's default limit.
const FIRST_ID: i32 = 10_240;
const BLOCK_IDS: i32 = 256;
const BLOCKS: i32 = 88;

fn awaits_server(thread: &Thread) -> bool {
    thread.tracee.number() == SYS_START_SERVER
        && thread.wait.progress == 0
        && thread.wait.deadline.is_some()
}

impl Supervisor {
    /// The first process that may run.
    pub(in crate::supervisor) fn first_eligible(&self) -> Serial {
        self.startup
            .as_ref()
            .filter(|_| self.is_starting_server())
            .map_or(0, |startup| startup.root)
    }

    pub(in crate::supervisor) fn is_starting_server(&self) -> bool {
        matches!(self.startup, Some(Startup { stage: Stage::Connection { .. }, .. }))
    }

    /// Whether a connection waits for the start of its server.
    pub(crate) fn has_pending_server(&self) -> bool {
        self.serves_stdio && self.eligible().any(awaits_server)
    }

    /// Starts the servers whose time has come. Returns whether there were any.
    pub(in crate::supervisor) fn start_servers(&mut self, kernel: &Kernel) -> bool {
        let relays = self.eligible().filter(|thread| {
            let is_due = |deadline| self.machine.clock.remaining_ns(deadline) == 0;
            awaits_server(thread) && thread.wait.deadline.is_some_and(is_due)
        });
        let relays: Vec<_> = relays.map(|thread| thread.serial).collect();
        for &relay in &relays {
            if self.machine.failure.is_none()
                && let Err(errno) = self.start_server(kernel, relay)
            {
                self.fail_to_trace(errno);
            }
        }
        !relays.is_empty()
    }

    fn start_server(&mut self, kernel: &Kernel, relay: Serial) -> nix::Result<()> {
        let now_ns = self.machine.clock.now_ns();
        let stream =
            |name| kernel.boot_random(&format!("server at {now_ns}: {name}")).ok_or(Errno::EINVAL);
        let id = self.draw_id(stream("process ids")?.next_u64());

        let machine = &mut self.machine;
        let streams =
            (machine.random.clone(), machine.processor_random.clone(), self.schedule.clone());
        let pace = (self.turn_calls_mean, self.write_back_ns, machine.tasks.next.take());
        let (mut lines, ports) =
            (take(&mut machine.output.unfinished), take(&mut machine.opened_ports));
        let (busy_ns, last_id) = (take(&mut machine.clock.busy_ns), machine.tasks.last_visible_id);

        self.use_streams(stream("machine")?, stream("schedule")?);
        let root = self.fork_server(relay, id)?;
        let visible_id = self.machine.tasks.last_visible_id;
        self.begin_startup(kernel, Stage::Connection { relay }, root, id == Some(visible_id));
        self.begin_turn(kernel);
        self.run_server(kernel);
        journal::stop();

        let machine = &mut self.machine;
        (machine.random, machine.processor_random, self.schedule) = streams;
        (self.turn_calls_mean, self.write_back_ns, machine.tasks.next) = pace;
        let has_opened = machine.output.unfinished.has_used_assertion_stream;
        lines.has_used_assertion_stream = lines.has_used_assertion_stream.or(has_opened);
        (machine.output.unfinished, machine.opened_ports) = (lines, ports);
        machine.clock.busy_ns += busy_ns;
        // A real start-up may have woken some of them, and a restored one must be no different.
        machine.tasks.alert(|thread| thread.serial < root);
        machine.tasks.threads.get_mut(&relay).ok_or(Errno::ESRCH)?.wait.progress =
            visible_id as usize;
        if id.is_some() {
            machine.tasks.last_visible_id = last_id;
            self.sandbox.set_last_process_id(last_id)?;
        }
        Ok(())
    }

    /// The first id of a block that has not been used, because a relay signals its server even after that has ended.
    fn draw_id(&mut self, draw: u64) -> Option<i32> {
        let first = (draw % BLOCKS as u64) as i32;
        let ids = (first..first + BLOCKS).map(|block| FIRST_ID + block % BLOCKS * BLOCK_IDS);
        let last_id = self.machine.tasks.last_visible_id;
        ids.filter(|id| *id > last_id).find(|id| self.server_ids.insert(*id))
    }

    pub(super) fn fork_server(&mut self, relay: Serial, id: Option<i32>) -> nix::Result<Serial> {
        id.map(|id| self.sandbox.set_last_process_id(id - 1)).transpose()?;
        let tasks = &mut self.machine.tasks;
        let relay = tasks.threads.get_mut(&relay).ok_or(Errno::ESRCH)?;
        let tracee = fork_sibling(relay).map_err(|_| Errno::EAGAIN)?;
        let root = tasks.add(tracee, None, 0)?;
        self.record_start(root);
        Ok(root)
    }

    fn run_server(&mut self, kernel: &Kernel) {
        while let Some(Startup { root, .. }) = self.startup {
            let tasks = &self.machine.tasks;
            let has_left_block = tasks.serials - root >= BLOCK_IDS as u64;
            if self.machine.failure.is_some()
                || !tasks.processes.contains_key(&root)
                || has_left_block
            {
                self.continue_after(kernel, StageEnd::Final);
            } else if let Some(chosen) = self.choose(kernel) {
                let _ = self.take_turn(kernel, chosen);
            } else if let Some(until_ns) = self.end_of_delay_ns() {
                let clock = &mut self.machine.clock;
                clock.resume_at(until_ns, clock.busy_ns);
            } else {
                self.end_stage(kernel, StageEnd::Final, Beginning::Over(None));
            }
        }
    }

    /// A thread that polls is delayed for a moment, but the start-up goes on.
    fn end_of_delay_ns(&self) -> Option<u64> {
        /// The host's other processes stand still meanwhile.
        const LEAD_NS_MAX: u64 = 100_000_000;
        let ends = self.eligible().filter_map(|thread| match thread.state {
            State::Delayed { until_ns } => Some(until_ns),
            State::Runnable | State::Parked | State::Lending(_) => None,
        });
        ends.min().filter(|_| self.machine.clock.lead_ns() < LEAD_NS_MAX)
    }
}
