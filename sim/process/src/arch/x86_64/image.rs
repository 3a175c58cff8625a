//! A thread's state in a boot image, and the loop that runs a batch of calls.

use std::arch::global_asm;

use super::Registers;
use crate::arch::BATCH_ENTRY_BYTES;
use crate::arch::register_set::RegisterSet;

/// The state beside the general registers: `NT_X86_XSTATE`.
pub(crate) const REGISTER_SETS: &[RegisterSet] = &[RegisterSet(0x202)];

const LOOP_BYTES: usize = 64;

global_asm!(
    ".pushsection .rodata.holdover_batch, \"a\"",
    ".balign {size}; .globl holdover_batch_loop; holdover_batch_loop:",
    "2: mov (%rbx), %rax; mov 8(%rbx), %rdi; mov 16(%rbx), %rsi; mov 24(%rbx), %rdx",
    "mov 32(%rbx), %r10; mov 40(%rbx), %r8; mov 48(%rbx), %r9",
    "syscall; mov %rax, 56(%rbx); add ${entry}, %rbx; jmp 2b",
    ".balign {size}",
    ".popsection",
    size = const LOOP_BYTES,
    entry = const BATCH_ENTRY_BYTES,
    options(att_syntax),
);

unsafe extern "C" {
    #[link_name = "holdover_batch_loop"]
    pub(crate) safe static BATCH_LOOP: [u8; LOOP_BYTES];
}

/// Enters a copy of [`BATCH_LOOP`] at `code`.
pub(crate) fn start_batch(mut registers: Registers, code: u64, entries: u64) -> Registers {
    (registers.0.rip, registers.0.rbx) = (code, entries);
    registers.outside_call()
}
