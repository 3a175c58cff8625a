//! The processor as programs and their C library see it.

use nix::unistd::Pid;

use super::Registers;
use crate::tracee::Tracee;

/// `R_X86_64_COPY`.
pub(crate) const COPY_RELOCATION: u32 = 5;

/// Sets up what `execve` resets, which here is nothing.
#[expect(clippy::unnecessary_wraps, reason = "it can fail on aarch64")]
pub(crate) fn prepare_program(_: &mut Tracee, _call_site: u64) -> nix::Result<()> {
    Ok(())
}

/// The lines of `/proc/cpuinfo` that entrypoints check. The flags end at x86-64-v3, so that they are the
/// same on current machines.
pub(crate) fn description() -> String {
    let levels = [
        (true, "flags\t\t: fpu tsc cx8 cmov mmx fxsr sse sse2 syscall lm"),
        (is_x86_feature_detected!("sse4.2"), " pni ssse3 cx16 sse4_1 sse4_2 popcnt lahf_lm"),
        (is_x86_feature_detected!("avx"), " xsave avx"),
        (is_x86_feature_detected!("avx2"), " fma movbe f16c abm bmi1 avx2 bmi2"),
    ];
    levels.into_iter().filter_map(|(is_present, flags)| is_present.then_some(flags)).collect()
}

pub(crate) fn thread_pointer(thread: Pid) -> nix::Result<u64> {
    Ok(Registers::read(thread)?.0.fs_base)
}

pub(crate) fn own_thread_pointer() -> u64 {
    // SAFETY: the function has no preconditions.
    unsafe { libc::pthread_self() }
}
