//! The processor as programs and their C library see it.

use std::arch::asm;

use nix::unistd::Pid;

use super::counter;
use crate::arch::own_auxiliary_value;
use crate::arch::register_set::RegisterSet;
use crate::tracee::Tracee;

/// `R_AARCH64_COPY`.
pub(crate) const COPY_RELOCATION: u32 = 1024;

/// `NT_ARM_TLS` and `NT_ARM_PAC_ENABLED_KEYS`.
pub(super) const THREAD_POINTER: RegisterSet = RegisterSet(0x401);
const ENABLED_KEYS: RegisterSet = RegisterSet(0x40a);

const AT_HWCAP3: u64 = 29;

/// The features that programs are told about: those of Armv8.2 that current machines share. Later ones add
/// entropy, timed waits, or state that an image lacks.
const FEATURES: [(u64, &str); 14] = [
    (libc::HWCAP_FP, "fp"),
    (libc::HWCAP_ASIMD, "asimd"),
    (libc::HWCAP_AES, "aes"),
    (libc::HWCAP_PMULL, "pmull"),
    (libc::HWCAP_SHA1, "sha1"),
    (libc::HWCAP_SHA2, "sha2"),
    (libc::HWCAP_CRC32, "crc32"),
    (libc::HWCAP_ATOMICS, "atomics"),
    (libc::HWCAP_FPHP, "fphp"),
    (libc::HWCAP_ASIMDHP, "asimdhp"),
    (libc::HWCAP_ASIMDRDM, "asimdrdm"),
    (libc::HWCAP_LRCPC, "lrcpc"),
    (libc::HWCAP_DCPOP, "dcpop"),
    (libc::HWCAP_ASIMDDP, "asimddp"),
];

fn has(feature: u64) -> bool {
    own_auxiliary_value(libc::AT_HWCAP) & feature != 0
}

fn features() -> impl Iterator<Item = (u64, &'static str)> {
    FEATURES.into_iter().filter(|(bit, _)| has(*bit))
}

/// Sets up what `execve` resets. `call_site` is the address of a call instruction.
pub(crate) fn prepare_program(tracee: &mut Tracee, call_site: u64) -> nix::Result<()> {
    if has(libc::HWCAP_PACA) {
        // Each program gets random keys, which would not match the return addresses of an image.
        ENABLED_KEYS.write(tracee.id, &[0; 8])?;
    }
    for (address, [key, _]) in tracee.auxiliary_vector()? {
        let value = match key {
            libc::AT_HWCAP => features().map(|(bit, _)| bit).sum(),
            libc::AT_HWCAP2 | AT_HWCAP3 => 0,
            _ => continue,
        };
        tracee.memory().write(address, [key, value])?;
    }
    counter::trap_in(tracee, call_site)
}

/// The lines of `/proc/cpuinfo` that entrypoints check. Implementer 0 is reserved for software.
pub(crate) fn description() -> String {
    format!(
        "Features\t: {}\nCPU implementer\t: 0x00\nCPU architecture: 8\nCPU variant\t: 0x0\n\
         CPU part\t: 0x000\nCPU revision\t: 0",
        features().map(|(_, name)| name).collect::<Vec<_>>().join(" ")
    )
}

pub(crate) fn thread_pointer(thread: Pid) -> nix::Result<u64> {
    let mut bytes = [0; 8];
    THREAD_POINTER.read_into(thread, &mut bytes).map(|_| u64::from_ne_bytes(bytes))
}

pub(crate) fn own_thread_pointer() -> u64 {
    let pointer;
    // SAFETY: reads a register that user mode may read.
    unsafe { asm!("mrs {}, tpidr_el0", out(reg) pointer, options(nomem, nostack)) };
    pointer
}
