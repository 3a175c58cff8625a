//! Replacements for the functions of the vDSO, which read a host's clocks from memory.

use std::arch::global_asm;
use std::ffi::CStr;
use std::mem::offset_of;
use std::sync::LazyLock;

use libc::{Elf64_Ehdr, Elf64_Shdr};
use nix::errno::Errno;

use super::calls;
use crate::arch::{PAGE_BYTES_MIN, SERVED_CLOCKS, vdso_offset};
use crate::tracee::Memory;

/// The address of the clocks. Go's executables start at the lowest one. This lies between the JVM's heap
/// and Go's, and within the smallest address space.
pub(crate) const DATA: u64 = 0xf_0000_0000;

const STUB_BYTES: usize = 128;

/// The vDSO functions, in the order of their replacements below.
const REPLACED: [&CStr; 3] =
    [c"__kernel_clock_gettime", c"__kernel_gettimeofday", c"__kernel_getrandom"];

global_asm!(
    ".pushsection .rodata.holdover_clock, \"a\"",
    // Reads the clock whose id is in w13, as seconds in x11 and nanoseconds in x10.
    ".macro holdover_read_clock",
    "mov x9, {data}; ldp x10, x11, [x9]; subs x11, x11, 1; b.mi 9f",
    "ldr x12, [x9, 112]; add x10, x10, x12; stp x10, x11, [x9]",
    "add x9, x9, w13, uxtw 3; ldr x12, [x9, 16]; add x10, x10, x12",
    "mov x12, 1000000000 & 0xffff; movk x12, 1000000000 >> 16, lsl 16; udiv x11, x10, x12; msub x10, x11, x12, x10",
    ".endm",
    ".balign {stub}; .globl holdover_clock_stubs; holdover_clock_stubs:",
    "mov x8, {clock_gettime}; cmp w0, 11; b.hi 9f; mov w9, {served}; lsr w9, w9, w0; tbz w9, 0, 9f",
    "mov w13, w0; holdover_read_clock",
    "stp x11, x10, [x1]; mov x0, 0; ret",
    ".balign {stub}",
    "mov x8, {gettimeofday}; cbnz x1, 9f; cbz x0, 9f",
    "mov w13, {realtime}; holdover_read_clock",
    "mov x12, 1000; udiv x10, x10, x12; stp x11, x10, [x0]; mov x0, 0; ret",
    ".balign {stub}",
    // A state size of -1 asks whether the function is available.
    "mov x8, {getrandom}; cmn x4, 1; b.ne 9f; mov x0, -{enosys}; ret",
    "9: svc 0; ret",
    ".balign {stub}",
    ".purgem holdover_read_clock",
    ".popsection",
    stub = const STUB_BYTES,
    data = const DATA,
    served = const SERVED_CLOCKS,
    realtime = const libc::CLOCK_REALTIME,
    clock_gettime = const libc::SYS_clock_gettime,
    gettimeofday = const libc::SYS_gettimeofday,
    getrandom = const libc::SYS_getrandom,
    enosys = const libc::ENOSYS,
);

unsafe extern "C" {
    #[link_name = "holdover_clock_stubs"]
    pub(crate) safe static STUBS: [u8; STUB_BYTES * REPLACED.len()];
}

/// Points a vDSO to a copy of [`STUBS`]. Returns the address of a call instruction in the vDSO.
///
/// A function may be a single instruction, so it only branches to a far jump at the end of the vDSO.
pub(crate) fn redirect(memory: Memory, vdso: u64, stubs: u64) -> nix::Result<u64> {
    /// `ldr x16, .+8; br x16`, which the target follows.
    const FAR_JUMP: u64 = 0xd61f_0200_5800_0050;
    static OFFSETS: LazyLock<[Option<u64>; 3]> = LazyLock::new(|| REPLACED.map(vdso_offset));
    OFFSETS[0].ok_or(Errno::ENOSYS)?;
    let mut free_end = end(memory, vdso)?;
    let mut append = |code: &[u8]| {
        free_end -= code.len() as u64;
        memory.write_code(free_end, code).map(|()| free_end)
    };
    for (offset, stub) in OFFSETS.iter().zip((stubs..).step_by(STUB_BYTES)) {
        if let Some(offset) = offset {
            let jump = append([FAR_JUMP, stub].map(u64::to_le_bytes).as_flattened())?;
            branch_forward(memory, vdso + offset, jump)?;
        }
    }
    append(&calls::INSTRUCTION)
}

/// Before this address are padding and the section headers, which no loader reads.
fn end(memory: Memory, vdso: u64) -> nix::Result<u64> {
    let headers: u64 = memory.read(vdso + offset_of!(Elf64_Ehdr, e_shoff) as u64)?;
    let count: u16 = memory.read(vdso + offset_of!(Elf64_Ehdr, e_shnum) as u64)?;
    let file_bytes = headers + u64::from(count) * size_of::<Elf64_Shdr>() as u64;
    Ok(vdso + file_bytes.next_multiple_of(PAGE_BYTES_MIN))
}

fn branch_forward(memory: Memory, mut function: u64, target: u64) -> nix::Result<()> {
    const BRANCH: u32 = 0x1400_0000;
    /// The instructions on which an indirect call may land, if the kernel checks branch targets.
    const BTI_C: u32 = 0xd503_245f;
    const PACIASP: u32 = 0xd503_233f;
    if matches!(memory.read(function)?, BTI_C | PACIASP) {
        memory.write_code(function, &BTI_C.to_le_bytes())?;
        function += 4;
    }
    let instructions = target.checked_sub(function).ok_or(Errno::ENOEXEC)? / 4;
    memory.write_code(function, &(BRANCH | instructions as u32).to_le_bytes())
}
