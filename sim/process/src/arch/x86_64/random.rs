//! Replaces `rdrand` and `rdseed` by a `ud1` with the same operand, and completes that.

use std::ops::Range;

use super::Registers;
use crate::tracee::Memory;

/// The second byte of the opcode, before and after the replacement.
const RDRAND: u8 = 0xc7;
const UD1: u8 = 0xb9;

/// The least operand byte of both instructions. Compilers emit no `ud1` with such an operand.
const OPERAND_MIN: u8 = 0xf0;

/// Does nothing if another opcode is at that address.
pub(crate) fn replace(memory: Memory, opcode: u64) -> nix::Result<()> {
    match memory.read::<[u8; 3]>(opcode) {
        Ok([0x0f, RDRAND, OPERAND_MIN..=0xff]) => memory.write_code(opcode + 1, &[UD1]),
        _ => Ok(()),
    }
}

/// The registers after the next instruction, if it is a replaced one.
pub(crate) fn complete(
    mut registers: Registers,
    memory: Memory,
    draw: impl FnOnce() -> u64,
) -> Option<Registers> {
    const ARITHMETIC_FLAGS: u64 = 0x8d5;
    const CARRY: u64 = 1;
    let mut take_prefix = |prefixes: Range<u8>| {
        let byte = memory.read(registers.0.rip).ok().filter(|byte| prefixes.contains(byte));
        registers.0.rip += u64::from(byte.is_some());
        byte
    };
    let (is_short, rex) = (take_prefix(0x66..0x67).is_some(), take_prefix(0x40..0x50).unwrap_or(0));
    let Ok([0x0f, UD1, operand @ OPERAND_MIN..=0xff]) = memory.read::<[u8; 3]>(registers.0.rip)
    else {
        return None;
    };
    let target = registers.numbered(usize::from((rex & 1) << 3 | operand & 7))?;
    *target = match (rex & 8 != 0, is_short) {
        (true, _) => draw(),
        (false, false) => draw() & 0xffff_ffff,
        (false, true) => *target & !0xffff | draw() & 0xffff,
    };
    registers.0.rip += 3;
    registers.0.eflags = registers.0.eflags & !ARITHMETIC_FLAGS | CARRY;
    Some(registers)
}
