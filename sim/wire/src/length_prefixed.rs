//! The framing of protocols whose messages state their length.

use std::ops::Range;

use crate::buffer::Buffer;
use crate::codec::{Codec, Frame, Side};

/// A protocol in terms of whole messages. After `None` from either method, a side is undecoded.
pub(crate) trait Messages: Send {
    /// The bytes from which a message's length is known.
    const HEADER_BYTES: usize;

    /// The length of the message, with its header.
    fn length(&self, header: &[u8]) -> Option<usize>;

    /// Reads the message at the offsets `bytes`. Only the start of a long one is `kept`.
    fn read(
        &mut self,
        from: Side,
        bytes: Range<usize>,
        kept: &[u8],
        out: &mut Vec<Frame>,
    ) -> Option<()>;
}

#[derive(Default)]
pub(crate) struct LengthPrefixed<M> {
    pub(crate) messages: M,
    buffers: [Buffer; 2],
}

impl<M: Messages> Codec for LengthPrefixed<M> {
    fn feed(&mut self, from: Side, mut input: &[u8], out: &mut Vec<Frame>) {
        let buffer = &mut self.buffers[from];
        while buffer.fill(&mut input, M::HEADER_BYTES) {
            let length = self.messages.length(&buffer.kept()[..M::HEADER_BYTES]);
            if length.is_some_and(|length| !buffer.fill(&mut input, length)) {
                return;
            }
            let (bytes, kept) = buffer.finish();
            if length.and_then(|_| self.messages.read(from, bytes.clone(), &kept, out)).is_none() {
                return out.push(Frame::undecoded(bytes.start));
            }
        }
    }
}
