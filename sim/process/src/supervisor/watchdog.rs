//! Resumes a thread, and steps in if it does not reach another system call.
//!
//! Real time decides only when to look. Looking leaves no trace in a thread that is making progress.

use std::collections::BTreeSet;
use std::sync::Once;
use std::time::Duration;
use std::{fs, io, mem, ptr};

use holdover_engine::world::guest::Kernel;
use nix::errno::Errno;
use nix::sys::ptrace;
use nix::sys::signal::SigSet;
use nix::unistd::{Pid, gettid};

use super::spin::{self, Cycle, Probe};
use crate::failure::Failure;
use crate::sandbox::View;
use crate::syscall;
use crate::tracee::{Resume, Status, Stop, Tracee, uninterrupted};

const TICK: Duration = Duration::from_millis(25);

/// A host that has spun tends to do so again, as `MySQL` does for each new thread. Each tick is then
/// split into this many, at which the thread is looked for in the known loops.
const GLANCES_PER_TICK: u32 = 12;

/// The CPU time before the first test for a spin. Each further test waits four times as long.
const FIRST_PROBE: Duration = Duration::from_millis(40);

/// Most spins are short loops, and most first tests meet an interpreter at work.
const FIRST_PROBE_STEPS: usize = 64;

/// A thread that sleeps in the real kernel for this many ticks will never wake.
const SLEEPING_TICKS_MAX: u32 = 80;

pub(super) enum Halt {
    Stopped(Stop),
    /// The thread is in a loop that only another thread can end.
    Spinning(Cycle),
    /// The thread slept in the `open` of a FIFO, and was interrupted. Its registers are those of that call.
    Opening,
    Failed(Failure),
}

/// A timer that interrupts the calling thread's waits.
pub(super) struct Watchdog {
    timer: libc::timer_t,
    /// The timer's signal. It is blocked outside waits, because it would interrupt file copies.
    tick: SigSet,
    /// The addresses of the instructions in which threads have spun.
    known_loops: BTreeSet<u64>,
    longest_cycle_steps: usize,
}

impl Watchdog {
    pub(super) fn start() -> io::Result<Self> {
        extern "C" fn interrupt(_: i32) {}
        static HANDLER: Once = Once::new();
        let (signal, mut timer) = (libc::SIGRTMAX() - 3, ptr::null_mut());
        let mut set = *SigSet::empty().as_ref();
        // SAFETY: the set is initialised.
        let blocked = unsafe {
            libc::sigaddset(&raw mut set, signal);
            SigSet::from_sigset_t_unchecked(set)
        };
        blocked.thread_block()?;
        // SAFETY: the structures are valid when zeroed, and the handler does nothing.
        unsafe {
            HANDLER.call_once(|| {
                let action = libc::sigaction {
                    sa_sigaction: interrupt as *const () as usize,
                    ..mem::zeroed()
                };
                libc::sigaction(signal, &raw const action, ptr::null_mut());
            });
            let mut event: libc::sigevent = mem::zeroed();
            (event.sigev_notify, event.sigev_signo) = (libc::SIGEV_THREAD_ID, signal);
            event.sigev_notify_thread_id = gettid().as_raw();
            Errno::result(libc::timer_create(
                libc::CLOCK_MONOTONIC,
                &raw mut event,
                &raw mut timer,
            ))?;
        }
        let watchdog =
            Self { timer, tick: blocked, known_loops: BTreeSet::new(), longest_cycle_steps: 0 };
        watchdog.interrupt_every(TICK);
        Ok(watchdog)
    }

    fn interrupt_every(&self, interval: Duration) {
        let interval = libc::timespec { tv_sec: 0, tv_nsec: interval.subsec_nanos().into() };
        let setting = libc::itimerspec { it_interval: interval, it_value: interval };
        // SAFETY: the timer exists, and the setting is valid for reads.
        unsafe { libc::timer_settime(self.timer, 0, &raw const setting, ptr::null_mut()) };
    }

    /// Tests a thread for a spin, if it is in a known loop.
    fn glance(&self, tracee: &mut Tracee) -> nix::Result<Probe> {
        match pause(tracee)? {
            None if self
                .known_loops
                .contains(&tracee.current_registers()?.instruction_pointer()) =>
            {
                spin::probe(tracee, self.longest_cycle_steps + 1)
            }
            result => Ok(result.unwrap_or(Probe::Progresses)),
        }
    }

    /// Resumes the thread unless the probe has halted it.
    fn conclude(&mut self, tracee: &mut Tracee, probe: Probe) -> Option<Halt> {
        match probe {
            Probe::Spins(cycle) => {
                self.interrupt_every(TICK / GLANCES_PER_TICK);
                self.known_loops.extend(&cycle.code);
                self.longest_cycle_steps = self.longest_cycle_steps.max(cycle.code.len());
                Some(Halt::Spinning(cycle))
            }
            Probe::Stopped(stop) => Some(Halt::Stopped(stop)),
            Probe::Progresses => {
                tracee.resume(Resume::Freely, 0);
                None
            }
        }
    }

    pub(super) fn run(
        &mut self,
        kernel: &Kernel,
        view: &View,
        tracee: &mut Tracee,
        signal: i32,
        limit: Duration,
    ) -> nix::Result<Halt> {
        let (mut since, mut next_probe, mut sleeping_ticks) = (None, FIRST_PROBE, 0);
        let mut glances = 0_u32;
        tracee.resume(Resume::Freely, signal);
        loop {
            self.tick.thread_unblock()?;
            let stop = tracee.wait();
            self.tick.thread_block()?;
            match stop {
                Err(Errno::EINTR) => kernel.beat(),
                stop => return stop.map(Halt::Stopped),
            }
            if !self.known_loops.is_empty() {
                glances += 1;
                if glances.is_power_of_two() && signal == 0 && !tracee.is_passing {
                    let probe = self.glance(tracee)?;
                    if let Some(halt) = self.conclude(tracee, probe) {
                        return Ok(halt);
                    }
                }
                if !glances.is_multiple_of(GLANCES_PER_TICK) {
                    continue;
                }
            }
            let used = user_time(tracee.id).unwrap_or_default();
            let used = used.saturating_sub(*since.get_or_insert(used));
            sleeping_ticks =
                if Status::of(tracee.id).is_sleeping() { sleeping_ticks + 1 } else { 0 };
            if sleeping_ticks > 0 && syscall::opens_fifo(view, tracee, current_call(tracee.id)) {
                match pause(tracee)? {
                    Some(Probe::Stopped(stop)) => return Ok(Halt::Stopped(stop)),
                    None if tracee.was_interrupted()? => return Ok(Halt::Opening),
                    _ => tracee.resume(Resume::Freely, 0),
                }
            }
            if sleeping_ticks > SLEEPING_TICKS_MAX {
                let feature = format!("a blocking `{}`", syscall::name(current_call(tracee.id).0));
                return Ok(Halt::Failed(Failure::unsupported(&feature)));
            }
            if used > limit {
                return Ok(Halt::Failed(Failure::spins(format!(
                    "a thread computed for {limit:?} without waiting, and no other thread can run meanwhile; \
                     add a sleep to a busy-wait loop, or raise the limit `computation`"
                ))));
            }
            if used >= next_probe {
                // About 15 µs per step, so a later probe adds a tenth to the time so far.
                let steps_max = if next_probe == FIRST_PROBE {
                    FIRST_PROBE_STEPS
                } else {
                    (next_probe.as_micros() / 150) as usize
                };
                next_probe *= 4;
                let probe = pause(tracee)?.map_or_else(|| spin::probe(tracee, steps_max), Ok)?;
                if let Some(halt) = self.conclude(tracee, probe) {
                    return Ok(halt);
                }
            }
        }
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        // SAFETY: the timer exists.
        unsafe { libc::timer_delete(self.timer) };
    }
}

/// Stops a running thread. Returns a result if it has stopped by itself in the meantime.
fn pause(tracee: &mut Tracee) -> nix::Result<Option<Probe>> {
    let _ = ptrace::interrupt(tracee.id);
    Ok(match uninterrupted(|| tracee.wait())? {
        Stop::Paused => None,
        Stop::Trap => {
            // The interruption may still be pending, and the call must not notice it.
            tracee.begin_call()?;
            tracee.rewind()?;
            Some(Probe::Progresses)
        }
        stop => Some(Probe::Stopped(stop)),
    })
}

/// The number of the call in which a thread sleeps, or -1, and its arguments.
fn current_call(thread: Pid) -> (i64, [u64; 6]) {
    let call = fs::read_to_string(format!("/proc/{thread}/syscall")).unwrap_or_default();
    let mut fields = call.split(' ');
    let number = fields.next().and_then(|number| number.parse().ok()).unwrap_or(-1);
    let mut argument = || u64::from_str_radix(fields.next()?.strip_prefix("0x")?, 16).ok();
    (number, std::array::from_fn(|_| argument().unwrap_or(0)))
}

fn user_time(thread: Pid) -> Option<Duration> {
    let stat = fs::read(format!("/proc/{thread}/task/{thread}/stat")).ok()?;
    let ticks: u64 = String::from_utf8_lossy(&stat)
        .rsplit_once(')')?
        .1
        .split_whitespace()
        .nth(11)?
        .parse()
        .ok()?;
    Some(Duration::from_millis(10 * ticks))
}
