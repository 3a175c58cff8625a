//! The requests behind a host's write to its own disk, which no call shows.

use crate::cause::AFTER_RESPONSE_NS;
use crate::history::History;
use crate::work::handlers::{handling_span_ns, open_requests};

/// A request that neither arrives nor is answered within this time of a write is only waiting, as a long poll does.
const NEAR_NS: u64 = 50_000_000;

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
    /// Those for which a thread may have written at some time. They are the open ones, or else those that it has just answered.
    pub(crate) fn behind_write(&self, thread: Option<u64>, at_ns: u64) -> Vec<usize> {
        let operations = &self.run.operations;
        let has_stopped = |span_ns| self.run.has_stopped(self.host, span_ns);
        let mut requests = open_requests(operations, &self.calls, thread, at_ns, has_stopped);
        if requests.is_empty() {
            let earlier_ns = at_ns.saturating_sub(AFTER_RESPONSE_NS);
            let has_just_ended = |call: &usize| {
                operations[*call].answered_ns.is_some_and(|ns| (earlier_ns..at_ns).contains(&ns))
            };
            requests.extend(self.calls.iter().copied().filter(has_just_ended));
        }
        prefer(&mut requests, |call| operations[call].writes);
        prefer(&mut requests, |call| {
            let ends_ns = [operations[call].delivery.arrived_ns, operations[call].answered_ns];
            ends_ns.into_iter().flatten().any(|end_ns| end_ns.abs_diff(at_ns) <= NEAR_NS)
        });
        requests
    }
}

fn prefer(requests: &mut Vec<usize>, is_preferred: impl Fn(usize) -> bool) {
    if requests.iter().any(|call| is_preferred(*call)) {
        requests.retain(|call| is_preferred(*call));
    }
}
