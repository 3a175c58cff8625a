//! Isolation on the platforms that support it, and a clear failure elsewhere.

use crate::world::World;

#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
pub(super) fn isolate(world: &mut World) {
    holdover_process::isolate(world, holdover_process::Limits::default());
}

#[cfg(not(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
)))]
pub(super) fn isolate(_: &mut World) {
    panic!(
        "`.isolated()` needs x86-64 or aarch64 Linux with glibc; on this platform, run the hosts in-process"
    );
}
