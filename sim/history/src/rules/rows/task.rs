//! The writes that belong together: those of one request's handler, or all that a role makes in the background.
//!
//! A write belongs to the latest request that its host has not answered yet. Threads are not known here, so a job that
//! runs during a request counts as a part of it.

use crate::history::History;
use crate::operation::{HostKind, Kind, Operation};
use crate::rows::RowWrite;

/// The work around one write.
pub(in crate::rules) struct Task<'a> {
    /// The request that was being handled, if any.
    pub(in crate::rules) request: Option<&'a Operation>,
    /// Its other writes to tables, in order.
    pub(in crate::rules) earlier: Vec<&'a RowWrite>,
    pub(in crate::rules) later: Vec<&'a RowWrite>,
    /// Whether it writes to a stand-in.
    pub(in crate::rules) has_effect: bool,
    /// Whether it writes to a server whose data is not read.
    pub(in crate::rules) has_unread_write: bool,
}

impl<'a> Task<'a> {
    /// `write` is one of the history's own.
    pub(in crate::rules) fn of(history: &'a History, write: &RowWrite) -> Self {
        let incoming: Vec<_> = requests_to(history, &write.writer.role).collect();
        let handled = |host: &str, at_ns: u64| {
            incoming.iter().copied().rfind(|request| is_open(request, host, at_ns))
        };
        let request = handled(&write.writer.name, write.at_ns);
        let is_member = |host: &crate::Host, at_ns: u64| {
            host.role == write.writer.role
                && handled(&host.name, at_ns).map(std::ptr::from_ref)
                    == request.map(std::ptr::from_ref)
        };
        let place = history.row_writes.iter().position(|other| std::ptr::eq(other, write));
        let (earlier, later) = history.row_writes.split_at(place.unwrap_or(0));
        let members = |writes: &'a [RowWrite]| {
            let others = writes.iter().filter(|other| !std::ptr::eq(*other, write));
            others.filter(|other| is_member(&other.writer, other.at_ns)).collect()
        };
        let calls = || {
            let writes = history.operations.iter().filter(|call| call.is_write() && !call.is_idle);
            writes.filter(|call| call.kind == Kind::Call && is_member(&call.host, call.at_ns))
        };
        Self {
            request,
            earlier: members(earlier),
            later: members(later),
            has_effect: calls().any(|call| call.goes_to(HostKind::StandIn)),
            has_unread_write: calls()
                .any(|call| call.access.is_none() && call.goes_to(HostKind::Server)),
        }
    }

    pub(in crate::rules) fn other_writes(&self) -> impl Iterator<Item = &'a RowWrite> {
        self.earlier.iter().chain(&self.later).copied()
    }
}

/// Whether its host was handling two requests when it made a write.
pub(super) fn is_contended(history: &History, write: &RowWrite) -> bool {
    let requests = requests_to(history, &write.writer.role);
    let open = requests.filter(|request| {
        request.peer_name().is_some_and(|host| is_open(request, host, write.at_ns))
    });
    open.count() > 1
}

fn requests_to<'a>(history: &'a History, role: &str) -> impl Iterator<Item = &'a Operation> {
    history.operations.iter().filter(move |call| {
        call.kind == Kind::Call && call.peer.as_ref().is_some_and(|peer| *peer.role == *role)
    })
}

fn is_open(request: &Operation, host: &str, at_ns: u64) -> bool {
    let span_ns = request.delivery.arrived_ns.zip(request.answered_ns);
    request.peer_name() == Some(host)
        && span_ns.is_some_and(|(from_ns, to_ns)| (from_ns..=to_ns).contains(&at_ns))
}
