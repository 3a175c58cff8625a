//! The namespaces of one host. They last until a power loss, or longer if nothing in them changed.
//!
//! They belong to a traced process 1, so they disappear with the thread that traces it.

mod command;
mod filter;
pub(crate) mod identity;
mod init;
mod owners;
mod reads;
mod root;
mod stdio;
mod view;

use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use std::sync::LazyLock;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sched::{CloneFlags, clone, sched_getaffinity, sched_setaffinity, setns};
use nix::sys::ptrace::{self, Options};
use nix::sys::signal::{Signal, kill};
use nix::unistd::{self, ForkResult, Pid};

use crate::fingerprint::Hash;
use crate::tracee::{self, Resume, Stop, Tracee, uninterrupted};
pub(crate) use command::{Command, Stream};
pub(crate) use filter::HARMLESS;
pub(crate) use init::{Boot, Payload, SYS_START_FAILED};
pub(crate) use owners::Owners;
pub(crate) use reads::{READING, Reads};
use root::during;
pub(crate) use root::{Layout, VOLATILE};
pub(crate) use stdio::SYS_START_SERVER;
pub(crate) use view::{View, link_to, path_of, reopen};

pub(crate) struct Sandbox {
    init: Tracee,
    pub(crate) identity: Hash,
    /// The read ends of standard output and standard error.
    pub(crate) output: [OwnedFd; 2],
}

impl Sandbox {
    /// Reuses `spare` if it has the same identity.
    pub(crate) fn boot(boot: &Boot, spare: Option<Self>) -> io::Result<Self> {
        // A thread traces one sandbox at a time, so any other is dropped first.
        let spare = spare.filter(|spare| spare.identity == boot.identity);
        let namespaces = match spare {
            // Process 1 holds the captures of an earlier closure, so only its namespaces are kept.
            Some(spare) if matches!(boot.payload, Payload::Closure(_)) => Some(spare.namespaces()?),
            Some(spare) => {
                let cores = sched_getaffinity(Pid::from_raw(0));
                let _ = cores.and_then(|cores| sched_setaffinity(spare.init.id, &cores));
                return Ok(spare);
            }
            None => None,
        };
        LazyLock::force(&filter::FILTER);
        LazyLock::force(&filter::USER_FILTER);
        let (stdout, stderr) = (unistd::pipe()?, unistd::pipe()?);
        fcntl(&stderr.0, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        let init = spawn_init(boot, [&stdout.1, &stderr.1], namespaces.as_deref())?;
        let mut sandbox = Self { init, identity: boot.identity, output: [stdout.0, stderr.0] };
        if namespaces.is_none() {
            during("set up a user namespace", boot.layout.owners.map(sandbox.init.id))?;
        }
        if sandbox.run_init().is_err() {
            let mut message = [0; 1024];
            let length = unistd::read(&sandbox.output[1], &mut message).unwrap_or(0);
            return Err(io::Error::other(String::from_utf8_lossy(&message[..length])));
        }
        Ok(sandbox)
    }

    pub(crate) fn view(&self) -> io::Result<View> {
        View::of(self.init.id)
    }

    /// Creates the program's process, stopped before its `execve`.
    pub(crate) fn start(&mut self, is_upgraded: bool) -> nix::Result<Tracee> {
        self.init.finish(Ok(is_upgraded.into()))?;
        self.run_init()?.ok_or(Errno::EAGAIN)
    }

    /// Creates the process of the readiness check, stopped before its `execve`.
    pub(crate) fn start_probe(&mut self) -> nix::Result<Tracee> {
        self.init.finish(Ok(init::START_PROBE as u64))?;
        self.run_init()?.ok_or(Errno::EAGAIN)
    }

    /// Creates the process of the boot's command, stopped before its `execve`. Also returns its
    /// descriptors for the other ends of its standard streams.
    pub(crate) fn start_command(&mut self) -> nix::Result<(Tracee, [Option<u64>; 3])> {
        self.init.finish(Ok(init::START_COMMAND as u64))?;
        let mut child = self.run_init()?.ok_or(Errno::EAGAIN)?;
        // Until then it runs holdover's own code, whose calls the real kernel answers.
        while child.advance(Resume::Freely)? == Stop::Trap {
            child.begin_call()?;
            let [first, second, third, ..] = child.arguments();
            match child.number() {
                command::SYS_STREAMS_READY => {
                    child.finish(Ok(0))?;
                    let ends = [first, second, third].map(|end| (end as i64 >= 0).then_some(end));
                    return Ok((child, ends));
                }
                SYS_START_FAILED => return Err(Errno::from_raw(first as i32)),
                _ => {}
            }
        }
        Err(Errno::EFAULT)
    }

    /// Makes the next thread or process get the id after this one, if the kernel allows that.
    pub(crate) fn set_last_process_id(&mut self, id: i32) -> nix::Result<()> {
        self.init.finish(Ok((init::SET_LAST_PROCESS_ID + i64::from(id)) as u64))?;
        self.run_init().map(drop)
    }

    /// The namespaces that are expensive to create, in the order in which they can be joined.
    fn namespaces(&self) -> io::Result<Vec<File>> {
        let open = |kind| File::open(format!("/proc/{}/ns/{kind}", self.init.id));
        ["user", "net", "uts", "mnt"].into_iter().map(open).collect()
    }

    /// Runs process 1 until it waits again. Returns its new child, if it has one.
    fn run_init(&mut self) -> nix::Result<Option<Tracee>> {
        let mut child = None;
        loop {
            match self.init.advance(Resume::Freely)? {
                Stop::Spawned { .. } => child = Some(self.init.take_child()?),
                Stop::Trap => {
                    self.init.begin_call()?;
                    if self.init.number() == init::SYS_AWAIT_START {
                        return Ok(child);
                    }
                }
                Stop::Signal(libc::SIGSEGV | libc::SIGBUS | libc::SIGILL) => {
                    return Err(Errno::EFAULT);
                }
                _ => {}
            }
        }
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        if self.init.exit.is_none() {
            // The kernel kills the rest of the namespace.
            let _ = kill(self.init.id, Signal::SIGKILL);
        }
        while uninterrupted(|| tracee::wait(None)).is_ok() {}
    }
}

/// Only glibc's `fork` leaves `malloc` usable, and only `clone` creates namespaces. So a short-lived
/// fork clones process 1, which takes over its memory.
fn spawn_init(
    boot: &Boot,
    output: [&OwnedFd; 2],
    namespaces: Option<&[File]>,
) -> io::Result<Tracee> {
    let is_new = namespaces.is_none();
    let (is_traced, announce) = unistd::pipe()?;
    // SAFETY: the child follows the rules in `init`, and never returns.
    let ForkResult::Parent { child } = during("fork", unsafe { unistd::fork() })? else {
        drop(announce);
        if unistd::read(&is_traced, &mut [0]) != Ok(1) {
            init::exit();
        }
        // It is read-only in the sandbox.
        let last_process_id = File::options().write(true).open("/proc/sys/kernel/ns_last_pid").ok();
        let mut flags = CloneFlags::CLONE_VM
            | CloneFlags::CLONE_PARENT
            | CloneFlags::CLONE_NEWPID
            | CloneFlags::CLONE_NEWNS
            | CloneFlags::CLONE_NEWIPC;
        flags.set(
            CloneFlags::CLONE_NEWUSER | CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWUTS,
            is_new,
        );
        let mut kept = namespaces.into_iter().flatten();
        let joined = kept.try_for_each(|namespace| setns(namespace, CloneFlags::empty()));
        let mut stack = vec![0; 256 << 10];
        // SAFETY: on success this process is killed inside the call, so the clone has the memory to itself.
        unsafe {
            let main = Box::new(|| init::run(boot, is_new, output, last_process_id.as_ref()));
            let result = joined.and_then(|()| clone(main, &mut stack, flags, Some(libc::SIGCHLD)));
            libc::_exit(result.err().map_or(0, |errno| errno as i32))
        }
    };
    let mut launcher = Tracee::new(child);
    let init = follow_launcher(&mut launcher, &announce);
    if launcher.exit.is_none() {
        reap(child);
    }
    init
}

fn follow_launcher(launcher: &mut Tracee, announce: &OwnedFd) -> io::Result<Tracee> {
    let options = Options::PTRACE_O_EXITKILL
        | Options::PTRACE_O_TRACESECCOMP
        | Options::PTRACE_O_TRACESYSGOOD
        | Options::PTRACE_O_TRACEEXEC
        | Options::PTRACE_O_TRACECLONE
        | Options::PTRACE_O_TRACEFORK
        | Options::PTRACE_O_TRACEVFORK;
    during("use ptrace", ptrace::seize(launcher.id, options))?;
    unistd::write(announce, &[1])?;
    loop {
        match uninterrupted(|| launcher.wait())? {
            Stop::Spawned { .. } => return Ok(launcher.take_child()?),
            Stop::Exited(status) => {
                return during(
                    "create namespaces",
                    Err(Errno::from_raw(status.code().unwrap_or(libc::EINTR))),
                );
            }
            _ => launcher.resume(Resume::Freely, 0),
        }
    }
}

fn reap(process: Pid) {
    let _ = kill(process, Signal::SIGKILL);
    while uninterrupted(|| tracee::wait(Some(process))).is_ok() {}
}
