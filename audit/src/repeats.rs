//! Detection of lines that a log pipeline delivered more than once.
//!
//! Dropping a real second effect would hide a violation, so an identical line only counts once if
//! something shows that it is the same fact: a sequence number, a precise time or a version.

use std::hash::BuildHasher as _;

use hashbrown::{DefaultHashBuilder, HashSet};
use holdover_model::event::EventKind;
use holdover_model::event::line::Field;

use crate::line::Line;

/// A repeat is recognised at least this many events after its original.
const WINDOW: usize = 400_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Delivery {
    First,
    Repeat,
    /// Identical to an earlier line, but the event may also have happened twice.
    Ambiguous,
}

/// The fingerprints of up to [`WINDOW`] lines.
#[derive(Debug, Default)]
struct Generation {
    /// Lines with rising numbers cannot be repeats, so they are only indexed on demand.
    unindexed: Vec<u64>,
    indexed: HashSet<u64>,
}

impl Generation {
    fn contains(&mut self, fingerprint: u64) -> bool {
        if !self.unindexed.is_empty() {
            self.indexed.extend(self.unindexed.drain(..));
        }
        self.indexed.contains(&fingerprint)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Repeats {
    hasher: DefaultHashBuilder,
    current: Generation,
    previous: Generation,
    /// For each host, its highest `number` and the fingerprint of its last line.
    hosts: Vec<(Option<u64>, u64)>,
}

impl Repeats {
    /// Classifies a line. Lines without a host name are compared across files.
    pub(crate) fn classify(&mut self, line: &Line, has_host_name: bool) -> Delivery {
        let (number, order, at_ns) = (line.number.get(), line.order.get(), line.at_ns.get());
        // A collector may stamp each delivery with a new time.
        let stamp = order.or(number).or(at_ns);
        let host = has_host_name.then_some(line.host.0);
        let fingerprint = self.hasher.hash_one((host, stamp, &line.event, &line.logged.opaque));
        let index = line.host.0 as usize;
        if index >= self.hosts.len() {
            self.hosts.resize(index + 1, (None, 0));
        }
        let (highest, last) = self.hosts[index];
        self.hosts[index] = (highest.max(number), fingerprint);
        let is_new = has_host_name && number > highest;
        if is_new || !(self.current.contains(fingerprint) || self.previous.contains(fingerprint)) {
            self.remember(fingerprint);
            return Delivery::First;
        }
        let is_stamped =
            order.or(number).is_some() || at_ns.is_some_and(|ns| !ns.is_multiple_of(1_000_000_000));
        let is_same_fact = match line.event.kind() {
            // Two equal writes produce the same content hash, but not from the same state.
            EventKind::EffectCommitted => {
                line.has(Field::VersionAfter)
                    && (line.has(Field::VersionBefore)
                        || line.logged.original(Field::VersionAfter).is_none())
            }
            EventKind::LeaseGranted => line.has(Field::GrantedAtNs) || line.has(Field::ExpiresAtNs),
            // A retry legitimately repeats these, though never back to back.
            EventKind::StatusChanged | EventKind::ResourceRecreated => last == fingerprint,
            EventKind::Reconciled | EventKind::OutcomeUnknown => {
                line.has(Field::AttemptId) && last == fingerprint
            }
            _ => true,
        };
        if is_stamped || is_same_fact { Delivery::Repeat } else { Delivery::Ambiguous }
    }

    fn remember(&mut self, fingerprint: u64) {
        if self.current.unindexed.len() + self.current.indexed.len() >= WINDOW {
            std::mem::swap(&mut self.current, &mut self.previous);
            self.current.unindexed.clear();
            self.current.indexed.clear();
        }
        self.current.unindexed.push(fingerprint);
    }
}
