//! Deterministic contents for the files of `/proc`.
//!
//! The sandbox mounts a real `/proc` for its links, such as `self/exe` and `self/fd`. Reads of files
//! that reflect the machine's load or hardware are answered from here.

use std::fmt::Write as _;
use std::fs;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rand_chacha::ChaCha8Rng;
use rand_core::Rng as _;

use super::clock::{Clock, SECOND_NS};
use crate::sandbox::identity::{MEMORY_BYTES, PROCESSORS};
use crate::sandbox::{View, path_of, reopen};

/// The size of every process, in pages.
const RESIDENT_PAGES: u64 = 4096;

pub(crate) struct Procfs {
    pub(crate) device: u64,
    pub(crate) boot_id: String,
}

impl Procfs {
    pub(crate) fn new(view: &View, random: &mut ChaCha8Rng) -> io::Result<Self> {
        let device = fs::symlink_metadata(view.entry(Path::new("/proc"))?)?.dev();
        Ok(Self { device, boot_id: uuid(random) })
    }

    /// Returns `None` for a file whose real contents are the same in every run.
    pub(crate) fn contents(
        &self,
        file: &OwnedFd,
        clock: &Clock,
        random: &mut ChaCha8Rng,
    ) -> Option<String> {
        let path = path_of(file).ok()?;
        let real = || reopen(file).and_then(io::read_to_string).unwrap_or_default();
        let uptime_s = clock.read_ns(libc::CLOCK_BOOTTIME).ok()? / SECOND_NS;
        let mut text = String::new();
        match (path.parent()?.to_str()?, path.file_name()?.to_str()?) {
            (_, "boot_id") => text.clone_from(&self.boot_id),
            (_, "uuid") => text = uuid(random),
            _ if path.starts_with("/proc/sys") => return None,
            (
                _,
                "auxv" | "cmdline" | "comm" | "environ" | "filesystems" | "if_inet6" | "limits"
                | "maps" | "version",
            ) => return None,
            (_, "uptime") => text = format!("{uptime_s}.00 {uptime_s}.00\n"),
            (_, "loadavg") => text.push_str("0.00 0.00 0.00 1/1 1\n"),
            (_, "mounts") => text.push_str("/dev/root / ext4 rw 0 0\n"),
            (_, "mountinfo") => text.push_str("1 1 0:1 / / rw - ext4 /dev/root rw\n"),
            (_, "statm") => text = format!("{RESIDENT_PAGES} {RESIDENT_PAGES} 0 0 0 0 0\n"),
            (_, "meminfo") => {
                let total_kb = MEMORY_BYTES >> 10;
                let sizes = [
                    ("MemTotal", total_kb),
                    ("MemFree", total_kb / 2),
                    ("MemAvailable", total_kb / 2),
                ];
                let unused =
                    ["Buffers", "Cached", "Active", "Inactive", "Shmem", "SwapTotal", "SwapFree"];
                for (label, size_kb) in sizes.into_iter().chain(unused.map(|label| (label, 0))) {
                    let _ = writeln!(text, "{label}: {size_kb} kB");
                }
            }
            (_, "cpuinfo") => {
                for index in 0..PROCESSORS {
                    let _ = writeln!(
                        text,
                        "processor\t: {index}\nmodel name\t: simulated\ncpu MHz\t\t: 1000.000\n"
                    );
                }
            }
            ("/proc", "stat") => {
                for label in
                    [" ".into()].into_iter().chain((0..PROCESSORS).map(|index| index.to_string()))
                {
                    let _ = writeln!(text, "cpu{label} 0 0 0 0 0 0 0 0 0 0");
                }
                let _ = writeln!(
                    text,
                    "btime {}",
                    (clock.wall_ns() / SECOND_NS).saturating_sub(uptime_s)
                );
            }
            (_, "stat") => text = process_stat(&real()).unwrap_or_default(),
            (_, "status") => {
                let stable = [
                    "Name:", "Umask:", "Tgid:", "Pid:", "PPid:", "Threads:", "SigBlk:", "SigIgn:",
                    "SigCgt:",
                ];
                text.extend(
                    real()
                        .split_inclusive('\n')
                        .filter(|line| stable.iter().any(|label| line.starts_with(label))),
                );
                let _ = writeln!(
                    text,
                    "TracerPid:\t0\nVmSize:\t{0} kB\nVmRSS:\t{0} kB",
                    RESIDENT_PAGES * 4
                );
            }
            _ => {}
        }
        Some(text)
    }
}

/// Clears the counters of `/proc/PID/stat`. Fields are numbered as in `proc_pid_stat(5)`.
fn process_stat(real: &str) -> Option<String> {
    let (name, rest) = real.rsplit_once(')')?;
    let fields = rest.split_whitespace().zip(3..).map(|(field, number)| match number {
        3 if field != "Z" => "S".into(),
        3..=6 | 20 | 25..=28 | 45.. => field.into(),
        23 => (RESIDENT_PAGES * 4096).to_string(),
        24 => RESIDENT_PAGES.to_string(),
        _ => "0".into(),
    });
    Some(format!("{name}) {}\n", fields.collect::<Vec<String>>().join(" ")))
}

fn uuid(random: &mut ChaCha8Rng) -> String {
    let hex = format!("{:016x}{:016x}", random.next_u64(), random.next_u64());
    format!("{}-{}-4{}-8{}-{}\n", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..])
}
