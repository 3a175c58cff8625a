//! The memory that a single-stepped thread may change, which is far less than all it can write.

use std::collections::BTreeMap;

use iced_x86::{Decoder, DecoderOptions, Register};
use libc::user_regs_struct;

use crate::machine::clock::PAGE_BYTES;
use crate::tracee::Memory;

const INSTRUCTION_BYTES_MAX: usize = 15;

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

    /// Saves what the next instruction may overwrite: its first operand and the top of the stack.
    /// Returns `false` if its destination is unknown.
    pub(super) fn watch(&mut self, registers: &user_regs_struct) -> bool {
        let mut code = [0; INSTRUCTION_BYTES_MAX];
        // The read is partial at the end of a mapping.
        let _ = self.memory.read_into(registers.rip, &mut code);
        let instruction = Decoder::with_ip(64, &code, registers.rip, DecoderOptions::NONE).decode();
        let destination = instruction.virtual_address(0, 0, |name, _, _| value(registers, name));
        let Some(address) = destination.filter(|_| !instruction.is_invalid()) else { return false };
        // An operand outside memory has the address 0. Any other may reach into the next page.
        let pages =
            (address != 0).then(|| [address, address.wrapping_add(PAGE_BYTES)].map(page_of));
        self.operand =
            pages.into_iter().flatten().map(|page| (page, read(self.memory, page))).collect();
        for page in self.operand.keys().copied().chain([page_of(registers.rsp.wrapping_sub(8))]) {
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
    address - address % PAGE_BYTES
}

/// An unmapped page reads as zeros.
fn read(memory: Memory, page: u64) -> Vec<u8> {
    let mut bytes = vec![0; PAGE_BYTES as usize];
    let _ = memory.read_into(page, &mut bytes);
    bytes
}

/// A general register, or the base of a segment. The decoder truncates a 32-bit address itself.
fn value(registers: &user_regs_struct, name: Register) -> Option<u64> {
    #[rustfmt::skip]
    let user_regs_struct {
        rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15, ..
    } = *registers;
    let general = [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15];
    match name {
        Register::FS => Some(registers.fs_base),
        Register::GS => Some(registers.gs_base),
        Register::CS | Register::DS | Register::ES | Register::SS => Some(0),
        _ => [Register::RAX, Register::EAX]
            .into_iter()
            .find_map(|first| general.get((name as usize).checked_sub(first as usize)?).copied()),
    }
}
