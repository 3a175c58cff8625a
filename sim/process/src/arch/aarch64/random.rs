//! Replaces a read of `RNDR` or `RNDRRS` by a `udf` with the same operands, and completes that.

use super::Registers;
use super::random_opcode::{OPERANDS, READ};
use super::registers::NZCV;
use crate::tracee::Memory;

const UDF: u32 = READ & 0xffff;

/// Does nothing if another opcode is at that address.
pub(crate) fn replace(memory: Memory, opcode: u64) -> nix::Result<()> {
    match memory.read::<u32>(opcode) {
        Ok(read) if read & !OPERANDS == READ => {
            memory.write_code(opcode, &(UDF | read & OPERANDS).to_le_bytes())
        }
        _ => Ok(()),
    }
}

/// The registers after the next instruction, if it is a replaced one.
pub(crate) fn complete(
    mut registers: Registers,
    memory: Memory,
    draw: impl FnOnce() -> u64,
) -> Option<Registers> {
    let instruction = registers.next_instruction(memory).filter(|next| next & !OPERANDS == UDF)?;
    registers.complete(instruction, draw());
    // Clear flags mean success.
    registers.general.pstate &= !NZCV;
    Some(registers)
}
