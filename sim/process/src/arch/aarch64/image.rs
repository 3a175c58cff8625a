//! A thread's state in a boot image, and the loop that runs a batch of calls.

use std::arch::global_asm;

use super::Registers;
use super::processor::THREAD_POINTER;
use crate::arch::BATCH_ENTRY_BYTES;
use crate::arch::register_set::RegisterSet;

/// The state beside the general registers. Programs are not told about SVE, whose state a call discards anyway.
pub(crate) const REGISTER_SETS: &[RegisterSet] = &[RegisterSet::FLOATS, THREAD_POINTER];

const LOOP_BYTES: usize = 64;

global_asm!(
    ".pushsection .rodata.holdover_batch, \"a\"",
    ".balign {size}; .globl holdover_batch_loop; holdover_batch_loop:",
    "2: ldp x8, x0, [x19]; ldp x1, x2, [x19, 16]; ldp x3, x4, [x19, 32]; ldr x5, [x19, 48]",
    "svc 0; str x0, [x19, 56]; add x19, x19, {entry}; b 2b",
    ".balign {size}",
    ".popsection",
    size = const LOOP_BYTES,
    entry = const BATCH_ENTRY_BYTES,
);

unsafe extern "C" {
    #[link_name = "holdover_batch_loop"]
    pub(crate) safe static BATCH_LOOP: [u8; LOOP_BYTES];
}

/// Enters a copy of [`BATCH_LOOP`] at `code`.
pub(crate) fn start_batch(mut registers: Registers, code: u64, entries: u64) -> Registers {
    (registers.general.pc, registers.general.regs[19]) = (code, entries);
    registers.outside_call()
}
