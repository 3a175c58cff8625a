//! The observations recorded during a traced run.

use std::sync::{Arc, Mutex};

use bytes::Bytes;

use super::conversation::Recorder;
use super::output::PrintedLine;
use crate::fault::Fault;
use crate::wire::ROW_READER;
use crate::world::{ProcessExit, Record, Sight, WorkloadEnded, World};

/// One observation.
#[derive(Clone)]
#[expect(clippy::large_enum_variant, reason = "most are events")]
pub(super) enum Note {
    Event(Record),
    Injected(Fault),
    Ended(Fault),
    Down {
        host: String,
        /// Whether it is a client that has exited by itself, or whose workload a race has ended.
        has_finished: bool,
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
pub(super) struct Journal {
    notes: Arc<Mutex<Vec<(u64, Note)>>>,
    pub(super) recorder: Recorder,
}

impl Journal {
    pub(super) fn keep(&self, world: &mut World) {
        let journal = self.clone();
        self.recorder.attach(world);
        let (clients, mut finished) = (world.busy_clients(), None);
        world.watch(move |sight| {
            if let Sight::Shown { host, what, .. } = *sight
                && (what.is::<ProcessExit>() || what.is::<WorkloadEnded>())
            {
                finished = clients.iter().find(|client| *client == host).cloned();
            }

            if let Some((at_ns, what)) = note(sight, &mut finished) {
                journal.note(at_ns, what);
            }
        });
    }

    pub(super) fn note(&self, at_ns: u64, what: Note) {
        self.notes.lock().expect("the lock is never poisoned").push((at_ns, what));
    }

    /// Takes the notes, and merges the programs' output into them.
    pub(super) fn notes(&self, output: &[PrintedLine]) -> Vec<(u64, Note)> {
        let notes = std::mem::take(&mut *self.notes.lock().expect("the lock is never poisoned"));
        let mut lines = output.iter().cloned().peekable();
        let (mut merged, mut events, secrets) = (Vec::new(), 0, self.recorder.capture.secrets());
        for (at_ns, mut note) in notes {
            match &mut note {
                Note::Event(record) => record.event.mask(&secrets),
                Note::Log { text, spans, .. } => {
                    for text in spans.iter_mut().chain([text]) {
                        *text = secrets.mask_displayed(text);
                    }
                }
                _ => {}
            }
            let is_earlier =
                |line: &PrintedLine| (line.at_ns, line.after_events) <= (at_ns, events);
            merged.extend(std::iter::from_fn(|| lines.next_if(is_earlier)).map(log));
            events += u64::from(matches!(note, Note::Event(_)));
            merged.push((at_ns, note));
        }
        merged.extend(lines.map(log));
        merged
    }
}

fn log(PrintedLine { at_ns, host, text, is_error, .. }: PrintedLine) -> (u64, Note) {
    let level = if is_error { "STDERR" } else { "STDOUT" }.into();
    (at_ns, Note::Log { host, level, text, spans: Vec::new() })
}

/// `finished` is the client that is about to go down without a fault.
fn note(sight: &Sight<'_>, finished: &mut Option<String>) -> Option<(u64, Note)> {
    let owned = str::to_owned;
    Some(match *sight {
        Sight::Event(record) => (record.at_ns, Note::Event(record.clone())),
        Sight::Struck { at_ns, fault } => (at_ns, Note::Injected(fault.clone())),
        Sight::Ended { at_ns, fault } => (at_ns, Note::Ended(fault.clone())),
        Sight::Down { at_ns, host } => {
            let has_finished = finished.take().as_deref() == Some(host);
            (at_ns, Note::Down { host: owned(host), has_finished })
        }
        Sight::Up { at_ns, host } => (at_ns, Note::Up { host: owned(host) }),
        Sight::Held { at_ns, host, point, is_alone: true } => {
            (at_ns, Note::Stalls { host: owned(host), point: owned(point) })
        }
        Sight::Leaves { at_ns, host, to, is_datagram, data }
            if !host.starts_with(ROW_READER) && !to.starts_with(ROW_READER) =>
        {
            let (from, to, data) = (owned(host), owned(to), data.clone());
            (at_ns, Note::Leaves { from, to, data, is_datagram })
        }
        Sight::Sends { at_ns, host, to, kind } => {
            (at_ns, Note::Sends { from: owned(host), to: owned(to), kind: owned(kind) })
        }
        _ => return None,
    })
}
