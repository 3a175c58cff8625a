//! The code that runs inside a sandbox: process 1, and its child up to `execve`.
//!
//! Both are forks of a process with many threads. glibc keeps `malloc` usable there, but any other
//! lock may be held forever, so this code does not print or read the environment.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::ffi::{CStr, CString, c_char};
use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::path::Path;

use nix::errno::Errno;
use nix::fcntl::{OFlag, open};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sys::personality::{self, Persona};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::SigSet;
use nix::sys::stat::{Mode, umask};
use nix::unistd;

use super::command::{self, Command};
use super::filter;
use super::reads::Reads;
use super::root::{self, Layout, during};
use crate::arch::counter;
use crate::fingerprint::Hash;
use crate::isolated::Entry;

/// A system call number that Linux does not have. Process 1 calls it to wait for the next start.
/// It returns 1 if the host is upgraded, [`START_COMMAND`], [`START_PROBE`], or a new last process id plus
/// [`SET_LAST_PROCESS_ID`].
pub(super) const SYS_AWAIT_START: i64 = 0x48_0001;
pub(super) const START_COMMAND: i64 = 2;
pub(super) const START_PROBE: i64 = 3;
pub(super) const SET_LAST_PROCESS_ID: i64 = 1 << 32;

/// The descriptor under which process 1 keeps `ns_last_pid`.
const LAST_PROCESS_ID: i32 = 3;

/// Another one, with which the program's process reports that it could not start, and the `errno`.
pub(crate) const SYS_START_FAILED: i64 = 0x48_0002;

/// Everything that a sandbox needs to boot.
pub(crate) struct Boot {
    /// A hash of the other fields, apart from `command`, `forwards` and `reads`. Equal executables can
    /// share a sandbox.
    pub(crate) identity: Hash,
    pub(crate) host: String,
    pub(crate) layout: Layout,
    /// The port whose connections each start the program.
    pub(crate) stdio_port: Option<u16>,
    /// The directories whose listings omit the machine's files, which other processes keep changing.
    pub(crate) unlisted: Vec<&'static Path>,
    pub(crate) forwards: BTreeMap<u16, String>,
    pub(crate) payload: Payload,
    pub(crate) arguments: Vec<CString>,
    /// The executable and arguments after an upgrade.
    pub(crate) next_version: Option<(Payload, Vec<CString>)>,
    /// The executable and arguments of the readiness check.
    pub(crate) probe: Option<(Payload, Vec<CString>)>,
    /// Exists while the program prepares data. Such worlds share no sandboxes.
    pub(crate) reads: Option<Reads>,
    pub(crate) environment: Vec<CString>,
    /// The command of a visit. Runs with a visit share no sandboxes.
    pub(crate) command: Option<Command>,
}

/// The code of the main process.
#[derive(Debug)]
pub(crate) enum Payload {
    Executable(CString),
    Closure(Entry),
}

/// The main function of process 1. Starts the program whenever the supervisor lets it continue.
///
/// `is_new` is false in namespaces that have been set up before.
pub(super) fn run(
    boot: &Boot,
    is_new: bool,
    output: [&OwnedFd; 2],
    last_process_id: Option<&File>,
) -> ! {
    // A custom allocator may read the clock, so nothing is allocated once calls are supervised.
    let pointers = |strings: &[CString]| {
        strings.iter().map(|string| string.as_ptr()).chain([std::ptr::null()]).collect::<Vec<_>>()
    };
    let environment = pointers(&boot.environment);
    let first = (&boot.payload, pointers(&boot.arguments));
    let next = boot.next_version.as_ref().map(|(payload, words)| (payload, pointers(words)));
    let probe = boot.probe.as_ref().map(|(payload, words)| (payload, pointers(words)));
    let visit = boot.command.as_ref();
    let visit = visit.map(|one| (one, pointers(&one.arguments), pointers(&one.environment)));
    if let Err(error) = prepare(boot, is_new, output, last_process_id) {
        let _ = unistd::write(io::stderr(), error.to_string().as_bytes());
        exit();
    }
    loop {
        // SAFETY: the supervisor answers this call.
        let command = unsafe { libc::syscall(SYS_AWAIT_START) };
        if command >= SET_LAST_PROCESS_ID {
            set_last_process_id(command - SET_LAST_PROCESS_ID);
            continue;
        }
        // SAFETY: this process has only one thread.
        let child = unsafe { libc::fork() };
        if child > 0 && command < START_COMMAND && matches!(boot.payload, Payload::Executable(_)) {
            show_descriptors_of(child);
        } else if child == 0 {
            undo_init();
            if let Some((payload, arguments)) = probe.as_ref().filter(|_| command == START_PROBE) {
                // The check fails with status 127, as in a shell.
                let _ = discard_output()
                    .and_then(|()| start(boot, None, payload, arguments, &environment));
                exit();
            }
            let (payload, arguments) = next.as_ref().filter(|_| command == 1).unwrap_or(&first);
            let Err(errno) = match visit.as_ref().filter(|_| command == START_COMMAND) {
                Some((visit, arguments, environment)) => unistd::chdir(&boot.layout.directory)
                    .and_then(|()| command::start(visit, arguments, environment)),
                None => start(boot, boot.stdio_port, payload, arguments, &environment),
            };
            // SAFETY: the supervisor answers this call.
            unsafe { libc::syscall(SYS_START_FAILED, errno as i64) };
            exit();
        }
    }
}

/// In a container the main process is process 1, so jobs log to `/proc/1/fd/1`. The rest of this
/// process, with holdover's memory and environment, stays unreadable.
fn show_descriptors_of(main: i32) {
    let (mut source, target, none) = ([0; 32], c"/proc/1/fd", None::<&CStr>);
    let _ = write!(&mut source[..], "/proc/{main}/fd");
    let _ = umount2(target, MntFlags::MNT_DETACH);
    let _ = mount(CStr::from_bytes_until_nul(&source).ok(), target, none, MsFlags::MS_BIND, none);
}

/// If the kernel lacks this setting, process ids start at 2, as in a container.
fn set_last_process_id(id: i64) {
    let mut text = [b'\n'; 16];
    let _ = write!(&mut text[..], "{id}");
    // SAFETY: the buffer is valid for its length.
    unsafe { libc::pwrite(LAST_PROCESS_ID, text.as_ptr().cast(), text.len(), 0) };
}

pub(super) fn exit() -> ! {
    // SAFETY: ends the process without running the test's exit handlers.
    unsafe { libc::_exit(127) }
}

fn prepare(
    boot: &Boot,
    is_new: bool,
    [stdout, stderr]: [&OwnedFd; 2],
    last_process_id: Option<&File>,
) -> io::Result<()> {
    unistd::dup2_stdout(stdout)?;
    unistd::dup2_stderr(stderr)?;
    unistd::setsid()?;
    umask(Mode::S_IWGRP | Mode::S_IWOTH);
    if is_new {
        during("set the host name", unistd::sethostname(&boot.host))?;
        root::enter(&boot.layout)?;
    } else {
        root::replace_proc()?;
    }
    let is_image = boot.layout.container.is_some();
    during("pass on root's capabilities", boot.layout.owners.pass_on_privileges(is_image))?;
    unistd::dup2_stdin(File::open("/dev/null")?)?;
    for (resource, soft, hard) in [
        // Unlike 0, a limit of 1 also keeps the kernel from starting a crash reporter.
        (Resource::RLIMIT_CORE, 1, 1),
        (Resource::RLIMIT_NOFILE, 4096, 4096),
        (Resource::RLIMIT_STACK, 8 << 20, libc::RLIM_INFINITY),
    ] {
        let (_, allowed) = getrlimit(resource)?;
        setrlimit(resource, allowed.min(soft), allowed.min(hard))?;
    }
    during("disable address randomization", personality::set(Persona::ADDR_NO_RANDOMIZE))?;
    SigSet::empty().thread_set_mask()?;
    // SAFETY: this process does not use the inherited handlers and descriptors again.
    unsafe {
        for signal in 1..=libc::SIGRTMAX() {
            libc::signal(signal, libc::SIG_DFL);
        }
        // The kernel then reaps orphans at once, without this process running.
        libc::signal(libc::SIGCHLD, libc::SIG_IGN);
        let kept = last_process_id.map(|file| libc::dup2(file.as_raw_fd(), LAST_PROCESS_ID));
        libc::syscall(
            libc::SYS_close_range,
            LAST_PROCESS_ID + i32::from(kept.is_some()),
            u32::MAX,
            0,
        );
    }
    counter::trap()?;
    during("install a seccomp filter", boot.reads.as_ref().map_or(Ok(()), Reads::install))?;
    if boot.layout.container.is_some() {
        during("install a seccomp filter", filter::install(&filter::USER_FILTER))?;
    }
    during("install a seccomp filter", filter::install(&filter::FILTER))
}

/// Undoes the settings that only process 1 needs.
fn undo_init() {
    // SAFETY: restores a default action, and closes a descriptor that no object owns.
    unsafe {
        libc::signal(libc::SIGCHLD, libc::SIG_DFL);
        libc::close(LAST_PROCESS_ID);
    }
}

fn discard_output() -> nix::Result<()> {
    let null = open(c"/dev/null", OFlag::O_WRONLY, Mode::empty())?;
    unistd::dup2_stdout(&null).and(unistd::dup2_stderr(&null))
}

fn start(
    boot: &Boot,
    stdio_port: Option<u16>,
    payload: &Payload,
    arguments: &[*const c_char],
    environment: &[*const c_char],
) -> nix::Result<Infallible> {
    unistd::setpgid(unistd::getpid(), unistd::getpid())?;
    unistd::chdir(&boot.layout.directory)?;
    if let Some(port) = stdio_port {
        super::stdio::fork_per_connection(port)?;
    }
    match payload {
        Payload::Executable(path) => {
            // SAFETY: both lists point into `boot` and end with a null pointer.
            unsafe { libc::execve(path.as_ptr(), arguments.as_ptr(), environment.as_ptr()) };
            Err(Errno::last())
        }
        // SAFETY: this is a new fork of process 1, and `run` exits after an error.
        Payload::Closure(entry) => unsafe { entry.run(&boot.arguments, &boot.environment) },
    }
}
