//! The body of a call over HTTP/2, and the fields of a gRPC message.
//!
//! Without its schema, a field has only a number. Headers are compressed with the state of their connection, and are
//! not read.

use std::collections::BTreeMap;

const DATA: u8 = 0;
const HEADERS: u8 = 1;

/// Deeper messages count as bytes.
const DEPTH_MAX: usize = 8;

struct Frame<'a> {
    kind: u8,
    stream: u32,
    content: &'a [u8],
}

fn frames(mut data: &[u8]) -> impl Iterator<Item = Frame<'_>> {
    std::iter::from_fn(move || {
        let (&[high, middle, low, kind, _flags, ref stream @ ..], rest) =
            data.split_first_chunk::<9>()?;
        let length = u32::from_be_bytes([0, high, middle, low]);
        let (content, rest) = rest.split_at_checked(length as usize)?;
        data = rest;
        Some(Frame { kind, stream: u32::from_be_bytes(*stream), content })
    })
}

/// The stream that a request opens, if it uses HTTP/2.
pub(super) fn stream(request: &[u8]) -> Option<u32> {
    let first = frames(request).next()?;
    (first.kind == HEADERS && first.stream % 2 == 1).then_some(first.stream)
}

pub(super) fn body(data: &[u8], stream: u32) -> Vec<u8> {
    let own = frames(data).filter(|frame| frame.kind == DATA && frame.stream == stream);
    own.flat_map(|frame| frame.content).copied().collect()
}

/// The first message of a gRPC body, unless it is compressed.
pub(super) fn message(body: &[u8]) -> Option<&[u8]> {
    let (length, rest) = body.strip_prefix(&[0])?.split_first_chunk()?;
    rest.get(..u32::from_be_bytes(*length) as usize)
}

/// The leaves of a Protocol Buffers message, by paths such as `2.1`.
pub(super) fn fields(message: &[u8]) -> Option<BTreeMap<String, String>> {
    let mut fields = BTreeMap::new();
    for (index, (path, value)) in leaves(message, 0)?.into_iter().enumerate() {
        let is_repeated = fields.contains_key(&path);
        fields.insert(if is_repeated { format!("{path}[{index}]") } else { path }, value);
    }
    Some(fields)
}

fn leaves(mut data: &[u8], depth: usize) -> Option<Vec<(String, String)>> {
    let mut found = Vec::new();
    while !data.is_empty() {
        let tag = varint(&mut data)?;
        let number = tag >> 3;
        let value = match tag & 7 {
            0 => varint(&mut data)?.to_string(),
            1 => hex::encode(data.split_off(..8)?),
            5 => hex::encode(data.split_off(..4)?),
            2 => {
                let length = usize::try_from(varint(&mut data)?).ok()?;
                let bytes = data.split_off(..length)?;
                if let Ok(text) = str::from_utf8(bytes)
                    && !text.contains(char::is_control)
                {
                    text.into()
                } else if depth < DEPTH_MAX
                    && let Some(inner) = leaves(bytes, depth + 1)
                {
                    found.extend(
                        inner.into_iter().map(|(path, value)| (format!("{number}.{path}"), value)),
                    );
                    continue;
                } else {
                    hex::encode(bytes)
                }
            }
            _ => return None,
        };
        found.push((number.to_string(), value));
    }
    Some(found)
}

fn varint(data: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let byte = *data.split_off_first()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}
