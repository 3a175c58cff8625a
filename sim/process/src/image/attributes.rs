//! The kernel's state of a process, apart from its memory, descriptors and threads.

use std::fs;
use std::path::PathBuf;

use nix::errno::Errno;
use nix::unistd::{Pid, getpgid, getsid};

use super::batch::Batch;
use super::obstacle::{Obstacle, refuse};
use crate::machine::disk::bytes;
use crate::tracee::{Status, Tracee};

/// The size of the kernel's `struct sigaction` and of its signal sets.
const ACTION_BYTES: usize = 32;
const MASK_BYTES: u64 = 8;

pub(super) struct Attributes {
    executable: PathBuf,
    program_break: u64,
    /// Sets the break, the session, the group, the signal handlers, the directory and the mode mask.
    setup: Batch,
    limits: Vec<libc::rlimit>,
}

impl Attributes {
    /// `tracee` is the process's first thread, and can run batches.
    pub(super) fn capture(tracee: &mut Tracee) -> Result<Self, Obstacle> {
        let (id, status) = (tracee.id, Status::of(tracee.id));
        let signals = || (1..=64).filter(|signal| ![libc::SIGKILL, libc::SIGSTOP].contains(signal));
        let mut queries = Batch::default();
        queries.push(libc::SYS_brk, &[0]);
        for signal in signals() {
            let arguments = [signal as u64, 0, 0, MASK_BYTES];
            queries.push_with(libc::SYS_rt_sigaction, &arguments, 2, &[0; ACTION_BYTES]);
        }
        let responses = queries.run(tracee)?;

        let mut wait = Batch::default();
        let options = libc::WEXITED | libc::WNOHANG | libc::WNOWAIT | libc::__WALL;
        let nothing = [0; size_of::<libc::siginfo_t>()];
        wait.push_with(libc::SYS_waitid, &[libc::P_ALL.into(), 0, 0, options as u64], 2, &nothing);
        if wait.run(tracee).is_ok_and(|responses| responses[0].buffer != nothing) {
            return refuse("it has not waited for a child process");
        }

        let (mut setup, program_break) = (Batch::default(), responses[0].value);
        setup.push(libc::SYS_brk, &[program_break]);
        let leaders = |id| Ok::<_, Errno>((getsid(Some(id))?, getpgid(Some(id))?));
        match (leaders(id)?, leaders(status.parent())?) {
            ((session, _), _) if session == id => setup.push(libc::SYS_setsid, &[]),
            (own, (session, _)) if own == (session, id) => setup.push(libc::SYS_setpgid, &[]),
            (own, inherited) if own == inherited => {}
            _ => return refuse("it has joined another process group"),
        }
        for (signal, action) in signals().zip(&responses[1..]) {
            let arguments = [signal as u64, 0, 0, MASK_BYTES];
            setup.push_with(libc::SYS_rt_sigaction, &arguments, 1, &action.buffer);
        }
        let directory = fs::read_link(format!("/proc/{id}/cwd"))?;
        setup.push_with(libc::SYS_chdir, &[], 0, &[bytes(&directory), &[0]].concat());
        setup.push(libc::SYS_umask, &[status.file_mode_mask()]);
        let limits = (0..=libc::RLIMIT_RTTIME).map(|resource| swap_limit(id, resource, None));
        let limits = limits.collect::<Result<_, _>>()?;
        Ok(Self {
            executable: fs::read_link(format!("/proc/{id}/exe"))?,
            program_break,
            setup,
            limits,
        })
    }

    /// Restores all but the limits, before the memory.
    pub(super) fn restore(&self, tracee: &mut Tracee) -> Result<(), Obstacle> {
        if fs::read_link(format!("/proc/{}/exe", tracee.id))? != self.executable {
            return refuse("its executable has moved");
        }
        if self.setup.run(tracee)?[0].value != self.program_break {
            return refuse("its heap cannot be restored");
        }
        Ok(())
    }

    /// This comes last, because the limits could hinder a restore.
    pub(super) fn restore_limits(&self, process: Pid) -> nix::Result<()> {
        let mut limits = (0..).zip(&self.limits);
        limits
            .try_for_each(|(resource, limit)| swap_limit(process, resource, Some(limit)).map(drop))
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
