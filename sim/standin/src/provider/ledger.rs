//! The state of a provider: its objects, what its search has seen of them, and the changes that are due.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value;

/// An account, which is empty for the platform's own, and an id.
type Key = (String, String);

/// A change that needs no request.
pub(super) struct Task {
    pub(super) due: Duration,
    pub(super) hook: &'static str,
    pub(super) account: String,
    pub(super) id: String,
    /// The time for which it has waited for a person to learn the id, if it needs one.
    pub(super) waited: Option<Duration>,
}

#[derive(Default)]
pub(super) struct Ledger {
    objects: BTreeMap<Key, Value>,
    /// The recent states of searchable objects, with their times.
    states: BTreeMap<Key, Vec<(Duration, Value)>>,
    pub(super) tasks: Vec<Task>,
    /// The number of objects that were ever made, which orders them.
    pub(super) made: u64,
    /// The version of the API that a client has named last. Events have it.
    pub(super) version: Option<String>,
    /// The paths of the objects on whose pages a buyer has paid, until they are taken.
    pub(super) payments: Vec<String>,
}

fn key(account: &str, id: &str) -> Key {
    (account.into(), id.into())
}

impl Ledger {
    pub(super) fn get(&self, account: &str, id: &str) -> Option<&Value> {
        self.objects.get(&key(account, id))
    }

    /// Stores or removes an object, and returns its former state.
    pub(super) fn set(&mut self, account: &str, id: &str, object: Option<Value>) -> Option<Value> {
        match object {
            Some(object) => self.objects.insert(key(account, id), object),
            None => self.objects.remove(&key(account, id)),
        }
    }

    /// The objects of a kind that were not deleted, newest first.
    pub(super) fn all(&self, account: &str, kind: &str) -> Vec<&Value> {
        let later = self.objects.range(key(account, "")..);
        let own = later.take_while(|((owner, _), _)| owner == account).map(|(_, object)| object);
        let mut all: Vec<_> =
            own.filter(|object| object["object"] == kind && object["deleted"] != true).collect();
        all.sort_by_key(|object| std::cmp::Reverse(object["_order"].as_u64()));
        all
    }

    pub(super) fn account_of(&self, id: &str) -> Option<&str> {
        self.objects.keys().find(|(_, own)| own == id).map(|(account, _)| &**account)
    }

    /// Notes an object's state for searches, and forgets those that no search will see again.
    pub(super) fn index(&mut self, account: &str, id: &str, now: Duration, lag: Duration) {
        let Some(object) = self.get(account, id).cloned() else { return };
        let states = self.states.entry(key(account, id)).or_default();
        let seen = states.iter().rposition(|(at, _)| *at + lag <= now);
        states.drain(..seen.unwrap_or(0));
        states.push((now, object));
    }

    /// An object as it was at a time.
    pub(super) fn state_at(&self, account: &str, id: &str, time: Duration) -> Option<&Value> {
        let states = self.states.get(&key(account, id))?;
        states.iter().rfind(|(at, _)| *at <= time).map(|(_, object)| object)
    }

    /// Removes the first task that is due.
    pub(super) fn take_task(&mut self, now: Duration) -> Option<Task> {
        let (index, first) = self.tasks.iter().enumerate().min_by_key(|(_, task)| task.due)?;
        if first.due > now {
            return None;
        }
        Some(self.tasks.remove(index))
    }
}
