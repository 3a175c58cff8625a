//! The text by which stored bytes are compared and shown. Different bytes never get the same text.

use std::fmt::Write as _;

const HEX_MARK: &str = "\\x";

/// Binary data, as PostgreSQL prints it.
pub(crate) fn of_binary(bytes: &[u8]) -> String {
    bytes.iter().fold(String::from(HEX_MARK), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}

/// A value that may be text or binary data. Text that would pass for binary data is encoded too.
pub fn of_value(bytes: &[u8]) -> String {
    match str::from_utf8(bytes) {
        Ok(text) if !text.starts_with(HEX_MARK) => text.into(),
        _ => of_binary(bytes),
    }
}

/// A key or a path. Its readable parts stay so, because they name its collection.
pub fn of_name(bytes: &[u8]) -> String {
    let is_separator = |byte: &u8| b":/".contains(byte);
    // A binary id may have separators of its own, and the rest of the name with it is one value.
    let mut readable = 0;
    for part in bytes.split_inclusive(is_separator) {
        if str::from_utf8(part).is_err() || part.starts_with(HEX_MARK.as_bytes()) {
            let (start, rest) = bytes.split_at(readable);
            return of_value(start) + &of_binary(rest);
        }
        readable += part.len();
    }
    of_value(bytes)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn text_stays_and_binary_data_is_hexadecimal() {
        assert_eq!(of_value("mug ☕".as_bytes()), "mug ☕");
        assert_eq!(of_value(b"a\xff"), "\\x61ff");
        assert_eq!(of_name(b"user:7:cart"), "user:7:cart");
        assert_eq!(of_name(b"user:a\xff:"), "user:\\x61ff3a");
    }

    #[test]
    fn no_two_short_strings_of_awkward_bytes_get_the_same_text() {
        let mut all = vec![Vec::new()];
        for length in 0..5 {
            let longer = all.iter().filter(|bytes| bytes.len() == length).flat_map(|bytes| {
                b"\\xf:\xff\xfe\xc3\xa9".map(|byte| [&bytes[..], &[byte]].concat())
            });
            all.extend(longer.collect::<Vec<_>>());
        }
        for text in [of_value, of_name] {
            assert_eq!(
                all.iter().map(|bytes| text(bytes)).collect::<BTreeSet<_>>().len(),
                all.len()
            );
        }
    }
}
