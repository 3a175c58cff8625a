//! The start of a visit's command, in a child of process 1. This code follows the rules in `init`.
//!
//! The child creates its own pipes and terminal, so no descriptor of the real machine enters the
//! sandbox. `/dev/pts` appears only now, because a program could notice it earlier.

use std::convert::Infallible;
use std::ffi::{CStr, CString, c_char};
use std::os::fd::{AsRawFd as _, IntoRawFd as _, OwnedFd};

use nix::errno::Errno;
use nix::fcntl::{AT_FDCWD, OFlag, open};
use nix::mount::{MsFlags, mount};
use nix::sys::stat::{Mode, stat};
use nix::unistd::{self, AccessFlags};

/// The call with which the child names the other end of each standard stream, or -1 if the stream
/// shares that of an earlier one.
pub(super) const SYS_STREAMS_READY: i64 = 0x48_0003;

/// A command to run beside the program.
pub(crate) struct Command {
    /// The places where the executable may be, in the order of `PATH`.
    pub(crate) paths: Vec<CString>,
    pub(crate) arguments: Vec<CString>,
    pub(crate) environment: Vec<CString>,
    pub(crate) streams: [Stream; 3],
}

/// The kind of a standard stream. An output is a terminal only if the input is one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stream {
    Terminal,
    Pipe,
    /// Standard error shares the pipe of standard output, which keeps their order.
    Merged,
}

/// The lists are those of `command`, as `execve` takes them.
pub(super) fn start(
    command: &Command,
    arguments: &[*const c_char],
    environment: &[*const c_char],
) -> nix::Result<Infallible> {
    unistd::setsid()?;
    let path = find_executable(&command.paths)?;
    let mut ends = [-1; 3];
    for (number, stream) in (0..).zip(command.streams) {
        let (own, other) = match (stream, number) {
            (Stream::Terminal, 0) => open_terminal()?,
            (Stream::Pipe, 0) => unistd::pipe2(OFlag::O_CLOEXEC)?,
            (Stream::Pipe, _) => {
                unistd::pipe2(OFlag::O_CLOEXEC).map(|(read, write)| (write, read))?
            }
            (Stream::Terminal | Stream::Merged, _) => {
                redirect(i32::from(stream == Stream::Merged), number)?;
                continue;
            }
        };
        redirect(own.as_raw_fd(), number)?;
        ends[number as usize] = i64::from(other.into_raw_fd());
    }
    // SAFETY: the supervisor answers the first call. Both lists point into `command` and end with a
    // null pointer.
    unsafe {
        libc::syscall(SYS_STREAMS_READY, ends[0], ends[1], ends[2]);
        libc::execve(path.as_ptr(), arguments.as_ptr(), environment.as_ptr());
    }
    Err(Errno::last())
}

fn find_executable(paths: &[CString]) -> nix::Result<&CStr> {
    let mut problem = Errno::ENOENT;
    for path in paths.iter().map(CString::as_c_str) {
        let Ok(status) = stat(path) else { continue };
        if status.st_mode & libc::S_IFMT == libc::S_IFREG
            && unistd::access(path, AccessFlags::X_OK).is_ok()
        {
            return Ok(path);
        }
        problem = Errno::EACCES;
    }
    Err(problem)
}

fn redirect(source: i32, stream: i32) -> nix::Result<()> {
    // SAFETY: no object of this process owns a standard stream.
    Errno::result(unsafe { libc::dup2(source, stream) }).map(drop)
}

/// Gives the session a controlling terminal. Returns its slave and its master.
fn open_terminal() -> nix::Result<(OwnedFd, OwnedFd)> {
    const FIRST: &CStr = c"/dev/pts/0";
    unistd::mkdir(c"/dev/pts", Mode::from_bits_truncate(0o755))?;
    let (kind, flags) = (Some(c"devpts"), MsFlags::MS_NOSUID | MsFlags::MS_NOEXEC);
    mount(kind, c"/dev/pts", kind, flags, Some(c"newinstance,ptmxmode=0666"))?;
    unistd::symlinkat(c"pts/ptmx", AT_FDCWD, c"/dev/ptmx")?;
    // Pagers and password prompts open it. A user namespace cannot create the real device.
    unistd::symlinkat(FIRST, AT_FDCWD, c"/dev/tty")?;
    let flags = OFlag::O_RDWR | OFlag::O_CLOEXEC;
    let master = open(c"/dev/ptmx", flags | OFlag::O_NOCTTY, Mode::empty())?;
    // SAFETY: the descriptor is open, and the call takes no pointer.
    Errno::result(unsafe { libc::unlockpt(master.as_raw_fd()) })?;
    Ok((open(FIRST, flags, Mode::empty())?, master))
}
