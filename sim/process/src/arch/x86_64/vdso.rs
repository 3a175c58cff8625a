//! Replacements for the functions of the vDSO, which read a host's clocks from memory.

use std::arch::global_asm;
use std::ffi::CStr;
use std::sync::LazyLock;

use nix::errno::Errno;

use crate::arch::{SERVED_CLOCKS, vdso_offset};
use crate::tracee::Memory;

/// The address of the clocks: the lowest that Linux distributions allow.
pub(crate) const DATA: u64 = 0x1_0000;

const STUB_BYTES: usize = 128;

/// The vDSO functions, in the order of their replacements below.
const REPLACED: [&CStr; 4] =
    [c"__vdso_clock_gettime", c"__vdso_gettimeofday", c"__vdso_time", c"__vdso_getrandom"];

global_asm!(
    ".pushsection .rodata.holdover_clock, \"a\"",
    ".balign {stub}; .globl holdover_clock_stubs; holdover_clock_stubs:",
    "mov ${clock_gettime}, %eax; mov %edi, %edi; cmp $11, %edi; ja 9f; mov ${served}, %ecx; bt %edi, %ecx; jnc 9f",
    "decq {data}+8; js 9f; mov {data}+112, %rax; add %rax, {data}; mov {data}, %rax; add {data}+16(,%rdi,8), %rax",
    "xor %edx, %edx; mov $1000000000, %ecx; div %rcx; mov %rax, (%rsi); mov %rdx, 8(%rsi); xor %eax, %eax; ret",
    ".balign {stub}",
    "mov ${gettimeofday}, %eax; test %rsi, %rsi; jnz 9f; test %rdi, %rdi; jz 9f",
    "decq {data}+8; js 9f; mov {data}+112, %rax; add %rax, {data}; mov {data}, %rax; add {data}+16, %rax",
    "xor %edx, %edx; mov $1000, %ecx; div %rcx; xor %edx, %edx; mov $1000000, %ecx; div %rcx",
    "mov %rax, (%rdi); mov %rdx, 8(%rdi); xor %eax, %eax; ret",
    ".balign {stub}",
    "mov ${time}, %eax; jmp 9f",
    ".balign {stub}",
    // A state size of -1 asks whether the function is available.
    "mov ${getrandom}, %eax; cmp $-1, %r8; jne 9f; mov $-{enosys}, %rax; ret",
    "9: syscall; ret",
    ".balign {stub}",
    ".popsection",
    stub = const STUB_BYTES,
    data = const DATA,
    served = const SERVED_CLOCKS,
    clock_gettime = const libc::SYS_clock_gettime,
    gettimeofday = const libc::SYS_gettimeofday,
    time = const libc::SYS_time,
    getrandom = const libc::SYS_getrandom,
    enosys = const libc::ENOSYS,
    options(att_syntax),
);

unsafe extern "C" {
    #[link_name = "holdover_clock_stubs"]
    pub(crate) safe static STUBS: [u8; STUB_BYTES * REPLACED.len()];
}

/// Points a vDSO to a copy of [`STUBS`]. Returns the address of a call instruction in the vDSO.
pub(crate) fn redirect(memory: Memory, vdso: u64, stubs: u64) -> nix::Result<u64> {
    /// `mov $0, %eax; jmp *%rax` and `mov $0, %eax; syscall; ret`, with the operand in bytes 1 to 4.
    const JUMP: u64 = 0x90e0_ff00_0000_00b8;
    const SYSCALL: u64 = 0xc305_0f00_0000_00b8;
    static OFFSETS: LazyLock<([Option<u64>; 4], Option<u64>)> =
        LazyLock::new(|| (REPLACED.map(vdso_offset), vdso_offset(c"__vdso_getcpu")));
    let overwrite = |address: u64, code: u64, operand: u64| {
        memory.write_code(address, &(code | operand << 8).to_ne_bytes())
    };
    for (offset, stub) in OFFSETS.0.iter().zip((stubs..).step_by(STUB_BYTES)) {
        offset.map(|offset| overwrite(vdso + offset, JUMP, stub)).transpose()?;
    }
    let getcpu = vdso + OFFSETS.1.ok_or(Errno::ENOSYS)?;
    overwrite(getcpu, SYSCALL, libc::SYS_getcpu as u64)?;
    Ok(getcpu + 5)
}
