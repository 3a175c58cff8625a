//! Ctrl-C and SIGTERM: the first signal requests partial results, and the second exits.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{process, thread};

use signal_hook::consts::{SIGINT, SIGTERM};

use crate::{Problem, Verdict, output};

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// `timeout` signals both a command and its process group, which is one request.
const REPEAT_AFTER: Duration = Duration::from_millis(300);

/// The time that a command has to publish its own results. A run of programs can take much longer.
const GRACE: Duration = Duration::from_millis(2_500);

/// The flag, once the handlers are installed.
static FLAG: Mutex<Option<Arc<AtomicBool>>> = Mutex::new(None);

/// Publishes the latest [`Pending`] report and exits, unless the command has taken that report.
static FALLBACK: Mutex<Option<Box<dyn FnOnce() + Send>>> = Mutex::new(None);

/// Installs the handlers of Ctrl-C and SIGTERM, and returns a flag that the first signal sets.
///
/// # Errors
///
/// Returns an error if a handler cannot be installed.
pub fn flag() -> Result<Arc<AtomicBool>, Problem> {
    let mut installed = lock(&FLAG);
    if let Some(flag) = &*installed {
        return Ok(Arc::clone(flag));
    }
    let received = Arc::new(AtomicUsize::new(0));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register_usize(signal, Arc::clone(&received), signal.try_into()?)?;
    }
    let flag = Arc::clone(installed.insert(Arc::default()));
    let raised = Arc::clone(&flag);
    thread::Builder::new().name("signals".into()).spawn(move || watch(&received, &raised))?;
    Ok(flag)
}

/// Makes the handlers set the [`flag`] themselves, so that it is not [`POLL_INTERVAL`] late.
pub(crate) fn raise_without_delay() -> Result<(), Problem> {
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, flag()?)?;
    }
    Ok(())
}

fn watch(received: &AtomicUsize, flag: &AtomicBool) -> ! {
    let mut first_signal = None::<Instant>;
    loop {
        thread::sleep(POLL_INTERVAL);
        match (received.swap(0, Ordering::Relaxed), first_signal.map(|at| at.elapsed())) {
            (1.., None) => {
                first_signal = Some(Instant::now());
                output::error("");
                output::error(
                    "interrupted: printing partial results; press Ctrl-C again to exit immediately",
                );
                flag.store(true, Ordering::Relaxed);
            }
            // The conventional exit code is 128 plus the signal's number.
            (signal @ 1.., Some(elapsed)) if elapsed >= REPEAT_AFTER => {
                process::exit(i32::try_from(128 + signal).unwrap_or(1));
            }
            (_, Some(elapsed)) if elapsed >= GRACE => {
                if let Some(fallback) = lock(&FALLBACK).take() {
                    thread::spawn(fallback);
                }
            }
            _ => {}
        }
    }
}

/// A report in the making. If the command is still busy some time after a signal, the report is
/// published as it is, and the process exits. It is also published if the command panics.
pub(crate) struct Pending<T> {
    report: Arc<Mutex<Option<T>>>,
    publish: fn(T) -> Result<Verdict, Problem>,
}

impl<T: Send + 'static> Pending<T> {
    /// Replaces any earlier pending report.
    pub(crate) fn new(
        report: T,
        publish: fn(T) -> Result<Verdict, Problem>,
    ) -> Result<Self, Problem> {
        flag()?;
        let shared = Arc::new(Mutex::new(Some(report)));
        // A command that returns an error drops its report.
        let weak = Arc::downgrade(&shared);
        *lock(&FALLBACK) = Some(Box::new(move || {
            let Some(shared) = weak.upgrade() else { return };
            // The lock is held until the exit, so the command prints nothing more.
            let mut slot = lock(&shared);
            if let Some(report) = slot.take() {
                process::exit(crate::exit_code(publish(report)).into());
            }
        }));
        Ok(Self { report: shared, publish })
    }

    /// Changes the report. `change` must be quick, because it delays the publication.
    pub(crate) fn update<R>(&self, change: impl FnOnce(&mut T) -> R) -> R {
        change(lock(&self.report).as_mut().expect("the process exits with its report"))
    }

    /// Takes the report, for the command to publish.
    pub(crate) fn take(self) -> T {
        lock(&self.report).take().expect("the process exits with its report")
    }
}

impl<T> Drop for Pending<T> {
    fn drop(&mut self) {
        if thread::panicking()
            && let Some(report) = lock(&self.report).take()
        {
            // The panic decides the exit code, and a second one must not leave this function.
            let _ = catch_unwind(AssertUnwindSafe(|| crate::exit_code((self.publish)(report))));
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
