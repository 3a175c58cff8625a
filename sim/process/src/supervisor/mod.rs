//! Runs a host's threads one at a time, in a seeded order.

mod command;
mod last_events;
mod lifecycle;
mod rescue;
mod source;
mod spin;
mod startup;
mod stop_signal;
mod turn;
mod watchdog;
mod written_pages;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::process::ExitStatus;

use holdover_engine::fault::ExecutionUnit;
use holdover_engine::world::guest::{Clocks, Kernel};
use nix::poll::PollFlags;
use rand_chacha::ChaCha8Rng;
use rand_core::Rng as _;

use crate::machine::clock::{Clock, SECOND_NS};
use crate::machine::disk::{Disk, Ledger};
use crate::machine::output::Output;
use crate::machine::procfs::Procfs;
use crate::machine::stand_in::StandIns;
use crate::machine::task::{Serial, State, Tasks, Thread};
use crate::machine::timer::Timers;
use crate::machine::{Machine, journal};
use crate::program::Limits;
use crate::sandbox::{Boot, Payload, Sandbox};
use crate::syscall::poll_now;
use command::Command;
pub(crate) use command::exit_code;
pub(crate) use startup::Images;
use startup::{Beginning, Startup};
use watchdog::Watchdog;

/// How far a busy host may get ahead of the world before the other hosts run.
const LEAD_NS_MAX: u64 = 200_000;

/// How often changes made through memory mappings reach the simulated page cache without a sync.
const WRITE_BACK_EVERY_NS: u64 = 5 * SECOND_NS;

/// Each boot draws the mean number of calls that a thread makes before another may run.
const TURN_CALLS: [u64; 4] = [3, 16, 100, 500];

#[expect(clippy::struct_excessive_bools, reason = "they are independent")]
pub(crate) struct Supervisor {
    pub(crate) machine: Machine,
    /// The status of the main process, once it has ended.
    pub(crate) exit: Option<ExitStatus>,
    main: Serial,
    /// The process of the latest readiness check, and its status once it has ended.
    probe: Option<Serial>,
    pub(crate) probe_exit: Option<ExitStatus>,
    is_closure: bool,
    serves_stdio: bool,
    /// The process ids that stdio servers have had since the start.
    server_ids: BTreeSet<i32>,
    /// Whether the main process runs the next version.
    is_upgraded: bool,
    schedule: ChaCha8Rng,
    turn_calls_mean: u64,
    /// The thread that ran last, and its process.
    last: (Serial, Serial),
    /// The thread or process that each active fault has frozen.
    frozen: BTreeMap<u64, (ExecutionUnit, Option<Serial>)>,
    calls: u64,
    /// For each main process, the latest turns after which it handled its stop signal.
    handled_turns: BTreeMap<Serial, u32>,
    write_back_ns: u64,
    images: Option<Images>,
    /// Whether a process may have the filter of `syscall::lookups`.
    traps_lookups: bool,
    /// Exists while the main process or a stdio server starts up.
    startup: Option<Startup>,
    /// Whether the kernel lets the sandbox choose process ids.
    sets_process_ids: bool,
    /// Stays set after a panic, which leaves the threads in an unknown state.
    is_running: bool,
    /// Exists while a visit's command runs.
    command: Option<Command>,
    watchdog: Watchdog,
    sandbox: Sandbox,
}

fn draw_turn_calls_mean(schedule: &mut ChaCha8Rng) -> u64 {
    TURN_CALLS[schedule.next_u64() as usize % TURN_CALLS.len()]
}

/// An independent stream with the same key.
fn beside(random: &ChaCha8Rng) -> ChaCha8Rng {
    let mut other = random.clone();
    other.set_stream(!random.get_stream());
    other
}

impl Supervisor {
    /// Powers a host on, in a new sandbox or in one that [`retire`](Self::retire) has returned.
    pub(crate) fn boot(
        kernel: &Kernel,
        boot: &Boot,
        spare: Option<Sandbox>,
        ledger: Ledger,
        limits: Limits,
    ) -> io::Result<Self> {
        // An earlier run on this thread may have panicked in mid-turn.
        journal::stop();
        let sandbox = Sandbox::boot(boot, spare)?;
        let view = sandbox.view()?;
        let mut random = kernel.boot_random("boot id").unwrap_or_else(|| kernel.random("machine"));
        let mut schedule = kernel.random("schedule");
        let machine = Machine {
            tasks: Tasks::default(),
            clock: Clock::new(&view, kernel.clocks())?,
            timers: Timers::default(),
            stand_ins: StandIns::new()?,
            output: Output::new(&sandbox.output)?,
            procfs: Procfs::new(&view, &mut random)?,
            disk: Disk::recover(kernel, view, ledger)?,
            processor_random: beside(&random),
            random,
            owners: boot.layout.owners.clone(),
            container: boot.layout.container.clone(),
            unlisted: boot.unlisted.clone(),
            mounts: boot.layout.mounts.clone(),
            address: kernel.address(),
            forwards: boot.forwards.clone(),
            interfaces: None,
            opened_ports: Vec::new(),
            timeouts_ns: Vec::new(),
            startup_log: None,
            allows_probe_socket: false,
            lists_by_boot_seed: false,
            probe_socket: None,
            is_paused: false,
            reads: boot.reads.clone(),
            limits,
            failure: None,
        };
        Ok(Self {
            machine,
            exit: None,
            main: 0,
            probe: None,
            probe_exit: None,
            is_closure: matches!(boot.payload, Payload::Closure(_)),
            turn_calls_mean: draw_turn_calls_mean(&mut schedule),
            schedule,
            last: (0, 0),
            frozen: BTreeMap::new(),
            calls: 0,
            handled_turns: BTreeMap::new(),
            write_back_ns: 0,
            serves_stdio: boot.stdio_port.is_some(),
            server_ids: BTreeSet::new(),
            is_upgraded: false,
            images: None,
            traps_lookups: false,
            startup: None,
            sets_process_ids: false,
            is_running: false,
            command: None,
            watchdog: Watchdog::start()?,
            sandbox,
        })
    }

    fn use_streams(&mut self, random: ChaCha8Rng, mut schedule: ChaCha8Rng) {
        self.turn_calls_mean = draw_turn_calls_mean(&mut schedule);
        self.machine.processor_random = beside(&random);
        (self.machine.random, self.schedule) = (random, schedule);
    }

    pub(crate) fn is_starting(&self) -> bool {
        self.startup.is_some()
    }

    pub(crate) fn signal_main(&mut self, kernel: &Kernel, signal: i32) {
        self.disturb_startup(kernel);
        self.machine.tasks.signal(self.main, signal);
    }

    /// Runs until all threads wait or the host has something to report. Returns the monotonic time
    /// at which to continue, unless only a packet can wake the host.
    pub(crate) fn run(&mut self, kernel: &Kernel) -> Option<u64> {
        self.is_running = true;
        let beginning = self.begin_turn(kernel);
        let wake_at_ns = match beginning {
            Beginning::Live => self.run_threads(kernel, kernel.clocks(), None),
            Beginning::Over(wake_at_ns) => wake_at_ns,
            Beginning::InTurnOf(thread) => self.run_threads(kernel, kernel.clocks(), Some(thread)),
        };
        if !matches!(beginning, Beginning::Over(_)) {
            self.end_turn(kernel, wake_at_ns);
        }
        self.is_running = false;
        wake_at_ns
    }

    /// `restored` is a thread that continues in the middle of its turn.
    fn run_threads(
        &mut self,
        kernel: &Kernel,
        clocks: Clocks,
        restored: Option<Serial>,
    ) -> Option<u64> {
        self.machine.clock.follow(clocks);
        if let Some(thread) = restored {
            if self.take_turn(kernel, thread).is_break() {
                return Some(self.machine.clock.now_ns());
            }
        } else if self.machine.clock.lead_ns() > 0 {
            // Consume the socket events, which would otherwise wake the host again at once.
            self.machine.synchronize(kernel);
            return Some(self.machine.clock.now_ns());
        } else {
            self.wake_up(kernel);
        }
        while !self.must_return(kernel) {
            let Machine { timers, clock, tasks, stand_ins, .. } = &mut self.machine;
            for stand_in in timers.fire(clock, tasks) {
                stand_ins.raise(stand_in, PollFlags::POLLIN);
            }
            self.reap();
            self.machine.synchronize(kernel);
            self.follow_freezes(kernel);
            if self.exit.is_some() {
                break;
            }
            if self.serves_stdio && self.start_servers(kernel) {
                continue;
            }
            let Some(chosen) = self.choose(kernel) else { return self.next_deadline_ns() };
            if self.take_turn(kernel, chosen).is_break() {
                break;
            }
        }
        Some(self.machine.clock.now_ns())
    }

    fn wake_up(&mut self, kernel: &Kernel) {
        if self.machine.clock.now_ns() >= self.write_back_ns {
            self.write_back_ns = self.machine.clock.now_ns() + WRITE_BACK_EVERY_NS;
            // A failing disk gets the pages at the next attempt.
            let _ = self.machine.disk.write_back(kernel, None);
        }
        for thread in self.machine.tasks.threads.values_mut() {
            thread.wait.is_woken |= thread.wait.watches_world;
        }
    }

    fn must_return(&self, kernel: &Kernel) -> bool {
        let Machine { clock, output, failure, .. } = &self.machine;
        failure.is_some()
            || !output.lines.is_empty()
            || clock.lead_ns() > LEAD_NS_MAX
            || !kernel.can_run() && !journal::is_catching_up()
    }

    fn active_freezes(kernel: &Kernel) -> Vec<(u64, ExecutionUnit, Option<u32>)> {
        if journal::is_catching_up() { Vec::new() } else { kernel.partial_freezes() }
    }

    /// Picks the target of each new partial freeze, and forgets those that have ended.
    fn follow_freezes(&mut self, kernel: &Kernel) {
        let (active, tasks) = (Self::active_freezes(kernel), &self.machine.tasks);
        self.frozen.retain(|known, _| active.iter().any(|(id, ..)| id == known));
        for (id, unit, nth) in active {
            let index = nth.map(|nth| nth.wrapping_sub(1) as usize);
            let target = if unit == ExecutionUnit::Thread {
                index.map_or(Some(&self.last.0), |index| tasks.threads.keys().nth(index))
            } else {
                index.map_or(Some(&self.last.1), |index| tasks.processes.keys().nth(index))
            };
            self.frozen.entry(id).or_insert((unit, target.copied()));
        }
    }

    /// The threads that are not frozen, stopped or paused.
    fn eligible(&self) -> impl Iterator<Item = &Thread> {
        let tasks = &self.machine.tasks;
        tasks.threads.range(self.first_eligible()..).map(|(_, thread)| &**thread).filter(
            |thread: &&Thread| {
                let freezes = [
                    (ExecutionUnit::Thread, Some(thread.serial)),
                    (ExecutionUnit::Process, Some(thread.process)),
                ];
                let process = &tasks.processes[&thread.process];
                !process.is_stopped
                    && (process.is_command || !self.machine.is_paused)
                    && !self.frozen.values().any(|freeze| freezes.contains(freeze))
            },
        )
    }

    /// The time until a thread can run, unless a descriptor becomes ready first.
    fn due_in_ns(&self, thread: &Thread) -> Option<u64> {
        let clock = &self.machine.clock;
        match thread.state {
            State::Runnable => Some(0),
            State::Parked if thread.wait.is_woken => Some(0),
            State::Parked => thread.wait.deadline.map(|deadline| clock.remaining_ns(deadline)),
            State::Delayed { until_ns } => Some(until_ns.saturating_sub(clock.now_ns())),
            State::Lending(_) => None,
        }
    }

    fn choose(&mut self, kernel: &Kernel) -> Option<Serial> {
        let next = self.machine.tasks.next.take();
        let (due, waiting): (Vec<_>, Vec<_>) =
            self.eligible().partition(|thread| self.due_in_ns(thread) == Some(0));
        let mut runnable: Vec<_> = due.iter().map(|thread| thread.serial).collect();
        if next.is_some_and(|next| runnable.contains(&next)) {
            return next;
        }
        // A woken thread is not polled: that would make its epoll instance forget a ready `signalfd`.
        let mut events =
            poll_now(waiting.iter().flat_map(|thread| &thread.wait.descriptors)).into_iter();
        for thread in waiting {
            if events.by_ref().take(thread.wait.descriptors.len()).fold(0, |all, one| all | one)
                != 0
            {
                runnable.push(thread.serial);
            }
        }
        if runnable.len() > 1 && journal::consult(kernel, Kernel::wakes_from_skip) {
            // Workers renew their heartbeats before a parent, such as gunicorn's, can find them stale.
            let process = |thread: &Serial| self.machine.tasks.threads[thread].process;
            let youngest = runnable.iter().map(process).max();
            runnable.retain(|thread| Some(process(thread)) == youngest);
        }
        match runnable[..] {
            [] | [_] => runnable.pop(),
            _ => Some(runnable[self.schedule.next_u64() as usize % runnable.len()]),
        }
    }

    fn next_deadline_ns(&self) -> Option<u64> {
        let Machine { clock, timers, .. } = &self.machine;
        let soonest_ns = self
            .eligible()
            .filter_map(|thread| self.due_in_ns(thread))
            .chain(timers.soonest_ns(clock))
            .min()?;
        clock.now_ns().checked_add(soonest_ns)
    }
}
