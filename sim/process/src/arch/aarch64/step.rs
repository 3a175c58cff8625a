//! Single steps, with which the supervisor examines a thread that makes no calls.
//!
//! Every stop cancels the reservation of an exclusive load, so a stepped exclusive store always fails,
//! and any atomic update would look like a spin. The supervisor therefore performs these stores itself.

use super::Registers;
use super::registers::NZCV;
use crate::arch::Destination;
use crate::tracee::{Memory, Resume, Stop, Tracee};

/// The steps after which an interruption has left no trace in a loop. It makes one exclusive store fail.
pub(crate) const SETTLING_STEPS: usize = 32;

/// The bytes of the floating-point register set that hold values, rather than status.
pub(crate) const FLOAT_VALUES: std::ops::Range<usize> = 0..512;

/// The processor ignores the highest byte of an address.
const UNTAGGED: u64 = u64::MAX >> 8;

/// The furthest that a signed offset of a store reaches back.
const BACKWARD_BYTES_MAX: u64 = 1024;

/// A class of instructions: the bits that identify it, and their values.
#[derive(Clone, Copy)]
struct Class(u32, u32);

/// `svc`, `brk` and the like.
const EXCEPTION: Class = Class(0xff00_0000, 0xd400_0000);
const ZERO_BLOCK: Class = Class(0xffff_ffe0, 0xd50b_7420);
const SVE_STORE: Class = Class(0xfe00_0000, 0xe400_0000);
const SME: Class = Class(0x9e00_0000, 0x8000_0000);
const LOAD_OR_STORE: Class = Class(0x0a00_0000, 0x0800_0000);
const COPY_OR_SET: Class = Class(0x3b20_0c00, 0x1900_0400);
const EXCLUSIVE: Class = Class(0x3fa0_0000, 0x0800_0000);
const EXCLUSIVE_PAIR: Class = Class(0xbfa0_0000, 0x8820_0000);
const UNSIGNED_OFFSET: Class = Class(0x3b00_0000, 0x3900_0000);
const REGISTER_OFFSET: Class = Class(0x3b20_0c00, 0x3820_0800);
/// Those of the last two classes that transfer 16 bytes.
const WHOLE_VECTOR: Class = Class(0x0480_0000, 0x0480_0000);

impl Class {
    fn has(self, instruction: u32) -> bool {
        instruction & self.0 == self.1
    }
}

/// The instruction pointer comes first. Saved plans depend on the order.
pub(crate) type State = [u64; 34];

/// Takes consecutive steps of one thread.
pub(crate) struct Stepper<'a> {
    pub(crate) tracee: &'a mut Tracee,
    /// The address of the latest exclusive load. No other thread has run since.
    reserved: Option<u64>,
}

impl<'a> Stepper<'a> {
    pub(crate) fn new(tracee: &'a mut Tracee) -> Self {
        Self { tracee, reserved: None }
    }

    /// A completed step ends with `SIGTRAP`.
    pub(crate) fn step(&mut self) -> nix::Result<Stop> {
        const IS_LOAD: u32 = 1 << 22;
        let (mut registers, memory) = (self.tracee.current_registers()?, self.tracee.memory());
        if let Some(instruction) = registers.next_instruction(memory)
            && (EXCLUSIVE.has(instruction) || EXCLUSIVE_PAIR.has(instruction))
        {
            let address = registers.base(instruction) & UNTAGGED;
            if instruction & IS_LOAD != 0 {
                self.reserved = Some(address);
            } else if self.reserved.take() == Some(address)
                && memory.write_array(address, &stored_bytes(&registers, instruction)).is_ok()
            {
                registers.complete(instruction >> 16, 0);
                self.tracee.set_registers(&registers)?;
                return Ok(Stop::Signal(libc::SIGTRAP));
            }
        }
        self.tracee.advance(Resume::OneInstruction)
    }
}

fn stored_bytes(registers: &Registers, store: u32) -> Vec<u8> {
    let sources = [store].into_iter().chain(EXCLUSIVE_PAIR.has(store).then_some(store >> 10));
    let bytes =
        |source| registers.operand(source).to_le_bytes().into_iter().take(1 << (store >> 30));
    sources.flat_map(bytes).collect()
}

/// Returns `None` if the thread is in or before a system call, or before a breakpoint.
pub(crate) fn state(registers: &Registers, memory: Memory) -> Option<State> {
    if registers.number() >= 0 || EXCEPTION.has(registers.next_instruction(memory)?) {
        return None;
    }
    let libc::user_regs_struct { regs, sp, pc, pstate } = &registers.general;
    [&[*pc, *sp, pstate & NZCV][..], regs].concat().try_into().ok()
}

/// Loads count too, which costs only a comparison.
pub(crate) fn destination(registers: &Registers, memory: Memory) -> Destination {
    let Some(instruction) = registers.next_instruction(memory) else { return Destination::Unknown };
    let is = |class: Class| class.has(instruction);
    let base = registers.base(instruction);
    let scale = if is(WHOLE_VECTOR) { 4 } else { instruction >> 30 };
    let start = if is(SVE_STORE) || is(SME) || is(COPY_OR_SET) {
        return Destination::Unknown;
    } else if is(ZERO_BLOCK) {
        // A block is aligned, and has at most 2 KiB.
        registers.operand(instruction) & !0x7ff
    } else if is(UNSIGNED_OFFSET) {
        base.wrapping_add(u64::from(instruction >> 10 & 0xfff) << scale)
    } else if is(REGISTER_OFFSET) {
        base.wrapping_add(index(registers, instruction) << (scale * (instruction >> 12 & 1)))
    } else if is(LOAD_OR_STORE) {
        base.wrapping_sub(BACKWARD_BYTES_MAX)
    } else {
        return Destination::Nothing;
    };
    Destination::From(start & UNTAGGED)
}

/// The extended index register of a load or store.
fn index(registers: &Registers, instruction: u32) -> u64 {
    const UXTW: u32 = 0b010;
    const SXTW: u32 = 0b110;
    let value = registers.operand(instruction >> 16);
    match instruction >> 13 & 7 {
        UXTW => u64::from(value as u32),
        SXTW => i64::from(value as i32) as u64,
        _ => value,
    }
}
