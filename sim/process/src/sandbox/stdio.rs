//! The main process of a host that starts its program once per TCP connection, like inetd.
//!
//! The program gets pipes rather than the socket, because runtimes choose their I/O by the type of
//! descriptor. This code runs under the supervisor and follows the rules in `init`.

use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::os::fd::{AsFd, AsRawFd as _, OwnedFd};

use nix::errno::Errno;
use nix::sys::signal::{Signal, killpg};
use nix::unistd::{self, ForkResult, Pid};

use crate::isolated::channel::SYS_ADOPT;

/// A system call number that Linux does not have. It takes the program's standard input and output, and
/// returns like `fork`.
pub(crate) const SYS_START_SERVER: i64 = 0x48_0004;

/// The time that a program gets after the end of its input, and again after `SIGTERM`.
const GRACE_SECONDS: u32 = 2;

/// Returns in a new process for each connection, with the connection on its standard streams.
pub(super) fn fork_per_connection(port: u16) -> nix::Result<()> {
    // SAFETY: the supervisor answers this call, and maps the pages that its other handlers need.
    let adopted = unsafe { libc::syscall(SYS_ADOPT, libc::getauxval(libc::AT_SYSINFO_EHDR)) };
    let has_boot_seed = Errno::result(adopted)? != 0;
    set_signals(libc::SIG_IGN);
    let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)).map_err(|_| Errno::last())?;
    loop {
        if let Ok((stream, _)) = listener.accept()
            && fork()?.is_child()
        {
            drop(listener);
            return attach(stream, has_boot_seed);
        }
    }
}

/// Forks the program's process, in which this returns, and a second relay process.
fn attach(stream: TcpStream, has_boot_seed: bool) -> nix::Result<()> {
    let ((stdin, requests), (responses, stdout)) = (unistd::pipe()?, unistd::pipe()?);
    let forked = if has_boot_seed { start_server(&stdin, &stdout) } else { fork() };
    let ForkResult::Parent { child: program } = forked? else {
        set_signals(libc::SIG_DFL);
        unistd::setpgid(Pid::this(), Pid::this())?;
        unistd::dup2_stdin(stdin)?;
        return unistd::dup2_stdout(stdout);
    };
    drop((stdin, stdout));
    if fork()?.is_child() {
        drop(requests);
        let _ = copy(responses, &stream);
        let _ = stream.shutdown(Shutdown::Write);
    } else {
        drop(responses);
        let _ = copy(stream, requests);
        for signal in [Signal::SIGTERM, Signal::SIGKILL] {
            unistd::sleep(GRACE_SECONDS);
            let _ = killpg(program, signal);
        }
    }
    // SAFETY: ends the process without running the test's exit handlers.
    unsafe { libc::_exit(0) }
}

/// `io::copy` would use `splice`, which is not simulated.
fn copy(from: impl AsFd, to: impl AsFd) -> nix::Result<()> {
    let mut buffer = [0; 8192];
    while let length @ 1.. = unistd::read(&from, &mut buffer)? {
        let mut written = 0;
        while written < length {
            written += unistd::write(&to, &buffer[written..length])?;
        }
    }
    Ok(())
}

fn fork() -> nix::Result<ForkResult> {
    // SAFETY: this process has only one thread.
    unsafe { unistd::fork() }
}

/// Leaves the fork to the supervisor, which may restore the program from an image.
fn start_server(stdin: &OwnedFd, stdout: &OwnedFd) -> nix::Result<ForkResult> {
    let [stdin, stdout] = [stdin, stdout].map(|end| i64::from(end.as_raw_fd()));
    // SAFETY: the supervisor answers this call, and this process has only one thread.
    Ok(match Errno::result(unsafe { libc::syscall(SYS_START_SERVER, stdin, stdout) })? {
        0 => ForkResult::Child,
        id => ForkResult::Parent { child: Pid::from_raw(id as i32) },
    })
}

fn set_signals(action: libc::sighandler_t) {
    for signal in [libc::SIGCHLD, libc::SIGPIPE] {
        // SAFETY: the action is to ignore the signal or to restore its default.
        unsafe { libc::signal(signal, action) };
    }
}
