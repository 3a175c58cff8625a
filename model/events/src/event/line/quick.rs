//! A single-pass parser for flat JSON lines.
//!
//! A general JSON parser would dominate the time of an audit. Most receipts are flat and have no
//! escapes.

#![expect(
    clippy::inline_always,
    reason = "passing results through memory makes parsing a quarter slower"
)]

use super::{Field, Fields, Value};

impl<'a> Fields<'a> {
    /// Parses an object of unescaped strings, unsigned integers, booleans and nulls. Returns `None`
    /// for any other input, which the caller passes to serde.
    ///
    /// ```
    /// use holdover_events::event::line::{Field, Fields, Value};
    ///
    /// let fields = Fields::quick(r#"{"event":"dispatched","epoch":41}"#).expect("the line is flat");
    /// assert_eq!(fields.get(Field::Epoch), Some(&Value::Number(41)));
    /// assert_eq!(Fields::quick(r#"{"event":["dispatched"]}"#), None);
    /// ```
    pub fn quick(text: &'a str) -> Option<Self> {
        Self::quick_counted(text).map(|(fields, _)| fields)
    }

    /// Like [`quick`](Self::quick), and also counts the object's members, including dropped ones.
    #[doc(hidden)]
    pub fn quick_counted(text: &'a str) -> Option<(Self, usize)> {
        // The scan has no early exit, so that it vectorises.
        let note = |(lowest, escapes): (u8, u8), byte: u8| {
            (lowest.min(byte), escapes | u8::from(byte == b'\\'))
        };
        let (lowest, escapes) = text.bytes().fold((u8::MAX, 0), note);
        if lowest < b' ' || escapes != 0 {
            return None;
        }
        let mut fields = Self::with_capacity(16);
        let bytes = text.as_bytes();
        let mut at = after(bytes, 0, b'{')?;
        let mut members = 0;
        loop {
            members += 1;
            let begin = after(bytes, at, b'"')?;
            let end = quote(bytes, begin)?;
            let field = Field::of(&bytes[begin..end]);
            at = after(bytes, end + 1, b':')?;
            if let Some(begin) = after(bytes, at, b'"') {
                let end = quote(bytes, begin)?;
                if let Some(field) = field {
                    fields.set(field, text.get(begin..end)?);
                }
                at = end + 1;
            } else {
                let (value, end) = word(bytes, at)?;
                if let (Some(field), Some(value)) = (field, value) {
                    fields.set(field, value);
                }
                at = end;
            }
            let Some(next) = after(bytes, at, b',') else {
                let end = after(bytes, at, b'}')?;
                return bytes[end..].iter().all(|byte| *byte == b' ').then_some((fields, members));
            };
            at = next;
        }
    }
}

/// Returns the position after `mark`, if that comes next. Spaces are rare, and other white space
/// was excluded.
#[inline(always)]
fn after(bytes: &[u8], at: usize, mark: u8) -> Option<usize> {
    let next = *bytes.get(at)?;
    if next == mark {
        return Some(at + 1);
    }
    if next == b' ' { after_blanks(bytes, at, mark) } else { None }
}

#[cold]
fn after_blanks(bytes: &[u8], at: usize, mark: u8) -> Option<usize> {
    let at = at + blanks(&bytes[at..]);
    (bytes.get(at) == Some(&mark)).then_some(at + 1)
}

fn blanks(bytes: &[u8]) -> usize {
    bytes.iter().take_while(|byte| **byte == b' ').count()
}

/// Parses a number, boolean or null, and returns its end.
#[inline(always)]
fn word(bytes: &[u8], at: usize) -> Option<(Option<Value<'static>>, usize)> {
    let at = if bytes.get(at) == Some(&b' ') { at + blanks(&bytes[at..]) } else { at };
    if bytes.get(at)?.is_ascii_digit() {
        let (number, end) = number(bytes, at)?;
        return Some((Some(number.into()), end));
    }
    let words = [("true", Some(true)), ("false", Some(false)), ("null", None)];
    let (word, flag) =
        words.into_iter().find(|(word, _)| bytes[at..].starts_with(word.as_bytes()))?;
    Some((flag.map(Value::Flag), at + word.len()))
}

/// Parses an unsigned integer, and returns its end.
#[inline(always)]
fn number(bytes: &[u8], begin: usize) -> Option<(u64, usize)> {
    /// A number of this length always fits in a `u64`.
    const DIGITS_MAX: usize = 19;
    let (mut number, mut end) = (0_u64, begin);
    while let Some(eight) = bytes[end..].first_chunk() {
        let (digits, value) = digits(u64::from_le_bytes(*eight));
        number = number.wrapping_mul(POWERS[digits]).wrapping_add(value);
        end += digits;
        if digits < 8 {
            break;
        }
    }
    while let Some(digit @ b'0'..=b'9') = bytes.get(end) {
        number = number.wrapping_mul(10).wrapping_add(u64::from(digit - b'0'));
        end += 1;
    }
    let is_whole = !matches!(bytes.get(end), Some(b'.' | b'e' | b'E'))
        && (end == begin + 1 || bytes[begin] != b'0');
    (is_whole && end <= begin + DIGITS_MAX).then_some((number, end))
}

/// The lowest bit of each of eight bytes.
const ONES: u64 = u64::MAX / 0xff;

/// Powers of ten.
const POWERS: [u64; 9] = [1, 10, 100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000, 100_000_000];

/// Returns the count and value of the leading digits in eight bytes.
#[inline(always)]
fn digits(eight: u64) -> (usize, u64) {
    let values = eight ^ (ONES * u64::from(b'0'));
    // Sets the top bit of each non-digit byte: it is either set already, or set by adding 118 to a
    // value above 9.
    let others = (values | (values & (ONES * 0x7f)).wrapping_add(ONES * 118)) & (ONES << 7);
    let count = others.trailing_zeros() as usize / 8;
    if count == 0 {
        return (0, 0);
    }
    // Pads with leading zeros, then combines digits into groups of two, four and eight.
    let values = values << (64 - 8 * count);
    let pairs = (values.wrapping_mul(10) + (values >> 8)) & 0x00ff_00ff_00ff_00ff;
    let fours = (pairs.wrapping_mul(100) + (pairs >> 16)) & 0x0000_ffff_0000_ffff;
    (count, (fours.wrapping_mul(10_000) + (fours >> 32)) & 0xffff_ffff)
}

/// Finds the next quote, eight bytes at a time. Most strings are too short for wider vectors to pay
/// off.
#[inline(always)]
fn quote(bytes: &[u8], begin: usize) -> Option<usize> {
    let (mut at, mut rest) = (begin, &bytes[begin..]);
    while let Some((eight, more)) = rest.split_first_chunk() {
        // XOR turns quotes into zero bytes, and the lowest zero byte is the first to borrow.
        let others = u64::from_le_bytes(*eight) ^ (ONES * u64::from(b'"'));
        let zeros = others.wrapping_sub(ONES) & !others & (ONES << 7);
        if zeros != 0 {
            return Some(at + zeros.trailing_zeros() as usize / 8);
        }
        at += 8;
        rest = more;
    }
    rest.iter().position(|byte| *byte == b'"').map(|more| at + more)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_match_serde() {
        let hash = "ab".repeat(32);
        let plain = [
            format!(
                r#"{{"event":"dispatched","epoch":41,"intent_hash":"sha256:{hash}","span":"x"}}"#
            ),
            r#" { "at_ns" : 9999999999999999999 , "committed" : true, "worker": null } "#
                .to_owned(),
            r#"{"worker":"Jürgen","host":"","epoch":0,"epoch":1}"#.to_owned(),
        ];
        for text in plain {
            let fields = Fields::quick(&text).unwrap_or_else(|| panic!("{text} should parse"));
            assert_eq!(fields, serde_json::from_str(&text).unwrap(), "{text}");
        }
    }

    #[test]
    fn other_input_is_left_to_serde() {
        for text in [
            "",
            "{",
            "{}",
            "[]",
            "7",
            r#"{"epoch":41"#,
            r#"{"epoch":41,}"#,
            r#"{"epoch":41}}"#,
            r#"{"epoch":041}"#,
            r#"{"epoch":-1}"#,
            r#"{"epoch":1.5}"#,
            r#"{"epoch":1e3}"#,
            r#"{"epoch":18446744073709551615}"#,
            r#"{"epoch":18446744073709551616}"#,
            r#"{"epoch" 41}"#,
            r#"{"epoch":nil}"#,
            r#"{"worker":"A}"#,
            r#"{"worker":"\u0041"}"#,
            "{\"worker\":\"a\tb\"}",
            r#"{"worker":{"name":"A"}}"#,
        ] {
            assert_eq!(Fields::quick(text), None, "{text}");
        }
    }
}
