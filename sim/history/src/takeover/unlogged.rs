//! What the old attempt has changed in a store without a complete log.
//!
//! The state when the worker resumes is compared with that when the attempt has ended. A difference is the attempt's
//! own if no other call in between can have made it. For example, `UPDATE jobs SET seen = ?` cannot have changed
//! `jobs.result`, but `CALL finish()` can.

use std::collections::BTreeSet;

use holdover_wire::{Change, redis};

use super::late::{Evidence, LateCall, LateChange, OldAttempt, assigns, may_write};
use crate::history::History;
use crate::operation::Operation;
use crate::rows::table::bare_name;
use crate::snapshot::{Collection, CollectionKind, Item, Snapshot};
use crate::state::Source;
use crate::stored_text;

/// An item with two versions.
struct Difference<'a> {
    collection: &'a Collection,
    key: &'a str,
    before: Option<&'a Item>,
    after: Option<&'a Item>,
}

/// What the text of a call says about an item.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Aim {
    /// It writes something else. Only a trigger could change the item.
    Elsewhere,
    /// It may write anything, as a function or a script does.
    Anywhere,
    AtItem,
}

impl OldAttempt<'_> {
    pub(super) fn unlogged_writes(&self) -> impl Iterator<Item = LateCall> {
        self.writes().filter(|late| !self.is_logged(late.index))
    }

    /// The time at which its last call has settled.
    pub(super) fn end_ns(&self) -> u64 {
        self.calls.iter().map(|late| self.settled_ns(late.index)).fold(self.resumed_ns, u64::max)
    }

    /// The time at which a call has been answered and committed.
    fn settled_ns(&self, index: usize) -> u64 {
        let operations = &self.run.history.operations;
        let call = &operations[index];
        let commit = operations[index..].iter().find(|other| {
            other.delivery.connection == call.delivery.connection && !other.delivery.is_uncommitted
        });
        commit.unwrap_or(call).end_ns().max(call.delivery.arrived_ns.unwrap_or(0))
    }

    /// `started` ends as the worker resumes, and `ended` at [`end_ns`](Self::end_ns). Only the worker stands still while
    /// their state is read.
    pub(super) fn unlogged_changes(
        &self,
        started: &History,
        ended: &History,
        now_s: i64,
    ) -> Vec<LateChange> {
        let [before, after] = [started, ended].map(|run| Snapshot::of(run, now_s));
        let read_ns = ended.read_ns.unwrap_or(ended.end_ns);
        let end_ns = self.end_ns();
        let is_other = |index: &usize| {
            may_write(self.run.call(*index))
                && self.own_call(*index).is_none()
                && self.settled_ns(*index) >= started.end_ns
        };
        let others: Vec<_> = (0..self.run.history.operations.len()).filter(is_other).collect();
        let (of_worker, mut concurrent): (Vec<_>, Vec<_>) =
            others.into_iter().partition(|index| self.is_for_worker(*index));
        concurrent.extend(of_worker.iter().filter(|index| self.run.call(**index).at_ns <= end_ns));
        concurrent.retain(|index| self.run.call(*index).delivery.arrived_ns <= Some(read_ns));
        let own: Vec<_> = self.unlogged_writes().collect();
        let mut changes = Vec::new();
        for difference in differences(&before, &after) {
            let aim = |index: usize| difference.aim_of(self.run.call(index));
            let aims = own.iter().filter_map(|late| Some((aim(late.index)?, *late)));
            let Some((own_aim, call)) = aims.max_by_key(|(aim, _)| *aim) else { continue };
            let ttl_ns = before.ttl_ns(difference.collection, difference.key);
            let may_have_expired = difference.after.is_none()
                && ttl_ns.is_some_and(|ttl_ns| ttl_ns <= read_ns.saturating_sub(started.end_ns));
            let other_aim = concurrent.iter().filter_map(|index| aim(*index)).max();
            let other_aim = if may_have_expired { Some(Aim::AtItem) } else { other_aim };
            // Beside a call that names the item, only one that may make the change is a rival.
            let least = own_aim.min(Aim::Anywhere);
            let evidence = if other_aim < Some(least) {
                Evidence::Exclusive
            } else if of_worker.iter().any(|index| aim(*index) >= Some(least)) {
                Evidence::SharedWithWorker
            } else {
                Evidence::SharedWithOthers
            };
            changes.push(LateChange {
                collection: difference.collection.clone(),
                key: difference.key.into(),
                before: difference.before.cloned(),
                after: difference.after.cloned(),
                call,
                evidence,
                logged: None,
            });
        }
        changes
    }
}

fn differences<'a>(before: &'a Snapshot, after: &'a Snapshot) -> Vec<Difference<'a>> {
    let mut items = BTreeSet::new();
    for (collection, own) in before.collections.iter().chain(&after.collections) {
        if collection.kind != CollectionKind::Records(Source::Read) {
            items.extend(own.all.keys().map(|key| (collection, key.as_str())));
        }
    }
    let all = items.into_iter().map(|(collection, key)| Difference {
        collection,
        key,
        before: before.item(collection, key),
        after: after.item(collection, key),
    });
    all.filter(|item| item.before != item.after).collect()
}

impl Difference<'_> {
    /// `None` if the call cannot have made it.
    fn aim_of(&self, call: &Operation) -> Option<Aim> {
        if call.peer.as_ref()?.role != self.collection.role {
            return None;
        }
        if self.collection.kind == CollectionKind::Records(Source::Key) {
            let sent = call.sent.concat();
            let writes = redis::possible_writes(&sent, &call.returned.concat());
            if writes.iter().any(|write| stored_text::of_name(&write.key) == self.key) {
                return Some(Aim::AtItem);
            }
            return redis::may_write_any_key(&sent).then_some(Aim::Anywhere);
        }
        let Some(access) = call.access.as_ref().filter(|access| access.change.is_direct()) else {
            return Some(Aim::Anywhere);
        };
        if !self.collection.is_table(&access.store, &access.collection) {
            // Any part of a `WITH` query may write.
            let is_mentioned = access.mentions.contains(&bare_name(&self.collection.name));
            return Some(if is_mentioned { Aim::Anywhere } else { Aim::Elsewhere });
        }
        let fits = match (self.before, self.after) {
            (None, _) => access.change == Change::Add,
            (_, None) => matches!(access.change, Change::Delete | Change::Clear),
            (Some(before), Some(after)) => {
                let mut fields = before.keys().chain(after.keys());
                fields.any(|field| before.get(field) != after.get(field) && assigns(access, field))
            }
        };
        Some(if fits { Aim::AtItem } else { Aim::Elsewhere })
    }
}
