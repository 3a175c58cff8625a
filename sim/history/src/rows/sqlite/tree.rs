//! The records in a b-tree.

use std::collections::BTreeSet;

use super::pages::{Pages, u16_at, u32_at};
use crate::rows::table::Row;
use crate::stored_text;

const INDEX_INTERIOR: u8 = 2;
const TABLE_INTERIOR: u8 = 5;
const INDEX_LEAF: u8 = 10;
const TABLE_LEAF: u8 = 13;

/// The database's header precedes the b-tree's on the first page.
const FILE_HEADER_BYTES: usize = 100;

/// A record that has not been decoded.
pub(super) struct Cell<'a> {
    /// `None` in a table `WITHOUT ROWID`.
    pub(super) row_id: Option<i64>,
    payload_bytes: usize,
    /// The page from the start of the payload on.
    rest: &'a [u8],
}

/// The records under a root page, in any order.
pub(super) fn cells<'a>(pages: &Pages<'a>, root: u32) -> Option<Vec<Cell<'a>>> {
    let mut cells = Vec::new();
    let mut visited = BTreeSet::new();
    let mut waiting = vec![root];
    while let Some(number) = waiting.pop() {
        let page = pages.get(number).filter(|_| visited.insert(number))?;
        let header = page.get(if number == 1 { FILE_HEADER_BYTES } else { 0 }..)?;
        let kind = *header.first()?;
        let is_interior = match kind {
            INDEX_INTERIOR | TABLE_INTERIOR => true,
            INDEX_LEAF | TABLE_LEAF => false,
            _ => return None,
        };
        if is_interior {
            waiting.push(u32_at(header, 8)?);
        }
        let pointers = header.get(if is_interior { 12 } else { 8 }..)?;
        for index in 0..u16_at(header, 3)? {
            let mut rest = page.get(u16_at(pointers, 2 * index)?..)?;
            if is_interior {
                waiting.push(u32_at(rest, 0)?);
                rest = &rest[4..];
            }
            if kind != TABLE_INTERIOR {
                let payload_bytes = usize::try_from(varint(&mut rest)?).ok()?;
                let row_id = if kind == TABLE_LEAF { Some(varint(&mut rest)?) } else { None };
                cells.push(Cell { row_id, payload_bytes, rest });
            }
        }
    }
    Some(cells)
}

impl Cell<'_> {
    /// Its values as text. A blob is hexadecimal.
    pub(super) fn values(&self, pages: &Pages<'_>) -> Option<Row> {
        let payload = self.payload(pages)?;
        let mut header = &payload[..];
        let header_bytes = usize::try_from(varint(&mut header)?).ok()?;
        let mut body = payload.get(header_bytes..)?;
        let mut values = Vec::new();
        while header.len() > payload.len() - header_bytes {
            values.push(value(usize::try_from(varint(&mut header)?).ok()?, &mut body)?.0);
        }
        Some(values)
    }

    /// Joins the part on its own page with those on overflow pages.
    fn payload(&self, pages: &Pages<'_>) -> Option<Vec<u8>> {
        let total = Some(self.payload_bytes).filter(|total| *total <= pages.total_bytes())?;
        let usable = pages.usable_bytes;
        let most = if self.row_id.is_some() { usable - 35 } else { (usable - 12) * 64 / 255 - 23 };
        if total <= most {
            return Some(self.rest.get(..total)?.into());
        }
        let least = (usable - 12) * 32 / 255 - 23;
        let fitting = least + (total - least) % (usable - 4);
        let local = if fitting <= most { fitting } else { least };
        let mut payload = self.rest.get(..local)?.to_vec();
        let mut next = u32_at(self.rest, local)?;
        while payload.len() < total {
            let page = pages.get(next)?;
            next = u32_at(page, 0)?;
            payload.extend(page[4..].iter().take(total - payload.len()));
        }
        Some(payload)
    }
}

/// A value, which may be `NULL`.
struct Value(Option<String>);

/// Takes a value of a serial type from the start of `body`.
fn value(serial_type: usize, body: &mut &[u8]) -> Option<Value> {
    let size = match serial_type {
        0..=4 => serial_type,
        5 => 6,
        6 | 7 => 8,
        8 | 9 => 0,
        _ => serial_type.checked_sub(12)? / 2,
    };
    let bytes = body.split_off(..size)?;
    let text = match serial_type {
        0 => return Some(Value(None)),
        1..=6 => {
            let sign = i64::from(bytes[0].cast_signed());
            bytes[1..].iter().fold(sign, |high, byte| high << 8 | i64::from(*byte)).to_string()
        }
        7 => f64::from_be_bytes(bytes.try_into().ok()?).to_string(),
        8 | 9 => (serial_type - 8).to_string(),
        _ if serial_type % 2 == 1 => stored_text::of_value(bytes),
        _ => stored_text::of_binary(bytes),
    };
    Some(Value(Some(text)))
}

fn varint(bytes: &mut &[u8]) -> Option<i64> {
    let mut number = 0_i64;
    for _ in 0..8 {
        let byte = *bytes.split_off_first()?;
        number = number << 7 | i64::from(byte & 0x7f);
        if byte < 0x80 {
            return Some(number);
        }
    }
    Some(number << 8 | i64::from(*bytes.split_off_first()?))
}
