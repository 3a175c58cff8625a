//! Takes `rdrand` and `rdseed` from the seed.
//!
//! Only a hypervisor can trap these instructions, and many processors cannot hide them from `cpuid`. So
//! each one becomes a `ud1` with the same operand when its file is mapped, and the supervisor answers
//! the resulting `SIGILL`. This works on every processor, and needs no state that a fork or an image could lose.

mod scan;

use std::fs::File;
use std::io;
use std::ops::Range;
use std::path::Path;

use nix::sys::ptrace;
use nix::sys::stat::{FileStat, fstat, lstat};

use crate::machine::task::Process;
use crate::sandbox::{View, reopen};
use crate::tracee::{Tracee, mappings};

/// The second byte of the opcode, before and after the replacement.
const RDRAND: u8 = 0xc7;
const UD1: u8 = 0xb9;

/// The least operand byte of both instructions. Compilers emit no `ud1` with such an operand.
const OPERAND_MIN: u8 = 0xf0;

/// Replaces the instructions in all files that a process has mapped so far.
pub(crate) fn patch_process(view: &View, tracee: &Tracee) -> nix::Result<()> {
    for mapping in mappings(tracee.id) {
        let is_code = mapping.protection & libc::PROT_EXEC != 0 && !mapping.is_shared;
        if is_code
            && mapping.path.starts_with('/')
            && let Ok(entry) = view.entry(Path::new(&mapping.path))
            && let Ok(status) = lstat(entry.as_ref())
        {
            let offsets = offsets(&status, || File::open(&entry));
            patch(tracee, &mapping.addresses, mapping.offset, &offsets)?;
        }
    }
    Ok(())
}

/// Whether the thread's call maps code, for which alone the seccomp filter stops a private mapping.
pub(crate) fn maps_code(tracee: &Tracee) -> bool {
    tracee.number() == libc::SYS_mmap && tracee.arguments()[3] as i32 & libc::MAP_SHARED == 0
}

/// Runs a call that [`maps_code`], and replaces the instructions in the new mapping.
pub(crate) fn map_code(process: &Process, tracee: &mut Tracee) -> nix::Result<()> {
    let [_, length, _, _, descriptor, offset] = tracee.arguments();
    let Ok(file) = process.borrow(descriptor) else { return Ok(()) };
    let offsets = offsets(&fstat(&file)?, || reopen(&file));
    if offsets.is_empty() {
        return Ok(());
    }
    let result = tracee.execute(libc::SYS_mmap, &[]);
    if let Ok(start) = result {
        patch(tracee, &(start..start + length), offset, &offsets)?;
    }
    tracee.finish(result)
}

fn offsets(status: &FileStat, open: impl FnOnce() -> io::Result<File>) -> Vec<u64> {
    // Opening anything else could block.
    if status.st_mode & libc::S_IFMT == libc::S_IFREG {
        scan::cached(status, open)
    } else {
        Vec::new()
    }
}

/// `offsets` are those of the opcodes in a file that is mapped from `first_offset` on.
fn patch(
    tracee: &Tracee,
    addresses: &Range<u64>,
    first_offset: u64,
    offsets: &[u64],
) -> nix::Result<()> {
    let mapped = offsets.iter().filter_map(|offset| offset.checked_sub(first_offset));
    for opcode in mapped.map(|distance| addresses.start + distance) {
        if addresses.contains(&opcode)
            && let Ok([0x0f, RDRAND, OPERAND_MIN..=0xff]) = tracee.memory().read::<[u8; 3]>(opcode)
        {
            // Only ptrace can write to code. An aligned word lies within one page.
            let (word, index) = ((opcode + 1) & !7, (opcode + 1) & 7);
            let mut bytes = tracee.memory().read::<[u8; 8]>(word)?;
            bytes[index as usize] = UD1;
            ptrace::write(tracee.id, word as ptrace::AddressType, i64::from_ne_bytes(bytes))?;
        }
    }
    Ok(())
}

/// Completes a replaced instruction after a `SIGILL`. Returns `false` for any other instruction.
pub(crate) fn emulate(tracee: &Tracee, draw: impl FnOnce() -> u64) -> nix::Result<bool> {
    const ARITHMETIC_FLAGS: u64 = 0x8d5;
    const CARRY: u64 = 1;
    let mut registers = ptrace::getregs(tracee.id)?;
    let mut take_prefix = |prefixes: Range<u8>| {
        let byte = tracee.memory().read(registers.rip).ok().filter(|byte| prefixes.contains(byte));
        registers.rip += u64::from(byte.is_some());
        byte
    };
    let (is_short, rex) = (take_prefix(0x66..0x67).is_some(), take_prefix(0x40..0x50).unwrap_or(0));
    let Ok([0x0f, UD1, operand @ OPERAND_MIN..=0xff]) =
        tracee.memory().read::<[u8; 3]>(registers.rip)
    else {
        return Ok(false);
    };
    #[rustfmt::skip]
    let libc::user_regs_struct {
        rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15, ..
    } = &mut registers;
    let all = [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15];
    let target = &mut *all[usize::from((rex & 1) << 3 | operand & 7)];
    *target = match (rex & 8 != 0, is_short) {
        (true, _) => draw(),
        (false, false) => draw() & 0xffff_ffff,
        (false, true) => *target & !0xffff | draw() & 0xffff,
    };
    registers.rip += 3;
    registers.eflags = registers.eflags & !ARITHMETIC_FLAGS | CARRY;
    ptrace::setregs(tracee.id, registers).map(|()| true)
}
