//! UTF-16 input, as PowerShell redirection and Excel's "Unicode text" write it.

use std::io::{self, BufRead, Cursor, ErrorKind, Read};

/// Converts UTF-16 to UTF-8.
pub(super) struct Utf16<R> {
    input: R,
    unit: fn([u8; 2]) -> u16,
    /// The bytes of an incomplete character.
    pending: Vec<u8>,
    output: Cursor<String>,
}

impl<R> Utf16<R> {
    pub(super) fn new(input: R, unit: fn([u8; 2]) -> u16) -> Self {
        Self { input, unit, pending: Vec::new(), output: Cursor::default() }
    }
}

impl<R: BufRead> Read for Utf16<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let invalid = || io::Error::new(ErrorKind::InvalidData, "invalid UTF-16");
        while self.output.fill_buf()?.is_empty() {
            let input = self.input.fill_buf()?;
            let length = input.len();
            if length == 0 {
                return if self.pending.is_empty() { Ok(0) } else { Err(invalid()) };
            }
            self.pending.extend_from_slice(input);
            self.input.consume(length);
            let mut units: Vec<_> =
                self.pending.as_chunks().0.iter().copied().map(self.unit).collect();
            // A high surrogate waits for the rest of its pair.
            units.pop_if(|last| (0xd800..0xdc00).contains(last));
            self.pending.drain(..units.len() * 2);
            self.output = Cursor::new(String::from_utf16(&units).map_err(|_| invalid())?);
        }
        self.output.read(buffer)
    }
}
