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
use super::appended::AppendedFile;
use super::change::Author;
use crate::history::History;
use crate::operation::Host;
use crate::state::{Leaf, Omission, Record};
use crate::stored_text;

/// Applies the user's settings to keys.
pub type SelectKeys = Arc<dyn Fn(&mut [Record]) + Send + Sync>;

/// What one server has written since its data was empty.
pub struct KeyLog {
    pub server: Host,
    pub file: AppendedFile,
    /// All of its keys, which were read just before the file.
    pub keys: Vec<Record>,
    pub select: SelectKeys,
}

/// One command's change of one key.
#[derive(Clone, Debug)]
pub struct KeyChange {
    pub name: String,
    /// Its compared values. `None` if it is new.
    pub before: Option<Vec<Leaf>>,
    /// `None` if it is removed.
    pub after: Option<Vec<Leaf>>,
    pub at_ns: u64,
    /// `None` for an expiry, or if no call fits.
    pub by: Option<Author>,
    pub is_expiry: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    /// It is older than the run, is later than its history, or changes no value.
    Elsewhere,
    Expiry,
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
        for unit in command::units(&log.file.bytes) {
            let written_ns = log.file.appends.time_ns(unit.end);
            let at_ns = written_ns.unwrap_or(0);
            let is_within = written_ns.is_some() && at_ns <= run.end_ns;
            let first = entries.len();
            for command in unit.commands {
                let keys = keyspace.written_keys(&command);
                let origin = if keys.is_empty() || !is_within {
                    Origin::Elsewhere
                } else if keyspace.is_expiry(&command, run.unix_ms_on(&log.server, at_ns)) {
                    Origin::Expiry
                } else {
                    Origin::Unknown
                };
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
        changes.leads_to_keys(keyspace, later_keys).then_some(changes)
    }

    /// Whether the result of the file is what was read, apart from the keys that have changed meanwhile.
    fn leads_to_keys(&self, mut keyspace: Keyspace, later_keys: BTreeSet<Key>) -> bool {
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
            && unread
                .iter()
                .all(|(id, (key, _))| later_keys.contains(id) || keyspace.has_deadline(key))
    }

    pub fn server(&self) -> &Host {
        &self.log.server
    }

    /// The changes by some calls, which have arrived from `since_ns` on. `None` unless those are all, and all their own.
    pub fn by_calls(&self, calls: &BTreeSet<usize>, since_ns: u64) -> Option<Vec<KeyChange>> {
        let is_unexplained = |one: &Entry| one.origin == Origin::Unknown && one.at_ns >= since_ns;
        if !self.doubtful_calls.is_disjoint(calls) || self.entries.iter().any(is_unexplained) {
            return None;
        }
        let is_own = |entry: &Entry, _: &Key| matches!(entry.origin, Origin::Call(call) if calls.contains(&call));
        self.changes(is_own, usize::MAX)
    }

    /// The run's changes of one key. `None` if a value is unknown, or they are more than `count_max`.
    pub(crate) fn of_key(&self, name: &str, count_max: usize) -> Option<Vec<KeyChange>> {
        self.changes(|_, (_, own)| stored_text::of_name(own) == name, count_max)
    }

    fn changes(
        &self,
        is_wanted: impl Fn(&Entry, &Key) -> bool,
        count_max: usize,
    ) -> Option<Vec<KeyChange>> {
        let mut keyspace = Keyspace::default();
        let mut changes = Vec::new();
        for entry in &self.entries {
            let mut keys = keyspace.written_keys(&entry.command);
            keys.retain(|key| entry.origin != Origin::Elsewhere && is_wanted(entry, key));
            let old = self.versions(&keyspace, &keys)?;
            keyspace.apply(&entry.command);
            for ((key, before), after) in keys.iter().zip(old).zip(self.versions(&keyspace, &keys)?)
            {
                if before == after {
                    continue;
                }
                changes.push(KeyChange {
                    name: stored_text::of_name(&key.1),
                    before,
                    after,
                    at_ns: entry.at_ns,
                    by: match entry.origin {
                        Origin::Call(call) => Some(Author::of_call(self.run, call)),
                        Origin::Elsewhere | Origin::Expiry | Origin::Unknown => None,
                    },
                    is_expiry: entry.origin == Origin::Expiry,
                });
            }
            if changes.len() > count_max {
                return None;
            }
        }
        Some(changes)
    }

    /// The compared values of each key, as far as it exists and is not ignored. `None` if one is unknown.
    fn versions(
        &self,
        keyspace: &Keyspace,
        keys: &BTreeSet<Key>,
    ) -> Option<Vec<Option<Vec<Leaf>>>> {
        let version = |key| {
            let Some(value) = keyspace.values.get(key) else { return Some(None) };
            let mut record = self.record(key, value)?;
            (self.log.select)(std::slice::from_mut(&mut record));
            Some((record.omission != Some(Omission::Ignored)).then_some(record.leaves))
        };
        keys.iter().map(version).collect()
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
