//! The text of parameters and results.

use bytes::Buf as _;

use crate::cells::utf8;
use crate::sql::literal;

const BOOL: u32 = 16;
const BOOL_ARRAY: u32 = 1000;
const UUID: u32 = 2950;
const UUID_ARRAY: u32 = 2951;
const JSONB: u32 = 3802;

/// `int8`, `int2` and `int4`.
const INTEGERS: [u32; 3] = [20, 21, 23];

/// `name`, `text`, `json`, `unknown`, `char` and `varchar`.
const TEXTS: [u32; 6] = [19, 25, 114, 705, 1042, 1043];

/// The arrays of the types above.
const ARRAYS: [u32; 11] =
    [199, BOOL_ARRAY, 1003, 1005, 1007, 1009, 1014, 1015, 1016, UUID_ARRAY, 3807];

/// A database's own types start here. Of those, enums and `citext` are sent as their text.
const FIRST_USER_TYPE: u32 = 16_384;

/// Removes `count` values, each after its length. A null is `None`.
pub(super) fn take_values<'a>(rest: &mut &'a [u8], count: usize) -> Option<Vec<Option<&'a [u8]>>> {
    let value = |_| match usize::try_from(rest.try_get_i32().ok()?) {
        Ok(length) => rest.split_off(..length).map(Some),
        Err(_) => Some(None),
    };
    (0..count).map(value).collect()
}

pub(super) fn text(bytes: &[u8], type_id: u32, is_binary: bool) -> Option<String> {
    match (is_binary, type_id) {
        (true, _) if ARRAYS.contains(&type_id) => binary_array(bytes),
        (true, _) => binary_scalar(bytes, type_id),
        (false, BOOL | BOOL_ARRAY) => literal::converted(&utf8(bytes)?, literal::boolean),
        (false, UUID | UUID_ARRAY) => literal::converted(&utf8(bytes)?, literal::uuid),
        (false, _) => utf8(bytes),
    }
}

fn binary_scalar(mut bytes: &[u8], type_id: u32) -> Option<String> {
    match type_id {
        BOOL => Some(if bytes == [0] { "f" } else { "t" }.into()),
        UUID => literal::uuid(&hex::encode(bytes)),
        JSONB => utf8(bytes.strip_prefix(&[1])?),
        FIRST_USER_TYPE.. if !bytes.iter().any(u8::is_ascii_control) => utf8(bytes),
        _ if TEXTS.contains(&type_id) => utf8(bytes),
        _ if INTEGERS.contains(&type_id) && [2, 4, 8].contains(&bytes.len()) => {
            Some(bytes.get_int(bytes.len()).to_string())
        }
        _ => None,
    }
}

fn binary_array(mut rest: &[u8]) -> Option<String> {
    let mut next = || rest.try_get_u32().ok();
    let [dimensions, _has_null, type_id] = [next()?, next()?, next()?];
    let [count, _first_index] = match dimensions {
        0 => [0, 0],
        1 => [next()?, next()?],
        _ => return None,
    };
    let elements = take_values(&mut rest, count as usize)?;
    Some(literal::array(elements.into_iter().map(|bytes| binary_scalar(bytes?, type_id))))
}
