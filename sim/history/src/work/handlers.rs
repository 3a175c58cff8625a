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
    let mut received = BTreeMap::<&str, Vec<(usize, [u64; 2])>>::new();
    for index in in_order(&acts) {
        let Act { host, thread, at_ns, handlers, .. } = &mut acts[index];
        if let Some(requests) = received.get_mut(&*host.name) {
            requests.retain(|(_, [_, until_ns])| *at_ns <= *until_ns);
            let open = requests.iter().filter(|(request, [from_ns, _])| {
                let is_answered = operations[*request].answered_ns.is_some();
                *from_ns <= *at_ns && (is_answered || !has_stopped(&host.name, [*from_ns, *at_ns]))
            });
            *handlers = open.map(|(request, _)| *request).collect();
            let is_own = |request: &usize| operations[*request].responder == *thread;
            if thread.is_some() && handlers.iter().any(is_own) {
                handlers.retain(is_own);
            }
        }
        if let Some(call) = operations.get(index)
            && call.kind == Kind::Call
            && let Some((peer, from_ns)) = call.peer_name().zip(call.delivery.arrived_ns)
        {
            let until_ns = call.answered_ns.unwrap_or(from_ns + UNANSWERED_NS);
            received.entry(peer).or_default().push((index, [from_ns, until_ns]));
        }
    }
    acts
}

/// The indices of the acts, by their times.
pub(super) fn in_order(acts: &[Act]) -> Vec<usize> {
    let mut order: Vec<_> = (0..acts.len()).collect();
    order.sort_by_key(|index| acts[*index].at_ns);
    order
}
