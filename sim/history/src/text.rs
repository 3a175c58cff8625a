//! The words in messages, which is all that the rules know of their values.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use holdover_standin::words;
use memchr::memmem;

/// Random bytes often spell a shorter word.
const NAME_LETTERS_MIN: usize = 4;

/// The values that record a failure without being declared, in any case.
pub(crate) const ASSUMED_STATES: [&str; 3] = ["failed", "error", "dead"];

/// A set of runs of letters and digits.
pub(crate) type Words = BTreeSet<String>;

/// The words of a message's [text](text_of).
pub(crate) fn words_of(packets: &[Bytes]) -> Words {
    words::tokens(&text_of(packets)).map(Into::into).collect()
}

/// A message without HTTP's headers and the framing of Redis, whose numbers would pass for values.
pub(crate) fn text_of(packets: &[Bytes]) -> String {
    let data = packets.concat();
    let text = String::from_utf8_lossy(&data);
    match text.split_once("\r\n\r\n") {
        Some((head, body)) if head.starts_with("HTTP/1.") => body.to_owned(),
        Some((head, body)) if head.contains(" HTTP/1.") => {
            format!("{} {body}", head.split(" HTTP/1.").next().unwrap_or_default())
        }
        _ => text.split_inclusive('\n').filter(|line| !line.starts_with(['$', '*'])).collect(),
    }
}

/// The bytes after the head of an HTTP/1 message.
pub(crate) fn body_of(packets: &[Bytes]) -> Vec<u8> {
    let mut data = packets.concat();
    let start = memmem::find(&data, b"\r\n\r\n").map_or(data.len(), |end| end + 4);
    data.split_off(start)
}

/// The method and the path of an HTTP/1 request.
pub(crate) fn request_line(packets: &[Bytes]) -> Option<(&str, &str)> {
    let first = packets.first()?;
    let line = str::from_utf8(&first[..memmem::find(first, b" HTTP/1.")?]).ok()?;
    let (method, target) = line.split_once(' ')?;
    Some((method, target.split('?').next()?))
}

/// The final status of an HTTP/1 response, which follows any `100 Continue`.
pub(crate) fn response_status(packets: &[Bytes]) -> Option<u16> {
    let data = packets.concat();
    let text = String::from_utf8_lossy(&data);
    let heads = text.split("\r\n\r\n").take_while(|head| head.starts_with("HTTP/1."));
    heads.filter_map(|head| head.get(9..12)?.parse().ok()).find(|status| *status >= 200)
}

/// The words of the address to which an HTTP/1 response redirects.
pub(crate) fn location_words(packets: &[Bytes]) -> Words {
    let head = String::from_utf8_lossy(packets.first().map_or(&[][..], |packet| packet));
    let headers =
        head.lines().take_while(|line| !line.is_empty()).filter_map(|line| line.split_once(':'));
    let addresses = headers.filter(|(name, _)| name.eq_ignore_ascii_case("location"));
    addresses.flat_map(|(_, address)| words::tokens(address)).map(Into::into).collect()
}

pub(crate) fn has_digit(word: &str) -> bool {
    word.contains(char::is_numeric)
}

/// Whether a word looks written rather than generated, as `failed`, `Failed` and `FAILED` do.
pub(crate) fn is_name(word: &str) -> bool {
    let is_capitals = word.bytes().all(|byte| byte.is_ascii_uppercase());
    let is_plain = word.bytes().skip(1).all(|byte| byte.is_ascii_lowercase())
        && word.starts_with(|letter: char| letter.is_ascii_alphabetic());
    // A group of a UUID may have only letters.
    let is_hex = word.bytes().all(|byte| byte.is_ascii_hexdigit()) && word != "dead";
    word.len() >= NAME_LETTERS_MIN && (is_capitals || is_plain) && !is_hex
}

/// The words that every set has.
pub(crate) fn common(sets: impl IntoIterator<Item = Words>) -> Words {
    sets.into_iter().reduce(|one, other| &one & &other).unwrap_or_default()
}

/// Groups items by a key, and keeps their order.
pub(crate) fn group<K: Ord, T>(
    items: impl IntoIterator<Item = T>,
    key: impl Fn(&T) -> K,
) -> BTreeMap<K, Vec<T>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for item in items {
        groups.entry(key(&item)).or_default().push(item);
    }
    groups
}

/// The items that are left once each of the keys `others` has taken the first one that has it.
pub(crate) fn surplus<K: Ord, T>(
    items: impl IntoIterator<Item = T>,
    others: impl IntoIterator<Item = K>,
    key: impl Fn(&T) -> K,
) -> Vec<T> {
    let mut counts = BTreeMap::<_, usize>::new();
    for other in others {
        *counts.entry(other).or_default() += 1;
    }
    let is_surplus = |item: &T| match counts.get_mut(&key(item)) {
        Some(count) if *count > 0 => {
            *count -= 1;
            false
        }
        _ => true,
    };
    items.into_iter().filter(is_surplus).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &'static str) -> Vec<String> {
        words_of(&[text.into()]).into_iter().collect()
    }

    #[test]
    fn headers_and_framing_have_no_values() {
        assert_eq!(words("PUT /a HTTP/1.1\r\nTry: 2\r\n\r\nb=7"), ["7", "PUT", "a", "b"]);
        assert_eq!(words("HTTP/1.1 200 OK\r\nDate: Tue\r\n\r\ndone"), ["done"]);
        assert_eq!(words("*2\r\n$3\r\nDEL\r\n$2\r\nk1\r\n"), ["DEL", "k1"]);
    }

    #[test]
    fn generated_words_are_no_names() {
        assert!(["failed", "Failed", "FAILURE", "dead"].into_iter().all(is_name));
        assert!(!["xKqzP", "beef", "job7", "abc"].into_iter().any(is_name));
    }
}
