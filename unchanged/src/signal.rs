//! Signals: none reaches a host from outside, and it sends none. A process that waits for one beside its work, as most
//! services do for `ctrl_c`, just works.
//!
//! What a thread does wrong by itself is another matter: who handles that does so on a host, too, and who ends the
//! process by it ends it.

use std::ptr::null;
use std::time::Duration;

use holdover_engine::world::syscall::threads::{self, Awaits, Waited};
use holdover_engine::world::syscall::{self, is_on_host};
use libc::{
    EAGAIN, ESRCH, SFD_NONBLOCK, SIG_DFL, c_int, c_uint, itimerval, pid_t, sigaction as Action,
    sighandler_t, siginfo_t, sigset_t, timespec,
};

use crate::block::deadline;
use crate::call::given;
use crate::clock::duration;
use crate::guard::is_fault;
use crate::process::refuse;
use crate::real::real;
use crate::stand_in::{fails, stand_in};

/// What a host wants to do at a signal is heard and forgotten. The process that runs all hosts is to end at a signal as
/// it always does. Who runs them and wants to handle one with tokio does so before the first run: tokio tells the system
/// of each signal only once.
fn handle(signal: c_int, action: *const Action, old: *mut Action) -> Option<c_int> {
    (!action.is_null() && !is_fault(signal) && is_on_host()).then(|| {
        real!(sigaction(signal, null(), old)
            as unsafe extern "C" fn(c_int, *const Action, *mut Action) -> c_int)
    })
}

fn own() -> pid_t {
    // SAFETY: it takes nothing.
    unsafe { libc::getpid() }
}

fn send(name: &str, process: pid_t, signal: c_int) -> Option<c_int> {
    if !is_on_host() {
        return None;
    }
    let is_own = process == own();
    if is_own && is_fault(signal) {
        return Some(real!(raise(signal) as unsafe extern "C" fn(c_int) -> c_int));
    }
    // Without a signal it is the question whether there is such a process. On a host there is one.
    if signal == 0 {
        return if is_own { Some(0) } else { fails(ESRCH) };
    }
    refuse(name, "a channel or a message in place of the signal", -1)
}

/// Waits for a signal, or until so much time has passed. `None` where there is no host, or where nothing else can go on:
/// that is a real deadlock, which a sweep notices from outside.
fn wait_in_vain(at_most: Option<Duration>) -> Option<c_int> {
    let waited = threads::wait(Awaits::Deadline, deadline(at_most))?;
    if waited == Waited::CannotEnd { None } else { fails(EAGAIN) }
}

stand_in! {
    sigaction(signal: c_int, action: *const Action, old: *mut Action) -> c_int =
        handle(signal, action, old);
    signal(signal: c_int, _handler: sighandler_t) -> sighandler_t =
        (!is_fault(signal) && is_on_host()).then_some(SIG_DFL);

    kill(process: pid_t, signal: c_int) -> c_int = send("kill", process, signal);
    killpg(group: pid_t, signal: c_int) -> c_int = send("killpg", group, signal);
    raise(signal: c_int) -> c_int = send("raise", own(), signal);

    pause() -> c_int = wait_in_vain(None);
    sigsuspend(_signals: *const sigset_t) -> c_int = wait_in_vain(None);
    sigwait(_signals: *const sigset_t, _signal: *mut c_int) -> c_int = wait_in_vain(None);
    sigwaitinfo(_signals: *const sigset_t, _told: *mut siginfo_t) -> c_int = wait_in_vain(None);
    sigtimedwait(
        _signals: *const sigset_t, _told: *mut siginfo_t, time: *const timespec
    ) -> c_int = wait_in_vain(time.as_ref().and_then(|time| duration(*time)));
    // A counter to which nobody adds.
    signalfd(_descriptor: c_int, _signals: *const sigset_t, flags: c_int) -> c_int =
        given(syscall::counter(0, flags & SFD_NONBLOCK != 0));

    // The signal would reach the process that runs all hosts, and end it.
    alarm(_seconds: c_uint) -> c_uint = refuse("alarm", "tokio's timers", 0);
    setitimer(_timer: c_int, _wanted: *const itimerval, _old: *mut itimerval) -> c_int =
        refuse("setitimer", "tokio's timers", -1);
}
