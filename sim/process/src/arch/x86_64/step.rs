//! Single steps, with which the supervisor examines a thread that makes no calls.

use iced_x86::{Decoder, DecoderOptions, Register};

use super::{Registers, calls};
use crate::arch::Destination;
use crate::tracee::{Memory, Resume, Stop, Tracee};

const INSTRUCTION_BYTES_MAX: usize = 15;

/// The steps after which an interruption has left no trace in a loop.
pub(crate) const SETTLING_STEPS: usize = 0;

/// The bytes of the floating-point register set that hold values, rather than status.
pub(crate) const FLOAT_VALUES: std::ops::Range<usize> = 32..416;

/// The instruction pointer comes first. Saved plans depend on the order.
pub(crate) type State = [u64; 18];

/// Takes consecutive steps of one thread.
pub(crate) struct Stepper<'a> {
    pub(crate) tracee: &'a mut Tracee,
}

impl<'a> Stepper<'a> {
    pub(crate) fn new(tracee: &'a mut Tracee) -> Self {
        Self { tracee }
    }

    /// A completed step ends with `SIGTRAP`.
    pub(crate) fn step(&mut self) -> nix::Result<Stop> {
        self.tracee.advance(Resume::OneInstruction)
    }
}

/// Returns `None` if the thread is in or before a system call, or before an instruction that would
/// reveal the stepping (`pushf`, `int3`).
pub(crate) fn state(registers: &Registers, memory: Memory) -> Option<State> {
    const ARITHMETIC_FLAGS: u64 = 0xcd5;
    #[rustfmt::skip]
    let libc::user_regs_struct {
        rip, rax, rbx, rcx, rdx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15, eflags, ..
    } = registers.0;
    if registers.number() >= 0
        || matches!(memory.read::<[u8; 2]>(rip).ok()?, calls::INSTRUCTION | [0x9c | 0xcc, _])
    {
        return None;
    }
    let flags = eflags & ARITHMETIC_FLAGS;
    Some([rip, rax, rbx, rcx, rdx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15, flags])
}

/// The first operand of the next instruction.
pub(crate) fn destination(registers: &Registers, memory: Memory) -> Destination {
    let mut code = [0; INSTRUCTION_BYTES_MAX];
    // The read is partial at the end of a mapping.
    let _ = memory.read_into(registers.0.rip, &mut code);
    let instruction = Decoder::with_ip(64, &code, registers.0.rip, DecoderOptions::NONE).decode();
    let address = instruction.virtual_address(0, 0, |name, _, _| value(*registers, name));
    match address.filter(|_| !instruction.is_invalid()) {
        None => Destination::Unknown,
        Some(0) => Destination::Nothing,
        Some(address) => Destination::From(address),
    }
}

/// A general register, or the base of a segment. The decoder truncates a 32-bit address itself.
fn value(mut registers: Registers, name: Register) -> Option<u64> {
    match name {
        Register::FS => Some(registers.0.fs_base),
        Register::GS => Some(registers.0.gs_base),
        Register::CS | Register::DS | Register::ES | Register::SS => Some(0),
        _ => [Register::RAX, Register::EAX].into_iter().find_map(|first| {
            registers.numbered((name as usize).checked_sub(first as usize)?).copied()
        }),
    }
}
