//! One traced thread: resuming it, and running system calls in it.
//!
//! `nix` cannot represent real-time signals, so resuming and waiting use `libc`.

mod mapping;
mod memory;
mod status;

use std::cell::Cell;
use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;

use nix::errno::Errno;
use nix::sys::ptrace;
use nix::unistd::Pid;

use crate::arch::{ERESTARTSYS, Registers};
use crate::cpu_time;
pub(crate) use mapping::{Mapping, detailed_mappings, mappings, pages_in_use};
pub(crate) use memory::{Buffers, Memory};
pub(crate) use status::{Status, signal_bit};

const OWN_TRACEES: i32 = libc::__WALL | libc::__WNOTHREAD;

/// Why a thread has stopped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Stop {
    /// The seccomp filter intercepted a system call.
    Trap,
    /// A system call begins or ends, after [`Resume::ToBoundary`].
    Boundary,
    Spawned {
        is_vfork: bool,
    },
    Executed,
    /// A new thread's first stop, or the result of `PTRACE_INTERRUPT`.
    Paused,
    Signal(i32),
    Exited(ExitStatus),
}

#[derive(Clone, Copy)]
#[repr(u32)]
pub(crate) enum Resume {
    Freely = libc::PTRACE_CONT,
    ToBoundary = libc::PTRACE_SYSCALL,
    OneInstruction = libc::PTRACE_SINGLESTEP,
}

/// Waits for a stop of `thread`, or of any of the calling thread's tracees.
pub(crate) fn wait(thread: Option<Pid>) -> nix::Result<(Pid, Stop)> {
    let (kind, id) = thread.map_or((libc::P_ALL, 0), |thread| (libc::P_PID, thread.as_raw()));
    let flags = libc::WEXITED | libc::WNOWAIT | OWN_TRACEES;
    // SAFETY: the structure is valid when zeroed and for writes, and `waitid` fills in the thread's id.
    let (id, code) = unsafe {
        let mut info: libc::siginfo_t = std::mem::zeroed();
        Errno::result(libc::waitid(kind, id as libc::id_t, &raw mut info, flags))?;
        (Pid::from_raw(info.si_pid()), info.si_code)
    };
    // Reaping a process removes its clock.
    if matches!(code, libc::CLD_EXITED | libc::CLD_KILLED | libc::CLD_DUMPED) {
        cpu_time::count(id);
    }
    wait_uncounted(Some(id))
}

/// Like [`wait`], with one system call less, but the CPU time of a process that ends is lost.
fn wait_uncounted(thread: Option<Pid>) -> nix::Result<(Pid, Stop)> {
    let mut status = 0;
    // SAFETY: `status` is valid for writes.
    let id = Errno::result(unsafe {
        libc::waitpid(thread.map_or(-1, Pid::as_raw), &raw mut status, OWN_TRACEES)
    })?;
    let stop = match status >> 16 {
        _ if !libc::WIFSTOPPED(status) => Stop::Exited(ExitStatus::from_raw(status)),
        libc::PTRACE_EVENT_SECCOMP => Stop::Trap,
        libc::PTRACE_EVENT_CLONE | libc::PTRACE_EVENT_FORK => Stop::Spawned { is_vfork: false },
        libc::PTRACE_EVENT_VFORK => Stop::Spawned { is_vfork: true },
        libc::PTRACE_EVENT_EXEC => Stop::Executed,
        libc::PTRACE_EVENT_STOP => Stop::Paused,
        _ if libc::WSTOPSIG(status) == libc::SIGTRAP | 0x80 => Stop::Boundary,
        _ => Stop::Signal(libc::WSTOPSIG(status)),
    };
    Ok((Pid::from_raw(id), stop))
}

/// Repeats `call` while a signal interrupts it.
pub(crate) fn uninterrupted<T>(mut call: impl FnMut() -> nix::Result<T>) -> nix::Result<T> {
    loop {
        match call() {
            Err(Errno::EINTR) => {}
            result => return result,
        }
    }
}

pub(crate) struct Tracee {
    /// The thread id in the supervisor's namespace.
    pub(crate) id: Pid,
    /// The registers at the start of the current system call.
    pub(crate) registers: Registers,
    /// The latest stop.
    pub(crate) stop: Stop,
    /// Whether the thread is still before its call, rather than at the end of a substitute.
    is_at_entry: bool,
    /// Whether the real kernel may still be answering its call, which an interruption could restart.
    pub(crate) is_passing: bool,
    /// Whether the thread was last resumed to exit, or with a signal that may end it.
    may_end: Cell<bool>,
    /// Stops of other threads that were reported while this one ran.
    pub(crate) side_effects: Vec<(Pid, Stop)>,
    pub(crate) exit: Option<ExitStatus>,
}

impl Tracee {
    pub(crate) fn new(id: Pid) -> Self {
        Self {
            id,
            registers: Registers::zeroed(),
            stop: Stop::Paused,
            is_at_entry: false,
            is_passing: false,
            may_end: Cell::new(false),
            side_effects: Vec::new(),
            exit: None,
        }
    }

    pub(crate) fn memory(&self) -> Memory {
        Memory(self.id)
    }

    pub(crate) fn number(&self) -> i64 {
        self.registers.number()
    }

    pub(crate) fn arguments(&self) -> [u64; 6] {
        self.registers.arguments()
    }

    /// The registers at the latest stop.
    pub(crate) fn current_registers(&self) -> nix::Result<Registers> {
        let shown = Registers::read(self.id)?;
        Ok(if self.stop == Stop::Boundary {
            shown.with_hidden_from(&self.registers)
        } else {
            shown
        })
    }

    pub(crate) fn set_registers(&self, registers: &Registers) -> nix::Result<()> {
        registers.write(self.id)
    }

    /// Whether the thread has left its stop, which only `SIGKILL` can cause.
    pub(crate) fn is_dying(&self) -> bool {
        ptrace::getevent(self.id).is_err()
    }

    pub(crate) fn resume(&self, how: Resume, signal: i32) {
        self.may_end
            .set(signal != 0 || matches!(self.number(), libc::SYS_exit | libc::SYS_exit_group));
        // SAFETY: these requests take no pointer. If the thread was killed, the next wait says so.
        unsafe { libc::ptrace(how as u32, self.id.as_raw(), 0_usize, signal as usize) };
    }

    /// Waits for the thread's next stop. Fails with `EINTR` at a tick of the watchdog.
    pub(crate) fn wait(&mut self) -> nix::Result<Stop> {
        loop {
            // A process's first thread is not reported dead until the others have been reaped.
            let (id, stop) = if self.may_end.get() { wait(None) } else { wait_uncounted(None) }?;
            match stop {
                // `execve` gives the thread the id of its process.
                Stop::Executed => self.id = id,
                _ if id != self.id => {
                    self.side_effects.push((id, stop));
                    continue;
                }
                Stop::Exited(status) => self.exit = Some(status),
                _ => {}
            }
            (self.stop, self.is_passing) = (stop, false);
            return Ok(stop);
        }
    }

    pub(crate) fn advance(&mut self, how: Resume) -> nix::Result<Stop> {
        if self.exit.is_some() {
            return Err(Errno::ESRCH);
        }
        self.resume(how, 0);
        uninterrupted(|| self.wait())
    }

    pub(crate) fn advance_to_boundary(&mut self) -> nix::Result<()> {
        while self.advance(Resume::ToBoundary)? != Stop::Boundary {}
        Ok(())
    }

    /// Returns the new thread after [`Stop::Spawned`], once it has stopped too.
    pub(crate) fn take_child(&mut self) -> nix::Result<Self> {
        let id = Pid::from_raw(ptrace::getevent(self.id)? as i32);
        match self.side_effects.iter().position(|(other, _)| *other == id) {
            Some(index) => _ = self.side_effects.remove(index),
            None => _ = uninterrupted(|| wait(Some(id)))?,
        }
        Ok(Self::new(id))
    }

    /// Reads the system call after [`Stop::Trap`].
    pub(crate) fn begin_call(&mut self) -> nix::Result<()> {
        self.registers = self.current_registers()?;
        self.is_at_entry = true;
        Ok(())
    }

    /// Reads the registers at the end of an `execve`, so that calls can be run in the new program.
    pub(crate) fn enter_program(&mut self) -> nix::Result<()> {
        self.registers = self.current_registers()?.with_hidden_from(&Registers::zeroed());
        self.is_at_entry = false;
        Ok(())
    }

    /// Reads the registers after [`Stop::Paused`]. Returns whether the pause has ended a wait in `open`.
    pub(crate) fn was_interrupted(&mut self) -> nix::Result<bool> {
        let Some(call) = self.current_registers()?.interrupted_open(self.memory()) else {
            return Ok(false);
        };
        (self.registers, self.is_at_entry) = (call, false);
        Ok(true)
    }

    /// The keys and values that the kernel has passed to a program that has not run yet, by their addresses.
    pub(crate) fn auxiliary_vector(&self) -> nix::Result<Vec<(u64, [u64; 2])>> {
        let memory = self.memory();
        // The stack holds the argument count, the arguments, the environment and the auxiliary vector.
        let mut address = self.registers.stack_pointer();
        address += 8 * (memory.read::<u64>(address)? + 2);
        while memory.read::<u64>(address)? != 0 {
            address += 8;
        }
        let entries = (address + 8..)
            .step_by(16)
            .map(|address| Ok((address, memory.read::<[u64; 2]>(address)?)));
        entries.take_while(|entry| !matches!(entry, Ok((_, [libc::AT_NULL, _])))).collect()
    }

    /// Runs a system call in the thread, in place of its own or after an earlier one. It must not block.
    pub(crate) fn execute(&mut self, number: i64, arguments: &[u64]) -> nix::Result<u64> {
        self.execute_at(self.registers.call_site(), number, arguments)
    }

    /// Like [`execute`](Self::execute), with the address of a call instruction.
    pub(crate) fn execute_at(
        &mut self,
        instruction: u64,
        number: i64,
        arguments: &[u64],
    ) -> nix::Result<u64> {
        let call = self.registers.with_call(number, arguments);
        if !std::mem::take(&mut self.is_at_entry) {
            self.set_registers(&call.before_call(instruction))?;
            // The way back into the kernel leads through user mode, where no handler may run.
            let mask = self.swap_signal_mask(u64::MAX);
            self.advance_to_boundary()?;
            self.swap_signal_mask(mask);
        } else if number != self.number() || !self.arguments().starts_with(arguments) {
            self.set_registers(&call)?;
        }
        self.advance_to_boundary()?;
        match self.current_registers()?.result() as i64 {
            // The kernel's internal codes for restarting a call.
            -516..=-512 => Err(Errno::EINTR),
            code @ -4095..0 => Err(Errno::from_raw(-code as i32)),
            value => Ok(value as u64),
        }
    }

    pub(crate) fn swap_signal_mask(&self, mask: u64) -> u64 {
        let mut previous = 0_u64;
        // SAFETY: both pointers are valid for the given size.
        unsafe {
            libc::ptrace(
                libc::PTRACE_GETSIGMASK,
                self.id.as_raw(),
                size_of::<u64>(),
                &raw mut previous,
            );
            libc::ptrace(
                libc::PTRACE_SETSIGMASK,
                self.id.as_raw(),
                size_of::<u64>(),
                &raw const mask,
            );
        }
        previous
    }

    /// Lets the real kernel answer the thread's call.
    pub(crate) fn pass(&mut self) -> nix::Result<()> {
        if self.is_at_entry {
            self.is_passing = true;
            return Ok(());
        }
        let result = self.execute(self.number(), &[]);
        self.finish(result)
    }

    /// Makes the thread's call return `result`.
    pub(crate) fn finish(&mut self, result: nix::Result<u64>) -> nix::Result<()> {
        let value = result.unwrap_or_else(|errno| -(errno as i64) as u64);
        self.set_registers(&self.registers.with_result(value).outside_call())
    }

    /// Ends the call for a pending signal. The kernel restarts it if the handler has `SA_RESTART`.
    pub(crate) fn finish_restartably(&mut self) -> nix::Result<()> {
        // On aarch64, a restart gets the first argument of the latest call, which may be a substitute.
        self.execute(libc::SYS_getpid, &[])?;
        self.set_registers(&self.registers.with_result(-ERESTARTSYS as u64))
    }

    /// Brings the thread back to the start of its call. No signal may be due.
    pub(crate) fn repeat_call(&mut self) -> nix::Result<()> {
        self.rewind()?;
        while self.advance(Resume::Freely)? != Stop::Trap {}
        self.begin_call()
    }

    /// Makes the thread repeat its call from user mode.
    pub(crate) fn rewind(&mut self) -> nix::Result<()> {
        self.set_registers(&self.registers.before_call(self.registers.call_site()))
    }
}
