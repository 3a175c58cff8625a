//! One direction of a connection, as one of its ends has seen it.

use std::ops::{Range, RangeInclusive};

use bytes::Bytes;

use crate::world::SentPacket;

/// The bytes, with the time and number of each packet.
#[derive(Default)]
pub(super) struct Stream {
    pub(super) bytes: Bytes,
    pub(super) packets: Vec<Piece>,
}

#[derive(Clone)]
pub(super) struct Piece {
    pub(super) bytes: Range<usize>,
    pub(super) at_ns: u64,
    pub(super) nth: u64,
}

impl Stream {
    pub(super) fn of<'a>(packets: impl Iterator<Item = &'a (u64, &'a SentPacket)>) -> Self {
        let (mut bytes, mut pieces) = (Vec::new(), Vec::new());
        for (nth, packet) in packets.filter(|(_, packet)| !packet.data.is_empty()) {
            let start = bytes.len();
            bytes.extend(&packet.data);
            pieces.push(Piece { bytes: start..bytes.len(), at_ns: packet.at_ns, nth: *nth });
        }
        Self { bytes: bytes.into(), packets: pieces }
    }

    /// The packet with the byte at `offset`.
    fn packet(&self, offset: usize) -> Option<&Piece> {
        self.packets.get(self.packets.partition_point(|piece| piece.bytes.end <= offset))
    }

    pub(super) fn time_ns(&self, offset: usize) -> Option<u64> {
        self.packet(offset).map(|piece| piece.at_ns)
    }

    /// The numbers of the first and the last packet of some bytes.
    pub(super) fn numbers(&self, bytes: &Range<usize>) -> Option<RangeInclusive<u64>> {
        Some(self.packet(bytes.start)?.nth..=self.packet(bytes.end.checked_sub(1)?)?.nth)
    }

    /// The packets of a period.
    pub(super) fn between(&self, times_ns: Range<u64>) -> &[Piece] {
        let index = |at_ns| self.packets.partition_point(|piece| piece.at_ns < at_ns);
        &self.packets[index(times_ns.start)..index(times_ns.end.max(times_ns.start))]
    }
}
