//! The suspended coroutines of `CPython` 3.11 to 3.14, which are on no thread's stack.
//!
//! py-spy does not read them. They are found by searching the heap for pointers to their type.

use std::collections::{BTreeMap, BTreeSet};

use super::process::Process;
use crate::tracee::{Memory, pages_in_use};

/// A larger heap is not searched.
const HEAP_BYTES_MAX: u64 = 1 << 30;
const CHUNK_BYTES: u64 = 1 << 20;

/// The start of a frame's stack, in the versions that index it.
const FRAME_SLOTS: u64 = 72;

/// The offsets that all these versions share, from `CPython`'s headers.
const OBJECT_TYPE: u64 = 8;
const OBJECT_LENGTH: u64 = 16;
const BYTES_DATA: u64 = 32;
const STRING_STATE: u64 = 32;
const FRAME_INSTRUCTION: u64 = 56;
const FRAME_STACK_TOP: u64 = 64;
const CODE_FILE: u64 = 112;
const CODE_NAME: u64 = 128;
const CODE_LINES: u64 = 136;

/// The value of `cr_frame_state` at an `await`.
const AWAITING: u8 = 0xff;

/// The flags in the low bits of a pointer.
const TAG_BITS: u64 = 3;

/// The offsets that differ between versions.
struct Layout {
    state: u64,
    frame: u64,
    frame_code: u64,
    /// Whether the top of a frame's stack is an address, rather than an index.
    has_stack_pointer: bool,
    first_line: u64,
    instructions: u64,
    /// The data of an ASCII string, and of any other string.
    string_data: [u64; 2],
}

/// A file, a line and a function.
type Place = (String, i32, String);

impl Layout {
    fn of(version: (u64, u64)) -> Option<Self> {
        let recent = Self {
            state: 67,
            frame: 72,
            frame_code: 0,
            has_stack_pointer: false,
            first_line: 68,
            instructions: 192,
            string_data: [40, 56],
        };
        Some(match version {
            (3, 11) => Self {
                state: 75,
                frame: 80,
                frame_code: 32,
                first_line: 72,
                instructions: 184,
                string_data: [48, 72],
                ..recent
            },
            (3, 12) => recent,
            (3, 13) => Self { instructions: 200, ..recent },
            (3, 14) => Self { instructions: 208, has_stack_pointer: true, ..recent },
            _ => return None,
        })
    }

    /// The place of a coroutine and the object that it awaits. `None` for any other address.
    fn read(&self, memory: Memory, object: u64) -> Option<(Place, u64)> {
        let word = |base: u64, offset| memory.read::<u64>(base.checked_add(offset)?).ok();
        // A live object is linked into a list of the garbage collector. A freed one keeps its type.
        let links = object.checked_sub(16)?;
        let is_live = word(word(links, 0)? & !TAG_BITS, 8)? & !TAG_BITS == links;
        if !is_live || memory.read::<u8>(object + self.state).ok()? != AWAITING {
            return None;
        }
        let frame = object + self.frame;
        let top = word(frame, FRAME_STACK_TOP)?;
        let top = if self.has_stack_pointer {
            top
        } else {
            frame + FRAME_SLOTS + 8 * u64::from(top as u32)
        };
        let awaited = word(top.checked_sub(8)?, 0)? & !TAG_BITS;
        let code = word(frame, self.frame_code)? & !TAG_BITS;
        let table = word(code, CODE_LINES)?;
        let length = word(table, OBJECT_LENGTH).filter(|length| *length < CHUNK_BYTES)?;
        let line = line_at(
            &memory.read_array(table + BYTES_DATA, length as usize).ok()?,
            word(code, self.first_line)? as i32,
            word(frame, FRAME_INSTRUCTION)?.checked_sub(code + self.instructions)?,
        )?;
        let string = |offset| self.string(memory, word(code, offset)?);
        Some(((string(CODE_FILE)?, line, string(CODE_NAME)?), awaited))
    }

    fn string(&self, memory: Memory, object: u64) -> Option<String> {
        let length = memory.read::<u64>(object.checked_add(OBJECT_LENGTH)?).ok()? as usize;
        let state = memory.read::<u8>(object + STRING_STATE).ok()?;
        let (width, is_compact, is_ascii) = (state >> 2 & 7, state & 0x20 != 0, state & 0x40 != 0);
        if !is_compact || !matches!(width, 1 | 2 | 4) || length > libc::PATH_MAX as usize {
            return None;
        }
        let (data, width) = (object + self.string_data[usize::from(!is_ascii)], usize::from(width));
        let bytes: Vec<u8> = memory.read_array(data, length * width).ok()?;
        let value = |unit: &[u8]| unit.iter().rfold(0, |high, low| high << 8 | u32::from(*low));
        bytes.chunks(width).map(|unit| char::from_u32(value(unit))).collect()
    }
}

/// Each chain of coroutines that await one another, innermost first. `class` is their type's address.
pub(super) fn chains(
    process: &Process<'_>,
    version: (u64, u64),
    class: u64,
) -> Option<Vec<Vec<Place>>> {
    let layout = Layout::of(version)?;
    let objects = pointers_to(process, class)?.into_iter().map(|address| address - OBJECT_TYPE);
    let mut suspended: BTreeMap<_, _> =
        objects.filter_map(|object| Some((object, layout.read(process.memory, object)?))).collect();
    let inner: BTreeSet<_> = suspended.values().map(|(_, awaited)| *awaited).collect();
    let outermost: Vec<_> = suspended.keys().copied().filter(|it| !inner.contains(it)).collect();
    let chains = outermost.into_iter().map(|mut object| {
        let mut chain = Vec::new();
        while let Some((place, awaited)) = suspended.remove(&object) {
            chain.insert(0, place);
            object = awaited;
        }
        chain
    });
    Some(chains.collect())
}

/// The addresses in the heap that hold `target`.
fn pointers_to(process: &Process<'_>, target: u64) -> Option<Vec<u64>> {
    let heaps = process.mappings.iter().filter(|mapping| {
        mapping.protection & libc::PROT_WRITE != 0
            && (mapping.path.is_empty() || mapping.path.starts_with('['))
    });
    let mut extents = Vec::new();
    for heap in heaps {
        extents.extend(pages_in_use(process.id, &heap.addresses).ok()?);
    }
    if extents.iter().map(|extent| extent.end - extent.start).sum::<u64>() > HEAP_BYTES_MAX {
        return None;
    }
    let mut found = Vec::new();
    for extent in extents {
        for start in extent.clone().step_by(CHUNK_BYTES as usize) {
            let count = CHUNK_BYTES.min(extent.end - start) as usize / 8;
            let words: Vec<u64> = process.memory.read_array(start, count).ok()?;
            let matches = words.iter().enumerate().filter(|(_, word)| **word == target);
            found.extend(matches.map(|(index, _)| start + 8 * index as u64));
        }
    }
    Some(found)
}

/// The line of the instruction at `offset`. `InternalDocs/code_objects.md` in `CPython` has the format.
fn line_at(table: &[u8], mut line: i32, mut offset: u64) -> Option<i32> {
    // Only the first byte of an entry has its highest bit set.
    for entry in table.chunk_by(|_, next| next & 0x80 == 0) {
        let (kind, length) = (entry[0] >> 3 & 15, 2 * u64::from((entry[0] & 7) + 1));
        line = line.checked_add(match kind {
            10..=12 => i32::from(kind - 10),
            13 | 14 => {
                let digits = &entry[1..=1 + entry[1..].iter().position(|byte| byte & 0x40 == 0)?];
                let value = digits.iter().rfold(0, |high, low| high << 6 | u32::from(low & 0x3f));
                (value >> 1) as i32 * if value & 1 == 0 { 1 } else { -1 }
            }
            _ => 0,
        })?;
        match offset.checked_sub(length) {
            Some(rest) => offset = rest,
            None => return (kind != 15).then_some(line),
        }
    }
    None
}
