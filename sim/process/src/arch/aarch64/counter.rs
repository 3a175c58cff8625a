//! The virtual counter, which `mrs` reads.

use std::hash::Hash;

use nix::errno::Errno;

use super::Registers;
use crate::arch::CounterRead;
use crate::tracee::{Memory, Tracee};

/// `mrs x0, NAME`.
const CNTFRQ_EL0: u32 = 0xd53b_e000;
const CNTVCT_EL0: u32 = 0xd53b_e040;
const CNTVCTSS_EL0: u32 = 0xd53b_e0c0;

const FREQUENCY_HZ: u64 = 1_000_000_000;

/// Makes reads raise `SIGSEGV` in the calling process and its descendants, up to their next `execve`.
pub(crate) fn trap() -> nix::Result<()> {
    // SAFETY: the call takes no pointer.
    if_supported(
        Errno::result(unsafe { libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV) }).err(),
    )
}

/// The same for a new program.
pub(super) fn trap_in(tracee: &mut Tracee, call_site: u64) -> nix::Result<()> {
    let arguments = [libc::PR_SET_TSC as u64, libc::PR_TSC_SIGSEGV as u64];
    if_supported(tracee.execute_at(call_site, libc::SYS_prctl, &arguments).err())
}

/// Before Linux 6.12 the counter stays real. Most programs read it only through the vDSO, which is replaced.
fn if_supported(error: Option<Errno>) -> nix::Result<()> {
    error.filter(|errno| *errno != Errno::EINVAL).map_or(Ok(()), Err)
}

/// Completes the next instruction if it reads the counter, which runs at 1 GHz.
pub(crate) fn complete(
    registers: &mut Registers,
    memory: Memory,
    now_ns: impl FnOnce() -> u64,
) -> Option<CounterRead> {
    let instruction = registers.next_instruction(memory)?;
    let (read, value) = match instruction & !0x1f {
        CNTFRQ_EL0 => (CounterRead::Frequency, FREQUENCY_HZ),
        CNTVCT_EL0 | CNTVCTSS_EL0 => (CounterRead::Value, now_ns()),
        _ => return None,
    };
    registers.complete(instruction, value);
    Some(read)
}

/// The general registers after a read, apart from the one that holds its value.
pub(crate) fn other_registers(registers: &Registers, memory: Memory) -> impl Hash {
    let mut others = *registers;
    if let Ok(read) = memory.read(registers.call_site()) {
        others.set_operand(read, 0);
    }
    (others.general.pc, others.general.sp, others.general.regs)
}
