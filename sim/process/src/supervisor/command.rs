//! A visit's command, which takes the place of the main process while the program is paused.

use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use holdover_engine::interface::Interface;
use holdover_engine::world::guest::{Kernel, Need};
use holdover_engine::world::nanoseconds;

use super::Supervisor;
use super::startup::StageEnd;
use crate::failure::Failure;
use crate::machine::clock::SECOND_NS;
use crate::machine::stand_in::StandIns;
use crate::machine::task::{Serial, State, Thread};
use crate::machine::timer::{TimerId, Timers};
use crate::relay::Relay;
use crate::sandbox::Stream;

/// A timeout beyond this means "forever", as in `sleep infinity`.
const TIMEOUT_NS_MAX: u64 = 10 * 365 * 86_400 * SECOND_NS;

/// After each line of input, timeouts may take this long even if the command waits for more. Node's
/// prompt, for example, exits only after a timer has saved its history.
const LINE_NS: u64 = 50_000_000;

pub(super) struct Command {
    relay: Relay,
    /// Whether the last run of the host was cut short.
    is_busy: bool,
    /// The monotonic time at which the allowance of the latest line ends.
    line_ends_ns: u64,
    /// The reason why its `execve` has failed.
    error: Option<String>,
}

/// The exit code that a shell would report.
pub(crate) fn exit_code(status: ExitStatus) -> i32 {
    status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or(0))
}

impl Supervisor {
    /// Removes the limits that only end long runs.
    pub(crate) fn lift_limits(&mut self) {
        (self.machine.limits.system_calls, self.machine.limits.output_bytes) = (u64::MAX, u64::MAX);
    }

    /// Starts the command of the sandbox's boot, which has these `streams`.
    pub(crate) fn start_command(
        &mut self,
        kernel: &Kernel,
        streams: [Stream; 3],
    ) -> io::Result<()> {
        if self.machine.tasks.processes.is_empty() {
            (self.machine.stand_ins, self.machine.timers) = (StandIns::new()?, Timers::default());
            self.machine.probe_socket = None;
        }
        self.continue_after(kernel, StageEnd::Final);
        self.lift_limits();
        let (tracee, ends) = self.sandbox.start_command()?;
        let tasks = &mut self.machine.tasks;
        (self.main, self.exit) = (tasks.add(tracee, None, 0)?, None);
        let process = tasks.processes.get_mut(&self.main).expect("it was just added");
        process.is_command = true;
        let [input, output, errors] =
            ends.map(|end| end.map(|number| process.borrow(number)).transpose());
        let relay = Relay::new(streams, process.borrow(0)?, [input?, output?, errors?])?;
        self.command = Some(Command { relay, is_busy: true, line_ends_ns: 0, error: None });
        self.machine.is_paused = true;
        Ok(())
    }

    /// Like [`run`](Self::run). A failure ends only the process that caused it, so a shell survives.
    pub(crate) fn run_command(&mut self, kernel: &Kernel, interface: Interface) -> Option<u64> {
        self.machine.is_paused &= kernel.is_paused();
        let wake_at_ns = self.run(kernel);
        self.machine.output.lines.clear();
        let command = self.command.as_mut()?;
        command.is_busy = wake_at_ns == Some(self.machine.clock.now_ns());
        if let Some(failure) = self.machine.failure.take() {
            let (rule, explanation) = (failure.rule, failure.explain(interface));
            if rule == Failure::STARTS {
                command.error = Some(explanation);
            } else {
                // An error recurs at the next exchange.
                let _ = command.relay.drain();
                command.relay.note(&format!("killed a process: {explanation}"));
            }
            self.machine.tasks.signal(self.last.1, libc::SIGKILL);
            self.reap();
        }
        wake_at_ns
    }

    /// Copies the command's input and output, and tells what it needs next.
    pub(crate) fn relay(&mut self, patience: Duration) -> Result<Need, String> {
        let (need, readers) = self.need();
        let command = self.command.as_mut().expect("it has started and not ended");
        let cannot_write = |error| format!("cannot write its output: {error}");
        if let Some(error) = command.error.take() {
            self.command = None;
            return Err(error);
        }
        if let Some(status) = self.exit {
            let drained = command.relay.drain();
            self.command = None;
            return drained.map(|_| Need::Nothing(exit_code(status))).map_err(cannot_write);
        }
        let began = Instant::now();
        let has_changed =
            command.relay.exchange(!readers.is_empty(), patience).map_err(cannot_write)?;
        if !has_changed && patience.is_zero() {
            return Ok(need);
        }
        if std::mem::take(&mut command.relay.has_new_line) {
            command.line_ends_ns = self.machine.clock.now_ns() + LINE_NS;
        }
        let tasks = &mut self.machine.tasks;
        // The clocks stand still, but an editor needs its timeout to recognise the Escape key.
        for thread in tasks.threads.values_mut().filter(|thread| readers.contains(&thread.serial)) {
            if let Some(deadline) = &mut thread.wait.deadline {
                deadline.at_ns = deadline.at_ns.saturating_sub(nanoseconds(began.elapsed()));
            }
        }
        // A terminal sends signals without the supervisor's knowledge.
        tasks.alert_command();
        Ok(if command.is_busy { Need::Time } else { Need::Turn })
    }

    /// The need if the standard streams do not change, and the threads that wait for input.
    fn need(&self) -> (Need, Vec<Serial>) {
        let Some(Command { relay, is_busy, line_ends_ns, .. }) = &self.command else {
            return (Need::Response, Vec::new());
        };
        let (tasks, clock) = (&self.machine.tasks, &self.machine.clock);
        let threads = || self.eligible().filter(|thread| tasks.is_command(thread.process));
        let reads =
            |thread: &&Thread| thread.wait.descriptors.iter().any(|one| relay.is_input(one));
        let readers: Vec<_> = threads().filter(reads).map(|thread| thread.serial).collect();
        let works =
            |thread: &Thread| matches!(thread.state, State::Runnable | State::Delayed { .. });
        let alarms = self.machine.timers.0.iter().filter_map(|(id, timer)| match *id {
            TimerId::Alarm { process } | TimerId::Posix { process, .. } => {
                timer.deadline.filter(|_| tasks.is_command(process))
            }
            TimerId::Descriptor { .. } => None,
        });
        let mut deadlines = threads().filter_map(|thread| thread.wait.deadline).chain(alarms);
        let (horizon_ns, otherwise) = if readers.is_empty() {
            (TIMEOUT_NS_MAX, Need::Response)
        } else {
            (line_ends_ns.saturating_sub(clock.now_ns()), Need::Input)
        };
        let needs_time = *is_busy
            || threads().any(works)
            || deadlines.any(|deadline| clock.remaining_ns(deadline) < horizon_ns);
        (if needs_time { Need::Time } else { otherwise }, readers)
    }
}
