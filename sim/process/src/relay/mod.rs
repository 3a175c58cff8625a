//! Copies bytes between the standard streams of this process and those of a visit's command.
//!
//! It runs on the tracer's thread, whose descriptor table has both.

mod commands;
mod terminal;

use std::io::{self, IsTerminal as _};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::time::Duration;

use holdover_events::text::printable;
use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::stat::{FileStat, fstat};
use nix::unistd;

use crate::machine::stand_in::interests;
use crate::sandbox::Stream;
use crate::tracee::uninterrupted;
use commands::CommandGuard;
use terminal::Terminal;

/// The capacity of a pipe.
const CHUNK_BYTES: usize = 64 << 10;

/// Enter, a line feed and Ctrl-D.
const LINE_ENDS: &[u8] = b"\r\n\x04";

pub(crate) struct Relay {
    /// Leads to the command's standard input, until the user's ends.
    input: Option<OwnedFd>,
    /// The input for which the command has had no room yet.
    pending: Vec<u8>,
    /// Whether the input has had the end of a line since this was last reset.
    pub(crate) has_new_line: bool,
    /// The command's own end of that stream.
    awaited: FileStat,
    outputs: Vec<Output>,
    terminal: Option<Terminal>,
}

struct Output {
    source: OwnedFd,
    target: Box<dyn AsFd>,
    guard: Option<CommandGuard>,
}

impl Output {
    fn new(source: OwnedFd, target: Box<dyn AsFd>) -> Self {
        Self { guard: CommandGuard::for_target(target.as_fd()), source, target }
    }
}

fn identity(status: &FileStat) -> (u64, u64) {
    (status.st_dev, status.st_ino)
}

/// The kinds of standard streams that mirror those of this process.
pub(crate) fn streams() -> [Stream; 3] {
    let kind = |is_terminal: bool| {
        if is_terminal && io::stdin().is_terminal() { Stream::Terminal } else { Stream::Pipe }
    };
    let (output, errors) = (kind(io::stdout().is_terminal()), kind(io::stderr().is_terminal()));
    let files = [fstat(io::stdout()), fstat(io::stderr())].map(|file| file.map(|it| identity(&it)));
    let is_merged = errors == Stream::Pipe && files[0] == files[1];
    [kind(true), output, if is_merged { Stream::Merged } else { errors }]
}

impl Relay {
    /// `stdin` is the command's standard input, and `ends` are the other ends of its `streams`.
    pub(crate) fn new(
        streams: [Stream; 3],
        stdin: OwnedFd,
        ends: [Option<OwnedFd>; 3],
    ) -> io::Result<Self> {
        for end in ends.iter().flatten() {
            fcntl(end, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        }
        let [input, output, errors] = ends;
        let mut outputs = Vec::new();
        outputs.extend(output.map(|source| Output::new(source, Box::new(io::stdout()))));
        outputs.extend(errors.map(|source| Output::new(source, Box::new(io::stderr()))));
        let (awaited, mut terminal) = (fstat(&stdin)?, None);
        if let Some(master) = input.as_ref().filter(|_| streams[0] == Stream::Terminal) {
            let target: Box<dyn AsFd> = match streams {
                [_, Stream::Terminal, _] => Box::new(io::stdout()),
                [.., Stream::Terminal] => Box::new(io::stderr()),
                _ => Box::new(io::stdin()),
            };
            outputs.push(Output::new(master.try_clone()?, target));
            terminal = Some(Terminal::new(stdin));
        }
        Ok(Self { input, pending: Vec::new(), has_new_line: false, awaited, outputs, terminal })
    }

    /// Whether a wait for this descriptor is a wait for standard input, directly or through epoll.
    pub(crate) fn is_input(&self, (file, events): &(OwnedFd, PollFlags)) -> bool {
        let Ok(status) = fstat(file) else { return false };
        let is_watched = || {
            interests(file).iter().any(|interest| {
                interest.inode == self.awaited.st_ino && interest.events & libc::EPOLLIN as u32 != 0
            })
        };
        self.input.is_some()
            && events.contains(PollFlags::POLLIN)
            && (identity(&status) == identity(&self.awaited)
                || status.st_mode & libc::S_IFMT == 0 && is_watched())
    }

    /// Copies what it can in both directions, or else waits for up to `patience`. Returns whether the
    /// command may notice a change.
    pub(crate) fn exchange(&mut self, awaits_input: bool, patience: Duration) -> io::Result<bool> {
        let may_read = self.terminal.as_mut().is_none_or(|terminal| terminal.claim(awaits_input));
        let mut has_changed = self.drain()? | self.feed();
        let stdin = io::stdin();
        let wants_input = may_read && self.input.is_some() && self.pending.is_empty();
        let watched = wants_input.then(|| stdin.as_fd()).into_iter();
        let watched = watched.chain(self.outputs.iter().map(|output| output.source.as_fd()));
        let mut watched: Vec<_> =
            watched.map(|file| PollFd::new(file, PollFlags::POLLIN)).collect();
        let patience = if has_changed { Duration::ZERO } else { patience };
        let timeout = PollTimeout::try_from(patience).unwrap_or(PollTimeout::MAX);
        uninterrupted(|| poll(&mut watched, timeout))?;
        let has_input = wants_input && watched[0].any() != Some(false);
        // The window may have changed during the wait, before that input.
        has_changed |= self.terminal.as_mut().is_some_and(Terminal::follow_size);
        if has_input {
            has_changed |= self.read_input() | self.feed();
        }
        Ok(has_changed)
    }

    /// Copies all output so far. Returns whether there was any.
    pub(crate) fn drain(&mut self) -> io::Result<bool> {
        let (mut buffer, mut has_changed, mut index) = (vec![0; CHUNK_BYTES], false, 0);
        while let Some(Output { source, target, guard }) = self.outputs.get_mut(index) {
            let copied = match unistd::read(&*source, &mut buffer) {
                Err(Errno::EAGAIN) => {
                    index += 1;
                    continue;
                }
                Ok(length @ 1..) => match guard {
                    Some(guard) => write_all(target.as_fd(), &guard.escape(&buffer[..length])),
                    None => write_all(target.as_fd(), &buffer[..length]),
                },
                _ => Err(Errno::EPIPE),
            };
            has_changed = true;
            match copied {
                Ok(()) => {}
                // The command learns of a closed output as it would natively.
                Err(Errno::EPIPE | Errno::EIO | Errno::EBADF) => drop(self.outputs.remove(index)),
                Err(errno) => return Err(errno.into()),
            }
        }
        Ok(has_changed)
    }

    /// Prints a line of holdover's own on standard error.
    pub(crate) fn note(&self, text: &str) {
        let is_raw = self.terminal.as_ref().is_some_and(Terminal::is_raw);
        let end = if is_raw && io::stderr().is_terminal() { "\r\n" } else { "\n" };
        let _ = write_all(
            io::stderr().as_fd(),
            format!("holdover: {}{end}", printable(text)).as_bytes(),
        );
    }

    /// Returns whether the user's input has ended.
    fn read_input(&mut self) -> bool {
        let mut buffer = vec![0; CHUNK_BYTES];
        match unistd::read(io::stdin(), &mut buffer) {
            Ok(length @ 1..) => self.pending.extend(&buffer[..length]),
            Err(Errno::EAGAIN | Errno::EINTR) => {}
            _ => {
                self.input = None;
                // Closing the last copy of the master hangs the command's terminal up.
                if self.terminal.is_some() {
                    self.outputs.retain(|output| !output.source.is_terminal());
                }
            }
        }
        self.input.is_none()
    }

    /// Returns whether the command has received any input.
    fn feed(&mut self) -> bool {
        let Some(input) = self.input.as_ref().filter(|_| !self.pending.is_empty()) else {
            return false;
        };
        match unistd::write(input, &self.pending) {
            Ok(length) => {
                self.has_new_line |=
                    self.pending.drain(..length).any(|byte| LINE_ENDS.contains(&byte));
            }
            Err(Errno::EAGAIN | Errno::EINTR) => return false,
            Err(_) => self.input = None,
        }
        self.terminal.as_ref().inspect(|terminal| terminal.settle());
        true
    }
}

/// Blocks even if another process has made the file non-blocking.
fn write_all(file: BorrowedFd<'_>, mut bytes: &[u8]) -> nix::Result<()> {
    while !bytes.is_empty() {
        match unistd::write(file, bytes) {
            Ok(length) => bytes = &bytes[length..],
            Err(Errno::EAGAIN | Errno::EINTR) => {
                let _ = poll(&mut [PollFd::new(file, PollFlags::POLLOUT)], PollTimeout::NONE);
            }
            Err(errno) => return Err(errno),
        }
    }
    Ok(())
}
