//! The time stamp counter, which `rdtsc` and `rdtscp` read.

use std::hash::Hash;

use nix::errno::Errno;

use super::Registers;
use crate::arch::CounterRead;
use crate::tracee::Memory;

/// Makes reads raise `SIGSEGV` in the calling process and its descendants.
pub(crate) fn trap() -> nix::Result<()> {
    // SAFETY: the call takes no pointer.
    Errno::result(unsafe { libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV) }).map(drop)
}

/// Completes the next instruction if it reads the counter, which runs at 1 GHz.
pub(crate) fn complete(
    Registers(all): &mut Registers,
    memory: Memory,
    now_ns: impl FnOnce() -> u64,
) -> Option<CounterRead> {
    match memory.read::<[u8; 3]>(all.rip) {
        Ok([0x0f, 0x31, _]) => all.rip += 2,
        Ok([0x0f, 0x01, 0xf9]) => (all.rip, all.rcx) = (all.rip + 3, 0),
        _ => return None,
    }
    let now_ns = now_ns();
    (all.rax, all.rdx) = (now_ns & u64::from(u32::MAX), now_ns >> 32);
    Some(CounterRead::Value)
}

/// The general registers after a read, apart from those that hold its value.
pub(crate) fn other_registers(registers: &Registers, _: Memory) -> impl Hash {
    #[rustfmt::skip]
    let libc::user_regs_struct {
        rip, rbx, rcx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15, ..
    } = registers.0;
    [rip, rbx, rcx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15]
}
