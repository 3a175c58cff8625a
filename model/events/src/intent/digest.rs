//! Distinct SHA-256 digest types, so that payload hashes and intent hashes cannot be confused.

/// Defines a digest type: `sha256:` and 64 lower-case digits as text, 32 bytes in binary.
///
/// Upper-case digits are rejected. Canonical JSON preserves a string's spelling, so a client that
/// hashed them would get a different intent hash.
macro_rules! digest_type {
    ($(#[$meta:meta])* $name:ident) => {
        $(#[$meta])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name([u8; 32]);

        impl $name {
            /// The placeholder for a hash that is missing from an event.
            #[doc(hidden)]
            pub const UNKNOWN: Self = Self::standing_for([0; 32]);

            /// Creates a placeholder that only needs to differ from other hashes.
            #[doc(hidden)]
            pub const fn standing_for(bytes: [u8; 32]) -> Self {
                Self(bytes)
            }

            /// Returns the 32 bytes of the digest.
            pub fn as_bytes(&self) -> &[u8; 32] {
                &self.0
            }

            /// Parses `sha256:` followed by 64 lower-case hexadecimal digits.
            pub fn from_text(text: &str) -> Option<Self> {
                $crate::intent::digest::from_text(text).map(Self)
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(&$crate::intent::digest::Text::of(&self.0))
            }
        }

        impl std::fmt::Debug for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                write!(f, "sha256:{}...", hex::encode(&self.0[..4]))
            }
        }

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                if serializer.is_human_readable() {
                    serializer.serialize_str(&$crate::intent::digest::Text::of(&self.0))
                } else {
                    self.0.serialize(serializer)
                }
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                if !deserializer.is_human_readable() {
                    return <[u8; 32]>::deserialize(deserializer).map(Self);
                }
                let text = String::deserialize(deserializer)?;
                // The input is not quoted, because it may be a payload.
                Self::from_text(&text).ok_or_else(|| {
                    serde::de::Error::custom(
                        "not a hash: expected \"sha256:\" and 64 lower-case hexadecimal digits",
                    )
                })
            }
        }
    };
}
pub(super) use digest_type;

/// A digest as text.
pub(super) struct Text([u8; 71]);

impl Text {
    pub(super) fn of(bytes: &[u8; 32]) -> Self {
        let mut text = [0; 71];
        let (name, digits) = text.split_at_mut(PREFIX.len());
        name.copy_from_slice(PREFIX.as_bytes());
        hex::encode_to_slice(bytes, digits).expect("the buffer fits 64 digits");
        Self(text)
    }
}

impl std::ops::Deref for Text {
    type Target = str;

    fn deref(&self) -> &str {
        std::str::from_utf8(&self.0).expect("the text is ASCII")
    }
}

const PREFIX: &str = "sha256:";

/// Parses a digest. The loops have no branches, so that they vectorize.
pub(super) fn from_text(text: &str) -> Option<[u8; 32]> {
    let digits: &[u8; 64] = text.strip_prefix(PREFIX)?.as_bytes().try_into().ok()?;
    let (mut values, mut is_invalid) = ([0; 64], false);
    for (value, digit) in values.iter_mut().zip(digits) {
        let (number, letter) = (digit.wrapping_sub(b'0'), digit.wrapping_sub(b'a'));
        *value = if letter < 6 { letter + 10 } else { number };
        is_invalid |= letter >= 6 && number >= 10;
    }
    let mut bytes = [0; 32];
    for (byte, [high, low]) in bytes.iter_mut().zip(values.as_chunks().0) {
        *byte = high << 4 | low;
    }
    (!is_invalid).then_some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lower_case_hex_digits_are_accepted() {
        for byte in 0..=0x7f {
            let digits = format!("{}{}", "0f".repeat(31), "a") + &char::from(byte).to_string();
            let expected = hex::decode(&digits).ok().filter(|_| !byte.is_ascii_uppercase());
            let read = from_text(&format!("sha256:{digits}"));
            assert_eq!(read.map(Vec::from), expected, "{digits}");
        }
        assert_eq!(from_text(&"0f".repeat(32)), None);
        assert_eq!(from_text(&format!("sha256:{}", "0f".repeat(33))), None);
    }
}
