//! Signals. A host sends none, and receives only `SIGTERM`, through `sigwait` and its variants.
//!
//! Handlers are never called: they communicate through statics, which all hosts and runs share. Fault signals such as
//! `SIGSEGV` are the exception. Their handlers and default actions stay real.

use std::ptr::{null, null_mut};
use std::time::Duration;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::threads::{self, Awaits, Waited};
use holdover_engine::world::syscall::{self, is_on_host};
use libc::{
    EAGAIN, ESRCH, SFD_NONBLOCK, SIG_DFL, SIG_IGN, SIGTERM, c_int, c_uint, itimerval, pid_t,
    sigaction as Action, sighandler_t, siginfo_t, sigset_t, timespec,
};

use crate::block::deadline;
use crate::call::to_libc_result;
use crate::clock::duration;
use crate::guard::is_fault;
use crate::process::refuse;
use crate::real::real;
use crate::stand_in::{fail_with, stand_in};

/// Accepts a host's signal action without installing it, so that the test process still responds to signals. tokio
/// installs each handler only once, so a test that needs one must register it before the first run.
///
/// # Safety
///
/// `action` must be null or have an initialised handler, and `old` must be null or writable.
unsafe fn set_action(signal: c_int, action: *const Action, old: *mut Action) -> Option<c_int> {
    // SAFETY: `action` is not null, so its handler is initialised. Its other fields may not be.
    let handler = (!action.is_null()).then(|| unsafe { (*action).sa_sigaction })?;
    discards(signal, handler).then(|| {
        real!(sigaction(signal, null(), old)
            as unsafe extern "C" fn(c_int, *const Action, *mut Action) -> c_int)
    })
}

/// Whether a handler is accepted without being installed.
fn discards(signal: c_int, handler: sighandler_t) -> bool {
    let is_discarded = !is_fault(signal) && is_on_host();
    if is_discarded && signal == SIGTERM && ![SIG_DFL, SIG_IGN].contains(&handler) {
        machine::miss_sigterm_handler();
    }
    is_discarded
}

/// # Safety
///
/// `signals` must be null or a valid set. It is not borrowed, because glibc initialises only part of a set.
unsafe fn has_sigterm(signals: *const sigset_t) -> bool {
    // SAFETY: `signals` is not null, so it is a set that `sigemptyset` or `sigfillset` prepared.
    !signals.is_null() && unsafe { libc::sigismember(signals, SIGTERM) } == 1
}

fn own_pid() -> pid_t {
    // SAFETY: `getpid` has no preconditions.
    unsafe { libc::getpid() }
}

fn send(name: &str, process: pid_t, signal: c_int) -> Option<c_int> {
    if !is_on_host() {
        return None;
    }
    let is_own = process == own_pid();
    if is_own && is_fault(signal) {
        return Some(real!(raise(signal) as unsafe extern "C" fn(c_int) -> c_int));
    }
    // Signal 0 tests whether a process exists. A host has only its own.
    if signal == 0 {
        return if is_own { Some(0) } else { fail_with(ESRCH) };
    }
    refuse(name, "a channel or a message in place of the signal", -1)
}

/// Waits for a signal that never arrives. Returns `None` outside a host, or in a real deadlock, which the sweep's
/// watchdog detects.
fn wait_out(timeout: Option<Duration>) -> Option<c_int> {
    let waited = threads::wait(Awaits::Deadline, deadline(timeout))?;
    if waited == Waited::CannotEnd { None } else { fail_with(EAGAIN) }
}

/// Simulates `sigtimedwait`.
///
/// # Safety
///
/// `signals` must be null or a valid set, and `info` null or writable.
unsafe fn wait_for(
    signals: *const sigset_t,
    info: *mut siginfo_t,
    timeout: Option<Duration>,
) -> Option<c_int> {
    // SAFETY: `signals` is null or a valid set.
    if !unsafe { has_sigterm(signals) } {
        return wait_out(timeout);
    }
    match threads::wait_for_sigterm(deadline(timeout))? {
        Waited::CannotEnd => None,
        Waited::TimedOut => fail_with(EAGAIN),
        Waited::Came => {
            if !info.is_null() {
                // SAFETY: `info` is not null, so it is writable, and all-zero bytes are a valid `siginfo_t`.
                unsafe {
                    info.write_bytes(0, 1);
                    (*info).si_signo = SIGTERM;
                }
            }
            Some(SIGTERM)
        }
    }
}

/// Returns a descriptor that never becomes readable.
///
/// # Safety
///
/// `signals` must be null or a valid set.
unsafe fn signal_descriptor(signals: *const sigset_t, flags: c_int) -> Option<c_int> {
    // SAFETY: `signals` is null or a valid set.
    if is_on_host() && unsafe { has_sigterm(signals) } {
        machine::miss_sigterm_handler();
    }
    to_libc_result(syscall::counter(0, flags & SFD_NONBLOCK != 0))
}

stand_in! {
    sigaction(signal: c_int, action: *const Action, old: *mut Action) -> c_int =
        set_action(signal, action, old);
    signal(signal: c_int, handler: sighandler_t) -> sighandler_t =
        discards(signal, handler).then_some(SIG_DFL);

    kill(process: pid_t, signal: c_int) -> c_int = send("kill", process, signal);
    killpg(group: pid_t, signal: c_int) -> c_int = send("killpg", group, signal);
    raise(signal: c_int) -> c_int = send("raise", own_pid(), signal);

    pause() -> c_int = wait_out(None);
    sigsuspend(_signals: *const sigset_t) -> c_int = wait_out(None);
    sigwait(signals: *const sigset_t, signal: *mut c_int) -> c_int =
        wait_for(signals, null_mut(), None).map(|received| {
            signal.write(received);
            0
        });
    sigwaitinfo(signals: *const sigset_t, info: *mut siginfo_t) -> c_int =
        wait_for(signals, info, None);
    sigtimedwait(signals: *const sigset_t, info: *mut siginfo_t, time: *const timespec) -> c_int =
        wait_for(signals, info, time.as_ref().and_then(|time| duration(*time)));
    signalfd(_descriptor: c_int, signals: *const sigset_t, flags: c_int) -> c_int =
        signal_descriptor(signals, flags);

    // The signal would terminate the test process.
    alarm(_seconds: c_uint) -> c_uint = refuse("alarm", "tokio's timers", 0);
    setitimer(_timer: c_int, _new: *const itimerval, _old: *mut itimerval) -> c_int =
        refuse("setitimer", "tokio's timers", -1);
}
