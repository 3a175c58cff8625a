//! The conventions of system calls.

use seccompiler::TargetArch;

pub(crate) const FILTER_TARGET: TargetArch = TargetArch::x86_64;

/// `syscall`.
pub(crate) const INSTRUCTION: [u8; 2] = [0x0f, 0x05];

/// The index of the argument of `clone` that points to the child's id.
pub(crate) const CLONE_CHILD_ID: usize = 3;

/// The kernel's value. That of glibc is 0.
pub(crate) const O_LARGEFILE: u32 = 0o100_000;
