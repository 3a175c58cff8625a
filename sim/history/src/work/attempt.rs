//! What one role does for one work: the handler of a request, or its job.

use super::handlers::Act;
use crate::history::History;
use crate::operation::{HostKind, Kind, Operation};
use crate::rows::write::RowWrite;

/// The acts around one write. One whose owner is in doubt counts too.
pub(crate) struct Attempt<'a> {
    /// The request that was being handled, if any.
    pub(crate) request: Option<&'a Operation>,
    /// Its other writes to tables, in order.
    pub(crate) earlier: Vec<&'a RowWrite>,
    pub(crate) later: Vec<&'a RowWrite>,
    /// Whether it writes to a stand-in.
    pub(crate) has_effect: bool,
    /// Whether it writes to a server whose data is not read.
    pub(crate) has_unread_write: bool,
}

impl<'a> Attempt<'a> {
    /// `write` is one of the history's own.
    pub(crate) fn of(history: &'a History, write: &RowWrite) -> Self {
        let works = history.works();
        let acts = history.acts();
        let own = act_of(history, write);
        let request = works.handled[own];
        let members = works.attempt(own, acts);
        let mut acts_in_order: Vec<_> = members.iter().copied().chain([own]).collect();
        acts_in_order.sort_unstable_by_key(|act| (acts[*act].row_write, *act));
        acts_in_order.dedup();
        let mut writes = acts_in_order.iter().flat_map(|act| history.writes_of_act(*act));
        let is_other = |other: &&RowWrite| {
            !std::ptr::eq(*other, write)
                && (write.call.is_none() || other.call != write.call || other.table != write.table)
        };
        // A trigger only follows from a write, and is no work beside it.
        let is_work = |other: &&RowWrite| !other.is_triggered;
        let earlier = writes.by_ref().take_while(is_other).filter(is_work).collect();
        let later = writes.filter(is_work).collect();
        let writes_to = |kind: HostKind| {
            members.iter().filter_map(|act| history.operations.get(*act)).any(|call| {
                call.kind == Kind::Call
                    && call.is_write()
                    && !call.is_idle
                    && call.access.is_none()
                    && call.goes_to(kind)
            })
        };
        Self {
            request: request.map(|request| &history.operations[request]),
            earlier,
            later,
            has_effect: writes_to(HostKind::StandIn),
            has_unread_write: writes_to(HostKind::Server),
        }
    }

    pub(crate) fn other_writes(&self) -> impl Iterator<Item = &'a RowWrite> {
        self.earlier.iter().chain(&self.later).copied()
    }
}

fn act_of(history: &History, write: &RowWrite) -> usize {
    let is_own = |act: &Act| {
        act.row_write.is_some_and(|place| std::ptr::eq(&raw const history.row_writes[place], write))
    };
    let act = write.call.or_else(|| history.acts().iter().rposition(is_own));
    act.expect("each write of a history is one of its acts")
}

/// Whether its role was handling two requests when it made a write.
pub(crate) fn is_contended(history: &History, write: &RowWrite) -> bool {
    let open = history.operations.iter().filter(|call| {
        let span_ns = call.delivery.arrived_ns.zip(call.answered_ns);
        call.kind == Kind::Call
            && call.peer.as_ref().is_some_and(|peer| peer.role == write.writer.role)
            && span_ns.is_some_and(|(from_ns, to_ns)| (from_ns..=to_ns).contains(&write.at_ns))
    });
    open.count() > 1
}
