//! The records in a b-tree.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::pages::{Pages, u16_at, u32_at};
use crate::rows::table::Row;
use crate::stored_text;

const INDEX_INTERIOR: u8 = 2;
const TABLE_INTERIOR: u8 = 5;
const INDEX_LEAF: u8 = 10;
const TABLE_LEAF: u8 = 13;

/// The database's header precedes the b-tree's on the first page.
const FILE_HEADER_BYTES: usize = 100;

/// A row's number, unless its table is `WITHOUT ROWID`, and its stored values.
type Record = (Option<i64>, Row);

/// One version of a b-tree. It shares its unchanged pages with the previous version.
#[derive(Clone, Default)]
pub(super) struct Tree {
    /// The numbers of its pages, in the order of its records.
    order: Vec<u32>,
    nodes: BTreeMap<u32, Arc<Node>>,
}

#[derive(Clone)]
struct Node {
    /// The numbers and bytes of its page, and then of its records' overflow pages.
    sources: Vec<(u32, Box<[u8]>)>,
    children: Vec<u32>,
    cell_count: usize,
    /// `None` until they are needed.
    records: Option<Vec<Record>>,
}

impl Tree {
    /// The present version of the tree under a root page.
    pub(super) fn reread(&self, pages: &Pages<'_>, root: u32) -> Option<Self> {
        let is_current = |node: &&Arc<Node>| {
            node.sources.iter().all(|(number, bytes)| pages.get(*number) == Some(bytes))
        };
        let mut tree = Self::default();
        let mut waiting = vec![root];
        while let Some(number) = waiting.pop() {
            let node = if let Some(known) = self.nodes.get(&number).filter(is_current) {
                Arc::clone(known)
            } else {
                let page = pages.get(number)?;
                let (children, cells) = parse(page, number)?;
                let sources = vec![(number, page.into())];
                Arc::new(Node { sources, children, cell_count: cells.len(), records: None })
            };
            waiting.extend(&node.children);
            tree.order.push(number);
            if tree.nodes.insert(number, node).is_some() {
                return None;
            }
        }
        Some(tree)
    }

    pub(super) fn cell_count(&self) -> usize {
        self.nodes.values().map(|node| node.cell_count).sum()
    }

    /// Decodes the records that no earlier version has decoded.
    pub(super) fn decode(&mut self, pages: &Pages<'_>) -> Option<()> {
        for (number, node) in self.nodes.iter_mut().filter(|(_, node)| node.records.is_none()) {
            let node = Arc::make_mut(node);
            let mut records = Vec::new();
            for cell in parse(pages.get(*number)?, *number)?.1 {
                records.push((cell.row_id, cell.values(pages, &mut node.sources)?));
            }
            node.records = Some(records);
        }
        Some(())
    }

    pub(super) fn records(&self) -> impl Iterator<Item = &Record> {
        self.order.iter().flat_map(|number| self.nodes[number].records.iter().flatten())
    }

    /// The records of the pages that it does not share with another version.
    pub(super) fn records_apart_from<'a>(
        &'a self,
        other: &'a Self,
    ) -> impl Iterator<Item = &'a Record> {
        let is_own = |number: &&u32| {
            other.nodes.get(*number).is_none_or(|node| !Arc::ptr_eq(node, &self.nodes[*number]))
        };
        self.order
            .iter()
            .filter(is_own)
            .flat_map(|number| self.nodes[number].records.iter().flatten())
    }
}

/// A record that has not been decoded.
struct Cell<'a> {
    row_id: Option<i64>,
    payload_bytes: usize,
    /// The page from the start of the payload on.
    rest: &'a [u8],
}

/// The numbers of a page's children, and its records.
fn parse(page: &[u8], number: u32) -> Option<(Vec<u32>, Vec<Cell<'_>>)> {
    let (mut children, mut cells) = (Vec::new(), Vec::new());
    let header = page.get(if number == 1 { FILE_HEADER_BYTES } else { 0 }..)?;
    let kind = *header.first()?;
    let is_interior = match kind {
        INDEX_INTERIOR | TABLE_INTERIOR => true,
        INDEX_LEAF | TABLE_LEAF => false,
        _ => return None,
    };
    if is_interior {
        children.push(u32_at(header, 8)?);
    }
    let pointers = header.get(if is_interior { 12 } else { 8 }..)?;
    for index in 0..u16_at(header, 3)? {
        let mut rest = page.get(u16_at(pointers, 2 * index)?..)?;
        if is_interior {
            children.push(u32_at(rest, 0)?);
            rest = &rest[4..];
        }
        if kind != TABLE_INTERIOR {
            let payload_bytes = usize::try_from(varint(&mut rest)?).ok()?;
            let row_id = if kind == TABLE_LEAF { Some(varint(&mut rest)?) } else { None };
            cells.push(Cell { row_id, payload_bytes, rest });
        }
    }
    Some((children, cells))
}

impl Cell<'_> {
    /// Its values as text. A blob is hexadecimal. `sources` gets its overflow pages.
    fn values(&self, pages: &Pages<'_>, sources: &mut Vec<(u32, Box<[u8]>)>) -> Option<Row> {
        let payload = self.payload(pages, sources)?;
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
    fn payload(&self, pages: &Pages<'_>, sources: &mut Vec<(u32, Box<[u8]>)>) -> Option<Vec<u8>> {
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
            sources.push((next, page.into()));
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
