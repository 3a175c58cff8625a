//! The variable-length fields of MySQL's packets.

use bytes::Buf as _;

pub(super) fn take_integer(bytes: &mut &[u8]) -> Option<u64> {
    match bytes.try_get_u8().ok()? {
        small @ ..=0xfa => Some(small.into()),
        0xfc => bytes.try_get_uint_le(2).ok(),
        0xfd => bytes.try_get_uint_le(3).ok(),
        0xfe => bytes.try_get_u64_le().ok(),
        _ => None,
    }
}

pub(super) fn take_string<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = take_integer(bytes)?.try_into().ok()?;
    bytes.split_off(..length)
}

/// Removes a value of the binary protocol.
pub(super) fn take_value<'a>(bytes: &mut &'a [u8], kind: u8) -> Option<&'a [u8]> {
    match kind {
        1 => bytes.split_off(..1),         // TINY
        2 | 13 => bytes.split_off(..2),    // SHORT, YEAR
        3 | 4 | 9 => bytes.split_off(..4), // LONG, FLOAT, INT24
        5 | 8 => bytes.split_off(..8),     // DOUBLE, LONGLONG
        _ => take_string(bytes),
    }
}

/// The text of a query that starts with attributes, as it does from MySQL 8.0.23 on.
pub(super) fn after_attributes(mut bytes: &[u8]) -> Option<&[u8]> {
    let count = usize::try_from(take_integer(&mut bytes)?).ok()?;
    let _set_count = take_integer(&mut bytes)?;
    if count == 0 {
        return Some(bytes);
    }
    let (_has_types, nulls) = bytes.split_off(..=count.div_ceil(8))?.split_last()?;
    let mut types = Vec::new();
    for index in 0..count {
        let (kind, _name) = (bytes.split_off(..2)?[0], take_string(&mut bytes)?);
        types.extend((nulls[index / 8] >> (index % 8) & 1 == 0).then_some(kind));
    }
    for kind in types {
        take_value(&mut bytes, kind)?;
    }
    Some(bytes)
}
