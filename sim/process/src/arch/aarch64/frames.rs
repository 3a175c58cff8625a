//! Registers as call frame information numbers them.

use addr2line::gimli::Vendor;

use super::Registers;

pub(crate) const VENDOR: Vendor = Vendor::AArch64;

pub(crate) const RETURN_ADDRESS: usize = 30;
pub(crate) const STACK_POINTER: usize = 31;
/// The last one.
pub(crate) const INSTRUCTION_POINTER: usize = 32;

/// The bits of a saved return address that are not a signature.
pub(crate) const ADDRESS_MASK: u64 = (1 << 48) - 1;

pub(crate) fn numbered(registers: &Registers) -> [u64; INSTRUCTION_POINTER + 1] {
    std::array::from_fn(|number| match number {
        STACK_POINTER => registers.general.sp,
        INSTRUCTION_POINTER => registers.general.pc,
        _ => registers.general.regs[number],
    })
}
