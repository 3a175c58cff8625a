//! Whether the handler of a read changes the state, so that the read cannot be sent again.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use holdover_standin::words;
use holdover_wire::{Access, Change};

use crate::history::History;
use crate::operation::{HostKind, Operation};

/// The words in the names of columns that any request of a user renews.
const TOUCHED_FIELDS: &str = "last seen accessed expire expires";

/// Whether a read has an effect, or changes a store in more than a cache, a rate limit or the time of a visit. If it overlaps
/// with a client's write, the changes are taken for those of the write.
pub(crate) fn changes_state(run: &History, read: &Operation) -> bool {
    let mut writes = run.requests.iter().map(|request| &run.operations[request.call]);
    if writes.any(|write| write.at_ns <= read.end_ns() && read.at_ns <= write.end_ns()) {
        return false;
    }
    let handled_ns = read.delivery.arrived_ns.unwrap_or(read.at_ns)..=read.end_ns();
    let mut file_writes = run.row_writes.iter().filter(|write| {
        write.call.is_none()
            && read.peer_name() == Some(&write.writer.name)
            && handled_ns.contains(&write.at_ns)
    });
    !changes(run, &run.handling(read)).is_empty()
        || file_writes.any(|write| changes_rows(&write.access))
}

/// The role of a writer, and the label of its write.
pub(super) type WriteName = (Arc<str>, String);

/// The effects and changes of all servers from some time on, as far as they would count for [`changes_state`].
pub(super) fn changes_since(run: &History, since_ns: u64) -> BTreeSet<WriteName> {
    let calls = run.operations.iter().filter(|call| call.at_ns >= since_ns);
    let steps: Vec<_> =
        calls.filter(|call| call.host.kind == HostKind::Server && call.is_work).collect();
    let mut names = BTreeSet::new();
    for step in changes(run, &steps) {
        names.insert((Arc::clone(&step.host.role), step.label().into()));
    }
    for write in &run.row_writes {
        if write.call.is_none() && write.at_ns >= since_ns && changes_rows(&write.access) {
            names.insert((Arc::clone(&write.writer.role), write.label.clone()));
        }
    }
    names
}

fn changes_rows(access: &Access) -> bool {
    let is_touch = access.change == Change::Set
        && !access.fields.is_empty()
        && access.fields.iter().all(|field| words::has_any(field, TOUCHED_FIELDS));
    access.change.is_direct() && !is_touch
}

/// The steps that have an effect or change a store. A key does not count if it ever gets an expiry, or is set after a read has found nothing.
fn changes<'a>(run: &History, steps: &[&'a Operation]) -> Vec<&'a Operation> {
    let empty_reads = steps.iter().filter(|step| step.is_idle && !step.writes);
    let missed: BTreeSet<_> =
        empty_reads.flat_map(|step| step.key_accesses()).map(|access| access.key).collect();
    let expiring: LazyCell<BTreeSet<_>, _> =
        LazyCell::new(|| run.operations.iter().flat_map(Operation::expiring_keys).collect());
    let changes_keys = |step: &Operation| {
        step.key_accesses().into_iter().any(|access| {
            let is_fill = access.change == Change::Set && missed.contains(&access.key);
            access.change != Change::Read && !is_fill && !expiring.contains(&access.key)
        })
    };
    let is_change = |step: &Operation| {
        if let Some(access) = &step.access {
            return !step.is_idle && changes_rows(access);
        }
        let mut effects = run.writes.iter().filter_map(|write| run.operations.get(write.call?));
        step.writes && (step.delivery.is_one_way || effects.any(|call| std::ptr::eq(call, step)))
    };
    steps.iter().copied().filter(|step| is_change(step) || changes_keys(step)).collect()
}
