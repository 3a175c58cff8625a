//! Recovery of the last line number from the end of a file.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};

use crate::VERSION;

/// The prefix of every line.
pub(super) fn head(number: u64) -> String {
    format!(r#"{{"holdover":{VERSION},"number":{number}"#)
}

/// The number of a line, which may be cut short after it.
fn number_of(line: &[u8]) -> Option<u64> {
    let line = line.strip_prefix(head(0).trim_end_matches('0').as_bytes())?;
    // Without a terminator, the number itself may be truncated.
    let end = line.iter().position(|byte| !byte.is_ascii_digit())?;
    str::from_utf8(&line[..end]).ok()?.parse().ok()
}

/// The end of a file.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Tail {
    /// The last complete line number in the file.
    pub(super) last_number: Option<u64>,
    /// The last line was cut short.
    pub(super) is_cut: bool,
    /// The last line was truncated before the end of its number.
    pub(super) has_lost_number: bool,
}

/// The size of the first read. It doubles until a number is found.
const READ_FIRST: u64 = 64 << 10;

impl Tail {
    pub(super) fn of(file: &mut File) -> io::Result<Self> {
        let length = file.seek(SeekFrom::End(0))?;
        let mut wanted = READ_FIRST;
        loop {
            let start = length.saturating_sub(wanted);
            file.seek(SeekFrom::Start(start))?;
            let mut bytes = Vec::new();
            file.by_ref().take(length - start).read_to_end(&mut bytes)?;
            // The text before the first newline may be a partial line.
            let whole = match bytes.iter().position(|byte| *byte == b'\n') {
                _ if start == 0 => &bytes[..],
                Some(end) => &bytes[end + 1..],
                None => &[],
            };
            let last_number = whole.rsplit(|byte| *byte == b'\n').find_map(number_of);
            if last_number.is_some() || start == 0 {
                let last = whole.rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
                let is_cut = !last.is_empty();
                let has_lost_number = is_cut && number_of(last).is_none();
                return Ok(Self { last_number, is_cut, has_lost_number });
            }
            wanted *= 2;
        }
    }
}
