//! Deterministic contents for the files of `/proc`.
//!
//! The sandbox mounts a real `/proc` for its links, such as `self/exe` and `self/fd`. Reads of files
//! that reflect the machine's load or hardware are answered from here.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use nix::sys::uio::pread;
use rand_chacha::ChaCha8Rng;
use rand_core::Rng as _;

use super::clock::{Clock, SECOND_NS};
use crate::arch;
use crate::quirks::dirty_pages;
use crate::sandbox::identity::{MEMORY_BYTES, PROCESSORS, USER_ID};
use crate::sandbox::{View, link_to, reopen};

/// The size of every process, in pages.
const RESIDENT_PAGES: u64 = 4096;

const IO_COUNTERS: [&str; 7] =
    ["rchar", "wchar", "syscr", "syscw", "read_bytes", "write_bytes", "cancelled_write_bytes"];

const INTERFACE_HEADINGS: &str = "Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
";

pub(crate) struct Procfs {
    pub(crate) device: u64,
    pub(crate) boot_id: String,
    /// The start of each process in ticks since the boot, by its id. A zombie still has one.
    starts: BTreeMap<i32, u64>,
}

impl Procfs {
    pub(crate) fn new(view: &View, random: &mut ChaCha8Rng) -> io::Result<Self> {
        let device = fs::symlink_metadata(view.entry(Path::new("/proc"))?)?.dev();
        Ok(Self { device, boot_id: uuid(random), starts: BTreeMap::new() })
    }

    pub(crate) fn record_start(&mut self, visible_id: i32, clock: &Clock) {
        let boot_ns = clock.read_ns(libc::CLOCK_BOOTTIME).unwrap_or(0);
        self.starts.insert(visible_id, boot_ns / (SECOND_NS / 100));
    }

    /// Returns `None` for a file whose real contents are the same in every run.
    pub(crate) fn contents(
        &self,
        view: &View,
        file: &OwnedFd,
        clock: &Clock,
        random: &mut ChaCha8Rng,
    ) -> Option<String> {
        let path = view.path_of(file).ok()?;
        let real = || read_real(file).unwrap_or_default();
        let uptime_s = clock.read_ns(libc::CLOCK_BOOTTIME).ok()? / SECOND_NS;
        let mut text = String::new();
        match (path.parent()?.to_str()?, path.file_name()?.to_str()?) {
            (_, "boot_id") => text.clone_from(&self.boot_id),
            (_, "uuid") => text = uuid(random),
            _ if path.starts_with("/proc/sys") => return None,
            (_, "cmdline") if is_own_command_line(file) => text.push_str("init\0"),
            (
                _,
                "auxv" | "cmdline" | "comm" | "environ" | "filesystems" | "if_inet6" | "limits"
                | "maps" | "version",
            ) => return None,
            (_, "uptime") => text = format!("{uptime_s}.00 {uptime_s}.00\n"),
            (_, "loadavg") => text.push_str("0.00 0.00 0.00 1/1 1\n"),
            (_, "mounts") => text.push_str("/dev/root / ext4 rw 0 0\n"),
            (_, "mountinfo") => text.push_str("1 1 0:1 / / rw - ext4 /dev/root rw\n"),
            (_, "smaps") => text.push_str(dirty_pages::SMAPS),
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
                let description = arch::processor::description();
                for index in 0..PROCESSORS {
                    let _ = writeln!(
                        text,
                        "processor\t: {index}\nmodel name\t: simulated\ncpu MHz\t\t: 1000.000\n\
                         physical id\t: 0\ncore id\t\t: {index}\ncpu cores\t: {PROCESSORS}\n{description}\n"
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
            (_, "stat") => {
                let id = path.iter().nth(2).and_then(|id| id.to_str()?.parse().ok());
                let start = id.and_then(|id| self.starts.get(&id)).copied().unwrap_or(0);
                text = process_stat(&real(), start).unwrap_or_default();
            }
            (parent, _) if parent.ends_with("/fdinfo") => {
                // The position and the flags.
                text.extend(real().split_inclusive('\n').take(2));
            }
            (_, "io") => {
                for label in IO_COUNTERS {
                    let _ = writeln!(text, "{label}: 0");
                }
            }
            (_, "dev") => text = format!("{INTERFACE_HEADINGS}    lo:{}\n", " 0".repeat(16)),
            (_, "status") => text = process_status(&real()),
            _ => {}
        }
        Some(text)
    }
}

/// Reads a file that the kernel writes in one piece. An idle Redis does that ten times a second.
fn read_real(file: &OwnedFd) -> io::Result<String> {
    let mut bytes = [0; 4096];
    match pread(file, &mut bytes, 0) {
        Ok(length) if length < bytes.len() => {
            String::from_utf8(bytes[..length].into()).map_err(io::Error::other)
        }
        _ => io::read_to_string(reopen(file)?),
    }
}

/// Process 1 is a fork of holdover, whose arguments differ between a sweep and a replay.
fn is_own_command_line(file: &OwnedFd) -> bool {
    fs::read(link_to(file)).is_ok_and(|text| fs::read("/proc/self/cmdline").ok() == Some(text))
}

/// Clears the counters of `/proc/PID/stat`. Fields are numbered as in `proc_pid_stat(5)`.
fn process_stat(real: &str, start: u64) -> Option<String> {
    let (name, rest) = real.rsplit_once(')')?;
    let mut text = format!("{name})");
    for (field, number) in rest.split_ascii_whitespace().zip(3..) {
        text.push(' ');
        match number {
            3 if field != "Z" => text.push('S'),
            3..=6 | 20 | 25..=28 | 45.. => text.push_str(field),
            22 => text.push_str(&start.to_string()),
            23 => text.push_str(&(RESIDENT_PAGES * arch::page_bytes()).to_string()),
            24 => text.push_str(&RESIDENT_PAGES.to_string()),
            _ => text.push('0'),
        }
    }
    Some(text + "\n")
}

/// Keeps the lines of `/proc/PID/status` that are the same in every run, and adds fixed ones.
fn process_status(real: &str) -> String {
    let stable =
        ["Name:", "Umask:", "Tgid:", "Pid:", "PPid:", "Threads:", "SigBlk:", "SigIgn:", "SigCgt:"];
    let lines = real.split_inclusive('\n');
    let kept: String =
        lines.filter(|line| stable.iter().any(|label| line.starts_with(label))).collect();
    let state = if real.contains("\nState:\tZ") { "Z (zombie)" } else { "S (sleeping)" };
    let (ids, size_kb) =
        (format!("\t{USER_ID}").repeat(4), RESIDENT_PAGES * arch::page_bytes() / 1024);
    format!(
        "{kept}TracerPid:\t0\nVmSize:\t{size_kb} kB\nVmRSS:\t{size_kb} kB\nVmHWM:\t{size_kb} kB\n\
         State:\t{state}\nUid:{ids}\nGid:{ids}\nCpus_allowed_list:\t0-{}\n\
         voluntary_ctxt_switches:\t0\nnonvoluntary_ctxt_switches:\t0\n",
        PROCESSORS - 1
    )
}

fn uuid(random: &mut ChaCha8Rng) -> String {
    let hex = format!("{:016x}{:016x}", random.next_u64(), random.next_u64());
    format!("{}-{}-4{}-8{}-{}\n", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..])
}
