//! One thread's turn: from the scheduler's choice until the thread waits, yields or ends.

use std::ops::ControlFlow;

use holdover_engine::world::guest::Kernel;
use holdover_engine::world::syscall::file::take_delay;
use nix::errno::Errno;
use rand_core::Rng as _;

use super::startup::{Beginning, StageEnd};
use super::watchdog::Halt;
use super::{Supervisor, spin};
use crate::arch::{CounterRead, counter};
use crate::failure::Failure;
use crate::machine::clock::STEP_NS;
use crate::machine::task::{PollCounters, Serial, State, Thread, Wait};
use crate::machine::{Machine, journal};
use crate::rdrand;
use crate::syscall::{self, Call, Effect, Step};
use crate::tracee::{Status, Stop, signal_bit};

/// After this many fruitless calls in a row, each further one takes longer, up to a limit. So a
/// busy wait for seconds of simulated time needs thousands of calls, not millions.
const FRUITLESS_CALLS_FREE: u64 = 100;
const POLL_DELAY_NS_MAX: u64 = 10_000_000;

/// The same for clock readings that stop the thread, as one in a hundred does.
const READINGS_FREE: u64 = 10_000;

/// The same for the processor's counter. AWS-LC needs about 70,000 to seed itself.
const TIMESTAMPS_FREE: u64 = 200_000;

/// After this many in a row, that counter advances unevenly. Saved plans depend on the earlier values.
const EVEN_TIMESTAMPS: u64 = 16;

/// After this many local calls in a row, every hundredth counts as fruitless: the thread may be polling a file.
const LOCAL_CALLS_FREE: u64 = 20_000;

/// During a visit, a turn ends after this many calls, even if they take no time. Ctrl-C needs that.
const VISIT_CALLS_MAX: u64 = 1000;

#[derive(PartialEq, Eq)]
enum Next {
    Continue,
    Switch,
    CatchUp,
    /// The thread is parked before its call.
    StageEnd(StageEnd),
}

impl Supervisor {
    /// Breaks if the world has to catch up with the host.
    pub(super) fn take_turn(&mut self, kernel: &Kernel, serial: Serial) -> ControlFlow<()> {
        let mut thread =
            self.machine.tasks.threads.remove(&serial).expect("the scheduler chose it");
        self.last = (serial, thread.process);
        kernel.beat();
        journal::consult(kernel, move |kernel| kernel.note_thread_turn(serial));
        let next = self.drive(kernel, &mut thread);
        if let Ok(Next::StageEnd(stage_end)) = next {
            self.machine.tasks.threads.insert(serial, thread);
            let yields = self.is_starting_server();
            self.end_stage(kernel, stage_end, Beginning::InTurnOf(serial));
            return if yields { ControlFlow::Continue(()) } else { self.take_turn(kernel, serial) };
        }
        if let Err(errno) = next
            && errno != Errno::ESRCH
        {
            self.fail_to_trace(errno);
        }
        self.check_in(thread, next.is_err());
        if next == Ok(Next::CatchUp) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    pub(super) fn fail_to_trace(&mut self, errno: Errno) {
        let failure = Failure::cannot_start(format!("tracing failed: {}", errno.desc()));
        self.machine.failure.get_or_insert(failure);
    }

    fn drive(&mut self, kernel: &Kernel, thread: &mut Thread) -> nix::Result<Next> {
        let (mut next, mut signal) = (Next::Continue, 0);
        if std::mem::replace(&mut thread.state, State::Runnable) == State::Parked {
            next = self.answer(kernel, thread)?;
        }
        if thread.state != State::Parked {
            for other in self.machine.tasks.threads.values_mut() {
                other.wait.is_woken |= other.wait.retries;
            }
        }
        while next == Next::Continue {
            let reading_ns = thread.speed_check.reading_ns();
            self.machine.clock.publish(reading_ns);
            let halt = self.resume(kernel, thread, std::mem::take(&mut signal))?;
            let has_read_clock = self.machine.clock.collect(reading_ns);
            next = match halt {
                Halt::Stopped(Stop::Trap) => {
                    if thread.tracee.number() == libc::SYS_getcpu {
                        thread.speed_check.count(has_read_clock);
                    }
                    if let Some(stage_end) = self.examine_call(kernel, thread) {
                        (thread.state, thread.wait.is_woken) = (State::Parked, true);
                        return Ok(Next::StageEnd(stage_end));
                    }
                    self.answer(kernel, thread)?
                }
                Halt::Stopped(Stop::Spawned { is_vfork }) => {
                    self.adopt_child(thread, is_vfork)?;
                    Next::Switch
                }
                Halt::Stopped(Stop::Executed) => {
                    self.prepare_program(thread)?;
                    self.note_exec(thread);
                    Next::Switch
                }
                Halt::Stopped(Stop::Signal(libc::SIGSEGV)) => {
                    if let Some(effect) = self.emulate_counter(thread, has_read_clock)? {
                        self.pace(kernel, thread, effect)
                    } else {
                        signal = libc::SIGSEGV;
                        Next::Continue
                    }
                }
                Halt::Stopped(Stop::Signal(stop @ libc::SIGSTOP..=libc::SIGTTOU))
                    if Status::of(thread.tracee.id).defaults() & signal_bit(stop) != 0 =>
                {
                    self.machine.tasks.stop(thread.process, stop);
                    Next::Switch
                }
                Halt::Stopped(Stop::Signal(received)) => {
                    signal = received;
                    Next::Continue
                }
                Halt::Stopped(Stop::Paused | Stop::Boundary) => Next::Continue,
                Halt::Stopped(Stop::Exited(_)) => Next::Switch,
                Halt::Opening => {
                    // An image cannot hold this wait.
                    self.disturb_startup(kernel);
                    thread.wait.opens_fifo = true;
                    self.answer(kernel, thread)?
                }
                Halt::Spinning(cycle) => self.set_aside(thread, &cycle).map(|()| Next::Switch)?,
                Halt::Failed(failure) => {
                    self.machine.failure = Some(failure);
                    Next::Switch
                }
            };
        }
        if self.is_closure && thread.state != State::Parked && kernel.has_interrupted_sync() {
            self.collect_last_events(kernel, thread)?;
        }
        Ok(next)
    }

    /// Runs the thread to its next halt, and reads its call if it makes one. The stops for `rdrand` take
    /// no time and switch no thread, so a program that ignores its values runs as it would without them.
    pub(super) fn resume(
        &mut self,
        kernel: &Kernel,
        thread: &mut Thread,
        mut signal: i32,
    ) -> nix::Result<Halt> {
        loop {
            let tracee = &mut thread.tracee;
            let Machine { disk, limits, tasks, processor_random, .. } = &mut self.machine;
            let signal = std::mem::take(&mut signal);
            let halt = self.watchdog.run(kernel, &disk.view, tracee, signal, limits.computation)?;
            match halt {
                Halt::Stopped(Stop::Trap) => {
                    tracee.begin_call()?;
                    if rdrand::maps_code(tracee) {
                        rdrand::map_code(&tasks.processes[&thread.process], tracee)?;
                    } else if !self.note_call(kernel, thread) {
                        return Ok(halt);
                    }
                }
                Halt::Stopped(Stop::Signal(libc::SIGILL))
                    if rdrand::emulate(tracee, || processor_random.next_u64())? =>
                {
                    kernel.beat();
                    if let Err(failure) = self.count_call() {
                        return Ok(Halt::Failed(failure));
                    }
                }
                _ => return Ok(halt),
            }
        }
    }

    fn count_call(&mut self) -> Result<(), Failure> {
        self.calls += 1;
        let limit = self.machine.limits.system_calls;
        if self.calls > limit {
            let behavior = format!("made more than {limit} system calls");
            return Err(Failure::over_limit(&behavior, "system_calls"));
        }
        Ok(())
    }

    /// Runs the handler of the thread's system call, and applies its decision.
    fn answer(&mut self, kernel: &Kernel, thread: &mut Thread) -> nix::Result<Next> {
        if let Err(failure) = self.count_call() {
            self.machine.failure = Some(failure);
            return Ok(Next::Switch);
        }
        thread.wait.is_woken = false;
        thread.wait.descriptors.clear();
        let mut call = Call::new(&mut self.machine, thread, kernel);
        let (number, arguments) = (call.number, call.arguments);
        if let Some(used) = syscall::unmodelled::feature(number, arguments) {
            kernel.show(&used);
        }
        let outcome = if self.command.is_some() && self.calls.is_multiple_of(VISIT_CALLS_MAX) {
            call.machine.clock.spend(STEP_NS);
            Ok(Step::CatchUp)
        } else {
            syscall::handle(&mut call)
        };
        let effect = if outcome == Err(Errno::EAGAIN) { Effect::Fruitless } else { call.effect };
        self.report_timeouts(kernel);
        if !matches!(effect, Effect::Local | Effect::Listing) {
            let at_ns = self.machine.clock.now_ns();
            tracing::trace!(host = %kernel.host_name(), at_ns, thread = thread.visible_id, "{}{arguments:x?} = {outcome:?}", syscall::name(number));
        }
        match outcome {
            Ok(Step::Park) => {
                (thread.state, thread.poll_counters) = (State::Parked, PollCounters::default());
                return Ok(Next::Switch);
            }
            Ok(Step::CatchUp) => {
                (thread.state, thread.wait.is_woken) = (State::Parked, true);
                self.machine.tasks.next = Some(thread.serial);
                return Ok(Next::CatchUp);
            }
            Ok(Step::Pass) => thread.tracee.pass()?,
            Ok(Step::Interrupt) => thread.tracee.finish_restartably()?,
            Ok(Step::Return(value)) => thread.tracee.finish(Ok(value))?,
            Err(errno) => thread.tracee.finish(Err(errno))?,
        }
        thread.wait = Wait::default();
        match outcome {
            // The handler's view must still hold when the real kernel acts on it.
            Ok(Step::Interrupt) | Err(Errno::EINTR) => Ok(Next::Continue),
            Ok(Step::Pass) if effect == Effect::Shared => Ok(Next::Continue),
            _ => Ok(self.pace(kernel, thread, effect)),
        }
    }

    /// Charges simulated time for a completed call, and decides whether the turn goes on.
    fn pace(&mut self, kernel: &Kernel, thread: &mut Thread, effect: Effect) -> Next {
        let PollCounters {
            fruitless_calls,
            local_calls,
            listings,
            clock_readings,
            timestamps,
            aside_ns,
            ..
        } = &mut thread.poll_counters;
        *aside_ns = 0;
        let mut delay_ns = std::mem::take(&mut thread.latency_ns);
        if effect == Effect::Shared {
            (*fruitless_calls, *local_calls, *listings) = (0, 0, 0);
            (*clock_readings, *timestamps) = (0, 0);
            delay_ns +=
                journal::consult(kernel, |kernel| kernel.call(take_delay)).as_nanos() as u64;
        } else if matches!(effect, Effect::Local | Effect::Listing) && {
            let count = if effect == Effect::Local { local_calls } else { listings };
            *count += 1;
            *count < LOCAL_CALLS_FREE || *count % 100 != 0
        } {
            return if self.machine.failure.is_some() { Next::Switch } else { Next::Continue };
        } else {
            let (count, free) = match effect {
                Effect::Reading => (clock_readings, READINGS_FREE),
                Effect::Timestamp => (timestamps, TIMESTAMPS_FREE),
                _ => (fruitless_calls, FRUITLESS_CALLS_FREE),
            };
            *count += 1;
            delay_ns += POLL_DELAY_NS_MAX.min(count.saturating_sub(free) * STEP_NS);
        }
        self.machine.clock.spend(STEP_NS);
        if delay_ns > 0 {
            thread.state = State::Delayed { until_ns: self.machine.clock.now_ns() + delay_ns };
            return Next::Switch;
        }
        let is_preempted = self.schedule.next_u64().is_multiple_of(self.turn_calls_mean)
            || matches!(effect, Effect::Fruitless | Effect::Reading)
            || effect == Effect::Timestamp && thread.poll_counters.timestamps <= EVEN_TIMESTAMPS
            || self.machine.tasks.next.is_some()
            || Self::active_freezes(kernel).len() != self.frozen.len()
            || self.must_return(kernel);
        if is_preempted { Next::Switch } else { Next::Continue }
    }

    /// Whether a thread has done nothing since its previous timestamp, like a worker of `OpenBLAS` that
    /// waits for another thread.
    fn repeats_timestamp(&self, thread: &mut Thread) -> nix::Result<bool> {
        if self.machine.tasks.threads.values().all(|other| other.process != thread.process) {
            return Ok(false);
        }
        let state = spin::state_beside_counter(&thread.tracee)?;
        Ok(std::mem::replace(&mut thread.poll_counters.timestamp_state, state) == state)
    }

    /// Answers a read of the processor's counter. Returns `None` for any other fault.
    fn emulate_counter(
        &mut self,
        thread: &mut Thread,
        has_read_clock: bool,
    ) -> nix::Result<Option<Effect>> {
        let Machine { clock, random, .. } = &mut self.machine;
        // AWS-LC seeds itself from the jitter of this counter, and aborts if there is none.
        let is_even = thread.poll_counters.timestamps < EVEN_TIMESTAMPS;
        let now_ns = || clock.now_ns() + if is_even { 0 } else { random.next_u64() % STEP_NS };
        let mut registers = thread.tracee.current_registers()?;
        let Some(read) = counter::complete(&mut registers, thread.tracee.memory(), now_ns) else {
            return Ok(None);
        };
        thread.tracee.set_registers(&registers)?;
        Ok(Some(match read {
            CounterRead::Frequency => Effect::Local,
            CounterRead::Value => {
                // A loop that compares the counter with a clock calibrates it, and would take long.
                let is_waiting = self.repeats_timestamp(thread)? || has_read_clock;
                if is_waiting { Effect::Fruitless } else { Effect::Timestamp }
            }
        }))
    }
}
