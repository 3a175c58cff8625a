//! Non-blocking standard input.

use std::io::{self, BufRead, Cursor, ErrorKind, Read};
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::thread;

use super::unpack::unpack;

/// The number of chunks that are read ahead.
const PIECES_MAX: usize = 16;

/// Decompressed standard input. Reads fail with [`ErrorKind::WouldBlock`] while no data is
/// available.
pub(super) struct StandardInput {
    pieces: Receiver<io::Result<Vec<u8>>>,
    piece: Cursor<Vec<u8>>,
}

impl StandardInput {
    /// Starts a thread that reads until the input ends.
    pub(super) fn open() -> Self {
        let (sender, pieces) = mpsc::sync_channel(PIECES_MAX);
        thread::spawn(move || {
            let mut text = match unpack(io::stdin()) {
                Ok(text) => text,
                Err(error) => return drop(sender.send(Err(error))),
            };
            loop {
                let piece = text.fill_buf().map(<[u8]>::to_vec);
                let length = piece.as_ref().map_or(0, Vec::len);
                // The receiver may have been dropped.
                if sender.send(piece).is_err() || length == 0 {
                    return;
                }
                text.consume(length);
            }
        });
        Self { pieces, piece: Cursor::default() }
    }
}

impl Read for StandardInput {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.piece.read(buffer)?;
        if count > 0 {
            return Ok(count);
        }
        match self.pieces.try_recv() {
            Ok(piece) => self.piece = Cursor::new(piece?),
            Err(TryRecvError::Empty) => return Err(ErrorKind::WouldBlock.into()),
            Err(TryRecvError::Disconnected) => return Ok(0),
        }
        self.piece.read(buffer)
    }
}
