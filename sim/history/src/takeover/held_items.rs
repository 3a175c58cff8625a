//! Tells jobs apart by the rows and keys that their claims change, as the stores' logs show them.
//!
//! For example, the stalled attempt has set `state = 'running'` in row 7 of `jobs`, and no other fault-free attempt writes
//! that row. An attempt that writes it during the stall is at the same job, even if no message has its id.
//!
//! All jobs of a queue in Redis may share its keys, so each member of a key is a [`Part`] too.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::attempts::Attempts;
use super::item_claims::KEY_CHANGES_MAX;
use super::jobs::{Jobs, Stall};
use crate::changes::{ItemId, KeyChanges, StoreChange};
use crate::history::History;
use crate::state::is_of_member;
use crate::work::claims::Claim;

/// A row, a key or one member of a key.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Part {
    store: Arc<str>,
    collection: Arc<str>,
    item: ItemId,
    member: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    /// It has written the values that were there.
    None,
    /// It has added or removed the part. The next attempt at its job may use another, as in a table of attempts.
    Exchange,
    /// The item remains with other values, so a successor must change it again.
    Update,
}

/// The parts that a change has written.
fn parts_of(change: &StoreChange) -> Vec<(Part, Effect)> {
    let part = |member: Option<&str>| Part {
        store: Arc::clone(&change.store),
        collection: Arc::clone(&change.collection),
        item: change.item.clone(),
        member: member.map(Into::into),
    };
    let effect = if change.is_void() {
        Effect::None
    } else if change.before.is_some() && change.after.is_some() {
        Effect::Update
    } else {
        Effect::Exchange
    };
    let mut parts = vec![(part(None), effect)];
    if let ItemId::Key { .. } = change.item {
        // A counter would reach another attempt's value by chance.
        let members = change.differences().into_iter().filter(|(path, _)| is_of_member(path));
        let values = members.flat_map(|(_, lost_and_gained)| lost_and_gained.concat());
        parts.extend(values.map(|value| (part(Some(value)), Effect::Exchange)));
    }
    parts
}

/// The parts that each call has written, itself or through the server that handles it.
pub(super) struct WrittenParts(BTreeMap<usize, Vec<(Part, Effect)>>);

impl WrittenParts {
    pub(super) fn of(run: &History) -> Self {
        let mut by_call = BTreeMap::<_, Vec<_>>::new();
        let mut add = |act: usize, change: &StoreChange| {
            let handlers = &run.acts()[act].handlers;
            let handler = if let [handler] = handlers[..] { Some(handler) } else { None };
            for call in handler.into_iter().chain([act]) {
                by_call.entry(call).or_default().extend(parts_of(change));
            }
        };
        for act in 0..run.acts().len() {
            let changes = run.writes_of_act(act).iter().flat_map(|write| &write.changes);
            for change in changes.filter(|change| !change.item.primary_key().is_empty()) {
                add(act, change);
            }
        }
        for log in KeyChanges::of(run, |_| true) {
            for change in log.by_each_call(KEY_CHANGES_MAX).iter().flatten() {
                if let Some(call) = change.call() {
                    add(call, change);
                }
            }
        }
        Self(by_call)
    }

    fn by(&self, calls: impl Iterator<Item = usize>) -> impl Iterator<Item = &(Part, Effect)> {
        calls.filter_map(|call| self.0.get(&call)).flatten()
    }

    fn parts_by(&self, calls: impl Iterator<Item = usize>) -> BTreeSet<Part> {
        self.by(calls).map(|(part, _)| part.clone()).collect()
    }

    /// Those of some calls that have written any of some parts.
    fn writers(&self, calls: impl Iterator<Item = usize>, parts: &BTreeSet<Part>) -> Vec<usize> {
        calls
            .filter(|call| self.by([*call].into_iter()).any(|(part, _)| parts.contains(part)))
            .collect()
    }
}

/// What a stalled attempt has changed so far, in the parts that are its alone.
pub(super) struct HeldParts {
    held: BTreeSet<Part>,
    /// A run with the stall has the same calls before this one.
    stalled_step: usize,
    /// Whether it has [updated](Effect::Update) one of them in the store that it polls.
    is_claim: bool,
    /// The first writes of the other fault-free attempts, to parts that the stalled one never writes.
    of_other_claims: BTreeSet<Part>,
}

impl HeldParts {
    /// `None` if there is no such part.
    pub(super) fn at(jobs: &Jobs<'_>, stall: Stall) -> Option<Self> {
        let usual = &jobs.usual;
        let written = WrittenParts::of(usual.history);
        let attempt = jobs.attempt(stall);
        let others = || usual.claims.iter().filter(|other| other.call != stall.claim);
        let shared = written.parts_by(others().flat_map(Claim::calls).chain(chores(usual)));
        let earlier = written.by(attempt.calls().filter(|call| *call < stall.step));
        let held: Vec<_> = earlier
            .filter(|(part, effect)| *effect != Effect::None && !shared.contains(part))
            .collect();
        let queue = usual.call(stall.claim).peer.as_ref().map(|peer| &peer.role);
        let claims =
            others().filter_map(|other| other.calls().find(|call| written.0.contains_key(call)));
        (!held.is_empty()).then(|| Self {
            is_claim: held
                .iter()
                .any(|(part, effect)| *effect == Effect::Update && Some(&part.store) == queue),
            stalled_step: stall.step,
            held: held.iter().map(|(part, _)| part.clone()).collect(),
            of_other_claims: &written.parts_by(claims) - &written.parts_by(attempt.calls()),
        })
    }

    /// Whether an attempt is at the stalled job. `None` if the log allows both answers.
    pub(super) fn are_taken_by(&self, attempt: &Claim, written: &WrittenParts) -> Option<bool> {
        let own = written.writers(attempt.calls(), &self.held);
        let others = written.writers(attempt.calls(), &self.of_other_claims);
        match (&own[..], &others[..]) {
            ([], _) => self.is_still_claimed(attempt, written).then_some(false),
            (_, []) => Some(true),
            // It works on several jobs at once.
            ([first, .., last], [first_other, ..])
                if last > first_other && Some(first) <= others.last() =>
            {
                Some(true)
            }
            // Before or after its own job, it may only put the stalled one back, or clear the keys of its worker.
            _ => None,
        }
    }

    /// Whether the log has the stalled claim, and nothing has changed that by the end of an attempt. A reaper that does may
    /// queue the job under another id.
    fn is_still_claimed(&self, attempt: &Claim, written: &WrittenParts) -> bool {
        let last = attempt.calls().max().unwrap_or(attempt.call);
        self.is_claim
            && !written.writers(0..self.stalled_step, &self.held).is_empty()
            && written.writers(self.stalled_step..=last, &self.held).is_empty()
    }
}

/// The calls that workers make by themselves outside their jobs. They write such rows as a worker's entry in a registry.
fn chores(usual: &Attempts<'_>) -> impl Iterator<Item = usize> {
    let of_jobs: BTreeSet<_> = usual.claims.iter().flat_map(Claim::calls).collect();
    let workers: BTreeSet<_> = of_jobs.iter().map(|call| &usual.call(*call).host.name).collect();
    (0..usual.history.operations.len()).filter(move |call| {
        !of_jobs.contains(call)
            && workers.contains(&usual.call(*call).host.name)
            && usual.history.acts()[*call].handlers.is_empty()
    })
}
