//! Line splitting with bounded memory, for input that may still grow.

use std::io::{self, BufRead, ErrorKind};

use holdover_logs::LINE_BYTES_MAX;
use memchr::memchr;

/// The buffer shrinks to this size after a long line.
const BYTES_KEPT: usize = 64 << 10;

/// The next piece of a text.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Piece<'a> {
    /// A line, without its newline.
    Line(&'a [u8]),
    /// A last line that has no newline.
    Rest(&'a [u8]),
    /// The length of a line that exceeds [`LINE_BYTES_MAX`].
    TooLong(u64),
    /// Reading would block.
    Later,
    /// The current end of the input.
    End,
}

/// A text that is read line by line.
pub(super) struct Lines {
    text: Box<dyn BufRead + Send>,
    line: Vec<u8>,
    /// The length of the line so far, including discarded bytes.
    length: u64,
    is_returned: bool,
}

impl Lines {
    pub(super) fn new(text: Box<dyn BufRead + Send>) -> Self {
        Self { text, line: Vec::new(), length: 0, is_returned: false }
    }

    /// Returns the next piece. If `may_grow`, an unterminated line waits for its newline.
    ///
    /// # Errors
    ///
    /// Fails on an I/O error.
    pub(super) fn next(&mut self, may_grow: bool) -> io::Result<Piece<'_>> {
        if self.is_returned {
            self.line.clear();
            self.line.shrink_to(BYTES_KEPT);
            (self.length, self.is_returned) = (0, false);
        }
        loop {
            let there = match self.text.fill_buf() {
                Ok(there) => there,
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(Piece::Later),
                Err(error) => return Err(error),
            };
            if there.is_empty() {
                if may_grow || self.length == 0 {
                    return Ok(Piece::End);
                }
                return Ok(self.complete(Piece::Rest));
            }
            let end = memchr(b'\n', there);
            let taken = end.map_or(there.len(), |end| end + 1);
            let kept = &there[..end.unwrap_or(taken)];
            self.length += kept.len() as u64;
            if self.length <= LINE_BYTES_MAX as u64 {
                self.line.extend_from_slice(kept);
            }
            self.text.consume(taken);
            if end.is_some() {
                return Ok(self.complete(Piece::Line));
            }
        }
    }

    /// Returns the last line again.
    pub(super) fn line(&self) -> &[u8] {
        &self.line
    }

    fn complete<'a>(&'a mut self, piece: fn(&'a [u8]) -> Piece<'a>) -> Piece<'a> {
        self.is_returned = true;
        if self.length > LINE_BYTES_MAX as u64 {
            Piece::TooLong(self.length)
        } else {
            piece(&self.line)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufReader, Read, repeat};

    use super::*;

    fn lines(text: impl Read + Send + 'static) -> Lines {
        Lines::new(Box::new(BufReader::with_capacity(7, text)))
    }

    #[test]
    fn an_overlong_line_is_skipped() {
        let long = repeat(b'x').take(LINE_BYTES_MAX as u64 + 1);
        let mut lines = lines(long.chain(&b"\nnext\n\nrest"[..]));
        assert_eq!(lines.next(false).unwrap(), Piece::TooLong(LINE_BYTES_MAX as u64 + 1));
        assert!(lines.line.capacity() <= LINE_BYTES_MAX * 2);
        for piece in [Piece::Line(b"next"), Piece::Line(b""), Piece::Rest(b"rest"), Piece::End] {
            assert_eq!(lines.next(false).unwrap(), piece);
        }
    }

    #[test]
    fn a_partial_line_is_buffered_until_its_newline() {
        struct Slow(Vec<&'static str>);
        impl Read for Slow {
            fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
                match self.0.pop() {
                    None => Ok(0),
                    Some("") => Err(ErrorKind::WouldBlock.into()),
                    Some(text) => text.as_bytes().read(buffer),
                }
            }
        }
        let mut lines = lines(Slow(vec!["nd\n", "", "a ", "begin ", "", "one\n"]));
        for piece in [Piece::Line(b"one"), Piece::Later, Piece::Later, Piece::Line(b"begin a nd")] {
            assert_eq!(lines.next(true).unwrap(), piece);
        }
    }
}
