//! Images of a stopped process, which can be restored in any sandbox of the same host.
//!
//! An image is plain data. To restore it, a new process executes the same program and is then made
//! to replace its own memory, descriptors and threads. It shares nothing with an earlier run.

mod batch;
mod descriptors;
mod exec;
mod memory;
mod obstacle;
mod pages;
pub(crate) mod store;
mod thread;

use std::fs;
use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::sys::stat::FileStat;
use nix::unistd::Pid;

use crate::machine::Machine;
use crate::machine::task::{Process, State, Thread};
use crate::sandbox::Sandbox;
use crate::tracee::{Status, Tracee};
use batch::Batch;
use descriptors::{DescriptorsImage, Table};
pub(crate) use exec::Exec;
use memory::MemoryImage;
pub(crate) use obstacle::{Obstacle, refuse};
use thread::{Position, ThreadImage};

const THREAD_FLAGS: i32 = libc::CLONE_VM
    | libc::CLONE_FS
    | libc::CLONE_FILES
    | libc::CLONE_SIGHAND
    | libc::CLONE_THREAD
    | libc::CLONE_SYSVSEM;

/// The size of the kernel's `struct sigaction` and of its signal sets.
const ACTION_BYTES: usize = 32;
const MASK_BYTES: u64 = 8;

pub(crate) struct ProcessImage {
    exec: Exec,
    program_break: u64,
    memory: MemoryImage,
    descriptors: DescriptorsImage,
    /// Sets the signal handlers, the working directory and the file mode mask.
    attributes: Batch,
    limits: Vec<libc::rlimit>,
    /// The first thread is the process's.
    threads: Vec<ThreadImage>,
}

/// A process whose threads are all stopped, and that can be imaged.
pub(crate) struct Subject {
    id: Pid,
    table: Table,
}

impl Subject {
    pub(crate) fn new(process: &Process) -> Result<Self, Obstacle> {
        Ok(Self { id: process.id, table: Table::of(process)? })
    }

    /// The lowest number under which the process has `file`.
    pub(crate) fn number_of(&self, file: &OwnedFd) -> Option<u64> {
        self.table.number_of(file)
    }

    /// Leaves a descriptor out of the image. Returns its flags.
    pub(crate) fn omit(&mut self, number: u64) -> Option<i32> {
        self.table.remove(number)
    }

    /// The number and the real status of each descriptor.
    pub(crate) fn descriptors(&self) -> impl Iterator<Item = (u64, &FileStat)> {
        self.table.statuses()
    }

    /// Puts the epoll instances into the state that a restore gives them. An edge-triggered
    /// interest may then report an event again. `current` is stopped before a call.
    pub(crate) fn renew_interests(&self, current: &mut Tracee) -> Result<(), Obstacle> {
        let mut batch = Batch::default();
        if self.table.register_interests(&mut batch, true)? > 0 {
            Position::interject(current, &batch)?;
        }
        Ok(())
    }

    /// Checks that epoll instances that were neither renewed nor awaited can be restored exactly.
    pub(crate) fn check_interests(&self) -> Result<(), Obstacle> {
        self.table.check_event_order()
    }

    /// Takes an image, and leaves the process as it was. `current` is stopped before a call, and is
    /// the only thread that is not in `machine`.
    pub(crate) fn capture(
        &self,
        machine: &mut Machine,
        current: &mut Thread,
        exec: Exec,
        socket_pairs: &[[u64; 2]],
        bytes_max: u64,
    ) -> Result<ProcessImage, Obstacle> {
        let descriptors = self.table.capture(machine, socket_pairs)?;
        for thread in machine.tasks.threads.values().map(AsRef::as_ref).chain([&*current]) {
            if Status::of(thread.tracee.id).pending() != 0 {
                return refuse("it has a pending signal");
            }
        }
        let (program_break, attributes) = self.attributes(&mut current.tracee)?;
        let memory = MemoryImage::capture(&current.tracee, bytes_max)?;
        let limits = (0..=libc::RLIMIT_RTTIME).map(|resource| swap_limit(self.id, resource, None));
        let limits = limits.collect::<Result<_, _>>()?;

        let current_serial = current.serial;
        let mut all: Vec<_> =
            machine.tasks.threads.values_mut().map(AsMut::as_mut).chain([current]).collect();
        all.sort_by_key(|thread| thread.serial);
        let threads = all.into_iter().map(|thread| {
            let is_at_call = thread.serial == current_serial || thread.state == State::Parked;
            ThreadImage::capture(&mut thread.tracee, thread.visible_id, is_at_call)
        });
        let threads = threads.collect::<Result<_, _>>()?;
        Ok(ProcessImage { exec, program_break, memory, descriptors, attributes, limits, threads })
    }

    /// Returns the program break, and the calls that set the other attributes.
    fn attributes(&self, current: &mut Tracee) -> Result<(u64, Batch), Obstacle> {
        let status = Status::of(self.id);
        if status.visible_group() != status.visible_id() {
            return refuse("it has joined another process group");
        }
        let signals = || (1..=64).filter(|signal| ![libc::SIGKILL, libc::SIGSTOP].contains(signal));
        let mut queries = Batch::default();
        queries.push(libc::SYS_brk, &[0]);
        for signal in signals() {
            let arguments = [signal as u64, 0, 0, MASK_BYTES];
            queries.push_with(libc::SYS_rt_sigaction, &arguments, 2, &[0; ACTION_BYTES]);
        }
        let responses = Position::interject(current, &queries)?;

        // This succeeds only if there is a child, which must have ended.
        let mut wait = Batch::default();
        let options = libc::WEXITED | libc::WNOHANG | libc::WNOWAIT | libc::__WALL;
        wait.push(libc::SYS_waitid, &[libc::P_ALL.into(), 0, 0, options as u64]);
        if Position::interject(current, &wait).is_ok() {
            return refuse("it has not waited for a child process");
        }

        let mut attributes = Batch::default();
        for (signal, action) in signals().zip(&responses[1..]) {
            let arguments = [signal as u64, 0, 0, MASK_BYTES];
            attributes.push_with(libc::SYS_rt_sigaction, &arguments, 1, &action.buffer);
        }
        attributes.push_path(libc::SYS_chdir, &fs::read_link(format!("/proc/{}/cwd", self.id))?, 0);
        attributes.push(libc::SYS_umask, &[status.file_mode_mask()]);
        Ok((responses[0].value, attributes))
    }
}

impl ProcessImage {
    pub(crate) fn size_bytes(&self) -> u64 {
        self.memory.size_bytes()
    }

    /// Turns a new child of process 1 into the imaged process. `others` receives its other threads,
    /// also after an error, which leaves the process unusable.
    pub(crate) fn restore(
        &self,
        sandbox: &mut Sandbox,
        main: &mut Tracee,
        others: &mut Vec<Tracee>,
    ) -> Result<(), Obstacle> {
        self.exec.repeat(main)?;
        main.swap_signal_mask(u64::MAX);
        self.descriptors.clear.run(main)?;
        let mut grow = Batch::default();
        grow.push(libc::SYS_brk, &[self.program_break]);
        if grow.run(main)?[0].value != self.program_break {
            return refuse("its heap cannot be restored");
        }
        self.memory.restore(main)?;
        self.descriptors.open.run(main)?;
        self.attributes.run(main)?;

        let mut spawn = Batch::default();
        spawn.push(libc::SYS_clone, &[THREAD_FLAGS as u64]);
        for (previous, thread) in self.threads.iter().zip(&self.threads[1..]) {
            if thread.visible_id != previous.visible_id + 1 {
                sandbox.set_last_process_id(thread.visible_id - 1)?;
            }
            let response = spawn.run(main)?.remove(0);
            others.extend(response.child);
            if response.value != thread.visible_id as u64 {
                return refuse("its thread ids cannot be restored");
            }
        }
        for (resource, limit) in (0..).zip(&self.limits) {
            swap_limit(main.id, resource, Some(limit))?;
        }
        let tracees = [main].into_iter().chain(others);
        self.threads.iter().zip(tracees).try_for_each(|(thread, tracee)| thread.restore(tracee))
    }
}

/// Returns a resource limit of a process, and replaces it if `new` is given.
fn swap_limit(
    process: Pid,
    resource: u32,
    new: Option<&libc::rlimit>,
) -> nix::Result<libc::rlimit> {
    let mut old = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    let new = new.map_or(std::ptr::null(), std::ptr::from_ref);
    // SAFETY: `old` is valid for writes, and `new` is null or valid for reads.
    Errno::result(unsafe { libc::prlimit(process.as_raw(), resource, new, &raw mut old) })?;
    Ok(old)
}
