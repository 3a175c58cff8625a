//! The conventions of system calls.

use seccompiler::TargetArch;

pub(crate) const FILTER_TARGET: TargetArch = TargetArch::aarch64;

/// `svc 0`.
pub(crate) const INSTRUCTION: [u8; 4] = 0xd400_0001_u32.to_le_bytes();

/// The index of the argument of `clone` that points to the child's id.
pub(crate) const CLONE_CHILD_ID: usize = 4;

/// The kernel's value. That of glibc is 0.
pub(crate) const O_LARGEFILE: u32 = 0o400_000;
