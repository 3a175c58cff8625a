//! The observations recorded during a traced run.

use std::sync::{Arc, Mutex};

use bytes::Bytes;

use crate::fault::Fault;
use crate::world::{Record, Sight, World};

/// One observation.
#[derive(Clone)]
#[expect(clippy::large_enum_variant, reason = "most are events")]
pub(super) enum Note {
    Event(Record),
    Struck(Fault),
    Ended(Fault),
    Down {
        host: String,
    },
    Up {
        host: String,
    },
    /// A task stalls at a point while its process keeps running.
    Stalls {
        host: String,
        point: String,
    },
    Leaves {
        from: String,
        to: String,
        data: Bytes,
        is_datagram: bool,
    },
    Log {
        host: String,
        level: String,
        text: String,
        spans: Vec<String>,
    },
    /// The sender names the kind of its next message.
    Sends {
        from: String,
        to: String,
        kind: String,
    },
}

/// Timestamped notes, readable even while the run hangs.
#[derive(Clone, Default)]
pub(super) struct Journal(Arc<Mutex<Vec<(u64, Note)>>>);

impl Journal {
    pub(super) fn keep(&self, world: &mut World) {
        let journal = self.clone();
        world.watch(move |sight| {
            if let Some((at_ns, what)) = note(sight) {
                journal.note(at_ns, what);
            }
        });
    }

    pub(super) fn note(&self, at_ns: u64, what: Note) {
        self.0.lock().expect("the lock is never poisoned").push((at_ns, what));
    }

    pub(super) fn notes(&self) -> Vec<(u64, Note)> {
        std::mem::take(&mut *self.0.lock().expect("the lock is never poisoned"))
    }
}

fn note(sight: &Sight<'_>) -> Option<(u64, Note)> {
    let owned = str::to_owned;
    Some(match *sight {
        Sight::Event(record) => (record.at_ns, Note::Event(record.clone())),
        Sight::Struck { at_ns, fault } => (at_ns, Note::Struck(fault.clone())),
        Sight::Ended { at_ns, fault } => (at_ns, Note::Ended(fault.clone())),
        Sight::Down { at_ns, host } => (at_ns, Note::Down { host: owned(host) }),
        Sight::Up { at_ns, host } => (at_ns, Note::Up { host: owned(host) }),
        Sight::Held { at_ns, host, point, is_alone: true } => {
            (at_ns, Note::Stalls { host: owned(host), point: owned(point) })
        }
        Sight::Leaves { at_ns, host, to, is_datagram, data } => {
            let (from, to, data) = (owned(host), owned(to), data.clone());
            (at_ns, Note::Leaves { from, to, data, is_datagram })
        }
        Sight::Sends { at_ns, host, to, kind } => {
            (at_ns, Note::Sends { from: owned(host), to: owned(to), kind: owned(kind) })
        }
        _ => return None,
    })
}
