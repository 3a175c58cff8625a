//! The memory that a single-stepped thread may change, which is far less than all it can write.

use std::collections::BTreeMap;

use crate::arch::{Destination, PAGE_BYTES_MIN, Registers, step};
use crate::tracee::Memory;

/// Contents by the address of their page.
type Pages = BTreeMap<u64, Vec<u8>>;

pub(super) struct WrittenPages {
    memory: Memory,
    /// Each page before the first instruction that may write to it.
    originals: Pages,
    /// The pages of the latest instruction's destination, before it ran.
    operand: Pages,
}

impl WrittenPages {
    pub(super) fn new(memory: Memory) -> Self {
        Self { memory, originals: Pages::new(), operand: Pages::new() }
    }

    /// Saves what the next instruction may overwrite: its destination and the top of the stack.
    /// Returns `false` if its destination is unknown.
    pub(super) fn watch(&mut self, registers: &Registers) -> bool {
        let pages = match step::destination(registers, self.memory) {
            Destination::Unknown => return false,
            Destination::Nothing => None,
            Destination::From(start) => {
                Some([start, start.wrapping_add(PAGE_BYTES_MIN)].map(page_of))
            }
        };
        let stack = page_of(registers.stack_pointer().wrapping_sub(8));
        self.operand =
            pages.into_iter().flatten().map(|page| (page, read(self.memory, page))).collect();
        for page in self.operand.keys().copied().chain([stack]) {
            self.originals.entry(page).or_insert_with(|| read(self.memory, page));
        }
        true
    }

    pub(super) fn has_operand_changed(&self) -> bool {
        !self.still_holds(&self.operand)
    }

    pub(super) fn are_unchanged(&self) -> bool {
        self.still_holds(&self.originals)
    }

    fn still_holds(&self, pages: &Pages) -> bool {
        pages.iter().all(|(page, bytes)| read(self.memory, *page) == *bytes)
    }
}

fn page_of(address: u64) -> u64 {
    address - address % PAGE_BYTES_MIN
}

/// An unmapped page reads as zeros.
fn read(memory: Memory, page: u64) -> Vec<u8> {
    let mut bytes = vec![0; PAGE_BYTES_MIN as usize];
    let _ = memory.read_into(page, &mut bytes);
    bytes
}
