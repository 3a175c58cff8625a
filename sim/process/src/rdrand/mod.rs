//! Takes `rdrand` and `rdseed`, or `RNDR` on aarch64, from the seed.
//!
//! Only a hypervisor can trap these instructions, and many processors cannot hide them from `cpuid`. So
//! each one becomes an undefined instruction when its file is mapped, and the supervisor answers
//! the resulting `SIGILL`. This works on every processor, and needs no state that a fork or an image could lose.

mod scan;

use std::fs::File;
use std::io;
use std::ops::Range;
use std::path::Path;

use nix::sys::stat::{FileStat, fstat, lstat};

use crate::arch::random;
use crate::machine::task::Process;
use crate::sandbox::{View, reopen};
use crate::tracee::{Tracee, mappings};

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
    mapped
        .map(|distance| addresses.start + distance)
        .filter(|opcode| addresses.contains(opcode))
        .try_for_each(|opcode| random::replace(tracee.memory(), opcode))
}

/// Completes a replaced instruction after a `SIGILL`. Returns `false` for any other instruction.
pub(crate) fn emulate(tracee: &Tracee, draw: impl FnOnce() -> u64) -> nix::Result<bool> {
    let completed = random::complete(tracee.current_registers()?, tracee.memory(), draw);
    completed.map_or(Ok(false), |registers| tracee.set_registers(&registers).map(|()| true))
}
