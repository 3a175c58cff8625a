//! A view of the start of a BSON document (bsonspec.org).
//!
//! The codec keeps only the start of a large message, which the `bson` crate rejects. That crate would also
//! add random numbers, dates and UUIDs to the engine's build. The fuzz target `bson` compares the two.

use bytes::Buf as _;

/// The elements of a document or array, up to the first that is incomplete or invalid.
#[derive(Clone, Copy, Default)]
pub(super) struct Document<'a>(&'a [u8]);

#[derive(Clone, Copy)]
pub(super) enum Value<'a> {
    Text(&'a str),
    Document(Document<'a>),
    Array(Document<'a>),
    /// A number or boolean, which MongoDB treats alike in flags and counts.
    Integer(i64),
    Other,
}

impl<'a> Document<'a> {
    /// Removes a document, or as much of it as there is.
    pub(super) fn take(bytes: &mut &'a [u8]) -> Option<Self> {
        take_sized(bytes).map(Self)
    }

    pub(super) fn bytes(self) -> &'a [u8] {
        self.0
    }

    pub(super) fn elements(self) -> impl Iterator<Item = (&'a str, Value<'a>)> {
        let mut rest = self.0;
        std::iter::from_fn(move || {
            let kind = rest.try_get_u8().ok()?;
            Some((take_name(&mut rest)?, take_value(kind, &mut rest)?))
        })
    }

    pub(super) fn get(self, name: &str) -> Option<Value<'a>> {
        Some(self.elements().find(|element| element.0 == name)?.1)
    }

    pub(super) fn text(self, name: &str) -> Option<&'a str> {
        if let Value::Text(text) = self.get(name)? { Some(text) } else { None }
    }

    pub(super) fn integer(self, name: &str) -> Option<i64> {
        if let Value::Integer(integer) = self.get(name)? { Some(integer) } else { None }
    }

    /// A nested document or array.
    pub(super) fn child(self, name: &str) -> Option<Self> {
        self.get(name)?.as_document()
    }
}

impl<'a> Value<'a> {
    pub(super) fn as_document(self) -> Option<Document<'a>> {
        if let Self::Document(inner) | Self::Array(inner) = self { Some(inner) } else { None }
    }
}

/// Removes a length that includes itself, and as much of its content as there is.
pub(super) fn take_sized<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = (bytes.try_get_u32_le().ok()? as usize).checked_sub(size_of::<u32>())?;
    bytes.split_off(..length.min(bytes.len()))
}

pub(super) fn take_name<'a>(bytes: &mut &'a [u8]) -> Option<&'a str> {
    let name = std::ffi::CStr::from_bytes_until_nul(bytes).ok()?.to_str().ok()?;
    bytes.advance(name.len() + 1);
    Some(name)
}

fn take_value<'a>(kind: u8, bytes: &mut &'a [u8]) -> Option<Value<'a>> {
    let mut take_counted = |extra_bytes: usize| {
        let length = bytes.try_get_u32_le().ok()? as usize;
        bytes.split_off(..length.checked_add(extra_bytes)?)
    };
    let other = |_| Value::Other;
    match kind {
        #[expect(clippy::cast_possible_truncation, reason = "flags and counts are whole numbers")]
        0x01 => Some(Value::Integer(bytes.try_get_f64_le().ok()? as i64)),
        0x02 => {
            Some(str::from_utf8(take_counted(0)?.split_last()?.1).map_or(Value::Other, Value::Text))
        }
        0x03 => Document::take(bytes).map(Value::Document),
        0x04 => Document::take(bytes).map(Value::Array),
        0x08 => Some(Value::Integer(bytes.try_get_u8().ok()?.into())),
        0x10 => Some(Value::Integer(bytes.try_get_i32_le().ok()?.into())),
        0x12 => Some(Value::Integer(bytes.try_get_i64_le().ok()?)),
        0x05 => take_counted(1).map(other),              // binary
        0x06 | 0x0a | 0x7f | 0xff => Some(Value::Other), // undefined, null, greatest key, least key
        0x07 => bytes.split_off(..12).map(other),        // object id
        0x09 | 0x11 => bytes.split_off(..8).map(other),  // date, timestamp
        0x0b => take_name(bytes).and(take_name(bytes)).map(|_| Value::Other), // regular expression
        0x0c => take_counted(12).map(other),             // pointer
        0x0d | 0x0e => take_counted(0).map(other),       // code, symbol
        0x0f => take_sized(bytes).map(other),            // code with scope
        0x13 => bytes.split_off(..16).map(other),        // decimal
        _ => None,
    }
}
