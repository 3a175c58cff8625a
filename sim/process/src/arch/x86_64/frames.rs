//! Registers as call frame information numbers them.

use addr2line::gimli::Vendor;
use libc::user_regs_struct;

use super::Registers;

pub(crate) const VENDOR: Vendor = Vendor::Default;

pub(crate) const STACK_POINTER: usize = 7;
pub(crate) const RETURN_ADDRESS: usize = 16;
/// The last one.
pub(crate) const INSTRUCTION_POINTER: usize = RETURN_ADDRESS;

/// The bits of a saved return address that are not a signature.
pub(crate) const ADDRESS_MASK: u64 = u64::MAX;

pub(crate) fn numbered(Registers(all): &Registers) -> [u64; INSTRUCTION_POINTER + 1] {
    let user_regs_struct { rax, rdx, rcx, rbx, rsi, rdi, rbp, rsp, rip, .. } = *all;
    let user_regs_struct { r8, r9, r10, r11, r12, r13, r14, r15, .. } = *all;
    [rax, rdx, rcx, rbx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15, rip]
}
