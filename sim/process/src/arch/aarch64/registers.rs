//! A thread's general registers, and its current system call.

use libc::user_regs_struct;
use nix::sys::ptrace;
use nix::unistd::Pid;

use super::calls;
use crate::arch::register_set::RegisterSet;
use crate::tracee::Memory;

/// `NT_ARM_SYSTEM_CALL`. The kernel reads x8 only on entry.
const CALL_NUMBER: RegisterSet = RegisterSet(0x404);

const INSTRUCTION_BYTES: u64 = 4;

/// The condition flags in `pstate`.
pub(super) const NZCV: u64 = 0xf000_0000;

#[derive(Clone, Copy)]
pub(crate) struct Registers {
    pub(super) general: user_regs_struct,
    number: i32,
}

impl Registers {
    pub(crate) fn zeroed() -> Self {
        Self { general: user_regs_struct { regs: [0; 31], sp: 0, pc: 0, pstate: 0 }, number: 0 }
    }

    pub(crate) fn read(thread: Pid) -> nix::Result<Self> {
        let mut number = [0; 4];
        CALL_NUMBER.read_into(thread, &mut number)?;
        Ok(Self { general: ptrace::getregs(thread)?, number: i32::from_ne_bytes(number) })
    }

    pub(crate) fn write(&self, thread: Pid) -> nix::Result<()> {
        CALL_NUMBER.write(thread, &self.number.to_ne_bytes())?;
        ptrace::setregs(thread, self.general)
    }

    /// Fills in x7, which the kernel neither shows nor lets a tracer change at the boundary of a call.
    pub(crate) fn with_hidden_from(mut self, earlier: &Self) -> Self {
        self.general.regs[7] = earlier.general.regs[7];
        self
    }

    pub(crate) fn instruction_pointer(&self) -> u64 {
        self.general.pc
    }

    pub(crate) fn stack_pointer(&self) -> u64 {
        self.general.sp
    }

    /// The address of the instruction that has made the current call.
    pub(crate) fn call_site(&self) -> u64 {
        self.general.pc.wrapping_sub(INSTRUCTION_BYTES)
    }

    /// Negative outside a call.
    pub(crate) fn number(&self) -> i64 {
        self.number.into()
    }

    /// The result overwrites the first one.
    pub(crate) fn arguments(&self) -> [u64; 6] {
        std::array::from_fn(|index| self.general.regs[index])
    }

    pub(crate) fn result(&self) -> u64 {
        self.general.regs[0]
    }

    /// Replaces the call and its leading arguments.
    pub(crate) fn with_call(mut self, number: i64, arguments: &[u64]) -> Self {
        self.general.regs[..arguments.len()].copy_from_slice(arguments);
        (self.general.regs[8], self.number) = (number as u64, number as i32);
        self
    }

    pub(crate) fn with_result(mut self, result: u64) -> Self {
        self.general.regs[0] = result;
        self
    }

    /// Keeps the kernel from running or restarting the call.
    pub(crate) fn outside_call(self) -> Self {
        Self { number: -1, ..self }
    }

    /// Makes the call from user mode, with the instruction at `site`.
    pub(crate) fn before_call(mut self, site: u64) -> Self {
        self.general.pc = site;
        self.outside_call()
    }

    /// The registers of the `open` whose wait a pause has ended, if it has. The kernel has then already
    /// prepared the restart.
    pub(crate) fn interrupted_open(mut self, memory: Memory) -> Option<Self> {
        let is_before_call = memory.read(self.general.pc) == Ok(calls::INSTRUCTION);
        self.number = self.general.regs[8] as i32;
        self.general.pc += INSTRUCTION_BYTES;
        (is_before_call && self.number() == libc::SYS_openat).then_some(self)
    }

    pub(super) fn next_instruction(&self, memory: Memory) -> Option<u32> {
        memory.read(self.general.pc).ok()
    }

    /// The register that the low five bits of `field` name, where 31 reads as zero.
    pub(super) fn operand(&self, field: u32) -> u64 {
        self.general.regs.get(field as usize % 32).copied().unwrap_or(0)
    }

    /// The base register of a load or store, where 31 is the stack pointer.
    pub(super) fn base(&self, instruction: u32) -> u64 {
        self.general.regs.get((instruction >> 5) as usize % 32).copied().unwrap_or(self.general.sp)
    }

    pub(super) fn set_operand(&mut self, field: u32, value: u64) {
        if let Some(register) = self.general.regs.get_mut(field as usize % 32) {
            *register = value;
        }
    }

    /// Skips the next instruction, as if it had written `value` to the register that `field` names.
    pub(super) fn complete(&mut self, field: u32, value: u64) {
        self.set_operand(field, value);
        self.general.pc += INSTRUCTION_BYTES;
    }
}
