//! Checks whether this machine can run programs, by running one.

use std::env::consts::ARCH;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use holdover_engine::random::Seed;
use holdover_engine::world::{RunEnd, World, WorldConfig};
use nix::unistd::{getegid, geteuid};

use crate::failure::SEE_DOCTOR;
use crate::program::Program;

/// The reason why this machine cannot run programs.
#[derive(Debug)]
#[non_exhaustive]
pub struct Diagnosis {
    /// The step that failed.
    pub problem: String,
    /// The changes that may help, most likely first.
    pub remedies: Vec<String>,
}

/// Each setting, the values that prevent a sandbox, and the remedy.
const SETTINGS: [(&str, &[&str], &str); 4] = [
    (
        "kernel/apparmor_restrict_unprivileged_userns",
        &["1"],
        "AppArmor restricts user namespaces, as on Ubuntu 24.04 and later, and on GitHub's runners. Run `sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0`.",
    ),
    (
        "kernel/unprivileged_userns_clone",
        &["0"],
        "User namespaces need root. Run `sudo sysctl kernel.unprivileged_userns_clone=1`.",
    ),
    (
        "user/max_user_namespaces",
        &["0"],
        "User namespaces are disabled. Run `sudo sysctl user.max_user_namespaces=15000`.",
    ),
    (
        "kernel/yama/ptrace_scope",
        &["2", "3"],
        "Yama restricts ptrace. Run `sudo sysctl kernel.yama.ptrace_scope=1`; leaving level 3 needs a reboot.",
    ),
];

const CAP_SETFCAP: u64 = 1 << 31;

/// `CAP_SETGID` and `CAP_SETUID`.
const CAP_SET_IDS: u64 = 1 << 6 | 1 << 7;

const IN_CONTAINER: &str = "A container must allow user namespaces and mounts. Docker: `--security-opt seccomp=unconfined \
    --security-opt apparmor=unconfined --security-opt systempaths=unconfined`. Kubernetes and GitLab runners: a privileged \
    container. gVisor is not supported.";

const ON_HOST: &str =
    " Run it on the host, not in this container, whose options do not lift the restriction.";

const REAL_COUNTER: &str = "This kernel cannot trap the processor's counter; on aarch64, that needs Linux 6.12. Ordinary \
    clocks are still simulated. Code that reads the counter itself sees real time, so its timeouts may never expire and \
    its runs may not replay. Upgrade the kernel, or the application that provides your virtual machine.";

/// Runs a small program that forks and writes a file.
///
/// # Errors
///
/// Fails if the program cannot run.
pub fn check_machine() -> Result<(), Diagnosis> {
    if let Some(platform) = emulating_platform() {
        let problem = format!("it emulates {ARCH}, and an emulated process cannot trace others");
        let remedy = format!(
            "Use a native container, with `--platform {platform}`, and install holdover's build for that platform. \
             Check `DOCKER_DEFAULT_PLATFORM`, and `platform` in Compose files."
        );
        return Err(Diagnosis { problem, remedies: vec![remedy] });
    }
    let mut world = World::new(Seed(0), WorldConfig::default());
    world.program_client(
        "doctor",
        Program::new("/bin/sh").args(["-ec", "(echo > /probe); test -s /probe"]),
    );
    let problem = match world.run_until_clients_end(Duration::from_secs(1)) {
        RunEnd::Stopped => return Ok(()),
        RunEnd::Broken { explanation, .. } => explanation.replace(SEE_DOCTOR, ""),
        end => format!("a test program did not finish: {end:?}"),
    };
    Err(Diagnosis { problem, remedies: remedies() })
}

/// Describes what the simulation lacks on this machine, even if it can run programs.
pub fn machine_warnings() -> Vec<String> {
    let mut mode = 0_i32;
    // SAFETY: the pointer is valid for writes.
    let traps_counter = unsafe { libc::prctl(libc::PR_GET_TSC, &raw mut mode) } == 0;
    if traps_counter { Vec::new() } else { vec![REAL_COUNTER.into()] }
}

fn read(path: &str) -> String {
    fs::read_to_string(Path::new("/proc").join(path)).unwrap_or_default()
}

/// The machine's platform in Docker's terms, if an emulator such as Rosetta or QEMU runs this process.
fn emulating_platform() -> Option<&'static str> {
    // Emulators disguise `uname`, but not this file, which Linux has had since 6.1.
    let (kernel, processors) = (read("sys/kernel/arch"), read("cpuinfo"));
    let is_arm = ["VirtualApple", "CPU implementer"].iter().any(|mark| processors.contains(mark));
    match (ARCH, kernel.trim()) {
        ("x86_64", kernel) if kernel == "aarch64" || is_arm => Some("linux/arm64"),
        ("aarch64", "x86_64") => Some("linux/amd64"),
        _ => None,
    }
}

/// The remedies for the kernel's settings that are in the way, given the `value_of` each.
fn setting_remedies(value_of: impl Fn(&str) -> String, is_container: bool) -> Vec<String> {
    let place = if is_container { ON_HOST } else { "" };
    let blocking =
        SETTINGS.iter().filter(|(name, values, _)| values.contains(&value_of(name).trim()));
    blocking.map(|(.., remedy)| [remedy, place].concat()).collect()
}

fn remedies() -> Vec<String> {
    let mut remedies = Vec::new();
    let version: Vec<u32> =
        read("sys/kernel/osrelease").split('.').map_while(|part| part.parse().ok()).collect();
    if ARCH == "aarch64" && version[..] < [5, 13][..] {
        remedies.push("Upgrade to Linux 5.13 or later, or better to 6.12.");
    } else if version[..] < [5, 12][..] {
        remedies.push("Upgrade to Linux 5.12 or later.");
    }
    if !read("self/status").contains("TracerPid:\t0\n") {
        remedies.push("A process can have only one tracer. Run without a debugger or `strace -f`.");
    }
    if !read("filesystems").contains("overlay") {
        remedies.push("The overlay file system is not loaded. Run `sudo modprobe overlay`.");
    }
    let capabilities = read("self/status")
        .split_once("CapEff:")
        .and_then(|(_, rest)| u64::from_str_radix(rest.split_whitespace().next()?, 16).ok());
    if geteuid().is_root() && capabilities.is_some_and(|bits| bits & CAP_SETFCAP == 0) {
        remedies.push("Root needs `CAP_SETFCAP` to create a user namespace. Run as another user, or add it. Docker: `--cap-add SETFCAP`.");
    }
    let is_container =
        ["/.dockerenv", "/run/.containerenv"].iter().any(|marker| Path::new(marker).exists());
    let settings = setting_remedies(|name| read(&format!("sys/{name}")), is_container);
    let mut remedies: Vec<_> =
        settings.into_iter().chain(remedies.into_iter().map(String::from)).collect();
    let maps_others = capabilities.is_some_and(|bits| bits & CAP_SET_IDS == CAP_SET_IDS);
    remedies.extend(closed_ancestor().filter(|_| !maps_others).map(|path| {
        format!(
            "A sandbox cannot enter `{}`, which belongs to another user. Run as that user, or give root `CAP_SETUID` and `CAP_SETGID`.",
            path.display()
        )
    }));
    if is_container || remedies.is_empty() {
        remedies.push(IN_CONTAINER.into());
    }
    remedies
}

/// A directory on the way to the working directory that only root's privileges open.
fn closed_ancestor() -> Option<PathBuf> {
    let is_closed = |real: fs::Metadata| {
        let search = if real.gid() == getegid().as_raw() { 0o010 } else { 0o001 };
        geteuid().is_root() && real.uid() != 0 && real.mode() & search == 0
    };
    let directory = std::env::current_dir().ok()?;
    directory.ancestors().find(|path| fs::metadata(path).is_ok_and(is_closed)).map(PathBuf::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_of_the_kernel_is_changed_on_a_containers_host() {
        let ubuntu =
            |name: &str| if name.contains("apparmor") { "1\n".into() } else { String::new() };
        assert_eq!(setting_remedies(ubuntu, false), [SETTINGS[0].2]);
        let [remedy] = &setting_remedies(ubuntu, true)[..] else {
            panic!("one setting is in the way")
        };
        assert!(remedy.contains("userns=0`. Run it on the host"), "{remedy}");
    }
}
