//! An intercepted system call, and the ways to answer it.

use std::cell::OnceCell;
use std::fs;
use std::os::fd::OwnedFd;
use std::path::PathBuf;

use holdover_engine::world::guest::Kernel;
use nix::errno::Errno;
use nix::poll::PollFlags;
use nix::sys::stat::{FileStat, fstat};

use crate::failure::Failure;
use crate::machine::Machine;
use crate::machine::clock::{Deadline, SCRATCH, SECOND_NS};
use crate::machine::task::Thread;
use crate::tracee::{Memory, Status};

pub(crate) struct Call<'a> {
    pub(crate) machine: &'a mut Machine,
    pub(crate) thread: &'a mut Thread,
    pub(crate) kernel: &'a Kernel,
    pub(crate) number: i64,
    pub(crate) arguments: [u64; 6],
    pub(crate) memory: Memory,
    pub(crate) effect: Effect,
    /// The first path that was read, and its address.
    first_path: OnceCell<(u64, nix::Result<PathBuf>)>,
}

/// A handler's decision. An `Err` is returned to the program.
pub(crate) type Outcome = nix::Result<Step>;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Step {
    /// The real kernel answers.
    Pass,
    Return(u64),
    /// The thread waits, and the handler runs again when it is woken.
    Park,
    /// The handler runs again once the world's clock has caught up with the host's.
    CatchUp,
    /// A signal handler runs, and then the call fails or restarts.
    Interrupt,
}

/// The meaning of a call for the schedule.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Effect {
    /// It takes no time and is no occasion to switch threads. So a run does not depend on how many
    /// files a program reads, which varies with its installation.
    Local,
    /// Like `Local`, but counted apart, because saved plans depend on the number of local calls.
    Listing,
    /// Another thread or host may notice it.
    Shared,
    /// It found nothing to do, as in a polling loop.
    Fruitless,
    /// It read a clock, which both polling loops and working ones do.
    Reading,
    /// It read the processor's counter, with no other clock reading just before.
    Timestamp,
}

/// A copy of one of the program's descriptors.
pub(super) struct Descriptor {
    pub(super) file: OwnedFd,
    pub(super) status: FileStat,
    pub(super) kind: Kind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Socket {
        stand_in: u64,
        socket: i32,
    },
    Timer {
        stand_in: u64,
    },
    Output {
        stream: usize,
    },
    Random,
    Procfs,
    /// A regular file or a directory.
    File,
    /// `/dev/null` and other devices that never block.
    Device,
    /// Either end of a pseudoterminal. Only a visit creates them.
    Terminal,
    /// A pipe, Unix socket or other object of the real kernel that can block.
    Channel,
}

/// The fraction of a `timespec` or a `timeval`, in nanoseconds.
#[derive(Clone, Copy)]
pub(super) enum Unit {
    Nanoseconds = 1,
    Microseconds = 1000,
}

impl Unit {
    pub(super) fn split(self, time_ns: u64) -> [u64; 2] {
        [time_ns / SECOND_NS, time_ns % SECOND_NS / self as u64]
    }
}

pub(super) const SUCCESS: Outcome = Ok(Step::Return(0));

pub(super) fn has(flags: u64, flag: i32) -> bool {
    flags as i32 & flag != 0
}

impl<'a> Call<'a> {
    /// The call at which the thread has stopped.
    pub(crate) fn new(
        machine: &'a mut Machine,
        thread: &'a mut Thread,
        kernel: &'a Kernel,
    ) -> Self {
        let tracee = &thread.tracee;
        let (number, arguments, memory) = (tracee.number(), tracee.arguments(), tracee.memory());
        Self {
            machine,
            thread,
            kernel,
            number,
            arguments,
            memory,
            effect: Effect::Shared,
            first_path: OnceCell::new(),
        }
    }

    /// Reads a path argument, in which several handlers are interested.
    pub(super) fn path(&self, address: u64) -> nix::Result<PathBuf> {
        let read = || self.memory.read_path(address);
        let (first, path) = self.first_path.get_or_init(|| (address, read()));
        if *first == address { path.clone() } else { read() }
    }

    pub(super) fn borrow(&self, descriptor: u64) -> nix::Result<OwnedFd> {
        self.machine.tasks.processes[&self.thread.process].borrow(descriptor)
    }

    /// The path of an open directory, or the working directory for `AT_FDCWD`.
    pub(super) fn directory(&self, descriptor: u64) -> Option<PathBuf> {
        if descriptor as i32 == libc::AT_FDCWD {
            return fs::read_link(format!("/proc/{}/cwd", self.thread.tracee.id)).ok();
        }
        self.machine.disk.view.path_of(self.borrow(descriptor).ok()?).ok()
    }

    pub(super) fn descriptor(&self, descriptor: u64) -> nix::Result<Descriptor> {
        let file = self.borrow(descriptor)?;
        let status = fstat(&file)?;
        let kind = match status.st_mode & libc::S_IFMT {
            libc::S_IFREG if status.st_dev == self.machine.procfs.device => Kind::Procfs,
            libc::S_IFREG | libc::S_IFDIR => Kind::File,
            libc::S_IFCHR
                if [libc::makedev(1, 8), libc::makedev(1, 9)].contains(&status.st_rdev) =>
            {
                Kind::Random
            }
            libc::S_IFCHR if matches!(libc::major(status.st_rdev), 5 | 136) => Kind::Terminal,
            libc::S_IFCHR => Kind::Device,
            libc::S_IFSOCK => match self.machine.stand_ins.find(status.st_ino) {
                Some((stand_in, Some(socket))) => Kind::Socket { stand_in, socket },
                Some((stand_in, None)) => Kind::Timer { stand_in },
                None => Kind::Channel,
            },
            _ => self
                .machine
                .output
                .stream_of(&status)
                .map_or(Kind::Channel, |stream| Kind::Output { stream }),
        };
        Ok(Descriptor { file, status, kind })
    }

    /// Gives the program a stand-in. Returns its descriptor and the stand-in's id.
    pub(super) fn create_stand_in(
        &mut self,
        socket: Option<i32>,
        flags: u64,
    ) -> nix::Result<(u64, u64)> {
        let kind = libc::SOCK_STREAM | flags as i32 & (libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC);
        self.execute(libc::SYS_socketpair, &[libc::AF_UNIX as u64, kind as u64, 0, SCRATCH])?;
        let [kept, taken] = self.memory.read::<[u32; 2]>(SCRATCH)?.map(u64::from);
        let (program_end, own_end) = (self.borrow(kept)?, self.borrow(taken)?);
        self.execute(libc::SYS_close, &[taken])?;
        Ok((kept, self.machine.stand_ins.add(self.kernel, socket, &program_end, own_end)?))
    }

    pub(super) fn execute(&mut self, number: i64, arguments: &[u64]) -> nix::Result<u64> {
        self.thread.tracee.execute(number, arguments)
    }

    /// Runs the call itself, which must not block, and returns its result.
    pub(super) fn execute_unchanged(&mut self) -> nix::Result<u64> {
        self.execute(self.number, &[])
    }

    /// Runs the call with one argument replaced.
    pub(super) fn execute_with(&mut self, index: usize, value: u64) -> nix::Result<u64> {
        let mut arguments = self.arguments;
        arguments[index] = value;
        self.execute(self.number, &arguments)
    }

    pub(super) fn fail(&mut self, failure: Failure) -> Outcome {
        self.machine.failure.get_or_insert(failure);
        Err(Errno::ENOSYS)
    }

    pub(super) fn is_ahead(&self) -> bool {
        self.machine.clock.lead_ns() > 0
    }

    pub(super) fn read_time_ns(&self, address: u64, unit: Unit) -> nix::Result<u64> {
        let [seconds, fraction] = self.memory.read::<[u64; 2]>(address)?;
        if (seconds as i64) < 0 || fraction >= SECOND_NS {
            return Err(Errno::EINVAL);
        }
        Ok(seconds.saturating_mul(SECOND_NS).saturating_add(fraction * unit as u64))
    }

    /// Sets the call's deadline, unless an earlier attempt has.
    pub(super) fn set_deadline(&mut self, deadline: Deadline) {
        if self.thread.wait.deadline.is_none() {
            self.thread.wait.deadline = Some(deadline);
            match self.remaining_ns() {
                0 => self.effect = Effect::Fruitless,
                timeout_ns => self.machine.timeouts_ns.push(timeout_ns),
            }
        }
    }

    pub(super) fn set_timeout(&mut self, timeout_ns: u64) {
        self.set_deadline(self.machine.clock.after(timeout_ns));
    }

    /// Sets the timeout from an optional `timespec` or `timeval`.
    pub(super) fn read_timeout(&mut self, address: u64, unit: Unit) -> nix::Result<()> {
        if address != 0 && self.thread.wait.deadline.is_none() {
            self.set_timeout(self.read_time_ns(address, unit)?);
        }
        Ok(())
    }

    pub(super) fn remaining_ns(&self) -> u64 {
        self.thread
            .wait
            .deadline
            .map_or(u64::MAX, |deadline| self.machine.clock.remaining_ns(deadline))
    }

    pub(super) fn watch(&mut self, file: OwnedFd, events: PollFlags) {
        self.thread.wait.descriptors.push((file, events));
    }

    /// The thread's signal state, if any signal is pending.
    pub(super) fn pending_signals(&mut self) -> Option<Status> {
        let status = self.thread.may_have_signal.then(|| Status::of(self.thread.tracee.id));
        let status = status.filter(|status| status.pending() != 0);
        self.thread.may_have_signal = status.is_some();
        status
    }

    /// Whether a signal ends a wait under `mask`, or under the thread's own mask.
    pub(super) fn is_interrupted(&mut self, mask: Option<u64>) -> bool {
        self.pending_signals().is_some_and(|status| {
            status.pending() & !mask.unwrap_or(status.blocked()) & !status.ignored() != 0
        })
    }

    /// Waits in a call that `SA_RESTART` restarts, unless it has a timeout.
    pub(super) fn block(&mut self, on_timeout: Outcome) -> Outcome {
        if self.thread.wait.deadline.is_some() {
            return self.block_unrestartably(on_timeout, 0);
        }
        Ok(if self.is_interrupted(None) { Step::Interrupt } else { Step::Park })
    }

    /// Waits in a call that any handler ends. `mask_address` points to an optional temporary signal mask.
    pub(super) fn block_unrestartably(
        &mut self,
        on_timeout: Outcome,
        mask_address: u64,
    ) -> Outcome {
        let mask = (mask_address != 0).then(|| self.memory.read(mask_address)).transpose()?;
        if self.is_interrupted(mask) {
            if mask.is_some() {
                // Returns at once, and has the kernel restore the mask after the handler.
                self.execute(libc::SYS_rt_sigsuspend, &[mask_address, size_of::<u64>() as u64])?;
            }
            return Err(Errno::EINTR);
        }
        if self.remaining_ns() == 0 { on_timeout } else { Ok(Step::Park) }
    }
}
