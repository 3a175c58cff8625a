//! The identifiers in requests and responses, which show that two steps belong to one job.

use std::collections::BTreeSet;

/// Longer packets are bulk data, and have their identifiers near the start.
const SCANNED_BYTES_MAX: usize = 4096;

/// Shorter words, such as small numbers, occur everywhere.
const WORD_BYTES_MIN: usize = 5;

/// A binary protocol may put a printable byte next to an id, so its long parts count by themselves.
const PART_BYTES_MIN: usize = 8;

pub(crate) type Values = BTreeSet<Vec<u8>>;

/// The words of `data` that contain a digit, apart from dates.
pub(crate) fn of(data: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    let is_joiner = |byte: &u8| b"-_".contains(byte);
    let is_date = |word: &[u8]| matches!(word, [_, _, _, _, b'-', _, _, b'-', ..]);
    data[..data.len().min(SCANNED_BYTES_MAX)]
        .split(move |byte| !byte.is_ascii_alphanumeric() && !is_joiner(byte))
        .filter(move |word| word.len() >= WORD_BYTES_MIN && !is_date(word))
        .flat_map(move |word| {
            word.split(is_joiner).filter(|part| part.len() >= PART_BYTES_MIN).chain([word])
        })
        .filter(|word| word.iter().any(u8::is_ascii_digit))
        .map(<[u8]>::to_vec)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn share_one(one: &str, other: &str) -> bool {
        of(one.as_bytes()).any(|value| of(other.as_bytes()).any(|found| found == value))
    }

    #[test]
    fn ids_link_messages_but_names_dates_and_small_numbers_do_not() {
        assert!(share_one(r#"{"job":"job-7"}"#, "POST /done/job-7 HTTP/1.1"));
        let id = "0a1b2c3d-0000-4000-8000-9f8e7d6c5b4a";
        assert!(share_one(&format!("\0${id}C\0"), &format!("id={id}")));
        assert!(!share_one("orders 12 2027-06-01T10", "orders 12 2027-06-01T10"));
    }
}
