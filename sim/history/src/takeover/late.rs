//! What the old attempt does after its worker has resumed, and what that changes.
//!
//! The worker's housekeeping and its next claim are no part of that attempt, but the calls that other servers make for
//! it are. An item that differs between two snapshots belongs to the call, among all in between, that names it best.
//! Several calls may change one item, and words do not show what a SQL function has written, so words alone never clear
//! the attempt. Its [bursts](super::bursts) show when such an item has changed.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_wire::redis::{self, KeyAccess};
use holdover_wire::{Access, Change, ResponseClass};

use super::attempts::Attempts;
use super::control::Control;
use super::jobs::Jobs;
use super::snapshot::{Collection, CollectionKind, Item, Snapshot, outer_field};
use super::succession::{Rivals, Succession};
use crate::changes::{KeyChange, KeyChanges, StoreChange};
use crate::comparison::hide_replicas;
use crate::history::History;
use crate::operation::{Host, Operation, Store};
use crate::rows::names_table;
use crate::state::Source;
use crate::text::Words;
use crate::work::messages::words;

/// A call of the old attempt, or of a server that handles one.
#[derive(Clone, Copy, Debug)]
pub(super) struct LateCall {
    pub(super) index: usize,
    /// The worker's own call behind it.
    pub(super) root: usize,
    /// The call on the way to it that a destination has accepted, if any.
    pub(super) at_destination: Option<usize>,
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
    pub(super) logged: Option<Arc<StoreChange>>,
}

/// How well a change is tied to the old attempt.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Evidence {
    /// Another call describes it better.
    Outweighed,
    /// It has only coincided with the attempt, and a SQL function or a script may have made it.
    Coincidence,
    /// Another call, or the expiry of its key, may have made it just as well.
    Shared,
    Exclusive,
}

impl LateChange {
    /// Whether another call or an expiry may have made it instead.
    pub(super) fn is_shared(&self) -> bool {
        self.evidence != Evidence::Exclusive
    }

    pub(super) fn is_of_key(&self) -> bool {
        self.collection.kind == CollectionKind::Records(Source::Key)
    }

    pub(super) fn is_of_same_item(&self, other: &Self) -> bool {
        self.collection == other.collection && self.key == other.key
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

    /// Whether a statement is of the kind that makes all of this change.
    fn fits(&self, statement: &Operation) -> bool {
        let Some(access) = &statement.access else { return false };
        match (&self.before, &self.after) {
            (None, _) => access.change == Change::Add,
            (_, None) => access.change == Change::Delete,
            _ => self.fields().into_iter().all(|field| assigns(access, field)),
        }
    }
}

/// Whether a statement may set a field of existing rows.
pub(super) fn assigns(access: &Access, field: &str) -> bool {
    access.fields.iter().any(|column| column.eq_ignore_ascii_case(outer_field(field)))
}

/// A part of the old attempt.
pub(super) struct Period {
    pub(super) writes: Vec<LateCall>,
    pub(super) start_ns: u64,
    pub(super) end_ns: u64,
}

impl Period {
    pub(super) fn joined(mut self, later: Self) -> Self {
        self.writes.extend(later.writes);
        self.start_ns = self.start_ns.min(later.start_ns);
        self.end_ns = self.end_ns.max(later.end_ns);
        self
    }
}

pub(super) struct OldAttempt<'a> {
    pub(super) run: &'a Attempts<'a>,
    pub(super) resumed_ns: u64,
    /// In order.
    pub(super) calls: Vec<LateCall>,
    /// Its changes on each Redis server whose log shows them all, by that host's name.
    pub(super) key_changes: BTreeMap<Arc<str>, Vec<KeyChange>>,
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
        let roots = own_calls(rivals, succession, resumed_ns);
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
        Self { run, resumed_ns, calls, key_changes }
    }

    /// The time at which a call has been answered and committed.
    pub(super) fn settled_ns(&self, index: usize) -> u64 {
        let operations = &self.run.history.operations;
        let call = &operations[index];
        let commit = operations[index..].iter().find(|other| {
            other.delivery.connection == call.delivery.connection && !other.delivery.is_uncommitted
        });
        commit.unwrap_or(call).end_ns().max(call.delivery.arrived_ns.unwrap_or(0))
    }

    /// From the worker's resumption until its last call has settled.
    pub(super) fn whole(&self) -> Period {
        let settled_ns = self.calls.iter().map(|late| self.settled_ns(late.index));
        let end_ns = settled_ns.max().unwrap_or(0).max(self.resumed_ns);
        Period { writes: self.unlogged_writes().collect(), start_ns: self.resumed_ns, end_ns }
    }

    /// The calls that may have changed their own peer, as opposed to a store behind it.
    pub(super) fn writes(&self) -> impl Iterator<Item = LateCall> {
        self.calls.iter().copied().filter(|late| may_write(self.run.call(late.index)))
    }

    /// Those to a peer that does not report its changes.
    pub(super) fn unlogged_writes(&self) -> impl Iterator<Item = LateCall> {
        self.writes().filter(|late| {
            let peer = self.run.call(late.index).peer_name();
            !self.run.history.logs_every_row_of(late.index)
                && peer.is_none_or(|peer| !self.key_changes.contains_key(peer))
        })
    }

    /// The items that it has changed between the runs that end as a period starts and ends. Only the worker stands still
    /// while their state is read.
    pub(super) fn changes(
        &self,
        period: &Period,
        runs: [&History; 2],
        now_s: i64,
    ) -> Vec<LateChange> {
        self.differences(period, runs, runs[0].end_ns, &Control::default(), now_s)
    }

    /// The keys in which the [control](super::control) of a period differs from the run with it.
    pub(super) fn changes_from_control(
        &self,
        period: &Period,
        runs: [&History; 2],
        now_s: i64,
    ) -> Vec<LateChange> {
        let control = Control::of(runs, period.start_ns);
        self.differences(period, runs, period.start_ns, &control, now_s)
    }

    /// The two runs are the same until `parted_ns`.
    fn differences(
        &self,
        period: &Period,
        [started, ended]: [&History; 2],
        parted_ns: u64,
        control: &Control<'_>,
        now_s: i64,
    ) -> Vec<LateChange> {
        let before = &Snapshot::of(started, now_s);
        let after = &Snapshot::of(ended, now_s);
        let read_ns = ended.read_ns.max(started.read_ns).unwrap_or(ended.end_ns);
        let operations = &self.run.history.operations;
        let worker = &operations[self.calls[0].root].host.name;
        let is_other = |index: &usize| {
            let call = &operations[*index];
            may_write(call)
                && self.settled_ns(*index) >= parted_ns
                && call.delivery.arrived_ns <= Some(read_ns)
                && (call.host.name != *worker || call.at_ns <= period.end_ns)
                && self.calls.iter().all(|late| late.index != *index)
                && !control.cancels(call)
        };
        let others: Vec<_> = (0..operations.len()).filter(is_other).collect();
        let is_within = |index: &usize| {
            self.settled_ns(*index) >= period.start_ns
                && operations[*index].delivery.arrived_ns <= Some(ended.end_ns)
                && !control.repeats(&operations[*index])
        };
        let within: Vec<_> = others.iter().copied().filter(is_within).collect();
        let disturbed = control.disturbed_calls().filter(|call| may_write(call));
        let disturbed_roles: BTreeSet<_> =
            disturbed.filter_map(|call| Some(&call.peer.as_ref()?.role)).collect();
        let collections: BTreeSet<_> =
            before.collections.keys().chain(after.collections.keys()).collect();
        let mut changes = Vec::new();
        for collection in collections {
            let sides = [before, after].map(|snapshot| snapshot.collections.get(collection));
            let keys: BTreeSet<_> =
                sides.iter().flatten().flat_map(|items| items.all.keys()).collect();
            for key in keys {
                let [old, new] = [before, after].map(|snapshot| snapshot.item(collection, key));
                if old == new || collection.kind == CollectionKind::Records(Source::Read) {
                    continue;
                }
                let likeness = |call| self.likeness(call, collection, key, [old, new]);
                let own =
                    period.writes.iter().filter_map(|late| Some((likeness(late.index)?, *late)));
                // A command may mention a key without writing it, as the `PUBLISH` of an invalidation does.
                let rank = |(likeness, late): &(Likeness, LateCall)| {
                    let call = self.run.call(late.index);
                    let may_write_key = likeness.names_key
                        && (may_write_any_key(call) || !self.writes_to(call, key).is_empty());
                    (may_write_key, *likeness)
                };
                let Some((best, call)) = own.max_by_key(rank) else { continue };
                let ttl_ns = before.ttl_ns(collection, key);
                let may_have_expired = new.is_none()
                    && ttl_ns
                        .is_some_and(|ttl_ns| ttl_ns <= read_ns.saturating_sub(started.end_ns));
                let is_named = best.names_key || best.value_count > 0;
                if may_have_expired
                    && !is_named
                    && !self.has_write(period, collection, may_write_any_key)
                {
                    continue;
                }
                let mut change = LateChange {
                    collection: collection.clone(),
                    key: key.clone(),
                    before: old.cloned(),
                    after: new.cloned(),
                    call,
                    evidence: Evidence::Exclusive,
                    logged: None,
                };
                let evidence_beside = |calls: &[usize]| {
                    let rivals = calls.iter().filter_map(|call| Some((likeness(*call)?, *call)));
                    self.evidence(period, &change, best, &rivals.collect::<Vec<_>>())
                };
                let mut evidence = evidence_beside(&within);
                // A call during a read may be in both snapshots or in neither, so it does not clear the old attempt.
                if !self.explains(best, call.index, &change) {
                    let least = if best.describes_change() {
                        Evidence::Shared
                    } else {
                        Evidence::Coincidence
                    };
                    evidence = evidence.min(evidence_beside(&others).max(least));
                    if disturbed_roles.contains(&collection.role) {
                        evidence = evidence.min(Evidence::Shared);
                    }
                }
                if may_have_expired {
                    evidence = evidence.min(Evidence::Shared);
                }
                change.evidence = evidence;
                changes.push(change);
            }
        }
        changes
    }

    /// Whether a period has a write of some kind to the role with a collection.
    fn has_write(
        &self,
        period: &Period,
        collection: &Collection,
        is_of_kind: fn(&Operation) -> bool,
    ) -> bool {
        period.writes.iter().map(|late| self.run.call(late.index)).any(|call| {
            call.peer.as_ref().is_some_and(|to| to.role == collection.role) && is_of_kind(call)
        })
    }

    /// Whether a call names an item, and is of the kind that makes all of its change.
    fn explains(&self, likeness: Likeness, call: usize, change: &LateChange) -> bool {
        let call = self.run.call(call);
        match change.collection.kind {
            CollectionKind::Table => {
                likeness.names_collection && likeness.names_key && change.fits(call)
            }
            // A script names its keys even if it writes nothing, so only a new value shows its work.
            CollectionKind::Records(_) => {
                let may_drop_values = || {
                    !may_write_any_key(call)
                        && (!change.is_of_key() || !self.writes_to(call, &change.key).is_empty())
                };
                likeness.names_key
                    && likeness.has_all_new_values
                    && (likeness.new_value_count > 0 || may_drop_values())
            }
            // A stand-in records the call behind each of its writes.
            CollectionKind::Objects | CollectionKind::Effects => true,
        }
    }

    /// The commands of a call to Redis that may have changed a key, by their replies.
    fn writes_to(&self, call: &Operation, key: &str) -> Vec<KeyAccess> {
        let words_of =
            |text: &str| Words::from_iter(words(&hide_replicas(text, &self.run.history.replicas)));
        let key_words = words_of(key);
        let mut writes = redis::possible_writes(&call.sent.concat(), &call.returned.concat());
        writes.retain(|write| {
            key_words.is_subset(&words_of(&crate::stored_text::of_name(&write.key)))
        });
        writes
    }

    /// Whether a row has changed in a column that the late statement assigns, and none of its `rivals` does.
    fn has_own_column(
        &self,
        change: &LateChange,
        own: Likeness,
        rivals: &[(Likeness, usize)],
    ) -> bool {
        let sets = |(likeness, call): (Likeness, usize), field: &str| {
            let access = self.run.call(call).access.as_ref();
            likeness.names_collection && access.is_some_and(|access| assigns(access, field))
        };
        let is_own = |field: &str| {
            sets((own, change.call.index), field) && !rivals.iter().any(|one| sets(*one, field))
        };
        change.before.is_some() && change.after.is_some() && change.fields().into_iter().any(is_own)
    }

    /// The `rivals` are the other calls to that store.
    fn evidence(
        &self,
        period: &Period,
        change: &LateChange,
        own: Likeness,
        rivals: &[(Likeness, usize)],
    ) -> Evidence {
        let by_words = Some(own).cmp(&rivals.iter().map(|(likeness, _)| *likeness).max());
        let is_explained = rivals.iter().any(|(likeness, call)| {
            likeness.new_value_count >= own.new_value_count
                && self.explains(*likeness, *call, change)
        });
        let has_rival = |is_of_kind: fn(&Operation) -> bool| {
            rivals.iter().any(|(_, call)| is_of_kind(self.run.call(*call)))
        };
        let has_own_call = |is_of_kind| self.has_write(period, &change.collection, is_of_kind);
        let own_explains = self.explains(own, change.call.index, change);
        if change.is_of_key() && by_words.is_lt() {
            // A heartbeat names a key and its token, but does not remove that key.
            let may_remove = |call: &Operation| {
                may_write_any_key(call)
                    || self.writes_to(call, &change.key).iter().any(|write| write.may_remove)
            };
            let is_closer = |(one, call): &&(Likeness, usize)| {
                *one > own && (change.after.is_some() || may_remove(self.run.call(*call)))
            };
            let closer: Vec<_> = rivals.iter().filter(is_closer).collect();
            if own_explains && !closer.iter().any(|(one, call)| self.explains(*one, *call, change))
            {
                return Evidence::Shared;
            }
            if closer.is_empty() && has_own_call(may_write_any_key) {
                return Evidence::Coincidence;
            }
        }
        let is_open = has_rival(is_opaque) && !own.names_collection
            || has_own_call(is_opaque) && by_words.is_lt();
        if is_open && !is_explained {
            if own.describes_change() || by_words.is_gt() {
                return Evidence::Shared;
            }
            return Evidence::Coincidence;
        }
        match by_words {
            Ordering::Greater if has_rival(may_write_any_key) && !own_explains => Evidence::Shared,
            Ordering::Greater => Evidence::Exclusive,
            Ordering::Less if !self.has_own_column(change, own, rivals) => Evidence::Outweighed,
            Ordering::Less | Ordering::Equal => Evidence::Shared,
        }
    }

    /// `None` if the call goes to another role.
    fn likeness(
        &self,
        index: usize,
        collection: &Collection,
        key: &str,
        versions: [Option<&Item>; 2],
    ) -> Option<Likeness> {
        let history = self.run.history;
        let call = self.run.call(index);
        if call.peer.as_ref()?.role != collection.role {
            return None;
        }
        if let CollectionKind::Objects | CollectionKind::Effects = collection.kind {
            let mut writes = history.writes.iter().filter(|write| write.call == Some(index));
            let is_own = writes.any(|one| {
                one.write.object.as_deref() == Some(key) || one.write.serial.to_string() == key
            });
            return is_own.then_some(Likeness { names_collection: true, ..Likeness::default() });
        }
        let said = &self.run.messages.sent_words(index) | &self.run.messages.returned_words(index);
        let words_of = |text: &str| words(&hide_replicas(text, &history.replicas));
        let [old, new] = versions.map(|item| -> Words {
            let values = item.into_iter().flat_map(Item::values).flatten();
            values.flat_map(|value| words_of(&value.text)).collect()
        });
        let is_table = |table: &str| {
            names_table(&collection.name, table) || names_table(table, &collection.name)
        };
        Some(Likeness {
            names_collection: collection.kind == CollectionKind::Table
                && call.access.as_ref().is_some_and(|access| is_table(&access.collection)),
            names_key: words_of(key).iter().all(|word| said.contains(word)),
            new_value_count: (&new - &old).intersection(&said).count(),
            value_count: (&new | &old).intersection(&said).count(),
            has_all_new_values: (&new - &old).is_subset(&said),
        })
    }
}

/// See [`OldAttempt::key_changes`].
fn key_changes(
    run: &History,
    calls: &[LateCall],
    resumed_ns: u64,
) -> BTreeMap<Arc<str>, Vec<KeyChange>> {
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

/// How well a call names an item.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Likeness {
    names_collection: bool,
    names_key: bool,
    /// The values that only the later version has.
    new_value_count: usize,
    value_count: usize,
    has_all_new_values: bool,
}

impl Likeness {
    fn describes_change(self) -> bool {
        self.names_key && self.new_value_count > 0
    }
}

/// Whether a statement may write any table or none, as a call of a function or a procedure does.
pub(super) fn is_opaque(call: &Operation) -> bool {
    call.delivery.store == Some(Store::Sql) && call.writes && !call.change().is_direct()
}

fn may_write_any_key(call: &Operation) -> bool {
    call.delivery.store == Some(Store::Other) && redis::may_write_any_key(&call.sent.concat())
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
        match own_calls(&rivals, succession, resumed_ns)[..] {
            [stalled] => matches!(run.call(stalled).delivery.served, Some(ResponseClass::Error(_))),
            _ => false,
        }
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
