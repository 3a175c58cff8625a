//! The boundaries of RESP values. The parser needs a whole value, which may have 512 MB.

use std::ops::Range;

use bytes::Bytes;

use crate::buffer::{Buffer, take, take_line};
use crate::codec::Side;

#[derive(Default)]
pub(super) struct Scanner {
    value: Buffer,
    line: Buffer,
    /// The elements that open aggregates still lack, apart from the current one.
    elements_left: usize,
    /// The remaining bytes of a bulk string, with its line ending.
    bulk_bytes_left: usize,
}

impl Scanner {
    /// Consumes `input` up to the end of a value or inline command. Returns its offsets and its start.
    pub(super) fn next(&mut self, input: &mut &[u8], from: Side) -> Option<(Range<usize>, Bytes)> {
        while !input.is_empty() {
            if self.bulk_bytes_left > 0 {
                let part = take(input, self.bulk_bytes_left);
                self.value.push(part);
                self.bulk_bytes_left -= part.len();
            } else {
                let part = take_line(input);
                self.value.push(part);
                self.line.push(part);
                if !part.ends_with(b"\n") {
                    return None;
                }
                let (_, line) = self.line.finish();
                if from == Side::Server || self.value.kept().starts_with(b"*") {
                    self.read_header(&line);
                }
            }
            match (self.bulk_bytes_left, self.elements_left) {
                (0, 0) => {
                    let (bytes, kept) = self.value.finish();
                    return Some((bytes, kept.into()));
                }
                (0, _) => self.elements_left -= 1,
                _ => {}
            }
        }
        None
    }

    fn read_header(&mut self, line: &[u8]) {
        let digits = str::from_utf8(line[1..].trim_ascii_end()).unwrap_or_default();
        let Ok(count) = digits.parse::<usize>() else { return };
        let elements = match line[0] {
            b'$' | b'!' | b'=' => {
                self.bulk_bytes_left = count.saturating_add("\r\n".len());
                0
            }
            b'*' | b'~' | b'>' => count,
            b'%' | b'|' => count.saturating_mul(2),
            _ => 0,
        };
        self.elements_left = self.elements_left.saturating_add(elements);
    }
}
