//! The values of the binary protocol.

use bytes::Buf as _;

use super::encoding::take_value;
use crate::cells::utf8;

#[derive(Clone, Copy)]
pub(super) struct ValueType {
    pub(super) code: u8,
    pub(super) is_unsigned: bool,
}

impl ValueType {
    /// Removes the type of a parameter.
    pub(super) fn take(rest: &mut &[u8]) -> Option<Self> {
        let [code, flags] = rest.try_get_u16().ok()?.to_be_bytes();
        Some(Self { code, is_unsigned: flags & 0x80 != 0 })
    }

    /// Removes a value, and returns its text. A malformed one takes all that is left.
    pub(super) fn take_text(self, rest: &mut &[u8]) -> Option<String> {
        let Some(mut bytes) = take_value(rest, self.code) else {
            *rest = &[];
            return None;
        };
        let length = bytes.len();
        match self.code {
            // The integers and YEAR
            1..=3 | 8 | 9 | 13 if self.is_unsigned => Some(bytes.get_uint_le(length).to_string()),
            1..=3 | 8 | 9 | 13 => Some(bytes.get_int_le(length).to_string()),
            4 => Some(bytes.get_f32_le().to_string()),
            5 => Some(bytes.get_f64_le().to_string()),
            // NULL, the times and BIT
            6 | 7 | 10..=12 | 16 => None,
            _ => utf8(bytes),
        }
    }
}
