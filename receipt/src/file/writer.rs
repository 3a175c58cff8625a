//! The receipt queue and its writer thread.

use std::io;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use super::log::Log;

/// The delay before a failed write is retried.
const RETRY_AFTER: Duration = Duration::from_millis(200);

/// Lines on their way to the disk, in the order of their numbers.
pub(super) struct Queue {
    state: Mutex<State>,
    changed: Condvar,
    bytes_max: usize,
}

struct State {
    lines: Vec<u8>,
    /// The number of the next line.
    next_number: u64,
    /// The lines below this number are on disk.
    synced_below: u64,
    wants_sync: bool,
    is_closed: bool,
    /// Whether the writer has stopped.
    has_ended: bool,
    /// The current disk error.
    failure: Option<(io::ErrorKind, String)>,
}

impl Queue {
    pub(super) fn new(next_number: u64, bytes_max: usize) -> Self {
        let state = State {
            lines: Vec::new(),
            next_number,
            synced_below: next_number,
            wants_sync: false,
            is_closed: false,
            has_ended: false,
            failure: None,
        };
        Self { state: Mutex::new(state), changed: Condvar::new(), bytes_max }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn wait<'a>(&self, state: MutexGuard<'a, State>) -> MutexGuard<'a, State> {
        self.changed.wait(state).unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a line with these fields, as soon as there is room.
    pub(super) fn push(&self, fields: &[u8]) {
        let mut state = self.state();
        while state.lines.len() >= self.bytes_max && !state.has_ended {
            state = self.wait(state);
        }
        let number = state.next_number;
        state.next_number += 1;
        state.lines.extend_from_slice(super::tail::head(number).as_bytes());
        state.lines.extend_from_slice(fields);
        state.lines.extend_from_slice(b"}\n");
        drop(state);
        self.changed.notify_all();
    }

    /// Waits until all lines so far are on disk.
    pub(super) fn sync(&self) -> io::Result<()> {
        let mut state = self.state();
        let below = state.next_number;
        while state.synced_below < below {
            if let Some((kind, problem)) = &state.failure {
                return Err(io::Error::new(*kind, problem.clone()));
            }
            if state.has_ended {
                return Err(io::Error::other("the error handler panicked"));
            }
            state.wants_sync = true;
            self.changed.notify_all();
            state = self.wait(state);
        }
        Ok(())
    }

    /// Passes a disk error to waiting callers, and once to the error handler.
    fn fails(&self, error: &io::Error, tell: &dyn Fn(&io::Error)) {
        let failure = Some((error.kind(), error.to_string()));
        let is_news = std::mem::replace(&mut self.state().failure, failure.clone()) != failure;
        self.changed.notify_all();
        if is_news {
            tell(error);
        }
    }

    /// Closes the queue and waits for the file to close, unless the disk fails.
    pub(super) fn close(&self) {
        let mut state = self.state();
        state.is_closed = true;
        self.changed.notify_all();
        while !state.has_ended && state.failure.is_none() {
            state = self.wait(state);
        }
    }
}

/// Marks the writer as stopped, even after a panic.
struct Ends<'a>(&'a Queue);

impl Drop for Ends<'_> {
    fn drop(&mut self) {
        self.0.state().has_ended = true;
        self.0.changed.notify_all();
    }
}

/// Writes queued lines until the queue is closed and empty.
pub(super) fn run(queue: &Queue, log: Log, tell: &dyn Fn(&io::Error)) {
    let _ends = Ends(queue);
    // Declared last, so that the file is closed first.
    let mut log = log;
    // A failed sync may lose data, and a second sync would not report that.
    let mut is_reliable = true;
    loop {
        let mut state = queue.state();
        while state.lines.is_empty() && !state.wants_sync && !state.is_closed {
            state = queue.wait(state);
        }
        if state.lines.is_empty() && !state.wants_sync {
            return;
        }
        let (lines, below) = (std::mem::take(&mut state.lines), state.next_number);
        let wants_sync = std::mem::take(&mut state.wants_sync);
        drop(state);
        queue.changed.notify_all();

        let mut rest = &*lines;
        while let Err(error) = log.write(&mut rest) {
            queue.fails(&error, tell);
            thread::sleep(RETRY_AFTER);
        }
        if is_reliable {
            queue.state().failure = None;
        }
        let is_full = log.is_full();
        if (wants_sync || is_full) && is_reliable {
            match log.sync() {
                Ok(()) => queue.state().synced_below = below,
                Err(error) => {
                    is_reliable = false;
                    queue.fails(&error, tell);
                }
            }
            queue.changed.notify_all();
        }
        // If rotation fails, writing continues in the current file.
        if is_full && let Err(error) = log.rotate(below - 1) {
            tell(&error);
        }
    }
}
