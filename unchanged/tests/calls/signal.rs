//! Signal handlers never run on a host, and waiting for a signal is harmless.

use std::mem::MaybeUninit;
use std::os::unix::process::ExitStatusExt as _;
use std::process;
use std::ptr::null;
use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

use crate::{is_subprocess, refusal, run_host, run_subprocess};

/// This process's handler for a signal.
fn action(signal: i32) -> libc::sighandler_t {
    let mut action = MaybeUninit::<libc::sigaction>::uninit();
    // SAFETY: `sigaction` initialises the handler when it succeeds, and only that field is read.
    unsafe {
        assert_eq!(libc::sigaction(signal, null(), action.as_mut_ptr()), 0);
        (*action.as_ptr()).sa_sigaction
    }
}

#[test]
fn a_service_can_listen_for_signals_while_it_works() {
    let code = || async {
        let mut ended = signal(SignalKind::terminate()).unwrap();
        let work = async {
            sleep(Duration::from_secs(3)).await;
            holdover::emit("sold");
        };
        tokio::select! {
            _ = tokio::signal::ctrl_c() => holdover::emit("interrupted"),
            _ = ended.recv() => holdover::emit("ended"),
            () = work => {}
        }
    };
    let actions = || [libc::SIGINT, libc::SIGTERM].map(action);
    // A shell may have set some signals to be ignored in a background job.
    let before = actions();
    let run = run_host(code);
    assert_eq!(run.finding, None);
    let events: Vec<_> = run.records.iter().map(|record| record.event.get::<&str>()).collect();
    assert_eq!(events, [Some(&"sold")]);
    // The test process still responds to signals.
    assert_eq!(actions(), before);
}

#[test]
fn pause_never_returns() {
    let code = || async {
        std::thread::spawn(|| {
            // SAFETY: `pause` has no preconditions.
            unsafe { libc::pause() };
            holdover::emit("interrupted");
        });
        sleep(Duration::from_secs(3)).await;
    };
    let run = run_host(code);
    assert_eq!((run.finding, run.records.len()), (None, 0));
}

#[test]
fn sending_a_signal_is_refused() {
    // SAFETY: `kill` takes no pointers.
    let kill = || async { assert_eq!(unsafe { libc::kill(1, libc::SIGTERM) }, -1) };
    assert!(refusal(kill).contains("`kill`"));
    // SAFETY: `raise` takes no pointers.
    let raise = || async { assert_eq!(unsafe { libc::raise(libc::SIGTERM) }, -1) };
    assert!(refusal(raise).contains("`raise`"));
    // SAFETY: neither call takes a pointer.
    let probe = || async { assert_eq!(unsafe { libc::kill(libc::getpid(), 0) }, 0) };
    assert_eq!(run_host(probe).finding, None);
}

#[test]
fn fatal_signals_end_the_process() {
    const HOW: &str = "HOLDOVER_TEST_HOW";

    let end = || match std::env::var(HOW).as_deref() {
        // SAFETY: `raise` takes no pointers.
        Ok("raise") => assert_eq!(unsafe { libc::raise(libc::SIGTERM) }, 0),
        // SAFETY: `raise` takes no pointers.
        Ok("fault") => assert_eq!(unsafe { libc::raise(libc::SIGABRT) }, 0),
        Ok("fault on a host") => {
            // SAFETY: `raise` takes no pointers.
            run_host(|| async { assert_eq!(unsafe { libc::raise(libc::SIGABRT) }, 0) });
        }
        Ok("abort on a host") => drop(run_host(|| async { process::abort() })),
        _ => process::abort(),
    };
    if is_subprocess() {
        end();
    }
    let ended_by = |how| {
        let test = "signal::fatal_signals_end_the_process";
        run_subprocess(test, &[(HOW, how)]).status.signal()
    };
    assert_eq!(ended_by("raise"), Some(libc::SIGTERM));
    for how in ["fault", "fault on a host", "abort", "abort on a host"] {
        assert_eq!(ended_by(how), Some(libc::SIGABRT), "{how}");
    }
}
