//! What the old attempt does after its worker has resumed.
//!
//! The worker's housekeeping and its next claim are no part of that attempt, but the calls that other servers make for
//! it are.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_wire::{Access, Change, ResponseClass, redis};

use super::attempts::Attempts;
use super::jobs::Jobs;
use super::succession::{Rivals, Succession};
use crate::changes::{KeyChanges, StoreChange};
use crate::history::History;
use crate::operation::{Host, HostKind, Operation, Store};
use crate::snapshot::{Collection, Item, outer_field};

/// A call of the old attempt, or of a server that handles one.
#[derive(Clone, Copy, Debug)]
pub(super) struct LateCall {
    pub(super) index: usize,
    /// The worker's own call behind it.
    pub(super) root: usize,
    /// The call on the way to it that a destination has accepted, if any.
    pub(super) at_destination: Option<usize>,
}

/// A change in a store's log, with the call of the old attempt that is behind it.
pub(super) struct OwnChange {
    pub(super) change: StoreChange,
    pub(super) call: LateCall,
    pub(super) evidence: Evidence,
    /// Whether that call was still open. A later write may be a timer's, which takes nothing back.
    pub(super) is_during_call: bool,
}

/// An item that the old attempt has added, changed or removed.
#[derive(Clone)]
pub(super) struct LateChange {
    pub(super) collection: Collection,
    pub(super) key: String,
    pub(super) before: Option<Item>,
    pub(super) after: Option<Item>,
    pub(super) call: LateCall,
    pub(super) evidence: Evidence,
    /// The last of its changes, if the store has reported them.
    pub(super) logged: Option<StoreChange>,
}

/// Who else may have made a change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Evidence {
    /// The worker's other work may have, which the run in which it never resumes lacks too.
    SharedWithWorker,
    /// Another host may have, or the expiry of a key.
    SharedWithOthers,
    Exclusive,
}

impl LateChange {
    pub(super) fn is_shared(&self) -> bool {
        self.evidence != Evidence::Exclusive
    }

    /// The fields that differ in more than a time.
    pub(super) fn fields(&self) -> BTreeSet<&str> {
        let texts = |item: &'_ Option<Item>, field: &str| -> Vec<String> {
            let values = item.as_ref().and_then(|item| item.get(field)).into_iter().flatten();
            values.map(|value| value.timeless.clone()).collect()
        };
        let all = self.before.iter().chain(&self.after).flat_map(Item::keys);
        let changed = all.filter(|field| texts(&self.before, field) != texts(&self.after, field));
        changed.map(String::as_str).collect()
    }
}

/// Whether a statement may set a field of existing rows.
pub(super) fn assigns(access: &Access, field: &str) -> bool {
    access.fields.iter().any(|column| column.eq_ignore_ascii_case(outer_field(field)))
}

pub(super) struct OldAttempt<'a> {
    pub(super) run: &'a Attempts<'a>,
    pub(super) resumed_ns: u64,
    /// In order.
    pub(super) calls: Vec<LateCall>,
    /// Its changes on each Redis server whose log shows them all, by that host's name.
    pub(super) key_changes: BTreeMap<Arc<str>, Vec<StoreChange>>,
    /// Its changes of rows on the worker's own disk, as far as they are known.
    pub(super) disk_changes: Vec<StoreChange>,
}

impl<'a> OldAttempt<'a> {
    pub(super) fn of(
        rivals: &Rivals<'a>,
        succession: &Succession,
        resumed_ns: u64,
        is_destination: &dyn Fn(&str) -> bool,
    ) -> Self {
        let run = rivals.run;
        let mut calls = Vec::<LateCall>::new();
        let (roots, disk_changes) = own_steps(rivals, succession, resumed_ns);
        for (index, call) in run.history.operations.iter().enumerate() {
            let handlers = &run.history.acts()[index].handlers;
            let cause = calls.iter().rfind(|late| handlers.contains(&late.index));
            let (root, at_destination) = match cause {
                _ if roots.contains(&index) => (index, None),
                Some(cause) if call.is_work => (cause.root, cause.at_destination),
                _ => continue,
            };
            let is_accepted = call.peer_name().is_some_and(is_destination)
                && !matches!(call.delivery.served, None | Some(ResponseClass::Error(_)));
            let at_destination = at_destination.or(is_accepted.then_some(index));
            calls.push(LateCall { index, root, at_destination });
        }
        let key_changes = key_changes(run.history, &calls, resumed_ns);
        Self { run, resumed_ns, calls, key_changes, disk_changes }
    }

    pub(super) fn own_call(&self, index: usize) -> Option<LateCall> {
        let place = self.calls.binary_search_by_key(&index, |late| late.index).ok()?;
        Some(self.calls[place])
    }

    /// Whether the worker has made a call, or a server that handles one of its calls.
    pub(super) fn is_for_worker(&self, index: usize) -> bool {
        let worker = &self.run.call(self.calls[0].root).host.name;
        let mut handlers = self.run.history.acts()[index].handlers.iter();
        self.run.call(index).host.name == *worker
            || handlers.any(|handler| *handler < index && self.is_for_worker(*handler))
    }

    /// The calls that may have changed their own peer, as opposed to a store behind it.
    pub(super) fn writes(&self) -> impl Iterator<Item = LateCall> {
        self.calls.iter().copied().filter(|late| may_write(self.run.call(late.index)))
    }

    /// Whether the peer of a call reports all that it has changed.
    pub(super) fn is_logged(&self, index: usize) -> bool {
        let history = self.run.history;
        let call = self.run.call(index);
        let Some(peer) = &call.peer else { return false };
        let mut file_logs = history.state.iter().flat_map(|state| &state.file_logs);
        peer.kind == HostKind::StandIn
            || history.logs_every_row_of(index)
            || self.key_changes.contains_key(&peer.name)
            // The plain files of a database server do not show its data.
            || call.delivery.store.is_none() && file_logs.any(|log| log.host.name == peer.name)
    }
}

/// See [`OldAttempt::key_changes`].
fn key_changes(
    run: &History,
    calls: &[LateCall],
    resumed_ns: u64,
) -> BTreeMap<Arc<str>, Vec<StoreChange>> {
    let calls: BTreeSet<_> = calls.iter().map(|late| late.index).collect();
    let is_written = |server: &Host| {
        let mut own = calls.iter().map(|call| &run.operations[*call]);
        own.any(|call| call.is_write() && call.peer_name() == Some(&server.name))
    };
    let servers = KeyChanges::of(run, is_written);
    let own = servers.iter().filter_map(|changes| {
        Some((Arc::clone(&changes.server().name), changes.by_calls(&calls, resumed_ns)?))
    });
    own.collect()
}

/// Whether a statement may write any table or none, as a call of a function or a procedure does.
pub(super) fn is_opaque(call: &Operation) -> bool {
    call.delivery.store == Some(Store::Sql) && call.writes && !call.change().is_direct()
}

/// A function or a script may write whatever it returns, and a `GET` may too.
pub(super) fn may_write(call: &Operation) -> bool {
    let has_arrived = call.is_work && call.delivery.arrived_ns.is_some();
    match call.delivery.store {
        Some(Store::Sql) => {
            let change = call.change();
            let is_refused = matches!(call.delivery.served, Some(ResponseClass::Error(_)));
            has_arrived
                && (change != Change::Read || call.writes)
                && !is_refused
                && !(call.is_idle && change.is_direct())
        }
        Some(Store::Other) => {
            has_arrived
                && call.writes
                && !redis::has_changed_nothing(&call.sent.concat(), &call.returned.concat())
        }
        None => has_arrived && call.writes,
    }
}

impl Jobs<'_> {
    /// Whether a resumed worker has not reacted to the rejection of its stalled call. It may have timed out before that.
    pub fn has_given_up(&self, succession: &Succession, run: &History, resumed_ns: u64) -> bool {
        let run = &self.attempts_in(run);
        let rivals = Rivals { jobs: self, stall: succession.stall, run };
        match own_steps(&rivals, succession, resumed_ns).0[..] {
            [stalled] => matches!(run.call(stalled).delivery.served, Some(ResponseClass::Error(_))),
            _ => false,
        }
    }
}

/// The worker's own calls, and its [changes on its disk](OldAttempt::disk_changes).
fn own_steps(
    rivals: &Rivals<'_>,
    succession: &Succession,
    resumed_ns: u64,
) -> (Vec<usize>, Vec<StoreChange>) {
    let Rivals { jobs, stall, run } = rivals;
    match jobs.item_claim(*stall) {
        Some(item) => item.late_steps(jobs.usual.history, stall.step, run.history, resumed_ns),
        None => (own_calls(rivals, succession, resumed_ns), Vec::new()),
    }
}

/// The worker's own calls from the stalled one on, until it is granted a new lease.
fn own_calls(rivals: &Rivals<'_>, succession: &Succession, resumed_ns: u64) -> Vec<usize> {
    let Rivals { jobs, stall, run } = rivals;
    let usual = &jobs.usual;
    let find = |usual: &Operation| {
        run.history.operations.iter().position(|call| {
            call.host.name == usual.host.name
                && call.peer_name() == usual.peer_name()
                && call.kind == usual.kind
                && call.delivery.packet == usual.delivery.packet
                && call.request == usual.request
        })
    };
    let claim = find(usual.call(stall.claim));
    let attempt = run.claims.iter().find(|attempt| Some(attempt.call) == claim);
    let steps = attempt.into_iter().flat_map(|attempt| attempt.steps.iter().copied());
    let steps: BTreeSet<_> = steps.chain(find(usual.call(stall.step))).collect();
    let lease = succession.first_claim;
    // A query of a store grants nothing, so the write after it has.
    let is_listed = lease == stall.claim
        && usual.call(lease).delivery.store.is_some()
        && jobs.has_write_after_request(*stall);
    let late =
        steps.into_iter().filter(|step| run.call(*step).delivery.arrived_ns >= Some(resumed_ns));
    let is_new_lease = |step: usize| {
        if is_listed && run.asks_for_next_job(step) {
            return run.call(step).delivery.served == Some(ResponseClass::Success);
        }
        succession.lease_request.is_made_by(usual, run, step) && jobs.is_granted(run, step, lease)
    };
    late.take_while(|step| !is_new_lease(*step)).collect()
}
