//! The words by which a message may name its work.

use holdover_standin::words;

use super::marks;
use crate::text::{Words, has_digit};

/// A shorter word occurs everywhere.
pub(crate) const ID_CHARS_MIN: usize = 3;

/// Longer messages are bulk data, and have their ids near the start.
const WORDS_MAX: usize = 1_000;

/// A word of this length with letters and digits is taken to be unique.
const UNIQUE_CHARS_MIN: usize = 8;

/// The words of a text. A small number counts only with the noun before it, so that `/orders/2`, `order_id=2` and
/// `order-2.txt` all have `order 2`.
pub(super) fn of(text: &str) -> Words {
    let mut ids = marks::of(text);
    let mut noun = None;
    for word in words::tokens(text).take(WORDS_MAX) {
        if word.len() >= ID_CHARS_MIN {
            ids.insert(word.into());
        } else if word.parse::<u8>().is_ok() {
            ids.extend(noun.map(|noun: &str| format!("{} {word}", noun.trim_end_matches('s'))));
        } else if has_digit(word) {
            ids.insert(word.into());
        }
        if word != "id" {
            noun = (!has_digit(word)).then_some(word);
        }
    }
    ids
}

pub(super) fn is_small_number(id: &str) -> bool {
    id.contains(' ')
}

pub(super) fn is_unique(id: &str) -> bool {
    id.len() >= UNIQUE_CHARS_MIN
        && has_digit(id)
        && id.contains(char::is_alphabetic)
        && !is_small_number(id)
}
