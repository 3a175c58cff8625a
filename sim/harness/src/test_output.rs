//! Lines that a test shows although libtest captures its output.
//!
//! libtest captures only the printing macros, so these lines are written to standard error directly. Tests run side by
//! side, so each line names its test.

use std::io::Write;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use std::{env, io};

use holdover_events::text::one_line;

use crate::cargo::is_test;

/// Shorter work shows no progress.
const PROGRESS_EVERY: Duration = Duration::from_secs(10);

/// The path of the current test, which libtest uses as the name of its thread.
pub(crate) fn test_name() -> Option<String> {
    let is_path = |name: &str| name.chars().all(|c| c.is_alphanumeric() || "_:#".contains(c));
    thread::current().name().filter(|name| *name != "main" && is_path(name)).map(str::to_owned)
}

/// The current test, unless `--quiet` asks for no further lines.
fn audible_test() -> Option<String> {
    if is_test() && !has_flag(["-q", "--quiet"]) { test_name() } else { None }
}

fn has_flag(spellings: [&str; 2]) -> bool {
    env::args_os().any(|argument| spellings.iter().any(|flag| argument == *flag))
}

fn show(test: &str, line: &str) {
    // A closed pipe must not fail the test.
    let _ = io::stderr().write_all(format!("[{test}] {}\n", one_line(line)).as_bytes());
}

/// Prints the report of a test that passes. Its last line shows even if the rest is captured.
pub(crate) fn print_report(report: &str) {
    println!("{report}");
    let is_shown = has_flag(["--nocapture", "--no-capture"])
        || env::var_os("RUST_TEST_NOCAPTURE").is_some_and(|value| value != "0");
    if !is_shown && let Some((test, line)) = audible_test().zip(report.lines().last()) {
        show(&test, line);
    }
}

/// Shows what a test is doing at intervals, until it is dropped. Outside a test, it shows nothing.
pub(crate) struct TestProgress {
    status: Arc<Mutex<String>>,
    began: Instant,
    /// Dropping the sender ends the thread.
    reporter: Option<(Sender<()>, JoinHandle<()>)>,
}

impl TestProgress {
    pub(crate) fn start(system: String, status: &str) -> Self {
        let status = Arc::new(Mutex::new(status.to_owned()));
        let latest = Arc::clone(&status);
        let began = Instant::now();
        let reporter = audible_test().and_then(|test| {
            let (lifeline, ended) = mpsc::channel();
            let report = move || {
                while ended.recv_timeout(PROGRESS_EVERY) == Err(RecvTimeoutError::Timeout) {
                    let status = latest.lock().unwrap_or_else(PoisonError::into_inner).clone();
                    show(&test, &format!("{system}, {} s: {status}", began.elapsed().as_secs()));
                }
            };
            Some((lifeline, thread::Builder::new().spawn(report).ok()?))
        });
        Self { status, began, reporter }
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }

    pub(crate) fn tell(&self, status: impl Into<String>) {
        *self.status.lock().unwrap_or_else(PoisonError::into_inner) = status.into();
    }
}

impl Drop for TestProgress {
    fn drop(&mut self) {
        if let Some((lifeline, thread)) = self.reporter.take() {
            drop(lifeline);
            // The thread can only have failed to print.
            let _ = thread.join();
        }
    }
}
