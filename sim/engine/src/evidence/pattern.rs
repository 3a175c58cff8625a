//! The search for secrets in text, where they may be escaped, in another case or cut short.

use std::ops::Range;

use super::marker;

/// Enough for a string that was escaped four times.
const BACKSLASHES_MAX: usize = 31;

/// DNS and SQL change the case of names. A shorter text in another case is more likely another word.
const ANY_CASE_BYTES_MIN: usize = 12;

/// The shortest start of a secret that is recognised before an ellipsis.
const CUT_CHARS_MIN: usize = 8;

/// The bytes with which an escaped character starts.
const ESCAPES: [u8; 3] = *b"\\%+";

/// A text to mask.
#[derive(Clone)]
pub(super) struct Pattern {
    pub(super) text: String,
    pub(super) marker: String,
    /// Whether the user has called it a secret.
    pub(super) is_declared: bool,
}

#[derive(Clone, Default)]
pub(super) struct Patterns {
    /// The longest first, so that a value that contains another is masked whole.
    all: Vec<Pattern>,
    /// A bit for each pair of bytes with which a pattern can start. A shell has dozens of values to look for.
    starts: Vec<u64>,
}

impl Patterns {
    pub(super) fn all(&self) -> &[Pattern] {
        &self.all
    }

    pub(super) fn insert(&mut self, pattern: Pattern) {
        if let Some(known) = self.all.iter_mut().find(|known| known.text == pattern.text) {
            known.is_declared |= pattern.is_declared;
            return;
        }
        self.starts.resize((1 << u16::BITS) / 64, 0);
        // A secret's own backslashes may be missing.
        for form in [&pattern.text, &pattern.text.replace('\\', "")] {
            let [first, second, ..] = *form.as_bytes() else { continue };
            for next in ESCAPES.into_iter().chain([second]) {
                let (word, bit) = place_of(first, next);
                self.starts[word] |= bit;
            }
        }
        let index = self.all.partition_point(|known| known.text.len() >= pattern.text.len());
        self.all.insert(index, pattern);
    }

    pub(super) fn retain(&mut self, is_kept: impl Fn(&Pattern) -> bool) {
        self.all.retain(is_kept);
    }

    /// Returns the position and marker of each secret.
    pub(super) fn find(&self, bytes: &[u8]) -> Vec<(Range<usize>, &str)> {
        let (mut found, mut start) = (Vec::new(), 0);
        if self.all.is_empty() {
            return found;
        }
        while start < bytes.len() {
            let rest = &bytes[start..];
            // Text may be masked twice, and a marker may contain a value.
            if let Some(marker) = self.marker_at(rest) {
                start += marker.len();
            } else if let Some((length, pattern)) = self.pattern_at(rest) {
                found.push((start..start + length, pattern.marker.as_str()));
                start += length;
            } else {
                start += 1;
            }
        }
        found
    }

    fn marker_at(&self, bytes: &[u8]) -> Option<&str> {
        if !bytes.starts_with(marker::VARIABLE_START.as_bytes()) {
            return None;
        }
        let mut markers = self.all.iter().map(|pattern| pattern.marker.as_str());
        markers.find(|marker| bytes.starts_with(marker.as_bytes()))
    }

    fn pattern_at(&self, bytes: &[u8]) -> Option<(usize, &Pattern)> {
        let [first, second, ..] = *bytes else { return None };
        let (word, bit) = place_of(first, second);
        if self.starts[word] & bit == 0 && !ESCAPES.contains(&first) {
            return None;
        }
        self.all.iter().find_map(|pattern| Some((pattern.length_in(bytes)?, pattern)))
    }
}

/// The word and bit of two bytes, in any case.
fn place_of(first: u8, second: u8) -> (usize, u64) {
    let pair = u16::from_be_bytes([first.to_ascii_lowercase(), second.to_ascii_lowercase()]);
    (usize::from(pair / 64), 1 << (pair % 64))
}

impl Pattern {
    /// Returns the length of the secret at the start of `bytes`, where each character may be escaped.
    fn length_in(&self, bytes: &[u8]) -> Option<usize> {
        if bytes.starts_with(self.text.as_bytes()) {
            return Some(self.text.len());
        }
        let mut rest = bytes;
        for (index, letter) in self.text.chars().enumerate() {
            let is_cut = rest.starts_with(b"...") || rest.starts_with("…".as_bytes());
            if is_cut && index >= CUT_CHARS_MIN && letter != '.' {
                break;
            }
            let unescaped = without_backslashes(rest);
            let escaped = if unescaped.len() < rest.len() {
                backslash_escaped(unescaped, letter)
            } else {
                percent_encoded(rest, letter)
            };
            rest = match escaped {
                Some(after) => after,
                None if letter == '\\' => rest,
                // A backslash before the secret belongs to the text around it.
                None => self.literal(if index == 0 { rest } else { unescaped }, letter)?,
            };
        }
        Some(bytes.len() - rest.len())
    }

    /// Removes a character as it is.
    fn literal<'a>(&self, bytes: &'a [u8], letter: char) -> Option<&'a [u8]> {
        let (start, rest) = bytes.split_at_checked(letter.len_utf8())?;
        let mut buffer = [0; 4];
        let encoded = letter.encode_utf8(&mut buffer).as_bytes();
        let is_same = if self.text.len() >= ANY_CASE_BYTES_MIN {
            start.eq_ignore_ascii_case(encoded)
        } else {
            start == encoded
        };
        is_same.then_some(rest)
    }
}

fn without_backslashes(bytes: &[u8]) -> &[u8] {
    &bytes[bytes.iter().take(BACKSLASHES_MAX).take_while(|byte| **byte == b'\\').count()..]
}

/// Removes `prefix` and then `number` as this many hexadecimal digits.
fn hexadecimal<'a>(bytes: &'a [u8], prefix: &[u8], number: u32, width: usize) -> Option<&'a [u8]> {
    let (digits, rest) = bytes.strip_prefix(prefix)?.split_at_checked(width)?;
    let add = |sum: u32, digit: &u8| Some(16 * sum + char::from(*digit).to_digit(16)?);
    (digits.iter().try_fold(0, add)? == number).then_some(rest)
}

/// Removes a character as URLs and forms encode it.
fn percent_encoded(bytes: &[u8], letter: char) -> Option<&[u8]> {
    let mut encoded = [0; 4];
    let mut units = letter.encode_utf8(&mut encoded).bytes();
    let plus = bytes.strip_prefix(b"+").filter(|_| letter == ' ');
    plus.or_else(|| units.try_fold(bytes, |rest, unit| hexadecimal(rest, b"%", unit.into(), 2)))
}

/// Removes a character as JSON, Python or Rust writes it after a backslash.
fn backslash_escaped(bytes: &[u8], letter: char) -> Option<&[u8]> {
    let short = match letter {
        '\n' => bytes.strip_prefix(b"n"),
        '\r' => bytes.strip_prefix(b"r"),
        '\t' => bytes.strip_prefix(b"t"),
        _ => None,
    };
    let utf16 = || {
        letter.encode_utf16(&mut [0; 2]).iter().try_fold(bytes, |rest, unit| {
            hexadecimal(without_backslashes(rest), b"u", (*unit).into(), 4)
        })
    };
    let utf8 = || {
        letter.encode_utf8(&mut [0; 4]).bytes().try_fold(bytes, |rest, unit| {
            hexadecimal(without_backslashes(rest), b"x", unit.into(), 2)
        })
    };
    short.or_else(utf16).or_else(utf8)
}
