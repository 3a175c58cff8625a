//! Lazy hosts: a host runs no process while it gets the same inputs and answers as in a recorded [life](crate::lives).
//!
//! At the first difference, the program [catches up](catch_up), and the rest of its life is recorded as a new one.
//! For example, a fault between a worker and its database leaves a web server lazy until the next request that
//! it receives at another time.

mod catch_up;

use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::{Duration, Instant};

use holdover_engine::world::guest::Kernel;

use super::{Images, Supervisor};
use crate::fingerprint::{self, Hash};
use crate::lives::step::{Action, CheckpointSlot, Input, Output, Step, Steps};
use crate::lives::{LIFE_BYTES_MAX, Laziness, Lives, RunTicket};
use crate::machine::disk::Ledger;
use crate::machine::engine;
use crate::machine::journal::{self, Condition, Journal, Layer, Then};
use crate::store::cache_directory;

pub(super) struct Life {
    lives: Arc<Lives>,
    ticket: Arc<RunTicket>,
    host: Arc<str>,
    boot: Hash,
    is_lasting: bool,
    /// The signal about which each turn asks whether it would stop the program at once.
    checked_signal: Option<i32>,
    steps: Vec<Arc<Step>>,
    size_bytes: u64,
    /// The lives that begin with `steps`. While there are any, no process exists.
    candidates: Vec<Steps>,
    /// The number of first steps that no process has taken.
    skipped: usize,
    /// The ledger after `steps`.
    ledger: Ledger,
}

impl Life {
    /// Replays the step that follows `input` in any candidate. Otherwise returns the calls that it has made in vain.
    fn replay(&mut self, kernel: &Kernel, input: &Input) -> Result<Arc<Step>, Journal> {
        let index = self.steps.len();
        let needs_check = self.checked_signal.is_some() && input.action != Action::Start;
        self.candidates.retain(|life| {
            life.get(index).is_some_and(|step| {
                step.input == *input && (step.output.stops_at_once.is_some() || !needs_check)
            })
        });
        let mut done = Journal::default();
        while let Some(first) = self.candidates.first() {
            let step = Arc::clone(&first[index]);
            if step.journal.replay(kernel, engine::repeat, &mut done) {
                self.candidates.retain(|life| life[index].is_like(&step));
                return Ok(step);
            }
            self.candidates.retain(|life| life[index].journal.starts_with(&done));
        }
        Err(done)
    }

    fn push(&mut self, step: Arc<Step>) {
        if let Some(ledger) = &step.ledger {
            self.ledger.clone_from(ledger);
        }
        self.size_bytes += step.size_bytes();
        self.steps.push(step);
    }
}

impl Drop for Life {
    fn drop(&mut self) {
        let saved_time = self.steps[..self.skipped].iter().map(|step| step.cost).sum();
        self.ticket.add_saved_time(saved_time);
        self.lives.with_host(&self.host, |replays| {
            replays.turns += self.steps.len() as u64;
            replays.skipped_turns += self.skipped as u64;
        });
        if !self.steps.is_empty() {
            self.lives.add(self.boot, &self.steps, self.is_lasting);
        }
    }
}

impl Supervisor {
    /// Makes a host lazy that has just been powered on, if its state is one that other runs can share. `project_paths`
    /// are the real directories and files that it was given.
    pub(crate) fn begin_life(
        &mut self,
        kernel: &Kernel,
        lives: &Arc<Lives>,
        ticket: &Arc<RunTicket>,
        stop_signal: i32,
        project_paths: Vec<PathBuf>,
    ) {
        let machine = &self.machine;
        let host = kernel.host_name();
        if self.is_closure
            || kernel.boot_seed().is_none()
            || !machine.disk.is_pristine()
            || machine.disk.ledger != Ledger::default()
            || lives.with_host(&host, |replays| replays.is_unrepeatable)
        {
            return;
        }
        let inputs = (
            (&machine.procfs.boot_id, machine.limits, &machine.forwards, machine.disk.initial_tmp),
            (kernel.boot_seed(), kernel.has_long_startups(), kernel.start_unix_ns()),
            (kernel.clocks(), stop_signal),
        );
        let boot =
            fingerprint::of_parts([&self.sandbox.identity, format!("{inputs:?}").as_bytes()]);
        let mut candidates = lives.of_boot(&boot, project_paths);
        if ticket.laziness == Laziness::Recorded {
            candidates.clear();
        }
        // Nothing watches the files of an image, which only the cache keeps unchanged.
        let has_fixed_files = machine.container.as_ref().is_none_or(|container| {
            cache_directory().is_ok_and(|cache| container.image.root.starts_with(cache))
        });
        self.life = Some(Life {
            lives: Arc::clone(lives),
            ticket: Arc::clone(ticket),
            host,
            boot,
            is_lasting: ticket.laziness != Laziness::Transient && has_fixed_files,
            checked_signal: (!kernel.has_planned_faults()).then_some(stop_signal),
            steps: Vec::new(),
            size_bytes: 0,
            candidates,
            skipped: 0,
            ledger: Ledger::default(),
        });
    }

    /// Starts the main process, after a boot or after [`stop`](Self::stop).
    pub(crate) fn start(&mut self, kernel: &Kernel, images: Option<Images>) -> nix::Result<()> {
        self.images = images.filter(|_| !self.is_closure);
        self.step(kernel, Action::Start).map(drop)
    }

    /// Sends the main process a signal, if there is one, and runs until all threads wait or the host has something to
    /// report. Returns the monotonic time at which to continue, unless only a packet can wake the host.
    pub(crate) fn run(&mut self, kernel: &Kernel, signal: Option<i32>) -> Option<u64> {
        self.step(kernel, Action::Turn { signal }).unwrap_or_else(|errno| {
            self.fail_to_trace(errno);
            None
        })
    }

    fn step(&mut self, kernel: &Kernel, action: Action) -> nix::Result<Option<u64>> {
        let input =
            Input { action, clocks: kernel.clocks(), condition: journal::condition(kernel) };
        let Some(life) = &mut self.life else { return self.perform(kernel, &input) };
        let mut given = Journal::default();
        if !life.candidates.is_empty() {
            match life.replay(kernel, &input) {
                Ok(step) => {
                    self.machine.output.lines.clone_from(&step.output.lines);
                    self.machine.opened_ports.clone_from(&step.output.opened_ports);
                    self.exit = step.output.exit.map(ExitStatus::from_raw);
                    let wake_at_ns = step.output.wake_at_ns;
                    life.push(step);
                    life.skipped += 1;
                    return Ok(wake_at_ns);
                }
                Err(calls) => given = calls,
            }
            if !self.catch_up(kernel) {
                return Ok(None);
            }
        }
        self.record_step(kernel, input, given)
    }

    /// Takes a step for real. The engine has already answered the `given` calls.
    fn record_step(
        &mut self,
        kernel: &Kernel,
        input: Input,
        given: Journal,
    ) -> nix::Result<Option<u64>> {
        let began = Instant::now();
        let is_starting = self.is_starting() || input.action == Action::Start;
        Layer::Life.catch_up(given, input.condition, Then::Record);
        let result = self.perform(kernel, &input);
        let Some(journal) = Layer::Life.stop() else {
            self.lapse();
            return Ok(None);
        };
        let mut life = self.life.take().expect("only a life is recorded");
        let wake_at_ns = result?;
        // A signal may have come from outside the simulation.
        let is_repeatable = self.machine.failure.is_none()
            && self.exit.is_none_or(|status| status.signal().is_none())
            && !journal.is_cut
            && journal.condition.max(input.condition) != Condition::PartlyFrozen;
        if is_repeatable && life.size_bytes + journal.size_bytes() < LIFE_BYTES_MAX {
            let signal = life.checked_signal.filter(|_| input.action != Action::Start);
            let output = self.observe(wake_at_ns, signal);
            let ledger = self.ledger();
            let ledger = (*ledger != life.ledger).then(|| Box::new(ledger.into_owned()));
            let cost = if is_starting { Duration::ZERO } else { began.elapsed() };
            let checkpoint = CheckpointSlot::default();
            life.push(Arc::new(Step { input, journal, output, ledger, cost, checkpoint }));
            self.life = Some(life);
        }
        Ok(wake_at_ns)
    }

    fn perform(&mut self, kernel: &Kernel, input: &Input) -> nix::Result<Option<u64>> {
        self.clocks = input.clocks;
        match input.action {
            Action::Start => self.start_main(kernel).map(|()| None),
            Action::Turn { signal } => {
                if let Some(signal) = signal {
                    self.signal_main(kernel, signal);
                }
                Ok(self.run_turn(kernel))
            }
        }
    }

    /// The output of the step that the program has just taken. The life must not be in its place.
    fn observe(&mut self, wake_at_ns: Option<u64>, checked_signal: Option<i32>) -> Output {
        Output {
            wake_at_ns,
            lines: self.machine.output.lines.clone(),
            opened_ports: self.machine.opened_ports.clone(),
            exit: self.exit.map(ExitStatus::into_raw),
            task_counts: self.task_counts(),
            stops_at_once: checked_signal.map(|signal| self.stops_at_once(signal)),
            has_used_assertion_stream: self.has_used_assertion_stream(),
            is_starting: self.is_starting(),
        }
    }

    /// The output of the latest step, while no process exists.
    fn replayed_output(&self) -> Option<&Output> {
        let life = self.life.as_ref().filter(|life| !life.candidates.is_empty())?;
        life.steps.last().map(|step| &step.output)
    }

    pub(crate) fn is_starting(&self) -> bool {
        self.replayed_output().map_or(self.startup.is_some(), |output| output.is_starting)
    }

    /// The numbers of processes and threads, also of a program that is being replayed.
    pub(crate) fn task_counts(&self) -> (usize, usize) {
        self.replayed_output()
            .map_or_else(|| self.startup_task_counts(), |output| output.task_counts)
    }

    /// `None` until the program opens the stream for assertions.
    pub(crate) fn has_used_assertion_stream(&self) -> Option<bool> {
        let real = self.machine.output.unfinished.has_used_assertion_stream;
        self.replayed_output().map_or(real, |output| output.has_used_assertion_stream)
    }

    /// Whether `signal` would end the whole program now, without running any of its code. Call it once per turn.
    pub(crate) fn stops_at_once(&mut self, signal: i32) -> bool {
        let last_step = self.life.as_ref().and_then(|life| life.steps.last());
        let recorded = last_step.and_then(|step| step.output.stops_at_once);
        recorded.unwrap_or_else(|| self.lacks_handler(signal))
    }

    /// The ledger at a power loss, with the files that a replay has put on the simulated disk.
    pub(crate) fn take_ledger(&mut self) -> Ledger {
        match self.life.take() {
            Some(mut life) if !life.candidates.is_empty() => std::mem::take(&mut life.ledger),
            _ => self.ledger().into_owned(),
        }
    }
}
