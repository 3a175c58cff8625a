//! Repeats the commands of an append-only file.
//!
//! Redis writes a command there only if it has changed something, and first replaces whatever depends on chance or on the
//! clock. So `SETNX` needs no condition here, and `SPOP` arrives as `SREM`. After a command that is not known here, its
//! key's value is unknown until it is replaced.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::command::Command;
use super::stored::{Stored, is, number};

/// The number of its database, and its name.
pub(super) type Key = (usize, Bytes);

#[derive(Default)]
pub(super) struct Keyspace {
    pub(super) values: BTreeMap<Key, Stored>,
    /// By the server's clock.
    deadlines_ms: BTreeMap<Key, i64>,
    database: usize,
}

impl Keyspace {
    pub(super) fn deadline_ms(&self, key: &Key) -> Option<i64> {
        self.deadlines_ms.get(key).copied()
    }

    /// The key and its deadline, if a command is the server's removal of a key whose time is over.
    pub(super) fn expiry(&self, command: &Command, unix_ms: i64) -> Option<(Key, i64)> {
        let name = command.arguments.first().filter(|_| matches!(&*command.name, "DEL" | "UNLINK"));
        let key = self.key(name?);
        let deadline_ms = self.deadline_ms(&key).filter(|ms| *ms <= unix_ms)?;
        Some((key, deadline_ms))
    }

    /// The key and its new deadline, if a command makes it expire sooner.
    pub(super) fn shortening(&self, command: &Command) -> Option<(Key, i64)> {
        let ("PEXPIREAT", [name, time, ..]) = (&*command.name, &command.arguments[..]) else {
            return None;
        };
        let (key, new_ms) = (self.key(name), number(time)?);
        self.deadline_ms(&key).is_none_or(|old_ms| new_ms < old_ms).then_some((key, new_ms))
    }

    /// The keys whose values a command may change.
    pub(super) fn written_keys(&self, command: &Command) -> BTreeSet<Key> {
        let arguments = command.arguments.iter();
        let names: Vec<_> = match &*command.name {
            "FLUSHALL" | "FLUSHDB" => {
                let is_own = |key: &&Key| command.name == "FLUSHALL" || key.0 == self.database;
                return self.values.keys().filter(is_own).cloned().collect();
            }
            "FUNCTION" | "PERSIST" | "PEXPIREAT" | "SELECT" | "XACK" | "XCLAIM" | "XSETID" => {
                Vec::new()
            }
            // Only `MKSTREAM` changes a value, and adds an empty one.
            "XGROUP" => {
                let is_new = |name: &&Bytes| !self.values.contains_key(&self.key(name));
                arguments.skip(1).take(1).filter(is_new).collect()
            }
            "BITOP" => arguments.skip(1).take(1).collect(),
            "DEL" | "UNLINK" => arguments.collect(),
            "MSET" | "MSETNX" => arguments.step_by(2).collect(),
            "LMOVE" | "RENAME" | "RENAMENX" | "RPOPLPUSH" | "SMOVE" => arguments.take(2).collect(),
            _ => arguments.take(1).collect(),
        };
        names.into_iter().map(|name| self.key(name)).collect()
    }

    pub(super) fn apply(&mut self, command: &Command) {
        let keys = self.written_keys(command);
        let is_known = self.try_apply(command, &keys).is_some();
        for key in keys {
            if !is_known {
                self.values.insert(key, Stored::Unknown);
            } else if self.values.get(&key).is_none_or(Stored::is_empty) {
                self.values.remove(&key);
                self.deadlines_ms.remove(&key);
            }
        }
    }

    fn key(&self, name: &Bytes) -> Key {
        (self.database, name.clone())
    }

    fn try_apply(&mut self, command: &Command, keys: &BTreeSet<Key>) -> Option<()> {
        match (&*command.name, &command.arguments[..]) {
            ("FUNCTION" | "XACK" | "XCLAIM" | "XSETID", _) => {}
            ("SELECT", [index]) => self.database = number(index)?,
            ("DEL" | "FLUSHALL" | "FLUSHDB" | "UNLINK", _) => {
                for key in keys {
                    self.values.remove(key);
                }
            }
            ("PEXPIREAT", [name, time, ..]) => {
                self.deadlines_ms.insert(self.key(name), number(time)?);
            }
            ("PERSIST", [name]) => drop(self.deadlines_ms.remove(&self.key(name))),
            ("RENAME" | "RENAMENX", [from, to]) => {
                let value = self.values.remove(&self.key(from))?;
                self.values.insert(self.key(to), value);
                let deadline_ms = self.deadlines_ms.remove(&self.key(from));
                self.deadlines_ms.remove(&self.key(to));
                self.deadlines_ms.extend(deadline_ms.map(|ms| (self.key(to), ms)));
            }
            ("SET" | "SETNX", [name, value, options @ ..]) => self.set(name, value, options)?,
            ("MSET" | "MSETNX", pairs) => {
                for [name, value] in pairs.as_chunks().0 {
                    self.set(name, value, &[])?;
                }
            }
            ("RPOPLPUSH", [from, to]) => self.move_item([from, to], [false, true])?,
            ("LMOVE", [from, to, source, target]) => {
                self.move_item([from, to], [source, target].map(|end| is(end, "LEFT")))?;
            }
            ("SMOVE", [from, to, member]) => {
                self.change("SREM", from, std::slice::from_ref(member))?;
                self.change("SADD", to, std::slice::from_ref(member))?;
            }
            ("XGROUP", _) => {
                let new_keys = keys.iter().cloned();
                self.values.extend(new_keys.map(|key| (key, Stored::Stream(BTreeMap::new()))));
            }
            (verb, [name, rest @ ..]) => self.change(verb, name, rest)?,
            (_, []) => return None,
        }
        Some(())
    }

    fn set(&mut self, name: &Bytes, value: &Bytes, options: &[Bytes]) -> Option<()> {
        let key = self.key(name);
        if let Some(place) = options.iter().position(|option| is(option, "PXAT")) {
            self.deadlines_ms.insert(key.clone(), number(options.get(place + 1)?)?);
        } else if !options.iter().any(|option| is(option, "KEEPTTL")) {
            self.deadlines_ms.remove(&key);
        }
        self.values.insert(key, Stored::String(value.clone()));
        Some(())
    }

    fn move_item(
        &mut self,
        [from, to]: [&Bytes; 2],
        [pops_left, pushes_left]: [bool; 2],
    ) -> Option<()> {
        let Stored::List(source) = self.values.get_mut(&self.key(from))? else { return None };
        let item = if pops_left { source.pop_front() } else { source.pop_back() }?;
        self.change(if pushes_left { "LPUSH" } else { "RPUSH" }, to, &[item])
    }

    fn change(&mut self, verb: &str, name: &Bytes, arguments: &[Bytes]) -> Option<()> {
        let value = self.values.entry(self.key(name)).or_insert_with(|| Stored::empty_for(verb));
        value.change(verb, arguments)
    }
}
