//! The kinds of value in an output, and the masks that stand for values which vary.

use std::collections::BTreeSet;
use std::fmt;

const UUID_BYTES: usize = 36;

const MONTHS_AND_DAYS: [&str; 19] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec", "Mon",
    "Tue", "Wed", "Thu", "Fri", "Sat", "Sun",
];

/// A longer list of alternatives is probably incomplete.
const ALTERNATIVES_MAX: usize = 2;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Kind {
    Time,
    Uuid,
    Number,
    /// An empty value, or a language's name for one.
    Absent,
    Text,
}

impl Kind {
    pub(super) fn of(value: &str) -> Self {
        let value = value.trim_matches('"');
        if matches!(value, "" | "null" | "NULL" | "None" | "nil" | "undefined") {
            Self::Absent
        } else if uuid_length(value) == Some(value.len()) {
            Self::Uuid
        } else if value.parse().is_ok_and(f64::is_finite) {
            Self::Number
        } else if time_length(value) == Some(value.len()) {
            Self::Time
        } else {
            Self::Text
        }
    }
}

/// Whether `text` starts like `pattern`, in which `0` is any digit and `x` any hexadecimal digit.
fn starts_like(text: &str, pattern: &str) -> bool {
    text.len() >= pattern.len()
        && text.bytes().zip(pattern.bytes()).all(|(byte, wanted)| match wanted {
            b'0' => byte.is_ascii_digit(),
            b'x' => byte.is_ascii_hexdigit(),
            _ => byte == wanted,
        })
}

pub(super) fn uuid_length(text: &str) -> Option<usize> {
    starts_like(text, "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx").then_some(UUID_BYTES)
}

/// The length of the date or time with which `text` starts, in the notations of RFC 3339, HTTP,
/// `ctime` and Go.
pub(super) fn time_length(text: &str) -> Option<usize> {
    let is_numeric = |word: &str| word.bytes().all(|byte| b"0123456789-+:./TZ".contains(&byte));
    let (mut length, mut offset, mut has_name, mut has_clock) = (None, 0, false, false);
    for piece in text.split_inclusive(' ').take(8) {
        let end = piece.find(|c: char| !c.is_ascii_alphanumeric() && !"-+:./".contains(c));
        let word = piece[..end.unwrap_or(piece.len())].trim_end_matches([':', '.']);
        let is_clock = starts_like(word, "00:00") || starts_like(word, "0:00:00");
        let is_date = starts_like(word, "0000-00-00") || starts_like(word, "0000/00/00");
        let is_digits = word.bytes().all(|byte| byte.is_ascii_digit());
        let is_zone = matches!(word, "UTC" | "GMT" | "AM" | "PM") || starts_like(word, "+0000");
        if is_numeric(word) && (is_date && offset == 0 || is_clock && !has_clock)
            || has_clock && (is_zone || has_name && is_digits && word.len() == 4)
        {
            has_clock |= is_clock || word.contains(':');
            length = Some(offset + word.len());
        } else if length.is_none() && MONTHS_AND_DAYS.contains(&word) {
            has_name = true;
        } else if !(length.is_none() && has_name && is_digits) {
            break;
        }
        let rest = &piece[word.len()..];
        if rest != " " && !(rest == ", " && length.is_none()) {
            break;
        }
        offset += piece.len();
    }
    length
}

/// The values that may take the place of one that varies between fault-free runs.
#[derive(Clone, Debug)]
pub(super) struct Mask {
    kinds: BTreeSet<Kind>,
    alternatives: BTreeSet<String>,
    /// Whether a different clock can explain the variation.
    pub(super) is_time_or_id: bool,
}

impl Mask {
    pub(super) fn of(values: &BTreeSet<&str>) -> Self {
        let mut kinds: BTreeSet<_> = values.iter().map(|value| Kind::of(value)).collect();
        let texts = values.iter().filter(|value| Kind::of(value) == Kind::Text);
        let mut alternatives: BTreeSet<_> = texts.map(ToString::to_string).collect();
        // Unix times have at least ten digits, and generated ids are no shorter.
        let is_long = |value: &str| value.split('.').next().is_some_and(|whole| whole.len() >= 10);
        let is_time_or_id = values.iter().all(|value| match Kind::of(value) {
            Kind::Time | Kind::Uuid => true,
            Kind::Number | Kind::Text => is_long(value) && value.contains(char::is_numeric),
            Kind::Absent => false,
        });
        if alternatives.len() > ALTERNATIVES_MAX || is_time_or_id {
            alternatives.clear();
        } else {
            kinds.remove(&Kind::Text);
        }
        Self { kinds, alternatives, is_time_or_id }
    }

    pub(super) fn covers(&self, value: &str) -> bool {
        let kind = Kind::of(value);
        // A generated id can consist of digits by chance.
        self.kinds.contains(&kind)
            || kind == Kind::Number && self.kinds.contains(&Kind::Text)
            || self.alternatives.contains(value)
    }
}

impl fmt::Display for Mask {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = self.kinds.iter().map(|kind| match kind {
            Kind::Time => "time",
            Kind::Uuid => "uuid",
            Kind::Number => "number",
            Kind::Absent => "nothing",
            Kind::Text => "text",
        });
        let all: Vec<_> = names.chain(self.alternatives.iter().map(String::as_str)).collect();
        write!(f, "<{}>", all.join(" or "))
    }
}
