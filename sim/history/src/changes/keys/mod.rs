//! The changes of a Redis server's keys, from its append-only file.
//!
//! That file has the effects of each script, but no earlier values, so its commands are [repeated](keyspace). A log counts
//! only if that leads to the keys that were read from the server. Few runs need it, so this work waits for a question.

mod authors;
mod command;
mod keyspace;
mod stored;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use self::authors::Authors;
use self::command::Command;
use self::keyspace::{Key, Keyspace};
use self::stored::Stored;
use super::change::{Author, ItemId, StoreChange, Version};
use super::key_log::KeyLog;
use crate::history::History;
use crate::operation::Host;
use crate::state::leaves::pattern;
use crate::state::{Leaf, Omission, Record};
use crate::stored_text;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    /// It is older than the run, is later than its history, or changes no value.
    Elsewhere,
    /// The entry at this place, if any, has brought it forward.
    Expiry {
        cause: Option<usize>,
    },
    Call(usize),
    Unknown,
}

struct Entry {
    command: Command,
    at_ns: u64,
    origin: Origin,
}

/// The commands of a [`KeyLog`], each with its origin.
pub struct KeyChanges<'a> {
    run: &'a History,
    log: &'a KeyLog,
    entries: Vec<Entry>,
    doubtful_calls: BTreeSet<usize>,
}

impl<'a> KeyChanges<'a> {
    /// Those of each server that `is_wanted`, and whose log leads to its keys.
    pub fn of(run: &'a History, is_wanted: impl Fn(&Host) -> bool) -> Vec<Self> {
        let logs = run.state.iter().flat_map(|state| &state.key_logs);
        logs.filter(|log| is_wanted(&log.server)).filter_map(|log| Self::of_log(run, log)).collect()
    }

    fn of_log(run: &'a History, log: &'a KeyLog) -> Option<Self> {
        let mut authors = Authors::new(run, &log.server.name);
        let mut keyspace = Keyspace::default();
        let mut entries = Vec::new();
        let mut later_keys = BTreeSet::new();
        let mut shortenings = BTreeMap::new();
        let base = command::units(&log.base).into_iter().map(|unit| (None, unit));
        let appended = command::units(&log.file.bytes).into_iter();
        let appended = appended.map(|unit| (log.file.appends.time_ns(unit.end), unit));
        for (written_ns, unit) in base.chain(appended) {
            let at_ns = written_ns.unwrap_or(0);
            let is_within = written_ns.is_some() && at_ns <= run.end_ns;
            let first = entries.len();
            for command in unit.commands {
                let keys = keyspace.written_keys(&command);
                let shortening = keyspace.shortening(&command);
                let expiry = keyspace.expiry(&command, run.unix_ms_on(&log.server, at_ns));
                let origin = if keys.is_empty() && shortening.is_none() || !is_within {
                    Origin::Elsewhere
                } else if let Some(expiry) = expiry {
                    Origin::Expiry { cause: shortenings.remove(&expiry) }
                } else {
                    Origin::Unknown
                };
                shortenings.extend(shortening.map(|deadline| (deadline, entries.len())));
                if at_ns >= run.end_ns {
                    later_keys.extend(keys);
                }
                keyspace.apply(&command);
                entries.push(Entry { command, at_ns, origin });
            }
            let mut own: Vec<_> =
                entries[first..].iter_mut().filter(|one| one.origin == Origin::Unknown).collect();
            let commands: Vec<_> = own.iter().map(|entry| &entry.command).collect();
            if !commands.is_empty()
                && let Some(calls) = authors.of_unit(&commands, at_ns)
            {
                for (entry, call) in own.iter_mut().zip(calls) {
                    entry.origin = Origin::Call(call);
                }
            }
        }
        let changes = Self { run, log, entries, doubtful_calls: authors.doubtful };
        changes.leads_to_keys(keyspace, &later_keys).then_some(changes)
    }

    /// Whether the result of the file is what was read, apart from the keys that have changed meanwhile.
    fn leads_to_keys(&self, mut keyspace: Keyspace, later_keys: &BTreeSet<Key>) -> bool {
        let name = |(database, name): &Key| (*database, stored_text::of_name(name));
        let later_keys: BTreeSet<_> = later_keys.iter().map(name).collect();
        let values = std::mem::take(&mut keyspace.values);
        let mut unread: BTreeMap<_, _> =
            values.iter().map(|(key, value)| (name(key), (key, value))).collect();
        let is_same = |read: &Record| {
            let id = (read.variant, read.name.clone());
            let own = unread.remove(&id).map(|(key, value)| self.record(key, value));
            later_keys.contains(&id)
                || own.is_some_and(|own| {
                    // Neither an unknown value nor one that was too large to read can be compared.
                    own.is_none_or(|own| read.leaves.is_empty() || sorted(&own) == sorted(read))
                })
        };
        self.log.keys.iter().all(is_same)
            && unread.iter().all(|(id, (key, _))| {
                later_keys.contains(id) || keyspace.deadline_ms(key).is_some()
            })
    }

    pub fn server(&self) -> &Host {
        &self.log.server
    }

    /// The changes by some calls, which have arrived from `since_ns` on. `None` unless those are all, and all their own.
    pub fn by_calls(&self, calls: &BTreeSet<usize>, since_ns: u64) -> Option<Vec<StoreChange>> {
        let is_unexplained = |one: &Entry| one.origin == Origin::Unknown && one.at_ns >= since_ns;
        if !self.doubtful_calls.is_disjoint(calls) || self.entries.iter().any(is_unexplained) {
            return None;
        }
        self.changes(usize::MAX, |entry, _| {
            let is_own = self.call_of(entry).is_some_and(|call| calls.contains(&call));
            is_own.then_some(matches!(entry.origin, Origin::Expiry { .. }))
        })
    }

    /// The changes of each call, without expiries. `None` if a call or a value is in doubt, or they are more than `count_max`.
    pub(crate) fn by_each_call(&self, count_max: usize) -> Option<Vec<StoreChange>> {
        if !self.doubtful_calls.is_empty() {
            return None;
        }
        self.changes(count_max, |entry, _| {
            matches!(entry.origin, Origin::Call(_)).then_some(entry.origin)
        })
    }

    /// The run's changes of a key. `None` if a value is unknown, or they are more than `count_max`.
    pub(crate) fn of_key(
        &self,
        database: usize,
        name: &str,
        count_max: usize,
    ) -> Option<Vec<StoreChange>> {
        self.changes(count_max, |entry, key| {
            let is_own = key.0 == database && stored_text::of_name(&key.1) == name;
            is_own.then_some((entry.origin, entry.at_ns))
        })
    }

    fn call_of(&self, entry: &Entry) -> Option<usize> {
        match entry.origin {
            Origin::Call(call) => Some(call),
            Origin::Expiry { cause } => self.call_of(&self.entries[cause?]),
            Origin::Elsewhere | Origin::Unknown => None,
        }
    }

    /// `group_of` selects the writes, and successive ones of a key in one group make one change. Each change has two whole
    /// values, so that keeps a long script from costing the square of its length.
    fn changes<G: PartialEq>(
        &self,
        count_max: usize,
        group_of: impl Fn(&Entry, &Key) -> Option<G>,
    ) -> Option<Vec<StoreChange>> {
        let mut keyspace = Keyspace::default();
        let mut changes = Vec::<StoreChange>::new();
        // For each key, the group and the place of the change that may go on.
        let mut open = BTreeMap::<Key, (G, usize)>::new();
        for entry in &self.entries {
            for key in keyspace.written_keys(&entry.command) {
                let group = group_of(entry, &key).filter(|_| entry.origin != Origin::Elsewhere);
                if open.get(&key).is_some_and(|(own, _)| Some(own) != group.as_ref())
                    && let Some((_, place)) = open.remove(&key)
                {
                    changes[place].after = self.version(&keyspace, &key).ok()?;
                }
                let Some(group) = group else { continue };
                if !open.contains_key(&key) {
                    open.insert(key.clone(), (group, changes.len()));
                    let name = stored_text::of_name(&key.1);
                    changes.push(StoreChange {
                        store: Arc::clone(&self.log.server.role),
                        collection: pattern(&name).into(),
                        item: ItemId::Key { database: key.0, name },
                        before: self.version(&keyspace, &key).ok()?,
                        after: None,
                        at_ns: entry.at_ns,
                        by: None,
                        is_expiry: matches!(entry.origin, Origin::Expiry { .. }),
                    });
                }
                changes[open[&key].1].by =
                    self.call_of(entry).map(|call| Author::of_call(&self.run.operations, call));
            }
            keyspace.apply(&entry.command);
            if changes.len() > count_max {
                return None;
            }
        }
        for (key, (_, place)) in open {
            changes[place].after = self.version(&keyspace, &key).ok()?;
        }
        changes.retain(|change| change.before != change.after);
        Some(changes)
    }

    /// The compared values of a key, as far as it exists and is not ignored.
    fn version(&self, keyspace: &Keyspace, key: &Key) -> Result<Option<Version>, Omission> {
        let Some(value) = keyspace.values.get(key) else { return Ok(None) };
        let mut record = self.record(key, value).ok_or(Omission::UnknownType)?;
        (self.log.select)(std::slice::from_mut(&mut record));
        Ok((record.omission != Some(Omission::Ignored)).then(|| record.into_version()))
    }

    fn record(&self, (_, name): &Key, value: &Stored) -> Option<Record> {
        Some(Record::of_key(&self.log.server.role, &stored_text::of_name(name), &value.content()?))
    }
}

/// Versions of Redis print a score with different numbers of digits.
fn sorted(record: &Record) -> Vec<(&str, String)> {
    let text = |leaf: &Leaf| {
        leaf.value.parse::<f64>().map_or_else(|_| leaf.value.clone(), |score| score.to_string())
    };
    let mut leaves: Vec<_> = record.leaves.iter().map(|leaf| (&*leaf.path, text(leaf))).collect();
    leaves.sort();
    leaves
}
