//! The acts of a run, and the requests that their hosts were handling.

use std::collections::BTreeMap;

use crate::operation::{Host, Kind, Operation};
use crate::rows::write::RowWrite;

/// A request that is never answered counts as open for this long, unless its host stops sooner.
const UNANSWERED_NS: u64 = 1_000_000_000;

/// An operation, or a write to a SQLite file.
pub(crate) struct Act {
    pub(crate) host: Host,
    pub(crate) thread: Option<u64>,
    pub(crate) at_ns: u64,
    /// Equal for the acts of one run that differ only in their values and replicas.
    pub(crate) site: usize,
    /// The index of its first write to a table, if it has one.
    pub(crate) row_write: Option<usize>,
    /// The requests that its host had received and not answered. If its thread has answered some, only those.
    pub(crate) handlers: Vec<usize>,
}

/// The operations at their own indices, and then the writes to files.
pub(crate) fn acts(
    operations: &[Operation],
    row_writes: &[RowWrite],
    has_stopped: impl Fn(&str, [u64; 2]) -> bool,
) -> Vec<Act> {
    let act = |host: &Host, thread, at_ns, site, row_write| Act {
        host: host.clone(),
        thread,
        at_ns,
        site,
        row_write,
        handlers: Vec::new(),
    };
    let calls = operations.iter();
    let mut acts: Vec<_> =
        calls.map(|call| act(&call.host, call.thread, call.at_ns, call.site, None)).collect();
    let mut file_sites = BTreeMap::new();
    for (index, write) in row_writes.iter().enumerate() {
        if let Some(call) = write.call {
            acts[call].row_write.get_or_insert(index);
        } else {
            let name = (&write.writer.role, &write.label, &write.shape);
            let site = *file_sites.entry(name).or_insert(acts.len());
            acts.push(act(&write.writer, write.thread, write.at_ns, site, Some(index)));
        }
    }
    let mut received = BTreeMap::<&str, Vec<usize>>::new();
    for index in in_order(&acts) {
        let Act { host, thread, at_ns, handlers, .. } = &mut acts[index];
        if let Some(requests) = received.get_mut(&*host.name) {
            requests.retain(|request| {
                handling_span_ns(&operations[*request]).is_some_and(|[_, until]| *at_ns <= until)
            });
            let has_stopped = |span_ns| has_stopped(&host.name, span_ns);
            *handlers = open_requests(operations, requests, *thread, *at_ns, has_stopped);
        }
        if let Some(call) = operations.get(index)
            && let Some((peer, _)) = call.peer_name().zip(handling_span_ns(call))
        {
            received.entry(peer).or_default().push(index);
        }
    }
    acts
}

/// The time from the arrival of a request until its answer. `None` if it is no request, or has not arrived.
pub(crate) fn handling_span_ns(call: &Operation) -> Option<[u64; 2]> {
    let from_ns = call.delivery.arrived_ns.filter(|_| call.kind == Kind::Call)?;
    Some([from_ns, call.answered_ns.unwrap_or(from_ns + UNANSWERED_NS)])
}

/// Those of a host's `requests` that it is handling at a time. If a thread answers some of them, only those.
pub(crate) fn open_requests(
    operations: &[Operation],
    requests: &[usize],
    thread: Option<u64>,
    at_ns: u64,
    has_stopped: impl Fn([u64; 2]) -> bool,
) -> Vec<usize> {
    let is_open = |request: &usize| {
        let call = &operations[*request];
        handling_span_ns(call).is_some_and(|[from_ns, until_ns]| {
            (from_ns..=until_ns).contains(&at_ns)
                && (call.answered_ns.is_some() || !has_stopped([from_ns, at_ns]))
        })
    };
    let mut open: Vec<_> = requests.iter().copied().filter(is_open).collect();
    let is_own = |request: &usize| operations[*request].responder == thread;
    if thread.is_some() && open.iter().any(is_own) {
        open.retain(is_own);
    }
    open
}

/// The indices of the acts, by their times.
pub(super) fn in_order(acts: &[Act]) -> Vec<usize> {
    let mut order: Vec<_> = (0..acts.len()).collect();
    order.sort_by_key(|index| acts[*index].at_ns);
    order
}
