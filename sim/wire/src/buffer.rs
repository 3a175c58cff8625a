//! Bounded storage for a message that arrives in pieces.

use std::ops::Range;

/// The most bytes of one message that a codec keeps.
pub(crate) const KEPT_BYTES_MAX: usize = 1 << 21;

/// The start of the current message of one side, and its place in the stream.
#[derive(Default)]
pub(crate) struct Buffer {
    kept: Vec<u8>,
    bytes: Range<usize>,
}

impl Buffer {
    pub(crate) fn push(&mut self, bytes: &[u8]) {
        self.kept.extend_from_slice(&bytes[..bytes.len().min(KEPT_BYTES_MAX - self.kept.len())]);
        self.bytes.end += bytes.len();
    }

    /// Moves bytes from `input` until the message has `length` of them. Returns whether it has.
    pub(crate) fn fill(&mut self, input: &mut &[u8], length: usize) -> bool {
        self.push(take(input, length.saturating_sub(self.bytes.len())));
        self.bytes.len() >= length
    }

    pub(crate) fn kept(&self) -> &[u8] {
        &self.kept
    }

    /// Ends the message. Returns its offsets, and the part that was kept.
    pub(crate) fn finish(&mut self) -> (Range<usize>, Vec<u8>) {
        let next = self.bytes.end..self.bytes.end;
        (std::mem::replace(&mut self.bytes, next), std::mem::take(&mut self.kept))
    }
}

/// Removes up to `length` bytes from the start of `input`.
pub(crate) fn take<'a>(input: &mut &'a [u8], length: usize) -> &'a [u8] {
    input.split_off(..length.min(input.len())).unwrap_or_default()
}

/// Removes the bytes up to and including the first line feed, or else all of them.
pub(crate) fn take_line<'a>(input: &mut &'a [u8]) -> &'a [u8] {
    take(input, input.iter().position(|byte| *byte == b'\n').map_or(usize::MAX, |at| at + 1))
}
