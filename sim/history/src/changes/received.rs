//! The requests behind a host's write to its own disk, which no call shows.

use crate::history::History;
use crate::work::handlers::{handling_span_ns, open_requests};

/// A server may answer first, and write within this time.
pub(crate) const WRITE_BEHIND_NS: u64 = 1_000_000_000;

/// The requests that one host has received.
pub(crate) struct Received<'a> {
    run: &'a History,
    host: &'a str,
    calls: Vec<usize>,
}

impl History {
    pub(crate) fn requests_to<'a>(&'a self, host: &'a str) -> Received<'a> {
        let is_own = |call: &usize| {
            let call = &self.operations[*call];
            call.peer_name() == Some(host) && handling_span_ns(call).is_some()
        };
        Received { run: self, host, calls: (0..self.operations.len()).filter(is_own).collect() }
    }
}

impl Received<'_> {
    /// Those that a thread may be handling at some time.
    pub(crate) fn open(&self, thread: Option<u64>, at_ns: u64) -> Vec<usize> {
        let has_stopped = |span_ns| self.run.has_stopped(self.host, span_ns);
        open_requests(&self.run.operations, &self.calls, thread, at_ns, has_stopped)
    }

    /// Those for which a thread may have written at some time. Unless it answers an open one, they include those that have
    /// just been answered.
    pub(crate) fn behind_write(&self, thread: Option<u64>, at_ns: u64) -> Vec<usize> {
        let operations = &self.run.operations;
        let mut requests = self.open(thread, at_ns);
        if requests.iter().all(|call| operations[*call].responder != thread) {
            let recent_ns = at_ns.saturating_sub(WRITE_BEHIND_NS)..at_ns;
            let is_recent = |call: &usize| {
                operations[*call].answered_ns.is_some_and(|end_ns| recent_ns.contains(&end_ns))
            };
            requests.extend(self.calls.iter().copied().filter(is_recent));
            requests.sort_unstable();
        }
        requests
    }
}
