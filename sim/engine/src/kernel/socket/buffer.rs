//! Copying between a caller's buffers and a socket's queue.

use std::collections::VecDeque;
use std::io::{IoSlice, IoSliceMut};

use bytes::Bytes;

/// The first `length` bytes of the buffers.
pub(super) fn gather(buffers: &[IoSlice<'_>], length: usize) -> Bytes {
    let mut bytes = Vec::with_capacity(length);
    for buffer in buffers {
        bytes.extend_from_slice(&buffer[..buffer.len().min(length - bytes.len())]);
    }
    bytes.into()
}

/// Copies from `pieces` until they end or the buffers are full. Returns the number of bytes.
pub(super) fn fill<'a>(
    buffers: &mut [IoSliceMut<'_>],
    pieces: impl Iterator<Item = &'a Bytes>,
) -> usize {
    let mut length = 0;
    let mut buffers = buffers.iter_mut();
    let mut room: &mut [u8] = &mut [];
    for piece in pieces {
        let mut piece = &piece[..];
        while !piece.is_empty() {
            while room.is_empty() {
                let Some(next) = buffers.next() else { return length };
                room = next;
            }
            let size = room.len().min(piece.len());
            let (here, rest) = std::mem::take(&mut room).split_at_mut(size);
            here.copy_from_slice(&piece[..size]);
            (room, piece) = (rest, &piece[size..]);
            length += size;
        }
    }
    length
}

/// Removes `length` bytes from the front.
pub(super) fn take(pieces: &mut VecDeque<Bytes>, mut length: usize) {
    while length > 0 {
        let Some(first) = pieces.front_mut() else { return };
        if first.len() > length {
            return drop(first.split_to(length));
        }
        length -= first.len();
        pieces.pop_front();
    }
}
