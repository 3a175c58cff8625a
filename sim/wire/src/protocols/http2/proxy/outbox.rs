//! The frames that a proxy has yet to send to one peer.

use std::collections::VecDeque;

use super::super::framing::{self, Kind, PAYLOAD_BYTES_MAX, Unit};

pub(super) const DEFAULT_WINDOW_BYTES: i64 = 65_535;

pub(super) struct Outbox {
    queue: VecDeque<Entry>,
    /// The peer's flow-control window for the connection.
    pub(super) window_bytes: i64,
}

enum Entry {
    Encoded(Vec<u8>),
    Data(Unit),
}

impl Default for Outbox {
    fn default() -> Self {
        Self { queue: VecDeque::new(), window_bytes: DEFAULT_WINDOW_BYTES }
    }
}

impl Outbox {
    /// Queues frames that are not subject to flow control.
    pub(super) fn push(&mut self, frames: Vec<u8>) {
        self.queue.push_back(Entry::Encoded(frames));
    }

    /// Queues a unit of another peer. Data loses its padding, and headers their compression.
    pub(super) fn forward(&mut self, unit: Unit) {
        match &unit.kind {
            Kind::Data(_) => self.queue.push_back(Entry::Data(unit)),
            Kind::Headers(fields) => {
                self.push(framing::headers(unit.stream, fields, unit.ends_stream));
            }
            Kind::Promise { promised, fields } => {
                self.push(framing::promise(unit.stream, *promised, fields));
            }
            _ => self.push(unit.raw),
        }
    }

    /// Lets the peer send `bytes` more, in place of a part of `unit` that the proxy discards.
    pub(super) fn refund(&mut self, unit: &Unit, bytes: i64) {
        self.push(framing::window_update(0, bytes));
        if !unit.ends_stream {
            self.push(framing::window_update(unit.stream, bytes));
        }
    }

    /// Sends as much as the connection's window allows, and at most `limit_bytes` of data. Returns the amount
    /// of data.
    pub(super) fn flush(&mut self, limit_bytes: i64, out: &mut Vec<u8>) -> i64 {
        let (allowed, mut sent) = (limit_bytes.min(self.window_bytes), 0);
        while let Some(entry) = self.queue.front_mut() {
            match entry {
                Entry::Data(Unit { kind: Kind::Data(content), raw, stream, ends_stream }) => {
                    let room = usize::try_from(allowed - sent).unwrap_or(0).min(PAYLOAD_BYTES_MAX);
                    let (count, is_last) = (content.len().min(room), content.len() <= room);
                    if count == 0 && !is_last {
                        break;
                    }
                    let piece = &raw[content.start..][..count];
                    out.extend(framing::data(*stream, piece, *ends_stream && is_last));
                    content.start += count;
                    sent += (count as u64).cast_signed();
                    if !is_last {
                        continue;
                    }
                }
                Entry::Data(Unit { raw, .. }) | Entry::Encoded(raw) => out.append(raw),
            }
            self.queue.pop_front();
        }
        self.window_bytes -= sent;
        sent
    }
}
