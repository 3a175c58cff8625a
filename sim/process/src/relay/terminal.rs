//! The user's terminal on standard input: raw mode, its restoration, and the size of the window.

use std::io::{self, IsTerminal as _};
use std::mem;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::sync::OnceLock;

use nix::poll::PollFlags;
use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction};
use nix::unistd;

/// The settings of the user's terminal before its first raw mode.
static ORIGINAL: OnceLock<libc::termios> = OnceLock::new();

/// The signals that would end this process without unwinding.
const FATAL: [Signal; 5] =
    [Signal::SIGABRT, Signal::SIGHUP, Signal::SIGINT, Signal::SIGQUIT, Signal::SIGTERM];

/// Makes a sandbox's terminal follow the user's.
pub(super) struct Terminal {
    /// The command's end of the sandbox's terminal.
    slave: (OwnedFd, PollFlags),
    size: [u16; 4],
    is_raw: bool,
}

impl Terminal {
    pub(super) fn new(slave: OwnedFd) -> Self {
        // In the background, the settings are those of another program.
        if let Some(settings) = settings().filter(|_| is_in_foreground()) {
            apply(slave.as_raw_fd(), &settings);
        }
        let mut terminal = Self { slave: (slave, PollFlags::POLLIN), size: [0; 4], is_raw: false };
        terminal.follow_size();
        terminal
    }

    /// Whether keys go to the command. In a pipeline or in the background, the terminal may belong to
    /// another program, so it is taken only once the command waits for input.
    pub(super) fn claim(&mut self, is_awaited: bool) -> bool {
        if !self.is_raw && (is_awaited || io::stdout().is_terminal() && is_in_foreground()) {
            self.is_raw = true;
            enter_raw_mode();
        }
        self.is_raw
    }

    pub(super) fn is_raw(&self) -> bool {
        self.is_raw
    }

    /// Returns whether the window has changed, for which the command gets `SIGWINCH`.
    pub(super) fn follow_size(&mut self) -> bool {
        let mut size = self.size;
        // SAFETY: the array has the layout of a `winsize`.
        unsafe { libc::ioctl(libc::STDIN_FILENO, libc::TIOCGWINSZ, &raw mut size) };
        let has_changed = mem::replace(&mut self.size, size) != size;
        if has_changed {
            // SAFETY: the same.
            unsafe { libc::ioctl(self.slave.0.as_raw_fd(), libc::TIOCSWINSZ, &raw const size) };
        }
        has_changed
    }

    /// Waits for the kernel to process new input, which it does asynchronously until someone polls.
    pub(super) fn settle(&self) {
        crate::syscall::poll_now([&self.slave]);
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        if self.is_raw {
            restore();
        }
    }
}

fn is_in_foreground() -> bool {
    // SAFETY: the call takes no pointer.
    let group = unsafe { libc::tcgetpgrp(libc::STDIN_FILENO) };
    // Job control applies only to the controlling terminal.
    group < 0 || group == unistd::getpgrp().as_raw()
}

fn settings() -> Option<libc::termios> {
    // SAFETY: the structure consists of integers, and is valid for writes.
    unsafe {
        let mut settings = mem::zeroed();
        (libc::tcgetattr(libc::STDIN_FILENO, &raw mut settings) == 0).then_some(settings)
    }
}

fn apply(terminal: i32, settings: &libc::termios) {
    // SAFETY: the structure is valid for reads.
    unsafe { libc::tcsetattr(terminal, libc::TCSANOW, settings) };
}

fn restore() {
    if let Some(original) = ORIGINAL.get() {
        apply(libc::STDIN_FILENO, original);
    }
}

fn enter_raw_mode() {
    // SAFETY: the call takes no pointer. It stops a background job until that owns the terminal.
    unsafe { libc::tcdrain(libc::STDIN_FILENO) };
    let Some(mut raw) = settings() else { return };
    let original = ORIGINAL.get_or_init(|| raw);
    restore_on_signals();
    // SAFETY: the structure is valid for writes.
    unsafe { libc::cfmakeraw(&raw mut raw) };
    if !io::stdout().is_terminal() {
        // The rest of a pipeline prints plain line feeds.
        raw.c_oflag = original.c_oflag;
    }
    apply(libc::STDIN_FILENO, &raw);
}

fn restore_on_signals() {
    extern "C" fn restore_and_end(signal: i32) {
        restore();
        // SAFETY: the call takes no pointer. The signal has its default action again.
        unsafe { libc::raise(signal) };
    }
    let action = SigAction::new(
        SigHandler::Handler(restore_and_end),
        SaFlags::SA_RESETHAND,
        SigSet::empty(),
    );
    for signal in FATAL {
        // SAFETY: the handler reads an initialised static and makes only async-signal-safe calls. A
        // signal that was ignored or handled gets its previous action back.
        unsafe {
            if let Ok(previous) = sigaction(signal, &action)
                && !matches!(previous.handler(), SigHandler::SigDfl)
            {
                let _ = sigaction(signal, &previous);
            }
        }
    }
}
